import { viewOf } from '../base/bytes.ts';
import type { Disk } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';
import { overwriteFile, readWholeFile, sizeOfFile } from './atomic_file.ts';
import {
  offsetEntryBytes,
  offsetEntryPosition,
  offsetEntryRelativeOffset,
  validOffsetEntries,
  validTimeEntries,
  timeEntryBytes,
  timeEntryRelativeOffset,
  timeEntryTimestamp,
} from './index_entries.ts';
import { relativeOffsetLimit, type LogConfig } from './log_config.ts';
import { RECORDS_AT, setInt64At } from '../protocol/record_batch.ts';
import { segmentPath } from './segment_names.ts';

/**
 * The entries of a segment's two index files, in memory. Used when a log is opened or truncated, never on the hot path.
 */
export class SegmentIndexes {
  offsetEntries = 0;
  timeEntries = 0;
  #filedOffsetBytes = -1;
  #filedTimeBytes = -1;
  #offsets = noEntries;
  #times = noEntries;

  /** Relative offset of the last offset entry, or -1 without entries. */
  get lastRelativeOffset(): number {
    return this.offsetEntries === 0 ? -1 : offsetEntryRelativeOffset(this.#offsets, this.offsetEntries - 1);
  }

  get lastPosition(): number {
    return this.offsetEntries === 0 ? 0 : offsetEntryPosition(this.#offsets, this.offsetEntries - 1);
  }

  get lastTimestamp(): number {
    return this.timeEntries === 0 ? -1 : timeEntryTimestamp(this.#times, this.timeEntries - 1);
  }

  get lastTimeRelativeOffset(): number {
    return this.timeEntries === 0 ? -1 : timeEntryRelativeOffset(this.#times, this.timeEntries - 1);
  }

  /** True if the files that were read contain exactly these entries. */
  get matchesFiles(): boolean {
    return this.#filedOffsetBytes === this.#offsetBytes && this.#filedTimeBytes === this.#timeBytes;
  }

  addOffset(relativeOffset: number, position: number): void {
    this.#offsets = withSpace(this.#offsets, (this.offsetEntries + 1) * offsetEntryBytes);
    this.#offsets.setInt32(this.offsetEntries * offsetEntryBytes, relativeOffset);
    this.#offsets.setInt32(this.offsetEntries * offsetEntryBytes + 4, position);
    this.offsetEntries++;
  }

  /** Adds an entry, unless it says nothing new compared with the last one. */
  addTime(timestamp: number, relativeOffset: number): void {
    if (timestamp <= this.lastTimestamp || relativeOffset <= this.lastTimeRelativeOffset) return;
    this.#times = withSpace(this.#times, (this.timeEntries + 1) * timeEntryBytes);
    setInt64At(this.#times, this.timeEntries * timeEntryBytes, timestamp);
    this.#times.setInt32(this.timeEntries * timeEntryBytes + 8, relativeOffset);
    this.timeEntries++;
  }

  /** Removes the entries of batches that end at or above `relativeOffset`. */
  truncateTo(relativeOffset: number): void {
    while (this.offsetEntries > 0 && this.lastRelativeOffset >= relativeOffset) this.offsetEntries--;
    while (this.timeEntries > 0 && this.lastTimeRelativeOffset >= relativeOffset) this.timeEntries--;
  }

  /**
   * Replaces the contents of both files. This need not be atomic, because damaged index files are rebuilt from the log.
   * `mark` is added to the names of files that do not belong to the log yet.
   */
  write(disk: Disk, directory: string, baseOffset: number, mark = ''): DiskError | null {
    return (
      this.#writeOne(disk, segmentPath(directory, baseOffset, '.index') + mark, this.#offsets, this.#offsetBytes) ??
      this.#writeOne(disk, segmentPath(directory, baseOffset, '.timeindex') + mark, this.#times, this.#timeBytes)
    );
  }

  get #offsetBytes(): number {
    return this.offsetEntries * offsetEntryBytes;
  }

  get #timeBytes(): number {
    return this.timeEntries * timeEntryBytes;
  }

  #writeOne(disk: Disk, path: string, entries: DataView, bytes: number): DiskError | null {
    return overwriteFile(disk, path, new Uint8Array(entries.buffer as ArrayBuffer, entries.byteOffset, bytes));
  }

  /**
   * Reads both files. Returns null if one is missing or damaged: the caller then rebuilds them from the log. Entries
   * are valid only if their positions are below `logBytes` and their relative offsets below `offsetsEnd`. Trailing
   * zeros are dropped.
   */
  static read(
    disk: Disk,
    directory: string,
    baseOffset: number,
    logBytes: number,
    offsetsEnd: number,
  ): SegmentIndexes | null | DiskError {
    const offsets = readWholeFile(disk, segmentPath(directory, baseOffset, '.index'));
    const times = readWholeFile(disk, segmentPath(directory, baseOffset, '.timeindex'));
    if (offsets instanceof DiskError) return offsets.code === 'ENOENT' ? null : offsets;
    if (times instanceof DiskError) return times.code === 'ENOENT' ? null : times;
    const indexes = new SegmentIndexes();
    indexes.#offsets = viewOf(offsets);
    indexes.#times = viewOf(times);
    indexes.#filedOffsetBytes = offsets.length;
    indexes.#filedTimeBytes = times.length;
    if (offsets.length % offsetEntryBytes !== 0 || times.length % timeEntryBytes !== 0) return null;
    indexes.offsetEntries = validOffsetEntries(indexes.#offsets, offsets.length / offsetEntryBytes, logBytes);
    indexes.timeEntries = validTimeEntries(indexes.#times, times.length / timeEntryBytes, offsetsEnd);
    const isSound = indexes.offsetEntries >= 0 && indexes.timeEntries >= 0 && indexes.lastRelativeOffset < offsetsEnd;
    return isSound ? indexes : null;
  }
}

/** Most logs that are opened have one index entry or none, so memory is allocated with the first entry. */
const noEntries = new DataView(new ArrayBuffer(0));
const entriesBytesMin = 16 * timeEntryBytes;

/**
 * Returns whether the offset index of the last segment ends with unused space. Apache Kafka reserves
 * `segment.index.bytes` for both indexes and gives back the rest when it closes the segment. Millrace reserves nothing, but a loss of
 * power can replace its entries by zeros, and take their batches too.
 */
export function hasReservedIndex(
  disk: Disk,
  directory: string,
  baseOffset: number,
  { indexIntervalBytes, segmentBytes }: LogConfig,
): boolean | DiskError {
  const file = disk.open(segmentPath(directory, baseOffset, '.index'), 'read');
  if (file instanceof DiskError) return file.code === 'ENOENT' ? false : file;
  const size = file.size();
  const end = new Uint8Array(UNUSED_BYTES_MIN);
  const read = size instanceof DiskError ? size : file.read(end, 0, end.length, Math.max(0, size - end.length));
  file.close();
  if (size instanceof DiskError) return size;
  if (read instanceof DiskError) return read;
  if (read < end.length || end.some((byte) => byte !== 0)) return false;
  const isTooLargeFor = (bytes: number): boolean =>
    size / offsetEntryBytes > 1 + bytes / Math.max(indexIntervalBytes, RECORDS_AT);
  const logBytes = sizeOfFile(disk, segmentPath(directory, baseOffset, '.log'));
  if (logBytes instanceof DiskError) return logBytes;
  if (!isTooLargeFor(logBytes)) return false;
  if (isTooLargeFor(segmentBytes)) return true;
  // Lost batches could explain this size, but hardly a time index of the same size.
  const timeBytes = sizeOfFile(disk, segmentPath(directory, baseOffset, '.timeindex'));
  if (timeBytes instanceof DiskError) return timeBytes.code === 'ENOENT' ? false : timeBytes;
  return Math.abs(timeBytes - size) < timeEntryBytes;
}

const UNUSED_BYTES_MIN = 8 * offsetEntryBytes;

/** Last entries of a closed segment's index files. Reading them takes the same few calls for files of any size. */
export interface IndexEnds {
  lastRelativeOffset: number;
  lastPosition: number;
  largestTimestamp: number;
  offsetOfLargest: number;
}

/**
 * Returns null if a file is missing, or if its last entry is impossible for a log of `logBytes`. `mark` is at the end
 * of the names of files that do not belong to the log yet.
 */
export function readIndexEnds(
  disk: Disk,
  directory: string,
  baseOffset: number,
  logBytes: number,
  mark = '',
): IndexEnds | null | DiskError {
  const offset = readLastEntry(disk, segmentPath(directory, baseOffset, '.index') + mark, offsetEntryBytes);
  const time = readLastEntry(disk, segmentPath(directory, baseOffset, '.timeindex') + mark, timeEntryBytes);
  if (offset instanceof DiskError) return offset;
  if (time instanceof DiskError) return time;
  if (offset === null || time === null) return null;
  const ends: IndexEnds = { lastRelativeOffset: -1, lastPosition: 0, largestTimestamp: -1, offsetOfLargest: -1 };
  if (offset.byteLength > 0) {
    ends.lastRelativeOffset = offsetEntryRelativeOffset(offset, 0);
    ends.lastPosition = offsetEntryPosition(offset, 0);
    // A last entry of zeros means that a preallocated file was not trimmed when its segment was closed.
    if (ends.lastRelativeOffset < 0 || ends.lastPosition <= 0 || ends.lastPosition >= logBytes) return null;
  }
  if (time.byteLength > 0) {
    const relativeOffset = timeEntryRelativeOffset(time, 0);
    ends.largestTimestamp = timeEntryTimestamp(time, 0);
    ends.offsetOfLargest = baseOffset + relativeOffset;
    // Compaction preallocates nothing, so its zeros are a real entry for the timestamp 0.
    const mayBeUnused = mark === '' && relativeOffset === 0 && ends.largestTimestamp === 0;
    if (relativeOffset < 0 || mayBeUnused) return null;
  }
  // An empty time index is valid: the records of this segment have no timestamps.
  return ends;
}

/** Returns null if the file is missing or does not consist of whole entries. */
function readLastEntry(disk: Disk, path: string, entryBytes: number): DataView | null | DiskError {
  const file = disk.open(path, 'read');
  if (file instanceof DiskError) return file.code === 'ENOENT' ? null : file;
  const size = file.size();
  const bytes = new Uint8Array(entryBytes);
  const got =
    size instanceof DiskError ? size : size === 0 ? 0 : file.read(bytes, 0, entryBytes, Math.max(0, size - entryBytes));
  file.close();
  if (got instanceof DiskError) return got;
  if (typeof size !== 'number' || size % entryBytes !== 0) return null;
  return new DataView(bytes.buffer, 0, got);
}

function withSpace(entries: DataView<ArrayBuffer>, bytes: number): DataView<ArrayBuffer> {
  if (bytes <= entries.byteLength) return entries;
  const larger = new Uint8Array(Math.max(bytes, entriesBytesMin, entries.byteLength * 2));
  larger.set(new Uint8Array(entries.buffer, entries.byteOffset, entries.byteLength));
  return viewOf(larger);
}

/**
 * Returns the upper bound (exclusive) of relative offsets in a segment. `nextBaseOffset` is where the next segment
 * begins, or -1 for the last segment.
 */
export function relativeOffsetsEnd(baseOffset: number, nextBaseOffset: number): number {
  return nextBaseOffset < 0 ? relativeOffsetLimit : Math.min(relativeOffsetLimit, nextBaseOffset - baseOffset);
}
