import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterClient } from '../../src/admin/cluster_client.ts';
import { planReset } from '../../src/admin/group_reset.ts';
import type { ResetRequest } from '../../src/admin/shapes/groups.ts';
import type { Message } from '../../src/protocol/schema_language.ts';

/** Plans a reset in a log from 0 to 400, in which the committed epoch ends at 100. */
async function plannedOffset(to: ResetRequest['to'], committed: bigint, leaderEpoch: number): Promise<number> {
  const response = (fields: object) => ({
    topics: [
      {
        name: 't',
        topic: 't',
        errorCode: 0,
        partitions: [{ partition: 0, partitionIndex: 0, errorCode: 0, ...fields }],
      },
    ],
  });
  const offsets = { errorCode: 0, ...response({ committed, leaderEpoch }) };
  const bounds = [0, 400];
  const responses: Record<string, () => object> = {
    OffsetFetchRequest: () => ({ groups: ['g', 'other'].map((groupId) => ({ groupId, ...offsets })) }),
    ListOffsetsRequest: () => response({ offset: bounds.shift(), timestamp: -1 }),
    OffsetForLeaderEpochRequest: () => response({ endOffset: 100 }),
  };
  const parts = {
    options: {},
    learn() {},
    retrying: (work: () => unknown) => work(),
    versionsOf: () => ({ lists: () => false }),
    metadata: () => response({ leaderId: 1, replicaNodes: [1], isrNodes: [1] }),
    askAny: () => ({ errorCode: 0, resources: [], coordinators: [{ errorCode: 0, nodeId: 1 }] }),
    ask: (_: number, { request }: { request: Message }) =>
      Promise.resolve(responses[request.name]?.() ?? { groups: [] }),
  };
  const cluster = Object.setPrototypeOf(parts, ClusterClient.prototype) as ClusterClient;
  return (await planReset(cluster, { id: 'g', to })).offsets[0]!.offset;
}

test('a copy or a shift does not skip the records that have replaced those which the group has read', async () => {
  const copy = { kind: 'group', id: 'other' } as const;
  const planned = await Promise.all([
    plannedOffset(copy, 150n, 3),
    plannedOffset({ kind: 'shift', by: -1 }, 150n, 3),
    plannedOffset(copy, 50n, 3),
    plannedOffset(copy, 150n, -1),
  ]);
  deepEqual(planned, [100, 99, 50, 150]);
});
