import { UUID_BYTES, uuidOfRandomBytes } from '../../../base/uuid.ts';
import type { Entropy } from '../../../port/entropy.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { consumerRejection, undescribedConsumers } from '../../../protocol/group_rejections.ts';
import type {
  ConsumerGroupHeartbeatRequest as Heartbeat,
  consumerGroupHeartbeatResponse,
} from '../../../protocol/schema/68_consumer_group_heartbeat.ts';
import type { Encodable } from '../../../protocol/schema_language.ts';
import type { Client } from '../../coordinator_kind.ts';
import { textBytes } from '../../memory_budget.ts';
import {
  listedBytes,
  MemberEpoch,
  partitionsOf,
  type CurrentAssignment,
  type HeldPartitions,
  type Reported,
} from '../assigned/assignment.ts';
import { Descriptions, notFound } from '../assigned/descriptions.ts';
import { Members, type MembersOptions } from '../assigned/members.ts';
import { DROPPED_UNCONFIRMED, rejection, REPORT_NEEDED, type Rejection } from '../assigned/rejections.ts';
import { byTopicId } from '../assigned/stored_partitions.ts';
import { causeWithoutMember, type Cause } from '../rebalance_history.ts';
import { describedConsumers, type DescribedConsumers } from './consumer_description.ts';
import type { ConsumerGroup } from './consumer_group.ts';
import { EXPRESSION, type ConsumerMember } from './consumer_records.ts';
import { consumerTargets, type ConsumerTargetsOptions } from './consumer_targets.ts';
import { DroppedTopics } from './dropped_topics.ts';
import { Expressions, type ExpressionsOptions } from './expressions.ts';
import { checkHeartbeat, isComplete, isSameMember, memberAfter } from './heartbeat_request.ts';
import { expressionOf, hasName, isSameSubscription } from './subscription.ts';

type HeartbeatResponse = Required<Encodable<typeof consumerGroupHeartbeatResponse>>;

export interface ConsumerGroupsOptions extends MembersOptions, ExpressionsOptions, ConsumerTargetsOptions {
  readonly entropy: Entropy;
  readonly conversions: {
    groupFor(
      type: 'consumer',
      groupId: string,
      isJoining: boolean,
      client: Client,
      instanceId: string | null,
    ): ConsumerGroup | Rejection;
    downgradeIfDue(group: ConsumerGroup, cause: Cause): void;
  };
}

/** Serves ConsumerGroupHeartbeat and ConsumerGroupDescribe (KIP-848). */
export class ConsumerGroups {
  readonly members: Members<ConsumerMember, ConsumerGroup>;
  readonly #options: ConsumerGroupsOptions;
  readonly #expressions: Expressions;
  readonly #dropped: DroppedTopics;
  /** The revoked partitions of members whose last report was ignored. Not every client sends another by itself. */
  readonly #lackingReport = new WeakSet<HeldPartitions>();
  /** Members that have reported a partition before it was theirs. They may not report it again when they gain it. */
  readonly #reportedEarly = new WeakSet<ConsumerMember>();
  /**
   * Members that have joined although they had an epoch. That may have been a late copy of an old join. The client then sees
   * no reason to send its partitions and its subscription, so it is asked once.
   */
  readonly #rejoined = new WeakSet<ConsumerMember>();
  /** Groups whose target may be that of a former coordinator. */
  readonly #unchecked = new WeakSet<ConsumerGroup>();
  readonly #descriptions: Descriptions<DescribedConsumers>;

  constructor(options: ConsumerGroupsOptions) {
    this.#options = options;
    this.#descriptions = new Descriptions(options.writes);
    this.#expressions = new Expressions(options, (group, cause) => {
      this.members.noteCause(group, cause);
      this.#storeHash(group, null);
    });
    this.members = new Members<ConsumerMember, ConsumerGroup>(options, {
      settings: (groupId) => options.cluster.consumerSettings(groupId),
      ownSessionMs: (group, memberId) => group.members.get(memberId)?.classicMemberMetadata?.sessionTimeoutMs,
      assign: (group) => consumerTargets(group, options),
      wants: (group, memberId, topicId) => this.#interest(group, group.members.get(memberId)!, topicId) !== 'none',
      isWithheld: (group, memberId, topicId) =>
        this.#interest(group, group.members.get(memberId)!, topicId) === 'hidden',
      membersRemoved: (group, cause) => {
        this.#expressions.removeUnused(group);
        this.#storeHash(group, null);
        options.conversions.downgradeIfDue(group, cause);
      },
    });
    this.#dropped = new DroppedTopics(
      this.members.confirmations,
      (group, member, id) =>
        options.topics.byId(id) !== undefined && this.#interest(group, member, id) !== 'subscribed',
    );
  }

  loaded(group: ConsumerGroup): void {
    this.members.loaded(group);
    if (!group.isEmpty) this.#unchecked.add(group);
  }

  heartbeat(request: Heartbeat, client: Client, answer: (response: HeartbeatResponse) => void): void {
    const invalid = this.#check(request, client);
    if (invalid !== null) return answer(consumerRejection(invalid));
    const result = this.#execute(request, client);
    this.#options.writes.respond(
      result,
      (response) => answer('memberEpoch' in response ? response : consumerRejection(response)),
      'memberEpoch' in result
        ? textBytes(result.memberId ?? null) + listedBytes(result.assignment?.topicPartitions)
        : 0,
    );
  }

  /**
   * Does all of a heartbeat that follows `members.admit`.
   *
   * @param member what the member is from now on. It is stored only if it differs from what the group has.
   * @param wasNewUser what `Expressions.heard` has returned, if the caller has asked it for this heartbeat
   */
  step(
    group: ConsumerGroup,
    memberId: string,
    member: ConsumerMember,
    reported: Reported,
    isJoining: boolean,
    client: Client,
    wasNewUser = false,
  ): Rejection | null {
    const old = group.members.get(memberId);
    const { epoch } = group.metadata;
    const hasChanged = old === undefined || !isSameMember(old, member);
    const failure =
      (hasChanged ? this.#update(group, memberId, old, member) : null) ??
      this.#storeHash(group, group.metadata.epoch === epoch ? TOPICS_CHANGED : null) ??
      this.#checkLoadedTarget(group);
    if (failure !== null) return failure;
    const isNewUser = this.#expressions.heard(group, memberId, client) || wasNewUser;
    return this.members.advance(group, memberId, reported, isJoining, hasChanged || isNewUser);
  }

  /** Frees orphaned partitions, and has a new target computed if one is due. Moves no member. */
  refresh(group: ConsumerGroup): void {
    this.members.removeOrphans(group);
    const failure = this.#storeHash(group, TOPICS_CHANGED) ?? this.#checkLoadedTarget(group);
    if (failure === null) this.members.targets.update(group);
  }

  describe(groupId: string, answer: (group: DescribedConsumers) => void): void {
    const { groups, cluster, topics } = this.#options;
    if (groupId === '') return answer(undescribedConsumers(groupId, rejection(ErrorCode.INVALID_GROUP_ID)));
    const group = groups.get(groupId);
    const describe = (): DescribedConsumers | Rejection =>
      group?.type === 'consumer'
        ? describedConsumers(group, group.assignor(cluster.consumerSettings(groupId).assignors), topics)
        : notFound(groupId, group);
    this.#descriptions.respond(groupId, describe, (result) =>
      answer('groupId' in result ? result : undescribedConsumers(groupId, result)),
    );
  }

  stop(): void {
    this.members.stop();
    this.#expressions.stop();
  }

  /** Comes before the group is created or converted, so that an invalid request changes nothing. Sizes are checked later. */
  #check(request: Heartbeat, client: Client): Rejection | null {
    const { cluster, groups, warnings } = this.#options;
    const invalid = checkHeartbeat(request, client, cluster);
    // librdkafka does not show the message.
    if (invalid?.errorCode === ErrorCode.UNSUPPORTED_ASSIGNOR) {
      warnings.warn(request.groupId, client, 'a member was refused for its assignor', {
        why: invalid.errorMessage,
      });
    }
    const expression = expressionOf(request);
    if (invalid !== null || expression === '' || request.memberEpoch < MemberEpoch.joining) return invalid;
    const group = groups.get(request.groupId);
    const isInUse = group?.type === 'consumer' && group.subscribersOf(expression).size > 0;
    return isInUse ? null : this.#expressions.check(request.groupId, expression, client);
  }

  #execute(request: Heartbeat, client: Client): HeartbeatResponse | Rejection {
    const { groupId, memberId, memberEpoch, instanceId } = request;
    const isJoining = memberEpoch === MemberEpoch.joining;
    const group = this.#options.conversions.groupFor('consumer', groupId, isJoining, client, instanceId);
    if ('errorCode' in group) return group;
    if (memberEpoch < MemberEpoch.joining) {
      return this.members.leave(group, request) ?? success(memberId, memberEpoch, 0, null);
    }
    return this.#stay(group, memberId === '' ? { ...request, memberId: this.#newMemberId() } : request, client);
  }

  #stay(group: ConsumerGroup, request: Heartbeat, client: Client): HeartbeatResponse | Rejection {
    const { memberId, memberEpoch, instanceId } = request;
    const reported: Reported = request.topicPartitions?.map(({ topicId, partitions }) => [topicId, partitions]) ?? null;
    const isJoining = memberEpoch === MemberEpoch.joining;
    const before = group.currentOf(memberId);
    // The classic protocol has no way to say that a static member is away.
    const mayOust = instanceId !== null && group.speaksClassic(group.idOfInstance(instanceId) ?? memberId);
    const refusal = this.members.admit(group, request, reported, client, mayOust);
    if (refusal !== null) return refusal;
    const old = group.members.get(memberId);
    if (!isJoining && reported === null && this.#rejoined.delete(old!)) {
      return this.members.askForReport(group, memberId);
    }
    const member = memberAfter(request, client, old);
    // This comes first, because the user or a search can take a topic from the member, which makes its report doubtful.
    const isNewUser = !isJoining && this.#expressions.heard(group, memberId, client);
    // After a failure, a client sends a complete heartbeat that repeats its former report.
    const mayBeRepeated = !isJoining && isComplete(request);
    // It also tells all that a late join could have undone.
    if (mayBeRepeated) this.#rejoined.delete(old!);
    if (mayBeRepeated && this.#dropped.isInDoubt(group, memberId, member, reported)) return DROPPED_UNCONFIRMED;
    const isPremature = !isJoining && this.#dropped.isPremature(group, memberId, member, reported);
    const failure = this.step(group, memberId, member, isPremature ? null : reported, isJoining, client, isNewUser);
    if (failure !== null) return failure;
    if (isJoining && before.epoch > 0) this.#rejoined.add(group.members.get(memberId)!);
    // A search that ends later may match a dropped topic again. No record would then show that it was dropped.
    const awaitsMatches = expressionOf(member) !== expressionOf(old) && group.isUnmatched(expressionOf(member));
    if (awaitsMatches && this.#dropped.isInDoubt(group, memberId, member, null)) {
      return this.members.fence(group, memberId) ?? DROPPED_UNCONFIRMED;
    }
    const current = group.currentOf(memberId);
    if (isPremature && current.state === 'revoking') this.#lackingReport.add(current.revoked);
    if (this.#listsOthers(reported, current)) this.#reportedEarly.add(group.members.get(memberId)!);
    return this.#respond(group, request, before);
  }

  #listsOthers(reported: Reported, { assigned, revoked }: CurrentAssignment): boolean {
    return (reported ?? []).some(
      ([id, partitions]) =>
        partitions.some((one) => assigned.get(id)?.has(one) !== true && revoked.get(id)?.has(one) !== true) &&
        this.#options.topics.byId(id) !== undefined,
    );
  }

  /** Adds the member's partitions if they have changed since `before`, or if it may have missed them. */
  #respond(group: ConsumerGroup, request: Heartbeat, before: CurrentAssignment): HeartbeatResponse | Rejection {
    const { memberId, memberEpoch } = request;
    const current = group.currentOf(memberId);
    const { epoch, assigned } = current;
    const { heartbeatIntervalMs } = this.#options.cluster.consumerSettings(group.id);
    const isNews = assigned !== before.assigned || memberEpoch !== before.epoch || isComplete(request);
    const mustSend = this.members.reminders.mustSend(before, current, isNews, heartbeatIntervalMs);
    // A member that only owes its report needs an error, not a reminder.
    if (mustSend && !isNews) {
      const member = group.members.get(memberId)!;
      if (this.#lackingReport.delete(current.revoked) || this.#reportedEarly.delete(member)) return REPORT_NEEDED;
    }
    const assignment = mustSend ? { topicPartitions: byTopicId(partitionsOf(assigned)) } : null;
    return success(memberId, epoch, heartbeatIntervalMs, assignment);
  }

  #update(group: ConsumerGroup, id: string, old: ConsumerMember | undefined, now: ConsumerMember): Rejection | null {
    const former = expressionOf(old);
    const isUnused = former !== expressionOf(now) && group.subscribersOf(former).size === 1;
    const others = isUnused ? [group.record(EXPRESSION, former, null)] : [];
    return this.members.update(group, id, now, this.#reasonForTarget(group, old, now), others);
  }

  #reasonForTarget(group: ConsumerGroup, old: ConsumerMember | undefined, now: ConsumerMember): string | null {
    if (old === undefined) return 'a member joined';
    if (!isSameSubscription(old, now)) return 'a member changed its subscription';
    const { assignors } = this.#options.cluster.consumerSettings(group.id);
    return group.assignor(assignors) === group.assignor(assignors, old, now)
      ? null
      : 'the members chose another assignor';
  }

  /**
   * Stores the hash of the subscribed topics if it has changed.
   *
   * @param cause of the new epoch that this takes; null if the group has just got one
   */
  #storeHash(group: ConsumerGroup, cause: Cause | null): Rejection | null {
    const { cluster, writes } = this.#options;
    const metadataHash = group.hashIn(cluster);
    if (metadataHash === group.metadata.metadataHash) return null;
    if (cause === null) {
      return writes.store([group.record(group.kinds.metadata, '', { ...group.metadata, metadataHash })]);
    }
    this.members.noteCause(group, cause);
    return writes.store([group.nextEpoch({ metadataHash })]);
  }

  /**
   * Begins a new epoch, once, if a loaded group is stable although some partitions lack a reader. Apache Kafka leaves a group
   * like that if a member changes to an expression that matches nothing, or if a static member converts it during a rebalance.
   */
  #checkLoadedTarget(group: ConsumerGroup): Rejection | null {
    const { topics, writes } = this.#options;
    if (!this.#unchecked.has(group) || group.phase !== 'Stable') return null;
    this.#unchecked.delete(group);
    if (!group.hasUnreadPartitions(topics)) return null;
    this.members.noteCause(group, UNREAD_PARTITIONS);
    const failure = writes.store([group.nextEpoch()], (errorCode) => {
      if (errorCode !== ErrorCode.NONE) this.#unchecked.add(group);
    });
    if (failure !== null) this.#unchecked.add(group);
    return failure;
  }

  /** A topic is `hidden` if the member's expression has matched it for other users, but its own may not describe it. */
  #interest(group: ConsumerGroup, member: ConsumerMember, topicId: string): 'subscribed' | 'hidden' | 'none' {
    const name = this.#options.topics.byId(topicId)?.name;
    if (name === undefined) return 'none';
    if (hasName(member.subscribedTopicNames, name)) return 'subscribed';
    if (!hasName(group.matchesOf(member), name)) return 'none';
    return this.#expressions.isHidden(member, name) ? 'hidden' : 'subscribed';
  }

  #newMemberId(): string {
    const bytes = new Uint8Array(UUID_BYTES);
    this.#options.entropy.fill(bytes);
    return uuidOfRandomBytes(bytes);
  }
}

function success(
  memberId: string,
  memberEpoch: number,
  heartbeatIntervalMs: number,
  assignment: HeartbeatResponse['assignment'],
): HeartbeatResponse {
  const errorCode = ErrorCode.NONE;
  return { throttleTimeMs: 0, errorCode, errorMessage: null, memberId, memberEpoch, heartbeatIntervalMs, assignment };
}

const UNREAD_PARTITIONS = causeWithoutMember('no member reads some partitions');
const TOPICS_CHANGED = causeWithoutMember('a subscribed topic was created, changed or deleted');
