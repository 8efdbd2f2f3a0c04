import { executorOf, type Executor } from '../../calls/executor.ts';
import { Call } from '../../calls/table.ts';
import { CALL_ANSWER_BYTES_MAX } from '../../calls/thread_calls.ts';
import { NO_COMPILER, type Pattern } from '../../port/patterns.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { ListTransactionsRequest, ListTransactionsResponse } from '../../protocol/schema/66_list_transactions.ts';
import type { LedState } from '../coordinator_kind.ts';
import type { TimeShare } from '../time_share.ts';
import { PHASES, type Transaction } from './transaction.ts';
import type { TransactionCoordinator } from './transaction_coordinator.ts';
import type { TransactionHost } from './transaction_host.ts';

type Partitions = Iterable<LedState<TransactionCoordinator>>;

/** Answers ListTransactions for all partitions that this shard leads, in steps. The caller asks every shard. */
export function listTransactions(
  partitions: () => Partitions,
  { clock, log, patterns }: TransactionHost,
  compiling: TimeShare,
): Executor {
  return executorOf(Call.ListTransactions, (request, answer, fail) => {
    const reject = (errorCode: ErrorCode): void =>
      answer({ errorCode, unknownStateFilters: [], transactionStates: [] });
    const rejectPattern = (why: string): void => {
      log.info('ListTransactions was refused because of its pattern: use a simple expression in the syntax of RE2', {
        why,
      });
      reject(ErrorCode.INVALID_REGULAR_EXPRESSION);
    };
    const states: TransactionCoordinator[] = [];
    for (const { state, rejection } of partitions()) {
      if (state !== null) states.push(state);
      else if (rejection === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) return reject(rejection);
      // The load has failed. `find-hanging` would advise aborting whatever the list leaves out, committed or not.
      else return reject(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    }
    const expression = request.transactionalIdPattern ?? '';
    if (expression !== '' && compiling.isSpent) return reject(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    const pattern = expression === '' ? null : compiling.spend(() => patterns.compile(expression));
    if (pattern === NO_COMPILER) return reject(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    if (typeof pattern === 'string') return rejectPattern(pattern);
    const listing = new Listing(request, pattern, clock.wallMs());
    const listNext = (isComplete: boolean): void => {
      if (!isComplete) return reject(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
      if (listing.isTooCostly) return rejectPattern('it is too large for the length of the transactional ids');
      if (listing.isTooLong) {
        log.warn('ListTransactions was refused because the ids take more than 64 MiB: ask with a filter');
        return fail();
      }
      const state = states.pop();
      if (state !== undefined) return state.visitAll((id) => listing.add(id, state.store.committed(id)), listNext);
      const unknownStateFilters = [...new Set(request.stateFilters)].filter((name) => !STATE_NAMES.has(name));
      answer({ errorCode: ErrorCode.NONE, unknownStateFilters, transactionStates: listing.found });
    };
    listNext(true);
  });
}

/** Collects the ids that pass all filters of a request. */
class Listing {
  readonly found: ListTransactionsResponse['transactionStates'][number][] = [];
  /** True if the pattern has met an id on which one match could hold up the shard. */
  isTooCostly = false;
  readonly #phases: ReadonlySet<string>;
  /** Ascending. V8 hashes a BigInt without a seed, so a client could choose ids with which a set takes quadratic time. */
  readonly #producerIds: BigInt64Array;
  readonly #startedBeforeMs: number;
  readonly #pattern: Pattern | null;
  #bytes = 0;

  constructor(request: ListTransactionsRequest, pattern: Pattern | null, wallMs: number) {
    this.#phases = new Set(request.stateFilters);
    this.#producerIds = new BigInt64Array(request.producerIdFilters).sort();
    this.#startedBeforeMs = request.durationFilter < 0n ? Infinity : wallMs - Number(request.durationFilter);
    this.#pattern = pattern;
  }

  get isTooLong(): boolean {
    return this.#bytes > CALL_ANSWER_BYTES_MAX;
  }

  /** Returns its cost in the units of `StepQueue`. */
  add(transactionalId: string, transaction: Transaction | undefined): number {
    if (transaction === undefined || this.isTooCostly || this.isTooLong) return 1;
    const { phase, producerId, started } = transaction;
    if (this.#phases.size > 0 && !this.#phases.has(phase)) return 1;
    if (this.#producerIds.length > 0 && !hasId(this.#producerIds, producerId)) return 1;
    if (started.wallMs >= this.#startedBeforeMs) return 1;
    const matchSteps = (this.#pattern?.size ?? 0) * (transactionalId.length + 1);
    this.isTooCostly = matchSteps > MATCH_STEPS_MAX;
    if (!this.isTooCostly && (this.#pattern?.matches(transactionalId) ?? true)) {
      this.#bytes += (BEYOND_ASCII.test(transactionalId) ? 3 : 1) * transactionalId.length + ENTRY_BYTES_MAX;
      this.found.push({ transactionalId, producerId, transactionState: phase });
    }
    return 1 + matchSteps / MATCH_STEPS_A_UNIT;
  }
}

function hasId(ascending: BigInt64Array, id: bigint): boolean {
  let [low, high] = [0, ascending.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ascending[middle]! < id) low = middle + 1;
    else high = middle;
  }
  return ascending[low] === id;
}

/** Apache Kafka knows two more names, although no id is ever listed in these states. */
const STATE_NAMES: ReadonlySet<string> = new Set([...PHASES, 'Dead', 'PrepareEpochFence']);
const ENTRY_BYTES_MAX = 27;
/** A million steps took 15 ms. */
const MATCH_STEPS_MAX = 1_000_000;
const MATCH_STEPS_A_UNIT = 64;
const BEYOND_ASCII = /[\u0080-\uffff]/;
