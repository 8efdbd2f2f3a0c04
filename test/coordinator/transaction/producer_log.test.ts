import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ORDERS, TransactionMachine } from './machine.ts';

test('a refused timeout is logged with its limit, once a minute', () => {
  const machine = new TransactionMachine({ timeoutMsMax: 60_000 });
  for (const pauseMs of [0, 59_000, 1_000]) {
    machine.pass(pauseMs);
    machine.init(null, { timeoutMs: 60_001 });
  }
  assert.equal(machine.lines.length, 2);
  assert.match(machine.lines[0]!, /transaction.max.timeout.ms.*"payments".*"timeoutMs":60001,"timeoutMsMax":60000/);
});

for (const holdsMarkers of [false, true]) {
  test(`a successor that aborts a transaction is logged once${holdsMarkers ? ', also if it must ask again' : ''}`, () => {
    const machine = Object.assign(new TransactionMachine(), { holdsMarkers });
    machine.begin();
    for (let attempt = 0; attempt < 2; attempt++) {
      machine.init();
      machine.pass(200);
    }
    assert.equal(machine.lines.length, 1);
    assert.match(machine.lines[0]!, /aborted because another producer has started.*"payments"/);
  });
}

test('neither a restart between transactions nor a recovery is logged', () => {
  const machine = new TransactionMachine();
  machine.end(machine.begin(), 'commit');
  assert.equal(machine.init(machine.begin()).error, 'NONE');
  assert.deepEqual(machine.lines, []);
});

test('each request of a fenced producer says so in the log', () => {
  const machine = new TransactionMachine();
  const zombie = machine.init();
  machine.init();
  const requests = [
    () => machine.init(zombie),
    () => machine.add(zombie, ORDERS, { version: 1 }),
    () => machine.addOffsets(zombie, 'packers'),
    () => machine.end(zombie, 'commit', { version: 1 }),
  ];
  for (const request of requests) {
    machine.pass(60_000);
    request();
    assert.match(machine.lines.pop() ?? '', /is fenced.*"payments"/);
  }
});

test('a producer whose id is forgotten is logged, also if only a leader asks for it', () => {
  const machine = new TransactionMachine();
  const forgotten = { producerId: 7n, producerEpoch: 0 };
  machine.end(forgotten, 'commit');
  assert.match(machine.lines.pop()!, /transactional.id.expiration.ms.*"payments"/);
  machine.pass(60_000);
  machine.add(forgotten);
  assert.match(machine.lines.pop() ?? '', /transactional.id.expiration.ms.*"payments"(?!,)/);
});
