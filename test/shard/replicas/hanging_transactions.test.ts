import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Stalls, type StallFields } from '../../../src/base/stalls.ts';
import type { Replica } from '../../../src/shard/replicas/replica.ts';
import { ReplicaStalls } from '../../../src/shard/replicas/replica_stalls.ts';
import { LogMachine } from '../../log/log_machine.ts';
import { writeMarker, writeRecord } from '../../log/transaction_writes.ts';

/** Leads `count` partitions that share one log. Its records have timestamps of 1970. */
function leading(count = 1) {
  const machine = new LogMachine(1);
  const log = machine.open();
  const lines: StallFields[] = [];
  const stalls = new Stalls({ warn: (_, fields) => lines.push(fields) }, machine.clock);
  const replicas = Array.from({ length: count }, (_, partition) => ({
    identity: { topic: 'orders', partition },
    isServing: true,
    log,
    leader: { offsetOfUnwatchedSync: -1 } as object | null,
    follower: null,
    compactionTrouble: null,
    retentionTrouble: null,
  }));
  const host = { all: () => (replicas as unknown as Replica[]).values(), fetchTroubleOf: () => null };
  const watch = new ReplicaStalls(stalls, { timeoutMsMax: 15 * 60_000 }, host);
  const pass = (minutes: number): void => {
    for (let step = 0; step < minutes * 6; step++) {
      watch.tick(machine.clock.monotonicMs());
      machine.world.runFor(10_000);
    }
  };
  return { machine, log, lines, stalls, replicas, pass };
}

test('a hanging transaction is reported once, with the commands that end it, until it has ended', () => {
  const { machine, log, lines, stalls, pass } = leading();
  writeRecord(machine, log, 6);
  pass(10);
  writeRecord(machine, log, 7);
  pass(4);
  writeMarker(machine, log, 6, false);
  pass(15);
  assert.equal(lines.length, 0, 'neither old timestamps nor an earlier transaction make it older');
  pass(3);
  const line = {
    partitions: 1,
    first: 'orders-0',
    topic: 'orders',
    partition: 0,
    producerId: '7',
    firstOffset: 1,
    find: 'millrace transaction find-hanging -b HOST:PORT --topic orders --partition 0',
    abort: 'millrace transaction abort -b HOST:PORT --topic orders --partition 0 --start-offset 1',
  };
  assert.deepEqual(lines, [line]);
  writeRecord(machine, log, 8);
  pass(45);
  assert.deepEqual([lines, stalls.lasting.length], [[line], 1]);
  writeMarker(machine, log, 7, true);
  pass(1);
  assert.deepEqual([lines.length, lines[1]!.producerId], [2, '8'], 'the one behind it does not wait again');
  writeMarker(machine, log, 8, true);
  pass(1);
  assert.deepEqual(stalls.lasting, []);
});

test('only the leader reports hanging transactions, and many of them do not fill the log', () => {
  const { machine, log, lines, replicas, pass } = leading(30);
  replicas[0]!.leader = null;
  writeRecord(machine, log, 7);
  pass(22);
  assert.deepEqual([lines.length, lines[0]!.partition, lines.at(-1)!.partitions], [21, 1, 9]);
});

test('a sync that does not return is reported once, and one that is merely slow is not', () => {
  const { lines, stalls, replicas, pass } = leading();
  let offset = 0;
  replicas[0]!.leader = {
    get offsetOfUnwatchedSync() {
      return offset++;
    },
  };
  pass(1);
  assert.deepEqual(lines, []);
  const leader = { offsetOfUnwatchedSync: 5 };
  replicas[0]!.leader = leader;
  pass(2);
  assert.deepEqual(lines, [{ partitions: 1, first: 'orders-0' }]);
  assert.match(stalls.lasting[0]!.message, /^producers wait for a sync/);
  leader.offsetOfUnwatchedSync = -1;
  pass(1);
  assert.deepEqual(stalls.lasting, []);
});

test('an abort that is missing in the index is shown as a stall, also at a follower', (t) => {
  const { log, stalls, replicas, pass } = leading();
  replicas[0]!.leader = null;
  const missing = t.mock.getter(log.producers, 'hasUnindexedAborts', () => true);
  pass(1);
  assert.match(stalls.lasting[0]!.message, /^read_committed consumers wait/);
  missing.mock.restore();
  pass(1);
  assert.deepEqual(stalls.lasting, []);
});
