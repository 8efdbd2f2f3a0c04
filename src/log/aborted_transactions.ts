import type { Disk } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import { RowSnapshot } from '../shared-memory/partition_table.ts';
import type { PartitionTable } from '../shared-memory/partition_table.ts';
import { SegmentEntry } from '../shared-memory/segment_lists.ts';
import type { SegmentListReader } from '../shared-memory/segment_lists.ts';
import { LogFailure } from './log_failure.ts';
import type { AbortedTransaction } from './transaction_index.ts';
import { LoadedPages, TransactionIndexPages } from './transaction_index_pages.ts';

export interface AbortedTransactionsOptions {
  readonly disk: Disk;
  readonly kernels: Kernels;
  readonly table: PartitionTable;
  readonly segmentLists: SegmentListReader;
  /** Returns the directory of the replica that the partition table has in that slot. */
  readonly directoryOf: (slot: number) => string;
  /** Called when an index cannot be read although the owner has not changed the log. */
  readonly failed: (slot: number, failure: LogFailure) => void;
  /** Number of partitions whose indexes are kept in memory. */
  readonly partitionsMax: number;
}

/** The indexes read for one partition. They stay valid while the partition's row has the same two epochs. */
interface KnownPartition {
  readonly rowEpoch: number;
  readonly readEpoch: number;
  /** By the segment's base offset. */
  readonly indexes: Map<number, TransactionIndexPages>;
}

/**
 * Tells a read_committed fetch which transactions were aborted (KIP-98). One instance serves one thread and reads the
 * transaction indexes of every partition of the node. A partition without aborted transactions costs one look at its
 * row.
 */
export class AbortedTransactions {
  /** Reason for the last `failed` answer. */
  failure: LogFailure | null = null;
  readonly #options: AbortedTransactionsOptions;
  /** By slot, least recently used first. */
  readonly #known = new Map<number, KnownPartition>();
  readonly #loaded = new LoadedPages();
  readonly #entry = new SegmentEntry();
  readonly #rowNow = new RowSnapshot();

  constructor(options: AbortedTransactionsOptions) {
    this.#options = options;
  }

  /**
   * Fills `out` with the aborted transactions that have records in `[offset, endOffset)`, in the order of their
   * markers. The markers themselves may lie outside of that range. `row` is the snapshot under which the records were
   * read. The status `changed` means that the log was modified since, and that the caller must discard those records.
   */
  collect(
    row: RowSnapshot,
    offset: number,
    endOffset: number,
    out: AbortedTransaction[],
  ): 'found' | 'changed' | 'failed' {
    out.length = 0;
    if (row.abortedTransactions === 0 || offset >= endOffset) return 'found';
    const { segmentLists, table } = this.#options;
    if (row.segmentCount === 0) return 'changed';
    const known = this.#knownOf(row);
    for (let index = Math.max(0, segmentLists.floor(row, offset)); index < row.segmentCount; index++) {
      segmentLists.read(row, index, this.#entry);
      if (!table.hasSameSegments(row)) return 'changed';
      const pages = this.#indexOf(row, this.#entry.baseOffset, known);
      const isComplete =
        index + 1 < row.segmentCount
          ? pages.collect(offset, endOffset, null, this.#entry.abortedCrc, out)
          : pages.collect(offset, endOffset, row.activeAborted, row.activeAbortedCrc, out);
      // An index that the owner has just renamed looks like a lost one.
      if (pages.hasUsedDisk && this.#hasChanged(row)) {
        this.closeSlot(row.slot);
        return 'changed';
      }
      if (isComplete instanceof LogFailure) {
        this.failure = isComplete;
        this.#options.failed(row.slot, isComplete);
        return 'failed';
      }
      if (isComplete) break;
    }
    return 'found';
  }

  /** Forgets the indexes of a slot whose row was freed or moved. */
  closeSlot(slot: number): void {
    this.#known.delete(slot);
  }

  #knownOf({ slot, rowEpoch, readEpoch }: RowSnapshot): KnownPartition {
    let known = this.#known.get(slot);
    this.#known.delete(slot);
    if (known?.rowEpoch !== rowEpoch || known.readEpoch !== readEpoch) {
      known = { rowEpoch, readEpoch, indexes: new Map() };
    }
    this.#known.set(slot, known);
    if (this.#known.size > this.#options.partitionsMax) this.#known.delete(this.#known.keys().next().value!);
    return known;
  }

  #indexOf(row: RowSnapshot, baseOffset: number, { indexes }: KnownPartition): TransactionIndexPages {
    let pages = indexes.get(baseOffset);
    if (pages === undefined) {
      const { disk, kernels, directoryOf } = this.#options;
      pages = new TransactionIndexPages(disk, kernels, this.#loaded, directoryOf(row.slot), baseOffset);
      indexes.set(baseOffset, pages);
    }
    return pages;
  }

  #hasChanged({ slot, rowEpoch, readEpoch }: RowSnapshot): boolean {
    const now = this.#rowNow;
    return !this.#options.table.snapshot(slot, now) || now.rowEpoch !== rowEpoch || now.readEpoch !== readEpoch;
  }
}
