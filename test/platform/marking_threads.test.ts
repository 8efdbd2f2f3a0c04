import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limitMarkingThreads } from '../../src/platform/marking_threads.ts';

test('V8 marks with one thread less than there are cores, unless there are enough for all', (context) => {
  const v8 = process.getBuiltinModule('node:v8');
  const calls: string[] = [];
  context.mock.method(v8, 'setFlagsFromString', (flag: string) => calls.push(flag));
  for (const cores of [1, 2, 4, 5, 64]) limitMarkingThreads(cores);
  assert.deepEqual(
    calls,
    [1, 1, 3].map((threads) => `--concurrent-marking-max-worker-num=${threads}`),
  );
});
