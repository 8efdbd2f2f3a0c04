import { assert } from '../base/assert.ts';
import {
  APPEND,
  APPEND_ANSWER,
  APPEND_REQUEST,
  LATE_OUTCOME,
  LATE_OUTCOME_MESSAGE,
  OUTCOME_FOLLOWS,
  PAID_APPEND_REQUEST,
} from '../calls/thread_messages.ts';
import type { AppendOrigin } from '../partition/append_origin.ts';
import { MEMORY_RELEASED, type AppendSink } from '../partition/append_queue.ts';
import type { Channel } from '../shared-memory/channel.ts';
import type { Payer } from '../shared-memory/quota_buckets.ts';
import type { AppendMemory, LeaderAppends } from './replicas/leader_appends.ts';
import { putNumber, takeNumber } from './ring_numbers.ts';

/**
 * Sends appends to the shard that owns the partition. Only the place of the records is sent; they stay in the arena of
 * the shard that received them. Without credit, appends wait here in order, and until they are sent the shard begins no
 * further Produce request. Takes their outcomes too.
 */
export class AppendRouter {
  readonly #channels: readonly (Channel | null)[];
  readonly #backlogs: AppendBacklog[];
  /** By owner: the tags of appends whose outcome follows later, by their numbers. */
  readonly #late: readonly Map<number, number>[];
  readonly #payerOf: (requestIndex: number) => Payer | null;
  #waiting = 0;
  /** Number of appends sent to other shards since the start. */
  crossed = 0;

  constructor(channels: readonly (Channel | null)[], payerOf: (requestIndex: number) => Payer | null) {
    this.#payerOf = payerOf;
    this.#channels = channels;
    this.#backlogs = channels.map(() => new AppendBacklog());
    this.#late = channels.map(() => new Map());
  }

  get isBackedUp(): boolean {
    return this.#waiting > 0;
  }

  send(
    owner: number,
    requestIndex: number,
    at: number,
    slot: number,
    rowEpoch: number,
    place: number,
    length: number,
    acks: number,
    origin: AppendOrigin,
  ): void {
    this.crossed++;
    const backlog = this.#backlogs[owner]!;
    if (backlog.size === 0 && this.#trySend(owner, requestIndex, at, slot, rowEpoch, place, length, acks, origin)) {
      return;
    }
    backlog.push(requestIndex, at, slot, rowEpoch, place, length, acks, origin);
    this.#waiting++;
  }

  /** Sends waiting appends to this thread, which has returned credit. */
  retry(owner: number): void {
    const backlog = this.#backlogs[owner]!;
    while (backlog.size > 0) {
      const words = backlog.words;
      const from = backlog.head;
      const sent = this.#trySend(
        owner,
        words[from]!,
        words[from + 1]!,
        words[from + 2]!,
        words[from + 3]!,
        words[from + 4]!,
        words[from + 5]!,
        words[from + 6]!,
        words[from + 7]!,
      );
      if (!sent) return;
      backlog.shift();
      this.#waiting--;
    }
  }

  /** Passes on the answer to an append, which is in a ring at `start`. */
  takeAnswer(owner: number, tag: number, view: DataView, start: number, asker: Required<AppendSink>): void {
    if (view.getInt32(start + APPEND_ANSWER.errorCode, true) === OUTCOME_FOLLOWS) {
      this.#late[owner]!.set(view.getInt32(start + APPEND_ANSWER.baseOffsetLow, true), tag);
      asker.released(requestOfTag(tag), atOfTag(tag));
    } else takeOutcome(tag, view, start, asker);
  }

  /** Passes on the outcome of an append that had to wait long. The message is in a ring at `start`. */
  takeLateOutcome(owner: number, view: DataView, start: number, asker: AppendSink): void {
    const number = view.getInt32(start + LATE_OUTCOME_MESSAGE.number, true);
    const tag = this.#late[owner]!.get(number);
    assert(tag !== undefined, 'a late outcome was announced');
    this.#late[owner]!.delete(number);
    takeOutcome(tag, view, start, asker);
  }

  #trySend(
    owner: number,
    requestIndex: number,
    at: number,
    slot: number,
    rowEpoch: number,
    place: number,
    length: number,
    acks: number,
    origin: AppendOrigin,
  ): boolean {
    const channel = this.#channels[owner];
    assert(channel !== null && channel !== undefined, 'a partition of another shard has a channel to it');
    const payer = this.#payerOf(requestIndex);
    const bytes = payer === null ? APPEND_REQUEST.bytes : PAID_APPEND_REQUEST.bytes;
    const position = channel.request(APPEND, appendTag(requestIndex, at), bytes, APPEND_ANSWER.bytes);
    if (position < 0) return false;
    const { view } = channel;
    view.setInt32(position + APPEND_REQUEST.slot, slot, true);
    view.setInt32(position + APPEND_REQUEST.rowEpoch, rowEpoch, true);
    view.setInt32(position + APPEND_REQUEST.place, place, true);
    view.setInt32(position + APPEND_REQUEST.length, length, true);
    view.setInt32(position + APPEND_REQUEST.acks, acks, true);
    view.setInt32(position + APPEND_REQUEST.origin, origin, true);
    if (payer !== null) putPayer(view, position, payer);
    return true;
  }
}

/** A tag identifies an append: the request's index and the partition's place in its response. It stays below 2^53. */
const appendTag = (requestIndex: number, at: number): number => requestIndex * AT_LIMIT + at;
const requestOfTag = (tag: number): number => Math.floor(tag / AT_LIMIT);
const atOfTag = (tag: number): number => tag % AT_LIMIT;
const AT_LIMIT = 2 ** 32;

function putPayer(view: DataView, start: number, payer: Payer): void {
  view.setInt32(start + PAID_APPEND_REQUEST.set, payer.set, true);
  view.setInt32(start + PAID_APPEND_REQUEST.tag, payer.tag, true);
  view.setFloat64(start + PAID_APPEND_REQUEST.amountPerMs, payer.amountPerMs, true);
  view.setFloat64(start + PAID_APPEND_REQUEST.usedMsMax, payer.usedMsMax, true);
}

function takePayer(view: DataView, start: number): Payer {
  return {
    set: view.getInt32(start + PAID_APPEND_REQUEST.set, true),
    tag: view.getInt32(start + PAID_APPEND_REQUEST.tag, true),
    amountPerMs: view.getFloat64(start + PAID_APPEND_REQUEST.amountPerMs, true),
    usedMsMax: view.getFloat64(start + PAID_APPEND_REQUEST.usedMsMax, true),
  };
}

function takeOutcome(tag: number, view: DataView, start: number, asker: AppendSink): void {
  asker.appended(
    requestOfTag(tag),
    atOfTag(tag),
    view.getInt32(start + APPEND_ANSWER.errorCode, true),
    takeNumber(view, start + APPEND_ANSWER.baseOffsetHigh),
    takeNumber(view, start + APPEND_ANSWER.logAppendTimeHigh),
    takeNumber(view, start + APPEND_ANSWER.logStartOffsetHigh),
    view.getInt32(start + APPEND_ANSWER.recordErrorsAt, true),
  );
}

interface LateOutcome {
  readonly number: number;
  readonly errorCode: number;
  readonly baseOffset: number;
  readonly logAppendTimeMs: number;
  readonly logStartOffset: number;
}

/** The owner's side: executes the appends of one other shard and returns their outcomes. */
export class RemoteAppends implements AppendSink {
  readonly #channel: Channel;
  /** Arena of the other shard. */
  readonly #arena: AppendMemory;
  /** Outcomes of appends that had to wait long, as far as they could not be sent. */
  readonly #late: LateOutcome[] = [];
  #nextNumber = 0;

  constructor(channel: Channel, arena: AppendMemory) {
    this.#channel = channel;
    this.#arena = arena;
  }

  /** Executes the append that is requested in the ring at `start`. */
  take(
    correlation: number,
    view: DataView,
    start: number,
    bytes: number,
    target: Pick<LeaderAppends, 'appendHere'>,
  ): void {
    const place = view.getInt32(start + APPEND_REQUEST.place, true) >>> 0;
    const length = view.getInt32(start + APPEND_REQUEST.length, true);
    target.appendHere(
      view.getInt32(start + APPEND_REQUEST.slot, true),
      view.getInt32(start + APPEND_REQUEST.rowEpoch, true),
      this.#arena,
      place,
      place + length,
      view.getInt32(start + APPEND_REQUEST.acks, true),
      view.getInt32(start + APPEND_REQUEST.origin, true),
      this,
      correlation,
      0,
      bytes === PAID_APPEND_REQUEST.bytes ? takePayer(view, start) : null,
    );
  }

  /** Returns the space that is reserved for the answer, and a number by which the outcome is known from now on. */
  released(correlation: number): number {
    const number = this.#nextNumber;
    this.#nextNumber = (number + 1) & 0x7fff_ffff;
    const position = this.#channel.answer(correlation, APPEND_ANSWER.bytes);
    const { view } = this.#channel;
    view.setInt32(position + APPEND_ANSWER.errorCode, OUTCOME_FOLLOWS, true);
    view.setInt32(position + APPEND_ANSWER.baseOffsetLow, number, true);
    return number;
  }

  /** Returns an outcome. `ref` identifies the request in the channel, or is the number from `released`. */
  appended(
    ref: number,
    _at: number,
    errorCode: number,
    baseOffset: number,
    logAppendTimeMs: number,
    logStartOffset: number,
    recordErrorsAt: number,
  ): void {
    if (recordErrorsAt === MEMORY_RELEASED) {
      this.#late.push({ number: ref, errorCode, baseOffset, logAppendTimeMs, logStartOffset });
      return this.sendLate();
    }
    const position = this.#channel.answer(ref, APPEND_ANSWER.bytes);
    this.#write(position, errorCode, baseOffset, logAppendTimeMs, logStartOffset, recordErrorsAt);
  }

  /** Sends the outcomes of appends that had to wait long, as far as there is credit. Called once a turn. */
  sendLate(): void {
    if (this.#late.length === 0) return;
    const { view } = this.#channel;
    let sent = 0;
    for (const { number, errorCode, baseOffset, logAppendTimeMs, logStartOffset } of this.#late) {
      const position = this.#channel.send(LATE_OUTCOME, LATE_OUTCOME_MESSAGE.bytes);
      if (position < 0) break;
      this.#write(position, errorCode, baseOffset, logAppendTimeMs, logStartOffset, MEMORY_RELEASED);
      view.setInt32(position + LATE_OUTCOME_MESSAGE.number, number, true);
      sent++;
    }
    this.#late.splice(0, sent);
  }

  #write(
    position: number,
    errorCode: number,
    baseOffset: number,
    logAppendTimeMs: number,
    logStartOffset: number,
    recordErrorsAt: number,
  ): void {
    const { view } = this.#channel;
    view.setInt32(position + APPEND_ANSWER.errorCode, errorCode, true);
    putNumber(view, position + APPEND_ANSWER.baseOffsetHigh, baseOffset);
    putNumber(view, position + APPEND_ANSWER.logAppendTimeHigh, logAppendTimeMs);
    putNumber(view, position + APPEND_ANSWER.logStartOffsetHigh, logStartOffset);
    view.setInt32(position + APPEND_ANSWER.recordErrorsAt, recordErrorsAt, true);
  }
}

/** Appends that wait for credit, in a ring buffer. Each takes eight words. */
class AppendBacklog {
  words = new Int32Array(16 * 8);
  #head = 0;
  #count = 0;

  get size(): number {
    return this.#count;
  }

  /** Index of the first word of the oldest entry. */
  get head(): number {
    return this.#head * 8;
  }

  push(a: number, b: number, c: number, d: number, e: number, f: number, g: number, h: number): void {
    const capacity = this.words.length / 8;
    if (this.#count === capacity) {
      const grown = new Int32Array(this.words.length * 2);
      grown.set(this.words.subarray(this.head));
      grown.set(this.words.subarray(0, this.head), this.words.length - this.head);
      this.words = grown;
      this.#head = 0;
    }
    const at = ((this.#head + this.#count++) % (this.words.length / 8)) * 8;
    this.words[at] = a;
    this.words[at + 1] = b;
    this.words[at + 2] = c;
    this.words[at + 3] = d;
    this.words[at + 4] = e;
    this.words[at + 5] = f;
    this.words[at + 6] = g;
    this.words[at + 7] = h;
  }

  shift(): void {
    this.#head = (this.#head + 1) % (this.words.length / 8);
    this.#count--;
  }
}
