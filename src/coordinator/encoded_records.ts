import { ByteWriter } from '../base/bytes.ts';
import type { Kernels } from '../port/kernels.ts';
import { recordBytes, type RecordBatchWriter } from '../protocol/record_batch_writer.ts';
import type { RecordFormat } from './coordinator_state.ts';

/** The keys and values of one write. They are encoded first, because their size decides which batch takes them. */
export class EncodedRecords {
  readonly #memory: ByteWriter;
  /** For each record, the end of its key and that of its value. The second is -1 for a tombstone. */
  #ends: number[] = [];

  constructor(kernels: Kernels) {
    this.#memory = new ByteWriter((text) => kernels.encodeText(text), 1024);
  }

  /** Replaces the content. Returns the size of all keys and values. */
  encode<Record>(format: RecordFormat<Record>, records: readonly Record[]): number {
    const memory = this.#memory.clear();
    let at = 0;
    for (const record of records) {
      format.writeKey(memory, record);
      this.#ends[at++] = memory.position;
      this.#ends[at++] = format.writeValue(memory, record) ? memory.position : -1;
    }
    return memory.position;
  }

  /** Returns what the records `[from, to)` add to a batch that has `count` records, all with the same timestamp. */
  bytesInBatch(from: number, to: number, count: number): number {
    let bytes = 0;
    for (let index = from; index < to; index++) {
      const keyEnd = this.#ends[2 * index]!;
      const valueEnd = this.#ends[2 * index + 1]!;
      bytes += recordBytes(count + index - from, keyEnd - this.#startOf(index), valueEnd < 0 ? -1 : valueEnd - keyEnd);
    }
    return bytes;
  }

  appendTo(batch: RecordBatchWriter, timestamp: number, from: number, to: number): void {
    const { bytes } = this.#memory;
    for (let index = from; index < to; index++) {
      batch.appendFrom(timestamp, bytes, this.#startOf(index), this.#ends[2 * index]!, this.#ends[2 * index + 1]!);
    }
  }

  /** Frees the memory that a large write has taken. */
  release(): void {
    if (this.#memory.bytes.length <= MEMORY_KEPT) return;
    this.#memory.shrink(MEMORY_KEPT);
    this.#ends = [];
  }

  #startOf(index: number): number {
    return index === 0 ? 0 : Math.max(this.#ends[2 * index - 2]!, this.#ends[2 * index - 1]!);
  }
}

const MEMORY_KEPT = 64 * 1024;
