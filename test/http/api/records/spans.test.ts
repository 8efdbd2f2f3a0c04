import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterClient } from '../../../../src/admin/cluster_client.ts';
import type { RecordSearch } from '../../../../src/admin/shapes/records.ts';
import type { Sieve } from '../../../../src/http/api/records/sieve.ts';
import { spansOf } from '../../../../src/http/api/records/spans.ts';

test('warns of a cursor that reaches beyond its partition', async () => {
  const partition = { partitionIndex: 0, errorCode: 0, leaderId: 1, replicaNodes: [], isrNodes: [], offset: 5 };
  const respond = () => ({ topics: [{ name: 't', errorCode: 0, partitions: [partition] }] });
  const cluster: unknown = Object.assign(Object.create(ClusterClient.prototype), {
    options: {},
    metadata: respond,
    ask: respond,
  });
  const warnings: string[] = [];
  const sieve = { cluster, tally: { missing: [] }, warn: (text: string) => warnings.push(text) } as unknown as Sieve;
  await spansOf(sieve, { topic: 't', cursor: '0.5-5' } as RecordSearch);
  deepEqual([...warnings], []);
  await spansOf(sieve, { topic: 't', cursor: '0.5-6' } as RecordSearch);
  match(warnings.join(), /now ends at offset 5/);
});
