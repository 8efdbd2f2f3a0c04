import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterClient } from '../../src/admin/cluster_client.ts';
import { alterConfigs } from '../../src/admin/configs.ts';

test('a change warns of a mistyped or overridden name, but not of one that brokers list only while it is set', async () => {
  const configs = [
    { name: 'default.replication.factor', value: '1', configSource: 5 },
    { name: 'listeners', value: 'A://:1, B://:2', configSource: 4 },
    { name: 'log.retention.ms', value: '1', configSource: 2 },
  ];
  const cluster = {
    metadata: () => Promise.resolve({ brokers: [{ nodeId: 1 }] }),
    anyBroker: () => Promise.resolve(1),
    learn() {},
    askAny: () => Promise.resolve({ errorCode: 0, brokers: [{ brokerId: 1, isFenced: false }] }),
    ask: () => Promise.resolve({ results: [{ errorCode: 0, configs }], responses: [{ errorCode: 0 }] }),
  } as unknown as ClusterClient;
  Object.setPrototypeOf(cluster, ClusterClient.prototype);
  deepEqual((await alterConfigs(cluster, { nodeId: null }, { set: { 'log.retention.ms': '-1' } })).warnings, [
    'broker 1 keeps its own log.retention.ms, which overrides the default',
  ]);
  const set = { 'millrace.default.replication.factor': '2', 'leader.replication.throttled.rate': '1', nonsense: '1' };
  const { warnings } = await alterConfigs(cluster, { nodeId: null }, { set });
  deepEqual(warnings, ['the broker lists no config nonsense, so this may have no effect']);
  const ofListeners = { 'listener.name.b.max.connections': '1', 'listener.name.bb.max.connections': '1' };
  deepEqual((await alterConfigs(cluster, { nodeId: 1 }, { set: ofListeners })).warnings, [
    "listener.name.bb.max.connections names none of the broker's listeners (A://:1, B://:2), so this may have no effect",
  ]);
  const slips = { set: { 'listener.name.a.ssl.trustore.location': '/a' }, unset: ['listener.name.A.ssl.client.auth'] };
  deepEqual((await alterConfigs(cluster, { nodeId: 1 }, slips)).warnings, [
    'the broker lists no config listener.name.a.ssl.trustore.location, so this may have no effect',
    'the broker lists no config listener.name.A.ssl.client.auth, so this may have no effect',
  ]);
});

test('a change of TLS warns of a listener that keeps its own value', async () => {
  const [common, own] = ['ssl.truststore.location', 'listener.name.a.ssl.truststore.location'];
  const configs = [common, own].map((name) => ({ name, value: '/a', configSource: 2, synonyms: [] }));
  const cluster = {
    learn() {},
    askAny: () => Promise.resolve({ errorCode: 0, brokers: [{ brokerId: 1, isFenced: false }] }),
    ask: () => Promise.resolve({ results: [{ errorCode: 0, configs }], responses: [{ errorCode: 0 }] }),
  } as unknown as ClusterClient;
  const warningsOf = async (...unset: string[]) => (await alterConfigs(cluster, { nodeId: 1 }, { unset })).warnings;
  deepEqual(await warningsOf(common), [`${own} stays as it is, and overrides the config without that prefix`]);
  deepEqual(await warningsOf(common, own), []);
});
