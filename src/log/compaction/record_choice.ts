import type { KeyOffsets } from './key_offsets.ts';
import type { LastOffsets } from './last_offsets.ts';

/** Decides which records of the compared part of a log stay, by their keys. The same for all formats of batches. */
export class RecordChoice {
  /** Wall clock time of the run, and how long a tombstone stays readable (`delete.retention.ms`). */
  readonly nowMs: number;
  readonly deleteRetentionMs: number;
  /** See `CompactionPlan`. */
  readonly keepsDeletions: boolean;
  /** End of the compared part: the keys of all dirty records below this offset are in `keys`. Later records stay. */
  readonly endOffset: number;
  /** Offset after the last segment that is compacted. */
  readonly lastSegmentEnd: number;
  recordsRemoved = 0;
  /** Those that were removed because they have no key. */
  keylessRemoved = 0;
  /** Tombstones and markers that stay because of `keepsDeletions`. */
  deletionsKept = 0;
  readonly #keys: KeyOffsets;
  readonly #lastOffsets: LastOffsets | null;
  readonly #hasKeyless: boolean;

  /**
   * @param lastOffsets those of all keys in `keys`, up to `endOffset`. Null if they would need too much memory.
   * @param hasKeyless whether there are dirty records without a key, which must be counted
   */
  constructor(
    keys: KeyOffsets,
    lastOffsets: LastOffsets | null,
    hasKeyless: boolean,
    endOffset: number,
    lastSegmentEnd: number,
    nowMs: number,
    deleteRetentionMs: number,
    keepsDeletions: boolean,
  ) {
    this.#keys = keys;
    this.#lastOffsets = lastOffsets;
    this.#hasKeyless = hasKeyless;
    this.endOffset = endOffset;
    this.lastSegmentEnd = lastSegmentEnd;
    this.nowMs = nowMs;
    this.deleteRetentionMs = deleteRetentionMs;
    this.keepsDeletions = keepsDeletions;
  }

  /** Number of keys that one run can compare. */
  get keysMax(): number {
    return this.#keys.capacity;
  }

  /**
   * Returns whether a record stays: no later one has the same key, and it is not a tombstone whose time has come. A
   * record without a key (`keyStart` is -1) goes, as in Apache Kafka. It dates from before the topic was compacted.
   */
  stays(bytes: Uint8Array, keyStart: number, keyEnd: number, offset: number, isOldTombstone: boolean): boolean {
    const stays =
      offset >= this.endOffset || (keyStart >= 0 && !isOldTombstone && this.#isLast(bytes, keyStart, keyEnd, offset));
    if (!stays) this.recordsRemoved++;
    if (!stays && keyStart < 0) this.keylessRemoved++;
    return stays;
  }

  /**
   * Returns whether no record of a batch stays, as far as this can be said without looking at the records. `firstOffset`
   * and `lastOffset` are those of the batch.
   */
  areAllReplaced(firstOffset: number, lastOffset: number): boolean {
    const last = this.#lastOffsets;
    if (last === null || this.#hasKeyless || firstOffset < last.startOffset || lastOffset >= last.endOffset) {
      return false;
    }
    return !last.hasAny(firstOffset, lastOffset);
  }

  #isLast(bytes: Uint8Array, keyStart: number, keyEnd: number, offset: number): boolean {
    const last = this.#lastOffsets;
    if (last !== null && offset >= last.startOffset) return last.has(offset);
    return this.#keys.get(bytes, keyStart, keyEnd) <= offset;
  }

  /** Counts records that are removed together with their batch. */
  countRemoved(records: number): void {
    this.recordsRemoved += records;
  }
}
