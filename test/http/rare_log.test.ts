import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { rareLogOf } from '../../src/http/rare_log.ts';
import { ManualClock } from './manual_clock.ts';

test('each message is written once a minute, and then says how many were left out', () => {
  const clock = new ManualClock();
  const lines: unknown[] = [];
  const write = (message: string, fields?: object): void => void lines.push([message, fields]);
  const log = rareLogOf({ info: write, warn: write, error: write }, clock);
  for (const message of ['a', 'b', 'a']) log.warn(message);
  clock.pass(59_999);
  log.warn('a');
  clock.pass(1);
  log.warn('a', { why: 'x' });
  deepEqual(lines, [
    ['a', {}],
    ['b', {}],
    ['a', { why: 'x', leftOut: 2 }],
  ]);
});
