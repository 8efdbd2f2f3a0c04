import { assert } from '../base/assert.ts';
import { Stalls } from '../base/stalls.ts';
import { CallDispatcher } from '../calls/call_dispatcher.ts';
import type { ReceivedCall } from '../calls/call_header.ts';
import { ProducerIds } from '../calls/producer_ids.ts';
import { stallsExecutor } from '../calls/stall_description.ts';
import { CreationStalls } from '../api/automatic_topics.ts';
import {
  APPEND,
  LATE_OUTCOME,
  LISTEN,
  LISTEN_ANSWER,
  LISTEN_REQUEST,
  MESSAGE_PIECE,
  STOP,
  STOP_ANSWER,
  STOP_REQUEST,
} from '../calls/thread_messages.ts';
import { CONTROL, ThreadCalls } from '../calls/thread_calls.ts';
import { WorkTimer } from '../calls/work_timer.ts';
import type { Coordinators } from '../coordinator/coordinators.ts';
import { CLUSTER_DEFAULT } from '../metadata/configs_image.ts';
import { LeaseCheck } from '../metadata/lease_check.ts';
import { MetadataFollower } from '../metadata/metadata_follower.ts';
import { MetadataImage } from '../metadata/metadata_image.ts';
import { METADATA_TOPIC_DIRECTORY } from '../metadata/metadata_topic.ts';
import { PartitionIndex } from '../metadata/partition_index.ts';
import { FoundPartitions } from '../metadata/partition_store.ts';
import { PublishedOffset } from '../metadata/published_offset.ts';
import type { Timer } from '../port/clock.ts';
import type { ShardPorts } from '../port/shard_ports.ts';
import { trustAlike } from '../port/tls.ts';
import { auditCounts, AuditLog } from '../security/audit_log.ts';
import { buildAuthorizer } from '../security/authorizer/acl_authorizer.ts';
import { openLinks } from '../security/links.ts';
import { AddressQuotas } from '../security/quotas/address_quotas.ts';
import { meterContext } from '../security/quotas/quota_meter.ts';
import type { ChannelHandler } from '../shared-memory/channel.ts';
import { counter } from '../shared-memory/counters.ts';
import { stageNames, type StageName } from '../shared-memory/stages.ts';
import { ThreadMemory } from '../shared-memory/thread_memory.ts';
import { fitsIntoHeap } from './heap_check.ts';
import type { AppendRouter, RemoteAppends } from './append_routing.ts';
import type { Dispatcher } from './dispatch.ts';
import { SettingsCache } from './groups/settings_cache.ts';
import { buildNetwork, type NetworkHost, type ShardNetwork } from './network/shard_network.ts';
import { nodeView } from './node_view.ts';
import { OvertakenCalls } from './overtaken_calls.ts';
import type { LeaderAppends } from './replicas/leader_appends.ts';
import { buildReplicas, type ReplicasHost, type ShardReplicas } from './replicas/shard_replicas.ts';
import { verificationExecutor } from './replicas/verification_executor.ts';
import type { Requests } from './requests.ts';
import { buildServing } from './serving.ts';
import type { ShardBoot } from './shard_boot.ts';
import { buildCoordinators, startCoordinator } from './shard_coordinators.ts';
import { ShardStop } from './shard_stop.ts';
import { SharePartitions } from './shares/share_partitions.ts';
import { writingToOwnedLogs } from './transactions/owned_logs.ts';
import { buildTransactionLinks, type TransactionLinks } from './transactions/transaction_links.ts';

/**
 * One shard. It has six parts: the network (its sockets), the serving of the requests that arrive on them, the
 * replicas that it owns, their coordinators and share partitions, and the links between transaction coordinators and partitions. Callbacks of
 * sockets and disks only fill lists. All work is done in turns, in a fixed order, and each step is bounded:
 *
 *     metadata → rings → notices → requests begin → logs are written → responses leave → rings are published → deadlines
 *
 * One system call, one publication and one wake-up thus serve everything that arrived since the last turn. If sockets
 * bring more than the processor's cache holds, a turn runs between two of them.
 */
export class Shard implements ChannelHandler {
  readonly #ports: ShardPorts;
  readonly #stalls: Stalls;
  readonly #creationStalls: CreationStalls;
  readonly #memory: ThreadMemory;
  readonly #published: PublishedOffset;
  readonly #metadata: MetadataFollower;
  readonly #calls: ThreadCalls;
  readonly #network: ShardNetwork;
  readonly #replicas: ShardReplicas;
  readonly #links: TransactionLinks;
  readonly #shares: SharePartitions;
  readonly #coordinators: Coordinators;
  readonly #callDispatcher: CallDispatcher;
  readonly #overtaken = new OvertakenCalls();
  readonly #stop: ShardStop;
  readonly #addressQuotas: AddressQuotas;
  // Each request passes these, so the shard holds them directly.
  readonly #dispatcher: Dispatcher;
  readonly #requests: Requests;
  readonly #router: AppendRouter;
  readonly #remoteAppends: readonly (RemoteAppends | null)[];
  readonly #appends: LeaderAppends;

  #turnIsDue = false;
  #isInTurn = false;
  /** What the counters already include. */
  readonly #counted = { notified: 0, moved: 0, retries: 0 };
  #hasEnded = false;
  #timer: Timer | null = null;
  #timerAtMs = Infinity;
  readonly #hasWork = (): boolean =>
    this.#memory.hasWork() || this.#metadata.isBehind || this.#replicas.partitions.hasDirectoryNews;
  readonly #runTurn = (): void => {
    try {
      this.#isInTurn = true;
      this.#turn();
      this.#isInTurn = false;
    } catch (error) {
      // A bug. From now on no thread acknowledges anything. Control reports what ended this thread.
      this.#memory.stop.raise();
      throw error;
    }
  };
  readonly #deferred = (): void => {
    if (this.#turnIsDue) this.#runTurn();
  };
  readonly #wake = (): void => this.wake();
  /** For parts that `#sleep` asks whether they have work. Most of it is done later in the turn in which it arises. */
  readonly #wakeUnlessInTurn = (): void => {
    if (!this.#isInTurn) this.wake();
  };
  readonly #rung = (): void => {
    this.#memory.counters.add(counter.wakeups, 1);
    this.wake();
  };
  readonly #noticed = (slot: number): void => {
    this.#memory.counters.add(counter.noticesTaken, 1);
    this.#replicas.applier.noticed(slot);
    this.#requests.partitionChanged(slot);
    this.#shares.noticed(slot);
  };

  constructor(ports: ShardPorts, boot: ShardBoot) {
    const { clock, disk, threads, kernels, log } = ports;
    const { config, shared, thread, incarnationId, recoveryPoints } = boot;
    assert(threads.self === thread, 'a shard runs on its own thread');
    const stalls = new Stalls(log, clock);
    const memory = new ThreadMemory(shared, threads);
    this.#ports = ports;
    this.#stalls = stalls;
    this.#creationStalls = new CreationStalls(stalls);
    this.#memory = memory;

    const partitions = new FoundPartitions(new PartitionIndex(boot.partitionIndex), memory.columns);
    const image = new MetadataImage(kernels, partitions);
    const publishedOffset = new PublishedOffset(boot.publishedOffset);
    const { metadataDirectory, partitionsMax } = config.storage;
    const metadataLog = `${metadataDirectory}/${METADATA_TOPIC_DIRECTORY}`;
    this.#metadata = new MetadataFollower(disk, kernels, metadataLog, publishedOffset, thread, image, partitionsMax);

    const channels = Array.from({ length: config.shards + 1 }, (_, peer) =>
      peer === thread ? null : memory.channel(peer),
    );
    const timer = new WorkTimer(memory.quotaBuckets, clock);
    const execute = (call: ReceivedCall): void => this.#execute(call, timer);
    const calls = new ThreadCalls({ self: thread, channels, kernels, execute, wake: this.#wake });
    const ask: ThreadCalls['ask'] = (peer, header, write, answered) => calls.ask(peer, header, write, answered);
    this.#calls = calls;
    this.#published = publishedOffset;

    const { nodeId } = config;
    const producerIds = new ProducerIds(calls, nodeId, () => image.cluster.brokers.get(nodeId)?.epoch ?? -1);
    const isMetadataCurrent = (): boolean => this.#metadata.isCurrent;
    const lease = new LeaseCheck(clock, config.quorum.fetchTimeoutMs);
    const waking = { wake: this.#wake, wakeUnlessInTurn: this.#wakeUnlessInTurn };
    const link = openLinks(ports, config, stalls).toBrokers;
    const metadataEndOffset = (): number => this.#metadata.endOffset;
    const audit = new AuditLog(log, clock, auditCounts(config, memory));
    // Control publishes no metadata before it has caught up with the leader.
    const authorizer = buildAuthorizer(config.authorizer, image.acls, audit, () => metadataEndOffset() > 0);
    const common = {
      ports,
      config,
      link,
      shared,
      memory,
      image,
      isMetadataCurrent,
      isMetadataFresh: () => lease.holds(publishedOffset.leaseEndMs) && isMetadataCurrent(),
      metadataEndOffset,
      audit,
      authorizer,
      stalls,
      producerIds,
      ask,
      timer,
      ...waking,
    };
    this.#replicas = buildReplicas({ ...common, incarnationId, recoveryPoints }, this.#replicasHost(link, boot));
    const meters = meterContext(ports, config, memory);
    this.#addressQuotas = new AddressQuotas(meters, image, config, ports.network);
    const users = (): MetadataImage | null => (image.features.hasFirstRecords ? image : null);
    this.#network = buildNetwork({ ...common, users, addressQuotas: this.#addressQuotas }, this.#networkHost());
    if (boot.earlyListeners) this.#network.gate.configure({ ...config, listeners: boot.earlyListeners });
    const writeMarker = writingToOwnedLogs(this.#replicas, () => this.#coordinators);
    this.#links = buildTransactionLinks(common, writeMarker);
    const shareSettings = new SettingsCache(image, config).ofShareGroup;
    this.#shares = new SharePartitions({ ...common, replicas: this.#replicas, shareSettings });
    this.#coordinators = buildCoordinators(common, this.#replicas, this.#links, this.#shares);
    const node = nodeView(boot, this.#metadata, ports.network, shareSettings);
    const { verifier } = this.#links;
    const serving = buildServing({ ...common, node, channels, calls, verifier }, this.#network, this.#replicas);
    this.#dispatcher = serving.dispatcher;
    this.#requests = serving.requests;
    this.#router = serving.router;
    this.#remoteAppends = serving.remoteAppends;
    this.#appends = this.#replicas.appends;
    this.#callDispatcher = this.#buildCallDispatcher(nodeId);
    this.#stop = this.#buildStop();
    this.wake();
  }

  /** Schedules a turn. */
  wake(): void {
    if (this.#turnIsDue) return;
    this.#turnIsDue = true;
    this.#ports.clock.defer(this.#deferred);
  }

  request(peer: number, kind: number, correlation: number, view: DataView, start: number, length: number): void {
    if (kind === APPEND) return this.#remoteAppends[peer]!.take(correlation, view, start, length, this.#appends);
    if (kind === LATE_OUTCOME) return this.#router.takeLateOutcome(peer, view, start, this.#requests);
    if (kind === MESSAGE_PIECE) return this.#calls.takePiece(peer, view, start, length);
    assert(peer === CONTROL, 'only control tells a shard what to do');
    if (kind === LISTEN) {
      const listener = view.getInt32(start + LISTEN_REQUEST.listener, true);
      const port = view.getInt32(start + LISTEN_REQUEST.port, true);
      this.#listen(listener, port, correlation);
      return;
    }
    assert(kind === STOP, 'control sends LISTEN and STOP');
    this.#stop.begin(view.getInt32(start + STOP_REQUEST.phase, true), correlation, this.#requests.nowMs);
  }

  answer(peer: number, tag: number, kind: number, view: DataView, start: number, _length: number): void {
    assert(kind === APPEND, 'of the messages that a shard sends, only appends have answers of their own');
    this.#router.takeAnswer(peer, tag, view, start, this.#requests);
  }

  creditReturned(peer: number): void {
    this.#router.retry(peer);
    this.#dispatcher.creditReturned();
  }

  #turn(): void {
    this.#turnIsDue = false;
    if (this.#hasEnded) return;
    const memory = this.#memory;
    const { connections, responses } = this.#network;
    const { partitions, replication, fetchers, reading, stalls } = this.#replicas;
    memory.doorbell.disarm();
    const { clock } = this.#ports;
    const nowMs = clock.monotonicMs();
    this.#requests.nowMs = nowMs;
    const wallMs = clock.wallMs();
    this.#requests.wallMs = wallMs;
    this.#appends.wallMs = wallMs;
    memory.counters.add(counter.turns, 1);
    memory.stage.countTurn();
    // A thread has died. Nothing more may be written, answered or acknowledged.
    if (memory.stop.isStopping()) return;

    memory.stage.enter(RINGS);
    // A later message waits for the next turn, because its sender may know newer metadata than is applied here.
    memory.mark();
    if (this.#metadata.isBehind) this.#applyMetadata();
    const drained = memory.drain(RING_BUDGET, this);
    memory.counters.add(counter.ringMessages, drained);
    memory.notices.take(this.#noticed);
    this.#requests.retryChanged();
    this.#requests.useSpace();

    memory.stage.enter(SOCKETS);
    partitions.lookAtDirectories();
    partitions.giveUpNext();
    partitions.openNext();
    this.#links.takeAnswers(nowMs);
    this.#dispatcher.isWithdrawn = this.#published.isWithdrawn;
    this.#dispatcher.run();
    this.#requests.continueSteps();
    this.#dispatcher.sendChanges();
    memory.stage.enter(LOG);
    this.#links.tick(nowMs);
    this.#shares.tick(nowMs);
    this.#coordinators.tick(nowMs);
    fetchers.takeResponses(nowMs);
    this.#appends.commit();
    fetchers.fetch(nowMs);
    memory.stage.enter(RESPONSES);
    // A high watermark that has just advanced may have ended the wait of fetches on this shard.
    memory.notices.take(this.#noticed);
    this.#requests.retryChanged();
    this.#shares.tick(nowMs);
    connections.sendAll(nowMs, responses);
    memory.flush();

    memory.stage.enter(TIMERS);
    this.#requests.expire();
    connections.tick(nowMs);
    partitions.tick(nowMs);
    replication.tick(nowMs);
    stalls.tick(nowMs);
    reading.tick(nowMs);
    if (this.#stop.isUnderWay) this.#stop.continue(nowMs);
    for (const appends of this.#remoteAppends) appends?.sendLate();
    if (this.#calls.sendWaiting()) this.wake();
    memory.flush();
    this.#count();
    this.#dispatcher.endTurn();
    this.#sleep(nowMs);
  }

  #execute(call: ReceivedCall, timer: WorkTimer): void {
    // The shard that has received the request has checked only its own heap.
    if (call.client !== null && !fitsIntoHeap(call.body.remaining, this.#ports.threads)) return call.fail();
    if (!this.#overtaken.admit(call)) return call.fail();
    timer.execute(call, this.#callDispatcher);
  }

  /** Adds what other objects have counted to the counters. */
  #count(): void {
    const { counters, doorbell, table } = this.#memory;
    const { arena } = this.#network;
    counters.add(counter.wakeupsSent, doorbell.notified - this.#counted.notified);
    counters.add(counter.framesMoved, arena.movedFrames - this.#counted.moved);
    counters.add(counter.rowRetries, table.retries - this.#counted.retries);
    counters.set(counter.arenaUsedBytes, arena.usedBytes);
    this.#counted.notified = doorbell.notified;
    this.#counted.moved = arena.movedFrames;
    this.#counted.retries = table.retries;
  }

  /** Sleeps until a socket, another thread or a deadline wakes the shard, unless there is work. */
  #sleep(nowMs: number): void {
    const { connections } = this.#network;
    const { partitions, replication, fetchers, reading, stalls } = this.#replicas;
    const hasWork =
      connections.hasWork || this.#dispatcher.canResumeWaiting || partitions.hasWork || this.#requests.hasWork;
    if (hasWork || this.#coordinators.hasWork || this.#shares.hasWork) return this.wake();
    if (this.#turnIsDue) return;
    this.#memory.stage.enter(ASLEEP);
    if (!this.#memory.doorbell.arm(this.#hasWork, this.#rung)) return this.wake();
    const at = Math.min(
      this.#requests.nextDeadlineMs,
      connections.nextTickMs(),
      partitions.nextTickMs(),
      replication.nextTickMs,
      stalls.nextTickMs,
      reading.nextTickMs,
      fetchers.nextMs,
      this.#coordinators.nextTickMs(),
      this.#links.nextMs(),
      this.#shares.nextMs(),
      this.#stop.nextMs,
    );
    if (at >= this.#timerAtMs) return;
    this.#timer?.cancel();
    this.#timerAtMs = at;
    this.#timer = this.#ports.clock.schedule(Math.max(0, at - nowMs), () => {
      this.#timer = null;
      this.#timerAtMs = Infinity;
      this.wake();
    });
  }

  #buildCallDispatcher(nodeId: number): CallDispatcher {
    const { partitions, executors, replication } = this.#replicas;
    const { moves, issuers } = this.#network;
    const parts = [
      moves,
      issuers,
      partitions.compactions,
      partitions.repairs,
      executors,
      replication,
      this.#coordinators,
      this.#links,
      this.#shares,
    ];
    const ofStalls = stallsExecutor(this.#stalls, nodeId, () => this.#requests.nowMs);
    return new CallDispatcher('shard', [
      ...parts.flatMap((part) => part.executors()),
      ofStalls,
      ...this.#requests.handlers.shares.executors(this.#requests),
      verificationExecutor(this.#appends),
    ]);
  }

  #applyMetadata(): void {
    const { quotas } = this.#requests.image;
    const quotasVersion = quotas.version;
    const wasEmpty = this.#metadata.endOffset === 0;
    const problem = this.#metadata.catchUp(this.#replicas.applier);
    // With only a part of the metadata the shard cannot continue. The node ends and reports the reason.
    if (problem !== null) throw new Error(`cannot apply the metadata log: ${problem}`);
    // The first metadata replaces `earlyListeners`, even if it has no config of this node.
    if (wasEmpty && this.#metadata.endOffset > 0) this.#replicas.applier.brokerConfigured(CLUSTER_DEFAULT);
    this.#replicas.applier.settle();
    this.#coordinators.configured();
    this.#links.metadataChanged();
    this.#shares.metadataChanged();
    this.#addressQuotas.metadataChanged();
    if (quotas.version !== quotasVersion) this.#network.connections.endAllThrottles();
    this.#creationStalls.metadataChanged(this.#requests.image);
  }

  #listen(listener: number, port: number, correlation: number): void {
    this.#network.gate.listen(listener, port, this.#ports.network.sharesPorts, (bound) => {
      const channel = this.#memory.channel(CONTROL);
      const position = channel.answer(correlation, LISTEN_ANSWER.bytes);
      channel.view.setInt32(position + LISTEN_ANSWER.port, bound, true);
      this.wake();
    });
  }

  #replicasHost(link: ReturnType<typeof openLinks>['toBrokers'], boot: ShardBoot): ReplicasHost {
    let early = boot.earlyListeners ?? [];
    return {
      leaderships: {
        began: (replica) => startCoordinator(this.#coordinators, replica, this.#appends),
        ended: ({ identity: { slot } }) => {
          this.#coordinators.resign(slot);
          this.#shares.resign(slot);
        },
      },
      forget: (slot) => this.#requests.forget(slot),
      wakeFetches: (slot) => this.#requests.partitionChanged(slot),
      configured: (effective) => {
        this.#network.gate.configure(effective);
        // A node that has missed a change may have let in somebody who was shut out meanwhile. The others connect again.
        const wasBehind = early.some(({ tls }, at) => !trustAlike(tls, effective.listeners[at]!.tls));
        if (wasBehind) this.#network.connections.closeAll();
        early = [];
        link.tls = effective.links.toBrokers.tls;
      },
      topicsDeleted: (names) => this.#coordinators.topicsDeleted(names),
    };
  }

  #networkHost(): NetworkHost {
    return {
      wakeUnlessInTurn: this.#wakeUnlessInTurn,
      crowded: this.#runTurn,
      retire: (connection) => this.#requests.retire(connection),
      abandon: (connection) => {
        this.#dispatcher.forget(connection);
        this.#requests.abandon(connection);
        this.#requests.handlers.shares.connectionClosed(connection, this.#requests);
      },
      stopWaiting: (connection) => {
        this.#requests.stopWaiting(connection);
        this.#requests.handlers.shares.stopWaiting(connection);
      },
    };
  }

  #buildStop(): ShardStop {
    const { gate, connections, moves } = this.#network;
    const { partitions, fetchers, reading } = this.#replicas;
    return new ShardStop({
      stopAccepting: () => {
        gate.close();
        moves.stop();
      },
      get isMovingConnections() {
        return moves.isUnderWay;
      },
      stopReading: () => {
        this.#requests.handlers.shares.nodeStops();
        connections.stopReading();
      },
      drain: (isLate) => {
        this.#requests.answerParked();
        this.#requests.handlers.shares.stopWaiting();
        this.#coordinators.answerWaiting();
        this.#links.answerWaiting();
        if (isLate) connections.closeAll();
        return connections.size === 0 && !this.#router.isBackedUp;
      },
      get isCreatingLogs() {
        return partitions.isCreatingLogs;
      },
      closeLogs: (closed) => {
        fetchers.close();
        this.#links.close();
        this.#shares.close();
        partitions.closeAll(() => {
          reading.close();
          this.#metadata.close();
          closed();
          this.wake();
        });
      },
      phaseDone: (correlation, isLast) => {
        this.#memory.channel(CONTROL).answer(correlation, STOP_ANSWER.bytes);
        if (isLast) this.#end();
      },
    });
  }

  #end(): void {
    this.#hasEnded = true;
    this.#stalls.close();
    this.#timer?.cancel();
    this.#memory.flush();
    this.#ports.oauth.close();
    this.#ports.threads.exit();
  }
}

/** Messages taken from each thread in one turn. */
const RING_BUDGET = 1024;

const stageOf = (name: StageName): number => stageNames.indexOf(name);
const RINGS = stageOf('rings');
const SOCKETS = stageOf('sockets');
const LOG = stageOf('log');
const RESPONSES = stageOf('answers');
const TIMERS = stageOf('timers');
const ASLEEP = stageOf('asleep');
