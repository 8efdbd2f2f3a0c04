import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../../../src/port/clock.ts';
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

test('a search fails some seconds after its budget if a partition has lost the offsets that are left', async (t) => {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, defer: setImmediate } as unknown as Clock;
  const ends = { lastStableOffset: 9, highWatermark: 9, divergingEpoch: { endOffset: -1 } };
  const topics = [
    { name: 't', topic: 't', errorCode: 0, partitions: [{ partitionIndex: 0, errorCode: 0, leaderId: 1, ...ends }] },
  ];
  const fork = {
    options: { clock },
    retrying: (work: () => unknown) => work(),
    metadata: () => ({ topics }),
    ask() {
      if ((nowMs += 500) > 60_000) throw new Error('the search waits without end');
      return { errorCode: 0, responses: topics };
    },
    [Symbol.dispose]() {},
  };
  const user = { cluster: { fork: () => fork }, quota: { charge: (work: () => unknown) => work() } };
  const sieve = new Sieve(user as never, { query: '' } as never, new Pace(clock, () => 1), t.signal, null as never);
  sieve.deadlineMs = 15_000;
  await rejects(sieve.read([{ topic: 't', partition: 0, offset: 9, endOffset: 12 }]).next(), {
    kind: 'conflict',
    message: 'partition 0 now ends at offset 9, before the search does; start over to see all records',
  });
  equal(nowMs, 20_000);
});

test('counts a skipped record once, but remembers only the latest 10,000', (t) => {
  const user = { quota: { charge: (work: () => unknown) => work() } };
  const sieve = new Sieve(user as never, { query: '' } as never, null as never, t.signal, null as never);
  for (let offset = 0; offset <= 10_000; offset++) sieve.noteSkipped(0, offset);
  sieve.noteSkipped(0, 1);
  equal(sieve.tally.skippedRecords, 10_001);
  sieve.noteSkipped(0, 0);
  equal(sieve.tally.skippedRecords, 10_002);
});
