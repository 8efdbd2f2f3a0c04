import type { File } from '../../port/disk.ts';
import { DiskError } from '../../port/disk.ts';
import type { Kernels } from '../../port/kernels.ts';
import { sizeOf } from '../../protocol/record_batch.ts';
import { batchLastOffset, hasRightCrc, headerBytesMax, isPlausibleHeader } from '../batch_header.ts';
import { LogFailure } from '../log_failure.ts';
import type { SourceSegment } from './segment_groups.ts';

/** Reads the whole batches of closed segments, one after the other. Blocks. */
export class BatchReader {
  /** The current batch is `bytes[at, at + size)`, until the next call. */
  bytes: Uint8Array<ArrayBuffer>;
  view: DataView<ArrayBuffer>;
  at = 0;
  size = 0;
  /** The reason why `next` returned false before the end, or null. */
  failure: LogFailure | null = null;
  readonly #kernels: Kernels;
  readonly #bytesMax: number;
  /** Called before each read with its length, to limit the rate. */
  readonly #reading: (bytes: number) => void;
  #file: File | null = null;
  #end = 0;
  #offsetMin = 0;
  #endOffset = 0;
  #checksCrc = false;
  #next = 0;
  #loadedFrom = 0;
  #loadedTo = 0;

  /**
   * @param bytes size of the buffer. It grows when a batch is larger, but not above `bytesMax`.
   */
  constructor(kernels: Kernels, bytes: number, bytesMax: number, reading: (bytes: number) => void) {
    this.#kernels = kernels;
    this.#bytesMax = bytesMax;
    this.#reading = reading;
    this.bytes = new Uint8Array(Math.max(bytes, headerBytesMax));
    this.view = new DataView(this.bytes.buffer);
  }

  /** Starts at the beginning of a segment. */
  begin(file: File, { bytes, baseOffset, nextOffset }: SourceSegment, checksCrc: boolean): void {
    this.#file = file;
    this.#end = bytes;
    this.#endOffset = nextOffset;
    this.#offsetMin = baseOffset;
    this.#checksCrc = checksCrc;
    this.#next = 0;
    this.#loadedFrom = 0;
    this.#loadedTo = 0;
    this.failure = null;
  }

  /** Moves to the next batch. Returns false after the last one, and if a batch is damaged or cannot be read. */
  next(): boolean {
    const rest = this.#end - this.#next;
    if (rest === 0) return false;
    const known = Math.min(rest, headerBytesMax);
    if (!this.#load(known)) return false;
    const at = this.#next - this.#loadedFrom;
    if (!isPlausibleHeader(this.view, at, known, rest, this.#offsetMin)) {
      return this.#damaged('there is no valid batch');
    }
    this.size = sizeOf(this.view, at);
    if (this.size > this.#bytesMax) return this.#damaged(`a batch of ${this.size} bytes is too large`);
    if (!this.#load(this.size)) return false;
    this.at = this.#next - this.#loadedFrom;
    if (this.#checksCrc && !hasRightCrc(this.bytes, this.view, this.at, this.size, this.#kernels)) {
      return this.#damaged('a batch has a wrong checksum');
    }
    this.#offsetMin = batchLastOffset(this.view, this.at) + 1;
    if (this.#offsetMin > this.#endOffset) return this.#damaged('a batch has a wrong offset');
    this.#next += this.size;
    return true;
  }

  #damaged(why: string): false {
    this.failure = new LogFailure('corrupt', this.#file!.path, `${why} at position ${this.#next}`);
    return false;
  }

  /** Loads at least `length` bytes from the next batch on. */
  #load(length: number): boolean {
    if (this.#next >= this.#loadedFrom && this.#next + length <= this.#loadedTo) return true;
    if (length > this.bytes.length) {
      this.bytes = new Uint8Array(length);
      this.view = new DataView(this.bytes.buffer);
    }
    const wanted = Math.min(this.#end - this.#next, this.bytes.length);
    this.#reading(wanted);
    const got = this.#file!.read(this.bytes, 0, wanted, this.#next);
    if (got instanceof DiskError) {
      this.failure = LogFailure.ofDisk(got);
      return false;
    }
    this.#loadedFrom = this.#next;
    this.#loadedTo = this.#next + got;
    return got >= length ? true : this.#damaged('the file ends inside a batch');
  }
}
