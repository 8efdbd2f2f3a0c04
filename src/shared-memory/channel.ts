import { assert } from '../base/assert.ts';
import type { Doorbell } from './doorbell.ts';
import { recordBytes, recordHeaderBytes, RingReader, RingWriter } from './ring.ts';
import type { RingHandler, RingPlace } from './ring.ts';

/**
 * A channel is one thread's side of the two rings that connect it with a peer.
 *
 * A thread must always be able to drain its rings, even while it cannot send. So each ring is divided into three parts:
 * a share for requests, a share for answers, and space for one message as padding at its end (the messages in flight
 * cross the end at most once). A request is sent only if the request share of the outgoing ring has space for it, and
 * the answer share of the incoming ring has space for its longest answer:
 *
 * - Requests in the outgoing ring are added when they begin. They are subtracted when the peer publishes refunds, which
 *   it does after moving its head.
 * - Answers in the incoming ring are added when the request begins, and subtracted after this thread's head has passed
 *   them.
 *
 * So there is always space for an answer, whatever both sides send.
 */
export interface ChannelHandler {
  /**
   * Receives a request of the peer. Answer it once, now or later, with `answer(correlation, …)`. Correlation −1 means
   * that no answer is expected. The payload is at [start, start + length) of `view` until the call returns.
   */
  request(
    peer: number,
    kind: number,
    correlation: number,
    view: DataView<SharedArrayBuffer>,
    start: number,
    length: number,
  ): void;
  /** Receives the answer to this thread's own request of that kind and tag. */
  answer(
    peer: number,
    tag: number,
    kind: number,
    view: DataView<SharedArrayBuffer>,
    start: number,
    length: number,
  ): void;
  /** Called some time after a request was refused for lack of credit: a request of that size would be accepted now. */
  creditReturned(peer: number): void;
}

export interface ChannelPlaces {
  readonly outgoing: RingPlace;
  readonly incoming: RingPlace;
  /** Longest payload of a message. With its header it takes at most a third of the ring. */
  readonly payloadMax: number;
}

const noAnswer = -1;
const answerKind = 0x4000_0000;

export class Channel {
  readonly peer: number;
  /** Longest payload of a message. Longer data stays in memory that both threads see, and the message refers to it. */
  readonly payloadMax: number;
  /** Write payloads here, at the position that `request`, `send` or `answer` returned, before the next `flush`. */
  readonly view: DataView<SharedArrayBuffer>;
  readonly #handlesRing: RingHandler;
  readonly #writer: RingWriter;
  readonly #reader: RingReader;
  readonly #doorbell: Doorbell;
  /** Bytes of each ring reserved for requests. The same number is reserved for answers. */
  readonly #share: number;

  /**
   * Sums of bytes that wrap around: of all requests begun, and of all requests that the peer has taken out of the ring,
   * as far as this side knows.
   */
  #requestsBegun: number;
  #requestsRefunded: number;
  /** Bytes of the incoming ring reserved for answers to requests in flight. */
  #answersReserved = 0;
  /** The part of `#answersReserved` for answers received in this `drain`. It is free once the head is published. */
  #answersDrained = 0;

  /** By correlation: the tag of a request in flight. For a free correlation, the next free one. */
  readonly #tagOrNext: Float64Array;
  readonly #kindOf: Int32Array;
  /** By correlation: bytes reserved for the answer, 0 while the correlation is free. */
  readonly #spaceOf: Int32Array;
  #freeCorrelation = 0;
  /** By the peer's correlation: bytes that the peer reserved for an answer which this thread still owes, 0 for none. */
  readonly #owedSpace: Int32Array;

  #rejectedRecord = 0;
  #refusedAnswer = 0;
  #handler: ChannelHandler | null = null;

  constructor(peer: number, places: ChannelPlaces, doorbell: Doorbell) {
    const { outgoing, incoming, payloadMax } = places;
    const recordMax = recordBytes(payloadMax);
    this.peer = peer;
    this.payloadMax = payloadMax;
    this.#writer = new RingWriter(outgoing);
    this.#reader = new RingReader(incoming);
    this.#doorbell = doorbell;
    this.view = this.#writer.view;
    this.#share = Math.floor((outgoing.ringBytes - recordMax) / 2 / recordHeaderBytes) * recordHeaderBytes;
    assert(outgoing.ringBytes === incoming.ringBytes, 'both rings of a channel have one length');
    assert(this.#share >= recordMax, 'each share of a ring has space for the longest message');
    this.#requestsBegun = this.#writer.loadRefunded();
    this.#requestsRefunded = this.#requestsBegun;
    const correlations = this.#share / recordHeaderBytes;
    this.#tagOrNext = new Float64Array(correlations);
    for (let correlation = 0; correlation < correlations; correlation++) this.#tagOrNext[correlation] = correlation + 1;
    this.#kindOf = new Int32Array(correlations);
    this.#spaceOf = new Int32Array(correlations);
    this.#owedSpace = new Int32Array(correlations);
    this.#handlesRing = {
      message: (kind, correlation, extra, start, length) => this.#message(kind, correlation, extra, start, length),
    };
  }

  /**
   * Begins a request. Write its payload into `view` at the returned position before `flush`. The answer comes with the
   * same `tag`. Returns −1 if there is no credit: keep the request, stop reading from its source, and try again after
   * `creditReturned`.
   */
  request(kind: number, tag: number, payloadLength: number, answerLengthMax: number): number {
    assert(
      answerLengthMax >= 0 && answerLengthMax <= this.payloadMax,
      'an answer longer than payloadMax is sent as a reference',
    );
    const answerSpace = recordBytes(answerLengthMax);
    if (!this.#grants(recordBytes(payloadLength), answerSpace)) return -1;
    const correlation = this.#freeCorrelation;
    assert(correlation < this.#spaceOf.length, 'there is a correlation for each answer that fits');
    this.#freeCorrelation = this.#tagOrNext[correlation] as number;
    this.#tagOrNext[correlation] = tag;
    this.#kindOf[correlation] = kind;
    this.#spaceOf[correlation] = answerSpace;
    this.#answersReserved += answerSpace;
    return this.#beginRequest(kind, correlation, payloadLength, answerSpace);
  }

  /** Begins a message that expects no answer. Otherwise like `request`. */
  send(kind: number, payloadLength: number): number {
    if (!this.#grants(recordBytes(payloadLength), 0)) return -1;
    return this.#beginRequest(kind, noAnswer, payloadLength, 0);
  }

  /**
   * Begins the answer to a request of the peer. It always succeeds, because the peer reserved the space with its
   * request.
   */
  answer(correlation: number, payloadLength: number): number {
    const space = this.#owedSpace[correlation];
    assert(space !== undefined && space > 0, 'a request is answered once');
    assert(recordBytes(payloadLength) <= space, 'an answer fits into the space that its request reserved');
    this.#owedSpace[correlation] = 0;
    const position = this.#writer.begin(answerKind, correlation, payloadLength);
    assert(position >= 0, 'an answer always finds space');
    return position;
  }

  /** Publishes all messages begun so far with one store, and wakes the peer if it sleeps. */
  flush(): void {
    if (this.#writer.publish()) this.#doorbell.ring(this.peer);
  }

  /** Limits the next `drain` to the messages that the peer has published by now. */
  mark(): void {
    this.#reader.mark();
  }

  /**
   * Hands up to `budget` messages to the handler and returns their number. The handler may send and answer on any
   * channel, but must not drain one.
   */
  drain(budget: number, handler: ChannelHandler): number {
    this.#handler = handler;
    const drained = this.#reader.drain(budget, this.#handlesRing);
    if (drained > 0) {
      this.#reader.publishRefunds();
      this.#answersReserved -= this.#answersDrained;
      this.#answersDrained = 0;
      if (this.#reader.takeStarved()) this.#doorbell.ring(this.peer);
    }
    if (this.#hasReturnedCredit()) {
      this.#rejectedRecord = 0;
      handler.creditReturned(this.peer);
    }
    return drained;
  }

  /** True when `drain` has something to do. Checked before the thread sleeps. */
  hasWork(): boolean {
    return !this.#reader.isEmpty() || this.#hasReturnedCredit();
  }

  /** True when no own request is waiting for an answer. */
  get isIdle(): boolean {
    return this.#answersReserved === 0;
  }

  #beginRequest(kind: number, correlation: number, payloadLength: number, answerSpace: number): number {
    assert(kind >= 0 && kind < answerKind, 'the kind of a request is below that of answers');
    const position = this.#writer.begin(kind, correlation, payloadLength, answerSpace);
    assert(position >= 0, 'a request with credit finds space');
    this.#requestsBegun = (this.#requestsBegun + recordBytes(payloadLength)) | 0;
    return position;
  }

  #grants(record: number, answerSpace: number): boolean {
    assert(record <= recordBytes(this.payloadMax), 'a payload longer than payloadMax is sent as a reference');
    if (this.#hasCredit(record, answerSpace)) return true;
    this.#rejectedRecord = record;
    this.#refusedAnswer = answerSpace;
    return false;
  }

  #hasCredit(record: number, answerSpace: number): boolean {
    // An incoming answer wakes this thread by itself. The peer frees request space silently unless it was asked to
    // ring.
    if (this.#answersReserved + answerSpace > this.#share) return false;
    if (this.#hasRequestSpace(record)) return true;
    this.#requestsRefunded = this.#writer.loadRefunded();
    if (this.#hasRequestSpace(record)) return true;
    this.#writer.declareStarved();
    this.#requestsRefunded = this.#writer.loadRefunded();
    return this.#hasRequestSpace(record);
  }

  #hasRequestSpace(record: number): boolean {
    return ((this.#requestsBegun - this.#requestsRefunded) | 0) + record <= this.#share;
  }

  #hasReturnedCredit(): boolean {
    return this.#rejectedRecord > 0 && this.#hasCredit(this.#rejectedRecord, this.#refusedAnswer);
  }

  #message(kind: number, correlation: number, extra: number, start: number, length: number): void {
    const handler = this.#handler as ChannelHandler;
    const { view } = this.#reader;
    if (kind !== answerKind) {
      this.#reader.refund(recordBytes(length));
      if (correlation !== noAnswer) {
        assert(this.#owedSpace[correlation] === 0, 'a correlation is reused only after its answer');
        this.#owedSpace[correlation] = extra;
      }
      handler.request(this.peer, kind, correlation, view, start, length);
      return;
    }
    const space = this.#spaceOf[correlation] as number;
    const tag = this.#tagOrNext[correlation] as number;
    const requestKind = this.#kindOf[correlation] as number;
    assert(space > 0, 'an answer belongs to a request in flight');
    this.#answersDrained += space;
    this.#spaceOf[correlation] = 0;
    this.#tagOrNext[correlation] = this.#freeCorrelation;
    this.#freeCorrelation = correlation;
    handler.answer(this.peer, tag, requestKind, view, start, length);
  }
}
