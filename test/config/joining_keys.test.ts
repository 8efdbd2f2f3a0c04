import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { resolveFile, resolveNode } from './sources.ts';

const SEEDS = 'millrace.seeds=a:9093,b:9093,c:9093';
const addresses = (lines: string, more = {}): readonly string[] =>
  resolveNode(lines, more).listeners.map(({ name, host, port }) => `${name}://${host}:${port}`);

test('a node with seeds listens for clients and controllers without further configs', () => {
  deepEqual(addresses(SEEDS), ['PLAINTEXT://:9092', 'CONTROLLER://:9093']);
  deepEqual(addresses(`${SEEDS}\nprocess.roles=controller`), ['CONTROLLER://:9093']);
  deepEqual(addresses(`${SEEDS}\nprocess.roles=broker`), ['PLAINTEXT://:9092']);
  deepEqual(addresses(`${SEEDS}\ncontroller.listener.names=QUORUM`), ['PLAINTEXT://:9092', 'QUORUM://:9093']);
  const local = 'millrace.seeds=127.0.0.1:9093,127.0.0.2:9093';
  deepEqual(addresses(local), ['PLAINTEXT://127.0.0.1:9092', 'CONTROLLER://127.0.0.1:9093']);
  const options = { host: '127.0.0.2', port: 19092 };
  deepEqual(addresses(local, options), ['PLAINTEXT://127.0.0.2:19092', 'CONTROLLER://127.0.0.2:9093']);
});

test('listeners that are set stay as they are', () => {
  const listeners = 'listeners=PLAINTEXT://:1,CONTROLLER://:2';
  deepEqual(addresses(`millrace.seeds=a:1,b:2\n${listeners}`), ['PLAINTEXT://:1', 'CONTROLLER://:2']);
});

test('seeds that do not say where the node listens are the only error', () => {
  const bad: readonly (readonly [string, RegExp])[] = [
    ['a:1,b:2', /^millrace\.seeds = a:1,b:2 \(server\.properties:1\) has different ports, .* set listeners/],
    ['a:1,b:2\nmillrace.secure=true', /set listeners, such as SASL_SSL:/],
    ['a:9092,b:9092', /has port 9092, which is for clients; name the port .* such as 9093/],
    ['a;b:9093', /cannot be used: 'a;b:9093' must be host:port/],
    ['a', /cannot be used: 'a' must be host:port/],
  ];
  for (const [seeds, message] of bad) {
    const { errors } = resolveFile(`millrace.seeds=${seeds}`);
    equal(errors.length, 1, errors.join('\n'));
    match(errors[0]!, message);
  }
  deepEqual(addresses('millrace.seeds=a:9092\nprocess.roles=controller'), ['CONTROLLER://:9092']);
  deepEqual(addresses('millrace.seeds=a:9092\nprocess.roles=broker'), ['PLAINTEXT://:9092']);
});

test('the configs for joining are read, and the id of the node only if it is set', () => {
  const { joining, quorum, nodeId } = resolveNode(`${SEEDS}\nmillrace.cluster.secret=s`);
  deepEqual(joining, {
    seeds: ['a', 'b', 'c'].map((host) => ({ host, port: 9093 })),
    secret: 's',
    token: null,
    pins: [],
    secure: null,
    attemptsMax: 8,
    backoffMsMax: 16_000,
    keepsTrying: false,
    hasJoined: false,
    chosenNodeId: null,
    advertisesSeed: true,
  });
  equal(nodeId, 1);
  equal(quorum.isOnlyMember, false);
  equal(resolveNode(`${SEEDS}\nnode.id=7`).joining?.chosenNodeId, 7);
  equal(resolveNode('').joining, null);
});

test('wrong configs for joining are refused', () => {
  const bad: readonly (readonly [string, RegExp])[] = [
    [`${SEEDS}\nmillrace.join.pins=abc`, /must be a list of SHA-256 hashes/],
    [
      `${SEEDS}\nmillrace.join.pins=sha256//${'A'.repeat(43)}=`,
      /^[^\n]*needs TLS, but the listener CONTROLLER has none$/,
    ],
    [`millrace.join.pins=${'A'.repeat(43)}=`, /protects nothing without millrace\.seeds/],
    ['millrace.seeds=', /^millrace\.seeds =  \(.*\) must not be empty/],
    ['millrace.seeds=a', /millrace\.seeds = a \(.*\) cannot be used: 'a' must be host:port/],
    ['millrace.seeds=10.0.0.1:1,localhost:1', /cannot be used: localhost:1 is another node on each machine/],
    [`${SEEDS}\nmillrace.cluster.secret=`, /^millrace\.cluster\.secret = +\(.*\) must not be empty/],
    [
      `${SEEDS}\nmillrace.join.token=onlyhalf`,
      /^millrace\.join\.token = \*+ \(.*\) must be a token as 'millrace token create'/,
    ],
    [`${SEEDS}\ncontroller.quorum.voters=1@a:1`, /must not be set together with millrace\.seeds/],
    [`${SEEDS}\ncontroller.quorum.bootstrap.servers=a:1`, /must not be set together with millrace\.seeds/],
  ];
  for (const [lines, message] of bad) match(resolveFile(lines).errors.join('\n'), message);
  match(resolveFile('millrace.cluster.secret=s').warnings.join('\n'), /has no effect without millrace\.seeds/);
});
