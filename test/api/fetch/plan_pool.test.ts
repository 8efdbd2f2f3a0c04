import { deepEqual, equal, notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { FetchSession } from '../../../src/api/fetch/fetch_session.ts';
import { SESSIONS_BYTES_MAX } from '../../../src/api/fetch/fetch_sessions.ts';
import { PlanPool } from '../../../src/api/fetch/plan_pool.ts';
import { FetchRequestWalker } from '../../../src/protocol/fetch_walker.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { FetchMachine, slotOf, told } from './fetch_machine.ts';

const MIB = 1024 * 1024;

test('large fetches wait only while their plans fit, and small ones always', () => {
  const pool = new PlanPool();
  const plans = [200_000, 200_000, 200_000, 10].map((topicCount) => Object.assign(pool.take(), { topicCount }));
  deepEqual(
    plans.map((plan) => pool.hold(plan, 0)),
    [true, true, false, true],
  );
  pool.give(plans[2]!);
  notEqual(pool.take(), plans[2]);
  pool.give(plans[1]!);
  equal(pool.take(), plans[1]);
});

test('a plan that has grown counts while a small fetch uses it, and makes space when it is idle', () => {
  const pool = new PlanPool();
  const [grown, other] = [pool.take(), pool.take()];
  ok(pool.hold(grown, 200 * MIB) && pool.hold(grown, 0));
  equal(pool.hold(other, 100 * MIB), false);
  pool.give(other);
  const next = pool.take();
  pool.give(grown);
  ok(pool.hold(next, 100 * MIB));
});

test('far beyond the memory for plans, a fetch waits neither for an owner nor for the disk', (t) => {
  const pool = new PlanPool();
  deepEqual([pool.hold(pool.take(), 300 * MIB), pool.isExhausted], [false, false]);
  deepEqual([pool.hold(pool.take(), 100 * MIB), pool.isExhausted], [false, true]);
  t.mock.method(PlanPool.prototype, 'hold', () => false);
  t.mock.getter(PlanPool.prototype, 'isExhausted', () => true);
  const machine = new FetchMachine(17);
  const row = machine.shard.memory.table.row(slotOf(1, 0));
  row.leaderEpoch = 5;
  row.owner = 2;
  row.publish();
  machine.reader.readsLater = true;
  machine.shard.moveWatermark(slotOf(0, 0), 1);
  const asked = [-1, 2].map((lastFetchedEpoch, topic) => ({ topic, partition: 0, fetchOffset: 0, lastFetchedEpoch }));
  deepEqual(told(machine.fetch({ id: 0, epoch: -1 }, asked)!), [
    ['0/0', ErrorCode.NONE, 1, 0],
    ['1/0', ErrorCode.NOT_LEADER_OR_FOLLOWER, -1, 0],
  ]);
});

test('thousands of fetches of medium size do not all wait, but a tiny one does', () => {
  const pool = new PlanPool();
  const waiting = Array.from({ length: 10_000 }, () => pool.hold(pool.take(), 60_000)).filter(Boolean).length;
  ok(waiting > 8000 && waiting < 9000);
  ok(pool.hold(pool.take(), 2000));
});

test('a plan that is used again forgets the names of unknown topics', () => {
  const plan = new PlanPool().take();
  plan.addTopic().nameBytes = new Uint8Array(4000);
  plan.reset();
  equal(plan.topics[0]!.nameBytes.length, 0);
});

test('a fetch that would exhaust the pool alone is refused before it is planned', (t) => {
  t.mock.method(FetchRequestWalker.prototype, 'reset', function (this: FetchRequestWalker) {
    this.topicCount = 600_000;
    this.partitionCountTotal = 600_000;
    return true;
  });
  const machine = new FetchMachine(12);
  deepEqual(machine.fetch({ id: 0, epoch: 0 }, []), null);
  deepEqual(machine.shard.rejections, ['a Fetch request that names too many topics and partitions; split it']);
});

test('a session is filled no further once it is too large to keep', (t) => {
  const machine = new FetchMachine(12);
  const asked = [0, 1, 2].map((partition) => ({ topic: 0, partition, fetchOffset: 0 }));
  const { sessionId } = machine.fetch({ id: 0, epoch: 0 }, asked)!;
  const member = machine.shard.requests.fetchSessions.get(sessionId)!.first!;
  const { mock } = t.mock.method(FetchSession.prototype, 'put', function (this: FetchSession) {
    this.bytes += SESSIONS_BYTES_MAX;
    return member;
  });
  const changed = machine.fetch({ id: sessionId, epoch: 1 }, asked)!;
  const created = machine.fetch({ id: 0, epoch: 0 }, asked)!;
  deepEqual([changed.sessionId, created.sessionId, mock.callCount()], [0, 0, 2]);
});
