import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../src/port/clock.ts';
import { ApiKey } from '../../src/protocol/api_keys.ts';
import { LateRequests } from '../../src/shard/late_requests.ts';
import { PAUSED_FOR_ARENA, type Connection } from '../../src/shard/network/connection.ts';
import type { Connections } from '../../src/shard/network/connections.ts';
import { SmallShard } from './small_shard.ts';

test('a busy shard reads the socket again before it admits a change that has waited (I7)', () => {
  const timers: (() => void)[] = [];
  const deferred: (() => void)[] = [];
  const clock: Clock = {
    monotonicMs: () => 3000,
    wallMs: () => 0,
    schedule(_delayMs, callback) {
      timers.push(callback);
      return { cancel() {} };
    },
    defer: (callback) => void deferred.push(callback),
  };
  const connection = { openedMs: 0, hasSentChange: false, hasEnded: false } as Connection;
  const dropped: Connection[] = [];
  const connections: Partial<Connections> = {
    all: () => [connection],
    run() {},
    drop: (one) => void dropped.push(one),
  };
  const late = new LateRequests(connections as Connections, clock);
  late.beginTurn(0);
  assert.equal(late.admit(connection, ApiKey.EndTxn), false);

  timers.pop()!();
  assert.equal(late.admit(connection, ApiKey.EndTxn), false, 'the time is over, but the socket is still unread');

  connection.hasEnded = true;
  deferred.pop()!();
  assert.equal(late.admit(connection, ApiKey.EndTxn), false);
  assert.deepEqual(dropped, [connection]);
});

test('a change waits for the end of its connection if reading was paused for long (I7)', () => {
  for (const pauseMs of [1000, 3000]) {
    const shard = new SmallShard();
    shard.connect();
    const [connection] = shard.connections.all();
    connection!.pause(PAUSED_FOR_ARENA);
    shard.nowMs += pauseMs;
    connection!.resume(PAUSED_FOR_ARENA);
    const late = new LateRequests(shard.connections, { ...shard.requests.clock, schedule: () => ({ cancel() {} }) });
    late.beginTurn(shard.nowMs);
    assert.equal(late.admit(connection!, ApiKey.EndTxn), pauseMs === 1000);
  }
});
