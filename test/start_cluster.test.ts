import { deepEqual, equal, match, notEqual, ok, rejects, throws } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel } from 'kafkajs';
import type { Cluster } from '../src/index.ts';
import { startCluster } from './tools/fast_paths.ts';
import { hangLimitMs } from './processes/hang_limit.ts';
import { currentIndex } from './project/built_program.ts';

const limited = { timeout: hangLimitMs };

/** Creates a topic. Tries again while the node that is asked has not heard of the present controller yet. */
async function createTopic(cluster: Cluster, topic: string, numPartitions: number): Promise<void> {
  const kafka = new Kafka({ brokers: [...cluster.brokers], logLevel: logLevel.NOTHING, retry: { retries: 20 } });
  const admin = kafka.admin();
  await admin.connect();
  for (let isMade = false; !isMade;) {
    isMade = await admin.createTopics({ topics: [{ topic, numPartitions }] }).then(
      () => true,
      (error: { readonly errors?: readonly { readonly type: string }[] }) => {
        if (error.errors?.every(({ type }) => type === 'NOT_CONTROLLER') !== true) throw error;
        return false;
      },
    );
  }
  await admin.disconnect();
}

async function settingOf(cluster: Cluster, name: string): Promise<number> {
  const admin = new Kafka({ brokers: [...cluster.brokers], logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  const ofBroker = { type: 4, name: '1', configNames: [name] };
  const { resources } = await admin.describeConfigs({ resources: [ofBroker], includeSynonyms: false });
  await admin.disconnect();
  return Number(resources[0]!.configEntries[0]!.configValue);
}

function isAlive(processId: number): boolean {
  try {
    return process.kill(processId, 0);
  } catch {
    return false;
  }
}

test('a cluster goes on without its controller, and stop removes everything', limited, async () => {
  const cluster = await startCluster();
  try {
    equal(cluster.nodes.length, 3);
    ok(
      (await settingOf(cluster, 'millrace.election.wait.ms')) < 30_000,
      'waitForTopic outlasts the wait for a replica',
    );
    await createTopic(cluster, 'spread', 3);
    const leaders = await cluster.waitForTopic('spread');
    deepEqual(
      leaders.map(({ id }) => id).toSorted((one, other) => one - other),
      [1, 2, 3],
    );

    const first = await cluster.waitForController();
    await first.kill();
    equal(first.state, 'killed');
    const second = await cluster.waitForController();
    notEqual(second.id, first.id);

    await first.start();
    const { port } = first;
    await cluster.waitForTopic('spread');
    equal(first.port, port);

    second.pause();
    notEqual((await cluster.waitForController()).id, second.id);
    throws(() => second.pause(), /Node \d is paused\. Only a running node can be paused\./);
    await rejects(second.start(), /Node \d is paused\. Only a node that has ended can be started\./);
    second.resume();
    await createTopic(cluster, 'later', 3);
    await cluster.waitForTopic('later');
  } finally {
    await cluster.stop();
  }
  equal(existsSync(cluster.dataDirectory), false);
  deepEqual(
    cluster.nodes.map(({ state }) => state),
    ['killed', 'killed', 'killed'],
  );
});

test('a program that ends without stopping its cluster leaves no process and no data', limited, async () => {
  const program = `
    import { startCluster } from '${currentIndex()}';
    const cluster = await startCluster({ nodes: 2 });
    cluster.nodes[1].pause();
    console.log(JSON.stringify([cluster.dataDirectory, ...cluster.nodes.map(({ processId }) => processId)]));
    if (process.argv[1] === 'wait') setInterval(() => {}, 1000);
  `;
  for (const ending of ['wait', 'end']) {
    const child = spawn(process.execPath, ['--input-type=module', '--eval', program, ending], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const exited = once(child, 'exit');
    const [line] = (await once(createInterface(child.stdout), 'line')) as [string];
    const [directory, ...processIds] = JSON.parse(line) as [string, ...number[]];
    equal(processIds.length, 2);
    if (ending === 'wait') child.kill('SIGKILL');
    await exited;
    while (processIds.some(isAlive) || existsSync(directory)) await sleep(20);
  }
});

test('a cluster with a log directory can be started again, with the same number of nodes', limited, async () => {
  const dataDirectory = await mkdtemp(join(tmpdir(), 'millrace-kept-'));
  try {
    const first = await startCluster({ nodes: 2, dataDirectory });
    await createTopic(first, 'kept', 2);
    await first.stop();
    deepEqual(
      first.nodes.map(({ state }) => state),
      ['stopped', 'stopped'],
    );
    await rejects(startCluster({ nodes: 3, dataDirectory }), /contains a cluster of 2 nodes, not 3/);
    const inner = startCluster({ dataDirectory: first.nodes[0]!.dataDirectory });
    await rejects(inner, /node-1 is the log directory of a single node\. Choose another/);
    await using second = await startCluster({ nodes: 2, dataDirectory });
    equal(second.clusterId, first.clusterId);
    equal((await second.waitForTopic('kept')).length, 2);
    await Promise.all([second.nodes[1]!.kill(), second.nodes[1]!.stop()]);
    equal(second.nodes[1]!.state, 'killed');
  } finally {
    await rm(dataDirectory, { recursive: true });
  }
});

test('a start that fails says what to correct, and leaves nothing behind', limited, async () => {
  const before = process.env['TMPDIR'];
  const directory = await mkdtemp(join(tmpdir(), 'millrace-failing-'));
  process.env['TMPDIR'] = directory;
  try {
    await rejects(startCluster({ nodes: 0 }), /nodes = 0 \(startCluster\) must be a whole number from 1 to 50/);
    await rejects(startCluster({ config: { 'num.partitions': 'many' } }), /num\.partitions = many \(startCluster\)/);
    await rejects(startCluster({ config: { 'node.id': 7 } }), /node\.id \(startCluster\) cannot be set/);
    await using cluster = await startCluster({ nodes: 1 });
    const used = cluster.nodes[0]!.port;
    await rejects(startCluster({ nodes: 1, port: used }), /Cannot listen on .*another process uses this port.*Port 0/);
    await cluster.stop();
    deepEqual(
      (await readdir(directory)).filter((name) => name.startsWith('millrace')),
      [],
    );
  } finally {
    if (before === undefined) delete process.env['TMPDIR'];
    else process.env['TMPDIR'] = before;
    await rm(directory, { recursive: true });
  }
});

test('the log has the lines of all nodes, and a node that dies by itself is reported', limited, async () => {
  const lines: string[] = [];
  await using cluster = await startCluster({ nodes: 2, log: (line, node) => void lines.push(`${node} ${line}`) });
  const warned = once(process, 'warning') as Promise<[Error]>;
  const { processId } = cluster.nodes[1] as unknown as { readonly processId: number };
  process.kill(processId, 'SIGKILL');
  match((await warned)[0].message, /^node 2 of the cluster has ended by itself/);
  equal(cluster.nodes[1]!.state, 'failed');
  ok(lines.some((line) => /^2 .* node 1 leads the cluster .*\n$/.test(line)));
});

test('an emptied first node gets the cluster id of the next', limited, async (t) => {
  const dataDirectory = await mkdtemp(join(tmpdir(), 'millrace-kept-'));
  t.after(() => rm(dataDirectory, { recursive: true }));
  const fileOf = (id: number): string => join(dataDirectory, `node-${id}`, 'meta.properties');
  for (const id of [1, 2, 3]) await mkdir(join(dataDirectory, `node-${id}`));
  await writeFile(fileOf(2), 'version=1\nnode.id=2\ncluster.id=OneBrokerOneBroker000A\n');
  // This node ends the start before any process runs.
  await writeFile(fileOf(3), 'version=1\nnode.id=3\ncluster.id=TwoBrokersTwoBrokers0A\n');
  await rejects(startCluster({ nodes: 3, dataDirectory }), /node-3/);
  match(await readFile(fileOf(1), 'utf8'), /OneBrokerOneBroker000A/);
});

test(
  'a stored cluster that has lost most of its controllers is refused, and nothing is formatted',
  limited,
  async (t) => {
    const dataDirectory = await mkdtemp(join(tmpdir(), 'millrace-kept-'));
    t.after(() => rm(dataDirectory, { recursive: true }));
    const survivor = join(dataDirectory, 'node-3');
    await mkdir(join(dataDirectory, 'node-2'));
    await mkdir(join(survivor, '__cluster_metadata-0'), { recursive: true });
    await writeFile(join(survivor, '__cluster_metadata-0', '00000000000000000000.log'), '');
    await writeFile(join(survivor, 'meta.properties'), 'version=1\nnode.id=3\ncluster.id=OneBrokerOneBroker000A\n');
    await rejects(startCluster({ nodes: 2, dataDirectory }), /a cluster of 3 nodes, not 2/);
    await rejects(startCluster({ nodes: 3, dataDirectory }), /has none: node-1, node-2/);
    deepEqual(await readdir(join(dataDirectory, 'node-2')), []);
  },
);

test('a stored cluster keeps its size when its last directories are removed', limited, async (t) => {
  const dataDirectory = await mkdtemp(join(tmpdir(), 'millrace-kept-'));
  t.after(() => rm(dataDirectory, { recursive: true }));
  const log = join(dataDirectory, 'node-1', '__cluster_metadata-0');
  await mkdir(log, { recursive: true });
  const currentVoters = [1, 2, 3].map((voterId) => ({ voterId }));
  const state = { leaderId: 2, leaderEpoch: 2, votedId: 2, currentVoters, data_version: 0 };
  await writeFile(join(log, 'quorum-state'), JSON.stringify(state));
  await rejects(startCluster({ nodes: 2, dataDirectory }), /a cluster of 3 nodes, not 2/);
});

test('an emptied controller of a stored cluster starts without its vote', limited, async (t) => {
  const dataDirectory = await mkdtemp(join(tmpdir(), 'millrace-kept-'));
  t.after(() => rm(dataDirectory, { recursive: true }));
  const logOf = (id: number): string => join(dataDirectory, `node-${id}`, '__cluster_metadata-0');
  for (const id of [2, 3]) {
    await mkdir(logOf(id), { recursive: true });
    await writeFile(join(logOf(id), '00000000000000000000.log'), '');
    await writeFile(
      join(logOf(id), '..', 'meta.properties'),
      `version=1\nnode.id=${id}\ncluster.id=OneBrokerOneBroker000A\n`,
    );
    // The start then ends before there is a leader to copy from.
    await writeFile(join(logOf(id), 'quorum-state'), 'damaged');
  }
  await rejects(startCluster({ nodes: 3, dataDirectory }), /has not started/);
  match((await readdir(logOf(1))).join(), /millrace-rejoining/);
});

test('a directory that log.dirs would split is refused', async () => {
  const parent = await mkdtemp(join(tmpdir(), 'millrace-comma-'));
  try {
    const dataDirectory = `${join(parent, 'a')},${join(parent, 'b')}`;
    await rejects(startCluster({ dataDirectory }), /has a comma or begins with a space/);
  } finally {
    await rm(parent, { recursive: true });
  }
});

test('the advice for a directory in use names the option of the call', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const { dataDirectory } = cluster;
  await rejects(startCluster({ nodes: 1, dataDirectory }), /choose another directory with dataDirectory\.$/);
});
