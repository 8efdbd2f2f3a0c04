import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { lostResponseAdvice } from '../../src/admin/lost_response.ts';
import type { PeerFailure } from '../../src/client/peer_request.ts';
import { ApiKey } from '../../src/protocol/api_keys.ts';

test('a change that was sent and not answered is said to be in doubt', () => {
  const advice = (apiKey: ApiKey, cause: NonNullable<PeerFailure['cause']>): string =>
    lostResponseAdvice(apiKey, { failure: 'timed-out', why: '', cause });
  match(advice(ApiKey.DeleteTopics, 'silence'), /no active controller; the change may still take effect$/);
  match(advice(ApiKey.DeleteTopics, 'closed'), /^; the change may still/);
  match(advice(ApiKey.DescribeQuorum, 'silence'), /no active controller$/);
  match(lostResponseAdvice(ApiKey.DeleteTopics, { failure: 'unreachable', why: 'ECONNRESET' }), /may still/);
  equal(advice(ApiKey.DeleteTopics, 'not-accepted'), '');
  equal(advice(ApiKey.Metadata, 'closed'), '');
});

test('a dry run leaves no doubt', () => {
  const failure = { failure: 'timed-out', why: '', cause: 'silence' } as const;
  match(lostResponseAdvice(ApiKey.IncrementalAlterConfigs, failure, true), /no active controller$/);
});
