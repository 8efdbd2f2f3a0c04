import type { Address } from './address.ts';
import type { AuthorizerConfig } from './authorizer_config.ts';
import type { DelegationTokenConfig } from './delegation_token_config.ts';
import type { HttpConfig } from './http_config.ts';
import type { ShareConfig } from './share_config.ts';
import type { TelemetryConfig } from './telemetry_config.ts';
import type { QuotaConfig } from './quota_config.ts';
import type { ListenerSasl, MechanismConfig } from './sasl_config.ts';
import type { SecureConfig } from './secure_config.ts';
import type { ListenerTls } from './tls_config.ts';

/**
 * The complete and checked configuration of one node. Values have the units in the field names. It is plain data
 * (structured-cloneable), so that every thread can get a copy. The original texts and their origins are in
 * `ResolvedConfig`.
 */
export interface NodeConfig {
  /** `node.id` (or `broker.id`, its old name). */
  readonly nodeId: number;
  readonly roles: readonly NodeRole[];
  /** `broker.rack` */
  readonly rack: string | null;
  /** Number of shard threads, at least 1. */
  readonly shards: number;
  /** `millrace.start.timeout.ms`: a start that makes no progress for this time fails. */
  readonly startTimeoutMs: number;
  /** `millrace.ssl.dynamic.enable` */
  readonly appliesDynamicTls: boolean;
  /** `millrace.watchdog.exit.ms`: a thread that is stuck for this time ends the node. Infinity for never. */
  readonly watchdogExitMs: number;
  /** `millrace.fast.paths.enable` */
  readonly hasFastPaths: boolean;
  readonly listeners: readonly ListenerConfig[];
  /** Name of the listener that brokers use to connect to each other. One of `listeners` if this node is a broker. */
  readonly interBrokerListener: string;
  readonly links: LinksConfig;
  readonly quorum: QuorumConfig;
  readonly membership: MembershipConfig;
  /** How this node finds its cluster. Null without `millrace.seeds`. Shards do not get it, as it contains secrets. */
  readonly joining: JoiningConfig | null;
  /**
   * Id of the cluster if this node creates one: `CLUSTER_ID`, the environment variable of Kafka's official image. Null
   * means a random id.
   */
  readonly newClusterId: string | null;
  /** Whether the node runs in the container image, which formats empty directories as Kafka's does. */
  readonly isInImage: boolean;
  /** Whether the start file has any config. A power loss can leave it empty, or full of zeros. */
  readonly hasStartFile: boolean;
  /** The file that was read: the start file, or the note of the retention in its place. Null without either. */
  readonly filePath: string | null;
  /**
   * The arguments of the command line that give this configuration: `--config`, `server.properties`. For messages that
   * contain a command.
   */
  readonly commandArguments: readonly string[];
  readonly network: NetworkConfig;
  readonly quotas: QuotaConfig;
  readonly storage: StorageConfig;
  readonly replication: ReplicationConfig;
  readonly topics: TopicDefaults;
  readonly groups: GroupConfig;
  /** `group.coordinator.rebalance.protocols` */
  readonly groupProtocols: readonly string[];
  readonly transactions: TransactionConfig;
  readonly shares: ShareConfig;
  /** Null without `authorizer.class.name`. */
  readonly authorizer: AuthorizerConfig | null;
  readonly http: HttpConfig;
  readonly telemetry: TelemetryConfig;
  readonly delegationTokens: DelegationTokenConfig;
  /** The configs that are not defaults, for DescribeConfigs. Contains only known keys, each once, sorted by name. */
  readonly written: readonly WrittenConfig[];
}

export interface WrittenConfig {
  readonly name: string;
  /** The value as written. Null for passwords and secrets, which are not passed to other threads. */
  readonly text: string | null;
  /** Where it was written: "server.properties:12", "KAFKA_LISTENERS", "--override". */
  readonly place: string;
}

export type NodeRole = 'broker' | 'controller';

export const SECURITY_PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const;

export type SecurityProtocol = (typeof SECURITY_PROTOCOLS)[number];

export interface ListenerConfig {
  /** Name in `listeners`, converted to upper case as in Kafka. Unique. */
  readonly name: string;
  readonly securityProtocol: SecurityProtocol;
  /** Null unless the protocol is SSL or SASL_SSL. */
  readonly tls: ListenerTls | null;
  /** Null unless the security protocol has SASL. */
  readonly sasl: ListenerSasl | null;
  /** Host name or IP address without brackets. '' means every address, both IPv4 and IPv6 if the machine has it. */
  readonly host: string;
  /** 0 lets the kernel choose. */
  readonly port: number;
  /** The address that clients use to connect. Null if the listener is not in `advertised.listeners`. */
  readonly advertised: Address | null;
  /** Whether this is one of `controller.listener.names`, which are for controller traffic and not for clients. */
  readonly isController: boolean;
  /** `listener.name.<name>.max.connections`. 2147483647 if the listener has no limit of its own. */
  readonly connectionsMax: number;
  /** `listener.name.<name>.max.connection.creation.rate`, per second. 2147483647 if it has no limit of its own. */
  readonly connectionCreationRateMax: number;
}

/** How a node connects to other nodes. It contains secrets. */
export interface LinksConfig {
  /** To the first of `controller.listener.names`. */
  readonly toControllers: LinkConfig;
  /** To `inter.broker.listener.name`. */
  readonly toBrokers: LinkConfig;
  /** Whether this node is only a controller, and its configuration names no listener for brokers. */
  readonly lendsToBrokers: boolean;
}

export interface LinkConfig {
  readonly listener: string;
  /** Null unless the protocol of the listener has TLS. */
  readonly tls: ListenerTls | null;
  /** Null unless the protocol of the listener has SASL. */
  readonly login: MechanismConfig | null;
}

/** How a broker keeps its place in the cluster (KIP-631). */
interface MembershipConfig {
  /** `broker.heartbeat.interval.ms` */
  readonly heartbeatIntervalMs: number;
  /** `broker.session.timeout.ms`: a broker is fenced when the controller has heard nothing of it for this time. */
  readonly sessionTimeoutMs: number;
  /** `initial.broker.registration.timeout.ms`: a start that cannot register the broker for this time fails. */
  readonly registrationTimeoutMs: number;
  /** `log.dir.failure.timeout.ms`: a broker stops if it cannot tell the controller of a failed directory for this time. */
  readonly directoryFailureTimeoutMs: number;
  /** `millrace.controlled.shutdown.timeout.ms` */
  readonly controlledShutdownTimeoutMs: number;
  /** `controlled.shutdown.enable`: whether a broker gives its partitions to others before it stops. */
  readonly hasControlledShutdown: boolean;
}

/** How a node forms a cluster with others, or joins one. */
export interface JoiningConfig {
  /** `millrace.seeds` in their canonical form and order. */
  readonly seeds: readonly Address[];
  /** `millrace.cluster.secret` */
  readonly secret: string | null;
  /** `millrace.join.token` */
  readonly token: string | null;
  /** `millrace.join.pins`, in base64. */
  readonly pins: readonly string[];
  /** Null without `millrace.secure`. */
  readonly secure: SecureConfig | null;
  /** `millrace.join.attempts` */
  readonly attemptsMax: number;
  /** `millrace.join.backoff.max.ms` */
  readonly backoffMsMax: number;
  /** `millrace.join.keep.trying` */
  readonly keepsTrying: boolean;
  /** Whether the node has joined a cluster that other seeds have formed. False until that is known. */
  readonly hasJoined: boolean;
  /** `node.id` if it is set. Otherwise the cluster chooses the id. */
  readonly chosenNodeId: number | null;
  /**
   * Whether listeners on every address are advertised with the host of this node's seed, because `advertised.listeners` is
   * not set.
   */
  readonly advertisesSeed: boolean;
}

/** Limits for connections and requests. 2147483647 means no limit. */
export interface NetworkConfig {
  /** `max.connections`: for the whole node. */
  readonly connectionsMax: number;
  /** `max.connections.per.ip` */
  readonly connectionsPerAddressMax: number;
  /** `max.connections.per.ip.overrides`: IP addresses or host names, as written. */
  readonly connectionsPerAddressOverrides: readonly AddressCap[];
  /** `max.connection.creation.rate`: per second, for the whole node. */
  readonly connectionCreationRateMax: number;
  /** `connections.max.idle.ms`. If negative, idle connections are never closed. */
  readonly connectionIdleMsMax: number;
  /** `socket.request.max.bytes`: a larger request closes its connection. */
  readonly requestBytesMax: number;
  /** `millrace.arena.bytes`: memory for the requests of each shard. At least `requestBytesMax`. */
  readonly arenaBytes: number;
  /** `millrace.ring.bytes`: size of each ring between two threads, a power of two. */
  readonly ringBytes: number;
  /** `millrace.frame.idle.ms`: an incomplete request that makes no progress for this time closes its connection. */
  readonly frameIdleMs: number;
  /** `socket.listen.backlog.size` */
  readonly listenBacklog: number;
  /** `fetch.max.bytes`: maximum size of a Fetch response, even if the client asks for more. */
  readonly fetchBytesMax: number;
  /** `max.incremental.fetch.session.cache.slots`: for the whole node. */
  readonly fetchSessionsMax: number;
  /** `request.timeout.ms`: for requests that wait for other nodes or threads. */
  readonly requestTimeoutMs: number;
  /** `max.request.partition.size.limit`: maximum number of partitions in one DescribeTopicPartitions response. */
  readonly describedPartitionsMax: number;
}

export interface AddressCap {
  readonly address: string;
  readonly connectionsMax: number;
}

/** When appended records are flushed to disk, in addition to a topic's `flush.messages` and `flush.ms`. */
export type FlushPolicy = 'never' | 'interval' | 'acknowledged';

export interface StorageConfig {
  /** `log.dirs` (or `log.dir`) as written, never empty. Relative paths start at the working directory. */
  readonly directories: readonly string[];
  /** `metadata.log.dir`, or the first of `directories`. */
  readonly metadataDirectory: string;
  /** `millrace.lost.directories`: ids of log directories that are lost for good. */
  readonly lostDirectories: readonly string[];
  /** `millrace.partitions.max`: number of partitions that this node can host. */
  readonly hostedPartitionsMax: number;
  /** Number of partitions that the cluster can have, and so of rows of the partition table. */
  readonly partitionsMax: number;
  /** `millrace.disk.brake.percent` */
  readonly diskThrottlePercent: number;
  readonly flushPolicy: FlushPolicy;
  /** `millrace.flush.interval.ms`: maximum age of unflushed records with the policy `interval`. */
  readonly flushIntervalMs: number;
  /** `log.flush.scheduler.interval.ms`: how often the logs are checked for `flush.ms`. */
  readonly flushSchedulerIntervalMs: number;
  /** `log.flush.offset.checkpoint.interval.ms` */
  readonly recoveryPointCheckpointIntervalMs: number;
  /** `log.flush.start.offset.checkpoint.interval.ms` */
  readonly logStartOffsetCheckpointIntervalMs: number;
  /** `log.initial.task.delay.ms`: time between the start and the first check of the retention. */
  readonly initialTaskDelayMs: number;
  /** `log.retention.check.interval.ms` */
  readonly retentionCheckIntervalMs: number;
  /** `producer.id.expiration.check.interval.ms` */
  readonly producerExpirationCheckIntervalMs: number;
  /** `num.recovery.threads.per.data.dir` */
  readonly recoveryThreadsPerDirectory: number;
  /** `background.threads` */
  readonly backgroundThreads: number;
  readonly cleaner: CleanerConfig;
  readonly metadata: MetadataStorageConfig;
}

/** Configs of compaction, `log.cleaner.…`. */
export interface CleanerConfig {
  /** `enable` */
  readonly isEnabled: boolean;
  /** `threads`: number of logs that are compacted at once. */
  readonly threads: number;
  /** `backoff.ms`: how often a log to compact is looked for while there is none. */
  readonly backoffMs: number;
  /** `dedupe.buffer.size`: memory for the hashes of keys, for all threads together. */
  readonly keyBytes: number;
  /** `io.buffer.load.factor`: part of that memory that may be used. */
  readonly keyLoadFactor: number;
  /** `io.buffer.size`: memory for reading and writing, for all threads together. */
  readonly bufferBytes: number;
  /** `io.max.bytes.per.second`: limit for reads and writes of all threads together. */
  readonly bytesPerSecondMax: number;
}

/** Configs of the metadata log and its snapshots. */
interface MetadataStorageConfig {
  /** `internal.metadata.log.segment.bytes` if it is set, otherwise `metadata.log.segment.bytes`. */
  readonly segmentBytes: number;
  /** `metadata.log.segment.ms` */
  readonly segmentMs: number;
  /** `metadata.log.max.record.bytes.between.snapshots` */
  readonly bytesBetweenSnapshotsMax: number;
  /** `metadata.log.max.snapshot.interval.ms`. 0 means that only the size of new metadata triggers a snapshot. */
  readonly snapshotIntervalMsMax: number;
  /** `metadata.max.idle.interval.ms` if it is set. 0 means that an idle log gets no no-op records. */
  readonly idleMsMax: number;
  /** `metadata.max.retention.bytes`. Negative means no limit. */
  readonly retentionBytesMax: number;
  /** `metadata.max.retention.ms`. Negative means no limit. */
  readonly retentionMsMax: number;
  /** `internal.metadata.delete.delay.millis` */
  readonly fileDeleteDelayMs: number;
}

/** The metadata quorum: the controllers that store the metadata of the cluster (KIP-595). */
export interface QuorumConfig {
  /** Whether `controller.quorum.voters` contains the voters. If not, they are in the metadata log (KIP-853). */
  readonly hasStaticVoters: boolean;
  /** `controller.quorum.voters` as written. Empty if the voters are in the metadata log. */
  readonly voters: readonly StaticVoter[];
  /**
   * `controller.quorum.bootstrap.servers`, or what takes its place: `millrace.seeds`. If it is empty, a node asks the voters
   * for the leader.
   */
  readonly bootstrapServers: readonly Address[];
  /**
   * Whether the configuration names no other controller. Only then a start with empty directories may create a cluster.
   */
  readonly isOnlyMember: boolean;
  /** Whether this controller becomes a voter by itself (`controller.quorum.auto.join.enable`). */
  readonly joinsItself: boolean;
  /** `millrace.quorum.voters.target` */
  readonly votersTarget: number;
  /** `millrace.quorum.replace.after.ms`. Infinity if a silent voter keeps its place. */
  readonly replaceAfterMs: number;
  /** `controller.quorum.election.timeout.ms` */
  readonly electionTimeoutMs: number;
  /** `controller.quorum.election.backoff.max.ms` */
  readonly electionBackoffMsMax: number;
  /** `controller.quorum.fetch.timeout.ms` */
  readonly fetchTimeoutMs: number;
  /** `controller.quorum.request.timeout.ms` */
  readonly requestTimeoutMs: number;
  /** `controller.quorum.retry.backoff.ms` */
  readonly retryBackoffMs: number;
  /** `controller.quorum.append.linger.ms` */
  readonly appendLingerMs: number;
  /** `controller.quorum.fetch.max.bytes` */
  readonly fetchBytesMax: number;
  /** `controller.quorum.fetch.snapshot.max.bytes` */
  readonly fetchSnapshotBytesMax: number;
}

export interface StaticVoter {
  readonly id: number;
  readonly address: Address;
}

export interface ReplicationConfig {
  /** `replica.lag.time.max.ms` */
  readonly replicaLagMsMax: number;
  /** `replica.fetch.max.bytes` */
  readonly replicaFetchBytesMax: number;
  /** `replica.fetch.response.max.bytes` */
  readonly replicaFetchResponseBytesMax: number;
  /** `replica.fetch.min.bytes` */
  readonly replicaFetchBytesMin: number;
  /** `replica.fetch.wait.max.ms` */
  readonly replicaFetchWaitMsMax: number;
  /** `replica.fetch.backoff.ms`: the longest pause after an error. */
  readonly replicaFetchBackoffMsMax: number;
  /** `replica.socket.timeout.ms` */
  readonly replicaSocketTimeoutMs: number;
  /** `replica.high.watermark.checkpoint.interval.ms` */
  readonly highWatermarkCheckpointIntervalMs: number;
  /** `leader.imbalance.check.interval.seconds`. Infinity if `auto.leader.rebalance.enable` is false. */
  readonly leaderBalanceIntervalMs: number;
  /** `millrace.election.wait.ms` */
  readonly electionWaitMs: number;
  /** `leader.replication.throttled.rate`: how fast this node sends records of throttled partitions to followers. */
  readonly leaderBytesPerSecondMax: number;
  /** `follower.replication.throttled.rate`: how fast this node fetches records of throttled partitions. */
  readonly followerBytesPerSecondMax: number;
}

/** The size of a topic that is created on first use. −1 leaves a number to the active controller. */
interface AutomaticTopicSize {
  readonly numPartitions: number;
  readonly replicationFactor: number;
}

/** Defaults of new topics, and whether topics can be created automatically or deleted. */
export interface TopicDefaults {
  /** `num.partitions` */
  readonly partitions: number;
  /** `default.replication.factor` */
  readonly replicationFactor: number;
  /** `auto.create.topics.enable` */
  readonly autoCreate: boolean;
  /** What this node asks for when it creates a topic on first use. */
  readonly onFirstUse: AutomaticTopicSize;
  /** `delete.topic.enable` */
  readonly deletable: boolean;
  /** The topic configs that follow from this node's `log.*` keys. */
  readonly config: TopicConfig;
}

export type CleanupPolicy = 'delete' | 'compact';
export type TimestampType = 'CreateTime' | 'LogAppendTime';
export type CompressionType = 'producer' | 'uncompressed' | 'gzip' | 'snappy' | 'lz4' | 'zstd';

/**
 * The configs of one topic. Durations and sizes that mean "for ever" or "no limit" keep Kafka's value: -1 or 2^63 - 1.
 * A number cannot hold 2^63 - 1 exactly, so compare it with `>=`, never with `===`.
 */
export interface TopicConfig {
  /** If empty, nothing is ever removed. */
  readonly cleanupPolicy: readonly CleanupPolicy[];
  readonly compressionType: CompressionType;
  readonly compressionGzipLevel: number;
  readonly compressionLz4Level: number;
  readonly compressionZstdLevel: number;
  readonly deleteRetentionMs: number;
  readonly fileDeleteDelayMs: number;
  readonly flushMessages: number;
  readonly flushMs: number;
  readonly indexIntervalBytes: number;
  readonly localRetentionBytes: number;
  readonly localRetentionMs: number;
  readonly maxCompactionLagMs: number;
  readonly maxDecompressedMessageBytes: number;
  readonly maxMessageBytes: number;
  readonly messageTimestampAfterMaxMs: number;
  readonly messageTimestampBeforeMaxMs: number;
  readonly messageTimestampType: TimestampType;
  readonly minCleanableDirtyRatio: number;
  readonly minCompactionLagMs: number;
  readonly minInsyncReplicas: number;
  readonly preallocate: boolean;
  /** `producer.id.expiration.ms` of the node. Topics have no such config of their own. */
  readonly producerIdExpirationMs: number;
  readonly remoteStorageEnable: boolean;
  readonly retentionBytes: number;
  readonly retentionMs: number;
  readonly segmentBytes: number;
  readonly segmentIndexBytes: number;
  readonly segmentJitterMs: number;
  readonly segmentMs: number;
  readonly uncleanLeaderElectionEnable: boolean;
  /** `transaction.partition.verification.enable` of the node. Topics have no such config of their own. */
  readonly verifiesTransactions: boolean;
}

/** Consumer groups and the topic that stores them. */
export interface GroupConfig {
  /** `offsets.topic.num.partitions` */
  readonly offsetsTopicPartitions: number;
  /** `offsets.topic.replication.factor`; null if it is not configured: then 3, or as many as there are brokers. */
  readonly offsetsTopicReplicationFactor: number | null;
  /** `offsets.topic.segment.bytes` */
  readonly offsetsTopicSegmentBytes: number;
  /** `group.initial.rebalance.delay.ms`, but at least a few milliseconds. */
  readonly initialDelayMs: number;
  /** `group.max.size` */
  readonly membersMax: number;
  /** `group.min.session.timeout.ms` */
  readonly sessionTimeoutMsMin: number;
  /** `group.max.session.timeout.ms` */
  readonly sessionTimeoutMsMax: number;
  /** `offset.metadata.max.bytes`, which Kafka counts in characters. */
  readonly metadataCharactersMax: number;
  /** `offsets.retention.minutes`, in milliseconds. */
  readonly retentionMs: number;
  /** `offsets.retention.check.interval.ms` */
  readonly checkIntervalMs: number;
  /** `offsets.commit.timeout.ms` */
  readonly commitTimeoutMs: number;
  /** `millrace.groups.bytes.max`: memory of each shard for groups and offsets, beyond which new ones are rejected. */
  readonly bytesMax: number;
  /** Memory of each shard up to which stored groups are loaded. The heap of a shard has space for it. */
  readonly loadedBytesMax: number;
}

/** Transactions and the topic that stores them. */
export interface TransactionConfig {
  /** `transaction.state.log.num.partitions` */
  readonly topicPartitions: number;
  /** `transaction.state.log.replication.factor`; null if it is not configured: then as for the topic of the groups. */
  readonly topicReplicationFactor: number | null;
  /** `transaction.state.log.min.isr`; null if it is not configured. */
  readonly topicMinInsyncReplicas: number | null;
  /** `transaction.state.log.segment.bytes` */
  readonly topicSegmentBytes: number;
  /** `transaction.max.timeout.ms` */
  readonly timeoutMsMax: number;
  /** `transactional.id.expiration.ms` */
  readonly idExpirationMs: number;
  /** `transaction.remove.expired.transaction.cleanup.interval.ms` */
  readonly expirationCheckIntervalMs: number;
  /** `add.partitions.to.txn.retry.backoff.ms`: the pause before a broker asks a busy coordinator again. */
  readonly addPartitionsBackoffMs: number;
  /** `add.partitions.to.txn.retry.backoff.max.ms`: for how long it does so. */
  readonly addPartitionsBackoffMsMax: number;
  /** `millrace.transactions.bytes.max`: memory of each shard for transactional ids, beyond which new ones are rejected. */
  readonly bytesMax: number;
  /** Memory of each shard up to which stored transactional ids are loaded. The heap of a shard has space for it. */
  readonly loadedBytesMax: number;
}
