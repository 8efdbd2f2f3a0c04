import type { HeldPartitions, Reported } from '../assigned/assignment.ts';
import type { Confirmations } from '../assigned/confirmations.ts';
import type { ConsumerGroup } from './consumer_group.ts';
import type { ConsumerMember } from './consumer_records.ts';

/** Whether the topic exists, and the member does not subscribe to it or may not describe it. */
type IsUnwanted = (group: ConsumerGroup, member: ConsumerMember, topicId: string) => boolean;

/**
 * Finds members that unsubscribe from a topic, or lose it to an ACL, before they have confirmed its partitions.
 *
 * The application may be taking such a partition right now, in its rebalance callback. Or the client may ignore the partition,
 * and never report it. The reports look the same in both cases. Only a fresh report that the client sends after it has heard of
 * the revocation proves that the partition is free. If the coordinator cannot get that proof, it fences the member, because a
 * client gives up all its partitions before it joins again.
 */
export class DroppedTopics {
  readonly #confirmations: Confirmations;
  readonly #isUnwanted: IsUnwanted;

  constructor(confirmations: Confirmations, isUnwanted: IsUnwanted) {
    this.#confirmations = confirmations;
    this.#isUnwanted = isUnwanted;
  }

  /**
   * Whether the member may be taking partitions of a topic that it drops now, or has dropped before. Notes the report.
   *
   * @param member what the member is after this heartbeat
   */
  isInDoubt(group: ConsumerGroup, memberId: string, member: ConsumerMember, reported: Reported): boolean {
    const { assigned, revoked } = group.currentOf(memberId);
    return [assigned, revoked].some((held) => this.#hasUnwanted(group, memberId, member, held, reported));
  }

  /** Whether the report comes before the revocation of a dropped topic. It then confirms partitions, but must free none. */
  isPremature(group: ConsumerGroup, memberId: string, member: ConsumerMember, reported: Reported): boolean {
    const { assigned, revoked } = group.currentOf(memberId);
    if (reported === null || !this.#hasUnwanted(group, memberId, member, assigned, reported)) return false;
    this.#confirmations.heard(revoked, reported);
    return true;
  }

  /** Whether the member, before or after this heartbeat, does not want the topic of an unconfirmed partition. */
  #hasUnwanted(
    group: ConsumerGroup,
    memberId: string,
    after: ConsumerMember,
    held: HeldPartitions,
    reported: Reported,
  ): boolean {
    // Only the stored member has a user, whose ACLs can hide a topic.
    const versions = [group.members.get(memberId)!, after];
    const unconfirmed = this.#confirmations.heard(held, reported);
    return [...unconfirmed.keys()].some((id) => versions.some((member) => this.#isUnwanted(group, member, id)));
  }
}
