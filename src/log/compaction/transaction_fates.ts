import { DiskError, type Disk } from '../../port/disk.ts';
import type { Kernels } from '../../port/kernels.ts';
import { LogFailure } from '../log_failure.ts';
import type { ProducerId } from '../producer_id.ts';
import {
  abortedTransactionBytes,
  areSameChecksums,
  checksumOf,
  damagedIndex,
  parseAbortedTransactions,
  readIndexBytes,
  type AbortedTransaction,
} from '../transaction_index.ts';
import type { CompactionPlan } from './compaction_plan.ts';

/**
 * Knows which records belong to aborted transactions, and which transaction markers are no longer needed. A marker is
 * needed as long as the log has batches of its transaction, even empty ones: without the marker, a scan of the log
 * would find an open transaction.
 *
 * To decide about markers, all batches of the log must be reported in order, across segments.
 */
export class TransactionFates {
  /** Aborted transactions of each producer, in the order of their markers. */
  readonly #aborted = new Map<ProducerId, AbortedTransaction[]>();
  /** Producers with batches since their last marker. */
  readonly #withBatches = new Set<ProducerId>();

  /**
   * Reads the transaction indexes of a log that is to be compacted. Those of later segments count as well, because
   * transactions that were aborted there may have begun earlier.
   */
  static read(
    disk: Disk,
    kernels: Kernels,
    { directory, transactionIndexes, endOffset }: CompactionPlan,
  ): TransactionFates | LogFailure {
    const all: AbortedTransaction[] = [];
    for (const index of transactionIndexes) {
      const { baseOffset, entries } = index;
      const bytes = readIndexBytes(disk, directory, baseOffset);
      if (bytes instanceof DiskError) return LogFailure.ofDisk(bytes);
      // The owner may have added entries since the plan was made. Those transactions end too late to matter.
      const planned = bytes.subarray(0, entries * abortedTransactionBytes);
      const isSound = areSameChecksums(checksumOf(kernels, planned), index);
      const transactions = isSound ? parseAbortedTransactions(planned, baseOffset, Infinity) : null;
      if (transactions === null) return damagedIndex(directory, baseOffset);
      const isLater = baseOffset >= endOffset;
      for (const transaction of transactions) all.push(transaction);
      if (isLater && transactions.some(({ lastStableOffset }) => lastStableOffset >= endOffset)) break;
    }
    return new TransactionFates(all);
  }

  /** @param aborted the entries of all transaction indexes that concern the log, in the order of their markers */
  private constructor(aborted: readonly AbortedTransaction[]) {
    for (const transaction of aborted) {
      const known = this.#aborted.get(transaction.producerId);
      if (known === undefined) this.#aborted.set(transaction.producerId, [transaction]);
      else known.push(transaction);
    }
  }

  /** Returns the aborted transaction to which the producer's transactional batch at `offset` belongs, or null. */
  abortedAt(producerId: ProducerId, offset: number): AbortedTransaction | null {
    const all = this.#aborted.get(producerId);
    if (all === undefined) return null;
    let low = 0;
    let high = all.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (all[middle]!.lastOffset >= offset) high = middle;
      else low = middle + 1;
    }
    const transaction = all[low];
    return transaction !== undefined && transaction.firstOffset <= offset ? transaction : null;
  }

  /** Notes a transactional batch of the producer. */
  passedBatch(producerId: ProducerId): void {
    this.#withBatches.add(producerId);
  }

  /** Notes a transaction marker of the producer. Returns true if no batch of its transaction was passed. */
  passedMarker(producerId: ProducerId): boolean {
    return !this.#withBatches.delete(producerId);
  }
}
