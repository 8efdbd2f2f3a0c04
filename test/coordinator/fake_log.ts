import assert from 'node:assert/strict';
import { ByteWriter } from '../../src/base/bytes.ts';
import type { CoordinatorLeader } from '../../src/coordinator/record_writer.ts';
import type { LogLoaderTools } from '../../src/coordinator/log_loader.ts';
import type { LogReader } from '../../src/log/log_reader.ts';
import type { ReadPosition, ReadResult, ReadStatus } from '../../src/log/read_position.ts';
import type { Marker } from '../../src/log/transaction_marker.ts';
import type { AppendSink } from '../../src/partition/append_queue.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { recordCountOf } from '../../src/protocol/record_batch.ts';
import type { PartitionTable, RowSnapshot } from '../../src/shared-memory/partition_table.ts';
import { realCodecs } from '../platform/real_codecs.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { markerOf } from './stored_records.ts';

interface StoredBatch {
  readonly baseOffset: number;
  readonly bytes: Uint8Array;
}

interface WaitingAppend {
  readonly batch: ByteWriter;
  readonly sink: AppendSink;
  readonly ref: number;
}

/** The log of a coordinator, in memory. Appends wait until the test commits or refuses them. Reads can fail. */
export class FakeLog implements CoordinatorLeader {
  batchBytesMax = 1_048_588;
  leaderEpoch = 0;
  /** What `beginVerification` returns. A marker voids it. */
  guard = 1;
  /** If this is an error, appends get it at once. */
  rejection: ErrorCode = ErrorCode.NONE;
  readonly batches: StoredBatch[] = [];
  endOffset = 0;
  #highWatermark: number | null = null;
  /** Appends without an outcome, oldest first. */
  readonly waiting: WaitingAppend[] = [];
  /** Status that reads return instead of data; null if they succeed. */
  readFailure: ReadStatus | null = null;
  /** Reads that have not been answered yet. */
  readonly #events: (() => void)[] = [];

  get highWatermark(): number {
    return this.#highWatermark ?? this.endOffset;
  }

  /** Null means that everything that is stored is committed. */
  set highWatermark(offset: number | null) {
    this.#highWatermark = offset;
  }

  get startOffset(): number {
    return this.batches[0]?.baseOffset ?? this.endOffset;
  }

  deleteBefore(offset: number): void {
    while ((this.batches[1]?.baseOffset ?? this.endOffset) <= offset && this.batches.length > 0) this.batches.shift();
  }

  append(batch: ByteWriter, sink: AppendSink, ref: number): void {
    if (this.rejection === ErrorCode.NONE) this.waiting.push({ batch, sink, ref });
    else sink.appended(ref, 0, this.rejection, -1, -1, -1, -1);
  }

  appendMarker({ producerId, isCommit }: Marker, sink: AppendSink, ref: number): void {
    const batch = new ByteWriter((text) => simKernels.encodeText(text));
    batch.raw(markerOf(Number(producerId), isCommit));
    if (this.guard > 0) this.guard++;
    this.append(batch, sink, ref);
  }

  beginVerification(): number {
    return this.guard;
  }

  checkTransactional(_producerId: bigint, _producerEpoch: number, guard: number): ErrorCode {
    return guard === this.guard ? ErrorCode.NONE : ErrorCode.INVALID_TXN_STATE;
  }

  /** Commits the oldest waiting append. Refuses it like a leader if it is too large. */
  commitNext(): void {
    const next = this.waiting[0];
    assert.ok(next !== undefined, 'an append waits');
    if (next.batch.position > this.batchBytesMax) return this.refuseNext(ErrorCode.MESSAGE_TOO_LARGE);
    this.waiting.shift();
    const baseOffset = this.endOffset;
    this.store(next.batch.copyWritten());
    next.sink.appended(next.ref, 0, ErrorCode.NONE, baseOffset, -1, 0, -1);
  }

  /** Refuses the oldest waiting append, and like a leader all that follow it. */
  refuseNext(errorCode: ErrorCode): void {
    assert.ok(this.waiting.length > 0, 'an append waits');
    for (const { sink, ref } of this.waiting.splice(0)) sink.appended(ref, 0, errorCode, -1, -1, -1, -1);
  }

  /** Adds a batch at the end. */
  store(bytes: Uint8Array): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    view.setBigInt64(0, BigInt(this.endOffset));
    this.batches.push({ baseOffset: this.endOffset, bytes });
    this.endOffset += recordCountOf(view, 0);
  }

  /** Answers all reads. */
  read(): void {
    for (let next = this.#events.shift(); next !== undefined; next = this.#events.shift()) next();
  }

  /** Returns the tools with which a loader reads this log. */
  get tools(): LogLoaderTools {
    const table = {
      snapshot: (_slot: number, row: RowSnapshot): boolean => {
        row.logStartOffset = this.startOffset;
        row.logEndOffset = this.endOffset;
        row.highWatermark = this.highWatermark;
        return true;
      },
    };
    const reader = {
      failure: null,
      locateLater: (_row: RowSnapshot, offset: number, out: ReadPosition, done: (status: ReadStatus) => void): void => {
        this.#events.push(() => {
          if (this.readFailure !== null) return done(this.readFailure);
          out.offset = offset;
          done(offset >= this.endOffset ? 'atEnd' : 'found');
        });
      },
      readLater: (
        _row: RowSnapshot,
        from: ReadPosition,
        _end: number,
        memory: { readonly bytes: Uint8Array },
        at: number,
        space: number,
        out: ReadResult,
        done: () => void,
      ): void => {
        this.#events.push(() => {
          // One batch at a time.
          const index = this.batches.findIndex(({ baseOffset }) => baseOffset >= from.offset);
          const { bytes } = this.batches[index]!;
          out.status = 'found';
          out.isPartial = bytes.length > space;
          out.bytes = Math.min(bytes.length, space);
          out.next.batchBytes = bytes.length;
          out.next.offset = this.batches[index + 1]?.baseOffset ?? this.endOffset;
          memory.bytes.set(bytes.subarray(0, out.bytes), at);
          done();
        });
      },
    };
    return {
      table: table as unknown as PartitionTable,
      reader: reader as unknown as LogReader,
      codecs: realCodecs(),
      kernels: simKernels,
    };
  }
}
