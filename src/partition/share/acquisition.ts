import type { AcquiredRange } from '../../protocol/share_partition.ts';
import type { Ledger } from './ledger.ts';
import { sizeOfSpan, type BatchPlace, type Holder, type Span } from './spans.ts';

/** How much a fetch still takes. */
export interface Appetite {
  readonly recordsMax: number;
  /** Whether `recordsMax` may cut a batch (KIP-1206). Otherwise the last batch is acquired whole. */
  readonly isExact: boolean;
  readonly bytesMax: number;
  /** Whether the fetch has no records yet. Its first batch may exceed `bytesMax`. */
  readonly isFirst: boolean;
  /** Preferred number of records in each acquired range. */
  readonly rangeRecords: number;
}

/** The records that one fetch acquires in one partition. They lie in one piece of one segment, so one read gets them all. */
export class Acquisition {
  readonly ranges: AcquiredRange[] = [];
  /** The batch with which the piece begins. */
  first: BatchPlace | null = null;
  bytes = 0;
  records = 0;
  /** True if the records are suspects that must travel without any others. */
  isAlone = false;
  readonly #ledger: Ledger;
  readonly #appetite: Appetite;
  readonly #holder: Holder;

  constructor(ledger: Ledger, appetite: Appetite, holder: Holder) {
    this.#ledger = ledger;
    this.#appetite = appetite;
    this.#holder = holder;
  }

  /**
   * Acquires as much of an available span as fits. Returns whether the fetch takes more.
   *
   * @param locksLeft records until the limit of records in flight, at least 1
   */
  take(span: Readonly<Span>, locksLeft: number, nowMs: number): boolean {
    const { recordsMax, isExact, isFirst } = this.#appetite;
    const { firstOffset, deliveryCount } = span;
    const batch = span.batch!;
    const suspectsMax = suspectsTogether(deliveryCount, this.#ledger.rules.deliveryCountMax, batch);
    const isEmpty = isFirst && this.first === null;
    if (!isEmpty && (suspectsMax < Infinity || !this.#hasSpaceFor(batch))) return false;
    const exactMax = isExact ? Math.min(recordsMax - this.records, locksLeft) : Infinity;
    const records = Math.min(sizeOfSpan(span), suspectsMax, exactMax);
    this.#ledger.acquire(firstOffset, firstOffset + records - 1, this.#holder, nowMs);
    this.#addRange({ firstOffset, lastOffset: firstOffset + records - 1, deliveryCount: deliveryCount + 1 });
    this.first ??= batch;
    this.bytes = batch.position + batch.bytes - this.first.position;
    this.records += records;
    this.isAlone = suspectsMax < Infinity;
    return !this.isAlone && this.records < recordsMax;
  }

  /** The batches between two acquired ones are sent too, so there must not be many. */
  #hasSpaceFor({ segmentBaseOffset, position, bytes }: BatchPlace): boolean {
    const { first } = this;
    if (first === null) return bytes <= this.#appetite.bytesMax;
    const isNear =
      segmentBaseOffset === first.segmentBaseOffset && position <= first.position + this.bytes + SKIPPED_BYTES_MAX;
    return isNear && position + bytes - first.position <= Math.max(this.#appetite.bytesMax, this.bytes);
  }

  #addRange(range: AcquiredRange): void {
    const last = this.ranges.at(-1);
    const goesOn =
      last?.lastOffset === range.firstOffset - 1 &&
      last.deliveryCount === range.deliveryCount &&
      sizeOfSpan(last) < this.#appetite.rangeRecords;
    this.ranges.push(goesOn ? { ...range, firstOffset: this.ranges.pop()!.firstOffset } : range);
  }
}

/**
 * Returns how many records with so many failed deliveries may travel together. One of them may end every consumer that gets it.
 * So from half of the limit on, each delivery halves their number, and the last one carries a single record.
 */
function suspectsTogether(deliveryCount: number, deliveryCountMax: number, { offsetCount }: BatchPlace): number {
  const halvings = deliveryCount - Math.max(2, Math.ceil(deliveryCountMax / 2)) + 1;
  if (halvings <= 0) return Infinity;
  return deliveryCount === deliveryCountMax - 1 ? 1 : Math.max(1, offsetCount >> halvings);
}

const SKIPPED_BYTES_MAX = 64 * 1024;
