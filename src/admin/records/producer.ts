import { ErrorCode } from '../../protocol/errors.ts';
import { sequenceAfter } from '../../protocol/record_batch.ts';
import { produceRequest, produceResponse, type ProduceResponse } from '../../protocol/schema/00_produce.ts';
import { initProducerIdRequest, initProducerIdResponse } from '../../protocol/schema/22_init_producer_id.ts';
import { accepted, AdminError, orFailure, rejectionOf } from '../admin_error.ts';
import { agreedTopics } from '../agreed_topics.ts';
import type { ClusterClient } from '../cluster_client.ts';
import { checkedName, checkSameTopic, existingTopics, type TopicMetadata } from '../partitions.ts';
import { OutgoingBatch, type OutgoingRecord, type ProducerIdentity } from './outgoing_batch.ts';
import { partitionOfKey } from './partitioner.ts';
import { CODEC_NAMES, type CodecName } from './record_bytes.ts';

export interface ProducerOptions {
  readonly compression?: CodecName;
  /** How long a batch is sent again while the cluster is unavailable. The request timeout by default. */
  readonly patienceMs?: number;
  /** Whether the brokers may create the topic, if they are set up to do so. */
  readonly mayCreateTopic?: boolean;
  /** Decides when batches are encoded and compressed, which blocks the thread. At once by default. */
  readonly inTurn?: <Result>(work: () => Result) => Promise<Result>;
  /** Is told the first time that records wait for a quota. */
  readonly warn?: (sentence: string) => void;
}

/** What a partition has acknowledged. Records of other producers may lie between the offsets. */
export interface Delivery {
  readonly partition: number;
  records: number;
  firstOffset: number;
  lastOffset: number;
}

/** The batches that wait for one partition. Only the first is ever in flight. */
interface Queue {
  readonly delivery: Delivery;
  readonly batches: OutgoingBatch[];
  leaderId: number;
  identity: ProducerIdentity;
  sequence: number;
}

/**
 * An idempotent producer for one topic, with `acks=all`. It sends in rounds of one batch for each partition, and
 * gathers the next batches meanwhile. So a single record leaves at once, and no batch can overtake one that has failed.
 *
 *     producer.append(record); …  await producer.send(); …  await producer.flush();
 */
export class Producer implements Disposable {
  readonly #cluster: ClusterClient;
  readonly #topic: TopicMetadata;
  readonly #options: ProducerOptions;
  readonly #queues: Queue[];
  readonly #failure = new AbortController();
  #round: Promise<void> | null = null;
  #queuedBytes = 0;
  #batchBytesMax = BATCH_BYTES_MAX;
  #throttledUntilMs = 0;
  #hasWarned = false;
  /** Records without a key stay with one partition until they would fill a batch (KIP-794). */
  #sticky: Queue | null = null;
  #stickyBytes = 0;

  /** The producer has connections of its own. The caller disposes of it. */
  static async open(cluster: ClusterClient, name: string, options: ProducerOptions = {}): Promise<Producer> {
    let topic = await findTopic(cluster, name, options.mayCreateTopic ?? false);
    // A leader with old metadata and no follower in sync would acknowledge records for a topic that was replaced.
    if (topic.partitions.some(({ isrNodes }) => isrNodes.length === 1)) {
      topic = (await agreedTopics(cluster, [name], options.patienceMs ?? cluster.options.requestTimeoutMs))[0]!;
    }
    const identity = await cluster.retrying(() => newIdentity(cluster, name), options.patienceMs);
    return new Producer(cluster.fork(), topic, identity, options);
  }

  private constructor(
    cluster: ClusterClient,
    topic: TopicMetadata,
    identity: ProducerIdentity,
    options: ProducerOptions,
  ) {
    this.#cluster = cluster;
    this.#topic = topic;
    this.#options = options;
    this.#queues = topic.partitions.map((_, partition) => {
      const delivery = { partition, records: 0, firstOffset: -1, lastOffset: -1 };
      return { delivery, batches: [], leaderId: -1, identity, sequence: 0 };
    });
    this.#noteLeaders(topic);
  }

  /** Aborts when the producer gives up, with the error as its reason. */
  get failed(): AbortSignal {
    return this.#failure.signal;
  }

  /** True while the caller should wait for `send` before it appends more. */
  get isFull(): boolean {
    return this.#queuedBytes >= QUEUED_BYTES_MAX;
  }

  /** The monotonic time at which the last throttle time ends. */
  get throttledUntilMs(): number {
    return this.#throttledUntilMs;
  }

  /** The number of partitions that have got records, acknowledged or not. */
  get usedPartitions(): number {
    return this.#queues.filter(({ delivery, batches }) => delivery.records > 0 || batches.length > 0).length;
  }

  get acknowledged(): number {
    return this.#queues.reduce((sum, { delivery }) => sum + delivery.records, 0);
  }

  get deliveries(): Delivery[] {
    return this.#queues.map(({ delivery }) => delivery).filter(({ records }) => records > 0);
  }

  /** The number of records that were not acknowledged, but may have been stored. */
  get recordsInDoubt(): number {
    return this.#queues.reduce((sum, { batches: [first] }) => sum + (first?.isInDoubt ? first.count : 0), 0);
  }

  /** Copies a record into a batch. Throws an `AdminError` if it names a partition that the topic lacks. */
  append(record: OutgoingRecord): void {
    const bytes = record.key.length + record.value.length + record.encodedHeaders.length + RECORD_OVERHEAD_BYTES;
    const { batches } = this.#queueOf(record, bytes);
    let batch = batches.at(-1);
    if (batch === undefined || batch.isSealed || batch.plainBytes + bytes > this.#batchBytesMax) {
      batches.push((batch = new OutgoingBatch(batch && Math.min(2 * batch.plainBytes, this.#batchBytesMax))));
    }
    this.#queuedBytes -= batch.plainBytes;
    batch.append(record);
    this.#queuedBytes += batch.plainBytes;
  }

  /** Starts to send what was appended, and waits until there is room for more. */
  send(): Promise<void> {
    return this.#drainBelow(QUEUED_BYTES_MAX);
  }

  /** Waits until every record is acknowledged. */
  flush(): Promise<void> {
    return this.#drainBelow(1);
  }

  /** Stops waiting for acknowledgements. `send` and `flush` then reject with the reason. */
  giveUp(reason: AdminError): void {
    this.#failure.abort(reason);
    this[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    this.#cluster[Symbol.dispose]();
  }

  #queueOf({ partition, key }: OutgoingRecord, bytes: number): Queue {
    const queues = this.#queues;
    if (partition >= queues.length) {
      throw new AdminError(
        'not-found',
        `topic ${this.#topic.name} has no partition ${partition}; its last one is ${queues.length - 1}`,
      );
    }
    if (partition >= 0) return queues[partition]!;
    if (key.start >= 0) return queues[partitionOfKey(key.bytes, key.start, key.end, queues.length)]!;
    this.#stickyBytes += bytes;
    return this.#sticky === null || this.#stickyBytes > BATCH_BYTES_MAX ? this.#moveSticky() : this.#sticky;
  }

  #moveSticky(): Queue {
    const last = this.#sticky?.delivery.partition ?? Math.floor(Math.random() * this.#queues.length);
    const led = this.#queues.filter(({ leaderId }) => leaderId >= 0);
    this.#stickyBytes = 0;
    return (this.#sticky = led.find(({ delivery }) => delivery.partition > last) ?? led[0] ?? this.#queues[last]!);
  }

  async #drainBelow(bytes: number): Promise<void> {
    if (this.#round === null) this.#startRound();
    while (this.#queuedBytes >= bytes && !this.failed.aborted) await this.#round;
    this.failed.throwIfAborted();
  }

  #startRound(): void {
    this.#round =
      this.#queuedBytes === 0
        ? null
        : this.#runRound().then(
            () => this.#startRound(),
            (error: unknown) => this.#failure.abort(error),
          );
  }

  async #runRound(): Promise<void> {
    const cluster = this.#cluster;
    const throttleMs = this.#throttledUntilMs - cluster.options.clock.monotonicMs();
    if (throttleMs > 0) {
      if (!this.#hasWarned) this.#options.warn?.(THROTTLED);
      this.#hasWarned = true;
      await cluster.pause(throttleMs);
    }
    let attempts = 0;
    await cluster.retrying(async () => {
      if (attempts++ > 0) this.#noteLeaders((await existingTopics(cluster, [this.#topic.name]))[0]!);
      const byLeader = Map.groupBy(
        this.#queues.filter(({ batches }) => batches.length > 0),
        ({ leaderId }) => leaderId,
      );
      await settleAll(Array.from(byLeader, ([leaderId, queues]) => this.#produce(leaderId, queues)));
    }, this.#options.patienceMs);
  }

  #noteLeaders(topic: TopicMetadata): void {
    checkSameTopic(topic, this.#topic.topicId);
    for (const { partitionIndex, leaderId } of topic.partitions) {
      if (partitionIndex < this.#queues.length) this.#queues[partitionIndex]!.leaderId = leaderId;
    }
  }

  async #produce(leaderId: number, queues: readonly Queue[]): Promise<void> {
    if (leaderId < 0) throw new AdminError('unavailable', `${this.#nameOf(queues[0]!)} has no leader`);
    // A broker that cannot be reached leaves no batch in doubt.
    await this.#cluster.versionsOf(leaderId);
    const { kernels, clock, requestTimeoutMs: timeoutMs } = this.#cluster.options;
    const codec = CODEC_NAMES.indexOf(this.#options.compression ?? 'none');
    const encode = () =>
      queues.map(({ delivery, batches, identity, sequence }) => ({
        index: delivery.partition,
        records: batches[0]!.encode(identity, sequence, codec, kernels),
      }));
    const partitionData = this.#options.inTurn ? await this.#options.inTurn(encode) : encode();
    const topicData = [{ name: this.#topic.name, topicId: this.#topic.topicId, partitionData }];
    const response = await this.#cluster
      .ask(leaderId, PRODUCE, { acks: -1, timeoutMs, topicData }, timeoutMs)
      .catch((error: unknown) => {
        for (const { batches } of queues) batches[0]!.isInDoubt = true;
        throw error;
      });
    this.#throttledUntilMs = Math.max(this.#throttledUntilMs, clock.monotonicMs() + response.throttleTimeMs);
    const answers = new Map(response.responses[0]?.partitionResponses.map((answer) => [answer.index, answer]));
    await settleAll(queues.map((queue) => this.#takeAnswer(queue, answers.get(queue.delivery.partition))));
  }

  async #takeAnswer(queue: Queue, answer: PartitionResponse | undefined): Promise<void> {
    const { batches, delivery } = queue;
    const batch = batches[0]!;
    const errorCode = answer?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
    if (errorCode === ErrorCode.NONE) {
      batches.shift();
      this.#queuedBytes -= batch.plainBytes;
      queue.sequence = sequenceAfter(queue.sequence, batch.count);
      if (delivery.records === 0) delivery.firstOffset = answer!.baseOffset;
      delivery.lastOffset = answer!.baseOffset + batch.count - 1;
      delivery.records += batch.count;
    } else if (TOO_LARGE.has(errorCode) && !batch.isInDoubt) {
      this.#split(queue, errorCode);
    } else if (errorCode === ErrorCode.UNKNOWN_PRODUCER_ID && queue.sequence > 0 && !batch.isInDoubt) {
      // The broker has forgotten a producer that was idle for long.
      queue.identity = await newIdentity(this.#cluster, this.#topic.name);
      queue.sequence = 0;
    } else {
      batch.isInDoubt ||= MAYBE_STORED.has(errorCode);
      const errorMessage = answer?.recordErrors[0]?.batchIndexErrorMessage ?? answer?.errorMessage ?? null;
      const error = rejectionOf({ errorCode, errorMessage }, this.#nameOf(queue), 'Write');
      // A leader may not know a new topic yet. The next attempt finds out whether it was deleted.
      throw error.kind === 'not-found' ? new AdminError('unavailable', error.message, errorCode) : error;
    }
  }

  #split(queue: Queue, errorCode: number): void {
    const batch = queue.batches[0]!;
    if (batch.count === 1) {
      const errorMessage = `a record takes ${batch.plainBytes} bytes, which is more than the topic allows; raise its ${TOO_LARGE.get(errorCode)}`;
      throw rejectionOf({ errorCode, errorMessage }, this.#nameOf(queue));
    }
    const halves = batch.halves();
    queue.batches.splice(0, 1, ...halves);
    this.#queuedBytes += halves[0]!.plainBytes + halves[1]!.plainBytes - batch.plainBytes;
    this.#batchBytesMax = Math.min(this.#batchBytesMax, batch.plainBytes >> 1);
  }

  #nameOf({ delivery }: Queue): string {
    return `partition ${this.#topic.name}-${delivery.partition}`;
  }
}

/** Brokers call a topic unknown both while they create it and if they do not, so only waiting tells the two apart. */
async function findTopic(cluster: ClusterClient, name: string, mayCreate: boolean): Promise<TopicMetadata> {
  for (let waitedMs = 0; waitedMs < (mayCreate ? CREATION_MS_MAX : 0); waitedMs += CREATION_PAUSE_MS) {
    const [topic] = (await cluster.metadata([checkedName(name)], true)).topics as TopicMetadata[];
    if (topic!.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
      throw denialOf(name, topic!.errorCode, ', and Create if it does not exist');
    }
    if (!NOT_YET_CREATED.has(topic!.errorCode)) return accepted(topic!, `topic ${name}`);
    await cluster.pause(CREATION_PAUSE_MS);
  }
  const found = await orFailure(existingTopics(cluster, [name]));
  if (!(found instanceof AdminError)) return found[0]!;
  if (!mayCreate || found.kind !== 'not-found') throw found;
  throw new AdminError(found.kind, `${found.message}, and ${NOT_CREATED}`, found.errorCode);
}

async function newIdentity(cluster: ClusterClient, topic: string): Promise<ProducerIdentity> {
  const request = { transactionalId: null, transactionTimeoutMs: -1 };
  let response = await cluster.askAny(INIT_PRODUCER_ID, request);
  if (response.errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) {
    // Each broker has its own stock of ids, so another one may have some while no controller is active.
    const { brokers } = await cluster.metadata([]);
    const asked = brokers.map(async ({ nodeId }) => accepted(await cluster.ask(nodeId, INIT_PRODUCER_ID, request), ''));
    response = await Promise.any(asked).catch(() => response);
  }
  // The error names the cluster, but Write on any topic is enough (KIP-679).
  if (response.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) throw denialOf(topic, response.errorCode);
  // The usual text of this error blames a coordinator, which a producer without a transactional id does not have.
  const errorMessage = response.errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ? NO_PRODUCER_IDS : null;
  return accepted({ ...response, errorMessage }, 'the request for a producer id');
}

const NO_PRODUCER_IDS = "The broker waits for new ids from the active controller; see 'millrace cluster health'";

function denialOf(topic: string, errorCode: number, more = ''): AdminError {
  return rejectionOf(
    { errorCode, errorMessage: `This needs the permission Write on the topic${more}` },
    `topic ${topic}`,
  );
}

/** Waits for all work, so that every acknowledgement is counted. Then throws an error, if possible one that lasts. */
async function settleAll(work: readonly Promise<void>[]): Promise<void> {
  const errors = (await Promise.allSettled(work))
    .filter((outcome) => outcome.status === 'rejected')
    .map(({ reason }) => reason as AdminError);
  if (errors.length > 0) throw errors.find(({ kind }) => kind !== 'unavailable') ?? errors[0]!;
}

type PartitionResponse = ProduceResponse['responses'][number]['partitionResponses'][number];

const PRODUCE = { request: produceRequest, response: produceResponse };
const INIT_PRODUCER_ID = { request: initProducerIdRequest, response: initProducerIdResponse };
/** Just below the default of `max.message.bytes`. */
const BATCH_BYTES_MAX = 1_000_000;
const QUEUED_BYTES_MAX = 4 * BATCH_BYTES_MAX;
/** The usual size of the lengths, deltas and attributes of a record. */
const RECORD_OVERHEAD_BYTES = 12;
/** The errors for a batch that is too large, with the config that sets the limit. */
export const TOO_LARGE: ReadonlyMap<number, string> = new Map([
  [ErrorCode.MESSAGE_TOO_LARGE, 'max.message.bytes'],
  [ErrorCode.RECORD_LIST_TOO_LARGE, 'segment.bytes'],
]);
/** The errors that a leader can send after it has appended the batch. */
const MAYBE_STORED = new Set<number>([
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.DUPLICATE_SEQUENCE_NUMBER,
  ErrorCode.UNKNOWN_SERVER_ERROR,
]);
const NOT_YET_CREATED = new Set<number>([ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.LEADER_NOT_AVAILABLE]);
const NOT_CREATED =
  "was not created; auto.create.topics.enable may be off, a quota may be used up, or no controller may be active; try 'millrace topic create'";
const THROTTLED =
  'a quota slows this producer down; to send faster, ask for a higher producer_byte_rate or request_percentage';
const CREATION_MS_MAX = 3000;
const CREATION_PAUSE_MS = 50;
