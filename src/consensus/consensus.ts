import { unreachable } from '../base/assert.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { ElectionRequests } from './election_requests.ts';
import type { QuorumEffect, QuorumEvent } from './events.ts';
import type { ReplicaProgress } from './follower_progress.ts';
import { Follower } from './follower.ts';
import { Leader } from './leader.ts';
import { compareEnd } from './log_comparison.ts';
import type { FetchRequest, FetchSnapshotRequest, KnownLeader, QuorumRequest, RequestNumber } from './messages.ts';
import type { Disagreement } from './other_history.ts';
import type { UnreachableNode } from './outgoing_requests.ts';
import { Replica, type ConsensusOptions } from './replica.ts';
import { NO_NODE } from './replica_key.ts';
import type { RoleName } from './role.ts';
import { Roles } from './roles.ts';
import { NOT_LEADER } from './voter_changes.ts';

const NO_BYTES = new Uint8Array(0);

/** Who leads, as this replica knows. */
export interface Leadership {
  readonly epoch: number;
  /** `NO_NODE` if no leader is known. */
  readonly leaderId: number;
  /** Whether this replica leads. */
  readonly isLeader: boolean;
  /** Offset of the first record of the epoch, which is its `LeaderChange`. -1 unless this replica leads. */
  readonly epochStartOffset: number;
  /** Everything below this offset is committed. -1 if unknown. */
  readonly highWatermark: number;
}

/** All replicas that follow a leader. */
export interface ReplicaStates {
  readonly voters: readonly ReplicaProgress[];
  readonly observers: readonly ReplicaProgress[];
}

/**
 * One replica of a quorum that agrees on a log: Raft in the form of KRaft. Each event is one step. The caller carries
 * out the effects of a step in their order, and calls `step` again at `nextMs` if nothing happens before.
 */
export class Consensus {
  readonly #replica: Replica;
  readonly #roles: Roles;
  readonly #elections: ElectionRequests;
  /** Whether the last step has stored something, which can take a while. */
  #hasSaved = false;
  #told = { epoch: -1, leaderId: -1, isLeader: false };

  /** `nowMs` is the time of a clock that never goes back, as in `step`. */
  constructor(options: ConsensusOptions, nowMs: number) {
    this.#replica = new Replica(options, nowMs);
    this.#roles = new Roles(this.#replica);
    this.#elections = new ElectionRequests(this.#replica, this.#roles);
  }

  get role(): RoleName {
    return this.#roles.role.name;
  }

  /** Whom this replica has voted for in its epoch, or `NO_NODE`. */
  get votedId(): number {
    return this.#replica.election.voted.id;
  }

  get leadership(): Leadership {
    const { epoch, leaderId, highWatermark } = this.#replica;
    const { role } = this.#roles;
    const isLeader = role instanceof Leader;
    return { epoch, leaderId, isLeader, epochStartOffset: isLeader ? role.epochStartOffset : -1, highWatermark };
  }

  /**
   * Whether this replica knows that everything is committed which was committed when it last heard of a leader. A new
   * leader does not know that before the first record of its epoch is committed.
   */
  get isCaughtUp(): boolean {
    const { role } = this.#roles;
    if (role instanceof Leader) return this.#replica.highWatermark > role.epochStartOffset;
    return role instanceof Follower && role.isCaughtUp;
  }

  /** Whether this replica knows that it lacks committed records. */
  get isBehind(): boolean {
    const { role } = this.#roles;
    return role instanceof Follower && role.isBehind;
  }

  /**
   * The time as of which this replica is caught up, or -Infinity. A follower relies on its leader for that, and a leader on
   * the fetches of a majority.
   */
  get currentMs(): number {
    return this.#roles.role.currentMs;
  }

  /** False while this replica waits for its own disk. A follower then neither fetches nor misses its leader. */
  get isSynced(): boolean {
    return this.#replica.isSynced;
  }

  /** The states of all replicas, or null if this one does not lead. */
  get replicaStates(): ReplicaStates | null {
    const { role } = this.#roles;
    if (!(role instanceof Leader)) return null;
    const { nowMs } = this.#replica;
    return { voters: role.progress.voters(nowMs), observers: role.progress.observers(nowMs) };
  }

  /** The nodes that do not answer this replica. While there is no leader, they are the likely reason. */
  get unreachable(): readonly UnreachableNode[] {
    return this.#replica.requests.unreachable;
  }

  /** Whether this replica has asked a node for the leader, and the node knows none or does not answer. */
  hasAskedInVain(nodeId: number): boolean {
    return this.#replica.requests.isUseless(nodeId);
  }

  /** Why this replica does not accept what its leader sends, or null. It goes on trying. */
  get rejection(): string | null {
    return this.#replica.rejection;
  }

  /** Why this replica does not follow a leader that answers it, or null. It keeps its log, and goes on asking. */
  get disagreement(): Disagreement | null {
    return this.#roles.role instanceof Leader ? null : this.#replica.disagreement;
  }

  /** Whether this replica knows that the quorum has had an election. */
  get knowsOfElection(): boolean {
    return this.#replica.epoch > 0 || this.#replica.hasHeardOfElection;
  }

  /** When the next `tick` is due. */
  get nextMs(): number {
    return Math.min(this.#roles.role.nextMs, this.#replica.requests.nextMs(this.#replica.nowMs));
  }

  /**
   * Handles an event. Returns what the caller must do, in this order, before the next step. After an effect `save`, the
   * next step must come as soon as everything is done, if only with a tick.
   */
  step(event: QuorumEvent, nowMs: number): readonly QuorumEffect[] {
    const replica = this.#replica;
    const passedMs = Math.max(nowMs - replica.nowMs, 0);
    replica.nowMs += passedMs;
    if (this.#hasSaved) this.#roles.role.delay(passedMs);
    this.#handle(event);
    if (this.isCaughtUp) replica.isRejoining = false;
    for (const id of replica.requests.expire(replica.nowMs)) this.#roles.role.failed(id, false);
    this.#settle();
    const effects = replica.takeEffects();
    this.#hasSaved = effects.some(({ kind }) => kind === 'save');
    return effects;
  }

  #handle(event: QuorumEvent): void {
    const replica = this.#replica;
    const { role } = this.#roles;
    switch (event.kind) {
      case 'tick':
      case 'appended':
        return;
      case 'request':
        return this.#request(event.number, event.request);
      case 'response':
        return this.#response(event);
      case 'change-voters': {
        const { number, change } = event;
        if (role instanceof Leader) return role.voterChanges.request(number, change);
        return replica.emit({ kind: 'answer-change', number, rejection: NOT_LEADER });
      }
      case 'no-response':
        if (replica.requests.failed(event.from, event.number, event.isUnreachable, replica.nowMs)) {
          role.failed(event.from, event.isUnreachable);
        }
        return;
      case 'synced':
        return replica.synced(event.endOffset);
      case 'snapshot-installed':
        replica.installed();
        // The log after it may have been kept.
        return replica.commit(replica.log.newestSnapshot!.endOffset);
      case 'snapshot-refused':
        replica.installed();
        if (role instanceof Follower) role.refuse(event.why);
        return;
      case 'snapshot-foreign':
        replica.installed();
        replica.foreignSnapshot = event.snapshot;
        return;
      case 'records-refused':
        if (role instanceof Follower) role.refuse(event.why);
        return;
      case 'resign':
        replica.hasResigned = true;
        if (role.name === 'prospective' || role.name === 'candidate') this.#roles.raiseEpoch(replica.epoch);
        return;
      case 'recovered':
        replica.hasResigned = false;
        return;
      default:
        return unreachable(event, 'an event of the quorum');
    }
  }

  /** Lets the role do what is due. A change of the role may make something else due at once. */
  #settle(): void {
    let role;
    do {
      role = this.#roles.role;
      role.tick();
    } while (role !== this.#roles.role);
    this.#replica.syncIfNeeded();
    const { epoch, leaderId, isLeader } = this.leadership;
    const told = this.#told;
    if (epoch === told.epoch && leaderId === told.leaderId && isLeader === told.isLeader) return;
    this.#told = { epoch, leaderId, isLeader };
    this.#replica.emit({ kind: 'leader-changed' });
  }

  #request(number: RequestNumber, request: QuorumRequest): void {
    switch (request.kind) {
      case 'vote':
        return this.#elections.vote(number, request);
      case 'begin-epoch':
        return this.#elections.beginEpoch(number, request);
      case 'end-epoch':
        return this.#elections.endEpoch(number, request);
      case 'fetch':
        return this.#fetch(number, request);
      case 'fetch-snapshot':
        return this.#fetchSnapshot(number, request);
      default:
        return unreachable(request, 'a request of the quorum');
    }
  }

  #fetch(number: RequestNumber, request: FetchRequest): void {
    const { epoch, fetchOffset, lastEpoch, maxWaitMs } = request;
    const isValid = maxWaitMs >= 0 && fetchOffset >= 0 && lastEpoch >= 0 && lastEpoch <= epoch;
    if (isValid && this.#isStranded(request)) this.#roles.becomeUnattached(epoch, 0);
    const { role } = this.#roles;
    const errorCode = isValid ? this.#leaderError(request) : ErrorCode.INVALID_REQUEST;
    if (errorCode === ErrorCode.NONE && role instanceof Leader) return role.fetch(number, request);
    const response = {
      kind: 'fetch',
      ...this.#replica.known(errorCode),
      highWatermark: -1,
      logStartOffset: this.#replica.log.startOffset,
      divergingEpoch: null,
      snapshot: null,
      records: NO_BYTES,
    } as const;
    this.#replica.answer(number, response);
  }

  /**
   * Whether a replica with this leader's records is in a later epoch, for example after a vote in an election that nobody
   * has won. It cannot come back, and as an observer it cannot ask for another election either. So this leader does.
   */
  #isStranded({ replica: { id }, epoch, fetchOffset, lastEpoch }: FetchRequest): boolean {
    const replica = this.#replica;
    if (!(this.#roles.role instanceof Leader) || id === NO_NODE || id === replica.key.id) return false;
    if (epoch <= replica.epoch || !replica.isWithinReach(epoch) || fetchOffset === 0) return false;
    const { divergingEpoch, snapshot } = compareEnd(replica.log, { epoch: lastEpoch, endOffset: fetchOffset });
    return divergingEpoch === null && snapshot === null;
  }

  #fetchSnapshot(number: RequestNumber, request: FetchSnapshotRequest): void {
    const { role } = this.#roles;
    const { snapshot, position } = request;
    const errorCode = this.#leaderError(request);
    if (errorCode === ErrorCode.NONE && role instanceof Leader) return role.fetchSnapshot(number, request);
    const known = this.#replica.known(errorCode);
    const response = { kind: 'fetch-snapshot', ...known, snapshot, bytes: 0, position, part: NO_BYTES } as const;
    this.#replica.answer(number, response);
  }

  /** Returns why this replica cannot answer a request that only the leader of the epoch can answer. */
  #leaderError({ epoch, replica }: FetchRequest | FetchSnapshotRequest): ErrorCode {
    const { epoch: ownEpoch, key } = this.#replica;
    if (epoch < ownEpoch) return ErrorCode.FENCED_LEADER_EPOCH;
    if (epoch > ownEpoch) return ErrorCode.UNKNOWN_LEADER_EPOCH;
    if (!(this.#roles.role instanceof Leader)) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    // Another node uses this node's id.
    return replica.id === key.id ? ErrorCode.INVALID_REQUEST : ErrorCode.NONE;
  }

  #response({ from, number, response }: Extract<QuorumEvent, { kind: 'response' }>): void {
    const replica = this.#replica;
    const { requests, nowMs } = replica;
    if (!requests.responded(from, number)) return;
    const { errorCode, epoch, leaderId } = response;
    const { role } = this.#roles;
    if (errorCode === ErrorCode.UNSUPPORTED_VERSION && role.name === 'prospective') {
      // A voter that does not know pre-votes. The election can only be tried.
      return this.#roles.becomeCandidate();
    }
    const isConsistent = this.#roles.learn(epoch, leaderId);
    if (role !== this.#roles.role) {
      // An observer that has lost its leader to an election must not ask the same node again at once.
      if (epoch > replica.epoch) requests.pause(from, nowMs);
      return;
    }
    // A follower may name a leader that is long gone. So only the leader's own word counts, if it can be asked.
    const isFirstHand = from === leaderId || (leaderId !== NO_NODE && replica.log.voters.length === 0);
    if (isFirstHand) this.#noteOtherLeader(response, isConsistent);
    // A voter may have heard of a leader with another history. Only a new epoch frees it, and that may need its pre-vote.
    const grantsPreVote = role.name === 'prospective' && response.kind === 'vote' && response.isGranted;
    if ((isConsistent || grantsPreVote) && errorCode === ErrorCode.NONE && epoch === replica.epoch) {
      requests.helped(from);
      // A follower asks only its leader, and a leader asks no bootstrap servers.
      if (from === leaderId || role instanceof Leader) requests.forgetSilence((id) => from === leaderId || id < 0);
      return role.responded(from, response);
    }
    requests.pause(from, nowMs);
    if (errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER && epoch === replica.epoch) role.notLeading(from);
    else if (response.kind === 'fetch-snapshot') role.responded(from, response);
  }

  /** Notes a leader that this replica cannot follow because of its epoch. */
  #noteOtherLeader({ leaderId, epoch: leaderEpoch }: KnownLeader, isConsistent: boolean): void {
    const replica = this.#replica;
    const note = (kind: Disagreement['kind'], why: string): void => {
      replica.disagreement = { kind, leaderId, leaderEpoch, why };
    };
    const { lastEpoch } = replica.log.committed;
    if (leaderId === replica.key.id) return;
    if (!isConsistent) note('differs', `node ${replica.election.leaderId} was elected in the same epoch`);
    else if (leaderEpoch < lastEpoch) {
      note('differs', `this node has committed records of the later epoch ${lastEpoch}`);
    } else if (leaderEpoch < replica.epoch) note('ahead', `this node is in epoch ${replica.epoch}`);
  }
}
