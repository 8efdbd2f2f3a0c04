import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { AdminError, type FailureKind } from '../../../../src/admin/admin_error.ts';
import type { ClusterClient } from '../../../../src/admin/cluster_client.ts';
import { stallsOf } from '../../../../src/http/api/live/shared_survey.ts';

function failing(kind: FailureKind): ClusterClient {
  return { askAny: () => Promise.reject(new AdminError(kind, 'no answer')) } as unknown as ClusterClient;
}

test('stalls are unknown without a response, but a broker that lacks the API has none', async () => {
  equal(await stallsOf(failing('unavailable')), null);
  deepEqual(await stallsOf(failing('unsupported')), { stalls: [], silentNodes: [] });
});
