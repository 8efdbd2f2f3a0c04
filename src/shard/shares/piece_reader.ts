import { viewOf } from '../../base/bytes.ts';
import type { ReadMemory } from '../../log/log_reader.ts';
import { ReadPosition, ReadResult, type ReadStatus } from '../../log/read_position.ts';
import type { AbortedTransaction } from '../../log/transaction_index.ts';
import type { LogPiece } from '../../partition/share/log_piece.ts';
import { RowSnapshot } from '../../shared-memory/partition_table.ts';
import type { ShareHost } from './share_host.ts';

export interface PieceWish {
  readonly slot: number;
  readonly offset: number;
  /** Where an earlier piece has ended, or null. */
  readonly hint: ReadPosition | null;
  /** Whether the piece ends at the last stable offset and lists aborted transactions. Otherwise it ends at the high watermark. */
  readonly readsCommitted: boolean;
}

/** Gets a piece, or the reason why there is none. After `changed`, another attempt can succeed. */
export type PieceRead = (piece: LogPiece | Exclude<ReadStatus, 'found' | 'later'>) => void;

/** Reads the batches at an offset for the share partitions of a shard. Their checksums are always checked. */
export class PieceReader {
  readonly #host: ShareHost;
  readonly #row = new RowSnapshot();
  /** For the reads that end at once. */
  #memory: ReadMemory | null = null;

  constructor(host: ShareHost) {
    this.#host = host;
  }

  /** Calls `done` at once if the page cache has the batches, and otherwise in a later turn. */
  read(wish: PieceWish, done: PieceRead): void {
    const { memory, replicas, later } = this.#host;
    const { reader } = replicas.reading;
    const start = new ReadPosition();
    const located = (status: ReadStatus): void =>
      status === 'found' ? this.#readFrom(start, wish, done) : done(status === 'later' ? 'changed' : status);
    if (!memory.table.snapshot(wish.slot, this.#row)) return done('changed');
    // The high watermark of a new leader can be behind a record that was delivered. That record is not gone.
    if (wish.offset >= this.#row.highWatermark && wish.offset < this.#row.logEndOffset) return done('changed');
    const status = reader.locate(this.#row, wish.offset, wish.hint, start);
    if (status === 'later') reader.locateLater(this.#row, wish.offset, start, (late) => later(() => located(late)));
    else located(status);
  }

  #readFrom(start: ReadPosition, wish: PieceWish, done: PieceRead): void {
    const { memory, replicas, later } = this.#host;
    const { reader } = replicas.reading;
    const row = this.#row;
    if (!memory.table.snapshot(wish.slot, row)) return done('changed');
    // This makes the reader check the checksums. A damaged header would look like a gap, and its records would be skipped.
    start.isLookedUp = true;
    const endOffset = wish.readsCommitted ? row.lastStableOffset : row.highWatermark;
    const space = Math.max(PIECE_BYTES, start.batchBytes);
    const result = new ReadResult();
    const into = space > PIECE_BYTES ? memoryOf(space) : (this.#memory ??= memoryOf(space));
    if (reader.read(row, start, endOffset, into, 0, space, result) !== 'later') {
      return this.#finish(start, into, result, wish, done);
    }
    const own = into === this.#memory ? memoryOf(space) : into;
    reader.readLater(row, start, endOffset, own, 0, space, result, () =>
      later(() => this.#finish(start, own, result, wish, done)),
    );
  }

  #finish(
    start: ReadPosition,
    { bytes, view }: ReadMemory,
    result: ReadResult,
    wish: PieceWish,
    done: PieceRead,
  ): void {
    const { memory, replicas } = this.#host;
    const { status, isPartial, next } = result;
    const row = this.#row;
    if (status !== 'found') return done(status === 'later' ? 'changed' : status);
    const isSameLog = memory.table.snapshot(wish.slot, row) && row.rowEpoch === start.rowEpoch;
    if (!isSameLog || row.readEpoch !== start.readEpoch) return done('changed');
    if (isPartial && next.batchBytes > bytes.length) {
      start.batchBytes = next.batchBytes;
      return this.#readFrom(start, wish, done);
    }
    if (isPartial || result.bytes === 0) return done('changed');
    const aborted: AbortedTransaction[] = [];
    const { abortedTransactions } = replicas.reading;
    const collected = wish.readsCommitted
      ? abortedTransactions.collect(row, wish.offset, next.offset, aborted)
      : 'found';
    done(collected === 'found' ? { bytes, view, length: result.bytes, start, aborted } : collected);
  }
}

function memoryOf(length: number): ReadMemory {
  const bytes = new Uint8Array(length);
  return { bytes, view: viewOf(bytes) };
}

const PIECE_BYTES = 64 * 1024;
