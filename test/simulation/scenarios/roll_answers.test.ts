import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Peers } from '../../../src/client/peers.ts';
import { NodeHealth } from '../../../src/control/health/node_health.ts';
import { ClusterImage } from '../../../src/metadata/cluster_image.ts';
import type { NodeCondition } from '../../../src/protocol/schema/millrace/20009_describe_stalls.ts';
import { logDirectoryState, LogDirectoryStates } from '../../../src/shared-memory/log_directory_states.ts';
import { clientPort, controllerPort, nodeConfig, roomySettings } from '../product.ts';
import { SimHealth } from '../sim_health.ts';
import { ClusterScenario } from './cluster_scenario.ts';

test('what a node says of itself prevents a restart, although the metadata shows nothing', (t) => {
  let said: Partial<NodeCondition> = {};
  const honest = Reflect.get(NodeHealth.prototype, 'condition');
  t.mock.method(NodeHealth.prototype, 'condition', function (this: NodeHealth) {
    const condition = honest.call(this);
    return condition.nodeId === 2 ? { ...condition, ...said } : condition;
  });
  const all: SimHealth[] = [];
  using scenario = new ClusterScenario({ prepare: (node) => all.push(new SimHealth(node)) });
  scenario.until('all are ready', () => all.every(({ isReady }) => isReady));
  for (let rounds = 0; !all[0]!.roll().isOk; rounds++) assert.ok(rounds < 30);
  const cases: readonly (readonly [Partial<NodeCondition>, string])[] = [
    [{ ailment: 'has a full log directory' }, 'node 2 has a full log directory'],
    [{ metadataEnd: 0 }, 'node 2 is behind with the metadata'],
    [{ nodeId: 7 }, 'node 2 does not respond'],
  ];
  for (const [condition, reason] of cases) {
    said = condition;
    assert.deepEqual(all[0]!.roll(), { isOk: false, reason });
  }
  said = {};
  t.mock.method(LogDirectoryStates.prototype, 'state', () => logDirectoryState.full);
  assert.equal(all[0]!.roll().reason, 'node 1 has a full log directory');
});

test('a broker that knows no voters waits for those that the leader names, but not for a former one', (t) => {
  const register = Reflect.get(ClusterImage.prototype, 'registerController');
  const withFormer: typeof register = function (this: ClusterImage, record) {
    register.call(this, record);
    register.call(this, { ...record, controllerId: 9 });
  };
  t.mock.method(ClusterImage.prototype, 'registerController', withFormer);
  const all: SimHealth[] = [];
  using scenario = new ClusterScenario({
    hasOwnController: true,
    prepare(node) {
      const { nodeId, roles } = node.config;
      const lines = [`controller.quorum.bootstrap.servers=node-1:${controllerPort}`];
      const member = { nodeId, roles, voters: new Map<number, string>(), lines };
      if (nodeId === 2) node.config = nodeConfig(node.host.name, { ...roomySettings, shards: 1 }, member);
      all.push(new SimHealth(node));
    },
  });
  scenario.until('all are ready', () => all.every(({ isReady }) => isReady));
  const reasons = Array.from({ length: 5 }, () => all[1]!.roll().reason);
  assert.match(reasons.join('\n'), /all running nodes are well.*a quorum of 1 voter/);
  all[0]!.node.kill();
  assert.equal(all[1]!.roll().isOk, false);
});

test('a broker that knows no voters also waits for one that has never registered', () => {
  const all: SimHealth[] = [];
  const voters = new Map([1, 2, 9].map((id) => [id, `node-${id}`]));
  using scenario = new ClusterScenario({
    prepare(node) {
      const { nodeId, roles } = node.config;
      const lines = [`controller.quorum.bootstrap.servers=node-1:${controllerPort},node-2:${controllerPort}`];
      const member = voters.has(nodeId)
        ? { nodeId, roles, voters, lines: [] }
        : { nodeId, roles: ['broker' as const], voters: new Map<number, string>(), lines };
      node.config = nodeConfig(node.host.name, { ...roomySettings, shards: 1 }, member);
      all.push(new SimHealth(node));
    },
  });
  scenario.until('all are ready', () => all.every(({ isReady }) => isReady));
  const reasons = Array.from({ length: 5 }, () => all[2]!.roll().reason);
  assert.match(reasons.join('\n'), /node 9 does not respond/);
});

test('a voter must also be reachable as a broker', (t) => {
  const all: SimHealth[] = [];
  using scenario = new ClusterScenario({ prepare: (node) => all.push(new SimHealth(node)) });
  scenario.until('all are ready', () => all.every(({ isReady }) => isReady));
  for (let rounds = 0; !all[0]!.roll().isOk; rounds++) assert.ok(rounds < 30);
  const setAddress = Reflect.get(Peers.prototype, 'setAddress');
  const withWrongPort: typeof setAddress = function (this: Peers, nodeId, endpoint) {
    const isWrong = endpoint.host === 'node-2' && endpoint.port === clientPort;
    setAddress.call(this, nodeId, isWrong ? { ...endpoint, port: 1 } : endpoint);
  };
  t.mock.method(Peers.prototype, 'setAddress', withWrongPort);
  assert.match(all[0]!.roll().reason, /^node 1 cannot connect to node 2 as a broker/);
  // A firewall can drop the packets instead of refusing them.
  t.mock.restoreAll();
  t.mock.method(Peers.prototype, 'open', () => {});
  assert.match(all[0]!.roll().reason, /^node 1 cannot connect to node 2 as a broker/);
  t.mock.restoreAll();

  const brokersOf = Object.getOwnPropertyDescriptor(ClusterImage.prototype, 'brokers')!;
  t.mock.getter(ClusterImage.prototype, 'brokers', function (this: ClusterImage) {
    const brokers = new Map(brokersOf.get!.call(this) as ClusterImage['brokers']);
    const broker = brokers.get(2)!;
    return brokers.set(2, { ...broker, endpoints: broker.endpoints.map((one) => ({ ...one, name: 'OTHER' })) });
  });
  assert.match(all[0]!.roll().reason, /^node 2 lacks the listener/);
});
