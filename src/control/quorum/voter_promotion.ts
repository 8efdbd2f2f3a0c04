import type { Stalls } from '../../base/stalls.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import type { VoterChange } from '../../consensus/events.ts';
import type { ReplicaProgress } from '../../consensus/follower_progress.ts';
import { RECOVERY_EPOCHS } from '../../consensus/other_history.ts';
import { isSameReplica } from '../../consensus/replica_key.ts';
import { isSameDescription } from '../../consensus/voter.ts';
import type { MembershipImage } from '../../seeds/members/membership_image.ts';
import {
  VoterSelection,
  type BlockedChange,
  type SelectedChange,
  type VoterFitness,
} from '../../seeds/members/voter_selection.ts';
import { KRAFT_VERSIONS } from '../../metadata/quorum_voters.ts';
import type { Log } from '../../port/log.ts';
import { controllerListenerName } from '../own_endpoints.ts';
import type { QuorumMember } from './quorum_member.ts';

type VoterSetChange = Exclude<VoterChange, { readonly kind: 'raise' }>;
type Quorum = Pick<QuorumMember, 'leadership' | 'consensus' | 'files' | 'changeVoters'>;

/**
 * Changes the voters of one quorum while this node leads it: promotes controllers that have joined, removes those that
 * are dead or being decommissioned, and updates addresses. `VoterSelection` chooses whom to promote or remove.
 */
export class VoterPromotion {
  readonly #quorum: Quorum;
  readonly #metadata: Quorum;
  readonly #membership: Quorum;
  readonly #members: () => MembershipImage;
  readonly #config: NodeConfig;
  readonly #log: Log;
  readonly #stalls: Pick<Stalls, 'report' | 'clear'>;
  readonly #selection: VoterSelection;
  /** Monotonic time of the next check. Infinity while a voter change is in progress. */
  #dueMs = 0;
  /** True if a `tick` came before `#dueMs` and was skipped, so that the thread must wake up for the check. */
  #isLate = false;

  /**
   * @param quorums both quorums, of which `quorum` is one. Voters update their addresses in that of the metadata, and this
   *   class copies them to `quorum`.
   */
  constructor(
    quorum: Quorum,
    quorums: { readonly metadata: Quorum; readonly membership: Quorum },
    cluster: { readonly members: () => MembershipImage; readonly fitness: VoterFitness },
    config: NodeConfig,
    log: Log,
    stalls: Pick<Stalls, 'report' | 'clear'>,
  ) {
    this.#quorum = quorum;
    this.#metadata = quorums.metadata;
    this.#membership = quorums.membership;
    this.#members = cluster.members;
    this.#config = config;
    this.#log = log;
    this.#stalls = stalls;
    this.#selection = new VoterSelection(config.quorum, cluster.fitness);
  }

  /** Monotonic time at which `tick` is due. */
  get nextMs(): number {
    return this.#isLate ? this.#dueMs : Infinity;
  }

  /**
   * Makes the next voter change, if one is due. Call it in each turn of the control thread, and at least once a second.
   */
  tick(nowMs: number): void {
    const { leadership, consensus, files } = this.#quorum;
    const { leaderId, epoch, isLeader } = leadership;
    // With `kraft.version` 0 the voters are static.
    const mayChange = isLeader && consensus.isCaughtUp && files.kraftVersion > 0;
    this.#isLate = mayChange && nowMs < this.#dueMs;
    if (!mayChange) return this.#report(null);
    if (this.#isLate) return;
    this.#dueMs = nowMs + PAUSE_MS;
    const { endOffset } = files;
    const { voters, observers } = consensus.replicaStates!;
    const quorum = { leaderId, epoch, endOffset, voters, observers: this.#followingBoth(observers) };
    const selected = this.#selection.next(quorum, this.#members(), nowMs);
    const isBlocked = selected?.kind === 'blocked';
    this.#report(isBlocked ? selected : null);
    const change = selected === null || isBlocked ? this.#correction(leaderId) : this.#changeOf(selected);
    if (change !== null) this.#make(change, nowMs);
  }

  /**
   * Leaves out the observers that do not follow this node in the other quorum, if it leads both in a recovered cluster. A node
   * ends when it finds that either of its logs is ahead of the recovered one. As the second voter, it would take the majority
   * with it. Other clusters skip this check, because a member that runs Apache Kafka would never pass it.
   */
  #followingBoth(observers: readonly ReplicaProgress[]): readonly ReplicaProgress[] {
    const { consensus, leadership } = this.#quorum === this.#metadata ? this.#membership : this.#metadata;
    const states = consensus.replicaStates;
    if (states === null || leadership.epoch < RECOVERY_EPOCHS) return observers;
    const following = [...states.voters, ...states.observers].filter(
      ({ endOffset }) => endOffset > leadership.epochStartOffset,
    );
    return observers.filter(({ replica }) => following.some((one) => isSameReplica(one.replica, replica)));
  }

  #report(blocked: BlockedChange | null): void {
    const quorum = this.#quorum.files.group.topicName;
    const key = `vote ${quorum}`;
    if (blocked === null) return this.#stalls.clear(key);
    const { leavingId: node, silentIds } = blocked;
    if (silentIds.length === 0) this.#stalls.report(key, LAST_VOTER, { quorum, node });
    else this.#stalls.report(key, NO_MAJORITY, { quorum, node, silent: silentIds.join() });
  }

  #make(change: VoterSetChange, nowMs: number): void {
    this.#dueMs = Infinity;
    this.#quorum.changeVoters(change, (rejection) => {
      this.#dueMs = nowMs + (rejection === null ? 0 : RETRY_MS);
      if (rejection !== null || change.kind === 'update') return;
      const fields = { quorum: this.#quorum.files.group.topicName, node: change.voter.id };
      if (change.kind === 'add') this.#log.info('a controller has become a voter', fields);
      else this.#log.info('a controller is no longer a voter', fields);
    });
  }

  /**
   * Returns an update for a voter that has newer addresses in the metadata quorum, or null. The leader updates its own.
   */
  #correction(leaderId: number): VoterSetChange | null {
    for (const voter of this.#quorum.files.voters) {
      const { id, directoryId } = voter;
      const newest = this.#metadata.files.voters.find((one) => one.id === id && one.directoryId === directoryId);
      const isOutdated = newest !== undefined && !isSameDescription(newest, voter);
      if (isOutdated && id !== leaderId) return { kind: 'update', voter: newest };
    }
    return null;
  }

  #changeOf(change: SelectedChange): VoterSetChange {
    if (change.kind === 'remove') return change;
    const { nodeId: id, directoryId, address } = change.member;
    // All controllers use the same name for their controller listener.
    const endpoints = [{ name: controllerListenerName(this.#config.listeners), ...address }];
    return { kind: 'add', awaitsCommit: true, voter: { id, directoryId, endpoints, kraftVersions: KRAFT_VERSIONS } };
  }
}

const LAST_VOTER =
  'a node cannot leave, because it is the last voter of a quorum; start another controller, or let a new one join';
const NO_MAJORITY =
  'a node cannot leave, because too few of the other voters run; start the silent ones as controllers, or remove them with millrace leave';
/** The least time between two checks, which limits their cost on a busy leader. */
const PAUSE_MS = 20;
const RETRY_MS = 200;
