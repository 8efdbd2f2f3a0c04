import { AssertionFailure } from '../base/assert.ts';
import { ByteWriter, viewOf, type ByteReader } from '../base/bytes.ts';
import { IGNORED_CHANGES } from '../metadata/metadata_changes.ts';
import type { MetadataImage } from '../metadata/metadata_image.ts';
import { RECORDS_PER_APPEND_MAX, type MetadataRecord } from '../metadata/records.ts';
import type { Kernels } from '../port/kernels.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { RECORDS_AT } from '../protocol/record_batch.ts';
import { storedRecordReader } from '../protocol/stored_record_reader.ts';
import type { DecisionRejection } from './decider.ts';

/** Kafka's limit for a batch of metadata. Other nodes fetch a batch as a whole, and every thread keeps its contents. */
const BYTES_MAX = 8 * 1024 * 1024;
/** What a batch adds to the fields of each record, at most. */
const FRAME_BYTES = 24;

/** The records of one decision, with their encoded fields. */
export class DecisionRecords {
  readonly records: readonly MetadataRecord[];
  readonly #fields: Uint8Array;
  /** Where the fields of each record end. */
  readonly #ends: Int32Array;

  /** Encodes the records, or rejects them if they are too many or too long for one batch. */
  static encode(kernels: Kernels, records: readonly MetadataRecord[]): DecisionRecords | DecisionRejection {
    if (records.length > RECORDS_PER_APPEND_MAX) {
      return tooLarge(`${records.length} metadata records; the maximum for one request is ${RECORDS_PER_APPEND_MAX}`);
    }
    const writer = new ByteWriter((text) => kernels.encodeText(text), records.length * TYPICAL_BYTES);
    const ends = new Int32Array(records.length);
    for (const [index, record] of records.entries()) {
      record.write(writer);
      ends[index] = writer.position;
      if (writer.position + RECORDS_AT + (index + 1) * FRAME_BYTES > BYTES_MAX) {
        return tooLarge(`more than ${BYTES_MAX} bytes of metadata, the maximum for one request`);
      }
    }
    return new DecisionRecords(records, writer.written(), ends);
  }

  private constructor(records: readonly MetadataRecord[], fields: Uint8Array, ends: Int32Array) {
    this.records = records;
    this.#fields = fields;
    this.#ends = ends;
  }

  /** Length of the records in a batch, at most. */
  get bytes(): number {
    return this.#fields.length + this.records.length * FRAME_BYTES;
  }

  /** Applies the records to the image over which they were planned. */
  applyTo(image: MetadataImage, kernels: Kernels): void {
    const reader = storedRecordReader((bytes, start, end) => kernels.decodeText(bytes, start, end));
    const view = viewOf(this.#fields);
    let start = 0;
    for (const [index, record] of this.records.entries()) {
      const end = this.#ends[index]!;
      applyRecord(image, record, reader.reset(view, this.#fields, start, end));
      start = end;
    }
  }
}

/** Applies any number of records to an image, without keeping them. */
export function applyAll(records: Iterable<MetadataRecord>, image: MetadataImage, kernels: Kernels): void {
  const writer = new ByteWriter((text) => kernels.encodeText(text));
  const reader = storedRecordReader((bytes, start, end) => kernels.decodeText(bytes, start, end));
  for (const record of records) {
    record.write(writer.clear());
    applyRecord(image, record, reader.reset(writer.view, writer.bytes, 0, writer.position));
  }
}

/** Returns how many of the decisions, the first ones, fit into one batch. At least one does. */
export function fitInOneBatch(decisions: readonly DecisionRecords[]): number {
  let records = 0;
  let bytes = RECORDS_AT;
  const excess = decisions.findIndex((decision) => {
    records += decision.records.length;
    bytes += decision.bytes;
    return records > RECORDS_PER_APPEND_MAX || bytes > BYTES_MAX;
  });
  return excess < 0 ? decisions.length : excess;
}

function applyRecord(image: MetadataImage, { type, version }: MetadataRecord, fields: ByteReader): void {
  const problem = image.apply(type, version, fields, IGNORED_CHANGES);
  if (problem !== null) throw new AssertionFailure(`a decision has planned an invalid record: ${problem}`);
}

function tooLarge(what: string): DecisionRejection {
  return {
    errorCode: ErrorCode.POLICY_VIOLATION,
    errorMessage: `The request would create ${what}. Split it into smaller requests.`,
  };
}

/** Size of the record of a partition with one replica, the most frequent one. */
const TYPICAL_BYTES = 96;
