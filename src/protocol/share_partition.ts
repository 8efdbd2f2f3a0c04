/** What the five requests to a share coordinator have in common (KIP-932). */
import { isUuid, type Uuid } from '../base/uuid.ts';
import { errorMessage as usualMessage, type ErrorCode } from './errors.ts';

/** A partition as one share group sees it. */
export interface SharePartition {
  readonly groupId: string;
  readonly topicId: Uuid;
  readonly partition: number;
}

export interface ShareStateRequest<Partition = { readonly partition: number }> {
  readonly groupId: string;
  readonly topics: readonly { readonly topicId: Uuid; readonly partitions: readonly Partition[] }[];
}

/** Returns the text whose hash chooses the partition of `__share_group_state`. FindCoordinator takes it too. */
export function coordinatorKeyOf({ groupId, topicId, partition }: SharePartition): string {
  return `${groupId}:${topicId}:${partition}`;
}

/** Returns the usual spelling of a key in FindCoordinator, or null if it is none. The id of a group may contain colons. */
export function normalCoordinatorKey(key: string): string | null {
  const last = key.lastIndexOf(':');
  const middle = key.lastIndexOf(':', last - 1);
  if (middle <= 0) return null;
  const [groupId, topicId, number] = [key.slice(0, middle), key.slice(middle + 1, last), key.slice(last + 1)];
  if (groupId.trim() === '' || !isUuid(topicId) || !/^[+-]?\d{1,10}$/.test(number)) return null;
  return coordinatorKeyOf({ groupId, topicId, partition: Number(number) });
}

/** Returns the result for a partition that has failed, with the fields of all five responses. */
export function failedPartition(
  partition: number,
  errorCode: ErrorCode,
  errorMessage = `${usualMessage(errorCode)}.`,
): object {
  return { partition, errorCode, errorMessage, stateEpoch: 0, leaderEpoch: 0, startOffset: 0, stateBatches: [] };
}
