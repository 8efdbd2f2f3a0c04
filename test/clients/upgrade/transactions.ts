import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel, type Producer } from 'kafkajs';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { fetchOffsets } from '../../processes/chaos/kafkajs.ts';
import { eventLimitMs } from '../../processes/hang_limit.ts';
import { type Ask, askOnce, askPatiently, errorsIn } from '../../processes/patient_requests.ts';
import { recordBatch } from '../../processes/record_batch.ts';
import { WireClient } from '../../processes/wire_client.ts';
import { FIND, PRODUCE, WireProducer } from '../../processes/wire_transactions.ts';
import type { Build, ClusterNode, TwoBuilds } from './two_builds.ts';

const STATE_TOPIC = '__transaction_state';
const TOPIC = 'invoices';
const ENDED = 'receipts';
/** Transactional ids and groups, named after their protocol. */
const ENDED_IDS = ['old', 'new'];
/** The types of key in FindCoordinator. */
const [GROUP, TRANSACTION] = [0, 1];

/** Checks that no transaction begins while `old` runs the release, which has none, and that the others name it. */
export async function checkNoTransactions(cluster: TwoBuilds, old: ClusterNode): Promise<void> {
  const { port } = cluster.seeds.find((seed) => seed !== old)!;
  using client = await WireClient.connect(port);
  const named = `must be upgraded first: ${await idOf(old)}\\.`;
  await rejects(client.askForTopic(STATE_TOPIC, 1, {}, 3), new RegExp(named));
  for (const seed of cluster.seeds) {
    using asked = await WireClient.connect(seed.port);
    const { errorCode } = await askOnce(asked)(FIND, 3, { key: 'billing', keyType: TRANSACTION });
    equal(errorCode, seed === old ? ErrorCode.INVALID_REQUEST : ErrorCode.COORDINATOR_NOT_AVAILABLE);
  }
  const names = (await client.metadata(null)).topics.map(({ name }) => name);
  equal(names.includes(STATE_TOPIC), false);
  match(cluster.output, new RegExp(`transactions are unavailable until all brokers can.*${named}`));
}

/** In an upgraded cluster, commits a transaction while the leader of its partition has gone back to the release. */
export async function checkLateMarker(
  cluster: TwoBuilds,
  restart: (node: ClusterNode, build: Build) => Promise<void>,
): Promise<void> {
  const [other, leader] = cluster.seeds as [ClusterNode, ClusterNode];
  const kafka = kafkaAt(other.port, 100);
  const admin = kafka.admin();
  await admin.connect();
  const replicaAssignment = [{ partition: 0, replicas: [await idOf(leader)] }];
  await admin.createTopics({ topics: [{ topic: TOPIC, replicaAssignment }] });
  const producer = await producerOf(kafka);
  const transaction = await producer.transaction();
  await transaction.send({ topic: TOPIC, messages: [{ value: 'one' }] });
  await cluster.inSync([STATE_TOPIC]);
  const resource = { type: 2, name: STATE_TOPIC, configNames: ['min.insync.replicas'] };
  const { resources } = await admin.describeConfigs({ includeSynonyms: false, resources: [resource] });
  deepEqual(
    resources[0]!.configEntries.map(({ configValue, configSource }) => [configValue, configSource]),
    [['2', OF_THE_TOPIC]],
  );

  await restart(leader, 'released');
  await transaction.commit();
  await producer.disconnect();
  const endOffset = async (): Promise<number> => {
    using client = await WireClient.connect(leader.port);
    return await client.logEndOffset(TOPIC, 0);
  };
  // The coordinator knows why its marker waits.
  const others = cluster.seeds.filter((seed) => seed !== leader).map(({ processes }) => processes.at(-1)!);
  await Promise.any(others.map((node) => node.line(/transactions cannot end.* without transactions; upgrade that/)));
  equal(await endOffset(), 1);
  await restart(leader, 'present');
  while ((await endOffset()) === 1) await sleep(50);
  equal(await endOffset(), 2, 'the record and its marker');
  await admin.disconnect();
}

/** Commits one transaction and aborts the next, in each protocol. Each has a record and an offset. */
export async function endTransactions(cluster: TwoBuilds): Promise<void> {
  using clients = new DisposableStack();
  const connect = async (port: number): Promise<WireClient> => clients.use(await WireClient.connect(port));
  const first = await connect(cluster.seeds[0]!.port);
  const find = async (key: string, keyType: number): Promise<Ask> =>
    askPatiently(await connect((await askPatiently(first)(FIND, 3, { key, keyType })).port));
  await first.askForTopic(ENDED, 1, {}, 3);
  await cluster.inSync([ENDED]);
  const { brokers, topics } = await first.metadata([ENDED]);
  const { port } = brokers.find(({ nodeId }) => nodeId === topics[0]!.partitions[0]!.leader)!;
  const leader = askPatiently(await connect(port), [ErrorCode.NOT_LEADER_OR_FOLLOWER]);
  for (const id of ENDED_IDS) {
    const producer = new WireProducer(id, id === 'new');
    const coordinator = await find(id, TRANSACTION);
    const [roles, ofGroup] = [
      { coordinator, leader },
      { coordinator, leader: await find(id, GROUP) },
    ];
    await producer.init(roles);
    for (const commits of [true, false]) {
      await producer.send(roles, ENDED, `${id} ${commits ? 'committed' : 'aborted'}`);
      await producer.sendOffset(ofGroup, id, ENDED, commits ? 1 : 2);
      await producer.end(roles, commits);
    }
    while ((await producer.state(roles)) !== 'CompleteAbort') await sleep(20);
  }
  const last = [{ name: ENDED, partitionData: [{ index: 0, records: recordBatch(['end'], Date.now()) }] }];
  deepEqual(errorsIn(await leader(PRODUCE, 11, { acks: -1, timeoutMs: eventLimitMs, topicData: last })), []);
}

/** Checks that clients get the records and offsets that `endTransactions` has committed, and no others. */
export async function checkEndedTransactions(cluster: TwoBuilds): Promise<void> {
  await using clients = new AsyncDisposableStack();
  const kafka = kafkaAt(cluster.seeds[0]!.port, 100);
  const admin = clients.adopt(kafka.admin(), (client) => client.disconnect());
  await admin.connect();
  for (const groupId of ENDED_IDS) {
    const [stored] = await fetchOffsets(admin, groupId, ENDED);
    equal(stored!.offset, '1', groupId);
  }
  const options = { groupId: 'auditors', readUncommitted: false, maxWaitTimeInMs: 50 };
  const consumer = clients.adopt(kafka.consumer(options), (client) => client.disconnect());
  await consumer.connect();
  await consumer.subscribe({ topic: ENDED, fromBeginning: true });
  const read: string[] = [];
  await consumer.run({ autoCommit: false, eachMessage: async ({ message }) => void read.push(String(message.value)) });
  for (const endMs = performance.now() + eventLimitMs; !read.includes('end') && performance.now() < endMs;) {
    await sleep(20);
  }
  deepEqual(read, ['old committed', 'new committed', 'end']);
}

/** The source of a config in DescribeConfigs. */
const OF_THE_TOPIC = 1;

function kafkaAt(port: number, retries: number): Kafka {
  const retry = { retries, initialRetryTime: 50, maxRetryTime: 300 };
  return new Kafka({ brokers: [`127.0.0.1:${port}`], logLevel: logLevel.NOTHING, retry });
}

async function producerOf(kafka: Kafka): Promise<Producer> {
  const producer = kafka.producer({ transactionalId: 'billing' });
  await producer.connect();
  return producer;
}

async function idOf(node: ClusterNode): Promise<number> {
  using client = await WireClient.connect(node.port);
  return (await client.metadata([])).brokers.find(({ port }) => port === node.port)!.nodeId;
}
