import { ByteWriter, viewOf } from '../../../src/base/bytes.ts';
import { parseDirectoryName } from '../../../src/log/directory_name.ts';
import { METADATA_TOPIC } from '../../../src/metadata/metadata_topic.ts';
import {
  baseOffsetOf,
  computeCrc,
  CRC_AT,
  crcOf,
  LENGTH_AT,
  LOG_OVERHEAD,
  recordCountOf,
  RECORDS_AT,
  sizeOf,
} from '../../../src/protocol/record_batch.ts';
import { RecordWalker } from '../../../src/protocol/records.ts';
import type { SimDisk } from '../ports/sim_disk.ts';
import { simKernels } from '../ports/sim_kernels.ts';

/** The key of records that nobody misses. Compaction removes all but the last. */
export const FILLER = -1;
/** Large enough that a few records fill a sector, which a power cut can lose. */
const VALUE_BYTES = 56;
const TIMESTAMP_MS = 1_750_000_000_000;

/** A record in a file or a response. Its key is a number that no other record of the run has, or `FILLER`. */
export interface NumberedRecord {
  readonly number: number;
  readonly offset: number;
}

/** Encodes a batch with a record for each number. All records have the same size. */
export function batchOf(numbers: readonly number[], baseOffset = 0, leaderEpoch = -1): Uint8Array {
  const writer = new ByteWriter(simKernels.encodeText);
  writer.int64(baseOffset);
  writer.int32(0);
  writer.int32(leaderEpoch);
  writer.int8(2);
  writer.int32(0);
  writer.int16(0);
  writer.int32(numbers.length - 1);
  writer.int64(TIMESTAMP_MS);
  writer.int64(TIMESTAMP_MS);
  writer.int64(-1);
  writer.int16(-1);
  writer.int32(-1);
  writer.int32(numbers.length);
  for (const [index, number] of numbers.entries()) {
    writer.varint(10 + VALUE_BYTES);
    writer.int8(0);
    writer.varlong(0);
    writer.varint(index);
    writer.varint(4);
    writer.int32(number);
    writer.varint(VALUE_BYTES);
    writer.raw(new Uint8Array(VALUE_BYTES).fill(0x55));
    writer.varint(0);
  }
  const batch = writer.copyWritten();
  const view = viewOf(batch);
  view.setInt32(LENGTH_AT, batch.length - LOG_OVERHEAD);
  view.setUint32(CRC_AT, computeCrc(batch, 0, batch.length, simKernels));
  return batch;
}

/** Returns the records of all batches that are complete and have the right checksum. */
export function recordsIn(bytes: Uint8Array): NumberedRecord[] {
  const view = viewOf(bytes);
  const found: NumberedRecord[] = [];
  const walker = new RecordWalker();
  for (let at = 0, size = 0; at + RECORDS_AT <= bytes.length; at += size) {
    size = sizeOf(view, at);
    if (size < RECORDS_AT || at + size > bytes.length) break;
    if (crcOf(view, at) !== computeCrc(bytes, at, size, simKernels)) continue;
    walker.reset(bytes, at + RECORDS_AT, at + size, recordCountOf(view, at), baseOffsetOf(view, at), 0);
    while (walker.next()) found.push({ number: view.getInt32(walker.keyStart), offset: walker.offset });
  }
  return found;
}

/** Whether the batch at this position is sound and has no records, as compaction can leave it. */
export function isEmptyBatch(bytes: Uint8Array, at: number): boolean {
  const view = viewOf(bytes);
  return recordCountOf(view, at) === 0 && crcOf(view, at) === computeCrc(bytes, at, sizeOf(view, at), simKernels);
}

/** The records on one disk. */
export interface StoredRecords {
  /** The records of each partition's log, in their order, by the name of its directory. */
  readonly logs: ReadonlyMap<string, readonly NumberedRecord[]>;
  /** The numbers of the records in all other files that are meant to stay, such as those that were set aside. */
  readonly elsewhere: ReadonlySet<number>;
}

/** Reads all files of a disk, without the help of the node that has written them. */
export function storedRecords(disk: SimDisk): StoredRecords {
  const logs = new Map<string, NumberedRecord[]>();
  const elsewhere = new Set<number>();
  for (const { path, file } of disk.tree.files()) {
    if (!SEGMENT.test(path) || path.includes(METADATA_TOPIC) || path.includes('-delete/')) continue;
    const records = recordsIn(file.contents());
    const [, , directory = '', ...rest] = path.split('/');
    if (rest.length === 1 && parseDirectoryName(directory)?.state === 'current') {
      logs.set(directory, [...(logs.get(directory) ?? []), ...records]);
    } else for (const { number } of records) elsewhere.add(number);
  }
  return { logs, elsewhere };
}

/** A compacted segment counts from the moment at which it has the ending `.swap`, because a start then completes it. */
const SEGMENT = /\.log(\.swap)?$/;

/** Returns the content of a text file, or '' if there is none. */
export function textOf(disk: SimDisk, path: string): string {
  const bytes = disk.file(path)?.contents() ?? new Uint8Array(0);
  return simKernels.decodeText(bytes, 0, bytes.length);
}
