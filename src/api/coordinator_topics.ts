import { MIN_INSYNC_KEY, STORED_REPLICAS_KEY } from '../config/replica_defaults.ts';
import { INTERNAL_REPLICAS, TRANSACTIONS_MIN_INSYNC } from '../controller/internal_replicas.ts';
import { mayReturn } from '../controller/replica_placer.ts';
import { isActive } from '../metadata/cluster_image.ts';
import { isCoordinatorTopic, OFFSETS_TOPIC, type CoordinatorTopic } from '../metadata/topic_image.ts';
import type { NewTopic } from './automatic_topics.ts';
import type { ApiHost } from './host.ts';

/** Returns how the topic that stores groups or transactions is created. Its configs are those of Apache Kafka. */
export function coordinatorTopic(name: CoordinatorTopic, host: ApiHost): NewTopic {
  const isOfGroups = name === OFFSETS_TOPIC;
  const { offsetsTopic, transactionsTopic } = host.node;
  const { partitions, replicationFactor, segmentBytes } = isOfGroups ? offsetsTopic : transactionsTopic;
  const replicas = replicationFactor ?? defaultReplicas(host);
  const configs = [
    { name: 'compression.type', value: isOfGroups ? 'producer' : 'uncompressed' },
    COMPACTED,
    { name: 'segment.bytes', value: String(segmentBytes) },
  ];
  if (!isOfGroups) {
    configs.push(CLEAN_ELECTIONS);
    // With fewer replicas, this minimum would leave none to spare. The controller sets it when the topic has grown.
    const minimum =
      transactionsTopic.minInsyncReplicas ?? (replicas >= INTERNAL_REPLICAS ? TRANSACTIONS_MIN_INSYNC : null);
    if (minimum !== null) configs.push({ name: MIN_INSYNC_KEY, value: String(minimum) });
  }
  return { name, numPartitions: partitions, replicationFactor: replicas, assignments: [], configs };
}

/** Without a configured factor: three replicas, or as many as there are brokers. Others follow when brokers join. */
function defaultReplicas({ image, node }: ApiHost): number {
  // With a stored replication factor, other topics get replicas on a broker that is down. So do these.
  const countsAbsent = image.configs.ofBroker(node.nodeId).cluster.has(STORED_REPLICAS_KEY);
  const brokers = [...image.cluster.brokers.values()].filter(countsAbsent ? mayReturn : isActive);
  return Math.max(1, Math.min(INTERNAL_REPLICAS, brokers.length));
}

/**
 * Adds the configs that keep a coordinator's log whole, if the client that creates it has not set them. Retention would
 * remove the groups and transactional ids that have not changed for a while, and an unclean election can tear transactions.
 */
export function withProtectiveConfigs<Topic extends NewTopic>(topic: Topic): Topic {
  if (!isCoordinatorTopic(topic.name)) return topic;
  const wanted = topic.name === OFFSETS_TOPIC ? [COMPACTED] : [COMPACTED, CLEAN_ELECTIONS];
  const missing = wanted.filter(({ name }) => !topic.configs.some((config) => config.name === name));
  return { ...topic, configs: [...topic.configs, ...missing] };
}

const COMPACTED = { name: 'cleanup.policy', value: 'compact' };
const CLEAN_ELECTIONS = { name: 'unclean.leader.election.enable', value: 'false' };
