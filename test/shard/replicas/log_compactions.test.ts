import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { nodeCall } from '../../../src/calls/call_header.ts';
import { Call } from '../../../src/calls/table.ts';
import { dispatchTo } from '../../calls/partial_dispatch.ts';
import { ThreadCalls } from '../../../src/calls/thread_calls.ts';
import { LogFailure } from '../../../src/log/log_failure.ts';
import type { PartitionLog } from '../../../src/log/partition_log.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { RecoveryPoints, recoveryPointsBytes } from '../../../src/shared-memory/recovery_points.ts';
import {
  abandonRequest,
  planRequest,
  planResponse,
  replaceRequest,
  replaceResponse,
} from '../../../src/calls/compaction_calls.ts';
import { LogCompactions } from '../../../src/shard/replicas/log_compactions.ts';
import type { Replica } from '../../../src/shard/replicas/replica.ts';
import { append, encodeModelBatch, plainBatch } from '../../log/compaction/compaction_machine.ts';
import { LogMachine } from '../../log/log_machine.ts';

const SLOT = 1;

/** Has a log with three closed segments planned. */
function planned(isr = [1, 2], duringFlush?: (machine: LogMachine, log: PartitionLog, policy: string[]) => void) {
  const machine = new LogMachine(1);
  const log = machine.open({ segmentBytes: 200, gapsAllowed: true });
  for (let offset = 0; offset < 4; offset++) {
    const record = { offset, key: 'a', value: 'v'.repeat(150), timestamp: 1000 };
    const batch = { ...plainBatch, baseOffset: offset, lastOffset: offset, records: [record] };
    append(machine, log, [encodeModelBatch(batch)]);
  }
  machine.publish(log);
  const running: { readonly first: number; readonly end: (failure: LogFailure | null) => void }[] = [];
  log.replaceSegments = ([first], end) => running.push({ first: first!, end });
  const { owner, calls, replica, recoveryPoints } = compactionsOf(machine, log);
  replica.leadership.isr = isr;
  let flushed!: (failure: LogFailure | null) => void;
  if (duringFlush !== undefined) mock.method(log, 'flush', (done: typeof flushed) => (flushed = done), { times: 1 });
  let keepsDeletions: boolean | undefined;
  const target = { apiVersion: 0, slot: SLOT, rowEpoch: 0 };
  calls.ask(
    1,
    nodeCall(Call.PlanCompaction, target),
    (writer) => codecOf(planRequest).encode(writer, 0, {}),
    (reader) => {
      keepsDeletions = codecOf(planResponse).decode(reader!, 0)?.plan?.keepsDeletions;
    },
  );
  if (duringFlush !== undefined) {
    duringFlush(machine, log, replica.topicConfig.cleanupPolicy);
    log.flush(flushed);
  }
  machine.world.runFor(100);
  return { machine, log, owner, calls, target, replica, keepsDeletions, running, recoveryPoints };
}

/** Asks for the replacement of each planned segment. */
function beginReplacing(isr?: number[]) {
  const { machine, owner, calls, target, replica, keepsDeletions, running, recoveryPoints } = planned(isr);
  const request = { replaced: [0, 1, 2].map((base) => ({ old: [base] })), cleanedTo: 3 };
  const responses: unknown[] = [];
  calls.ask(
    1,
    nodeCall(Call.ReplaceSegments, target),
    (writer) => codecOf(replaceRequest).encode(writer, 0, request),
    (reader) => responses.push(codecOf(replaceResponse).decode(reader!, 0)),
  );
  const cleanedTo = (): number => recoveryPoints.cleanedOffset(SLOT);
  return { machine, owner, replica, keepsDeletions, running, responses, cleanedTo };
}

test('segments are replaced in order, one group after the other, and the log then counts as compacted', () => {
  const { owner, running, responses, cleanedTo } = beginReplacing();
  for (let group = 0; group < 3; group++) {
    assert.equal(owner.nextTickMs, 0);
    owner.tick();
    assert.equal(owner.nextTickMs, Infinity, 'no turn is needed while the log works');
    owner.tick();
    assert.deepEqual(
      running.map(({ first }) => first),
      [0, 1, 2].slice(0, group + 1),
    );
    assert.equal(cleanedTo(), 0);
    running[group]!.end(null);
  }
  owner.tick();
  assert.deepEqual([responses, cleanedTo(), owner.nextTickMs], [[{ isReplaced: true }], 3, Infinity]);
});

test('a compaction ends if its log is closed or changed while segments are replaced', () => {
  const closed = beginReplacing();
  closed.owner.tick();
  closed.replica.failure = new LogFailure('failed', '', 'the log directory is offline');
  closed.owner.tick();
  assert.deepEqual([closed.responses, closed.cleanedTo()], [[{ isReplaced: false }], 0]);
  const changed = beginReplacing();
  changed.owner.tick();
  changed.running[0]!.end(new LogFailure('refused', '', 'the segments no longer exist'));
  changed.owner.tick();
  assert.deepEqual([changed.responses, changed.running.length], [[{ isReplaced: false }], 1]);
});

test('a plan keeps tombstones and markers while a replica is outside the ISR, and any other plan is then given up', () => {
  const keeping = beginReplacing([1]);
  keeping.owner.tick();
  assert.deepEqual([keeping.keepsDeletions, keeping.running.length], [true, 1]);
  for (const leadership of [
    { replicas: [1, 2], isr: [2] },
    { replicas: [3, 1, 2], isr: [1, 2] },
  ]) {
    const { owner, replica, keepsDeletions, running, responses } = beginReplacing();
    replica.leadership = leadership;
    owner.tick();
    assert.deepEqual([keepsDeletions, running, responses], [false, [], [{ isReplaced: false }]]);
  }
});

test('a log is not given up for damage that a truncation behind the planned segments can explain', () => {
  for (const isTruncated of [false, true]) {
    const { machine, log, calls, target, replica } = planned();
    if (isTruncated) assert.equal(machine.truncate(log, 3), null);
    const request = { isHopeless: true, damagedSegment: -1, why: 'the index of aborted transactions is missing' };
    calls.ask(
      1,
      nodeCall(Call.AbandonCompaction, target),
      (writer) => codecOf(abandonRequest).encode(writer, 0, request),
      () => {},
    );
    assert.equal(replica.cannotBeCompacted, !isTruncated);
  }
});

test('no plan is made if the log is truncated during its flush, because a transaction may be open there now', () => {
  const { replica } = planned([1, 2], (machine, log) => {
    assert.equal(machine.truncate(log, 2), null);
    for (let offset = 2; offset < 5; offset++) {
      const records = [{ offset, key: 'a', value: 'v'.repeat(150), timestamp: 1000 }];
      const producer = { producerId: 7, baseSequence: offset - 2, transaction: { isAborted: true } };
      append(machine, log, [
        encodeModelBatch({ ...plainBatch, ...producer, baseOffset: offset, lastOffset: offset, records }),
      ]);
    }
  });
  assert.equal(replica.compaction, null);
  const trimmed = planned([1, 2], (machine, log) => machine.advance(log, 1));
  assert.notEqual(trimmed.replica.compaction, null, 'retention does not prevent a plan');
});

test('no plan is made if the topic stops being compacted during the flush', () => {
  const { replica } = planned([1, 2], (_machine, _log, policy) => policy.fill('delete'));
  assert.equal(replica.compaction, null);
});

test('a run is given up if the configs have been changed to keep more records (I12)', () => {
  for (const [change, goesOn] of [
    [{ cleanupPolicy: ['delete'] as string[] }, false],
    [{ minCompactionLagMs: 1 }, false],
    [{ deleteRetentionMs: 1 }, false],
    [{ maxMessageBytes: 2_000_000 }, true],
  ] as const) {
    const { owner, replica, running, responses } = beginReplacing();
    replica.topicConfig = { ...replica.topicConfig, ...change };
    owner.tick();
    assert.deepEqual([running.length, responses], goesOn ? [1, []] : [0, [{ isReplaced: false }]]);
  }
});

test('a run outlasts a short doubt about the configs, but replaces nothing during a long one (I12)', () => {
  const { machine, owner, replica, running, responses } = beginReplacing();
  for (const isShort of [true, false]) {
    replica.hasFreshConfigs = false;
    owner.tick();
    assert.equal(owner.nextTickMs, machine.clock.monotonicMs() + 1000);
    machine.world.runFor(1001);
    replica.hasFreshConfigs = isShort;
    owner.tick();
    if (isShort) running[0]!.end(null);
  }
  assert.deepEqual([running.length, responses], [1, [{ isReplaced: false }]]);
});

function compactionsOf(machine: LogMachine, log: PartitionLog) {
  const { clock, row } = machine;
  const topicConfig = {
    cleanupPolicy: ['compact'],
    minCompactionLagMs: 0,
    maxCompactionLagMs: Infinity,
    minCleanableDirtyRatio: 0,
    deleteRetentionMs: 0,
    maxDecompressedMessageBytes: 1_000_000,
    maxMessageBytes: 1_000_000,
  };
  const identity = { slot: SLOT, logDirectory: 0 };
  const replica = {
    identity,
    rowEpoch: 0,
    row,
    topicConfig,
    log,
    leader: null,
    leadership: { replicas: [1, 2], isr: [1, 2] },
    failure: null as LogFailure | null,
    compaction: null,
    cannotBeCompacted: false,
    hasFreshConfigs: true,
  };
  const recoveryPoints = new RecoveryPoints(new SharedArrayBuffer(recoveryPointsBytes(2)));
  const owner = new LogCompactions(clock, recoveryPoints, {
    mayRemoveRecords: () => replica.hasFreshConfigs,
    all: () => [replica as unknown as Replica].values(),
    bySlot: () => replica as unknown as Replica,
    fail: (_, failure) => assert.fail(failure.toString()),
    repair: () => assert.fail('nothing is damaged'),
    ended: () => {},
    wake: () => {},
  });
  const calls = new ThreadCalls({
    self: 1,
    channels: [null, null],
    kernels: machine.options().kernels,
    execute: dispatchTo(owner.executors()),
    wake: () => {},
  });
  return { owner, calls, replica, recoveryPoints };
}
