import type { Disk, DiskError } from '../port/disk.ts';
import { markSegmentDeleted } from './segment_files.ts';
import { cleanedSuffix, segmentPath, swapSuffix, type SegmentSuffix } from './segment_names.ts';

/** The log comes last: if it still has its old name, the step is not complete. */
export const replacedSuffixes: readonly SegmentSuffix[] = ['.index', '.timeindex', '.txnindex', '.log'];

/**
 * Gives the new segment its first names back. The log comes first: if a crash follows, its name tells the next opening
 * to delete all these files.
 */
export function undoSwap(disk: Disk, directory: string, baseOffset: number): DiskError | null {
  return renameSegment(disk, directory, baseOffset, swapSuffix, cleanedSuffix, replacedSuffixes.toReversed());
}

/** Marks the old segments as deleted. Only the first snapshot of producers stays, because the others no longer belong to any segment. */
export function markReplaced(disk: Disk, directory: string, old: readonly number[]): DiskError | null {
  for (const [index, baseOffset] of old.entries()) {
    const error = markSegmentDeleted(disk, directory, baseOffset, index === 0);
    if (error !== null) return error;
  }
  return null;
}

/**
 * Gives the new segment its final names in addition. Returns false if the volume does not support that. The segment
 * then has none of them.
 */
export function linkSwap(disk: Disk, directory: string, baseOffset: number): boolean {
  const paths = replacedSuffixes.map((suffix) => segmentPath(directory, baseOffset, suffix));
  for (const path of paths) {
    const error = disk.link(path + swapSuffix, path);
    if (error === null || error.code === 'ENOENT') continue;
    for (const linked of paths) disk.unlink(linked);
    return false;
  }
  return true;
}

/**
 * Returns the steps that remove the `.swap` names of a linked segment. The caller syncs the directory between them.
 *
 * The log is called `.cleaned` meanwhile, which tells an opening to delete the other `.swap` files. Apache Kafka would rename
 * them instead, which does nothing to a link. Its next compaction would then adopt the outdated transaction index.
 */
export function swapRemovalSteps(disk: Disk, directory: string, baseOffset: number): (() => DiskError | null)[] {
  const log = segmentPath(directory, baseOffset, '.log');
  const swaps = replacedSuffixes.map((suffix) => segmentPath(directory, baseOffset, suffix) + swapSuffix);
  const renameLog = (): DiskError | null => {
    const error = renameSegment(disk, directory, baseOffset, swapSuffix, cleanedSuffix, ['.log']);
    // A new name can need space.
    return error?.isTransient === true ? unlinkAll(disk, [log + swapSuffix]) : error;
  };
  return [renameLog, () => unlinkAll(disk, swaps), () => unlinkAll(disk, [log + cleanedSuffix])];
}

/** Files that do not exist are no error. */
export function unlinkAll(disk: Disk, paths: readonly string[]): DiskError | null {
  for (const path of paths) {
    const error = disk.unlink(path);
    if (error !== null && error.code !== 'ENOENT') return error;
  }
  return null;
}

/**
 * Gives new segments their final names after a crash, or if the volume has no links. `swaps` are their base offsets.
 * The old segments must be marked as deleted. Blocks.
 */
export function finishSwaps(disk: Disk, directory: string, swaps: readonly number[]): DiskError | null {
  const syncError = disk.syncDirectory(directory);
  if (syncError !== null) return syncError;
  for (const baseOffset of swaps) {
    const error = renameSegment(disk, directory, baseOffset, swapSuffix, '');
    if (error !== null) return error;
  }
  return disk.syncDirectory(directory);
}

export function renameSegment(
  disk: Disk,
  directory: string,
  baseOffset: number,
  from: string,
  to: string,
  suffixes = replacedSuffixes,
): DiskError | null {
  for (const suffix of suffixes) {
    const path = segmentPath(directory, baseOffset, suffix);
    const error = disk.rename(path + from, path + to);
    if (error !== null && error.code !== 'ENOENT') return error;
  }
  return null;
}
