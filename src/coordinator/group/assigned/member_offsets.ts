/** Which offsets a member may commit and fetch. */
import { ErrorCode } from '../../../protocol/errors.ts';
import type { NamedTopic, TopicNames } from '../topic_names.ts';
import type { AssignedGroup } from './assigned_group.ts';
import { ownedIn } from './reconciliation.ts';

/**
 * A commit can cross the heartbeat that raises the member's epoch. So an older epoch is enough for the partitions that the
 * member has held ever since (KIP-1251).
 *
 * The present epoch does not prove that the member has a partition. It can lose one and keep its epoch, and a client can join again
 * while its application works on old records. So transactions are checked in that epoch too. Plain commits are not, because many
 * applications commit all that they have ever read.
 */
export function ownershipError(
  group: AssignedGroup,
  memberId: string,
  epoch: number,
  partitions: Iterable<readonly [NamedTopic, number]>,
  isTransactional: boolean,
  topics: Pick<TopicNames, 'byId'>,
): ErrorCode {
  const errorCode = epochError(group, memberId, epoch);
  const current = group.currentOf(memberId);
  if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID || epoch > current.epoch) return errorCode;
  const isPresentEpoch = errorCode === ErrorCode.NONE;
  if (isPresentEpoch && !isTransactional) return ErrorCode.NONE;
  let holdsDeleted: boolean | undefined;
  for (const [topic, partition] of partitions) {
    if (isPresentEpoch && !group.isSubscribedTo(topic.name)) {
      // A deleted topic leaves the matches of an expression. Its successor must not get its offset before it is matched.
      holdsDeleted ??=
        group.type === 'consumer' && [...ownedIn(current).keys()].some((id) => topics.byId(id) === undefined);
      if (!holdsDeleted) continue;
    }
    const key = group.keyOf(topic) ?? '';
    const since = current.assigned.get(key)?.get(partition) ?? current.revoked.get(key)?.get(partition);
    if (since !== undefined && since <= epoch) continue;
    const mustJoin = !isTransactional && hasMissedEpoch(group, memberId, epoch);
    return mustJoin ? ErrorCode.REBALANCE_IN_PROGRESS : staleError(group, memberId);
  }
  return ErrorCode.NONE;
}

/** Returns NONE if the group has this member, in this epoch. */
export function epochError(group: AssignedGroup, memberId: string, epoch: number): ErrorCode {
  if (group.members.get(memberId) === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
  return epoch === group.currentOf(memberId).epoch ? ErrorCode.NONE : staleError(group, memberId);
}

/**
 * Whether a downgrade and an upgrade may have raised the epoch of a classic member while it was busy. It still has its partitions,
 * and would drop them after ILLEGAL_GENERATION.
 */
export function hasMissedEpoch(group: AssignedGroup, memberId: string, sent: number): boolean {
  const { epoch, previousEpoch } = group.currentOf(memberId);
  return group.speaksClassic(memberId) && sent > previousEpoch && sent < epoch;
}

function staleError(group: AssignedGroup, memberId: string): ErrorCode {
  return group.speaksClassic(memberId) ? ErrorCode.ILLEGAL_GENERATION : ErrorCode.STALE_MEMBER_EPOCH;
}
