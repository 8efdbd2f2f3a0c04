import { assert } from '../base/assert.ts';
import { ByteReader, ByteWriter, OWN_ARRAY_ELEMENTS_MAX, type DecodeText } from '../base/bytes.ts';
import { youngMap } from '../base/short_lived.ts';
import type { Kernels } from '../port/kernels.ts';
import { codecOf } from '../protocol/codec.ts';
import type { Decoded, Encodable, Fields, Message } from '../protocol/schema_language.ts';
import type { Channel } from '../shared-memory/channel.ts';
import { readCall, writeHeader, type CallHeader, type ReceivedCall } from './call_header.ts';
import type { EncodedCall } from './call_kind.ts';
import { MessageReceiver, MessageSender } from './message_pieces.ts';
import { MESSAGE_PIECE } from './thread_messages.ts';

export interface ThreadCallsOptions {
  /** Number of this thread. */
  readonly self: number;
  /** By thread number; null for this thread. */
  readonly channels: readonly (Channel | null)[];
  readonly kernels: Kernels;
  readonly execute: (call: ReceivedCall) => void;
  /** Schedules a turn, which publishes what was written to a ring outside of a turn. */
  readonly wake: () => void;
}

type Answered = (answer: ByteReader | null) => void;

/**
 * Calls between threads. Sends the calls of this thread, executes the calls of other threads, and handles all answers.
 *
 *     ask ─► message ─► ring ─► message ─► execute ─┬─ answer, in the same turn or much later ─► message ─► ring ─► answered
 *
 * A thread can also call itself. The arguments and the answer are encoded and decoded then too, so that a node with one
 * shard runs the same handlers and executors as one with many.
 */
export class ThreadCalls {
  readonly #options: ThreadCallsOptions;
  readonly #senders: readonly (MessageSender | null)[];
  readonly #receivers: readonly MessageReceiver[];
  /** Callbacks of the calls that were not answered yet, by the number of the call. */
  #unanswered = new Map<number, Answered>();
  #nextNumber = 0;
  /** Number of calls to this thread itself that were not answered yet. */
  #unansweredHere = 0;
  readonly #callWriter: ByteWriter;
  readonly #answerWriter: ByteWriter;
  readonly #callReader: ByteReader;
  readonly #answerReader: ByteReader;

  constructor(options: ThreadCallsOptions) {
    const { channels, kernels } = options;
    const decodeText: DecodeText = (bytes, start, end) => kernels.decodeText(bytes, start, end);
    const writer = (): ByteWriter => new ByteWriter((text) => kernels.encodeText(text), 1024);
    this.#options = options;
    this.#senders = channels.map((channel) => (channel === null ? null : new MessageSender(channel, MESSAGE_PIECE)));
    this.#receivers = channels.map(() => new MessageReceiver());
    this.#callWriter = writer();
    this.#answerWriter = writer();
    // Calls can contain the requests of clients as they were received, but every answer comes from a thread.
    this.#callReader = new ByteReader(decodeText);
    this.#answerReader = new ByteReader(decodeText, OWN_ARRAY_ELEMENTS_MAX);
  }

  /** Number of this thread's calls that wait for an answer. */
  get waiting(): number {
    return this.#unanswered.size + this.#unansweredHere;
  }

  /**
   * Sends a call to `thread`. `write` writes the arguments. `answered` is called once, perhaps before this method
   * returns. It gets a reader at the body of the answer, which is valid until the next `ask`. It gets null if the call
   * has failed, or was not sent because too many bytes already wait to be sent to that thread.
   */
  ask(thread: number, header: CallHeader, write: (writer: ByteWriter) => void, answered: Answered): void {
    const sender = this.#senders[thread];
    assert(sender !== undefined, 'a call goes to a thread of this node');
    if (sender === null) return this.#askHere(header, write, answered);
    if (sender.waitingBytes > WAITING_BYTES_MAX) return answered(null);
    const number = this.#nextNumber;
    this.#nextNumber = (number + 1) | 0;
    const writer = this.#callWriter.clear();
    writer.int8(CALL);
    writer.int32(number);
    writeHeader(writer, header);
    write(writer);
    this.#unanswered = youngMap(this.#unanswered).set(number, answered);
    send(writer, sender);
  }

  #askHere(header: CallHeader, write: (writer: ByteWriter) => void, answered: Answered): void {
    let isAnswered = false;
    const answer = (writeAnswer?: (writer: ByteWriter) => void): void => {
      assert(!isAnswered, 'a call is answered once');
      isAnswered = true;
      this.#unansweredHere--;
      if (writeAnswer === undefined) answered(null);
      else answered(writtenFor(this.#answerReader, this.#answerWriter, writeAnswer));
    };
    this.#unansweredHere++;
    const { kind, apiVersion, slot, rowEpoch, subject, forwarding, client } = header;
    const body = writtenFor(this.#callReader, this.#callWriter, write);
    const fail = (): void => answer();
    this.#options.execute({ kind, apiVersion, slot, rowEpoch, subject, forwarding, client, body, answer, fail });
  }

  /** Handles a piece of a message from another thread. It is at `[start, start + length)` of the ring. */
  takePiece(peer: number, ring: DataView, start: number, length: number): void {
    const message = this.#receivers[peer]!.take(ring, start, length);
    if (message === null) return;
    if (message[0] === CALL) this.#execute(peer, this.#callReader.resetTo(message));
    else this.#takeAnswer(this.#answerReader.resetTo(message));
  }

  /**
   * Sends messages that wait for space in the rings. Called once per turn. Returns true if the next turn can send more.
   */
  sendWaiting(): boolean {
    let hasMore = false;
    for (const sender of this.#senders) {
      if (sender !== null && sender.waitingBytes > 0 && sender.sendWaiting()) hasMore = true;
    }
    return hasMore;
  }

  #takeAnswer(reader: ByteReader): void {
    const kind = reader.int8();
    const number = reader.int32();
    const answered = this.#unanswered.get(number);
    assert(answered !== undefined, 'a call is answered once');
    this.#unanswered.delete(number);
    answered(kind === ANSWER ? reader : null);
  }

  #execute(peer: number, body: ByteReader): void {
    body.int8();
    const number = body.int32();
    const call = readCall(
      body,
      (write) => this.#answer(peer, number, write),
      () => this.#answer(peer, number, null),
    );
    this.#options.execute(call);
  }

  #answer(peer: number, number: number, write: ((writer: ByteWriter) => void) | null): void {
    const sender = this.#senders[peer]!;
    // If the calling thread does not empty its ring, answers must not fill the memory. The call fails instead.
    const isKept = write !== null && sender.waitingBytes <= WAITING_BYTES_MAX;
    const writer = this.#answerWriter.clear();
    writer.int8(isKept ? ANSWER : FAILURE);
    writer.int32(number);
    if (isKept) write(writer);
    send(writer, sender);
    this.#options.wake();
  }
}

/** Makes a call with the messages that the table gives it. `answered` gets null if the call has failed. */
export function askWith<Q extends Fields, R extends Fields>(
  calls: Pick<ThreadCalls, 'ask'>,
  thread: number,
  header: CallHeader<EncodedCall<Q, R>>,
  body: Encodable<Message<Q>>,
  answered: (response: Decoded<Message<R>> | null) => void,
): void {
  const { kind, apiVersion } = header;
  calls.ask(
    thread,
    header,
    (writer) => codecOf(kind.request).encode(writer, apiVersion, body),
    (reader) => answered(reader === null ? null : codecOf(kind.response).decode(reader, apiVersion)),
  );
}

function send(writer: ByteWriter, sender: MessageSender): void {
  sender.send(writer.written(), isLarge(writer));
  if (isLarge(writer)) writer.shrink(1024);
}

/** Lets `write` write, and moves `reader` to the result without a new view. */
function writtenFor(reader: ByteReader, writer: ByteWriter, write: (writer: ByteWriter) => void): ByteReader {
  write(writer.clear());
  reader.reset(writer.view, writer.bytes, 0, writer.position);
  if (isLarge(writer)) writer.shrink(1024);
  return reader;
}

/**
 * Whether a writer's buffer is too large to keep for the next message. The ring's sender then takes it without a copy.
 */
function isLarge(writer: ByteWriter): boolean {
  return writer.bytes.length > SCRATCH_BYTES_MAX;
}

/** An executor fails a call whose answer would be longer, because the caller decodes all of it at once. */
export const CALL_ANSWER_BYTES_MAX = 64 * 1024 * 1024;

/** Number of the control thread. */
export const CONTROL = 0;

/** First byte of a message: its kind. */
const CALL = 0;
const ANSWER = 1;
const FAILURE = 2;

/** Maximum bytes of messages that wait for space in the ring to one thread. Above it, further calls fail. */
const WAITING_BYTES_MAX = 128 * 1024 * 1024;
const SCRATCH_BYTES_MAX = 256 * 1024;
