import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterClient } from '../../../../src/admin/cluster_client.ts';
import type { Page } from '../../../../src/admin/shapes/common.ts';
import type { Reassignment } from '../../../../src/admin/shapes/reassignments.ts';
import type { ApiCall } from '../../../../src/http/api/route.ts';
import { reassignmentRoutes } from '../../../../src/http/api/routes/reassignments.ts';

test('the moves of a topic are listed by the numbers of their partitions', async () => {
  const replicas = { replicas: [1, 2], addingReplicas: [2], removingReplicas: [1] };
  const topics = [{ name: 't', partitions: [10, 2, 1].map((partitionIndex) => ({ partitionIndex, ...replicas })) }];
  const parts = {
    options: {},
    askAny: () => ({ errorCode: 0, topics, brokers: [] }),
    fork: () => cluster,
    [Symbol.dispose]() {},
  };
  const cluster: ClusterClient = Object.setPrototypeOf(parts, ClusterClient.prototype) as ClusterClient;
  const route = reassignmentRoutes.find(({ method }) => method === 'GET')!;
  const input = { filter: '', sort: 'topic', order: 'asc', offset: 0, limit: 3 };
  const call = { input, user: { cluster } } as ApiCall<unknown>;
  const { items } = ('respond' in route && (await route.respond(call))) as Page<Reassignment>;
  deepEqual(
    items.map(({ partition }) => partition),
    [1, 2, 10],
  );
});

test('the dry run of an unclean election has the sizes of the replicas, and warns of an empty one', async () => {
  const partitions = [{ partitionIndex: 0, leaderId: -1, replicaNodes: [1, 2], isrNodes: [], partitionSize: 0 }];
  const topics = [{ name: 't', errorCode: 0, partitions }];
  const parts = {
    options: {},
    metadata: () => ({ topics, brokers: [{ nodeId: 1 }] }),
    askAny: () => ({ errorCode: 0, brokers: [{ brokerId: 1, isFenced: false }] }),
    ask: () => ({ errorCode: 0, results: [{ errorCode: 0, topics }] }),
    learn() {},
    fork: () => cluster,
    [Symbol.dispose]() {},
  };
  const cluster: ClusterClient = Object.setPrototypeOf(parts, ClusterClient.prototype) as ClusterClient;
  const route = reassignmentRoutes.find(({ path }) => path === '/elections')!;
  const call = { input: { type: 'unclean', dryRun: true }, user: { cluster } } as ApiCall<unknown>;
  const sizes = [
    { nodeId: 1, sizeBytes: 0 },
    { nodeId: 2, sizeBytes: null },
  ];
  deepEqual('respond' in route && (await route.respond(call)), {
    partitions: [{ topic: 't', partition: 0, error: null, sizes }],
    warnings: ['t-0: the replicas that answered are empty, so the election can give up all records on broker 2'],
  });
});
