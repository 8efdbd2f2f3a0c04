import { viewOf } from '../../base/bytes.ts';
import { SeededSet } from '../../base/seeded_map.ts';
import { CodecFailure } from '../../port/codecs.ts';
import type { Kernels } from '../../port/kernels.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import {
  BatchFacts,
  batchSizeAt,
  checkStoredBatch,
  CODEC_NONE,
  CURRENT_MAGIC,
  INCOMPLETE,
  magicOf,
  RECORDS_AT,
} from '../../protocol/record_batch.ts';
import { ControlType } from '../../protocol/record_batch_writer.ts';
import { RecordWalker } from '../../protocol/records.ts';
import type { FetchResponse } from '../../protocol/schema/01_fetch.ts';
import { AdminError } from '../admin_error.ts';
import { enterEpoch, type ReadPosition } from '../read_position.ts';
import { clientCodecs } from './record_bytes.ts';

/** What remains to be read of a partition. Reading moves `offset` past each record, and past markers and aborted records. */
export interface ReadRange extends ReadPosition {
  readonly topic: string;
  readonly partition: number;
  /** The first offset that is not read. Infinity to wait for new records. */
  endOffset: number;
  /** The range also ends at the first record that is at least as new. Markers and aborted records do not count. */
  readonly endTimeMs?: number | undefined;
}

export type FetchedPartition = FetchResponse['responses'][number]['partitions'][number];

/**
 * Walks through the records that one response has for one partition, across its batches. It leaves out markers, aborted
 * records and those outside the range. The memory of a record stays valid, and the caller may wait between two records.
 */
export class FetchedRecords extends RecordWalker {
  readonly range: ReadRange;
  /** The header of the current record's batch. */
  readonly batch = new BatchFacts();
  readonly #fetched: Uint8Array;
  readonly #view: DataView;
  readonly #kernels: Kernels;
  readonly #unpackedBytesMax: number;
  /** The aborted transactions that have not begun yet, the next one last. */
  readonly #aborted: { readonly producerId: bigint; readonly firstOffset: number }[];
  readonly #abortingProducers = new SeededSet<number>();
  #offsetAfterBatch = 0;

  constructor(
    range: ReadRange,
    fetched: Pick<FetchedPartition, 'records' | 'abortedTransactions'>,
    kernels: Kernels,
    unpackedBytesMax = UNPACKED_BYTES_MAX,
  ) {
    super(false);
    this.range = range;
    this.#fetched = fetched.records!;
    this.#view = viewOf(this.#fetched);
    this.#kernels = kernels;
    this.#unpackedBytesMax = unpackedBytesMax;
    this.#aborted = fetched.abortedTransactions?.toSorted((one, other) => other.firstOffset - one.firstOffset) ?? [];
  }

  /** Goes to the next record. Throws an `AdminError` at a batch that cannot be read. */
  override next(): boolean {
    const { range } = this;
    do {
      while (super.next() && this.offset < range.endOffset) {
        if (this.offset < range.offset) continue;
        if (range.endTimeMs !== undefined && this.timestamp >= range.endTimeMs) {
          range.endOffset = this.offset;
          this.#advanceTo(this.offset);
          return false;
        }
        this.#advanceTo(this.offset + 1);
        return true;
      }
      if (this.failed) throw this.#unreadable('has a malformed record');
      this.#advanceTo(Math.min(this.#offsetAfterBatch, range.endOffset));
    } while (range.offset < range.endOffset && this.#nextBatch());
    return false;
  }

  /** A range that stays in front of a batch keeps its epoch. Otherwise the loss of that batch would look like a loss of read records. */
  #advanceTo(offset: number): void {
    if (offset <= this.range.offset) return;
    enterEpoch(this.range, this.batch.leaderEpoch);
    this.range.offset = offset;
  }

  #nextBatch(): boolean {
    const { batch } = this;
    const bytes = this.#fetched;
    const size = batchSizeAt(this.#view, batch.end, bytes.length);
    if (size === INCOMPLETE) return false;
    if (size > 0 && magicOf(this.#view, batch.end) !== CURRENT_MAGIC) {
      throw this.#unreadable('has a format from before Kafka 0.11, which only millrace log dump reads');
    }
    if (checkStoredBatch(this.#view, bytes, batch.end, bytes.length, this.#kernels, batch) !== ErrorCode.NONE) {
      throw this.#unreadable('is damaged: its checksum or length is wrong');
    }
    this.#offsetAfterBatch = batch.baseOffset + batch.lastOffsetDelta + 1;
    while (this.#aborted.length > 0 && this.#aborted.at(-1)!.firstOffset < this.#offsetAfterBatch) {
      this.#abortingProducers.add(Number(this.#aborted.pop()!.producerId));
    }
    if (batch.recordCount === 0) return true;
    if (batch.isControl) this.#takeMarker();
    else if (!batch.isTransactional || !this.#abortingProducers.has(batch.producerId)) this.#openRecords();
    return true;
  }

  #takeMarker(): void {
    this.#openRecords();
    while (super.next()) {
      if (this.bytes[this.keyStart + CONTROL_TYPE_AT] === ControlType.ABORT) {
        this.#abortingProducers.delete(this.batch.producerId);
      }
    }
  }

  #openRecords(): void {
    const { start, end, codec, recordCount, baseOffset, baseTimestamp, claimsAppendTime, maxTimestamp } = this.batch;
    const appendTimestamp = claimsAppendTime ? maxTimestamp : -1;
    if (codec === CODEC_NONE) {
      this.reset(this.#fetched, start + RECORDS_AT, end, recordCount, baseOffset, baseTimestamp, appendTimestamp);
      return;
    }
    const plain = clientCodecs().decompress(codec, this.#fetched, start + RECORDS_AT, end, this.#unpackedBytesMax);
    if (plain instanceof CodecFailure) {
      throw this.#unreadable(
        `cannot be decompressed: ${plain.detail}; the next one begins at offset ${this.#offsetAfterBatch}`,
      );
    }
    // The codecs use their memory again.
    this.reset(new Uint8Array(plain), 0, plain.length, recordCount, baseOffset, baseTimestamp, appendTimestamp);
    clientCodecs().release();
  }

  #unreadable(why: string): AdminError {
    const { topic, partition, offset } = this.range;
    return new AdminError('invalid', `partition ${topic}-${partition}: the batch at offset ${offset} ${why}`);
  }
}

const UNPACKED_BYTES_MAX = 128 * 1024 * 1024;
/** The low byte of the type in the key of a control record. */
const CONTROL_TYPE_AT = 3;
