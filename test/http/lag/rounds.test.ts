import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Rounds } from '../../../src/http/lag/rounds.ts';

test('rounds run only while somebody asks, outlast a failure, and never give an old sample', async () => {
  const timers: (() => void)[] = [];
  const warnings: string[] = [];
  let nowMs = 0;
  let isFailing = false;
  const rounds = new Rounds({
    clock: { monotonicMs: () => nowMs, schedule: (_ms, callback) => (timers.push(callback), { cancel() {} }) },
    log: { warn: (message) => void warnings.push(message) },
    intervalMs: 5000,
    take: () => (isFailing ? Promise.reject(new Error('no')) : Promise.resolve({ takenMs: nowMs })),
  });
  const pass = async (ms: number): Promise<void> => {
    await setImmediate();
    nowMs += ms;
    for (const timer of timers.splice(0)) timer();
    await setImmediate();
  };
  deepEqual([rounds.latest(), rounds.latest()], [null, null]);
  await pass(5000);
  deepEqual([rounds.latest(), timers.length], [{ takenMs: 5000 }, 1]);
  isFailing = true;
  await pass(5000);
  deepEqual(rounds.latest(), { takenMs: 5000 });
  await pass(60_000);
  deepEqual([rounds.latest(), warnings.length], [null, 1]);
  isFailing = false;
  await pass(5000);
  deepEqual(rounds.latest(), { takenMs: 75_000 });
  await pass(600_000);
  equal(timers.length, 0);
  rounds.latest();
  await pass(0);
  deepEqual(rounds.latest(), { takenMs: 675_000 });
});
