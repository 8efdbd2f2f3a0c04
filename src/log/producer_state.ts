import {
  ATTRIBUTES_AT,
  baseOffsetOf,
  baseSequenceOf,
  CONTROL_BIT,
  lastOffsetDeltaOf,
  lastSequenceOf,
  maxTimestampOf,
  PRODUCER_ID_AT,
  producerEpochOf,
  TRANSACTIONAL_BIT,
} from '../protocol/record_batch.ts';
import { batchIsLegacy, batchLastOffset } from './batch_header.ts';
import { ProducerEntry } from './producer_entry.ts';
import { producerIdAt } from './producer_id.ts';
import { ProducerMap } from './producer_map.ts';
import type { ProducerId } from './producer_id.ts';
import type { AbortedTransaction } from './transaction_index.ts';
import { TransactionMarker } from './transaction_marker.ts';
import { UndecidedTransactions } from './undecided_transactions.ts';

/** Shared by all logs without idempotent producers. Always empty. */
const noProducers = new ProducerMap<ProducerEntry>();
/** Shared by all logs, because each marker is read and processed at once. */
const marker = new TransactionMarker();

/**
 * What the batches of a log up to `endOffset` say about their producers. Apart from expired producers, this depends on
 * the log alone. So it can be rebuilt from a snapshot and the batches behind it, unless compaction has changed those.
 */
export class ProducerState {
  /** All batches below this offset are included. */
  endOffset: number;
  /** The log gets its own map with the first producer. */
  #entries = noProducers;
  /** Null until the first transaction. */
  #undecided: UndecidedTransactions | null = null;

  constructor(endOffset: number) {
    this.endOffset = endOffset;
  }

  get size(): number {
    return this.#entries.size;
  }

  entries(): IterableIterator<ProducerEntry> {
    return this.#entries.values();
  }

  get(producerId: ProducerId): ProducerEntry | undefined {
    return this.#entries.get(producerId);
  }

  /**
   * Returns the entry of a producer, and creates it if necessary. A new entry has no epoch until a batch is
   * written, and snapshots leave it out.
   */
  obtain(producerId: ProducerId): ProducerEntry {
    let entry = this.#entries.get(producerId);
    if (entry === undefined) {
      entry = new ProducerEntry(producerId);
      this.#set(entry);
    }
    return entry;
  }

  /** Adds an entry from a snapshot, which has each producer once. */
  load(entry: ProducerEntry): void {
    this.#set(entry);
    if (entry.isInTransaction) this.#began(entry);
  }

  #began(entry: ProducerEntry): void {
    (this.#undecided ??= new UndecidedTransactions()).began(entry);
  }

  #set(entry: ProducerEntry): void {
    if (this.#entries === noProducers) this.#entries = new ProducerMap();
    this.#entries.add(entry);
  }

  remove(entry: ProducerEntry): void {
    this.#entries.delete(entry.producerId);
  }

  /** Forgets the half of the producers whose last records come first in the log, if they are idle. Returns how many. */
  forgetOlderHalf(isWriting?: (entry: ProducerEntry) => boolean): number {
    const before = this.size;
    const lastOffsets = Float64Array.from(this.entries(), ({ lastOffset }) => lastOffset).sort();
    const keptFrom = lastOffsets[before >> 1]!;
    // A marker with a new epoch leaves its producer without a last offset. If most are like that, its time decides.
    const older =
      keptFrom >= 0
        ? [...this.entries()].filter(({ lastOffset }) => lastOffset < keptFrom)
        : [...this.entries()]
            .filter(({ lastOffset }) => lastOffset < 0)
            .sort((left, right) => left.lastTimestampMs - right.lastTimestampMs)
            .slice(0, before >> 1);
    for (const entry of older) if (!entry.isInTransaction && isWriting?.(entry) !== true) this.remove(entry);
    return before - this.size;
  }

  clear(endOffset: number): void {
    this.#entries = noProducers;
    this.#undecided = null;
    this.endOffset = endOffset;
  }

  /** Whether the batch has a producer, and does not continue that producer's last batch. */
  beginsSequence(view: DataView, at: number): boolean {
    const producerId = batchIsLegacy(view, at) ? -1 : producerIdAt(view, at + PRODUCER_ID_AT);
    if (producerId === -1) return false;
    const entry = this.get(producerId);
    return entry?.epoch !== producerEpochOf(view, at) || entry.lastSequence + 1 !== baseSequenceOf(view, at);
  }

  /**
   * Adds a batch that is in the log. It is not checked again, because a leader has already accepted it. For a control
   * batch, `view` must contain all of it. Returns the transaction that the batch aborts, if any.
   */
  apply(view: DataView, at: number): AbortedTransaction | null {
    this.endOffset = batchLastOffset(view, at) + 1;
    if (batchIsLegacy(view, at)) return null;
    const producerId = producerIdAt(view, at + PRODUCER_ID_AT);
    if (producerId === -1) return null;
    const attributes = view.getInt16(at + ATTRIBUTES_AT);
    if ((attributes & CONTROL_BIT) !== 0) return this.#applyMarker(view, at, producerId);
    const entry = this.obtain(producerId);
    const offsetDelta = lastOffsetDeltaOf(view, at);
    const baseOffset = baseOffsetOf(view, at);
    const lastOffset = baseOffset + offsetDelta;
    entry.addBatch(
      producerEpochOf(view, at),
      lastSequenceOf(view, at),
      offsetDelta,
      lastOffset,
      maxTimestampOf(view, at),
    );
    if ((attributes & TRANSACTIONAL_BIT) !== 0 && !entry.isInTransaction) {
      entry.transactionFirstOffset = baseOffset;
      this.#began(entry);
    }
    return null;
  }

  #applyMarker(view: DataView, at: number, producerId: ProducerId): AbortedTransaction | null {
    if (!marker.read(view, at)) return null;
    const entry = this.obtain(producerId);
    const firstOffset = entry.transactionFirstOffset;
    entry.endTransaction(producerEpochOf(view, at), marker.coordinatorEpoch, maxTimestampOf(view, at));
    // The transaction has no records here, so its marker does not matter to readers.
    if (firstOffset < 0) return null;
    const markerOffset = baseOffsetOf(view, at);
    this.#undecided!.ended(firstOffset, markerOffset);
    if (!marker.isAbort) return null;
    const lastStableOffset = this.oldestOpen?.transactionFirstOffset ?? markerOffset + 1;
    return { producerId, firstOffset, lastOffset: markerOffset, lastStableOffset };
  }

  /**
   * Offset of the first record that read_committed must not read: its transaction is open, or its marker is above the
   * high watermark. Infinity if there is none.
   */
  get firstUnstableOffset(): number {
    return this.#undecided === null ? Infinity : this.#undecided.firstOffset;
  }

  /** The producer whose open transaction begins first, or null. */
  get oldestOpen(): ProducerEntry | null {
    return this.#undecided?.oldestOpen ?? null;
  }

  /** Treats transactions as decided if their markers are below `offset`. */
  highWatermarkMoved(offset: number): void {
    this.#undecided?.decideBelow(offset);
  }
}
