import { DiskError, type Disk } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import { BatchScanner, checkNone } from './batch_scanner.ts';
import { isPadding } from './file_growth.ts';
import { relativeOffsetsEnd, SegmentIndexes } from './index_files.ts';
import { fileNames } from './log_directory.ts';
import { baseOffsetOf, segmentPath } from './segment_names.ts';

/**
 * Removes the zeros that a crash has left behind the last batch of a log (`file_growth.ts`), and nothing else. For a log
 * that is not recovered because it becomes a stray one: Apache Kafka opens stray logs too, and after a clean stop such
 * zeros end its start. Blocks, but does not wait for the sync.
 */
export function removePadding(disk: Disk, kernels: Kernels, directory: string): DiskError | null {
  const names = fileNames(disk, directory);
  if (names instanceof DiskError) return names;
  const base = names.map((name) => baseOffsetOf(name, '.log')).findLast((offset) => offset >= 0);
  if (base === undefined) return null;
  const file = disk.open(segmentPath(directory, base, '.log'), 'write');
  if (file instanceof DiskError) return file;
  const trim = (size: number): DiskError | null => {
    const indexes = SegmentIndexes.read(disk, directory, base, size, relativeOffsetsEnd(base, -1));
    const scanner = new BatchScanner(kernels);
    scanner.begin(file, indexes instanceof SegmentIndexes ? indexes.lastPosition : 0, size, base, checkNone);
    let hasBatch = false;
    while (scanner.next()) hasBatch = true;
    // A wrong index entry can point into the last batch, which may end with zeros.
    if (scanner.stopped !== 'invalid' || (!hasBatch && scanner.position > 0)) return scanner.error;
    const isPadded = isPadding(file, scanner.position, size);
    if (isPadded instanceof DiskError) return isPadded;
    if (!isPadded) return null;
    const error = file.truncate(scanner.position);
    // If the sync fails, only the zeros can return.
    if (error === null) file.syncLater(() => {});
    return error;
  };
  const size = file.size();
  const error = size instanceof DiskError ? size : trim(size);
  file.close();
  return error;
}
