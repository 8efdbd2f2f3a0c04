/**
 * Limits the memory of the tokens that a mechanism has not checked yet. Such a token waits for the thread pool or for an
 * issuer even if its client has left, so no limit on connections covers it. Large tokens have a limit of their own, so
 * that a few of them cannot keep out the usual ones.
 */
export class TokenBacklog {
  readonly #usual = { freeBytes: 16 * 1024 * 1024 };
  readonly #large = { freeBytes: 8 * 1024 * 1024 };

  /** The last token may exceed the limit, so that none is too large for it. */
  hasRoomFor(bytes: number): boolean {
    return this.#shareOf(bytes).freeBytes > 0;
  }

  /** Counts a token until the returned function is called. */
  add(bytes: number): () => void {
    const share = this.#shareOf(bytes);
    const counted = Math.max(bytes, COUNTED_BYTES_MIN);
    share.freeBytes -= counted;
    return () => void (share.freeBytes += counted);
  }

  #shareOf(bytes: number): { freeBytes: number } {
    return bytes > USUAL_BYTES_MAX ? this.#large : this.#usual;
  }
}

const COUNTED_BYTES_MIN = 2048;
const USUAL_BYTES_MAX = 16 * 1024;
