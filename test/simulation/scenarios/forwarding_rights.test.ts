/** Whose rights count when nodes ask each other, with whole nodes that log in and have an authorizer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EnvelopeHandler } from '../../../src/api/58_envelope.ts';
import type { ApiHost } from '../../../src/api/host.ts';
import type { Request } from '../../../src/api/request.ts';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { Call as Calls } from '../../../src/calls/table.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { saslHandshakeRequest, saslHandshakeResponse } from '../../../src/protocol/schema/17_sasl_handshake.ts';
import {
  saslAuthenticateRequest,
  saslAuthenticateResponse,
} from '../../../src/protocol/schema/36_sasl_authenticate.ts';
import { envelopeRequest, envelopeResponse } from '../../../src/protocol/schema/58_envelope.ts';
import { ACT_AS } from '../../../src/protocol/schema/millrace/20011_act_as.ts';
import type { Decoded, Encodable, Fields, Message } from '../../../src/protocol/schema_language.ts';
import { CLUSTER, Operation, Permission, Resource } from '../../../src/security/authorizer/operations.ts';
import { requestOf } from '../../hostile/request_frame.ts';
import { SimClientConnection, type Call } from '../clients/sim_client.ts';
import { drawProcessOptions } from '../options.ts';
import { steadyDisk } from '../ports/disk_faults.ts';
import { Internet, steadyNetwork } from '../ports/internet.ts';
import { SimNetwork } from '../ports/sim_network.ts';
import { SimThread } from '../ports/sim_thread.ts';
import { World } from '../ports/world.ts';
import { clientPort, configOf, controllerPort, product, roomySettings } from '../product.ts';
import { SimNode } from '../sim_node.ts';

const HANDSHAKE = { request: saslHandshakeRequest, response: saslHandshakeResponse, version: 1 };
const AUTHENTICATE = { request: saslAuthenticateRequest, response: saslAuthenticateResponse, version: 2 };
const ENVELOPE = { request: envelopeRequest, response: envelopeResponse, version: 0 };
const USERS = ['first', 'edge', 'admin', 'local', 'alice'].map((user) => `user_${user}="${user}"`).join(' ');
const AUTHORIZER = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer';
const OPEN_PORT = 9099;
const WISH = { scope: 0, lifetimeMs: 600_000, isSingleUse: true, description: '', voterDirectoryId: ZERO_UUID };
const { NONE, CLUSTER_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED } = ErrorCode;

/**
 * The node `first` is controller and broker. The broker `edge` has no rights until a test grants them. `admin` is a super
 * user on both, and `local` only on `edge`. Each user connects from a machine of its own.
 */
class Cluster {
  readonly world = new World(1);
  readonly #internet = new Internet(this.world, steadyNetwork);
  readonly first: SimNode;
  readonly edge: SimNode;

  /**
   * @param edgeSuperUsers null to give `edge` no authorizer
   * @param isOpen whether the brokers connect to each other at `OPEN_PORT`, which asks for no login
   */
  constructor(edgeSuperUsers: string | null = 'User:first;User:edge;User:admin;User:local', isOpen = false) {
    this.first = this.#node('first', 'broker,controller', 'User:first;User:admin', isOpen);
    this.edge = this.#node('edge', 'broker', edgeSuperUsers, isOpen);
    this.first.start();
    this.until(() => this.first.state === 'up');
  }

  /** Returns a cluster in which `edge` runs, and may do everything on the cluster. */
  static whole(edgeSuperUsers?: string | null, isOpen = false): Cluster {
    const cluster = new Cluster(edgeSuperUsers, isOpen);
    cluster.grant('edge', Operation.All);
    cluster.edge.start();
    cluster.until(() => cluster.edge.state === 'up');
    return cluster;
  }

  #node(name: string, roles: string, superUsers: string | null, isOpen: boolean): SimNode {
    const forBrokers = `CLIENT://:${clientPort}${isOpen ? `,OPEN://:${OPEN_PORT}` : ''}`;
    const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="${name}" password="${name}" ${USERS};`;
    const usual = configOf(name, { ...roomySettings, shards: 1 }, [
      `millrace.seeds=first:${controllerPort}`,
      'millrace.cluster.secret=right',
      `process.roles=${roles}`,
      `listeners=${forBrokers}${name === 'first' ? `,CONTROLLER://:${controllerPort}` : ''}`,
      'listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,OPEN:PLAINTEXT',
      'controller.listener.names=CONTROLLER',
      `inter.broker.listener.name=${isOpen ? 'OPEN' : 'CLIENT'}`,
      'sasl.enabled.mechanisms=PLAIN',
      'sasl.mechanism.inter.broker.protocol=PLAIN',
      'sasl.mechanism.controller.protocol=PLAIN',
      `listener.name.client.plain.sasl.jaas.config=${login}`,
      `listener.name.controller.plain.sasl.jaas.config=${login}`,
      ...(superUsers === null ? [] : [AUTHORIZER, `super.users=${superUsers}`]),
    ]);
    const config = { ...usual, network: { ...usual.network, requestBytesMax: 200_000 } };
    const options = { config, process: drawProcessOptions(this.world.random, true), disk: steadyDisk, wallRate: 1 };
    return new SimNode(this.world, this.#internet, name, product, options);
  }

  until(holds: () => boolean): void {
    assert.ok(this.world.runUntil(holds, 60_000), JSON.stringify([this.first, this.edge].map(({ log }) => log.lines)));
    assert.deepEqual(this.world.violations, []);
  }

  machineOf(user: string) {
    return this.#internet.find(`${user}-pc`, this.first.host) ?? this.#internet.host(`${user}-pc`);
  }

  connect(user: string, node: SimNode, port: number) {
    const network = new SimNetwork(this.machineOf(user), new SimThread(this.world, user));
    let isOpen = false;
    const events = { opened: () => void (isOpen = true), closed: () => {} };
    const connection = new SimClientConnection(this.world, network, { host: node.host.name, port }, user, events);
    this.until(() => isOpen);
    const send = <A extends Fields, B extends Fields>(call: Call<A, B>, request: Encodable<Message<A>>) => {
      const responses: Decoded<Message<B>>[] = [];
      connection.send(
        call,
        request,
        (response) => responses.push(response),
        () => {},
      );
      this.until(() => responses.length > 0);
      return responses[0]!;
    };
    return { connection, send };
  }

  logIn(user: string, node: SimNode, port = clientPort) {
    const { connection, send } = this.connect(user, node, port);
    send(HANDSHAKE, { mechanism: 'PLAIN' });
    send(AUTHENTICATE, { authBytes: Buffer.from(`\0${user}\0${user}`) });
    return { connection, send };
  }

  /** Logs in, and sends one request. It has the highest version unless `api` names one. */
  ask<Q extends Fields, R extends Fields>(
    user: string,
    node: SimNode,
    api: Omit<Call<Q, R>, 'version'> & { readonly version?: number },
    body: Encodable<Message<Q>>,
    port = clientPort,
  ): Decoded<Message<R>> {
    const { connection, send } = this.logIn(user, node, port);
    const response = send({ version: api.request.maxVersion, ...api }, body);
    connection.close();
    return response;
  }

  /** Adds an ACL on the cluster, or on a topic. */
  grant(
    user: string,
    operation: Operation,
    topic?: string,
    host = '*',
    permissionType: number = Permission.Allow,
  ): void {
    const resource = {
      resourceType: topic === undefined ? Resource.Cluster : Resource.Topic,
      resourceName: topic ?? CLUSTER,
    };
    const acl = { ...resource, resourcePatternType: 3, principal: `User:${user}`, host, operation, permissionType };
    assert.equal(this.ask('admin', this.first, Calls.CreateAcls, { creations: [acl] }).results[0]!.errorCode, NONE);
  }

  create(user: string, node: SimNode, ...names: string[]) {
    const topics = names.map((name) => ({
      name,
      numPartitions: 2,
      replicationFactor: 1,
      assignments: [],
      configs: [],
    }));
    return this.ask(user, node, Calls.CreateTopics, { topics, timeoutMs: 10_000 }).topics;
  }

  /** What `edge` has logged about its own denied requests. */
  get denials(): unknown[][] {
    const lines = this.edge.log.lines.filter(({ message }) => message.includes('denies the requests'));
    return lines.map(({ fields }) => [fields!['node'], fields!['principal'], fields!['needs']]);
  }
}

const codesOf = (results: readonly { readonly errorCode: number }[]): number[] => results.map((one) => one.errorCode);

test('a client has its own rights on the controller, from its own address, and not those of the broker', () => {
  const cluster = Cluster.whole();
  const { first, edge } = cluster;
  for (const node of [first, edge]) {
    for (const user of ['alice', 'local']) {
      assert.deepEqual(codesOf(cluster.create(user, node, 'a')), [TOPIC_AUTHORIZATION_FAILED]);
      const moves = { topics: [{ name: 'a', partitions: [{ partitionIndex: 0, replicas: null }] }] };
      const moved = cluster.ask(user, node, Calls.AlterPartitionReassignments, moves);
      assert.deepEqual(codesOf([moved, ...moved.responses[0]!.partitions]), [
        CLUSTER_AUTHORIZATION_FAILED,
        CLUSTER_AUTHORIZATION_FAILED,
      ]);
    }
  }
  cluster.grant('alice', Operation.Create, 'a', cluster.machineOf('alice').address);
  cluster.grant('alice', Operation.Create, 'b', edge.host.address);
  cluster.grant('alice', Operation.All, 'c');
  const results = cluster.create('alice', edge, 'a', 'b', 'c');
  assert.deepEqual(
    results.map((one) => [one.errorCode, one.topicConfigErrorCode, one.numPartitions, one.configs!.length > 0]),
    [
      [NONE, TOPIC_AUTHORIZATION_FAILED, -1, false],
      [TOPIC_AUTHORIZATION_FAILED, NONE, -1, false],
      [NONE, NONE, 2, true],
    ],
  );
  const byId = { topics: [{ name: null, topicId: results[0]!.topicId }], timeoutMs: 1000 };
  const [denied] = cluster.ask('alice', edge, Calls.DeleteTopics, byId).responses;
  assert.deepEqual([denied!.name, denied!.errorCode], [null, TOPIC_AUTHORIZATION_FAILED]);
  const byName = { topicNames: ['a', 'c'], timeoutMs: 1000 };
  const { responses } = cluster.ask('alice', edge, { ...Calls.DeleteTopics, version: 1 }, byName);
  assert.deepEqual(codesOf(responses), [TOPIC_AUTHORIZATION_FAILED, NONE]);
  assert.deepEqual(cluster.denials, []);
});

test('nobody but a node can name a client in an envelope, or read the metadata log in any version', () => {
  const cluster = new Cluster();
  cluster.grant('alice', Operation.Alter);
  const envelope = { requestData: new Uint8Array(), requestPrincipal: null, clientHostAddress: new Uint8Array(4) };
  const { errorCode } = cluster.ask('alice', cluster.first, ENVELOPE, envelope, controllerPort);
  assert.equal(errorCode, CLUSTER_AUTHORIZATION_FAILED);
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }];
  const fetch = { maxWaitMs: 0, minBytes: 0, topics: [{ topic: '__cluster_metadata', partitions }] };
  const [old, recent] = [4, 17].map((version) =>
    cluster.ask('alice', cluster.first, { ...Calls.QuorumFetch, version }, fetch, controllerPort),
  );
  assert.deepEqual(codesOf([...old!.responses[0]!.partitions, recent!]), [errorCode, errorCode]);
});

test('a node that is denied says once what it needs, and goes on when that is granted', () => {
  const cluster = new Cluster();
  cluster.edge.start();
  cluster.world.runFor(5000);
  assert.deepEqual(cluster.denials, [[`first:${controllerPort}`, 'User:edge', 'ClusterAction on the cluster']]);
  cluster.grant('edge', Operation.ClusterAction);
  cluster.until(() => cluster.edge.state === 'up');
  assert.deepEqual(codesOf(cluster.create('admin', cluster.edge, 'a')), [NONE]);

  cluster.edge.log.lines.length = 0;
  cluster.grant('edge', Operation.ClusterAction, undefined, '*', Permission.Deny);
  assert.deepEqual(codesOf(cluster.create('admin', cluster.edge, 'b')), [ErrorCode.UNKNOWN_SERVER_ERROR]);
  cluster.world.runFor(5000);
  assert.equal(cluster.denials.length, 1);
});

test('only who is a super user on each node that it asks creates a join token', (t) => {
  const cluster = Cluster.whole();
  cluster.grant('alice', Operation.All);
  const create = (user: string) => cluster.ask(user, cluster.edge, Calls.CreateJoinToken, WISH);
  const outcomes = (): unknown[] => ['alice', 'local', 'admin'].map((user) => create(user).challenge.length > 0);
  // Who is permitted is asked to prove the secret next.
  assert.deepEqual(outcomes(), [false, false, true]);
  assert.match(create('local').errorMessage!, /super\.users/);
  assert.ok(cluster.first.log.lines.some(({ fields }) => fields?.['audit'] && fields['user'] === 'User:local'));

  // A leader of the members that runs version 0.1 takes no envelope unless it is the active controller too.
  t.mock.method(EnvelopeHandler.prototype, 'handle', (request: Request, host: ApiHost) => {
    codecOf(envelopeResponse).encode(host.beginResponse(request), 0, { errorCode: ErrorCode.NOT_CONTROLLER });
    host.complete(request);
  });
  const revoke = (user: string) => cluster.ask(user, cluster.edge, Calls.RevokeJoinToken, { tokenId: 'none' });
  cluster.grant('alice', Operation.All, undefined, '*', Permission.Deny);
  cluster.world.runFor(1000);
  assert.deepEqual(codesOf(['alice', 'admin'].map(revoke)), [
    CLUSTER_AUTHORIZATION_FAILED,
    ErrorCode.RESOURCE_NOT_FOUND,
  ]);
});

test('only who has ClusterAction by name may act for a user, and for no other kind of principal', () => {
  const cluster = new Cluster();
  const codeOf = (user: string, principal = 'User:admin', address = '192.0.2.1'): number =>
    cluster.ask(user, cluster.first, ACT_AS, { principal, address }).errorCode;
  cluster.grant('edge', Operation.ClusterAction);
  assert.deepEqual([codeOf('edge'), codeOf('alice')], [NONE, CLUSTER_AUTHORIZATION_FAILED]);
  assert.equal(codeOf('edge', 'Node:member'), ErrorCode.INVALID_REQUEST);
  assert.equal(codeOf('edge', 'User:admin', '*'), ErrorCode.INVALID_REQUEST);
  cluster.grant('*', Operation.ClusterAction);
  assert.deepEqual([codeOf('first'), codeOf('alice')], [NONE, CLUSTER_AUTHORIZATION_FAILED]);
});

test('ActAs at a broker without an authorizer gains no right at a controller that has one', () => {
  const cluster = Cluster.whole(null);
  const codeOf = (sender: string, principal: string, name: string): number => {
    const { send } = cluster.logIn(sender, cluster.edge);
    assert.equal(send({ ...ACT_AS, version: 0 }, { principal, address: '192.0.2.1' }).errorCode, NONE);
    const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
    return send({ ...Calls.CreateTopics, version: 7 }, { topics, timeoutMs: 10_000 }).topics[0]!.errorCode;
  };
  assert.equal(codeOf('alice', 'User:admin', 'a'), TOPIC_AUTHORIZATION_FAILED);
  assert.equal(codeOf('edge', 'User:admin', 'a'), NONE);
  cluster.grant('*', Operation.Create, 'b', '192.0.2.1');
  assert.equal(codeOf('alice', 'User:alice', 'b'), TOPIC_AUTHORIZATION_FAILED, 'nor does the address that it names');

  const ops = [{ key: 'producer_byte_rate', value: 1e9, remove: false }];
  const entries = [{ entity: [{ entityType: 'user', entityName: null }], ops }];
  cluster.ask('admin', cluster.first, Calls.AlterClientQuotas, { entries, validateOnly: false });
  cluster.world.runFor(1000);
  assert.equal(codeOf('first', 'User:alice', 'c'), TOPIC_AUTHORIZATION_FAILED, "a node's quota brings no rights along");
});

test('ActAs without a login gains no right at the controller, even if the brokers have no login either', () => {
  const cluster = Cluster.whole(null, true);
  const { send } = cluster.connect('stranger', cluster.edge, OPEN_PORT);
  assert.equal(send({ ...ACT_AS, version: 0 }, { principal: 'User:admin', address: '192.0.2.1' }).errorCode, NONE);
  const topics = [{ name: 'a', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
  const response = send({ ...Calls.CreateTopics, version: 7 }, { topics, timeoutMs: 10_000 });
  assert.equal(response.topics[0]!.errorCode, TOPIC_AUTHORIZATION_FAILED);
});

test('a sender of ActAs that is not believed escapes no denial, and lends nobody the rights of its host', () => {
  const cluster = Cluster.whole(null);
  const codeOf = (sender: string, name: string): number => {
    const { send } = cluster.logIn(sender, cluster.edge);
    assert.equal(send({ ...ACT_AS, version: 0 }, { principal: 'User:alice', address: '192.0.2.1' }).errorCode, NONE);
    const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
    return send({ ...Calls.CreateTopics, version: 7 }, { topics, timeoutMs: 10_000 }).topics[0]!.errorCode;
  };
  cluster.grant('*', Operation.Create, 'a');
  cluster.grant('alice', Operation.Create, 'a', '*', Permission.Deny);
  cluster.grant('*', Operation.Create, 'b', cluster.machineOf('first').address);
  assert.equal(codeOf('alice', 'a'), TOPIC_AUTHORIZATION_FAILED);
  assert.equal(codeOf('first', 'b'), TOPIC_AUTHORIZATION_FAILED);
});

test('an IPv4 address that ActAs names in the form of IPv6 escapes no denial', () => {
  const cluster = Cluster.whole('User:first;User:edge');
  const codeOf = (address: string): number => {
    const { send } = cluster.logIn('first', cluster.first);
    assert.equal(send({ ...ACT_AS, version: 0 }, { principal: 'User:alice', address }).errorCode, NONE);
    const topics = [{ name: 'a', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
    return send({ ...Calls.CreateTopics, version: 7 }, { topics, timeoutMs: 10_000 }).topics[0]!.errorCode;
  };
  cluster.grant('alice', Operation.Create, 'a');
  cluster.grant('alice', Operation.Create, 'a', '192.0.2.1', Permission.Deny);
  assert.equal(codeOf('::ffff:192.0.2.1'), TOPIC_AUTHORIZATION_FAILED);
  assert.equal(codeOf('::ffff:192.0.2.2'), NONE);
});

test('a token for another user needs the permission on the broker too, because the controller may allow it to everybody', () => {
  const cluster = Cluster.whole('User:first;User:edge');
  const codeOf = (node: SimNode, ownerPrincipalName: string): number => {
    const wish = { ownerPrincipalType: 'User', ownerPrincipalName, renewers: [], maxLifetimeMs: -1n };
    return cluster.ask('admin', node, Calls.CreateDelegationToken, wish).errorCode;
  };
  // These nodes have no key for tokens, which the controller says to whom it would give one.
  const permitted = ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED;
  assert.deepEqual([codeOf(cluster.first, 'alice'), codeOf(cluster.edge, 'admin')], [permitted, permitted]);
  assert.equal(codeOf(cluster.edge, 'alice'), ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED);
});

test('the broker itself refuses a token whose principals are too long', () => {
  const cluster = Cluster.whole('User:first;User:edge');
  const codeOf = (length: number): number => {
    const renewers = [{ principalType: 'User', principalName: 'x'.repeat(length) }];
    return cluster.ask('alice', cluster.edge, Calls.CreateDelegationToken, { renewers, maxLifetimeMs: -1n }).errorCode;
  };
  // The first error shows that the controller was asked.
  assert.deepEqual([2000, 32_767].map(codeOf), [ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED, ErrorCode.POLICY_VIOLATION]);
});

test('a request that outgrows a limit on its way to the controller does not hold up those of others', () => {
  const cluster = Cluster.whole();
  const { first, edge, world } = cluster;
  const closings = (): number => first.log.lines.filter(({ message }) => message === 'closed a connection').length;
  /** Each byte that is not UTF-8 becomes three. */
  const sendGrowing = (count: number, length: number): void => {
    const topicNames = Array.from({ length: count }, (_, at) => `${at}${'~'.repeat(length)}`);
    const { bytes } = requestOf('DeleteTopics', 1, { topicNames, timeoutMs: 0 });
    const { connection } = cluster.logIn('alice', edge);
    connection.pauseReading();
    connection.sendRaw(bytes.map((byte, at) => (at >= 4 && byte === 0x7e ? 0xff : byte)));
    world.runFor(20);
  };
  sendGrowing(40, 1500);
  world.runFor(500);
  assert.equal(closings(), 0, 'too many long names are not forwarded');
  sendGrowing(60, 1200);
  world.runFor(2000);
  assert.equal(closings(), 1, 'that of a user without permissions is not repeated');
  const topicNames = Array.from({ length: 400 }, (_, at) => `${at}${'a'.repeat(200)}`);
  const deleteMany = (user: string): number =>
    cluster.ask(user, edge, { ...Calls.DeleteTopics, version: 1 }, { topicNames, timeoutMs: 0 }).responses[0]!
      .errorCode;
  assert.deepEqual(['admin', 'alice'].map(deleteMany), [
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    TOPIC_AUTHORIZATION_FAILED,
  ]);
  cluster.grant('alice', Operation.Delete, 'own');
  world.runFor(500);
  for (let sent = 0; sent < 5; sent++) sendGrowing(60, 1200);
  for (let asked = 0; asked < 10; asked++) {
    assert.deepEqual(codesOf(cluster.create('local', edge, 'a')), [TOPIC_AUTHORIZATION_FAILED]);
    world.runFor(7);
  }
  assert.equal(closings(), 6, 'each frame is too long for the controller, and gives way after one attempt');
});
