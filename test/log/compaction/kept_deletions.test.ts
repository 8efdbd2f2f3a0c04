import assert from 'node:assert/strict';
import { test } from 'node:test';
import { viewOf } from '../../../src/base/bytes.ts';
import { isControl, patchCrc, RECORDS_AT } from '../../../src/protocol/record_batch.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { LogMachine, readAll } from '../log_machine.ts';
import { writeMarker, writeRecord } from '../transaction_writes.ts';
import { append, compact, decodeBatches, encodeModelBatch, plainBatch, planAll } from './compaction_machine.ts';

/** Returns a marker without its record, as the cleaner of Apache Kafka leaves it. */
function emptied(marker: Uint8Array, offset: number): Uint8Array {
  const header = marker.slice(0, RECORDS_AT);
  const view = viewOf(header);
  view.setBigInt64(0, BigInt(offset));
  view.setInt32(8, RECORDS_AT - 12);
  view.setInt32(57, 0);
  patchCrc(view, header, 0, simKernels);
  return header;
}

/** Writes a value, its tombstone at 1, an aborted record, its marker at 3, an emptied marker at 4, and a value. */
function withDeletions() {
  const machine = new LogMachine(1);
  const log = machine.open({ gapsAllowed: true });
  const put = (key: string, value: string | null): void => {
    const offset = log.logEndOffset;
    const records = [{ offset, key, value, timestamp: 1000 }];
    append(machine, log, [encodeModelBatch({ ...plainBatch, baseOffset: offset, lastOffset: offset, records })]);
  };
  put('a', 'old');
  put('a', null);
  writeRecord(machine, log, 7);
  append(machine, log, [emptied(writeMarker(machine, log, 7, true), 4)]);
  put('b', 'last');
  assert.equal(log.roll(), null);
  const run = (nowMs: number, keepsDeletions: boolean) => {
    const plan = planAll(machine, log, -1, { keepsDeletions, lastProducerBatches: [] })!;
    const { deletionsKept } = compact(machine, log, plan, nowMs);
    const offsets = decodeBatches(readAll(machine, machine.reader(), 0)).map(({ baseOffset }) => baseOffset);
    return { offsets, deletionsKept };
  };
  return run;
}

test('tombstones and markers stay while a replica is away, and for delete.retention.ms after its return', () => {
  const run = withDeletions();
  run(10_000, true);
  run(20_000, true);
  assert.deepEqual(run(30_000, true), { offsets: [1, 3, 4, 5], deletionsKept: 3 });
  run(40_000, false);
  assert.deepEqual(run(40_999, false), { offsets: [1, 3, 5], deletionsKept: 0 });
  assert.deepEqual(run(41_000, false).offsets, [3, 5], 'the last expired batch stays');
});

test('tombstones and markers whose time has come stay too while a replica is away', () => {
  const run = withDeletions();
  run(10_000, false);
  run(10_001, false);
  assert.deepEqual(run(20_000, true).offsets, [1, 3, 5]);
  assert.deepEqual(run(20_000, false).offsets, [3, 5]);
});

test('the header of removed tombstones stays while a replica is away, although later ones have expired', () => {
  const machine = new LogMachine(1);
  const log = machine.open({ gapsAllowed: true });
  const putAndCompact = (key: string, value: string | null, nowMs: number, keepsDeletions = false): number[] => {
    const offset = log.logEndOffset;
    const records = [{ offset, key, value, timestamp: 1000 }];
    append(machine, log, [encodeModelBatch({ ...plainBatch, baseOffset: offset, lastOffset: offset, records })]);
    assert.equal(log.roll(), null);
    compact(machine, log, planAll(machine, log, -1, { keepsDeletions })!, nowMs);
    const batches = decodeBatches(readAll(machine, machine.reader(), 0));
    return batches.filter((batch) => batch.records.length === 0).map(({ baseOffset }) => baseOffset);
  };
  putAndCompact('a', null, 10_000);
  assert.deepEqual(putAndCompact('b', null, 20_000), [0]);
  assert.deepEqual(putAndCompact('c', 'value', 30_000, true), [0]);
  assert.deepEqual(putAndCompact('d', 'value', 40_000), [1]);
});

test('I7: a header that stays only for its leader epoch opens no transaction in a copy of the log', () => {
  const machine = new LogMachine(1);
  const log = machine.open({ gapsAllowed: true });
  writeRecord(machine, log, 7);
  writeMarker(machine, log, 7, true);
  log.producers.highWatermarkMoved(log.logEndOffset);
  assert.equal(log.roll(), null);
  const copyHeader = () => {
    compact(machine, log, planAll(machine, log, -1, { latestLeaderEpoch: 1 })!);
    const other = new LogMachine(2);
    const copy = other.open({ gapsAllowed: true });
    append(other, copy, [readAll(machine, machine.reader(), 0).slice(0, RECORDS_AT)]);
    return { producers: copy.producers.count, stableEnd: copy.lastStableOffset(copy.logEndOffset) };
  };
  assert.deepEqual(copyHeader(), { producers: 1, stableEnd: 0 }, 'the last batch of a producer keeps its fields');
  log.producers.state.clear(log.logEndOffset);
  assert.deepEqual(copyHeader(), { producers: 0, stableEnd: 1 });
});

test('an emptied marker that stays only for its leader epoch is no marker any more', () => {
  const source = new LogMachine(2);
  const marker = writeMarker(source, source.open({ gapsAllowed: true }), 7, false);
  const machine = new LogMachine(1);
  const log = machine.open({ gapsAllowed: true });
  const records = [{ offset: 1, key: 'a', value: 'value', timestamp: 1000 }];
  append(machine, log, [emptied(marker, 0)]);
  append(machine, log, [encodeModelBatch({ ...plainBatch, baseOffset: 1, lastOffset: 1, records })]);
  assert.equal(log.roll(), null);
  compact(machine, log, planAll(machine, log, -1, { latestLeaderEpoch: 1, lastProducerBatches: [] })!);
  const bytes = readAll(machine, machine.reader(), 0);
  assert.deepEqual(
    decodeBatches(bytes).map(({ baseOffset }) => baseOffset),
    [0, 1],
  );
  assert.equal(isControl(viewOf(bytes), 0), false);
});

test('I7: a header that stays only for its expired tombstones opens no transaction in a copy of the log', () => {
  const machine = new LogMachine(1);
  const log = machine.open({ gapsAllowed: true });
  const records = [{ offset: 0, key: 'a', value: null, timestamp: 1000 }];
  const producer = { producerId: 7, baseSequence: 0, transaction: { isAborted: false } };
  append(machine, log, [encodeModelBatch({ ...plainBatch, ...producer, baseOffset: 0, lastOffset: 0, records })]);
  writeMarker(machine, log, 7, false);
  log.producers.highWatermarkMoved(log.logEndOffset);
  assert.equal(log.roll(), null);
  for (const nowMs of [10_000, 20_000]) {
    compact(machine, log, planAll(machine, log, -1, { lastProducerBatches: [] })!, nowMs);
  }
  const header = readAll(machine, machine.reader(), 0).slice(0, RECORDS_AT);
  assert.equal(decodeBatches(header)[0]!.horizonMs, 0);
  const other = new LogMachine(2);
  const copy = other.open({ gapsAllowed: true });
  append(other, copy, [header]);
  assert.equal(copy.lastStableOffset(copy.logEndOffset), 1);
});
