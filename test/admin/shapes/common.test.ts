import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import * as v from 'valibot';
import { resetRequest } from '../../../src/admin/shapes/groups.ts';
import { recordDeletion } from '../../../src/admin/shapes/topics.ts';

test('a deletion and a reset take milliseconds, but no microseconds', () => {
  for (const factor of [1, 1000]) {
    const timeMs = Date.UTC(2026, 2, 1) * factor;
    equal(v.is(recordDeletion, { topic: 'a', before: { timeMs } }), factor === 1);
    equal(v.is(resetRequest, { id: 'a', to: { kind: 'time', timeMs } }), factor === 1);
  }
});
