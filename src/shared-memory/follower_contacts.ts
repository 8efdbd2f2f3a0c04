/**
 * Tells each shard which brokers keep fetching from this node as followers. The follower table cannot, because owners do not
 * hear of the fetches of idle partitions. Brokers that share an entry displace each other, and then seem silent.
 *
 * | word of an entry | field |
 * | --- | --- |
 * | 0 | node id |
 * | 1 | time of its first fetch after a silence, in seconds since 1970 |
 * | 2 | time of its last fetch, likewise |
 *
 * Any shard writes. Shards that race write nearly the same times. These are from the wall clock, because the monotonic clock
 * can stand still while the machine is suspended. After a jump, all brokers seem silent for a moment.
 */
export class FollowerContacts {
  readonly #words: Uint32Array<SharedArrayBuffer>;

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Uint32Array(memory);
  }

  /**
   * Whether the controllers hear this broker although it gets no metadata. It is not fenced then, so its successor in one
   * partition can go on fetching others. Only control sets it, in the word behind the entries.
   */
  get mayMissElections(): boolean {
    return Atomics.load(this.#words, MAY_MISS_ELECTIONS) === 1;
  }

  set mayMissElections(mayMiss: boolean) {
    Atomics.store(this.#words, MAY_MISS_ELECTIONS, Number(mayMiss));
  }

  fetched(nodeId: number, wallMs: number): void {
    const words = this.#words;
    const entry = entryOf(nodeId);
    const second = secondOf(wallMs);
    if (this.#isSilent(nodeId, second)) {
      Atomics.store(words, entry + 1, second);
      Atomics.store(words, entry, nodeId);
    }
    Atomics.store(words, entry + 2, second);
  }

  /** One burst of fetches does not count: after a freeze, this node reads those of brokers that have left long ago. */
  keepsFetching(nodeId: number, wallMs: number): boolean {
    if (this.#isSilent(nodeId, secondOf(wallMs))) return false;
    const entry = entryOf(nodeId);
    return Atomics.load(this.#words, entry + 2) - Atomics.load(this.#words, entry + 1) >= STEADY_SECONDS;
  }

  #isSilent(nodeId: number, second: number): boolean {
    const entry = entryOf(nodeId);
    return (
      Atomics.load(this.#words, entry) !== nodeId ||
      Math.abs(second - Atomics.load(this.#words, entry + 2)) >= SILENT_SECONDS
    );
  }
}

const entryOf = (nodeId: number): number => ENTRY_WORDS * (nodeId % ENTRIES);
const secondOf = (ms: number): number => Math.floor(ms / 1000);

/** By default, an idle follower fetches twice a second. */
const SILENT_SECONDS = 3;
const STEADY_SECONDS = 2;
/** A prime, so that ids such as 1001, 2001 and 3001 spread. */
const ENTRIES = 4093;
const ENTRY_WORDS = 3;
const MAY_MISS_ELECTIONS = ENTRY_WORDS * ENTRIES;
export const followerContactsBytes = 4 * (MAY_MISS_ELECTIONS + 1);
