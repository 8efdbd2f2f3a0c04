import { assert } from '../base/assert.ts';
import type { Threads } from '../port/threads.ts';

/**
 * One word per thread, 128 bytes apart. The word is 1 while its thread sleeps or is about to sleep.
 *
 *     consumer                              producer
 *     word := sleeping                      publish (ring tail, notice, row version, …)
 *     look for work once more               if word is sleeping:
 *     none? wait                                exchange it with awake; was it sleeping? notify
 *
 * Each side stores before it loads, in an order that is the same for all threads. So at least one side sees the store
 * of the other, and no wake-up is lost. Because of the exchange, only one producer notifies a sleeper, and nobody
 * notifies a thread that is awake.
 */
export const doorbellStride = 128;
const awake = 0;
const sleeping = 1;

/** A thread's own doorbell, and the means to ring those of all other threads. */
export class Doorbell {
  /** How often this thread has notified another. The other thread runs about 25 µs later. */
  notified = 0;
  readonly #words: Int32Array<SharedArrayBuffer>;
  readonly #threads: Threads;
  readonly #own: number;
  /**
   * True while a wait is pending in the port. There is at most one, and it stays pending when another event wakes the
   * thread.
   */
  #waiting = false;
  #woken: () => void = () => {};
  readonly #wake = (): void => {
    this.#waiting = false;
    this.disarm();
    this.#woken();
  };

  constructor(memory: SharedArrayBuffer, threads: Threads) {
    this.#words = new Int32Array(memory);
    this.#threads = threads;
    this.#own = (threads.self * doorbellStride) / 4;
    assert(this.#own < this.#words.length, 'each thread has a doorbell');
  }

  /**
   * Puts the thread to sleep at the end of a turn. First marks it as sleeping, then calls `hasWork`, which must check
   * everything that producers publish to this thread before they ring.
   *
   * Returns false if there is work: take another turn. Returns true if the thread may sleep: `woken` is then called in
   * a later event, after a ring or spuriously. If `arm` is called again before that, only the latest `woken` is called.
   */
  arm(hasWork: () => boolean, woken: () => void): boolean {
    this.#woken = woken;
    Atomics.store(this.#words, this.#own, sleeping);
    if (hasWork()) {
      this.disarm();
      return false;
    }
    if (!this.#waiting) this.#waiting = this.#threads.wait(this.#words, this.#own, sleeping, this.#wake);
    return this.#waiting;
  }

  /**
   * Marks the thread as awake at the beginning of a turn. Nobody needs to notify it until it looks for work and sleeps
   * again.
   */
  disarm(): void {
    if (Atomics.load(this.#words, this.#own) !== awake) Atomics.store(this.#words, this.#own, awake);
  }

  /** Wakes `thread` if it sleeps. Call it after publishing something to that thread. */
  ring(thread: number): void {
    const index = (thread * doorbellStride) / 4;
    if (Atomics.load(this.#words, index) !== sleeping) return;
    if (Atomics.exchange(this.#words, index, awake) !== sleeping) return;
    this.notified++;
    this.#threads.notify(this.#words, index);
  }

  /** Whether `thread` sleeps, and nobody has rung since. */
  isAsleep(thread: number): boolean {
    return Atomics.load(this.#words, (thread * doorbellStride) / 4) === sleeping;
  }

  /** Wakes all other threads that sleep. Call it after publishing something to all of them. */
  ringOthers(): void {
    const threads = (this.#words.length * 4) / doorbellStride;
    for (let thread = 0; thread < threads; thread++) if (thread !== this.#threads.self) this.ring(thread);
  }
}
