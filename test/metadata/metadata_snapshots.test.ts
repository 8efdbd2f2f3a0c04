import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetadataSnapshots, type SnapshotConfig } from '../../src/metadata/metadata_snapshots.ts';
import { noSink } from '../../src/metadata/batch_records.ts';
import type { MetadataReader } from '../../src/metadata/metadata_reader.ts';
import type { QuorumLog } from '../../src/metadata/quorum_log.ts';
import type { SnapshotId } from '../../src/metadata/snapshot_files.ts';
import { takeSnapshot, type SnapshotTask, type TakenSnapshot } from '../../src/metadata/snapshot_task.ts';
import { readSnapshot } from '../../src/metadata/snapshot_reader.ts';
import { PublishedOffset, publishedOffsetBytes } from '../../src/metadata/published_offset.ts';
import { unpack } from '../log/kafka_directories.ts';
import { LogMachine } from '../log/log_machine.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import {
  alone,
  appendTopics,
  directory,
  lead,
  names,
  open,
  segments,
  sync,
  topicsIn,
  truncate,
  tryOpen,
} from './quorum_log_fixture.ts';

const config = { segmentBytes: 700, segmentMs: 1_000_000_000, fileDeleteDelayMs: 0 };
const everything: SnapshotConfig = {
  bytesBetweenSnapshotsMax: 1,
  snapshotIntervalMsMax: 0,
  retentionBytesMax: -1,
  retentionMsMax: -1,
};

function snapshotsIn(machine: LogMachine, at = directory): string[] {
  return machine.names(at).filter((name) => name.includes('.checkpoint') && !name.startsWith('leader'));
}

/** Manages the snapshots of a log. Their tasks run when the test calls `work`. */
class Harness {
  readonly snapshots: MetadataSnapshots;
  readonly publishedOffset = new PublishedOffset(new SharedArrayBuffer(publishedOffsetBytes(1)));
  readonly said: string[] = [];
  readonly #machine: LogMachine;
  readonly #log: QuorumLog;
  #committed: MetadataReader;
  isInTransaction = false;
  fetchedFrom = Infinity;
  waiting: { task: SnapshotTask; done: (outcome: TakenSnapshot | null) => void } | null = null;

  constructor(machine: LogMachine, log: QuorumLog, overrides: Partial<SnapshotConfig> = {}) {
    this.#machine = machine;
    this.#log = log;
    this.#committed = log.reader();
    const { disk, clock } = machine;
    this.snapshots = new MetadataSnapshots({
      disk,
      kernels: simKernels,
      clock,
      config: { ...everything, ...overrides },
      log,
      committed: () => this.#committed,
      fetchedFrom: () => this.fetchedFrom,
      publishedOffset: this.publishedOffset,
      isInTransaction: () => this.isInTransaction,
      run: (range, done) => {
        this.waiting = { task: { ...range, partitionsMax: 1000 }, done };
      },
      warn: (message, why) => this.said.push(`${message}: ${why}`),
      failed: (why) => this.said.push(`failed: ${why}`),
    });
  }

  /** Reads the log up to its end or up to `offset`, as control does with each commit. */
  commit(offset = this.#log.endOffset): void {
    assert.equal(this.#committed.readTo(offset, noSink), null);
  }

  /** Removes what exceeds the retention, and waits until nothing is left to remove. */
  clean(): void {
    this.snapshots.clean();
    this.#machine.world.runAll();
  }

  /** Runs the waiting task. Returns false if there is none. */
  work(): boolean {
    if (this.waiting === null) return false;
    const { task, done } = this.waiting;
    this.waiting = null;
    const { disk, clock } = this.#machine;
    done(takeSnapshot(structuredClone(task), { disk, clock, kernels: simKernels }));
    return true;
  }
}

/** Writes a log of many segments, with a snapshot whenever the number of topics is in `marks`. */
function withSnapshots(
  seed: number,
  topics: number,
  marks: readonly number[],
  overrides: Partial<SnapshotConfig> = {},
) {
  const machine = new LogMachine(seed);
  const log = lead(machine, 1, { config });
  const harness = new Harness(machine, log, overrides);
  let nowMs = machine.clock.monotonicMs();
  for (let number = 0; number < topics; number++) {
    appendTopics(log, 1, number, number + 1);
    harness.commit();
    if (!marks.includes(number + 1)) continue;
    harness.snapshots.tick(nowMs++);
    assert.ok(harness.work());
  }
  assert.deepEqual(harness.said, []);
  assert.equal(sync(machine, log), null);
  return { machine, log, harness };
}

test('a start reads the newest snapshot and the log after it, and finds all topics', () => {
  const { machine, log } = withSnapshots(1, 20, [7, 8, 15]);
  assert.equal(snapshotsIn(machine).length, 3);
  machine.crash(true);
  const again = open(machine, { config });
  assert.deepEqual(topicsIn(again), names(20));
  assert.deepEqual([again.start.snapshot?.endOffset, again.endOffset], [3 + 15 * 3, log.endOffset]);
  const reader = again.reader();
  assert.equal(reader.readTo(again.endOffset, noSink), null);
  assert.ok(reader.bytesRead < log.sizeBytes / 2);
});

test('a start uses the previous snapshot if any byte of the newest one is damaged', () => {
  const { machine } = withSnapshots(1, 12, [5, 10]);
  const path = `${directory}/${snapshotsIn(machine).at(-1)!}`;
  const bytes = machine.contents(path);
  for (let at = 0; at < bytes.length; at += 3) {
    machine.crash(false);
    const damaged = bytes.slice();
    damaged[at]! ^= 4;
    machine.put(path, at % 2 === 0 ? damaged : bytes.slice(0, at));
    const log = open(machine, { config });
    assert.deepEqual(topicsIn(log), names(12));
    const used = log.start.snapshot?.endOffset;
    // Damage of the leader epoch is not detected, because the checksum of a batch does not cover it.
    if (used !== 3 + 5 * 3) assert.equal(log.damagedSnapshots.length, 0, `byte ${at}`);
    else assert.match(log.damagedSnapshots[0]!, /is damaged|not between header and footer|wrong place/);
  }
});

test('the first segments can be removed after a snapshot; without a valid snapshot such a log is refused', () => {
  const { machine, log, harness } = withSnapshots(1, 30, [10, 20, 25], { retentionBytesMax: 0 });
  harness.clean();
  assert.equal(snapshotsIn(machine).length, 3, 'a thread still reads the first segments');
  harness.publishedOffset.applied(1, log.endOffset);
  harness.clean();
  assert.deepEqual(harness.said, []);
  const kept = snapshotsIn(machine);
  assert.equal(kept.length, 2);
  assert.ok(log.startOffset > 10 * 3 && log.startOffset <= 3 + 20 * 3);
  assert.equal(segments(machine)[0], log.startOffset);
  machine.crash(true);
  assert.deepEqual(topicsIn(open(machine, { config })), names(30));
  for (const name of kept.toReversed()) {
    machine.crash(false);
    const path = `${directory}/${name}`;
    machine.put(path, machine.contents(path).slice(0, 100));
    const again = tryOpen(machine, { config, configured: alone });
    if (name === kept[1]) assert.deepEqual(topicsIn(again as QuorumLog), names(30), 'the other snapshot is enough');
    else assert.match(again as string, /is damaged.*contains the offsets .*Copy the newest snapshot/);
  }
  assert.deepEqual(snapshotsIn(machine), kept, 'nothing was deleted');
});

test('removes the file of an interrupted snapshot, and refuses a log that ends before its snapshot', () => {
  const { machine, log } = withSnapshots(1, 3, [3]);
  assert.equal(log.close(true), null);
  machine.put(`${directory}/00000000000000000099-0000000001.checkpoint.part`, new Uint8Array(10));
  machine.crash(false);
  assert.deepEqual(topicsIn(open(machine, { config })), names(3));
  assert.equal(snapshotsIn(machine).length, 1);
  machine.crash(false);
  for (const base of segments(machine)) machine.disk.unlink(`${directory}/${String(base).padStart(20, '0')}.log`);
  assert.match(tryOpen(machine, { config }) as string, /recovery point/);
});

test('a snapshot is due after enough bytes, or after enough time if there are new records, but not in a transaction', () => {
  const machine = new LogMachine(1);
  const log = lead(machine);
  const nowMs = machine.clock.monotonicMs();
  const bySize = new Harness(machine, log, { bytesBetweenSnapshotsMax: 1000 });
  const byTime = new Harness(machine, log, { bytesBetweenSnapshotsMax: 1e9, snapshotIntervalMsMax: 5000 });
  bySize.snapshots.tick(nowMs + 1e6);
  assert.equal(bySize.waiting, null);
  byTime.snapshots.tick(nowMs + 4999);
  assert.equal(byTime.waiting, null);
  appendTopics(log, 1, 0, 8);
  byTime.commit();
  bySize.commit();
  byTime.isInTransaction = true;
  byTime.snapshots.tick(nowMs + 5000);
  assert.equal(byTime.waiting, null);
  byTime.isInTransaction = false;
  byTime.snapshots.tick(nowMs + 5000);
  bySize.snapshots.tick(nowMs + 5000);
  assert.notEqual(bySize.waiting, null);
  assert.ok(byTime.work());
  byTime.snapshots.tick(nowMs + 5_000_000);
  assert.equal(byTime.waiting, null, 'nothing new was written');
});

test('a snapshot that does not fit on the disk is removed and tried again, and a failing disk is reported', () => {
  const machine = new LogMachine(1);
  const log = lead(machine);
  appendTopics(log, 1, 0, 8);
  const harness = new Harness(machine, log);
  harness.commit();
  const nowMs = machine.clock.monotonicMs();
  const { storage } = machine;
  storage.options = { ...storage.options, capacityBytes: storage.usedBytes + 300 };
  harness.snapshots.tick(nowMs);
  harness.work();
  assert.match(harness.said.pop()!, /cannot write a snapshot of the metadata.*ENOSPC/);
  assert.deepEqual(snapshotsIn(machine), []);
  storage.options = { ...storage.options, capacityBytes: Infinity };
  harness.snapshots.tick(nowMs + 59_000);
  assert.equal(harness.waiting, null);
  harness.snapshots.tick(nowMs + 100_000);
  storage.faults.arm({ operations: ['sync'], path: '.part', effect: { kind: 'error', code: 'EIO' } });
  harness.work();
  assert.match(harness.said.pop()!, /^failed: .*EIO/);
});

test('removes snapshots older than the retention, but never the two newest ones', () => {
  const { machine, log, harness } = withSnapshots(1, 30, [10, 20, 30], { retentionMsMax: 1000 });
  harness.publishedOffset.applied(1, log.endOffset);
  machine.wall.jump(-machine.clock.wallMs() + 1_500);
  harness.clean();
  assert.equal(snapshotsIn(machine).length, 3, 'the timestamps of the records start at 1000');
  machine.wall.jump(100_000);
  harness.clean();
  assert.equal(snapshotsIn(machine).length, 2);
  assert.deepEqual(harness.said, []);
});

test('a snapshot contains only committed records, although the log has more (I10)', () => {
  const machine = new LogMachine(1);
  const log = lead(machine, 1, { config });
  appendTopics(log, 1, 0, 5);
  const committed = log.endOffset;
  appendTopics(log, 1, 5, 9);
  assert.equal(sync(machine, log), null);
  const harness = new Harness(machine, log);
  harness.commit(committed);
  harness.snapshots.tick(machine.clock.monotonicMs());
  assert.ok(harness.work());
  assert.deepEqual(log.newestSnapshot, { endOffset: committed, epoch: 1 });
  assert.equal(truncate(machine, log, committed), null);
  assert.equal(log.appendLeaderChange(2, 2, [], 1), null);
  assert.deepEqual(topicsIn(log), names(5));
  machine.crash(true);
  assert.deepEqual(topicsIn(open(machine, { config })), names(5));
});

test('old records stay while a follower still fetches them, unless the log is too large', () => {
  const { machine, log, harness } = withSnapshots(1, 30, [5, 10, 20, 30], { retentionMsMax: 1000 });
  harness.publishedOffset.applied(1, log.endOffset);
  machine.wall.jump(100_000 - machine.clock.wallMs());
  harness.fetchedFrom = 3 + 10 * 3;
  harness.clean();
  assert.equal(snapshotsIn(machine).length, 3, 'the follower needs the records after the second one');
  assert.ok(log.startOffset <= harness.fetchedFrom);
  const limited = new Harness(machine, log, { retentionBytesMax: 0 });
  limited.fetchedFrom = harness.fetchedFrom;
  limited.publishedOffset.applied(1, log.endOffset);
  limited.clean();
  assert.equal(snapshotsIn(machine).length, 2);
  assert.ok(log.startOffset > harness.fetchedFrom);
});

/** Returns the records of a snapshot as text. Sorted, because the order of the topics depends on how they were read. */
function recordsOf(machine: LogMachine, at: string, id: SnapshotId): string[] {
  const lines: string[] = [];
  const facts = readSnapshot(machine.disk, simKernels, at, id, {
    record(type, version, fields) {
      lines.push(`${type} ${version} ${Buffer.from(fields.copy(fields.remaining)).toString('hex')}`);
      return null;
    },
    control: () => null,
  });
  assert.notEqual(typeof facts, 'string', JSON.stringify(facts));
  return lines.toSorted();
}

test('the metadata of Apache Kafka gives the same image from a snapshot and from the whole log', () => {
  const taken = [true, false].map((hasSnapshots) => {
    const machine = new LogMachine(1);
    unpack('clean', machine);
    const at = '/d1/__cluster_metadata-0';
    assert.deepEqual(snapshotsIn(machine, at).length, 3);
    if (!hasSnapshots) for (const name of snapshotsIn(machine, at)) machine.disk.unlink(`${at}/${name}`);
    const log = open(machine, { directory: '/d1/__cluster_metadata-0', isClean: true });
    const { start, endOffset } = log;
    const { disk, clock } = machine;
    const outcome = takeSnapshot({ start, endOffset, partitionsMax: 1000 }, { disk, clock, kernels: simKernels });
    assert.equal(outcome.why, null);
    return recordsOf(machine, at, outcome.start!.snapshot!);
  });
  assert.ok(taken[0]!.length > 100);
  assert.deepEqual(taken[0], taken[1]);
});

test('a lack of descriptors only puts the retention off', () => {
  const machine = new LogMachine(1);
  const control = new Harness(machine, lead(machine));
  for (const code of ['EMFILE', 'EIO'] as const) {
    machine.storage.faults.arm({ operations: ['list'], effect: { kind: 'error', code } });
    control.snapshots.clean();
    assert.equal(control.said.length, code === 'EIO' ? 1 : 0);
  }
});
