import { DiskError, type File } from '../port/disk.ts';
import { baseOffsetOf } from '../protocol/record_batch.ts';

const bytes = new Uint8Array(8);
const view = new DataView(bytes.buffer);

/**
 * Reads the offset of the batch at `position`. Returns Infinity if it cannot be read, which the reader of that batch
 * will report. Blocks, so call it only for bytes right behind those that were just read.
 *
 * No checksum covers an offset. One that is too high looks like a gap that compaction has left, and only the offset of
 * the next batch tells the two apart.
 */
export function storedOffsetAt(file: File, position: number): number {
  const got = file.read(bytes, 0, bytes.length, position);
  return got instanceof DiskError || got < bytes.length ? Infinity : baseOffsetOf(view, 0);
}
