import type { RecoveryPoints } from '../shared-memory/recovery_points.ts';
import type { RowWriter } from '../shared-memory/row_writer.ts';
import { SegmentEntry } from '../shared-memory/segment_lists.ts';
import type { SegmentListWriter } from '../shared-memory/segment_lists.ts';
import type { LogPublication, PublishedSegment } from './log_publication.ts';
import type { IndexChecksum } from './transaction_index.ts';

/** Publishes a log in its row of the partition table. The caller owns the row, and nobody else writes it. */
export class RowPublication implements LogPublication {
  readonly #row: RowWriter;
  readonly #list: SegmentListWriter;
  readonly #recoveryPoints: RecoveryPoints;
  readonly #slot: number;

  constructor(row: RowWriter, list: SegmentListWriter, recoveryPoints: RecoveryPoints, slot: number) {
    this.#row = row;
    this.#list = list;
    this.#recoveryPoints = recoveryPoints;
    this.#slot = slot;
  }

  raiseReadEpoch(): void {
    this.#row.readEpoch = (this.#row.readEpoch + 1) | 0;
    this.#row.publish();
  }

  hideSegments(): void {
    this.#row.segmentCount = 0;
    this.raiseReadEpoch();
  }

  setRecoveryPoint(offset: number): void {
    this.#recoveryPoints.set(this.#slot, offset);
  }

  limitLogStart(offset: number): void {
    this.#recoveryPoints.setLogStartMax(this.#slot, offset);
  }

  setAbortedTransactions(count: number, active: IndexChecksum): void {
    if (this.#row.abortedTransactions !== count) this.#row.abortedTransactions = count;
    this.#setActiveAborted(active);
  }

  #setActiveAborted({ entries, crc }: IndexChecksum): void {
    if (this.#row.activeAborted !== entries) this.#row.activeAborted = entries;
    if (this.#row.activeAbortedCrc !== crc) this.#row.activeAbortedCrc = crc;
  }

  publishSegments(segments: readonly PublishedSegment[]): boolean {
    const active = segments[segments.length - 1]!;
    const bytesBefore = this.#row.activeSegmentBytes;
    const abortedBefore = { entries: this.#row.activeAborted, crc: this.#row.activeAbortedCrc };
    this.#row.activeSegmentBytes = active.bytes;
    this.#setActiveAborted(active.aborted);
    if (this.#list.replaceAll(segments.map(entryOf))) return true;
    this.#row.activeSegmentBytes = bytesBefore;
    this.#setActiveAborted(abortedBefore);
    return false;
  }

  raiseLogStart(offset: number, removed: number): void {
    const row = this.#row;
    row.logStartOffset = offset;
    row.localLogStartOffset = offset;
    if (removed > 0) {
      row.readEpoch = (row.readEpoch + 1) | 0;
      row.segmentsGeneration = (row.segmentsGeneration + 1) | 0;
    }
    this.#list.dropOldest(removed);
  }

  /** Frees the memory of the segment list when the log is closed for good. */
  close(): void {
    this.#list.close();
  }
}

function entryOf(segment: PublishedSegment): SegmentEntry {
  const entry = new SegmentEntry();
  entry.baseOffset = segment.baseOffset;
  entry.generation = segment.generation;
  entry.bytes = segment.bytes;
  entry.largestTimestamp = segment.largestTimestamp;
  entry.abortedCrc = segment.aborted.crc;
  return entry;
}
