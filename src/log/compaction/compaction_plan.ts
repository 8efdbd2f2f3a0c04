import type { PartitionLog } from '../partition_log.ts';
import type { ProducerId } from '../producer_id.ts';
import type { SegmentChecksum } from '../transaction_index_marks.ts';
import type { CleanableRange } from './cleanable_range.ts';
import type { SegmentLimits, SourceSegment } from './segment_groups.ts';
import type { UnpackingLimits } from './unpacked_records.ts';

/** What to compact, as the owner of the log sees it. Plain data. */
export interface CompactionPlan {
  readonly directory: string;
  /** The segments that may be compacted, from the first one of the log on. See `findCleanable`. */
  readonly segments: readonly SourceSegment[];
  readonly logStartOffset: number;
  readonly firstDirtyOffset: number;
  /** Base offset of the segment behind the last one of `segments`. */
  readonly endOffset: number;
  /** The transaction indexes of the whole log. Transactions that were aborted behind `endOffset` may have begun earlier. */
  readonly transactionIndexes: readonly SegmentChecksum[];
  /** Only those that may be compacted. */
  readonly lastProducerBatches: readonly LastProducerBatch[];
  /** Of the whole log, or -1 if it has none. */
  readonly latestLeaderEpoch: number;
  readonly limits: SegmentLimits;
  /** `delete.retention.ms` */
  readonly deleteRetentionMs: number;
  /**
   * True while another replica may lack some tombstones and transaction markers. They are then neither removed nor given
   * a delete horizon, so their `delete.retention.ms` begins when all replicas have them.
   */
  readonly keepsDeletions: boolean;
  readonly unpacking: UnpackingLimits;
}

/** Returns the last batch of each idempotent producer. */
export function lastProducerBatchesIn(log: PartitionLog): LastProducerBatch[] {
  const last: LastProducerBatch[] = [];
  for (const { producerId, lastOffset, epoch } of log.producers.state.entries()) {
    last.push({ producerId, lastOffset, epoch });
  }
  return last;
}

/**
 * Describes the compaction of a part of a log, on the owner's thread. The batches that `lastProducerBatches` names must
 * be on stable storage, or else the log could lose all that it knows of a producer.
 */
export function planCompaction(
  log: PartitionLog,
  { firstDirtyOffset, endOffset }: CleanableRange,
  { deleteRetentionMs, keepsDeletions }: Pick<CompactionPlan, 'deleteRetentionMs' | 'keepsDeletions'>,
  unpacking: UnpackingLimits,
  lastProducerBatches: readonly LastProducerBatch[],
): CompactionPlan {
  const segments: SourceSegment[] = [];
  const transactionIndexes: SegmentChecksum[] = [];
  for (const { baseOffset, nextOffset, bytes, aborted } of log.segments) {
    if (baseOffset < endOffset) segments.push({ baseOffset, nextOffset, bytes });
    if (aborted.entries > 0) transactionIndexes.push({ baseOffset, ...aborted });
  }
  const { segmentBytes, segmentIndexBytes, indexIntervalBytes } = log.config;
  return {
    directory: log.directory,
    segments,
    logStartOffset: log.logStartOffset,
    firstDirtyOffset,
    endOffset,
    transactionIndexes,
    lastProducerBatches: lastProducerBatches.filter(({ lastOffset }) => lastOffset < endOffset),
    latestLeaderEpoch: log.leaderEpochs.latestEpoch,
    limits: { segmentBytes, segmentIndexBytes, indexIntervalBytes },
    deleteRetentionMs,
    keepsDeletions,
    unpacking,
  };
}

/** The last batch of an idempotent producer, as the log knows it. Plain data. */
export interface LastProducerBatch {
  readonly producerId: ProducerId;
  /** Last offset of the producer's last batch, or -1 if only a marker of the current epoch is known. */
  readonly lastOffset: number;
  readonly epoch: number;
}
