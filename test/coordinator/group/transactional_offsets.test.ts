import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { TransactionalOffsets } from '../../../src/coordinator/group/transactional_offsets.ts';
import { TimelineMap } from '../../../src/coordinator/timeline.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { FakeLog } from '../fake_log.ts';
import { GroupMachine, TOPIC } from '../machine.ts';
import { batchOf, markerOf, offsetRecord } from '../stored_records.ts';

const partition0 = `${TOPIC}-0`;

function loaded(...batches: readonly Uint8Array[]): GroupMachine {
  const log = new FakeLog();
  for (const batch of batches) log.store(batch);
  return new GroupMachine({}, log);
}

test('the last commit in the log counts, except for commits in aborted transactions', async () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant('commit' as const), producer: fc.integer({ min: -1, max: 2 }) }),
    fc.record({ kind: fc.constant('remove' as const), producer: fc.constant(-1) }),
    fc.record({ kind: fc.constantFrom('committed' as const, 'aborted' as const), producer: fc.nat(2) }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const log = new FakeLog();
      /** Offsets in the log with the place of their records, and those of open transactions. */
      let counts = -1;
      const open = new Map<number, number>();
      for (const [at, { kind, producer }] of steps.entries()) {
        if (kind === 'commit') {
          log.store(batchOf([offsetRecord(at)], producer));
          if (producer < 0) counts = at;
          else open.set(producer, at);
        } else if (kind === 'remove') {
          log.store(batchOf([offsetRecord(null)]));
          counts = -1;
          open.clear();
        } else {
          log.store(markerOf(producer, kind === 'committed'));
          if (kind === 'committed') counts = Math.max(counts, open.get(producer) ?? -1);
          open.delete(producer);
        }
      }
      const groups = new GroupMachine({}, log);
      deepEqual(groups.fetched(), counts < 0 ? {} : { [partition0]: counts });
      if (open.size > 0 && counts >= 0) deepEqual(groups.fetched(true), { [partition0]: 'error 88' });
    }),
  );
});

test('a group that only has an offset of an open transaction does not expire, but can be deleted', () => {
  const groups = loaded(batchOf([offsetRecord(1), offsetRecord(2, { partition: 1 })], 5), batchOf([offsetRecord(3)]));
  groups.pass(30 * 86_400_000);
  deepEqual(groups.list().length, 1);
  equal(groups.deleteGroup().answer!.results[0]!.errorCode, 0);
  groups.log.store(markerOf(5, true));
  deepEqual(groups.restarted().fetched(), {});
});

test('a transaction that is committed while its large group is being deleted leaves no offsets behind', () => {
  const groups = new GroupMachine();
  const offsets = Object.fromEntries(Array.from({ length: 3000 }, (_, partition) => [partition, 7]));
  groups.addTopic(TOPIC, 3000);
  groups.commitInTransaction(offsets);
  groups.holdsAppends = true;
  const deletion = groups.deleteGroup();
  groups.writeMarker(5, true);
  groups.holdsAppends = false;
  groups.turn();
  equal(deletion.answer!.results[0]!.errorCode, 0);
  deepEqual([Object.keys(groups.fetched()!).length, groups.restarted().list()], [0, []]);
});

test('an offset of an open transaction can be deleted', () => {
  const groups = loaded(batchOf([offsetRecord(3, { partition: 1 })]), batchOf([offsetRecord(2)], 5));
  deepEqual(groups.deleteOffsets([0]).answer!.errorCode, 0);
  groups.commit({ 0: 7 });
  deepEqual(groups.fetched(true), { [`${TOPIC}-1`]: 3, [partition0]: 7 });
  groups.log.store(markerOf(5, true));
  deepEqual(groups.restarted().fetched(), { [`${TOPIC}-1`]: 3, [partition0]: 7 });
});

test('no commit or marker copies the pending offsets of its partition', (t) => {
  const groups = loaded(batchOf([offsetRecord(1)], 5), batchOf([offsetRecord(2)], 6));
  const { mock } = t.mock.method(TimelineMap.prototype, 'set');
  groups.commitInTransaction({ 0: 3 });
  for (const offset of [4, 5]) groups.commit({ 0: offset });
  groups.writeMarker(6, true);
  equal(mock.calls.filter((call) => Array.isArray(call.arguments[1])).length, 0);
  deepEqual(groups.fetched(), { [partition0]: 5 });
});

test('after rejected writes, the pending offsets are those of the log', async () => {
  const step = fc.tuple(fc.constantFrom('add', 'add', 'add', 'plain', 'delete', 'commit', 'abort'), fc.nat(2));
  const round = fc.tuple(fc.array(step, { maxLength: 5 }), fc.nat(5));
  await fc.assert(
    fc.property(fc.array(round), (rounds) => {
      const groups = new GroupMachine();
      groups.commit({ 1: 0 });
      groups.holdsAppends = true;
      let offset = 0;
      for (const [steps, accepted] of rounds) {
        for (const [kind, producer] of steps) {
          if (kind === 'add') groups.commitInTransaction({ 0: ++offset }, { producerId: BigInt(producer) });
          else if (kind === 'plain') groups.commit({ 0: ++offset });
          else if (kind === 'delete') groups.deleteOffsets([0]);
          else groups.writeMarker(producer, kind === 'commit');
        }
        for (let at = 0; at < accepted && groups.log.waiting.length > 0; at++) groups.log.commitNext();
        if (groups.log.waiting.length > 0) groups.log.refuseNext(ErrorCode.KAFKA_STORAGE_ERROR);
        const stored = loaded(...groups.log.batches.map(({ bytes }) => bytes.slice()));
        deepEqual([groups.fetched(), groups.fetched(true)], [stored.fetched(), stored.fetched(true)]);
      }
    }),
  );
});

test('a transactional commit that repeats a partition adds only its last offset', (t) => {
  const groups = new GroupMachine();
  const { mock } = t.mock.method(TransactionalOffsets.prototype, 'add');
  const partitions = [3, 1, 2].map((committedOffset) => ({
    partitionIndex: 0,
    committedOffset,
    committedMetadata: '',
  }));
  deepEqual(groups.commitInTransaction({}, { topics: [{ name: TOPIC, partitions }] }).read(), [0, 0, 0]);
  groups.writeMarker(5, true);
  deepEqual([mock.callCount(), groups.fetched()], [1, { [partition0]: 2 }]);
});

test('the id of a producer is no key of a map, because V8 would hash it without a seed', (context) => {
  const producerId = 123_456_789;
  const batches = [batchOf([offsetRecord(1)], producerId), markerOf(producerId, true)];
  const set = context.mock.method(Map.prototype, 'set');
  const groups = loaded(...batches);
  const keys = set.mock.calls.map((call): unknown => call.arguments[0]);
  set.mock.restore();
  deepEqual(groups.fetched(), { [partition0]: 1 });
  equal(keys.includes(producerId), false);
});

test('a transaction with 100,000 offsets gets no more, because its marker would block the shard', () => {
  const machine = new GroupMachine();
  machine.addTopic('wide', 5000);
  const offsets = Object.fromEntries(Array.from({ length: 5000 }, (_, partition) => [partition, 1]));
  const commit = (group: number, producerId = 5n) =>
    machine.commitInTransaction(offsets, { topic: 'wide', groupId: `g${group}`, producerId }).read()![0];
  for (let group = 0; group < 20; group++) equal(commit(group), ErrorCode.NONE);
  deepEqual([commit(20), commit(20, 6n)], [ErrorCode.INVALID_COMMIT_OFFSET_SIZE, ErrorCode.NONE]);
});
