import { LogStartMark } from '../../../src/log/log_start_mark.ts';
import { PartitionLog } from '../../../src/log/partition_log.ts';
import { RowPublication } from '../../../src/log/row_publication.ts';
import { Segment } from '../../../src/log/segment.ts';
import { DiskPool } from '../ports/disk_pool.ts';
import { bugIn, replaceMethod, type PlantedBug } from './planted_bug.ts';

const retentionBug = bugIn('retention');

/** Mistakes that the removal of old records could make. */
export const retentionBugs: readonly PlantedBug[] = [
  retentionBug('log-start-not-marked', 1, 'only the checkpoint knows where the log begins', /I4/, () =>
    replaceMethod(LogStartMark.prototype, 'raiseTo', () => () => null),
  ),
  retentionBug('log-start-not-synced', 1, 'the new log start is visible before it is on stable storage', /I4/, () =>
    replaceMethod(
      DiskPool.prototype,
      'submit',
      (original) =>
        function (this: DiskPool, call) {
          if (call.kind === 'syncDirectory') call.thread.post(0, () => call.done(null));
          else original.call(this, call);
        },
    ),
  ),
  retentionBug('log-start-published-late', 24, 'readers see the remaining segments before the log start', /I2/, () => {
    const shown = new WeakMap<RowPublication, number>();
    return replaceMethod(
      RowPublication.prototype,
      'raiseLogStart',
      (original) =>
        function (this: RowPublication, offset, removed) {
          original.call(this, shown.get(this) ?? offset, removed);
          shown.set(this, offset);
        },
    );
  }),
  retentionBug('retention-beyond-watermark', 0, 'records expire that are not replicated yet', /I1/, () =>
    replaceMethod(
      PartitionLog.prototype,
      'findExpired',
      (original) =>
        function (this: PartitionLog, rules) {
          return original.call(this, rules, this.logEndOffset);
        },
    ),
  ),
  retentionBug(
    'retention-by-last-record',
    2,
    'the age of a segment is that of its last record, not of its newest',
    /I1/,
    () =>
      replaceMethod(
        Segment.prototype,
        'extend',
        (original) =>
          function (this: Segment, batchBytes, lastOffset, maxTimestamp, indexIntervalBytes) {
            const isDue = original.call(this, batchBytes, lastOffset, maxTimestamp, indexIntervalBytes);
            this.largestTimestamp = maxTimestamp;
            return isDue;
          },
      ),
  ),
  retentionBug('retention-one-too-many', 0, 'the segment that reaches the limit is removed too', /I1/, () =>
    replaceMethod(
      PartitionLog.prototype,
      'deleteOldestSegments',
      (original) =>
        function (this: PartitionLog, count, done) {
          original.call(this, Math.min(count + 1, this.segments.length - 1), done);
        },
    ),
  ),
];
