/** Clusters whose controllers lose their data or are copied, and the commands that repair them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { directoryOf } from '../../../src/log/atomic_file.ts';
import { removeDirectoryTree } from '../../../src/log/log_deletion.ts';
import { recoverQuorum, rejoinQuorum } from '../../../src/tools/quorum/repair/recovery.ts';
import { readSurvivor, type Survivor } from '../../../src/tools/quorum/repair/survivor.ts';
import type { StoragePorts } from '../../../src/log-dirs/storage_ports.ts';
import { putFile } from '../../log/log_machine.ts';
import { checkQueue } from '../checkers/checkers.ts';
import { ClusterScenario, type ScenarioOptions } from './cluster_scenario.ts';
import { copyOf, restore } from '../operations/disk_copies.ts';
import { drawProcessOptions } from '../options.ts';
import { controllerPort, nodeConfig, product, roomySettings } from '../product.ts';
import { SimClock } from '../ports/sim_clock.ts';
import { SimEntropy } from '../ports/sim_entropy.ts';
import { simKernels } from '../ports/sim_kernels.ts';
import { steadyDisk } from '../ports/disk_faults.ts';
import { steadyNetwork } from '../ports/internet.ts';
import { World } from '../ports/world.ts';
import { SeededCluster } from '../seeded_cluster.ts';
import { SimNode } from '../sim_node.ts';
import { SimThread } from '../ports/sim_thread.ts';

const SETTINGS = { ...roomySettings, shards: 1 };
const PARTITION = ClusterScenario.directory('/data');

/** Returns a scenario without the checks that assume one history. */
function forkable(options: ScenarioOptions = {}): ClusterScenario {
  const scenario = new ClusterScenario(options);
  scenario[Symbol.dispose]();
  return scenario;
}

/** Returns the ports of a command that runs on the machine of a node. */
function portsOf(node: SimNode): StoragePorts {
  const thread = new SimThread(node.world, 'command');
  const [disk, clock] = [node.disk.portFor(thread), new SimClock(thread, node.wall)];
  return { disk, clock, kernels: simKernels, entropy: new SimEntropy(node.world.random.fork()), log: node.log };
}

function survivorOf(node: SimNode, directory = node.metadataDirectory): Survivor {
  const survivor = readSurvivor(portsOf(node), directory, SETTINGS.partitionsMax);
  if (typeof survivor === 'string') assert.fail(survivor);
  return survivor;
}

function copyFiles(from: SimNode, to: SimNode, prefix = ''): void {
  const { disk } = portsOf(to);
  for (const { path, file } of Array.from(from.disk.tree.files())) {
    disk.makeDirectory(directoryOf(prefix + path));
    putFile(disk, prefix + path, file.contents());
  }
}

/** Replaces `controller.quorum.voters` by `controller.quorum.bootstrap.servers`. */
function forgetStaticVoters({ nodes }: ClusterScenario): void {
  const controllers = nodes.all.filter(({ config }) => config.roles.includes('controller'));
  const servers = controllers.map(({ host }) => `${host.name}:${controllerPort}`).join();
  const lines = [`controller.quorum.bootstrap.servers=${servers}`, 'broker.session.timeout.ms=3000'];
  for (const node of nodes.all) {
    const { nodeId, roles } = node.config;
    node.config = nodeConfig(node.host.name, SETTINGS, { nodeId, roles, voters: new Map(), lines });
  }
}

function assertNothingLost(scenario: ClusterScenario): void {
  const { nodes, workload } = scenario;
  for (const node of nodes.all) if (node.state === 'down') node.start();
  scenario.until('all nodes run', () => nodes.areUp);
  workload.readAgain();
  assert.deepEqual(workload.finish(), []);
  assert.deepEqual(checkQueue(workload.history, { acknowledgedSurvives: true, finalCatchUp: true }), []);
}

const namesOtherHistory = ({ log }: SimNode): boolean =>
  log.lines.some(({ message }) => message.includes('another history'));

test('I1, I13: brokers keep their files when the only controller returns empty, and it recovers from one of them', () => {
  const scenario = forkable({ hasOwnController: true });
  const [controller, running, restarted, withoutLog] = scenario.nodes.all as [SimNode, SimNode, SimNode, SimNode];
  for (const node of [restarted, withoutLog]) node.kill();
  removeDirectoryTree(portsOf(withoutLog).disk, '/data/__cluster_metadata-0');
  scenario.nodes.replaceDisk(controller, true);
  // The configuration names the voter, as in the first format.
  removeDirectoryTree(portsOf(controller).disk, '/data/__cluster_metadata-0');
  for (const node of [controller, restarted, withoutLog]) node.start();
  scenario.until('the brokers say why', () => [running, restarted].every(namesOtherHistory));
  assert.match(withoutLog.exits[0]!.reason, /knows neither the broker nor any of their topics/);
  for (const node of scenario.brokers) assert.notEqual(node.disk.tree.find(PARTITION), null);

  for (const node of scenario.nodes.all) node.kill();
  copyFiles(running, controller, '/copy');
  const [own, source] = [survivorOf(controller), survivorOf(controller, '/copy/data')];
  assert.equal(typeof recoverQuorum(portsOf(controller), controller.config, own, source), 'object');
  rejoinQuorum(portsOf(withoutLog), withoutLog.config, survivorOf(withoutLog));
  assertNothingLost(scenario);
});

test('a first voter whose disk was formatted again does not start, also as a mere controller or after a rejoin', () => {
  for (const variant of ['broker', 'controller', 'rejoined']) {
    const scenario = forkable({ namesVoters: true });
    const { nodes, world } = scenario;
    const node = nodes.all[2]!;
    const former = copyOf(node.disk);
    nodes.formatAgain(node);
    if (variant === 'controller') {
      const lines = [`controller.quorum.bootstrap.servers=node-1:${controllerPort},node-2:${controllerPort}`];
      node.config = nodeConfig(node.host.name, SETTINGS, { nodeId: 3, roles: [variant], voters: new Map(), lines });
    }
    if (variant === 'rejoined') rejoinQuorum(portsOf(node), node.config, survivorOf(node));
    for (const attempt of [1, 2]) {
      node.start();
      assert.ok(
        world.runUntil(() => node.state === 'down', 60_000),
        `${variant} ${attempt}: ${nodes.describe()}`,
      );
      assert.match(node.exits.at(-1)!.reason, /is newly formatted, but node 3 has run before on another disk/);
    }
    if (variant === 'controller') continue;
    restore(node.disk, former);
    assertNothingLost(scenario);
  }
});

test('I1: a majority that returns after a recovery ends, and rejoins with records that the survivor never had', () => {
  const scenario = forkable();
  const survivor = scenario.broker(scenario.partition().leader);
  const others = scenario.brokers.filter((node) => node !== survivor);
  // By its own metadata it still leads, while the others go on in a later leader epoch.
  survivor.kill();
  scenario.world.runFor(5000);
  scenario.served();
  for (const node of others) node.kill();
  const own = survivorOf(survivor);
  assert.equal(typeof recoverQuorum(portsOf(survivor), survivor.config, own, own), 'object');
  forgetStaticVoters(scenario);
  for (const node of scenario.nodes.all) node.start();
  scenario.until('the old majority ends', () => others.every(({ state }) => state === 'down'));
  for (const node of others) {
    assert.match(node.exits.at(-1)!.reason, /The quorum was recovered/);
    rejoinQuorum(portsOf(node), node.config, survivorOf(node));
  }
  assertNothingLost(scenario);
});

/** Recovers a cluster with seeds from a node that is behind in only one of its two logs, and lets the others rejoin. */
function recoverBehindIn(log: 'metadata' | 'membership', seed: number, lines: readonly string[]): void {
  const world = new World(seed);
  const cluster = new SeededCluster(world, { roles: ['controller', 'controller', 'controller'], seedCount: 3, lines });
  const [survivor, ...others] = cluster.nodes as [SimNode, ...SimNode[]];
  const runUntil = (what: string, holds: () => boolean): void => {
    for (const node of cluster.nodes) node.start();
    if (!cluster.await(holds)) assert.fail(`seed ${seed}, ${what}: ${cluster.toString()}`);
    for (const node of cluster.nodes) if (node.state !== 'down') node.kill();
  };
  for (const { disk } of cluster.nodes) disk.options = { ...steadyDisk, logDirs: disk.options.logDirs };
  runUntil('the cluster is formed', () => cluster.isWhole());
  copyFiles(survivor, survivor, '/copy');
  runUntil('both logs have another epoch', () => cluster.isWhole());
  const [newer, older] = [survivorOf(survivor), survivorOf(survivor, '/copy/data')];
  const { membership } = log === 'membership' ? older : newer;
  const own = { ...(log === 'metadata' ? older : newer), membership, dataDirectory: newer.dataDirectory };
  assert.equal(typeof recoverQuorum(portsOf(survivor), survivor.config, own, own), 'object');
  runUntil('the others end', () => others.every(({ state }) => state === 'down'));
  const after = survivorOf(survivor);
  const voters = [after.metadata.voterIds, after.membership!.voterIds];
  assert.deepEqual(voters, [[own.nodeId], [own.nodeId]], `seed ${seed}`);
  for (const node of others) {
    assert.match(node.exits.at(-1)!.reason, /The quorum was recovered/);
    rejoinQuorum(portsOf(node), node.config, survivorOf(node));
  }
  runUntil('the others vote again', () => cluster.isWhole());
}

// With these seeds, a node catches up in one quorum before it has compared its log of the other.
test('I17: a node that is ahead of a recovery in one of its logs gets no vote in the other quorum', () => {
  recoverBehindIn('metadata', 1, []);
  recoverBehindIn('membership', 3, []);
  for (const seed of [26, 70]) recoverBehindIn('membership', seed, ['controller.quorum.auto.join.enable=true']);
});

/** Returns a stopped cluster of three controllers. The first is its only seed and its only voter. */
function withOnlyVoter(seed: number, started = 3): SeededCluster {
  const lines = ['millrace.quorum.voters.target=1'];
  const roles = ['broker,controller', 'broker,controller', 'broker,controller'];
  const cluster = new SeededCluster(new World(seed), { roles, seedCount: 1, lines });
  for (const node of cluster.nodes) node.disk.options = { ...steadyDisk, logDirs: node.disk.options.logDirs };
  const running = cluster.nodes.slice(0, started);
  for (const node of running) node.start();
  assert.ok(cluster.await(() => (started === 1 ? running[0]!.state === 'up' : cluster.isWhole())));
  cluster.world.runFor(5000);
  for (const node of running) node.kill();
  return cluster;
}

function recoverOn(cluster: SeededCluster, node: SimNode): void {
  const own = survivorOf(node);
  assert.equal(typeof recoverQuorum(portsOf(node), node.config, own, own), 'object');
  node.start();
  assert.ok(cluster.await(() => node.state === 'up'));
}

test('I1: a former only voter that returns after a recovery ends before it serves anybody, and rejoins', () => {
  for (let seed = 1; seed <= 2; seed++) {
    const cluster = withOnlyVoter(seed);
    const [former, survivor, third] = cluster.nodes as [SimNode, SimNode, SimNode];
    recoverOn(cluster, survivor);
    // With the second seed, the whole check takes longer than one request may.
    const { options } = cluster.internet;
    if (seed === 2) cluster.internet.options = { ...steadyNetwork, delayMs: [500, 500], segmentation: 'whole' };
    former.start();
    cluster.world.runUntil(() => former.state === 'up' || former.state === 'down', 60_000);
    assert.equal(former.state, 'down');
    cluster.internet.options = options;
    assert.match(former.exits.at(-1)!.reason, /recovered without this node.*millrace quorum rejoin/);
    rejoinQuorum(portsOf(former), former.config, survivorOf(former));
    // Its only seed is itself.
    former.start();
    assert.ok(cluster.await(() => former.log.lines.some(({ message }) => /no node of millrace\.seeds/.test(message))));
    former.kill();
    rejoinQuorum(portsOf(third), third.config, survivorOf(third));
    for (const node of [former, third]) {
      cluster.reconfigure(node, [`millrace.seeds=${survivor.host.name}:${controllerPort}`]);
      node.start();
    }
    assert.ok(
      cluster.await(() => cluster.isWhole()),
      cluster.toString(),
    );
  }
});

test('the only voter starts while its members are down or wait for it, also after a recovery of its own', () => {
  const cluster = withOnlyVoter(1);
  const [voter, ...others] = cluster.nodes as [SimNode, ...SimNode[]];
  voter.start();
  assert.ok(cluster.await(() => voter.state === 'up'));
  voter.kill();
  recoverOn(cluster, voter);
  for (const node of others) node.start();
  assert.ok(cluster.await(() => cluster.isWhole()));
  voter.kill();
  voter.start();
  assert.ok(cluster.await(() => cluster.isWhole()));
});

test('the only voter says whom it waits for, but only if they answer slowly', () => {
  const cluster = withOnlyVoter(1);
  const [voter, ...others] = cluster.nodes as [SimNode, ...SimNode[]];
  const reports = () => voter.log.lines.filter(({ message }) => message.includes('until the other controllers say'));
  const { options } = cluster.internet;
  for (const node of cluster.nodes) node.start();
  assert.ok(cluster.await(() => cluster.isWhole()));
  cluster.world.runFor(10_000);
  assert.deepEqual(reports(), []);

  voter.kill();
  cluster.internet.options = { ...steadyNetwork, delayMs: [700, 700], segmentation: 'whole' };
  voter.start();
  cluster.world.runUntil(() => reports().length > 0, 10_000);
  assert.equal(voter.state, 'starting');
  cluster.internet.options = options;
  assert.ok(cluster.await(() => cluster.isWhole()));
  const named = reports().flatMap(({ fields }) => String(fields?.['controllers']).split(', '));
  const wanted = others.map(({ host }) => `${host.name}:${controllerPort}`);
  assert.deepEqual(named.toSorted(), wanted);
});

test('the only voter starts, and says so, if only a follower is left of a recovery', () => {
  const cluster = withOnlyVoter(1);
  const [former, survivor, third] = cluster.nodes as [SimNode, SimNode, SimNode];
  recoverOn(cluster, survivor);
  rejoinQuorum(portsOf(third), third.config, survivorOf(third));
  cluster.reconfigure(third, [`millrace.seeds=${survivor.host.name}:${controllerPort}`]);
  third.start();
  assert.ok(cluster.await(() => third.state === 'up'));
  survivor.kill();
  former.start();
  assert.ok(cluster.await(() => former.state === 'up'));
  assert.ok(former.log.lines.some(({ message }) => message.includes('knows of a recovery')));
});

for (const [was, started] of [
  ['voter', 3],
  ['node', 1],
] as const) {
  test(`a voter says that another node leads if its backup is from the time when it was the only ${was}`, () => {
    const cluster = withOnlyVoter(1, started);
    const [first, second] = cluster.nodes as [SimNode, SimNode];
    const warnings = (): number =>
      first.log.lines.filter(({ message }) => message.includes('leads as the only voter')).length;
    const backup = Array.from(first.disk.tree.files(), ({ path, file }) => ({ path, bytes: file.contents().slice() }));
    for (const node of cluster.nodes.toReversed()) {
      cluster.reconfigure(node, ['millrace.quorum.voters.target=3']);
      node.start();
      cluster.world.runFor(3000);
    }
    assert.ok(cluster.await(() => cluster.isWhole()));
    assert.equal(warnings(), 0);
    first.kill();
    cluster.world.runFor(15_000);
    first.disk.replace();
    const { disk } = portsOf(first);
    for (const { path, bytes } of backup) {
      disk.makeDirectory(directoryOf(path));
      putFile(disk, path, bytes);
    }
    if (was === 'node') cluster.reconfigure(first, [`millrace.seeds=${second.host.name}:${controllerPort}`]);
    first.start();
    assert.ok(cluster.await(() => first.state === 'up'));
    assert.equal(warnings(), 1);
  });
}

test('I13: a recovery from a log that has deleted a topic keeps the files of a node that still had it', () => {
  const scenario = forkable({ hasTopicCycle: true });
  const [node, other] = scenario.nodes.all as [SimNode, SimNode];
  const idFiles = (): string[] =>
    [...node.disk.tree.files()].map(({ path }) => path).filter((path) => /^\/data\/[^_].*\.metadata$/.test(path));
  scenario.until('both topics exist', () => idFiles().filter((path) => /-0\//.test(path)).length === 2);
  node.kill();
  scenario.world.runFor(10_000);
  for (const one of scenario.nodes.all) one.kill();
  copyFiles(other, node, '/copy');
  const [own, source] = [survivorOf(node), survivorOf(node, '/copy/data')];
  assert.ok([...own.image.topics()].some(({ id }) => source.deletedTopics.has(id)));
  assert.equal(typeof recoverQuorum(portsOf(node), node.config, own, source), 'object');
  forgetStaticVoters(scenario);
  node.start();
  scenario.until('the node runs', () => node.state === 'up');
  assert.ok(idFiles().some((path) => path.includes('-stray/')));
});

test('I13: voters that have given up their metadata elect nobody until they have copied that of a leader', () => {
  const scenario = forkable();
  const [survivor, ...others] = scenario.nodes.all as [SimNode, ...SimNode[]];
  for (const node of scenario.nodes.all) node.kill();
  for (const node of others) {
    rejoinQuorum(portsOf(node), node.config, survivorOf(node));
    node.start();
  }
  const saysWhy = ({ log }: SimNode): boolean => log.lines.some(({ message }) => message.includes('has given up'));
  scenario.until('they wait or start', () => others.every((node) => saysWhy(node) || node.state === 'up'));
  for (const node of others) assert.notEqual(node.disk.tree.find(PARTITION), null);
  const own = survivorOf(survivor);
  assert.equal(typeof recoverQuorum(portsOf(survivor), survivor.config, own, own), 'object');
  forgetStaticVoters(scenario);
  assertNothingLost(scenario);
});

/** Returns a new machine with a copy of the disk of node 3. `ownHost` is where its start file says that node 3 is. */
function copyOfVoter({ world, internet, nodes }: ClusterScenario, ownHost: string): SimNode {
  const original = nodes.all[2]!;
  const voters = new Map(nodes.all.map(({ config, host }) => [config.nodeId, host.name])).set(3, ownHost);
  const config = nodeConfig('copy', SETTINGS, { nodeId: 3, roles: original.config.roles, voters, lines: [] });
  const options = { config, process: drawProcessOptions(world.random), disk: original.disk.options, wallRate: 1 };
  const copy = new SimNode(world, internet, 'copy', product, options);
  copyFiles(original, copy);
  return copy;
}

for (const [when, cutOffMs, ownHost] of [
  ['', 0, 'node-3'],
  [', even if its network comes up late', 5000, 'node-3'],
  [', even if its start file has its new address', 0, 'copy'],
] as const) {
  test(`I5: the copy of a running voter ends before it takes part in anything${when}`, () => {
    using scenario = new ClusterScenario();
    const { world, internet, nodes } = scenario;
    const copy = copyOfVoter(scenario, ownHost);
    const { endOffset } = survivorOf(copy).metadata;
    for (const { host } of nodes.all) internet.partition([copy.host], [host]);
    copy.start();
    world.runFor(cutOffMs);
    internet.heal();
    scenario.until('the copy ends', () => copy.state === 'down');
    assert.match(copy.exits[0]!.reason, /Node 3 is running at node-3:\d+, and this process has a copy/);
    assert.equal(survivorOf(copy).metadata.endOffset, endOffset);
    scenario.finish();
  });
}
