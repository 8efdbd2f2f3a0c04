import type { Command } from 'commander';
import { AdminError, beforeChange } from '../../admin/admin_error.ts';
import { abortHanging, findHanging, hangingAt } from '../../admin/hanging_transactions.ts';
import type { HangingTransaction, Transaction, TransactionStart } from '../../admin/shapes/transactions.ts';
import { FENCING_CAUTIONS, unreadableWarnings } from '../../admin/transaction_words.ts';
import { abortTransaction, describeTransaction, listTransactions, openTransaction } from '../../admin/transactions.ts';
import { durationText } from '../../base/figures.ts';
import { visibleText } from '../../base/visible_text.ts';
import { duration, numberList, single, wholeNumber } from '../common/argument_parsers.ts';
import { addClientOptions, type ParsedClientOptions } from '../common/client_arguments.ts';
import { addYesOption, withCluster } from '../common/cluster_command.ts';
import type { CommandContext } from '../common/entry.ts';
import { details, listing, partial, type Column } from '../common/listing.ts';

export function addList(noun: Command, context: CommandContext): void {
  const verb = noun
    .command('list')
    .description('list the transactional ids')
    .option('--open', 'only those with an open transaction');
  addClientOptions(verb).action((options: ParsedClientOptions & { open?: boolean }) =>
    withCluster(options, context, async (cluster) => {
      const facts = await listTransactions(cluster, { onlyOpen: options.open === true });
      const { items, missing } = facts;
      const none = `There is no ${options.open ? 'open transaction' : 'transactional id'} that you may describe.`;
      const text = listing(items, COLUMNS, missing.length === 0 ? none : '');
      return { text, facts, ...partial(missing) };
    }),
  );
}

export function addDescribe(noun: Command, context: CommandContext): void {
  const verb = noun.command('describe <id>').description('show the latest transaction of a transactional id');
  addClientOptions(verb).action((id: string, options: ParsedClientOptions) =>
    withCluster(options, context, async (cluster) => {
      const facts = await describeTransaction(cluster, id);
      return { text: transactionText(facts), facts };
    }),
  );
}

export function addFindHanging(noun: Command, context: CommandContext): void {
  const verb = noun
    .command('find-hanging')
    .description(
      'find open transactions that no coordinator will end; exit with 1 if there are any, or if the search is incomplete',
    )
    .option('-t, --topic <topic>', 'search only this topic', single(String))
    .option('-p, --partition <numbers>', 'search only these partitions of the topic', numberList)
    .option('--older-than <duration>', 'leave out producers whose last timestamp is younger', duration);
  addClientOptions(verb).action(
    (options: ParsedClientOptions & { topic?: string; partition?: number[]; olderThan?: number }) =>
      withCluster(options, context, async (cluster) => {
        const { topic, partition: partitions, olderThan: olderThanMs } = options;
        if (partitions !== undefined && topic === undefined) {
          throw new AdminError('invalid', '--partition needs --topic');
        }
        const facts = await findHanging(cluster, { topic, partitions, olderThanMs });
        const warnings = [...partial(facts.missing).warnings, ...unreadableWarnings(facts.unreadableTopics)];
        const scope = topic === undefined ? ' in the topics that you may describe' : '';
        const none = warnings.length === 0 ? `Found no hanging transaction${scope}.` : '';
        const text = listing(facts.items, HANGING_COLUMNS, none);
        const note = `${HANGING_CAUTION}To end one: millrace transaction abort --topic TOPIC --partition NUMBER --start-offset OFFSET\n`;
        return {
          text,
          facts,
          warnings,
          exitCode: facts.total + warnings.length > 0 ? 1 : 0,
          ...(facts.total > 0 && { note }),
        };
      }),
  );
}

export function addAbort(noun: Command, context: CommandContext): void {
  const verb = noun
    .command('abort [id]')
    .description('abort the open transaction of a transactional id, or one that hangs in a partition')
    .addHelpText('after', '\nStop the producer first. A commit that arrives just before the abort stands.')
    .option('-t, --topic <topic>', 'the topic of a hanging transaction', single(String))
    .option('-p, --partition <number>', 'its partition', single(wholeNumber()))
    .option(
      '--start-offset <offset>',
      'its first offset, as find-hanging shows it',
      single(wholeNumber(0, Number.MAX_SAFE_INTEGER)),
    );
  addClientOptions(addYesOption(verb)).action(
    (id: string | undefined, options: ParsedClientOptions & Partial<TransactionStart>) =>
      withCluster(options, context, async (cluster, session) => {
        const { topic, partition, startOffset } = options;
        if (id !== undefined && (topic ?? partition ?? startOffset) === undefined) {
          const open = await beforeChange(openTransaction(cluster, id), 'Write on the transactional id');
          await session.confirm(
            'Abort this transaction, and fence its producer?',
            `${transactionText(open)}${FENCING_CAUTIONS.join('\n')}\n`,
          );
          return {
            facts: await abortTransaction(cluster, open),
            text: `Aborted the transaction of ${visibleText(id)}.\n`,
          };
        }
        if (id !== undefined || topic === undefined || partition === undefined || startOffset === undefined) {
          throw new AdminError('invalid', 'name either a transactional id, or --topic, --partition and --start-offset');
        }
        const start = { topic, partition, startOffset };
        const hanging = await beforeChange(hangingAt(cluster, start), 'Alter on the cluster');
        await session.confirm(
          'Abort this transaction in this partition?',
          listing([hanging], HANGING_COLUMNS, '') + HANGING_CAUTION,
        );
        return {
          facts: await abortHanging(cluster, hanging),
          text: `Aborted the transaction at offset ${startOffset} of ${topic}-${partition}.\n`,
        };
      }),
  );
}

function transactionText(transaction: Transaction): string {
  return details(COLUMNS.map(([label, cellOf]) => [label, cellOf(transaction)]));
}

function ageText(sinceMs: number | null): string {
  return durationText(sinceMs === null || sinceMs < 0 ? null : Math.max(0, Date.now() - sinceMs));
}

const HANGING_CAUTION =
  'A transaction also seems to hang if you may not describe its transactional id.\n' +
  'It may be committed in other partitions, if its marker was lost or Apache Kafka has skipped it.\n' +
  'After a loss of records, its commit may have been acknowledged although no partition has a marker.\n' +
  "If it is committed, first save its producer's batches from the start offset on with 'millrace log dump -o json --data', and write them again.\n" +
  "In __consumer_offsets, the abort drops its offsets. Note them first with 'millrace log dump --data'; 'millrace group reset' sets them again.\n";
const COLUMNS: readonly Column<Transaction>[] = [
  ['id', ({ id }) => id],
  ['state', ({ state }) => state],
  ['open for', ({ startedMs }) => ageText(startedMs), 'right'],
  ['timeout', ({ timeoutMs }) => durationText(timeoutMs), 'right'],
  ['producer', ({ producerId }) => producerId, 'right'],
  ['epoch', ({ producerEpoch }) => producerEpoch],
  ['coordinator', ({ coordinator }) => coordinator],
  ['partitions', ({ topics }) => topics.map(({ topic, partitions }) => `${topic}:${partitions.join()}`).join(' ')],
];
const HANGING_COLUMNS: readonly Column<HangingTransaction>[] = [
  ['topic', ({ topic }) => topic],
  ['partition', ({ partition }) => partition],
  ['start offset', ({ startOffset }) => startOffset],
  ['producer', ({ producerId }) => producerId, 'right'],
  ['epoch', ({ producerEpoch }) => producerEpoch],
  ['silent for', ({ lastWriteMs }) => ageText(lastWriteMs), 'right'],
];
