import assert from 'node:assert/strict';
import { test } from 'node:test';
import { trimAllocatorWhenGrown } from '../../src/platform/allocator_trimming.ts';

test('trims when the process has grown since it was smallest, and survives a lack of descriptors', (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  let mebibytes: number | null = 100;
  t.mock.method(process.memoryUsage, 'rss', () => {
    if (mebibytes === null) throw new Error('EMFILE');
    return mebibytes * 2 ** 20;
  });
  const trimmedAt: (number | null)[] = [];
  trimAllocatorWhenGrown(() => void trimmedAt.push(mebibytes));
  for (mebibytes of [104, 109, 109, 112, null, 90, 99]) t.mock.timers.tick(1000);
  assert.deepEqual(trimmedAt, [109, 99]);
});
