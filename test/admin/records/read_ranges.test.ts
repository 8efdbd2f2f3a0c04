import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { rangesOf, type Position } from '../../../src/admin/records/read_ranges.ts';
import type { ListOffsetsRequest } from '../../../src/protocol/schema/02_list_offsets.ts';

test('an open transaction causes a warning if it ends a range before its other limits do', async () => {
  const cluster = clusterWith((_, isolationLevel) => (isolationLevel === 1 ? 5 : 9));
  const warns = async (...until: Position[]): Promise<boolean> => {
    let hasWarned = false;
    await rangesOf(cluster, [{ topic: 't', partition: 0 }], [0], [0], until, { warn: () => (hasWarned = true) });
    return hasWarned;
  };
  equal(await warns('end'), true);
  equal(await warns('end', { offset: 6 }), true);
  equal(await warns('end', { offset: 5 }), false);
  equal(await warns({ offset: 6 }), false);
});

test('a range from the start needs no end of its partition, but a later one is checked against it', async () => {
  let asksForEnd = 0;
  const cluster = clusterWith(() => {
    asksForEnd++;
    return 9;
  });
  const partition = { topic: 't', partition: 0 };
  deepEqual(await rangesOf(cluster, [partition], [3], [3], [], {}), [{ ...partition, offset: 3, endOffset: Infinity }]);
  equal(asksForEnd, 0);
  await rejects(rangesOf(cluster, [partition], [10], [3], [], {}), /ends at offset 9/);
});

function clusterWith(offsetAt: (timestamp: bigint, isolationLevel: number) => number): ClusterClient {
  const response = (fields: object) => ({ topics: [{ name: 't', partitions: [{ partitionIndex: 0, ...fields }] }] });
  const parts = {
    options: { clock: { monotonicMs: () => 0 } },
    metadata: () => response({ leaderId: 1 }),
    ask: (_node: number, _api: unknown, { topics, isolationLevel }: ListOffsetsRequest) =>
      response({ errorCode: 0, offset: offsetAt(topics[0]!.partitions[0]!.timestamp, isolationLevel) }),
  };
  return Object.setPrototypeOf(parts, ClusterClient.prototype) as ClusterClient;
}
