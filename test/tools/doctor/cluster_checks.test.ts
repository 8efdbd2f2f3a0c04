import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { checkViews } from '../../../src/tools/doctor/cluster_checks.ts';

/** Broker 2 is the bootstrap server, and lists both brokers. */
function clusterWhereFirstLists(...listed: number[]): ClusterClient {
  const metadataAt = (asked: number) => ({ brokers: (asked === 1 ? listed : [1, 2]).map((nodeId) => ({ nodeId })) });
  return Object.setPrototypeOf({ metadataAt, metadata: () => metadataAt(2) }, ClusterClient.prototype) as ClusterClient;
}

test('a broker that has not heard of its own fence is a failure', async () => {
  await rejects(checkViews(clusterWhereFirstLists(1)), /broker 2 answers, but broker 1 says that it is down/);
  deepEqual(await checkViews(clusterWhereFirstLists(1, 2)), []);
});
