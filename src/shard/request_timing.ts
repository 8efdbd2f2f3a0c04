import type { Request } from '../api/request.ts';
import { FOLLOWER_FETCH, timedKindOf } from '../api/timed_kinds.ts';
import type { Clock } from '../port/clock.ts';
import type { RequestTimes } from '../shared-memory/request_times.ts';

/**
 * Records how long requests take. The time of the turn cannot show that, because most responses leave in the turn in which
 * their requests begin. So the clock is read once for the responses that a connection gets in a turn, but only if
 * somebody reads the histograms. Until then the requests are counted with the time of the turn.
 */
export class RequestTiming {
  readonly #times: RequestTimes;
  readonly #thread: number;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The connection and the turn for which `#sentMs` was read. */
  #connectionId = -1;
  #turnMs = -Infinity;
  #sentMs = -Infinity;

  constructor(times: RequestTimes, thread: number, clock: Pick<Clock, 'monotonicMs'>) {
    this.#times = times;
    this.#thread = thread;
    this.#clock = clock;
  }

  /** The response to a request of a served API is about to be written. */
  sent(request: Pick<Request, 'apiKey' | 'arrivalMs' | 'isFollowerFetch'>, connectionId: number, turnMs: number): void {
    if (connectionId !== this.#connectionId || turnMs !== this.#turnMs) {
      this.#connectionId = connectionId;
      this.#turnMs = turnMs;
      this.#sentMs = this.#times.isRead ? this.#clock.monotonicMs() : turnMs;
    }
    const kind = request.isFollowerFetch ? FOLLOWER_FETCH : timedKindOf(request.apiKey);
    this.#times.observe(this.#thread, kind, this.#sentMs - request.arrivalMs);
  }
}
