import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogNumbers } from '../../../src/control/logs/log_numbers.ts';
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../src/metadata/topic_image.ts';
import { PartitionSlots, PartitionTable, replicaState, rowStride } from '../../../src/shared-memory/partition_table.ts';

/** The numbers of a node with two shards. `open` adds a topic, and returns the rows of its logs that may be opened. */
function node(descriptorsMax: number, max = 2000) {
  const slots = new PartitionSlots(new PartitionTable(new SharedArrayBuffer(4000 * rowStride)), max);
  const numbered: number[] = [];
  const log = { info: () => {}, warn: () => {}, error: () => {} };
  const numbers = new LogNumbers({
    slots,
    log,
    max,
    descriptorsMax,
    shards: 2,
    numbered: (slot) => numbered.push(slot),
  });
  const open = (topic: string, length: number): number[] =>
    Array.from({ length }, () => slots.allocate(1, 0, replicaState.absent)).filter(
      (slot, partition) => numbers.request(slot, topic, partition) === replicaState.opening,
    );
  return { numbers, numbered, open, slots };
}

test('the limit of open files leaves numbers for the logs of groups, whether they come first or last', () => {
  const first = node(1024);
  assert.deepEqual([first.open(OFFSETS_TOPIC, 50).length, first.open('t', 1000).length], [50, 594]);
  const last = node(1024);
  assert.deepEqual([last.open('t', 1000).length, last.open(OFFSETS_TOPIC, 60).length], [594, 50]);
});

test('the logs of transactions get numbers in any order, and take none from groups or other topics', () => {
  const [groups, transactions] = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC];
  for (const order of [
    ['t', groups, transactions],
    ['t', transactions, groups],
    [transactions, 't', groups],
    [groups, transactions, 't'],
  ]) {
    const { open } = node(1024);
    const opened = Object.fromEntries(order.map((topic) => [topic, open(topic, topic === 't' ? 1000 : 50).length]));
    assert.deepEqual(opened, { t: 594, [groups]: 50, [transactions]: 50 }, order.join());
  }
});

test('only 50 logs of transactions come on top, and their numbers do not pass to other topics', () => {
  const { numbers, numbered, open } = node(1024);
  const ordinary = open('t', 595);
  const ofTransactions = open(TRANSACTIONS_TOPIC, 51);
  assert.equal(ofTransactions.length, 50);
  numbers.left(ofTransactions[0]!);
  numbers.left(ordinary[0]!);
  assert.deepEqual(numbered, [ofTransactions.at(-1)! + 1, ordinary.at(-1)! + 1]);
});

test('the lower of the two limits applies, and is the one that is named', () => {
  for (const [descriptorsMax, max, opened, named] of [
    [Infinity, 600, 600, /millrace.partitions.max/],
    [1024, 594, 594, /millrace.partitions.max/],
    [1024, 600, 594, /open files/],
  ] as const) {
    const { numbers, open } = node(descriptorsMax, max);
    assert.equal(open('t', 1000).length, opened);
    assert.match(numbers.limit.message, named);
  }
});

test('a number goes to the first waiting log that may use it', () => {
  const { numbers, numbered, open } = node(1024);
  const [ofGroups] = open(OFFSETS_TOPIC, 1);
  const ordinary = open('t', 596);
  numbers.left(ofGroups!);
  assert.equal(numbered.length, 0);
  numbers.left(ordinary[0]!);
  assert.deepEqual(numbered, [ordinary.at(-1)! + 1]);
});

test('logs that exist may exceed the share, and leave numbers for groups but not for new partitions', () => {
  const { numbers, open, slots } = node(1024);
  const stored = Array.from({ length: 1000 }, () => slots.allocate(1, 0, replicaState.absent));
  assert.equal(stored.filter((slot) => numbers.admit(slot, 't', true)).length, 750);
  assert.deepEqual([open('new', 10).length, open(OFFSETS_TOPIC, 60).length], [0, 50]);
});
