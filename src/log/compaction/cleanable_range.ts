import { newestMs, type FileTime, type SegmentTimes } from '../segment_age.ts';

/** What the choice of segments must know about one of them. */
interface SegmentFacts extends SegmentTimes {
  /** Offset after the last batch. */
  readonly nextOffset: number;
  readonly bytes: number;
  /** Largest timestamp of the first batch, or -1 without one. */
  readonly firstTimestamp: number;
}

/** A log as the choice sees it. */
export interface CompactedLog {
  /** Oldest first, the active one last. */
  readonly segments: readonly SegmentFacts[];
  readonly logStartOffset: number;
  /** Records at and above this offset may be uncommitted, undecided or not synced yet. */
  readonly stableEndOffset: number;
  /** The partition's offset in `cleaner-offset-checkpoint`, or -1 without one. */
  readonly cleanedTo: number;
  readonly modifiedMs: FileTime;
}

export interface CompactionRules {
  readonly minCompactionLagMs: number;
  readonly maxCompactionLagMs: number;
  readonly minCleanableDirtyRatio: number;
}

/** The part of a log that may be compacted now. It consists of whole segments. */
export interface CleanableRange {
  /** Records from here on have not been compared with older ones yet. */
  readonly firstDirtyOffset: number;
  /** Base offset of the first segment that must stay as it is. */
  readonly endOffset: number;
  /** Part of the range's bytes that is dirty. */
  readonly dirtyRatio: number;
  /** True if it is time to compact the range. */
  readonly isDue: boolean;
}

/**
 * Finds the segments that may be compacted: neither the active one, nor one with records at or above the last stable
 * offset, nor a dirty one that is younger than `min.compaction.lag.ms`. Compaction is due when enough of the range is
 * dirty, or when a dirty record is older than `max.compaction.lag.ms`. Of very many dirty segments, the range has only
 * the oldest ones.
 */
export function findCleanable(log: CompactedLog, rules: CompactionRules, nowMs: number): CleanableRange {
  const { segments, logStartOffset, stableEndOffset, cleanedTo } = log;
  const logEndOffset = segments.at(-1)!.nextOffset;
  // After a loss of data, the checkpoint may be above the log end. Everything is then compared again.
  let firstDirtyOffset = cleanedTo > logEndOffset ? logStartOffset : Math.max(cleanedTo, logStartOffset);
  let cleanBytes = 0;
  let dirtyBytes = 0;
  let isOverdue = false;
  let count = 0;
  let dirtyCount = 0;
  let end = Infinity;
  for (; count + 1 < segments.length; count++) {
    const segment = segments[count]!;
    const { baseOffset, nextOffset, bytes, firstTimestamp } = segment;
    if (nextOffset > stableEndOffset) break;
    if (nextOffset <= firstDirtyOffset) {
      cleanBytes += bytes;
      continue;
    }
    if (rules.minCompactionLagMs > 0 && newestMs(segment, log.modifiedMs) > nowMs - rules.minCompactionLagMs) break;
    // A run compares at most 2^32 offsets, so it must not spend them on a gap.
    if (dirtyBytes === 0) firstDirtyOffset = Math.max(firstDirtyOffset, baseOffset);
    dirtyBytes += bytes;
    if (++dirtyCount === DIRTY_SEGMENTS_MAX) end = count + 1;
    if (firstTimestamp > 0 && firstTimestamp < nowMs - rules.maxCompactionLagMs) isOverdue = true;
  }
  const dirtyRatio = dirtyBytes === 0 ? 0 : dirtyBytes / (cleanBytes + dirtyBytes);
  return {
    firstDirtyOffset,
    endOffset: segments[Math.min(count, end)]!.baseOffset,
    dirtyRatio,
    isDue: dirtyBytes > 0 && (isOverdue || dirtyRatio > rules.minCleanableDirtyRatio),
  };
}

/** Describing a range blocks the owner of the log, for a few milliseconds with this number of segments. */
const DIRTY_SEGMENTS_MAX = 4096;
