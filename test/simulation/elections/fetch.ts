import assert from 'node:assert/strict';
import { viewOf } from '../../../src/base/bytes.ts';
import type { FetchPosition } from '../../../src/partition/fetcher/followed_partition.ts';
import { judgeResponse, type PartitionResponse } from '../../../src/partition/fetcher/response_verdict.ts';
import { restartOf } from '../../../src/partition/fetcher/response_verdict.ts';
import type { FollowerPartition } from '../../../src/partition/follower_partition.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { positionOf } from '../../../src/shard/replicas/replica_fetcher.ts';
import { concatenated } from '../../log/log_machine.ts';
import type { Broker } from './broker.ts';

/**
 * Does one fetch without a network, like `ReplicaFetcher` and the handler of Fetch.
 *
 * @param batchesMax 0 if the follower is throttled, or null if the response gets lost
 */
export function fetchOnce(broker: Broker, source: Broker, batchesMax: number | null, atMs: number): void {
  const follower = broker.follower!;
  const position = positionOf(follower);
  const { logStartOffset, logEndOffset } = source.log;
  const response = respond(source, position);
  if (response === ACCEPTED) {
    source.leader!.followerFetched({
      ...position,
      nodeId: broker.id,
      brokerEpoch: broker.epoch,
      leaderEndOffset: logEndOffset,
      atMs,
    });
  }
  if (batchesMax === null) return;
  const verdict = judgeResponse(response, follower.log);
  if (verdict.kind === 'truncate') follower.truncateTo(verdict.offset);
  else if (verdict.kind === 'ask') takeOffsets(follower, logStartOffset, logEndOffset);
  else if (verdict.kind === 'append') {
    const batches = source.batches(position.fetchOffset).slice(0, batchesMax);
    const bytes = concatenated(batches.map((batch) => batch.bytes));
    const memory = { bytes, view: viewOf(bytes) };
    assert.equal(follower.take(memory, 0, bytes.length, source.highWatermark, logStartOffset), null);
  }
  broker.settle();
}

function respond(
  { log, machine: { row } }: Broker,
  { fetchOffset, lastFetchedEpoch }: FetchPosition,
): PartitionResponse {
  const endsInPreviousEpoch = lastFetchedEpoch === row.previousLeaderEpoch && fetchOffset <= row.leaderEpochStartOffset;
  if (fetchOffset < log.logStartOffset) return OUT_OF_RANGE;
  if (lastFetchedEpoch >= 0 && !endsInPreviousEpoch) {
    const end = { epoch: -1, endOffset: -1 };
    if (!log.leaderEpochs.endOffsetFor(lastFetchedEpoch, log.logEndOffset, end)) return OUT_OF_RANGE;
    if (end.epoch < lastFetchedEpoch || end.endOffset < fetchOffset) return { ...ACCEPTED, divergingEpoch: end };
  }
  return fetchOffset > log.logEndOffset ? OUT_OF_RANGE : ACCEPTED;
}

function takeOffsets(follower: FollowerPartition, start: number, end: number): void {
  if (follower.hasUncheckedStart && start <= follower.fetchOffset) return follower.alignStart(start);
  const restart = restartOf(follower.fetchOffset, start, end);
  if (restart.kind === 'truncate') follower.truncateTo(restart.offset);
  else if (restart.kind === 'restart') follower.restartAt(start);
}

const ACCEPTED: PartitionResponse = { errorCode: ErrorCode.NONE, divergingEpoch: { epoch: -1, endOffset: -1 } };
const OUT_OF_RANGE: PartitionResponse = { ...ACCEPTED, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE };
