import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { rangesOf, type Position } from '../../../src/admin/records/read_ranges.ts';

test('an open transaction causes a warning if it ends a range before its other limits do', async () => {
  const response = (fields: object) => ({ topics: [{ name: 't', partitions: [{ partitionIndex: 0, ...fields }] }] });
  const parts = {
    options: { clock: { monotonicMs: () => 0 } },
    metadata: () => response({ leaderId: 1 }),
    ask: (_node: number, _api: unknown, { isolationLevel }: { isolationLevel: number }) =>
      response({ errorCode: 0, offset: isolationLevel === 1 ? 5 : 9 }),
  };
  const cluster = Object.setPrototypeOf(parts, ClusterClient.prototype) as ClusterClient;
  const warns = async (...until: Position[]): Promise<boolean> => {
    let hasWarned = false;
    await rangesOf(cluster, [{ topic: 't', partition: 0 }], [0], until, { warn: () => (hasWarned = true) });
    return hasWarned;
  };
  equal(await warns('end'), true);
  equal(await warns('end', { offset: 6 }), true);
  equal(await warns('end', { offset: 5 }), false);
  equal(await warns({ offset: 6 }), false);
});
