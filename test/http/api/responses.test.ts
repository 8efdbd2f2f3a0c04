import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import v8 from 'node:v8';
import { rejectionOf } from '../../../src/admin/admin_error.ts';
import { failureOf, jsonText } from '../../../src/http/api/responses.ts';
import type { Log } from '../../../src/port/log.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';

test('a quota that is used up is a limit, and no mistake in the request', () => {
  const rejection = rejectionOf({ errorCode: ErrorCode.THROTTLING_QUOTA_EXCEEDED }, 'topic t');
  const { status, body } = failureOf(rejection, '/topics', {} as Log);
  deepEqual([status, body.error.kind], [429, 'limited']);
});

test('a response that repeats a long name too often is refused before it is written', () => {
  const row = { memberId: '\n'.repeat(30_000) };
  throws(() => jsonText({ partitions: Array.from({ length: 500 }, () => row) }), { status: 400 });
});

test('a large response is refused while the heap is nearly full, and a small one is not', (t) => {
  const heap = { used_heap_size: 9e8, heap_size_limit: 1e9 };
  t.mock.method(v8, 'getHeapStatistics', () => heap);
  const large = 'x'.repeat(100_000);
  throws(() => jsonText(large), { status: 503 });
  equal(jsonText('x'), '"x"');
  heap.used_heap_size = 1e8;
  equal(jsonText(large), `"${large}"`);
});

test('a long text is escaped like a short one, also where a character has two halves', () => {
  equal(jsonText('\u{e0001}\x7f\u2028'.repeat(20_000)), `"${'\\udb40\\udc01\\u007f\\u2028'.repeat(20_000)}"`);
});
