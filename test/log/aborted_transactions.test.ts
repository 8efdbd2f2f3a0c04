import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { AbortedTransactions } from '../../src/log/aborted_transactions.ts';
import { TransactionFates } from '../../src/log/compaction/transaction_fates.ts';
import type { PartitionLog } from '../../src/log/partition_log.ts';
import { ReadPosition, ReadResult } from '../../src/log/read_position.ts';
import { segmentPath } from '../../src/log/segment_names.ts';
import { checksumOf, encodeAbortedTransactions, type AbortedTransaction } from '../../src/log/transaction_index.ts';
import { DiskError, type Disk } from '../../src/port/disk.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { decodeBatches, planAll } from './compaction/compaction_machine.ts';
import { concatenated, directory, LogMachine, readAll, succeeded } from './log_machine.ts';
import { ProducerModel, writtenOf } from './producer_model.ts';
import { writeMarker, writeRecord } from './transaction_writes.ts';

const config = { segmentBytes: 500, indexIntervalBytes: 150, fileDeleteDelayMs: 50 };
const indexPath = segmentPath(directory, 0, '.txnindex');

const kinds = {
  record: 12,
  abort: 5,
  commit: 3,
  replicate: 5,
  roll: 1,
  truncate: 2,
  stop: 1,
  kill: 1,
  deleteRecords: 2,
  expire: 1,
  startOver: 1,
};
type Kind = keyof typeof kinds;

/** A log and its model, to which the same happens. */
class Run {
  readonly #machine = new LogMachine(1);
  readonly #model = new ProducerModel();
  #log = this.#machine.open(config);
  #aborted = this.#machine.abortedTransactions();
  #highWatermark = 0;
  /** Markers below this offset may be in a snapshot, which does not say whether they are replicated. */
  #restoredTo = 0;

  perform(kind: Kind, number: number): void {
    const machine = this.#machine;
    const log = this.#log;
    const between = (from: number, to: number): number => from + (number % (to - from + 1));
    if (kind === 'record') this.#model.written.push(writtenOf(writeRecord(machine, log, number % 4))!);
    if (kind === 'abort' || kind === 'commit') {
      this.#model.written.push(writtenOf(writeMarker(machine, log, number % 4, kind === 'abort'))!);
    }
    if (kind === 'replicate') this.#highWatermark = between(this.#highWatermark, log.logEndOffset);
    if (kind === 'roll') assert.equal(log.roll(), null);
    if (kind === 'truncate') this.#truncate(between(log.logStartOffset, log.logEndOffset));
    if (kind === 'stop' || kind === 'kill') this.#restart(kind === 'stop');
    if (kind === 'deleteRecords') {
      assert.equal(machine.advance(log, between(log.logStartOffset, this.#highWatermark)), null);
    }
    if (kind === 'expire') {
      log.producers.expire(Infinity, 0);
      log.producers.forgetOlderHalf();
    }
    if (kind === 'startOver') {
      this.#highWatermark = log.logEndOffset + 1 + (number % 3);
      assert.equal(machine.restartAt(log, this.#highWatermark), null);
      this.#model.written = [];
    }
    this.#check();
  }

  #truncate(offset: number): void {
    assert.equal(this.#machine.truncate(this.#log, offset), null);
    this.#model.truncate(offset);
    // A high watermark that goes back loses committed records, after an unclean election.
    this.#highWatermark = Math.min(this.#highWatermark, offset);
    this.#restoredTo = offset;
  }

  #restart(isClean: boolean): void {
    const { logStartOffset, logEndOffset } = this.#log;
    if (isClean) assert.equal(this.#log.close(true), null);
    const { recoveryPoint } = this.#log;
    this.#machine.restart();
    this.#log = this.#machine.open(config, { logStartOffset, recoveryPoint, cleanShutdown: isClean });
    this.#aborted = this.#machine.abortedTransactions();
    this.#restoredTo = logEndOffset;
  }

  #check(): void {
    const log = this.#log;
    const model = this.#model;
    const highWatermark = this.#highWatermark;
    const open = [...log.producers.state.entries()].filter((entry) => entry.isInTransaction);
    assert.deepEqual(
      new Map(open.map((entry) => [entry.producerId, entry.transactionFirstOffset])),
      new Map(model.openTransactions().map(({ producerId, firstOffset }) => [producerId, firstOffset])),
    );
    const stableAt = (offset: number): number =>
      Math.min(highWatermark, Math.max(log.logStartOffset, model.lastStableOffset(offset)));
    const stable = log.lastStableOffset(highWatermark);
    assert.ok(stable >= stableAt(highWatermark), 'the last stable offset is not held back');
    assert.ok(stable <= stableAt(Math.max(highWatermark, this.#restoredTo)), 'no undecided record is stable');
    const reader = this.#machine.reader();
    for (let from = log.logStartOffset; from < stable; from += 2) {
      for (const to of [from + 1, stable]) {
        const found = collect(this.#machine, this.#aborted, from, to);
        assert.deepEqual(markersOf(found), markersOf(model.abortedIn(from, to)));
      }
    }
    if (stable > log.logStartOffset) {
      const batches = decodeBatches(readAll(this.#machine, reader, log.logStartOffset, 4096, stable));
      assert.equal(batches.at(-1)!.lastOffset, stable - 1);
      const row = this.#machine.snapshot();
      const position = new ReadPosition();
      const result = new ReadResult();
      reader.locate(row, stable - 1, position, position);
      position.isLookedUp = false;
      const range = reader.range(row, position, stable, 4096, result);
      if (range !== null) {
        const bytes = new Uint8Array(range.bytes);
        range.take(bytes);
        range.release();
        assert.deepEqual([decodeBatches(bytes).length, result.next.offset], [1, stable]);
        this.ranges++;
      }
    }
    reader.close();
  }

  /** Number of ranges for sendfile that were checked. */
  ranges = 0;
}

function markersOf(all: readonly Omit<AbortedTransaction, 'lastStableOffset'>[]): unknown[] {
  return all.map(({ producerId, firstOffset, lastOffset }) => [producerId, firstOffset, lastOffset]);
}

function collect(machine: LogMachine, aborted: AbortedTransactions, from: number, to: number): AbortedTransaction[] {
  const found: AbortedTransaction[] = [];
  assert.equal(aborted.collect(machine.snapshot(), from, to, found), 'found');
  return found;
}

test('open and aborted transactions and the last stable offset follow the log, whatever happens to it', async () => {
  const kind = fc.oneof(
    ...Object.entries(kinds).map(([name, weight]) => ({ weight, arbitrary: fc.constant(name as Kind) })),
  );
  const commands = fc.array(fc.tuple(kind, fc.nat(100)), { maxLength: 70, size: 'max' });
  let ranges = 0;
  await fc.assert(
    fc.property(commands, (all) => {
      const run = new Run();
      for (const [each, number] of all) run.perform(each, number);
      ranges += run.ranges;
    }),
    { numRuns: 100, seed: 1 },
  );
  assert.ok(ranges > 0);
});

/** Opens a log whose first segment has one aborted transaction. */
function withAborted(): { machine: LogMachine; log: PartitionLog } {
  const machine = new LogMachine(1);
  const log = machine.open(config);
  writeRecord(machine, log, 1);
  writeMarker(machine, log, 1, true);
  return { machine, log };
}

test('an open transaction is remembered when all its records are deleted', () => {
  for (const commands of [
    ['deleteRecords', 'kill'],
    ['deleteRecords', 'kill', 'roll', 'stop'],
    ['roll', 'deleteRecords', 'record', 'truncate'],
  ] as const) {
    const run = new Run();
    run.perform('record', 0);
    run.perform('replicate', 1);
    for (const kind of commands) run.perform(kind, kind === 'deleteRecords' ? 1 : 0);
  }
});

test('an entry that the owner is just writing is no damage, but half an entry of a closed segment is', () => {
  const { machine, log } = withAborted();
  machine.put(indexPath, concatenated([machine.contents(indexPath), new Uint8Array(10)]));
  assert.equal(collect(machine, machine.abortedTransactions(), 0, 2).length, 1);
  assert.equal(log.roll(), null);
  assert.equal(machine.abortedTransactions().collect(machine.snapshot(), 0, 2, []), 'failed');
});

const afterRefusal: Readonly<Record<string, (machine: LogMachine, log: PartitionLog) => unknown>> = {
  'the next append': (machine, log) => writeRecord(machine, log, 2),
  'the owner': (_machine, log) => log.indexAborts(),
  'a roll': (_machine, log) => log.roll(),
  'a truncation': (machine, log) => machine.truncate(log, 2),
  'a clean stop': (_machine, log) => log.close(true),
};
for (const [what, act] of Object.entries(afterRefusal)) {
  test(`an entry that a full disk has refused hides its records, until ${what} writes it`, () => {
    const machine = new LogMachine(1);
    const log = machine.open(config);
    writeRecord(machine, log, 1);
    const effect = { kind: 'error', code: 'ENOSPC' } as const;
    machine.storage.faults.arm({ operations: ['write'], path: '.txnindex', times: 3, effect });
    writeMarker(machine, log, 1, true);
    writeRecord(machine, log, 2);
    assert.equal(log.roll()?.isNoSpace, true);
    assert.deepEqual([log.failure, log.lastStableOffset(2)], [null, 0]);
    act(machine, log);
    assert.equal(log.lastStableOffset(2), 2);
    machine.row.publish();
    assert.deepEqual(markersOf(collect(machine, machine.abortedTransactions(), 0, 2)), [[1, 0, 1]]);
  });
}

test('records are discarded if the owner removes their index while it is being opened', () => {
  const { machine, log } = withAborted();
  assert.equal(log.roll(), null);
  const open: Disk['open'] = (path, mode) => {
    assert.equal(machine.deleteOldest(log, 1), null);
    machine.world.runFor(1000);
    return machine.disk.open(path, mode);
  };
  assert.equal(machine.abortedTransactions({ open } as Disk).collect(machine.snapshot(), 0, 2, []), 'changed');
});

/** Transactions of two offsets each, within one that begins at 0 and is aborted last. */
function manyAborted(count: number): AbortedTransaction[] {
  const all = Array.from({ length: count }, (_, at) => {
    return { producerId: 1, firstOffset: 2 * at + 1, lastOffset: 2 * at + 2, lastStableOffset: 0 };
  });
  return [...all, { producerId: 2, firstOffset: 0, lastOffset: 2 * count + 1, lastStableOffset: 2 * count + 2 }];
}

test('a last stable offset behind its marker, as a follower of Apache Kafka stores it, ends no search', () => {
  const { machine, log } = withAborted();
  const all = manyAborted(1000)
    .slice(0, -1)
    .map((one) => ({ ...one, lastStableOffset: 5000 }));
  const bytes = encodeAbortedTransactions(all);
  machine.put(indexPath, bytes);
  const { entries, crc } = Object.assign(log.segments[0]!, { aborted: checksumOf(simKernels, bytes) }).aborted;
  Object.assign(machine.row, { activeAborted: entries, activeAbortedCrc: crc }).publish();
  assert.deepEqual(collect(machine, machine.abortedTransactions(), 0, 3000), all);
});

test('a large index is read in parts, also when it grows, and by compaction', () => {
  const { machine, log } = withAborted();
  const all = manyAborted(150_000);
  const writeIndex = (): void => {
    const bytes = encodeAbortedTransactions(all);
    machine.put(indexPath, bytes);
    const { entries, crc } = Object.assign(log.segments[0]!, { aborted: checksumOf(simKernels, bytes) }).aborted;
    Object.assign(machine.row, { activeAborted: entries, activeAbortedCrc: crc }).publish();
  };
  writeIndex();
  let bytesRead = 0;
  const open: Disk['open'] = (path, mode) => {
    const file = machine.disk.open(path, mode);
    if (file instanceof DiskError) return file;
    const read = file.read.bind(file);
    file.read = (into, at, length, position) => {
      bytesRead += length;
      return read(into, at, length, position);
    };
    return file;
  };
  const aborted = machine.abortedTransactions({ open } as Disk);
  const check = (from: number, to: number, bytesMax: number): void => {
    bytesRead = 0;
    const expected = all.filter(({ firstOffset, lastOffset }) => firstOffset < to && lastOffset >= from);
    assert.deepEqual(collect(machine, aborted, from, to), expected);
    assert.ok(bytesRead <= bytesMax, `${bytesRead} bytes were read for offset ${from}`);
  };
  // The first search also reads each entry once, for the checksum.
  check(299_000, 299_500, 34 * all.length + 100_000);
  // The long transaction is found only behind all others, but the way there is read once.
  check(10, 500, 34 * all.length);
  check(500, 1000, 20_000);
  all.push({ producerId: 1, firstOffset: 300_002, lastOffset: 300_003, lastStableOffset: 300_004 });
  writeIndex();
  check(300_000, 300_004, 10_000);
  log.producers.highWatermarkMoved(2);
  assert.equal(log.roll(), null);
  const fates = succeeded(TransactionFates.read(machine.disk, simKernels, planAll(machine, log, -1)!));
  assert.deepEqual(fates.abortedAt(1, 300_002), all.at(-1));
});
