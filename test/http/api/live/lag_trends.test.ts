import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { GroupLoad } from '../../../../src/admin/live/findings.ts';
import { LagTrends } from '../../../../src/http/api/live/lag_trends.ts';

function group(lags: Record<string, number | null>): GroupLoad {
  const topics = Object.entries(lags).map(([id, lag]) => ({
    topic: { id, name: id },
    lagRecords: lag,
    lagSeconds: lag,
  }));
  return { id: 'g', type: 'classic', state: 'Stable', members: 1, coordinator: 1, topics };
}

test('a trend counts only the topics that are asked for, and shows where the lag was unknown', async () => {
  const trends = new LagTrends();
  for (const [step, lags] of [{ a: 0, b: 10 }, { a: 1, b: 20 }, {}, { a: null, b: 30 }].entries()) {
    await trends.add(step * 10_000, [group(lags)]);
  }
  deepEqual(trends.of(group({ a: 2 }), 32_000).lagRecords, [0, 1, null, null, 2]);
  deepEqual(trends.of(group({ a: 2, b: 40 }), 32_000).lagRecords, [10, 21, null, 30, 42]);
});

test('a trend has a point for every ten seconds of the last 15 minutes', async () => {
  const trends = new LagTrends();
  for (let seconds = 0; seconds < 2000; seconds += 2) await trends.add(seconds * 1000, [group({ a: seconds })]);
  deepEqual(
    trends.of(group({ a: 2000 }), 2_000_000).lagSeconds,
    Array.from({ length: 91 }, (_, at) => 1100 + 10 * at),
  );
});

test('beyond the limit a trend is unknown, until another has grown old', async () => {
  const trends = new LagTrends(1);
  await trends.add(0, [group({ a: 1, b: 2 })]);
  deepEqual(trends.of(group({ b: 3 }), 1).lagRecords, [null, 3]);
  await trends.add(900_000, [group({ b: 4 })]);
  deepEqual(trends.of(group({ b: 5 }), 900_001).lagRecords, [4, 5]);
});

test('a long group id takes the space of many trends, and gives it back', async () => {
  const trends = new LagTrends(100);
  const long = (lags: Record<string, number>): GroupLoad => ({ ...group(lags), id: 'g'.repeat(30_000) });
  await trends.add(0, [long({ a: 1, b: 2 })]);
  deepEqual(trends.of(long({ b: 3 }), 1).lagRecords, [null, 3]);
  await trends.add(900_000, [long({ b: 4 })]);
  deepEqual(trends.of(long({ b: 5 }), 900_001).lagRecords, [4, 5]);
});
