import type { Deadline } from '../../base/deadlines.ts';
import { BulkWrites, NO_RECORDS, type BulkJob } from '../bulk_writes.ts';
import type { CoordinatorContext } from '../coordinator_kind.ts';
import { isOpen, type Transaction } from './transaction.ts';
import type { TransactionBudget } from './transaction_budget.ts';
import type { TransactionHost } from './transaction_host.ts';
import type { TransactionRecord } from './transaction_records.ts';
import type { TransactionStore } from './transaction_store.ts';

/**
 * Removes the ids that have been idle for `transactional.id.expiration.ms`, and superseded ones if memory is short.
 *
 * Flink takes a new id for each checkpoint: PREFIX-SUBTASK-CHECKPOINT. Ids that differ only in the last number form a
 * series. After a failure, Flink commits the ids of its last checkpoint again, however old they are, and cannot start if
 * one is unknown. So age alone never removes an id early. A later id of its series must have superseded it.
 */
export class IdExpiry {
  readonly #host: TransactionHost;
  readonly #store: TransactionStore;
  readonly #budget: TransactionBudget;
  readonly #bulk: BulkWrites<TransactionRecord>;
  readonly #deadline: Deadline;
  readonly #loadBeganMs: number;
  /** End of the load, or of the last search. Infinity while either is under way. */
  #searchedMs = Infinity;

  constructor(
    context: CoordinatorContext<TransactionRecord>,
    host: TransactionHost,
    store: TransactionStore,
    budget: TransactionBudget,
  ) {
    this.#host = host;
    this.#store = store;
    this.#budget = budget;
    this.#loadBeganMs = host.clock.monotonicMs();
    this.#bulk = new BulkWrites(context.steps, context.records);
    this.#deadline = context.deadlines.create(() => {
      this.#searchedMs = Infinity;
      this.#bulk.run(this.#search(), () => this.plan());
    });
  }

  /** Plans the next regular search. */
  plan(): void {
    const { clock, config } = this.#host;
    this.#searchedMs = clock.monotonicMs();
    this.#deadline.set(this.#searchedMs + config.expirationCheckIntervalMs);
  }

  /** Brings the next search forward, because memory is short. The regular one can be an hour away. */
  hurry(): void {
    this.#deadline.set(this.#searchedMs + Math.min(this.#host.config.expirationCheckIntervalMs, HURRIED_MS));
  }

  close(): void {
    this.#deadline.close();
    this.#bulk.stop();
  }

  *#search(): BulkJob<TransactionRecord> {
    const { clock, config } = this.#host;
    const unusedSinceMs = clock.monotonicMs() - config.idExpirationMs;
    // The load took the ages from the wall clock, which can be wrong just after a boot. So that clock must still agree,
    // unless this coordinator has watched for the whole time itself.
    const unusedSinceWallMs = this.#loadBeganMs <= unusedSinceMs ? Infinity : clock.wallMs() - config.idExpirationMs;
    for (const [id, transaction] of this.#store.entries()) {
      const { monotonicMs, wallMs } = transaction.updated;
      const isExpired = this.#isIdle(id, transaction) && monotonicMs <= unusedSinceMs && wallMs <= unusedSinceWallMs;
      yield isExpired ? [{ transactionalId: id, transaction: null }] : NO_RECORDS;
    }
    if (this.#budget.isCrowded) yield* this.#removeSuperseded();
  }

  /** Removes at most `REMOVED_SHARE` of the ids, the oldest first. So Flink's recent savepoints keep their ids. */
  *#removeSuperseded(): BulkJob<TransactionRecord> {
    const lastUsed = new Map<string, NumberedId>();
    let left = 0;
    for (const [id, transaction] of this.#store.entries()) {
      const numbered = this.#numberedIdOf(id, transaction);
      if (numbered !== null && numbered.usedMs >= (lastUsed.get(numbered.series)?.usedMs ?? -Infinity)) {
        lastUsed.set(numbered.series, numbered);
      }
      left += REMOVED_SHARE;
      yield NO_RECORDS;
    }
    for (const [id, transaction] of this.#store.entries()) {
      if (left <= 0) return;
      const numbered = this.#numberedIdOf(id, transaction);
      if (numbered === null || !supersedes(lastUsed.get(numbered.series) ?? numbered, numbered)) {
        yield NO_RECORDS;
        continue;
      }
      left--;
      this.#report(id);
      yield [{ transactionalId: id, transaction: null }];
    }
  }

  #isIdle(id: string, transaction: Transaction): boolean {
    return !isOpen(transaction) && transaction === this.#store.committed(id);
  }

  /** Each phase has a series of its own, because only a later commit proves that a later checkpoint is complete. */
  #numberedIdOf(id: string, transaction: Transaction): NumberedId | null {
    const match = this.#isIdle(id, transaction) ? NUMBERED.exec(id) : null;
    if (match === null) return null;
    const { phase, updated, timeoutMs } = transaction;
    return { series: `${phase} ${match[1]}`, number: Number(match[2]), usedMs: updated.monotonicMs, timeoutMs };
  }

  #report(transactionalId: string): void {
    const budget = this.#budget;
    if (!budget.hasRemovedEarly) this.#host.log.warn(REMOVED_EARLY, { transactionalId, bytesMax: budget.bytesMax });
    budget.hasRemovedEarly = true;
  }
}

/** An idle id that belongs to a series. */
interface NumberedId {
  readonly series: string;
  readonly number: number;
  readonly usedMs: number;
  readonly timeoutMs: number;
}

/** Whether `later` has begun after `earlier` had ended. Its checkpoint then no longer contains `earlier`. */
function supersedes(later: NumberedId, earlier: NumberedId): boolean {
  return later.number > earlier.number && later.usedMs - earlier.usedMs > Math.max(later.timeoutMs, IDLE_MS_MIN);
}

const NUMBERED = /^(.*-\d{1,9}-)(\d{1,15})$/;
const HURRIED_MS = 10_000;
const IDLE_MS_MIN = 15 * 60_000;
/** The part of a partition's ids that one search may remove early. */
const REMOVED_SHARE = 1 / 8;
const REMOVED_EARLY =
  'memory for transactional ids is short, so from now on ids expire early if later ones with a higher number have replaced them: if Flink must restore old savepoints, use its naming strategy POOLING, or raise millrace.transactions.bytes.max';
