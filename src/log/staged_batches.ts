import { batchesKept } from './producer_entry.ts';
import type { AppendedBatch, ProducerEntry } from './producer_entry.ts';

/** The numbers of one batch. */
const EPOCH = 0;
const BASE_SEQUENCE = 1;
const LAST_SEQUENCE = 2;
const BASE_OFFSET = 3;
const LAST_OFFSET = 4;
const TIMESTAMP = 5;
const IS_TRANSACTIONAL = 6;
const COORDINATOR_EPOCH = 7;
const PREVIOUS = 8;
const NUMBERS = 9;

/** Logs without idempotent producers need no memory of their own. */
const noNumbers = new Float64Array(0);

/**
 * Staged batches of idempotent producers, including markers, oldest first. They are in a ring of numbers, which avoids an
 * object for each batch, and keeps a batch in one or two cache lines. A position counts up forever; positions below
 * `#head` are written. Each batch knows the position of the same producer's previous one.
 *
 * Later batches are checked against these, but a producer's entry changes only when its batch is written. So a failed
 * write needs no more than forgetting the staged batches, and a snapshot never includes batches that are not written
 * yet.
 */
export class StagedBatches {
  /** Its length is a power of two. */
  #entries: (ProducerEntry | null)[] = [];
  #numbers = noNumbers;
  /** Position of the oldest batch, and position after the newest one. */
  #head = 0;
  #end = 0;

  /** Returns whether this producer has a staged batch. The next four methods describe the producer after its last one. */
  has(entry: ProducerEntry): boolean {
    return entry.stagedTail >= this.#head;
  }

  epochOf(entry: ProducerEntry): number {
    return this.#read(entry.stagedTail, EPOCH) | 0;
  }

  lastSequenceOf(entry: ProducerEntry): number {
    return this.#read(entry.stagedTail, LAST_SEQUENCE) | 0;
  }

  isTransactional(entry: ProducerEntry): boolean {
    return this.#read(entry.stagedTail, IS_TRANSACTIONAL) === 1;
  }

  coordinatorEpochOf(entry: ProducerEntry): number {
    return this.#read(entry.stagedTail, COORDINATOR_EPOCH) | 0;
  }

  push(
    entry: ProducerEntry,
    epoch: number,
    baseSequence: number,
    lastSequence: number,
    baseOffset: number,
    lastOffset: number,
    timestampMs: number,
    isTransactional: boolean,
    coordinatorEpoch: number,
  ): void {
    if (this.#end - this.#head === this.#entries.length) this.#grow();
    const place = this.#place(this.#end);
    const numbers = this.#numbers;
    const at = place * NUMBERS;
    this.#entries[place] = entry;
    numbers[at + EPOCH] = epoch;
    numbers[at + BASE_SEQUENCE] = baseSequence;
    numbers[at + LAST_SEQUENCE] = lastSequence;
    numbers[at + BASE_OFFSET] = baseOffset;
    numbers[at + LAST_OFFSET] = lastOffset;
    numbers[at + TIMESTAMP] = timestampMs;
    numbers[at + IS_TRANSACTIONAL] = isTransactional ? 1 : 0;
    numbers[at + COORDINATOR_EPOCH] = coordinatorEpoch;
    numbers[at + PREVIOUS] = entry.stagedTail;
    entry.stagedTail = this.#end++;
  }

  /**
   * Looks for a batch with exactly these sequence numbers among the last five of `entry`. Returns −1 if a staged one
   * was found, which is then in `out`. Otherwise returns how many of the last five are already written and still have
   * to be searched.
   */
  find(entry: ProducerEntry, epoch: number, baseSequence: number, lastSequence: number, out: AppendedBatch): number {
    let left = batchesKept;
    for (let position = entry.stagedTail; position >= this.#head && left > 0;) {
      if (this.#read(position, EPOCH) !== epoch) return 0;
      if (
        this.#read(position, BASE_SEQUENCE) === baseSequence &&
        this.#read(position, LAST_SEQUENCE) === lastSequence
      ) {
        out.lastSequence = lastSequence;
        out.baseOffset = this.#read(position, BASE_OFFSET);
        out.lastOffset = this.#read(position, LAST_OFFSET);
        out.timestampMs = this.#read(position, TIMESTAMP);
        return -1;
      }
      if (this.#read(position, BASE_SEQUENCE) >= 0) left--;
      position = this.#read(position, PREVIOUS);
    }
    return entry.epoch === epoch ? left : 0;
  }

  /** Removes all batches up to `lastOffset`, because they are written. */
  written(lastOffset: number): void {
    while (this.#head < this.#end) {
      if (this.#read(this.#head, LAST_OFFSET) > lastOffset) return;
      this.#entries[this.#place(this.#head++)] = null;
    }
  }

  /** Removes all batches, because they will not be written. Calls `visit` for each. */
  clear(visit: (entry: ProducerEntry, baseSequence: number) => void): void {
    while (this.#head < this.#end) {
      const baseSequence = this.#read(this.#head, BASE_SEQUENCE);
      const place = this.#place(this.#head++);
      visit(this.#entries[place]!, baseSequence);
      this.#entries[place] = null;
    }
  }

  #place(position: number): number {
    return position & (this.#entries.length - 1);
  }

  #read(position: number, number: number): number {
    return this.#numbers[this.#place(position) * NUMBERS + number]!;
  }

  #grow(): void {
    const size = Math.max(4, 2 * this.#entries.length);
    const entries = new Array<ProducerEntry | null>(size).fill(null);
    for (let position = this.#head; position < this.#end; position++) {
      entries[position & (size - 1)] = this.#entries[this.#place(position)]!;
    }
    const numbers = new Float64Array(size * NUMBERS);
    // A batch belongs at its old place in the first or the second half, so both get a copy.
    numbers.set(this.#numbers);
    numbers.set(this.#numbers, this.#numbers.length);
    this.#entries = entries;
    this.#numbers = numbers;
  }
}
