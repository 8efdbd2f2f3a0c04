import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { rejectionOf } from '../../../src/admin/admin_error.ts';
import { failureOf } from '../../../src/http/api/responses.ts';
import type { Log } from '../../../src/port/log.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';

test('a quota that is used up is a limit, and no mistake in the request', () => {
  const rejection = rejectionOf({ errorCode: ErrorCode.THROTTLING_QUOTA_EXCEEDED }, 'topic t');
  const { status, body } = failureOf(rejection, '/topics', {} as Log);
  deepEqual([status, body.error.kind], [429, 'limited']);
});
