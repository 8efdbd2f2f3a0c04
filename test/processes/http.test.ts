/** The HTTP side of real nodes. `test/http/` has its rules and limits in detail. */
import { deepEqual, doesNotMatch, equal, match, notEqual, ok, rejects } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import type { ControlEvents } from '../../src/control/control_events.ts';
import { CONNECTIONS_MAX } from '../../src/http/transport/connections.ts';
import { HttpThread } from '../../src/http_thread.ts';
import { createLog } from '../../src/platform/log.ts';
import { resolveNode } from '../config/sources.ts';
import { connectTo, get, restOf } from '../http/http_client.ts';
import { scratchDirectory } from '../platform/tls/fixtures.ts';
import { BrokerProcess, brokerKind, launchMillrace } from './broker_process.ts';
import { hangLimitMs } from './hang_limit.ts';
import { currentExports } from '../project/built_program.ts';

const { startBroker, startCluster } = await currentExports();

const options = { timeout: hangLimitMs, skip: brokerKind === 'kafka' && 'Apache Kafka has no HTTP side' };
const ANY_PORT = { 'millrace.http.listener': '127.0.0.1:0' };

async function takenAddress(t: TestContext): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('a port that was set and is taken stops the start', options, async (t) => {
  const overrides = { 'millrace.http.listener': await takenAddress(t) };
  await using node = launchMillrace({ dataDirectory: scratchDirectory(t), shards: 1, overrides });
  equal((await node.end()).code, 1);
  match(node.output, /^error: Cannot serve HTTP on .*another process uses this port\. Set millrace\.http\.listener/m);
});

test('a node whose default port is taken says so, and is ready without HTTP', options, async (t) => {
  const written = resolveNode(`millrace.http.listener=${await takenAddress(t)}`);
  const config = { ...written, http: { ...written.http, isRequired: false } };
  const lines: string[] = [];
  const log = createLog({ format: 'human', thread: 'control', colour: false, write: (line) => lines.push(line) });
  const urls: unknown[] = [];
  const thread = new HttpThread(
    config,
    log,
    { ready: ({ httpUrl }) => void urls.push(httpUrl) } as ControlEvents,
    null,
  );
  equal(await thread.probe(), null);
  thread
    .schedule(config, undefined as never)
    .ready({ config, clusterId: '', isNewCluster: true, ports: [], partitions: 0 });
  deepEqual(urls, [undefined]);
  match(lines.join(), /WARN .* runs without metrics and health .*another process uses this port/);
});

test('the thread does not start after the node has failed, or has ended its search for a cluster', options, (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const config = resolveNode('millrace.http.listener=127.0.0.1:0');
  const log = createLog({ format: 'human', thread: 'control', colour: false, write: () => {} });
  const told: string[] = [];
  const endings: [string, (events: ControlEvents) => void][] = [
    ['refused', (events) => events.failed('refused', 1)],
    ['search ended', (events) => events.searching!(() => told.push('search ended'))],
  ];
  for (const [expected, end] of endings) {
    const given: Partial<ControlEvents> = { failed: (why) => told.push(why), searching: (endSearch) => endSearch() };
    const thread = new HttpThread(config, log, given as ControlEvents, null);
    t.after(() => thread.end());
    // No worker can get a function, so an attempt to start one fails at once, as it does during the exit.
    end(thread.schedule(config, (() => {}) as never));
    t.mock.timers.runAll();
    deepEqual(told.splice(0), [expected]);
  }
});

test(
  'records and probes get through while clients of HTTP misbehave, and the stop is clean (I18)',
  options,
  async () => {
    await using broker = await BrokerProcess.start({ shards: 1, overrides: ANY_PORT });
    const url = /(http:\S+)\/metrics/.exec(await broker.line(/metrics at/))![1]!;
    const request = 'GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n';
    const misbehaviours = [
      '',
      request.slice(0, 30),
      request,
      request.repeat(50),
      `GET /${'x'.repeat(100_000)}`,
      '\0\xff\r\n',
    ];
    const crowd = async () => {
      const sockets = [];
      for (let at = 0; at < 4 * CONNECTIONS_MAX; at++) {
        const socket = await connectTo(url);
        socket.unref().write(misbehaviours[at % misbehaviours.length]!);
        sockets.push(socket);
      }
      return sockets;
    };
    const producer = new Kafka({ brokers: [`127.0.0.1:${broker.port}`], logLevel: logLevel.NOTHING }).producer();
    const produce = async (): Promise<string | undefined> => {
      await producer.connect();
      for (let at = 0; at < 50; at++) await producer.send({ topic: 'orders', messages: [{ value: 'x' }] });
      const [last] = await producer.send({ topic: 'orders', messages: [{ value: 'x' }] });
      await producer.disconnect();
      return last!.baseOffset;
    };
    const [sockets, offset] = await Promise.all([crowd(), produce()]);
    equal(offset, '50');
    // The oldest idle client has made room.
    equal(await restOf(sockets[0]!.ref()), '');
    equal((await get(`${url}/livez`)).status, 200);
    const { body } = await get(`${url}/metrics`);
    ok(Number(/^millrace_http_connections (\d+)$/m.exec(body)![1]) <= CONNECTIONS_MAX);
    match(body, /^millrace_http_collect_failures_total 0$/m);
    await broker.stop();
    doesNotMatch(broker.output, /ERROR|Warning/);
    for (const socket of sockets) socket.destroy();
  },
);

test('an embedded broker serves HTTPS to the users who may describe the cluster, until it stops', options, async () => {
  const lines: string[] = [];
  await using broker = await startBroker({
    tls: true,
    users: { watcher: 'secret', other: 'secret' },
    acls: [{ user: 'watcher', allow: 'Describe', cluster: true }],
    config: { ...ANY_PORT, 'millrace.http.tls.enable': true, 'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512' },
    log: (line) => lines.push(line),
  });
  const statusOf = async (auth: string | null): Promise<number> =>
    (await get(`${broker.httpUrl}/events`, { ca: broker.ca!, auth })).status;
  deepEqual([await statusOf(null), await statusOf('watcher:secret'), await statusOf('other:secret')], [401, 200, 403]);
  equal(await statusOf('watcher:wrong'), 401);
  const { body } = await get(`${broker.httpUrl}/metrics`, { ca: broker.ca! });
  const expiries = [...body.matchAll(/^millrace_certificate_expiry_timestamp_seconds{listener="(\w+)"} (\d+)$/gm)];
  deepEqual(expiries.at(-1)!.slice(1), ['HTTP', expiries[0]![2]]);
  ok(expiries.length > 1);
  await broker.stop();
  match(lines.join(''), /http: an operation was denied .*user=User:other/);
  await rejects(statusOf(null), { code: 'ECONNREFUSED' });
});

test('each node of a cluster gets its own port, and only if that is asked for', options, async () => {
  await rejects(startCluster({ config: { 'millrace.http.listener': '127.0.0.1:1' } }), /is set for several nodes/);
  await using cluster = await startCluster({ nodes: 2, config: (node) => (node === 2 ? ANY_PORT : {}) });
  equal(cluster.nodes[0]!.httpUrl, null);
  notEqual(cluster.nodes[1]!.httpUrl, null);
  equal((await get(`${cluster.nodes[1]!.httpUrl}/metrics`)).status, 200);
});

test('the API loads later if no file descriptor was free at its first use', options, async (t) => {
  await using broker = await BrokerProcess.start({ shards: 1, overrides: ANY_PORT });
  const url = /(http:\S+)\/metrics/.exec(await broker.line(/metrics at/))![1]!;
  const limitTo = (count: number): boolean =>
    spawnSync('prlimit', ['--pid', String(broker.pid), `--nofile=${count}:`]).status === 0;
  const socket = await connectTo(url);
  socket.write('GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n');
  await once(socket, 'data');
  if (!limitTo(3)) return t.skip('needs prlimit');
  socket.write('GET /api/v1/topics HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n');
  match(await restOf(socket), /HTTP\/1.1 500/);
  ok(limitTo(1024));
  equal((await get(`${url}/api/v1/topics`)).status, 200);
});
