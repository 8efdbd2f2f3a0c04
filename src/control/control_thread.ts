import { requestCounts, type RequestCount } from '../api/request_counts.ts';
import { CallDispatcher } from '../calls/call_dispatcher.ts';
import { nodeCall } from '../calls/call_header.ts';
import { askWith, CONTROL, ThreadCalls } from '../calls/thread_calls.ts';
import { WorkTimer } from '../calls/work_timer.ts';
import { LISTEN, MESSAGE_PIECE, STOP } from '../calls/thread_messages.ts';
import { assert } from '../base/assert.ts';
import { DynamicConfig } from '../config/dynamic_config.ts';
import type { NodeConfig } from '../config/node_config.ts';
import { replicaConflicts } from '../config/replica_defaults.ts';
import type { LogFailure } from '../log/log_failure.ts';
import type { Timer } from '../port/clock.ts';
import type { ThreadFailure } from '../port/threads.ts';
import { KnownController } from '../shard/shard_boot.ts';
import type { ChannelHandler } from '../shared-memory/channel.ts';
import { counter } from '../shared-memory/counters.ts';
import type { SharedMemory } from '../shared-memory/layout.ts';
import { RequestCountSums } from '../shared-memory/request_counts.ts';
import { stageNames } from '../shared-memory/stages.ts';
import type { ThreadMemory } from '../shared-memory/thread_memory.ts';
import type { ClusterMetadata } from './cluster_metadata.ts';
import { configureConnectionRates } from './connection_rates.ts';
import { EXIT_BUG, EXIT_CONFIGURATION, type ControlEvents } from './control_events.ts';
import type { Phase } from './control_phase.ts';
import type { ControlPorts } from './control_ports.ts';
import type { AskControl } from './seeds/members/decommissioning.ts';
import { layFoundation, type Foundation } from './foundation.ts';
import type { MembershipGroup } from './seeds/members/membership_group.ts';
import { NodeLogs } from './logs/node_logs.ts';
import { MetadataPrivacy } from './metadata_privacy.ts';
import { MissedRecovery, otherControllers } from './quorum/missed_recovery.ts';
import { VoterJoining } from './quorum/voter_joining.ts';
import { NodeStatus } from './status/node_status.ts';
import { buildRegisteredNode, type RegisteredNode } from './registration/registered_node.ts';
import { buildRequests, type ControlRequests } from './requests/control_requests.ts';
import { SecurityChanges } from './requests/security_changes.ts';
import { buildStartAndStop, spawnShards, type StartAndStop } from './start_and_stop.ts';
import { quorumClosing } from './withdrawal.ts';

/**
 * The control thread: it starts the shards, takes part in the metadata quorum, and stops the node. It never touches a
 * record and never waits for a shard. Its parts are the logs, the requests, the registered node, the status, and the
 * start and stop. This class gives them their turns, and moves the node through its phases:
 *
 *     starting: log directories, metadata log, shards, listeners for controllers
 *       → joining: the committed metadata becomes known → opening: recovery, logs → listening for clients
 *       → registering with the active controller → electing: this node leads its partitions → ready
 *       → handing over what it leads to other nodes → stopping: listeners and logs close → leaving the cluster → ended
 *
 * If a thread ends unexpectedly, control raises the stop flag. From then on no shard acknowledges anything.
 */
export class ControlThread implements ChannelHandler {
  readonly #ports: ControlPorts;
  readonly #config: NodeConfig;
  readonly #events: ControlEvents;
  readonly #foundation: Foundation;
  /** This thread's view of the shared memory. */
  readonly #memory: ThreadMemory;
  readonly #metadata: ClusterMetadata;
  readonly #membershipGroup: MembershipGroup | null;
  readonly #calls: ThreadCalls;
  readonly #callDispatcher: CallDispatcher;
  readonly #requests: ControlRequests;
  readonly #security: SecurityChanges;
  readonly #privacy: MetadataPrivacy;
  readonly #status: NodeStatus;
  readonly #logs: NodeLogs;
  readonly #node: RegisteredNode;
  readonly #startAndStop: StartAndStop;
  /** Null before the listeners for controllers are open, and if this node does not join a quorum by itself. */
  #joining: VoterJoining | null = null;
  /** Set while a sole voter asks about a recovery. */
  #missedRecovery: MissedRecovery | null = null;

  #phase: Phase = 'starting';
  #nextReportMs = 0;
  #stopAsked = false;
  /** Whether other brokers lead the partitions of this one, or will not do so before it stops. */
  #hasHandedOver = false;
  #turnIsDue = false;
  #timer: Timer | null = null;
  /** When `#timer` is due. */
  #timerMs = 0;
  readonly #runTurn = (): void => {
    this.#turn();
    this.#memory.stage.enter(ASLEEP);
  };
  readonly #wake = (): void => this.#wakeUp();
  readonly #hasWork = (): boolean => this.#memory.hasWork() || this.#logs.hasNews;
  readonly #noticed = (slot: number): void => this.#rowChanged(slot);
  /** Ends the node for a cause that an administrator can fix. */
  readonly #failed = (why: string): void => this.#fail(why, EXIT_CONFIGURATION);

  /** Returns an error message if the node cannot start. Nothing is left running then. */
  static start(ports: ControlPorts, config: NodeConfig, events: ControlEvents): ControlThread | string {
    const foundation = layFoundation(ports, config);
    return typeof foundation === 'string' ? foundation : new ControlThread(ports, config, events, foundation);
  }

  private constructor(ports: ControlPorts, config: NodeConfig, events: ControlEvents, foundation: Foundation) {
    const { metadata, membershipGroup } = foundation;
    const wake = this.#wake;
    const failed = this.#failed;
    this.#ports = ports;
    this.#config = config;
    this.#events = events;
    this.#foundation = foundation;
    this.#memory = foundation.memory.ofControl;
    this.#metadata = metadata;
    this.#membershipGroup = membershipGroup;
    metadata.failed = failed;
    if (membershipGroup !== null) {
      membershipGroup.failed = failed;
      membershipGroup.changed = wake;
    }
    const common = { ports, config, foundation, wake, failed };
    this.#calls = this.#buildCalls();
    this.#requests = buildRequests({
      ...common,
      bestReplicaOf: (partition, awaited) => this.#node.elections.comparisons.bestReplicaOf(partition, awaited),
      ask: this.#askItself,
      stop: () => this.stop(),
    });
    this.#security = new SecurityChanges(ports, config, metadata, this.#requests.link, events);
    this.#privacy = new MetadataPrivacy(ports, config, metadata.image.scram);
    this.#privacy.tick(ports.clock.monotonicMs());
    this.#status = new NodeStatus(ports, config, foundation, this.#calls, {
      phase: () => this.#phase,
      isDecommissioning: () => this.#requests.members.isDecommissioning,
      exit: (message) => this.#fail(message, EXIT_BUG),
    });
    this.#logs = this.#buildLogs();
    this.#node = buildRegisteredNode({
      ...common,
      calls: this.#calls,
      link: this.#requests.link,
      isDecommissioning: () => this.#requests.members.isDecommissioning,
      unfenced: () => this.#unfenced(),
    });
    this.#startAndStop = buildStartAndStop({
      ...common,
      effectiveConfig: () => this.#effectiveConfig(),
      noticed: this.#noticed,
      timedOut: () => failed(this.#whyNotReady()),
      shardsStopped: () => this.#close(),
    });
    this.#callDispatcher = this.#buildCallDispatcher();
    this.#followMetadata();
    this.#start();
  }

  #buildCalls(): ThreadCalls {
    const channels = Array.from({ length: this.#config.shards + 1 }, (_, peer) =>
      peer === CONTROL ? null : this.#memory.channel(peer),
    );
    const { kernels, clock } = this.#ports;
    const timer = new WorkTimer(this.#memory.quotaBuckets, clock);
    return new ThreadCalls({
      self: CONTROL,
      channels,
      kernels,
      execute: (call) => timer.execute(call, this.#callDispatcher),
      wake: this.#wake,
    });
  }

  #buildCallDispatcher(): CallDispatcher {
    const parts = [
      this.#requests.executors,
      this.#security,
      this.#logs,
      this.#status,
      this.#node.elections,
      this.#node.isr,
    ];
    const executors = parts.flatMap((part) => part.executors());
    return new CallDispatcher('control', executors);
  }

  #buildLogs(): NodeLogs {
    return new NodeLogs({
      ports: this.#ports,
      config: this.#config,
      foundation: this.#foundation,
      calls: this.#calls,
      recoveryThreads: this.#effectiveConfig().storage.recoveryThreadsPerDirectory,
      wake: this.#wake,
      recovered: () => this.#startAndStop.startDeadline.progressed(),
      recovering: (progress) => this.#events.recovering(progress),
      directoryFailed: (directory) => this.#node.registration.directoryFailed(directory),
      directoryChanged: () => this.#node.registration.directoryChanged(),
      failed: this.#failed,
    });
  }

  /** Tells the parts what the metadata says, now and after each change. */
  #followMetadata(): void {
    const metadata = this.#metadata;
    this.#configure();
    metadata.configured = () => this.#configure();
    const knownController = new KnownController(this.#foundation.memory.knownController);
    knownController.id = metadata.leadership.leaderId;
    metadata.changed = () => {
      knownController.id = metadata.leadership.leaderId;
      this.#node.registration.applied();
      this.#wakeUp();
    };
    metadata.brokerChanged = (isFromSnapshot) => this.#node.registration.brokerChanged(isFromSnapshot);
    metadata.activated = () => {
      this.#requests.brokers.activate(this.#ports.clock.monotonicMs());
      this.#requests.brokerWatch.lookAgain();
      this.#node.elections.comparisons.lookAgain();
      this.#wakeUp();
    };
    if (metadata.isActiveController) metadata.activated();
  }

  /** Starts the shards. A sole voter then asks whether its cluster has gone on without it. */
  #start(): void {
    spawnShards(this.#ports, this.#config, this.#foundation, (thread, failure) => this.#shardExited(thread, failure));
    const { directories, links } = this.#foundation;
    const { member, image, log: files } = this.#metadata;
    const [ports, config, link] = [this.#ports, this.#config, links.toControllers];
    const addresses = member.isSoleVoter ? otherControllers(config, image.cluster, link.listener) : [];
    if (addresses.length === 0) return this.#openToControllers();
    const checked = (problem: string | null): void => {
      this.#missedRecovery = null;
      if (problem !== null) return this.#failed(problem);
      // No broker could send a heartbeat so far, so their sessions begin again.
      if (this.#metadata.isActiveController) this.#metadata.activated();
      this.#openToControllers();
    };
    const { clusterId } = directories;
    this.#missedRecovery = new MissedRecovery({ ports, config, clusterId, link, files, addresses, checked });
  }

  #openToControllers(): void {
    this.#startAndStop.listening.open(true, () => this.#becomeReachable());
    if (this.#metadata.isKnown) this.#logs.open();
    this.#wakeUp();
  }

  #becomeReachable(): void {
    this.#metadata.reachable();
    this.#membershipGroup?.reachable();
    this.#events.reachable?.();
    if (this.#config.quorum.joinsItself) {
      const { listenerPorts } = this.#startAndStop;
      this.#joining = new VoterJoining(this.#ports, this.#config, this.#foundation, listenerPorts, this.#requests.link);
    }
    this.#phase = 'awaiting quorum';
    this.#wakeUp();
  }

  /** Waits for the quorum, which may take as long as the other controllers need. */
  #join(nowMs: number): void {
    if (this.#metadata.hasFirstRecords) {
      this.#logs.open();
      this.#phase = 'opening';
      return;
    }
    this.#startAndStop.startDeadline.progressed();
    if (nowMs < this.#nextReportMs) return;
    if (this.#nextReportMs > 0) this.#ports.log.warn(this.#metadata.describeWait(nowMs));
    this.#nextReportMs = nowMs + WAIT_REPORT_MS;
  }

  /** Number of requests since the start, by API and version. */
  requestCounts(): RequestCount[] {
    return requestCounts(new RequestCountSums(this.#foundation.memory.shared.requestCounts));
  }

  /** Shared memory of the node, for diagnostic tools: it contains the counters and each thread's current stage. */
  get shared(): SharedMemory {
    return this.#foundation.memory.shared;
  }

  /** Begins a clean stop, which ends with the event `stopped`. Further calls have no effect. */
  stop(): void {
    this.#stopAsked = true;
    this.#wakeUp();
  }

  request(peer: number, kind: number, _correlation: number, view: DataView, start: number, length: number): void {
    if (this.#phase === 'ended') return;
    assert(kind === MESSAGE_PIECE, 'shards send control nothing but calls');
    this.#calls.takePiece(peer, view, start, length);
  }

  answer(_peer: number, tag: number, kind: number, view: DataView, start: number, _length: number): void {
    if (this.#phase === 'ended') return;
    if (kind === STOP) return this.#startAndStop.stopPhases.answered();
    assert(kind === LISTEN, 'control sends shards only LISTEN and STOP requests');
    this.#startAndStop.startDeadline.progressed();
    this.#startAndStop.listening.answered(tag, view, start);
  }

  creditReturned(peer: number): void {
    this.#startAndStop.orders.creditReturned(peer);
  }

  #wakeUp(): void {
    if (this.#turnIsDue || this.#phase === 'ended') return;
    this.#turnIsDue = true;
    this.#ports.clock.defer(this.#runTurn);
  }

  #turn(): void {
    this.#turnIsDue = false;
    if (this.#phase === 'ended') return;
    const memory = this.#memory;
    const { brokers, brokerWatch, link, members } = this.#requests;
    const { registration, elections, isr } = this.#node;
    const { leaderships, startDeadline, stopPhases } = this.#startAndStop;
    const nowMs = this.#ports.clock.monotonicMs();
    memory.doorbell.disarm();
    memory.counters.add(counter.turns, 1);
    memory.stage.enter(RINGS);
    const drained = memory.drain(RING_BUDGET, this);
    memory.counters.add(counter.ringMessages, drained);
    memory.notices.take(this.#noticed);
    memory.stage.enter(TIMERS);
    if (this.#phase === 'awaiting quorum') this.#join(nowMs);
    // The registration has its own limits.
    if (this.#phase === 'registering') startDeadline.progressed();
    if (this.#phase === 'opening' && this.#metadata.opening.size === 0) this.#listen();
    if (this.#phase === 'electing' && leaderships.count === 0) this.#becomeReady();
    if (this.#stopAsked && MAY_STOP.has(this.#phase)) this.#prepareStop(nowMs);
    if (this.#hearsBrokers) brokerWatch.tick(nowMs);
    else brokerWatch.stop();
    if (this.#isDeciding) brokers.tick(nowMs);
    else brokers.rest();
    elections.tick(nowMs, this.#isDeciding);
    isr.tick(nowMs);
    if (this.#isDeciding) this.#security.tick(nowMs);
    this.#privacy.tick(nowMs);
    stopPhases.tick(nowMs, this.#ports.log);
    this.#status.tick(nowMs, this.#phase === 'ready');
    if (!this.#stopAsked) this.#joining?.tick();
    registration.tick(nowMs);
    link.tick(nowMs);
    members.tick(nowMs);
    this.#metadata.tick(nowMs);
    this.#membershipGroup?.tick(nowMs);
    if (stopPhases.hasEnded && this.#quorumClosing === 'give up') return this.#giveUpStop();
    // All other work has ended when the node leaves the cluster.
    if (this.#phase === 'leaving') return this.#schedule(nowMs);
    this.#logs.tick(nowMs, this.#phase === 'ready');
    if (!this.#hasEnded()) this.#status.checkHealth(nowMs);
    if (this.#hasEnded()) return;
    const hasMoreToSend = this.#calls.sendWaiting();
    memory.flush();
    if (drained > 0 || hasMoreToSend) return this.#wakeUp();
    if (this.#hasEnded()) return;
    if (!memory.doorbell.arm(this.#hasWork, this.#wake)) return this.#wakeUp();
    this.#schedule(nowMs);
  }

  /** Sets the timer for the next turn, unless an earlier turn is due anyway. */
  #schedule(nowMs: number): void {
    if (this.#hasEnded()) return;
    const { link, members } = this.#requests;
    const { registration, elections, isr } = this.#node;
    const parts = [this.#metadata, registration, members, isr, elections, link];
    const optional = [this.#stopAsked ? null : this.#joining, this.#membershipGroup].map(
      (part) => part?.nextMs ?? Infinity,
    );
    const nextMs = Math.min(nowMs + TICK_MS, ...optional, ...parts.map((part) => part.nextMs));
    if (this.#timer !== null && this.#timerMs <= nextMs) return;
    this.#timer?.cancel();
    this.#timerMs = nextMs;
    this.#timer = this.#ports.clock.schedule(Math.max(0, nextMs - nowMs), () => {
      this.#timer = null;
      this.#wakeUp();
    });
  }

  /** Whether this node is a controller that heartbeats can reach. Otherwise the silence of the brokers means nothing. */
  get #hearsBrokers(): boolean {
    return this.#config.roles.includes('controller') && this.#missedRecovery === null && !this.#isStopping;
  }

  get #isDeciding(): boolean {
    return this.#metadata.isActiveController && this.#hearsBrokers;
  }

  get #isStopping(): boolean {
    return this.#phase === 'stopping' || this.#phase === 'leaving';
  }

  #hasEnded(): boolean {
    return this.#phase === 'ended';
  }

  #rowChanged(slot: number): void {
    this.#startAndStop.startDeadline.progressed();
    const isOpened = this.#logs.noticed(slot);
    this.#startAndStop.leaderships.noticed(slot);
    if (!isOpened) return;
    this.#node.registration.placed(slot);
    this.#requests.executors.opened(slot);
  }

  /** Executes a request of the node itself, in the same way as that of a client. */
  #askItself: AskControl = (kind, body, answered) => {
    const header = nodeCall(kind, { apiVersion: kind.request.maxVersion, forwarding: 'once' });
    askWith(this.#calls, CONTROL, header, body, () => answered());
  };

  #listen(): void {
    this.#phase = 'listening';
    this.#startAndStop.listening.open(false, () => this.#foundation.firstStartMark.whenRemoved(() => this.#register()));
  }

  /** Registers the node with the active controller, now that all ports are known. It is then elected leader of its partitions. */
  #register(): void {
    if (this.#phase !== 'listening') return;
    this.#phase = 'registering';
    this.#node.registration.register();
    this.#startAndStop.startDeadline.progressed();
    this.#wakeUp();
  }

  #unfenced(): void {
    if (this.#phase !== 'registering') return;
    this.#phase = 'electing';
    this.#startAndStop.leaderships.begin(this.#foundation.localReplicas.hosted.keys());
    this.#startAndStop.startDeadline.progressed();
    this.#wakeUp();
  }

  #becomeReady(): void {
    this.#phase = 'ready';
    this.#startAndStop.startDeadline.end();
    const stored = this.#metadata.image.configs.ofBroker(this.#config.nodeId);
    for (const conflict of replicaConflicts(this.#config, stored)) this.#ports.log.warn(conflict);
    const { clusterId, isNew } = this.#foundation.directories;
    const partitions = this.#foundation.localReplicas.hosted.size;
    const ports = this.#config.listeners.map((_, listener) => this.#startAndStop.listenerPorts.get(listener));
    this.#events.ready({ config: this.#config, clusterId, isNewCluster: isNew, ports, partitions });
  }

  /**
   * Lets other nodes take over what this one leads, before it stops serving its clients: first the partitions, and then
   * the metadata quorum, whose leader knows best which brokers can take over.
   */
  #prepareStop(nowMs: number): void {
    if (this.#phase !== 'handing over') {
      this.#phase = 'handing over';
      this.#startAndStop.startDeadline.end();
      this.#node.registration.handOver(() => {
        this.#hasHandedOver = true;
        this.#wakeUp();
      });
    }
    if (!this.#hasHandedOver) return;
    const quorums = [this.#metadata, this.#membershipGroup];
    // Each of them must begin at once.
    if (quorums.map((quorum) => quorum?.handOver(nowMs) ?? true).every(Boolean)) this.#beginStopping();
  }

  #beginStopping(): void {
    this.#phase = 'stopping';
    this.#logs.stop();
    this.#requests.link.stopForwarding();
    this.#startAndStop.stopPhases.begin();
  }

  /** All logs are synced and closed. Writes their checkpoints, and then leaves the cluster. */
  #close(): void {
    this.#ports.background.close(() => this.#logs.close((failure) => this.#closed(failure)));
  }

  #closed(checkpointFailure: LogFailure | null): void {
    if (this.#hasEnded()) return;
    this.#phase = 'leaving';
    this.#node.registration.leave(() => this.#left(checkpointFailure));
    this.#wakeUp();
  }

  #left(checkpointFailure: LogFailure | null): void {
    if (this.#hasEnded()) return;
    if (this.#quorumClosing !== 'close') {
      return void this.#ports.clock.schedule(TICK_MS, () => this.#left(checkpointFailure));
    }
    this.#requests.link.close();
    this.#requests.members.close();
    const failures = [this.#metadata.close(), this.#membershipGroup?.close() ?? null];
    const failure =
      failures.find((one) => one !== null) ??
      checkpointFailure ??
      this.#logs.markClean(() => this.#node.registration.stopEpoch);
    if (failure !== null) {
      this.#ports.log.error('the stop was not clean; the next start will check all logs, as after a crash', {
        why: failure.toString(),
      });
    }
    this.#end();
    this.#events.stopped();
  }

  get #quorumClosing(): ReturnType<typeof quorumClosing> {
    const busySinceMs = [this.#metadata, this.#membershipGroup].map((one) => one?.member.diskBusySinceMs ?? Infinity);
    return quorumClosing(this.#ports.clock.monotonicMs(), Math.min(...busySinceMs));
  }

  /** The records of all partitions are synced by now. Their checkpoints may hang on the same disk, and are not needed. */
  #giveUpStop(): void {
    const hang = `A sync of the metadata log in ${this.#config.storage.metadataDirectory} does not return`;
    this.#fail(`${hang}, so the stop is not clean. Check the disk`, EXIT_CONFIGURATION);
  }

  #shardExited(thread: number, failure: ThreadFailure | null): void {
    if (failure === null && (this.#isStopping || this.#phase === 'ended')) return;
    this.#memory.stop.raise();
    this.#fail(
      `Shard ${thread} ended unexpectedly${failure === null ? '' : `: ${failure.name}: ${failure.message}`}`,
      EXIT_BUG,
    );
  }

  #fail(message: string, exitCode: number): void {
    if (this.#phase === 'ended') return;
    this.#memory.stop.raise();
    this.#end();
    // The process may live on for seconds if a thread is blocked. Other nodes must not count on this one meanwhile.
    this.#requests.link.close();
    this.#requests.members.close();
    this.#requests.brokerWatch.stop();
    this.#metadata.member.halt();
    this.#membershipGroup?.member.halt();
    this.#ports.background.close(() => {});
    this.#events.failed(message, exitCode);
  }

  #end(): void {
    this.#phase = 'ended';
    this.#missedRecovery?.close();
    this.#node.elections.close();
    this.#requests.brokerApis.close();
    this.#requests.kafkaChecks.close();
    this.#status.close();
    this.#logs.end();
    this.#timer?.cancel();
    this.#timer = null;
    this.#startAndStop.startDeadline.end();
  }

  /** Error message for a start that timed out: says what it was waiting for. */
  #whyNotReady(): string {
    const stuck = `The start made no progress within millrace.start.timeout.ms (${this.#config.startTimeoutMs})`;
    if (this.#phase === 'opening') return `${stuck}: ${this.#metadata.opening.size} logs are not open yet`;
    if (this.#phase === 'starting' || this.#phase === 'listening') return `${stuck}: a listener is not open yet`;
    return `${stuck}: ${this.#startAndStop.leaderships.count} partitions have no leader yet`;
  }

  /** Applies the dynamic configs that control itself uses, at the start and after each change. */
  #configure(): void {
    const config = this.#effectiveConfig();
    const nowMs = this.#ports.clock.monotonicMs();
    const { replicationRates, tokens } = this.#memory;
    configureConnectionRates(tokens, config, nowMs);
    replicationRates.set('leader', config.replication.leaderBytesPerSecondMax, nowMs);
    replicationRates.set('follower', config.replication.followerBytesPerSecondMax, nowMs);
    this.#ports.background.resize(config.storage.backgroundThreads);
    this.#logs.configure(config.storage.cleaner);
    const { toBrokers, toControllers } = this.#foundation.links;
    toBrokers.tls = config.links.toBrokers.tls;
    toControllers.tls = config.links.toControllers.tls;
  }

  #effectiveConfig(): NodeConfig {
    if (!this.#metadata.isKnown) return this.#metadata.earlyConfig;
    const dynamic = this.#metadata.image.configs.ofBroker(this.#config.nodeId);
    return new DynamicConfig(this.#config).effective(dynamic).config;
  }
}

const RINGS = stageNames.indexOf('rings');
const TIMERS = stageNames.indexOf('timers');
const ASLEEP = stageNames.indexOf('asleep');
const RING_BUDGET = 256;
const TICK_MS = 1000;
/** A start can wait in these phases for other nodes. In the others it soon comes to the next one. */
const MAY_STOP: ReadonlySet<Phase> = new Set(['awaiting quorum', 'registering', 'electing', 'ready', 'handing over']);
/** Time between two messages about a node that waits for the quorum. */
const WAIT_REPORT_MS = 10_000;
