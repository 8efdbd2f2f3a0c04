import type { Disk, File } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';
import { RowSnapshot, type PartitionTable } from '../shared-memory/partition_table.ts';
import { SegmentEntry, type SegmentListReader } from '../shared-memory/segment_lists.ts';
import { CheckedParts } from './checked_parts.ts';
import { offsetEntryBytes, timeEntryBytes } from './index_entries.ts';
import { segmentPath } from './segment_names.ts';

/** An open index file of a segment. */
export interface OpenIndex {
  readonly file: File;
  /**
   * Number of whole entries when they were last counted. For the active segment, the shared index tail has the current
   * number.
   */
  readonly entries: number;
  /** Whether the segment was active at that time, so that the file may have grown since. */
  readonly wasActive: boolean;
}

/** A segment that this thread has open for reading. Slot, row epoch, base offset and generation identify the file. */
export class OpenSegment {
  readonly slot: number;
  readonly rowEpoch: number;
  readonly baseOffset: number;
  readonly generation: number;
  readonly log: File;
  offsetIndex: OpenIndex | null = null;
  timeIndex: OpenIndex | null = null;
  /** What this thread has checked of the segment since it was closed for appends. */
  readonly checked = new CheckedParts();
  /** Number of operations that use the segment. It is not closed before they have ended. */
  pins = 0;
  isDoomed = false;
  /** Neighbours in the order of last use. */
  older: OpenSegment | null = null;
  newer: OpenSegment | null = null;

  constructor(slot: number, rowEpoch: number, baseOffset: number, generation: number, log: File) {
    this.slot = slot;
    this.rowEpoch = rowEpoch;
    this.baseOffset = baseOffset;
    this.generation = generation;
    this.log = log;
  }
}

/** The open segments of one thread. If there are too many, the least recently used ones are closed. */
export class OpenSegments {
  readonly #disk: Disk;
  readonly #directoryOf: (slot: number) => string;
  readonly #segmentsMax: number;
  readonly #bySlot = new Map<number, OpenSegment[]>();
  readonly #row = new RowSnapshot();
  readonly #entry = new SegmentEntry();
  #oldest: OpenSegment | null = null;
  #newest: OpenSegment | null = null;
  #count = 0;
  /** Open files of the counted segments, with their indexes. */
  #files = 0;
  #filesMax = Infinity;

  constructor(disk: Disk, directoryOf: (slot: number) => string, segmentsMax: number) {
    this.#disk = disk;
    this.#directoryOf = directoryOf;
    this.#segmentsMax = segmentsMax;
  }

  get count(): number {
    return this.#count;
  }

  /** True while more is open than the limits allow, because it is in use. */
  get isOverfull(): boolean {
    return this.#count > this.#segmentsMax || this.#files > this.#filesMax;
  }

  limitFiles(filesMax: number): void {
    this.#filesMax = filesMax;
    this.#evict();
  }

  /** Returns the segment, opened if necessary, and pins it. The caller must `release` it. */
  acquire(row: RowSnapshot, entry: SegmentEntry): OpenSegment | DiskError {
    let segment = this.#find(row, entry);
    if (segment === null) {
      const opened = this.#open(row, entry);
      if (opened instanceof DiskError) return opened;
      segment = opened;
    } else this.#unlink(segment);
    this.#append(segment);
    segment.pins++;
    return segment;
  }

  release(segment: OpenSegment): void {
    segment.pins--;
    if (segment.isDoomed && segment.pins === 0) closeFiles(segment);
    // While all were in use, there may have been too many.
    this.#evict();
  }

  /**
   * Returns one of the index files. It is opened when it is needed for the first time. Its entries are counted again once
   * the segment is closed, because a lookup scans the log from the last entry that it knows.
   */
  index(segment: OpenSegment, suffix: '.index' | '.timeindex', isActive: boolean): OpenIndex | DiskError {
    const open = suffix === '.index' ? segment.offsetIndex : segment.timeIndex;
    if (open !== null && (isActive || !open.wasActive)) return open;
    const path = segmentPath(this.#directoryOf(segment.slot), segment.baseOffset, suffix);
    const file = open?.file ?? this.#disk.open(path, 'read');
    if (file instanceof DiskError) return file;
    const size = file.size();
    if (size instanceof DiskError) {
      if (open === null) file.close();
      return size;
    }
    const entryBytes = suffix === '.index' ? offsetEntryBytes : timeEntryBytes;
    const index = { file, entries: Math.floor(size / entryBytes), wasActive: isActive };
    if (suffix === '.index') segment.offsetIndex = index;
    else segment.timeIndex = index;
    if (open === null && !segment.isDoomed) this.#files++;
    return index;
  }

  /**
   * Closes the segments that retention, compaction or a truncation has removed from their logs. A deleted file keeps its
   * space on the disk for as long as it is open. If a list changes meanwhile, a segment may be closed in vain, or only by
   * the next call.
   */
  closeRemoved(table: PartitionTable, lists: SegmentListReader): void {
    let next = this.#oldest;
    while (next !== null) {
      const segment = next;
      next = segment.newer;
      if (!this.#isListed(segment, table, lists)) this.#remove(segment);
    }
  }

  closeSlot(slot: number): void {
    for (const segment of this.#bySlot.get(slot) ?? []) this.#drop(segment);
    this.#bySlot.delete(slot);
  }

  close(): void {
    for (const slot of this.#bySlot.keys()) this.closeSlot(slot);
  }

  #isListed(segment: OpenSegment, table: PartitionTable, lists: SegmentListReader): boolean {
    const row = this.#row;
    if (!table.snapshot(segment.slot, row) || row.rowEpoch !== segment.rowEpoch) return false;
    const index = lists.floor(row, segment.baseOffset);
    if (index < 0) return false;
    lists.read(row, index, this.#entry);
    return this.#entry.baseOffset === segment.baseOffset && this.#entry.generation === segment.generation;
  }

  #find(row: RowSnapshot, entry: SegmentEntry): OpenSegment | null {
    const segments = this.#bySlot.get(row.slot);
    if (segments === undefined) return null;
    for (const segment of segments) {
      if (segment.baseOffset !== entry.baseOffset) continue;
      if (segment.generation === entry.generation && segment.rowEpoch === row.rowEpoch) return segment;
      // Another file has replaced this one.
      this.#remove(segment);
      return null;
    }
    return null;
  }

  #open(row: RowSnapshot, entry: SegmentEntry): OpenSegment | DiskError {
    const log = this.#disk.open(segmentPath(this.#directoryOf(row.slot), entry.baseOffset, '.log'), 'read');
    if (log instanceof DiskError) return log;
    const segment = new OpenSegment(row.slot, row.rowEpoch, entry.baseOffset, entry.generation, log);
    const segments = this.#bySlot.get(row.slot);
    if (segments === undefined) this.#bySlot.set(row.slot, [segment]);
    else segments.push(segment);
    this.#count++;
    this.#files++;
    this.#evict();
    return segment;
  }

  #evict(): void {
    let candidate = this.#oldest;
    while (this.isOverfull && candidate !== null) {
      const next = candidate.newer;
      if (candidate.pins === 0) this.#remove(candidate);
      candidate = next;
    }
  }

  #remove(segment: OpenSegment): void {
    const segments = this.#bySlot.get(segment.slot)!;
    segments.splice(segments.indexOf(segment), 1);
    if (segments.length === 0) this.#bySlot.delete(segment.slot);
    this.#drop(segment);
  }

  #drop(segment: OpenSegment): void {
    this.#unlink(segment);
    this.#count--;
    this.#files -= 1 + Number(segment.offsetIndex !== null) + Number(segment.timeIndex !== null);
    segment.isDoomed = true;
    if (segment.pins === 0) closeFiles(segment);
  }

  #append(segment: OpenSegment): void {
    segment.older = this.#newest;
    segment.newer = null;
    if (this.#newest === null) this.#oldest = segment;
    else this.#newest.newer = segment;
    this.#newest = segment;
  }

  #unlink(segment: OpenSegment): void {
    if (segment.older === null && this.#oldest !== segment) return;
    if (segment.older === null) this.#oldest = segment.newer;
    else segment.older.newer = segment.newer;
    if (segment.newer === null) this.#newest = segment.older;
    else segment.newer.older = segment.older;
    segment.older = null;
    segment.newer = null;
  }
}

function closeFiles(segment: OpenSegment): void {
  segment.log.close();
  segment.offsetIndex?.file.close();
  segment.timeIndex?.file.close();
}
