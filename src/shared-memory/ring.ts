import { assert } from '../base/assert.ts';

/**
 * A ring carries messages from one thread to another. It has one producer and one consumer, and needs no lock.
 *
 * | byte | word | writer |
 * | --- | --- | --- |
 * | 0 | tail: bytes published | producer |
 * | 128 | head: bytes consumed | consumer |
 * | 132 | refunded: the part of the consumed bytes that counts as returned credit, see `refund` | consumer |
 * | 256 | starved: 1 while the producer wants its doorbell rung when there is space | producer sets, consumer clears |
 * | 384 | data, `ringBytes` | producer |
 *
 * Positions are free-running uint32 values; `position & (ringBytes − 1)` is the place in the data. Layout of a message:
 *
 * | byte | field |
 * | --- | --- |
 * | 0 | payload length |
 * | 4 | kind, ≥ 0; −1 marks padding up to the end of the data |
 * | 8 | correlation |
 * | 12 | extra: the channel stores here how much space it reserved for the answer |
 * | 16 | payload, contiguous; the message is rounded up to 16 bytes |
 *
 * Header and payload are written with plain stores. A single atomic store of `tail` publishes them, and the consumer
 * reads them after a single atomic load of `tail`. The consumer stores `head` when it is done with the bytes. Only then
 * may the producer overwrite them.
 */
const tailWord = 0;
const headWord = 32;
const refundedWord = 33;
const starvedWord = 64;
const ringHeaderBytes = 384;
export const recordHeaderBytes = 16;
const recordAlignment = 16;
const paddingKind = -1;

assert(
  tailWord * 4 + 128 <= headWord * 4 && headWord * 4 + 128 <= starvedWord * 4,
  'words with different writers are 128 bytes apart',
);
assert(starvedWord * 4 + 128 <= ringHeaderBytes, 'the data begins behind the words');
assert(recordHeaderBytes % recordAlignment === 0, 'there is space for a padding header wherever a message ends');

/** Distance between the beginnings of two adjacent rings in one buffer. */
export function ringStride(ringBytes: number): number {
  return ringHeaderBytes + ringBytes;
}

/** Default for the longest payload: with its header it takes an eighth of the ring. */
export function ringPayloadMaxOf(ringBytes: number): number {
  return ringBytes / 8 - recordHeaderBytes;
}

/** Bytes that a message with this payload takes in the ring. */
export function recordBytes(payloadLength: number): number {
  return (recordHeaderBytes + payloadLength + recordAlignment - 1) & -recordAlignment;
}

/** Returns how many bytes are published and not consumed yet. Any thread may ask. A busy ring can seem fuller than it is. */
export function unreadBytes({ memory, start, ringBytes }: RingPlace): number {
  const words = new Int32Array(memory, start, ringHeaderBytes / 4);
  const head = Atomics.load(words, headWord);
  return Math.min((Atomics.load(words, tailWord) - head) >>> 0, ringBytes);
}

/** Returns how many bytes were ever published, modulo 2^32. Any thread may ask. */
export function publishedBytes({ memory, start }: RingPlace): number {
  return Atomics.load(new Int32Array(memory, start, ringHeaderBytes / 4), tailWord) >>> 0;
}

/** Location of one ring. */
export interface RingPlace {
  readonly memory: SharedArrayBuffer;
  /** Byte offset of the ring's first word. */
  readonly start: number;
  /** Length of the ring's data, a power of two. */
  readonly ringBytes: number;
}

function ringWords(place: RingPlace): Int32Array<SharedArrayBuffer> {
  assert(place.ringBytes >= 64 && place.ringBytes <= 2 ** 30, 'a ring has 64 bytes to 1 GiB');
  assert((place.ringBytes & (place.ringBytes - 1)) === 0, 'the length of a ring is a power of two');
  return new Int32Array(place.memory, place.start, ringHeaderBytes / 4);
}

/** The producer's side of a ring. It belongs to one thread. */
export class RingWriter {
  /** The data of the ring. Write each payload here, at the position that `begin` returned. */
  readonly view: DataView<SharedArrayBuffer>;
  readonly #words: Int32Array<SharedArrayBuffer>;
  readonly #ringBytes: number;
  /** End of the last message begun. Payloads in [published, begun) may still be written. */
  #begun: number;
  #published: number;
  /** The consumer's head as last read. It may be behind the true head, never ahead of it. */
  #head: number;

  constructor(place: RingPlace) {
    this.#words = ringWords(place);
    this.#ringBytes = place.ringBytes;
    this.view = new DataView(place.memory, place.start + ringHeaderBytes, place.ringBytes);
    this.#begun = Atomics.load(this.#words, tailWord);
    this.#published = this.#begun;
    this.#head = Atomics.load(this.#words, headWord);
  }

  /**
   * Begins a message and writes its header. Write the payload into `view` at the returned position before the next
   * `publish`. Returns −1 if the ring has no space now. A message cannot be taken back once it has begun.
   */
  begin(kind: number, correlation: number, payloadLength: number, extra = 0): number {
    const record = recordBytes(payloadLength);
    assert(kind >= 0 && payloadLength >= 0 && record <= this.#ringBytes, 'a message fits into an empty ring');
    let at = this.#begun & (this.#ringBytes - 1);
    const toEnd = this.#ringBytes - at;
    const padding = record > toEnd ? toEnd : 0;
    if (!this.#fits(padding + record)) return -1;
    if (padding > 0) {
      this.view.setInt32(at, padding - recordHeaderBytes, true);
      this.view.setInt32(at + 4, paddingKind, true);
      at = 0;
    }
    this.view.setInt32(at, payloadLength, true);
    this.view.setInt32(at + 4, kind, true);
    this.view.setInt32(at + 8, correlation, true);
    this.view.setInt32(at + 12, extra, true);
    this.#begun = (this.#begun + padding + record) | 0;
    return at + recordHeaderBytes;
  }

  /** Makes all messages begun so far visible to the consumer, with one store. Returns false if there were none. */
  publish(): boolean {
    if (this.#begun === this.#published) return false;
    Atomics.store(this.#words, tailWord, this.#begun);
    this.#published = this.#begun;
    return true;
  }

  /** Returns the sum of all bytes that the consumer has returned by `refund`, as a free-running uint32. */
  loadRefunded(): number {
    return Atomics.load(this.#words, refundedWord);
  }

  /**
   * Asks the consumer to ring this thread's doorbell when it has made space. Check for space once more after this call,
   * because the consumer may have made space just before and not seen the request.
   */
  declareStarved(): void {
    Atomics.store(this.#words, starvedWord, 1);
  }

  #fits(bytes: number): boolean {
    if (((this.#begun - this.#head) >>> 0) + bytes <= this.#ringBytes) return true;
    this.#head = Atomics.load(this.#words, headWord);
    return ((this.#begun - this.#head) >>> 0) + bytes <= this.#ringBytes;
  }
}

export interface RingHandler {
  /** Receives one message. Its payload is at [start, start + length) of the reader's view until the call returns. */
  message(kind: number, correlation: number, extra: number, start: number, length: number): void;
}

/** The consumer's side of a ring. It belongs to one thread. */
export class RingReader {
  readonly view: DataView<SharedArrayBuffer>;
  readonly #words: Int32Array<SharedArrayBuffer>;
  readonly #ringBytes: number;
  #head: number;
  #refunded: number;
  #draining = false;
  /** The tail at which the next `drain` stops, if `mark` has set one. */
  #markedTail: number | null = null;

  constructor(place: RingPlace) {
    this.#words = ringWords(place);
    this.#ringBytes = place.ringBytes;
    this.view = new DataView(place.memory, place.start + ringHeaderBytes, place.ringBytes);
    this.#head = Atomics.load(this.#words, headWord);
    this.#refunded = Atomics.load(this.#words, refundedWord);
  }

  /** True when all published messages have been drained. */
  isEmpty(): boolean {
    return Atomics.load(this.#words, tailWord) === this.#head;
  }

  /** Limits the next `drain` to the messages that are published now. */
  mark(): void {
    this.#markedTail = Atomics.load(this.#words, tailWord);
  }

  /**
   * Hands up to `budget` messages to the handler, oldest first, then frees their bytes for the producer. Returns the
   * number of messages. The handler must not call it.
   */
  drain(budget: number, handler: RingHandler): number {
    assert(!this.#draining, 'a ring is not drained from inside its handler');
    const tail = this.#markedTail ?? Atomics.load(this.#words, tailWord);
    this.#markedTail = null;
    if (tail === this.#head) return 0;
    this.#draining = true;
    let count = 0;
    while (count < budget && this.#head !== tail) {
      const at = this.#head & (this.#ringBytes - 1);
      const length = this.view.getInt32(at, true);
      const kind = this.view.getInt32(at + 4, true);
      const record = recordBytes(length);
      assert(length >= 0 && record <= (tail - this.#head) >>> 0, 'a published message ends before the tail');
      assert(at + record <= this.#ringBytes, 'a message is contiguous');
      if (kind !== paddingKind) {
        const correlation = this.view.getInt32(at + 8, true);
        const extra = this.view.getInt32(at + 12, true);
        handler.message(kind, correlation, extra, at + recordHeaderBytes, length);
        count++;
      }
      this.#head = (this.#head + record) | 0;
    }
    this.#draining = false;
    Atomics.store(this.#words, headWord, this.#head);
    return count;
  }

  /** Returns credit for `bytes` to the producer, which sees it after `publishRefunds`. */
  refund(bytes: number): void {
    this.#refunded = (this.#refunded + bytes) | 0;
  }

  /**
   * Call this after `drain`. The head is stored before the refunds, so that a producer that sees a refund also finds
   * the space.
   */
  publishRefunds(): void {
    Atomics.store(this.#words, refundedWord, this.#refunded);
  }

  /**
   * True if the producer asked to be rung, once for each time it asked. Call this after `drain` and `publishRefunds`.
   */
  takeStarved(): boolean {
    return Atomics.load(this.#words, starvedWord) !== 0 && Atomics.exchange(this.#words, starvedWord, 0) !== 0;
  }
}
