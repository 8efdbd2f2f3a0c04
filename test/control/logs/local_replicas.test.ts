import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UNASSIGNED_DIRECTORY } from '../../../src/metadata/cluster_image.ts';
import { metadataRecord } from '../../../src/metadata/metadata_record.ts';
import { METADATA_QUORUM, METADATA_TOPIC_DIRECTORY } from '../../../src/metadata/metadata_topic.ts';
import { QuorumLog } from '../../../src/metadata/quorum_log.ts';
import type { MetadataRecord } from '../../../src/metadata/records.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { produceRequest, produceResponse } from '../../../src/protocol/schema/00_produce.ts';
import { fetchRequest, fetchResponse } from '../../../src/protocol/schema/01_fetch.ts';
import { listOffsetsRequest, listOffsetsResponse } from '../../../src/protocol/schema/02_list_offsets.ts';
import { metadataRequest, metadataResponse } from '../../../src/protocol/schema/03_metadata.ts';
import { createTopicsRequest, createTopicsResponse } from '../../../src/protocol/schema/19_create_topics.ts';
import { deleteTopicsRequest, deleteTopicsResponse } from '../../../src/protocol/schema/20_delete_topics.ts';
import { describeLogDirsRequest, describeLogDirsResponse } from '../../../src/protocol/schema/35_describe_log_dirs.ts';
import { registerBrokerRecord } from '../../../src/protocol/schema/metadata/register_broker_record.ts';
import { makeBatch } from '../../log/batches.ts';
import { partition, reassignment, topic, topicId } from '../../metadata/metadata_fixture.ts';
import { voterOf } from '../../metadata/quorum_log_fixture.ts';
import { SmallNode } from '../../shard/small_node.ts';
import { SimClock } from '../../simulation/ports/sim_clock.ts';
import { SimEntropy } from '../../simulation/ports/sim_entropy.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { SimThread } from '../../simulation/ports/sim_thread.ts';

const ID = topicId(1);
const OTHER = { nodeId: 2, host: 'other', port: 9092, rack: null };
const LEADS = 0;
const FOLLOWS = 1;
const ABSENT = 2;
/** Added by some tests. */
const ADDED = 3;

/** Another broker of the cluster. It is never started. */
const otherBroker = metadataRecord(registerBrokerRecord, 3, {
  brokerId: OTHER.nodeId,
  isMigratingZkBroker: false,
  incarnationId: topicId(2),
  brokerEpoch: 1,
  endPoints: [{ name: 'PLAINTEXT', host: OTHER.host, port: OTHER.port, securityProtocol: 0 }],
  features: [],
  rack: null,
  fenced: false,
  inControlledShutdown: false,
  logDirs: [topicId(99)],
});

/** A node in a cluster whose other decisions are written into the metadata log while the node is down. */
class Member extends SmallNode {
  constructor() {
    super();
    this.restartWith([
      otherBroker,
      topic('t', ID),
      partition(ID, LEADS, 0, [1], UNASSIGNED_DIRECTORY),
      partition(ID, FOLLOWS, 0, [2, 1], UNASSIGNED_DIRECTORY),
      partition(ID, ABSENT, 0, [2], UNASSIGNED_DIRECTORY),
    ]);
  }

  restartWith(records: readonly MetadataRecord[]): void {
    const { node, world } = this;
    node.stop();
    this.runUntil(() => node.state === 'down');
    const thread = new SimThread(world, 'editor');
    const log = QuorumLog.open({
      disk: node.disk.portFor(thread),
      kernels: simKernels,
      clock: new SimClock(thread, node.wall),
      entropy: new SimEntropy(world.random),
      config: { segmentBytes: 1_000_000, segmentMs: 1_000_000_000, fileDeleteDelayMs: 0 },
      group: METADATA_QUORUM,
      directory: `/data/${METADATA_TOPIC_DIRECTORY}`,
      isClean: true,
      self: voterOf(1),
      configured: { kraftVersion: 0, voters: [voterOf(1)] },
    });
    if (!(log instanceof QuorumLog)) assert.fail(String(log));
    if (records.length > 0) assert.equal(log.append(records, log.lastEpoch, node.wall.nowMs()), null);
    assert.equal(log.close(true), null);
    node.start();
    this.runUntil(() => node.state === 'up');
  }

  /** The partitions that have a directory, by the names of the directories without unique ids. */
  get directories(): string[] {
    const names = [...this.node.disk.tree.parentOf('/data/t-0')!.directory.entries.keys()];
    return names.filter((name) => name.startsWith('t')).map((name) => name.replace(/\.[^-]+/, ''));
  }
}

/** The error and the leader that each partition should get. */
const expected = [
  { errorCode: ErrorCode.NONE, leaderId: -1 },
  { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, leaderId: OTHER.nodeId },
  { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, leaderId: OTHER.nodeId },
];
const partitions = [LEADS, FOLLOWS, ABSENT];

test('a node opens logs only for its replicas, and answers for other partitions as a broker that does not host them', () => {
  const machine = new Member();
  assert.deepEqual(machine.directories, ['t-0', 't-1']);
  // Replicas do not fall behind in silence.
  machine.runUntil(() => machine.node.log.has('warn', 'cannot fetch records from another broker'));

  const metadata = { request: metadataRequest, response: metadataResponse, version: 12 };
  const described = machine.ask(metadata, { topics: null, allowAutoTopicCreation: false });
  assert.deepEqual(
    described.brokers.map(({ nodeId, host }) => [nodeId, host]),
    [
      [1, 'node'],
      [2, 'other'],
    ],
  );
  assert.deepEqual(
    described.topics[0]!.partitions.map(({ errorCode, leaderId }) => [errorCode, leaderId]),
    [
      [ErrorCode.NONE, 1],
      [ErrorCode.NONE, 2],
      [ErrorCode.NONE, 2],
    ],
  );

  const offsets = machine.ask(
    { request: listOffsetsRequest, response: listOffsetsResponse, version: 7 },
    {
      replicaId: -1,
      isolationLevel: 0,
      topics: [{ name: 't', partitions: partitions.map((partitionIndex) => ({ partitionIndex, timestamp: -1n })) }],
    },
  );
  assert.deepEqual(
    offsets.topics[0]!.partitions.map(({ errorCode }) => errorCode),
    expected.map(({ errorCode }) => errorCode),
  );

  const records = makeBatch({ baseOffset: 0, timestamps: [machine.node.wall.nowMs()] });
  const produced = machine.ask(
    { request: produceRequest, response: produceResponse, version: 12 },
    {
      acks: -1,
      timeoutMs: 1000,
      topicData: [{ name: 't', partitionData: partitions.map((index) => ({ index, records })) }],
    },
  );
  assert.deepEqual(
    produced.responses[0]!.partitionResponses.map(({ errorCode, currentLeader: { leaderId } }) => ({
      errorCode,
      leaderId,
    })),
    expected,
  );
  assert.deepEqual(produced.nodeEndpoints, [OTHER]);

  const fetched = machine.ask(
    { request: fetchRequest, response: fetchResponse, version: 16 },
    {
      maxWaitMs: 0,
      minBytes: 1,
      topics: [
        {
          topicId: ID,
          partitions: partitions.map((at) => ({ partition: at, fetchOffset: 0, partitionMaxBytes: 100_000 })),
        },
      ],
      forgottenTopicsData: [],
    },
  );
  assert.deepEqual(
    fetched.responses[0]!.partitions.map(({ errorCode, currentLeader: { leaderId } }) => ({ errorCode, leaderId })),
    expected,
  );
  assert.deepEqual(fetched.nodeEndpoints, [OTHER]);

  const logDirs = { request: describeLogDirsRequest, response: describeLogDirsResponse, version: 4 };
  const hosted = machine.ask(logDirs, { topics: null }).results.flatMap(({ topics }) => topics);
  assert.deepEqual(
    hosted.flatMap(({ partitions: found }) => found.map(({ partitionIndex }) => partitionIndex)),
    [LEADS, FOLLOWS],
  );
  const [sums] = machine.ask(logDirs, { topics: null, onlySums: true }).results;
  const bytes = hosted[0]!.partitions[0]!.partitionSize;
  assert.ok(bytes > 0);
  assert.deepEqual([sums!.topics, sums!.unlistedReplicas, sums!.unlistedBytes], [[], 2, bytes]);
});

test('a start sets logs aside whose partitions have moved to other nodes, and creates those that have moved here', () => {
  const machine = new Member();
  const moved = [reassignment(ID, LEADS, [2]), reassignment(ID, FOLLOWS, [2])];
  machine.restartWith([...moved, reassignment(ID, ABSENT, [1], UNASSIGNED_DIRECTORY)]);
  assert.deepEqual(machine.directories.toSorted(), ['t-0-stray', 't-1-stray', 't-2']);
  const reports = machine.node.log.lines.filter(({ message }) => /directories are renamed and kept/.test(message));
  assert.deepEqual(
    reports.map(({ fields }) => fields['directories']),
    [2],
  );
});

test('partitions beyond millrace.partitions.max are offline, and lose nothing until it is raised', () => {
  const machine = new Member();
  const { node } = machine;
  const allow = (hostedPartitionsMax: number): void => {
    node.config = { ...node.config, storage: { ...node.config.storage, hostedPartitionsMax } };
  };
  const produced = (): number[] => {
    const records = makeBatch({ baseOffset: 0, timestamps: [node.wall.nowMs()] });
    const partitionData = [LEADS, ADDED].map((index) => ({ index, records }));
    const call = { request: produceRequest, response: produceResponse, version: 12 };
    const { responses } = machine.ask(call, { acks: -1, timeoutMs: 1000, topicData: [{ name: 't', partitionData }] });
    return responses[0]!.partitionResponses.map(({ errorCode, baseOffset }) => errorCode || Number(baseOffset));
  };
  allow(2);
  machine.restartWith([partition(ID, ADDED, 0, [1], UNASSIGNED_DIRECTORY)]);
  assert.deepEqual(produced(), [0, ErrorCode.KAFKA_STORAGE_ERROR]);
  assert.deepEqual(machine.directories, ['t-0', 't-1']);
  allow(1);
  machine.restartWith([]);
  const told = node.log.lines.filter(({ fields }) => 'millrace.partitions.max' in fields);
  assert.deepEqual(
    told.map(({ level, fields }) => [level, fields['millrace.partitions.max'], fields['first']]),
    [
      ['error', 2, 't-3'],
      ['error', 1, 't-1'],
    ],
  );
  node.stop();
  machine.runUntil(() => node.state === 'down');
  assert.ok(node.disk.tree.parentOf('/data/t-0')!.directory.entries.has('.kafka_cleanshutdown'));
  allow(3);
  machine.restartWith([]);
  assert.deepEqual(produced(), [1, 0]);
  assert.deepEqual(machine.directories, ['t-0', 't-1', 't-3']);
});

test('DescribeLogDirs leaves out a log that is offline, and does not call it empty', () => {
  const machine = new Member();
  const { node } = machine;
  node.config = { ...node.config, storage: { ...node.config.storage, hostedPartitionsMax: 1 } };
  machine.restartWith([]);
  const logDirs = { request: describeLogDirsRequest, response: describeLogDirsResponse, version: 4 };
  const listed = machine.ask(logDirs, { topics: null }).results.flatMap(({ topics }) => topics);
  assert.deepEqual(
    listed.flatMap(({ partitions: found }) => found.map(({ partitionIndex }) => partitionIndex)),
    [LEADS],
  );
});

test('a node without others does not start with more partitions than it has space for, also after a crash', () => {
  const machine = new SmallNode();
  const { node } = machine;
  const topics = [{ name: 't', numPartitions: 3, replicationFactor: 1, assignments: [], configs: [] }];
  const creation = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
  machine.ask(creation, { topics, timeoutMs: 1000, validateOnly: false });
  node.kill();
  node.config = { ...node.config, storage: { ...node.config.storage, hostedPartitionsMax: 2 } };
  node.start();
  machine.runUntil(() => node.state !== 'starting');
  assert.match(node.exits.at(-1)?.reason ?? '', /has 3 partitions\. Raise millrace\.partitions\.max/);
});

test('a new topic waits until a deleted one has left the space that it needs', () => {
  const machine = new SmallNode({ hostedPartitionsMax: 1 });
  const { disk, log } = machine.node;
  const create = (name: string): number => {
    const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
    const creation = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
    return machine.ask(creation, { topics }).topics[0]!.errorCode;
  };
  const remove = (name: string): void => {
    const deletion = { request: deleteTopicsRequest, response: deleteTopicsResponse, version: 5 };
    machine.ask(deletion, { topicNames: [name], timeoutMs: 1000 });
  };
  const effect = { kind: 'stall', milliseconds: 500 } as const;
  disk.faults.arm({ operations: ['sync'], path: 'offset-checkpoint', times: Infinity, effect });
  for (const name of ['a', 'b', 'c']) {
    assert.equal(create(name), ErrorCode.NONE);
    assert.equal(create('surplus'), ErrorCode.POLICY_VIOLATION);
    const { entries } = disk.tree.parentOf('/data/x')!.directory;
    assert.ok(entries.has(`${name}-0`), 'its log is open when the creation is answered');
    remove(name);
  }
  assert.ok(!log.has('error', 'millrace.partitions.max'));
});
