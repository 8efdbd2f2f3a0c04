import type { Log } from '../../../port/log.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import type { Client } from '../../coordinator_kind.ts';
import { textBytes } from '../../memory_budget.ts';
import type { ClientWarnings } from '../../client_warnings.ts';
import type { GroupTally } from '../../survey.ts';
import type { GroupRecord } from '../group_records.ts';
import { RebalanceHistory, rebalanceOf, type Cause, type Rebalance } from '../rebalance_history.ts';
import type { AssignedGroup, AssignedMember } from './assigned_group.ts';
import {
  areSamePartitions,
  currentBytes,
  heldSince,
  MemberEpoch,
  NO_PARTITIONS,
  partitionsOf,
  UNASSIGNED,
  type CurrentAssignment,
  type HeldPartitions,
  type Reported,
} from './assignment.ts';
import { Confirmations } from './confirmations.ts';
import type { GroupRules } from './group_rules.ts';
import { reconciled, type Goal } from './reconciliation.ts';
import {
  FENCED_INSTANCE,
  fullGroup,
  lackOfMemory,
  rejection,
  REPORT_NEEDED,
  UNKNOWN_MEMBER,
  type Rejection,
} from './rejections.ts';
import { Reminders } from './reminders.ts';
import { Sessions, type SessionsOptions } from './sessions.ts';
import { Targets, type TargetsOptions } from './targets.ts';

export interface MembersOptions extends SessionsOptions, TargetsOptions {
  readonly log: Log;
  readonly warnings: ClientWarnings;
  readonly tally: GroupTally;
}

/** Who a request says that it is from. */
export interface Claim {
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly instanceId: string | null;
}

/**
 * The steps of a heartbeat that all types of groups share. A member that stays passes `admit`, `update` if it has changed, and
 * `advance`. Each step returns null, or the rejection that ends the request.
 */
export class Members<Member extends AssignedMember, Group extends AssignedGroup<Member>> {
  readonly sessions: Sessions<Group>;
  readonly targets: Targets<Group>;
  readonly confirmations = new Confirmations();
  readonly reminders: Reminders;
  readonly #options: MembersOptions;
  readonly #rules: GroupRules<Group>;
  readonly #history: RebalanceHistory;
  /** Why each group is not stable. */
  readonly #rebalances = new WeakMap<Group, Rebalance>();
  /** Loaded groups that have not been checked for orphans yet. A load can find a member's partitions without the member, after unreadable records or during a compaction. */
  readonly #mayHaveOrphans = new WeakSet<Group>();

  constructor(options: MembersOptions, rules: GroupRules<Group>) {
    this.#options = options;
    this.#rules = rules;
    this.#history = new RebalanceHistory(options.log);
    this.reminders = new Reminders(options.clock, this.confirmations);
    this.targets = new Targets(options, rules);
    this.sessions = new Sessions(options, rules, this.#history, (group, memberIds, reason) =>
      this.remove(group, memberIds, reason),
    );
  }

  loaded(group: Group): void {
    if (!group.isEmpty) this.sessions.watch(group);
    this.#mayHaveOrphans.add(group);
  }

  /**
   * Checks that the sender is a member, or may become one. A static member that has restarted takes its former place here.
   *
   * @param mayOust whether it may do so although its former self has not said that it is away
   */
  admit(group: Group, claim: Claim, reported: Reported, client: Client, mayOust = false): Rejection | null {
    const { memberId, memberEpoch, instanceId } = claim;
    const { warnings } = this.#options;
    if (memberEpoch !== MemberEpoch.joining) {
      const failure = checkMember(group, claim) ?? checkEpoch(group, claim, reported);
      if (failure !== null || reported !== null) return failure;
      return this.confirmations.mustAsk(group.currentOf(memberId).assigned) ? this.askForReport(group, memberId) : null;
    }
    // Clients keep their id when they join again, and must not inherit what others may have by now.
    this.removeOrphans(group);
    const formerId = (instanceId === null ? undefined : group.idOfInstance(instanceId)) ?? memberId;
    const isKnown = group.members.get(memberId) !== undefined;
    if (formerId !== memberId) {
      const isReleased = mayOust || group.currentOf(formerId).epoch === MemberEpoch.away;
      if (isReleased && !isKnown) return this.#replace(group, formerId, memberId);
      const why = 'another member has its group.instance.id, and keeps it until it stops or its session times out';
      warnings.warn(group.id, client, `a member was refused: ${why}`, { instance: instanceId, other: formerId });
      return rejection(ErrorCode.UNRELEASED_INSTANCE_ID, `This member cannot join: ${why}.`);
    }
    const { membersMax } = this.#rules.settings(group.id);
    if (isKnown || group.members.size < membersMax) return null;
    return fullGroup(warnings, group, client, membersMax);
  }

  /** Returns the error that makes a member list its partitions. Renews its session, because librdkafka answers only after an interval. */
  askForReport(group: Group, memberId: string): Rejection {
    this.sessions.heard(group, memberId);
    return REPORT_NEEDED;
  }

  /**
   * Stores a new or changed member.
   *
   * @param reason why the group needs a new target; null if it does not
   * @param others records that must be stored together with the member
   */
  update(
    group: Group,
    memberId: string,
    member: Member,
    reason: string | null,
    others: readonly GroupRecord[] = [],
  ): Rejection | null {
    const { account } = this.#options;
    const kind = group.kinds.member;
    const old = group.members.get(memberId);
    const space =
      old === undefined
        ? account.spaceForMembers - RECORDS_A_MEMBER * textBytes(memberId)
        : Math.max(0, account.spaceForAssignments) + kind.bytesOf(old);
    if (kind.bytesOf(member) > space) return lackOfMemory(account, group.id);
    const records = [group.record(kind, memberId, member), ...others];
    const failure = this.#storeMembers(group, reason === null ? records : [...records, group.nextEpoch()]);
    if (failure !== null) return failure;
    this.sessions.heard(group, memberId);
    const { clientId, clientHost } = member;
    if (reason !== null) this.noteCause(group, { reason, member: memberId, clientId, clientHost });
    return null;
  }

  /**
   * Renews the member's session, has a target computed if one is due, and takes the member one step towards its own.
   *
   * @param isJoining whether it joins, so that no assignment is on its way to its application
   * @param hasNewSubscription whether it may have partitions that it no longer wants
   */
  advance(
    group: Group,
    memberId: string,
    reported: Reported,
    isJoining: boolean,
    hasNewSubscription = false,
  ): Rejection | null {
    const before = isJoining ? UNASSIGNED : group.currentOf(memberId);
    const unconfirmed = this.confirmations.heard(before.assigned, reported);
    this.confirmations.heard(before.revoked, reported);
    const failure = this.#move(group, memberId, reported, unconfirmed, hasNewSubscription);
    const now = group.currentOf(memberId);
    this.confirmations.moved(before, now);
    // franz-go can list a recreated topic before it gets it. It then sees no change, and sends no other report.
    this.confirmations.heard(now.assigned, reported);
    return failure;
  }

  #move(
    group: Group,
    memberId: string,
    reported: Reported,
    unconfirmed: HeldPartitions,
    hasNewSubscription: boolean,
  ): Rejection | null {
    const { account, writes } = this.#options;
    this.sessions.heard(group, memberId);
    this.removeOrphans(group);
    this.targets.update(group);
    const current = group.currentOf(memberId);
    const epoch = group.targetMetadata.assignmentEpoch;
    if (current.state === 'stable' && current.epoch === epoch && !hasNewSubscription) {
      this.sessions.excuse(group, memberId);
      return null;
    }
    if (current.state === 'revoking' && reported === null && !hasNewSubscription) {
      this.sessions.expect(group, memberId);
      return null;
    }
    // Members wait for the whole target, so that they move only once. But one that joins needs an epoch now, and one that
    // confirms a revocation does not say so again.
    const canWait = current.epoch > 0 && current.state !== 'revoking' && !hasNewSubscription;
    if (canWait && this.targets.isStoring(group)) return null;
    const goal: Goal = {
      epoch,
      target: group.targets.get(memberId) ?? NO_PARTITIONS,
      unconfirmed,
      dropped: reported === null ? this.confirmations.unconfirmedOf(current.revoked) : NO_PARTITIONS,
      wants: (key) => this.#rules.wants(group, memberId, key),
      isWithheld: (key) => this.#rules.isWithheld?.(group, memberId, key) ?? false,
      isFree: (key, partition) => group.isFreeFor(memberId, key, partition),
    };
    let next = reconciled(current, goal, reported);
    if (currentBytes(next) - currentBytes(current) > Math.max(0, account.spaceForAssignments)) {
      // It may still give up partitions, which frees memory.
      account.rejected(group.id);
      next = reconciled(current, { ...goal, isFree: () => false }, reported);
    }
    if (next !== current) {
      const failure = writes.store([group.record(group.kinds.current, memberId, next)]);
      if (failure !== null) return failure;
      this.#logIfSettled(group);
    }
    const isAwaited = next.state === 'revoking' || next.epoch < epoch;
    if (next !== current || !isAwaited) this.sessions.excuse(group, memberId);
    if (isAwaited) this.sessions.expect(group, memberId);
    return null;
  }

  /** Like `advance`, for a member that may share its partitions with others. It gets its target at once. */
  jump(group: Group, memberId: string, hasNewSubscription: boolean): Rejection | null {
    const { account, writes } = this.#options;
    this.sessions.heard(group, memberId);
    this.removeOrphans(group);
    this.targets.update(group);
    const current = group.currentOf(memberId);
    const epoch = group.targetMetadata.assignmentEpoch;
    const isSettled = current.epoch === epoch || (current.epoch > 0 && this.targets.isStoring(group));
    if (isSettled && !hasNewSubscription) return null;
    const target = new Map(
      [...(group.targets.get(memberId) ?? [])].filter(([key]) => this.#rules.wants(group, memberId, key)),
    );
    if (current.epoch === epoch && areSamePartitions(target, partitionsOf(current.assigned))) return null;
    const next = { ...UNASSIGNED, epoch, previousEpoch: current.epoch, assigned: heldSince(target, epoch) };
    if (currentBytes(next) - currentBytes(current) > Math.max(0, account.spaceForAssignments)) {
      return lackOfMemory(account, group.id);
    }
    const failure = writes.store([group.record(group.kinds.current, memberId, next)]);
    if (failure === null) this.#logIfSettled(group);
    return failure;
  }

  /** Handles a heartbeat with a negative epoch. */
  leave(group: Group, claim: Claim): Rejection | null {
    const { memberId, memberEpoch, instanceId } = claim;
    const failure = checkMember(group, claim);
    if (failure !== null) return failure;
    if (memberEpoch !== MemberEpoch.away || instanceId === null) return this.remove(group, [memberId], 'a member left');
    this.sessions.excuse(group, memberId);
    const away = { ...group.currentOf(memberId), epoch: MemberEpoch.away, revoked: NO_PARTITIONS };
    return this.#options.writes.store([group.record(group.kinds.current, memberId, away)]);
  }

  /** Takes a member's epoch away, so that every coordinator makes it join again. It holds its partitions until then. */
  fence(group: Group, memberId: string): Rejection | null {
    return this.#options.writes.store([withoutEpoch(group, memberId, group.currentOf(memberId))]);
  }

  /** Removes members, at least one. */
  remove(
    group: Group,
    memberIds: readonly string[],
    reason: string,
    clientReason: string | null = null,
  ): Rejection | null {
    const { clientId, clientHost } = group.members.get(memberIds[0]!)!;
    const cause = { reason, clientReason, member: memberIds[0]!, clientId, clientHost };
    const nextEpoch = group.nextEpoch();
    for (const [at, id] of memberIds.entries()) {
      // Many removals may take several batches. The epoch is in the first, and no target comes between them.
      const failure = this.#storeRemoval(group, id, at === 0 ? [nextEpoch] : []);
      if (failure !== null) return failure;
    }
    group.lastRemovalMs = this.#options.clock.wallMs();
    if (group.isEmpty) this.targets.storeEmpty(group);
    this.noteCause(group, cause);
    this.#logIfSettled(group);
    this.#rules.membersRemoved(group, cause);
    return null;
  }

  /** Notes why the group has a new epoch. The first cause is logged when the group is stable again. */
  noteCause(group: Group, cause: Cause): void {
    if (this.#rebalances.has(group) && !group.isEmpty) return;
    this.#rebalances.set(group, rebalanceOf(cause, this.#options.clock.monotonicMs()));
  }

  /** Frees the partitions that no session would ever free. If the log rejects that, the next heartbeat tries again. */
  removeOrphans(group: Group): void {
    if (!this.#mayHaveOrphans.delete(group)) return;
    for (const id of group.orphans()) {
      const failure = this.#options.writes.store([...group.removalOfMember(id), group.nextEpoch()], (errorCode) => {
        if (errorCode !== ErrorCode.NONE) this.#mayHaveOrphans.add(group);
      });
      if (failure === null) continue;
      this.#mayHaveOrphans.add(group);
      return;
    }
  }

  stop(): void {
    this.sessions.stop();
    this.targets.stop();
  }

  #replace(group: Group, formerId: string, memberId: string): Rejection | null {
    const { kinds } = group;
    const current = group.currentOf(formerId);
    // The partitions change their owner. The new one may have had this place before, and still have an old transaction.
    const assigned = heldSince(partitionsOf(current.assigned), group.targetMetadata.assignmentEpoch);
    const failure = this.#storeRemoval(group, formerId, [
      group.record(kinds.member, memberId, group.members.get(formerId)!),
      group.record(kinds.target, memberId, group.targets.get(formerId) ?? NO_PARTITIONS),
      withoutEpoch(group, memberId, { ...current, assigned }),
    ]);
    if (failure === null) this.sessions.heard(group, memberId);
    return failure;
  }

  #storeRemoval(group: Group, memberId: string, others: readonly GroupRecord[]): Rejection | null {
    const failure = this.#storeMembers(group, [...group.removalOfMember(memberId), ...others]);
    if (failure === null) this.sessions.forget(group, memberId);
    return failure;
  }

  /** Stores records that add or remove members. A revert does not reach their sessions, so those are checked after one. */
  #storeMembers(group: Group, records: readonly GroupRecord[]): Rejection | null {
    return this.#options.writes.store(records, (errorCode) => {
      if (errorCode === ErrorCode.NONE) return;
      this.sessions.watch(group);
      // The change is reverted, so it is not the cause of the next rebalance.
      if (group.phase === 'Stable') this.#rebalances.delete(group);
    });
  }

  #logIfSettled(group: Group): void {
    const { clock, tally } = this.#options;
    const rebalance = this.#rebalances.get(group);
    if (rebalance === undefined || (group.phase !== 'Stable' && !group.isEmpty)) return;
    this.#rebalances.delete(group);
    tally.rebalances++;
    const { id, metadata, members, type } = group;
    this.#history.completed(id, metadata.epoch, members.size, rebalance, clock.monotonicMs(), type !== 'share');
  }
}

function withoutEpoch(group: AssignedGroup, memberId: string, current: CurrentAssignment): GroupRecord {
  const { joining } = MemberEpoch;
  return group.record(group.kinds.current, memberId, { ...current, epoch: joining, previousEpoch: joining });
}

/** Returns null if the group has this member, under this instance id if one is named. */
export function checkMember(
  group: AssignedGroup,
  { memberId, instanceId }: Omit<Claim, 'memberEpoch'>,
): Rejection | null {
  // A client that has forgotten its member id has no rival. It must join again, not stop.
  const id = instanceId === null || memberId === '' ? memberId : group.idOfInstance(instanceId);
  if (id === undefined || group.members.get(id) === undefined) return UNKNOWN_MEMBER;
  return id === memberId ? null : FENCED_INSTANCE;
}

/** A member that has missed the response with its new epoch may go on, unless it has partitions that are no longer its own. */
function checkEpoch(group: AssignedGroup, { memberId, memberEpoch }: Claim, reported: Reported): Rejection | null {
  const { epoch, previousEpoch, assigned } = group.currentOf(memberId);
  if (memberEpoch === epoch) return null;
  const hasOnlyItsOwn = reported?.every(([key, partitions]) => partitions.every((one) => assigned.get(key)?.has(one)));
  if (memberEpoch < epoch && memberEpoch === previousEpoch && hasOnlyItsOwn === true) return null;
  return rejection(
    ErrorCode.FENCED_MEMBER_EPOCH,
    `The member is in epoch ${epoch}, not ${memberEpoch}. It must join again.`,
  );
}

/** The member itself, its target, and its current assignment. */
const RECORDS_A_MEMBER = 3;
