import { DiskError, type Disk } from '../../port/disk.ts';
import { isControl } from '../../protocol/record_batch.ts';
import { batchIsPastHorizon, batchLastOffset } from '../batch_header.ts';
import { segmentPath } from '../segment_names.ts';
import type { BatchReader } from './batch_reader.ts';
import type { SourceSegment } from './segment_groups.ts';

/**
 * Returns the last offset of the newest batch whose delete horizon has passed, or -1 if there is none or a segment cannot be
 * read. Blocks.
 *
 * Compaction keeps that batch, at least its header. It shows a follower that tombstones and markers up to here may be gone.
 *
 * @param isMarker whether the batch must be a transaction marker
 */
export function lastExpiredBatch(
  disk: Disk,
  reader: BatchReader,
  directory: string,
  segments: readonly SourceSegment[],
  nowMs: number,
  isMarker: boolean,
): number {
  for (const segment of segments.toReversed()) {
    const file = disk.open(segmentPath(directory, segment.baseOffset, '.log'), 'read');
    if (file instanceof DiskError) return -1;
    let last = -1;
    reader.begin(file, segment, false);
    while (reader.next()) {
      const { view, at } = reader;
      if (batchIsPastHorizon(view, at, nowMs) && (!isMarker || isControl(view, at))) last = batchLastOffset(view, at);
    }
    file.close();
    if (reader.failure !== null) return -1;
    if (last >= 0) return last;
  }
  return -1;
}
