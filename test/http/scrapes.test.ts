import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Scrapes } from '../../src/http/scrapes.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { ManualClock } from './manual_clock.ts';

async function waitsEightSecondsAfter(stepMs: number): Promise<void> {
  const clock = new ManualClock();
  let count = 0;
  const collect = (): void => {
    count++;
    clock.pass(stepMs);
  };
  const scrapes = new Scrapes({ clock, kernels: simKernels }, [{ collect }], console);
  const scrape = (): Promise<unknown> => Array.fromAsync(scrapes.text({ close() {} }, null));
  await scrape();
  const second = scrape();
  clock.pass(7999);
  await setImmediate();
  equal(count, 1);
  clock.pass(1);
  await setImmediate();
  equal(count, 2);
  await second;
}

// Two seconds are free. The other two are earned in eight.
test('scrapes without a pause get a quarter of the time', () => waitsEightSecondsAfter(4000));

test('an hour for which the process stood still in a scrape is not paid back', () => waitsEightSecondsAfter(3_600_000));
