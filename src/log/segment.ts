import type { PublishedSegment } from './log_publication.ts';
import { noneAborted } from './transaction_index.ts';

/** One segment as its owner sees it: the committed part of its file. */
export class Segment implements PublishedSegment {
  readonly baseOffset: number;
  /** Distinguishes this file from others with the same base offset. */
  generation: number;
  bytes = 0;
  /** Offset after the last batch. */
  nextOffset: number;
  largestTimestamp = -1;
  /** Last offset of the first batch that has the largest timestamp. */
  offsetOfLargest = -1;
  /** Largest timestamp of the first batch, or -1 if there is none. `segment.ms` counts from it. */
  firstTimestamp = -1;
  endsWithoutTimestamp = false;
  /** Wall clock time of the creation. `segment.ms` counts from it if batches have no timestamps. */
  createdMs: number;
  bytesSinceIndexEntry = 0;
  /** This much is subtracted from `segment.ms`. */
  jitterMs = 0;
  /** What the owner has written to the transaction index, or has found there when it opened the log. */
  aborted = noneAborted;

  constructor(baseOffset: number, generation: number, createdMs: number) {
    this.baseOffset = baseOffset;
    this.generation = generation;
    this.nextOffset = baseOffset;
    this.createdMs = createdMs;
  }

  /**
   * Adds a batch at the end of the segment. Returns true if the batch gets an index entry because `indexIntervalBytes`
   * have passed since the last one. Such an entry consists of the batch's last offset, its position, and the largest
   * timestamp so far.
   */
  extend(batchBytes: number, lastOffset: number, maxTimestamp: number, indexIntervalBytes: number): boolean {
    if (this.bytes === 0) this.firstTimestamp = maxTimestamp;
    this.endsWithoutTimestamp = maxTimestamp < 0;
    if (maxTimestamp > this.largestTimestamp) {
      this.largestTimestamp = maxTimestamp;
      this.offsetOfLargest = lastOffset;
    }
    const isDue = this.bytesSinceIndexEntry > indexIntervalBytes;
    this.bytesSinceIndexEntry = (isDue ? 0 : this.bytesSinceIndexEntry) + batchBytes;
    this.bytes += batchBytes;
    this.nextOffset = lastOffset + 1;
    return isDue;
  }
}
