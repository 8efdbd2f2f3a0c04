import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findCleanable } from '../../../src/log/compaction/cleanable_range.ts';

test('one run takes only a part of very many segments, and all of them count for the dirty ratio', () => {
  const segments = Array.from({ length: 10_001 }, (_, index) => ({
    baseOffset: 10 * index,
    nextOffset: 10 * index + 10,
    bytes: 100,
    largestTimestamp: -1,
    firstTimestamp: -1,
  }));
  const rules = { minCompactionLagMs: 0, maxCompactionLagMs: Infinity, minCleanableDirtyRatio: 0.5 };
  const find = (cleanedTo: number) =>
    findCleanable({ segments, logStartOffset: 0, stableEndOffset: Infinity, cleanedTo, modifiedMs: () => 0 }, rules, 0);
  assert.deepEqual(find(0), { firstDirtyOffset: 0, endOffset: 40_960, dirtyRatio: 1, isDue: true });
  assert.deepEqual(find(40_000), { firstDirtyOffset: 40_000, endOffset: 80_960, dirtyRatio: 0.6, isDue: true });
  assert.equal(find(80_000).endOffset, 100_000);
});

test('min.compaction.lag.ms protects records without timestamps by the time of their file', () => {
  const untimed = { bytes: 100, largestTimestamp: -1, firstTimestamp: -1 };
  const segments = [0, 10].map((baseOffset) => ({ ...untimed, baseOffset, nextOffset: baseOffset + 10 }));
  const log = { segments, logStartOffset: 0, stableEndOffset: Infinity, cleanedTo: -1, modifiedMs: () => 5000 };
  const rules = { minCompactionLagMs: 1000, maxCompactionLagMs: Infinity, minCleanableDirtyRatio: 0 };
  assert.equal(findCleanable(log, rules, 5999).endOffset, 0);
  assert.equal(findCleanable(log, rules, 6000).endOffset, 10);
});
