import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shown, TIMEOUT_MS, TransactionMachine } from './machine.ts';

test('markers leave after the prepare record is committed, even if that is after the response', () => {
  const machine = new TransactionMachine();
  const producer = machine.begin();
  machine.holdsAppends = machine.holdsMarkers = true;
  const reply = machine.end(producer, 'commit');
  machine.pass(2 * TIMEOUT_MS);
  assert.deepEqual(
    [reply.error, machine.sending.length, machine.state()],
    ['COORDINATOR_NOT_AVAILABLE', 0, 'Ongoing 100/0'],
  );
  machine.log.commitNext();
  machine.log.leaderEpoch = 9;
  const marker = { producerId: 100n, producerEpoch: 1, coordinatorEpoch: 9, isCommit: true, transactionVersion: 2 };
  assert.deepEqual(
    machine.sending.map((one) => one.marker()),
    [marker],
  );
});

test('a successor sends the markers again', () => {
  const machine = Object.assign(new TransactionMachine(), { holdsMarkers: true });
  machine.end(machine.begin(), 'commit');
  machine.sending[0]!.topics = [];
  assert.deepEqual(machine.describe().topics, []);
  machine.failOver();
  assert.deepEqual(machine.describe().topics, [{ topic: 'orders', partitions: [0] }]);
  machine.finishMarkers();
  assert.deepEqual([machine.state(), machine.sending.length], ['CompleteCommit 100/1', 0]);
});

test('a rejected complete record is written again, without new markers', () => {
  const machine = Object.assign(new TransactionMachine(), { holdsMarkers: true });
  const next = machine.add(machine.end(machine.begin(), 'commit'));
  machine.holdsAppends = true;
  machine.finishMarkers();
  machine.refuse();
  assert.deepEqual([next.error, machine.log.waiting.length], ['COORDINATOR_NOT_AVAILABLE', 0]);
  machine.holdsAppends = false;
  machine.pass(1_000);
  assert.deepEqual([machine.state(), machine.marked.length, machine.sending.length], ['CompleteCommit 100/1', 1, 0]);
});

for (const jumpMs of [0, 1e9, -1e9]) {
  test(`a transaction times out on time, when the wall clock jumps by ${jumpMs} ms`, () => {
    const machine = new TransactionMachine();
    const producer = machine.begin();
    machine.wallOffsetMs += jumpMs;
    machine.pass(TIMEOUT_MS - 1);
    machine.add(producer, [{ name: 'orders', partitions: [1] }]);
    assert.equal(machine.state(), 'Ongoing 100/0');
    machine.pass(1);
    assert.equal(machine.state(), 'CompleteAbort 100/1');
    assert.match(machine.lines.join('\n'), /aborted because its producer has not ended it/);
  });
}

test('the time-out of a transaction does not strike the next one', () => {
  const machine = new TransactionMachine();
  const first = machine.begin();
  machine.pass(TIMEOUT_MS - 1);
  machine.add(machine.end(first, 'commit'));
  machine.pass(TIMEOUT_MS - 1);
  assert.equal(machine.state(), 'Ongoing 100/1');
});

test('a successor counts from the stored start, but not from the future', () => {
  const machine = new TransactionMachine();
  machine.store({ transactionStatus: 1, transactionStartTimestampMs: machine.wallMs - 50_000 }, 'old');
  machine.store({ transactionStatus: 1, transactionStartTimestampMs: machine.wallMs + 1e9 }, 'future');
  machine.store(
    { transactionStatus: 1, transactionStartTimestampMs: 0, transactionTimeoutMs: 0x7fff_ffff },
    'two-phase',
  );
  machine.failOver();
  machine.pass(9_999);
  assert.equal(machine.state('old'), 'Ongoing 7/0');
  machine.pass(1);
  assert.deepEqual([machine.state('old'), machine.state('future')], ['CompleteAbort 7/1', 'Ongoing 7/0']);
  machine.pass(50_000);
  assert.deepEqual([machine.state('future'), machine.state('two-phase')], ['CompleteAbort 7/1', 'Ongoing 7/0']);
});

test('an abort that no longer fits into a batch is reported, and written when it does', () => {
  const machine = new TransactionMachine();
  machine.begin();
  machine.log.batchBytesMax = 100;
  machine.pass(TIMEOUT_MS + 1_000);
  assert.match(machine.stalled, /transaction-too-large: .*cannot end because its record no longer fits/);
  machine.log.batchBytesMax = 1_000;
  machine.pass(1_000);
  assert.deepEqual([machine.state(), machine.stalled], ['CompleteAbort 100/1', '']);
});

test('a time-out is logged even if its record takes long to commit', () => {
  const machine = new TransactionMachine();
  machine.begin();
  machine.holdsAppends = true;
  machine.pass(TIMEOUT_MS);
  machine.pass(10_000);
  machine.log.commitNext();
  assert.match(machine.lines.join('\n'), /aborted because its producer has not ended it/);
});

test('a commit that no longer fits into a batch keeps one message while its producer retries', (context) => {
  const machine = new TransactionMachine();
  const producer = machine.begin();
  const cleared = context.mock.method(machine.stalls, 'delete');
  machine.log.batchBytesMax = 100;
  for (let attempt = 0; attempt < 2; attempt++) {
    assert.equal(machine.end(producer, 'commit').error, 'COORDINATOR_NOT_AVAILABLE');
    assert.match(machine.stalled, /cannot end because its record no longer fits/);
  }
  assert.equal(cleared.mock.callCount(), 0);
});

test('after a time-out, a producer recovers at level 2, also with the next coordinator, and is fenced below', () => {
  const outcomes = [1, 2].map((level) => {
    const machine = Object.assign(new TransactionMachine(), { level });
    const producer = machine.begin();
    machine.pass(TIMEOUT_MS);
    machine.failOver();
    return [machine.end(producer, 'commit').error, shown(machine.init(producer))];
  });
  assert.deepEqual(outcomes, [
    ['PRODUCER_FENCED', 'PRODUCER_FENCED'],
    ['INVALID_TXN_STATE', '100/1'],
  ]);
});

for (const hasProducerIds of [true, false]) {
  test(`a transaction in the last epoch times out ${hasProducerIds ? 'with' : 'without'} a new producer id`, () => {
    const machine = Object.assign(new TransactionMachine(), { hasProducerIds });
    const last = { producerId: 7n, producerEpoch: 32_766 };
    machine.store({ ...last, transactionStatus: 1 });
    machine.failOver();
    machine.pass(TIMEOUT_MS);
    assert.deepEqual(
      machine.marked.map((one) => [one.producerEpoch, one.isCommit]),
      [[32_767, false]],
    );
    assert.equal(shown(machine.init(last)), hasProducerIds ? '100/0' : 'PRODUCER_FENCED');
  });
}
