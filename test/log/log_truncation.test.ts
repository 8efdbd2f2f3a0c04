import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogFailure } from '../../src/log/log_failure.ts';
import type { LogProducers } from '../../src/log/log_producers.ts';
import type { PartitionLog } from '../../src/log/partition_log.ts';
import { segmentPath } from '../../src/log/segment_names.ts';
import { LAST_OFFSET_DELTA_AT, LENGTH_AT, MAGIC_AT } from '../../src/protocol/record_batch.ts';
import { inArena, makeBatch, type BatchProducer } from './batches.ts';
import { concatenated, directory, LogMachine, readAll, slot } from './log_machine.ts';

const config = { segmentBytes: 400, indexIntervalBytes: 100, fileDeleteDelayMs: 10 };
const RECORDS = 30;

const batchAt = (offset: number, fill = 1, leaderEpoch = 0, producer?: BatchProducer): Uint8Array =>
  makeBatch({ baseOffset: offset, timestamps: [1e15], fill, leaderEpoch, ...(producer && { producer }) });

function append(machine: LogMachine, log: PartitionLog, batches: readonly Uint8Array[]): void {
  const { memory, start, end } = inArena(batches);
  log.stage(memory, start, end);
  assert.equal(machine.commit(log), null);
}

const numbers = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, index) => from + index);

function written(machine: LogMachine): PartitionLog {
  const log = machine.open(config);
  append(
    machine,
    log,
    numbers(0, RECORDS).map((offset) => batchAt(offset)),
  );
  return log;
}

test('a truncation syncs in the thread pool only, and readers see no segments until it has ended (I18)', () => {
  for (const isFull of [false, true]) {
    const machine = new LogMachine(1, { syncMs: [50, 50] });
    const log = written(machine);
    machine.storage.waits = (_, path) => assert.fail(`blocks on ${path}`);
    let isDone = false;
    const done = (failure: LogFailure | null): void => {
      assert.equal(failure, null);
      isDone = true;
    };
    if (isFull) log.truncateFullyAndStartAt(100, done);
    else log.truncateTo(5, done);
    assert.ok(log.isTruncating && !isDone);
    assert.equal(machine.snapshot().segmentCount, 0);
    assert.equal(log.findRemoval(), null);
    assert.throws(() => append(machine, log, [batchAt(5)]), /accepts no appends/);
    machine.world.runUntil(() => isDone, 10_000);
    machine.publish(log);
    assert.deepEqual([log.isTruncating, log.logEndOffset], [false, isFull ? 100 : 5]);
    assert.equal(machine.snapshot().segmentCount, log.segments.length);
  }
});

test('flushes, a new log start and a replacement of segments do not meet a truncation', () => {
  const machine = new LogMachine(2, { syncMs: [5, 20] });
  const log = written(machine);
  const events: string[] = [];
  const note =
    (name: string) =>
    (failure: LogFailure | null): void =>
      void events.push(`${name}: ${failure?.kind ?? 'done'}`);
  log.flush(note('flush before'));
  log.advanceLogStartOffset(3, note('start before'));
  log.truncateTo(12, note('truncation'));
  log.flush(note('flush'));
  log.advanceLogStartOffset(8, note('start'));
  log.advanceLogStartOffset(20, note('start above the end'));
  log.replaceSegments([0], note('replacement'));
  machine.world.runFor(2000);
  assert.deepEqual(events.toSorted(), [
    'flush before: done',
    'flush: done',
    'replacement: refused',
    'start above the end: refused',
    'start before: done',
    'start: done',
    'truncation: done',
  ]);
  assert.deepEqual([log.logStartOffset, log.logEndOffset, log.recoveryPoint], [8, 12, 12]);
});

test('a truncation goes on when the disk takes its steps again, and fails the log after a failed sync', () => {
  for (const operation of ['open', 'rename', 'syncDirectory', 'truncate', 'list', 'unlink'] as const) {
    for (let after = 0; after < 12; after++) {
      const machine = new LogMachine(3);
      const log = written(machine);
      machine.storage.faults.arm({ operations: [operation], after, effect: { kind: 'error', code: 'EMFILE' } });
      assert.equal(machine.truncate(log, 7), null, `${operation} ${after}`);
      machine.storage.faults.disarm();
      append(machine, log, [batchAt(7, 2)]);
      const expected = [...numbers(0, 7).map((offset) => batchAt(offset)), batchAt(7, 2)];
      assert.deepEqual(readAll(machine, machine.reader(), 0), concatenated(expected));
    }
  }
  const machine = new LogMachine(3);
  const log = written(machine);
  machine.storage.faults.arm({ operations: ['sync'], path: '.log', effect: { kind: 'error', code: 'EIO' } });
  assert.equal(machine.truncate(log, 29)?.kind, 'disk');
  assert.equal(machine.truncate(log, 10)?.kind, 'failed');
});

test('the recovery point for the checkpoint stays low from the preparation to the end of a truncation', () => {
  const machine = new LogMachine(4);
  const log = written(machine);
  log.flush(() => {});
  log.lowerRecoveryPoint(7);
  machine.world.runFor(1000);
  // The batch that contains the offset is in this segment.
  const { baseOffset } = log.segments.findLast((segment) => segment.baseOffset <= 7)!;
  assert.deepEqual([log.recoveryPoint, machine.publishedRecoveryPoint], [RECORDS, baseOffset]);
  assert.equal(machine.truncate(log, 10), null);
  assert.equal(machine.publishedRecoveryPoint, 10);
});

test('the log start for the checkpoint stays low if retention passes the offset of a prepared truncation', () => {
  const machine = new LogMachine(4);
  const log = written(machine);
  assert.equal(machine.advance(log, 2), null);
  log.lowerRecoveryPoint(7);
  assert.equal(machine.advance(log, 20), null);
  assert.equal(machine.recoveryPoints.logStartMax(slot), 2);
});

test('the recovery point for the checkpoint does not pass an epoch that the file of leader epochs does not have yet', () => {
  const machine = new LogMachine(5);
  const log = written(machine);
  assert.equal(machine.flush(log), null);
  machine.world.runFor(1000);
  assert.equal(machine.publishedRecoveryPoint, RECORDS);
  machine.storage.faults.arm({
    operations: ['sync'],
    path: 'leader-epoch',
    effect: { kind: 'stall', milliseconds: 5000 },
  });
  append(machine, log, [batchAt(RECORDS, 1, 4), batchAt(RECORDS + 1, 1, 4)]);
  assert.equal(machine.flush(log), null);
  assert.deepEqual([log.recoveryPoint, machine.publishedRecoveryPoint], [RECORDS + 2, RECORDS]);
  machine.world.runFor(6000);
  assert.equal(machine.publishedRecoveryPoint, RECORDS + 2);
});

test('an epoch without records at the end of the log is forgotten, as in Apache Kafka', () => {
  const machine = new LogMachine(6);
  const log = machine.open(config);
  append(machine, log, [batchAt(0, 1, 2), batchAt(1, 1, 2)]);
  log.beginLeaderEpoch(5);
  assert.equal(machine.truncate(log, 2), null);
  assert.deepEqual([log.leaderEpochs.size, log.leaderEpochs.latestEpoch], [1, 2]);
  // The next leader may still have records of the epoch before.
  log.beginLeaderEpoch(6);
  append(machine, log, [batchAt(2, 1, 2), batchAt(3, 1, 7)]);
  assert.deepEqual([log.leaderEpochs.size, log.leaderEpochs.startOffsetAt(0), log.leaderEpochs.latestEpoch], [2, 0, 7]);
  assert.equal(machine.restartAt(log, 9), null);
  assert.equal(log.leaderEpochs.size, 0);
  machine.world.runFor(1000);
  machine.crash(true);
  assert.equal(machine.open(config).leaderEpochs.size, 0);
});

test('after a truncation, the producers and their index are those of a full scan', () => {
  for (let seed = 0; seed < 60; seed++) {
    const machine = new LogMachine(seed);
    const { random } = machine.world;
    const log = machine.open(config);
    const producers = [3, 4].map((id) => ({ id, epoch: 0, baseSequence: 0, isOpen: false }));
    for (let offset = 0; offset < 40; offset++) {
      const producer = random.pick(producers);
      const { id, epoch, baseSequence, isOpen } = producer;
      if (isOpen && random.chance(0.4)) {
        const marker = { isAbort: random.chance(0.7), coordinatorEpoch: 1 };
        append(machine, log, [batchAt(offset, 1, 0, { id, epoch, baseSequence: -1, marker })]);
        producer.isOpen = false;
      } else {
        append(machine, log, [batchAt(offset, 1, 0, { id, epoch, baseSequence, isTransactional: true })]);
        producer.baseSequence++;
        producer.isOpen = true;
      }
    }
    assert.equal(machine.truncate(log, random.between(0, 40)), null);
    const found = describe(log.producers);
    const indexes = machine.names().filter((name) => name.endsWith('.txnindex'));
    const contents = indexes.map((name) => machine.contents(`${directory}/${name}`));
    assert.equal(log.close(false), null);
    for (const name of machine.names()) {
      if (/\.(snapshot|txnindex)$/.test(name)) machine.disk.unlink(`${directory}/${name}`);
    }
    machine.restart();
    const scanned = machine.open(config);
    assert.deepEqual(found, describe(scanned.producers), `seed ${seed}`);
    assert.deepEqual(
      indexes,
      machine.names().filter((name) => name.endsWith('.txnindex')),
    );
    assert.deepEqual(
      contents,
      indexes.map((name) => machine.contents(`${directory}/${name}`)),
    );
  }
});

function describe(producers: LogProducers): unknown {
  producers.highWatermarkMoved(RECORDS * 2);
  const { state, abortedTransactions, firstUnstableOffset } = producers;
  const entries = [...state.entries()].map(({ producerId, epoch, lastSequence, batches, transactionFirstOffset }) => {
    return { producerId, epoch, lastSequence, batches, transactionFirstOffset };
  });
  entries.sort((left, right) => Number(left.producerId) - Number(right.producerId));
  return { entries, abortedTransactions, firstUnstableOffset };
}

test('after a crash at any disk call of a truncation, the log is a part of the old one or empty (I19)', () => {
  for (const isFull of [false, true]) {
    for (const gapsAllowed of [false, true]) {
      let deaths = 0;
      for (let call = 0; ; call++) {
        const machine = new LogMachine(call);
        const log = machine.open({ ...config, gapsAllowed });
        append(
          machine,
          log,
          numbers(0, RECORDS).map((offset) => batchAt(offset)),
        );
        assert.equal(machine.flush(log), null);
        machine.storage.faults.arm({ after: call, effect: { kind: 'kill', bytes: 0 } });
        let isKilled = false;
        machine.thread.processEnded = () => (isKilled = true);
        let isDone = false;
        machine.clock.defer(() => {
          if (isFull) log.truncateFullyAndStartAt(20, () => (isDone = true));
          else log.truncateTo(8, () => (isDone = true));
        });
        machine.world.runUntil(() => isKilled || isDone, 5000);
        machine.storage.faults.disarm();
        machine.crash(call % 3 !== 0);
        const opened = machine.tryOpen({ ...config, gapsAllowed });
        if (opened instanceof LogFailure) assert.fail(`call ${call}: ${opened.toString()}`);
        const { logStartOffset: start, logEndOffset: end } = opened;
        const what = `call ${call}: ${start} to ${end}`;
        if (isDone) assert.deepEqual([start, end], isFull ? [20, 20] : [0, 8], what);
        else if (isFull && start > 0) assert.equal(start, end, what);
        const expected = numbers(start, end).map((offset) => batchAt(offset));
        assert.deepEqual(readAll(machine, machine.reader(), start), concatenated(expected), what);
        if (isDone) break;
        deaths++;
      }
      assert.ok(deaths > 10, `${deaths} calls to die in`);
    }
  }
});

test('a damaged header does not make a truncation remove earlier records (I3)', () => {
  const batches = numbers(0, 6).map((offset) => batchAt(offset));
  for (const at of [LENGTH_AT - 1, LENGTH_AT + 3, MAGIC_AT, LAST_OFFSET_DELTA_AT + 3]) {
    for (const damaged of [1, 4]) {
      const machine = new LogMachine(1);
      const log = machine.open({ indexIntervalBytes: 4096 });
      append(machine, log, batches);
      machine.storage.file(segmentPath(directory, 0, '.log'))!.flipBit(damaged * batches[0]!.length + at, 2);
      const outcome = [machine.truncate(log, 4)?.kind, log.logEndOffset];
      assert.deepEqual(outcome, damaged < 4 ? ['corrupt', 6] : [undefined, 4]);
    }
  }
});

test('a damaged batch that seems to end at the offset of a truncation is not taken for the last one (I3)', () => {
  const batches = numbers(0, 6).map((offset) => batchAt(offset));
  for (const at of [LENGTH_AT - 1, LAST_OFFSET_DELTA_AT + 3]) {
    const machine = new LogMachine(1);
    const log = machine.open({ indexIntervalBytes: 4096 });
    append(machine, log, batches);
    machine.storage.file(segmentPath(directory, 0, '.log'))!.flipBit(batches[0]!.length + at, 1);
    assert.equal(machine.truncate(log, 4)?.kind, 'corrupt');
  }
});
