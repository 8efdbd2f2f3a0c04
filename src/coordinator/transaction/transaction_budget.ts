import type { TransactionConfig } from '../../config/node_config.ts';
import { MemoryBudget } from '../memory_budget.ts';
import { isOpen, type Transaction } from './transaction.ts';

/**
 * The memory that the transactional ids of one shard take, as an estimate that errs on the high side.
 *
 * | what | is rejected from, in parts of `millrace.transactions.bytes.max` |
 * | --- | --- |
 * | a new id | 1 |
 * | a further partition, or a new transaction of a known id | 5/4, but only if open transactions take 1/4 or the load limit is reached |
 * | a new epoch, a commit, an abort | never |
 */
export class TransactionBudget extends MemoryBudget {
  readonly bytesMax: number;
  /** The part of `usedBytes` that the ends of transactions will free. */
  readonly open = new MemoryBudget();
  /** True once the shard has logged that ids expire early. */
  hasRemovedEarly = false;
  readonly #loadedBytesMax: number;

  constructor({ bytesMax, loadedBytesMax }: Pick<TransactionConfig, 'bytesMax' | 'loadedBytesMax'>) {
    super();
    this.bytesMax = bytesMax;
    this.#loadedBytesMax = loadedBytesMax;
  }

  /** True if the heap is in danger. Only a load can take so much, because a log does not ask for space. */
  get isOverfull(): boolean {
    return this.usedBytes > this.#loadedBytesMax;
  }

  /** True while idle ids must make room, so that no new one is rejected. */
  get isCrowded(): boolean {
    return this.usedBytes >= this.bytesMax * (7 / 8);
  }

  allows(current: Transaction | undefined, next: Transaction): boolean {
    if (current === undefined) return this.usedBytes < this.bytesMax;
    if (next.phase !== 'Ongoing' || this.usedBytes < this.bytesMax * (5 / 4)) return true;
    // After a takeover, idle ids can exceed the budget for days. Known producers go on, as long as the next start can load the log.
    const afterBytes = this.usedBytes + openMemoryOf(next) - openMemoryOf(current);
    return this.open.usedBytes < this.bytesMax / 4 && afterBytes <= this.#loadedBytesMax;
  }
}

/** Returns the memory of an id in this state. */
export function memoryOf(transactionalId: string, transaction: Transaction | undefined): number {
  if (transaction === undefined) return 0;
  return ID_BYTES + 2 * transactionalId.length + openMemoryOf(transaction);
}

/** Returns the memory that the end of the transaction will free. */
export function openMemoryOf(transaction: Transaction | undefined): number {
  if (transaction === undefined || !isOpen(transaction)) return 0;
  const { topics, nameLength, size } = transaction.partitions;
  return OPEN_BYTES + TOPIC_BYTES * topics.length + nameLength + PARTITION_BYTES * size;
}

const ID_BYTES = 550;
/** Includes the deadline. */
const OPEN_BYTES = 1_200;
const TOPIC_BYTES = 200;
/** Mostly for its marker, which takes 210 bytes while it waits. It counts from the start, because no end is refused. */
const PARTITION_BYTES = 256;
