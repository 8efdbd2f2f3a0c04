import { deleteRecordsRequest, deleteRecordsResponse } from '../protocol/schema/21_delete_records.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { AdminError, orFailure, rejectionOf } from './admin_error.ts';
import type { ClusterClient } from './cluster_client.ts';
import { leaderConfigs, topicConfigs } from './configs.ts';
import { DOUBT, withDoubt } from './lost_response.ts';
import { checkUncut, plannedEpochs } from './offset_epochs.ts';
import { listOffsets, offsetsAt } from './offsets.ts';
import {
  checkPlannedOnce,
  checkSameTopic,
  checkSameTopicsAt,
  chosenOf,
  chosenPartitions,
  existingTopics,
  partitionName,
  partitionsOf,
  partitionsText,
  type TopicMetadata,
} from './partitions.ts';
import type { DeletedRecords, RecordDeletion, TopicPartition } from './shapes/topics.ts';
import { ordinaryTopics } from './topics.ts';

/** Works out where each partition would start. It changes nothing. */
export function planRecordDeletion(cluster: ClusterClient, request: RecordDeletion): Promise<DeletedRecords> {
  const { clock, requestTimeoutMs } = cluster.options;
  const deadlineWallMs = clock.wallMs() + requestTimeoutMs + PLANNING_SLACK_MS;
  return cluster.retrying(() => planOnce(cluster, request, deadlineWallMs));
}

async function planOnce(
  cluster: ClusterClient,
  { topic, topicId, partitions: chosen, before }: RecordDeletion,
  deadlineWallMs: number,
): Promise<DeletedRecords> {
  if (before !== 'end' && 'plan' in before) checkPlannedOnce(before.plan.map((row) => ({ ...row, topic })));
  if (before !== 'end' && 'timeMs' in before && before.timeMs > cluster.options.clock.wallMs() + CLOCK_SLACK_MS) {
    throw new AdminError(
      'invalid',
      'the time is in the future, so all records would be deleted; check it and its zone',
    );
  }
  const found = (await ordinaryTopics(cluster, [topic]))[0]!;
  checkSameTopic(found, topicId);
  if (await isOnlyCompacted(cluster, found)) {
    throw new AdminError(
      'invalid',
      `topic ${topic} has cleanup.policy=compact; to delete records, set it to compact,delete, ` +
        'but first set retention.ms=-1 and retention.bytes=-1, or retention will delete further records',
    );
  }
  const states = await chosenPartitions(cluster, topic, chosen);
  const starts = await offsetsAt(cluster, states, 'earliest');
  const atTime = before !== 'end' && 'timeMs' in before ? await offsetsAt(cluster, states, before.timeMs) : null;
  const ends = await offsetsAt(cluster, states, 'latest');
  // Timeouts can stand still while this machine is suspended. The ends would then include all that was written since.
  if (cluster.options.clock.wallMs() > deadlineWallMs) {
    throw new AdminError('unavailable', `finding the end of ${topic} took too long, so nothing was deleted; try again`);
  }
  const shrinkingByTime = states.filter((_, at) => atTime !== null && atTime[at]! > starts[at]!);
  if (shrinkingByTime.length > 0) await cluster.retrying(() => checkTimestamps(cluster, shrinkingByTime));
  const planned = before !== 'end' && 'plan' in before ? deletingRows(before.plan) : null;
  // Throws for a planned partition that the topic lacks.
  if (planned !== null) chosenOf(found, [...planned.keys()]);
  const partitions = states.map(({ partition }, at) => {
    const [startOffset, endOffset] = [starts[at]!, ends[at]!];
    const limit = before !== 'end' && 'offset' in before ? before.offset : (atTime?.[at] ?? endOffset);
    const offset = planned === null ? limit : (planned.get(partition)?.newStartOffset ?? startOffset);
    if (offset > endOffset) {
      throw new AdminError(
        'invalid',
        `offset ${offset} is beyond the end of ${topic}-${partition}, which is ${endOffset}`,
      );
    }
    return { partition, startOffset, newStartOffset: Math.max(startOffset, offset), endOffset, error: null };
  });
  const epochs = await plannedEpochs(cluster, newStartsOf(topic, partitions), { topics: [found] });
  const rows = partitions.map((one) => ({
    ...one,
    leaderEpoch: planned?.get(one.partition)?.leaderEpoch ?? epochs.get(partitionName({ topic, ...one })) ?? -1,
  }));
  return { topic, topicId: found.topicId, partitions: rows, dryRun: true };
}

/** Whether all leaders have `cleanup.policy=compact`. Otherwise the advice to set `compact,delete` would turn compaction on. */
async function isOnlyCompacted(cluster: ClusterClient, topic: TopicMetadata): Promise<boolean> {
  const keys = ['cleanup.policy'];
  // Any broker is asked first, so that a silent leader of another partition does not delay an ordinary deletion.
  const entry = (await topicConfigs(cluster, [topic.name], keys)).get(topic.name)?.[0];
  if (entry?.value !== 'compact') return false;
  if (entry.source === 'topic') return true;
  return (await leaderConfigs(cluster, partitionsOf(topic), keys)).every(([policy]) => policy === 'compact');
}

/** Returns the rows of a plan that delete something, by partition. The others must not, even if a new leader's log starts earlier. */
function deletingRows(plan: Extract<RecordDeletion['before'], { plan: unknown }>['plan']) {
  const rows = plan.filter(({ startOffset = 0, newStartOffset }) => newStartOffset > startOffset);
  return new Map(rows.map((one) => [one.partition, one]));
}

/** Returns the partitions that lose records, each with its new start as `offset`. */
function newStartsOf(topic: string, partitions: DeletedRecords['partitions']) {
  return partitions
    .filter((one) => one.newStartOffset > one.startOffset)
    .map((one) => ({ ...one, topic, offset: one.newStartOffset }));
}

/** Rejects if a partition has no timestamps. To ListOffsets, even its newest records are older than any time. */
async function checkTimestamps(cluster: ClusterClient, partitions: readonly TopicPartition[]): Promise<void> {
  const { offsets } = await listOffsets(cluster, partitions, 0);
  for (const { error } of offsets) if (error !== null) throw error;
  const undated = offsets.filter(({ offset }) => offset === null);
  if (undated.length === 0) return;
  throw new AdminError('invalid', `no record of ${partitionsText(undated)} has a timestamp; delete by offset there`);
}

/** Deletes what a plan shows. Records that have arrived since then stay. */
export async function deleteRecords(
  cluster: ClusterClient,
  { topic, topicId, partitions }: DeletedRecords,
): Promise<DeletedRecords> {
  const found = (await existingTopics(cluster, [topic]))[0]!;
  checkSameTopic(found, topicId);
  const errors = new Map<number, string>();
  const doubtful = new Set<number>();
  let left = newStartsOf(topic, partitions);
  let attempts = 0;
  const attempt = async (): Promise<void> => {
    const current = attempts++ === 0 ? found : (await existingTopics(cluster, [topic]))[0]!;
    checkSameTopic(current, found.topicId);
    const failures = await deleteOnce(cluster, current, left);
    for (const { partition } of left) errors.delete(partition);
    for (const [partition, { message }] of failures) {
      const isInDoubt = message.endsWith(DOUBT);
      if (isInDoubt) doubtful.add(partition);
      errors.set(partition, doubtful.has(partition) && !isInDoubt ? message + DOUBT : message);
    }
    left = left.filter(({ partition }) => failures.get(partition)?.kind === 'unavailable');
    if (left.length > 0) throw failures.get(left[0]!.partition)!;
  };
  // Each partition that is left has its error already.
  await orFailure(cluster.retrying(attempt));
  return {
    topic,
    topicId,
    partitions: partitions.map((one) => ({ ...one, error: errors.get(one.partition) ?? null })),
    dryRun: false,
  };
}

/** Checks the plan against each leader's log, and asks that leader once. Returns the failures by partition. */
async function deleteOnce(
  cluster: ClusterClient,
  found: TopicMetadata,
  newStarts: ReturnType<typeof newStartsOf>,
): Promise<Map<number, AdminError>> {
  const { name: topic, topicId } = found;
  const states = partitionsOf(found);
  const timeoutMs = cluster.options.requestTimeoutMs;
  const failures = new Map<number, AdminError>();
  const shrinking = newStarts.map((one) => ({ ...one, topicId }));
  const byLeader = Map.groupBy(shrinking, ({ partition }) => states[partition]?.leader ?? null);
  const requests = Array.from(byLeader, async ([leader, led]) => {
    const cuts = led.map((one) => ({ partitionIndex: one.partition, offset: BigInt(one.newStartOffset) }));
    const body = { topics: [{ name: topic, partitions: cuts }], timeoutMs };
    const response =
      leader === null
        ? new AdminError('unavailable', 'it has no leader')
        : await orFailure(
            checkUncut(cluster, led)
              // The request has only the topic's name, so check the id last.
              .then(() => checkSameTopicsAt(cluster, leader, new Map([[topic, topicId]])))
              .then(() => cluster.ask(leader, DELETE_RECORDS, body, timeoutMs)),
          );
    if (response instanceof AdminError) {
      for (const { partition } of led) {
        const name = partitionName({ topic, partition });
        const why = response.message.startsWith(`${name}: `) ? response.message : `${name}: ${response.message}`;
        failures.set(partition, new AdminError(response.kind, why));
      }
      return;
    }
    for (const { partitionIndex, errorCode } of response.topics[0]!.partitions) {
      if (errorCode === ErrorCode.NONE) continue;
      const errorMessage =
        errorCode === ErrorCode.POLICY_VIOLATION ? 'its cleanup.policy does not include delete' : null;
      failures.set(
        partitionIndex,
        withDoubt(rejectionOf({ errorCode, errorMessage }, `${topic}-${partitionIndex}`, 'Delete')),
      );
    }
  });
  await Promise.all(requests);
  return failures;
}

/** A plan needs several requests, so it may take this much longer than one. */
const PLANNING_SLACK_MS = 60_000;
/** A caller of the JSON API has a clock of its own. */
const CLOCK_SLACK_MS = 60_000;
const DELETE_RECORDS = { request: deleteRecordsRequest, response: deleteRecordsResponse };
