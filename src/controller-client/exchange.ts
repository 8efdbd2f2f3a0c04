/**
 * Decides when the next request to the active controller is due. There is one request at a time. It counts as lost if
 * it gets no response within `responseTimeoutMs`. All times are monotonic.
 */
export class Exchange {
  readonly #responseTimeoutMs: number;
  #number = 0;
  #isOpen = false;
  #isUrgent = false;
  #failures = 0;
  #nextMs = 0;

  constructor(responseTimeoutMs: number) {
    this.#responseTimeoutMs = responseTimeoutMs;
  }

  /** When the next request is due, unless a response comes before. */
  get nextMs(): number {
    return this.#nextMs;
  }

  /** A request is sent. Returns the number that its response must have. */
  begin(nowMs: number): number {
    this.#isOpen = true;
    this.#isUrgent = false;
    this.#nextMs = nowMs + this.#responseTimeoutMs;
    return ++this.#number;
  }

  /** A response has arrived. Returns false if it is too late, because the request was repeated. */
  end(number: number): boolean {
    if (!this.#isOpen || number !== this.#number) return false;
    this.#isOpen = false;
    return true;
  }

  /** The open request is no longer needed. Its response will count as too late. */
  abandon(): void {
    this.#isOpen = false;
  }

  /** The request has succeeded. The next one is due after `delayMs`. */
  continueAfter(delayMs: number, nowMs: number): void {
    this.#failures = 0;
    this.#nextMs = this.#isUrgent ? nowMs : nowMs + delayMs;
  }

  /** The request has failed. Each further failure doubles the delay before the next attempt. */
  repeat(nowMs: number): void {
    this.#nextMs = nowMs + Math.min(DELAY_MS_MAX, DELAY_MS_MIN * 2 ** this.#failures);
    this.#failures++;
  }

  /** The cause of the failures is gone: a request that waits to be repeated is due now, and delays begin anew. */
  forgetFailures(nowMs: number): void {
    if (this.#failures > 0 && !this.#isOpen) this.#nextMs = nowMs;
    this.#failures = 0;
  }

  /** There is news for the controller: the next request is due now or, if one is open, directly after its response. */
  hurry(nowMs: number): void {
    if (this.#isOpen) this.#isUrgent = true;
    else if (this.#failures === 0) this.#nextMs = nowMs;
  }
}

const DELAY_MS_MIN = 50;
const DELAY_MS_MAX = 1000;
