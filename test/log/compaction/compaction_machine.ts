import assert from 'node:assert/strict';
import { ByteWriter } from '../../../src/base/bytes.ts';
import { findCleanable } from '../../../src/log/compaction/cleanable_range.ts';
import { lastProducerBatchesIn, planCompaction } from '../../../src/log/compaction/compaction_plan.ts';
import { compactLog } from '../../../src/log/compaction/log_compaction.ts';
import type { CompactionResult, CompactionConfig, LogCompaction } from '../../../src/log/compaction/log_compaction.ts';
import type { PartitionLog } from '../../../src/log/partition_log.ts';
import type { Clock } from '../../../src/port/clock.ts';
import { CodecFailure } from '../../../src/port/codecs.ts';
import {
  baseOffsetOf,
  baseSequenceOf,
  baseTimestampOf,
  codecOf,
  hasDeleteHorizon,
  isControl,
  isLogAppendTime,
  lastOffsetOf,
  magicOf,
  maxTimestampOf,
  patchCrc,
  producerIdOf,
  recordCountOf,
  RECORDS_AT,
  sizeOf,
} from '../../../src/protocol/record_batch.ts';
import { ControlType, RecordBatchWriter } from '../../../src/protocol/record_batch_writer.ts';
import { RecordWalker } from '../../../src/protocol/records.ts';
import { realCodecs } from '../../platform/real_codecs.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { inArena, packBatch } from '../batches.ts';
import type { LogMachine } from '../log_machine.ts';
import type { ModelBatch, ModelRecord } from './compaction_model.ts';

export const codecs = realCodecs();
const text = new TextEncoder();

export const settings: CompactionConfig = {
  keyBytesMax: 1024 * 1024,
  keyLoadFactor: 0.9,
  bufferBytes: 4096,
  bytesPerSecondMax: Infinity,
  secret: [1, 2, 3, 4],
};

/** The fields of a batch without a producer, a codec and a transaction. */
export const plainBatch = {
  producerId: -1,
  baseSequence: -1,
  codec: 0,
  magic: 2,
  transaction: null,
  isMarker: false,
  horizonMs: -1,
};

/** Encodes a batch of the model. */
export function encodeModelBatch(batch: ModelBatch, isAppendTime = false): Uint8Array {
  const { baseOffset, producerId, baseSequence, transaction, isMarker, records, codec } = batch;
  const writer = new ByteWriter((string) => text.encode(string));
  const batches = new RecordBatchWriter();
  const baseTimestamp = records[0]!.timestamp;
  const producer = producerId < 0 ? {} : { producerId: BigInt(producerId), producerEpoch: 0, baseSequence };
  const isTransactional = transaction !== null;
  batches.begin(writer, {
    baseOffset,
    leaderEpoch: 0,
    baseTimestamp,
    ...producer,
    isTransactional,
    isControl: isMarker,
  });
  for (const { key, value, timestamp } of records) {
    if (isMarker) {
      const type = transaction!.isAborted ? ControlType.ABORT : ControlType.COMMIT;
      batches.appendControl(timestamp, type, Uint8Array.of(0, 0, 0, 0, 0, 1));
    } else {
      batches.append(timestamp, key === null ? null : text.encode(key), value === null ? null : text.encode(value));
    }
  }
  batches.end(simKernels);
  const plain = writer.copyWritten();
  if (isAppendTime) {
    writer.view.setInt16(21, writer.view.getInt16(21) | 8);
    patchCrc(writer.view, writer.bytes, 0, simKernels);
    return writer.copyWritten();
  }
  return codec === 0 ? plain : packBatch(plain, codec, codecs);
}

/** A batch as it is in the files, in the terms of the model. */
export interface StoredBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly producerId: number;
  readonly baseSequence: number;
  readonly codec: number;
  readonly isMarker: boolean;
  readonly records: readonly ModelRecord[];
  readonly horizonMs: number;
}

/** Decodes batches of magic 2, without the code that compacts. */
export function decodeBatches(bytes: Uint8Array): StoredBatch[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const found: StoredBatch[] = [];
  for (let at = 0; at < bytes.length; at += sizeOf(view, at)) {
    assert.equal(magicOf(view, at), 2);
    assert.equal(view.getUint32(at + 17), simKernels.crc32c(bytes, at + 21, at + sizeOf(view, at)), 'the CRC is right');
    const count = recordCountOf(view, at);
    const codec = codecOf(view, at);
    let records = bytes.slice(at + RECORDS_AT, at + sizeOf(view, at));
    if (codec !== 0) {
      const plain = codecs.decompress(codec, records, 0, records.length, 1024 * 1024);
      assert.ok(!(plain instanceof CodecFailure));
      records = plain.slice();
    }
    const appendTime = isLogAppendTime(view, at) ? maxTimestampOf(view, at) : -1;
    const walker = new RecordWalker().reset(
      records,
      0,
      records.length,
      count,
      baseOffsetOf(view, at),
      baseTimestampOf(view, at),
      appendTime,
    );
    const decoded: ModelRecord[] = [];
    const part = (start: number, end: number): string | null =>
      start < 0 ? null : simKernels.decodeText(records, start, end);
    while (walker.next()) {
      const { offset, timestamp, keyStart, keyEnd, valueStart, valueEnd } = walker;
      decoded.push({ offset, timestamp, key: part(keyStart, keyEnd), value: part(valueStart, valueEnd) });
    }
    assert.ok(!walker.failed, 'the records are well-formed');
    if (count > 0 && appendTime < 0) {
      assert.equal(maxTimestampOf(view, at), Math.max(...decoded.map((r) => r.timestamp)));
    }
    found.push({
      baseOffset: baseOffsetOf(view, at),
      lastOffset: lastOffsetOf(view, at),
      producerId: producerIdOf(view, at),
      baseSequence: baseSequenceOf(view, at),
      codec,
      isMarker: isControl(view, at),
      records: isControl(view, at) ? [] : decoded,
      horizonMs: hasDeleteHorizon(view, at) ? baseTimestampOf(view, at) : -1,
    });
  }
  return found;
}

/** Appends batches to the log, with their final offsets. */
export function append(machine: LogMachine, log: PartitionLog, batches: readonly Uint8Array[]): void {
  const { memory, start, end } = inArena(batches);
  log.stage(memory, start, end);
  assert.equal(machine.commit(log), null);
  log.producers.highWatermarkMoved(log.logEndOffset);
}

/**
 * Describes the compaction of everything below the active segment and the last stable offset. Returns null if that is
 * nothing.
 */
export function planAll(
  machine: LogMachine,
  log: PartitionLog,
  cleanedTo: number,
  overrides: Partial<LogCompaction> = {},
): LogCompaction | null {
  const stableEndOffset = Math.min(log.logEndOffset, log.producers.firstUnstableOffset);
  const { segments, logStartOffset, modifiedMs } = log;
  const range = findCleanable(
    { segments, logStartOffset, stableEndOffset, cleanedTo, modifiedMs },
    { minCompactionLagMs: 0, maxCompactionLagMs: Infinity, minCleanableDirtyRatio: 0 },
    machine.clock.wallMs(),
  );
  if (!range.isDue) return null;
  return {
    ...planCompaction(
      log,
      range,
      { deleteRetentionMs: 1000, keepsDeletions: false },
      { recordBytesMax: 0x7fff_ffff, batchBytesMax: 32 << 20 },
      lastProducerBatchesIn(log),
    ),
    ...settings,
    ...overrides,
  };
}

/** Runs a compaction, whose wall clock shows `nowMs`, and replaces the segments. */
export function compact(
  machine: LogMachine,
  log: PartitionLog,
  compaction: LogCompaction,
  nowMs = machine.clock.wallMs(),
): CompactionResult {
  const { disk } = machine;
  const clock: Clock = {
    monotonicMs: () => machine.clock.monotonicMs(),
    wallMs: () => nowMs,
    schedule: () => assert.fail('a background task has no timers'),
    defer: () => assert.fail('a background task has no events'),
  };
  const result = compactLog(compaction, { disk, clock, kernels: simKernels, codecs, pause: () => {} });
  assert.equal(result.failure, null);
  for (const { old } of result.replaced) assert.equal(machine.replace(log, old), null);
  return result;
}
