import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FetchMachine, slotOf } from '../../api/fetch/fetch_machine.ts';
import type { FakeSocket } from '../fake_socket.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const BUDGET = 4 * MIB;
const SECOND = 1000;
const FIRST = [{ topic: 0, partition: 0, fetchOffset: 0, maxBytes: 64 * MIB }];
const NO_SESSION = { id: 0, epoch: -1 };

/** A shard with this budget for responses, and a partition with records of 900 KiB. */
function machine(): FetchMachine {
  const fetches = new FetchMachine(12, BUDGET);
  fetches.reader.bytesOf.set(slotOf(0, 0), 900 * KIB);
  fetches.shard.moveWatermark(slotOf(0, 0), 10);
  return fetches;
}

/** Lets clients ask for the records without reading the responses, until there is no more memory for responses. */
function exhaust(fetches: FetchMachine): FakeSocket[] {
  const { shard } = fetches;
  const readers: FakeSocket[] = [];
  while (shard.buffers.space > 0) {
    assert.ok(readers.length < 20, 'the budget is used up some time');
    fetches.socket = shard.connect();
    fetches.socket.isFull = true;
    readers.push(fetches.socket);
    fetches.send(NO_SESSION, FIRST, [], { maxBytes: 64 * MIB });
    shard.settle();
  }
  return readers;
}

const recordBytes = (response: ReturnType<FetchMachine['takeResponse']>): number | undefined =>
  response?.responses[0]?.partitions[0]?.records?.length;

test('answers that nobody reads stay within their budget, and others wait until memory comes back', () => {
  const fetches = machine();
  const { shard } = fetches;
  const readers = exhaust(fetches);
  assert.ok(shard.buffers.takenBytes <= BUDGET + MIB, `${shard.buffers.takenBytes} bytes are taken`);

  const waiting = (fetches.socket = shard.connect());
  assert.equal(fetches.fetch(NO_SESSION, FIRST, [], { maxWaitMs: 500, maxBytes: 64 * MIB }), null);
  shard.nowMs += 500;
  shard.settle();
  assert.equal(recordBytes(fetches.takeResponse()), 0, 'after max.wait the response has no records');

  assert.equal(fetches.fetch(NO_SESSION, FIRST, [], { maxWaitMs: 500, maxBytes: 64 * MIB }), null);
  const before = shard.wakes;
  readers[0]!.close('ECONNRESET');
  assert.ok(shard.wakes > before, 'the memory is used at once');
  shard.settle();
  assert.equal(fetches.socket, waiting);
  assert.equal(recordBytes(fetches.takeResponse()), 900 * KIB);

  for (const reader of readers.slice(1)) reader.close();
  shard.settle();
  shard.assertIdle();
});

test('a follower gets records while consumers have used up the budget, from a reserve that has a limit too', () => {
  const fetches = machine();
  const { shard } = fetches;
  const slot = slotOf(0, 0);
  shard.memory.table.setLogNumber(slot, slot);
  shard.memory.followers.write(slot, 0, 2, -1, 0, -1);
  exhaust(fetches);
  fetches.follower = { replicaId: 2, replicaEpoch: 7 };
  fetches.socket = shard.connect();
  assert.equal(recordBytes(fetches.fetch(NO_SESSION, FIRST, [], { maxWaitMs: 500, maxBytes: 64 * MIB })), 900 * KIB);

  for (let count = 0; count < 10; count++) {
    fetches.socket = shard.connect();
    fetches.socket.isFull = true;
    fetches.send(NO_SESSION, FIRST, [], { maxBytes: 64 * MIB });
    shard.settle();
  }
  assert.ok(!shard.buffers.isOverdrawn, `${shard.buffers.takenBytes} bytes are taken`);
});

test('a response with as many records as most clients ask for takes no more memory than that', () => {
  const fetches = new FetchMachine(12, 16 * MIB);
  const { shard, socket, reader } = fetches;
  shard.moveWatermark(slotOf(0, 0), 10);
  reader.bytesAhead = () => 64 * MIB;
  socket.isFull = true;
  fetches.send(NO_SESSION, FIRST, [], { maxBytes: MIB });
  shard.settle();
  assert.equal(shard.buffers.takenBytes, MIB);
});

test('while memory for responses is short, readers that have stalled longest are closed until there is enough', () => {
  const fetches = machine();
  const { shard } = fetches;
  const readers = exhaust(fetches);
  const [steady, stalled] = readers;
  for (let seconds = 0; seconds < 11; seconds++) {
    shard.nowMs += SECOND;
    steady!.slowlyTaken++;
    shard.settle();
  }
  assert.equal(steady!.isDestroyed, false, 'it makes progress');
  assert.equal(stalled!.isDestroyed, true);
  assert.equal(readers.filter(({ isDestroyed }) => isDestroyed).length, 2);
  assert.match(shard.rejections[0]!, /memory for responses was short/);
});

test('a steady reader is never closed, and one that takes nothing is closed like an idle one', () => {
  const fetches = machine();
  const { shard, socket: steady } = fetches;
  const stalled = shard.connect();
  for (const reader of [steady, stalled]) {
    reader.isFull = true;
    fetches.socket = reader;
    fetches.send(NO_SESSION, FIRST);
  }
  shard.settle();
  for (let minute = 0; minute < 30; minute++) {
    if (minute === 9) assert.equal(stalled.isDestroyed, false);
    shard.nowMs += 60 * SECOND;
    steady.slowlyTaken++;
    shard.settle();
  }
  assert.equal(steady.isDestroyed || steady.hasEnded, false);
  assert.equal(stalled.isDestroyed, true);
  assert.deepEqual(shard.rejections, ['it did not read its responses']);
  steady.drain();
  shard.settle();
  assert.ok(steady.takeSent().length > 900 * KIB);
});

test('fetches that get no memory for seconds are a stall, but those without records to get are not', (t) => {
  const fetches = machine();
  const { shard } = fetches;
  const reported = t.mock.method(shard.requests.stalls, 'reportRefusal');
  exhaust(fetches);
  fetches.socket = shard.connect();
  const countAfter = (waitMs: number, fetchOffset: number): number => {
    shard.nowMs += waitMs;
    fetches.fetch(NO_SESSION, [{ ...FIRST[0]!, fetchOffset }], [], { maxWaitMs: 0 });
    return reported.mock.callCount();
  };
  assert.deepEqual(
    [countAfter(0, 0), countAfter(4 * SECOND, 0), countAfter(SECOND, 10), countAfter(0, 0)],
    [0, 0, 0, 1],
  );
  assert.match(reported.mock.calls[0]!.arguments[1], /slow readers .* raise millrace\.arena\.bytes/);
});

test('two short shortages of memory are no stall', (t) => {
  const fetches = machine();
  const { shard } = fetches;
  const reported = t.mock.method(shard.requests.stalls, 'reportRefusal');
  for (let round = 0; round < 2; round++) {
    const readers = exhaust(fetches);
    fetches.socket = shard.connect();
    fetches.fetch(NO_SESSION, FIRST, [], { maxWaitMs: 0 });
    for (const reader of readers) reader.close('ECONNRESET');
    shard.settle();
    shard.nowMs += 10 * SECOND;
  }
  assert.equal(reported.mock.callCount(), 0);
});

test('requests that cannot begin behind a large unread batch are a stall until its memory comes back', (t) => {
  const fetches = machine();
  const { shard } = fetches;
  const report = t.mock.method(shard.requests.stalls, 'report');
  const clear = t.mock.method(shard.requests.stalls, 'clear');
  fetches.reader.bytesOf.set(slotOf(0, 0), 7 * MIB);
  const [reader] = exhaust(fetches);
  fetches.socket = shard.connect();
  assert.equal(fetches.fetch(NO_SESSION, [{ ...FIRST[0]!, fetchOffset: 10 }], [], { maxWaitMs: 0 }), null);
  assert.equal(report.mock.callCount(), 1);
  const [key, message] = report.mock.calls[0]!.arguments;
  assert.match(message, /^new requests wait, because responses to slow readers/);
  reader!.close('ECONNRESET');
  shard.settle();
  assert.ok(clear.mock.calls.some(({ arguments: [cleared] }) => cleared === key));
});
