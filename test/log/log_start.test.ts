import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recoverLog } from '../../src/log/log_recovery.ts';
import { markNameOf } from '../../src/log/log_start_mark.ts';
import type { PartitionLog } from '../../src/log/partition_log.ts';
import { segmentFileName } from '../../src/log/segment_names.ts';
import { inArena, makeBatch } from './batches.ts';
import { assertFails, directory, LogMachine } from './log_machine.ts';
import { writeRecord } from './transaction_writes.ts';

const config = { segmentBytes: 300 };

/** Opens a log and writes 30 batches of one record to it, three or four to a segment. */
function written(machine: LogMachine): PartitionLog {
  const log = machine.open(config);
  for (let offset = 0; offset < 30; offset++) {
    const { memory, start, end } = inArena([makeBatch({ baseOffset: offset, timestamps: [1000 + offset] })]);
    log.stage(memory, start, end);
  }
  assert.equal(machine.commit(log), null);
  assert.equal(machine.flush(log), null);
  assert.ok(log.segments.length > 5);
  return log;
}

const pathOf = (name: string): string => `${directory}/${name}`;

for (const ending of ['is killed', 'loses power', 'is killed and then loses power']) {
  test(`deleted records never come back, whenever the node ${ending}`, () => {
    let visible = 0;
    for (let seed = 0; seed < 60; seed++) {
      const machine = new LogMachine(seed);
      const log = written(machine);
      log.advanceLogStartOffset(17, () => {});
      machine.world.runFor(machine.world.random.between(0, 20) / 2);
      let seen = log.logStartOffset;
      if (seen === 17) visible++;
      machine.crash(ending === 'loses power');
      if (ending === 'is killed and then loses power') {
        seen = Math.max(seen, machine.open(config).logStartOffset);
        machine.crash(true);
      }
      const { logStartOffset, logEndOffset } = machine.open(config);
      assert.ok(logStartOffset === 17 || (logStartOffset === 0 && seen === 0), `${seed}: ${logStartOffset}`);
      assert.equal(logEndOffset, 30);
    }
    assert.ok(visible > 0 && visible < 60, 'it ends before and after the new log start is visible');
  });
}

test('an older copy of a directory is refused with all its files, although newer checkpoints say it was deleted', () => {
  const machine = new LogMachine(1);
  written(machine).close(true);
  const names = machine.names();
  machine.restart();
  assertFails(machine.tryOpen(config, { logStartOffset: 50, recoveryPoint: 60 }), 'missing');
  assert.deepEqual(machine.names(), names);
});

test('if a copied directory has several marks, the highest one counts and the others are deleted', () => {
  const machine = new LogMachine(2);
  written(machine).close(false);
  machine.restart();
  for (const offset of [5, 17, 11]) {
    machine.put(pathOf(`${String(offset).padStart(20, '0')}.start.deleted`), new Uint8Array(0));
  }
  const log = machine.open(config);
  assert.deepEqual([log.logStartOffset, log.logEndOffset], [17, 30]);
  const marks = machine.names().filter((name) => name.endsWith('.deleted'));
  assert.deepEqual(marks, ['00000000000000000017.start.deleted']);
});

test('a log start can be marked on a full disk, and is not raised if that is impossible', () => {
  for (const hasMetadata of [false, true]) {
    const machine = new LogMachine(3);
    const log = written(machine);
    if (hasMetadata) machine.put(pathOf('partition.metadata'), new Uint8Array(10));
    machine.storage.faults.arm({ operations: ['open'], path: '.start', effect: { kind: 'error', code: 'ENOSPC' } });
    assert.equal(machine.advance(log, 17)?.isNoSpace, hasMetadata ? undefined : true);
    assert.equal(log.logStartOffset, hasMetadata ? 17 : 0);
    machine.crash(true);
    assert.equal(machine.open(config).logStartOffset, hasMetadata ? 17 : 0);
  }
});

test('if there is no space for a new segment, the expired closed segments are removed and the active one stays', () => {
  const machine = new LogMachine(4);
  const log = written(machine);
  const active = log.activeSegmentBaseOffset;
  machine.storage.faults.arm({ operations: ['open'], path: '0030.', effect: { kind: 'error', code: 'ENOSPC' } });
  assert.equal(machine.deleteOldest(log, log.segments.length)?.isNoSpace, true);
  assert.deepEqual([log.logStartOffset, log.segments.length], [active, 1]);
});

test('a snapshot of producers from before the log start is not used, because the batches behind it are gone', () => {
  const machine = new LogMachine(5);
  const log = written(machine);
  log.close(true);
  machine.restart();
  // The newest snapshot is the one of the log end. Only an older one is left, inside a removed segment.
  const snapshots = machine.names().filter((name) => name.endsWith('.snapshot'));
  const bytes = machine.contents(pathOf(snapshots[0]!));
  for (const name of snapshots) machine.disk.unlink(pathOf(name));
  machine.put(pathOf('00000000000000000002.snapshot'), bytes);
  const reopened = machine.open(config, { cleanShutdown: true, logStartOffset: 20 });
  assert.equal(reopened.logStartOffset, 20);
  assert.ok(reopened.report.replayedBatches > 0);
  assert.ok(!machine.names().includes('00000000000000000002.snapshot'));
});

test('a truncation completes a new log start that is not synced yet, and can go below it', () => {
  for (const [truncate, expected] of [
    [20, [17, 20]],
    [10, [10, 10]],
  ] as const) {
    for (const power of [false, true]) {
      const machine = new LogMachine(6);
      const log = written(machine);
      let isDone = false;
      log.advanceLogStartOffset(17, (failure) => (isDone = failure === null));
      assert.equal(machine.truncate(log, truncate), null);
      assert.deepEqual([log.logStartOffset, log.logEndOffset], expected);
      machine.world.runFor(1000);
      assert.ok(isDone);
      machine.crash(power);
      const reopened = machine.open(config);
      assert.deepEqual([reopened.logStartOffset, reopened.logEndOffset], expected);
    }
  }
});

test('a segment whose records were all deleted is removed as soon as it is closed', () => {
  const machine = new LogMachine(7);
  const log = written(machine);
  assert.equal(machine.advance(log, 30), null);
  assert.equal(log.segments.length, 1);
  assert.equal(log.roll(), null);
  assert.deepEqual([log.segments.length, log.activeSegmentBaseOffset, log.sizeBytes], [1, 30, 0]);
});

test('a loss of power cannot take both a deleted segment and the one that follows it (I19)', () => {
  for (let seed = 0; seed < 200; seed++) {
    const machine = new LogMachine(seed);
    const log = machine.open();
    machine.disk.syncDirectory('/data');
    writeRecord(machine, log, 1);
    log.advanceLogStartOffset(1, () => {});
    if (seed % 2 === 0) machine.world.runUntil(() => !log.isStartRising, 60_000);
    if (seed % 4 === 0) {
      machine.storage.faults.arm({
        operations: ['syncDirectory'],
        times: 3,
        effect: { kind: 'error', code: 'EMFILE' },
      });
    }
    assert.equal(log.roll(), null);
    const isRemoved = (): boolean => !machine.names().includes(segmentFileName(0, '.log'));
    machine.world.runUntil(isRemoved, 60_000);
    assert.ok(isRemoved());
    machine.crash(true);
    assert.ok(machine.names().includes(segmentFileName(1, '.log')), `seed ${seed}`);
  }
});

test('producers outlive a loss of power although their segments were removed before they were synced', () => {
  for (let seed = 0; seed < 20; seed++) {
    const machine = new LogMachine(seed);
    const log = machine.open();
    for (const producerId of [1, 2]) {
      writeRecord(machine, log, producerId);
      assert.equal(machine.advance(log, log.logEndOffset), null);
      assert.equal(log.roll(), null);
    }
    assert.equal(machine.flush(log), null);
    machine.crash(true);
    assert.equal(machine.open().producers.count, 2, `seed ${seed}`);
  }
});

test('producers of a removed segment outlive a loss of power although a recovery has rewritten their snapshot', () => {
  for (let seed = 0; seed < 20; seed++) {
    const machine = new LogMachine(seed);
    const killed = machine.open();
    writeRecord(machine, killed, 1);
    assert.equal(killed.roll(), null);
    writeRecord(machine, killed, 2);
    machine.restart();
    machine.disk.syncDirectory('/data');
    const options = machine.options();
    assert.equal(recoverLog(options, options).failure, null);
    const log = machine.open({}, { cleanShutdown: true });
    assert.equal(machine.flush(log), null);
    assert.equal(machine.deleteOldest(log, 1), null);
    machine.crash(true);
    assert.equal(machine.open().producers.count, 2, `seed ${seed}`);
  }
});

test('the log start still rises after somebody has removed its mark', () => {
  const machine = new LogMachine(7);
  const log = written(machine);
  assert.equal(machine.advance(log, 1), null);
  assert.equal(machine.disk.unlink(pathOf(markNameOf(1))), null);
  assert.equal(machine.advance(log, 2), null);
  machine.crash(true);
  assert.equal(machine.open(config).logStartOffset, 2);
});
