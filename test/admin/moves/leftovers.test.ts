import { rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { checkNothingHidden } from '../../../src/admin/moves/leftovers.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';

test('only a user who may describe all topics can drain a broker that is down', async () => {
  const clusterWith = (errorCode: number) =>
    ({
      askAny: () => ({ errorCode: 0, brokers: [] }),
      gather: () => ({ answers: [{ nodeId: 1, directories: [] }], missing: [] }),
      metadata: (names: string[]) => ({ topics: names.map(() => ({ errorCode })) }),
    }) as unknown as ClusterClient;
  const restricted = clusterWith(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  await rejects(checkNothingHidden(restricted, [2], []), /might miss topics that you may not describe/);
  await checkNothingHidden(restricted, [1], []);
  await checkNothingHidden(clusterWith(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION), [2], []);
});
