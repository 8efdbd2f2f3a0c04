/** The installed package on other versions of Node. The client runs on the project's own. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { Consumer, Producer, stringDeserializers, stringSerializers } from '@platformatic/kafka';
import { manifest, Project } from './project.ts';

/** This package has new versions earlier than the package `node`. */
const NODE_PACKAGE = `node-linux-${process.arch}`;
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
const limited = { timeout: 300_000 };

const project = Project.withPackage('kafkajs@2');
const published = JSON.parse(project.succeed(['npm', 'view', NODE_PACKAGE, 'versions', '--json']).stdout) as string[];
published.sort((one, other) => one.localeCompare(other, 'en', { numeric: true }));
const newest = (major: number): string => published.findLast((version) => version.startsWith(`${major}.`))!;
const oldest = [...manifest.engines.node.replace('>=', '').split('.'), '0', '0'].slice(0, 3).join('.');

const supported = [oldest, newest(24), newest(26)];
const tooOld = [newest(20), newest(22)];
const nodes = new Project();
nodes.install('--no-bin-links', ...[...supported, ...tooOld].map((one) => `node-${one}@npm:${NODE_PACKAGE}@${one}`));
const nodeOf = (version: string): string => nodes.path('node_modules', `node-${version}`, 'bin/node');

for (const version of supported) {
  test(`Node ${version}: a group reads every codec, and goes on after a restart`, limited, async () => {
    const round = async (name: string, expected: Readonly<Record<string, readonly string[]>>): Promise<void> => {
      await using broker = await startProgram(version);
      await produce(broker.bootstrap, valuesOf(name));
      for (const [group, values] of Object.entries(expected)) {
        assert.deepEqual(await consume(broker.bootstrap, group, values.length), values, group);
      }
    };
    await round('before', { first: valuesOf('before') });
    await round('after', { first: valuesOf('after'), second: [...valuesOf('before'), ...valuesOf('after')] });
  });

  test(`Node ${version}: a program embeds a broker and a cluster`, () => {
    project.succeed([nodeOf(version), '--test', 'runners/node_test.mjs']);
  });

  test(`Node ${version}: the connection that stores the users of an embedded broker is closed`, () => {
    const program = `require('millrace').startBroker({ users: { a: 'secret' } }).then(async (broker) => {
      while (process.getActiveResourcesInfo().includes('TCPSocketWrap')) await timers.promises.setTimeout(10);
      await broker.stop();
    })`;
    project.succeed([nodeOf(version), '-e', program]);
  });

  test(`Node ${version}: an embedded broker prints nothing`, () => {
    const program = "require('millrace').startBroker().then((broker) => broker.stop())";
    assert.equal(project.succeed([nodeOf(version), '-e', program]).output, '');
  });
}

for (const version of tooOld) {
  test(`Node ${version}: every entry says which Node is needed`, () => {
    const sentence = `Millrace needs Node 24 or later; this is Node ${version}.`;
    for (const entry of ['.bin/millrace', 'millrace/dist/launch.cjs', 'millrace/dist/main.js']) {
      const { status, output } = project.attempt([nodeOf(version), `node_modules/${entry}`]);
      assert.deepEqual([status, output.split('\n')[0]], [1, sentence], entry);
    }
    // A program gets an error that it can catch.
    for (const load of ["require('millrace')", "import('millrace')", "import('millrace/dist/index.js')"]) {
      const program = `(async () => ${load})().catch((error) => console.log(error.message))`;
      assert.equal(project.succeed([nodeOf(version), '-e', program]).stdout.split('\n')[0], sentence, load);
    }
    const named = [nodeOf(version), '--input-type=module', '-e', "import { startBroker } from 'millrace'"];
    assert.ok(project.attempt(named).output.includes(`Error: ${sentence}`));
  });
}

/** Starts the installed command. Its disposal expects a clean stop. */
async function startProgram(version: string): Promise<{ readonly bootstrap: string } & AsyncDisposable> {
  const words = ['node_modules/.bin/millrace', '--port', '0', '--data-dir', `data-${version}`];
  words.push('--override', 'millrace.http.listener=127.0.0.1:0');
  const child = spawn(nodeOf(version), [...words, '--override', 'group.initial.rebalance.delay.ms=0'], {
    cwd: project.directory,
    stdio: ['ignore', 'pipe', 'pipe'],
    ...limited,
  });
  let log = '';
  child.stderr.on('data', (text: Buffer) => (log += text.toString()));
  const closed = once(child, 'close');
  const stop = async (): Promise<void> => {
    child.kill('SIGTERM');
    assert.deepEqual(await closed, [0, null], log);
    assert.doesNotMatch(log, /ERROR|ExperimentalWarning/);
    // The fallback would hide that a fast path needs a repair for this Node.
    assert.doesNotMatch(log, /fast path .* does not work/);
  };
  for await (const line of createInterface({ input: child.stdout })) {
    const [, bootstrap] = /listening on (127\.0\.0\.1:\d+)/.exec(line) ?? [];
    if (bootstrap === undefined) continue;
    child.stdout.resume();
    return { bootstrap, [Symbol.asyncDispose]: stop };
  }
  await closed;
  return assert.fail(`the broker has not started:\n${log}`);
}

/** Returns enough bytes for each codec that a batch has several blocks. Each value begins with its codec. */
function valuesOf(round: string): readonly string[] {
  return CODECS.flatMap((codec) => Array.from({ length: 200 }, (_, at) => `${codec} ${round} ${at} `.repeat(30)));
}

async function produce(bootstrap: string, values: readonly string[]): Promise<void> {
  const options = { clientId: 'package', bootstrapBrokers: [bootstrap], autocreateTopics: true };
  const producer = new Producer({ ...options, serializers: stringSerializers });
  try {
    for (const compression of CODECS) {
      const own = values.filter((value) => value.startsWith(compression));
      await producer.send({ compression, messages: own.map((value) => ({ topic: 'codecs', partition: 0, value })) });
    }
  } finally {
    await producer.close();
  }
}

/** Reads from where the group has stopped, and commits the new position. */
async function consume(bootstrap: string, groupId: string, count: number): Promise<readonly string[]> {
  const options = { clientId: 'package', bootstrapBrokers: [bootstrap], groupId, maxWaitTime: 100 };
  const consumer = new Consumer({ ...options, deserializers: stringDeserializers });
  const values: string[] = [];
  try {
    const from = { mode: 'committed', fallbackMode: 'earliest' } as const;
    for await (const message of await consumer.consume({ topics: ['codecs'], ...from, autocommit: false })) {
      if (values.push(message.value) < count) continue;
      await message.commit();
      break;
    }
  } finally {
    await consumer.close(true);
  }
  return values;
}
