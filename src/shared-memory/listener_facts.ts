/**
 * What is measured for each listener. Any thread writes, with atomic operations.
 *
 * | unsigned word of a listener | content |
 * | --- | --- |
 * | 0, 1 | logins that have succeeded, and that have failed; they begin again at 0 after 2^32 |
 * | 2 | when its certificates expire, in seconds since 1970; 0 without TLS |
 */
const listenerWords = 3;

export function listenerFactsBytes(listeners: number): number {
  return listeners * listenerWords * 4;
}

export class ListenerFacts {
  readonly #words: Uint32Array<SharedArrayBuffer>;

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Uint32Array(memory);
  }

  countLogin(listener: number, isAccepted: boolean): void {
    Atomics.add(this.#words, listener * listenerWords + (isAccepted ? 0 : 1), 1);
  }

  logins(listener: number, areAccepted: boolean): number {
    return Atomics.load(this.#words, listener * listenerWords + (areAccepted ? 0 : 1));
  }

  /** A time after the year 2106 is stored as that year. */
  setExpiry(listener: number, expiresMs: number): void {
    Atomics.store(this.#words, listener * listenerWords + 2, Math.min(Math.max(1, expiresMs / 1000), 2 ** 32 - 1));
  }

  expirySeconds(listener: number): number {
    return Atomics.load(this.#words, listener * listenerWords + 2);
  }
}
