import { DiskError, type Disk, type File } from '../port/disk.ts';
import type { Segment } from './segment.ts';
import { needsFileTime } from './segment_age.ts';

/**
 * The file of a busy log grows in larger steps than its batches, because each step costs the kernel time.
 *
 * 1. **Zeros** follow the last batch, up to the next multiple of 64 KiB. The next appends overwrite them. The kernel
 *    keeps files in memory in units (folios) that are at most as long as the write that creates them, and that begin at
 *    a multiple of their length. Each new folio costs 2 to 3 µs. Appends end anywhere, so a batch of 16 KiB would
 *    create three or four short folios. With the zeros, four batches share a single one.
 * 2. **Space on the disk** is reserved for the next 4 MiB. Otherwise the file system looks for it in each write.
 *
 * Both are given back when nothing was written for a second, when the segment or the log is closed, and in the recovery
 * after a crash.
 */
export const paddingBytesMax = 64 * 1024;
const reservedBytes = 4 * 1024 * 1024;
/** Longer writes create long folios without zeros. */
const paddedWriteMax = 128 * 1024;

const zeros = new Uint8Array(paddingBytesMax);

/**
 * Returns the zeros that should follow a write of `bytes` that ends at `end` of the file, or null. `recentBytes` were
 * written in the last one or two seconds. Small segments get less than 64 KiB.
 */
export function paddingBehind(
  end: number,
  bytes: number,
  recentBytes: number,
  segmentBytes: number,
): Uint8Array | null {
  const unit = Math.min(paddingBytesMax, segmentBytes >>> 4);
  if (recentBytes < unit || bytes > paddedWriteMax) return null;
  const length = Math.min(unit - (end % unit), segmentBytes - end);
  return length > 0 ? zeros.subarray(0, length) : null;
}

/** Returns how many bytes to reserve on the disk behind `end`, not more than were written in the last two seconds. */
export function spaceToReserve(end: number, recentBytes: number, segmentBytes: number): number {
  return recentBytes < reservedBytes ? 0 : Math.max(0, Math.min(reservedBytes, segmentBytes - end));
}

/** Ends the file with the last batch of its segment, and gives back the space behind it. */
export function trimFile(disk: Disk, file: File, segment: Segment): DiskError | null {
  // Retention needs the time of the last write if the records have no timestamps.
  const modifiedMs = needsFileTime(segment) ? disk.modifiedMs(file.path) : null;
  const error = file.truncate(segment.bytes);
  if (error === null && typeof modifiedMs === 'number') disk.setModifiedMs(file.path, modifiedMs);
  return error;
}

/** Returns whether `[start, end)` of the file contains nothing but zeros that `paddingBehind` can have added. */
export function isPadding(file: File, start: number, end: number): boolean | DiskError {
  if (start === 0 || end - start > paddingBytesMax) return false;
  const bytes = new Uint8Array(end - start);
  for (let at = 0; at < bytes.length;) {
    const got = file.read(bytes, at, bytes.length - at, start + at);
    if (got instanceof DiskError) return got;
    if (got === 0) return false;
    at += got;
  }
  return bytes.every((byte) => byte === 0);
}
