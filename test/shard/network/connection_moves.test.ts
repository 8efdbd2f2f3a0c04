import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shardOf } from '../../../src/control/logs/shard_of_replica.ts';
import { produceRequest, produceResponse } from '../../../src/protocol/schema/00_produce.ts';
import { fetchRequest, fetchResponse } from '../../../src/protocol/schema/01_fetch.ts';
import { createTopicsRequest, createTopicsResponse } from '../../../src/protocol/schema/19_create_topics.ts';
import { apiVersionsRequest, apiVersionsResponse } from '../../../src/protocol/schema/18_api_versions.ts';
import {
  incrementalAlterConfigsRequest,
  incrementalAlterConfigsResponse,
} from '../../../src/protocol/schema/44_incremental_alter_configs.ts';
import {
  getTelemetrySubscriptionsRequest,
  getTelemetrySubscriptionsResponse,
} from '../../../src/protocol/schema/71_get_telemetry_subscriptions.ts';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { KeptMailbox } from '../../api/telemetry/kept_mailbox.ts';
import { saslHandshakeRequest, saslHandshakeResponse } from '../../../src/protocol/schema/17_sasl_handshake.ts';
import {
  saslAuthenticateRequest,
  saslAuthenticateResponse,
} from '../../../src/protocol/schema/36_sasl_authenticate.ts';
import { ACT_AS } from '../../../src/protocol/schema/millrace/20011_act_as.ts';
import { makeBatch } from '../../log/batches.ts';
import { bytesOf, mechanism, PLAIN_USERS } from '../../security/sasl/login_bench.ts';
import type { SimClientConnection } from '../../simulation/clients/sim_client.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { product } from '../../simulation/product.ts';
import { SmallNode } from '../small_node.ts';

const PRODUCE = { request: produceRequest, response: produceResponse, version: 12 };
/** More than the simulated connections need for a move. */
const MANY = 30;

/** A node with clients that write to the same topic. */
class ProducersOfNode extends SmallNode {
  #nextOffset = 0;
  readonly #topicId: string;
  readonly #shards: number;

  constructor(shards: number, partitions: number, program = product) {
    super({ shards }, program);
    const topic = { name: 'orders', numPartitions: partitions, replicationFactor: 1, assignments: [], configs: [] };
    const creation = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
    const { errorCode, topicId } = this.ask(creation, { topics: [topic] }).topics[0]!;
    assert.equal(errorCode, 0);
    this.#topicId = topicId;
    this.#shards = shards;
  }

  ownerOf(partition: number): number {
    const key = Buffer.alloc(20);
    key.write(this.#topicId, 'base64url');
    key.writeInt32BE(partition, 16);
    return shardOf(simKernels.xxh32(key, 0, key.length), this.#shards);
  }

  /** Writes one batch after the other. Each must get the next offset of partition 0. */
  write(client: SimClientConnection, count: number, partition = 0): void {
    for (let sent = 0; sent < count; sent++) {
      const records = makeBatch({ baseOffset: 0, timestamps: [this.node.wall.nowMs()] });
      const topicData = [{ name: 'orders', partitionData: [{ index: partition, records }] }];
      let offset = -1;
      client.send(
        PRODUCE,
        { acks: -1, timeoutMs: 1000, topicData },
        (response) => (offset = response.responses[0]!.partitionResponses[0]!.baseOffset),
        assert.fail,
      );
      this.runUntil(() => offset >= 0);
      if (partition === 0) assert.equal(offset, this.#nextOffset++);
    }
  }

  /** The shard that serves this client. */
  shardOf(client: SimClientConnection): number {
    const endpoint = [...this.node.host.endpoints].find(({ remotePort }) => remotePort === client.localPort);
    return endpoint!.thread.number;
  }
}

function connectOnAll(node: ProducersOfNode, shards: number): SimClientConnection[] {
  const clients: SimClientConnection[] = [];
  while (new Set(clients.map((client) => node.shardOf(client))).size < shards || clients.length < 2 * shards) {
    clients.push(node.connect());
  }
  return clients;
}

test('connections move once to the shard that owns the partition to which they write', () => {
  const node = new ProducersOfNode(2, 1);
  const clients = connectOnAll(node, 2);
  // Idle connections on both shards keep the owner from being crowded, which would end the moves.
  for (let idle = 0; idle < 5 * clients.length; idle++) node.connect();
  for (const client of clients) node.write(client, MANY);
  const { handOvers } = node.node.host;
  assert.ok(handOvers > 0 && handOvers < clients.length, 'some were on the right shard');
  assert.equal(new Set(clients.map((client) => node.shardOf(client))).size, 1);
  for (const client of clients) node.write(client, MANY);
  assert.equal(node.node.host.handOvers, handOvers);
});

test('a connection stays if it writes to partitions of several shards, or if its client has fetched', () => {
  const node = new ProducersOfNode(2, 16);
  const elsewhere = Array.from({ length: 16 }, (_, partition) => node.ownerOf(partition)).indexOf(1 - node.ownerOf(0));
  const clients = connectOnAll(node, 2);
  for (const client of clients) {
    for (let round = 0; round < MANY; round++) for (const partition of [0, elsewhere]) node.write(client, 1, partition);
  }
  assert.equal(node.node.host.handOvers, 0);

  const fetch = { request: fetchRequest, response: fetchResponse, version: 11 };
  for (const client of clients) {
    let isAnswered = false;
    client.send(fetch, { maxWaitMs: 0, minBytes: 0, topics: [] }, () => (isAnswered = true), assert.fail);
    node.runUntil(() => isAnswered);
    node.write(client, MANY);
  }
  assert.equal(node.node.host.handOvers, 0);
});

test('a shard with 1.5 times the average number of connections takes no more, and the others stay where they are', () => {
  const node = new ProducersOfNode(4, 1);
  const clients = connectOnAll(node, 4);
  for (const client of clients) node.write(client, MANY);
  const counts = [1, 2, 3, 4].map((shard) => clients.filter((client) => node.shardOf(client) === shard).length);
  const average = (clients.length + 1) / 4; // the node creates the topic over one more connection
  const most = Math.max(...counts);
  assert.ok(most > average && most <= Math.ceil(1.5 * average), counts.join());
  for (const client of clients) node.write(client, MANY);
});

test("the name of a client's software moves with its connection, so that its subscription to metrics still matches", () => {
  const node = new ProducersOfNode(2, 1, {
    ...product,
    startShard: (ports, boot) => product.startShard({ ...ports, mailbox: new KeptMailbox() }, boot),
  });
  const configs = Object.entries({ metrics: 'a', match: 'client_software_name=lib' });
  node.ask(
    { request: incrementalAlterConfigsRequest, response: incrementalAlterConfigsResponse, version: 1 },
    {
      resources: [
        {
          resourceType: 16,
          resourceName: 's',
          configs: configs.map(([name, value]) => ({ name, value, configOperation: 0 })),
        },
      ],
      validateOnly: false,
    },
  );
  const clients = connectOnAll(node, 2);
  for (let idle = 0; idle < 5 * clients.length; idle++) node.connect();
  const versions = { request: apiVersionsRequest, response: apiVersionsResponse, version: 3 };
  const get = { request: getTelemetrySubscriptionsRequest, response: getTelemetrySubscriptionsResponse, version: 0 };
  for (const client of clients) {
    client.send(versions, { clientSoftwareName: 'lib', clientSoftwareVersion: '1' }, () => {}, assert.fail);
    node.write(client, MANY);
    let asked: readonly string[] | null = null;
    client.send(get, { clientInstanceId: ZERO_UUID }, (response) => (asked = response.requestedMetrics), assert.fail);
    node.runUntil(() => asked !== null);
    assert.deepEqual(asked, ['a']);
  }
  assert.ok(node.node.host.handOvers > 0);
});

test('a login moves with its connection, and still expires', () => {
  const port = 9094;
  const sasl = { mechanisms: [mechanism('PLAIN', PLAIN_USERS, 60_000)], tokenBytesMax: 1000, failureDelayMs: 0 };
  const node = new ProducersOfNode(2, 1, {
    ...product,
    startControl(ports, config, events) {
      const secure = { name: 'SECURE', securityProtocol: 'SASL_PLAINTEXT', sasl, port } as const;
      const listeners = [
        ...config.listeners,
        { ...config.listeners[0]!, ...secure, advertised: { host: 'node', port } },
      ];
      return product.startControl(ports, { ...config, listeners }, events);
    },
  });
  for (let idle = 0; idle < 30; idle++) node.connect();
  let client = node.connect(port);
  while (node.shardOf(client) === node.ownerOf(0) + 1) client = node.connect(port);
  const handshake = { request: saslHandshakeRequest, response: saslHandshakeResponse, version: 1 };
  const authenticate = { request: saslAuthenticateRequest, response: saslAuthenticateResponse, version: 2 };
  client.send(handshake, { mechanism: 'PLAIN' }, () => {}, assert.fail);
  client.send(authenticate, { authBytes: bytesOf('\0alice\0secret') }, () => {}, assert.fail);
  node.write(client, MANY);
  assert.equal(node.node.host.handOvers, 1);

  node.world.runUntil(() => false, 60_000);
  assert.ok(client.isOpen);
  client.send(
    PRODUCE,
    { acks: -1, timeoutMs: 1000, topicData: [] },
    () => assert.fail('it is served'),
    () => {},
  );
  node.runUntil(() => !client.isOpen);
  assert.equal(
    node.node.log.lines.findLast(({ message }) => message === 'closed a connection')?.fields.principal,
    'User:alice',
  );
});

test('a connection that acts for a user stays, because the next shard would take it for the node', () => {
  const node = new ProducersOfNode(2, 1);
  const clients = Array.from({ length: 30 }, () => node.connect());
  const [acting, other] = clients.filter((client) => node.shardOf(client) !== node.ownerOf(0) + 1);
  acting!.send({ ...ACT_AS, version: 0 }, { principal: 'User:alice', address: '192.0.2.1' }, () => {}, assert.fail);
  node.write(acting!, MANY);
  assert.equal(node.node.host.handOvers, 0);
  node.write(other!, MANY);
  assert.equal(node.node.host.handOvers, 1);
});

test('a connection that has lost its address on the way is closed, because ACLs could not deny its host', (t) => {
  const node = new ProducersOfNode(2, 1);
  const clients = connectOnAll(node, 2);
  const { host } = node.node;
  const takeOver = host.takeOver.bind(host);
  const { mock } = t.mock.method(host, 'takeOver', (descriptor: number) =>
    Object.defineProperty(takeOver(descriptor), 'remoteAddress', { value: '' }),
  );
  assert.throws(() => clients.forEach((client) => node.write(client, MANY)));
  assert.equal(mock.callCount(), 1);
  node.runUntil(() => ![...host.endpoints].some(({ remoteAddress }) => remoteAddress === ''));
});

test('a connection stays for as long as its shard remembers a rejected batch of it', () => {
  const node = new ProducersOfNode(2, 1);
  const clients = connectOnAll(node, 2);
  for (let idle = 0; idle < 5 * clients.length; idle++) node.connect();
  for (const [id, client] of clients.entries()) {
    const records = makeBatch({ baseOffset: 0, timestamps: [0], producer: { id, epoch: 0, baseSequence: 0 } });
    const topicData = [{ name: 'unknown', partitionData: [{ index: 0, records }] }];
    client.send(PRODUCE, { acks: -1, timeoutMs: 1000, topicData }, () => {}, assert.fail);
    node.write(client, MANY);
  }
  assert.equal(node.node.host.handOvers, 0);
  node.world.runUntil(() => false, 36_000);
  for (const client of clients) node.write(client, MANY);
  assert.equal(new Set(clients.map((client) => node.shardOf(client))).size, 1);
});
