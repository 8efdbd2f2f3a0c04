import type { Disk, DiskError } from '../port/disk.ts';
import { createMarkFile } from './log_start_mark.ts';
import { baseOffsetOf, deletedSuffix } from './segment_names.ts';

/**
 * An empty file that says that no records are missing between two segments, although offsets are:
 *
 *     00000000003000000000.gap-from-17.deleted
 *
 * The segment 3000000000 then follows one that ends at offset 17. Without the mark, a start could not tell this from a
 * segment that a loss of power has taken. Such gaps come from a leader whose log is or was compacted, or from a
 * compaction by Apache Kafka. A mark with the same offset twice says that Kafka has raised the recovery point to this offset,
 * which may be inside a gap.
 *
 * Apache Kafka deletes all files that end with `.deleted`, so it cannot make a mark outdated.
 */
export function gapMarkName(from: number, baseOffset: number): string {
  return `${String(baseOffset).padStart(20, '0')}.gap-from-${from}${deletedSuffix}`;
}

/** Creates the mark. It survives a loss of power once the directory is synced. */
export function markGap(disk: Disk, directory: string, from: number, baseOffset: number): DiskError | null {
  return createMarkFile(disk, directory, `${directory}/${gapMarkName(from, baseOffset)}`);
}

/** Returns the base offset of the segment behind the gap, or -1 if the file is not such a mark. */
export function gapEndOf(name: string): number {
  return GAP_MARK.test(name) ? baseOffsetOf(name.slice(0, 20), '') : -1;
}

/** An empty file in a log that Apache Kafka has written. All gaps that Kafka has left have their marks. */
export const gapsMarkedName = `gaps-marked${deletedSuffix}`;

/**
 * An empty file in a log in which compaction has left a gap between two segments. The checkpoint had a recovery point
 * above that gap by then. So a start that finds none knows that the checkpoint was lost, and not a segment.
 */
export const compactedName = `compacted${deletedSuffix}`;

export function markCompacted(disk: Disk, directory: string): DiskError | null {
  return createMarkFile(disk, directory, `${directory}/${compactedName}`);
}

const GAP_MARK = /^\d{20}\.gap-from-\d+\.deleted$/;
