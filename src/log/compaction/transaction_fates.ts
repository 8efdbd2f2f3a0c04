import { viewOf } from '../../base/bytes.ts';
import { SeededMap, SeededSet } from '../../base/seeded_map.ts';
import { DiskError, type Disk } from '../../port/disk.ts';
import type { Kernels } from '../../port/kernels.ts';
import { LogFailure } from '../log_failure.ts';
import type { ProducerId } from '../producer_id.ts';
import {
  abortedTransactionAt,
  abortedTransactionBytes,
  areSameChecksums,
  checksumOf,
  damagedIndex,
  isWellFormedIndex,
  stableEndOf,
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
  /** The indexes stay encoded, outside the heap. A log can have tens of millions of entries. */
  readonly #indexes: DataView[] = [];
  /** Where the entries of each producer are, in the order of their markers. See `PLACES_PER_INDEX`. */
  readonly #places = new SeededMap<ProducerId, number[]>();
  /** Producers with batches since their last marker. */
  readonly #withBatches = new SeededSet<ProducerId>();

  /**
   * Reads the transaction indexes of a log that is to be compacted. Those of later segments count as well, because
   * transactions that were aborted there may have begun earlier.
   */
  static read(
    disk: Disk,
    kernels: Kernels,
    { directory, transactionIndexes, endOffset }: CompactionPlan,
  ): TransactionFates | LogFailure {
    const fates = new TransactionFates();
    for (const index of transactionIndexes) {
      const { baseOffset, entries } = index;
      const bytes = readIndexBytes(disk, directory, baseOffset);
      if (bytes instanceof DiskError) return LogFailure.ofDisk(bytes);
      // The owner may have added entries since the plan was made. Those transactions end too late to matter.
      const planned = bytes.subarray(0, entries * abortedTransactionBytes);
      const isSound = areSameChecksums(checksumOf(kernels, planned), index);
      if (!isSound || !isWellFormedIndex(planned, baseOffset, Infinity)) return damagedIndex(directory, baseOffset);
      const stableEnd = fates.#add(viewOf(planned));
      if (baseOffset >= endOffset && stableEnd >= endOffset) break;
    }
    return fates;
  }

  /** Adds the next index of the log. Returns its highest last stable offset. */
  #add(index: DataView): number {
    const firstPlace = this.#indexes.length * PLACES_PER_INDEX;
    this.#indexes.push(index);
    let stableEnd = -1;
    for (let at = 0; at < index.byteLength; at += abortedTransactionBytes) {
      const transaction = abortedTransactionAt(index, at);
      const { producerId } = transaction;
      const known = this.#places.get(producerId);
      if (known === undefined) this.#places.set(producerId, [firstPlace + at]);
      else known.push(firstPlace + at);
      stableEnd = Math.max(stableEnd, stableEndOf(transaction));
    }
    return stableEnd;
  }

  #entryAt(place: number): AbortedTransaction {
    const number = Math.floor(place / PLACES_PER_INDEX);
    return abortedTransactionAt(this.#indexes[number]!, place - number * PLACES_PER_INDEX);
  }

  /** Returns the aborted transaction to which the producer's transactional batch at `offset` belongs, or null. */
  abortedAt(producerId: ProducerId, offset: number): AbortedTransaction | null {
    const places = this.#places.get(producerId);
    if (places === undefined) return null;
    let low = 0;
    let high = places.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#entryAt(places[middle]!).lastOffset >= offset) high = middle;
      else low = middle + 1;
    }
    if (low === places.length) return null;
    const transaction = this.#entryAt(places[low]!);
    return transaction.firstOffset <= offset ? transaction : null;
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

/** A place is the number of an index times this, plus the position in it. An index is smaller than its segment. */
const PLACES_PER_INDEX = 2 ** 31;
