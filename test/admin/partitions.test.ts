import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../src/admin/cluster_client.ts';
import { mayHideTopics } from '../../src/admin/partitions.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';

test('topics can be hidden from a user who may describe the name *', async () => {
  const mayHide = (denied: RegExp, errorCode: number = ErrorCode.NONE) =>
    mayHideTopics({
      askAny: () => ({ errorCode, resources: [{ resourceName: 'wages', patternType: 3 }] }),
      metadata: (names: string[]) => ({
        topics: names.map((name) => ({ errorCode: denied.test(name) ? ErrorCode.TOPIC_AUTHORIZATION_FAILED : 0 })),
      }),
    } as unknown as ClusterClient);
  equal(await mayHide(/^wages$/), true);
  equal(await mayHide(/^(?!\*|wages$)/), true, 'the user has the prefix *, which is no wildcard');
  equal(await mayHide(/^$/, ErrorCode.CLUSTER_AUTHORIZATION_FAILED), true, 'the ACLs are unknown');
  equal(await mayHide(/^$/, ErrorCode.SECURITY_DISABLED), false);
  equal(await mayHide(/^$/), false);
});
