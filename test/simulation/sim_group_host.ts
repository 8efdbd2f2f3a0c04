import { ByteReader, ByteWriter } from '../../src/base/bytes.ts';
import { uuidOfWords } from '../../src/base/uuid.ts';
import { clientCall } from '../../src/calls/call_header.ts';
import type { EncodedCall } from '../../src/calls/call_kind.ts';
import type { Executor } from '../../src/calls/executor.ts';
import type { GroupConfig } from '../../src/config/node_config.ts';
import { Coordinators } from '../../src/coordinator/coordinators.ts';
import { groupKind } from '../../src/coordinator/group/group_kind.ts';
import type { NamedTopic } from '../../src/coordinator/group/topic_names.ts';
import type { Survey } from '../../src/coordinator/survey.ts';
import { OFFSETS_TOPIC } from '../../src/metadata/topic_image.ts';
import { patterns } from '../../src/platform/patterns.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import type { Decoded, Encodable, Fields, Message } from '../../src/protocol/schema_language.ts';
import { ANONYMOUS } from '../../src/security/session.ts';
import { FakeCluster, NO_SHARE_STATES } from '../coordinator/fake_cluster.ts';
import type { SimEvent } from './ports/event_queue.ts';
import { SimClock, WallTime } from './ports/sim_clock.ts';
import { SimEntropy } from './ports/sim_entropy.ts';
import type { SimGroupLog } from './sim_group_log.ts';
import { simKernels } from './ports/sim_kernels.ts';
import { SimLog } from './ports/sim_log.ts';
import { SimThread, steadyTempo, type ThreadTempo } from './ports/sim_thread.ts';
import type { World } from './ports/world.ts';
import type { SeededRandom } from './random.ts';

/** The topic that exists from the beginning. */
export const SIM_TOPIC = { name: 'orders', partitionCount: 6 };
const SLOT = 3;

/** An API, and the version in which it is called. */
export interface SimGroupApi<Q extends Fields, R extends Fields> {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly request: Message<Q>;
  readonly response: Message<R>;
}

/**
 * The node that coordinates the groups. It runs the product's coordinators over a simulated log, and can lose the
 * partition or crash at any time. Then another one takes over.
 */
export class SimGroupHost {
  readonly log: SimGroupLog;
  /** Number of requests that the coordinator has received and not answered. */
  unanswered = 0;
  /** The clock of all nodes. */
  readonly wall: WallTime;
  readonly topics = new Map<string, NamedTopic>();
  readonly cluster = new FakeCluster(this.topics);
  #createdTopics = 0;
  readonly #world: World;
  readonly #config: GroupConfig;
  readonly #tempo: ThreadTempo;
  readonly #productLog: SimLog;
  #coordinators: Coordinators | null = null;
  #groups: ReturnType<typeof groupKind> | null = null;
  #executors: readonly Executor[] = [];
  #timer: SimEvent | null = null;
  #thread: SimThread | null = null;
  #rowEpoch = 0;
  #turnIsDue = false;
  #isLeader = false;
  /** Changes whenever the node begins to lead. */
  #leadership: object = {};

  constructor(world: World, log: SimGroupLog, config: GroupConfig, tempo = steadyTempo) {
    this.#tempo = tempo;
    this.#world = world;
    this.log = log;
    this.#config = config;
    this.#productLog = new SimLog(world, 'coordinator');
    this.wall = new WallTime(world);
    this.setTopic(SIM_TOPIC);
    this.start();
  }

  /** Present id of `SIM_TOPIC`. */
  get topicId(): string {
    return this.topics.get(SIM_TOPIC.name)!.id;
  }

  /** The part of their memory budget that the groups use. */
  get memoryRatio(): number | undefined {
    const survey = { totals: {} } as Survey;
    this.#groups!.survey([], survey).next();
    return survey.totals.groupMemoryRatio;
  }

  /** Differs after each load. */
  get leadership(): object {
    return this.#leadership;
  }

  topicWithId(topicId: string): NamedTopic | undefined {
    return this.topics.values().find(({ id }) => id === topicId);
  }

  /** Starts a node, which begins to lead the partition. */
  start(): void {
    const thread = new SimThread(this.#world, 'shard', 0, this.#tempo);
    thread.hold();
    const rowEpoch = ++this.#rowEpoch;
    this.#thread = thread;
    this.#turnIsDue = false;
    const ports = { clock: new SimClock(thread, this.wall), kernels: simKernels, log: this.#productLog };
    const groups = groupKind({
      ...ports,
      entropy: new SimEntropy(this.#world.random.fork()),
      topics: { byName: (name) => this.topics.get(name), byId: (id) => this.topicWithId(id) },
      cluster: this.cluster,
      creator: this.cluster,
      shareStates: NO_SHARE_STATES,
      patterns,
      verifier: { verify: noTransactions },
      config: this.#config,
    });
    const coordinators = new Coordinators({
      ...ports,
      kinds: [groups],
      stalls: { report() {}, clear() {} },
      isMetadataCurrent: () => true,
      loading: this.log.loading,
      wake: () => this.#wake(rowEpoch),
    });
    this.#groups = groups;
    this.#coordinators = coordinators;
    this.#executors = coordinators.executors();
    this.#lead();
  }

  /** Creates a topic, or changes its number of partitions. */
  setTopic({ name, partitionCount }: Omit<NamedTopic, 'id'>): void {
    const id = this.topics.get(name)?.id ?? uuidOfWords(0, 0, 0, ++this.#createdTopics);
    this.topics.set(name, { name, id, partitionCount });
    this.cluster.changed();
  }

  deleteTopic(name: string): void {
    this.topics.delete(name);
    this.cluster.changed();
    this.#coordinators?.topicsDeleted(new Set([name]));
    this.#wake(this.#rowEpoch);
  }

  /**
   * Takes the partition from the node, which keeps running. It must answer all waiting clients and write nothing more.
   * After `awayMs` it leads the partition again.
   */
  resign(awayMs: number): void {
    if (!this.#isLeader) return;
    const rowEpoch = this.#rowEpoch;
    this.#isLeader = false;
    this.#coordinators!.resign(SLOT);
    this.log.changeLeader();
    this.#world.schedule(awayMs, () => {
      if (rowEpoch === this.#rowEpoch) this.#lead();
    });
    if (this.unanswered !== 0) {
      this.#world.violate('I21 requests stay without a response', `${this.unanswered} after the coordinator resigned`);
      this.unanswered = 0;
    }
  }

  #lead(): void {
    const leadership = {};
    this.#leadership = leadership;
    this.#isLeader = true;
    this.#coordinators!.lead({
      topic: OFFSETS_TOPIC,
      slot: SLOT,
      rowEpoch: this.#rowEpoch,
      partition: 0,
      hasRetention: () => false,
      leader: {
        batchBytesMax: this.log.batchBytesMax,
        leaderEpoch: 0,
        startOffset: 0,
        highWatermark: 0,
        deleteBefore: () => {
          throw new Error('groups do not prune their log');
        },
        appendMarker: noTransactions,
        beginVerification: noTransactions,
        checkTransactional: noTransactions,
        append: (batch, sink, ref) => {
          if (this.#isLeader && leadership === this.#leadership) return this.log.append(batch, sink, ref);
          this.#world.violate('I5 a coordinator writes after it has resigned', `${batch.position} bytes`);
        },
      },
    });
    this.#wake(this.#rowEpoch);
  }

  /** Ends the node at once. It sends no more responses. */
  crash(): void {
    this.#coordinators = null;
    this.#isLeader = false;
    this.#rowEpoch++;
    this.#thread!.end();
    this.unanswered = 0;
    this.log.changeLeader();
  }

  /** Executes a request, unless no node leads the partition. `answered` is called at the moment of the response. */
  execute<Q extends Fields, R extends Fields>(
    api: SimGroupApi<Q, R>,
    client: string,
    body: Encodable<Message<Q>>,
    answered: (response: Decoded<Message<R>>) => void,
  ): void {
    if (this.#coordinators === null) return;
    const { apiKey, apiVersion } = api;
    const rowEpoch = this.#rowEpoch;
    const writer = newWriter();
    codecOf(api.request).encode(writer, apiVersion, body);
    let isAnswered = false;
    this.unanswered++;
    const executor = this.#executors.find(({ kind }) => (kind as EncodedCall).request.apiKey === apiKey)!;
    const identity = { principal: ANONYMOUS, isByToken: false, clientId: client, address: client, listener: 0 };
    executor.execute({
      ...clientCall(executor.kind, identity, { apiVersion, slot: SLOT, rowEpoch }),
      body: newReader().resetTo(writer.written()),
      fail: () => this.#world.violate('I15 a good request was refused', `API ${apiKey} version ${apiVersion}`),
      answer: (write) => {
        // A crashed node may still run the end of a callback.
        if (rowEpoch !== this.#rowEpoch) return;
        if (isAnswered) return this.#world.violate('I21 a request was answered twice', `API ${apiKey}`);
        isAnswered = true;
        this.unanswered--;
        const answer = newWriter();
        write(answer);
        answered(codecOf(api.response).decode(newReader().resetTo(answer.written()), apiVersion)!);
      },
    });
    this.#wake(rowEpoch);
  }

  /** Schedules a turn, as a shard does. */
  #wake(rowEpoch: number): void {
    if (this.#turnIsDue || rowEpoch !== this.#rowEpoch) return;
    this.#turnIsDue = true;
    this.#thread!.defer(() => {
      this.#turnIsDue = false;
      const coordinators = this.#coordinators;
      if (coordinators === null || rowEpoch !== this.#rowEpoch) return;
      coordinators.tick(this.#world.nowMs);
      const nextMs = coordinators.nextTickMs();
      if (this.#timer !== null) this.#world.cancel(this.#timer);
      if (nextMs === Infinity) return;
      this.#timer = this.#thread!.post(Math.max(0, nextMs - this.#world.nowMs), () => this.#wake(rowEpoch));
    });
  }
}

export function drawGroupConfig(random: SeededRandom): GroupConfig {
  return {
    offsetsTopicPartitions: 1,
    offsetsTopicReplicationFactor: null,
    offsetsTopicSegmentBytes: 1024,
    initialDelayMs: random.pick([0, 100, 3000]),
    membersMax: random.pick([3, 1000, 1000]),
    sessionTimeoutMsMin: 1,
    sessionTimeoutMsMax: 1_800_000,
    metadataCharactersMax: 100,
    retentionMs: 86_400_000,
    checkIntervalMs: random.pick([500, 600_000]),
    bytesMax: 1 << 29,
    loadedBytesMax: 1 << 30,
    commitTimeoutMs: random.pick([50, 5000]),
  };
}

function noTransactions(): never {
  throw new Error('this simulation has no transactions');
}

export function newWriter(): ByteWriter {
  return new ByteWriter((text) => simKernels.encodeText(text));
}

export function newReader(): ByteReader {
  return new ByteReader((bytes, start, end) => simKernels.decodeText(bytes, start, end));
}
