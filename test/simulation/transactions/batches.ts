import { ByteWriter, viewOf } from '../../../src/base/bytes.ts';
import {
  baseOffsetOf,
  computeCrc,
  crcOf,
  isControl,
  isTransactional,
  lastOffsetOf,
  leaderEpochOf,
  maxTimestampOf,
  producerEpochOf,
  producerIdOf,
  recordCountOf,
  RECORDS_AT,
  sizeOf,
} from '../../../src/protocol/record_batch.ts';
import { ControlType, RecordBatchWriter, type BatchHeader } from '../../../src/protocol/record_batch_writer.ts';
import { RecordWalker } from '../../../src/protocol/records.ts';
import { simKernels } from '../ports/sim_kernels.ts';

/** Keys and values have one character for each byte. */
export interface TextRecord {
  readonly key: string;
  readonly value: string | null;
}

export interface Batch {
  readonly baseOffset: number;
  readonly nextOffset: number;
  readonly leaderEpoch: number;
  readonly maxTimestamp: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly isTransactional: boolean;
  /** Null for a batch of records, and for a marker that compaction has emptied. */
  readonly marker: 'commit' | 'abort' | null;
  /** Empty for a marker. */
  readonly records: readonly (TextRecord & { readonly offset: number })[];
}

export const bytesOf = (text: string): Uint8Array => Buffer.from(text, 'latin1');

export function encodeBatch(header: BatchHeader, records: readonly TextRecord[]): Uint8Array {
  const writer = new ByteWriter(simKernels.encodeText);
  const batches = new RecordBatchWriter();
  batches.begin(writer, header);
  for (const { key, value } of records) {
    batches.append(header.baseTimestamp, bytesOf(key), value === null ? null : bytesOf(value));
  }
  batches.end(simKernels);
  return writer.copyWritten();
}

/** Decodes the complete batches, none of which is compressed. Returns null if one is damaged. */
export function decodeBatches(bytes: Uint8Array): Batch[] | null {
  const view = viewOf(bytes);
  const batches: Batch[] = [];
  for (let at = 0; at + RECORDS_AT <= bytes.length && at + sizeOf(view, at) <= bytes.length; at += sizeOf(view, at)) {
    if (crcOf(view, at) !== computeCrc(bytes, at, sizeOf(view, at), simKernels)) return null;
    batches.push(decodeBatch(view, at));
  }
  return batches;
}

export function decodeBatch(view: DataView, at: number): Batch {
  const bytes = Buffer.from(view.buffer, view.byteOffset + at, sizeOf(view, at));
  const baseOffset = baseOffsetOf(view, at);
  const walker = new RecordWalker().reset(bytes, RECORDS_AT, bytes.length, recordCountOf(view, at), baseOffset, 0);
  const records: (TextRecord & { offset: number })[] = [];
  while (walker.next()) {
    const { offset, keyStart, keyEnd, valueStart, valueEnd } = walker;
    const value = valueStart < 0 ? null : bytes.toString('latin1', valueStart, valueEnd);
    records.push({ offset, key: bytes.toString('latin1', keyStart, keyEnd), value });
  }
  const type = isControl(view, at) ? records.pop()?.key.charCodeAt(3) : undefined;
  return {
    baseOffset,
    nextOffset: lastOffsetOf(view, at) + 1,
    leaderEpoch: leaderEpochOf(view, at),
    maxTimestamp: maxTimestampOf(view, at),
    producerId: producerIdOf(view, at),
    producerEpoch: producerEpochOf(view, at),
    isTransactional: isTransactional(view, at),
    marker: type === undefined ? null : type === ControlType.COMMIT ? 'commit' : 'abort',
    records,
  };
}
