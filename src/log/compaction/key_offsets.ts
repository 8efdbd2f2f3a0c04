import { assert } from '../../base/assert.ts';
import { KeyHash } from './key_hash.ts';

export interface KeyOffsetsOptions {
  /** Memory for the entries: this cleaner's share of `log.cleaner.dedupe.buffer.size`. */
  readonly bytesMax: number;
  /** `log.cleaner.io.buffer.load.factor`: part of the slots that may be used. */
  readonly loadFactor: number;
  /** The keys of records in `[startOffset, endOffset)` are added. A short range gets less memory. */
  readonly startOffset: number;
  readonly endOffset: number;
  /** Four random 32-bit integers for the hashes. */
  readonly secret: Int32Array;
}

/**
 * The last offset of each key in a part of a log. It is a hash table in one typed array, outside of the JavaScript
 * heap, with linear probing. An entry has 20 bytes:
 *
 *     hash of the key 16 | offset 4, counted from `startOffset - 1`, so that 0 means an empty slot
 */
export class KeyOffsets {
  /** Number of different keys. */
  size = 0;
  /** So many keys would fit if the range were long enough. */
  readonly capacity: number;
  readonly #startOffset: number;
  readonly #sizeMax: number;
  readonly #slots: number;
  readonly #entries: Int32Array;
  readonly #hash: KeyHash;

  constructor({ bytesMax, loadFactor, startOffset, endOffset, secret }: KeyOffsetsOptions) {
    // Apache Kafka stores any number in both configs, also 0 and less.
    const load = loadFactor > 0 ? Math.min(1, loadFactor) : USUAL_LOAD_FACTOR;
    const bytes = bytesMax >= 2 * ENTRY_BYTES ? Math.min(bytesMax, BYTES_LIMIT) : FALLBACK_BYTES;
    const needed = Math.ceil((endOffset - startOffset) / load) + 2;
    const slotsMax = Math.floor(bytes / ENTRY_BYTES);
    const keysIn = (slots: number): number => Math.max(1, Math.min(slots - 1, Math.floor(slots * load)));
    this.#slots = Math.min(slotsMax, needed);
    assert(this.#slots >= 2, 'the map of keys has space for a key and an empty slot');
    this.#sizeMax = keysIn(this.#slots);
    this.capacity = keysIn(slotsMax);
    this.#startOffset = startOffset;
    this.#entries = new Int32Array(this.#slots * ENTRY_WORDS);
    this.#hash = new KeyHash(secret);
  }

  /**
   * Stores the offset of a record with the key `bytes[start, end)`. Offsets must ascend. Returns false if the map is
   * full. The caller must then stop before this record, even if later keys would find space.
   */
  put(bytes: Uint8Array, start: number, end: number, offset: number): boolean {
    const stored = offset - this.#startOffset + 1;
    const at = this.#find(bytes, start, end);
    const entries = this.#entries;
    const isNew = entries[at + OFFSET] === 0;
    if (stored > STORED_MAX || (isNew && this.size === this.#sizeMax)) return false;
    if (isNew) {
      this.size++;
      entries[at] = this.#hash.first;
      entries[at + 1] = this.#hash.second;
      entries[at + 2] = this.#hash.third;
      entries[at + 3] = this.#hash.fourth;
    }
    entries[at + OFFSET] = stored;
    return true;
  }

  /** Returns the last offset of the key `bytes[start, end)`, or -1 if the map does not have the key. */
  get(bytes: Uint8Array, start: number, end: number): number {
    const stored = this.#entries[this.#find(bytes, start, end) + OFFSET]! >>> 0;
    return stored === 0 ? -1 : stored - 1 + this.#startOffset;
  }

  /** Calls `visit` with the last offset of each key, in no particular order. */
  forEachOffset(visit: (offset: number) => void): void {
    const entries = this.#entries;
    for (let at = OFFSET; at < entries.length; at += ENTRY_WORDS) {
      const stored = entries[at]! >>> 0;
      if (stored !== 0) visit(stored - 1 + this.#startOffset);
    }
  }

  /** Returns the position of the key's entry, or of the empty slot for it. There is always an empty slot. */
  #find(bytes: Uint8Array, start: number, end: number): number {
    const hash = this.#hash;
    hash.compute(bytes, start, end);
    const { first, second, third, fourth } = hash;
    const entries = this.#entries;
    let slot = Math.floor(((first >>> 0) / 0x1_0000_0000) * this.#slots);
    for (;;) {
      const at = slot * ENTRY_WORDS;
      if (entries[at + OFFSET] === 0) return at;
      const isSame =
        entries[at] === first && entries[at + 1] === second && entries[at + 2] === third && entries[at + 3] === fourth;
      if (isSame) return at;
      slot = slot + 1 === this.#slots ? 0 : slot + 1;
    }
  }
}

const ENTRY_WORDS = 5;
const ENTRY_BYTES = 4 * ENTRY_WORDS;
/** Position of the offset in an entry. */
const OFFSET = 4;
const STORED_MAX = 0xffff_ffff;
/** Apache Kafka gives a cleaner no more memory than this either. */
const BYTES_LIMIT = 0x7fff_ffff;
const USUAL_LOAD_FACTOR = 0.9;
const FALLBACK_BYTES = 1024 * 1024;
