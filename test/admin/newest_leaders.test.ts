import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../src/admin/cluster_client.ts';
import { withNewestLeaders } from '../../src/admin/newest_leaders.ts';
import type { MetadataResponse } from '../../src/protocol/schema/03_metadata.ts';

test('the leader with the highest epoch counts, unless it leads another topic of that name', async () => {
  const view = (leaderId: number, leaderEpoch: number, topicId = 'id') =>
    ({
      brokers: [1, 2, 3].map((nodeId) => ({ nodeId })),
      topics: [
        { name: 't', topicId, partitions: [{ partitionIndex: 0, leaderId, leaderEpoch, replicaNodes: [1, 2, 3] }] },
      ],
    }) as unknown as MetadataResponse;
  const answers = [view(1, 5), view(2, 4), view(3, 9, 'former')];
  const cluster = { gather: () => ({ answers }) } as unknown as ClusterClient;
  deepEqual(await withNewestLeaders(cluster, view(2, 4)), view(1, 5).topics);
});
