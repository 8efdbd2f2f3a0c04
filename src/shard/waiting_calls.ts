import type { ByteReader } from '../base/bytes.ts';
import type { CallKind } from '../calls/call_kind.ts';

type Answered = (answer: ByteReader | null) => void;

/**
 * Limits the calls of a shard's requests that wait for an answer. One request can make a call for each of a million
 * partitions or groups, and a call that waits takes far more memory than its element of the request.
 */
export class WaitingCalls {
  /** By kind, so that calls which wait for a dead node do not keep out others. */
  readonly #counts = new Map<CallKind, number>();

  /** Counts a call until the returned function has its answer. Returns null if the call must fail. */
  admit(kind: CallKind, answered: Answered): Answered | null {
    const count = this.#counts.get(kind) ?? 0;
    if (count === CALLS_MAX) return null;
    this.#counts.set(kind, count + 1);
    return (answer) => {
      this.#counts.set(kind, this.#counts.get(kind)! - 1);
      answered(answer);
    };
  }
}

/** While fewer calls wait, they are not worth counting. */
export const UNCOUNTED_CALLS_MAX = 4096;
/** As many as a shard has requests, so an API with one call for each request never meets the limit. */
const CALLS_MAX = 65_536;
