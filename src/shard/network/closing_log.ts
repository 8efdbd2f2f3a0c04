import type { Log } from '../../port/log.ts';

/** Logs why connections are closed. Above a number of lines a second it only counts, so that bad clients cannot flood the log. */
export class ClosingLog {
  readonly #log: Log;
  #linesSinceMs = -Infinity;
  #lines = 0;
  /** Closed connections that were not logged since the last line. */
  #unsaid = 0;

  constructor(log: Log) {
    this.#log = log;
  }

  note(
    nowMs: number,
    fields: { readonly peer: string; readonly listener: string; readonly why: string; readonly principal?: string },
  ): void {
    if (nowMs - this.#linesSinceMs >= 1000) {
      this.#linesSinceMs = nowMs;
      this.#lines = 0;
    }
    if (++this.#lines > LINES_A_SECOND) {
      this.#unsaid++;
      return;
    }
    this.#log.warn('closed a connection', this.#unsaid === 0 ? fields : { ...fields, unsaid: this.#unsaid });
    this.#unsaid = 0;
  }
}

const LINES_A_SECOND = 100;
