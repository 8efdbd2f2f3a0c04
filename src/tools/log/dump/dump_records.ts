import { UNPACKED_BYTES_MAX } from '../../../log/decompressor.ts';
import { CodecFailure } from '../../../port/codecs.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import {
  baseTimestampOf,
  CODEC_NONE,
  codecOf,
  isLogAppendTime,
  maxTimestampOf,
  NO_SEQUENCE,
  recordCountOf,
  RECORDS_AT,
  sequenceAfter,
} from '../../../protocol/record_batch.ts';
import { ControlType } from '../../../protocol/record_batch_writer.ts';
import { checkRecords, RecordFacts, RecordWalker } from '../../../protocol/records.ts';
import {
  endTxnMarker,
  kRaftVersionRecord,
  leaderChangeMessage,
  snapshotFooterRecord,
  snapshotHeaderRecord,
  votersRecord,
} from '../../../protocol/schema/control_records.ts';
import type { Message } from '../../../protocol/schema_language.ts';
import type { BatchWalk } from './batch_walk.ts';
import type { DumpContext } from './dump_request.ts';
import { visitLegacyRecords } from './legacy_records.ts';
import type { BatchHeaderFields, HeaderFields, RecordFields } from './printer.ts';
import { RecordDecoder, UndecodedRecord, type RecordFormat } from './record_decoders.ts';
import { Content } from './shown_text.ts';

/** Prints the records of a batch. */
export class RecordPrinter {
  readonly #context: DumpContext;
  readonly #decoder: RecordDecoder;
  readonly #walker = new RecordWalker(false);

  constructor(context: DumpContext) {
    this.#context = context;
    this.#decoder = new RecordDecoder(context.kernels, context.request.data);
  }

  /** Prints the records of the current batch. */
  print(batch: BatchWalk, header: BatchHeaderFields, format: RecordFormat): void {
    if (header.magic < 2) return this.#printLegacy(batch, header, format);
    const { view, bytes, at, position, size } = batch;
    const { codecs, printer, problems } = this.#context;
    const codec = codecOf(view, at);
    const count = recordCountOf(view, at);
    // Compaction leaves batches without records, so that the producer's sequence numbers are not lost.
    if (count === 0) return;
    let records: Uint8Array = bytes;
    let start = at + RECORDS_AT;
    let end = at + size;
    if (codec !== CODEC_NONE) {
      const plain = codecs.decompress(codec, bytes, start, end, UNPACKED_BYTES_MAX);
      if (plain instanceof CodecFailure) {
        problems.add(position, `the records of the batch at byte ${position} cannot be decompressed: ${plain.detail}`);
        return;
      }
      records = plain;
      start = 0;
      end = plain.length;
    }
    const appendTime = isLogAppendTime(view, at) ? maxTimestampOf(view, at) : -1;
    const walker = this.#walker;
    walker.reset(records, start, end, count, header.baseOffset!, baseTimestampOf(view, at), appendTime);
    let printed = 0;
    while (walker.next()) {
      this.#printOne(records, header, format);
      if (printer.isClosed) break;
      printed++;
    }
    if (walker.failed) {
      problems.add(
        position,
        `the records of the batch at byte ${position} are malformed: only ${printed} of ${count} can be read`,
      );
    } else if (!printer.isClosed && !hasRightLengths(records, start, end, count)) {
      problems.add(
        position,
        `the batch at byte ${position} has a record whose length field is wrong. Consumers may refuse the batch`,
      );
    }
    codecs.release();
  }

  /** Prints the current record of the walker. */
  #printOne(bytes: Uint8Array, header: BatchHeaderFields, format: RecordFormat): void {
    const { request, printer } = this.#context;
    const walker = this.#walker;
    const { offset, timestamp } = walker;
    const key = contentOf(bytes, walker.keyStart, walker.keyEnd);
    const value = contentOf(bytes, walker.valueStart, walker.valueEnd);
    if (header.isControl && request.onlyData) return;
    const sequence =
      header.baseSequence < 0 ? NO_SEQUENCE : sequenceAfter(header.baseSequence, offset - header.baseOffset!);
    printer.record({
      offset,
      timestampType: header.timestampType,
      timestamp,
      keySize: sizeOf(key),
      valueSize: sizeOf(value),
      sequence,
      headers: this.#headers(bytes),
      control: header.isControl ? this.#control(offset, key, value) : null,
      data: header.isControl ? null : this.#data(offset, key, value, format),
    });
  }

  #printLegacy({ bytes, at, position, size }: BatchWalk, header: BatchHeaderFields, format: RecordFormat): void {
    const { codecs, printer, problems } = this.#context;
    const reason = visitLegacyRecords(bytes, at, at + size, codecs, (records, message, offset, timestamp) => {
      const key = contentOf(records, message.keyStart, message.keyEnd);
      const value = contentOf(records, message.valueStart, message.valueEnd);
      printer.record({
        offset,
        timestampType: header.timestampType,
        timestamp,
        keySize: sizeOf(key),
        valueSize: sizeOf(value),
        sequence: NO_SEQUENCE,
        headers: null,
        control: null,
        data: this.#data(offset, key, value, format),
      });
      return !printer.isClosed;
    });
    if (reason !== null) problems.add(position, `the message at byte ${position} cannot be read: ${reason}`);
    codecs.release();
  }

  #headers(bytes: Uint8Array): readonly HeaderFields[] {
    const walker = this.#walker;
    if (walker.headerCount === 0) return NO_HEADERS;
    const headers: HeaderFields[] = [];
    while (walker.nextHeader()) {
      headers.push({
        key: new Content(bytes, walker.headerKeyStart, walker.headerKeyEnd),
        value: contentOf(bytes, walker.headerValueStart, walker.headerValueEnd),
      });
    }
    return headers;
  }

  #data(offset: number, key: Content | null, value: Content | null, format: RecordFormat): RecordFields['data'] {
    const { request, problems } = this.#context;
    if (!request.data && format === 'text') return null;
    if (format === 'text') return { key, value, isDecoded: false };
    const decoded = this.#decoder.decode(format, key, value);
    if (!(decoded instanceof UndecodedRecord)) return { ...decoded, isDecoded: true };
    const meaning = decoded.isNewer ? 'A newer broker may have written it' : 'It is damaged, or of another topic';
    problems.add(null, `the record at offset ${offset} cannot be decoded: ${decoded.reason}. ${meaning}`);
    // Metadata can contain passwords, which only a decoder can mask. Its records have no key.
    const mayBeMetadata = format === 'metadata' || key === null;
    return mayBeMetadata && !request.data ? null : { key, value, isDecoded: false };
  }

  #control(offset: number, key: Content | null, value: Content | null): RecordFields['control'] {
    const type = key === null ? -1 : this.#decoder.typeOfControl(key);
    const known = CONTROL_RECORDS.get(type);
    if (type < 0) this.#context.problems.add(null, `the control record at offset ${offset} has a malformed key`);
    if (known === undefined || value === null) return { type: `unknown(${type})`, data: null };
    const data = this.#decoder.decodeVersioned(known.message, value, known.hasVersionField);
    if (data === null) this.#context.problems.add(null, `the control record at offset ${offset} cannot be decoded`);
    return { type: known.name, data };
  }
}

/** Readers that are stricter than `RecordWalker` refuse a record whose length contradicts its contents. */
function hasRightLengths(bytes: Uint8Array, start: number, end: number, count: number): boolean {
  return checkRecords(bytes, start, end, count, 0, new RecordFacts()) === ErrorCode.NONE;
}

const NO_HEADERS: readonly HeaderFields[] = [];

interface ControlRecord {
  readonly name: string;
  readonly message: Message;
  /** Whether the version is a field of the message. If not, it is in front of the message. */
  readonly hasVersionField: boolean;
}

const CONTROL_RECORDS: ReadonlyMap<number, ControlRecord> = new Map([
  [ControlType.ABORT, { name: 'ABORT', message: endTxnMarker, hasVersionField: false }],
  [ControlType.COMMIT, { name: 'COMMIT', message: endTxnMarker, hasVersionField: false }],
  [ControlType.LEADER_CHANGE, { name: 'LeaderChange', message: leaderChangeMessage, hasVersionField: true }],
  [ControlType.SNAPSHOT_HEADER, { name: 'SnapshotHeader', message: snapshotHeaderRecord, hasVersionField: true }],
  [ControlType.SNAPSHOT_FOOTER, { name: 'SnapshotFooter', message: snapshotFooterRecord, hasVersionField: true }],
  [ControlType.KRAFT_VERSION, { name: 'KRaftVersion', message: kRaftVersionRecord, hasVersionField: true }],
  [ControlType.KRAFT_VOTERS, { name: 'KRaftVoters', message: votersRecord, hasVersionField: true }],
] as readonly (readonly [number, ControlRecord])[]);

function contentOf(bytes: Uint8Array, start: number, end: number): Content | null {
  return start < 0 ? null : new Content(bytes, start, end);
}

function sizeOf(content: Content | null): number {
  return content === null ? -1 : content.end - content.start;
}
