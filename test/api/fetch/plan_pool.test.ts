import { deepEqual, equal, notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { PlanPool } from '../../../src/api/fetch/plan_pool.ts';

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
