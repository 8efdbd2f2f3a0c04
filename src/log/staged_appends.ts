import { assert } from '../base/assert.ts';
import { empty } from '../base/empty.ts';
import { int64At, sizeOf } from '../protocol/record_batch.ts';
import type { ActiveIndex } from './active_index.ts';
import { batchLastOffset, batchMaxTimestamp } from './batch_header.ts';
import type { LogConfig } from './log_config.ts';
import { relativeOffsetLimit } from './log_config.ts';
import { offsetEntryBytes, timeEntryBytes } from './index_entries.ts';
import type { Segment } from './segment.ts';

/** Memory that holds staged batches, with one view of all of it. An `Arena` has this form. */
export interface BatchMemory {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

/** Receives the batches of a group after they were written. */
export interface BatchTaker {
  apply(view: DataView, at: number, bytes: number): void;
}

/** Maximum number of buffers in one vectored write that every system accepts. */
const viewsMax = 1000;
/**
 * A group is written once it has this size. For longer writes, the kernel allocates larger blocks of memory, which are
 * harder to find (see docs/optimisation.md). At this size, the cost of an additional write is not measurable.
 */
const groupBytesMax = 64 * 1024;

/**
 * Memory ranges that wait for a commit, in the order of their offsets. Parallel arrays avoid an object for each append.
 */
export class StagedAppends {
  readonly memories: BatchMemory[] = [];
  readonly starts: number[] = [];
  readonly ends: number[] = [];
  count = 0;
  bytes = 0;
  /** Position of the commit that writes these ranges. */
  readonly group = new AppendGroup(this);

  /**
   * Adds whole batches that fill `[start, end)` exactly. Their offsets ascend, beginning at or above `offsetMin`.
   * Returns the offset after the last one.
   */
  push(memory: BatchMemory, start: number, end: number, offsetMin: number): number {
    const view = memory.view;
    let nextOffset = offsetMin;
    let at = start;
    while (at < end) {
      assert(int64At(view, at) >= nextOffset, 'offsets of staged batches ascend');
      nextOffset = batchLastOffset(view, at) + 1;
      at += sizeOf(view, at);
    }
    assert(at === end && end > start, 'a staged range consists of whole batches');
    this.memories[this.count] = memory;
    this.starts[this.count] = start;
    this.ends[this.count] = end;
    this.count++;
    this.bytes += end - start;
    return nextOffset;
  }

  clear(): void {
    // For a few elements, `fill` costs more than this loop.
    for (let index = 0; index < this.count; index++) this.memories[index] = released;
    this.count = 0;
    this.bytes = 0;
  }
}

/** Replaces references to memory that belongs to the caller again. */
const released: BatchMemory = { bytes: new Uint8Array(0), view: new DataView(new ArrayBuffer(0)) };

/**
 * Shared by all logs of this thread. Only a few of them have staged batches at the same time, and each instance holds
 * arrays.
 */
const spare: StagedAppends[] = [];
const SPARE_MAX = 256;

/** Returns an empty instance. The caller must return it with `releaseStaged`. */
export function takeStaged(): StagedAppends {
  return spare.pop() ?? new StagedAppends();
}

export function releaseStaged(staged: StagedAppends): void {
  if (staged === nothingStaged) return;
  staged.clear();
  if (spare.length < SPARE_MAX) spare.push(staged);
}

/** Goes through the staged batches in groups. One group is written to the active segment with one write. */
export class AppendGroup {
  /** The buffers of the group. */
  readonly views: Uint8Array[] = [];
  bytes = 0;
  readonly #staged: StagedAppends;
  #range = 0;
  #at = 0;
  #endRange = 0;
  #endAt = 0;

  constructor(staged: StagedAppends) {
    this.#staged = staged;
  }

  begin(): void {
    this.#range = 0;
    this.#at = this.#staged.starts[0]!;
  }

  /** True when all groups are written. */
  get isDone(): boolean {
    return this.#range === this.#staged.count;
  }

  /** Base offset of the next batch. */
  get nextBaseOffset(): number {
    return int64At(this.#staged.memories[this.#range]!.view, this.#at);
  }

  /** Collects the next group in `views`. If it stays empty, the next batch needs a new segment. */
  plan(segment: Segment, index: ActiveIndex, config: LogConfig, nowMs: number): void {
    const { memories, starts, ends, count } = this.#staged;
    let space = entriesLeft(index, config);
    let segmentBytes = segment.bytes;
    let sinceEntry = segment.bytesSinceIndexEntry;
    let firstTimestamp = segment.firstTimestamp;
    let range = this.#range;
    let at = this.#at;
    let isFull = false;
    while (range < count && !isFull && this.views.length < viewsMax && segmentBytes - segment.bytes < groupBytesMax) {
      const { bytes, view } = memories[range]!;
      const end = ends[range]!;
      const from = at;
      while (at < end) {
        const batchBytes = sizeOf(view, at);
        const maxTimestamp = batchMaxTimestamp(view, at);
        if (batchLastOffset(view, at) - segment.baseOffset > relativeOffsetLimit) isFull = true;
        else if (segmentBytes > 0) {
          const hasTimestamps = firstTimestamp >= 0 && maxTimestamp >= 0;
          const ageMs = hasTimestamps ? maxTimestamp - firstTimestamp : nowMs - segment.createdMs;
          // One fetch of a compacted log can span years. A segment for each of its batches would block the shard for minutes.
          const isOld = ageMs > config.segmentMs - segment.jitterMs && at === starts[range];
          isFull = segmentBytes + batchBytes > config.segmentBytes || isOld || space <= 0;
        } else firstTimestamp = maxTimestamp;
        if (isFull) break;
        if (sinceEntry > config.indexIntervalBytes) {
          space--;
          sinceEntry = 0;
        }
        sinceEntry += batchBytes;
        segmentBytes += batchBytes;
        at += batchBytes;
      }
      if (at > from) this.views.push(bytes.subarray(from, at));
      if (at === end) at = starts[++range] ?? 0;
    }
    this.bytes = segmentBytes - segment.bytes;
    this.#endRange = range;
    this.#endAt = at;
  }

  /** Passes each batch of the planned group to `taker`, in order. */
  applyTo(taker: BatchTaker): void {
    const { memories, starts, ends } = this.#staged;
    let range = this.#range;
    let at = this.#at;
    while (range < this.#endRange || (range === this.#endRange && at < this.#endAt)) {
      const view = memories[range]!.view;
      const bytes = sizeOf(view, at);
      taker.apply(view, at, bytes);
      at += bytes;
      if (at === ends[range]) {
        at = starts[++range] ?? 0;
      }
    }
  }

  /** Moves on to the next group, because the planned one is written. */
  advance(): void {
    this.#range = this.#endRange;
    this.#at = this.#endAt;
    empty(this.views);
    this.bytes = 0;
  }

  /** Removes the first `count` bytes from `views`, because they are written. */
  skip(count: number): void {
    let left = count;
    let first = 0;
    while (left > 0 && left >= this.views[first]!.length) left -= this.views[first++]!.length;
    this.views.splice(0, first);
    if (left > 0) this.views[0] = this.views[0]!.subarray(left);
  }
}

/** Shared by all logs that have nothing staged. Always empty. */
export const nothingStaged = new StagedAppends();

function entriesLeft(index: ActiveIndex, config: LogConfig): number {
  const offsets = Math.floor(config.segmentIndexBytes / offsetEntryBytes) - index.offsetEntries;
  // One time entry is reserved for the end of the segment.
  const times = Math.floor(config.segmentIndexBytes / timeEntryBytes) - 1 - index.timeEntries;
  return Math.min(offsets, times);
}
