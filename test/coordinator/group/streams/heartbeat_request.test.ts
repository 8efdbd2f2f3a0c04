import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../src/protocol/errors.ts';
import { Application } from './application.ts';

test('an id is blank if Apache Kafka takes it for blank', () => {
  const errors = ['\u0001', '\u00a0'].map((rackId) => new Application().errorOf({ rackId }));
  assert.deepEqual(errors, [ErrorCode.INVALID_REQUEST, ErrorCode.NONE]);
});
