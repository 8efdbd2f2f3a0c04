import { CodecFailure } from '../port/codecs.ts';
import type { File } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';
import type { RowSnapshot } from '../shared-memory/partition_table.ts';
import { SegmentEntry } from '../shared-memory/segment_lists.ts';
import { BatchFinder, copyRow } from './batch_finder.ts';
import type { FindStatus, ReaderContext } from './batch_finder.ts';
import { batchIsEmpty, batchIsLegacy, batchMaxTimestamp, hasRightCrc } from './batch_header.ts';
import type { Decompressor } from './decompressor.ts';
import type { DiskOperation } from './disk_operation.ts';
import { IndexSearch } from './index_search.ts';
import { LogFailure } from './log_failure.ts';
import { visitTimestamps, visitTimestampsInPieces, type TimestampVisitor, type Unreadable } from './records_by_time.ts';

/** Later than every timestamp. */
const endOfTime = Number.MAX_VALUE;

/** Purpose of the current read. */
type Phase =
  | 'firstBatch'
  | 'firstRecords'
  | 'firstRest'
  | 'largestEntry'
  | 'largestRest'
  | 'rescan'
  | 'entry'
  | 'verify'
  | 'batch'
  | 'records';

/**
 * Finds the first record, by offset, that has at least a given timestamp. Or finds the first record with the largest
 * timestamp of the log.
 *
 *     first segment whose largest timestamp is late enough ─► time index entry at or below the timestamp
 *       ─► its batch, to verify the entry ─► batch headers from there on ─► records of the batch found
 *
 * The largest timestamp of the active segment is not published. Its last time entry covers the segment up to the last
 * offset entry, and the batches behind that are scanned. The log may begin inside a segment. The largest timestamp of
 * that segment may then belong to a deleted record, so it is searched for from the log start on.
 *
 * A batch that compaction has emptied keeps its timestamp, by which its producer expires. If the largest timestamp of a
 * segment turns out to be such a one, the segment is scanned for that of its records, and the segments are compared again.
 */
export class TimestampLookup implements DiskOperation {
  status: FindStatus = 'exhausted';
  failure: LogFailure | null = null;
  /** The record that was found. */
  offset = -1;
  timestamp = -1;
  leaderEpoch = -1;
  /** True while the lookup needs no read but `readLargeBatch`, because a batch is too large to decompress at once. */
  isAtLargeBatch = false;

  readonly #context: ReaderContext;
  readonly #finder: BatchFinder;
  readonly #search = new IndexSearch();
  readonly #entry = new SegmentEntry();
  #decompressor: Decompressor = noDecompressor;
  #phase: Phase = 'batch';
  #target = 0;
  #isForLargest = false;
  #segmentIndex = 0;
  /** The largest timestamp of each segment, as far as it is known. Empty in a search for a given timestamp. */
  #largest: number[] = [];
  /** True if the search for the current target has found it in the header of an emptied batch. */
  #hasMetEmptied = false;
  /** The last time entry that was read: its timestamp, and the offset where its batch ends. */
  #lastEntryTimestamp = -1;
  #anchor = -1;
  #records = noBytes;
  readonly #isBlocking: boolean;
  #isTooLong = false;

  /** @param isBlocking whether the reads of this lookup block the thread */
  constructor(context: ReaderContext, isBlocking = false) {
    this.#isBlocking = isBlocking;
    this.#context = context;
    this.#finder = new BatchFinder(context);
  }

  /** True if a blocking lookup has stopped without a result, because the rest would take too long. */
  get isUnfinished(): boolean {
    return this.isAtLargeBatch || this.#isTooLong;
  }

  get file(): File {
    if (this.#isSearching) return this.#search.file;
    return this.#isLoading ? this.#finder.open!.log : this.#finder.file;
  }

  get memory(): Uint8Array {
    if (this.#isSearching) return this.#search.memory;
    return this.#isLoading ? this.#records : this.#finder.memory;
  }

  get at(): number {
    return 0;
  }

  get length(): number {
    if (this.#isSearching) return this.#search.readLength;
    return this.#isLoading ? this.#records.length : this.#finder.length;
  }

  get position(): number {
    if (this.#isSearching) return this.#search.readFrom;
    return this.#isLoading ? this.#finder.batchPosition : this.#finder.position;
  }

  /** Returns true if a read is needed. */
  begin(row: RowSnapshot, timestamp: number, decompressor: Decompressor): boolean {
    this.#prepare(row, decompressor);
    this.#isForLargest = false;
    this.#target = timestamp;
    return this.#lookIn(Math.max(0, this.#context.segmentLists.floor(row, row.logStartOffset)));
  }

  /** Begins the search for the largest timestamp of the log. Returns true if a read is needed. */
  beginLargest(row: RowSnapshot, decompressor: Decompressor): boolean {
    this.#prepare(row, decompressor);
    this.#isForLargest = true;
    this.#target = endOfTime;
    const first = Math.max(0, this.#context.segmentLists.floor(row, row.logStartOffset));
    this.#segmentIndex = first;
    if (!this.#finder.enter(first)) return this.#foundNothing();
    const beginsInside = this.#finder.entry.baseOffset < row.logStartOffset;
    this.#largest = new Array<number>(row.segmentCount).fill(-1);
    for (let index = beginsInside ? first + 1 : first; index + 1 < row.segmentCount; index++) {
      this.#context.segmentLists.read(row, index, this.#entry);
      this.#noteLargest(this.#entry.largestTimestamp, index);
    }
    if (!beginsInside) return this.#largestOfActive();
    this.#phase = 'firstBatch';
    const start = row.logStartOffset;
    return this.#finder.beginIn(first, start, start, -Infinity) || this.#foundBatch();
  }

  advance(got: number): boolean {
    switch (this.#phase) {
      case 'largestEntry':
        return this.#search.advance(got) || this.#lastEntryKnown(this.#search.timestamp);
      case 'entry':
        return this.#search.advance(got) || this.#entryKnown(this.#search.timestamp, this.#search.relativeOffset);
      case 'records':
      case 'firstRecords':
        return got < this.#records.length ? this.#unreadable('corrupt') : this.#readRecords();
      default:
        return this.#finder.advance(got) || this.#foundBatch();
    }
  }

  /** Reads the records piece by piece, in later events. Then tells `next` whether the lookup needs another read. */
  readLargeBatch(isWanted: () => boolean, next: (needsRead: boolean) => void): void {
    this.isAtLargeBatch = false;
    visitTimestampsInPieces(this.#records, this.#decompressor, this.#recordBytesMax, this.#visit, isWanted, (problem) =>
      next(isWanted() ? this.#visited(problem) : this.giveUp()),
    );
  }

  /** Frees the memory of the large batch. `reloadBatch` or `giveUp` continues the lookup. */
  dropBatch(): void {
    this.isAtLargeBatch = false;
    this.#records = noBytes;
  }

  reloadBatch(): true {
    this.#records = new Uint8Array(this.#finder.batchBytes);
    return true;
  }

  /** Ends a lookup whose result nobody waits for. */
  giveUp(): false {
    return this.#over('exhausted');
  }

  failed(error: DiskError): void {
    this.failure = LogFailure.ofDisk(error);
    this.#over('failed');
  }

  /** Releases the pinned segment and the memory. */
  end(): void {
    this.#finder.end();
    this.dropBatch();
  }

  get #isSearching(): boolean {
    return this.#phase === 'entry' || this.#phase === 'largestEntry';
  }

  get #isLoading(): boolean {
    return this.#phase === 'records' || this.#phase === 'firstRecords';
  }

  #prepare(row: RowSnapshot, decompressor: Decompressor): void {
    copyRow(row, this.#finder.row);
    this.#decompressor = decompressor;
    this.offset = -1;
    this.timestamp = -1;
    this.leaderEpoch = -1;
    this.failure = null;
    this.#largest.length = 0;
    this.#isTooLong = false;
  }

  /** Searches the segments from this one on. */
  #lookIn(first: number): boolean {
    const finder = this.#finder;
    const { row } = finder;
    let index = first;
    while (index + 1 < row.segmentCount) {
      this.#context.segmentLists.read(row, index, this.#entry);
      if (this.#entry.largestTimestamp >= this.#target) break;
      index++;
    }
    this.#segmentIndex = index;
    if (!finder.enter(index)) return this.#foundNothing();
    // For a closed segment, the published list already says that it has such a record.
    return finder.isActive
      ? this.#entryAtOrBelow(endOfTime, 'largestEntry')
      : this.#entryAtOrBelow(this.#target, 'entry');
  }

  /** Looks for a time entry of the entered segment, in the shared index tail or in the file. */
  #entryAtOrBelow(timestamp: number, phase: 'entry' | 'largestEntry'): boolean {
    const finder = this.#finder;
    const { indexTails, segments } = this.#context;
    let filed = -1;
    if (finder.isActive) {
      const inTail = indexTails.floorTime(finder.row.logNumber, timestamp);
      if (indexTails.baseOffset === finder.entry.baseOffset) {
        if (inTail) return this.#known(phase, indexTails.timestamp, indexTails.relativeOffset);
        filed = indexTails.timeEntriesFiled;
        if (filed === 0) return this.#known(phase, -1, -1);
      }
    }
    const index = segments.index(finder.open!, '.timeindex', finder.isActive);
    if (index instanceof DiskError) {
      return phase === 'entry' ? this.#entryKnown(-1, -1) : this.#scanActive(finder.entry.baseOffset);
    }
    this.#phase = phase;
    const needsRead = this.#search.beginTime(index, filed < 0 ? index.entries : filed, timestamp);
    return needsRead || this.#known(phase, this.#search.timestamp, this.#search.relativeOffset);
  }

  #known(phase: 'entry' | 'largestEntry', timestamp: number, relativeOffset: number): boolean {
    return phase === 'entry' ? this.#entryKnown(timestamp, relativeOffset) : this.#lastEntryKnown(timestamp);
  }

  /**
   * Continues after the last time entry of the active segment was read. No record up to that entry is later than
   * `timestamp`.
   */
  #lastEntryKnown(timestamp: number): boolean {
    this.#lastEntryTimestamp = timestamp;
    if (timestamp >= this.#target) return this.#entryAtOrBelow(this.#target, 'entry');
    this.#noteLargest(timestamp, this.#segmentIndex);
    // The owner may have added an offset entry at the log end since. The time entry does not reach up to that one.
    return this.#scanActive(this.#finder.row.logEndOffset - 1);
  }

  /** Scans the active segment from its last offset entry at or below `anchor`. */
  #scanActive(anchor: number): boolean {
    this.#phase = this.#isForLargest ? 'largestRest' : 'batch';
    const finder = this.#finder;
    // An infinite offset makes the scan go through every batch behind the last entry.
    const offset = this.#isForLargest ? Infinity : finder.row.logStartOffset;
    return finder.beginIn(this.#segmentIndex, anchor, offset, this.#target) || this.#foundBatch();
  }

  #entryKnown(timestamp: number, relativeOffset: number): boolean {
    const finder = this.#finder;
    const anchor = finder.entry.baseOffset + relativeOffset;
    if (relativeOffset < 0 || anchor <= finder.row.logStartOffset) return this.#walkFrom(finder.row.logStartOffset);
    this.#lastEntryTimestamp = timestamp;
    this.#anchor = anchor;
    this.#phase = 'verify';
    return finder.beginIn(this.#segmentIndex, anchor, anchor, -Infinity) || this.#foundBatch();
  }

  /** Scans batch headers, starting where the offset index has `offset`. */
  #walkFrom(offset: number): boolean {
    this.#phase = 'batch';
    const anchor = Math.max(offset, this.#finder.entry.baseOffset);
    return this.#finder.beginIn(this.#segmentIndex, anchor, offset, this.#target) || this.#foundBatch();
  }

  /** Ends the lookup with the result of the finder. */
  #foundNothing(): false {
    this.failure = this.#finder.failure;
    return this.#over(this.#finder.status);
  }

  #foundBatch(): boolean {
    const finder = this.#finder;
    const { logStartOffset } = finder.row;
    if (finder.status === 'failed' || finder.status === 'changed') return this.#foundNothing();
    if (this.#phase === 'firstBatch') return this.#firstBatchFound();
    if (this.#phase === 'rescan') return this.#rescanned();
    if (this.#phase === 'firstRest') {
      this.#noteLargest(finder.largestTimestamp, this.#segmentIndex);
      return finder.isActive ? this.#largestKnown() : this.#largestOfActive();
    }
    if (this.#phase === 'largestRest') {
      this.#noteLargest(finder.largestTimestamp, this.#segmentIndex);
      return this.#largestKnown();
    }
    if (this.#phase === 'verify') {
      const isTrue =
        finder.status === 'found' &&
        finder.batchMaxTimestamp === this.#lastEntryTimestamp &&
        finder.batchLastOffset === this.#anchor;
      if (!isTrue) return this.#walkFrom(logStartOffset);
      this.#phase = 'batch';
      return finder.beginAt(finder.batchPosition, logStartOffset, this.#target) || this.#foundBatch();
    }
    if (finder.status === 'exhausted') {
      if (this.#hasMetEmptied && this.#largest[this.#segmentIndex] === this.#target) return this.#rescan();
      if (this.#segmentIndex + 1 >= finder.row.segmentCount) return this.#over('exhausted');
      return this.#lookIn(this.#segmentIndex + 1);
    }
    return this.#load('records');
  }

  #load(phase: 'records' | 'firstRecords'): true {
    const { batchBytes } = this.#finder;
    this.#phase = phase;
    if (this.#records.length !== batchBytes) this.#records = new Uint8Array(batchBytes);
    return true;
  }

  /**
   * The log begins in this batch. If it begins inside the batch, the records must be read to see which of them remain.
   */
  #firstBatchFound(): boolean {
    const finder = this.#finder;
    if (finder.status === 'exhausted') return finder.isActive ? this.#largestKnown() : this.#largestOfActive();
    if (finder.batchBaseOffset < finder.row.logStartOffset) return this.#load('firstRecords');
    return this.#restOfFirst(finder.batchPosition);
  }

  #restOfFirst(position: number): boolean {
    this.#phase = 'firstRest';
    return this.#finder.beginAt(position, Infinity, endOfTime) || this.#foundBatch();
  }

  #largestOfActive(): boolean {
    return this.#lookIn(this.#finder.row.segmentCount - 1);
  }

  #noteLargest(timestamp: number, segmentIndex: number): void {
    if (this.#isForLargest) this.#largest[segmentIndex] = Math.max(this.#largest[segmentIndex]!, timestamp);
  }

  #largestKnown(): boolean {
    this.#isForLargest = false;
    this.#hasMetEmptied = false;
    this.#target = this.#largest.reduce((left, right) => Math.max(left, right), -1);
    return this.#target < 0 ? this.#over('exhausted') : this.#lookIn(this.#largest.indexOf(this.#target));
  }

  /** Scans all headers of the current segment, because its largest timestamp belongs to no record. */
  #rescan(): boolean {
    this.#isTooLong = this.#isBlocking;
    if (this.#isTooLong) return false;
    this.#phase = 'rescan';
    const finder = this.#finder;
    return finder.beginIn(this.#segmentIndex, finder.row.logStartOffset, Infinity, endOfTime) || this.#foundBatch();
  }

  #rescanned(): boolean {
    const largest = this.#finder.largestTimestamp;
    // Each round must lower a timestamp, or a wrong header would keep the lookup going for ever.
    this.#largest[this.#segmentIndex] = largest < this.#target ? largest : -1;
    return this.#largestKnown();
  }

  #readRecords(): boolean {
    const view = new DataView(this.#records.buffer);
    if (!hasRightCrc(this.#records, view, 0, view.byteLength, this.#context.kernels)) {
      return this.#unreadable('corrupt');
    }
    if (batchIsEmpty(view, 0)) {
      this.#hasMetEmptied = true;
      return this.#visited(null);
    }
    if (this.#phase === 'firstRecords' && batchIsLegacy(view, 0)) {
      // For magic 0 and 1, the value in the header is used without a look at the records.
      this.#noteLargest(batchMaxTimestamp(view, 0), this.#segmentIndex);
      return this.#visited(null);
    }
    const problem = visitTimestamps(this.#records, this.#decompressor, this.#recordBytesMax, this.#visit);
    if (problem !== 'not at once') return this.#visited(problem);
    this.isAtLargeBatch = true;
    return false;
  }

  /** In the first batch of the log, notes the largest timestamp. In any other, looks for the target. */
  readonly #visit: TimestampVisitor = (offset, timestamp) => {
    if (offset < this.#finder.row.logStartOffset) return true;
    if (this.#phase === 'firstRecords') this.#noteLargest(timestamp, this.#segmentIndex);
    else if (timestamp >= this.#target) {
      this.offset = offset;
      this.timestamp = timestamp;
      return false;
    }
    return true;
  };

  #visited(problem: Unreadable | null): boolean {
    const finder = this.#finder;
    if (problem !== null) return this.#unreadable(problem);
    const next = finder.batchPosition + finder.batchBytes;
    if (this.#phase === 'firstRecords') return this.#restOfFirst(next);
    if (this.offset >= 0) {
      this.leaderEpoch = finder.batchLeaderEpoch;
      return this.#over('found');
    }
    // The header can promise a timestamp whose record was compacted away or is below the log start.
    this.#phase = 'batch';
    return finder.beginAt(next, finder.row.logStartOffset, this.#target) || this.#foundBatch();
  }

  /** `max.decompressed.message.bytes` of the topic. */
  get #recordBytesMax(): number {
    return this.#context.recordBytesMaxOf(this.#finder.row.slot);
  }

  #unreadable(why: Unreadable): false {
    const finder = this.#finder;
    this.offset = -1;
    this.timestamp = -1;
    const { path } = finder.open!.log;
    const batch = `the batch at position ${finder.batchPosition}`;
    this.failure =
      why === 'corrupt'
        ? new LogFailure('corrupt', path, `the records of ${batch} are damaged`)
        : new LogFailure('refused', path, `a record of ${batch} is larger than max.decompressed.message.bytes`);
    return this.#over('failed');
  }

  #over(status: FindStatus): false {
    this.status = status;
    return false;
  }
}

const noBytes = new Uint8Array(0);
const noCodec = new CodecFailure('malformed', 'none');
const noDecompressor: Decompressor = { decompress: () => noCodec, decompressInPieces: () => {} };
