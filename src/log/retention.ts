import type { PublishedSegment } from './log_publication.ts';
import { newestMs, type FileTime, type SegmentTimes } from './segment_age.ts';

/** How much of a log is kept. A negative value means no limit. */
export interface RetentionRules {
  /** `retention.ms`: age of a segment's newest record at which the segment expires. */
  readonly retentionMs: number;
  /** `retention.bytes`: the oldest segments expire while the log has at least this size without them. */
  readonly retentionBytes: number;
  /** Only the records in front of this offset expire by `retention.ms`. The default is all of them. */
  readonly agedEndOffset?: number;
}

/** The oldest segments of a log, which have expired. */
export interface ExpiredSegments {
  /** Number of segments. The active one may be among them. */
  readonly count: number;
  readonly bytes: number;
  /** The configs that expired them, as names for a log line. */
  readonly reason: string;
}

/** What `findExpired` must know about a log. */
export interface ExpiringLog {
  /** Oldest first, the active one last. */
  readonly segments: readonly (PublishedSegment & SegmentTimes)[];
  /** Offset after the last record, written or not. */
  readonly endOffset: number;
  readonly highWatermark: number;
  readonly modifiedMs: FileTime;
}

/**
 * Finds the segments that have expired at `nowMs` of the wall clock, as Apache Kafka does: first by size, then by time.
 * Only the oldest segments can expire, so the first one that is kept also protects those behind it. Segments with
 * records at or above the high watermark never expire, and neither does an empty active segment.
 */
export function findExpired(log: ExpiringLog, rules: RetentionRules, nowMs: number): ExpiredSegments {
  const { segments } = log;
  const most = countBelow(log, log.highWatermark);
  let count = 0;
  let bytes = 0;
  if (rules.retentionBytes >= 0) {
    let excess = -rules.retentionBytes;
    for (const segment of segments) excess += segment.bytes;
    while (count < most && segments[count]!.bytes <= excess) {
      excess -= segments[count]!.bytes;
      bytes += segments[count++]!.bytes;
    }
  }
  const countBySize = count;
  if (rules.retentionMs >= 0) {
    const mostAged = Math.min(most, countBelow(log, rules.agedEndOffset ?? Infinity));
    while (count < mostAged && nowMs - newestMs(segments[count]!, log.modifiedMs) > rules.retentionMs) {
      bytes += segments[count++]!.bytes;
    }
  }
  const reasons = [...(countBySize > 0 ? ['retention.bytes'] : []), ...(count > countBySize ? ['retention.ms'] : [])];
  return { count, bytes, reason: reasons.join(' and ') };
}

/** Returns the number of segments that end at or before `offset`, without an empty active segment. */
function countBelow({ segments, endOffset }: ExpiringLog, offset: number): number {
  const last = segments.length - 1;
  let count = 0;
  while (count < last && segments[count + 1]!.baseOffset <= offset) count++;
  return count === last && segments[last]!.bytes > 0 && endOffset <= offset ? segments.length : count;
}

/**
 * Returns why the timestamps of a log defeat `retention.ms`, or null if they do not. Some producers send seconds or
 * microseconds instead of milliseconds. Their records expire at once, or never.
 */
export function findTimestampMistake(segments: readonly PublishedSegment[], nowMs: number): string | null {
  for (const { largestTimestamp } of segments) {
    if (largestTimestamp > 0 && largestTimestamp < nowMs / 100) {
      return 'they are too small, perhaps seconds instead of milliseconds, so records expire at once';
    }
    if (largestTimestamp > nowMs + DAY_MS) {
      return largestTimestamp > nowMs * 100
        ? 'they are too large, perhaps microseconds instead of milliseconds, so records never expire'
        : 'they are in the future, so records expire too late';
    }
  }
  return null;
}

/**
 * Whether a leader has received records that had already used up half of `retention.ms`, as when old events are loaded
 * with their own timestamps. The records from `offset` on have arrived after `sinceMs` of the wall clock.
 */
export function hasOldArrivals(
  segments: readonly { readonly nextOffset: number; readonly largestTimestamp: number }[],
  offset: number,
  sinceMs: number,
  retentionMs: number,
): boolean {
  const oldMs = sinceMs - Math.max(retentionMs / 2, DELIVERY_MS);
  return segments.some(({ nextOffset, largestTimestamp: ms }) => nextOffset > offset && ms >= 0 && ms < oldMs);
}

/** For so long, a producer tries to send a record by default. */
const DELIVERY_MS = 120_000;
const DAY_MS = 24 * 60 * 60 * 1000;
