/** How commands reach a cluster: `doctor`, the first contact of every other command, and the client below them. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { after, before, test } from 'node:test';
import { createServer } from 'node:tls';
import { AdminError } from '../../../src/admin/admin_error.ts';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { PLAIN_LINK } from '../../../src/client/link.ts';
import { parseAddress } from '../../../src/config/address.ts';
import type { Broker } from '../../../src/index.ts';
import { createAuthority, issueCertificate } from '../../../src/platform/tls/certificates.ts';
import { clusterOptionsOf } from '../../../src/tools/common/cluster_command.ts';
import type { Check } from '../../../src/tools/doctor/check.ts';
import { fileOf, millrace, ownProfiles, scratchDirectory } from '../../cli/run_command.ts';
import { FakeServer } from '../../tools/common/fake_server.ts';
import { BrokerProcess } from '../broker_process.ts';
import { hangLimitMs, PATIENT_COMMAND } from '../hang_limit.ts';
import { freePort } from '../kafka_process.ts';
import { currentExports } from '../../project/built_program.ts';

const { startBroker } = await currentExports();

const limit = { timeout: hangLimitMs };
const scratch = scratchDirectory();
const started: AsyncDisposable[] = [];
const freeAddress = async (): Promise<string> => `127.0.0.1:${await freePort()}`;
const command = (line: string) =>
  millrace([...line.split(' '), ...(line.includes('timeout') ? [] : ['-X', 'request.timeout.ms=60000'])]);

/** The listeners of the first of two brokers. Each but GOOD is advertised wrongly by the second. */
const at = { GOOD: '', DEAD: '', TWIN: '', FOREIGN: '', GUARDED: '', CONTROLLER: '' };
let closed: string;
/** A listener that asks for an OAuth token. */
let oauth: string;
/** A cluster of one broker that wants three replicas of the offsets. */
let lonely: string;
let secured: Broker;
let trusting: string;
let loggedIn: string;

before(async () => {
  const start = async (
    overrides: Record<string, string | number>,
    clusterId = 'TwoBrokersTwoBrokers0A',
  ): Promise<BrokerProcess> => {
    const broker = await BrokerProcess.start({
      shards: 1,
      overrides: { 'offsets.topic.num.partitions': 1, ...overrides },
      environment: { CLUSTER_ID: clusterId },
    });
    started.push(broker);
    return broker;
  };
  secured = await startBroker({ tls: true, users: { ann: 'p"$\\' }, acls: [], log() {} });
  started.push(secured);
  trusting = `-b ${secured.bootstrap} -X security.protocol=SSL -X ssl.ca.location=${fileOf(scratch, secured.ca!)}`;
  loggedIn = `${trusting} -X security.protocol=SASL_SSL -X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=ann -X sasl.password=p"$\\`;
  lonely = await freeAddress();
  oauth = await freeAddress();
  await start(
    {
      'offsets.topic.replication.factor': 3,
      listeners: `PLAINTEXT://${lonely},SASL_PLAINTEXT://${oauth}`,
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'millrace.sasl.oauthbearer.unsigned.enable': 'true',
    },
    'OneBrokerOneBroker000A',
  );

  const names = Object.keys(at) as (keyof typeof at)[];
  const listOf = (addresses: Partial<typeof at>): string =>
    Object.entries(addresses)
      .map((pair) => pair.join('://'))
      .join();
  for (const name of names) at[name] = await freeAddress();
  const common = {
    'controller.quorum.voters': `1@${at.CONTROLLER}`,
    'controller.listener.names': 'CONTROLLER',
    'inter.broker.listener.name': 'GOOD',
    'listener.security.protocol.map': names.map((name) => `${name}:PLAINTEXT`).join(),
  };
  await start({ ...common, 'node.id': 1, 'process.roles': 'broker,controller', listeners: listOf(at) });
  closed = await freeAddress();
  const any = '127.0.0.1:0';
  await start({
    ...common,
    'node.id': 2,
    'process.roles': 'broker',
    listeners: listOf({ GOOD: any, DEAD: any, TWIN: any, FOREIGN: any, GUARDED: any }),
    'advertised.listeners': listOf({ GOOD: any, DEAD: closed, TWIN: at.TWIN, FOREIGN: lonely, GUARDED: oauth }),
  });
  using cluster = clientOf(at.GOOD);
  while ((await cluster.metadata([])).brokers.length < 2) await cluster.pause(10);
  equal((await command(`topic create orders --partitions 4 -b ${at.GOOD}`)).exitCode, 0);
}, limit);

after(async () => {
  for (const one of started.reverse()) await one[Symbol.asyncDispose]();
});

function clientOf(...addresses: string[]): ClusterClient {
  const servers = addresses.map((address) => parseAddress(address)!);
  return new ClusterClient(
    clusterOptionsOf({ servers, link: PLAIN_LINK, clientId: 'test', requestTimeoutMs: hangLimitMs }),
  );
}

test('doctor passes a sound cluster, and says what ACLs keep it from checking', limit, async () => {
  const sound = await command(`doctor -b ${at.GOOD} -t orders`);
  const steps = sound.said.match(/(?<=^ok +)\w+/gm)!.join(' ');
  equal(steps, 'name tcp tls protocol login metadata broker broker leaders coordinator');
  const limited = await command(`doctor ${loggedIn}`);
  deepEqual([...limited.said.match(/(?<=^warning +)\w+/gm)!], ['broker', 'coordinator']);
  deepEqual([sound.exitCode, limited.exitCode], [0, 0]);
});

test('doctor names the first step that fails, and the key to change', limit, async () => {
  await using web = await FakeServer.receiving((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'));
  for (const [options, expected] of [
    [`-b ${at.GOOD},${closed}`, /^tcp: .* refuses connections.*bootstrap\.servers/],
    [`-b ${web.address}`, /^protocol: .* does not speak Kafka's protocol/],
    [`-b ${at.CONTROLLER}`, /^protocol: .* port of a controller/],
    [`-b ${secured.bootstrap}`, /^tls: .* needs TLS.*security\.protocol=SSL/],
    [`${trusting} -b ${at.GOOD}`, /^tls: .* has no TLS.*security\.protocol=PLAINTEXT/],
    [`-b ${secured.bootstrap} -X security.protocol=SSL`, /^tls: .*Set ssl\.truststore\.location/],
    [trusting, /^login: .* needs a login.*=SASL_SSL.*SCRAM-SHA-256/],
    [`${loggedIn}x`, /^login: .*Check sasl\.username/],
    [
      `-b ${oauth} -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=OAUTHBEARER -X sasl.oauthbearer.token.endpoint.url=file:${fileOf(scratchDirectory(), 'wrong')}`,
      /^login: .*Check the issuer/,
    ],
    [`${loggedIn} -b ${at.GOOD} -X security.protocol=SASL_PLAINTEXT`, /^login: .*security\.protocol=PLAINTEXT/],
    [`-b ${at.GOOD},${lonely}`, /^metadata: .* different clusters/],
    [`-b ${at.DEAD}`, /^broker: .* refuses connections.*advertised\.listeners of broker 2/],
    [`-b ${at.TWIN}`, /^broker: .* another broker answers.*advertised\.listeners of broker 2/],
    [`-b ${at.FOREIGN}`, /^broker: .* another cluster answers.*advertised\.listeners of broker 2/],
    [`-b ${at.GUARDED}`, /^broker: .* needs a login\. Check advertised\.listeners of broker 2, and that this listener/],
    [`-b ${at.GOOD} -t odrers`, /^leaders: topic odrers/],
    [`${loggedIn} -g packers`, /^coordinator: group packers.*millrace acl/],
    [`-b ${lonely} -X request.timeout.ms=3000`, /^coordinator: .*offsets\.topic\.replication\.factor/],
  ] as const) {
    const { said, exitCode } = await command(`doctor -o json ${options}`);
    const { step, finding, advice } = (JSON.parse(said) as { firstFailure: Check }).firstFailure;
    match(`${step}: ${finding}. ${advice}`, expected);
    equal(exitCode, 1);
  }
});

test("doctor advises replacing another broker's expired certificate", limit, async () => {
  const authority = await createAuthority({ subject: 'CN=Authority', validDays: 1 });
  const issue = (validDays: number) =>
    issueCertificate(authority, { subject: 'CN=node', hosts: ['127.0.0.1'], validDays });
  const [valid, expired] = [await issue(1), await issue(-1)];
  await using other = createServer({ key: expired.key, cert: expired.certificate }).listen(0, '127.0.0.1');
  await once(other, 'listening');
  const [bootstrap, inner] = [await freeAddress(), await freeAddress()];
  await using _broker = await BrokerProcess.start({
    shards: 1,
    overrides: {
      listeners: `PLAINTEXT://${inner},SSL://${bootstrap}`,
      'advertised.listeners': `PLAINTEXT://${inner},SSL://127.0.0.1:${(other.address() as AddressInfo).port}`,
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': fileOf(scratchDirectory(), valid.key + valid.certificate),
    },
  });
  const trust = `-X security.protocol=SSL -X ssl.ca.location=${fileOf(scratchDirectory(), authority.certificate)}`;
  const { said } = await command(`doctor -b ${bootstrap} ${trust}`);
  match(said, /First failure: broker 1 advertises .* has expired.*\nReplace the certificate/);
});

test('a command that cannot connect says why, and does not try again', limit, async () => {
  for (const [options, expected] of [
    [`-b ${closed}`, /refuses connections\. Start a broker/],
    [`-b ${at.CONTROLLER}`, /port of a controller/],
    [`-b ${secured.bootstrap}`, /needs TLS: set security\.protocol/],
    [trusting, /needs a login\. Set security\.protocol=SASL_SSL/],
    [`${loggedIn}x`, /the login with SCRAM-SHA-256 has failed/],
  ] as const) {
    for (const line of [
      'topic list',
      'group describe g',
      'broker list',
      'cluster info',
      'acl list',
      'txn list',
      'produce t',
      'consume t',
      'top',
      'events',
    ]) {
      // A command that tried again would outlast the test.
      const { complained, exitCode } = await command(`${line} ${options} -X request.timeout.ms=86400000`);
      match(complained, expected, line);
      equal(exitCode, 2);
    }
  }
});

test('a command does not follow an advertised address into another cluster', limit, async () => {
  for (const line of ['group list', 'consume orders -e']) {
    const { complained, exitCode } = await command(`${line} -b ${at.FOREIGN}`);
    match(complained, /broker 2 advertises .* another cluster answers there/);
    equal(exitCode, 2);
  }
});

test('a client that knows its cluster checks the first server too', limit, async () => {
  using plain = clientOf(lonely);
  using right = new ClusterClient({ ...plain.options, checksClusterId: true, clusterId: 'OneBrokerOneBroker000A' });
  equal((await right.metadata([])).brokers.length, 1);
  using wrong = new ClusterClient({ ...right.options, clusterId: 'TwoBrokersTwoBrokers0A' });
  await rejects(wrong.metadata([]), /another cluster answers there/);
});

test('a list that lacks a broker does not claim that there is nothing', limit, async () => {
  for (const line of ['group list --state Stable', 'txn list']) {
    const { said, exitCode } = await command(`${line} -b ${at.DEAD}`);
    deepEqual([said, exitCode], ['', 1]);
  }
});

test('--profile leads every kind of command to its cluster, and -b replaces its brokers', limit, async (t) => {
  ownProfiles(t);
  await command(`profile create good -b ${at.GOOD}`);
  match((await command('topic list --profile good')).said, /^orders /m);
  equal((await command('quorum status --profile good')).exitCode, 0);
  match((await command(`topic list --profile good -b ${lonely}`)).said, /^No topics/);
});

test('completion offers names from the cluster, but none that would act as an option or a line', limit, async () => {
  for (const group of ['$(x)', '--yes', 'a\nb']) {
    const options = [...PATIENT_COMMAND, '-b', at.GOOD, '-t', 'orders', '--to-earliest', '--yes'];
    equal((await millrace(['group', 'reset', ...options, '--', group])).exitCode, 0);
  }
  const offered = async (line: string) => (await millrace(['completion', 'zsh', `--line=millrace ${line}`])).said;
  equal(await offered(`group describe -b ${at.GOOD} `), 'names\n$(x)\n');
  equal(await offered(`consume --bootstrap-server=${at.GOOD} o`), 'names\norders\n');
  equal(await offered(`broker describe -b${at.GOOD} `), 'names\n1\n2\n');
  equal(await offered(`consume -b ${closed} `), 'names\n');
});

test('the client passes over a server that is down, and names a broker that it cannot reach', limit, async () => {
  using cluster = clientOf(closed, at.DEAD);
  await cluster.metadata([]);
  const { answers, missing } = await cluster.gather([1, 2], (id) => cluster.versionsOf(id).then(() => id));
  deepEqual([answers, missing], [[1], [{ nodeId: 2, why: `broker 2 at ${closed} refuses connections` }]]);
  await rejects(
    cluster.gather([1], () => Promise.reject(new AdminError('denied', 'no'))),
    { kind: 'denied' },
  );
});

test('the client repeats work only while the cluster is unavailable, and within its patience', limit, async () => {
  using cluster = clientOf(closed);
  const errors = [new AdminError('unavailable', 'later'), new AdminError('denied', 'no')];
  await rejects(
    cluster.retrying(() => Promise.reject(errors.shift())),
    { kind: 'denied' },
  );
  await rejects(
    cluster.retrying(() => cluster.metadata([]), 30),
    /refuses connections/,
  );
});

test('a first attempt uses up one request timeout at most, however long it takes', limit, async (context) => {
  using cluster = clientOf(closed);
  const { clock, requestTimeoutMs } = cluster.options;
  let attempts = 0;
  context.mock.method(clock, 'monotonicMs', () => 10 * requestTimeoutMs * attempts);
  context.mock.method(cluster, 'pause', () => Promise.resolve());
  const work = (): Promise<never> => Promise.reject(new AdminError('unavailable', `attempt ${++attempts}`));
  await rejects(cluster.retrying(work), /attempt 1/);
  await rejects(cluster.retrying(work, 2 * requestTimeoutMs), /attempt 3/);
});

test('an outage names each address once, whichever has failed last', limit, async (context) => {
  for (const ids of [
    [1, 2, 3],
    [3, 2, 1],
  ]) {
    using cluster = clientOf('a:1');
    for (const id of ids) cluster.learn(id, { host: 'a', port: id });
    context.mock.method(cluster, 'versionsOf', (id: number) => Promise.reject(new Error(cluster.nameOf(id))));
    await rejects(cluster.anyBroker(), { message: 'broker 1 at a:1; broker 2 at a:2; broker 3 at a:3' });
  }
});

test('the client says why it waits for longer than a request may take', limit, async () => {
  const told: string[] = [];
  using plain = clientOf(closed);
  using cluster = new ClusterClient({ ...plain.options, requestTimeoutMs: 1, onDelay: (why) => told.push(why) });
  const errors = [new AdminError('unavailable', 'later'), new AdminError('denied', 'no')];
  await rejects(cluster.retrying(() => Promise.reject(errors.shift()), hangLimitMs));
  deepEqual(told, ['later']);
});

test('the end of a client rejects its calls, but not those of a fork', limit, async () => {
  const cluster = clientOf(at.GOOD);
  using fork = cluster.fork();
  const calls = [cluster.pause(2 * hangLimitMs), cluster.retrying(() => cluster.metadata([]))];
  const ofFork = fork.metadata([]);
  cluster[Symbol.dispose]();
  await Promise.all(calls.map((call) => rejects(call, /cancelled/)));
  equal((await ofFork).brokers.length, 2);
});
