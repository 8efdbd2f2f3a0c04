import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { ClusterClient } from '../../src/admin/cluster_client.ts';
import { Witnesses } from '../../src/admin/witnesses.ts';
import { commandPorts } from '../../src/tools/common/command_ports.ts';

const brokersOf = (ids: number[]) => ids.map((nodeId) => ({ nodeId, host: 'b', port: nodeId, rack: null }));

test('a client prefers a current broker to its first server', async (t) => {
  const current = new Set<string>();
  const options = { servers: brokersOf([1]), link: { tls: null, login: null }, clientId: 'test', requestTimeoutMs: 1 };
  using cluster = new ClusterClient({
    ...commandPorts(),
    ...options,
    explain: () => '',
    currentBrokers: () => current,
  });
  t.mock.method(cluster, 'versionsOf', () => Promise.resolve({}));
  cluster.learn(2, { host: 'b', port: 2 });
  equal(cluster.nameOf(await cluster.anyBroker()), 'b:1');
  current.add('b:2');
  equal(await cluster.anyBroker(), 2);
});

const SERVER = -2;

/** Returns a function that runs a round. Brokers without a list are frozen, and `strangers` have other topics. */
function roundsOf(server: string, listed: number[], { isFenced = false, strangers = [0] } = {}) {
  let lists: Record<number, number[]> = {};
  let nowMs = 0;
  const cluster = {
    options: { clock: { monotonicMs: () => (nowMs += 60_000) } },
    learn() {},
    nameOf: () => server,
    pause: () => turn(),
    ask: () => Promise.resolve({ brokers: [{ isFenced }] }),
    metadataAt(id: number) {
      const topics = [{ name: 'orders', topicId: strangers.includes(id) ? 'theirs' : 'ours' }];
      if (id === SERVER) return Promise.resolve({ topics });
      return lists[id] ? Promise.resolve({ brokers: brokersOf(lists[id]), topics }) : new Promise(() => {});
    },
  };
  const witnesses = new Witnesses(cluster as unknown as ClusterClient, SERVER, brokersOf(listed));
  return async (told: typeof lists): Promise<string[]> => {
    lists = told;
    return [...(await witnesses.currentBrokers())];
  };
}

test('brokers that others no longer list are avoided, even if they list each other and one is frozen', async () => {
  const all = [1, 2, 3, 4];
  const currentWith = roundsOf('b:1', all);
  deepEqual(await currentWith({ 1: all, 2: all, 3: all, 4: all }), []);
  deepEqual(await currentWith({ 1: all, 2: all, 3: [3, 4] }), ['b:3']);
  deepEqual(await currentWith({ 1: all, 2: all, 3: [2, 3] }), ['b:3']);
  deepEqual(await currentWith({ 1: all, 2: [2], 3: [2, 3] }), ['b:2']);
});

test('a server that has heard of its own fence is avoided, even if one broker is left', async () => {
  deepEqual(await roundsOf('b:1', [2], { isFenced: true })({ 2: [2] }), ['b:2']);
});

test('a tunnel is left neither without a reason, nor for a cluster that only has the same id', async () => {
  const lists = { 1: [1, 2], 2: [1, 2] };
  deepEqual(await roundsOf('tunnel:1', [1, 2])(lists), []);
  deepEqual(await roundsOf('tunnel:1', [1, 2], { isFenced: true, strangers: [1] })(lists), ['b:2']);
  deepEqual(await roundsOf('b:1', [1, 2], { strangers: [2] })({ ...lists, 2: [2] }), []);
});

test('a round waits for brokers whose connections are still being opened', async () => {
  const opened = Promise.withResolvers<void>();
  let pauses = 0;
  const cluster = {
    options: { clock: { monotonicMs: () => 0 } },
    sinceOpeningStepMs: 0,
    learn() {},
    nameOf: () => 'b:1',
    pause: () => (++pauses < 3 ? turn() : new Promise(() => opened.resolve())),
    metadataAt: () => opened.promise.then(() => ({ brokers: brokersOf([2]), topics: [{ topicId: 'ours' }] })),
  };
  const witnesses = new Witnesses(cluster as unknown as ClusterClient, SERVER, brokersOf([1, 2]));
  deepEqual([...(await witnesses.currentBrokers())], ['b:2']);
});
