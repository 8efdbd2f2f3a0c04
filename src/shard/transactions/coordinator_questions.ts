import { fitsWhenEncoded } from '../../coordinator/record_text.ts';
import { youngSet } from '../../base/short_lived.ts';
import { STALL_PATIENCE_MS } from '../../base/stalls.ts';
import { nodeCall } from '../../calls/call_header.ts';
import { Call } from '../../calls/table.ts';
import { askWith } from '../../calls/thread_calls.ts';
import { brokerClient } from '../../client/node_clients.ts';
import { TRANSACTIONS_TOPIC } from '../../metadata/topic_image.ts';
import type { ErrorOf, TransactionVerifier, Verification } from '../../partition/transaction_verifier.ts';
import { coordinatorPartition } from '../../protocol/coordinator_partition.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import {
  addPartitionsToTxnRequest,
  addPartitionsToTxnResponse,
  type AddPartitionsToTxnResponse,
} from '../../protocol/schema/24_add_partitions_to_txn.ts';
import { replicaState, RowPlacement } from '../../shared-memory/partition_table.ts';
import { BrokerLanes, hasAddress } from '../links/broker_lanes.ts';
import type { LinkOptions } from '../links/link_options.ts';

interface Question {
  readonly verification: Verification;
  readonly done: (errorOf: ErrorOf) => void;
  readonly untilMs: number;
  /** Of the coordinator's partition of `__transaction_state`. */
  readonly slot: number;
  readonly broker: number;
  /** The set in which it waits to be sent, or has waited. */
  queue: Set<Question> | null;
}

/** A request to a broker, by transactional id. */
interface Batch {
  readonly broker: number;
  readonly sentMs: number;
  readonly questions: ReadonlyMap<string, Question>;
}

/**
 * Verifies transactions with their coordinators (KIP-890): by a call on this node, and otherwise by AddPartitionsToTxn,
 * with all the questions that have gathered for a broker in one request.
 *
 * A response waits for the slowest coordinator in it. So the questions of a late request are asked again, each partition
 * of `__transaction_state` by itself and over other connections, and a partition stays apart until it answers in time.
 * If so many are slow that those connections run out, the last one carries the questions of all that wait.
 */
export class CoordinatorQuestions implements TransactionVerifier {
  readonly #options: LinkOptions;
  /** Without an answer, in the order of their deadlines. */
  #open = new Set<Question>();
  /** Answers wait for the next turn, because they can come while a log is being written. */
  readonly #answers: { question: Question; errorOf: ErrorOf }[] = [];
  readonly #lanes: BrokerLanes;
  readonly #byBroker = new Map<number, Set<Question>>();
  /** Requests on `#lanes` that are not late yet, the oldest first. */
  #batches = new Set<Batch>();
  readonly #slowLanes: BrokerLanes;
  readonly #slowSlots = new Set<number>();
  readonly #bySlowSlot = new Map<number, Set<Question>>();
  /** Slow partitions with a request in flight to their leader. Each may occupy only one lane. */
  readonly #askedSlots = new Map<number, Batch>();
  /** By broker. */
  readonly #failures = new Map<number, { readonly firstMs: number; lastMs: number; isLogged: boolean }>();
  readonly #placement = new RowPlacement();

  constructor(options: LinkOptions) {
    const limits = { link: options.link, ...CLIENT_LIMITS };
    const createClient = () => brokerClient(options.ports, options.config.nodeId, 'txn-verifier', limits);
    this.#options = options;
    this.#lanes = new BrokerLanes(options, createClient);
    this.#slowLanes = new BrokerLanes(options, createClient);
  }

  verify(verification: Verification, done: (errorOf: ErrorOf) => void): void {
    const { image, memory, config, ports } = this.#options;
    const { transactionalId: id } = verification;
    // An id that was not UTF-8 can have outgrown its field. It would spoil the request for all other questions in it.
    if (!fitsWhenEncoded(id, ports.kernels)) {
      return done(() => ErrorCode.INVALID_PRODUCER_ID_MAPPING);
    }
    const topic = image.topicByName(TRANSACTIONS_TOPIC);
    const slot = topic?.slotOf(coordinatorPartition(id, topic.partitionCount)) ?? -1;
    const broker = slot < 0 ? -1 : memory.columns.leaderOf(slot);
    if (broker < 0) return done(UNAVAILABLE);
    const question = { verification, done, untilMs: ports.clock.monotonicMs() + WAIT_MS, slot, broker, queue: null };
    this.#open = youngSet(this.#open).add(question);
    if (broker === config.nodeId) this.#call(question);
    else this.#enqueue(question);
  }

  /** Monotonic time at which a turn must run. */
  get nextMs(): number {
    let nextMs = Math.min(
      this.#open.values().next().value?.untilMs ?? Infinity,
      (this.#batches.values().next().value?.sentMs ?? Infinity) + LATE_MS,
      this.#lanes.nextMs,
      this.#slowLanes.nextMs,
    );
    for (const broker of this.#byBroker.keys()) nextMs = Math.min(nextMs, this.#lanes.freeMs(broker));
    for (const [slot, [first]] of this.#bySlowSlot) {
      if (first !== undefined && !this.#askedSlots.has(slot)) {
        nextMs = Math.min(nextMs, this.#slowLanes.freeMs(first.broker));
      }
    }
    return nextMs;
  }

  /**
   * Passes on as many answers as fit into a turn, and gives up the questions that have waited too long. Returns the
   * number of partitions in the answers.
   */
  takeAnswers(nowMs: number): number {
    for (const question of this.#open) {
      if (question.untilMs > nowMs) break;
      this.#settle(question, UNAVAILABLE);
    }
    if (this.#answers.length === 0) return 0;
    let taken = 0;
    let partitionCount = 0;
    for (; partitionCount < PARTITIONS_A_TURN && taken < Math.min(this.#answers.length, ANSWERS_A_TURN); taken++) {
      const { topics } = this.#answers[taken]!.question.verification;
      for (const { partitions } of topics) partitionCount += partitions.length;
    }
    for (const { question, errorOf } of this.#answers.splice(0, taken)) question.done(errorOf);
    if (this.#answers.length > 0) this.#options.wake();
    return partitionCount;
  }

  /** Sends the questions that have gathered. */
  send(nowMs: number): void {
    for (const batch of this.#batches) {
      if (batch.sentMs + LATE_MS > nowMs) break;
      this.#separate(batch);
    }
    for (const [broker, queue] of this.#byBroker) {
      while (queue.size > 0 && this.#lanes.freeMs(broker) <= nowMs) this.#request(broker, queue, this.#lanes, nowMs);
      if (queue.size === 0) this.#byBroker.delete(broker);
    }
    for (const [slot, queue] of this.#bySlowSlot) {
      const [first] = queue;
      if (first !== undefined && !this.#askedSlots.has(slot) && this.#slowLanes.freeMs(first.broker) <= nowMs) {
        const { broker } = first;
        const questions = this.#slowLanes.hasOneLeft(broker) ? this.#allSlowQuestions() : queue;
        this.#request(broker, questions, this.#slowLanes, nowMs);
      }
      if (queue.size === 0) this.#bySlowSlot.delete(slot);
    }
    this.#lanes.tick(nowMs);
    this.#slowLanes.tick(nowMs);
  }

  /** Gives up the questions to brokers that no longer coordinate. Their clients try again. */
  metadataChanged(): void {
    const { columns } = this.#options.memory;
    for (const question of this.#open) {
      if (columns.leaderOf(question.slot) !== question.broker) this.#settle(question, UNAVAILABLE);
    }
    for (const [slot, { broker }] of this.#askedSlots) {
      if (columns.leaderOf(slot) !== broker) this.#askedSlots.delete(slot);
    }
    this.#lanes.metadataChanged();
    this.#slowLanes.metadataChanged();
  }

  /** Gives up all questions, so that each response leaves before the node stops. */
  giveUp(): void {
    for (const question of this.#open) this.#settle(question, UNAVAILABLE);
  }

  close(): void {
    this.#lanes.close();
    this.#slowLanes.close();
  }

  #call(question: Question): void {
    const { slot, verification } = question;
    const placement = this.#placement;
    if (!this.#options.memory.table.placement(slot, placement) || placement.state !== replicaState.leader) {
      return this.#settle(question, UNAVAILABLE);
    }
    const header = nodeCall(Call.AddPartitionsToTxn, { apiVersion: 5, slot, rowEpoch: placement.rowEpoch });
    askWith(this.#options, placement.owner, header, { transactions: [transactionOf(question)] }, (response) =>
      this.#settle(question, errorsOf(verification, response?.resultsByTransaction[0]?.topicResults ?? [])),
    );
  }

  #enqueue(question: Question): void {
    const { slot, broker } = question;
    const [queues, key] = this.#slowSlots.has(slot) ? [this.#bySlowSlot, slot] : [this.#byBroker, broker];
    question.queue = (queues.get(key) ?? new Set<Question>()).add(question);
    queues.set(key, question.queue);
    this.#options.wake();
  }

  /** Returns the waiting questions of the slow partitions without a request in flight, the oldest first. */
  #allSlowQuestions(): Question[] {
    return [...this.#bySlowSlot]
      .flatMap(([slot, queue]) => (this.#askedSlots.has(slot) ? [] : [...queue]))
      .sort((first, second) => first.untilMs - second.untilMs);
  }

  #request(broker: number, waiting: Iterable<Question>, lanes: BrokerLanes, nowMs: number): void {
    const questions = takeBatch(waiting, broker);
    if (!hasAddress(broker, this.#options)) return this.#fail(questions, broker, NO_ADDRESS);
    const batch = { broker, sentMs: nowMs, questions };
    const slowSlots = lanes === this.#slowLanes ? Array.from(questions.values(), ({ slot }) => slot) : [];
    if (lanes === this.#lanes) this.#batches = youngSet(this.#batches).add(batch);
    for (const slot of slowSlots) this.#askedSlots.set(slot, batch);
    lanes.send(broker, API, { transactions: Array.from(questions.values(), transactionOf) }, nowMs, (outcome) => {
      const { ports, stalls, wake } = this.#options;
      this.#batches.delete(batch);
      for (const slot of slowSlots) if (this.#askedSlots.get(slot) === batch) this.#askedSlots.delete(slot);
      wake();
      if ('failure' in outcome && outcome.failure === 'timed-out') {
        this.#lanes.closeIdle(broker);
        this.#slowLanes.closeIdle(broker);
      }
      if ('failure' in outcome) return this.#fail(questions, broker, outcome.why);
      if (ports.clock.monotonicMs() < nowMs + LATE_MS) for (const slot of slowSlots) this.#slowSlots.delete(slot);
      if (this.#failures.delete(broker)) stalls.clear(keyOf(broker));
      this.#take(questions, outcome.response);
    });
  }

  /** Sets the partitions of a late request apart. To ask twice does no harm, and the first answer counts. */
  #separate(batch: Batch): void {
    this.#batches.delete(batch);
    const questions = [...batch.questions.values()];
    for (const { slot } of questions) this.#slowSlots.add(slot);
    if (questions.every(({ slot }) => slot === questions[0]!.slot)) return;
    for (const question of questions) if (this.#open.has(question)) this.#enqueue(question);
  }

  #take(
    questions: ReadonlyMap<string, Question>,
    { errorCode, resultsByTransaction }: AddPartitionsToTxnResponse,
  ): void {
    for (const { transactionalId, topicResults } of errorCode === ErrorCode.NONE ? resultsByTransaction : []) {
      const question = questions.get(transactionalId);
      if (question !== undefined) this.#settle(question, errorsOf(question.verification, topicResults));
    }
    // This node is the one that lacks the permission, so its client must not be told that.
    const told = errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED ? ErrorCode.INVALID_TXN_STATE : errorCode;
    const ofRest = told === ErrorCode.NONE ? UNAVAILABLE : () => told as ErrorCode;
    for (const question of questions.values()) this.#settle(question, ofRest);
  }

  #settle(question: Question, errorOf: ErrorOf): void {
    if (!this.#open.delete(question)) return;
    question.queue?.delete(question);
    this.#answers.push({ question, errorOf });
    this.#options.wake();
  }

  /** Only the attempts of clients reveal that a broker cannot be asked, so the stall ends when they end. */
  #fail(questions: ReadonlyMap<string, Question>, broker: number, detail: string): void {
    for (const question of questions.values()) this.#settle(question, UNAVAILABLE);
    const { ports, stalls, memory } = this.#options;
    // A former coordinator keeps nobody waiting.
    if (!questions.values().some(({ slot }) => memory.columns.leaderOf(slot) === broker)) return;
    const nowMs = ports.clock.monotonicMs();
    let failures = this.#failures.get(broker);
    if (failures === undefined || nowMs > failures.lastMs + QUIET_MS) {
      this.#failures.set(broker, (failures = { firstMs: nowMs, lastMs: nowMs, isLogged: false }));
    }
    failures.lastMs = nowMs;
    if (nowMs < failures.firstMs + STALL_PATIENCE_MS) return;
    if (!failures.isLogged) ports.log.warn(CANNOT_ASK, { broker, detail });
    failures.isLogged = true;
    stalls.show(keyOf(broker), CANNOT_ASK, { broker, detail }, { beganMs: failures.firstMs, quietMs: QUIET_MS });
  }
}

/** Takes the questions for one request out of their queues. A transactional id can be in a request only once. */
function takeBatch(waiting: Iterable<Question>, broker: number): Map<string, Question> {
  const questions = new Map<string, Question>();
  let size = 0;
  for (const question of waiting) {
    const { transactionalId, topics } = question.verification;
    if (question.broker !== broker || questions.has(transactionalId)) continue;
    questions.set(transactionalId, question);
    question.queue!.delete(question);
    size += CHARACTER_BYTES_MAX * transactionalId.length;
    for (const { name, partitions } of topics) size += name.length + 8 * partitions.length;
    if (size >= BATCH_BYTES) break;
  }
  return questions;
}

function transactionOf({ verification }: Question) {
  const { transactionalId, producerId, producerEpoch, addsPartitions, topics } = verification;
  return { transactionalId, producerId, producerEpoch, verifyOnly: !addsPartitions, topics };
}

type TopicResults = AddPartitionsToTxnResponse['resultsByTopicV3AndBelow'];

/** Whether the results list the partitions in the order of the question, each without an error. Nearly all do. */
function confirmsAll({ topics }: Verification, results: TopicResults): boolean {
  return topics.every(({ name, partitions }, index) => {
    if (results[index]?.name !== name) return false;
    const { resultsByPartition } = results[index];
    return partitions.every((partition, at) => {
      const result = resultsByPartition[at];
      return result?.partitionIndex === partition && result.partitionErrorCode === ErrorCode.NONE;
    });
  });
}

/** A partition that the response leaves out is not verified. */
function errorsOf(verification: Verification, results: TopicResults): ErrorOf {
  if (confirmsAll(verification, results)) return VERIFIED;
  const byTopic = new Map<string, Map<number, ErrorCode>>();
  for (const { name, resultsByPartition } of results) {
    const errors = byTopic.get(name) ?? new Map<number, ErrorCode>();
    byTopic.set(name, errors);
    for (const result of resultsByPartition) errors.set(result.partitionIndex, result.partitionErrorCode as ErrorCode);
  }
  return (topic, partition) => byTopic.get(topic)?.get(partition) ?? ErrorCode.COORDINATOR_NOT_AVAILABLE;
}

function keyOf(broker: number): string {
  return `verification by ${broker}`;
}

const VERIFIED: ErrorOf = () => ErrorCode.NONE;
const UNAVAILABLE: ErrorOf = () => ErrorCode.COORDINATOR_NOT_AVAILABLE;
const API = { request: addPartitionsToTxnRequest, response: addPartitionsToTxnResponse, minVersion: 4 };
/** The client's connection is paused meanwhile, and its request times out after 30 s. */
const WAIT_MS = 5000;
/** Longer than a coordinator waits for its own log, so that a connection ends only if the broker is silent. */
const CLIENT_LIMITS = { requestTimeoutMs: 10_000, retryBackoffMs: 20 };
/** Longer than a coordinator lets a request wait for the markers of the previous transaction. */
const LATE_MS = 500;
/** Each answer lets a request append to its partitions. A commit that arrives meanwhile waits for the end of the turn. */
const PARTITIONS_A_TURN = 384;
/** Small transactions cost time too, so their number is limited as well. */
const ANSWERS_A_TURN = 10;
const QUIET_MS = 30_000;
/** Has no space for more long ids than a request may have (`LONG_NAMES_MAX`). */
const BATCH_BYTES = 64 * 1024;
const CHARACTER_BYTES_MAX = 3;

const NO_ADDRESS = 'it lacks the listener that inter.broker.listener.name names on this node';
const CANNOT_ASK =
  'transactional producers cannot write, because the broker that coordinates their transactions cannot be asked; check ' +
  'that it runs, that this node reaches its advertised address, and that its version has transactions';
