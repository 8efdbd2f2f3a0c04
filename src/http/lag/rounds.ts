import type { Clock } from '../../port/clock.ts';
import type { Log } from '../../port/log.ts';

export interface RoundsOptions<Sample> {
  readonly clock: Pick<Clock, 'monotonicMs' | 'schedule'>;
  readonly log: Pick<Log, 'warn'>;
  /** The pause between two rounds. */
  readonly intervalMs: number;
  readonly take: () => Promise<Sample>;
}

/** Takes samples in the background, one at a time, and only while somebody asks for them. */
export class Rounds<Sample extends { readonly takenMs: number }> {
  readonly #options: RoundsOptions<Sample>;
  #latest: Sample | null = null;
  #wantedMs = -Infinity;
  #isRunning = false;
  #loggedProblem = '';

  constructor(options: RoundsOptions<Sample>) {
    this.#options = options;
  }

  /** Returns the newest sample without waiting, or null if there is no recent one. Keeps the rounds going. */
  latest(): Sample | null {
    const { clock, intervalMs } = this.#options;
    this.#wantedMs = clock.monotonicMs();
    if (!this.#isRunning) void this.#run();
    const latest = this.#latest;
    return latest !== null && this.#wantedMs - latest.takenMs < intervalMs + LATE_MS_MAX ? latest : null;
  }

  async #run(): Promise<void> {
    const { clock, log, intervalMs, take } = this.#options;
    this.#isRunning = true;
    while (clock.monotonicMs() - this.#wantedMs < UNWANTED_MS_MAX) {
      try {
        this.#latest = await take();
        this.#loggedProblem = '';
      } catch (error) {
        const why = String(error);
        if (why !== this.#loggedProblem) log.warn('the metrics of groups and transactions cannot be taken', { why });
        this.#loggedProblem = why;
      }
      await new Promise<void>((resume) => clock.schedule(intervalMs, resume));
    }
    this.#latest = null;
    this.#isRunning = false;
  }
}

/** Twice the longest scrape interval with which Prometheus keeps a series alive. */
const UNWANTED_MS_MAX = 600_000;
/** Leaves time for two rounds that wait for a silent node. */
const LATE_MS_MAX = 30_000;
