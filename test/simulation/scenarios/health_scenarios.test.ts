/** Probes, events and the watchdog, on whole nodes under load. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimHealth } from '../sim_health.ts';
import { ClusterScenario, type ScenarioOptions } from './cluster_scenario.ts';

function observed(options: ScenarioOptions = {}) {
  const all: SimHealth[] = [];
  const scenario = new ClusterScenario({ ...options, prepare: (node) => all.push(new SimHealth(node)) });
  const whole = (): void => {
    scenario.until('all are ready', () => all.every(({ isReady }) => isReady));
    for (let rounds = 0; !all[0]!.roll().isOk; rounds++) assert.ok(rounds < 30, all[0]!.roll().reason);
  };
  whole();
  return { scenario, all, whole };
}

test('a restarted node is ready only when it is in sync, the others stay ready, and events say why', () => {
  const { scenario, all, whole } = observed({ hasOwnController: true });
  using _ = scenario;
  const first = all[scenario.partition().leader - 1]!;
  const others = all.filter((one) => one !== first);
  const { nodeId } = first.node.config;
  const until = (what: string, holds: () => boolean): void =>
    scenario.until(what, () => {
      assert.ok(others.every(({ isReady }) => isReady));
      return holds();
    });
  first.node.stop();
  until('it is not ready', () => !first.isReady);
  assert.equal(first.view.ready().reason, 'stopping');
  assert.equal(others[0]!.roll().isOk, false);
  until('it has stopped', () => first.node.state === 'down');
  scenario.served();
  const peers = scenario.brokers.filter((node) => node !== first.node).map(({ host }) => host);
  scenario.internet.partition([first.node.host], peers);
  first.node.start();
  until('it runs', () => first.node.state === 'up');
  scenario.world.runFor(1500);
  assert.deepEqual(
    [first.view.report.started.isOk, first.view.ready().reason],
    [true, 'catching up: 1 replica not in sync yet'],
  );
  scenario.internet.heal();
  until('it is ready', () => first.isReady);
  assert.ok(scenario.partition().isr.includes(nodeId));
  whole();
  const causes = others[0]!.events().map(({ kind, cause }) => `${kind}: ${cause}`);
  for (const cause of [
    `leader: broker ${nodeId} is stopping`,
    `isr: broker ${nodeId} is stopping`,
    `member: broker ${nodeId} has stopped`,
    `epoch: broker ${nodeId} has started again`,
    `isr: the replica on broker ${nodeId} has caught up`,
  ]) {
    assert.ok(causes.includes(cause), `${cause} is not among\n${causes.join('\n')}`);
  }
  scenario.finish();
});

test('no restart is allowed from the moment of a fault, while the metadata still shows the node in sync', () => {
  const { scenario, all, whole } = observed({ hasOwnController: true, lagMsMax: 30_000 });
  using _ = scenario;
  const [controller, asked, , victim] = all as [SimHealth, SimHealth, SimHealth, SimHealth];
  const faults = {
    'a blocked shard': () => victim.node.process!.threads.find(({ number }) => number === 1)!.stall(5000),
    'a power cut': () => victim.node.cutPower(),
    'an isolated node': () => scenario.internet.partition([asked.node.host], [controller.node.host]),
    'a lost controller': () => controller.node.kill(),
  };
  for (const [name, strike] of Object.entries(faults)) {
    scenario.world.runFor(600);
    strike();
    assert.equal(scenario.partition().isr.length, 3);
    assert.equal(asked.roll().isOk, false, name);
    assert.ok(asked.isReady, name);
    scenario.internet.heal();
    for (const { node } of all) if (node.state === 'down') node.start();
    whole();
  }
  assert.ok(
    asked.events().some(({ kind, cause }) => kind === 'isr' && /^broker 4 (was fenced|has started)/.test(cause)),
  );
  scenario.finish();
});

test('after a crash of all nodes, each is alive while it waits, and a majority becomes ready without the rest', () => {
  const { scenario, all } = observed({ lines: ['millrace.election.wait.ms=4000'] });
  using _ = scenario;
  const [first, second] = all as [SimHealth, SimHealth];
  for (const { node } of all) node.kill();
  first.node.start();
  scenario.world.runFor(11_000);
  assert.deepEqual([first.view.live().isOk, first.isReady], [true, false]);
  assert.match(first.view.report.started.reason, /^waiting for the metadata.*; no response from node 2, node 3$/);
  second.node.start();
  scenario.until('logs are recovered', () => first.view.report.started.reason.startsWith('recovering logs: 0 of 1 '));
  assert.deepEqual([first.view.live().isOk, first.isReady], [true, false]);
  scenario.until('both are ready', () => first.isReady && second.isReady);
  assert.equal(first.roll().isOk, false);
  scenario.finish();
});

test('the watchdog ends a node whose shard or control is stuck, but not one that was paused as a whole', () => {
  const { scenario, all, whole } = observed({ lines: ['millrace.watchdog.exit.ms=3000'] });
  using _ = scenario;
  const [{ node }] = all as [SimHealth];
  const blamed = (): unknown[] =>
    node.log.lines
      .filter(({ message }) => message.startsWith('a thread has work'))
      .map(({ fields }) => fields['thread']);
  // A thread that has just blocked on its disk is ahead of the world, and would miss the beginning of the pause.
  scenario.world.runFor(50);
  node.pause(5000);
  scenario.world.runFor(7000);
  assert.deepEqual([blamed(), node.exits], [[], []]);
  assert.ok(all[0]!.view.pausedMs >= 5000);
  for (const thread of [1, 0]) {
    node.process!.threads.find(({ number }) => number === thread)!.stall(60_000);
    scenario.until('the node ends', () => node.state === 'down', 10_000);
    node.start();
    whole();
  }
  assert.deepEqual(blamed(), ['shard 1', 'control']);
  assert.match(node.exits[0]!.reason, /"shard 1" has taken no turn/);
  scenario.finish();
});
