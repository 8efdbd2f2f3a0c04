import { ErrorCode } from '../../protocol/errors.ts';
import { errorAfterOtherWrites, storageErrorForClient } from '../client_errors.ts';
import { isTooLarge } from '../record_writer.ts';
import type { CoordinatorContext } from '../coordinator_kind.ts';
import type { CoordinatorState } from '../coordinator_state.ts';
import { IdExpiry } from './id_expiry.ts';
import { ADVANCE_UNITS, OpenTransactions } from './open_transactions.ts';
import { isOpen, NO_PRODUCER_ID, type Circumstances, type Decision, type Transaction } from './transaction.ts';
import type { TransactionBudget } from './transaction_budget.ts';
import { momentNow, type TransactionHost } from './transaction_host.ts';
import { TransactionFormat, type TransactionRecord } from './transaction_records.ts';
import { TransactionStore } from './transaction_store.ts';
import { WaitingRequests } from './waiting_requests.ts';

/** The rules for one request. They are applied again each time the request has waited for something. */
export type Decide = (current: Transaction | undefined, at: Circumstances) => Decision;

/** Gets the error code for the client, and the state on which the rules have based it. After NONE, that state is committed. */
export type Respond = (errorCode: ErrorCode, state?: Transaction) => void;

interface Attempt {
  readonly id: string;
  readonly decide: Decide;
  readonly respond: Respond;
  readonly arrival: number;
  /** Infinity until the request has met a transaction that is ending. */
  waitsUntilMs: number;
}

/** The state of one partition of `__transaction_state`. It carries out what the rules decide. */
export class TransactionCoordinator implements CoordinatorState<TransactionRecord> {
  readonly format: TransactionFormat;
  readonly store: TransactionStore;
  readonly open: OpenTransactions;
  readonly #context: CoordinatorContext<TransactionRecord>;
  readonly #host: TransactionHost;
  readonly #budget: TransactionBudget;
  readonly #waiting: WaitingRequests;
  readonly #expiry: IdExpiry;
  #arrivals = 0;
  #isStopping = false;
  /** The id that the stall about missing markers names. */
  #stalledId: string | null = null;

  constructor(context: CoordinatorContext<TransactionRecord>, host: TransactionHost, budget: TransactionBudget) {
    this.#context = context;
    this.#host = host;
    this.#budget = budget;
    this.format = new TransactionFormat(host.level, () => momentNow(host.clock));
    this.store = new TransactionStore(context, budget);
    this.#waiting = new WaitingRequests(context.deadlines);
    this.open = new OpenTransactions(context, host, this.store, (id) => this.#completed(id));
    this.#expiry = new IdExpiry(context, host, this.store, budget);
  }

  /** Executes a request about one transactional id. */
  execute(id: string, decide: Decide, respond: Respond): void {
    this.#attempt({ id, decide, respond, arrival: this.#arrivals++, waitsUntilMs: Infinity }, NO_PRODUCER_ID);
  }

  /** Calls `visit` with each id, over as many turns as it takes. `visit` returns its cost in the units of `StepQueue`. */
  visitAll(visit: (id: string) => number, done: (isComplete: boolean) => void): void {
    const entries = this.store.entries()[Symbol.iterator]();
    const step = (allowance: number): number => {
      let units = 0;
      while (units < allowance) {
        const next = entries.next();
        if (next.done === true || this.store.isClosed) {
          done(!this.store.isClosed);
          return units;
        }
        units += visit(next.value[0]);
      }
      this.#context.steps.add(step);
      return units;
    };
    this.#context.steps.add(step);
  }

  get isTooLarge(): boolean {
    return this.#budget.isOverfull;
  }

  replay(record: TransactionRecord): void {
    this.store.replay(record);
  }

  /** Takes over the open transactions: their timeouts, and the markers that the predecessor may not have sent. */
  loaded(): void {
    const resume = (id: string): number => {
      if (!isOpen(this.store.latest(id)!)) return 1;
      this.open.advance(id);
      return ADVANCE_UNITS;
    };
    this.visitAll(resume, () => this.#expiry.plan());
  }

  answerWaiting(): void {
    this.#isStopping = true;
    this.#waiting.releaseAll();
  }

  unload(): void {
    this.store.close();
    this.answerWaiting();
    this.open.close();
    this.#expiry.close();
  }

  #attempt(attempt: Attempt, unusedProducerId: bigint): void {
    const { id, decide, respond } = attempt;
    if (this.store.isClosed) return respond(ErrorCode.NOT_COORDINATOR);
    const { clock, level } = this.#host;
    const current = this.store.latest(id);
    const decision = decide(current, { now: momentNow(clock), level: level(), unusedProducerId });
    switch (decision.kind) {
      case 'answer':
      case 'interim': {
        const settled = (errorCode: ErrorCode): void =>
          respond(errorCode === ErrorCode.NONE ? decision.errorCode : errorAfterOtherWrites(errorCode), current);
        return decision.kind === 'answer' ? this.store.confirm(settled) : this.store.afterCommit(id, settled);
      }
      case 'write':
        return this.#write(attempt, decision.next, () => respond(ErrorCode.NONE, decision.next));
      case 'wait':
        if (decision.abort === null) return this.#wait(attempt, current!);
        return this.#write(attempt, decision.abort, () => this.#attempt(attempt, NO_PRODUCER_ID));
      case 'new id':
        return this.#attemptWithNewId(attempt);
    }
  }

  #write({ id, respond }: Attempt, next: Transaction, committed: () => void): void {
    const refusal = this.store.admit(id, next);
    if (this.#budget.isCrowded) this.#expiry.hurry();
    if (refusal !== ErrorCode.NONE) return respond(refusal);
    this.open.write(id, next, (errorCode) => {
      if (errorCode === ErrorCode.NONE) return committed();
      if (!isTooLarge(errorCode)) return respond(storageErrorForClient(errorCode));
      // `admit` has checked the partitions, so the topic's limit is the cause. The producer retries until that is raised.
      // `OpenTransactions` reports this for an open transaction. A second message would keep replacing it before it is logged.
      const current = this.store.latest(id);
      if (current === undefined || !isOpen(current)) {
        this.#context.stalls.rejected('size', LIMIT_TOO_LOW, { transactionalId: id });
      }
      respond(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    });
  }

  #attemptWithNewId(attempt: Attempt): void {
    this.#host.producerIds.next((producerId) => {
      if (producerId !== null) {
        this.#context.stalls.clear('producer ids');
        return this.#attempt(attempt, producerId);
      }
      this.#context.stalls.rejected('producer ids', NO_PRODUCER_IDS, { transactionalId: attempt.id });
      attempt.respond(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    });
  }

  #wait(attempt: Attempt, prepared: Transaction): void {
    const { id, respond } = attempt;
    if (this.#isStopping) return respond(ErrorCode.NOT_COORDINATOR);
    const nowMs = this.#host.clock.monotonicMs();
    attempt.waitsUntilMs = Math.min(attempt.waitsUntilMs, nowMs + WAIT_MS_MAX);
    if (nowMs < attempt.waitsUntilMs) {
      return this.#waiting.add(id, attempt.arrival, attempt.waitsUntilMs, () => this.#attempt(attempt, NO_PRODUCER_ID));
    }
    if (nowMs - prepared.updated.monotonicMs >= SLOW_END_MS) this.#reportSlowEnd(id, prepared);
    respond(ErrorCode.CONCURRENT_TRANSACTIONS);
  }

  /** If the coordinator's own log is the cause, its writer reports that. */
  #reportSlowEnd(id: string, prepared: Transaction): void {
    const [topic] = this.open.unmarked(id, prepared);
    if (topic === undefined || this.store.committed(id) !== prepared) return;
    const waitsFor = `${topic.name}-${topic.partitions[0]}`;
    this.#stalledId = id;
    this.#context.stalls.rejected('transaction', MARKERS_MISSING, { transactionalId: id, waitsFor });
  }

  #completed(id: string): void {
    // If another id still lacks markers, its next rejection reports the stall again.
    if (id === this.#stalledId) this.#context.stalls.clear('transaction');
    this.#waiting.release(id);
  }
}

/** Long enough for markers that cross a network twice, and short enough not to hold up the client's connection. */
const WAIT_MS_MAX = 100;
const SLOW_END_MS = 5_000;
const MARKERS_MISSING =
  'a producer cannot continue because a partition has not stored the end of its last transaction: check that the partition has a leader and enough replicas in sync; with the old protocol, it also waits 35 s for a former leader that is silent';
const NO_PRODUCER_IDS =
  'transactional producers cannot start because the controller gives no producer ids: check that a controller is active';
const LIMIT_TOO_LOW =
  'a transactional producer waits because its record does not fit into a batch: raise max.message.bytes of __transaction_state';
