/** What the configuration says of the topics in which coordinators store their state. */
import type { NodeConfig } from './node_config.ts';

export interface CoordinatorTopicSize {
  readonly partitions: number;
  /** Null if it is not configured. */
  readonly replicationFactor: number | null;
  readonly segmentBytes: number;
  /** Missing or null if it is not configured. */
  readonly minInsyncReplicas?: number | null;
}

/** Returns how each of these topics is created, by its name. */
export function coordinatorTopicSizes({ groups, transactions, shares }: NodeConfig) {
  const sizeOf = (config: typeof transactions | typeof shares): CoordinatorTopicSize => ({
    partitions: config.topicPartitions,
    replicationFactor: config.topicReplicationFactor,
    segmentBytes: config.topicSegmentBytes,
    minInsyncReplicas: config.topicMinInsyncReplicas,
  });
  const offsets: CoordinatorTopicSize = {
    partitions: groups.offsetsTopicPartitions,
    replicationFactor: groups.offsetsTopicReplicationFactor,
    segmentBytes: groups.offsetsTopicSegmentBytes,
  };
  return {
    __consumer_offsets: offsets,
    __transaction_state: sizeOf(transactions),
    __share_group_state: sizeOf(shares),
  };
}

/**
 * Returns the configs that keep a coordinator's log whole, or none for any other topic. Retention would remove the groups and
 * transactional ids that have not changed for a while, and an unclean election can tear transactions.
 */
export function protectiveConfigs(topic: string): Readonly<Record<string, string>> {
  switch (topic) {
    case '__consumer_offsets':
      return { 'cleanup.policy': 'compact' };
    case '__transaction_state':
      return { 'cleanup.policy': 'compact', 'unclean.leader.election.enable': 'false' };
    case '__share_group_state':
      // The share coordinator deletes the old records of this log itself.
      return { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' };
    default:
      return {};
  }
}
