import { counter, gauge, PARTITION, TOPIC, type Label } from './metric.ts';

const ofNode = (name: string, help: string) => gauge(`kafka_server_replicamanager_${name}`, help);
const ofPartition = (name: string, help: string) => gauge(name, help, TOPIC, PARTITION);
const DIRECTORY: Label = { name: 'directory', bound: 'the log directories of the node' };

export const REPLICATION_METRICS = {
  replicas: ofNode('partitioncount', 'Replicas on this node.'),
  leaders: ofNode('leadercount', 'Partitions that this node leads.'),
  underReplicated: ofNode(
    'underreplicatedpartitions',
    'Partitions that this node leads, with fewer in-sync replicas than their replication factor.',
  ),
  underMinIsr: ofNode(
    'underminisrpartitioncount',
    'Partitions that this node leads, with fewer in-sync replicas than min.insync.replicas.',
  ),
  atMinIsr: ofNode(
    'atminisrpartitioncount',
    'Partitions that this node leads, with exactly min.insync.replicas in-sync replicas.',
  ),
  reassigning: ofNode('reassigningpartitions', 'Partitions that this node leads and whose replicas are moving.'),
  offline: ofNode('offlinereplicacount', 'Replicas on this node whose log or log directory has failed.'),
  isrShrinks: counter(
    'kafka_server_replicamanager_isrshrinks_total',
    'Times that this node, as a leader, had followers taken out of the in-sync replicas.',
  ),
  isrExpansions: counter(
    'kafka_server_replicamanager_isrexpands_total',
    'Times that this node, as a leader, had a follower added to the in-sync replicas.',
  ),
  isrChangesRefused: counter(
    'kafka_server_replicamanager_failedisrupdates_total',
    'Changes of the in-sync replicas that the controller has refused.',
  ),
};

/** Only the leader of a partition reports these. */
export const PARTITION_METRICS = {
  partitions: gauge('kafka_topic_partitions', 'Partitions of the topic. The active controller reports it.', TOPIC),
  highWatermark: ofPartition('kafka_topic_partition_current_offset', 'The high watermark.'),
  logStartOffset: ofPartition('kafka_topic_partition_oldest_offset', 'The start of the log.'),
  replicas: ofPartition('kafka_topic_partition_replicas', 'Number of replicas.'),
  replicasCount: ofPartition(
    'kafka_cluster_partition_replicascount',
    'The replication factor. Replicas that a move adds do not count yet.',
  ),
  inSync: ofPartition('kafka_topic_partition_in_sync_replica', 'Number of in-sync replicas.'),
  isPreferred: ofPartition('kafka_topic_partition_leader_is_preferred', '1 if the first replica leads, else 0.'),
  isUnderReplicated: ofPartition(
    'kafka_topic_partition_under_replicated_partition',
    '1 if there are fewer in-sync replicas than the replication factor, else 0.',
  ),
  isUnderMinIsr: ofPartition(
    'kafka_cluster_partition_underminisr',
    '1 if there are fewer in-sync replicas than min.insync.replicas, else 0.',
  ),
  isAtMinIsr: ofPartition(
    'kafka_cluster_partition_atminisr',
    '1 if there are exactly min.insync.replicas in-sync replicas, else 0.',
  ),
};

export const STORAGE_METRICS = {
  logBytes: ofPartition('kafka_log_log_size', 'Bytes in the segments of the replica on this node.'),
  offlineDirectories: gauge('kafka_log_logmanager_offlinelogdirectorycount', 'Log directories that have failed.'),
  isFailed: gauge('millrace_log_directory_failed', '1 if the log directory has failed, else 0.', DIRECTORY),
  isFull: gauge(
    'millrace_log_directory_full',
    '1 while the log directory refuses appends for lack of space, else 0.',
    DIRECTORY,
  ),
  volumeBytes: gauge(
    'millrace_log_directory_size_bytes',
    'Size of the volume of the log directory. It is not measured if millrace.disk.brake.percent is 100.',
    DIRECTORY,
  ),
  freeBytes: gauge('millrace_log_directory_free_bytes', 'Bytes of that volume that the node may still use.', DIRECTORY),
  compactions: counter('millrace_compactions_total', 'Times that a log was compacted.'),
  compactedBytes: counter('millrace_compaction_read_bytes_total', 'Bytes that these logs had before their compaction.'),
  compactionsFailed: counter('millrace_compactions_failed_total', 'Compactions that have failed.'),
  diskRead: gauge(
    'kafka_server_kafkaserver_linux_disk_read_bytes',
    'Bytes that the process has read from disks since its start. Linux only.',
  ),
  diskWritten: gauge(
    'kafka_server_kafkaserver_linux_disk_write_bytes',
    'Bytes that the process has written for disks since its start. Linux only.',
  ),
};
