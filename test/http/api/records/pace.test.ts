import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Pace } from '../../../../src/http/api/records/pace.ts';
import { ManualClock } from '../../manual_clock.ts';

test('all users together keep to the share, and a cancelled one does no work', async () => {
  const clock = new ManualClock();
  const pace = new Pace(clock, () => 0.1);
  const begins: number[] = [];
  const work = (): void => {
    begins.push(clock.monotonicMs());
    clock.pass(100);
  };
  const { signal } = new AbortController();
  await pace.turn(signal, work);
  const turns = [pace.turn(signal, work), pace.turn(signal, work), rejects(pace.turn(AbortSignal.abort(), work))];
  for (let step = 0; step < 40; step++) await setImmediate().then(() => clock.pass(100));
  await Promise.all(turns);
  deepEqual(begins, [0, 900, 1900]);
});

test('a cancelled user leaves at once, however long the others still wait', async () => {
  const clock = new ManualClock();
  const pace = new Pace(clock, () => 0.1);
  const events: string[] = [];
  const cancelled = new AbortController();
  pace.charge(1000);
  pace.turn(cancelled.signal, () => events.push('cancelled work')).catch(() => events.push('left'));
  const other = pace.turn(new AbortController().signal, () => events.push('other work'));
  cancelled.abort();
  await setImmediate();
  deepEqual(events, ['left']);
  clock.pass(10_000);
  await other;
  deepEqual(events, ['left', 'other work']);
});
