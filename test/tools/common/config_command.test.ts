import { equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { changeConfigs } from '../../../src/tools/common/config_command.ts';

test('two values of one config change nothing', async () => {
  const set = ['compact', 'delete'].map((value) => ['cleanup.policy', value] as const);
  await rejects(changeConfigs({} as ClusterClient, { topic: 't' }, { set }), /cleanup.policy has two values/);
});

test('an inherited value that --unset leaves as it is does not count as changed', async () => {
  const configs = [
    { name: 'inherited', value: '1', configSource: 4 },
    { name: 'default', value: '1', configSource: 5 },
    { name: 'own', value: '1', configSource: 8 },
  ];
  const cluster = {
    anyBroker: () => 1,
    ask: () => ({ results: [{ errorCode: 0, configs }], responses: [{ errorCode: 0 }] }),
  } as unknown as ClusterClient;
  const textOf = async (...unset: string[]) => (await changeConfigs(cluster, { group: 'g' }, { unset })).text;
  equal(await textOf('inherited'), 'Changed no config of group g.\n');
  equal(await textOf('default'), 'Changed no config of group g.\n');
  equal(await textOf('inherited', 'own'), 'Changed own of group g.\n');
});
