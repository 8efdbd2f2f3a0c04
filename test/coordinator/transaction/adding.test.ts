import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ORDERS, TransactionMachine } from './machine.ts';

const wide = (count: number, from = 0) => [
  { name: 'wide', partitions: Array.from({ length: count }, (_, index) => from + index) },
];

test('partitions and offsets join a transaction, which keeps its start', () => {
  const machine = new TransactionMachine();
  const producer = machine.begin();
  const startMs = machine.wallMs;
  machine.pass(10);
  assert.equal(machine.add(producer, [{ name: 'orders', partitions: [3, 0, 3] }], { version: 3 }).error, 'NONE');
  assert.equal(machine.addOffsets(producer, 'a').error, 'NONE');
  machine.topics.set('__consumer_offsets', 10);
  machine.addOffsets(producer, 'a');
  const { topics, transactionStartTimeMs } = machine.describe();
  assert.deepEqual(topics, [
    { topic: '__consumer_offsets', partitions: [7, 47] },
    { topic: 'orders', partitions: [0, 3] },
  ]);
  assert.equal(transactionStartTimeMs, startMs);
});

test('a repeated addition shares the fate of the first', () => {
  const machine = new TransactionMachine();
  const producer = machine.init();
  machine.holdsAppends = true;
  const replies = [machine.add(producer), machine.add(producer), machine.add(producer, ORDERS, { verifyOnly: true })];
  assert.deepEqual([machine.log.waiting.length, ...replies.map(({ error }) => error)], [1, 'waits', 'waits', 'waits']);
  machine.refuse();
  for (const { error } of replies) assert.equal(error, 'COORDINATOR_NOT_AVAILABLE');
  assert.equal(machine.state(), 'Empty 100/0');
});

test('a verification waits for the records of other ids only if it fails', () => {
  const machine = new TransactionMachine();
  const producer = machine.begin();
  machine.holdsAppends = true;
  machine.init(null, { id: 'other' });
  assert.equal(machine.add(producer, ORDERS, { verifyOnly: true }).error, 'NONE');
  const failing = machine.add(producer, [{ name: 'orders', partitions: [0, 1] }], { verifyOnly: true });
  assert.equal(failing.error, 'waits');
  machine.holdsAppends = false;
  machine.turn();
  assert.equal(failing.error, 'NONE TRANSACTION_ABORTABLE');
});

test('a transaction that is ending verifies nothing', () => {
  const machine = Object.assign(new TransactionMachine(), { holdsMarkers: true });
  const producer = machine.begin();
  machine.end(producer, 'commit', { version: 4 });
  assert.equal(machine.add(producer, ORDERS, { verifyOnly: true }).error, 'CONCURRENT_TRANSACTIONS');
  machine.finishMarkers();
  assert.equal(machine.add(producer, ORDERS, { verifyOnly: true }).error, 'TRANSACTION_ABORTABLE');
});

test('bad requests change nothing', () => {
  const machine = new TransactionMachine();
  const fenced = machine.init();
  const producer = machine.init();
  const stored = machine.values();
  assert.equal(machine.add(fenced).error, 'PRODUCER_FENCED');
  assert.equal(machine.add(fenced, ORDERS, { version: 1 }).error, 'INVALID_PRODUCER_EPOCH');
  assert.equal(machine.addOffsets(fenced, 'a', 1).error, 'INVALID_PRODUCER_EPOCH');
  assert.equal(machine.add({ ...producer, producerId: 5n }).error, 'INVALID_PRODUCER_ID_MAPPING');
  assert.equal(machine.add(producer, ORDERS, { id: 'unknown' }).error, 'INVALID_PRODUCER_ID_MAPPING');
  assert.equal(machine.add(producer, ORDERS, { id: '' }).error, 'INVALID_REQUEST');
  for (const [name, partition] of [
    ['nowhere', 0],
    ['orders', 4],
    ['orders', -1],
  ] as const) {
    const { error } = machine.add(producer, [...ORDERS, { name, partitions: [partition] }]);
    assert.equal(error, 'OPERATION_NOT_ATTEMPTED UNKNOWN_TOPIC_OR_PARTITION');
  }
  const internal = [{ name: '__consumer_offsets', partitions: [0] }];
  assert.equal(machine.add(producer, internal, { version: 3 }).error, 'TOPIC_AUTHORIZATION_FAILED');
  assert.deepEqual(machine.values(), stored);
});

test('a transaction takes 100,000 partitions in one request', () => {
  const machine = new TransactionMachine();
  const producer = machine.init();
  assert.equal(machine.add(producer, wide(100_000)).error, 'NONE');
  machine.failOver();
  assert.equal(machine.describe().topics[0]!.partitions.length, 100_000);
});

test('a transaction that fills a batch takes no more partitions, and can still end in the last epoch', () => {
  const machine = Object.assign(new TransactionMachine(), { level: 0 });
  const producer = { producerId: 7n, producerEpoch: 32_766 };
  machine.store(producer);
  machine.failOver();
  machine.log.batchBytesMax = 400;
  let count = 0;
  while (machine.add(producer, wide(1, count), { version: 3 }).error === 'NONE') count++;
  assert.equal(machine.add(producer, wide(1, count)).error, 'UNKNOWN_SERVER_ERROR');
  assert.match(machine.stalled, /transaction-too-large: .*would not fit into one record.*payments/);
  assert.equal(machine.describe().topics[0]!.partitions.length, count);
  machine.level = 2;
  assert.equal(machine.end(producer, 'commit').error, 'NONE');
  assert.equal(machine.state(), 'CompleteCommit 100/0');
});

test('a producer is told to try again while the topic allows no batch of its size', () => {
  const machine = new TransactionMachine();
  const { batchBytesMax } = machine.log;
  machine.log.batchBytesMax = 70;
  assert.equal(machine.init(null).error, 'COORDINATOR_NOT_AVAILABLE');
  assert.match(machine.stalled, /transaction-too-large: .*raise max\.message\.bytes of __transaction_state.*payments/);
  machine.log.batchBytesMax = batchBytesMax;
  assert.equal(machine.init(null).error, 'NONE');
});

test('beyond the budget, new ids and then new partitions are refused, but transactions end', () => {
  const machine = new TransactionMachine({ bytesMax: 100_000 });
  const producer = machine.begin();
  // Each partition counts with the memory that its marker will take.
  assert.equal(machine.add(producer, wide(400)).error, 'NONE');
  assert.equal(machine.init(null, { id: 'new' }).error, 'COORDINATOR_NOT_AVAILABLE');
  assert.match(machine.stalled, /^other: .*millrace.transactions.bytes.max/);
  assert.equal(machine.add(producer, wide(500)).error, 'NONE');
  machine.failOver();
  assert.equal(machine.add(producer, wide(501)).error, 'COORDINATOR_NOT_AVAILABLE');
  assert.equal(machine.end(producer, 'commit').error, 'NONE');
  assert.equal(machine.init(null, { id: 'new' }).error, 'NONE');
});

test('a producer whose transaction has timed out in its last epoch is told to abort, as in any other epoch', () => {
  const machine = new TransactionMachine();
  machine.store({ producerEpoch: 32_765, transactionStatus: 0 });
  machine.failOver();
  const producer = machine.begin();
  assert.equal(producer.producerEpoch, 32_766);
  machine.pass(machine.describe().transactionTimeoutMs);
  assert.equal(machine.state(), 'CompleteAbort 101/0');
  assert.equal(machine.add(producer).error, 'PRODUCER_FENCED');
  assert.equal(machine.add(machine.end(producer, 'abort')).error, 'NONE');
});

test('known ids go on after a takeover that has filled the budget with idle ones', () => {
  const machine = new TransactionMachine({ bytesMax: 100_000 });
  const producer = machine.init(null);
  for (let n = 0; n < 300; n++) machine.store({ producerId: BigInt(1000 + n) }, `idle-${n}`);
  machine.failOver();
  assert.equal(machine.init(null, { id: 'new' }).error, 'COORDINATOR_NOT_AVAILABLE');
  assert.equal(machine.add(producer, wide(100)).error, 'NONE');
  assert.equal(machine.add(producer, wide(101)).error, 'COORDINATOR_NOT_AVAILABLE');
  assert.equal(machine.end(producer, 'commit').error, 'NONE');
  assert.equal(machine.add(machine.init(null)).error, 'NONE');
});

test('open transactions do not take more than the next start can load', () => {
  const machine = new TransactionMachine({ bytesMax: 100_000, loadedBytesMax: 180_000 });
  const producer = machine.init(null);
  for (let n = 0; n < 300; n++) machine.store({ producerId: BigInt(1000 + n) }, `idle-${n}`);
  machine.failOver();
  assert.equal(machine.add(producer, wide(50)).error, 'COORDINATOR_NOT_AVAILABLE');
  assert.equal(machine.add(producer, wide(5)).error, 'NONE');
});
