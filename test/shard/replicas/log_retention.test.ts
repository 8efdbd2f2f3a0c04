import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { produceRequest, produceResponse } from '../../../src/protocol/schema/00_produce.ts';
import { fetchRequest, fetchResponse } from '../../../src/protocol/schema/01_fetch.ts';
import { listOffsetsRequest, listOffsetsResponse } from '../../../src/protocol/schema/02_list_offsets.ts';
import { createTopicsRequest, createTopicsResponse } from '../../../src/protocol/schema/19_create_topics.ts';
import {
  incrementalAlterConfigsRequest,
  incrementalAlterConfigsResponse,
} from '../../../src/protocol/schema/44_incremental_alter_configs.ts';
import { LogRetention } from '../../../src/shard/replicas/log_retention.ts';
import { makeBatch } from '../../log/batches.ts';
import { batchesIn } from '../../simulation/checkers/retention_model.ts';
import type { LogLine } from '../../simulation/ports/sim_log.ts';
import { SmallNode } from '../small_node.ts';

const HOUR_MS = 3_600_000;
/** Longer than the interval between two checks and the delay until files are deleted. */
const CHECKED_MS = 10 * 60_000;
const TOPIC_RESOURCE = 2;
const BROKER_RESOURCE = 4;

/** A node with a topic `t` of one partition, whose segments hold about ten batches. */
class Machine extends SmallNode {
  constructor(settings: Readonly<Record<string, string>>) {
    super({ segmentBytes: 1000 });
    const configs = Object.entries(settings).map(([name, value]) => ({ name, value }));
    const topics = [{ name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs }];
    const creation = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
    assert.equal(this.ask(creation, { topics }).topics[0]!.errorCode, ErrorCode.NONE);
  }

  /** Sends `count` batches of about 100 bytes with the present time, or another one. */
  produce(count: number, timestamp = this.node.wall.nowMs()): void {
    for (let sent = 0; sent < count; sent++) {
      const records = makeBatch({ baseOffset: 0, timestamps: [timestamp], valueBytes: 30 });
      const response = this.ask(
        { request: produceRequest, response: produceResponse, version: 12 },
        { acks: -1, timeoutMs: 1000, topicData: [{ name: 't', partitionData: [{ index: 0, records }] }] },
      );
      assert.equal(response.responses[0]!.partitionResponses[0]!.errorCode, ErrorCode.NONE);
    }
  }

  set(resourceType: number, resourceName: string, name: string, value: string): void {
    const configs = [{ name, configOperation: 0, value }];
    const response = this.ask(
      { request: incrementalAlterConfigsRequest, response: incrementalAlterConfigsResponse, version: 1 },
      { resources: [{ resourceType, resourceName, configs }], validateOnly: false },
    );
    assert.equal(response.responses[0]!.errorCode, ErrorCode.NONE);
  }

  /** Returns the offset of the first record, and that after the last one. */
  range(): [number, number] {
    const [start, end] = [-2, -1].map((timestamp) => {
      const response = this.ask(
        { request: listOffsetsRequest, response: listOffsetsResponse, version: 7 },
        {
          replicaId: -1,
          isolationLevel: 0,
          topics: [
            { name: 't', partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: BigInt(timestamp) }] },
          ],
        },
      );
      return Number(response.topics[0]!.partitions[0]!.offset);
    });
    return [start!, end!];
  }

  /** Fetches up to three batches. Returns the error, and the offset after the last batch. */
  fetch(fetchOffset: number): { errorCode: number; next: number } {
    const response = this.ask(
      { request: fetchRequest, response: fetchResponse, version: 11 },
      {
        maxWaitMs: 0,
        minBytes: 0,
        topics: [{ topic: 't', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 350 }] }],
        forgottenTopicsData: [],
      },
    );
    const { errorCode, records } = response.responses[0]!.partitions[0]!;
    let next = fetchOffset;
    for (const batch of batchesIn(records ?? new Uint8Array(0))) {
      assert.equal(batch.offset, next, 'no record is skipped');
      next = batch.nextOffset;
    }
    return { errorCode, next };
  }

  /** Restarts the node, which then leads in a new epoch. */
  restart(isClean: boolean): void {
    if (isClean) this.node.stop();
    else this.node.kill();
    this.runUntil(() => this.node.state === 'down');
    this.node.start();
    this.runUntil(() => this.node.state === 'up');
  }

  /** Bytes of the partition, without removed segments. */
  get keptBytes(): number {
    const files = this.node.disk.tree.files().filter(({ path }) => /^\/data\/t-0\/\d+\.log$/.test(path));
    return files.reduce((sum, { file }) => sum + file.size, 0);
  }

  /** Returns the names of the segments' files. */
  segments(): string[] {
    return this.node.disk.tree
      .files()
      .map(({ path }) => path)
      .filter((path) => path.startsWith('/data/t-0/') && /\.log(\.deleted)?$/.test(path));
  }

  said(message: string): LogLine[] {
    return this.node.log.lines.filter((line) => line.message === message);
  }
}

test('a quiet topic becomes empty when all its records are older than retention.ms', () => {
  const machine = new Machine({ 'retention.ms': `${HOUR_MS}` });
  machine.produce(25);
  machine.world.runFor(HOUR_MS / 2);
  assert.deepEqual(machine.range(), [0, 25]);
  machine.world.runFor(HOUR_MS / 2 + CHECKED_MS);
  assert.deepEqual(machine.range(), [25, 25]);
  assert.deepEqual(machine.segments(), ['/data/t-0/00000000000000000025.log']);
  const [line, ...others] = machine.said('expired segments were removed');
  assert.equal(others.length, 0);
  const { topic, partition, segments, reason } = line!.fields;
  assert.deepEqual([topic, partition, segments, reason], ['t', 0, 3, 'retention.ms']);
  machine.produce(1);
  assert.deepEqual(machine.range(), [25, 26]);
});

test('a changed retention.bytes applies to an open log', () => {
  const machine = new Machine({});
  machine.produce(50);
  machine.world.runFor(CHECKED_MS);
  assert.equal(machine.range()[0], 0);
  machine.set(TOPIC_RESOURCE, 't', 'retention.bytes', '2000');
  machine.world.runFor(CHECKED_MS);
  // Each segment has ten batches. Without a third one, less than 2000 bytes would be left.
  assert.deepEqual(machine.range(), [20, 50]);
});

test('a changed log.retention.ms of the node applies to open logs', () => {
  const machine = new Machine({});
  machine.produce(5);
  machine.world.runFor(HOUR_MS);
  machine.set(BROKER_RESOURCE, '', 'log.retention.ms', '60000');
  machine.world.runFor(CHECKED_MS);
  assert.deepEqual(machine.range(), [5, 5]);
});

test('on a compacted topic nothing expires, but max.compaction.lag.ms closes the active segment', () => {
  const machine = new Machine({ 'max.compaction.lag.ms': `${HOUR_MS}` });
  machine.produce(5);
  // Only now, because a compacted topic refuses records without keys.
  machine.set(TOPIC_RESOURCE, 't', 'cleanup.policy', 'compact');
  machine.set(TOPIC_RESOURCE, 't', 'retention.ms', '1000');
  machine.world.runFor(HOUR_MS / 2);
  assert.equal(machine.segments().length, 1);
  machine.world.runFor(HOUR_MS);
  assert.deepEqual(machine.segments(), ['/data/t-0/00000000000000000000.log', '/data/t-0/00000000000000000005.log']);
  assert.deepEqual(machine.range(), [0, 5]);
});

test('a log whose timestamps are seconds is named once', () => {
  const machine = new Machine({ 'retention.ms': `${HOUR_MS}` });
  for (let round = 0; round < 3; round++) {
    machine.produce(2, Math.floor(machine.node.wall.nowMs() / 1000));
    machine.world.runFor(CHECKED_MS);
  }
  const lines = machine.said('the timestamps of a partition defeat retention.ms');
  assert.equal(lines.length, 1);
  assert.match(String(lines[0]!.fields['why']), /seconds/);
  assert.match(String(lines[0]!.fields['remedy']), /message\.timestamp\.type=LogAppendTime/);
});

test('a log that receives records which are old already is named, but not one whose records grow old in it', () => {
  const machine = new Machine({ 'retention.ms': `${HOUR_MS}` });
  const lines = (): LogLine[] => machine.said('the timestamps of a partition defeat retention.ms');
  machine.produce(2);
  machine.world.runFor(0.6 * HOUR_MS);
  machine.restart(true);
  machine.world.runFor(0.6 * HOUR_MS);
  assert.deepEqual([machine.range(), lines()], [[2, 2], []]);
  machine.produce(2, machine.node.wall.nowMs() - 2 * HOUR_MS);
  machine.world.runFor(CHECKED_MS);
  assert.match(String(lines()[0]?.fields['why']), /old when they arrived/);
});

test('segments that cannot be removed are logged once, and go when they can', () => {
  const machine = new Machine({ 'retention.bytes': '0' });
  machine.produce(5);
  const { faults } = machine.node.disk;
  faults.arm({ operations: ['open'], path: '/t-0/', times: Infinity, effect: { kind: 'error', code: 'EMFILE' } });
  machine.world.runFor(2 * CHECKED_MS);
  const lines = machine.node.log.lines.filter(({ message }) => message.startsWith('cannot remove all expired'));
  assert.deepEqual(
    lines.map(({ fields }) => fields['first']),
    ['t-0'],
  );
  faults.disarm();
  machine.world.runFor(CHECKED_MS);
  assert.deepEqual(machine.range(), [5, 5]);
});

test('a lagging consumer is out of range only below the log start, while segments expire and the leader changes', () => {
  const machine = new Machine({ 'retention.bytes': '3000' });
  let offset = 0;
  let outOfRange = 0;
  for (let round = 0; round < 60; round++) {
    machine.produce(5);
    machine.world.runFor(120_000);
    if (round % 20 === 10) machine.restart(round % 40 === 10);
    const { errorCode, next } = machine.fetch(offset);
    const [start, end] = machine.range();
    assert.equal(errorCode, offset < start ? ErrorCode.OFFSET_OUT_OF_RANGE : ErrorCode.NONE);
    assert.ok(offset < start || next > offset || offset === end, 'a consumer above the log start gets records');
    if (errorCode !== ErrorCode.NONE) outOfRange++;
    offset = errorCode === ErrorCode.NONE ? next : start;
  }
  assert.ok(outOfRange > 1);
});

test('under steady load, a partition has at most retention.bytes, one segment, and what one check interval brings', () => {
  const machine = new Machine({ 'retention.bytes': '5000' });
  const bytesPerMinute = 10 * 100;
  const most = 5000 + 1000 + 5 * bytesPerMinute;
  let largest = 0;
  for (let minute = 0; minute < 60; minute++) {
    machine.produce(10);
    largest = Math.max(largest, machine.keptBytes);
    machine.world.runFor(60_000);
    if (minute > 5) assert.ok(machine.keptBytes >= 5000);
  }
  assert.ok(largest <= most, `${largest} bytes`);
  assert.ok(largest > 5000 + 1000, 'the load goes on between two checks');
});

test('files of removed segments that cannot be deleted are reported, and deleted as soon as that is possible', () => {
  for (const [operation, code, filesLeft] of [
    ['rename', 'ENOSPC', 1],
    ['rename', 'EIO', 4],
    ['unlink', 'EIO', 4],
  ] as const) {
    const machine = new Machine({ 'retention.ms': '1000' });
    machine.produce(25);
    const { faults } = machine.node.disk;
    faults.arm({ operations: [operation], path: '.log', times: Infinity, effect: { kind: 'error', code } });
    machine.world.runFor(2 * 60_000);
    assert.deepEqual([machine.range(), machine.segments().length], [[25, 25], filesLeft]);
    const warnings = machine.node.log.lines.filter(({ message }) => message.startsWith('cannot delete the files'));
    assert.equal(warnings.length, filesLeft > 1 ? 1 : 0);
    faults.disarm();
    machine.world.runFor(70_000);
    assert.deepEqual(machine.segments(), ['/data/t-0/00000000000000000025.log']);
  }
});

test('the first check begins after log.initial.task.delay.ms, however short the interval is', () => {
  const clock = { monotonicMs: () => 5, wallMs: () => 0, schedule: () => ({ cancel: ignore }), defer: ignore };
  const log = { info: ignore, warn: ignore, error: ignore };
  let checks = 0;
  const all = (): IterableIterator<never> => {
    checks++;
    return [].values();
  };
  const host = {
    all,
    isOurs: () => true,
    mayRemoveRecords: () => true,
    needsSpace: () => false,
    openLogs: ignore,
    fail: ignore,
  };
  const retention = new LogRetention({ initialTaskDelayMs: 30_000, retentionCheckIntervalMs: 50 }, clock, log, host);
  assert.equal(retention.nextTickMs, 30_005);
  retention.tick(30_004);
  assert.equal(checks, 0);
  retention.tick(30_005);
  assert.equal(checks, 1);
  assert.equal(retention.nextTickMs, 30_055);
});

const ignore = (): void => {};

test('records without timestamps do not expire with an older record of their segment', () => {
  const machine = new Machine({ 'retention.ms': String(HOUR_MS) });
  machine.produce(1, machine.node.wall.nowMs() - HOUR_MS);
  machine.produce(2, -1);
  // The simulated disk has a clock of its own.
  for (const { file } of machine.node.disk.tree.files()) file.modifiedMs = machine.node.wall.nowMs();
  for (const isClean of [true, false]) {
    machine.world.runFor(CHECKED_MS);
    machine.restart(isClean);
  }
  machine.world.runFor(CHECKED_MS);
  assert.deepEqual(machine.range(), [0, 3]);
  machine.world.runFor(HOUR_MS / 2 + CHECKED_MS);
  assert.deepEqual(machine.range(), [3, 3]);
});

test('a record without a timestamp closes an old segment whose records have timestamps', () => {
  const machine = new Machine({ 'segment.ms': '1000' });
  machine.produce(1);
  machine.world.runFor(2000);
  machine.produce(1, -1);
  assert.equal(machine.segments().length, 2);
});
