import type { ByteReader } from '../base/bytes.ts';
import type { Kernels } from '../port/kernels.ts';
import {
  baseOffsetOf,
  CODEC_NONE,
  codecOf,
  computeCrc,
  crcOf,
  CURRENT_MAGIC,
  isControl,
  lastOffsetDeltaOf,
  magicOf,
  recordCountOf,
  RECORDS_AT,
  sizeOf,
} from '../protocol/record_batch.ts';
import type { ControlType } from '../protocol/record_batch_writer.ts';
import { METADATA_FRAME_VERSION } from '../protocol/record_frames.ts';
import { storedRecordReader } from '../protocol/stored_record_reader.ts';

/**
 * Receives the records of the metadata log in order. Each function returns null, or the reason why it refuses the
 * record.
 */
export interface MetadataSink {
  /** Receives a metadata record. `fields` contains exactly its fields. */
  record(type: number, version: number, fields: ByteReader): string | null;
  /**
   * Receives a control record of KRaft. `fields` contains its message. `batchOffset` is the base offset of its batch in
   * the log, or -1 for a record of a snapshot.
   */
  control(type: ControlType, fields: ByteReader, batchOffset: number): string | null;
}

/** Accepts and ignores all records. For callers that only check the batches. */
export const noSink: MetadataSink = { record: () => null, control: () => null };

/** Returns whether the bytes at `at` can be the header of the batch with this base offset. */
export function isHeadOf(view: DataView, at: number, baseOffset: number): boolean {
  const isOfLog = magicOf(view, at) === CURRENT_MAGIC && baseOffsetOf(view, at) === baseOffset;
  const isSound = sizeOf(view, at) >= RECORDS_AT && lastOffsetDeltaOf(view, at) >= 0;
  return isOfLog && isSound && codecOf(view, at) === CODEC_NONE;
}

/** Reads the records of batches that are in memory. */
export class BatchRecords {
  /** Why the sink has refused a record. */
  problem = '';
  readonly #kernels: Kernels;
  readonly #reader: ByteReader;

  constructor(kernels: Kernels) {
    this.#kernels = kernels;
    this.#reader = storedRecordReader((text, start, end) => kernels.decodeText(text, start, end));
  }

  /**
   * Passes on the records of the complete batch at `start`, whose header was checked with `isHeadOf`. Returns null if
   * that succeeded. Passes on no record of a batch with a wrong checksum.
   */
  read(bytes: Uint8Array, view: DataView, start: number, sink: MetadataSink): 'corrupt' | 'refused' | null {
    const size = sizeOf(view, start);
    if (computeCrc(bytes, start, size, this.#kernels) !== crcOf(view, start)) return 'corrupt';
    const end = start + size;
    const reader = this.#reader;
    const isControlBatch = isControl(view, start);
    let at = start + RECORDS_AT;
    for (let left = recordCountOf(view, start); left > 0; left--) {
      reader.reset(view, bytes, at, end);
      const bodyBytes = reader.varint();
      const next = reader.position + bodyBytes;
      if (reader.failed || bodyBytes < 0 || next > end) return 'corrupt';
      reader.int8();
      reader.bigVarlong();
      reader.varint();
      const keyBytes = reader.varint();
      const key = keyBytes > 0 ? reader.take(keyBytes) : reader.position;
      const valueBytes = reader.varint();
      const value = reader.take(valueBytes);
      if (reader.failed || reader.position > next) return 'corrupt';
      reader.reset(view, bytes, value, value + valueBytes);
      const problem = isControlBatch ? this.#control(view, start, key, keyBytes, sink) : this.#record(sink);
      if (problem === CORRUPT) return 'corrupt';
      if (problem !== null) {
        this.problem = problem;
        return 'refused';
      }
      at = next;
    }
    return at === end ? null : 'corrupt';
  }

  #record(sink: MetadataSink): string | null {
    const reader = this.#reader;
    const frameVersion = reader.unsignedVarint();
    const type = reader.unsignedVarint();
    const version = reader.unsignedVarint();
    if (reader.failed || frameVersion !== METADATA_FRAME_VERSION) return CORRUPT;
    return sink.record(type, version, reader);
  }

  #control(view: DataView, batch: number, key: number, keyBytes: number, sink: MetadataSink): string | null {
    if (keyBytes < 4) return CORRUPT;
    return sink.control(view.getInt16(key + 2) as ControlType, this.#reader, baseOffsetOf(view, batch));
  }
}

/** Marks a malformed record. A sink never returns an empty text as its reason. */
const CORRUPT = '';
