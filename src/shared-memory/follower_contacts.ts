import { followersMax } from './follower_table.ts';

/**
 * Tells each shard which followers keep fetching a partition. The follower table cannot, because owners do not hear of the
 * fetches of idle partitions. Entries have the same log numbers and indexes as there. A follower without an entry seems silent.
 *
 * | word of an entry | field |
 * | --- | --- |
 * | 0 | time of its first fetch after a silence, in seconds since 1970 |
 * | 1 | time of its last fetch, likewise |
 *
 * Any shard writes. Shards that race write nearly the same times. These are from the wall clock, because the monotonic clock
 * can stand still while the machine is suspended. After a jump, all followers seem silent for a moment.
 */
export class FollowerContacts {
  readonly #words: Uint32Array<SharedArrayBuffer>;

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Uint32Array(memory);
  }

  fetched(logNumber: number, index: number, wallMs: number): void {
    if (!hasEntry(index)) return;
    const entry = entryOf(logNumber, index);
    const second = secondOf(wallMs);
    if (this.#isSilent(entry, second)) Atomics.store(this.#words, entry, second);
    Atomics.store(this.#words, entry + 1, second);
  }

  /** One burst of fetches does not count: after a freeze, this node reads those of followers that have left long ago. */
  keepsFetching(logNumber: number, index: number, wallMs: number): boolean {
    const entry = entryOf(logNumber, index);
    if (!hasEntry(index) || this.#isSilent(entry, secondOf(wallMs))) return false;
    return Atomics.load(this.#words, entry + 1) - Atomics.load(this.#words, entry) >= STEADY_SECONDS;
  }

  #isSilent(entry: number, second: number): boolean {
    return Math.abs(second - Atomics.load(this.#words, entry + 1)) >= SILENT_SECONDS;
  }
}

export const secondOf = (ms: number): number => Math.floor(ms / 1000);
const hasEntry = (index: number): boolean => index >= 0 && index < followersMax;
const entryOf = (logNumber: number, index: number): number => ENTRY_WORDS * (logNumber * followersMax + index);

/** By default, an idle follower fetches twice a second. */
const SILENT_SECONDS = 3;
const STEADY_SECONDS = 2;
const ENTRY_WORDS = 2;
export const contactBlockBytes = 4 * ENTRY_WORDS * followersMax;
