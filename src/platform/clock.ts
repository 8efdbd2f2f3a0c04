import { assert } from '../base/assert.ts';
import type { Clock, Timer } from '../port/clock.ts';

/** Longest delay of a Node timer. A timer with a longer one fires at once. */
const delayMsMax = 0x7fff_ffff;

/** The parts of Node that a clock uses. */
type Timers = Pick<typeof globalThis, 'clearTimeout' | 'setImmediate' | 'setTimeout'> & {
  readonly performance: { now(): number };
};

/**
 * Creates the clock of the calling thread. Pending timers keep the thread's event loop alive.
 *
 * Threads exchange times through shared memory, so their clocks must agree. `performance.now` starts at 0 in each
 * worker; adding its distance to `process.hrtime` gives all threads the same origin.
 *
 * @param timers for a thread whose global timers a test runner may replace
 */
export function createClock(timers: Timers = globalThis): Clock {
  const { performance } = timers;
  // If the thread loses its core between the two readings, the distance is too small. So the largest of several counts.
  const distanceMs = (): number => Number(process.hrtime.bigint()) / 1e6 - performance.now();
  const originMs = Math.max(distanceMs(), distanceMs(), distanceMs());
  return {
    monotonicMs: () => originMs + performance.now(),
    wallMs: () => Date.now(),
    schedule: (delayMs, callback) => new DueTimer(timers, delayMs, callback),
    defer: (callback) => {
      timers.setImmediate(callback);
    },
  };
}

/**
 * A timer that never fires early. Node's own timers may fire up to a millisecond early, and at once for delays of more
 * than 24 days. So this timer compares the clock when Node fires, and waits again if it is not due yet.
 */
class DueTimer implements Timer {
  readonly #timers: Timers;
  readonly #dueMs: number;
  readonly #callback: () => void;
  readonly #fire: () => void;
  #timeout: NodeJS.Timeout;

  constructor(timers: Timers, delayMs: number, callback: () => void) {
    assert(!Number.isNaN(delayMs), 'the delay of a timer is a number');
    this.#timers = timers;
    this.#dueMs = timers.performance.now() + delayMs;
    this.#callback = callback;
    this.#fire = () => {
      const restMs = this.#dueMs - timers.performance.now();
      if (restMs > 0) this.#timeout = timers.setTimeout(this.#fire, Math.min(Math.ceil(restMs), delayMsMax));
      else this.#callback();
    };
    this.#timeout = timers.setTimeout(this.#fire, Math.min(Math.ceil(delayMs), delayMsMax));
  }

  cancel(): void {
    this.#timers.clearTimeout(this.#timeout);
  }
}
