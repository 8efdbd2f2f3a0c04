import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../src/admin/cluster_client.ts';
import { changeQuota, listQuotas } from '../../src/admin/quotas.ts';

test('the removal of an unknown limit is rejected, unless the entity has it', async () => {
  const entity = [{ entityType: 'user', entityName: 'a' }];
  const entries = [{ errorCode: 0, entity, values: [{ key: 'future_rate', value: 1 }] }];
  const cluster = { askAny: () => ({ errorCode: 0, entries }) } as unknown as ClusterClient;
  const remove = (name: string) => changeQuota(cluster, { entity: { user: 'a' }, limits: { [name]: null } });
  await rejects(remove('producer_rate'), /no limit producer_rate; a quota can have producer_byte_rate/);
  await remove('producer_byte_rate');
  await remove('future_rate');
});

test('a limit that is not finite stays a number in JSON', async () => {
  const values = [Infinity, NaN, 0.5].map((value, at) => ({ key: `rate${at}`, value }));
  const entries = [{ entity: [{ entityType: 'user', entityName: 'a' }], values }];
  const cluster = { askAny: () => ({ errorCode: 0, entries }) } as unknown as ClusterClient;
  const { limits } = (await listQuotas(cluster)).items[0]!;
  deepEqual(JSON.parse(JSON.stringify(limits)), { rate0: Number.MAX_VALUE, rate1: Number.MAX_VALUE, rate2: 0.5 });
});
