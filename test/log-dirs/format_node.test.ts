import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { UUID_BYTES, writeUuid } from '../../src/base/uuid.ts';
import { readWholeFile } from '../../src/log/atomic_file.ts';
import { DiskError, type Disk } from '../../src/port/disk.ts';
import {
  ATTRIBUTES_AT,
  BASE_TIMESTAMP_AT,
  CONTROL_BIT,
  CRC_AT,
  RECORDS_AT,
  sizeOf,
} from '../../src/protocol/record_batch.ts';
import { openLogDirs } from '../../src/log-dirs/log_dirs.ts';
import { zeroCheckpointPath } from '../../src/log-dirs/first_records.ts';
import { readSnapshotFile } from '../../src/metadata/snapshot_reader.ts';
import { VoterHistory } from '../../src/metadata/voter_history.ts';
import { formatNode, type FormatOutcome, type FormatRequest } from '../../src/log-dirs/format_node.ts';
import { utcDate } from '../../src/log-dirs/utc_date.ts';
import { firstRecords, nodeWith, storageMachine, type StorageMachine } from './machine.ts';

const CLUSTER = 'MkU3OEVBNTcwNTJENDM2Qg';
/** Ids of log directories. */
const [A, B] = ['directory-of-node-1AAA', 'directory-of-node-2AAA'];
const plain: FormatRequest = {
  clusterId: CLUSTER,
  ignoreFormatted: false,
  releaseVersion: null,
  features: [],
  addScram: [],
  standalone: true,
  noInitialControllers: false,
  initialControllers: null,
};

function format(
  machine: StorageMachine,
  request: Partial<FormatRequest> = {},
  directories = '/a',
  more = '',
): FormatOutcome {
  const outcome = formatNode(machine.ports, nodeWith(directories, more), { ...plain, ...request });
  if (typeof outcome === 'string') throw new Error(outcome);
  return outcome;
}

function rejection(request: Partial<FormatRequest>, more = ''): string {
  const machine = storageMachine();
  const outcome = formatNode(machine.ports, nodeWith('/a', more), { ...plain, ...request });
  ok(typeof outcome === 'string', 'it was to be refused');
  ok(!machine.disk.exists('/a'), 'nothing was touched');
  return outcome;
}

function bytesAt(disk: Disk, path: string): Uint8Array<ArrayBuffer> {
  const bytes = readWholeFile(disk, path);
  ok(!(bytes instanceof DiskError), path);
  return bytes;
}

/** Removes the parts of a snapshot that differ each time: timestamps, checksums and the directory id. */
function withoutTimes(bytes: Uint8Array<ArrayBuffer>, directoryId: string): Uint8Array {
  const view = new DataView(bytes.buffer);
  for (let batch = 0; batch < bytes.length; batch += sizeOf(view, batch)) {
    bytes.fill(0, batch + CRC_AT, batch + ATTRIBUTES_AT);
    bytes.fill(0, batch + BASE_TIMESTAMP_AT, batch + BASE_TIMESTAMP_AT + 16);
    const isHeader = batch === 0 && (view.getInt16(ATTRIBUTES_AT) & CONTROL_BIT) !== 0;
    // 10 bytes in front of the value, 2 bytes for its version, then the timestamp.
    if (isHeader) bytes.fill(0, RECORDS_AT + 12, RECORDS_AT + 20);
  }
  const id = new Uint8Array(UUID_BYTES);
  writeUuid(new DataView(id.buffer), 0, directoryId);
  const at = bytes.findIndex((_, start) => id.every((byte, offset) => bytes[start + offset] === byte));
  if (at >= 0) bytes.fill(0, at, at + UUID_BYTES);
  return bytes;
}

/** Returns the paths of all files below a directory, sorted. */
function filesBelow(disk: Disk, directory: string): string[] {
  const entries = disk.list(directory);
  ok(!(entries instanceof DiskError), directory);
  return entries
    .flatMap(({ name, isDirectory }) =>
      isDirectory ? filesBelow(disk, `${directory}/${name}`) : `${directory}/${name}`,
    )
    .toSorted();
}

const threeVoters = 'controller.quorum.voters=1@localhost:29393,2@localhost:29394,3@localhost:29395';
const controller = `process.roles=controller\nlisteners=CONTROLLER://localhost:29393\n${threeVoters}`;
const broker = 'process.roles=broker\nnode.id=4\nlisteners=PLAINTEXT://localhost:29392\n';

/** The nodes for which Apache Kafka's tool has written the files in the fixture. */
const kinds = {
  standalone: '',
  voters: 'controller.quorum.voters=1@localhost:29393',
  controller,
  broker: broker + threeVoters,
  joining: `${broker}controller.quorum.bootstrap.servers=localhost:29393,localhost:29394`,
};

test('writes exactly the files that kafka-storage format of the chosen release writes', () => {
  const fixture = new URL('../fixtures/storage/kafka-formats.json.gz', import.meta.url);
  const formats = JSON.parse(gunzipSync(readFileSync(fixture)).toString()) as Record<string, Record<string, string>>;
  const addScram = ['SCRAM-SHA-256=[name=alice,password=alice-secret,salt="N3E=",iterations=8192]'];
  const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
  const meta = (text: string): string => text.replace(/^#\w.*$/m, '#date').replace(/^(directory\.id=).*$/m, '$1id');
  const directoryId = (text: string): string => /^directory\.id=(.*)$/m.exec(text)?.[1] ?? '';
  for (const [title, files] of Object.entries(formats)) {
    const [releaseVersion, kind] = title.split(' ') as [string, keyof typeof kinds];
    const standalone = kind === 'standalone';
    const machine = storageMachine();
    const more = kinds[kind];
    format(machine, { releaseVersion, standalone, addScram }, '/a,/b', more);
    const theirs = (name: string): Uint8Array<ArrayBuffer> => new Uint8Array(Buffer.from(files[name]!, 'base64'));
    deepEqual(
      ['/a', '/b'].flatMap((directory) => filesBelow(machine.disk, directory)),
      Object.keys(files)
        .map((name) => `/${name}`)
        .toSorted(),
      title,
    );
    for (const name of Object.keys(files)) {
      const ours = bytesAt(machine.disk, `/${name}`);
      if (name.endsWith('meta.properties')) {
        equal(meta(decode(ours)), meta(decode(theirs(name))));
        continue;
      }
      const properties = `${name[0]}/meta.properties`;
      deepEqual(
        withoutTimes(ours, directoryId(decode(bytesAt(machine.disk, `/${properties}`)))),
        withoutTimes(theirs(name), directoryId(decode(theirs(properties)))),
        `${title}: ${name}`,
      );
    }
  }
});

test('replaces what a format with another release has left before it could finish', () => {
  for (const [first, second] of [
    ['4.3', '4.4'],
    ['4.4', '4.3'],
  ] as const) {
    for (const [standalone, more] of [
      [true, ''],
      [false, 'controller.quorum.voters=1@localhost:29393'],
    ] as const) {
      const machine = storageMachine();
      const addScram = ['SCRAM-SHA-512=[name=a,password=b]'];
      format(machine, { releaseVersion: first, standalone, addScram }, '/a', more);
      machine.disk.unlink('/a/meta.properties');
      format(machine, { releaseVersion: second, standalone }, '/a', more);
      const found = firstRecords(machine).map(({ type }) => type);
      deepEqual(found, [12, 12, 12, 12, 12, 12], `${first}, then ${second}: no credential`);
    }
  }
});

test('a start uses the formatted directories', () => {
  const machine = storageMachine();
  const outcome = format(machine, { releaseVersion: '3.9', addScram: ['SCRAM-SHA-512=[name=a,password=b]'] }, '/a,/b');
  deepEqual(outcome, { clusterId: CLUSTER, metadataVersion: '3.9-IV0', formatted: ['/a', '/b'], skipped: [] });
  const opened = openLogDirs(machine.ports, nodeWith('/a,/b'));
  ok(typeof opened !== 'string');
  deepEqual([opened.clusterId, opened.isNew], [CLUSTER, false]);
  deepEqual(
    firstRecords(machine).map(({ type }) => type),
    [12, 11],
  );
});

test('skips formatted directories only with --ignore-formatted', () => {
  const machine = storageMachine();
  format(machine);
  const again = (request: Partial<FormatRequest>, directories: string): FormatOutcome | string =>
    formatNode(machine.ports, nodeWith(directories), { ...plain, ...request });
  match(again({}, '/a,/b') as string, /\/a is already formatted\. Use --ignore-formatted/);
  ok(!machine.disk.exists('/b/meta.properties'));
  deepEqual(again({ ignoreFormatted: true, clusterId: null }, '/a,/b'), {
    clusterId: CLUSTER,
    metadataVersion: '4.4-IV2',
    formatted: ['/b'],
    skipped: ['/a'],
  });
  deepEqual((again({ ignoreFormatted: true }, '/a,/b') as FormatOutcome).formatted, []);
  match(
    again({ ignoreFormatted: true, clusterId: 'other' }, '/a,/b') as string,
    /\/a belongs to cluster Mk.*, not to other\. Use that id, .* remove it and format again/,
  );
});

test('refuses wrong options before it changes any directory', () => {
  for (const [request, told] of [
    [{ clusterId: 'two words' }, /--cluster-id/],
    [{ noInitialControllers: true }, /--standalone and --no-initial-controllers exclude each other/],
    [{ noInitialControllers: true, standalone: false }, /needs controller\.quorum\.bootstrap\.servers/],
    [{ initialControllers: '1@h:1:x', standalone: false }, /must be a list of id@host:port:directory-id/],
    [{ initialControllers: `1@h:1:${A},2@h:2:${A}`, standalone: false }, /the same node or directory twice/],
    [{ initialControllers: `2@h:1:${A}`, standalone: false }, /must contain this node, 1\. .*--no-initial-controllers/],
    [{ releaseVersion: '4.5' }, /4\.5 is unknown\. Use a release from 3\.3 to 4\.4, or a level such as 4\.4-IV2$/],
    [{ releaseVersion: 'v4.4' }, /--release-version v4\.4 is unknown\. /],
    [{ releaseVersion: '3.8', features: ['metadata.version=20'] }, /set the same value/],
    [{ features: ['group.version'] }, /must have the form feature=level/],
    [{ features: ['metadata.version=4.4'] }, /such as group\.version=1 or metadata\.version=33$/],
    [{ features: ['group.version=1', 'group.version=0'] }, /given more than once/],
    [{ features: ['group.version=5'] }, /group\.version cannot be 5: this Millrace supports 0 to 1/],
    [{ features: ['metadata.version=34'] }, /metadata\.version cannot be 34/],
    [{ features: ['other.version=1'] }, /other\.version is not a feature/],
    [{ features: ['kraft.version=0'] }, /kraft\.version must be 1/],
    [{ releaseVersion: '3.8', features: ['eligible.leader.replicas.version=1'] }, /it needs 23 \(4\.0-IV1\)/],
    [{ releaseVersion: '3.4', addScram: ['SCRAM-SHA-256=[name=a,password=b]'] }, /needs metadata\.version 3\.5-IV2/],
  ] as const) {
    match(rejection(request), told);
  }
  const voters = 'controller.quorum.voters=1@localhost:29393';
  match(rejection({}, voters), /--standalone and controller\.quorum\.voters exclude each other/);
  match(rejection({ standalone: false, features: ['kraft.version=1'] }, voters), /kraft\.version must be 0/);
  const servers = 'controller.quorum.bootstrap.servers=localhost:29393';
  match(
    rejection({ standalone: false }, servers),
    /confirm it with --standalone\. If it joins .*--no-initial-controllers\. For a new .*--initial-controllers/,
  );
});

test('a new cluster of several controllers has them in the log, with their directories', () => {
  const machine = storageMachine();
  const initialControllers = `1@localhost:29393:${A},2@[::1]:29394:${B},`;
  format(machine, { standalone: false, initialControllers }, '/a,/b');
  const history = new VoterHistory();
  const path = zeroCheckpointPath('/a');
  ok(typeof readSnapshotFile(machine.disk, machine.ports.kernels, path, history.sink) !== 'string');
  const { kraftVersion, voters } = history.newest;
  deepEqual([kraftVersion, voters.map(({ id, directoryId }) => `${id} ${directoryId}`)], [1, [`1 ${A}`, `2 ${B}`]]);
  deepEqual(voters[1]!.endpoints, [{ name: 'CONTROLLER', host: '::1', port: 29394 }]);
  const directoryOf = (path: string): string =>
    new TextDecoder().decode(bytesAt(machine.disk, `${path}/meta.properties`));
  match(directoryOf('/a'), new RegExp(`directory.id=${A}`));
  ok(!directoryOf('/b').includes(A));
});

test('a controller that joins others later knows no voters', () => {
  const machine = storageMachine();
  const servers = 'controller.quorum.bootstrap.servers=localhost:29394,localhost:29395';
  format(machine, { standalone: false, noInitialControllers: true, releaseVersion: '4.3' }, '/a', servers);
  ok(!machine.disk.exists(zeroCheckpointPath('/a')));
  // Scripts use the option for all controllers, also if the configuration names them.
  const other = storageMachine();
  format(other, { standalone: false, noInitialControllers: true, releaseVersion: '4.3' }, '/a', threeVoters);
  ok(!other.disk.exists(zeroCheckpointPath('/a')));
});

test('a node of a cluster with others needs the id of that cluster', () => {
  for (const more of [controller, broker + threeVoters]) {
    match(
      rejection({ clusterId: null, standalone: false }, more),
      /^Missing --cluster-id\. All nodes .* have the same id/,
    );
  }
  match(rejection({}, broker + threeVoters), /--standalone is only for controllers/);
  match(rejection({}, controller), /--standalone and controller\.quorum\.voters exclude each other/);
});

test('writes the chosen feature levels, and defaults for the others', () => {
  const machine = storageMachine();
  format(machine, { features: ['share.version=0', 'transaction.version=1'] });
  equal(firstRecords(machine).length, 5, 'metadata.version and four that are not off');
  const older = storageMachine();
  equal(format(older, { features: ['metadata.version=20'] }).metadataVersion, '3.8-IV0');
});

test('refuses malformed credentials, and never repeats a password', () => {
  for (const [option, told] of [
    ['SCRAM-SHA-1=[name=a,password=s3cret]', /must begin with SCRAM-SHA-256 or SCRAM-SHA-512/],
    ['SCRAM-SHA-256', /must begin with/],
    ['SCRAM-SHA-256=name=a,password=s3cret', /must be in brackets/],
    ['SCRAM-SHA-256=[name=a,pass=s3cret]', /the brackets may contain only name, password/],
    ['SCRAM-SHA-256=[password=s3cret]', /name is missing/],
    ['SCRAM-SHA-256=[name=a]', /give either password or saltedpassword/],
    ['SCRAM-SHA-256=[name=a,password=s3cret,saltedpassword=YWJj,salt=YWJj]', /give either/],
    ['SCRAM-SHA-256=[name=a,saltedpassword=YWJj]', /needs the salt/],
    ['SCRAM-SHA-256=[name=a,password=s3cret,iterations=4095]', /from 4096 to 16384/],
    ['SCRAM-SHA-512=[name=a,password=s3cret,iterations=16385]', /from 4096 to 16384/],
    ['SCRAM-SHA-256=[name=a,password=s3cret,salt=*]', /salt must be base64/],
    ['SCRAM-SHA-256=[name=a,name=b,password=s3cret]', /name is given more than once/],
  ] as const) {
    const sentence = rejection({ addScram: [option] });
    match(sentence, told);
    ok(!sentence.includes('s3cret'), sentence);
  }
  format(storageMachine(), { addScram: ['SCRAM-SHA-256=[name="a, b",password="x,=]y"]'] });
});

test('a lone quote is a part of the password', () => {
  const stored = (password: string, salt = 'YWJj') => {
    const machine = storageMachine();
    format(machine, { addScram: [`SCRAM-SHA-256=[name=a,password=${password},salt=${salt}]`] });
    return bytesAt(machine.disk, zeroCheckpointPath('/a')).join();
  };
  equal(stored('"ab"'), stored('ab'));
  equal(new Set(['ab', 'ab"', 'a"b', '"ab'].map((one) => stored(one))).size, 4);
  for (const password of ['a"b', '"ab', 'a"b,c"d']) equal(stored(password, '"YWJj"'), stored(password));
});

test('formats dates like Java', () => {
  for (const wallMs of [0, 951_782_399_000, 951_782_400_000, 1_795_262_855_681, 4_107_542_400_000]) {
    const [weekday, day, month, year, time] = new Date(wallMs).toUTCString().replace(',', '').split(' ');
    equal(utcDate(wallMs), `${weekday} ${month} ${day} ${time} UTC ${year}`);
  }
});
