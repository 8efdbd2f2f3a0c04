/** What the secret of a cluster keeps out, with whole nodes on several machines. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { keyOfSecret, Proofs } from '../../../src/seeds/joiner/proofs.ts';
import { needsProof, proveTokenRequest } from '../../../src/seeds/joiner/token_requests.ts';
import { MEMBERSHIP_QUORUM } from '../../../src/seeds/members/membership_topic.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { fetchRequest, fetchResponse } from '../../../src/protocol/schema/01_fetch.ts';
import { createTopicsRequest, createTopicsResponse } from '../../../src/protocol/schema/19_create_topics.ts';
import {
  unregisterBrokerRequest,
  unregisterBrokerResponse,
} from '../../../src/protocol/schema/64_unregister_broker.ts';
import { addRaftVoterRequest, addRaftVoterResponse } from '../../../src/protocol/schema/80_add_raft_voter.ts';
import { PROBE } from '../../../src/protocol/schema/millrace/20000_probe.ts';
import {
  describeMembersRequest,
  describeMembersResponse,
  Liveness,
} from '../../../src/protocol/schema/millrace/20004_describe_members.ts';
import {
  createJoinTokenRequest,
  createJoinTokenResponse,
} from '../../../src/protocol/schema/millrace/20005_create_join_token.ts';
import type { Decoded, Encodable, Fields, Message } from '../../../src/protocol/schema_language.ts';
import { formatDirectory } from '../../../src/log-dirs/format_directory.ts';
import { METADATA_VERSION_MAX } from '../../../src/metadata/features.ts';
import { KRAFT_VERSIONS } from '../../../src/metadata/quorum_voters.ts';
import { formatNode, type FormatRequest } from '../../../src/log-dirs/format_node.ts';
import { ports } from '../../seeds/members/admission_world.ts';
import { steadyDisk } from '../ports/disk_faults.ts';
import { Internet, steadyNetwork } from '../ports/internet.ts';
import { drawProcessOptions } from '../options.ts';
import { clientPort, configOf, controllerPort, product, roomySettings } from '../product.ts';
import { SimClientConnection, type Call } from '../clients/sim_client.ts';
import { SimClock } from '../ports/sim_clock.ts';
import { SimEntropy } from '../ports/sim_entropy.ts';
import { simKernels } from '../ports/sim_kernels.ts';
import { SimNetwork } from '../ports/sim_network.ts';
import { SimNode } from '../sim_node.ts';
import { SimThread } from '../ports/sim_thread.ts';
import { World } from '../ports/world.ts';

const SEEDS = `millrace.seeds=first:${controllerPort}`;
const SECRET = 'millrace.cluster.secret=right';
const CREATE = { request: createJoinTokenRequest, response: createJoinTokenResponse, version: 0 };
const ADD_VOTER = { request: addRaftVoterRequest, response: addRaftVoterResponse, version: 0 };
const DESCRIBE = { request: describeMembersRequest, response: describeMembersResponse, version: 0 };
const WISH = { scope: 0, lifetimeMs: 600_000, isSingleUse: true, description: '', voterDirectoryId: ZERO_UUID };
/** A controller that knows the cluster as those of Apache Kafka do, and so has no way to prove anything. */
const WITHOUT_SEEDS = [
  'node.id=9',
  'process.roles=controller',
  'controller.listener.names=CONTROLLER',
  `listeners=CONTROLLER://:${controllerPort}`,
  `controller.quorum.bootstrap.servers=first:${controllerPort}`,
];

/** A cluster with a secret, whose only seed leads. */
class Cluster {
  readonly world = new World(1);
  readonly #internet = new Internet(this.world, steadyNetwork);
  readonly first: SimNode;

  constructor(lines: readonly string[] = [SECRET]) {
    this.first = this.run(this.node('first', [SEEDS, ...lines]));
  }

  node(name: string, lines: readonly string[]): SimNode {
    const config = configOf(name, { ...roomySettings, shards: 1 }, lines);
    const options = { config, process: drawProcessOptions(this.world.random), disk: steadyDisk, wallRate: 1 };
    return new SimNode(this.world, this.#internet, name, product, options);
  }

  /** Returns a node whose directory is formatted with the id of the cluster, which every client is told. */
  formatted(name: string, lines: readonly string[], changes: Partial<FormatRequest> = {}): SimNode {
    const node = this.node(name, lines);
    const request = {
      clusterId: this.described.clusterId!,
      releaseVersion: null,
      features: [],
      addScram: [],
      ignoreFormatted: false,
    };
    const quorum = { standalone: false, noInitialControllers: true, initialControllers: null };
    const outcome = formatNode(this.machineOf(node), node.config, { ...request, ...quorum, ...changes });
    assert.notEqual(typeof outcome, 'string', JSON.stringify(outcome));
    return node;
  }

  machineOf(node: SimNode): Parameters<typeof formatNode>[0] {
    const thread = new SimThread(this.world, 'format');
    return {
      digests: ports.digests,
      clock: new SimClock(thread, node.wall, 0),
      disk: node.disk.portFor(thread),
      entropy: new SimEntropy(this.world.random.fork()),
      kernels: simKernels,
      log: node.log,
    };
  }

  /** Starts a node, waits until it runs or has ended, and gives it time to get a vote. */
  run(node: SimNode): SimNode {
    node.start();
    assert.ok(this.world.runUntil(() => node.state !== 'starting', 60_000));
    this.world.runFor(2000);
    assert.deepEqual(this.world.violations, []);
    return node;
  }

  get described(): Decoded<typeof describeMembersResponse> {
    return this.ask('client', 'first', clientPort, DESCRIBE, {})!;
  }

  /** The voters of the metadata quorum. */
  get voters(): readonly number[] {
    return this.described.groups[0]!.voters;
  }

  /** Sends a request from one machine to another. Returns null if the connection is closed instead of a response. */
  ask<Request extends Fields, Response extends Fields>(
    from: string,
    host: string,
    port: number,
    call: Call<Request, Response>,
    body: Encodable<Message<Request>>,
  ): Decoded<Message<Response>> | null {
    const responses: (Decoded<Message<Response>> | null)[] = [];
    const network = new SimNetwork(
      this.#internet.find(from, this.first.host) ?? this.#internet.host(from),
      new SimThread(this.world, from),
    );
    const connection = new SimClientConnection(this.world, network, { host, port }, 'test', {
      opened: () =>
        connection.send(
          call,
          body,
          (response) => responses.push(response),
          () => responses.push(null),
        ),
      closed: () => {},
    });
    this.world.runUntil(() => responses.length > 0, 60_000);
    connection.close();
    assert.equal(responses.length, 1);
    return responses[0] ?? null;
  }

  addVoter(voterId: number, node: SimNode, host = node.host.name): Decoded<typeof addRaftVoterResponse> {
    const voter = { voterId, voterDirectoryId: directoryIdOf(node) };
    const listeners = [{ name: 'CONTROLLER', host, port: controllerPort }];
    return this.ask('client', 'first', clientPort, ADD_VOTER, {
      clusterId: null,
      timeoutMs: 30_000,
      ...voter,
      listeners,
    })!;
  }
}

function directoryIdOf({ disk }: SimNode): string {
  return /^directory\.id=(.+)$/m.exec(Buffer.from(disk.file('/data/meta.properties')!.contents()).toString())![1]!;
}

test('from another machine, a token needs the secret, whichever node is asked, and is never sent', () => {
  const cluster = new Cluster();
  cluster.run(cluster.node('broker', [SEEDS, SECRET, 'process.roles=broker']));
  for (const [host, port] of [
    ['first', clientPort],
    ['first', controllerPort],
    ['broker', clientPort],
  ] as const) {
    const createWith = (secret: string): Decoded<typeof createJoinTokenResponse> => {
      const refused = cluster.ask('client', host, port, CREATE, WISH)!;
      assert.ok(needsProof(refused) && refused.token === '');
      assert.match(refused.errorMessage!, /Set MILLRACE_CLUSTER_SECRET/);
      const { request, complete } = proveTokenRequest(
        ports,
        new Proofs(ports, keyOfSecret(ports, secret)),
        WISH,
        refused,
      );
      const sent = cluster.ask('client', host, port, CREATE, request)!;
      assert.equal(sent.token, '');
      return complete(sent);
    };
    assert.equal(createWith('wrong').errorCode, ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
    const lines = [SEEDS, `millrace.join.token=${createWith('right').token}`, 'process.roles=broker'];
    assert.equal(cluster.run(cluster.node(`by-${host}-${port}`, lines)).state, 'up');
  }
});

test('on a machine of a node with the secret, a token needs nothing, and on one that has only a token it does', () => {
  const cluster = new Cluster();
  cluster.run(cluster.node('second', [SEEDS, SECRET]));
  assert.match(cluster.ask('first', 'first', clientPort, CREATE, WISH)!.token, /^\w+\.[\w-]{43}$/);
  const { token } = cluster.ask('second', 'second', clientPort, CREATE, WISH)!;
  assert.equal(cluster.run(cluster.node('third', [SEEDS, `millrace.join.token=${token}`])).state, 'up');
  assert.ok(needsProof(cluster.ask('third', 'third', clientPort, CREATE, WISH)!));
});

test('a node that was formatted as a founder does not start while a seed belongs to its cluster', () => {
  const cluster = new Cluster();
  const twin = cluster.formatted('twin', ['node.id=2', SEEDS, SECRET], { noInitialControllers: false });
  for (const start of [0, 1]) assert.match(cluster.run(twin).exits[start]?.reason ?? '', /exists already at first:/);
});

test('a formatted founder does not start beside a seed that has restarted and has no leader', () => {
  const cluster = new Cluster();
  const second = cluster.run(cluster.node('second', [SEEDS, SECRET]));
  const twin = cluster.formatted('twin', ['node.id=3', SEEDS, SECRET], { noInitialControllers: false });
  assert.deepEqual(cluster.voters, [1, 2]);
  second.kill();
  cluster.first.kill();
  cluster.first.start();
  cluster.world.runFor(5000);
  assert.match(cluster.run(twin).exits[0]?.reason ?? '', /exists already at first:/);
});

test('a founder that has missed its seed reports the other cluster once, when that seed is back', () => {
  const cluster = new Cluster();
  const twin = cluster.formatted('twin', ['node.id=2', SEEDS, SECRET], { noInitialControllers: false });
  cluster.first.kill();
  cluster.run(twin);
  const reports = (): number => {
    cluster.world.runFor(15_000);
    return twin.log.lines.filter(({ message }) => message.includes('runs in another cluster')).length;
  };
  assert.equal(reports(), 0);
  cluster.run(cluster.first);
  assert.equal(reports(), 1);
});

test('a new node does not get the id of an unregistered broker that has replicas', () => {
  const cluster = new Cluster();
  const stranger = cluster.run(cluster.formatted('stranger', ['node.id=2', SEEDS, 'process.roles=broker']));
  const create = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
  const topics = [{ name: 't', numPartitions: 1, replicationFactor: 2, assignments: [], configs: [] }];
  assert.equal(cluster.ask('client', 'first', clientPort, create, { topics })!.topics[0]!.errorCode, ErrorCode.NONE);
  stranger.kill();
  const unregister = { request: unregisterBrokerRequest, response: unregisterBrokerResponse, version: 0 };
  assert.equal(cluster.ask('client', 'first', clientPort, unregister, { brokerId: 2 })!.errorCode, ErrorCode.NONE);
  assert.equal(cluster.run(cluster.node('new', [SEEDS, SECRET])).state, 'up');
  assert.deepEqual(cluster.voters, [1, 3]);
});

test('a node is no founder if its only initial voter is another one, which the tool of Apache Kafka allows', () => {
  const cluster = new Cluster();
  const node = cluster.node('second', ['node.id=2', SEEDS]);
  const endpoints = [{ name: 'CONTROLLER', host: 'first', port: controllerPort }];
  formatDirectory(cluster.machineOf(node), node.config.storage.metadataDirectory, true, {
    clusterId: cluster.described.clusterId!,
    nodeId: 2,
    isController: true,
    bootstrap: [],
    metadataVersion: METADATA_VERSION_MAX,
    voterEndpoints: null,
    initialControllers: [{ id: 1, directoryId: ZERO_UUID, endpoints, kraftVersions: KRAFT_VERSIONS }],
  });
  assert.equal(cluster.run(node).state, 'up');
});

test('a formatted founder starts if its seeds are absent, wait for it, or belong to another cluster', () => {
  const cluster = new Cluster();
  const seeds = [SEEDS, ...['absent', 'waiting', 'founder'].map((host) => `${host}:${controllerPort}`)].join();
  const clusterId = 'another';
  cluster.formatted('waiting', ['node.id=2', seeds], { clusterId }).start();
  cluster.world.runFor(2000);
  const founder = cluster.formatted('founder', ['node.id=3', seeds], { clusterId, noInitialControllers: false });
  assert.equal(cluster.run(founder).state, 'up');
});

test('a formatted controller joins with the secret or a token, and is refused with a wrong secret', () => {
  const cluster = new Cluster();
  const wrong = cluster.run(cluster.formatted('wrong', ['node.id=7', SEEDS, 'millrace.cluster.secret=wrong']));
  assert.match(wrong.exits[0]?.reason ?? '', /millrace\.cluster\.secret of the node is not the one/);
  assert.deepEqual(cluster.voters, [1]);
  const { token } = cluster.ask('first', 'first', clientPort, CREATE, WISH)!;
  cluster.run(cluster.formatted('right', ['node.id=8', SEEDS, SECRET]));
  cluster.run(cluster.formatted('token', ['node.id=9', SEEDS, `millrace.join.token=${token}`]));
  for (const { voters } of cluster.described.groups) assert.deepEqual(voters, [1, 8, 9]);
});

test('a formatted controller that has nothing to prove gets no vote, and says why', () => {
  const cluster = new Cluster();
  const strangers = [
    cluster.formatted('seeds', ['node.id=8', SEEDS]),
    cluster.formatted('joins', [...WITHOUT_SEEDS, 'controller.quorum.auto.join.enable=true']),
  ];
  for (const node of strangers) {
    cluster.run(node);
    // It asks again after half a minute.
    cluster.world.runFor(40_000);
    const warnings = node.log.lines.filter(({ message }) => message.includes('cannot become a voter'));
    assert.equal(warnings.length, 1);
    assert.match(String(warnings[0]!.fields['why']), /the cluster has a secret, and the node has not joined it/);
  }
  assert.deepEqual(cluster.voters, [1]);
});

test('AddRaftVoter needs a token that names the directory, until it expires', () => {
  const cluster = new Cluster();
  const node = cluster.run(cluster.formatted('other', WITHOUT_SEEDS));
  const allow = (lifetimeMs: number): unknown =>
    cluster.ask('first', 'first', clientPort, CREATE, {
      ...WISH,
      lifetimeMs,
      voterDirectoryId: directoryIdOf(node),
    });
  cluster.ask('first', 'first', clientPort, CREATE, WISH);
  allow(1000);
  cluster.world.runFor(1000);
  assert.equal(cluster.addVoter(9, node).errorCode, ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
  allow(600_000);
  assert.equal(cluster.addVoter(9, node).errorCode, ErrorCode.NONE);
  assert.deepEqual(cluster.voters, [1, 9]);
});

test('the status lists a voter that is no member apart from the members, and says whether it runs', () => {
  const cluster = new Cluster();
  cluster.run(cluster.node('second', [SEEDS, SECRET]));
  const node = cluster.run(cluster.formatted('other', WITHOUT_SEEDS));
  cluster.ask('first', 'first', clientPort, CREATE, { ...WISH, voterDirectoryId: directoryIdOf(node) });
  cluster.addVoter(9, node);
  assert.match(cluster.ask('other', 'other', controllerPort, CREATE, WISH)!.errorMessage!, /ask one of its members/);
  node.kill();
  // A node that has just fetched may be one that starts, so its liveness is unknown at first.
  cluster.world.runFor(2000);
  const { nodes, otherNodes } = cluster.ask('client', 'first', clientPort, DESCRIBE, { checksLiveness: true })!;
  assert.equal(nodes.length, 2);
  assert.partialDeepStrictEqual(otherNodes, [{ nodeId: 9, liveness: Liveness.DEAD }]);
});

test('a broker that reaches no controller does not say that the cluster has no tokens', () => {
  const cluster = new Cluster();
  cluster.run(cluster.node('broker', [SEEDS, SECRET, 'process.roles=broker']));
  cluster.first.kill();
  cluster.world.runFor(10_000);
  assert.match(
    cluster.ask('broker', 'broker', clientPort, CREATE, WISH)!.errorMessage!,
    /reaches no active controller/,
  );
});

test('AddRaftVoter takes a member that has joined as a controller, at its own address', () => {
  const cluster = new Cluster([SECRET, 'millrace.quorum.voters.target=1']);
  const controller = cluster.run(cluster.node('controller', [SEEDS, SECRET]));
  const broker = cluster.run(cluster.node('broker', [SEEDS, SECRET, 'process.roles=broker']));
  assert.match(cluster.addVoter(3, broker).errorMessage!, /has not joined it as a controller.*last copy/);
  assert.match(cluster.addVoter(2, controller, 'first').errorMessage!, /the member with this id is at controller:9093/);
  assert.equal(cluster.addVoter(2, controller).errorCode, ErrorCode.NONE);
});

test('a leader without a secret of its own applies the stored one', () => {
  const cluster = new Cluster();
  const { first } = cluster;
  first.kill();
  first.config = { ...first.config, joining: { ...first.config.joining!, secret: null } };
  cluster.run(first);
  const node = cluster.run(cluster.formatted('other', WITHOUT_SEEDS));
  assert.equal(cluster.addVoter(9, node).errorCode, ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
  assert.equal(cluster.run(cluster.node('second', [SEEDS, SECRET])).state, 'up');
});

test('a stranger gets neither a proof nor the log of the members, against which it could guess the secret', () => {
  const cluster = new Cluster();
  const question = { instanceId: ZERO_UUID, clusterId: null, seeds: [], challenge: new Uint8Array(32) };
  assert.equal(cluster.ask('client', 'first', controllerPort, { ...PROBE, version: 0 }, question)!.proof.length, 0);
  const fetchAs = (replicaId: number, replicaDirectoryId: string): number | undefined => {
    const partitions = [
      {
        partition: 0,
        currentLeaderEpoch: 1,
        fetchOffset: 0,
        lastFetchedEpoch: 0,
        partitionMaxBytes: 100_000,
        replicaDirectoryId,
      },
    ];
    const topics = [{ topicId: MEMBERSHIP_QUORUM.topicId, partitions }];
    const body = { replicaState: { replicaId }, maxWaitMs: 0, minBytes: 0, maxBytes: 100_000, topics };
    const response = cluster.ask(
      'client',
      'first',
      controllerPort,
      { request: fetchRequest, response: fetchResponse, version: 17 },
      body,
    );
    return response?.responses[0]?.partitions[0]?.records?.length;
  };
  const member = cluster.run(cluster.node('broker', [SEEDS, SECRET, 'process.roles=broker']));
  assert.ok(fetchAs(2, directoryIdOf(member))! > 0);
  assert.equal(fetchAs(-1, ZERO_UUID), 0);
  assert.equal(fetchAs(2, MEMBERSHIP_QUORUM.topicId), 0);
});
