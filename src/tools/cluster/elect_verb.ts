import type { Command } from 'commander';
import { beforeChange, orFailure } from '../../admin/admin_error.ts';
import type { ClusterClient } from '../../admin/cluster_client.ts';
import { electionRisks, sizesIfKnown, uncleanPreview } from '../../admin/election_risks.ts';
import { electLeaders, planElection } from '../../admin/elections.ts';
import type { ReplicaSizes } from '../../admin/log_dirs.ts';
import {
  checkSameTopics,
  existingTopics,
  mayHideTopics,
  partitionName,
  type PartitionState,
} from '../../admin/partitions.ts';
import type { Election } from '../../admin/shapes/reassignments.ts';
import { bytesText } from '../../base/figures.ts';
import { single, wholeNumber } from '../common/argument_parsers.ts';
import { addClientOptions, type ParsedClientOptions } from '../common/client_arguments.ts';
import { addYesOption, withCluster, type Report, type Session } from '../common/cluster_command.ts';
import { warningText } from '../common/command_result.ts';
import type { CommandContext } from '../common/entry.ts';
import { listing, type Column } from '../common/listing.ts';
import { errorsOf, outcomesReport } from '../common/move_command.ts';

export function addElect(noun: Command, context: CommandContext): void {
  addYesOption(addClientOptions(noun.command('elect')))
    .description('make the first replica of each partition its leader')
    .option('-t, --topic <topic>', 'only in this topic', single(String))
    .option('-p, --partition <number>', 'only in this partition of the topic', single(wholeNumber()))
    .option('--unclean', 'instead, give partitions without a leader one that may lack records; asks first')
    .option('--dry-run', 'list the partitions that need an election, and change nothing')
    .action((options: ParsedClientOptions & Omit<Election, 'type'> & { readonly unclean?: boolean }) =>
      withCluster(options, context, (cluster, session) =>
        elect(cluster, session, { ...options, type: options.unclean ? 'unclean' : 'preferred' }),
      ),
    );
}

export async function elect(
  cluster: ClusterClient,
  { confirm, output }: Pick<Session, 'confirm' | 'output'>,
  election: Election,
): Promise<Report> {
  const partitions = await beforeChange(planElection(cluster, election), 'Alter on the cluster');
  const sizes = election.type === 'unclean' ? await sizesIfKnown(cluster, partitions) : null;
  const columns = sizes === null ? COLUMNS : [...COLUMNS, sizeColumn(sizes)];
  const text = listing(partitions, columns, 'No partition needs an election, of those that you may describe.');
  const risks = sizes === null ? [] : electionRisks(partitions, sizes);
  // The text for an empty list says this itself.
  const isPartial =
    election.topic === undefined && partitions.length > 0 && (await orFailure(mayHideTopics(cluster))) !== false;
  const isChange = !election.dryRun && partitions.length > 0;
  if (isChange && election.type === 'unclean') {
    const topics = partitions.map(({ topic }) => topic);
    const seen = await existingTopics(cluster, topics);
    // `confirm` shows nothing with `--yes`, but only this text records what the election gives up.
    output.complain(text + risks.map(warningText).join(''));
    await confirm('Records that the new leaders lack will be lost for good. Elect them?');
    await checkSameTopics(cluster, seen);
  }
  const outcomes = await electLeaders(cluster, partitions, election);
  const facts = election.dryRun && sizes !== null ? uncleanPreview(partitions, outcomes, sizes) : outcomes;
  const warnings = [...errorsOf(facts.partitions), ...(election.dryRun ? risks : [])];
  if (isPartial) warnings.push('the election covers only the topics that you may describe');
  return { ...(isChange ? outcomesReport('Elected a leader for', facts) : { text, facts }), warnings };
}

function sizeColumn({ bytesOf }: Pick<ReplicaSizes, 'bytesOf'>): Column<PartitionState> {
  return ['sizes', (one) => one.replicas.map((nodeId) => `${nodeId}: ${bytesText(bytesOf(one, nodeId))}`).join(', ')];
}

const COLUMNS: readonly Column<PartitionState>[] = [
  ['partition', partitionName],
  ['leader', (one) => one.leader ?? 'none'],
  ['replicas', (one) => one.replicas],
  ['in sync', (one) => one.isr],
];
