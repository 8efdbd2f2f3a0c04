import { assert } from '../base/assert.ts';
import { highHalf, joinHalves, lowHalf } from './halves.ts';

/** Word number of each field within a half of a row. 64-bit fields take two words, low half first. */
export const field = {
  rowEpoch: 0,
  state: 1,
  owner: 2,
  ownerEpoch: 3,
  leaderEpoch: 4,
  readEpoch: 5,
  logDirectory: 6,
  futureSlot: 7,
  segmentCount: 8,
  segmentsPlace: 9,
  segmentsGeneration: 10,
  activeSegmentBytes: 11,
  previousLeaderEpoch: 12,
  abortedTransactions: 13,
  activeAborted: 14,
  activeAbortedCrc: 15,
  logEndOffset: 16,
  highWatermark: 18,
  lastStableOffset: 20,
  logStartOffset: 22,
  localLogStartOffset: 24,
  highestRemoteOffset: 26,
  leaderEpochStartOffset: 28,
} as const;

export const fieldCount = Object.keys(field).length;
export const fieldWords = 30;
const everyWord = 2 ** fieldWords - 1;

assert(fieldWords < 31, 'each word of a half has a bit');
assert(Math.max(...Object.values(field)) + 2 === fieldWords, 'the last field is at the end of the half');

/**
 * The writer's side of one row. Setters write to the half that is not being read, and `publish` makes all changes
 * visible together. Getters return the value that will be published next.
 *
 * The two halves differ only in the fields that the last publication set. So only these words are copied before the
 * next publication, and its cost depends on the number of changed fields.
 *
 * Only the writer changes the words, so it reads them without `Atomics`, which V8 does not inline.
 */
export class RowWriter {
  readonly #words: Int32Array<SharedArrayBuffer>;
  readonly #versionIndex: number;
  #version: number;
  /** First word of the half that readers use, and of the other half. */
  #published: number;
  #next: number;
  /** One bit per word: the words set since the last publication, and the words that are outdated in the other half. */
  #set = 0;
  #outdated = everyWord;

  constructor(words: Int32Array<SharedArrayBuffer>, versionIndex: number, halfStart: number, halfDistance: number) {
    this.#words = words;
    this.#versionIndex = versionIndex;
    this.#version = Atomics.load(words, versionIndex);
    this.#published = halfStart + (this.#version & 1) * halfDistance;
    this.#next = halfStart + (~this.#version & 1) * halfDistance;
  }

  /** Makes all changes visible at once. Does nothing if there are none. */
  publish(): void {
    if (this.#set === 0) return;
    let carry = this.#outdated & ~this.#set;
    for (; carry !== 0; carry &= carry - 1) {
      const word = 31 - Math.clz32(carry & -carry);
      Atomics.store(this.#words, this.#next + word, this.#words[this.#published + word]!);
    }
    this.#version = (this.#version + 1) | 0;
    Atomics.store(this.#words, this.#versionIndex, this.#version);
    const published = this.#next;
    this.#next = this.#published;
    this.#published = published;
    this.#outdated = this.#set;
    this.#set = 0;
  }

  /** Sets every field except the row epoch and the read epoch to its initial value for a new replica. */
  clear(): void {
    this.state = 0;
    this.owner = 0;
    this.ownerEpoch = 0;
    this.leaderEpoch = -1;
    this.logDirectory = 0;
    this.futureSlot = -1;
    this.segmentCount = 0;
    this.segmentsPlace = -1;
    this.segmentsGeneration = (this.segmentsGeneration + 1) | 0;
    this.activeSegmentBytes = 0;
    this.previousLeaderEpoch = -1;
    this.abortedTransactions = 0;
    this.activeAborted = 0;
    this.activeAbortedCrc = 0;
    this.logEndOffset = 0;
    this.highWatermark = 0;
    this.lastStableOffset = 0;
    this.logStartOffset = 0;
    this.localLogStartOffset = 0;
    this.highestRemoteOffset = -1;
    this.leaderEpochStartOffset = 0;
  }

  get rowEpoch(): number {
    return this.#get(field.rowEpoch);
  }
  set rowEpoch(value: number) {
    this.#put(field.rowEpoch, value);
  }
  get state(): number {
    return this.#get(field.state);
  }
  set state(value: number) {
    this.#put(field.state, value);
  }
  get owner(): number {
    return this.#get(field.owner);
  }
  set owner(value: number) {
    this.#put(field.owner, value);
  }
  get ownerEpoch(): number {
    return this.#get(field.ownerEpoch);
  }
  set ownerEpoch(value: number) {
    this.#put(field.ownerEpoch, value);
  }
  get leaderEpoch(): number {
    return this.#get(field.leaderEpoch);
  }
  set leaderEpoch(value: number) {
    this.#put(field.leaderEpoch, value);
  }
  get readEpoch(): number {
    return this.#get(field.readEpoch);
  }
  set readEpoch(value: number) {
    this.#put(field.readEpoch, value);
  }
  get logDirectory(): number {
    return this.#get(field.logDirectory);
  }
  set logDirectory(value: number) {
    this.#put(field.logDirectory, value);
  }
  get futureSlot(): number {
    return this.#get(field.futureSlot);
  }
  set futureSlot(value: number) {
    this.#put(field.futureSlot, value);
  }
  get segmentCount(): number {
    return this.#get(field.segmentCount);
  }
  set segmentCount(value: number) {
    this.#put(field.segmentCount, value);
  }
  get segmentsPlace(): number {
    return this.#get(field.segmentsPlace);
  }
  set segmentsPlace(value: number) {
    this.#put(field.segmentsPlace, value);
  }
  get segmentsGeneration(): number {
    return this.#get(field.segmentsGeneration);
  }
  set segmentsGeneration(value: number) {
    this.#put(field.segmentsGeneration, value);
  }
  /** Up to 4 GiB. */
  get activeSegmentBytes(): number {
    return this.#get(field.activeSegmentBytes) >>> 0;
  }
  set activeSegmentBytes(value: number) {
    this.#put(field.activeSegmentBytes, value | 0);
  }
  get abortedTransactions(): number {
    return this.#get(field.abortedTransactions);
  }
  set abortedTransactions(value: number) {
    this.#put(field.abortedTransactions, value);
  }
  get activeAborted(): number {
    return this.#get(field.activeAborted);
  }
  set activeAborted(value: number) {
    this.#put(field.activeAborted, value);
  }
  get activeAbortedCrc(): number {
    return this.#get(field.activeAbortedCrc) >>> 0;
  }
  set activeAbortedCrc(value: number) {
    this.#put(field.activeAbortedCrc, value | 0);
  }
  get previousLeaderEpoch(): number {
    return this.#get(field.previousLeaderEpoch);
  }
  set previousLeaderEpoch(value: number) {
    this.#put(field.previousLeaderEpoch, value);
  }
  get logEndOffset(): number {
    return this.#getHalves(field.logEndOffset);
  }
  set logEndOffset(value: number) {
    this.#putHalves(field.logEndOffset, value);
  }
  get highWatermark(): number {
    return this.#getHalves(field.highWatermark);
  }
  set highWatermark(value: number) {
    this.#putHalves(field.highWatermark, value);
  }
  get lastStableOffset(): number {
    return this.#getHalves(field.lastStableOffset);
  }
  set lastStableOffset(value: number) {
    this.#putHalves(field.lastStableOffset, value);
  }
  get logStartOffset(): number {
    return this.#getHalves(field.logStartOffset);
  }
  set logStartOffset(value: number) {
    this.#putHalves(field.logStartOffset, value);
  }
  get localLogStartOffset(): number {
    return this.#getHalves(field.localLogStartOffset);
  }
  set localLogStartOffset(value: number) {
    this.#putHalves(field.localLogStartOffset, value);
  }
  get highestRemoteOffset(): number {
    return this.#getHalves(field.highestRemoteOffset);
  }
  set highestRemoteOffset(value: number) {
    this.#putHalves(field.highestRemoteOffset, value);
  }
  get leaderEpochStartOffset(): number {
    return this.#getHalves(field.leaderEpochStartOffset);
  }
  set leaderEpochStartOffset(value: number) {
    this.#putHalves(field.leaderEpochStartOffset, value);
  }

  #get(word: number): number {
    const half = (this.#set & (1 << word)) !== 0 ? this.#next : this.#published;
    return this.#words[half + word]!;
  }

  #getHalves(word: number): number {
    return joinHalves(this.#get(word), this.#get(word + 1));
  }

  #put(word: number, value: number): void {
    const bit = 1 << word;
    // Does not store a value that both halves already have, because a load is cheaper than a store.
    if (((this.#set | this.#outdated) & bit) === 0 && this.#words[this.#published + word] === value) return;
    this.#set |= bit;
    Atomics.store(this.#words, this.#next + word, value);
  }

  #putHalves(word: number, value: number): void {
    this.#put(word, lowHalf(value));
    this.#put(word + 1, highHalf(value));
  }
}
