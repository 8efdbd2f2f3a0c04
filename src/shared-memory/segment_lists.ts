import { assert } from '../base/assert.ts';
import { loadHalves, storeHalves } from './halves.ts';
import type { RowSnapshot } from './partition_table.ts';
import type { RowWriter } from './row_writer.ts';

/**
 * The segment list of each log. The owner shard writes the list into its heap and every thread reads it. The log's row
 * in the partition table has the place of the list (`segmentsPlace`, in entries), its length and its generation.
 *
 * | word of an entry (32 bytes) | field |
 * | --- | --- |
 * | 0, 1 | base offset |
 * | 2 | generation: changes when the file with this base offset is replaced |
 * | 3 | state, one of `segmentState` |
 * | 4 | length in bytes, up to 4 GiB; for the active segment the row has the current length |
 * | 5 | CRC-32C of the transaction index; for the active segment the row has the current one |
 * | 6, 7 | largest timestamp, −1 for none |
 *
 * Published entries never change:
 *
 * - To add a segment, the owner writes an entry behind the list and publishes a larger count.
 * - To remove the oldest segments, it publishes a later place.
 * - For any other change it writes a new list in other memory, and raises the generation. The old memory may be
 *   overwritten only after the row is published. If the heap is full, it publishes an empty list and then writes over
 *   the old one.
 *
 * A reader copies the entries it needs and then asks `PartitionTable.hasSameSegments` whether they are valid.
 */
const entryWords = 8;
export const segmentEntryBytes = entryWords * 4;

export const segmentState = {
  /** The files are in the log directory that the row names. */
  local: 0,
  /** The files are with the future log. */
  future: 1,
  /** The segment is only in remote storage. */
  remote: 2,
} as const;

export class SegmentEntry {
  baseOffset = 0;
  generation = 0;
  state: number = segmentState.local;
  bytes = 0;
  abortedCrc = 0;
  largestTimestamp = -1;
}

/** Reads the lists of all logs. Each thread has its own reader. */
export class SegmentListReader {
  /** The heaps of all shards, indexed by thread number − 1. */
  readonly #heaps: readonly Int32Array<SharedArrayBuffer>[];

  constructor(heaps: readonly SharedArrayBuffer[]) {
    this.#heaps = heaps.map((heap) => new Int32Array(heap));
  }

  /**
   * Reads the entry at `index`; index 0 is the oldest segment. The result is valid if `hasSameSegments` returns true
   * afterwards.
   */
  read(snapshot: RowSnapshot, index: number, into: SegmentEntry): void {
    assert(index >= 0 && index < snapshot.segmentCount, 'the list has this segment');
    const heap = this.#heaps[snapshot.owner - 1] as Int32Array<SharedArrayBuffer>;
    const start = (snapshot.segmentsPlace + index) * entryWords;
    into.baseOffset = loadHalves(heap, start);
    into.generation = Atomics.load(heap, start + 2);
    into.state = Atomics.load(heap, start + 3);
    into.bytes = Atomics.load(heap, start + 4) >>> 0;
    into.abortedCrc = Atomics.load(heap, start + 5) >>> 0;
    into.largestTimestamp = loadHalves(heap, start + 6);
  }

  /** Returns the bytes of all segments. Valid under the same condition as `read`. */
  logBytes(snapshot: RowSnapshot): number {
    const { owner, segmentCount, segmentsPlace, activeSegmentBytes } = snapshot;
    let bytes = segmentCount === 0 ? 0 : activeSegmentBytes;
    for (let index = 0; index + 1 < segmentCount; index++) {
      bytes += Atomics.load(this.#heaps[owner - 1]!, (segmentsPlace + index) * entryWords + 4) >>> 0;
    }
    return bytes;
  }

  /**
   * Returns the index of the last segment whose base offset is at or below `offset`, or −1. Valid under the same
   * condition as `read`.
   */
  floor(snapshot: RowSnapshot, offset: number): number {
    const heap = this.#heaps[snapshot.owner - 1] as Int32Array<SharedArrayBuffer>;
    let low = 0;
    let high = snapshot.segmentCount;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (loadHalves(heap, (snapshot.segmentsPlace + middle) * entryWords) <= offset) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}

/**
 * The heap of one shard. It consists of blocks of 4, 8, 16, … entries, with a free list for each size. The free lists
 * are in the shard's own memory.
 */
export class SegmentHeap {
  readonly words: Int32Array<SharedArrayBuffer>;
  readonly #entries: number;
  /** By size: free blocks of 4 << size entries. */
  readonly #free: number[][] = Array.from({ length: 26 }, () => []);
  #next = 0;

  constructor(memory: SharedArrayBuffer) {
    this.words = new Int32Array(memory);
    this.#entries = Math.floor(memory.byteLength / segmentEntryBytes);
  }

  /** Returns the first entry of a block of 4 << size entries, or −1 if the heap is full. */
  allocate(size: number): number {
    const free = this.#free[size] as number[];
    const reused = free.pop();
    if (reused !== undefined) return reused;
    const entries = 4 << size;
    if (this.#next + entries <= this.#entries) {
      this.#next += entries;
      return this.#next - entries;
    }
    return this.#split(size);
  }

  release(block: number, size: number): void {
    (this.#free[size] as number[]).push(block);
  }

  /** Splits a larger free block and returns its lower half. The upper half stays free. */
  #split(size: number): number {
    if (size + 1 >= this.#free.length) return -1;
    const larger = (this.#free[size + 1] as number[]).pop() ?? this.#split(size + 1);
    if (larger < 0) return -1;
    (this.#free[size] as number[]).push(larger + (4 << size));
    return larger;
  }
}

/**
 * The owner's side of one log's list. Each change also publishes the row. So the caller can set other fields of the row
 * first, and all changes become visible together.
 */
export class SegmentListWriter {
  readonly #heap: SegmentHeap;
  readonly #row: RowWriter;
  #block = -1;
  #size = 0;
  /** The list occupies the entries [first, first + count) of the block. */
  #first = 0;
  #count = 0;

  /** `row` must not have a list yet. */
  constructor(heap: SegmentHeap, row: RowWriter) {
    this.#heap = heap;
    this.#row = row;
  }

  get count(): number {
    return this.#count;
  }

  /** Adds the newest segment and publishes the row. Returns false, without any change, if the heap is full. */
  append(entry: SegmentEntry): boolean {
    if (this.#block < 0 || this.#first + this.#count === 4 << this.#size) {
      const kept = Array.from({ length: this.#count }, (_, index) => this.#copy(index));
      return this.replaceAll([...kept, entry]);
    }
    this.#write(this.#block + this.#first + this.#count, entry);
    this.#count++;
    this.#publish();
    return true;
  }

  /** Removes the `count` oldest segments and publishes the row. */
  dropOldest(count: number): void {
    assert(count <= this.#count, 'the list has as many segments');
    this.#first += count;
    this.#count -= count;
    this.#publish();
  }

  /**
   * Writes a new list and publishes the row. Returns false, without any change, if the heap is full. A list that does
   * not grow always has space, so that old segments can be removed.
   */
  replaceAll(entries: readonly SegmentEntry[]): boolean {
    let size = 0;
    while (4 << size < entries.length + 1) size++;
    const block = this.#heap.allocate(size);
    if (block < 0) return this.#overwrite(entries);
    for (let index = 0; index < entries.length; index++) this.#write(block + index, entries[index] as SegmentEntry);
    const formerBlock = this.#block;
    const formerSize = this.#size;
    this.#block = block;
    this.#size = size;
    this.#first = 0;
    this.#count = entries.length;
    this.#row.segmentsGeneration = (this.#row.segmentsGeneration + 1) | 0;
    this.#publish();
    if (formerBlock >= 0) this.#heap.release(formerBlock, formerSize);
    return true;
  }

  /** Writes a new list over the old one. Readers see an empty list meanwhile, and look again. */
  #overwrite(entries: readonly SegmentEntry[]): boolean {
    if (this.#block < 0 || entries.length > 4 << this.#size) return false;
    this.#first = 0;
    this.#count = 0;
    this.#row.segmentsGeneration = (this.#row.segmentsGeneration + 1) | 0;
    this.#publish();
    for (let index = 0; index < entries.length; index++) this.#write(this.#block + index, entries[index]!);
    this.#count = entries.length;
    this.#publish();
    return true;
  }

  /** Publishes an empty list and frees the memory of the old one, because the log is being closed. */
  close(): void {
    const block = this.#block;
    this.#block = -1;
    this.#first = 0;
    this.#count = 0;
    this.#row.segmentsGeneration = (this.#row.segmentsGeneration + 1) | 0;
    this.#publish();
    if (block >= 0) this.#heap.release(block, this.#size);
  }

  #publish(): void {
    this.#row.segmentsPlace = this.#block < 0 ? -1 : this.#block + this.#first;
    this.#row.segmentCount = this.#count;
    this.#row.publish();
  }

  #write(place: number, entry: SegmentEntry): void {
    const { words } = this.#heap;
    const start = place * entryWords;
    storeHalves(words, start, entry.baseOffset);
    Atomics.store(words, start + 2, entry.generation);
    Atomics.store(words, start + 3, entry.state);
    Atomics.store(words, start + 4, entry.bytes | 0);
    Atomics.store(words, start + 5, entry.abortedCrc | 0);
    storeHalves(words, start + 6, entry.largestTimestamp);
  }

  #copy(index: number): SegmentEntry {
    const { words } = this.#heap;
    const start = (this.#block + this.#first + index) * entryWords;
    const entry = new SegmentEntry();
    entry.baseOffset = loadHalves(words, start);
    entry.generation = Atomics.load(words, start + 2);
    entry.state = Atomics.load(words, start + 3);
    entry.bytes = Atomics.load(words, start + 4) >>> 0;
    entry.abortedCrc = Atomics.load(words, start + 5) >>> 0;
    entry.largestTimestamp = loadHalves(words, start + 6);
    return entry;
  }
}
