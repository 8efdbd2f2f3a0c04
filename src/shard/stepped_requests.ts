import type { Request } from '../api/request.ts';

interface SteppedRequest {
  readonly request: Request;
  readonly steps: Iterator<void, void>;
  readonly queue: ApiQueue;
  stepsDone: number;
}

interface ApiQueue {
  /** Number of requests that are running or postponed. */
  admitted: number;
  /** Those that stay at their first step until one of the admitted is done. */
  readonly waiting: SteppedRequest[];
}

/**
 * Requests that take long and are therefore handled in steps. Each turn does one step of one of them.
 *
 * Each step adds to a response. If thousands of clients ask for everything at once, and all took turns, all their
 * responses would be in memory together. So only some requests of an API go beyond their first step at a time, and only a
 * few of all go far.
 */
export class SteppedRequests {
  readonly #running: SteppedRequest[] = [];
  /** Long requests that wait until another long one is done. */
  readonly #postponed: SteppedRequest[] = [];
  readonly #queues = new Map<number, ApiQueue>();
  #longRunning = 0;

  /** True if there are steps left for later turns. */
  get hasWork(): boolean {
    return this.#running.length > 0;
  }

  /** The request whose step `continue` does. */
  get next(): Request | undefined {
    return this.#running[0]?.request;
  }

  /** Does the first step. If there are more, they count as one part of the request. */
  begin(request: Request, steps: Iterator<void, void>): void {
    if (steps.next().done === true) return;
    request.parts++;
    const queue = this.#queues.get(request.apiKey) ?? { admitted: 0, waiting: [] };
    this.#queues.set(request.apiKey, queue);
    queue.waiting.push({ request, steps, queue, stepsDone: 1 });
    this.#admit(queue);
  }

  /** Does the next step of the request that has waited longest. Returns the request if this was its last step. */
  continue(): Request | null {
    const next = this.#running.shift();
    if (next === undefined) return null;
    const isDone = next.steps.next().done === true;
    if (!isDone) (++next.stepsDone === SHORT_STEPS ? this.#postponed : this.#running).push(next);
    else if (next.stepsDone >= SHORT_STEPS) this.#longRunning--;
    if (this.#longRunning < LONG_RUNNING_MAX && this.#postponed.length > 0) {
      this.#longRunning++;
      this.#running.push(this.#postponed.shift()!);
    }
    if (!isDone) return null;
    next.queue.admitted--;
    this.#admit(next.queue);
    next.request.parts--;
    return next.request;
  }

  #admit(queue: ApiQueue): void {
    if (queue.admitted === ADMITTED_MAX || queue.waiting.length === 0) return;
    queue.admitted++;
    this.#running.push(queue.waiting.shift()!);
  }
}

/** These steps write about 512 KiB, or look up 2,000 partitions. */
const SHORT_STEPS = 16;
const LONG_RUNNING_MAX = 4;
const ADMITTED_MAX = 128;
