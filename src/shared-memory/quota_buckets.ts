import { assert } from '../base/assert.ts';

/**
 * What the clients of this node have used of their quotas, whichever shard serves them. Clients choose their own ids, so
 * any number of buckets must fit into a table of fixed size.
 *
 * **A bucket is one time:** until when its quota is used up. Work that takes 20 ms at the allowed rate moves that time
 * 20 ms on, starting from now at the earliest (the generic cell rate algorithm). So nothing has to refill a bucket, it
 * is equally exact at any rate, and one whose time has passed is the same as none.
 *
 * **A key has its entry in one set of eight.** A key without an entry takes the one with the earliest time, and continues
 * from that time. Usually it has passed. If it has not, the former key loses nothing but its entry: the earliest time
 * of a set never decreases, so it finds at least its own time when it comes back. A crowded table can therefore make a
 * quota stricter, but never looser.
 *
 * | byte | field | writer |
 * | --- | --- | --- |
 * | 0 | seed of the hashes; 0 until the first key is made | any thread, by compare and exchange |
 * | 128 × (1 + set) | 8 times, in nanoseconds of the monotonic clock, 8 bytes each | likewise |
 * | 64 further | the tags of their keys, 4 bytes each | likewise |
 *
 * If an entry changes hands at the moment in which another thread charges it, that one charge goes to the new key.
 */
export class QuotaBuckets {
  readonly #times: BigInt64Array<SharedArrayBuffer>;
  readonly #words: Int32Array<SharedArrayBuffer>;
  readonly #setsPerRegion: number;

  constructor(memory: SharedArrayBuffer) {
    this.#times = new BigInt64Array(memory);
    this.#words = new Int32Array(memory);
    this.#setsPerRegion = (memory.byteLength / setBytes - 1) / regions.length;
    assert(Number.isInteger(this.#setsPerRegion) && this.#setsPerRegion > 0, 'all regions have the same size');
  }

  /**
   * Returns the key of a name, which is the same in all threads. The hashes have a random seed, so that a client cannot
   * pick names that crowd the set of another one.
   */
  keyOf(region: BucketRegion, name: string, entropy: { uint32(): number }): BucketKey {
    if (Atomics.load(this.#words, seedWord) === 0) {
      Atomics.compareExchange(this.#words, seedWord, 0, entropy.uint32() | 1);
    }
    const seed = Atomics.load(this.#words, seedWord);
    const inRegion = (hashOf(name, seed) >>> 0) % this.#setsPerRegion;
    return { set: 1 + regions.indexOf(region) * this.#setsPerRegion + inRegion, tag: hashOf(name, ~seed) };
  }

  /** Returns for how many milliseconds from now the bucket is used up. */
  usedMs(key: BucketKey, nowMs: number): number {
    const own = this.#find(key);
    const time = Atomics.load(this.#times, timeIndex(key, own >= 0 ? own : this.#earliest(key)));
    return Math.max(0, Number(time) / nanosecondsPerMs - nowMs);
  }

  /** Adds `costMs` to the bucket, but not beyond `usedMsMax` from now. Returns what `usedMs` would. */
  charge(key: BucketKey, costMs: number, usedMsMax: number, nowMs: number): number {
    const index = timeIndex(key, this.#take(key));
    const now = nanoseconds(nowMs);
    const cost = nanoseconds(Math.min(costMs, usedMsMax));
    const latest = now + nanoseconds(usedMsMax);
    for (;;) {
      const before = Atomics.load(this.#times, index);
      const sum = (before > now ? before : now) + cost;
      const after = sum < latest ? sum : latest;
      if (after <= before) return Number(before - now) / nanosecondsPerMs;
      if (Atomics.compareExchange(this.#times, index, before, after) === before) {
        return Number(after - now) / nanosecondsPerMs;
      }
    }
  }

  /** Returns the key's entry in its set, after taking one if it has none. */
  #take(key: BucketKey): number {
    for (;;) {
      const own = this.#find(key);
      if (own >= 0) return own;
      const entry = this.#earliest(key);
      const index = tagIndex(key, entry);
      const former = Atomics.load(this.#words, index);
      if (Atomics.compareExchange(this.#words, index, former, key.tag) === former) return entry;
    }
  }

  #find(key: BucketKey): number {
    for (let entry = 0; entry < entriesPerSet; entry++) {
      if (Atomics.load(this.#words, tagIndex(key, entry)) === key.tag) return entry;
    }
    return -1;
  }

  #earliest(key: BucketKey): number {
    let earliest = 0;
    let earliestTime = Atomics.load(this.#times, timeIndex(key, 0));
    for (let entry = 1; entry < entriesPerSet; entry++) {
      const time = Atomics.load(this.#times, timeIndex(key, entry));
      if (time >= earliestTime) continue;
      earliest = entry;
      earliestTime = time;
    }
    return earliest;
  }
}

export interface BucketKey {
  readonly set: number;
  /** Tells the keys of a set apart. */
  readonly tag: number;
}

/** All that a thread needs to charge a bucket. It travels with work that is done for a client on another thread. */
export interface Payer extends BucketKey {
  /** The allowed rate. */
  readonly amountPerMs: number;
  readonly usedMsMax: number;
}

/**
 * The parts of the table. Keys crowd only their own part, so a client that invents ids cannot touch the buckets of users,
 * or of client ids that a quota names.
 */
const regions = ['named', 'any client id', 'any address', 'log'] as const;
export type BucketRegion = (typeof regions)[number];

const seedWord = 0;
const setBytes = 128;
const entriesPerSet = 8;
const nanosecondsPerMs = 1e6;

export function quotaBucketsBytes(setsPerRegion: number): number {
  return (1 + regions.length * setsPerRegion) * setBytes;
}

function timeIndex({ set }: BucketKey, entry: number): number {
  return (set * setBytes) / 8 + entry;
}

function tagIndex({ set }: BucketKey, entry: number): number {
  return (set * setBytes + entriesPerSet * 8) / 4 + entry;
}

function nanoseconds(ms: number): bigint {
  return BigInt(Math.round(ms * nanosecondsPerMs));
}

function hashOf(name: string, seed: number): number {
  let hash = seed;
  for (let at = 0; at < name.length; at++) {
    hash = Math.imul(hash ^ name.charCodeAt(at), 0x9e3779b1);
    hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
    hash ^= hash >>> 13;
  }
  return hash;
}
