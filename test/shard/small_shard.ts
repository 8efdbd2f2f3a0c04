import assert from 'node:assert/strict';
import { ClientQuotas } from '../../src/api/quotas/client_quotas.ts';
import { ClientTelemetry } from '../../src/api/telemetry/client_telemetry.ts';
import { patterns } from '../../src/platform/patterns.ts';
import { NO_MAILBOX, type Mailbox } from '../../src/port/mailbox.ts';
import { RequestTracer } from '../../src/shard/tracing/request_tracer.ts';
import { meterContext } from '../../src/security/quotas/quota_meter.ts';
import { dispatchTo } from '../calls/partial_dispatch.ts';
import { FetchSessions } from '../../src/api/fetch/fetch_sessions.ts';
import type { NodeView } from '../../src/api/host.ts';
import { MeteredCodecs } from '../../src/api/metered_codecs.ts';
import { ReplicationQuota } from '../../src/api/fetch/replication_quota.ts';
import type { ReceivedCall } from '../../src/calls/call_header.ts';
import { WorkTimer } from '../../src/calls/work_timer.ts';
import { ThreadCalls } from '../../src/calls/thread_calls.ts';
import { APPEND, LATE_OUTCOME, MESSAGE_PIECE } from '../../src/calls/thread_messages.ts';
import { ByteReader, ByteWriter } from '../../src/base/bytes.ts';
import { uuidOfWords } from '../../src/base/uuid.ts';
import type { AbortedTransactions } from '../../src/log/aborted_transactions.ts';
import { LeaderEpochs } from '../../src/log/leader_epochs.ts';
import type { LogReader } from '../../src/log/log_reader.ts';
import { MetadataImage } from '../../src/metadata/metadata_image.ts';
import { privatePartitions } from '../../src/metadata/partition_store.ts';
import { MEMORY_RELEASED, type AppendSink } from '../../src/partition/append_queue.ts';
import type { Clock } from '../../src/port/clock.ts';
import type { ApiKey } from '../../src/protocol/api_keys.ts';
import type { LogFields } from '../../src/port/log.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { writeRequestHeader } from '../../src/protocol/headers.ts';
import { ATTRIBUTES_AT, CURRENT_MAGIC, LENGTH_AT, LOG_OVERHEAD, MAGIC_AT } from '../../src/protocol/record_batch.ts';
import { produceRequest, produceResponse } from '../../src/protocol/schema/00_produce.ts';
import type { Encodable, Fields, Message } from '../../src/protocol/schema_language.ts';
import { AuditLog } from '../../src/security/audit_log.ts';
import { ALLOW_ALL, type Authorizer } from '../../src/security/authorizer/authorizer.ts';
import type { SaslListener } from '../../src/security/sasl/sasl_listener.ts';
import { Responses } from '../../src/shard/network/responses.ts';
import { AppendRouter, RemoteAppends } from '../../src/shard/append_routing.ts';
import { Connections } from '../../src/shard/network/connections.ts';
import { Dispatcher } from '../../src/shard/dispatch.ts';
import { LeaderAppends } from '../../src/shard/replicas/leader_appends.ts';
import type { OwnedPartitions } from '../../src/shard/replicas/owned_partitions.ts';
import { ParkedFetches } from '../../src/shard/parked_fetches.ts';
import { PartitionExecutors } from '../../src/shard/replicas/partition_executors.ts';
import { RequestPool } from '../../src/shard/request_pool.ts';
import { Requests } from '../../src/shard/requests.ts';
import { SendBuffers } from '../../src/shard/network/send_buffers.ts';
import { RequestTiming } from '../../src/shard/request_timing.ts';
import { Arena, pageBytes } from '../../src/shared-memory/arena.ts';
import type { ChannelHandler } from '../../src/shared-memory/channel.ts';
import { ConnectionClaim } from '../../src/shared-memory/connection_limits.ts';
import { allocateSharedMemory, sharedGeometry, type SharedMemory } from '../../src/shared-memory/layout.ts';
import { replicaState, waitingFor } from '../../src/shared-memory/partition_table.ts';
import { ThreadMemory } from '../../src/shared-memory/thread_memory.ts';
import { TopicTraffic, topicTrafficBytes } from '../../src/shared-memory/topic_traffic.ts';
import { SHARE_SETTINGS } from '../coordinator/fake_cluster.ts';
import { resolveNode } from '../config/sources.ts';
import { plainLeader } from '../partition/leader_machine.ts';
import { realCodecs } from '../platform/real_codecs.ts';
import { SimulatedThreads } from '../shared-memory/simulated_threads.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { FakeSocket } from './fake_socket.ts';

export const TOPIC = 'orders';
/** Listeners through which clients connect. */
export const LISTENERS = ['PLAINTEXT', 'INSIDE'];
/** Listener through which controllers connect. */
export const CONTROLLER_LISTENER = LISTENERS.length;
/** This shard owns partition 0, and another one owns partition 1. */
export const HERE = 0;
export const THERE = 1;
const KIB = 1024;
const ARENA_BYTES = 2 * KIB * KIB;

/** An append that its owner has not answered: its records in the arena, and a copy of them as they were sent. */
export interface WaitingAppend {
  readonly records: Uint8Array;
  readonly sent: Uint8Array;
  readonly acks: number;
  readonly answer: (errorCode: number, baseOffset: number) => void;
  /** Lets the sender reuse the memory of the records before the response. */
  readonly release: () => void;
}

/**
 * A shard without logs. Connections, requests and answers are real, and so are the rings to control and to another
 * shard. Owners of partitions keep appends until the test answers them.
 */
export class SmallShard implements ChannelHandler {
  nowMs = 1_000;
  readonly shared: SharedMemory;
  readonly memory: ThreadMemory;
  readonly arena: Arena;
  readonly buffers: SendBuffers;
  readonly connections: Connections;
  readonly requests: Requests;
  readonly pool: RequestPool;
  readonly router: AppendRouter;
  readonly threadCalls: ThreadCalls;
  readonly parked: ParkedFetches;
  readonly image = new MetadataImage(simKernels, privatePartitions(8).store);
  readonly appendsHere: WaitingAppend[] = [];
  readonly appendsThere: WaitingAppend[] = [];
  /** Calls that control has received and not answered. */
  readonly calls: ReceivedCall[] = [];
  readonly rejections: string[] = [];
  /** The log lines about what clients asked for and is not served. */
  readonly unserved: { readonly message: string; readonly fields: LogFields }[] = [];
  readonly #unservedKinds = new Set<number>();
  /** The part of partition 0's log that requests use. */
  readonly ownLog = { leaderEpochs: new LeaderEpochs(), logEndOffset: 0 };
  closed = 0;
  /** Number of times that a turn was requested. */
  hasRoom = false;
  wakes = 0;
  /** Number of times that a turn was requested between two sockets. */
  crowds = 0;
  readonly #responses: Responses;
  #seed = 0;
  readonly heap = { usedBytes: 0, limitBytes: 2e9 };
  readonly #dispatcher: Dispatcher;
  readonly #other: ThreadMemory;
  readonly #control: ThreadMemory;
  readonly #controlCalls: ThreadCalls;

  /** The memory for decoded requests of more than 1 KiB. */
  get heapOfLarge(): { freeBytes: number } {
    return this.requests.memory.shareOf(-1, Infinity);
  }

  constructor(
    overrides: {
      readonly authorizer?: Authorizer;
      readonly reader?: LogReader;
      readonly ringBytes?: number;
      readonly saslListeners?: readonly SaslListener[];
      readonly responseBytes?: number;
      readonly hasReplicaSelector?: boolean;
      readonly mailbox?: Mailbox;
      /** Settings of client metrics and traces, as in a start file. */
      readonly telemetry?: string;
      /** Node id of the active controller. This node has the id 1. */
      readonly activeController?: number;
      readonly controllerTakeovers?: () => number;
      /** Executes calls to this shard that concern no partition here. */
      readonly execute?: (call: ReceivedCall) => void;
      /** Executes calls to control, which otherwise wait in `calls`. */
      readonly executeOnControl?: (call: ReceivedCall) => void;
    } = {},
  ) {
    this.buffers = new SendBuffers(overrides.responseBytes ?? 64 * KIB * KIB);
    const threads = new SimulatedThreads();
    const shared = allocateSharedMemory(
      sharedGeometry(2, {
        partitionsMax: 128,
        ringBytes: overrides.ringBytes ?? 64 * KIB,
        arenaBytes: Math.ceil((2 * ARENA_BYTES) / pageBytes) * pageBytes,
        arenaBudgetBytes: ARENA_BYTES,
        segmentHeapBytes: 64 * KIB,
        addressEntries: 64,
        listenersMax: LISTENERS.length + 1,
        tokenBuckets: 4,
        quotaSets: 16,
      }),
    );
    this.shared = shared;
    const memory = new ThreadMemory(shared, threads.port(1));
    this.#control = new ThreadMemory(shared, threads.port(0));
    this.#other = new ThreadMemory(shared, threads.port(2));
    this.memory = memory;
    this.arena = new Arena(shared.arenas[0]!, ARENA_BYTES, { poison: true });
    const clock: Clock = {
      monotonicMs: () => this.nowMs,
      wallMs: () => 1_700_000_000_000 + this.nowMs,
      schedule: () => assert.fail('no timer is set here'),
      defer: () => assert.fail('nothing is deferred here'),
    };
    const encodeText = (text: string): Uint8Array => simKernels.encodeText(text);
    const log = {
      info: () => {},
      error: () => {},
      warn: (message: string, fields: LogFields = {}) =>
        'remedy' in fields ? this.unserved.push({ message, fields }) : this.rejections.push(String(fields['why'])),
    };
    this.connections = new Connections(resolveNode('').network, this.arena, memory.counters, this.buffers, clock, log, {
      wake: () => this.wakes++,
      wakeUnlessInTurn: () => this.wakes++,
      crowded: () => this.crowds++,
      stopWaiting: (connection) => {
        this.requests.stopWaiting(connection);
        this.wakes++;
      },
      abandoned: (connection) => {
        this.closed++;
        this.#dispatcher.forget(connection);
        this.requests.abandon(connection);
      },
      listenerName: () => 'PLAINTEXT',
      hasRoom: () => this.hasRoom,
      certificates: { logIn: () => true, failed: () => {} },
      saslListeners: overrides.saslListeners ?? [],
    });
    this.#responses = new Responses(this.buffers, memory.stop, {
      sentFileBytesMin: Infinity,
      nowMs: () => this.nowMs,
      finish: (connection) => this.connections.finish(connection),
      retire: (connection) => this.requests.retire(connection),
      sent: () => {},
      settled: (connection) => {
        if (connection.frames.size > 0) this.connections.run(connection);
        this.connections.settled(connection);
      },
    });
    this.router = new AppendRouter([memory.channel(0), null, memory.channel(2)], (index) => this.pool.at(index).payer);
    const timer = new WorkTimer(memory.quotaBuckets, clock);
    const executors = new PartitionExecutors(this.#partitions());
    this.threadCalls = new ThreadCalls({
      self: 1,
      channels: [memory.channel(0), null, memory.channel(2)],
      kernels: simKernels,
      execute: dispatchTo(executors.executors(), overrides.execute),
      wake: () => {},
    });
    this.#controlCalls = new ThreadCalls({
      self: 0,
      channels: [null, this.#control.channel(1), this.#control.channel(2)],
      kernels: simKernels,
      execute: overrides.executeOnControl ?? ((call) => this.calls.push(call)),
      wake: () => {},
    });
    this.pool = new RequestPool(encodeText);
    this.parked = new ParkedFetches(memory.table, 1);
    this.#makePartitions();
    const traffic = new TopicTraffic(new SharedArrayBuffer(topicTrafficBytes(16)), () => true);
    const { telemetry } = resolveNode(overrides.telemetry ?? '');
    const entropy = { fill: (bytes: Uint8Array) => void bytes.fill(++this.#seed), uint32: () => 2 ** 31 };
    const ports = { entropy, kernels: simKernels, log, mailbox: overrides.mailbox ?? NO_MAILBOX, patterns };
    this.requests = new Requests({
      stage: memory.stage,
      counters: memory.counters,
      traffic,
      trafficBlocks: [],
      timing: new RequestTiming(memory.requestTimes, 1, clock),
      audit: new AuditLog({ info() {}, warn() {}, error() {} }, clock),
      authorizer: overrides.authorizer ?? ALLOW_ALL,
      tokenHmacOf: null,
      shards: 2,
      thread: 1,
      clock,
      kernels: simKernels,
      log,
      stalls: { report: () => {}, reportRefusal: () => {}, show: () => {}, clear: () => {} },
      node: {
        ...nodeView,
        activeController: () => overrides.activeController ?? 1,
        controllerTakeovers: overrides.controllerTakeovers ?? (() => 1),
        hasReplicaSelector: overrides.hasReplicaSelector ?? false,
        isFirstUnserved: (kind) => this.#unservedKinds.size < this.#unservedKinds.add(kind).size,
      },
      image: this.image,
      table: memory.table,
      columns: memory.columns,
      followers: memory.followers,
      followerContacts: memory.followerContacts,
      leaderQuota: new ReplicationQuota(memory.replicationRates, 'leader', nodeView.nodeId),
      quotas: new ClientQuotas(
        meterContext({ entropy: { fill: () => {}, uint32: () => 7 }, log }, resolveNode(''), memory),
        this.image.quotas,
        timer,
      ),
      telemetry: new ClientTelemetry(telemetry, ports, this.image.configs, memory.counters),
      tracer: RequestTracer.of(telemetry.otlp, ports, memory.counters),
      timer,
      reader: overrides.reader ?? (null as unknown as LogReader),
      abortedTransactions: null as unknown as AbortedTransactions,
      codecs: new MeteredCodecs(realCodecs(), clock),
      rulesOf: () => plainLeader,
      isMetadataFresh: () => true,
      verifier: { verify: () => assert.fail('no transaction is verified here') },
      producerIds: { next: () => assert.fail('no producer starts here') },
      markerCounts: memory.markerCounts,
      transactionConfig: resolveNode('').transactions,
      wakeUnlessInTurn: () => {},
      fetchSessions: new FetchSessions(
        { slots: 8, idMin: 1, idMax: 1000 },
        { fill: () => {}, uint32: () => this.#seed++ },
      ),
      arena: this.arena,
      diskThrottles: memory.diskThrottles,
      connections: this.connections,
      responses: this.#responses,
      pool: this.pool,
      appends: new LeaderAppends(this.#partitions(), memory.markerCounts, timer, traffic),
      parked: this.parked,
      router: this.router,
      calls: this.threadCalls,
      logDirectories: [],
    });
    this.#dispatcher = new Dispatcher(
      this.arena,
      this.buffers,
      this.#responses,
      this.connections,
      this.pool,
      this.requests,
      this.router,
      memory.counters,
      memory.requestCounts,
      memory.stage,
      { heap: () => this.heap },
      () => memory.flush(),
    );
  }

  connect(listener = 0): FakeSocket {
    const socket = new FakeSocket();
    this.connections.add(listener, socket, new ConnectionClaim());
    return socket;
  }

  /** Runs one turn, in the same order as a shard. */
  turn(): void {
    this.requests.nowMs = this.nowMs;
    this.memory.drain(1000, this);
    this.requests.retryChanged();
    this.requests.useSpace();
    this.#dispatcher.run();
    this.requests.continueSteps();
    this.connections.sendAll(this.nowMs, this.#responses);
    this.memory.flush();
    this.requests.expire();
    this.connections.tick(this.nowMs);
    this.threadCalls.sendWaiting();
    this.memory.flush();
  }

  /** Runs turns of all threads until no message is under way. */
  settle(): void {
    for (let round = 0; round < 20; round++) {
      this.turn();
      this.#other.drain(1000, this.#owner);
      this.#other.flush();
      this.#control.drain(1000, this.#controller);
      this.#controlCalls.sendWaiting();
      this.#control.flush();
    }
  }

  /** Checks that every request is in the pool and that all memory of frames and answers is released. */
  assertIdle(): void {
    assert.equal(this.pool.inUse, 0, 'requests in use');
    assert.ok(this.arena.usedBytes <= pageBytes, `${this.arena.usedBytes} bytes of the arena are in use`);
    assert.equal(this.buffers.takenBytes, 0, 'send buffers in use');
  }

  /** Changes a row, and tells the fetches that wait for it. */
  moveWatermark(slot: number, highWatermark: number): void {
    const row = this.memory.table.row(slot);
    row.logEndOffset = highWatermark;
    row.highWatermark = highWatermark;
    row.lastStableOffset = highWatermark;
    row.publish();
    this.memory.table.takeWaiting(slot, waitingFor.any, () => this.requests.partitionChanged(slot));
  }

  request(peer: number, kind: number, _correlation: number, view: DataView, start: number, length: number): void {
    if (kind === LATE_OUTCOME) return this.router.takeLateOutcome(peer, view, start, this.requests);
    assert.equal(kind, MESSAGE_PIECE);
    this.threadCalls.takePiece(peer, view, start, length);
  }

  answer(peer: number, tag: number, kind: number, view: DataView, start: number): void {
    assert.equal(kind, APPEND);
    this.router.takeAnswer(peer, tag, view, start, this.requests);
  }

  creditReturned(peer: number): void {
    this.router.retry(peer);
    this.#dispatcher.creditReturned();
  }

  #makePartitions(): void {
    this.image.addTopic(TOPIC, uuidOfWords(1, 2, 3, 4));
    const topic = this.image.topicByName(TOPIC)!;
    for (const [partition, owner] of [1, 2].entries()) {
      const row = this.memory.table.row(partition);
      row.state = replicaState.leader;
      row.owner = owner;
      row.rowEpoch = 70 + partition;
      row.leaderEpoch = 3;
      row.logStartOffset = 0;
      row.publish();
      topic.addPartition(partition, partition);
    }
  }

  /** The part of `OwnedPartitions` that requests use. */
  #partitions(): OwnedPartitions {
    const leader = {
      log: this.ownLog,
      append: (
        memory: { readonly bytes: Uint8Array },
        start: number,
        end: number,
        acks: number,
        _origin: number,
        _wallMs: number,
        sink: AppendSink,
        ref: number,
        at: number,
      ): number => {
        const records = memory.bytes.subarray(start, end);
        this.appendsHere.push(waitingAppend(records, acks, sink, ref, at));
        return 1;
      },
    };
    const owned = {
      bySlot: (slot: number) =>
        slot === 0 ? { rowEpoch: 70, identity: { topicId: 'AAAAAAAAAAAAAAAAAAAAAg' }, leader } : undefined,
      roles: { touched() {} },
    };
    return owned as unknown as OwnedPartitions;
  }

  readonly #owner: ChannelHandler = {
    request: (_peer, kind, correlation, view, start, length) => {
      assert.equal(kind, APPEND);
      const arena = { bytes: this.#other.arenaBytes[0]!, view: this.#other.arenaViews[0]! };
      new RemoteAppends(this.#other.channel(1), arena).take(correlation, view, start, length, {
        appendHere: (slot, rowEpoch, { bytes }, from, end, acks, _origin, sink, ref, at) => {
          assert.deepEqual([slot, rowEpoch], [1, 71]);
          const records = bytes.subarray(from, end);
          this.appendsThere.push(waitingAppend(records, acks, sink, ref, at));
        },
      });
    },
    answer: () => assert.fail('the other shard asks nothing'),
    creditReturned: () => {},
  };

  readonly #controller: ChannelHandler = {
    request: (peer, kind, _correlation, view, start, length) => {
      assert.equal(kind, MESSAGE_PIECE);
      this.#controlCalls.takePiece(peer, view, start, length);
    },
    answer: () => assert.fail('control asks nothing'),
    creditReturned: () => {},
  };
}

const nodeView: Omit<NodeView, 'hasReplicaSelector' | 'isFirstUnserved'> = {
  groupProtocols: ['classic', 'consumer', 'streams'],
  shareSessionsMax: 2000,
  shareSettings: () => SHARE_SETTINGS,
  clusterId: 'cluster',
  nodeId: 1,
  incarnationId: 'process',
  listenerName: (listener) => LISTENERS[listener]!,
  endpoint: (listener) => ({ host: 'localhost', port: 9092 + listener }),
  topicDefaults: { autoCreate: true, onFirstUse: { numPartitions: -1, replicationFactor: -1 } },
  coordinatorTopics: {
    __consumer_offsets: { partitions: 2, replicationFactor: null, segmentBytes: 1024 },
    __share_group_state: { partitions: 50, replicationFactor: null, segmentBytes: 1 << 20 },
    __transaction_state: { partitions: 2, replicationFactor: null, segmentBytes: 1024, minInsyncReplicas: null },
  },
  written: [],
  fetchBytesMax: 50 * KIB * KIB,
  describedPartitionsMax: 2000,
  kraftVersion: () => 1,
  metadataEndOffset: () => 0,
  activeController: () => 1,
  controllerTakeovers: () => 1,
  tlsProblem: () => null,
  interBrokerPrincipal: null,
  isInterBrokerListener: (listener) => listener === 0,
  isControllerListener: (listener) => listener === CONTROLLER_LISTENER,
};

function waitingAppend(records: Uint8Array, acks: number, sink: AppendSink, ref: number, at: number): WaitingAppend {
  let errorsAt = -1;
  let reference = ref;
  return {
    records,
    sent: records.slice(),
    acks,
    answer: (errorCode, baseOffset) =>
      sink.appended(reference, at, errorCode, baseOffset, -1, errorCode === 0 ? 0 : -1, errorsAt),
    release: () => {
      reference = sink.released!(ref, at);
      errorsAt = MEMORY_RELEASED;
    },
  };
}

/** Answers the oldest append, after checking that its records are unchanged. */
export function answerNext(waiting: WaitingAppend[], errorCode: number, baseOffset: number): void {
  const append = waiting.shift()!;
  assert.deepEqual(append.records, append.sent, 'records stay until they are answered');
  append.answer(errorCode, baseOffset);
}

/** Encodes a frame, including its size. */
export function frameOf<F extends Fields>(
  message: Message<F>,
  apiVersion: number,
  correlationId: number,
  body: Encodable<Message<F>>,
  clientId = 'test',
): Uint8Array {
  const writer = new ByteWriter((text) => simKernels.encodeText(text));
  writer.int32(0);
  writeRequestHeader(writer, message.apiKey! as ApiKey, apiVersion, correlationId, clientId);
  codecOf(message).encode(writer, apiVersion, body);
  writer.view.setInt32(0, writer.position - 4);
  return writer.copyWritten();
}

/** Encodes a Produce request that sends records to each of the partitions. */
export function produceFrame(
  correlationId: number,
  partitions: readonly number[],
  acks: number,
  more: { readonly timeoutMs?: number; readonly bytes?: number; readonly topic?: string } = {},
): Uint8Array {
  return frameOf(produceRequest, 9, correlationId, {
    transactionalId: null,
    acks,
    timeoutMs: more.timeoutMs ?? 30_000,
    topicData: [
      {
        name: more.topic ?? TOPIC,
        partitionData: partitions.map((index) => ({
          index,
          records: headedRecords(more.bytes ?? 100, 1 + ((correlationId + index) % 200)),
        })),
      },
    ],
  });
}

/** Returns bytes with the fields of a batch header that the receiving shard reads: length, magic, attributes. */
function headedRecords(bytes: number, filler: number): Uint8Array {
  const records = new Uint8Array(bytes).fill(filler);
  const view = new DataView(records.buffer);
  view.setInt32(LENGTH_AT, bytes - LOG_OVERHEAD);
  view.setInt8(MAGIC_AT, CURRENT_MAGIC);
  view.setInt16(ATTRIBUTES_AT, 0);
  return records;
}

export interface ProduceOutcome {
  readonly correlationId: number;
  /** Partition, error and base offset, in the order of the request. */
  readonly partitions: readonly (readonly [number, number, number])[];
}

/** Splits a stream of responses and decodes their headers. The stream must end with a complete response. */
export function splitResponses(bytes: Uint8Array): { correlationId: number; body: Uint8Array }[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const responses: { correlationId: number; body: Uint8Array }[] = [];
  let at = 0;
  while (at < bytes.length) {
    const end = at + 4 + view.getInt32(at);
    assert.ok(end <= bytes.length, 'a response is whole');
    responses.push({ correlationId: view.getInt32(at + 4), body: bytes.slice(at + 8, end) });
    at = end;
  }
  return responses;
}

export function produceOutcomes(bytes: Uint8Array): ProduceOutcome[] {
  return splitResponses(bytes).map(({ correlationId, body }) => {
    const reader = new ByteReader((from, start, end) => simKernels.decodeText(from, start, end));
    // Skips the tag section of the header.
    const response = codecOf(produceResponse).decode(reader.resetTo(body.subarray(1)), 9);
    assert.ok(response !== null);
    const partitions = response.responses.flatMap(({ partitionResponses }) =>
      partitionResponses.map(({ index, errorCode, baseOffset }) => [index, errorCode, baseOffset] as const),
    );
    return { correlationId, partitions };
  });
}
