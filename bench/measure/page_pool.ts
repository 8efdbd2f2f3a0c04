/**
 * Keeps memory pages that the virtual machine has touched before. When a machine touches a page for the first time, its
 * host must find one. That costs 2 to 2.6 CPU-seconds per GiB instead of 0.2, charged to the program that writes first.
 * Touching all memory once at the start does not help, because many hosts take free pages back within two seconds. So
 * the pool keeps the pages in use and frees them while a run writes. Freeing them all before a run is no good either: a
 * slow writer lost them to the host and became slower still. The same row then took 11 or 36 µs of kernel time for a
 * request of 16 KiB.
 *
 * The kernel keeps free memory in blocks of different sizes, and the block size of page cache depends on the length and
 * alignment of the writes. Pages held by writes of 1,047,000 B can be reused by writes of 1,048,028 B (0.2 s per GiB).
 * Pages held by writes of 1,048,576 B or 65,536 B cannot (0.6 to 2.4 s). So the pool writes to the same file system in
 * the same sizes as the program that will use its pages.
 */
import { closeSync, ftruncateSync, openSync, readFileSync, unlinkSync, writeSync } from 'node:fs';
import { join } from 'node:path';

const CHUNK = Buffer.alloc(1 << 20, 0x5a);
/** Bytes that the pool holds, relative to what a run may write. Other programs take some of the freed pages. */
const HELD_OVER_WRITTEN = 1.25;
/**
 * Maximum bytes of a run, as a share of free memory. The pool's pages are dirty. Together with those for two other write
 * sizes they must stay below a tenth of memory, where Linux starts to write them back, and far below a fifth, where it
 * slows writers down.
 */
const HELD_SHARE_MAX = 1 / 38;

/** Bytes freed in advance. Enough for the fastest writer until the next check. */
const FREE_AHEAD_BYTES = 64 * 2 ** 20;
const GIVE_EVERY_MS = 10;

export class PagePool {
  /** Maximum bytes that a run may write. */
  readonly runBytes: number;
  readonly #directory: string;
  /** Write sizes for which pages are held. */
  readonly #held = new Set<number>();

  constructor(directory: string, runBytes: number) {
    this.runBytes = Math.min(runBytes, Math.floor((memoryOf('MemAvailable') ?? 2 ** 31) * HELD_SHARE_MAX));
    this.#directory = directory;
  }

  /**
   * Acquires pages for a program that writes `writeBytes` at a time (up to 1 MiB). Fast if they were freed just before.
   */
  hold(writeBytes: number): void {
    if (this.#held.has(writeBytes)) return;
    const chunk = CHUNK.subarray(0, writeBytes);
    const descriptor = openSync(this.#pathOf(writeBytes), 'w');
    this.#held.add(writeBytes);
    try {
      const end = this.runBytes * HELD_OVER_WRITTEN;
      for (let written = 0; written < end;) written += writeSync(descriptor, chunk, 0, chunk.length, written);
    } finally {
      closeSync(descriptor);
    }
  }

  /** Starts to free the pages held for `writeBytes` as other programs write. Call `end` on the result after the run. */
  giveBack(writeBytes: number): Giving {
    this.#held.delete(writeBytes);
    return new Giving(this.#pathOf(writeBytes), Math.floor(this.runBytes * HELD_OVER_WRITTEN));
  }

  #pathOf(writeBytes: number): string {
    return join(this.#directory, `pages-${writeBytes}`);
  }
}

/** Frees the pages of a file from its end, at the rate at which the page cache grows, and a few in advance. */
class Giving {
  readonly #path: string;
  readonly #descriptor: number;
  readonly #cachedBytes: number;
  readonly #timer: NodeJS.Timeout;
  #left: number;

  constructor(path: string, bytes: number) {
    this.#path = path;
    this.#descriptor = openSync(path, 'r+');
    this.#left = bytes;
    // If the kernel does not report the size of the page cache, all pages are freed at once.
    this.#cachedBytes = (memoryOf('Cached') ?? Infinity) - FREE_AHEAD_BYTES;
    this.#give();
    // A run that fails never calls `end`, and the bench must still exit.
    this.#timer = setInterval(() => this.#give(), GIVE_EVERY_MS).unref();
  }

  end(): void {
    clearInterval(this.#timer);
    closeSync(this.#descriptor);
    unlinkSync(this.#path);
  }

  #give(): void {
    const taken = (memoryOf('Cached') ?? Infinity) - this.#cachedBytes;
    if (taken <= 0 || this.#left === 0) return;
    this.#left = Math.max(0, this.#left - taken);
    ftruncateSync(this.#descriptor, this.#left);
  }
}

/** Returns a value of /proc/meminfo in bytes, or null if it is not available. */
function memoryOf(name: 'MemAvailable' | 'Cached'): number | null {
  try {
    const found = new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(readFileSync('/proc/meminfo', 'utf8'));
    return found === null ? null : Number(found[1]) * 1024;
  } catch {
    return null;
  }
}
