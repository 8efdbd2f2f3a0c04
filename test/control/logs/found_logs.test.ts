import assert from 'node:assert/strict';
import { test } from 'node:test';
import { uuidOfWords, ZERO_UUID } from '../../../src/base/uuid.ts';
import type { ControlPorts } from '../../../src/control/control_ports.ts';
import { FoundLogs } from '../../../src/control/logs/found_logs.ts';
import { writeOffsetCheckpoint, type OffsetCheckpointName } from '../../../src/log/checkpoint_file.ts';
import { readPartitionCheckpoints } from '../../../src/log/log_directory.ts';
import { writePartitionMetadata } from '../../../src/log/partition_metadata.ts';
import { segmentFileName } from '../../../src/log/segment_names.ts';
import type { LogDirs, PlacedLog } from '../../../src/log-dirs/log_dirs.ts';
import { CURRENT_MAGIC, LENGTH_AT, LOG_OVERHEAD, MAGIC_AT } from '../../../src/protocol/record_batch.ts';
import { LogMachine } from '../../log/log_machine.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { SimLog } from '../../simulation/ports/sim_log.ts';
import { createTopicsRequest, createTopicsResponse } from '../../../src/protocol/schema/19_create_topics.ts';
import { SmallNode } from '../../shard/small_node.ts';
import { SimThread } from '../../simulation/ports/sim_thread.ts';

type Placed = readonly (readonly [string, readonly PlacedLog[]])[];
const TOPIC = uuidOfWords(0, 0, 0, 7);
const OTHER = uuidOfWords(0, 0, 0, 8);

function machine(): { machine: LogMachine; log: SimLog; found: (isClean?: boolean, more?: Placed) => FoundLogs } {
  const one = new LogMachine(3);
  const { disk } = one;
  const log = new SimLog(one.world, 'node');
  const write = (name: OffsetCheckpointName, offset: number): void => {
    assert.equal(writeOffsetCheckpoint(disk, simKernels, '/data', name, new Map([['t-0', offset]])), null);
  };
  write('recovery-point-offset-checkpoint', 70);
  write('log-start-offset-checkpoint', 30);
  write('cleaner-offset-checkpoint', 60);
  const found = (isClean = true, more: Placed = []): FoundLogs => {
    const ports = { disk, kernels: simKernels, log } as unknown as ControlPorts;
    const directories: Partial<LogDirs> = {
      all: [{ path: '/data', id: ZERO_UUID, isClean, cleanBrokerEpoch: -1, failure: null }],
      placed: new Map([
        ['t-0', [{ directory: 0, topicId: null }]],
        ['t-1', [{ directory: 0, topicId: null }]],
        ...more,
      ]),
    };
    return new FoundLogs(ports, directories as LogDirs);
  };
  return { machine: one, log, found };
}

test('a found log has the offsets of the checkpoints, or 0 if they do not list it', () => {
  const { found } = machine();
  const logs = found();
  assert.deepEqual(logs.take('t-0', TOPIC), {
    directory: 0,
    topicId: null,
    recoveryPoint: 70,
    logStartOffset: 30,
    highWatermark: 0,
    cleanedOffset: 60,
    needsRecovery: false,
  });
  assert.equal(logs.take('t-1', TOPIC)?.recoveryPoint, 0);
  assert.equal(found(false).take('t-0', TOPIC)?.needsRecovery, true);
});

test('a partition that is created again under an old name starts empty', () => {
  const logs = machine().found();
  assert.notEqual(logs.take('t-0', TOPIC), null);
  assert.equal(logs.take('t-0', TOPIC), null);
  assert.equal(logs.take('never-0', TOPIC), null);
});

test('if two logs have the same name, a topic gets the one with its id, and the other remains', () => {
  const placed = [TOPIC, OTHER].map((topicId) => ({ directory: 0, topicId }));
  for (const [topicId, left] of [
    [TOPIC, OTHER],
    [OTHER, TOPIC],
  ] as const) {
    const logs = machine().found(true, [['n-0', placed]]);
    assert.equal(logs.take('n-0', topicId)?.topicId, topicId);
    const unknown = logs.takeUnknown().filter(([name]) => name === 'n-0');
    assert.deepEqual(
      unknown.map(([, log]) => log.topicId),
      [left],
    );
  }
  const logs = machine().found(true, [['n-0', placed]]);
  assert.equal(logs.take('n-0', uuidOfWords(9, 9, 9, 9)), null);
});

test('if two logs have the same name, one without a topic id is preferred to one of another topic', () => {
  const placed = [OTHER, null].map((topicId) => ({ directory: 0, topicId }));
  assert.equal(
    machine()
      .found(true, [['n-0', placed]])
      .take('n-0', TOPIC)?.topicId,
    null,
  );
});

test('a damaged checkpoint is logged once and counts as empty, and no log is refused', () => {
  const name = '/data/recovery-point-offset-checkpoint';
  const whole = machine().machine.contents(name);
  const text = new TextDecoder().decode(whole);
  const damages = [
    ...Array.from({ length: whole.length - 1 }, (_, length) => whole.slice(0, length + 1)),
    new TextEncoder().encode(text.replace('0\n', '9\n')),
    new TextEncoder().encode(text.replace('t 0', 't 0 0')),
    new TextEncoder().encode(text.replace('70', '7x')),
  ];
  for (const bytes of damages) {
    const { machine: one, log, found } = machine();
    one.put(name, bytes);
    const logs = found();
    assert.deepEqual([logs.take('t-0', TOPIC)?.recoveryPoint, log.lines.length], [0, 1]);
  }
});

test('the checkpoints forget a log whose directory was removed', () => {
  const { machine: one } = machine();
  const { disk } = one;
  const write = (name: OffsetCheckpointName, offsets: readonly [string, number][]): void =>
    assert.equal(writeOffsetCheckpoint(disk, simKernels, '/data', name, new Map(offsets)), null);
  write('recovery-point-offset-checkpoint', [
    ['t-0', 70],
    ['gone-0', 90],
  ]);
  write('log-start-offset-checkpoint', [
    ['t-0', 30],
    ['gone-0', 80],
  ]);
  const ports = { disk, kernels: simKernels } as unknown as ControlPorts;
  const directories: Partial<LogDirs> = {
    all: [{ path: '/data', id: ZERO_UUID, isClean: true, cleanBrokerEpoch: -1, failure: null }],
    placed: new Map([['t-0', [{ directory: 0, topicId: null }]]]),
  };
  const logs = new FoundLogs(ports, directories as LogDirs);
  assert.ok(logs.hasVanished('gone-0'));
  logs.take('t-0', TOPIC);
  assert.equal(logs.forgetOthers(new Set()), null);
  const { recoveryPoints, logStartOffsets } = readPartitionCheckpoints(disk, simKernels, '/data');
  assert.deepEqual([...recoveryPoints], [['t-0', 70]]);
  assert.deepEqual([...logStartOffsets], [['t-0', 30]]);
});

test('a topic inherits neither the log nor any checkpoint of a former one with the same name', () => {
  const { machine: one, found } = machine();
  const { disk, storage } = one;
  writeOffsetCheckpoint(disk, simKernels, '/data', 'replication-offset-checkpoint', new Map([['t-0', 70]]));
  writePartitionMetadata(disk, simKernels, '/data/t-0', OTHER);
  const forget = (newName: string) => {
    const logs = found();
    assert.equal(logs.take('t-0', TOPIC), null);
    return logs.forgetOthers(new Set([newName]));
  };
  storage.faults.arm({ operations: ['write'], times: Infinity, effect: { kind: 'error', code: 'ENOSPC' } });
  assert.deepEqual([forget('t-0')?.isNoSpace, forget('other-0')], [true, null]);
  storage.faults.disarm();
  assert.equal(forget('t-0'), null);
  const { failures, cleanerFailure, ...offsets } = readPartitionCheckpoints(disk, simKernels, '/data');
  assert.equal(cleanerFailure, null);
  assert.deepEqual([failures, Object.values(offsets).map(({ size }) => size)], [[], [0, 0, 0, 0]]);
});

test('I1: if the start cannot remove a former log from the checkpoints, a later log of that name waits for it', () => {
  const small = new SmallNode({ checkpointIntervalMs: 600_000 });
  const { node, world } = small;
  const disk = node.disk.portFor(new SimThread(world, 'test'));
  node.kill();
  writeOffsetCheckpoint(disk, simKernels, '/data', 'log-start-offset-checkpoint', new Map([['t-0', 40]]));
  const effect = { kind: 'error', code: 'EMFILE' } as const;
  node.disk.faults.arm({ operations: ['open'], path: 'log-start-offset-checkpoint.tmp', times: Infinity, effect });
  node.start();
  small.runUntil(() => node.state === 'up');
  const creation = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
  const topics = [{ name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
  small.connect().send(creation, { topics }, () => {}, assert.fail);
  world.runFor(5000);
  assert.equal(disk.exists('/data/t-0'), false);
  node.disk.faults.disarm();
  world.runFor(5000);
  assert.equal(disk.exists('/data/t-0'), true);
  assert.equal(readPartitionCheckpoints(disk, simKernels, '/data').logStartOffsets.size, 0);
});

test('I1: a checkpoint that the start cannot read is replaced before any log is created', () => {
  const { machine: one, found } = machine();
  const { disk, storage } = one;
  const path = 'log-start-offset-checkpoint';
  writeOffsetCheckpoint(disk, simKernels, '/data', path, new Map([['gone-0', 40]]));
  storage.faults.arm({ operations: ['read'], path, effect: { kind: 'error', code: 'EIO' } });
  assert.equal(found().forgetOthers(new Set()), null);
  assert.equal(readPartitionCheckpoints(disk, simKernels, '/data').logStartOffsets.size, 0);
});

test('I1: a checkpoint that the start can neither read nor replace may list any log', () => {
  const { machine: one, found } = machine();
  const path = 'log-start-offset-checkpoint';
  writeOffsetCheckpoint(one.disk, simKernels, '/data', path, new Map([['gone-0', 40]]));
  one.storage.faults.arm({ operations: ['open'], path, times: Infinity, effect: { kind: 'error', code: 'EMFILE' } });
  const logs = found();
  assert.equal(logs.forgetOthers(new Set()), null);
  assert.equal(logs.mayBeListed(0, 'gone-0'), true);
  assert.match(String(found().forgetOthers(new Set(['gone-0']))), /EMFILE/);
});

test("I12: if the start cannot read the cleaner's checkpoint, it stays and may list any log", () => {
  const { machine: one, found } = machine();
  const effect = { kind: 'error', code: 'ENFILE' } as const;
  one.storage.faults.arm({ operations: ['open'], path: 'cleaner-offset-checkpoint', times: Infinity, effect });
  const [logs, withNewLog] = [found(), found()];
  one.storage.faults.disarm();
  assert.equal(logs.forgetOthers(new Set()), null);
  assert.equal(logs.mayBeListed(0, 't-0'), true);
  assert.match(String(withNewLog.forgetOthers(new Set(['t-0']))), /ENFILE/);
  assert.deepEqual([...readPartitionCheckpoints(one.disk, simKernels, '/data').cleanedOffsets], [['t-0', 60]]);
});

test('I1: a log counts as emptied if a crash has left only zeros or a torn first batch', () => {
  const isEmptied = (bytes: Uint8Array, baseOffset = 70): boolean => {
    const { machine: one, found } = machine();
    const offsets = new Map([['t-0', 100]]);
    assert.equal(writeOffsetCheckpoint(one.disk, simKernels, '/data', 'replication-offset-checkpoint', offsets), null);
    one.disk.makeDirectory('/data/t-0');
    one.put(`/data/t-0/${segmentFileName(baseOffset, '.log')}`, bytes);
    const logs = found(false);
    logs.take('t-0', TOPIC);
    return logs.isEmptied('t-0');
  };
  const batch = new Uint8Array(100);
  new DataView(batch.buffer).setInt32(LENGTH_AT, batch.length - LOG_OVERHEAD);
  batch[MAGIC_AT] = CURRENT_MAGIC;
  assert.equal(isEmptied(new Uint8Array(4096)), true);
  assert.equal(isEmptied(batch.subarray(0, 5)), true);
  assert.equal(isEmptied(batch.subarray(0, 99)), true);
  assert.equal(isEmptied(batch), false);
  assert.equal(isEmptied(new Uint8Array(4096), 30), false, 'its owner finds damage below its recovery point');
});

test('a log counts as emptied if a crash has left no byte of its committed records', () => {
  const isEmptied = (segments: Record<string, number>, { isClean = false, highWatermark = 100 } = {}): boolean => {
    const { machine: one, found } = machine();
    const offsets = new Map([['t-0', highWatermark]]);
    assert.equal(writeOffsetCheckpoint(one.disk, simKernels, '/data', 'replication-offset-checkpoint', offsets), null);
    one.disk.makeDirectory('/data/t-0');
    for (const [name, bytes] of Object.entries(segments)) one.put(`/data/t-0/${name}`, new Uint8Array(bytes));
    const logs = found(isClean);
    logs.take('t-0', TOPIC);
    return logs.isEmptied('t-0');
  };
  const [first, last] = [segmentFileName(30, '.log'), segmentFileName(100, '.log')];
  assert.equal(isEmptied({}), true);
  assert.equal(isEmptied({ [first]: 0, [segmentFileName(30, '.index')]: 8 }), true);
  assert.equal(isEmptied({ [first]: 61, [last]: 0 }), false);
  assert.equal(isEmptied({ [`${first}.swap`]: 61 }), false, 'a compaction was being swapped in');
  assert.equal(isEmptied({ [last]: 0 }), false, 'retention has deleted all records since the checkpoint');
  assert.equal(isEmptied({}, { highWatermark: 30 }), false, 'the log had no records');
  assert.equal(isEmptied({}, { isClean: true }), false, 'its owner finds it below its recovery point');
});
