/**
 * A histogram of durations for each kind of request. Each shard writes a block of its own with plain stores, for the
 * reasons given in `counters.ts`; a reader adds up the blocks. The caller defines the kinds.
 *
 * | byte | content |
 * | --- | --- |
 * | 0 | 1 once a reader has looked |
 * | 128 | for each shard and kind, 64-bit floats: a count for each of `requestBoundsMs`, one for longer times, and the sum |
 */
export const requestBoundsMs: readonly number[] = [
  0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000, 30_000,
];
export const timedKindsMax = 128;

const sumSlot = requestBoundsMs.length + 1;
const kindSlots = sumSlot + 1;
const blockSlots = timedKindsMax * kindSlots;
const headerBytes = 128;

export function requestTimesBytes(shards: number): number {
  return headerBytes + shards * blockSlots * 8;
}

export class RequestTimes {
  readonly #isRead: Int32Array<SharedArrayBuffer>;
  readonly #slots: Float64Array<SharedArrayBuffer>;

  constructor(memory: SharedArrayBuffer) {
    this.#isRead = new Int32Array(memory, 0, 1);
    this.#slots = new Float64Array(memory, headerBytes);
  }

  /** Whether `read` has ever been called, on any thread. */
  get isRead(): boolean {
    return this.#isRead[0] === 1;
  }

  /** @param thread the calling shard, from 1 */
  observe(thread: number, kind: number, durationMs: number): void {
    const start = (thread - 1) * blockSlots + kind * kindSlots;
    let bucket = 0;
    while (bucket < requestBoundsMs.length && durationMs > requestBoundsMs[bucket]!) bucket++;
    this.#slots[start + bucket]! += 1;
    this.#slots[start + sumSlot]! += durationMs;
  }

  /** Returns the histogram of a kind, over all shards. */
  read(kind: number): { readonly counts: number[]; readonly sumMs: number } {
    if (!this.isRead) Atomics.store(this.#isRead, 0, 1);
    const counts = Array.from({ length: kindSlots }, () => 0);
    for (let start = kind * kindSlots; start < this.#slots.length; start += blockSlots) {
      for (let slot = 0; slot < kindSlots; slot++) counts[slot]! += this.#slots[start + slot]!;
    }
    return { counts, sumMs: counts.pop()! };
  }
}
