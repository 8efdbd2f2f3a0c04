/** What decides the age of a segment. */
export interface SegmentTimes {
  readonly baseOffset: number;
  /** -1 if no batch has a timestamp. */
  readonly largestTimestamp: number;
  /** Whether the last batch has no timestamp. It can then be much newer than `largestTimestamp`. */
  readonly endsWithoutTimestamp?: boolean;
}

/** Returns when the file of a segment was last written. */
export type FileTime = (segment: SegmentTimes) => number;

/** Whether only the time of its file tells how new the last records of a segment are. */
export function needsFileTime({ largestTimestamp, endsWithoutTimestamp }: SegmentTimes): boolean {
  return largestTimestamp < 0 || endsWithoutTimestamp === true;
}

/** Returns the wall clock time of the newest record of a segment. */
export function newestMs(segment: SegmentTimes, modifiedMs: FileTime): number {
  return needsFileTime(segment) ? Math.max(segment.largestTimestamp, modifiedMs(segment)) : segment.largestTimestamp;
}
