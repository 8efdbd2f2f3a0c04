import { LinkedList } from '../../base/linked_list.ts';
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
  /** The markers that are not committed yet, by topic and partition. */
  readonly #deliveries = new Map<string, Map<number, Delivery>>();

  constructor(marker: () => Marker, topics: readonly TopicPartitions[], done: () => void, sinceMs: number) {
    this.marker = marker;
    this.done = done;
    this.sinceMs = sinceMs;
    for (const { name, partitions } of topics) {
      const ofTopic = this.#deliveries.get(name) ?? new Map<number, Delivery>();
      for (const partition of partitions) ofTopic.set(partition, new Delivery(this, name, partition));
      if (ofTopic.size > 0) this.#deliveries.set(name, ofTopic);
    }
  }

  get isComplete(): boolean {
    return this.#deliveries.size === 0;
  }

  forEach(visit: (delivery: Delivery) => void): void {
    for (const ofTopic of this.#deliveries.values()) for (const delivery of ofTopic.values()) visit(delivery);
  }

  find(topic: string, partition: number): Delivery | undefined {
    return this.#deliveries.get(topic)?.get(partition);
  }

  remove({ topic, partition }: Delivery): void {
    const ofTopic = this.#deliveries.get(topic)!;
    ofTopic.delete(partition);
    if (ofTopic.size === 0) this.#deliveries.delete(topic);
  }

  remaining(): TopicPartitions[] {
    return Array.from(this.#deliveries, ([name, ofTopic]) => ({ name, partitions: [...ofTopic.keys()] }));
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
  readonly #byProducer = new Map<bigint, EndingTransaction>();

  /** Takes markers from the front of `queue`. A response names only the producer, so each has one transaction in it. */
  constructor(queue: LinkedList<Delivery>, track: number, sentMs: number) {
    this.track = track;
    this.sentMs = sentMs;
    const parts = new Map<EndingTransaction, { marker: Marker; topics: Map<string, number[]> }>();
    while (queue.first !== null && this.deliveries.size < MARKERS_MAX) {
      const delivery = queue.first;
      const { transaction, topic, partition } = delivery;
      let part = parts.get(transaction);
      if (part === undefined) {
        const marker = transaction.marker();
        if (this.#byProducer.has(marker.producerId)) break;
        this.#byProducer.set(marker.producerId, transaction);
        parts.set(transaction, (part = { marker, topics: new Map() }));
      }
      const partitions = part.topics.get(topic);
      if (partitions === undefined) part.topics.set(topic, [partition]);
      else partitions.push(partition);
      delivery.moveTo(this.deliveries);
      delivery.attempt = this;
    }
    const markers = Array.from(parts.values(), ({ marker, topics }) => ({
      producerId: marker.producerId,
      producerEpoch: marker.producerEpoch,
      transactionResult: marker.isCommit,
      topics: Array.from(topics, ([name, partitionIndexes]) => ({ name, partitionIndexes })),
      coordinatorEpoch: marker.coordinatorEpoch,
      transactionVersion: marker.transactionVersion,
    }));
    this.request = { markers };
  }

  /** Passes on the result of each marker that still counts. `take` must move it elsewhere. */
  read(response: WriteTxnMarkersResponse, take: (delivery: Delivery, errorCode: number) => void): void {
    for (const { producerId, topics } of response.markers) {
      const transaction = this.#byProducer.get(producerId);
      for (const { name, partitions } of topics) {
        for (const { partitionIndex, errorCode } of partitions) {
          const delivery = transaction?.find(name, partitionIndex);
          if (delivery?.attempt === this) take(delivery, errorCode);
        }
      }
    }
    // The response has left these out.
    while (this.deliveries.first !== null) take(this.deliveries.first, ErrorCode.UNKNOWN_SERVER_ERROR);
  }
}

/** The owner appends the markers of one call in one turn. More would share more writes, but hold up commits. */
const MARKERS_MAX = 768;
