import type { Deadline } from '../../base/deadlines.ts';
import { youngMap } from '../../base/short_lived.ts';
import type { TopicPartitions } from '../../partition/transaction_verifier.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { CoordinatorContext } from '../coordinator_kind.ts';
import type { Settled } from '../coordinator_state.ts';
import type { Surveying, SurveyTotals } from '../survey.ts';
import { completed, decideFence, fencedForGood } from './ending.ts';
import type { PendingMarkers } from './marker_sender.ts';
import { isOpen, NO_PRODUCER_ID, type Transaction } from './transaction.ts';
import { momentNow, type TransactionHost } from './transaction_host.ts';
import type { TransactionRecord } from './transaction_records.ts';
import type { TransactionStore } from './transaction_store.ts';

/** What is under way for one id. None of it is stored: a successor begins it anew from the state. */
interface Progress {
  /** For the timeout, and for the next attempt after a rejected record. */
  readonly deadline: Deadline;
  /** The prepared state whose markers were sent last. */
  marked: Transaction | null;
  /** Null once all partitions have these markers. */
  markers: PendingMarkers | null;
  /** The coordinator writes no record of its own before this time. */
  pausedUntilMs: number;
  needsProducerId: boolean;
}

/**
 * Brings each open transaction to its end, whatever its producer does. `advance` looks at the state of an id and does
 * what is due. It is harmless at any time, so new records, rejected records, deadlines and a load all just call it.
 */
export class OpenTransactions {
  readonly #context: CoordinatorContext<TransactionRecord>;
  readonly #host: TransactionHost;
  readonly #store: TransactionStore;
  readonly #onCompleted: (id: string) => void;
  #progress = new Map<string, Progress>();
  /** The id that was last reported because its record is too large. */
  #oversizedId: string | null = null;

  /** @param onCompleted called right after a complete record was written, so that further records share its batch */
  constructor(
    context: CoordinatorContext<TransactionRecord>,
    host: TransactionHost,
    store: TransactionStore,
    onCompleted: (id: string) => void,
  ) {
    this.#context = context;
    this.#host = host;
    this.#store = store;
    this.#onCompleted = onCompleted;
  }

  /**
   * Writes the next state of an id, and continues from whatever the log makes of it.
   *
   * @param onCommitted is also called if `settled` has already reported a timeout
   */
  write(id: string, next: Transaction, settled: Settled = ignore, onCommitted?: () => void): void {
    this.#context.records.write([{ transactionalId: id, transaction: next }], settled, (errorCode) => {
      if (errorCode === ErrorCode.NONE) onCommitted?.();
      else this.#rejected(id, errorCode);
      this.advance(id);
    });
  }

  advance(id: string): void {
    const store = this.#store;
    const current = store.latest(id);
    const isOngoing = current?.phase === 'Ongoing';
    const isCommitted = current === store.committed(id);
    // The outcome of the record in flight leads here again. But further partitions must not put off the timeout.
    if (store.isClosed || (!isCommitted && !isOngoing)) return;
    if (current === undefined || !isOpen(current)) return this.#forget(id);
    const progress = this.#progress.get(id) ?? this.#track(id);
    if (isOngoing && isCommitted) progress.marked = null;
    if (!isOngoing && progress.marked !== current) this.#sendMarkers(id, current, progress);
    if (progress.markers !== null || progress.needsProducerId) return progress.deadline.clear();
    const { clock } = this.#host;
    const dueMs = Math.max(progress.pausedUntilMs, isOngoing ? timeoutAtMs(current) : -Infinity);
    if (dueMs > clock.monotonicMs()) return progress.deadline.set(dueMs);
    if (isOngoing) return this.#abort(id, current, progress, NO_PRODUCER_ID);
    const counter = current.phase === 'PrepareCommit' ? 'commits' : 'aborts';
    this.write(id, completed(current, momentNow(clock)), ignore, () => this.#host.tally[counter]++);
    if (store.latest(id) !== current) this.#onCompleted(id);
  }

  /** Returns the partitions of a committed state that have no marker yet. */
  unmarked(id: string, transaction: Transaction): readonly TopicPartitions[] {
    const progress = this.#progress.get(id);
    return progress?.marked === transaction ? (progress.markers?.remaining() ?? []) : transaction.partitions.topics;
  }

  /** Notes the age of the oldest transaction that is not complete. */
  *survey(totals: SurveyTotals): Surveying {
    const nowMs = this.#host.clock.monotonicMs();
    for (const id of this.#progress.keys()) {
      const current = this.#store.latest(id);
      if (current !== undefined && isOpen(current) && current.started.wallMs >= 0) {
        totals.oldestTransactionMs = Math.max(totals.oldestTransactionMs, nowMs - current.started.monotonicMs);
      }
      yield 2;
    }
  }

  close(): void {
    for (const id of this.#progress.keys()) this.#forget(id);
  }

  #track(id: string): Progress {
    // Many timeouts can be due together, above all after a load. So they take their turn among the long work.
    const step = (): number => {
      this.advance(id);
      return ADVANCE_UNITS;
    };
    const deadline = this.#context.deadlines.create(() => this.#context.steps.add(step));
    const progress = { deadline, marked: null, markers: null, pausedUntilMs: -Infinity, needsProducerId: false };
    this.#progress = youngMap(this.#progress).set(id, progress);
    return progress;
  }

  #forget(id: string): void {
    const progress = this.#progress.get(id);
    this.#progress.delete(id);
    progress?.deadline.close();
    progress?.markers?.cancel();
    if (id !== this.#oversizedId) return;
    // If another transaction is still too large, its next attempt reports that again.
    this.#oversizedId = null;
    this.#context.stalls.clear('size');
  }

  #sendMarkers(id: string, prepared: Transaction, progress: Progress): void {
    const { producerId, producerEpoch, version, partitions } = prepared;
    const transactionVersion = Math.max(0, version);
    const isCommit = prepared.phase === 'PrepareCommit';
    progress.marked = prepared;
    progress.pausedUntilMs = -Infinity;
    if (partitions.size === 0) return;
    progress.markers = this.#host.markers.send(
      () => ({
        producerId,
        producerEpoch,
        coordinatorEpoch: this.#context.leaderEpoch(),
        isCommit,
        transactionVersion,
      }),
      partitions.topics,
      () => {
        progress.markers = null;
        this.advance(id);
      },
    );
  }

  /** Aborts a transaction after its timeout. Consumers wait for that, so it is done even without a new producer id. */
  #abort(id: string, current: Transaction, progress: Progress, unusedProducerId: bigint | null): void {
    const { clock, level, producerIds, log } = this.#host;
    const now = momentNow(clock);
    const fence = unusedProducerId === null ? null : decideFence(current, { now, level: level(), unusedProducerId });
    if (fence?.kind === 'new id') {
      progress.needsProducerId = true;
      return producerIds.next((producerId) => {
        progress.needsProducerId = false;
        if (this.#store.isClosed || this.#store.latest(id) !== current) this.advance(id);
        else this.#abort(id, current, progress, producerId);
      });
    }
    this.write(id, fence?.kind === 'write' ? fence.next : fencedForGood(current, now), ignore, () => {
      this.#host.tally.timeouts++;
      const fields = { transactionalId: id, producerId: String(current.producerId), timeoutMs: current.timeoutMs };
      log.info('a transaction is aborted because its producer has not ended it within transaction.timeout.ms', fields);
    });
  }

  #rejected(id: string, errorCode: ErrorCode): void {
    const progress = this.#progress.get(id);
    if (progress === undefined) return;
    progress.pausedUntilMs = this.#host.clock.monotonicMs() + RETRY_MS;
    if (errorCode === ErrorCode.MESSAGE_TOO_LARGE) {
      this.#oversizedId = id;
      this.#context.stalls.rejected('size', CANNOT_END, { transactionalId: id });
    }
  }
}

/** Apache Kafka stores this timeout for a two-phase commit, whose outcome only its external coordinator may decide. */
const NO_TIMEOUT = 0x7fff_ffff;

function timeoutAtMs({ started, timeoutMs }: Transaction): number {
  return timeoutMs === NO_TIMEOUT ? Infinity : started.monotonicMs + timeoutMs;
}

function ignore(): void {}

/** The cost of `advance` in the units of `StepQueue`. */
export const ADVANCE_UNITS = 20;
const RETRY_MS = 250;
const CANNOT_END =
  'a transaction cannot end because its record no longer fits into a batch: raise max.message.bytes of __transaction_state again';
