import type { Disk, File } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import { LogFailure } from './log_failure.ts';
import { segmentPath } from './segment_names.ts';
import {
  abortedTransactionBytes,
  damagedIndex,
  parseAbortedTransactions,
  stableEndOf,
  type AbortedTransaction,
} from './transaction_index.ts';

/** Neighbouring entries of an index. The three offsets stay in memory, so that a search can skip the page. */
interface Page {
  readonly entries: number;
  readonly firstOffsetMin: number;
  readonly lastOffsetMax: number;
  readonly lastStableOffsetMax: number;
  /** Null after other pages have taken the memory. */
  transactions: readonly AbortedTransaction[] | null;
}

/** The pages of one thread whose entries are in memory. Those that were read first go first. */
export class LoadedPages {
  readonly #pages = new Set<Page>();

  add(page: Page): void {
    this.#pages.add(page);
    if (this.#pages.size > LOADED_PAGES_MAX) this.drop(this.#pages.values().next().value!);
  }

  drop(page: Page): void {
    page.transactions = null;
    this.#pages.delete(page);
  }
}

/**
 * Searches the transaction index of one segment, and decodes only the pages that a search needs. Blocks while it does.
 * Each entry is read once to compare the index with the owner's checksum, and a page is checked whenever it is read.
 * Valid as long as the index only grows, so until the partition's `readEpoch` changes. Keeps no file open.
 */
export class TransactionIndexPages {
  /** True if the last search has asked the disk. */
  hasUsedDisk = false;
  readonly #disk: Disk;
  readonly #kernels: Kernels;
  readonly #loaded: LoadedPages;
  readonly #directory: string;
  readonly #baseOffset: number;
  readonly #pages = new Map<number, Page>();
  /** Number of entries that were compared with the owner's checksum. */
  #entries = 0;
  /** By page: CRC of these entries, from the beginning of the file to the end of the page. */
  readonly #crcs: number[] = [];
  /** True if the segment was closed at that time. */
  #isFinal = false;
  #file: File | null = null;

  constructor(disk: Disk, kernels: Kernels, loaded: LoadedPages, directory: string, baseOffset: number) {
    this.#disk = disk;
    this.#kernels = kernels;
    this.#loaded = loaded;
    this.#directory = directory;
    this.#baseOffset = baseOffset;
  }

  /**
   * Adds the transactions with records in `[offset, endOffset)` to `out`. Returns true if later segments have none.
   *
   * @param entries the number of entries that the owner has published, or null for all entries of a closed segment
   * @param crc the CRC that the owner has published for them
   */
  collect(
    offset: number,
    endOffset: number,
    entries: number | null,
    crc: number,
    out: AbortedTransaction[],
  ): boolean | LogFailure {
    this.hasUsedDisk = false;
    const outcome =
      (entries === null ? this.#checkClosed(crc) : this.#checkUpTo(entries, crc)) ??
      this.#search(offset, endOffset, out);
    this.#file?.close();
    this.#file = null;
    return outcome;
  }

  #checkClosed(crc: number): LogFailure | null {
    if (this.#isFinal) return null;
    const file = this.#open();
    const bytes = file instanceof DiskError ? (file.code === 'ENOENT' ? 0 : file) : file.size();
    if (bytes instanceof DiskError) return LogFailure.ofDisk(bytes);
    if (bytes % abortedTransactionBytes !== 0) return this.#damaged();
    const failure = this.#checkUpTo(bytes / abortedTransactionBytes, crc);
    this.#isFinal = failure === null && (this.#crcs.at(-1) ?? 0) === crc;
    return this.#isFinal ? null : (failure ?? this.#damaged());
  }

  /** Reads the entries that are new, and accepts them if all together have this CRC. */
  #checkUpTo(entries: number, crc: number): LogFailure | null {
    if (entries <= this.#entries) return null;
    const crcs: number[] = [];
    let found = this.#crcs.at(-1) ?? 0;
    for (let from = this.#entries; from < entries;) {
      const to = Math.min(entries, from - (from % PAGE_ENTRIES) + CHECKED_PAGES * PAGE_ENTRIES);
      const bytes = this.#readEntries(from, to - from);
      if (bytes instanceof LogFailure) return bytes;
      for (let at = 0; from < to;) {
        const count = Math.min(to - from, PAGE_ENTRIES - (from % PAGE_ENTRIES));
        const end = at + count * abortedTransactionBytes;
        found = this.#kernels.crc32c(bytes, at, end, found);
        crcs.push(found);
        at = end;
        from += count;
      }
    }
    if (found !== crc) return this.#damaged();
    this.#crcs.length = Math.floor(this.#entries / PAGE_ENTRIES);
    for (const each of crcs) this.#crcs.push(each);
    this.#entries = entries;
    return null;
  }

  #search(offset: number, endOffset: number, out: AbortedTransaction[]): boolean | LogFailure {
    const pageCount = Math.ceil(this.#entries / PAGE_ENTRIES);
    let low = 0;
    for (let high = pageCount; low < high;) {
      const middle = (low + high) >>> 1;
      const page = this.#page(middle);
      if (page instanceof LogFailure) return page;
      if (page.lastOffsetMax >= offset) high = middle;
      else low = middle + 1;
    }
    for (let number = low; number < pageCount; number++) {
      let page = this.#page(number);
      if (page instanceof LogFailure) return page;
      if (page.firstOffsetMin < endOffset) {
        if (page.transactions === null) page = this.#read(number);
        if (page instanceof LogFailure) return page;
        for (const each of page.transactions!) {
          if (each.lastOffset >= offset && each.firstOffset < endOffset) out.push(each);
        }
      }
      if (page.lastStableOffsetMax >= endOffset) return true;
    }
    return false;
  }

  #entriesOf(number: number): number {
    return Math.min(PAGE_ENTRIES, this.#entries - number * PAGE_ENTRIES);
  }

  #page(number: number): Page | LogFailure {
    const page = this.#pages.get(number);
    return page?.entries === this.#entriesOf(number) ? page : this.#read(number);
  }

  #readEntries(first: number, count: number): Uint8Array | LogFailure {
    const file = this.#open();
    if (file instanceof DiskError) return file.code === 'ENOENT' ? this.#damaged() : LogFailure.ofDisk(file);
    const bytes = new Uint8Array(count * abortedTransactionBytes);
    for (let at = 0; at < bytes.length;) {
      const read = file.read(bytes, at, bytes.length - at, first * abortedTransactionBytes + at);
      if (read instanceof DiskError) return LogFailure.ofDisk(read);
      if (read === 0) return this.#damaged();
      at += read;
    }
    return bytes;
  }

  #read(number: number): Page | LogFailure {
    const entries = this.#entriesOf(number);
    const bytes = this.#readEntries(number * PAGE_ENTRIES, entries);
    if (bytes instanceof LogFailure) return bytes;
    const crc = this.#kernels.crc32c(bytes, 0, bytes.length, number === 0 ? 0 : this.#crcs[number - 1]);
    if (crc !== this.#crcs[number]) return this.#damaged();
    const transactions = parseAbortedTransactions(bytes, this.#baseOffset, Infinity);
    if (transactions === null) return this.#damaged();
    let firstOffsetMin = Infinity;
    let lastStableOffsetMax = -1;
    for (const transaction of transactions) {
      firstOffsetMin = Math.min(firstOffsetMin, transaction.firstOffset);
      lastStableOffsetMax = Math.max(lastStableOffsetMax, stableEndOf(transaction));
    }
    const lastOffsetMax = transactions.at(-1)!.lastOffset;
    const page = { entries, firstOffsetMin, lastOffsetMax, lastStableOffsetMax, transactions };
    const outdated = this.#pages.get(number);
    if (outdated !== undefined) this.#loaded.drop(outdated);
    this.#pages.set(number, page);
    this.#loaded.add(page);
    return page;
  }

  #open(): File | DiskError {
    this.hasUsedDisk = true;
    const file = this.#file ?? this.#disk.open(segmentPath(this.#directory, this.#baseOffset, '.txnindex'), 'read');
    if (!(file instanceof DiskError)) this.#file = file;
    return file;
  }

  #damaged(): LogFailure {
    return damagedIndex(this.#directory, this.#baseOffset);
  }
}

/** A page takes about 4 KiB of the file. */
const PAGE_ENTRIES = 120;
/** Number of pages that the comparison with the checksum reads at once. */
const CHECKED_PAGES = 64;
const LOADED_PAGES_MAX = 1024;
