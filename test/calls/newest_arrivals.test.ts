import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NewestArrivals } from '../../src/calls/newest_arrivals.ts';

test('a recent key is remembered whenever the table fills, and an idle one is forgotten', () => {
  const arrivals = new NewestArrivals<number>();
  for (let key = 0; key < 100_000; key++) {
    assert.equal(arrivals.note(key, 500), 0);
    if (key >= 1000) assert.equal(arrivals.note(key - 1000, 200), 300);
  }
  assert.equal(arrivals.note(0, 200), 0);
});
