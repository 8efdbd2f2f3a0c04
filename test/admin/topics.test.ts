import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../src/admin/cluster_client.ts';
import { createTopic } from '../../src/admin/topics.ts';
import type { CreateTopicsRequest } from '../../src/protocol/schema/19_create_topics.ts';

async function sentConfigs(name: string, configs = {}): Promise<string[]> {
  let sent: string[] = [];
  const askAny = (_api: unknown, { topics }: CreateTopicsRequest) => {
    sent = topics[0]!.configs.map((config) => `${config.name}=${config.value}`);
    return Promise.resolve({ topics: [{ errorCode: 0 }] });
  };
  await createTopic({ options: {}, askAny } as unknown as ClusterClient, { name, configs, dryRun: true });
  return sent;
}

test("a coordinator's log is created safe from retention, unless the user decides otherwise", async () => {
  deepEqual(await sentConfigs('__consumer_offsets'), ['cleanup.policy=compact']);
  deepEqual(await sentConfigs('__transaction_state'), [
    'cleanup.policy=compact',
    'unclean.leader.election.enable=false',
  ]);
  deepEqual(await sentConfigs('__share_group_state'), [
    'cleanup.policy=delete',
    'retention.ms=-1',
    'retention.bytes=-1',
  ]);
  deepEqual(await sentConfigs('__consumer_offsets', { 'cleanup.policy': 'delete' }), ['cleanup.policy=delete']);
  deepEqual(await sentConfigs('orders'), []);
});
