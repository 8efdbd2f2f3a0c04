import { LinkedList } from '../../base/linked_list.ts';
import { toProducerId, type ProducerId } from '../../log/producer_id.ts';
import { ProducerMap } from '../../log/producer_map.ts';
import type { Marker } from '../../log/transaction_marker.ts';
import type { TopicPartitions } from '../../partition/transaction_verifier.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from '../../protocol/schema/27_write_txn_markers.ts';
import type { Obstacle } from './marker_stalls.ts';

/** A transaction whose markers are under way. */
export class EndingTransaction {
  readonly marker: () => Marker;
  readonly done: () => void;
  readonly sinceMs: number;
  /** One for each partition, topic by topic. */
  readonly #deliveries: Delivery[] = [];
  #missing: number;

  constructor(marker: () => Marker, topics: readonly TopicPartitions[], done: () => void, sinceMs: number) {
    this.marker = marker;
    this.done = done;
    this.sinceMs = sinceMs;
    for (const { name, partitions } of topics) {
      for (const partition of partitions) this.#deliveries.push(new Delivery(this, name, partition));
    }
    this.#missing = this.#deliveries.length;
  }

  get isComplete(): boolean {
    return this.#missing === 0;
  }

  /** Visits the markers that are not committed yet. */
  forEach(visit: (delivery: Delivery) => void): void {
    for (const delivery of this.#deliveries) if (!delivery.isDone) visit(delivery);
  }

  finish(delivery: Delivery): void {
    delivery.moveTo(null);
    delivery.isDone = true;
    this.#missing--;
  }

  remaining(): TopicPartitions[] {
    const missing = this.#deliveries.filter(({ isDone }) => !isDone);
    return topicsOf(missing).map(({ name, partitionIndexes }) => ({ name, partitions: partitionIndexes }));
  }
}

/** The marker of one transaction for one partition. It is in one place at a time, so it is never in flight twice. */
export class Delivery {
  readonly transaction: EndingTransaction;
  readonly topic: string;
  readonly partition: number;
  /** The list that contains it. Null once it is done or cancelled. */
  place: LinkedList<Delivery> | null = null;
  previous: Delivery | null = null;
  next: Delivery | null = null;
  /** The request of which `place` is a part, if it is in flight. */
  attempt: Attempt | null = null;
  /** What the metadata said when its destination was chosen: the slot, the version of its columns, and the leader. */
  slot = -1;
  version = -1;
  leader = -1;
  /** The lowest track for its next attempt, as an index in `MARKER_WAITS`. */
  trackMin = 0;
  /** The last backoff between two attempts. */
  backoffMs = 0;
  obstacle: Obstacle | null = null;
  isDone = false;

  constructor(transaction: EndingTransaction, topic: string, partition: number) {
    this.transaction = transaction;
    this.topic = topic;
    this.partition = partition;
  }

  moveTo(place: LinkedList<Delivery> | null): void {
    this.place?.remove(this);
    place?.add(this);
    this.place = place;
    this.attempt = null;
  }
}

/** The markers of one transaction in a request. */
class Part {
  readonly producerId: ProducerId;
  readonly marker: Marker;
  readonly deliveries: Delivery[];
  /** By partition and topic. Null until a response lists them in another order, as those of Apache Kafka do. */
  #byName: Map<string, Delivery> | null = null;

  constructor(first: Delivery) {
    this.marker = first.transaction.marker();
    this.producerId = toProducerId(this.marker.producerId);
    this.deliveries = [first];
  }

  get transaction(): EndingTransaction {
    return this.deliveries[0]!.transaction;
  }

  /** @param index the place of the partition in the response */
  find(topic: string, partition: number, index: number): Delivery | undefined {
    const expected = this.deliveries[index];
    if (expected?.partition === partition && expected.topic === topic) return expected;
    this.#byName ??= new Map(this.deliveries.map((delivery) => [`${delivery.partition} ${delivery.topic}`, delivery]));
    return this.#byName.get(`${partition} ${topic}`);
  }
}

/** One WriteTxnMarkers request or call. */
export class Attempt {
  readonly request: WriteTxnMarkersRequest;
  readonly sentMs: number;
  /** Index in `MARKER_WAITS`. */
  readonly track: number;
  /** The markers for which its response still counts. */
  readonly deliveries = new LinkedList<Delivery>();
  /** Closes its connection. Null for a call. */
  abandon: (() => void) | null = null;
  readonly #parts = new ProducerMap<Part>();

  /** Takes markers from the front of `queue`. A response names only the producer, so each has one transaction in it. */
  constructor(queue: LinkedList<Delivery>, track: number, sentMs: number) {
    this.track = track;
    this.sentMs = sentMs;
    let part: Part | undefined;
    while (queue.first !== null && this.deliveries.size < MARKERS_MAX) {
      const delivery = queue.first;
      if (part?.transaction === delivery.transaction) part.deliveries.push(delivery);
      else if ((part = this.#partWith(delivery)) === undefined) break;
      delivery.moveTo(this.deliveries);
      delivery.attempt = this;
    }
    const markers = [...this.#parts.values()].map(({ marker, deliveries }) => ({
      producerId: marker.producerId,
      producerEpoch: marker.producerEpoch,
      transactionResult: marker.isCommit,
      topics: topicsOf(deliveries),
      coordinatorEpoch: marker.coordinatorEpoch,
      transactionVersion: marker.transactionVersion,
    }));
    this.request = { markers };
  }

  /** Adds a marker to the part of its producer, unless that has another transaction. */
  #partWith(delivery: Delivery): Part | undefined {
    const created = new Part(delivery);
    const part = this.#parts.get(created.producerId);
    if (part === undefined) this.#parts.add(created);
    else if (part.transaction === delivery.transaction) part.deliveries.push(delivery);
    else return undefined;
    return part ?? created;
  }

  /** Passes on the result of each marker that still counts. `take` must move it elsewhere. */
  read(response: WriteTxnMarkersResponse, take: (delivery: Delivery, errorCode: number) => void): void {
    for (const { producerId, topics } of response.markers) {
      const part = this.#parts.get(toProducerId(producerId));
      let index = 0;
      for (const { name, partitions } of topics) {
        for (const { partitionIndex, errorCode } of partitions) {
          const delivery = part?.find(name, partitionIndex, index++);
          if (delivery?.attempt === this) take(delivery, errorCode);
        }
      }
    }
    // The response has left these out.
    while (this.deliveries.first !== null) take(this.deliveries.first, ErrorCode.UNKNOWN_SERVER_ERROR);
  }
}

/** Groups neighbours with the same topic. A topic can come twice after retries, which all brokers accept. */
function topicsOf(deliveries: readonly Delivery[]): { name: string; partitionIndexes: number[] }[] {
  const topics: { name: string; partitionIndexes: number[] }[] = [];
  for (const { topic, partition } of deliveries) {
    const last = topics.at(-1);
    if (last?.name === topic) last.partitionIndexes.push(partition);
    else topics.push({ name: topic, partitionIndexes: [partition] });
  }
  return topics;
}

/** The owner appends the markers of one call in one turn. More would share more writes, but hold up commits. */
const MARKERS_MAX = 768;
