import { rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { changeConfigs } from '../../../src/tools/common/config_command.ts';

test('two values of one config change nothing', async () => {
  const set = ['compact', 'delete'].map((value) => ['cleanup.policy', value] as const);
  await rejects(changeConfigs({} as ClusterClient, { topic: 't' }, { set }), /cleanup.policy has two values/);
});
