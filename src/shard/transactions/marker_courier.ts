import { LinkedList } from '../../base/linked_list.ts';
import { youngSet } from '../../base/short_lived.ts';
import { TimerQueue } from '../../base/timer_queue.ts';
import { clientCall, type CallHeader } from '../../calls/call_header.ts';
import { Call } from '../../calls/table.ts';
import { askWith } from '../../calls/thread_calls.ts';
import { brokerClient } from '../../client/node_clients.ts';
import type { PeerFailure } from '../../client/peer_request.ts';
import type { MarkerSender, PendingMarkers } from '../../coordinator/transaction/marker_sender.ts';
import type { Marker } from '../../log/transaction_marker.ts';
import type { TopicPartitions } from '../../partition/transaction_verifier.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { WriteTxnMarkersResponse } from '../../protocol/schema/27_write_txn_markers.ts';
import { ANONYMOUS } from '../../security/session.ts';
import { replicaState, RowPlacement } from '../../shared-memory/partition_table.ts';
import { BrokerLanes, hasAddress } from '../links/broker_lanes.ts';
import type { LinkOptions } from '../links/link_options.ts';
import { Attempt, EndingTransaction, type Delivery } from './marker_delivery.ts';
import {
  MarkerStalls,
  obstacleOfError,
  obstacleOfFailure,
  type Obstacle,
  type WaitingMarker,
} from './marker_stalls.ts';
import { MARKER_WAITS } from './marker_waits.ts';

/** The markers that wait to be sent, by thread and by broker, and the connections for them. */
interface Track {
  /** Index in `MARKER_WAITS`. */
  readonly index: number;
  readonly header: CallHeader<typeof Call.WriteTxnMarkers>;
  readonly toShards: Map<number, LinkedList<Delivery>>;
  readonly toBrokers: Map<number, LinkedList<Delivery>>;
  readonly lanes: BrokerLanes;
}

/**
 * Sends the markers of this shard's transaction coordinators, until each is committed or its partition is gone.
 *
 *     due ─► queue of its destination ─► in flight ─► done
 *      ▲                                     │
 *      └──── backoff ◄───────────────────────┘  a change of the partition ends the backoff
 *
 * A response waits for its slowest partition. So repeats, and all markers for partitions that have been slow, take a
 * track of their own, and share neither a request nor a connection with the others. What times out there too takes a
 * third. The owners of the partitions wait longer on each track.
 */
export class MarkerCourier implements MarkerSender {
  readonly #options: LinkOptions;
  /** The oldest first. */
  #transactions = new Set<EndingTransaction>();
  /** Transactions whose `done` is due. */
  #complete = new Set<EndingTransaction>();
  readonly #due = new LinkedList<Delivery>();
  /** By the time at which the backoff ends, which is also its token in `#backoffEnds`. */
  readonly #backingOff = new Map<number, LinkedList<Delivery>>();
  readonly #backoffEnds = new TimerQueue();
  /** One for each of `MARKER_WAITS`. */
  readonly #tracks: readonly Track[];
  /** Partitions that have not committed a marker in time, until they commit one. */
  readonly #slowSlots = new Set<number>();
  readonly #outcomes: { attempt: Attempt; outcome: WriteTxnMarkersResponse | Obstacle }[] = [];
  readonly #stalls: MarkerStalls;
  readonly #placement = new RowPlacement();
  #reviewMs = Infinity;

  constructor(options: LinkOptions) {
    const { ports, config } = options;
    this.#options = options;
    this.#tracks = MARKER_WAITS.map(({ sender }, index) => {
      const client = { principal: ANONYMOUS, isByToken: false, clientId: sender, address: '', listener: -1 };
      const header = clientCall(Call.WriteTxnMarkers, client, { apiVersion: 2 });
      const limits = { link: options.link, ...CLIENT_LIMITS };
      const lanes = new BrokerLanes(options, () => brokerClient(ports, config.nodeId, sender, limits));
      return { index, header, toShards: new Map(), toBrokers: new Map(), lanes };
    });
    this.#stalls = new MarkerStalls(options.stalls);
  }

  send(marker: () => Marker, topics: readonly TopicPartitions[], done: () => void): PendingMarkers {
    const nowMs = this.#options.ports.clock.monotonicMs();
    const transaction = new EndingTransaction(marker, topics, done, nowMs);
    if (transaction.isComplete) this.#complete.add(transaction);
    else this.#transactions = youngSet(this.#transactions).add(transaction);
    transaction.forEach((delivery) => delivery.moveTo(this.#due));
    this.#reviewMs = Math.min(this.#reviewMs, nowMs + REVIEW_MS);
    this.#options.wake();
    return {
      cancel: () => {
        this.#transactions.delete(transaction);
        this.#complete.delete(transaction);
        transaction.forEach((delivery) => delivery.moveTo(null));
      },
      remaining: () => transaction.remaining(),
    };
  }

  /** Monotonic time at which `tick` must be called. */
  get nextMs(): number {
    let nextMs = Math.min(this.#backoffEnds.nextMs(), this.#reviewMs);
    for (const track of this.#tracks) nextMs = Math.min(nextMs, nextMsOf(track));
    return nextMs;
  }

  /** Handles the responses, and completes the transactions that have all their markers. */
  takeAnswers(nowMs: number): void {
    if (this.#outcomes.length > 0) {
      for (const { attempt, outcome } of this.#outcomes.splice(0)) this.#take(attempt, outcome, nowMs);
    }
    this.#completeAll();
  }

  /** Sends what has gathered since the last turn. */
  tick(nowMs: number): void {
    for (let endMs = this.#backoffEnds.takeDue(nowMs); endMs >= 0; endMs = this.#backoffEnds.takeDue(nowMs)) {
      const ended = this.#backingOff.get(endMs)!;
      while (ended.first !== null) ended.first.moveTo(this.#due);
      this.#backingOff.delete(endMs);
    }
    if (this.#due.size > 0) this.#routeDue(nowMs);
    for (const track of this.#tracks) this.#sendQueued(track, nowMs);
    this.#completeAll();
    if (nowMs >= this.#reviewMs) this.#review(nowMs);
  }

  #completeAll(): void {
    if (this.#complete.size === 0) return;
    for (const transaction of this.#complete) {
      this.#complete.delete(transaction);
      transaction.done();
    }
  }

  /** Chooses the destination anew for the markers whose partition has changed. */
  metadataChanged(): void {
    const { image, memory } = this.#options;
    const check = (delivery: Delivery): void => {
      const { topic, partition, attempt, place } = delivery;
      if (place === this.#due) return;
      const slot = image.topicByName(topic)?.slotOf(partition) ?? -1;
      if (slot === delivery.slot && (slot < 0 || memory.columns.versionOf(slot) === delivery.version)) return;
      if (attempt !== null && mustBeAwaited(delivery.transaction.marker())) return;
      if (attempt !== null && slot >= 0) {
        // A call is answered soon. And as long as no other broker leads, a second request would only be a duplicate.
        const leader = memory.columns.leaderOf(slot);
        if (attempt.abandon === null || leader < 0 || leader === delivery.leader) return;
      }
      delivery.backoffMs = 0;
      delivery.moveTo(this.#due);
      if (attempt?.deliveries.size === 0) attempt.abandon?.();
    };
    for (const transaction of this.#transactions) transaction.forEach(check);
    for (const { lanes } of this.#tracks) lanes.metadataChanged();
  }

  close(): void {
    for (const { lanes } of this.#tracks) lanes.close();
  }

  #routeDue(nowMs: number): void {
    for (let left = ROUTED_A_TURN; this.#due.first !== null; left--) {
      if (left === 0) return this.#options.wake();
      this.#route(this.#due.first, nowMs);
    }
  }

  #route(delivery: Delivery, nowMs: number): void {
    const { image, memory, config } = this.#options;
    const slot = image.topicByName(delivery.topic)?.slotOf(delivery.partition) ?? -1;
    delivery.slot = slot;
    if (slot < 0) return this.#missing(delivery, nowMs);
    delivery.version = memory.columns.versionOf(slot);
    const leader = memory.columns.leaderOf(slot);
    if (leader !== delivery.leader) delivery.obstacle = null;
    delivery.leader = leader;
    if (leader < 0) return this.#backOff(delivery, { cause: 'noLeader' }, nowMs);
    const track = this.#tracks[Math.max(delivery.trackMin, this.#slowSlots.has(slot) ? 1 : 0)]!;
    if (leader !== config.nodeId) {
      if (!hasAddress(leader, this.#options)) return this.#backOff(delivery, { cause: 'noAddress' }, nowMs);
      return delivery.moveTo(queueOf(track.toBrokers, leader));
    }
    const state = memory.table.placement(slot, this.#placement) ? this.#placement.state : replicaState.free;
    if (state === replicaState.leader) delivery.moveTo(queueOf(track.toShards, this.#placement.owner));
    else this.#backOff(delivery, { cause: state === replicaState.offline ? 'storage' : 'notReady' }, nowMs);
  }

  /**
   * Decides whether a partition that the image lacks is gone. To skip one that exists would leave its transaction open
   * for ever. This shard has seen the partition if it has ever chosen a leader for the marker. Otherwise an earlier
   * coordinator may have added it, whose metadata was a little newer than the record that made this one its successor.
   */
  #missing(delivery: Delivery, nowMs: number): void {
    const isSure = delivery.version >= 0 || nowMs >= delivery.transaction.sinceMs + NEW_TOPIC_WAIT_MS;
    if (isSure && this.#options.isMetadataCurrent()) this.#finish(delivery);
    else this.#backOff(delivery, { cause: 'noLeader' }, nowMs);
  }

  /** Sends one request for each destination. */
  #sendQueued({ index, header, toShards, toBrokers, lanes }: Track, nowMs: number): void {
    const { wake } = this.#options;
    for (const [thread, queue] of toShards) {
      if (queue.size > 0) this.#call(thread, new Attempt(queue, index, nowMs), header);
      if (queue.size > 0) wake();
      else toShards.delete(thread);
    }
    for (const [broker, queue] of toBrokers) {
      if (!hasAddress(broker, this.#options)) {
        while (queue.first !== null) this.#backOff(queue.first, { cause: 'noAddress' }, nowMs);
      }
      while (queue.size > 0 && lanes.freeMs(broker) <= nowMs) {
        this.#request(broker, new Attempt(queue, index, nowMs), lanes);
      }
      if (queue.size === 0) toBrokers.delete(broker);
    }
    lanes.tick(nowMs);
  }

  #call(thread: number, attempt: Attempt, header: Track['header']): void {
    askWith(this.#options, thread, header, attempt.request, (response) =>
      this.#ended(attempt, response ?? { cause: 'notReady' }),
    );
  }

  #request(broker: number, attempt: Attempt, lanes: BrokerLanes): void {
    const { request, sentMs } = attempt;
    const answered = (outcome: { response: WriteTxnMarkersResponse } | PeerFailure): void => {
      if (!('failure' in outcome)) return this.#ended(attempt, outcome.response);
      if (outcome.failure === 'timed-out') for (const track of this.#tracks) track.lanes.closeIdle(broker);
      this.#ended(attempt, obstacleOfFailure(outcome));
    };
    attempt.abandon = lanes.send(
      broker,
      Call.WriteTxnMarkers,
      request,
      sentMs,
      answered,
      request.markers.some(mustBeAwaited),
    );
  }

  /** An answer can come while a log is being written, when no coordinator may append to it. So it waits for the next turn. */
  #ended(attempt: Attempt, outcome: WriteTxnMarkersResponse | Obstacle): void {
    this.#outcomes.push({ attempt, outcome });
    this.#options.wake();
  }

  #take(attempt: Attempt, outcome: WriteTxnMarkersResponse | Obstacle, nowMs: number): void {
    if ('cause' in outcome) {
      while (attempt.deliveries.first !== null) this.#failed(attempt.deliveries.first, outcome, nowMs);
      return;
    }
    const overtaken: Delivery[] = [];
    attempt.read(outcome, (delivery, errorCode) => {
      if (errorCode === ErrorCode.REQUEST_TIMED_OUT) {
        this.#slowSlots.add(delivery.slot);
        delivery.trackMin = Math.min(attempt.track + 1, MARKER_WAITS.length - 1);
      } else if (errorCode === ErrorCode.NONE) this.#slowSlots.delete(delivery.slot);
      else if (errorCode === ErrorCode.INVALID_PRODUCER_EPOCH) overtaken.push(delivery);
      if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.INVALID_PRODUCER_EPOCH) this.#finish(delivery);
      else this.#failed(delivery, obstacleOfError(errorCode), nowMs);
    });
    if (overtaken.length === 0) return;
    const { topic, partition, transaction } = overtaken[0]!;
    const producerId = String(transaction.marker().producerId);
    this.#options.ports.log.warn(OVERTAKEN, { markers: overtaken.length, topic, partition, producerId });
  }

  #failed(delivery: Delivery, obstacle: Obstacle, nowMs: number): void {
    delivery.trackMin = Math.max(delivery.trackMin, 1);
    if (this.#options.memory.columns.versionOf(delivery.slot) === delivery.version) {
      this.#backOff(delivery, obstacle, nowMs);
    } else delivery.moveTo(this.#due);
  }

  #backOff(delivery: Delivery, obstacle: Obstacle, nowMs: number): void {
    const backoffMs = Math.min(Math.max(2 * delivery.backoffMs, BACKOFF_MS_MIN), BACKOFF_MS_MAX);
    delivery.backoffMs = backoffMs;
    delivery.obstacle = obstacle;
    // A backoff ends at a multiple of its length, so that there are few such times, and their markers share requests.
    const endMs = Math.ceil(nowMs / backoffMs + 0.5) * backoffMs;
    if (!this.#backingOff.has(endMs)) this.#backoffEnds.add(endMs, endMs);
    delivery.moveTo(queueOf(this.#backingOff, endMs));
  }

  #finish(delivery: Delivery): void {
    const { transaction } = delivery;
    transaction.finish(delivery);
    if (transaction.isComplete && this.#transactions.delete(transaction)) {
      this.#complete = youngSet(this.#complete).add(transaction);
    }
  }

  /** Reports the markers that wait, and finds the slow partitions of Apache Kafka, which waits 30 s before it responds. */
  #review(nowMs: number): void {
    const waiting: WaitingMarker[] = [];
    for (const transaction of this.#transactions) {
      if (transaction.sinceMs > nowMs - REVIEW_MS) break;
      transaction.forEach(({ topic, partition, slot, leader, attempt, obstacle }) => {
        if (attempt !== null && attempt.sentMs <= nowMs - REVIEW_MS) this.#slowSlots.add(slot);
        const cause = leader === this.#options.config.nodeId ? 'notCommitted' : 'unreachable';
        waiting.push({ topic, partition, leader, obstacle: obstacle ?? { cause } });
      });
    }
    this.#stalls.replace(waiting);
    this.#reviewMs = this.#transactions.size === 0 ? Infinity : nowMs + REVIEW_MS;
  }
}

/** The old protocol keeps the epoch, so a marker that is given up and arrives late could end the producer's next transaction. */
function mustBeAwaited({ transactionVersion }: Pick<Marker, 'transactionVersion'>): boolean {
  return transactionVersion < 2;
}

function queueOf(queues: Map<number, LinkedList<Delivery>>, key: number): LinkedList<Delivery> {
  let queue = queues.get(key);
  if (queue === undefined) queues.set(key, (queue = new LinkedList()));
  return queue;
}

function nextMsOf({ toBrokers, lanes }: Track): number {
  let { nextMs } = lanes;
  for (const broker of toBrokers.keys()) nextMs = Math.min(nextMs, lanes.freeMs(broker));
  return nextMs;
}

/** Because of `mustBeAwaited`, the timeout is longer than the 30 s for which Apache Kafka waits for its followers. */
const CLIENT_LIMITS = { requestTimeoutMs: 35_000, retryBackoffMs: 20 };
const ROUTED_A_TURN = 4096;
const BACKOFF_MS_MIN = 4;
const BACKOFF_MS_MAX = 512;
const REVIEW_MS = 1000;
const NEW_TOPIC_WAIT_MS = 1000;

const OVERTAKEN =
  'markers of transactions were not written, because their partitions already know a newer epoch of the producer; if ' +
  'read_committed consumers of these partitions stop, run millrace transaction find-hanging';
