import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ApiKey } from '../../src/protocol/api_keys.ts';
import { LateRequests } from '../../src/shard/late_requests.ts';
import { PAUSED_FOR_ARENA, PAUSED_FOR_QUEUE, type Connection } from '../../src/shard/network/connection.ts';
import { SmallShard } from './small_shard.ts';

/** Returns a connection on a shard whose timers run only when the test calls them. */
function setUp(context: TestContext) {
  const shard = new SmallShard();
  const { clock } = shard.requests;
  const timers: (() => void)[] = [];
  const deferred: (() => void)[] = [];
  context.mock.method(clock, 'schedule', (_delayMs: number, callback: () => void) => {
    timers.push(callback);
    return { cancel() {} };
  });
  context.mock.method(clock, 'defer', (callback: () => void) => void deferred.push(callback));
  shard.connect();
  const [connection] = shard.connections.all();
  return { shard, timers, deferred, connection: connection!, late: new LateRequests(shard.connections, clock) };
}

function receiveFrames(connection: Connection, count: number, bytes: number): void {
  for (let frame = 0; frame < count; frame++) {
    const { buffer, byteOffset } = connection.destination();
    new DataView(buffer).setInt32(byteOffset, bytes - 4);
    connection.received(bytes);
  }
}

test('a busy shard reads the socket again before it admits a change that has waited (I7)', (context) => {
  const { shard, timers, deferred, connection, late } = setUp(context);
  late.beginTurn(shard.nowMs);
  shard.nowMs += 3000;
  assert.equal(late.admit(connection, ApiKey.EndTxn), false);

  timers.pop()!();
  assert.equal(late.admit(connection, ApiKey.EndTxn), false, 'the time is over, but the socket is still unread');

  connection.hasEnded = true;
  deferred.pop()!();
  assert.equal(connection.isOpen, true);
  assert.equal(late.admit(connection, ApiKey.EndTxn), false);
  assert.equal(connection.isOpen, false);
});

test('a change waits for the end of its connection if reading was paused for long (I7)', (context) => {
  for (const pauseMs of [1000, 3000]) {
    const { shard, connection, late } = setUp(context);
    connection.pause(PAUSED_FOR_ARENA);
    shard.nowMs += pauseMs;
    connection.resume(PAUSED_FOR_ARENA);
    late.beginTurn(shard.nowMs);
    assert.equal(late.admit(connection, ApiKey.EndTxn), pauseMs === 1000);
  }
});

for (const outcome of ['has gone', 'waits', 'is never heard']) {
  test(`a change that has waited does not begin while the arena is full, and its client ${outcome}`, (context) => {
    const { shard, timers, deferred, connection, late } = setUp(context);
    const admitAfter = (passedMs: number): boolean => {
      shard.nowMs += passedMs;
      timers.pop()!();
      deferred.pop()!();
      return late.admit(connection, ApiKey.DeleteTopics);
    };
    late.beginTurn(shard.nowMs);
    shard.nowMs += 3000;
    connection.pause(PAUSED_FOR_ARENA);
    assert.equal(late.admit(connection, ApiKey.DeleteTopics), false);
    assert.equal(admitAfter(50), false);

    shard.nowMs += 49;
    if (outcome !== 'is never heard') connection.resume(PAUSED_FOR_ARENA);
    assert.equal(admitAfter(1), false, 'reading has only just resumed');
    assert.equal(connection.isOpen, true);

    connection.hasEnded = outcome === 'has gone';
    assert.equal(admitAfter(5000), outcome === 'waits');
    assert.equal(connection.isOpen, outcome === 'waits');
  });
}

test('a change that has waited does not begin while bytes behind it still arrive', (context) => {
  const { shard, timers, deferred, connection, late } = setUp(context);
  late.beginTurn(shard.nowMs);
  shard.nowMs += 3000;
  assert.equal(late.admit(connection, ApiKey.DeleteTopics), false);
  for (const hasReceived of [true, true, false]) {
    shard.nowMs += 50;
    if (hasReceived) connection.lastActivityMs = shard.nowMs;
    timers.pop()!();
    deferred.pop()!();
    assert.equal(late.admit(connection, ApiKey.DeleteTopics), !hasReceived);
  }
});

test('a change waits for all that has gathered, but not for a client that keeps sending small requests', (context) => {
  const { shard, timers, deferred, connection, late } = setUp(context);
  late.beginTurn(shard.nowMs);
  shard.nowMs += 3000;
  assert.equal(late.admit(connection, ApiKey.OffsetCommit), false);
  const rounds = [100, 100, 100, 20_000, 20_000, 20_000, 20_000, 100, 100, 100, 100];
  const admittedIn = rounds.findIndex((bytes) => {
    shard.nowMs += 50;
    receiveFrames(connection, 1, bytes);
    timers.pop()!();
    deferred.pop()!();
    return late.admit(connection, ApiKey.OffsetCommit);
  });
  assert.equal(admittedIn, rounds.length - 1);
});

test('reading goes on behind a queue that was read ahead, until the client leaves or the queue is full', (context) => {
  for (const leaves of [true, false]) {
    const { shard, timers, deferred, connection, late } = setUp(context);
    late.beginTurn(shard.nowMs);
    shard.nowMs += 3000;
    assert.equal(late.admit(connection, ApiKey.OffsetCommit), false);
    receiveFrames(connection, 100, 20);
    timers.pop()!();
    deferred.pop()!();
    assert.equal(late.admit(connection, ApiKey.OffsetCommit), true);
    assert.equal(connection.isPausedFor(PAUSED_FOR_QUEUE), false);

    if (leaves) connection.hasEnded = true;
    else receiveFrames(connection, 9900, 20);
    assert.equal(connection.isPausedFor(PAUSED_FOR_QUEUE), !leaves);
    assert.equal(late.admit(connection, ApiKey.OffsetCommit), !leaves);
  }
});
