import { protectiveConfigs } from '../config/coordinator_topics.ts';
import { MIN_INSYNC_KEY, STORED_REPLICAS_KEY } from '../config/replica_defaults.ts';
import { INTERNAL_REPLICAS, TRANSACTIONS_MIN_INSYNC } from '../controller/internal_replicas.ts';
import { mayReturn } from '../controller/replica_placer.ts';
import { isActive } from '../metadata/cluster_image.ts';
import { isCoordinatorTopic, TRANSACTIONS_TOPIC, type CoordinatorTopic } from '../metadata/topic_image.ts';
import type { NewTopic } from './automatic_topics.ts';
import type { ApiHost } from './host.ts';

/** Returns how the topic that stores a coordinator's state is created. Its configs are those of Apache Kafka. */
export function coordinatorTopic(name: CoordinatorTopic, host: ApiHost): NewTopic {
  const isOfTransactions = name === TRANSACTIONS_TOPIC;
  const size = host.node.coordinatorTopics[name];
  const { partitions, replicationFactor, segmentBytes } = size;
  const replicas = replicationFactor ?? defaultReplicas(host);
  const configs = [
    { name: 'compression.type', value: isOfTransactions ? 'uncompressed' : 'producer' },
    { name: 'segment.bytes', value: String(segmentBytes) },
  ];
  // With fewer replicas, this minimum would leave none to spare. The controller sets it when the topic has grown.
  const usualMinimum = isOfTransactions && replicas >= INTERNAL_REPLICAS ? TRANSACTIONS_MIN_INSYNC : null;
  const minimum = size.minInsyncReplicas ?? usualMinimum;
  if (minimum !== null) configs.push({ name: MIN_INSYNC_KEY, value: String(minimum) });
  const topic = { name, numPartitions: partitions, replicationFactor: replicas, assignments: [], configs };
  return withProtectiveConfigs(topic);
}

/** Without a configured factor: three replicas, or as many as there are brokers. Others follow when brokers join. */
function defaultReplicas({ image, node }: ApiHost): number {
  // With a stored replication factor, other topics get replicas on a broker that is down. So do these.
  const countsAbsent = image.configs.ofBroker(node.nodeId).cluster.has(STORED_REPLICAS_KEY);
  const brokers = [...image.cluster.brokers.values()].filter(countsAbsent ? mayReturn : isActive);
  return Math.max(1, Math.min(INTERNAL_REPLICAS, brokers.length));
}

/** Adds the protective configs of a coordinator's log, if the client that creates it has not set them. */
export function withProtectiveConfigs<Topic extends NewTopic>(topic: Topic): Topic {
  if (!isCoordinatorTopic(topic.name)) return topic;
  const missing = Object.entries(protectiveConfigs(topic.name))
    .map(([name, value]) => ({ name, value }))
    .filter(({ name }) => !topic.configs.some((config) => config.name === name));
  return { ...topic, configs: [...topic.configs, ...missing] };
}
