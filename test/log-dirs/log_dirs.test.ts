import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { uuidOfWords, ZERO_UUID } from '../../src/base/uuid.ts';
import { readWholeFile } from '../../src/log/atomic_file.ts';
import { writePartitionMetadata } from '../../src/log/partition_metadata.ts';
import { DiskError, type Disk } from '../../src/port/disk.ts';
import { readSnapshotFile } from '../../src/metadata/snapshot_reader.ts';
import type { ControlType } from '../../src/protocol/record_batch_writer.ts';
import { openLogDirs, type LogDirs } from '../../src/log-dirs/log_dirs.ts';
import { markSuperseded } from '../../src/log-dirs/superseded_mark.ts';
import { zeroCheckpointPath } from '../../src/log-dirs/first_records.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { firstRecords, metaProperties, nodeWith, putFile, storageMachine, type StorageMachine } from './machine.ts';

const CLUSTER = 'MkU3OEVBNTcwNTJENDM2Qg';
const ID_A = 'jcz2iFdrTPm9JRqP9lmTPA';
const ID_B = '4C9G5ZQMp1zuETRKhmEq7A';
const METADATA_SEGMENT = '/a/__cluster_metadata-0/00000000000000000000.log';

function opened({ ports }: StorageMachine, directories: string, more = ''): LogDirs {
  const result = openLogDirs(ports, nodeWith(directories, more));
  if (typeof result === 'string') throw new Error(result);
  return result;
}

function rejection({ ports }: StorageMachine, directories: string, more = ''): string {
  const result = openLogDirs(ports, nodeWith(directories, more));
  ok(typeof result === 'string', 'it was to be refused');
  return result;
}

function text(disk: Disk, path: string): string {
  const bytes = readWholeFile(disk, path);
  ok(!(bytes instanceof DiskError), path);
  return new TextDecoder().decode(bytes);
}

test('tells a member that lacks its seeds to set them, and not only its id', () => {
  const machine = storageMachine();
  opened(machine, '/a', 'node.id=2');
  match(rejection(machine, '/a'), /Set node\.id=2/);
  putFile(machine.ports.disk, '/a/millrace-membership.json', '{}');
  match(rejection(machine, '/a'), /node 2 of a cluster with seeds\. Start the node with its --seeds/);
  opened(machine, '/a', 'node.id=2');
});

test('formats empty directories for a new cluster, which the next start finds', () => {
  const machine = storageMachine();
  const first = opened(machine, '/a,/b');
  equal(first.isNew, true);
  equal(first.metadata, first.all[0]);
  notEqual(first.all[0]!.id, first.all[1]!.id);
  deepEqual(
    firstRecords(machine).map(({ type }) => type),
    [12, 12, 12, 12, 12, 12],
  );
  const second = opened(machine, '/a,/b');
  equal(second.isNew, false);
  equal(second.clusterId, first.clusterId);
  deepEqual(second.all, first.all);
  equal(firstRecords(machine).length, 6);
  notEqual(second.incarnationId, first.incarnationId, 'each life has an incarnation of its own');
});

const threeVoters = 'controller.quorum.voters=1@localhost:29393,2@localhost:29394,3@localhost:29395';
const oneOfThree = `process.roles=controller\nlisteners=CONTROLLER://localhost:29393\n${threeVoters}`;
const broker = `process.roles=broker\nnode.id=4\nlisteners=PLAINTEXT://localhost:29392\n${threeVoters}`;

test('a node of a cluster with others never creates one, but names the command that formats it', () => {
  const servers = 'controller.quorum.bootstrap.servers=localhost:29393,localhost:29394';
  for (const [more, command] of [
    [oneOfThree, /: millrace format --config server\.properties --cluster-id [\w-]{22}$/],
    [broker, /: millrace format --config server\.properties --cluster-id [\w-]{22}$/],
    [
      servers,
      /--no-initial-controllers.* --initial-controllers.*: millrace format --config server\.properties --cluster-id [\w-]{22} --standalone$/,
    ],
  ] as const) {
    const machine = storageMachine();
    match(rejection(machine, '/a', more), command);
    ok(!machine.disk.exists('/a/meta.properties'));
  }
});

test('with CLUSTER_ID, only a broker may start with empty directories, because a controller could have lost its vote', () => {
  const start = (machine: StorageMachine, more: string, id = CLUSTER): LogDirs | string =>
    openLogDirs(machine.ports, nodeWith('/a', more, { CLUSTER_ID: id }));
  const machine = storageMachine();
  const first = start(machine, broker);
  ok(typeof first !== 'string');
  deepEqual([first.clusterId, first.isNew], [CLUSTER, false]);
  match(
    start(machine, broker, 'other') as string,
    /^The log directories belong to cluster Mk.*, but CLUSTER_ID is other\./,
  );
  match(start(storageMachine(), oneOfThree) as string, new RegExp(`--cluster-id ${CLUSTER}$`));
});

test('a broker without a metadata log gets it from the controllers', () => {
  const machine = storageMachine();
  putFile(machine.disk, '/a/meta.properties', metaProperties(CLUSTER, 4, ID_A));
  machine.disk.makeDirectory('/a/orders-0');
  equal(opened(machine, '/a', broker).clusterId, CLUSTER);
});

test('CLUSTER_ID is the id of a new cluster, and is ignored with a warning in an existing one', () => {
  const { ports, log } = storageMachine();
  const start = (id: string): LogDirs | string => openLogDirs(ports, nodeWith('/a', '', { CLUSTER_ID: id }));
  match(start('two words') as string, /'two words' from CLUSTER_ID/);
  equal((start(CLUSTER) as LogDirs).clusterId, CLUSTER);
  equal((start(CLUSTER) as LogDirs).clusterId, CLUSTER);
  equal(log.lines.filter(({ level }) => level === 'warn').length, 0);
  equal((start('other') as LogDirs).clusterId, CLUSTER);
  match(log.lines.at(-1)!.message, /^CLUSTER_ID is ignored/);
});

test('supports a separate directory for the metadata log', () => {
  const machine = storageMachine();
  const { all, metadata } = opened(machine, '/a', 'metadata.log.dir=/m');
  deepEqual(
    all.map(({ path }) => path),
    ['/a'],
  );
  equal(metadata.path, '/m');
  ok(machine.disk.exists('/m/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint'));
  ok(!machine.disk.exists('/a/__cluster_metadata-0'));
});

test('does not write the voters to the log if the configuration names them', () => {
  const machine = storageMachine();
  opened(machine, '/a', 'controller.quorum.voters=1@localhost:29393');
  const controls: ControlType[] = [];
  const facts = readSnapshotFile(machine.disk, simKernels, zeroCheckpointPath('/a'), {
    record: () => null,
    control: (type) => {
      controls.push(type);
      return null;
    },
  });
  ok(typeof facts !== 'string');
  deepEqual(controls, []);
});

test('formats an additional empty directory for the existing cluster', () => {
  const machine = storageMachine();
  const first = opened(machine, '/a');
  const second = opened(machine, '/a,/b');
  equal(second.isNew, false);
  equal(second.clusterId, first.clusterId);
  match(text(machine.disk, '/b/meta.properties'), new RegExp(`cluster\\.id=${first.clusterId}\n$`));
});

test('refuses directories that do not belong together, and changes nothing', () => {
  for (const [a, b, told] of [
    [metaProperties(CLUSTER, 1, ID_A), metaProperties('other', 1, ID_B), /\/b belongs to cluster other, but \/a to Mk/],
    [
      metaProperties(CLUSTER, 1, ID_A),
      metaProperties(CLUSTER, 2, ID_B),
      /\/b belongs to node 2, but \/a to node 1\. Mount/,
    ],
    [metaProperties(CLUSTER, 1, ID_A), metaProperties(CLUSTER, 1, ID_A), /\/a and \/b have the same directory\.id/],
    [metaProperties(CLUSTER, 1, ID_A), metaProperties(CLUSTER, 1, ID_B, '2'), /\/b\/meta\.properties has version 2/],
    [metaProperties(CLUSTER, 1, ID_A), metaProperties(CLUSTER, 1, ID_B, '0'), /cluster with ZooKeeper/],
    [metaProperties(CLUSTER, 1, ID_A), metaProperties(CLUSTER, 1, 'x'), /directory\.id 'x' is invalid/],
    [metaProperties(CLUSTER, 1, ID_A), 'version=1'.split('').join('\0'), /damaged: it seems to be in UTF-16/],
    [metaProperties(CLUSTER, 1, ID_A), '', /is empty, as happens if the power fails.* write it again/],
    [metaProperties(CLUSTER, 1, ID_A), '\0'.repeat(120), /contains only zeros, as happens if the power fails/],
    [metaProperties(CLUSTER, 1, ID_A), 'half', /\/b\/meta\.properties is damaged: it has no version/],
    [metaProperties(CLUSTER, 1, ID_A), 'version=\\u1', /\/b\/meta\.properties is not a valid properties file/],
    [metaProperties(CLUSTER, 1, ID_A), 'version=1\nnode.id=1\n', /damaged: it has no cluster\.id/],
    [metaProperties(CLUSTER, 1, ID_A), `version=1\ncluster.id=${CLUSTER}\n`, /damaged: it has no node\.id/],
  ] as const) {
    const machine = storageMachine();
    putFile(machine.disk, '/a/meta.properties', a);
    putFile(machine.disk, '/b/meta.properties', b);
    putFile(machine.disk, '/a/.kafka_cleanshutdown', '{"version":0,"brokerEpoch":7}');
    match(rejection(machine, '/a,/b'), told);
    equal(text(machine.disk, '/a/meta.properties'), a);
    equal(text(machine.disk, '/b/meta.properties'), b);
    ok(
      machine.disk.exists('/a/.kafka_cleanshutdown'),
      'the mark of the clean stop stays for the next successful start',
    );
  }
});

test('tells the directory of a local cluster from one with partitions of the topic node', () => {
  const machine = storageMachine();
  for (const id of [1, 2]) machine.disk.makeDirectory(`/a/node-${id}`);
  match(rejection(machine, '/a'), /contains node-1, but its meta\.properties is missing/);
  for (const id of [1, 2]) opened(machine, `/a/node-${id}`);
  match(
    rejection(machine, '/a'),
    /^\/a contains the nodes of a local cluster, .*millrace dev --nodes 2 --data-dir \/a$/,
  );
});

test('does not format a directory that has data but no meta.properties', () => {
  const partitions = storageMachine();
  partitions.disk.makeDirectory('/a/orders-0');
  match(rejection(partitions, '/a'), /\/a contains orders-0, but its meta\.properties is missing/);
  const metadata = storageMachine();
  putFile(metadata.disk, METADATA_SEGMENT, '');
  match(rejection(metadata, '/a'), /\/a contains __cluster_metadata-0, but its meta\.properties/);
  const beside = storageMachine();
  opened(beside, '/a');
  beside.disk.makeDirectory('/b/orders-0');
  match(rejection(beside, '/a,/b'), /\/b contains orders-0/);
  const others = storageMachine();
  others.disk.makeDirectory('/a/lost+found');
  putFile(others.disk, '/a/notes.txt', 'x');
  equal(opened(others, '/a').isNew, true);
});

test('does not create a new metadata log if another directory belongs to a cluster', () => {
  const machine = storageMachine();
  const { clusterId } = opened(machine, '/a');
  match(rejection(machine, '/b,/a'), new RegExp(`/b is empty, but /a belongs to cluster ${clusterId}`));
  ok(!machine.disk.exists('/b/meta.properties'));
});

test('tells a node of a cluster how to copy a lost metadata log from the others', () => {
  const machine = storageMachine();
  opened(machine, '/a,/b');
  machine.disk.makeDirectory('/b/orders-0');
  const others = 'controller.quorum.bootstrap.servers=other:9093,third:9093';
  match(rejection(machine, '/a,/b', others), /contains orders-0\. .*millrace quorum rejoin/);
  match(rejection(machine, '/c,/b', others), /\/c is empty, .*--ignore-formatted.*millrace quorum rejoin/);
});

test('does not begin a new metadata log if there are partitions', () => {
  const machine = storageMachine();
  opened(machine, '/a,/b');
  putFile(machine.disk, '/a/.kafka_cleanshutdown', '{"version":0,"brokerEpoch":7}');
  machine.disk.makeDirectory('/b/orders-0');
  const message = rejection(machine, '/a,/b');
  match(message, /metadata log in \/a\/__cluster_metadata-0, but \/b contains orders-0\. /);
  match(message, /with its start file, or set metadata\.log\.dir to that\. Otherwise restore/);
  ok(machine.disk.exists('/a/.kafka_cleanshutdown'), 'the next start needs no recovery');
  // Only a snapshot is left if the node has died while it replaced its log by that of the leader.
  const snapshot = '/a/__cluster_metadata-0/00000000000000000007-0000000001.checkpoint';
  for (const path of [METADATA_SEGMENT, snapshot]) {
    putFile(machine.disk, path, '');
    equal(opened(machine, '/a,/b').isNew, false);
    machine.disk.unlink(path);
  }
});

test('refuses a partition that exists in two directories', () => {
  const machine = storageMachine();
  opened(machine, '/a,/b');
  putFile(machine.disk, METADATA_SEGMENT, '');
  machine.disk.makeDirectory('/a/orders-0');
  deepEqual([...opened(machine, '/a,/b').placed], [['orders-0', [{ directory: 0, topicId: null }]]]);
  machine.disk.makeDirectory('/b/orders-0');
  match(rejection(machine, '/a,/b'), /Partition orders-0 exists in two log directories, \/a and \/b/);
  const topicId = uuidOfWords(1, 2, 3, 4);
  equal(writePartitionMetadata(machine.disk, simKernels, '/b/orders-0', topicId), null);
  const both = [
    { directory: 0, topicId: null },
    { directory: 1, topicId },
  ];
  deepEqual([...opened(machine, '/a,/b').placed], [['orders-0', both]]);
  equal(writePartitionMetadata(machine.disk, simKernels, '/a/orders-0', topicId), null);
  match(rejection(machine, '/a,/b'), /Partition orders-0 exists in two log directories, \/a and \/b/);
});

test('says which of two copies of a partition is on a disk that was given up', () => {
  const machine = storageMachine();
  const { all } = opened(machine, '/a,/b,/c');
  putFile(machine.disk, METADATA_SEGMENT, '');
  for (const path of ['/a', '/b']) machine.disk.makeDirectory(`${path}/orders-0`);
  putFile(machine.disk, '/a/millrace-directories', `used ${all[1]!.id}\nlost ${all[2]!.id}\n`);
  match(rejection(machine, '/a,/b,/c'), /Move one of the copies away/);
  putFile(machine.disk, '/a/millrace-directories', `lost ${all[1]!.id}\n`);
  match(rejection(machine, '/a,/b,/c'), /\/a and \/b\. \/b was given up as lost/);
});

test('reports a clean stop only to the next start, and its broker epoch until that is compared with the metadata', () => {
  const machine = storageMachine();
  opened(machine, '/a');
  putFile(machine.disk, '/a/.kafka_cleanshutdown', '{"version":0,"brokerEpoch":42}');
  const first = opened(machine, '/a').all[0]!;
  deepEqual([first.isClean, first.cleanBrokerEpoch], [true, 42]);
  const second = opened(machine, '/a').all[0]!;
  deepEqual([second.isClean, second.cleanBrokerEpoch], [false, 42]);
});

test('adds a directory id to an old meta.properties', () => {
  const machine = storageMachine();
  putFile(machine.disk, '/a/meta.properties', metaProperties(CLUSTER, 1, null));
  const { all, clusterId, isNew } = opened(machine, '/a');
  deepEqual([clusterId, isNew], [CLUSTER, false]);
  match(text(machine.disk, '/a/meta.properties'), new RegExp(`^directory\\.id=${all[0]!.id}$`, 'm'));
  equal(opened(machine, '/a').all[0]!.id, all[0]!.id);
});

test('a new metadata log needs intact first records, and a log that is there does not read them', () => {
  for (const path of ['/a/bootstrap.checkpoint', zeroCheckpointPath('/a')]) {
    const machine = storageMachine();
    putFile(machine.disk, '/a/meta.properties', metaProperties(CLUSTER, 1, ID_A));
    putFile(machine.disk, path, 'x'.repeat(100));
    const told = rejection(machine, '/a');
    ok(told.startsWith(`${path} is damaged`), told);
    putFile(machine.disk, METADATA_SEGMENT, '');
    equal(opened(machine, '/a').isNew, false);
  }
});

test('a directory is offline if any disk call that logs need fails there at the start', () => {
  for (const operation of ['open', 'write', 'sync', 'rename', 'unlink', 'syncDirectory'] as const) {
    const machine = storageMachine();
    opened(machine, '/a,/b');
    const { faults } = machine.storage;
    faults.arm({ operations: [operation], path: operation === 'syncDirectory' ? '/b' : '/b/.millrace', effect: EIO });
    const { all } = opened(machine, '/a,/b');
    equal(all[0]!.failure, null);
    match(all[1]!.failure!, /^its volume has a hardware error \(.*\/b.*: EIO\)$/, operation);
    notEqual(all[1]!.id, ZERO_UUID, 'its id was read before');
    ok(machine.log.has('error', 'a log directory is offline'));
    equal(opened(machine, '/a,/b').all[1]!.failure, null, 'the next start tries again');
  }
});

test('an unreadable meta.properties takes its directory offline, or prevents the start', () => {
  const machine = storageMachine();
  opened(machine, '/a,/b');
  const EACCES = { kind: 'error', code: 'EACCES' } as const;
  machine.storage.faults.arm({ operations: ['open'], path: '/b/meta.properties', effect: EACCES });
  const { all } = opened(machine, '/a,/b');
  const reason = 'this user has no permission to read and write there (open /b/meta.properties: EACCES)';
  deepEqual([all[1]!.failure, all[1]!.id], [reason, ZERO_UUID]);
  machine.storage.faults.arm({ operations: ['open'], path: '/a/meta.properties', effect: EACCES });
  match(
    rejection(machine, '/a,/b'),
    /Cannot use \/a, the directory of the metadata log: this user has no permission .*\/a\/meta\.properties: EACCES\)/,
  );
});

test('a full directory stays online', () => {
  const machine = storageMachine();
  opened(machine, '/a,/b');
  machine.storage.faults.arm({
    operations: ['write'],
    path: '/b/.millrace',
    effect: { kind: 'error', code: 'ENOSPC' },
  });
  equal(opened(machine, '/a,/b').all[1]!.failure, null);
  ok(machine.log.has('warn', 'a log directory is full'));
});

test('the node does not start without the directory of the metadata log, or without any log directory', () => {
  const machine = storageMachine();
  opened(machine, '/a,/b', 'metadata.log.dir=/m');
  const { faults } = machine.storage;
  faults.arm({ operations: ['open'], path: '/m/.millrace', effect: EIO });
  match(
    rejection(machine, '/a,/b', 'metadata.log.dir=/m'),
    /Cannot use \/m, the directory of the metadata log: its volume has a hardware error \(open .*EIO\)/,
  );
  faults.arm({ operations: ['sync'], path: '/a/.millrace', effect: EIO });
  faults.arm({ operations: ['sync'], path: '/b/.millrace', effect: EIO });
  match(rejection(machine, '/a,/b', 'metadata.log.dir=/m'), /Cannot use any log directory: .*\/a.*EIO\), .*\/b.*EIO/);
});

test('does not create a cluster if a directory cannot be read, because it may belong to another cluster', () => {
  const machine = storageMachine();
  machine.storage.faults.arm({ operations: ['makeDirectory'], path: '/b', effect: EIO });
  match(
    rejection(machine, '/a,/b'),
    /because log directory \/b cannot be used: its volume has a hardware error \(makeDirectory \/b: EIO\)/,
  );
  ok(!machine.disk.exists('/a/meta.properties'));
});

const EIO = { kind: 'error', code: 'EIO' } as const;

test("the container image formats empty directories as Kafka's does", () => {
  const voters = 'controller.quorum.voters=1@localhost:29393,2@other:9093';
  const openIn = (machine: StorageMachine, more: string, variables = {}) => {
    const result = openLogDirs(machine.ports, nodeWith('/a', more, { MILLRACE_IMAGE_ROOT: '/', ...variables }));
    return typeof result === 'string' ? result : result.clusterId;
  };
  equal(openIn(storageMachine(), voters), '5L6g3nShT-eMCtK--X86sw');
  const machine = storageMachine();
  equal(openIn(machine, voters, { CLUSTER_ID: CLUSTER }), CLUSTER);
  equal(openIn(machine, voters), CLUSTER);
  match(openIn(machine, voters, { CLUSTER_ID: 'other' }), /but CLUSTER_ID is other/);
  const servers = 'controller.quorum.bootstrap.servers=a:9093,b:9093';
  match(openIn(storageMachine(), servers, { CLUSTER_ID: CLUSTER }), /^The log directories are empty.*--standalone$/);
});

test('a broker that was replaced does not start, even if its disk took no bytes then', () => {
  const machine = storageMachine();
  opened(machine, '/a');
  machine.storage.faults.arm({
    operations: ['write'],
    path: '/a/millrace-superseded',
    effect: { kind: 'error', code: 'ENOSPC' },
  });
  markSuperseded(machine, '/a');
  match(rejection(machine, '/a'), /^This broker was replaced .* delete \/a\/millrace-superseded\./);
  equal(machine.disk.unlink('/a/millrace-superseded'), null);
  opened(machine, '/a');
});
