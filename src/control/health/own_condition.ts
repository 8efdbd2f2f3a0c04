import type { NodeConfig } from '../../config/node_config.ts';
import { isSameReplica } from '../../consensus/replica_key.ts';
import { hasOnlineDirectory, type BrokerImage } from '../../metadata/cluster_image.ts';
import { MemberState } from '../../protocol/schema/millrace/20003_topology_update.ts';
import { STARTING_AILMENTS } from '../../protocol/schema/millrace/20012_describe_threads.ts';
import { logDirectoryState } from '../../shared-memory/log_directory_states.ts';
import { PartitionState } from '../../shared-memory/partition_columns.ts';
import { replicaState, RowPlacement } from '../../shared-memory/partition_table.ts';
import type { Phase } from '../control_phase.ts';
import type { OwnCertificate } from '../control_ports.ts';
import type { Foundation } from '../foundation.ts';
import type { QuorumMember } from '../quorum/quorum_member.ts';
import { ailmentOfVote } from '../quorum/voter_place.ts';
import type { ClockCheck } from './clock_check.ts';
import {
  counted,
  no,
  OUT_OF_TOUCH_MS,
  yes,
  type HealthReport,
  type NodePhase,
  type Verdict,
} from './health_messages.ts';
import { SPARING_VOTERS } from './roll_decision.ts';

/** What only `ControlThread` knows. */
export interface NodeProgress {
  readonly phase: () => Phase;
  /** Whether this node leaves the cluster for good. */
  readonly isDecommissioning: () => boolean;
}

/**
 * Judges this node. Readiness waits for other nodes only once, after the start: a rolling restart must not go on before the
 * replicas here are in sync again. From then on only the node's own faults count, so that the loss of one node, or of the
 * quorum, does not take the others out of service.
 */
export class OwnCondition {
  readonly #config: NodeConfig;
  readonly #foundation: Foundation;
  readonly #progress: NodeProgress;
  readonly #certificate: OwnCertificate | null;
  readonly #clockCheck: Pick<ClockCheck, 'isShutOut'> | null;
  #hasCaughtUp = false;
  #hasStarted = false;

  constructor(
    config: NodeConfig,
    foundation: Foundation,
    progress: NodeProgress,
    certificate: OwnCertificate | null,
    clockCheck: Pick<ClockCheck, 'isShutOut'> | null,
  ) {
    this.#config = config;
    this.#foundation = foundation;
    this.#progress = progress;
    this.#certificate = certificate;
    this.#clockCheck = clockCheck;
  }

  /** Control is ready before the recovery ends, because it serves each log as soon as it can. */
  get phase(): NodePhase {
    const phase = PHASES[this.#progress.phase()];
    if (phase === 'stopping') return phase;
    if (!this.#hasStarted && this.#isBroker && this.#foundation.metadata.recovering.size > 0) return 'recovering';
    this.#hasStarted ||= phase === 'running';
    return phase;
  }

  get hasOpenedLogs(): boolean {
    return this.#hasStarted || this.#foundation.metadata.opening.size === 0;
  }

  describe(): Omit<HealthReport, 'startMs' | 'stalls' | 'shards' | 'absentMs' | 'events'> {
    const { metadata, localReplicas } = this.#foundation;
    const { phase } = this;
    const logs = this.#isBroker ? localReplicas.hosted.size : 0;
    const remainingLogs = this.#hasStarted ? 0 : Math.min(logs, metadata.opening.size + metadata.recovering.size);
    const started = this.#hasStarted ? yes('started') : no(this.#describeStart(phase, logs, remainingLogs));
    const ready = phase === 'stopping' ? no('stopping') : started.isOk ? this.#readiness() : started;
    const brokerState = this.#progress.phase() === 'handing over' ? PENDING_SHUTDOWN : BROKER_STATES[phase];
    const joinState = this.#joinState();
    return {
      phase,
      joinState,
      brokerState: this.#isBroker ? brokerState : null,
      started,
      ready,
      logs,
      remainingLogs,
    };
  }

  /** Returns why no other node should stop now, in words that follow "node 1". Returns '' if this node is well. */
  ailment(nowMs: number): string {
    const { memory, metadata, membershipGroup } = this.#foundation;
    const { phase } = this;
    if (phase === 'stopping') return 'is stopping';
    if (phase !== 'running') return STARTING_AILMENTS[phase];
    if (this.#isFenced) return 'is fenced';
    if (metadata.isWithdrawn) return 'has a metadata log that hangs or is full';
    // A leader stays current without its disk, but then it needs one more follower for a majority.
    const busySinceMs = Math.min(metadata.member.diskBusySinceMs, membershipGroup?.member.diskBusySinceMs ?? Infinity);
    if (nowMs - busySinceMs > OUT_OF_TOUCH_MS) return 'waits for the disk of its metadata log';
    if (!this.#isInQuorums(nowMs)) return 'has no leader of the quorum, or has not caught up with it';
    const ofVote = ailmentOfVote(this.#config, metadata.log.self, metadata.log.voters);
    if (ofVote !== null) return ofVote;
    const lostId = this.#lostMemberVote(nowMs);
    if (lostId !== null) return missesVoteOf(lostId);
    const candidate = this.#nextVoter();
    if (candidate !== null) return `waits for node ${candidate} to become a voter`;
    if (this.#awaitsSeeds) return 'waits for more seeds to join; start them, or take them out of its millrace.seeds';
    const { logDirectories } = memory.ofControl;
    for (let directory = 0; directory < logDirectories.count; directory++) {
      const isFull =
        logDirectories.state(directory) !== logDirectoryState.online && !logDirectories.isFailed(directory);
      if (isFull) return 'has a full log directory';
    }
    return '';
  }

  /** Reports a lost vote among the members as a stall. Its node can look well in the status. */
  reportLostVote(nowMs: number): void {
    const { stalls } = this.#foundation;
    const node = this.#isInQuorums(nowMs) ? this.#lostMemberVote(nowMs) : null;
    if (node === null) stalls.clear(LOST_VOTE);
    else stalls.report(LOST_VOTE, `this node ${missesVoteOf(node)}`, { node });
  }

  get #isBroker(): boolean {
    return this.#config.roles.includes('broker');
  }

  /** The registration of this process. */
  get #broker(): BrokerImage | null {
    const { metadata, directories } = this.#foundation;
    const broker = metadata.image.cluster.brokers.get(this.#config.nodeId);
    return broker?.incarnationId === directories.incarnationId ? broker : null;
  }

  get #isFenced(): boolean {
    return this.#isBroker && this.#broker?.isFenced !== false;
  }

  #isInQuorums(nowMs: number): boolean {
    const { metadata, membershipGroup } = this.#foundation;
    // A follower whose sync hangs stops fetching, so it never learns that it has fallen behind.
    const isCurrent = (member: QuorumMember): boolean =>
      isCaughtUp(member) && nowMs - member.currentMs <= OUT_OF_TOUCH_MS;
    return isCurrent(metadata.member) && (membershipGroup === null || isCurrent(membershipGroup.member));
  }

  /** Returns a node whose vote among the members belongs to a disk that does not follow both quorums, or null. */
  #lostMemberVote(nowMs: number): number | null {
    const { metadata, membershipGroup } = this.#foundation;
    const follows = ({ lastFetchMs }: { readonly lastFetchMs: number | null }): boolean =>
      nowMs - (lastFetchMs ?? -Infinity) <= OUT_OF_TOUCH_MS;
    // Only the leader of a quorum knows who follows it. A node that runs only as a broker follows only the metadata.
    const followers = [
      metadata.member.consensus.replicaStates?.observers.filter(follows),
      membershipGroup?.member.consensus.replicaStates?.voters.filter(follows),
    ];
    const lost = membershipGroup?.member.files.voters.find((vote) => {
      const voter = metadata.log.voters.find(({ id }) => id === vote.id);
      if (voter !== undefined) return !isSameReplica(voter, vote);
      if (isSameReplica(vote, metadata.log.self)) return false;
      return followers.some((ofQuorum) => ofQuorum?.every(({ replica }) => !isSameReplica(replica, vote)));
    });
    return lost?.id ?? null;
  }

  /**
   * Returns a controller that has joined and still lacks its vote in a quorum that is too small, or null. Only the leader
   * judges that, because only its target counts. While a new target is rolled out, the others would wait for it in vain.
   */
  #nextVoter(): number | null {
    const { metadata, membershipGroup } = this.#foundation;
    if (membershipGroup === null) return null;
    for (const { leadership, files } of [metadata.member, membershipGroup.member]) {
      const { voters, kraftVersion } = files;
      if (leadership.leaderId !== this.#config.nodeId) continue;
      if (kraftVersion === 0 || voters.length >= this.#config.quorum.votersTarget) continue;
      for (const { nodeId, isController, state } of membershipGroup.image.nodes.values()) {
        const stays = state === MemberState.JOINING || state === MemberState.ACTIVE;
        if (isController && stays && !voters.some(({ id }) => id === nodeId)) return nodeId;
      }
    }
    return null;
  }

  /**
   * True while the quorum cannot spare a voter only because seeds have yet to join. Former members count as joined, because
   * they stay among the seeds and never come back. As with the votes, only the leader judges that.
   */
  get #awaitsSeeds(): boolean {
    const { metadata, membershipGroup } = this.#foundation;
    const { nodeId, joining, quorum } = this.#config;
    const { leadership, files } = metadata.member;
    if (joining === null || membershipGroup === null || leadership.leaderId !== nodeId) return false;
    const { nodes, formerNodes } = membershipGroup.image;
    const expected = Math.min(joining.seeds.length, quorum.votersTarget);
    const joined = Math.max(files.voters.length, nodes.size + formerNodes.size);
    return expected >= SPARING_VOTERS && joined < SPARING_VOTERS;
  }

  #joinState(): HealthReport['joinState'] {
    if (this.#progress.isDecommissioning()) return 'leaving';
    if (!this.#isBroker) return this.#hasStarted ? 'member' : 'unregistered';
    return this.#broker === null ? 'unregistered' : this.#isFenced ? 'fenced' : 'member';
  }

  #describeStart(phase: NodePhase, logs: number, remainingLogs: number): string {
    if (phase === 'stopping') return 'stopping';
    if (!this.#foundation.metadata.hasFirstRecords) return this.#describeQuorumWait();
    if (remainingLogs > 0) {
      const percent = Math.floor((100 * (logs - remainingLogs)) / logs);
      const done = `${logs - remainingLogs} of ${counted(logs, 'log')} (${percent} %)`;
      return `${phase === 'recovering' ? 'recovering' : 'opening'} logs: ${done}`;
    }
    return phase === 'registering' ? 'registering with the active controller' : 'opening the listeners';
  }

  #describeQuorumWait(): string {
    const { member } = this.#foundation.metadata;
    const unreachable = member.consensus.unreachable.map(({ id }) => id);
    const silent = member.files.voters.filter(({ id }) => unreachable.includes(id)).map(({ id }) => `node ${id}`);
    return [
      'waiting for the metadata of a majority of the controllers',
      ...(silent.length === 0 ? [] : [`no response from ${silent.join(', ')}`]),
      ...(unreachable.some((id) => member.isRefusedBy(id)) ? ['TLS, a login or a permission fails, see the log'] : []),
    ].join('; ');
  }

  #readiness(): Verdict {
    if (this.#foundation.metadata.isWithdrawn) return no('a sync of the metadata log has hung, or its disk is full');
    if (this.#certificate?.hasExpired === true) return no('the certificate of this node has expired; see the log');
    if (this.#clockCheck?.isShutOut === true) return no('TLS fails after a jump of the clock; see the log');
    if (!this.#hasCaughtUp) {
      // The response that unfences a broker can come before the record.
      if (this.#isFenced || !isCaughtUp(this.#foundation.metadata.member)) return no('catching up with the metadata');
      const behind = this.#countBehind();
      if (behind > 0) return no(`catching up: ${counted(behind, 'replica')} not in sync yet`);
      this.#hasCaughtUp = true;
    }
    return this.#isFenced ? no('the active controller has fenced this broker') : yes('ready');
  }

  /** Leaves out what may take for ever: replicas that have no leader, are offline or on a full disk, or that a move adds. */
  #countBehind(): number {
    const { memory, localReplicas } = this.#foundation;
    const { columns, table, logDirectories } = memory.ofControl;
    const { nodeId } = this.#config;
    const broker = this.#broker;
    if (broker === null) return 0;
    const [state, row] = [new PartitionState(), new RowPlacement()];
    let behind = 0;
    for (const slot of localReplicas.hosted.keys()) {
      if (!columns.read(slot, state) || state.leader < 0 || state.isr.includes(nodeId)) continue;
      const directory = state.directories[state.replicas.indexOf(nodeId)];
      if (directory === undefined || !hasOnlineDirectory(broker, directory)) continue;
      if (!table.placement(slot, row) || row.state === replicaState.offline) continue;
      const hasSpace = row.logDirectory < 0 || logDirectories.state(row.logDirectory) === logDirectoryState.online;
      if (hasSpace && !state.addingReplicas.includes(nodeId)) behind++;
    }
    return behind;
  }
}

/** The id is a part of the text, because the console shows a stall without its fields. */
const missesVoteOf = (nodeId: number): string =>
  `misses the vote of node ${nodeId} among the members; start that node as a controller, or if its metadata disk is lost, ` +
  `run 'millrace leave --node ${nodeId}'`;

const isCaughtUp = ({ isLed, consensus }: QuorumMember): boolean => isLed && consensus.isCaughtUp;

const PHASES: Readonly<Record<Phase, NodePhase>> = {
  starting: 'starting',
  'awaiting quorum': 'starting',
  opening: 'starting',
  listening: 'starting',
  registering: 'registering',
  electing: 'registering',
  ready: 'running',
  'handing over': 'stopping',
  stopping: 'stopping',
  leaving: 'stopping',
  ended: 'stopping',
};

/** The numbers of Kafka's `BrokerState`. */
const BROKER_STATES: Readonly<Record<NodePhase, number>> = {
  joining: 1,
  starting: 1,
  recovering: 2,
  registering: 2,
  running: 3,
  stopping: 7,
};
const PENDING_SHUTDOWN = 6;
const LOST_VOTE = 'lost vote';
