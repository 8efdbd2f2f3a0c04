import type { ConfigValues } from './values.ts';

/** How the share coordinator stores the progress of share groups. */
export interface ShareConfig {
  /** `share.coordinator.state.topic.num.partitions` */
  readonly topicPartitions: number;
  /** `share.coordinator.state.topic.replication.factor`; null if it is not configured: then as for the topic of the groups. */
  readonly topicReplicationFactor: number | null;
  /** `share.coordinator.state.topic.min.isr`; null if it is not configured. */
  readonly topicMinInsyncReplicas: number | null;
  /** `share.coordinator.state.topic.segment.bytes` */
  readonly topicSegmentBytes: number;
  /** `share.coordinator.snapshot.update.records.per.snapshot` */
  readonly updatesPerSnapshot: number;
  /** `share.coordinator.state.topic.prune.interval.ms` */
  readonly pruneIntervalMs: number;
  /** `share.coordinator.write.timeout.ms` */
  readonly writeTimeoutMs: number;
  /** `group.share.max.share.sessions` */
  readonly sessionsMax: number;
  /** `millrace.shares.bytes.max`: memory of each shard for share partitions, beyond which new ones are rejected. */
  readonly bytesMax: number;
  /** Memory of each shard up to which stored share partitions are loaded. The heap of a shard has space for it. */
  readonly loadedBytesMax: number;
}

export function readShares(values: ConfigValues): ShareConfig {
  const bytesMax = values.number('millrace.shares.bytes.max');
  return {
    topicPartitions: values.number('share.coordinator.state.topic.num.partitions'),
    topicReplicationFactor: values.numberIfWritten('share.coordinator.state.topic.replication.factor'),
    topicMinInsyncReplicas: values.numberIfWritten('share.coordinator.state.topic.min.isr'),
    topicSegmentBytes: values.number('share.coordinator.state.topic.segment.bytes'),
    updatesPerSnapshot: values.number('share.coordinator.snapshot.update.records.per.snapshot'),
    pruneIntervalMs: values.number('share.coordinator.state.topic.prune.interval.ms'),
    writeTimeoutMs: values.number('share.coordinator.write.timeout.ms'),
    sessionsMax: values.number('group.share.max.share.sessions'),
    bytesMax,
    // A shard takes over from brokers that fail.
    loadedBytesMax: 4 * bytesMax,
  };
}
