import type { Command } from 'commander';
import { AdminError, beforeChange, orFailure } from '../../admin/admin_error.ts';
import type { ClusterClient } from '../../admin/cluster_client.ts';
import { checkedName } from '../../admin/partitions.ts';
import { deleteRecords, planRecordDeletion } from '../../admin/record_deletion.ts';
import type { DeletedRecords, RecordDeletion } from '../../admin/shapes/topics.ts';
import { SKIPS_AFTER_DELETION } from '../../admin/topic_words.ts';
import { deleteTopic, ordinaryTopics } from '../../admin/topics.ts';
import { countText } from '../../base/figures.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { moment, numberList, single, wholeNumber } from '../common/argument_parsers.ts';
import { addClientOptions, type ParsedClientOptions } from '../common/client_arguments.ts';
import { addYesOption, withCluster } from '../common/cluster_command.ts';
import { FAILED } from '../common/command_result.ts';
import type { CommandContext } from '../common/entry.ts';
import { listing } from '../common/listing.ts';
import { errorsOf } from '../common/move_command.ts';
import { listOf } from '../common/text_table.ts';

export function addDelete(noun: Command, context: CommandContext): void {
  addYesOption(addClientOptions(noun.command('delete <topics...>')))
    .description('delete topics with all their records')
    .option('--if-exists', 'skip a topic that does not exist, and do not fail')
    .action((names: string[], options: ParsedClientOptions & { readonly ifExists?: boolean }) =>
      withCluster(options, context, async (cluster, { confirm, print }) => {
        const wanted = options.ifExists ? await withoutAbsent(cluster, names) : names;
        const topics = await beforeChange(ordinaryTopics(cluster, wanted), 'Delete on the topic');
        if (topics.length === 0) return { text: 'There is nothing to delete.\n', facts: { topic: null } };
        const effect = `All records of ${listOf(topics.map(({ name }) => name))} will be lost.\n`;
        await confirm(`Delete ${countText(topics.length, 'topic')}?`, effect);
        for (const topic of topics) {
          const failure = await orFailure(deleteTopic(cluster, topic));
          if (failure instanceof AdminError && !(options.ifExists && failure.kind === 'not-found')) throw failure;
          const text = failure ? `Topic ${topic.name} was deleted meanwhile.\n` : `Deleted topic ${topic.name}.\n`;
          print({ text, facts: { topic: topic.name } });
        }
        return 0;
      }),
    );
}

async function withoutAbsent(cluster: ClusterClient, names: readonly string[]): Promise<string[]> {
  const { topics } = await cluster.metadata(names.map(checkedName));
  return topics.filter(({ errorCode }) => errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION).map(({ name }) => name!);
}

interface RecordOptions extends ParsedClientOptions {
  readonly partition?: number[];
  readonly beforeOffset?: number;
  readonly beforeTime?: number;
  readonly all?: boolean;
  readonly dryRun?: boolean;
}

const RECORDS_HELP = `
Examples:
  millrace topic records-delete orders -p 0 --before-offset 1200
  millrace topic records-delete orders --before-time 2026-03-01 --dry-run
`;

export function addRecordsDelete(noun: Command, context: CommandContext): void {
  addYesOption(addClientOptions(noun.command('records-delete <topic>')))
    .description('delete the oldest records of a topic')
    .option('-p, --partition <numbers>', 'only in these partitions, such as 0,2', numberList)
    .option('--before-offset <offset>', 'the first offset that stays', single(wholeNumber(0, Number.MAX_SAFE_INTEGER)))
    .option('--before-time <time>', 'delete up to the first record at or after this time', single(moment))
    .option('--all', 'delete all records that are there now')
    .option('--dry-run', 'show what would happen, and change nothing')
    .addHelpText('after', RECORDS_HELP)
    .action((topic: string, options: RecordOptions) =>
      withCluster(options, context, async (cluster, { confirm }) => {
        const request = { topic, partitions: options.partition, before: limitOf(options) };
        const plan = await beforeChange(planRecordDeletion(cluster, request), 'Delete on the topic');
        const note = `${SKIPS_AFTER_DELETION}\n`;
        if (options.dryRun) return { text: deletionText(plan), facts: plan, note };
        await confirm(`Delete these records of ${topic} for good?`, deletionText(plan) + note);
        const facts = await deleteRecords(cluster, plan);
        const warnings = errorsOf(facts.partitions);
        return { text: deletionText(facts), facts, warnings, exitCode: warnings.length > 0 ? FAILED : 0 };
      }),
    );
}

function limitOf({ beforeOffset: offset, beforeTime: timeMs, all }: RecordOptions): RecordDeletion['before'] {
  if ([offset, timeMs, all].filter((limit) => limit !== undefined).length !== 1) {
    throw new AdminError('invalid', 'give exactly one of --before-offset, --before-time and --all');
  }
  if (offset !== undefined) return { offset };
  return timeMs === undefined ? 'end' : { timeMs };
}

function deletionText({ partitions, dryRun }: DeletedRecords): string {
  return listing(
    partitions,
    [
      ['partition', (one) => one.partition],
      ['start', (one) => one.startOffset],
      ['new start', (one) => (one.error === null ? one.newStartOffset : null)],
      ['end', (one) => one.endOffset],
      [
        dryRun ? 'to delete' : 'deleted',
        (one) => (one.error === null ? one.newStartOffset - one.startOffset : 'failed'),
      ],
    ],
    '',
  );
}
