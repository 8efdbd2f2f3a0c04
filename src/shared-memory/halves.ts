/**
 * 64-bit values in shared memory are two Int32 words, low half first. In code they are plain numbers, exact up to 2^53.
 * The two words are not read or written in one step. Each structure that contains such a pair has a version that makes
 * it consistent.
 */

/** Low 32 bits of a positive or negative integer. */
export function lowHalf(value: number): number {
  return value | 0;
}

/** High 32 bits of a positive or negative integer. */
export function highHalf(value: number): number {
  return Math.floor(value / 0x1_0000_0000) | 0;
}

export function joinHalves(low: number, high: number): number {
  return high * 0x1_0000_0000 + (low >>> 0);
}

export function loadHalves(words: Int32Array<SharedArrayBuffer>, index: number): number {
  return joinHalves(Atomics.load(words, index), Atomics.load(words, index + 1));
}

/** The largest timestamps are rounded up to 2^63. They are stored as 2^63 - 1, which is loaded as the same number. */
export function storeHalves(words: Int32Array<SharedArrayBuffer>, index: number, value: number): void {
  const overflows = value >= 2 ** 63;
  Atomics.store(words, index, overflows ? -1 : lowHalf(value));
  Atomics.store(words, index + 1, overflows ? 0x7fff_ffff : highHalf(value));
}
