import type { Command } from 'commander';
import { AdminError, orFailure } from '../../admin/admin_error.ts';
import { describeCluster } from '../../admin/brokers.ts';
import type { ClusterClient } from '../../admin/cluster_client.ts';
import { checkHealth, NEEDED_PERMISSIONS } from '../../admin/cluster_health.ts';
import { mayHideTopics } from '../../admin/partitions.ts';
import { describeQuorum } from '../../admin/quorum.ts';
import { listTopics } from '../../admin/topics.ts';
import { visibleText } from '../../base/visible_text.ts';
import { addClientOptions, type ParsedClientOptions } from '../common/client_arguments.ts';
import { withCluster, type Report } from '../common/cluster_command.ts';
import type { CommandContext } from '../common/entry.ts';
import { details } from '../common/listing.ts';
import { watch } from '../common/watch.ts';

const HEALTH_HELP = `
It checks the topics that you may describe. -o json lists every affected partition with its replicas.

Exit codes:
  0  none of the following; 'millrace cluster status' also shows what keeps clients waiting
  1  a broker, controller or log directory is down, or a partition lacks its leader or has a replica out of sync
  2  no server answers, or an argument is wrong
`;

/** Adds `info` and `health` to `millrace cluster`. */
export function addStateVerbs(noun: Command, context: CommandContext): void {
  addClientOptions(noun.command('info'))
    .description('print the id and the size of the cluster')
    .action((options: ParsedClientOptions) => withCluster(options, context, infoReport));
  addClientOptions(noun.command('health'))
    .description('check the brokers, the quorum and all partitions')
    .option('-w, --watch', 'check again every 2 seconds')
    .addHelpText('after', HEALTH_HELP)
    .action((options: ParsedClientOptions & { readonly watch?: boolean }) =>
      withCluster(options, context, (cluster, session) =>
        options.watch ? watch(session, () => healthReport(cluster)) : healthReport(cluster),
      ),
    );
}

async function infoReport(cluster: ClusterClient): Promise<Report> {
  const [{ clusterId, brokers }, topics] = await Promise.all([describeCluster(cluster), listTopics(cluster)]);
  const asked = await orFailure(describeQuorum(cluster));
  const quorum = asked instanceof AdminError ? null : asked;
  const warnings = asked instanceof AdminError ? [asked.message] : [];
  if ((await orFailure(mayHideTopics(cluster))) === true) {
    warnings.push('the counts cover only the topics that you may describe');
  }
  const ordered = brokers.toSorted((one, other) => one.brokerId - other.brokerId);
  const facts = {
    clusterId,
    brokers: ordered.map(({ brokerId }) => brokerId),
    brokersDown: ordered.filter(({ isFenced }) => isFenced).map(({ brokerId }) => brokerId),
    voters: quorum?.voters.map(({ nodeId }) => nodeId) ?? null,
    leaderId: quorum?.leaderId ?? null,
    topics: topics.length,
    partitions: topics.reduce((sum, { partitions }) => sum + partitions, 0),
  };
  const internalCount = topics.filter(({ isInternal }) => isInternal).length;
  const text = details([
    ['cluster id', clusterId],
    ['broker ids', facts.brokers],
    ['ids that are down', facts.brokersDown.length > 0 ? facts.brokersDown : undefined],
    ['controller ids', facts.voters],
    ['active controller', facts.leaderId],
    ['topics', internalCount > 0 ? `${facts.topics} (${internalCount} internal)` : facts.topics],
    ['partitions', facts.partitions],
  ]);
  return { text, facts, warnings, exitCode: quorum === null ? 1 : 0 };
}

async function healthReport(cluster: ClusterClient): Promise<Report> {
  const facts = await checkHealth(cluster);
  const problems = facts.problems.map((problem) => `  ${visibleText(problem)}\n`).join('');
  return {
    text: facts.isHealthy ? 'The cluster is healthy.\n' : `The cluster is not healthy:\n${problems}`,
    facts,
    warnings: [
      ...facts.warnings,
      ...facts.unchecked.map((what) => `checking ${what} needs the permission ${NEEDED_PERMISSIONS[what]}`),
    ],
    exitCode: facts.isHealthy ? 0 : 1,
  };
}
