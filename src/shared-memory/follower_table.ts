import { assert } from '../base/assert.ts';
import { loadHalves, storeHalves } from './halves.ts';

/**
 * The leader's knowledge of its followers, for the other threads. Control reads it to decide about the ISR, and every
 * shard to see which brokers may fetch as followers. Each log number (`partition_table.ts`) has a block of 16 entries. If
 * a partition has more followers, only the owner knows the others. They leave the ISR only when their broker is fenced.
 *
 * | word of an entry (32 bytes) | field |
 * | --- | --- |
 * | 0 | version: odd while the entry is being written |
 * | 1 | node id + 1; 0 for an entry without a follower |
 * | 2, 3 | end of the follower's log; -1 if the leader does not know it yet |
 * | 4, 5 | time at which the follower was last caught up, in milliseconds of the process's monotonic clock |
 * | 6, 7 | epoch of the follower's registration, as stated in its last fetch; -1 if unknown |
 *
 * The thread that writes the row also writes its entries. They are valid while the row's state is `leader`. Each entry is
 * consistent in itself, but not with the others.
 */
export const followersMax = 16;
export const followerBlockBytes = 512;
const entryWords = 8;
const blockWords = followerBlockBytes / 4;

assert(entryWords * followersMax === blockWords, 'the entries fill a block');

export class FollowerSnapshot {
  nodeId = -1;
  logEndOffset = 0;
  lastCaughtUpMs = 0;
  brokerEpoch = 0;
}

export class FollowerTable {
  readonly #words: Int32Array<SharedArrayBuffer>;

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Int32Array(memory);
  }

  /** Writes an entry. Only the writer of the row may call this. `nodeId` −1 empties the entry. */
  write(
    logNumber: number,
    index: number,
    nodeId: number,
    logEndOffset: number,
    lastCaughtUpMs: number,
    brokerEpoch: number,
  ): void {
    const words = this.#words;
    const entry = this.#entry(logNumber, index);
    const version = Atomics.load(words, entry);
    assert((version & 1) === 0, 'an entry has one writer');
    Atomics.store(words, entry, (version + 1) | 0);
    Atomics.store(words, entry + 1, nodeId + 1);
    storeHalves(words, entry + 2, logEndOffset);
    storeHalves(words, entry + 4, lastCaughtUpMs);
    storeHalves(words, entry + 6, brokerEpoch);
    Atomics.store(words, entry, (version + 2) | 0);
  }

  /** Empties all entries of a log. Only the writer of the row may call this. */
  clear(logNumber: number): void {
    for (let index = 0; index < followersMax; index++) {
      // Memory that was never written costs nothing, and the other entries are empty too.
      if (Atomics.load(this.#words, this.#entry(logNumber, index) + 1) === 0) return;
      this.write(logNumber, index, -1, -1, -1, -1);
    }
  }

  /**
   * Reads an entry. An entry without a follower has node id −1. Returns false if the writer was busy with the entry at
   * each of several attempts: try again at the next tick. Also returns false for `followersMax`, the index of followers
   * without an entry.
   */
  read(logNumber: number, index: number, into: FollowerSnapshot): boolean {
    if (index === followersMax) return false;
    const words = this.#words;
    const entry = this.#entry(logNumber, index);
    for (let reading = 0; reading < 8; reading++) {
      const version = Atomics.load(words, entry);
      into.nodeId = Atomics.load(words, entry + 1) - 1;
      into.logEndOffset = loadHalves(words, entry + 2);
      into.lastCaughtUpMs = loadHalves(words, entry + 4);
      into.brokerEpoch = loadHalves(words, entry + 6);
      if ((version & 1) === 0 && Atomics.load(words, entry) === version) return true;
    }
    return false;
  }

  /**
   * Returns the index of the entry of this follower, or −1 if the partition has no such follower or no log here. Returns
   * `followersMax` if only the owner knows.
   */
  indexOf(logNumber: number, nodeId: number): number {
    if (logNumber < 0) return -1;
    const first = this.#entry(logNumber, 0) + 1;
    for (let index = 0; index < followersMax; index++) {
      const stored = Atomics.load(this.#words, first + index * entryWords);
      if (stored === nodeId + 1) return index;
      // The entries are filled from the first one on.
      if (stored === 0) return -1;
    }
    return followersMax;
  }

  /** Whether the partition has a follower, in sync or not. */
  hasAny(logNumber: number): boolean {
    return logNumber >= 0 && Atomics.load(this.#words, this.#entry(logNumber, 0) + 1) !== 0;
  }

  /**
   * Whether a follower may lack records of a log that ends at `logEndOffset`. Looks only at the ends of their logs, and
   * can miss one that is being written.
   */
  isAnyBehind(logNumber: number, logEndOffset: number): boolean {
    if (logNumber < 0) return false;
    const words = this.#words;
    const first = this.#entry(logNumber, 0);
    for (let entry = first; entry < first + blockWords && Atomics.load(words, entry + 1) !== 0; entry += entryWords) {
      if (loadHalves(words, entry + 2) < logEndOffset) return true;
    }
    return false;
  }

  #entry(logNumber: number, index: number): number {
    const entry = logNumber * blockWords + index * entryWords;
    assert(entry >= 0 && entry < this.#words.length && index < followersMax, 'the follower table has this entry');
    return entry;
  }
}
