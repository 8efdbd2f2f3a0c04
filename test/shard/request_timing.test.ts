import assert from 'node:assert/strict';
import { test } from 'node:test';
import { apiTable } from '../../src/api/table.ts';
import { FOLLOWER_FETCH, timedKindOf } from '../../src/api/timed_kinds.ts';
import { RequestTiming } from '../../src/shard/request_timing.ts';
import { requestBoundsMs, RequestTimes, requestTimesBytes } from '../../src/shared-memory/request_times.ts';

test('each API that is served has a histogram of its own', () => {
  const kinds = [...apiTable.keys()].map(timedKindOf);
  assert.equal(new Set(kinds).size, apiTable.size);
  assert.ok(kinds.every((kind) => kind >= 0 && kind < FOLLOWER_FETCH));
});

test('the clock is not read until somebody looks, and then once for a connection and a turn', () => {
  const times = new RequestTimes(new SharedArrayBuffer(requestTimesBytes(2)));
  let readings = 0;
  const timing = new RequestTiming(times, 2, { monotonicMs: () => 200 + ++readings });
  const produce = { apiKey: 0, arrivalMs: 100, isFollowerFetch: false };
  timing.sent(produce, 1, 100);
  assert.equal(readings, 0);
  assert.equal(times.read(0).counts[0], 1);
  for (const connection of [1, 1, 1, 2]) timing.sent(produce, connection, 200);
  timing.sent({ apiKey: 1, arrivalMs: -1e6, isFollowerFetch: true }, 2, 200);
  assert.equal(readings, 2);
  const { counts, sumMs } = times.read(0);
  assert.deepEqual([counts[requestBoundsMs.indexOf(250)], sumMs], [4, 3 * 101 + 102]);
  assert.equal(times.read(FOLLOWER_FETCH).counts[requestBoundsMs.length], 1);
});
