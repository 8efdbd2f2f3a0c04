import type { Deadlines } from '../../../base/deadlines.ts';
import type { Clock } from '../../../port/clock.ts';
import type { Log } from '../../../port/log.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import type { PartitionStalls } from '../../coordinator_stalls.ts';
import type { RecordSink } from '../../coordinator_state.ts';
import type { GroupTally } from '../../survey.ts';
import type { ClassicGroup } from './classic_group.ts';
import {
  joinRejection,
  NO_BYTES,
  syncRejection,
  ClassicMember,
  type JoinResponse,
  type MemberFacts,
  type SyncResponse,
} from './classic_member.ts';
import type { GroupRecord } from '../group_records.ts';
import { RebalanceHistory, rebalanceOf, type Cause } from '../rebalance_history.ts';

export interface RebalancesOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly stalls: PartitionStalls;
  readonly deadlines: Deadlines;
  readonly records: RecordSink<GroupRecord>;
  readonly tally: GroupTally;
  /** `group.initial.rebalance.delay.ms` */
  readonly initialDelayMs: number;
}

/**
 * Takes groups from one generation to the next. In the join phase, all members join again. In the sync phase, the
 * leader's assignment is stored and sent to the members. A phase ends as soon as all members have sent their request.
 * After the rebalance timeout it ends without the missing members, and they are removed from the group.
 */
export class Rebalances {
  readonly #options: RebalancesOptions;
  readonly #history: RebalanceHistory;
  /** Groups whose join phase has lasted for `LONG_JOIN_MS`. */
  readonly #delayed = new Set<ClassicGroup>();

  constructor(options: RebalancesOptions) {
    this.#options = options;
    this.#history = new RebalanceHistory(options.log);
  }

  /**
   * Begins a rebalance, because a member has joined, changed or left. If the group is already in the join phase, only
   * checks whether that phase can end.
   */
  begin(group: ClassicGroup, cause: Cause): void {
    if (group.phase === 'PreparingRebalance') return this.completeJoinIfReady(group);
    const { clock, initialDelayMs } = this.#options;
    // Members that still wait for an assignment of the old generation must join again.
    if (group.phase === 'CompletingRebalance') this.endSync(group, ErrorCode.REBALANCE_IN_PROGRESS, () => NO_BYTES);
    group.unsynced.clear();
    // The members of an interrupted rebalance have waited since its beginning.
    const interrupted = group.phase === 'CompletingRebalance' ? group.rebalance : null;
    group.rebalance = rebalanceOf(cause, interrupted?.beganMs ?? clock.monotonicMs());
    group.awaitsFirstMembers = group.isEmpty;
    group.moveTo('PreparingRebalance', clock.wallMs());
    if (group.awaitsFirstMembers) {
      this.#delayFirstJoin(group, initialDelayMs, Math.max(group.rebalanceTimeoutMs - initialDelayMs, 0));
    } else if (group.haveAllJoined) this.#completeJoin(group);
    else this.#awaitMembers(group, group.rebalanceTimeoutMs);
  }

  /** Ends the join phase if all members have joined. Call this when the group no longer waits for a member. */
  completeJoinIfReady(group: ClassicGroup): void {
    if (group.phase !== 'PreparingRebalance' || group.awaitsFirstMembers) return;
    if (group.haveAllJoined) this.#completeJoin(group);
  }

  /** Creates a member. It is removed from the group if it sends nothing for its session timeout. */
  createMember(group: ClassicGroup, facts: MemberFacts): ClassicMember {
    const session = this.#options.deadlines.create(() => this.#sessionEnded(group, member));
    const member = new ClassicMember(facts, session);
    return member;
  }

  #sessionEnded(group: ClassicGroup, member: ClassicMember): void {
    if (member.isExcusedFromHeartbeats) return;
    this.removeMember(group, member);
    this.#history.expired(group.id, [member]);
    const reason = 'a member sent no heartbeat within its session timeout';
    this.begin(group, { reason, member: member.id, clientHost: member.clientHost });
  }

  /** Removes a member, without a rebalance. If the member waits for a response, it gets an error. */
  removeMember(group: ClassicGroup, member: ClassicMember): void {
    group.respondToJoin(member, joinRejection(ErrorCode.UNKNOWN_MEMBER_ID, ''));
    member.respondToSync(syncRejection(ErrorCode.UNKNOWN_MEMBER_ID));
    group.remove(member);
  }

  /** Notes that the member has sent SyncGroup. The sync phase has no timeout any more once all members have. */
  memberSynced(group: ClassicGroup, member: ClassicMember): void {
    group.unsynced.delete(member.id);
    if (group.unsynced.size === 0) group.phaseEnd?.clear();
  }

  /** Sets the assignment of every member, and answers waiting members with it or with an error. */
  endSync(group: ClassicGroup, errorCode: ErrorCode, assignmentOf: (member: ClassicMember) => Uint8Array): void {
    for (const member of group.members.values()) {
      group.setAssignment(member, assignmentOf(member));
      if (member.syncCallback === null) continue;
      member.respondToSync(errorCode === ErrorCode.NONE ? syncResponse(group, member) : syncRejection(errorCode));
      this.heard(member);
    }
  }

  /** Logs the rebalance, which is complete because the members have their assignments. */
  completed(group: ClassicGroup): void {
    const { rebalance, generation, members, id } = group;
    group.rebalance = null;
    if (rebalance === null) return;
    this.#options.tally.rebalances++;
    this.#history.completed(id, generation, members.size, rebalance, this.#options.clock.monotonicMs());
  }

  /** Restarts the session timeout of a member, because the member is alive. */
  heard(member: ClassicMember): void {
    member.session.set(this.#options.clock.monotonicMs() + member.sessionTimeoutMs);
  }

  /** Stops a group whose id another group has taken. Members that wait get these errors, and no timeout runs any more. */
  suspend(group: ClassicGroup, joinError: ErrorCode, syncError = joinError): void {
    for (const id of group.promisedIds.keys()) group.forgetPromisedId(id);
    for (const member of group.members.values()) {
      group.respondToJoin(member, joinRejection(joinError, member.id));
      member.respondToSync(syncRejection(syncError));
      member.session.clear();
    }
    // An assignment that is being stored must not take effect.
    if (group.phase === 'CompletingRebalance') group.moveTo('PreparingRebalance', group.phaseSinceMs);
    group.awaitsFirstMembers = false;
    if (this.#delayed.delete(group)) this.#reportDelayed();
    this.forget(group);
  }

  /** Continues a group that was suspended, because the log has rejected the other group. */
  resume(group: ClassicGroup): void {
    for (const member of group.members.values()) this.heard(member);
    if (group.phase === 'PreparingRebalance') this.#awaitMembers(group, group.rebalanceTimeoutMs);
    else if (group.unsynced.size > 0) {
      this.#endPhase(group, group.rebalanceTimeoutMs, () => this.#removeUnsynced(group));
    }
  }

  /** Forgets a group that was removed. */
  forget(group: ClassicGroup): void {
    group.phaseEnd?.close();
    group.phaseEnd = null;
    this.#history.forget(group.id);
  }

  /**
   * Delays the first rebalance, so that consumers which start together do not each cause one. Every new member prolongs
   * the delay, up to the rebalance timeout (KIP-134).
   */
  #delayFirstJoin(group: ClassicGroup, delayMs: number, leftMs: number): void {
    group.hasNewMember = false;
    this.#endPhase(group, delayMs, () => {
      if (!group.hasNewMember || leftMs === 0) return this.#completeJoin(group);
      const nextMs = Math.min(this.#options.initialDelayMs, leftMs);
      this.#delayFirstJoin(group, nextMs, leftMs - nextMs);
    });
  }

  /** Ends the join phase after the timeout. The log names the missing members before, while the group stands still. */
  #awaitMembers(group: ClassicGroup, timeoutMs: number): void {
    const complete = (): void => this.#completeJoin(group);
    if (timeoutMs <= LONG_JOIN_MS) return this.#endPhase(group, timeoutMs, complete);
    this.#endPhase(group, LONG_JOIN_MS, () => {
      const leftMs = timeoutMs - LONG_JOIN_MS;
      // A client that was only told its id has not said more about itself.
      const promised = [...group.promisedIds.keys()].map((id) => ({ id, clientHost: 'an unknown host' }));
      this.#history.delayed(group.id, [...group.missingMembers(), ...promised], leftMs);
      this.#delayed.add(group);
      this.#reportDelayed();
      this.#endPhase(group, leftMs, complete);
    });
  }

  #reportDelayed(): void {
    const { stalls } = this.#options;
    const [oldest] = this.#delayed;
    if (oldest === undefined) stalls.clear('rebalance');
    else stalls.report('rebalance', DELAYED, { groups: this.#delayed.size, group: oldest.id });
  }

  #completeJoin(group: ClassicGroup): void {
    const { clock, log, records } = this.#options;
    group.awaitsFirstMembers = false;
    group.phaseEnd?.clear();
    // A static member stays until its session expires, because it may come back.
    const lost = group.missingMembers().filter(({ instanceId }) => instanceId === null);
    for (const member of lost) this.removeMember(group, member);
    if (lost.length > 0) this.#history.leftBehind(group.id, lost);
    if (group.members.size > 0 && !group.electJoinedLeader()) {
      // Only static members are left, and none of them has joined again yet.
      return this.#endPhase(group, Math.max(group.rebalanceTimeoutMs, RETRY_MS_MIN), () => this.#completeJoin(group));
    }
    if (this.#delayed.delete(group)) this.#reportDelayed();
    group.beginGeneration(clock.wallMs());
    if (group.isEmpty) {
      const value = group.stored(() => NO_BYTES);
      records.write([{ type: 'group', group: group.id, value }], (errorCode) => {
        // The group stays empty here. But after a restart it has its former members again, until their sessions expire.
        if (errorCode !== ErrorCode.NONE) log.warn('an empty group was not stored', { group: group.id, errorCode });
      });
      group.phaseEnd?.close();
      group.phaseEnd = null;
      return this.completed(group);
    }
    for (const member of group.members.values()) {
      group.respondToJoin(member, joinResponse(group, member));
      this.heard(member);
      member.isNew = false;
      group.unsynced.add(member.id);
    }
    this.#endPhase(group, group.rebalanceTimeoutMs, () => this.#removeUnsynced(group));
  }

  #removeUnsynced(group: ClassicGroup): void {
    const missing = [...group.unsynced].map((id) => group.members.get(id)!);
    const first = missing[0];
    if (first === undefined) return;
    for (const member of missing) this.removeMember(group, member);
    const reason = 'members did not ask for their assignment in time';
    this.begin(group, { reason, member: first.id, clientHost: first.clientHost });
  }

  #endPhase(group: ClassicGroup, afterMs: number, end: () => void): void {
    const { clock, deadlines } = this.#options;
    group.phaseEnd?.close();
    group.phaseEnd = deadlines.create(end);
    group.phaseEnd.set(clock.monotonicMs() + afterMs);
  }
}

/** Returns the response to a successful JoinGroup. Only the leader gets the list of members. */
export function joinResponse(group: ClassicGroup, member: ClassicMember, skipAssignment = false): JoinResponse {
  const isLeader = group.leader === member.id;
  return {
    errorCode: ErrorCode.NONE,
    generationId: group.generation,
    protocolType: group.protocolType,
    protocolName: group.protocol,
    leader: group.leader ?? '',
    skipAssignment,
    memberId: member.id,
    members: isLeader
      ? [...group.members.values()].map((other) => ({
          memberId: other.id,
          groupInstanceId: other.instanceId,
          metadata: other.metadataFor(group.protocol),
        }))
      : [],
  };
}

export function syncResponse({ protocolType, protocol }: ClassicGroup, { assignment }: ClassicMember): SyncResponse {
  return { errorCode: ErrorCode.NONE, protocolType, protocolName: protocol, assignment };
}

/** After this time, an administrator wants to know why the members of a group get no messages. */
const LONG_JOIN_MS = 10_000;
/** A client may choose a rebalance timeout of 0, which would keep the shard busy until its session ends. */
const RETRY_MS_MIN = 100;
const DELAYED =
  'a group gets no messages until all its members have joined its rebalance: check the members that the log names, or wait until they are removed';
