import { AdminError, orFailure } from './admin_error.ts';
import type { ClusterClient } from './cluster_client.ts';
import { existingTopics, hasId, type TopicMetadata } from './partitions.ts';

/**
 * Like `existingTopics`, but waits while another broker has more partitions or another id for a topic. Metadata that is only
 * seconds old can make a copy incomplete. A broker that does not answer, or lacks the topic, is ignored.
 */
export function agreedTopics(
  cluster: ClusterClient,
  names: readonly string[],
  patienceMs: number,
): Promise<TopicMetadata[]> {
  return cluster.retrying(async () => {
    const topics = await existingTopics(cluster, names);
    const byName = new Map(topics.map((topic) => [topic.name, topic]));
    for (const { nodeId, topic } of await viewsOf(cluster, [...byName.keys()])) {
      const { name, topicId, partitions } = byName.get(topic.name)!;
      if (topic.topicId === topicId && topic.partitions.length <= partitions.length) continue;
      const what = topic.topicId === topicId ? 'more partitions' : 'another id';
      throw new AdminError(
        'unavailable',
        `not all brokers know the latest change of topic ${name} yet: it has ${what} at ${cluster.nameOf(nodeId)}`,
      );
    }
    return topics;
  }, patienceMs);
}

async function viewsOf(
  cluster: ClusterClient,
  names: readonly string[],
): Promise<{ nodeId: number; topic: TopicMetadata }[]> {
  const { brokers } = await cluster.metadata([]);
  if (brokers.length <= 1) return [];
  // A request to a hanging broker must not hold up the caller's connection.
  using fork = cluster.fork();
  const views = brokers.map(async ({ nodeId }) => {
    const view = await orFailure(Promise.race([fork.metadataAt(nodeId, names), fork.pause(WAIT_MS)]));
    if (view === undefined || view instanceof AdminError) return [];
    return (view.topics as TopicMetadata[]).filter(hasId).map((topic) => ({ nodeId, topic }));
  });
  return (await Promise.all(views)).flat();
}

const WAIT_MS = 2000;
