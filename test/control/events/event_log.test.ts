import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EventLog } from '../../../src/control/events/event_log.ts';
import type { EventQuery } from '../../../src/control/events/event_messages.ts';

test('events of partitions do not push out the others, and a reader can page and learns of a gap', () => {
  const log = new EventLog(3, 3);
  const change = { from: 1, to: 2, cause: '' };
  log.add({ ...change, kind: 'member', subject: { node: 1 } }, 0);
  for (const topic of 'ababa') log.add({ ...change, kind: 'isr', subject: { topic, partition: 0 } }, 0);
  const read = (query: Partial<EventQuery>): unknown[] => {
    const { events, next, hasGap } = log.read({ after: null, kind: null, topic: null, limit: 10, ...query });
    return [events.map(({ id }) => id), next, hasGap];
  };
  assert.deepEqual(read({}), [[1, 4, 5, 6], 6, false]);
  assert.deepEqual(read({ limit: 2 }), [[5, 6], 6, false]);
  assert.deepEqual(read({ after: 0, limit: 2 }), [[1, 4], 4, true]);
  assert.deepEqual(read({ after: 2 }), [[4, 5, 6], 6, true]);
  assert.deepEqual(read({ after: 3, topic: 'b' }), [[5], 6, false]);
  assert.deepEqual(read({ kind: 'member' }), [[1], 6, false]);
  assert.deepEqual(log.counts, { leader: 0, isr: 5, epoch: 0, member: 1, directory: 0 });
});
