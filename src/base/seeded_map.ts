/**
 * A map for numbers that a client chooses, such as producer ids, or partitions that may not exist. V8 hashes numbers and
 * BigInts without a seed, so chosen keys can all fall into one bucket of a `Map`. Adding 60,000 of those took 5 s.
 *
 * Entries keep the order in which they were added. Give each key in one form only, as a number or as a BigInt.
 */
export class SeededMap<Key extends number | bigint, Value> {
  /** An entry is under its short key, or under its text key if another entry had taken that. */
  readonly #entries = new Map<number | string, [Key, Value]>();
  #textKeyCount = 0;

  get size(): number {
    return this.#entries.size;
  }

  has(key: Key): boolean {
    return this.#entryOf(key) !== undefined;
  }

  get(key: Key): Value | undefined {
    return this.#entryOf(key)?.[1];
  }

  set(key: Key, value: Value): this {
    const entry = this.#entryOf(key);
    if (entry !== undefined) entry[1] = value;
    else if (!this.#entries.has(shortKeyOf(key))) this.#entries.set(shortKeyOf(key), [key, value]);
    else {
      this.#entries.set(textKeyOf(key), [key, value]);
      this.#textKeyCount++;
    }
    return this;
  }

  delete(key: Key): boolean {
    if (this.#entries.get(shortKeyOf(key))?.[0] === key) return this.#entries.delete(shortKeyOf(key));
    if (this.#textKeyCount === 0 || !this.#entries.delete(textKeyOf(key))) return false;
    this.#textKeyCount--;
    return true;
  }

  *values(): Generator<Value, void> {
    for (const entry of this.#entries.values()) yield entry[1];
  }

  [Symbol.iterator](): Iterator<readonly [Key, Value]> {
    return this.#entries.values();
  }

  #entryOf(key: Key): [Key, Value] | undefined {
    const entry = this.#entries.get(shortKeyOf(key));
    if (entry !== undefined && entry[0] === key) return entry;
    return this.#textKeyCount === 0 ? undefined : this.#entries.get(textKeyOf(key));
  }
}

/** A set of numbers that a client chooses. All that is said of `SeededMap` holds for it too. */
export class SeededSet<Key extends number | bigint> {
  readonly #map = new SeededMap<Key, Key>();

  constructor(keys: Iterable<Key> = []) {
    for (const key of keys) this.add(key);
  }

  get size(): number {
    return this.#map.size;
  }

  has(key: Key): boolean {
    return this.#map.has(key);
  }

  add(key: Key): void {
    this.#map.set(key, key);
  }

  delete(key: Key): boolean {
    return this.#map.delete(key);
  }

  [Symbol.iterator](): Iterator<Key> {
    return this.#map.values();
  }
}

/** Returns each of the numbers once, in their order. Unlike a `Set`, it takes linear time whoever has chosen them. */
export function distinctNumbers(numbers: readonly number[]): number[] {
  return [...new SeededSet(numbers)];
}

// oxlint-disable-next-line no-restricted-properties -- it only chooses buckets, so no result and no order depends on it
const ODD_SEED = (Math.random() * 2 ** 32) | 1;

/**
 * Returns a key of 32 bits whose bucket no client can foresee. Two numbers get the same key only if their low 32 bits are
 * the same, so a hot path can use it in a plain `Map` for an `int32`. All BigInts get one key.
 */
export function shortKeyOf(key: number | bigint): number {
  return typeof key === 'number' ? Math.imul(key, ODD_SEED) : -1;
}

/** Returns a key that no other number has. V8 hashes a text with a seed, unless it looks like an index of an array. */
export function textKeyOf(key: number | bigint): string {
  return `#${key}`;
}
