import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STALL_PATIENCE_MS } from '../../../src/base/stalls.ts';
import { ControllerLink } from '../../../src/control/requests/controller_link.ts';
import { NO_GROUP } from '../../../src/control/seeds/members/member_changes.ts';
import {
  describeMembersRequest,
  describeMembersResponse,
  Liveness,
} from '../../../src/protocol/schema/millrace/20004_describe_members.ts';
import { DESCRIBE_STALLS } from '../../../src/protocol/schema/millrace/20009_describe_stalls.ts';
import { ClusterScenario } from '../../simulation/scenarios/cluster_scenario.ts';
import type { SimNode } from '../../simulation/sim_node.ts';
import { askNode } from '../../simulation/clients/single_request.ts';

test('partitions without a leader are logged once by each node, and any node tells the stalls of all', () => {
  using scenario = new ClusterScenario({ hasOwnController: true, partitions: 7 });
  const controller = scenario.nodes.all[0]!;
  const leaderless = (): unknown[] => {
    const { stalls, silentNodes } = askNode(
      scenario,
      controller,
      { ...DESCRIBE_STALLS, version: 0 },
      { ofAllNodes: true },
    );
    const found = stalls.filter(({ message }) => message.startsWith('partitions have no leader'));
    return [found.map(({ nodeId, fields }) => [nodeId, fields[0]!.value, fields[1]!.value]), silentNodes];
  };
  assert.deepEqual(leaderless(), [[], []]);

  for (const broker of scenario.brokers) {
    broker.stop();
    scenario.until('a broker stops', () => broker.state === 'down');
  }
  // This one lacks what was committed after it had left.
  const first = scenario.brokers[0]!;
  first.start();
  scenario.until('it is back', () => first.state === 'up');
  scenario.world.runFor(20_000);
  const names = 'scenario-0, scenario-1, scenario-2, scenario-3, scenario-4';
  assert.deepEqual(leaderless(), [
    [
      [1, '7', names],
      [2, '7', names],
    ],
    [3, 4],
  ]);
  for (const { log } of [controller, first]) {
    assert.equal(log.lines.filter(({ message }) => message.startsWith('partitions have no leader')).length, 1);
  }

  scenario.finish();
  scenario.world.runFor(2000);
  assert.deepEqual(leaderless(), [[], []]);
});

test('a cluster that was not formed by seeds says which of its nodes run', () => {
  using scenario = new ClusterScenario({ hasOwnController: true });
  scenario.broker(3).kill();
  scenario.world.runFor(5000);
  const call = { request: describeMembersRequest, response: describeMembersResponse, version: 0 };
  const { leaderId, nodes } = askNode(scenario, scenario.broker(2), call, { checksLiveness: true });
  assert.equal(leaderId, 1);
  assert.deepEqual(
    nodes.map(({ nodeId, isController, isBroker, liveness }) => [nodeId, isController, isBroker, liveness]),
    [
      [1, true, false, Liveness.ALIVE],
      [2, false, true, Liveness.ALIVE],
      [3, false, true, Liveness.DEAD],
      [4, false, true, Liveness.ALIVE],
    ],
  );
});

test('a missing leader is a stall that names the silent controllers, also on a node that waits for it to start', () => {
  using scenario = new ClusterScenario();
  const [first, ...others] = scenario.brokers as [SimNode, ...SimNode[]];
  const silentControllers = (): string[] => {
    // Only the listener for controllers is open during a start.
    const listener = { host: first.host, isBroker: false };
    const { stalls } = askNode(scenario, listener, { ...DESCRIBE_STALLS, version: 0 }, { ofAllNodes: false });
    const found = stalls.filter(({ message }) => message.startsWith('the cluster has no leader'));
    for (const { durationMs } of found) assert.ok(durationMs >= STALL_PATIENCE_MS, `lasts only ${durationMs} ms`);
    return found.map(({ fields }) => fields[0]!.value);
  };
  assert.deepEqual(silentControllers(), []);
  for (const node of others) node.kill();
  scenario.world.runFor(9000);
  assert.deepEqual(silentControllers(), ['2, 3']);
  first.kill();
  first.start();
  scenario.world.runFor(9000);
  assert.deepEqual(silentControllers(), ['2, 3']);
  for (const node of others) node.start();
  scenario.until('all are back', () => scenario.brokers.every(({ state }) => state === 'up'));
  assert.deepEqual(silentControllers(), []);
});

test('a node that cannot store its vote says so, and not that the cluster has no leader', () => {
  using scenario = new ClusterScenario();
  const leader = scenario.brokers.find(({ log }) =>
    log.lines.some(({ message }) => message === 'this node leads the cluster'),
  )!;
  const full = scenario.brokers.find((node) => node !== leader)!;
  Object.assign(full.disk.options, { capacityBytes: 0 });
  leader.kill();
  scenario.world.runFor(1000);
  leader.start();
  scenario.world.runFor(20_000);
  const listener = { host: full.host, isBroker: false };
  const { stalls } = askNode(scenario, listener, { ...DESCRIBE_STALLS, version: 0 }, { ofAllNodes: false });
  for (const lines of [stalls, full.log.lines]) {
    const causes = lines.flatMap(
      ({ message }) => /^cannot store the vote|^the cluster has no leader/.exec(message) ?? [],
    );
    assert.deepEqual([...new Set(causes)], ['cannot store the vote']);
  }
});

test('a broker that may have slept says that it doubts its metadata, although it seems well', () => {
  using scenario = new ClusterScenario({ hasOwnController: true });
  const broker = scenario.broker(2);
  const conditionAfter = (ms: number): unknown[] => {
    scenario.world.runFor(ms);
    const response = askNode(scenario, broker, { ...DESCRIBE_STALLS, version: 0 }, { ofAllNodes: false });
    return [response.ailment, response.doubtsMetadata];
  };
  assert.deepEqual(conditionAfter(2000), ['', false]);
  broker.wall.jump(60_000);
  assert.deepEqual(conditionAfter(0), ['', true]);
  assert.deepEqual(conditionAfter(10_000), ['', false]);
});

test('a broker whose controller gives no response says itself which nodes run', () => {
  using scenario = new ClusterScenario({ hasOwnController: true });
  // The controller ends while it has the request.
  const controller = scenario.nodes.all[0]!;
  controller.pause(1000);
  scenario.world.schedule(500, () => controller.kill());
  const call = { request: describeMembersRequest, response: describeMembersResponse, version: 0 };
  const { nodes } = askNode(scenario, scenario.broker(2), call, { checksLiveness: true });
  assert.deepEqual(
    nodes.map(({ liveness }) => liveness),
    [Liveness.DEAD, Liveness.ALIVE, Liveness.ALIVE, Liveness.ALIVE],
  );
});

test('a broker says itself which nodes run if an older controller without seeds rejects the question', ({ mock }) => {
  using scenario = new ClusterScenario({ hasOwnController: true });
  const call = { request: describeMembersRequest, response: describeMembersResponse, version: 0 };
  const ask = () => askNode(scenario, scenario.broker(2), call, { checksLiveness: true });
  const described = ask();
  const reject = (_api: unknown, _body: unknown, answered: (response: unknown) => void): boolean => {
    answered({ ...described, ...NO_GROUP, nodes: [] });
    return true;
  };
  const forward = mock.method(ControllerLink.prototype, 'forward', reject, { times: 1 });
  assert.deepEqual(ask(), described);
  assert.equal(forward.mock.callCount(), 1);
});
