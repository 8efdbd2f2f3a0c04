import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeConfig } from '../../../src/config/node_config.ts';
import type { FoundLogs } from '../../../src/control/logs/found_logs.ts';
import { DirectoryCheck } from '../../../src/control/logs/directory_check.ts';
import { cleanShutdownName } from '../../../src/log/clean_shutdown.ts';
import { parseDirectoryName } from '../../../src/log/directory_name.ts';
import { METADATA_VERSION_OF } from '../../../src/metadata/features.ts';
import { IGNORED_CHANGES } from '../../../src/metadata/metadata_changes.ts';
import type { MetadataImage } from '../../../src/metadata/metadata_image.ts';
import { METADATA_TOPIC_DIRECTORY } from '../../../src/metadata/metadata_topic.ts';
import { DiskError, type Disk } from '../../../src/port/disk.ts';
import type { PartitionValues } from '../../../src/shared-memory/partition_columns.ts';
import type { ThreadMemory } from '../../../src/shared-memory/thread_memory.ts';
import { formatDirectory } from '../../../src/log-dirs/format_directory.ts';
import { bootstrapRecords } from '../../../src/log-dirs/format_facts.ts';
import type { LogDirs } from '../../../src/log-dirs/log_dirs.ts';
import { apply, imageWithColumns, partition, topic, topicId } from '../../metadata/metadata_fixture.ts';
import { copyOf, restore } from '../../simulation/operations/disk_copies.ts';
import { steadyDisk } from '../../simulation/ports/disk_faults.ts';
import { Internet } from '../../simulation/ports/internet.ts';
import { drawNetworkOptions, drawProcessOptions } from '../../simulation/options.ts';
import { clientPort, nodeConfig, product, roomySettings } from '../../simulation/product.ts';
import { SimNode } from '../../simulation/sim_node.ts';
import { SimClock } from '../../simulation/ports/sim_clock.ts';
import { SimEntropy } from '../../simulation/ports/sim_entropy.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { SimThread } from '../../simulation/ports/sim_thread.ts';
import { SimWorkload } from '../../simulation/clients/sim_workload.ts';
import { World } from '../../simulation/ports/world.ts';

const LIMIT_MS = 60_000;
const EIO = { kind: 'error', code: 'EIO' } as const;

/** A node with the log directories `/data` and `/other`, whose configuration can change between two starts. */
class Machine {
  readonly disk: Disk;
  readonly node: SimNode;
  readonly #world = new World(1);
  readonly #internet: Internet;

  constructor(directories: number) {
    const world = this.#world;
    this.#internet = new Internet(world, drawNetworkOptions(world.random));
    this.node = new SimNode(world, this.#internet, 'node', product, {
      config: nodeConfig('node', { ...roomySettings, directories }),
      process: drawProcessOptions(world.random),
      disk: steadyDisk,
      wallRate: 1,
    });
    this.disk = this.node.disk.portFor(new SimThread(world, 'test'));
  }

  configure(directories: number, lostDirectories: readonly string[] = []): void {
    const { storage, ...config } = nodeConfig('node', { ...roomySettings, directories });
    this.node.config = { ...config, storage: { ...storage, lostDirectories } };
  }

  format(metadataVersion: number): void {
    const { wall, log } = this.node;
    const clock = new SimClock(new SimThread(this.#world, 'format'), wall);
    const ports = {
      disk: this.disk,
      clock,
      kernels: simKernels,
      entropy: new SimEntropy(this.#world.random.fork()),
      log,
    };
    const facts = { clusterId: topicId(1), nodeId: this.node.config.nodeId, isController: true, voterEndpoints: null };
    const bootstrap = bootstrapRecords(metadataVersion);
    assert.equal(this.disk.makeDirectory('/data'), null);
    assert.equal(typeof formatDirectory(ports, '/data', true, { ...facts, metadataVersion, bootstrap }), 'string');
  }

  /** Starts the node. Returns null, or the error message if it cannot start. */
  start(): string | null {
    const { node } = this;
    node.start();
    assert.ok(this.#world.runUntil(() => node.state === 'up' || node.state === 'down', LIMIT_MS));
    return node.state === 'up' ? null : node.exits.at(-1)!.reason;
  }

  stop(): void {
    this.node.stop();
    assert.ok(this.#world.runUntil(() => this.node.state === 'down', LIMIT_MS));
  }

  createTopic(): void {
    const topics = [{ name: 't', partitions: 4, configs: [] }];
    const options = { topics, producers: [], consumers: [], cyclePartitions: 0, patiencePartitions: 0 };
    const workload = new SimWorkload(this.#world, this.#internet, () => ({ host: 'node', port: clientPort }), options);
    assert.equal(workload.begin(), null);
  }

  partitionsIn(path: string): string[] {
    const entries = this.disk.list(path);
    assert.ok(!(entries instanceof DiskError));
    return entries.map(({ name }) => name).filter((name) => parseDirectoryName(name)?.topic === 't');
  }
}

/** Starts a node with two directories, creates a topic in them, and stops the node. */
function withTopic(metadataVersion?: number): Machine {
  const machine = new Machine(2);
  if (metadataVersion !== undefined) machine.format(metadataVersion);
  assert.equal(machine.start(), null);
  machine.createTopic();
  machine.stop();
  assert.equal(machine.partitionsIn('/other').length, 2);
  return machine;
}

/** Takes the disk of `/other` away. Returns a function that brings it back. */
function unmount({ disk }: Machine): () => void {
  assert.equal(disk.rename('/other', '/unmounted'), null);
  assert.equal(disk.makeDirectory('/other'), null);
  return () => {
    assert.equal(disk.rename('/other', '/mount-point'), null);
    assert.equal(disk.rename('/unmounted', '/other'), null);
  };
}

const idIn = (rejection: string | null): string => /directory\.id=([\w-]{22})/.exec(rejection ?? '')![1]!;

test('the node does not start while the disk of a log directory is not mounted', () => {
  const machine = withTopic();
  const mount = unmount(machine);
  for (let attempt = 0; attempt < 2; attempt++) {
    assert.match(
      machine.start()!,
      /^Cannot find the log directory .* contains t-\d, t-\d\. Mount its disk \(\/other is/,
    );
    assert.deepEqual(machine.partitionsIn('/other'), []);
    assert.ok(machine.disk.exists(`/data/${cleanShutdownName}`), 'the next start needs no recovery');
  }
  mount();
  assert.equal(machine.start(), null);
  assert.equal(machine.partitionsIn('/data').length, 2);
});

test('the node does not start without a log directory that was removed from log.dirs', () => {
  const machine = withTopic();
  machine.configure(1);
  assert.match(machine.start()!, /contains t-\d, t-\d\. Add the missing directory to log\.dirs again/);
  machine.configure(2);
  assert.equal(machine.start(), null);
});

test('a directory without partitions can be added and removed', () => {
  const machine = new Machine(1);
  assert.equal(machine.start(), null);
  machine.createTopic();
  machine.stop();
  for (const directories of [2, 1]) {
    machine.configure(directories);
    assert.equal(machine.start(), null);
    machine.stop();
  }
});

test('partitions of a lost directory start again without records, if the administrator confirms the loss', () => {
  const machine = withTopic();
  unmount(machine);
  machine.configure(2, [idIn(machine.start())]);
  assert.equal(machine.start(), null);
  machine.stop();
  assert.equal(machine.partitionsIn('/data').length + machine.partitionsIn('/other').length, 4);
  machine.configure(2);
  assert.equal(machine.start(), null, 'the config is needed only once');
  const warnings = machine.node.log.lines.filter(({ message }) => message.includes('has given up their log directory'));
  assert.match(warnings.map(({ fields }) => String(fields.partitions)).join(';'), /^t-\d, t-\d$/);
});

test('an only voter starts on a new disk with its restored metadata', () => {
  const machine = new Machine(1);
  const { disk, node } = machine;
  const { quorum } = node.config;
  node.config = { ...node.config, quorum: { ...quorum, hasStaticVoters: false } };
  assert.equal(machine.start(), null);
  machine.createTopic();
  machine.stop();
  assert.equal(disk.rename('/data', '/unmounted'), null);
  assert.equal(disk.makeDirectory('/data'), null);
  for (const name of ['meta.properties', METADATA_TOPIC_DIRECTORY]) {
    assert.equal(disk.rename(`/unmounted/${name}`, `/data/${name}`), null);
  }
  assert.equal(machine.start(), null);
});

test('the node warns if a directory that it is told to give up works', () => {
  const machine = withTopic();
  const mount = unmount(machine);
  machine.configure(2, [idIn(machine.start())]);
  mount();
  assert.equal(machine.start(), null);
  const warnings = machine.node.log.lines.filter(({ message }) => message.includes('millrace.lost.directories'));
  assert.deepEqual(
    warnings.map(({ fields }) => fields),
    [{ directory: '/other' }],
  );
  machine.stop();
  machine.node.disk.faults.arm({ operations: ['open'], path: '/other/.millrace', effect: EIO });
  assert.equal(machine.start(), null);
  assert.ok(machine.node.log.has('warn', 'has no effect on a failed directory'));
});

test('the node does not start if a disk that was given up returns in the place of its successor', () => {
  const machine = withTopic();
  const mount = unmount(machine);
  const formerId = idIn(machine.start());
  machine.configure(2, [formerId]);
  assert.equal(machine.start(), null);
  machine.stop();
  mount();
  machine.node.disk.faults.arm({ operations: ['open'], path: '/data/millrace-directories', effect: EIO });
  assert.match(machine.start()!, /^Cannot use \/data, the directory of the metadata log: .*millrace-directories/);
  for (const lost of [[formerId], []]) {
    machine.configure(2, lost);
    assert.match(machine.start()!, /^Log directory \/other is outdated.* newer records of t-\d, t-\d are in/);
  }
  for (const lost of [[idIn(machine.start())], []]) {
    machine.configure(2, lost);
    assert.equal(machine.start(), null);
    machine.stop();
  }
  assert.equal(machine.disk.rename('/other', '/unmounted'), null);
  assert.equal(machine.disk.rename('/mount-point', '/other'), null);
  assert.match(machine.start()!, /is outdated/, 'the successor has been given up in its turn');
});

test('a disk that was given up is refused even if it and its successor have been offline', () => {
  const machine = withTopic();
  const runWithFailedDisk = (): void => {
    machine.node.disk.faults.arm({ operations: ['open'], path: '/other/.millrace', effect: EIO });
    assert.equal(machine.start(), null);
    machine.stop();
  };
  runWithFailedDisk();
  const mount = unmount(machine);
  machine.configure(2, [idIn(machine.start())]);
  assert.equal(machine.start(), null);
  machine.stop();
  machine.configure(2);
  runWithFailedDisk();
  mount();
  assert.match(machine.start()!, /^Log directory \/other is outdated/);
});

/** Gives up `/other`, whose disk is then `/unmounted`, and starts the node once with its successor. */
function withSuccessor(): { machine: Machine; mount: () => void } {
  const machine = withTopic();
  const mount = unmount(machine);
  machine.configure(2, [idIn(machine.start())]);
  assert.equal(machine.start(), null);
  machine.stop();
  machine.configure(2);
  return { machine, mount };
}

function addFormerDisk({ node }: Machine, directories: string[]): void {
  node.config = { ...node.config, storage: { ...node.config.storage, directories: [...directories, '/unmounted'] } };
}

test('after a restore of the metadata, its epochs prove nothing about a disk', () => {
  const machine = withTopic();
  const { disk } = machine.node;
  const isMetadata = ([path]: readonly [string, unknown]): boolean => path.includes(METADATA_TOPIC_DIRECTORY);
  const backup = [...copyOf(disk)].filter(isMetadata);
  const mount = unmount(machine);
  machine.configure(2, [idIn(machine.start())]);
  assert.equal(machine.start(), null);
  machine.stop();
  machine.configure(2);
  restore(disk, new Map([...[...copyOf(disk)].filter((file) => !isMetadata(file)), ...backup]));
  assert.match(machine.start()!, /was given up earlier.* \/other has the newer records/);
  mount();
  assert.equal(machine.start(), null);
  assert.ok(machine.node.log.has('warn', 'was given up as lost, and is in use again'));
});

test('after a restore of the metadata, a disk that was replaced in its turn is not called the newest', () => {
  const machine = withTopic();
  const { disk } = machine.node;
  const isMetadata = ([path]: readonly [string, unknown]): boolean => path.includes(METADATA_TOPIC_DIRECTORY);
  const backup = [...copyOf(disk)].filter(isMetadata);
  for (const former of ['/first', '/second']) {
    assert.equal(machine.disk.rename('/other', former), null);
    machine.configure(2, [idIn(machine.start())]);
    assert.equal(machine.start(), null);
    machine.stop();
    machine.configure(2);
  }
  restore(disk, new Map([...[...copyOf(disk)].filter((file) => !isMetadata(file)), ...backup]));
  assert.equal(machine.disk.rename('/other', '/third'), null);
  assert.equal(machine.disk.rename('/second', '/other'), null);
  assert.match(machine.start()!, /^Log directory \/other was given up earlier, and so was/);
});

test('I1: a leftover setting does not give up a disk that the broker has used again', () => {
  const machine = withTopic();
  const { disk } = machine.node;
  const mount = unmount(machine);
  const formerId = idIn(machine.start());
  const run = (lost: string): void => {
    machine.configure(2, [lost]);
    assert.equal(machine.start(), null);
    machine.stop();
  };
  run(formerId);
  machine.configure(2);
  assert.equal(machine.start(), null, 'a start without the setting does not forget it');
  machine.stop();
  const isSuccessors = ([path]: readonly [string, unknown]): boolean => /^\/other\/|millrace-directories$/.test(path);
  const successor = [...copyOf(disk)].filter(isSuccessors);
  mount();
  run(idIn(machine.start()));
  restore(disk, new Map([...[...copyOf(disk)].filter((file) => !isSuccessors(file)), ...successor]));
  machine.configure(2, [formerId]);
  assert.match(machine.start()!, /may have used it since.* to 'confirmed \d+' in \/data\/millrace-directories\.$/);
  assert.equal(machine.disk.unlink('/data/millrace-directories'), null);
  run(formerId);
});

test('a disk that was given up is named even if it lacks a partition of its successor', () => {
  const { machine, mount } = withSuccessor();
  mount();
  assert.equal(machine.disk.rename(`/other/${machine.partitionsIn('/other')[0]}`, '/removed'), null);
  assert.match(machine.start()!, /^Log directory \/other is outdated/);
});

test('a disk that was given up is refused beside a successor that is offline', () => {
  const { machine } = withSuccessor();
  addFormerDisk(machine, ['/data', '/other']);
  machine.node.disk.faults.arm({ operations: ['open'], path: '/other/.millrace', effect: EIO });
  assert.match(machine.start()!, /^Log directory \/unmounted is outdated.* offline now\. Repair \/other,/);
});

test('a disk that was given up and emptied does not keep partitions from moving between others', () => {
  const { machine } = withSuccessor();
  for (const name of machine.partitionsIn('/other')) {
    assert.equal(machine.disk.rename(`/unmounted/${name}`, `/old-${name}`), null);
    assert.equal(machine.disk.rename(`/other/${name}`, `/data/${name}`), null);
  }
  addFormerDisk(machine, ['/data']);
  assert.equal(machine.start(), null);
});

test('the node warns once of partitions that were moved out of a directory that is missing now', () => {
  const machine = withTopic();
  const moved = machine.partitionsIn('/other').toSorted();
  unmount(machine);
  for (const name of moved) assert.equal(machine.disk.rename(`/unmounted/${name}`, `/data/${name}`), null);
  for (let attempt = 0; attempt < 2; attempt++) {
    assert.equal(machine.start(), null);
    machine.stop();
  }
  const warnings = machine.node.log.lines.filter(({ message }) => message.includes('harmless if you have moved them'));
  assert.deepEqual(
    warnings.map(({ fields }) => fields.partitions),
    [moved.join(', ')],
  );
});

/** Formats a new disk for `/other`, and moves the chosen files of the former one there. */
function moveToNewDisk(machine: Machine, isMoved: (name: string) => boolean): void {
  unmount(machine);
  assert.match(machine.start()!, /^Cannot find the log directory/);
  const entries = machine.disk.list('/unmounted');
  assert.ok(!(entries instanceof DiskError));
  for (const { name } of entries) {
    if (name !== 'meta.properties' && isMoved(name)) {
      assert.equal(machine.disk.rename(`/unmounted/${name}`, `/other/${name}`), null);
    }
  }
}

test('logs can move to a new disk, alone or with all that a clean stop has left', () => {
  for (const isMoved of [(name: string) => parseDirectoryName(name) !== null, () => true]) {
    const machine = withTopic();
    moveToNewDisk(machine, isMoved);
    assert.equal(machine.start(), null);
  }
});

test('logs that come with checkpoints but without the mark of the last stop need a confirmation', () => {
  const machine = withTopic();
  moveToNewDisk(machine, (name) => name !== cleanShutdownName);
  const rejection = machine.start()!;
  assert.match(rejection, /is outdated.* If you have moved the logs from there yourself/);
  machine.configure(2, [idIn(rejection)]);
  assert.equal(machine.start(), null);
  assert.equal(machine.partitionsIn('/other').length, 2);
});

test('I1: missing and returning disks are noticed although the metadata.version has no directories', () => {
  const machine = withTopic(METADATA_VERSION_OF.directoryAssignment - 1);
  const mount = unmount(machine);
  assert.match(machine.start()!, /^Cannot find the log directory .* contains t-\d, t-\d\. Mount its disk \(\/other is/);
  machine.configure(2, [idIn(machine.start())]);
  assert.equal(machine.start(), null);
  machine.stop();
  machine.configure(2);
  mount();
  assert.match(machine.start()!, /^Log directory \/other is outdated/);
  assert.equal(machine.disk.rename('/other', '/unmounted'), null);
  assert.equal(machine.disk.rename('/mount-point', '/other'), null);
  assert.equal(machine.start(), null);
});

test('the node warns of an older copy of a log directory, but not of one that was offline', () => {
  const machine = withTopic();
  const warned = (): unknown[] => {
    assert.equal(machine.start(), null);
    machine.stop();
    const lines = machine.node.log.lines.splice(0).filter(({ message }) => message.includes('like an older copy'));
    return lines.map(({ fields }) => fields.directory);
  };
  const { disk } = machine.node;
  const older = copyOf(disk)
    .entries()
    .filter(([path]) => path.startsWith('/other/'))
    .toArray();
  disk.faults.arm({ operations: ['open'], path: '/other/.millrace', effect: EIO });
  assert.deepEqual([warned(), warned()], [[], []]);
  restore(disk, new Map([...copyOf(disk), ...older]));
  assert.deepEqual([warned(), warned()], [['/other'], []]);
});

test('the node remembers the directory of a partition while the directory is offline', () => {
  const machine = withTopic();
  machine.node.disk.faults.arm({ operations: ['open'], path: '/other/.millrace', effect: EIO });
  assert.equal(machine.start(), null);
  machine.stop();
  unmount(machine);
  assert.match(machine.start()!, /^Cannot find the log directory/);
});

test('the metadata has the directories of a new topic before the node starts again', () => {
  const machine = withTopic();
  const [removed] = machine.partitionsIn('/data');
  assert.equal(machine.disk.rename(`/data/${removed}`, '/removed'), null);
  unmount(machine);
  // Otherwise the removed partition could be in the missing directory too.
  assert.match(machine.start()!, /contains t-\d, t-\d\. Mount its disk/);
});

/** Returns why broker 2 must not start after the confirmed loss of its disk. It was the last leader, unless `change` says otherwise. */
function refusalOfEmptyLog(
  controllerIncarnation: string,
  change: Partial<PartitionValues> = {},
  {
    controllerId = 1,
    isConfirmed = true,
    hasOtherLogs = false,
    hasVanished = false,
    cleanBrokerEpoch = 5,
    hasFailed = false,
    isEmptied = false,
    isRegistered = true,
    saysOlder = null as boolean | null,
  } = {},
): string | null {
  const [lostId, otherId] = [topicId(8), topicId(7)];
  const lastLeader = { leader: -1, isr: [], eligibleLeaderReplicas: [2], lastKnownElr: [2] };
  const state = { replicas: [1, 2], directories: [otherId, lostId], ...lastLeader, ...change };
  const brokers = new Map([
    [1, { isFenced: false, logDirectories: [otherId] }],
    [2, { id: 2, epoch: 5, endpoints: [], isFenced: controllerId !== 2, logDirectories: [lostId] }],
  ]);
  const placed = new Map(hasOtherLogs ? [['other-0', [{ directory: 0 }]]] : []);
  const failed = hasFailed ? [{ id: lostId, failure: 'EIO', cleanBrokerEpoch: -1 }] : [];
  const controllers = new Map([[controllerId, { incarnationId: controllerIncarnation, features: [] }]]);
  if (!isRegistered) controllers.clear();
  const check = new DirectoryCheck(
    { nodeId: 2, storage: { lostDirectories: isConfirmed ? [lostId] : [] } } as unknown as NodeConfig,
    { cluster: { brokers, controllers }, topics: () => [{ name: 't', slots: [0] }] } as unknown as MetadataImage,
    { columns: { read: (_slot: number, into: object) => Object.assign(into, state) } } as unknown as ThreadMemory,
    { all: [{ id: topicId(9), failure: null, cleanBrokerEpoch }, ...failed], placed } as unknown as LogDirs,
    new Set(isEmptied ? [] : [0]),
    () => controllerId,
  );
  check.noteFormerProcess();
  return check.findRefusal({ hasVanished: () => hasVanished, isEmptied: () => isEmptied }, saysOlder);
}

test('a last leader that has lost its log does not start under a controller that would elect it', () => {
  const [older, current] = ['dAelGtOjRhKLeF5-HhuOTA', 'dAelGtOjhhKLeF5-HhuOTA'];
  assert.match(refusalOfEmptyLog(older)!, /^This node was the last leader/);
  assert.equal(refusalOfEmptyLog(current), null);
  const inPresentDirectory = { directories: [topicId(7), topicId(9)] };
  assert.notEqual(refusalOfEmptyLog(older, inPresentDirectory), null, 'a format has repeated the id');
  assert.notEqual(refusalOfEmptyLog(older, inPresentDirectory, { hasOtherLogs: true, hasVanished: true }), null);
  assert.equal(refusalOfEmptyLog(older, inPresentDirectory, { hasOtherLogs: true }), null, 'the log never existed');
  const olderCopy = { hasOtherLogs: true, cleanBrokerEpoch: 4 };
  assert.notEqual(refusalOfEmptyLog(older, inPresentDirectory, olderCopy), null, 'a backup predates the log');
});

test('what the active controller says of itself counts, even without a registration or against an outdated one', () => {
  const [older, current] = ['dAelGtOjRhKLeF5-HhuOTA', 'dAelGtOjhhKLeF5-HhuOTA'];
  assert.notEqual(refusalOfEmptyLog(current, {}, { isRegistered: false, saysOlder: true }), null);
  assert.equal(refusalOfEmptyLog(current, {}, { isRegistered: false, saysOlder: false }), null);
  assert.notEqual(refusalOfEmptyLog(current, {}, { saysOlder: true }), null, 'it was downgraded');
  assert.equal(refusalOfEmptyLog(older, {}, { saysOlder: false }), null, 'it was upgraded');
});

test('a log that a crash has emptied counts as lost', () => {
  const [older, current] = ['dAelGtOjRhKLeF5-HhuOTA', 'dAelGtOjhhKLeF5-HhuOTA'];
  assert.match(refusalOfEmptyLog(older, {}, { isEmptied: true })!, /^This node was the last leader.*t-0$/);
  assert.equal(refusalOfEmptyLog(older, { isr: [1] }, { isEmptied: true }), null);
  assert.equal(refusalOfEmptyLog(current, {}, { isEmptied: true }), null);
});

test('a failed directory does not hide that the last leader has lost a log in another one', () => {
  const older = 'dAelGtOjRhKLeF5-HhuOTA';
  const facts = { hasFailed: true, hasOtherLogs: true, isConfirmed: false };
  const inWorkingDirectory = { directories: [topicId(7), topicId(9)] };
  assert.match(
    refusalOfEmptyLog(older, inWorkingDirectory, { ...facts, hasVanished: true })!,
    /^This node was the last.* offline log directory, repair it/,
  );
  assert.notEqual(refusalOfEmptyLog(older, inWorkingDirectory, { ...facts, cleanBrokerEpoch: 4 }), null, 'a backup');
  assert.equal(refusalOfEmptyLog(older, inWorkingDirectory, facts), null, 'the log never existed');
  assert.equal(refusalOfEmptyLog(older, {}, { ...facts, hasVanished: true }), null, 'the failed directory has the log');
});

test('an only controller that has lost its partitions does not wait for its own upgrade, or to be fenced', () => {
  const older = 'dAelGtOjRhKLeF5-HhuOTA';
  assert.match(refusalOfEmptyLog(older, {}, { controllerId: 2, isConfirmed: false })!, /millrace\.lost\.directories=/);
  assert.equal(refusalOfEmptyLog(older, {}, { controllerId: 2 }), null);
});

test('a node that uses the node.id of another one is told so, and not to give up the data of that node', () => {
  const { image, columns } = imageWithColumns();
  for (const record of [topic('t', topicId(1)), partition(topicId(1), 0, 0, [2], topicId(8))]) {
    assert.equal(apply(image, IGNORED_CHANGES, record), null);
  }
  const refusalWhile = (isFenced: boolean): string => {
    const endpoints = [{ host: 'other', port: 9092 }];
    const brokers = new Map([[2, { id: 2, isFenced, endpoints, logDirectories: [topicId(8)] }]]);
    const directories = new DirectoryCheck(
      { nodeId: 2, storage: { lostDirectories: [] } } as unknown as NodeConfig,
      { cluster: { brokers }, topics: () => image.topics() } as unknown as MetadataImage,
      { columns } as ThreadMemory,
      { all: [{ id: topicId(9), failure: null, path: '/own' }], placed: new Map() } as unknown as LogDirs,
      new Set([image.topicById(topicId(1))!.slotOf(0)]),
      () => -1,
    );
    directories.noteFormerProcess();
    return directories.findRefusal({ hasVanished: () => false, isEmptied: () => false })!;
  };
  assert.match(refusalWhile(false), /^node\.id=2 belongs to the broker at other:9092/);
  assert.match(refusalWhile(false), /mount its disks/);
  assert.doesNotMatch(refusalWhile(false), /millrace\.lost\.directories/);
  assert.match(
    refusalWhile(true),
    /^node\.id=2 belongs.* If this is the same broker.* set millrace\.lost\.directories=/,
  );
});

test('the node remembers that a partition was removed, because it must not lead like one that has all its records', () => {
  const { image, columns } = imageWithColumns();
  for (const record of [topic('t', topicId(1)), partition(topicId(1), 0, 0, [2], topicId(8))]) {
    assert.equal(apply(image, IGNORED_CHANGES, record), null);
  }
  const directories = new DirectoryCheck(
    { nodeId: 2, storage: { lostDirectories: [] } } as unknown as NodeConfig,
    image,
    { columns } as ThreadMemory,
    { all: [{ id: topicId(8), failure: null, path: '/own' }], placed: new Map() } as unknown as LogDirs,
    new Set([image.topicById(topicId(1))!.slotOf(0)]),
    () => -1,
  );
  const foundLogs = (removed: string): FoundLogs => ({ hasVanished: (name: string) => name === removed }) as FoundLogs;
  assert.equal(directories.findVanished(foundLogs('other-0')), null);
  assert.ok(!directories.hasVanished);
  assert.equal(directories.findVanished(foundLogs('t-0')), 't-0');
  assert.ok(directories.hasVanished);
});

test('a known directory without partitions is not taken for the disk that is missing', () => {
  const machine = withTopic();
  for (const name of machine.partitionsIn('/data')) {
    assert.equal(machine.disk.rename(`/data/${name}`, `/other/${name}`), null);
  }
  assert.equal(machine.start(), null);
  machine.stop();
  unmount(machine);
  assert.match(machine.start()!, /Mount its disk \(\/other is empty\)/);
});
