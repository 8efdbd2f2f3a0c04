import { assert } from '../base/assert.ts';
import { loadHalves, storeHalves } from '../shared-memory/halves.ts';
import type { MetadataPosition } from './metadata_reader.ts';

/**
 * Offsets of the metadata log in shared memory: where control tells the shards to start and to stop reading, and the
 * position of each shard.
 *
 * Control first announces a start: a snapshot, and the position in the log after it. From then on it advances the
 * committed end. Each shard compares the version at the start of a turn. If it has changed, the shard reads the log up
 * to the committed end, and then stores its own position.
 *
 * When a snapshot from another node replaces the log, control withdraws the start, exchanges the files, and announces
 * the new start. Shards read nothing in between.
 *
 * | word | content |
 * | --- | --- |
 * | 0 | version of words 1 to 10; odd while control is storing |
 * | 1, 2 | offset after the last committed record, low and high half |
 * | 3 | number of the announcement of the start, which is never repeated; 0 while there is no start |
 * | 4, 5 | end offset of the announced snapshot, low and high half; -1 if the log is read from its first record |
 * | 6 | epoch of the announced snapshot |
 * | 7, 8 | base offset of the segment with the first record after the snapshot, low and high half |
 * | 9, 10 | byte position of that record in its segment, low and high half |
 * | 11 | 1 while control applies records that it has not published yet |
 * | 12 | version of words 13 to 19; odd while control is storing, 0 before the first time |
 * | 13 to 19 | the newest start, like words 4 to 10, for a reader whose files control may have removed |
 * | 20 | monotonic time at which the lease of the metadata ends, in seconds |
 * | 21 | 1 while the node is out of service |
 * | 32 × thread | version of the words of that shard; odd while the shard is storing |
 * | 32 × thread + 1, + 2 | offset after the last record that the shard has applied, low and high half |
 *
 * A reader accepts what it has read if the version is even, and the same before and after. So it never combines the
 * committed end of one log with the start of another.
 */
const STRIDE_WORDS = 32;
const CONTROL = 0;
const OFFSET = 1;
const ANNOUNCEMENT = 3;
const ANNOUNCED_START = 4;
const APPLYING = 11;
const NEWEST_VERSION = 12;
const NEWEST_START = 13;
const LEASE_END = 20;
const WITHDRAWN = 21;
/** The words of a start, from its first one. */
const SNAPSHOT_END = 0;
const SNAPSHOT_EPOCH = 2;
const SEGMENT_BASE = 3;
const SEGMENT_POSITION = 5;

/** What control has published about the metadata log. */
export interface PublishedMetadata {
  /** Offset after the last committed record. */
  readonly committed: number;
  /** Changes with each announcement of a start. */
  readonly announcement: number;
  /** Where a thread starts to read that has not read past this snapshot yet. Null if nothing may be read. */
  readonly start: MetadataPosition | null;
}

/** Returns the size of the memory for control (thread 0) and the shards (threads 1 to `shards`). */
export function publishedOffsetBytes(shards: number): number {
  return (1 + shards) * STRIDE_WORDS * 4;
}

export class PublishedOffset {
  readonly #words: Int32Array<SharedArrayBuffer>;
  #offered: MetadataPosition | null = null;

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Int32Array(memory);
  }

  /**
   * Changes with each call that publishes something. Comparing it is a cheap test for news. Always even; 0 before the
   * first announcement.
   */
  get version(): number {
    return Atomics.load(this.#words, CONTROL) & ~1;
  }

  /** Number of the present announcement; 0 while there is none. */
  get announcement(): number {
    return Atomics.load(this.#words, ANNOUNCEMENT);
  }

  /** True while shared memory may show the effects of records above the committed end. */
  get isApplying(): boolean {
    return Atomics.load(this.#words, APPLYING) === 1;
  }

  /** Until this monotonic time, what is published counts as fresh (`control/metadata_lease.ts`). Only control sets it. */
  get leaseEndMs(): number {
    return Atomics.load(this.#words, LEASE_END) * 1000;
  }

  set leaseEndMs(endMs: number) {
    Atomics.store(this.#words, LEASE_END, Math.min(Math.floor(endMs / 1000), 2 ** 31 - 1));
  }

  /** Whether what is published is too old to serve clients by (`control/withdrawal.ts`). Only control sets it. */
  get isWithdrawn(): boolean {
    return Atomics.load(this.#words, WITHDRAWN) === 1;
  }

  set isWithdrawn(isWithdrawn: boolean) {
    Atomics.store(this.#words, WITHDRAWN, Number(isWithdrawn));
  }

  /** Called by control before it applies records. `announce` or `advance` follows. */
  beginApplying(): void {
    Atomics.store(this.#words, APPLYING, 1);
  }

  /**
   * Announces where threads start to read that have not read past the snapshot yet, together with the committed end.
   * Called by control only, after it has written all shared memory that the snapshot and the records up to `committed`
   * refer to.
   */
  announce(start: MetadataPosition, committed: number): void {
    const words = this.#words;
    this.#store(CONTROL, (version) => {
      Atomics.store(words, ANNOUNCEMENT, version);
      this.#storeStart(ANNOUNCED_START, start);
      storeHalves(words, OFFSET, committed);
    });
    Atomics.store(words, APPLYING, 0);
  }

  /**
   * Withdraws the announced start. Called by control only, before it replaces files that threads may be reading. A
   * thread that misses such a file then waits for the next announcement.
   */
  withdrawStart(): void {
    this.#store(CONTROL, () => Atomics.store(this.#words, ANNOUNCEMENT, 0));
  }

  /**
   * Stores the committed end. Called by control only, while a start is announced, and after it has written all shared
   * memory that the records refer to.
   */
  advance(offset: number): void {
    assert(
      this.announcement !== 0,
      'control announces where the metadata starts before it advances the published offset',
    );
    this.#store(CONTROL, () => storeHalves(this.#words, CONTROL + OFFSET, offset));
    Atomics.store(this.#words, APPLYING, 0);
  }

  /** Returns what control has published, or null while control is storing it. */
  published(): PublishedMetadata | null {
    const words = this.#words;
    const before = Atomics.load(words, CONTROL);
    const committed = loadHalves(words, OFFSET);
    const { announcement } = this;
    const start = this.#loadStart(ANNOUNCED_START);
    if ((before & 1) !== 0 || Atomics.load(words, CONTROL) !== before) return null;
    return { committed, announcement, start: announcement === 0 ? null : start };
  }

  /** Stores the newest start, whose snapshot is not above the committed end. Called by control only. */
  offer(start: MetadataPosition): void {
    if (start !== this.#offered) this.#store(NEWEST_VERSION, () => this.#storeStart(NEWEST_START, start));
    this.#offered = start;
  }

  /** Returns the start that was offered last. Null before the first one, and while control is storing. */
  newestStart(): MetadataPosition | null {
    const before = Atomics.load(this.#words, NEWEST_VERSION);
    const start = this.#loadStart(NEWEST_START);
    return before === 0 || (before & 1) !== 0 || Atomics.load(this.#words, NEWEST_VERSION) !== before ? null : start;
  }

  #storeStart(at: number, { snapshot, segmentBaseOffset, segmentPosition }: MetadataPosition): void {
    const words = this.#words;
    storeHalves(words, at + SNAPSHOT_END, snapshot?.endOffset ?? -1);
    Atomics.store(words, at + SNAPSHOT_EPOCH, snapshot?.epoch ?? -1);
    storeHalves(words, at + SEGMENT_BASE, segmentBaseOffset);
    storeHalves(words, at + SEGMENT_POSITION, segmentPosition);
  }

  #loadStart(at: number): MetadataPosition {
    const words = this.#words;
    const endOffset = loadHalves(words, at + SNAPSHOT_END);
    return {
      snapshot: endOffset < 0 ? null : { endOffset, epoch: Atomics.load(words, at + SNAPSHOT_EPOCH) },
      segmentBaseOffset: loadHalves(words, at + SEGMENT_BASE),
      segmentPosition: loadHalves(words, at + SEGMENT_POSITION),
    };
  }

  /** Stores the position of a shard, which will not read below `offset` again. Called by that shard only. */
  applied(thread: number, offset: number): void {
    const at = thread * STRIDE_WORDS;
    this.#store(at, () => storeHalves(this.#words, at + OFFSET, offset));
  }

  /** Returns the offset that all shards have reached. None of them needs the log or a snapshot below it. */
  appliedByAll(): number {
    let least = Infinity;
    for (let thread = 1; thread * STRIDE_WORDS < this.#words.length; thread++) {
      least = Math.min(least, this.#appliedBy(thread));
    }
    return least;
  }

  /** Returns the position of a shard; 0 while the shard is storing it. */
  #appliedBy(thread: number): number {
    const at = thread * STRIDE_WORDS;
    const before = Atomics.load(this.#words, at);
    const offset = loadHalves(this.#words, at + OFFSET);
    return (before & 1) === 0 && Atomics.load(this.#words, at) === before ? offset : 0;
  }

  /** Calls `write` with the next version, which is published afterwards. */
  #store(versionAt: number, write: (version: number) => void): void {
    const version = (Atomics.load(this.#words, versionAt) + 2) | 0;
    Atomics.store(this.#words, versionAt, version - 1);
    write(version);
    Atomics.store(this.#words, versionAt, version);
  }
}

/** How long a lease lasts after the node was last current. It outlasts an election. */
export const LEASE_MS = 5000;
