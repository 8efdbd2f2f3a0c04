import { SeededSet } from '../base/seeded_map.ts';
import { DiskError, type Disk } from '../port/disk.ts';
import { PRODUCER_ID_AT, recordCountOf } from '../protocol/record_batch.ts';
import { batchIsLegacy } from './batch_header.ts';
import { checkNone, type BatchScanner } from './batch_scanner.ts';
import { producerIdAt, type ProducerId } from './producer_id.ts';
import type { Segment } from './segment.ts';
import { segmentPath } from './segment_names.ts';

interface SearchedLog {
  readonly disk: Disk;
  readonly directory: string;
  readonly segments: readonly Segment[];
}

/**
 * Returns whether compaction may have removed the marker of a transaction that was open at `offset`: its producer has no
 * marker from there on, and some batch there is missing or empty. Reads headers until it has seen all markers. Blocks.
 */
export function mayLackMarkers(
  { disk, directory, segments }: SearchedLog,
  scanner: BatchScanner,
  offset: number,
  producerIds: readonly ProducerId[],
): boolean | DiskError {
  const unmarked = new SeededSet(producerIds);
  let nextOffset = offset;
  let isCompacted = false;
  for (const segment of segments) {
    if (segment.nextOffset <= offset) continue;
    const file = disk.open(segmentPath(directory, segment.baseOffset, '.log'), 'read');
    if (file instanceof DiskError) return file;
    scanner.begin(file, 0, segment.bytes, segment.baseOffset, checkNone);
    while (unmarked.size > 0 && scanner.next()) {
      const { view, at, baseOffset, lastOffset } = scanner;
      if (lastOffset < offset) continue;
      const isEmpty = !batchIsLegacy(view, at) && recordCountOf(view, at) === 0;
      isCompacted ||= isEmpty || baseOffset > nextOffset;
      nextOffset = lastOffset + 1;
      if (scanner.isControl && !isEmpty) unmarked.delete(producerIdAt(view, at + PRODUCER_ID_AT));
    }
    file.close();
    if (scanner.error !== null || unmarked.size === 0) return scanner.error ?? false;
  }
  return isCompacted || nextOffset < segments.at(-1)!.nextOffset;
}
