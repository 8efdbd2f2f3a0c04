import type { DiskSpace } from '../port/disk.ts';
import { logDirectoryLineWords } from './log_directory_states.ts';

/**
 * Limits how fast each log directory may be written to while its volume is nearly full. The words are in the lines of
 * `log_directory_states.ts`:
 *
 * | word of a directory's line | field | writer |
 * | --- | --- | --- |
 * | 1 | allowed bytes per millisecond; 0: no limit | control |
 * | 2 | time until which written bytes use up the rate, in wrapping milliseconds | anyone, by compare and exchange |
 * | 4 to 7 | size of the volume and its usable bytes, as 64-bit floats, for metrics; 0 until they are known | control |
 *
 * Bytes are always accepted. Their producer is throttled afterwards, for as long as the allowed rate needs to make up
 * for them and for everything charged before them. The delay is limited to `throttleMsMax`.
 */
const rateWord = 1;
const paidUntilWord = 2;
const spaceWord = 4;

/**
 * Short enough that a producer with five requests in flight gets all answers within its `request.timeout.ms` of 30 s.
 */
export const throttleMsMax = 5000;

export class DiskThrottles {
  readonly #words: Int32Array<SharedArrayBuffer>;
  readonly #floats: Float64Array<SharedArrayBuffer>;

  /** `memory` is the memory of `LogDirectoryStates`. */
  constructor(memory: SharedArrayBuffer) {
    this.#words = new Int32Array(memory);
    this.#floats = new Float64Array(memory);
  }

  /** Control only. */
  noteSpace(directory: number, { totalBytes, usableBytes }: DiskSpace): void {
    const at = (indexOf(directory) + spaceWord) / 2;
    this.#floats[at + 1] = usableBytes;
    this.#floats[at] = totalBytes;
  }

  /** Returns what control has noted last, or null. */
  spaceOf(directory: number): DiskSpace | null {
    const at = (indexOf(directory) + spaceWord) / 2;
    return this.#floats[at] === 0 ? null : { totalBytes: this.#floats[at]!, usableBytes: this.#floats[at + 1]! };
  }

  /** Sets the allowed rate; 0 removes the limit. Control only. */
  set(directory: number, bytesPerMs: number, nowMs: number): void {
    const index = indexOf(directory);
    // An old time in this word could look like a time ahead, because the clock wraps.
    if (this.bytesPerMs(directory) === 0) Atomics.store(this.#words, index + paidUntilWord, Math.floor(nowMs) | 0);
    Atomics.store(this.#words, index + rateWord, Math.min(bytesPerMs, 2 ** 31 - 1));
  }

  bytesPerMs(directory: number): number {
    return Atomics.load(this.#words, indexOf(directory) + rateWord);
  }

  /** Charges bytes to a directory. Returns for how many milliseconds their producer must be throttled. */
  charge(directory: number, bytes: number, nowMs: number): number {
    const index = indexOf(directory);
    const bytesPerMs = Atomics.load(this.#words, index + rateWord);
    if (bytesPerMs === 0) return 0;
    const now = Math.floor(nowMs) | 0;
    const costMs = Math.ceil(bytes / bytesPerMs);
    for (;;) {
      const paidUntil = Atomics.load(this.#words, index + paidUntilWord);
      const owedMs = (paidUntil - now) | 0;
      const earlierMs = owedMs > 0 && owedMs <= throttleMsMax ? owedMs : 0;
      const heldMs = Math.min(throttleMsMax, earlierMs + costMs);
      const next = (now + heldMs) | 0;
      if (Atomics.compareExchange(this.#words, index + paidUntilWord, paidUntil, next) === paidUntil) return heldMs;
    }
  }
}

/** The first line counts the changes of all directories, so the line of a directory is one further. */
function indexOf(directory: number): number {
  return (directory + 1) * logDirectoryLineWords;
}
