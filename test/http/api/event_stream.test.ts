import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { eventStream } from '../../../src/http/api/event_stream.ts';

test('the heartbeats of a silent stream leave nothing at the awaited event, which still arrives', async (t) => {
  const { promise, resolve } = Promise.withResolvers<IteratorResult<string>>();
  const then = t.mock.method(promise, 'then');
  const clock = {
    schedule(_delayMs: number, callback: () => void) {
      const immediate = setImmediate(callback);
      return { cancel: () => clearImmediate(immediate) };
    },
  };
  const source = { [Symbol.asyncIterator]: () => ({ next: () => promise }) };
  const options = { clock, signal: t.signal, checkLogin: async () => {}, explain: null as never };
  const stream = (await eventStream(source, options))[Symbol.asyncIterator]();
  const read = async (): Promise<string> => String((await stream.next()).value);
  for (let beat = 0; beat < 100; beat++) equal(await read(), ':\n\n');
  equal(then.mock.callCount(), 1);
  resolve({ done: false, value: 'late' });
  deepEqual(await read(), 'data: "late"\n\n');
});
