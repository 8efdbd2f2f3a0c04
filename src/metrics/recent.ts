/**
 * Turns counters into their recent growth, for the metrics that Kafka reports as rates, means and quantiles. The growth
 * is measured from an earlier call that is at least half a minute old, and from the start until there is one.
 */
export class Recent {
  #older: Reading;
  #newer: Reading;

  /** @param startMs when all counters were 0 */
  constructor(startMs: number) {
    this.#older = this.#newer = { atMs: startMs, values: [] };
  }

  growth(nowMs: number, values: readonly number[]): { readonly overMs: number; readonly by: number[] } {
    if (nowMs - this.#newer.atMs >= WINDOW_MS) {
      this.#older = this.#newer;
      this.#newer = { atMs: nowMs, values };
    }
    const older = this.#older;
    return { overMs: nowMs - older.atMs, by: values.map((value, index) => value - (older.values[index] ?? 0)) };
  }
}

/**
 * Estimates a quantile as Prometheus does: by a straight line within its bucket, and as the highest bound beyond that.
 * Returns 0 if nothing was observed.
 *
 * @param counts as in `Exposition.distribution`
 */
export function quantileOf(bounds: readonly number[], counts: readonly number[], fraction: number): number {
  let rank = fraction * counts.reduce((sum, count) => sum + count, 0);
  if (rank === 0) return 0;
  for (const [bucket, upper] of bounds.entries()) {
    const lower = bounds[bucket - 1] ?? 0;
    if (rank <= counts[bucket]!) return lower + ((upper - lower) * rank) / counts[bucket]!;
    rank -= counts[bucket]!;
  }
  return bounds.at(-1)!;
}

interface Reading {
  readonly atMs: number;
  readonly values: readonly number[];
}

const WINDOW_MS = 30_000;
