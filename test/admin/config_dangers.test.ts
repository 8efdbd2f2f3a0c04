import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../src/admin/cluster_client.ts';
import { configDangers, retentionDangers } from '../../src/admin/config_dangers.ts';

test('retention or compaction for the state of share groups is a danger', async () => {
  const [cluster, topic] = [{} as ClusterClient, '__share_group_state'];
  match((await configDangers(cluster, topic, { set: { 'cleanup.policy': 'compact' } })).join(), /still in use/);
  for (const key of ['retention.ms', 'retention.bytes']) {
    match((await configDangers(cluster, topic, { set: { [key]: '5' } })).join(), /still in use/);
    match((await configDangers(cluster, topic, { unset: [key] })).join(), /still in use/);
    deepEqual(await configDangers(cluster, topic, { set: { [key]: '-1' } }), []);
    deepEqual(await configDangers(cluster, 't', { unset: [key] }), []);
  }
});

test('a retention that is meant in days or hours is a danger', () => {
  match(retentionDangers({ set: { 'retention.ms': '0030' } }).join(), /^retention.ms counts milliseconds, so with 30,/);
  match(retentionDangers({ set: { 'log.retention.ms': '168' } }).join(), /counts milliseconds/);
  deepEqual(retentionDangers({ set: { 'retention.ms': '1000', 'segment.jitter.ms': '30' } }), []);
});
