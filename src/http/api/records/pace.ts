import type { Clock } from '../../../port/clock.ts';

/** Lets its users work in turns, and together for only a share of the time. */
export class Pace {
  readonly clock: Clock;
  readonly #share: () => number;
  /** When the work so far is paid for. */
  #paidMs = -Infinity;
  /** The turns that wait, the oldest first. */
  readonly #waiting = new Set<() => void>();
  /** True while the clock is about to begin the next turn. */
  #isPlanned = false;

  constructor(clock: Clock, share: () => number) {
    this.clock = clock;
    this.#share = share;
  }

  /**
   * Runs `work` when its turn has come. Other events are handled before each turn. Rejects as soon as the signal is aborted,
   * because a cancelled search counts against no limit, and must not keep its records in memory while it waits.
   */
  turn<Result>(signal: AbortSignal, work: () => Result): Promise<Result> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const leave = (): void => {
        this.#waiting.delete(run);
        reject(signal.reason);
      };
      const run = (): void => {
        signal.removeEventListener('abort', leave);
        const beginMs = this.clock.monotonicMs();
        resolve(Promise.try(work));
        this.charge(Math.min(TURN_MS_MAX, this.clock.monotonicMs() - beginMs));
      };
      signal.addEventListener('abort', leave);
      this.#waiting.add(run);
      this.#planNext();
    });
  }

  /** Counts work that is done outside the turns. */
  charge(workMs: number): void {
    this.#paidMs = Math.max(this.#paidMs, this.clock.monotonicMs() - SAVED_MS_MAX) + workMs / this.#share();
  }

  #planNext(): void {
    if (this.#isPlanned || this.#waiting.size === 0) return;
    this.#isPlanned = true;
    const begin = (): void => {
      const [run] = this.#waiting;
      if (run !== undefined && this.#waiting.delete(run)) run();
      this.#isPlanned = false;
      this.#planNext();
    };
    const waitMs = this.#paidMs - this.clock.monotonicMs();
    if (waitMs > 0) this.clock.schedule(waitMs, begin);
    else this.clock.defer(begin);
  }
}

/** The share of this much idle time may be used at once, so a small read never waits. */
const SAVED_MS_MAX = 200;
/** A pause of the process in the middle of a turn looks like work. */
const TURN_MS_MAX = 300;
