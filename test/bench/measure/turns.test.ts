import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { takingTurns, type HandOver } from '../../../bench/measure/turns.ts';

test('measurements run one at a time, and take turns where they hand over', async () => {
  let order = '';
  const measurement = (name: string, runs: number) => async (handOver: HandOver) => {
    for (let run = 0; run < runs; run++) {
      if (run > 0) await handOver();
      order += name;
      await setImmediate();
      order += '.';
    }
    return name;
  };
  assert.deepEqual(await takingTurns([measurement('a', 4), measurement('b', 1), measurement('c', 2)]), ['a', 'b', 'c']);
  assert.equal(order, 'a.b.c.a.c.a.a.');
});
