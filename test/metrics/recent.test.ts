import assert from 'node:assert/strict';
import { test } from 'node:test';
import { quantileOf, Recent } from '../../src/metrics/recent.ts';

test('growth counts from the start, and later from a call that is at least half a minute old', () => {
  const recent = new Recent(1000);
  const growths = [11, 31, 32, 61, 600].map((seconds) => recent.growth(seconds * 1000, [seconds]));
  assert.deepEqual(
    growths.map(({ overMs, by }) => [overMs / 1000, ...by]),
    [
      [10, 11],
      [30, 31],
      [31, 32],
      [30, 30],
      [539, 539],
    ],
  );
});

test('a quantile lies on a straight line within its bucket', () => {
  const quantiles = [0.25, 0.625, 0.99].map((fraction) => quantileOf([10, 20, 40], [4, 0, 2, 2], fraction));
  assert.deepEqual(quantiles, [5, 30, 40]);
  assert.equal(quantileOf([10], [0, 0], 0.5), 0);
});
