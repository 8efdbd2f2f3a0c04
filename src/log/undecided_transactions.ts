import { assert } from '../base/assert.ts';
import { empty } from '../base/empty.ts';
import type { ProducerEntry } from './producer_entry.ts';

interface BegunTransaction {
  readonly entry: ProducerEntry;
  readonly firstOffset: number;
}

/**
 * The transactions of a log that hold back its last stable offset: the open ones, and those whose marker is at or above
 * the high watermark. On average, no operation depends on their number.
 */
export class UndecidedTransactions {
  /** From `#begunFrom` on, by first offset. Ended transactions stay until they are in front, or are the majority. */
  #begun: BegunTransaction[] = [];
  #begunFrom = 0;
  #openCount = 0;
  /** False after a snapshot was loaded, which has its producers in any order. */
  #isSorted = true;
  /**
   * From `#endedFrom` on, pairs of a first offset and a marker's offset. Both ascend: a transaction that lies within
   * another one never decides the last stable offset, so it is left out.
   */
  readonly #ended: number[] = [];
  #endedFrom = 0;

  /** Adds the transaction that is open in `entry`. */
  began(entry: ProducerEntry): void {
    const firstOffset = entry.transactionFirstOffset;
    if (this.#begun.length > 0 && this.#begun.at(-1)!.firstOffset > firstOffset) this.#isSorted = false;
    this.#begun.push({ entry, firstOffset });
    this.#openCount++;
  }

  /** Notes the marker of a transaction. The entry of its producer must already be without the transaction. */
  ended(firstOffset: number, markerOffset: number): void {
    assert(this.#openCount > 0, 'a transaction that ends was open');
    this.#openCount--;
    if (this.#begun.length > 2 * this.#openCount + SLACK) {
      this.#begun = this.#begun.filter(isOpen);
      this.#begunFrom = 0;
    }
    const ended = this.#ended;
    while (ended.length > this.#endedFrom && ended[ended.length - 2]! >= firstOffset) ended.length -= 2;
    ended.push(firstOffset, markerOffset);
    // No high watermark shortens the list during a replay. So merge its older half into one transaction. That can only
    // hold readers back for longer.
    if (ended.length - this.#endedFrom > 2 * ENDED_MAX) ended.splice(this.#endedFrom + 1, ENDED_MAX);
  }

  /** The producer whose open transaction begins first, or null. */
  get oldestOpen(): ProducerEntry | null {
    if (this.#openCount === 0) return null;
    if (!this.#isSorted) {
      this.#begun.sort((left, right) => left.firstOffset - right.firstOffset);
      this.#begunFrom = 0;
      this.#isSorted = true;
    }
    while (!isOpen(this.#begun[this.#begunFrom]!)) this.#begunFrom++;
    return this.#begun[this.#begunFrom]!.entry;
  }

  /** The first offset of all these transactions, or Infinity without any. */
  get firstOffset(): number {
    const open = this.oldestOpen?.transactionFirstOffset ?? Infinity;
    return this.#endedFrom < this.#ended.length ? Math.min(open, this.#ended[this.#endedFrom]!) : open;
  }

  /** Forgets the transactions whose markers are below `offset`. */
  decideBelow(offset: number): void {
    const ended = this.#ended;
    while (this.#endedFrom < ended.length && ended[this.#endedFrom + 1]! < offset) this.#endedFrom += 2;
    if (2 * this.#endedFrom <= ended.length) return;
    if (this.#endedFrom === ended.length) empty(ended);
    else ended.splice(0, this.#endedFrom);
    this.#endedFrom = 0;
  }
}

function isOpen({ entry, firstOffset }: BegunTransaction): boolean {
  return entry.transactionFirstOffset === firstOffset;
}

/** So many ended transactions may stay in any case, so that a single producer does not cause a new list each time. */
const SLACK = 16;
/** An even number, far above the transactions that end in one log while its high watermark lags. */
const ENDED_MAX = 1_000_000;
