import { protectiveConfigs } from '../config/coordinator_topics.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { createTopicsRequest, createTopicsResponse } from '../protocol/schema/19_create_topics.ts';
import { deleteTopicsRequest, deleteTopicsResponse } from '../protocol/schema/20_delete_topics.ts';
import { createPartitionsRequest, createPartitionsResponse } from '../protocol/schema/37_create_partitions.ts';
import { ZERO_UUID } from '../base/uuid.ts';
import { accepted, AdminError, orFailure, unlessDenied } from './admin_error.ts';
import { distinctNodes } from './brokers.ts';
import type { ClusterClient } from './cluster_client.ts';
import { retentionDangers } from './config_dangers.ts';
import { configList, describeConfigs } from './configs.ts';
import { partitionsToCreate } from './coordinator_partitions.ts';
import { replicaSizes } from './log_dirs.ts';
import { addingReplicas, withoutMoves, type AddingReplicas } from './moves/reassignments.ts';
import { withoutOfflineLeaders } from './newest_leaders.ts';
import { listOffsets } from './offsets.ts';
import {
  checkedName,
  existingTopics,
  known,
  partitionName,
  partitionsOf,
  type PartitionState,
  type TopicMetadata,
} from './partitions.ts';
import type { TopicRow } from './shapes/live.ts';
import type { CreatedTopic, NewPartitions, NewTopic, TopicDescription } from './shapes/topics.ts';

/** What the metadata alone says about a topic. */
export type TopicSummary = Pick<
  TopicRow,
  'name' | 'isInternal' | 'partitions' | 'replicationFactor' | 'underReplicated' | 'offline'
>;

/** Only the controller knows the moves, and only a leader knows that its lone log is offline. A list must not hang with them. */
const DETAILS_WAIT_MS = 1000;

export async function listTopics(cluster: ClusterClient): Promise<TopicSummary[]> {
  const topics = await existingTopics(cluster, null);
  const partitions = topics.flatMap(partitionsOf);
  const incomplete = partitions.filter(({ isr, replicas }) => isr.length < replicas.length);
  using fork = cluster.fork();
  const late = fork.pause(DETAILS_WAIT_MS);
  const moves = addingUnlessLate(cluster, incomplete);
  const [adding, lagging, confirmed] = await Promise.all([
    moves,
    Promise.race([moves.then((added) => withoutMoves(fork, incomplete, added)), late.then(() => incomplete)]),
    // An advertised address can reject this client, which must not fail the list.
    Promise.race([orFailure(withoutOfflineLeaders(fork, partitions)), late.then(() => partitions)]),
  ]);
  const leaderless = (confirmed instanceof AdminError ? partitions : confirmed).filter(({ leader }) => leader === null);
  const offline = new Set(leaderless.map(partitionName));
  const underReplicated = lagging.filter((one) => !offline.has(partitionName(one)));
  const laggingOf = Map.groupBy(underReplicated, ({ topic }) => topic);
  const leaderlessOf = Map.groupBy(leaderless, ({ topic }) => topic);
  return topics.map((topic) => ({
    ...summaryOf(topic, adding),
    underReplicated: laggingOf.get(topic.name)?.length ?? 0,
    offline: leaderlessOf.get(topic.name)?.length ?? 0,
  }));
}

export async function describeTopic(cluster: ClusterClient, name: string): Promise<TopicDescription> {
  const topics = await existingTopics(cluster, [name]);
  const states = partitionsOf(topics[0]!);
  const [starts, ends, sizes, configs, adding] = await Promise.all([
    listOffsets(cluster, states, 'earliest', { topics }),
    listOffsets(cluster, states, 'latest', { topics }),
    replicaSizes(cluster, states),
    unlessDenied(describeConfigs(cluster, { topic: name })),
    addingUnlessLate(cluster, states),
  ]);
  const partitions = states.map(({ topic, ...state }, at) => ({
    ...state,
    startOffset: starts.offsets[at]!.offset,
    endOffset: ends.offsets[at]!.offset,
    sizeBytes: sizes.bytesOf({ topic, ...state }, state.leader),
  }));
  const { isInternal, replicationFactor } = summaryOf(topics[0]!, adding);
  const missing = distinctNodes(sizes.missing, starts.missing, ends.missing);
  return { name, topicId: topics[0]!.topicId, isInternal, replicationFactor, partitions, configs, missing };
}

export async function createTopic(cluster: ClusterClient, topic: NewTopic): Promise<CreatedTopic> {
  const { name, partitions, replicationFactor = -1, configs = {}, dryRun = false } = topic;
  const timeoutMs = cluster.options.requestTimeoutMs;
  const topics = [
    {
      name: checkedName(name),
      numPartitions: (await partitionsToCreate(cluster, name, partitions)) ?? -1,
      replicationFactor,
      assignments: [],
      // Apache Kafka sets the protective configs only if it creates the topic itself.
      configs: configList({ ...protectiveConfigs(name), ...configs }),
    },
  ];
  const response = await cluster.askAny(CREATE_TOPICS, { topics, timeoutMs, validateOnly: dryRun }, timeoutMs);
  const created = accepted(response.topics[0]!, `topic ${name}`);
  if (!dryRun) await untilVisible(cluster, name, (count) => count > 0);
  return {
    name,
    partitions: known(created.numPartitions),
    replicationFactor: known(created.replicationFactor),
    dryRun,
    warnings: retentionDangers({ set: configs }),
  };
}

/** Looks up topics that are about to lose records or get partitions. Rejects internal ones, because both changes break them. */
export async function ordinaryTopics(cluster: ClusterClient, names: readonly string[]): Promise<TopicMetadata[]> {
  const topics = await existingTopics(cluster, names);
  const internal = topics.find(({ isInternal }) => isInternal);
  if (internal === undefined) return topics;
  throw new AdminError(
    'invalid',
    `topic ${internal.name} is internal: the brokers depend on its partitions and records`,
  );
}

/** Deletes by id, so a topic of the same name that was created since the user has confirmed stays. */
export async function deleteTopic(cluster: ClusterClient, { name, topicId }: TopicMetadata): Promise<void> {
  const timeoutMs = cluster.options.requestTimeoutMs;
  const topics = [{ name: topicId === ZERO_UUID ? name : null, topicId }];
  const { responses } = await cluster.askAny(
    DELETE_TOPICS,
    (version) => (version >= 6 ? { topics, timeoutMs } : { topicNames: [name], timeoutMs }),
    timeoutMs,
  );
  if (responses[0]!.errorCode === ErrorCode.UNKNOWN_TOPIC_ID) {
    throw new AdminError('not-found', `topic ${name} was deleted meanwhile; a new topic with its name stays`);
  }
  accepted(responses[0]!, `topic ${name}`);
  await untilVisible(cluster, name, (count) => count === 0);
}

export async function addPartitions(
  cluster: ClusterClient,
  { topic, count, dryRun = false }: NewPartitions,
): Promise<NewPartitions> {
  const present = (await ordinaryTopics(cluster, [topic]))[0]!.partitions.length;
  if (count <= present) {
    throw new AdminError(
      'invalid',
      `the number of partitions can only grow, and topic ${topic} has ${present} already`,
    );
  }
  const timeoutMs = cluster.options.requestTimeoutMs;
  const body = { topics: [{ name: topic, count, assignments: null }], timeoutMs, validateOnly: dryRun };
  accepted((await cluster.askAny(CREATE_PARTITIONS, body, timeoutMs)).results[0]!, `topic ${topic}`);
  if (!dryRun) await untilVisible(cluster, topic, (now) => now >= count);
  return { topic, count, dryRun };
}

async function addingUnlessLate(
  cluster: ClusterClient,
  partitions: readonly PartitionState[],
): Promise<AddingReplicas> {
  using fork = cluster.fork();
  return await Promise.race([addingReplicas(fork, partitions), fork.pause(DETAILS_WAIT_MS).then(() => null)]);
}

function summaryOf(
  { name, isInternal, partitions }: TopicMetadata,
  adding: AddingReplicas,
): Omit<TopicSummary, 'underReplicated' | 'offline'> {
  const counts = partitions.map(({ partitionIndex: partition, replicaNodes }) => {
    const added = adding?.get(partitionName({ topic: name, partition }));
    return replicaNodes.filter((id) => !added?.includes(id)).length;
  });
  return {
    name,
    isInternal,
    partitions: partitions.length,
    replicationFactor: counts.reduce((least, count) => Math.min(least || Infinity, count), 0),
  };
}

/** Gives the broker a moment to learn what the controller has decided, so that the user's next request sees it. */
async function untilVisible(
  cluster: ClusterClient,
  name: string,
  isDone: (partitions: number) => boolean,
): Promise<void> {
  const check = async (): Promise<void> => {
    const { topics } = await cluster.metadata([name]);
    if (!isDone(topics[0]!.partitions.length)) throw new AdminError('unavailable', 'the broker is behind');
  };
  await orFailure(cluster.retrying(check, VISIBLE_MS));
}

const CREATE_TOPICS = { request: createTopicsRequest, response: createTopicsResponse };
const DELETE_TOPICS = { request: deleteTopicsRequest, response: deleteTopicsResponse };
const CREATE_PARTITIONS = { request: createPartitionsRequest, response: createPartitionsResponse };
const VISIBLE_MS = 2000;
