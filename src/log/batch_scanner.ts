import type { File } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import {
  ATTRIBUTES_AT,
  int64At,
  isControl,
  PRODUCER_ID_AT,
  sizeOf,
  TRANSACTIONAL_BIT,
} from '../protocol/record_batch.ts';
import {
  batchIsLegacy,
  batchLastOffset,
  batchLeaderEpoch,
  batchMaxTimestamp,
  headerBytesMax,
  isPlausibleHeader,
} from './batch_header.ts';
import { producerIdAt } from './producer_id.ts';
import { RunningCrc } from './running_crc.ts';

/**
 * Why a scan stopped:
 *
 * - `end`: the last batch ends where the file ends.
 * - `invalid`: a whole, valid batch does not follow (it is torn, zeros, has a wrong CRC, or its offset goes back).
 * - `error`: the disk failed.
 */
export type ScanEnd = 'end' | 'invalid' | 'error';

/** Value of `checkedFrom` in `BatchScanner.begin`: check the CRC of no batch. */
export const checkNone = Infinity;

/**
 * A small buffer is enough for headers. When whole batches are read to check their CRC, a larger one saves system
 * calls.
 */
const headMemoryBytes = 16 * 1024;
const wholeMemoryBytes = 256 * 1024;

/**
 * Walks through the batches of a segment file: headers only, or with a CRC check from a given offset on. Blocks. For
 * the owner of the log. One scanner can serve many logs, which saves allocating its buffer for each of them.
 */
export class BatchScanner {
  /** Position and header fields of the current batch. After the scan has stopped: the position where it stopped. */
  position = 0;
  bytes = 0;
  baseOffset = 0;
  lastOffset = 0;
  maxTimestamp = -1;
  leaderEpoch = -1;
  stopped: ScanEnd = 'end';
  error: DiskError | null = null;
  /** The header of the current batch is at `at` in `view`, followed by as much of the batch as the buffer holds. */
  view: DataView;
  at = 0;
  /** Called after each read from a file, so that a long scan can show its progress. */
  onRead: (() => void) | null = null;

  #memory: Uint8Array<ArrayBuffer>;
  readonly #crc: RunningCrc;
  #file: File | null = null;
  #end = 0;
  #offsetMin = 0;
  #checkedFrom = checkNone;
  /** True once the scan has reached the batches whose CRC is checked. From there on it reads in large pieces. */
  #checks = false;
  #next = 0;
  #loadedFrom = 0;
  #loadedTo = 0;

  /** A batch that is larger than the buffer is read in pieces. */
  constructor(kernels: Kernels) {
    this.#crc = new RunningCrc(kernels);
    this.#memory = new Uint8Array(headMemoryBytes);
    this.view = new DataView(this.#memory.buffer);
  }

  /**
   * Starts a scan at `position`. `end` is the length of the file. A batch that begins below `offsetMin` is invalid. The
   * CRC is checked for batches that end at or above the offset `checkedFrom`; of earlier batches only the headers are
   * read.
   */
  begin(file: File, position: number, end: number, offsetMin: number, checkedFrom: number): void {
    const checksCrc = checkedFrom !== checkNone;
    if (checksCrc && end - position > this.#memory.length && this.#memory.length < wholeMemoryBytes) {
      this.#memory = new Uint8Array(wholeMemoryBytes);
      this.view = new DataView(this.#memory.buffer);
    }
    this.#file = file;
    this.#next = position;
    this.#end = end;
    this.#offsetMin = offsetMin;
    this.#checkedFrom = checkedFrom;
    this.#checks = checkedFrom <= offsetMin;
    this.#loadedFrom = 0;
    this.#loadedTo = 0;
    this.stopped = 'end';
    this.error = null;
    this.position = position;
    this.bytes = 0;
  }

  /** Moves to the next batch. After false, `stopped` says why, and `position` is the end of the valid part. */
  next(): boolean {
    this.position = this.#next;
    const rest = this.#end - this.#next;
    if (rest === 0) return this.#stop('end');
    const known = Math.min(rest, headerBytesMax);
    if (!this.#load(this.#next, known)) return false;
    let at = this.#next - this.#loadedFrom;
    if (!isPlausibleHeader(this.view, at, known, rest, this.#offsetMin)) return this.#stop('invalid');
    const bytes = sizeOf(this.view, at);
    this.#checks ||= batchLastOffset(this.view, at) >= this.#checkedFrom;
    if (this.#checks) {
      if (bytes <= this.#memory.length && !this.#load(this.#next, bytes)) return false;
      if (!this.#checkCrc(this.#next, bytes)) return false;
      if (!this.#load(this.#next, Math.min(bytes, this.#memory.length))) return false;
      at = this.#next - this.#loadedFrom;
    }
    this.at = at;
    this.bytes = bytes;
    this.baseOffset = int64At(this.view, at);
    this.lastOffset = batchLastOffset(this.view, at);
    this.maxTimestamp = batchMaxTimestamp(this.view, at);
    this.leaderEpoch = batchLeaderEpoch(this.view, at);
    this.#offsetMin = this.lastOffset + 1;
    this.#next += bytes;
    return true;
  }

  /** True if the current batch holds control records. */
  get isControl(): boolean {
    return !batchIsLegacy(this.view, this.at) && isControl(this.view, this.at);
  }

  /** Whether the header of the current batch says that it holds records or the marker of a transaction. */
  get isOfTransaction(): boolean {
    const { view, at } = this;
    if (batchIsLegacy(view, at)) return false;
    const isMarked = (view.getInt16(at + ATTRIBUTES_AT) & TRANSACTIONAL_BIT) !== 0 || isControl(view, at);
    return isMarked && producerIdAt(view, at + PRODUCER_ID_AT) !== -1;
  }

  /** Loads the whole current batch to `at`, or as much of it as the buffer holds. */
  loadWhole(): boolean {
    if (!this.#load(this.position, Math.min(this.bytes, this.#memory.length))) return false;
    this.at = this.position - this.#loadedFrom;
    return true;
  }

  /** Checks the CRC of the current batch, which may take its header out of `view`. After a failed read, `error` is set. */
  hasRightCrc(): boolean {
    return this.loadWhole() && this.#checkCrc(this.position, this.bytes);
  }

  #stop(why: ScanEnd): false {
    this.stopped = why;
    return false;
  }

  /**
   * Loads the bytes `[from, from + length)` of the file. If the file is shorter than it was said to be, the scan ends
   * there.
   */
  #load(from: number, length: number): boolean {
    if (from >= this.#loadedFrom && from + length <= this.#loadedTo) return true;
    // For headers alone, a page or two around each batch is enough. For a CRC check, everything is read anyway.
    const wanted = this.#checks ? this.#memory.length : Math.max(length, 8 * 1024);
    const take = Math.min(wanted, this.#end - from, this.#memory.length);
    const got = this.#file!.read(this.#memory, 0, take, from);
    if (got instanceof DiskError) {
      this.error = got;
      return this.#stop('error');
    }
    this.onRead?.();
    this.#loadedFrom = from;
    this.#loadedTo = from + got;
    return got >= length ? true : this.#stop('invalid');
  }

  #checkCrc(position: number, bytes: number): boolean {
    const crc = this.#crc;
    const end = position + bytes;
    let from = position + crc.begin(this.view, position - this.#loadedFrom);
    while (from < end) {
      const to = Math.min(end, Math.max(this.#loadedTo, from));
      if (to === from) {
        if (!this.#load(from, Math.min(end - from, this.#memory.length))) return false;
        continue;
      }
      crc.add(this.#memory, from - this.#loadedFrom, to - this.#loadedFrom);
      from = to;
    }
    return crc.isRight || this.#stop('invalid');
  }
}
