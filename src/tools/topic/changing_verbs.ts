import type { Command } from 'commander';
import { AdminError, beforeChange, orFailure } from '../../admin/admin_error.ts';
import type { ClusterClient } from '../../admin/cluster_client.ts';
import { checkedName, checkSameTopics, existingTopics } from '../../admin/partitions.ts';
import type { CreatedTopic } from '../../admin/shapes/topics.ts';
import { SKIPS_IN_NEW_PARTITIONS } from '../../admin/topic_words.ts';
import { addPartitions, createTopic } from '../../admin/topics.ts';
import { countText } from '../../base/figures.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { keyValues, single, wholeNumber, type KeyValue } from '../common/argument_parsers.ts';
import { addClientOptions, type ParsedClientOptions } from '../common/client_arguments.ts';
import { addYesOption, withCluster, type Session } from '../common/cluster_command.ts';
import { addConfigOptions, changeConfigs, configsOf, type ConfigOptions } from '../common/config_command.ts';
import type { CommandContext } from '../common/entry.ts';
import { addMoveOptions, moveReplicas, type MoveOptions } from '../common/move_command.ts';

const factor = wholeNumber(1, 2 ** 15 - 1);

interface CreateOptions extends ParsedClientOptions {
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly config?: KeyValue[];
  readonly ifNotExists?: boolean;
  readonly dryRun?: boolean;
}

const CREATE_HELP = `
It creates the topics in order, prints a line for each, and stops at the first that fails.

Example:
  millrace topic create orders -p 6 -r 3 -c cleanup.policy=compact
`;

export function addCreate(topic: Command, context: CommandContext): void {
  addClientOptions(topic.command('create <names...>'))
    .description('create topics')
    .option('-p, --partitions <count>', "the number of partitions (default: the cluster's)", single(wholeNumber(1)))
    .option(
      '-r, --replication-factor <count>',
      "the replicas of each partition (default: the cluster's)",
      single(factor),
    )
    .option('-c, --config <key=value>', 'a config of the topic; may be repeated', keyValues)
    .option('--if-not-exists', 'leave a topic that exists as it is, and do not fail')
    .option('--dry-run', 'let the cluster check the request, and change nothing')
    .addHelpText('after', CREATE_HELP)
    .action((names: string[], options: CreateOptions) =>
      withCluster(options, context, (cluster, session) => create(cluster, session, names, options)),
    );
}

async function create(
  cluster: ClusterClient,
  { print }: Session,
  names: readonly string[],
  options: CreateOptions,
): Promise<number> {
  const configs = configsOf(options.config ?? []);
  for (const name of new Set(names.map(checkedName))) {
    const created = await orFailure(createTopic(cluster, { ...options, name, configs }));
    if (!(created instanceof AdminError)) {
      print({ text: createdText(created), facts: created, warnings: created.warnings });
    } else if (options.ifNotExists && created.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) {
      print({ text: `Topic ${name} exists already.\n`, facts: { name, existed: true } });
    } else throw created;
  }
  return 0;
}

function createdText({ name, partitions, replicationFactor, dryRun }: CreatedTopic): string {
  const size =
    partitions === null
      ? ''
      : ` with ${countText(partitions, 'partition')} and replication factor ${replicationFactor}`;
  return `${dryRun ? 'Would create' : 'Created'} topic ${name}${size}.\n`;
}

const ALTER_HELP = `
Another replication factor moves replicas, so the command shows its plan and asks first.

Examples:
  millrace topic alter orders --set retention.ms=86400000 --unset retention.bytes
  millrace topic alter orders --replication-factor 3 --throttle 50MB
`;

export function addAlter(noun: Command, context: CommandContext): void {
  const factorOption = noun.createOption(
    '-r, --replication-factor <count>',
    'add or remove replicas of each partition',
  );
  const alter = addConfigOptions(addClientOptions(noun.command('alter <topic>')));
  addMoveOptions(alter.addOption(factorOption.argParser(factor).conflicts(['set', 'unset'])))
    .description('change the configs or the replication factor of a topic')
    .addHelpText('after', ALTER_HELP)
    .action((topic: string, options: ConfigOptions & MoveOptions & { readonly replicationFactor?: number }) =>
      withCluster(options, context, async (cluster, session) => {
        const { replicationFactor } = options;
        if (replicationFactor !== undefined) {
          return moveReplicas(cluster, session, { kind: 'replication-factor', topic, replicationFactor }, options);
        }
        if (options.throttle || options.detach) {
          throw new AdminError('invalid', '--throttle and --detach need --replication-factor');
        }
        return changeConfigs(cluster, { topic }, options, session);
      }),
    );
}

export function addPartitionsVerb(noun: Command, context: CommandContext): void {
  addYesOption(addClientOptions(noun.command('partitions <topic>')))
    .description('give a topic more partitions')
    .requiredOption('--count <count>', 'the number of partitions, including the present ones', wholeNumber(1))
    .option('--dry-run', 'let the cluster check the request, and change nothing')
    .action((topic: string, options: ParsedClientOptions & { readonly count: number; readonly dryRun?: boolean }) =>
      withCluster(options, context, async (cluster, { confirm }) => {
        const { count } = options;
        const seen = await beforeChange(existingTopics(cluster, [topic]), 'Alter on the topic');
        const checked = await addPartitions(cluster, { topic, count, dryRun: true });
        if (options.dryRun) return { text: `Topic ${topic} would have ${count} partitions.\n`, facts: checked };
        const effect = 'Partitions cannot be removed again, and new records of a key may go to another partition.\n';
        await confirm(`Give topic ${topic} ${count} partitions?`, `${effect}${SKIPS_IN_NEW_PARTITIONS}\n`);
        await checkSameTopics(cluster, seen);
        return {
          text: `Topic ${topic} has ${count} partitions now.\n`,
          facts: await addPartitions(cluster, { topic, count }),
        };
      }),
    );
}
