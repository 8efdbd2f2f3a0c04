/** What the requests of share groups have in common (KIP-932). */
import { isUuid, type Uuid } from '../base/uuid.ts';
import { errorMessage as usualMessage, type ErrorCode } from './errors.ts';

/** A partition as one share group sees it. */
export interface SharePartition {
  readonly groupId: string;
  readonly topicId: Uuid;
  readonly partition: number;
}

/** Each call about a share partition repeats the id of its group. */
export const SHARE_GROUP_ID_LENGTH_MAX = 1024;

/** `archiving` waits for its dead letter (KIP-1191). `acquired` is never stored. */
export const DeliveryState = { available: 0, acquired: 1, acknowledged: 2, archiving: 3, archived: 4 } as const;
export type DeliveryState = (typeof DeliveryState)[keyof typeof DeliveryState];

/** With `gap`, a consumer reports an acquired offset that has no record. */
export const AcknowledgeType = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;

/** The header of a record with the time before which it is not delivered: milliseconds since 1970, as text. */
export const DELIVER_AT_HEADER = 'millrace.deliver.at';

/** The headers of a dead letter. All values are text. */
export const LETTER_HEADERS = {
  topic: '__dlq.errors.topic',
  partition: '__dlq.errors.partition',
  offset: '__dlq.errors.offset',
  group: '__dlq.errors.group',
  deliveryCount: '__dlq.errors.delivery.count',
  message: '__dlq.errors.message',
} as const;

export interface OffsetRange {
  readonly firstOffset: number;
  readonly lastOffset: number;
}

export interface AcquiredRange extends OffsetRange {
  readonly deliveryCount: number;
}

export interface Acknowledgement extends OffsetRange {
  /** One type for all offsets, or one for each. */
  readonly acknowledgeTypes: readonly number[];
}

/** Consecutive offsets whose records are stored in the same state. */
export interface StateBatch extends OffsetRange {
  readonly deliveryState: number;
  readonly deliveryCount: number;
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
