/** Records that only Apache Kafka writes. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { FakeLog } from '../fake_log.ts';
import { GROUP, GroupMachine, subscription, TOPIC } from '../machine.ts';
import {
  batchOf,
  groupRecord,
  offsetRecord,
  otherGroupRecord,
  recordsOf,
  type StoredRecord,
} from '../stored_records.ts';

/** Returns the kinds of the tombstones with which the group is deleted, once the session of its member has ended. */
function tombstonesAfter(records: readonly StoredRecord[]): number[] {
  const log = new FakeLog();
  log.store(batchOf(records));
  const groups = new GroupMachine({}, log);
  groups.pass(46_000);
  groups.deleteGroup();
  const written = log.batches.slice(1).flatMap(({ bytes }) => recordsOf(bytes));
  return written.filter(({ value }) => value === null).map(({ key }) => key[1]!);
}

test('a group gets all the tombstones that Kafka expects, also for records that it never had', () => {
  const ofKinds = (...kinds: number[]): number[] => tombstonesAfter(kinds.map((kind) => otherGroupRecord(kind, GROUP)));
  deepEqual(ofKinds(23, 17), [20, 17, 23]);
  deepEqual(ofKinds(19, 17), [22, 21, 19, 20, 17, 23]);
  deepEqual(ofKinds(3), [6, 4, 3]);
  deepEqual(ofKinds(5, 3), [8, 7, 5, 6, 4, 3]);
});

test('a classic group gets no tombstone of the protocol that it has replaced', () => {
  const classic = groupRecord({ protocolType: 'consumer', generation: 1, protocol: null, leader: null, members: [] });
  deepEqual(tombstonesAfter([otherGroupRecord(16, GROUP), classic]), [2]);
});

const CLASSIC = groupRecord({
  protocolType: 'consumer',
  generation: 7,
  protocol: 'range',
  leader: 'm1',
  members: [
    {
      memberId: 'm1',
      clientId: '',
      clientHost: '',
      sessionTimeout: 10_000,
      subscription: subscription(TOPIC),
      assignment: new Uint8Array(0),
    },
  ],
});

function loaded(records: readonly StoredRecord[]): GroupMachine {
  const log = new FakeLog();
  log.store(batchOf([offsetRecord(5), ...records]));
  const groups = new GroupMachine({}, log);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 5 });
  return groups;
}

for (const [type, kinds] of Object.entries({ consumer: [8, 7, 6, 5, 16, 4, 3], streams: [22, 21, 20, 19, 17, 23] })) {
  const values = kinds.map((kind) => otherGroupRecord(kind, GROUP));
  const tombstones = kinds.map((kind) => otherGroupRecord(kind, GROUP, false));

  test(`a ${type} group loads however far a version without this protocol got with its removal`, () => {
    for (let removed = 0; removed <= kinds.length; removed++) {
      // Compaction drops the removed values, and later their tombstones.
      const [gone, left] = [tombstones.slice(0, removed), values.slice(removed)];
      for (const records of [[...values, ...gone], [...left, ...gone], left]) {
        const groups = loaded(records);
        groups.pass(46_000);
        groups.oneMember();
        deepEqual(
          groups.lines.filter(({ level }) => level !== 'info'),
          [],
        );
        equal(groups.restarted().describe().groupState, 'Stable');
        equal(loaded([...records, CLASSIC]).heartbeat('m1', 7), 0);
        deepEqual(loaded([...records, groupRecord(null)]).list({ typesFilter: [type] }), []);
      }
    }
  });

  test(`any record of a ${type} group replaces a classic one whose tombstone is gone, but no tombstone does`, () => {
    for (const value of values) deepEqual(loaded([CLASSIC, value]).list({ typesFilter: [type] }), [GROUP]);
    equal(loaded([CLASSIC, ...tombstones]).heartbeat('m1', 7), 0);
  });

  test(`values of a ${type} group in an unknown format are skipped with one warning`, () => {
    for (const value of [Uint8Array.of(0, 0), Uint8Array.of(0, 1, 0, 0, 0, 1, 0)]) {
      const groups = loaded(values.map(({ key }) => ({ key, value })));
      const warnings = groups.lines.filter(({ message }) => message.includes('unknown format'));
      deepEqual(
        warnings.map(({ fields }) => fields['groups']),
        [1],
      );
      equal(warnings[0]!.fields['first'], GROUP);
      groups.oneMember();
    }
  });
}

test('the retention of a group that became empty in Apache Kafka begins with the load', () => {
  const day = 86_400_000;
  const groups = loaded([otherGroupRecord(3, GROUP), otherGroupRecord(6, GROUP)]).restarted(
    { retentionMs: day },
    9 * day,
  );
  groups.pass(day - 1);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 5 });
  groups.pass(600_000);
  deepEqual(groups.fetched(), {});
});

test('the retention of a group whose records cannot be read begins with the load', () => {
  const day = 86_400_000;
  const unreadable = { ...otherGroupRecord(5, GROUP), value: Uint8Array.of(0, 99) };
  const groups = loaded([unreadable]).restarted({ retentionMs: day }, 9 * day);
  groups.pass(day - 1);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 5 });
  groups.pass(600_000);
  deepEqual(groups.fetched(), {});
});

test('records of another group that cannot be read delay no expiry', () => {
  const day = 86_400_000;
  const unreadable = { ...otherGroupRecord(5, 'other'), value: Uint8Array.of(0, 99) };
  const groups = loaded([unreadable]).restarted({ retentionMs: day }, 9 * day);
  groups.pass(600_000);
  deepEqual(groups.fetched(), {});
});

test('offsets and expiry times of the whole 64-bit range are loaded', () => {
  const withNumber = (record: StoredRecord, at: number, value: bigint): StoredRecord => {
    new DataView(record.value!.buffer).setBigInt64(at, value);
    return record;
  };
  const expiring = offsetRecord(5, { partition: 1, version: 1 });
  const log = new FakeLog();
  log.store(
    batchOf([
      withNumber(offsetRecord(0), 2, 2n ** 63n - 1n),
      withNumber(expiring, expiring.value!.length - 8, 2n ** 62n),
      withNumber(offsetRecord(0, { partition: 2 }), 2, -(2n ** 63n)),
    ]),
  );
  const groups = new GroupMachine({}, log);
  deepEqual(groups.fetched(), {
    [`${TOPIC}-0`]: Number.MAX_SAFE_INTEGER,
    [`${TOPIC}-1`]: 5,
    [`${TOPIC}-2`]: Number.MIN_SAFE_INTEGER,
  });
  groups.pass(8 * 86_400_000);
  deepEqual(groups.fetched(), { [`${TOPIC}-1`]: 5 });
});
