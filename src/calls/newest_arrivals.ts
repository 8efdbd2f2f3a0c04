/** Remembers for each of many keys when its newest request has reached the node. It forgets the keys that have long been idle. */
export class NewestArrivals<Key> {
  #young = new Map<Key, number>();
  #old = new Map<Key, number>();

  /** Notes a request, and returns by how many milliseconds a noted one is newer. Returns 0 if none is. */
  note(key: Key, arrivalMs: number): number {
    const newestMs = Math.max(arrivalMs, this.#young.get(key) ?? this.#old.get(key) ?? arrivalMs);
    if (this.#young.size === KEYS_KEPT) [this.#old, this.#young] = [this.#young, new Map()];
    this.#young.set(key, newestMs);
    return newestMs - arrivalMs;
  }
}

/** A key is remembered until at least so many others were noted. */
const KEYS_KEPT = 32_768;
