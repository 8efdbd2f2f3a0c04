/** Checks the offset and epoch at which a client wants to read against the leader's log. */
import { ErrorCode } from '../../protocol/errors.ts';
import type { RowSnapshot } from '../../shared-memory/partition_table.ts';
import type { ApiHost } from '../host.ts';
import { mayHaveSuccessor, referToSuccessor } from '../leader_check.ts';
import type { PartitionOutcome } from '../partition_outcome.ts';
import { COMPARING_TOOL, type FetchPlan } from './fetch_plan.ts';

/** Checks whether the client's log is a prefix of this one. If not, notes the offset at which they diverge. */
export function compareEpochs(plan: FetchPlan, at: number, row: RowSnapshot, host: ApiHost): ErrorCode {
  const epoch = plan.lastFetchedEpoch[at]!;
  const offset = plan.fetchOffset[at]!;
  // The epoch has not begun here, so its end is unknown.
  if (epoch > row.leaderEpoch) return errorBeyondEnd(plan, at, row, host);
  if (endsInPreviousEpoch(row, epoch, offset)) return ErrorCode.NONE;
  const isCurrent = epoch === row.leaderEpoch;
  const end = isCurrent ? endOfLog(row) : plan.epochEnds.get(at);
  // A newer leader epoch began after the epoch ends were asked for, or there was no memory to wait for them.
  if (end === undefined) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
  if (end.errorCode !== ErrorCode.NONE) return end.errorCode as ErrorCode;
  if (end.offset < 0 || end.epoch < 0 || offset < row.logStartOffset) return ErrorCode.OFFSET_OUT_OF_RANGE;
  if (end.epoch >= epoch && end.offset >= offset) return ErrorCode.NONE;
  plan.diverging.set(at, end);
  return ErrorCode.NONE;
}

/** Returns the error for a position that the log has not reached. */
export function errorBeyondEnd(plan: FetchPlan, at: number, row: RowSnapshot, host: ApiHost): ErrorCode {
  const isConsumer = plan.replicaId < 0 && plan.replicaId !== COMPARING_TOOL;
  if (!isConsumer || !mayHaveSuccessor(row, host)) return ErrorCode.OFFSET_OUT_OF_RANGE;
  return referToSuccessor(plan.topics[plan.topicOf[at]!]!.topic?.name ?? '', plan.partitionIndex[at]!, host);
}

/**
 * Whether a log that ends at `offset` with a record of `epoch` matches this one, because the leader's epoch began there
 * or later. After an election this holds for all idle partitions, so their owners need not be asked.
 */
export function endsInPreviousEpoch(row: RowSnapshot, epoch: number, offset: number): boolean {
  return epoch === row.previousLeaderEpoch && offset <= row.leaderEpochStartOffset;
}

function endOfLog({ leaderEpoch, logEndOffset }: RowSnapshot): PartitionOutcome {
  return { errorCode: ErrorCode.NONE, epoch: leaderEpoch, offset: logEndOffset, body: null };
}
