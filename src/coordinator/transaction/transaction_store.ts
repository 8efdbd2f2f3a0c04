import { ErrorCode } from '../../protocol/errors.ts';
import type { CoordinatorContext } from '../coordinator_kind.ts';
import type { Settled } from '../coordinator_state.ts';
import { MemoryAccount } from '../memory_budget.ts';
import { addCount, type Counts } from '../survey.ts';
import { TimelineMap } from '../timeline.ts';
import type { Producer, Transaction } from './transaction.ts';
import { memoryOf, openMemoryOf, type TransactionBudget } from './transaction_budget.ts';
import { batchBytesBound, type TransactionRecord } from './transaction_records.ts';

/** The transactional ids of one partition of `__transaction_state`, and the limits on what they may store. */
export class TransactionStore {
  /** The number of ids in each phase, by their latest states. */
  readonly phases: Counts = {};
  readonly #context: CoordinatorContext<TransactionRecord>;
  readonly #budget: TransactionBudget;
  readonly #states: TimelineMap<string, Transaction>;
  readonly #account: MemoryAccount;
  readonly #openAccount: MemoryAccount;
  /** By producer id. */
  readonly #firstEpochs = new Map<bigint, number>();
  #isClosed = false;

  constructor(context: CoordinatorContext<TransactionRecord>, budget: TransactionBudget) {
    this.#context = context;
    this.#budget = budget;
    this.#account = new MemoryAccount(budget);
    this.#openAccount = new MemoryAccount(budget.open);
    this.#states = new TimelineMap(context.timeline, (id, old, now) => {
      this.#account.add(memoryOf(id, now) - memoryOf(id, old));
      this.#openAccount.add(openMemoryOf(now) - openMemoryOf(old));
      if (old !== undefined) addCount(this.phases, old.phase, -1);
      if (now !== undefined) addCount(this.phases, now.phase, 1);
      if (old?.producerId === now?.producerId) return;
      if (old !== undefined) this.#firstEpochs.delete(old.producerId);
      // In another phase, the producer id comes from a prepare record, which may have been loaded.
      if (now?.phase === 'Empty' && context.timeline.changes !== null) {
        this.#firstEpochs.set(now.producerId, now.producerEpoch);
      }
    });
  }

  /** True once the partition is given up. Late callbacks must do nothing then. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Returns the state with all records that were written. Decisions build on it. */
  latest(id: string): Transaction | undefined {
    return this.#states.get(id);
  }

  /** Returns the state that every successor will load. Only this may be shown, or sent as a marker. */
  committed(id: string): Transaction | undefined {
    return this.#states.committed(id);
  }

  /** Returns the epoch with which InitProducerId has given out a producer id since the load, or else undefined. */
  firstEpochOf({ producerId }: Producer): number | undefined {
    return this.#firstEpochs.get(producerId);
  }

  /** Returns the latest states. They may change between two steps of the iteration. */
  entries(): Iterable<readonly [string, Transaction]> {
    return this.#states.entries();
  }

  replay({ transactionalId, transaction }: TransactionRecord): void {
    if (transaction === null) this.#states.delete(transactionalId);
    else this.#states.set(transactionalId, transaction);
  }

  /** Calls `settled` once the latest state of the id is committed. It does not wait for other ids if it already is. */
  afterCommit(id: string, settled: Settled): void {
    if (this.latest(id) === this.committed(id)) settled(ErrorCode.NONE);
    else this.#context.records.afterWrites(settled);
  }

  /**
   * Calls `settled` once the latest states are committed, and no other broker can have had newer ones. A coordinator that is
   * cut off does not know that it was replaced, but it cannot commit a record. So this writes one that changes nothing.
   */
  confirm(settled: Settled): void {
    this.#context.records.write([NO_CHANGE], settled);
  }

  /** Returns the error for a client whose change would exceed a limit, and reports it. A transaction may always end. */
  admit(id: string, next: Transaction): ErrorCode {
    const { records, stalls } = this.#context;
    const budget = this.#budget;
    if (next.phase === 'Ongoing' && batchBytesBound(id, next.partitions) > records.batchBytesMax) {
      const { batchBytesMax } = records;
      stalls.rejected('size', TOO_MANY_PARTITIONS, {
        transactionalId: id,
        wanted: next.partitions.size,
        batchBytesMax,
      });
      return ErrorCode.UNKNOWN_SERVER_ERROR;
    }
    if (budget.allows(this.latest(id), next)) return ErrorCode.NONE;
    stalls.rejected('budget', BUDGET_USED, {
      transactionalId: id,
      usedBytes: budget.usedBytes,
      bytesMax: budget.bytesMax,
    });
    return ErrorCode.COORDINATOR_NOT_AVAILABLE;
  }

  close(): void {
    this.#account.close();
    this.#openAccount.close();
    this.#isClosed = true;
  }
}

/** A tombstone for the empty id, which no producer can have. */
const NO_CHANGE: TransactionRecord = { transactionalId: '', transaction: null };
const TOO_MANY_PARTITIONS =
  'a transaction cannot add partitions because their list would not fit into one record: write to fewer partitions in a transaction, or raise max.message.bytes of __transaction_state';
const BUDGET_USED =
  'new transactional ids or partitions are refused because transactions have used up their memory: let producers keep their ids, lower transactional.id.expiration.ms, or raise millrace.transactions.bytes.max';
