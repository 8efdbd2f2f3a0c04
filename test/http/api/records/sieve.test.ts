import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { Pace } from '../../../../src/http/api/records/pace.ts';
import { Sieve } from '../../../../src/http/api/records/sieve.ts';
import { ManualClock } from '../../manual_clock.ts';

test('keeps the first ten warnings and the newest, so that a long stream still tells of a loss', () => {
  const user = { quota: { charge: (work: () => unknown) => work() } };
  const { signal } = new AbortController();
  const sieve = new Sieve(user as never, { query: '' } as never, null as never, signal, null as never);
  const first = Array.from({ length: 10 }, (_, at) => `loss ${at}`);
  for (const sentence of [...first, 'loss 10', 'loss 11', 'loss 0']) sieve.warn(sentence);
  deepEqual(sieve.tally.warnings, [...first, 'of the further warnings, only the newest is shown: loss 11']);
});

test('a search that is cancelled before its first turn opens no client, and costs the others nothing', async (t) => {
  const pace = new Pace(new ManualClock(), () => 0.005);
  pace.charge(100);
  const charge = t.mock.method(pace, 'charge');
  const fork = t.mock.fn(() => ({ [Symbol.dispose]() {} }));
  const user = { cluster: { fork }, quota: { charge: (work: () => unknown) => work() } };
  const cancelled = new AbortController();
  const sieve = new Sieve(user as never, { query: '' } as never, pace, cancelled.signal, null as never);
  const first = sieve.read([]).next();
  cancelled.abort();
  await rejects(first, { name: 'AbortError' });
  equal(fork.mock.callCount(), 0);
  equal(charge.mock.callCount(), 0);
});
