/**
 * Receives the results of appends: a request of this shard's connection, or the answer to another shard. `ref` and
 * `at` are passed back unchanged. The sink uses them to find the request and the partition within it.
 */
export interface AppendSink {
  /**
   * Called once for each append. Appends that wait for the same event are answered in the order of their offsets.
   *
   * - `logAppendTimeMs` is -1 if the records keep the producer's timestamps.
   * - The offsets are -1 after an error.
   * - `recordErrorsAt` is -1, unless single records were the reason for the error. It is then the position in the
   *   append's memory where `RecordErrors` lists them. It is `MEMORY_RELEASED` if `released` was called before.
   */
  appended(
    ref: number,
    at: number,
    errorCode: number,
    baseOffset: number,
    logAppendTimeMs: number,
    logStartOffset: number,
    recordErrorsAt: number,
  ): void;
  /**
   * Called for an append that is written but has to wait long for other replicas. The sender may reuse its memory from
   * now on. Returns the `ref` with which `appended` must be called.
   */
  released?(ref: number, at: number): number;
}

export const MEMORY_RELEASED = -2;

/** The numbers of one append. `AT` is the complement of `at` after the memory of the append was released. */
const REF = 0;
const AT = 1;
const BASE_OFFSET = 2;
const NEXT_OFFSET = 3;
const APPEND_TIME = 4;
const NUMBERS = 5;

const noNumbers = new Float64Array(0);
const sizeMin = 16;

/**
 * Appends of one partition that wait for the same offset (the written one or the high watermark), oldest first. Offsets
 * ascend, so appends always complete from the front. The ring of numbers avoids an object for each append, and keeps an
 * append in one or two cache lines. It is allocated with the first append, because nobody waits in most partitions of a
 * node.
 */
export class AppendQueue {
  /** Its length is a power of two. */
  #sinks: AppendSink[] = [];
  #numbers = noNumbers;
  #head = 0;
  #count = 0;

  get size(): number {
    return this.#count;
  }

  push(
    sink: AppendSink,
    ref: number,
    at: number,
    baseOffset: number,
    nextOffset: number,
    logAppendTimeMs: number,
  ): void {
    if (this.#count === this.#sinks.length) this.#grow();
    let waiting = this.#count++;
    // A duplicate waits as long as its original, and later appends may already be in the queue.
    for (; waiting > 0 && this.#read(waiting - 1, NEXT_OFFSET) > nextOffset; waiting--) this.#moveBack(waiting - 1);
    const index = this.#indexOf(waiting);
    const numbers = this.#numbers;
    this.#sinks[index] = sink;
    numbers[index * NUMBERS + REF] = ref;
    numbers[index * NUMBERS + AT] = at;
    numbers[index * NUMBERS + BASE_OFFSET] = baseOffset;
    numbers[index * NUMBERS + NEXT_OFFSET] = nextOffset;
    numbers[index * NUMBERS + APPEND_TIME] = logAppendTimeMs;
  }

  /** Answers every append that ends at or below `offset`. */
  completeTo(offset: number, logStartOffset: number): void {
    while (this.#count > 0 && this.#read(0, NEXT_OFFSET) <= offset) {
      const ref = this.#read(0, REF) | 0;
      const at = this.#read(0, AT) | 0;
      const baseOffset = this.#read(0, BASE_OFFSET);
      const appendTimeMs = this.#read(0, APPEND_TIME);
      const recordErrorsAt = at < 0 ? MEMORY_RELEASED : -1;
      this.#takeHead().appended(ref, at < 0 ? ~at : at, 0, baseOffset, appendTimeMs, logStartOffset, recordErrorsAt);
    }
  }

  /** Lets the senders reuse the memory of every append that ends at or below `offset`. */
  releaseTo(offset: number): void {
    for (let waiting = 0; waiting < this.#count && this.#read(waiting, NEXT_OFFSET) <= offset; waiting++) {
      const index = this.#indexOf(waiting);
      const at = this.#read(waiting, AT) | 0;
      const ref = at < 0 ? undefined : this.#sinks[index]!.released?.(this.#read(waiting, REF) | 0, at);
      if (ref === undefined) continue;
      this.#numbers[index * NUMBERS + REF] = ref;
      this.#numbers[index * NUMBERS + AT] = ~at;
    }
  }

  /**
   * Gives up the oldest appends, as far as they end at or below `offset` and their memory was released. Their records
   * can still be committed.
   */
  giveUpTo(offset: number, errorCode: number): void {
    while (this.#count > 0 && this.#read(0, NEXT_OFFSET) <= offset && this.#read(0, AT) < 0) {
      const ref = this.#read(0, REF) | 0;
      const at = ~this.#read(0, AT);
      this.#takeHead().appended(ref, at, errorCode, -1, -1, -1, MEMORY_RELEASED);
    }
  }

  /** Rejects every append that begins at or above `offset`. These are the last ones in the queue. */
  failFrom(offset: number, errorCode: number): void {
    let keep = 0;
    while (keep < this.#count && this.#read(keep, BASE_OFFSET) < offset) keep++;
    // A sink may append again when it is called. So remove the entries from the queue before calling the first sink.
    const failed: { sink: AppendSink; ref: number; at: number }[] = [];
    for (let waiting = keep; waiting < this.#count; waiting++) {
      const sink = this.#sinks[this.#indexOf(waiting)]!;
      failed.push({ sink, ref: this.#read(waiting, REF) | 0, at: this.#read(waiting, AT) | 0 });
    }
    this.#count = keep;
    for (const { sink, ref, at } of failed) {
      sink.appended(ref, at < 0 ? ~at : at, errorCode, -1, -1, -1, at < 0 ? MEMORY_RELEASED : -1);
    }
  }

  /** Returns the place in the ring of the append that has `waiting` others in front of it. */
  #indexOf(waiting: number): number {
    return (this.#head + waiting) & (this.#sinks.length - 1);
  }

  #read(waiting: number, number: number): number {
    return this.#numbers[this.#indexOf(waiting) * NUMBERS + number]!;
  }

  #moveBack(waiting: number): void {
    const from = this.#indexOf(waiting);
    const to = this.#indexOf(waiting + 1);
    this.#sinks[to] = this.#sinks[from]!;
    this.#numbers.copyWithin(to * NUMBERS, from * NUMBERS, (from + 1) * NUMBERS);
  }

  #takeHead(): AppendSink {
    const sink = this.#sinks[this.#head]!;
    // An empty queue begins at the front again, which is more likely to be in the cache.
    this.#head = --this.#count === 0 ? 0 : this.#indexOf(1);
    return sink;
  }

  /** The ring is full. Two copies of it in a row have its appends in order, from `#head` on. */
  #grow(): void {
    const old = this.#sinks;
    const numbers = new Float64Array(Math.max(sizeMin, 2 * old.length) * NUMBERS);
    numbers.set(this.#numbers);
    numbers.set(this.#numbers, this.#numbers.length);
    this.#numbers = numbers;
    this.#sinks = old.length === 0 ? new Array<AppendSink>(sizeMin) : old.concat(old);
  }
}

/** Tells the sink that an append is rejected. Returns -1, as `LeaderPartition.append` does then. */
export function rejected(
  sink: AppendSink,
  ref: number,
  at: number,
  error: number,
  logStart: number,
  errorsAt: number,
): -1 {
  sink.appended(ref, at, error, -1, -1, logStart, errorsAt);
  return -1;
}
