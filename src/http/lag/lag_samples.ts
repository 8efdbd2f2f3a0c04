import type { Lag } from '../../admin/lag/lag_meter.ts';
import type { Counts, SurveyTotals } from '../../coordinator/survey.ts';
import { PHASES } from '../../coordinator/transaction/transaction.ts';
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../../metadata/topic_image.ts';
import {
  COORDINATOR_METRICS,
  GROUP_METRICS,
  LAG_METRICS,
  SHARE_METRICS,
  TRANSACTION_METRICS,
} from '../../metrics/coordinator_metrics.ts';
import type { Exposition } from '../../metrics/exposition.ts';
import type { Metric } from '../../metrics/metric.ts';
import { LINES_A_PIECE } from '../http_part.ts';
import type { MeasuredGroup } from './node_sampler.ts';

/** Writes the series that name a group, and yields after each piece. */
export function* writeGroups(exposition: Exposition, groups: readonly MeasuredGroup[]): Iterable<void> {
  let lines = 0;
  const isPieceFull = (added = 1): boolean => (lines = (lines + added) % LINES_A_PIECE) < added;
  const ofTopics = groups.flatMap(({ id, topics }) =>
    topics.map(({ topic, lags }) => ({ id, name: topic.name, lags })),
  );
  for (const [metric, valueOf] of BY_PARTITION) {
    if (!exposition.begin(metric)) continue;
    for (const { id, name, lags } of ofTopics) {
      for (let first = 0; first < lags.length; first += LINES_A_PIECE) {
        const some = lags.length > LINES_A_PIECE ? lags.slice(first, first + LINES_A_PIECE) : lags;
        writeLags(exposition, id, name, some, valueOf);
        if (isPieceFull(some.length)) yield;
      }
    }
  }
  for (const [metric, valueOf] of BY_TOPIC) {
    if (!exposition.begin(metric)) continue;
    for (const { id, name, lags } of ofTopics) {
      const sum = lags.reduce((before, lag) => before + (valueOf(lag) ?? NaN), 0);
      if (!Number.isNaN(sum)) exposition.sample(sum, id, name);
      if (isPieceFull()) yield;
    }
  }
  for (const [metric, sampleOf] of BY_GROUP) {
    if (!exposition.begin(metric)) continue;
    for (const group of groups) {
      exposition.sample(...sampleOf(group));
      if (isPieceFull()) yield;
    }
  }
}

function writeLags(
  exposition: Exposition,
  group: string,
  topic: string,
  lags: readonly Lag[],
  valueOf: OfLag[1],
): void {
  let isFirst = true;
  for (const lag of lags) {
    const value = valueOf(lag);
    if (value === null) continue;
    if (isFirst) exposition.sample(value, group, topic, lag.partition);
    else exposition.nextSample(value, lag.partition);
    isFirst = false;
  }
}

/** Writes the sums of the node. */
export function writeTotals(
  exposition: Exposition,
  shards: readonly SurveyTotals[],
  groups: readonly MeasuredGroup[],
): void {
  const sum = (valueOf: (shard: SurveyTotals) => number | undefined): number =>
    shards.reduce((before, shard) => before + (valueOf(shard) ?? 0), 0);
  const most = (valueOf: (shard: SurveyTotals) => number): number => Math.max(0, ...shards.map(valueOf));
  const counted = (
    names: readonly string[],
    countsOf: (shard: SurveyTotals) => Counts | undefined,
    ...labels: string[]
  ): void => {
    for (const name of names) {
      const count = sum((shard) => countsOf(shard)?.[name]);
      exposition.sample(count, ...labels, name);
    }
  };
  const labelled = (metric: Metric, values: Counts): void => {
    exposition.begin(metric);
    for (const [label, value] of Object.entries(values)) exposition.sample(value, label);
  };

  const unlisted = sum((shard) => shard.unlistedOffsets);
  const unknown = { records: unlisted, seconds: unlisted };
  for (const { topics } of groups) {
    for (const { lags } of topics) {
      for (const { records, seconds } of lags) {
        if (records === null) unknown.records++;
        if (seconds === null) unknown.seconds++;
      }
    }
  }
  labelled(LAG_METRICS.unknown, unknown);

  exposition.begin(GROUP_METRICS.groups);
  counted(GROUP_STATES, (shard) => shard.groups);
  exposition.begin(GROUP_METRICS.types);
  counted(GROUP_TYPES, (shard) => shard.groupTypes);
  exposition.begin(TRANSACTION_METRICS.ids);
  counted(PHASES, (shard) => shard.transactionalIds);
  exposition.begin(COORDINATOR_METRICS.partitions);
  counted(COORDINATOR_STATES, (shard) => shard.partitions[OFFSETS_TOPIC], 'groups');
  counted(COORDINATOR_STATES, (shard) => shard.partitions[TRANSACTIONS_TOPIC], 'transactions');
  counted(COORDINATOR_STATES, (shard) => shard.partitions[SHARE_STATE_TOPIC], 'shares');
  const ofGroups = most((shard) => shard.groupMemoryRatio);
  labelled(COORDINATOR_METRICS.memory, {
    groups: ofGroups,
    transactions: most((shard) => shard.transactionMemoryRatio),
    shares: most((shard) => shard.shareMemoryRatio),
  });
  const commit = sum((shard) => shard.transactionTally.commits);
  labelled(TRANSACTION_METRICS.completed, { commit, abort: sum((shard) => shard.transactionTally.aborts) });
  exposition.single(TRANSACTION_METRICS.oldest, Math.round(most((shard) => shard.oldestTransactionMs)) / 1000);
  for (const [metric, valueOf] of SUMS) exposition.single(metric, sum(valueOf));
}

type OfLag = readonly [Metric, (lag: Lag) => number | null];

const BY_PARTITION: readonly OfLag[] = [
  [LAG_METRICS.offset, (lag) => lag.committed],
  [LAG_METRICS.lag, (lag) => lag.records],
  [LAG_METRICS.lagSeconds, (lag) => lag.seconds],
  [LAG_METRICS.removed, (lag) => (lag.removed > 0 ? lag.removed : null)],
];
const BY_TOPIC: readonly OfLag[] = [
  [LAG_METRICS.offsetSum, (lag) => lag.committed],
  [LAG_METRICS.lagSum, (lag) => lag.records],
];
const BY_GROUP: readonly (readonly [Metric, (group: MeasuredGroup) => [value: number, ...labels: string[]]])[] = [
  [GROUP_METRICS.members, ({ members, id }) => [members, id]],
  [GROUP_METRICS.state, ({ id, phase, type }) => [1, id, phase, type]],
  [GROUP_METRICS.generation, ({ generation, id }) => [generation, id]],
];
const SUMS: readonly (readonly [Metric, (shard: SurveyTotals) => number])[] = [
  [GROUP_METRICS.offsets, (shard) => shard.offsets],
  [GROUP_METRICS.rebalances, (shard) => shard.groupTally.rebalances],
  [GROUP_METRICS.commits, (shard) => shard.groupTally.commits],
  [SHARE_METRICS.deliveries, (shard) => shard.shareTally.deliveries],
  [SHARE_METRICS.redeliveries, (shard) => shard.shareTally.redeliveries],
  [TRANSACTION_METRICS.timeouts, (shard) => shard.transactionTally.timeouts],
];
const GROUP_STATES = [
  'Empty',
  'PreparingRebalance',
  'CompletingRebalance',
  'NotReady',
  'Assigning',
  'Reconciling',
  'Stable',
];
const GROUP_TYPES = ['classic', 'consumer', 'share', 'streams'];
const COORDINATOR_STATES = ['loading', 'serving', 'failed'];
