import { assert } from '../base/assert.ts';
import { DiskError } from '../port/disk.ts';
import { markGap } from './gap_marks.ts';
import { SegmentIndexes } from './index_files.ts';
import { LogFailure } from './log_failure.ts';
import type { LogState } from './log_state.ts';
import { createSegmentFiles, removeEmptySegment } from './segment_files.ts';
import { segmentPath } from './segment_names.ts';

/**
 * Closes the active segment of an open log and begins a new one at `baseOffset`. After a failure, the old segment is
 * still the active one, and no files of the new one are left.
 */
export function rollTo(log: LogState, baseOffset: number): LogFailure | null {
  const { disk } = log.options;
  const { directory, segments, flusher } = log;
  const old = log.active;
  assert(baseOffset > old.baseOffset, 'a new segment begins above the last one');
  const error =
    log.indexAborts() ??
    log.updateIndexMarks() ??
    (baseOffset > old.nextOffset ? markGap(disk, directory, old.nextOffset, baseOffset) : null) ??
    log.trimFile() ??
    log.index.finish(old.largestTimestamp, old.offsetOfLargest - old.baseOffset) ??
    log.producers.takeSnapshot(baseOffset);
  if (error !== null) return LogFailure.ofDisk(error);
  const file =
    createSegmentFiles(disk, directory, baseOffset) ?? disk.open(segmentPath(directory, baseOffset, '.log'), 'write');
  if (file instanceof DiskError) return undone(log, baseOffset, LogFailure.ofDisk(file));
  const segment = segments.create(baseOffset, log.config);
  segments.all.push(segment);
  const unpublished = segments.publish();
  if (unpublished !== null) {
    segments.all.pop();
    file.close();
    return undone(log, baseOffset, unpublished);
  }
  log.active = segment;
  log.activeChanged();
  log.savepoints.clear();
  log.logEndOffset = baseOffset;
  log.index.begin(baseOffset, new SegmentIndexes());
  const companions = log.producers.filesToSync(old, baseOffset);
  flusher.segmentClosed(old.baseOffset, old.nextOffset, companions, log.file);
  log.file = file;
  log.start.segmentClosed();
  return null;
}

/**
 * Removes the files of a segment that could not be begun, and returns the reason. Batches with the same offsets now go
 * to the old segment, and a start that found the new one as well would not know which to trust. So if a file cannot be
 * removed, the log fails for good.
 */
function undone(log: LogState, baseOffset: number, why: LogFailure): LogFailure {
  const error = removeEmptySegment(log.options.disk, log.directory, baseOffset);
  if (error !== null) log.fail(LogFailure.ofDisk(error));
  return why;
}
