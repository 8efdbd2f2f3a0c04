import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Scrapes } from '../../src/http/scrapes.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { ManualClock } from './manual_clock.ts';

test('scrapes without a pause get a quarter of the time', async () => {
  const clock = new ManualClock();
  let count = 0;
  const collect = (): void => {
    count++;
    clock.pass(4000);
  };
  const scrapes = new Scrapes({ clock, kernels: simKernels }, [{ collect }], console);
  const scrape = (): Promise<unknown> => Array.fromAsync(scrapes.text({ close() {} }, null));
  await scrape();
  const second = scrape();
  // Two seconds were free. The other two are earned in eight.
  clock.pass(7999);
  await setImmediate();
  equal(count, 1);
  clock.pass(1);
  await second;
  equal(count, 2);
});
