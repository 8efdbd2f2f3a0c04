import { deepEqual, equal, match, ok, rejects, throws } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { Admin } from '@platformatic/kafka';
import { Kafka, logLevel, type KafkaConfig } from 'kafkajs';
import type { BrokerOptions, ClientSettings } from '../../src/index.ts';
import { temporaryDirectory } from './broker_process.ts';
import { hangLimitMs } from './hang_limit.ts';
import { readText, root } from '../project/source_files.ts';
import { currentExports, currentIndex } from '../project/built_program.ts';

const { startBroker, startCluster } = await currentExports();

const limit = { timeout: hangLimitMs };
const log = (): void => {};

/** Creates topics, and returns those that the user can see. */
async function topicsOf({ kafkajs }: { kafkajs: KafkaConfig }, ...created: readonly string[]): Promise<string[]> {
  const admin = new Kafka({ ...kafkajs, logLevel: logLevel.NOTHING, retry: { retries: 0 } }).admin();
  try {
    await admin.connect();
    const topics = created.map((topic) => ({ topic }));
    if (topics.length > 0) await admin.createTopics({ topics, waitForLeaders: false });
    return (await admin.listTopics()).sort();
  } finally {
    await admin.disconnect();
  }
}

test('the example in the docs prints what it says', limit, async () => {
  const program = /^## Security$.*?^```js\n(.*?)^```$/ms.exec(readText('docs/embedding.md'))![1]!;
  const source = program.replace("'millrace'", `'${currentIndex()}'`);
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', source], { cwd: root });
  equal(stdout, [...program.matchAll(/^\/\/ (.*\n)/gm)].map(([, line]) => line).join(''));
  match(stdout, /may write/);
});

test('users log in with each mechanism and see what the ACLs allow, also after a restart', limit, async (t) => {
  const dataDirectory = temporaryDirectory();
  t.after(() => rmSync(dataDirectory, { recursive: true, force: true }));
  const odd = 'a b@example.org';
  let earlier: ClientSettings;
  {
    await using broker = await startBroker({
      dataDirectory,
      log,
      shards: 2,
      users: { [odd]: '"\\ ${env:HOME};\nä', bob: 'first', root: 'root' },
      config: { 'super.users': 'User:root' },
      acls: [
        { user: '*', allow: 'Describe', topic: 'a-', prefixed: true },
        { user: odd, deny: ['All'], topic: 'a-2' },
        { user: 'bob', allow: 'Read', topic: '*', host: '127.0.0.2' },
      ],
    });
    equal(broker.ca, null);
    await topicsOf(broker.clientSettings(), 'a-1', 'a-2', 'b');
    deepEqual(await topicsOf(broker.clientSettings('root')), ['a-1', 'a-2', 'b']);
    for (const mechanism of ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const) {
      deepEqual(await topicsOf(broker.clientSettings(odd, mechanism)), ['a-1'], mechanism);
    }
    await rejects(topicsOf({ kafkajs: { brokers: [broker.bootstrap] } }));
    throws(() => broker.clientSettings('eve'), /knows no user eve; use one of .*bob, root, millrace$/);
    throws(() => broker.clientSettings('bob', 'GSSAPI' as never), /knows no mechanism GSSAPI/);
    earlier = broker.clientSettings('bob');
  }
  await using broker = await startBroker({ dataDirectory, log, tls: true, users: { bob: 'second' }, acls: [] });
  const { kafkajs, platformatic } = broker.clientSettings('bob');
  const admin = new Admin({ clientId: 'test', ...platformatic });
  t.after(() => admin.close());
  deepEqual((await admin.listTopics()).sort(), ['a-1', 'a-2']);
  await rejects(topicsOf({ kafkajs: { ...kafkajs, sasl: earlier.kafkajs.sasl! } }), /authentication failed/i);
});

test('tls alone needs the authority and no login, and does not follow a fake date', limit, async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: 0 });
  await using broker = await startBroker({ tls: true, log });
  t.mock.timers.reset();
  ok(!('getMetadata' in Reflect));
  deepEqual(broker.clientSettings().kafkajs, { brokers: [broker.bootstrap], ssl: { ca: broker.ca } });
  deepEqual(await topicsOf(broker.clientSettings()), []);
  await rejects(topicsOf({ kafkajs: { brokers: [broker.bootstrap], ssl: true } }), /certificate/);
  throws(() => broker.clientSettings('alice'), /did not get the option users/);
});

test('every node of a cluster knows the users at once, and no command line shows a secret', limit, async (t) => {
  // The JAAS file of another program must not replace the users.
  process.env['JDK_JAVA_OPTIONS'] = '-Djava.security.auth.login.config=/missing';
  t.after(() => delete process.env['JDK_JAVA_OPTIONS']);
  await using cluster = await startCluster({
    nodes: 2,
    tls: true,
    users: { alice: 'a "secret" ${of} alice' },
    acls: [{ user: 'alice', allow: 'All', topic: 'orders' }],
  });
  for (const { bootstrap } of cluster.nodes.toReversed()) {
    for (const mechanism of ['SCRAM-SHA-512', 'PLAIN'] as const) {
      const { kafkajs } = cluster.clientSettings('alice', mechanism);
      deepEqual(await topicsOf({ kafkajs: { ...kafkajs, brokers: [bootstrap] } }), []);
    }
  }
  await topicsOf(cluster.clientSettings(), 'other', 'orders');
  await cluster.waitForTopic('orders', { inSync: true });
  equal((await cluster.waitForController()).id, 1);
  deepEqual(await topicsOf(cluster.clientSettings('alice')), ['orders']);
  if (process.platform !== 'linux') return;
  const children = readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8');
  const lines = children
    .trim()
    .split(' ')
    .map((id) => readFileSync(`/proc/${id}/cmdline`, 'utf8'));
  equal(lines.filter((line) => line.includes('--override=listeners=SASL_SSL')).length, 2);
  ok(!lines.some((line) => /PRIVATE KEY|password/.test(line)));
});

test('a mistake in the options rejects the start, and says what to correct', limit, async () => {
  const users = { alice: 'secret' };
  const acl = (changes: object): object => ({
    users,
    acls: [{ user: 'alice', allow: 'Read', topic: 't', ...changes }],
  });
  for (const [options, message] of [
    [{ tls: 'yes' }, /^tls \(startBroker\) must be a boolean, not a string$/],
    [{ users: [] }, /^users \(startBroker\) must be an object/],
    [{ users: { alice: '' } }, /^users.alice \(startBroker\) must be a password/],
    [{ users: { millrace: 'x' } }, /must not contain millrace/],
    [{ users: { '*': 'x' } }, /cannot be the name of a user/],
    [{ acls: [] }, /needs the option users/],
    [{ users, acls: {} }, /must be an array, not an object/],
    [{ users, acls: [null] }, /^acls\[0\] \(startBroker\) must be an object/],
    [acl({ user: 'alicee' }), /unknown user "alicee"; did you mean alice\?/],
    [acl({ user: undefined }), /has no user; use one of alice, \*/],
    [acl({ allow: ['Read', 'Produce'] }), /unknown operation "Produce"; use one of All, Read/],
    [acl({ allow: [] }), /at least one operation/],
    [acl({ deny: 'Write' }), /exactly one of allow, deny/],
    [acl({ group: 'g' }), /exactly one of topic, group/],
    [acl({ prefixd: true }), /unknown property "prefixd"; did you mean prefixed\?/],
    [acl({ topic: 'orders-*' }), /write a prefix without it/],
    [acl({ topic: undefined, cluster: false }), /must have true for cluster/],
    [acl({ host: 'localhost' }), /must have an IP address, a network or \* for host/],
    [acl({ host: '127.0.0.1/99' }), /^acls\[0\] \(startBroker\) cannot be stored: /],
    [{ users, config: { listeners: 'PLAINTEXT://127.0.0.1:0' } }, /^listeners \(startBroker\) cannot be set together/],
    [{ ...acl({}), config: { 'authorizer.class.name': '' } }, /^authorizer.class.name .* cannot be set together/],
  ] as const) {
    await rejects(startBroker({ log, ...options } as BrokerOptions), { message });
  }
});

test('a rule that can match nothing gets a warning', limit, async () => {
  const lines: string[] = [];
  const acls = [
    { user: 'a,b', allow: 'All', topic: '*' },
    { user: 'a,b', deny: ['Read', 'Write'], topic: 'orders', host: '0.0.0.0' },
    { user: '*', deny: 'Write', group: 'shop' },
    { user: '*', deny: 'Read', topic: 'orders,bills' },
  ] as const;
  await (await startBroker({ users: { 'a,b': 'secret' }, acls, log: (line) => void lines.push(line) })).stop();
  const warnings = lines.flatMap((line) => /acls\[[^;,]*/.exec(line) ?? []);
  deepEqual(warnings, [
    'acls[1] (startBroker): the host "0.0.0.0" matches no client',
    'acls[2] (startBroker): write is no operation of a group',
    'acls[3] (startBroker): "orders',
  ]);
});

test('the error for a password names the option, and no start file', limit, async () => {
  await rejects(startBroker({ users: { alice: '${SECRET}' } }), /^Error: users\.alice .* pass the password itself$/);
  await rejects(startCluster({ users: { alice: 'gr\ufffdn' } }), /^Error: users\.alice .* as UTF-8$/);
});
