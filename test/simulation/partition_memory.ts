import { AbortedTransactions } from '../../src/log/aborted_transactions.ts';
import { LogReader, type LogReaderOptions } from '../../src/log/log_reader.ts';
import type { LogFailure } from '../../src/log/log_failure.ts';
import type { PartitionLogOptions } from '../../src/log/log_state.ts';
import { PartitionLog } from '../../src/log/partition_log.ts';
import { RowPublication } from '../../src/log/row_publication.ts';
import { IndexTailReader, IndexTailWriter, indexTailStride } from '../../src/shared-memory/index_tail.ts';
import { PartitionTable, replicaState, rowStride } from '../../src/shared-memory/partition_table.ts';
import { RecoveryPoints, recoveryPointsBytes } from '../../src/shared-memory/recovery_points.ts';
import type { RowWriter } from '../../src/shared-memory/row_writer.ts';
import { SegmentHeap, SegmentListReader, SegmentListWriter } from '../../src/shared-memory/segment_lists.ts';
import { simKernels } from './ports/sim_kernels.ts';

type Opening = Pick<
  PartitionLogOptions,
  'disk' | 'clock' | 'entropy' | 'directory' | 'config' | 'logStartOffset' | 'recoveryPoint'
>;

/** The shared memory of a process that has a single partition, owned by thread 1. */
export class PartitionMemory {
  readonly slot = 1;
  readonly table: PartitionTable;
  readonly row: RowWriter;
  readonly recoveryPoints: RecoveryPoints;
  readonly #tails = new SharedArrayBuffer(indexTailStride * 2);
  readonly #heap = new SharedArrayBuffer(64 * 1024);

  constructor() {
    this.recoveryPoints = new RecoveryPoints(new SharedArrayBuffer(recoveryPointsBytes(2)));
    this.table = new PartitionTable(new SharedArrayBuffer(rowStride * 2));
    this.table.setLogNumber(this.slot, this.slot);
    this.row = this.table.row(this.slot);
    this.row.state = replicaState.leader;
    this.row.owner = 1;
    this.row.publish();
  }

  /** Returns the writer of the index tail, for the owner. */
  indexTail(): IndexTailWriter {
    return new IndexTailWriter(this.#tails, this.slot);
  }

  /** Returns the publication of the log, for the owner. */
  publication(): RowPublication {
    const list = new SegmentListWriter(new SegmentHeap(this.#heap), this.row);
    return new RowPublication(this.row, list, this.recoveryPoints, this.slot);
  }

  /** Opens the log as its owner shard does. Unless `isClean`, the caller has recovered it. */
  openLog(opening: Opening, isClean: boolean): PartitionLog | LogFailure {
    return PartitionLog.open({
      ...opening,
      kernels: simKernels,
      indexTail: this.indexTail(),
      publication: this.publication(),
      cleanShutdown: true,
      closedEnd: isClean ? opening.recoveryPoint : 0,
      undoesInBackground: true,
      growsInSteps: true,
    });
  }

  abortedTransactions(disk: Opening['disk'], directory: string): AbortedTransactions {
    const segmentLists = new SegmentListReader([this.#heap]);
    const { table } = this;
    return new AbortedTransactions({
      disk,
      kernels: simKernels,
      table,
      segmentLists,
      directoryOf: () => directory,
      failed: () => {},
      partitionsMax: 1,
    });
  }

  reader(options: Omit<LogReaderOptions, 'kernels' | 'table' | 'indexTails' | 'segmentLists'>): LogReader {
    return new LogReader({
      ...options,
      kernels: simKernels,
      table: this.table,
      indexTails: new IndexTailReader(this.#tails),
      segmentLists: new SegmentListReader([this.#heap]),
    });
  }
}
