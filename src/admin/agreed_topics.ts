import { ErrorCode } from '../protocol/errors.ts';
import type { MetadataResponse } from '../protocol/schema/03_metadata.ts';
import { AdminError, orFailure, type Permission } from './admin_error.ts';
import type { ClusterClient } from './cluster_client.ts';
import { existingTopics, hasId, type TopicMetadata } from './partitions.ts';
import { untilSilent } from './silence.ts';

/**
 * Like `existingTopics`, but waits while another broker has another id, more partitions or a newer leader for a topic. Metadata
 * that is only seconds old can make a copy incomplete. A broker that does not answer, or lacks the topic, is ignored.
 */
export function agreedTopics(
  cluster: ClusterClient,
  names: readonly string[],
  patienceMs: number,
  needed?: Permission,
): Promise<TopicMetadata[]> {
  return cluster.retrying(async () => {
    const topics = await existingTopics(cluster, names, needed);
    const byName = new Map(topics.map((topic) => [topic.name, topic]));
    const views = await viewsOf(cluster, (fork, nodeId) => fork.metadataAt(nodeId, [...byName.keys()]));
    for (const { nodeId, view } of views) {
      for (const topic of (view.topics as TopicMetadata[]).filter(hasId)) {
        const change = changeIn(topic, byName.get(topic.name)!);
        if (change === null) continue;
        throw new AdminError(
          'unavailable',
          `not all brokers know the latest change of topic ${topic.name} yet: it has ${change} at ${cluster.nameOf(nodeId)}`,
        );
      }
    }
    return topics;
  }, patienceMs);
}

/** Describes topics. One is unknown only if no broker that answers has it, because the first may have old metadata. */
export async function topicsAtAnyBroker(
  cluster: ClusterClient,
  names: readonly string[],
): Promise<MetadataResponse['topics']> {
  const { topics } = await cluster.metadata(names);
  const unknown = topics.filter(({ errorCode }) => errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  if (unknown.length === 0) return topics;
  const unknownNames = unknown.map(({ name }) => name!);
  const views = await viewsOf(cluster, (fork, nodeId) => fork.metadataAt(nodeId, unknownNames));
  const found = views.flatMap(({ view }) => view.topics).filter(({ errorCode }) => errorCode === ErrorCode.NONE);
  const byName = new Map(found.map((topic) => [topic.name, topic]));
  return topics.map((topic) => byName.get(topic.name) ?? topic);
}

/** Says how `other` has partitions that `own` lacks, or returns null. Both are views of topics with the same name. */
export function furtherPartitionsIn(
  other: Omit<TopicMetadata, 'name'>,
  own: Omit<TopicMetadata, 'name'>,
): string | null {
  if (other.topicId !== own.topicId) return 'another id';
  return other.partitions.length > own.partitions.length ? 'more partitions' : null;
}

function changeIn(other: TopicMetadata, own: TopicMetadata): string | null {
  const further = furtherPartitionsIn(other, own);
  if (further !== null) return further;
  const states = new Map(own.partitions.map((one) => [one.partitionIndex, one]));
  const hasMoved = other.partitions.some(({ partitionIndex, leaderId, leaderEpoch }) => {
    const state = states.get(partitionIndex)!;
    // A leader whose log is offline names no leader, and the epoch before its own. No wait would change that.
    const isOffline = state.leaderId < 0 && state.offlineReplicas.includes(leaderId);
    if (isOffline && leaderEpoch === state.leaderEpoch + 1) return false;
    return leaderEpoch > state.leaderEpoch && leaderId !== state.leaderId;
  });
  return hasMoved ? 'a newer leader' : null;
}

/** Asks all brokers the same, if there are several. Leaves out those that fail or are silent. */
export async function viewsOf<View>(
  cluster: ClusterClient,
  ask: (fork: ClusterClient, nodeId: number) => Promise<View>,
): Promise<{ nodeId: number; view: View }[]> {
  const { brokers } = await cluster.metadata([]);
  if (brokers.length <= 1) return [];
  // A request to a hanging broker must not hold up the caller's connection.
  using fork = cluster.fork();
  const views = brokers.map(async ({ nodeId }) => {
    const view = await orFailure(Promise.race([ask(fork, nodeId), untilSilent(fork)]));
    return view === undefined || view instanceof AdminError ? [] : [{ nodeId, view }];
  });
  return (await Promise.all(views)).flat();
}
