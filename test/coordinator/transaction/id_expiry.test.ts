import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Producer } from '../../../src/coordinator/transaction/transaction.ts';
import { TransactionMachine } from './machine.ts';

const MINUTE_MS = 60_000;
/** For about 100 ids. */
const SMALL = { bytesMax: 58_000 };

function commit(machine: TransactionMachine, id: string): Producer {
  const producer = machine.begin(id);
  assert.equal(machine.end(producer, 'commit', { id }).error, 'NONE');
  return producer;
}

/** Uses a new id in each minute, as Flink does for its checkpoints. */
function runJob(machine: TransactionMachine, checkpoints: number): void {
  for (let checkpoint = 1; checkpoint <= checkpoints; checkpoint++) {
    commit(machine, `busy-0-${checkpoint}`);
    machine.pass(MINUTE_MS);
  }
}

const isKnown = (machine: TransactionMachine, id: string): boolean =>
  machine.state(id) !== 'TRANSACTIONAL_ID_NOT_FOUND';

test('a job with a new id for each checkpoint never fills the budget, and loses its oldest ids first', () => {
  const machine = new TransactionMachine(SMALL);
  runJob(machine, 300);
  const numbers = machine.list().transactionStates.map(({ transactionalId }) => Number(transactionalId.slice(7)));
  assert.ok(numbers.length > 70);
  assert.equal(Math.min(...numbers), 301 - numbers.length);
  assert.equal(machine.stalled, '');
  assert.equal(machine.lines.filter((line) => line.includes('expire early')).length, 1);
});

test('no id expires early while there is memory', () => {
  const machine = new TransactionMachine(SMALL);
  runJob(machine, 70);
  assert.ok(isKnown(machine, 'busy-0-1'));
});

test('a stopped job can commit its last checkpoint again, and other idle producers stay', () => {
  const machine = new TransactionMachine(SMALL);
  commit(machine, 'teller-1');
  // The job is set back to an earlier savepoint.
  commit(machine, 'stopped-0-900');
  commit(machine, 'stopped-0-1');
  machine.pass(20 * MINUTE_MS);
  const last = ['stopped-0-2', 'stopped-0-3'].map((id) => ({ id, producer: commit(machine, id) }));
  machine.pass(20 * MINUTE_MS);
  // This checkpoint has failed.
  machine.init(null, { id: 'stopped-0-4' });
  commit(machine, 'teller-2');
  runJob(machine, 150);
  assert.deepEqual(
    ['teller-1', 'stopped-0-900', 'stopped-0-1'].map((id) => isKnown(machine, id)),
    [true, true, false],
  );
  for (const { id, producer } of last) assert.equal(machine.end(producer, 'commit', { id }).error, 'NONE');
});

test('an id stays if the transaction of its successor may have been open at the same time', () => {
  const machine = new TransactionMachine({ bytesMax: 1_000 });
  for (const [id, minutesAgo] of [
    ['job-0-2', 59],
    ['job-0-1', 61],
    ['job-0-3', 0],
  ] as const) {
    const transactionLastUpdateTimestampMs = machine.wallMs - minutesAgo * MINUTE_MS;
    machine.store({ transactionStatus: 4, transactionTimeoutMs: 60 * MINUTE_MS, transactionLastUpdateTimestampMs }, id);
  }
  machine.failOver();
  machine.pass(120 * MINUTE_MS);
  assert.deepEqual([isKnown(machine, 'job-0-1'), isKnown(machine, 'job-0-2')], [false, true]);
});

for (const [clock, errorMs, keptMinutes] of [
  ['is corrected', 0, 40],
  ['then falls behind', -1e9, 60],
] as const) {
  test(`an id outlives a load with a clock that is ahead and ${clock}, but still expires`, () => {
    const machine = new TransactionMachine({ idExpirationMs: 60 * MINUTE_MS, expirationCheckIntervalMs: MINUTE_MS });
    machine.store({}, 'idle');
    machine.pass(20 * MINUTE_MS);
    machine.wallOffsetMs += 1e9;
    machine.failOver();
    machine.wallOffsetMs += errorMs - 1e9;
    machine.pass((keptMinutes - 2) * MINUTE_MS);
    assert.ok(isKnown(machine, 'idle'));
    machine.pass(4 * MINUTE_MS);
    assert.ok(!isKnown(machine, 'idle'));
  });
}
