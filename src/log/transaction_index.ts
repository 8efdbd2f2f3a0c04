import { viewOf } from '../base/bytes.ts';
import type { Disk } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import { int64At, setInt64At } from '../protocol/record_batch.ts';
import { readWholeFile, replaceFile, writeFully } from './atomic_file.ts';
import { LogFailure } from './log_failure.ts';
import { producerIdAt } from './producer_id.ts';
import type { ProducerId } from './producer_id.ts';
import { segmentPath } from './segment_names.ts';

/**
 * Transactions aborted by the markers in a segment, `<base offset>.txnindex`, in the order of the markers. The file
 * exists only if there are any. Each entry has Kafka's format:
 *
 *     0 version 2 (0) | 2 producer id 8 | 10 first offset 8 | 18 last offset 8 | 26 last stable offset 8
 */
const VERSION = 0;
export const abortedTransactionBytes = 34;

/** A transaction whose records are hidden from read_committed. */
export interface AbortedTransaction {
  readonly producerId: ProducerId;
  /** Offset of its first record in this partition. */
  readonly firstOffset: number;
  /** Offset of its marker. */
  readonly lastOffset: number;
  /** Last stable offset after the marker was written. Readers use `stableEndOf`. */
  readonly lastStableOffset: number;
}

/**
 * Returns an offset below which no later entry has records. A follower of Apache Kafka can store too high a value: the start of a
 * transaction that it has fetched together with the marker, but that begins behind it.
 */
export function stableEndOf({ lastOffset, lastStableOffset }: AbortedTransaction): number {
  return Math.min(lastStableOffset, lastOffset + 1);
}

/** What an index must contain. The file has no checksum of its own, see `transaction_index_marks.ts`. */
export interface IndexChecksum {
  readonly entries: number;
  /** CRC-32C of these entries. */
  readonly crc: number;
}

/** The checksum of a segment without aborted transactions. */
export const noneAborted: IndexChecksum = { entries: 0, crc: 0 };

/** Returns the checksum of an index with these bytes, which follow the entries of `before`. */
export function checksumOf(kernels: Kernels, bytes: Uint8Array, before = noneAborted): IndexChecksum {
  if (bytes.length === 0) return before;
  const entries = before.entries + bytes.length / abortedTransactionBytes;
  return { entries, crc: kernels.crc32c(bytes, 0, bytes.length, before.crc) };
}

export function areSameChecksums(one: IndexChecksum, other: IndexChecksum): boolean {
  return one.entries === other.entries && one.crc === other.crc;
}

/** Returns the failure of whoever finds that the index of an open log is not what the owner has written. */
export function damagedIndex(directory: string, baseOffset: number): LogFailure {
  const detail = 'the index of aborted transactions is missing or damaged; restart the node to have it rebuilt';
  return new LogFailure('corrupt', segmentPath(directory, baseOffset, '.txnindex'), detail);
}

/** Collects the entries of an index in their encoded form, outside the heap. */
export class IndexEntries {
  /** Number of entries. Set it to 0 to begin again. */
  length = 0;
  #view: DataView;

  constructor(capacity = 0) {
    this.#view = new DataView(new ArrayBuffer(capacity * abortedTransactionBytes));
  }

  /** Valid until the next `push`. */
  get bytes(): Uint8Array {
    return new Uint8Array(this.#view.buffer, 0, this.length * abortedTransactionBytes);
  }

  push({ producerId, firstOffset, lastOffset, lastStableOffset }: AbortedTransaction): void {
    const at = this.length * abortedTransactionBytes;
    if (at === this.#view.byteLength) {
      const larger = new Uint8Array(2 * at + abortedTransactionBytes);
      larger.set(this.bytes);
      this.#view = viewOf(larger);
    }
    const view = this.#view;
    view.setInt16(at, VERSION);
    view.setBigInt64(at + 2, BigInt(producerId));
    setInt64At(view, at + 10, firstOffset);
    setInt64At(view, at + 18, lastOffset);
    setInt64At(view, at + 26, lastStableOffset);
    this.length++;
  }
}

export function encodeAbortedTransactions(transactions: readonly AbortedTransaction[]): Uint8Array {
  const entries = new IndexEntries(transactions.length);
  for (const transaction of transactions) entries.push(transaction);
  return entries.bytes;
}

/**
 * Returns false if the index is torn or damaged. Valid markers ascend and are in `[baseOffset, endOffset)`, and no
 * transaction begins behind its marker. Keeps no entry, because the objects for a whole segment can fill a heap.
 */
export function isWellFormedIndex(bytes: Uint8Array, baseOffset: number, endOffset: number): boolean {
  if (bytes.length % abortedTransactionBytes !== 0) return false;
  const view = viewOf(bytes);
  let markerMin = baseOffset;
  for (let at = 0; at < bytes.length; at += abortedTransactionBytes) {
    const { firstOffset, lastOffset, lastStableOffset } = abortedTransactionAt(view, at);
    if (view.getInt16(at) !== VERSION || lastOffset < markerMin || lastOffset >= endOffset) return false;
    if (firstOffset < 0 || firstOffset > lastOffset || lastStableOffset < 0) return false;
    markerMin = lastOffset + 1;
  }
  return true;
}

/** Decodes the entry that begins at byte `at`. */
export function abortedTransactionAt(view: DataView, at: number): AbortedTransaction {
  return {
    producerId: producerIdAt(view, at + 2),
    firstOffset: int64At(view, at + 10),
    lastOffset: int64At(view, at + 18),
    lastStableOffset: int64At(view, at + 26),
  };
}

/** Decodes a few entries. Returns null unless they are well-formed. */
export function parseAbortedTransactions(
  bytes: Uint8Array,
  baseOffset: number,
  endOffset: number,
): AbortedTransaction[] | null {
  if (!isWellFormedIndex(bytes, baseOffset, endOffset)) return null;
  const view = viewOf(bytes);
  const transactions: AbortedTransaction[] = [];
  for (let at = 0; at < bytes.length; at += abortedTransactionBytes) transactions.push(abortedTransactionAt(view, at));
  return transactions;
}

/** Returns no bytes if the file is missing. `suffix` ends the name of a file that does not belong to the log yet. */
export function readIndexBytes(disk: Disk, directory: string, baseOffset: number, suffix = ''): Uint8Array | DiskError {
  const bytes = readWholeFile(disk, segmentPath(directory, baseOffset, '.txnindex') + suffix);
  return bytes instanceof DiskError && bytes.code === 'ENOENT' ? new Uint8Array(0) : bytes;
}

/** Replaces the whole index, or removes the file if there are no entries. */
export function replaceTransactionIndex(
  disk: Disk,
  directory: string,
  baseOffset: number,
  bytes: Uint8Array,
): DiskError | null {
  const path = segmentPath(directory, baseOffset, '.txnindex');
  if (bytes.length > 0) return replaceFile(disk, path, bytes);
  const error = disk.unlink(path);
  return error === null || error.code === 'ENOENT' ? null : error;
}

/**
 * Removes the transactions whose markers are at or above `endOffset`, because the segment was cut there, and returns the
 * new checksum. Does not sync: until the segment is synced, a start rebuilds the index. An index that does not fit
 * `checksum` stays as it is, and so does the checksum. `openProducers` then rebuilds it.
 */
export function cutTransactionIndex(
  { disk, kernels }: { readonly disk: Disk; readonly kernels: Kernels },
  directory: string,
  baseOffset: number,
  endOffset: number,
  checksum: IndexChecksum,
): IndexChecksum | DiskError {
  const bytes = readIndexBytes(disk, directory, baseOffset);
  if (bytes instanceof DiskError) return bytes;
  if (!isWellFormedIndex(bytes, baseOffset, Infinity)) return checksum;
  if (!areSameChecksums(checksumOf(kernels, bytes), checksum)) return checksum;
  const view = viewOf(bytes);
  let { entries } = checksum;
  while (entries > 0 && abortedTransactionAt(view, (entries - 1) * abortedTransactionBytes).lastOffset >= endOffset) {
    entries--;
  }
  if (entries === checksum.entries) return checksum;
  const kept = bytes.subarray(0, entries * abortedTransactionBytes);
  if (entries === 0) return replaceTransactionIndex(disk, directory, baseOffset, kept) ?? noneAborted;
  const file = disk.open(segmentPath(directory, baseOffset, '.txnindex'), 'write');
  if (file instanceof DiskError) return file;
  const error = file.truncate(kept.length);
  file.close();
  return error ?? checksumOf(kernels, kept);
}

/** Appends to an index that has `entries` entries. Overwrites what a failed attempt has left behind them. */
export function appendToTransactionIndex(
  disk: Disk,
  directory: string,
  baseOffset: number,
  entries: number,
  bytes: Uint8Array,
): DiskError | null {
  const file = disk.open(segmentPath(directory, baseOffset, '.txnindex'), 'write');
  if (file instanceof DiskError) return file;
  const error = writeFully(file, bytes, entries * abortedTransactionBytes);
  file.close();
  return error;
}
