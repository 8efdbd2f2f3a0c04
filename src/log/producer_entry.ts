import type { ProducerId } from './producer_id.ts';
import { NO_PRODUCER_EPOCH, NO_SEQUENCE, NO_TIMESTAMP, sequenceAfter } from '../protocol/record_batch.ts';

/**
 * Number of batches remembered for each producer, so that duplicates are recognised. Clients have at most this many in
 * flight.
 */
export const batchesKept = 5;

/** Each batch takes four numbers in `#recent`. */
const LAST_SEQUENCE = 0;
const OFFSET_DELTA = 1;
const LAST_OFFSET = 2;
const TIMESTAMP = 3;
const batchNumbers = 4;

/** A batch that is staged or written. A duplicate of it gets the same response. Reused. */
export class AppendedBatch {
  lastSequence: number = NO_SEQUENCE;
  baseOffset = -1;
  lastOffset = -1;
  timestampMs: number = NO_TIMESTAMP;

  clear(): void {
    this.lastSequence = NO_SEQUENCE;
    this.baseOffset = -1;
    this.lastOffset = -1;
    this.timestampMs = NO_TIMESTAMP;
  }
}

/**
 * What a log knows about one producer from its written batches: its epoch, the last five batches of that epoch, and
 * where its open transaction begins. Only the owner of the log changes it. (KIP-98, KIP-360, KIP-890)
 */
export class ProducerEntry {
  readonly producerId: ProducerId;
  /** −1 until a batch of this producer is written. */
  epoch: number = NO_PRODUCER_EPOCH;
  /** Epoch of the transaction coordinator that wrote the last marker, or −1 without a marker. */
  coordinatorEpoch = -1;
  /** Timestamp of the last batch or marker, as written in the log. The producer expires some time after it. */
  lastTimestampMs: number = NO_TIMESTAMP;
  /** Offset of the first record of the open transaction, or −1 if none is open. */
  transactionFirstOffset = -1;
  /** Position of this producer's last staged batch in `StagedBatches`, or −1 if it never had one. */
  stagedTail = -1;
  /** Ring of `batchesKept` batches. `#newest` is the last one written. Allocated with the first batch. */
  #recent: Float64Array | null = null;
  #newest = 0;
  #count = 0;

  constructor(producerId: ProducerId) {
    this.producerId = producerId;
  }

  /** Number of remembered batches of the current epoch. */
  get batches(): number {
    return this.#count;
  }

  /** −1 without a batch of the current epoch. */
  get lastSequence(): number {
    return this.#count === 0 ? NO_SEQUENCE : this.#at(0, LAST_SEQUENCE);
  }

  /** −1 without a batch of the current epoch. */
  get lastOffset(): number {
    return this.#count === 0 ? -1 : this.#at(0, LAST_OFFSET);
  }

  get isInTransaction(): boolean {
    return this.transactionFirstOffset >= 0;
  }

  /** Remembers a batch that was written. */
  addBatch(epoch: number, lastSequence: number, offsetDelta: number, lastOffset: number, timestampMs: number): void {
    this.#beginEpoch(epoch);
    this.#recent ??= new Float64Array(batchesKept * batchNumbers);
    this.#newest = (this.#newest + 1) % batchesKept;
    if (this.#count < batchesKept) this.#count++;
    const at = this.#newest * batchNumbers;
    this.#recent[at + LAST_SEQUENCE] = lastSequence;
    this.#recent[at + OFFSET_DELTA] = offsetDelta;
    this.#recent[at + LAST_OFFSET] = lastOffset;
    this.#recent[at + TIMESTAMP] = timestampMs;
    this.lastTimestampMs = timestampMs;
  }

  /** Takes a transaction marker that was written into account. Batches of the same epoch stay remembered. */
  endTransaction(epoch: number, coordinatorEpoch: number, timestampMs: number): void {
    this.#beginEpoch(epoch);
    this.coordinatorEpoch = coordinatorEpoch;
    this.lastTimestampMs = timestampMs;
    this.transactionFirstOffset = -1;
  }

  /** Looks for a batch with exactly these sequence numbers among the `newest` last ones of the current epoch. */
  find(baseSequence: number, lastSequence: number, newest: number, out: AppendedBatch): boolean {
    const count = Math.min(newest, this.#count);
    for (let age = 0; age < count; age++) {
      if (this.#at(age, LAST_SEQUENCE) !== lastSequence) continue;
      if (sequenceAfter(baseSequence, this.#at(age, OFFSET_DELTA)) !== lastSequence) continue;
      this.batchAt(age, out);
      return true;
    }
    return false;
  }

  /** Fills `out` with the batch that was written `age` batches before the last one. `age` must be below `batches`. */
  batchAt(age: number, out: AppendedBatch): void {
    out.lastSequence = this.#at(age, LAST_SEQUENCE);
    out.lastOffset = this.#at(age, LAST_OFFSET);
    out.baseOffset = out.lastOffset - this.#at(age, OFFSET_DELTA);
    out.timestampMs = this.#at(age, TIMESTAMP);
  }

  /** Forgets the remembered batches if the epoch is a new one, because sequence numbers then begin again. */
  #beginEpoch(epoch: number): void {
    if (epoch === this.epoch) return;
    this.epoch = epoch;
    this.#count = 0;
  }

  /** Returns one of the four numbers of the batch that was written `age` batches before the last one. */
  #at(age: number, number: number): number {
    return this.#recent![((this.#newest - age + batchesKept) % batchesKept) * batchNumbers + number]!;
  }
}
