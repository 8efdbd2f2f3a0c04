import { resolveListeners } from './listeners.ts';
import type {
  AddressCap,
  FlushPolicy,
  GroupConfig,
  NetworkConfig,
  NodeConfig,
  NodeRole,
  ReplicationConfig,
  StorageConfig,
  TopicDefaults,
  TransactionConfig,
} from './node_config.ts';
import { parseAddressCaps } from './address_caps.ts';
import { readAuthorizer } from './authorizer_config.ts';
import { readDelegationTokens } from './delegation_token_config.ts';
import { checkGroupKeys } from './group_settings.ts';
import { readHttpConfig } from './http_config.ts';
import { readTelemetryConfig } from './telemetry_config.ts';
import { readJoining } from './joining_keys.ts';
import type { JaasFile } from './jaas.ts';
import { NodeSasl } from './node_sasl.ts';
import { checkOrder } from './ordered_keys.ts';
import type { Findings } from './problems.ts';
import { readQuorum, readVoters } from './quorum_checks.ts';
import { readQuotaConfig } from './quota_config.ts';
import { readShares } from './share_config.ts';
import { retentionMs, topicConfigOfNode } from './topic_config.ts';
import { InvalidValue } from './value.ts';
import type { ConfigValues } from './values.ts';

/** Facts about this machine on which defaults depend. */
export interface MachineFacts {
  /** Host name that is advertised for listeners on every address. */
  readonly hostName: string;
  /** Number of cores that this process may use, at least 1. The cgroup may allow fewer than the machine has. */
  readonly cores: number;
  /** Memory that this process may use, in bytes. The cgroup may allow less than the machine has. */
  readonly memoryBytes: number;
  /** Where the two numbers come from, in a few words. Shown by `millrace config show --origin`. */
  readonly coresFrom?: string;
  readonly memoryFrom?: string;
  /** Such as `26.15.1`. */
  readonly nodeVersion?: string;
}

/** Facts about this start that are no keys. See `NodeConfig`. */
export interface StartFacts {
  readonly newClusterId: string | null;
  readonly isInImage: boolean;
  readonly hasStartFile: boolean;
  readonly filePath: string | null;
  readonly commandArguments: readonly string[];
  readonly jaasFile: JaasFile | null;
}

const MIB = 1024 * 1024;
/** Maximum of `millrace.shards`. */
export const SHARDS_MAX = 62;
/** By default, all arenas together take a quarter of the memory, but at most this much. */
const ARENAS_BYTES_MAX = 512 * MIB;

/**
 * Without any delay, the first of many consumers that start together gets all partitions, and the group rebalances at
 * once. A member notices this only with its next heartbeat, seconds later.
 */
const INITIAL_DELAY_MS_MIN = 5;

/**
 * Default number of shards: one for each core, but only one on two cores. There the second core is needed by the
 * control thread, background tasks and the kernel, and a second shard would cost more than it brings (docs/tuning.md).
 */
export function defaultShards(cores: number): number {
  return cores < 3 ? 1 : Math.min(SHARDS_MAX, Math.floor(cores));
}

/**
 * Builds the configuration of a node and checks that all values fit together. Returns null if `findings` has errors.
 */
export function buildNodeConfig(
  values: ConfigValues,
  machine: MachineFacts,
  { newClusterId, isInImage, hasStartFile, filePath, commandArguments, jaasFile }: StartFacts,
  findings: Findings,
): NodeConfig | null {
  const errorsBefore = findings.errors.length;
  const roles = readRoles(values, findings);
  const nodeId = readNodeId(values, findings);
  const voters = readVoters(values, findings);
  const voterAddress = voters?.find(({ id }) => id === nodeId)?.address ?? null;
  const sasl = new NodeSasl(values, jaasFile, findings);
  const set = resolveListeners(values, roles, machine.hostName, voterAddress, sasl, findings);
  const member = { nodeId, roles, listeners: set?.listeners ?? null };
  const quorum = readQuorum(values, member, voters, findings);
  const joining = readJoining(values, set?.links ?? null, findings);
  const shards = values.numberOrNull('millrace.shards') ?? defaultShards(machine.cores);
  const network = readNetwork(values, machine, shards, findings);
  const storage = readStorage(values, findings);
  const replication = readReplication(values, findings);
  const authorizer = readAuthorizer(values, findings);
  const telemetry = readTelemetryConfig(values, findings);
  const http = readHttpConfig(values, set, findings);
  const hasSasl = set?.listeners.some(({ securityProtocol }) => securityProtocol.startsWith('SASL')) ?? false;
  const delegationTokens = readDelegationTokens(values, hasSasl, findings);
  checkTopicDefaults(values, findings);
  checkGroupKeys(values, findings);
  checkOrder(values, findings);
  if (set === null || findings.errors.length > errorsBefore) return null;
  return {
    nodeId,
    roles,
    rack: values.textOrNull('broker.rack'),
    shards,
    appliesDynamicTls: values.boolean('millrace.ssl.dynamic.enable'),
    startTimeoutMs: values.number('millrace.start.timeout.ms'),
    watchdogExitMs: values.number('millrace.watchdog.exit.ms') || Infinity,
    hasFastPaths: values.boolean('millrace.fast.paths.enable'),
    listeners: set.listeners,
    interBrokerListener: set.interBrokerListener,
    links: set.links,
    quorum,
    membership: {
      // Without a pause, a broker and the controller in the same node would call each other without end.
      heartbeatIntervalMs: Math.max(1, values.number('broker.heartbeat.interval.ms')),
      sessionTimeoutMs: values.number('broker.session.timeout.ms'),
      registrationTimeoutMs: values.number('initial.broker.registration.timeout.ms'),
      directoryFailureTimeoutMs: values.number('log.dir.failure.timeout.ms'),
      controlledShutdownTimeoutMs: values.number('millrace.controlled.shutdown.timeout.ms'),
      hasControlledShutdown: values.boolean('controlled.shutdown.enable'),
    },
    joining,
    newClusterId,
    isInImage,
    hasStartFile,
    filePath,
    commandArguments,
    network,
    quotas: readQuotaConfig(values),
    storage,
    replication,
    topics: readTopicDefaults(values),
    groups: readGroups(values, machine, shards),
    groupProtocols: values.list('group.coordinator.rebalance.protocols'),
    transactions: readTransactions(values, machine, shards),
    shares: readShares(values),
    authorizer,
    http,
    telemetry,
    delegationTokens,
    written: [...values.all()]
      .filter(({ origin }) => origin.kind !== 'default')
      .map(({ key, text, isSecret, origin }) => ({
        name: key.name,
        text: isSecret ? null : text,
        place: origin.place,
      })),
  };
}

function readRoles(values: ConfigValues, findings: Findings): readonly NodeRole[] {
  const roles = values.list('process.roles') as readonly NodeRole[];
  if (roles.length === 0) findings.error(values, 'process.roles', 'must be broker, controller, or both');
  return roles;
}

function readNodeId(values: ConfigValues, findings: Findings): number {
  const nodeId = values.number('node.id');
  const brokerId = values.number('broker.id');
  if (!values.isWritten('broker.id') || brokerId === -1) return nodeId;
  if (brokerId < 0) findings.error(values, 'broker.id', 'must be at least 0');
  if (!values.isWritten('node.id')) return brokerId;
  if (brokerId !== nodeId) findings.error(values, 'broker.id', `must be the same as node.id, which is ${nodeId}`);
  return nodeId;
}

function readNetwork(values: ConfigValues, machine: MachineFacts, shards: number, findings: Findings): NetworkConfig {
  const requestBytesMax = longestRequest(values, machine, shards);
  const ringBytes = values.number('millrace.ring.bytes');
  if (!Number.isInteger(Math.log2(ringBytes))) {
    findings.error(values, 'millrace.ring.bytes', 'must be a power of two');
  }
  for (const key of ['socket.receive.buffer.bytes', 'socket.send.buffer.bytes'] as const) {
    const bytes = values.number(key);
    if (bytes < -1 || bytes === 0) {
      findings.error(values, key, 'must be at least 1, or -1 for the default of the operating system');
    }
  }
  return {
    connectionsMax: values.number('max.connections'),
    connectionsPerAddressMax: values.number('max.connections.per.ip'),
    connectionsPerAddressOverrides: readAddressCaps(values, findings),
    connectionCreationRateMax: values.number('max.connection.creation.rate'),
    connectionIdleMsMax: values.number('connections.max.idle.ms'),
    requestBytesMax,
    arenaBytes: arenaBytes(values, machine, shards, requestBytesMax, findings),
    ringBytes,
    frameIdleMs: values.number('millrace.frame.idle.ms'),
    listenBacklog: values.number('socket.listen.backlog.size'),
    fetchBytesMax: values.number('fetch.max.bytes'),
    fetchSessionsMax: values.number('max.incremental.fetch.session.cache.slots'),
    requestTimeoutMs: values.number('request.timeout.ms'),
    describedPartitionsMax: values.number('max.request.partition.size.limit'),
  };
}

/**
 * Returns the maximum size of a request, `socket.request.max.bytes`. The default is lowered if arenas that hold such
 * requests would take more than half of the memory. A long request is then refused, instead of the process being killed
 * for using too much memory.
 */
function longestRequest(values: ConfigValues, machine: MachineFacts, shards: number): number {
  const bytes = values.number('socket.request.max.bytes');
  const isChosen = ['socket.request.max.bytes', 'millrace.arena.bytes', 'queued.max.request.bytes'] as const;
  if (isChosen.some((key) => values.isWritten(key)) || shards * bytes <= machine.memoryBytes / 2) return bytes;
  return Math.min(bytes, Math.max(8 * MIB, Math.floor(machine.memoryBytes / 4 / shards / MIB) * MIB));
}

/** Returns the size of each shard's arena. It is never smaller than the longest allowed request. */
function arenaBytes(
  values: ConfigValues,
  machine: MachineFacts,
  shards: number,
  requestBytesMax: number,
  findings: Findings,
): number {
  const written = values.numberOrNull('millrace.arena.bytes');
  if (written !== null) {
    if (written < requestBytesMax) {
      findings.error(
        values,
        'millrace.arena.bytes',
        `must be at least socket.request.max.bytes, which is ${requestBytesMax}`,
      );
    }
    return written;
  }
  const queuedBytesMax = values.number('queued.max.request.bytes');
  if (queuedBytesMax > 0 && queuedBytesMax < requestBytesMax) {
    findings.error(
      values,
      'queued.max.request.bytes',
      `must be at least socket.request.max.bytes, which is ${requestBytesMax}, or -1`,
    );
  }
  const all = queuedBytesMax > 0 ? queuedBytesMax : Math.min(ARENAS_BYTES_MAX, machine.memoryBytes / 4);
  const ofOne = Math.floor(all / shards / MIB) * MIB;
  const enough = Math.ceil(requestBytesMax / MIB) * MIB;
  return Math.min(2047 * MIB, Math.max(8 * MIB, enough, ofOne));
}

function readAddressCaps(values: ConfigValues, findings: Findings): readonly AddressCap[] {
  const key = 'max.connections.per.ip.overrides';
  const caps = parseAddressCaps(values.text(key));
  if (caps instanceof InvalidValue) {
    findings.error(values, key, caps.requirement);
    return [];
  }
  if (values.number('max.connections.per.ip') === 0 && caps.length === 0) {
    findings.error(values, 'max.connections.per.ip', `must be at least 1, unless ${key} allows some addresses`);
  }
  return caps;
}

/**
 * Partitions that each cluster can have. Those that other nodes host cost only some hundred bytes, and the memory is used
 * as they are created.
 */
const CLUSTER_PARTITIONS = 262_144;

function readStorage(values: ConfigValues, findings: Findings): StorageConfig {
  const key = values.listOrNull('log.dirs') === null ? 'log.dir' : 'log.dirs';
  const directories = values.list(key).map(withoutTrailingSlash);
  if (directories.length === 0) findings.error(values, key, 'must name at least one directory');
  if (new Set(directories).size < directories.length) {
    findings.error(values, key, 'must not name a directory twice');
  }
  const cordoned = values.list('cordoned.log.dirs').map(withoutTrailingSlash);
  const unknown = cordoned.find((directory) => directory !== '*' && !directories.includes(directory));
  if (unknown !== undefined) {
    findings.error(values, 'cordoned.log.dirs', `contains ${unknown}, which is not in ${key}`);
  }
  const metadataDirectory = values.textOrNull('metadata.log.dir');
  const hostedPartitionsMax = values.number('millrace.partitions.max');
  return {
    directories,
    metadataDirectory: metadataDirectory === null ? (directories[0] ?? '') : withoutTrailingSlash(metadataDirectory),
    lostDirectories: values.list('millrace.lost.directories'),
    hostedPartitionsMax,
    partitionsMax: Math.max(CLUSTER_PARTITIONS, hostedPartitionsMax),
    diskThrottlePercent: values.number('millrace.disk.brake.percent'),
    flushPolicy: values.text('millrace.flush.policy') as FlushPolicy,
    flushIntervalMs: values.number('millrace.flush.interval.ms'),
    flushSchedulerIntervalMs: values.number('log.flush.scheduler.interval.ms'),
    recoveryPointCheckpointIntervalMs: values.number('log.flush.offset.checkpoint.interval.ms'),
    logStartOffsetCheckpointIntervalMs: values.number('log.flush.start.offset.checkpoint.interval.ms'),
    initialTaskDelayMs: values.number('log.initial.task.delay.ms'),
    retentionCheckIntervalMs: values.number('log.retention.check.interval.ms'),
    producerExpirationCheckIntervalMs: values.number('producer.id.expiration.check.interval.ms'),
    recoveryThreadsPerDirectory: values.number('num.recovery.threads.per.data.dir'),
    backgroundThreads: values.number('background.threads'),
    cleaner: {
      isEnabled: values.boolean('log.cleaner.enable'),
      threads: values.number('log.cleaner.threads'),
      backoffMs: values.number('log.cleaner.backoff.ms'),
      keyBytes: values.number('log.cleaner.dedupe.buffer.size'),
      keyLoadFactor: values.number('log.cleaner.io.buffer.load.factor'),
      bufferBytes: values.number('log.cleaner.io.buffer.size'),
      bytesPerSecondMax: values.number('log.cleaner.io.max.bytes.per.second'),
    },
    metadata: {
      segmentBytes:
        values.numberOrNull('internal.metadata.log.segment.bytes') ?? values.number('metadata.log.segment.bytes'),
      segmentMs: values.number('metadata.log.segment.ms'),
      bytesBetweenSnapshotsMax: values.number('metadata.log.max.record.bytes.between.snapshots'),
      snapshotIntervalMsMax: values.number('metadata.log.max.snapshot.interval.ms'),
      // These records only show that an idle quorum can still commit. By default, each controller would sync twice a
      // second for them.
      idleMsMax: values.numberIfWritten('metadata.max.idle.interval.ms') ?? 0,
      retentionBytesMax: values.number('metadata.max.retention.bytes'),
      retentionMsMax: values.number('metadata.max.retention.ms'),
      fileDeleteDelayMs: values.number('internal.metadata.delete.delay.millis'),
    },
  };
}

function withoutTrailingSlash(path: string): string {
  return path.length > 1 ? path.replace(/(?<!\/)\/+$/, '') || '/' : path;
}

function readReplication(values: ConfigValues, findings: Findings): ReplicationConfig {
  const waitMsMax = values.number('replica.fetch.wait.max.ms');
  const lagMsMax = values.number('replica.lag.time.max.ms');
  if (waitMsMax > values.number('replica.socket.timeout.ms')) {
    findings.error(values, 'replica.fetch.wait.max.ms', 'must not be above replica.socket.timeout.ms');
  }
  if (waitMsMax > lagMsMax) {
    findings.error(values, 'replica.fetch.wait.max.ms', 'must not be above replica.lag.time.max.ms');
  }
  const isBalanced = values.boolean('auto.leader.rebalance.enable');
  return {
    replicaLagMsMax: lagMsMax,
    replicaFetchBytesMax: values.number('replica.fetch.max.bytes'),
    replicaFetchResponseBytesMax: values.number('replica.fetch.response.max.bytes'),
    replicaFetchBytesMin: values.number('replica.fetch.min.bytes'),
    replicaFetchWaitMsMax: waitMsMax,
    replicaFetchBackoffMsMax: values.number('replica.fetch.backoff.ms'),
    replicaSocketTimeoutMs: values.number('replica.socket.timeout.ms'),
    highWatermarkCheckpointIntervalMs: values.number('replica.high.watermark.checkpoint.interval.ms'),
    leaderBalanceIntervalMs: isBalanced ? values.number('leader.imbalance.check.interval.seconds') * 1000 : Infinity,
    electionWaitMs: values.number('millrace.election.wait.ms'),
    leaderBytesPerSecondMax: Infinity,
    followerBytesPerSecondMax: Infinity,
  };
}

function readGroups(values: ConfigValues, machine: MachineFacts, shards: number): GroupConfig {
  const quarter = Math.floor(machine.memoryBytes / 4 / shards / MIB) * MIB;
  const bytesMax = values.numberOrNull('millrace.groups.bytes.max') ?? Math.min(512 * MIB, Math.max(32 * MIB, quarter));
  const isReplicationChosen = values.isWritten('offsets.topic.replication.factor');
  return {
    offsetsTopicPartitions: values.number('offsets.topic.num.partitions'),
    offsetsTopicReplicationFactor: isReplicationChosen ? values.number('offsets.topic.replication.factor') : null,
    offsetsTopicSegmentBytes: values.number('offsets.topic.segment.bytes'),
    initialDelayMs: Math.max(values.number('group.initial.rebalance.delay.ms'), INITIAL_DELAY_MS_MIN),
    membersMax: values.number('group.max.size'),
    sessionTimeoutMsMin: values.number('group.min.session.timeout.ms'),
    sessionTimeoutMsMax: values.number('group.max.session.timeout.ms'),
    metadataCharactersMax: values.number('offset.metadata.max.bytes'),
    retentionMs: values.number('offsets.retention.minutes') * 60_000,
    checkIntervalMs: values.number('offsets.retention.check.interval.ms'),
    commitTimeoutMs: values.number('offsets.commit.timeout.ms'),
    bytesMax,
    // A shard takes over the groups of brokers that fail. A small budget must not lock out what is stored already.
    loadedBytesMax: Math.max(2 * bytesMax, 1024 * MIB),
  };
}

function readTransactions(values: ConfigValues, machine: MachineFacts, shards: number): TransactionConfig {
  const sixteenth = Math.floor(machine.memoryBytes / 16 / shards / MIB) * MIB;
  const bytesMax =
    values.numberOrNull('millrace.transactions.bytes.max') ?? Math.min(128 * MIB, Math.max(16 * MIB, sixteenth));
  return {
    topicPartitions: values.number('transaction.state.log.num.partitions'),
    topicReplicationFactor: values.numberIfWritten('transaction.state.log.replication.factor'),
    topicMinInsyncReplicas: values.numberIfWritten('transaction.state.log.min.isr'),
    topicSegmentBytes: values.number('transaction.state.log.segment.bytes'),
    timeoutMsMax: values.number('transaction.max.timeout.ms'),
    idExpirationMs: values.number('transactional.id.expiration.ms'),
    expirationCheckIntervalMs: values.number('transaction.remove.expired.transaction.cleanup.interval.ms'),
    addPartitionsBackoffMs: values.number('add.partitions.to.txn.retry.backoff.ms'),
    addPartitionsBackoffMsMax: values.number('add.partitions.to.txn.retry.backoff.max.ms'),
    bytesMax,
    // A shard takes over from a broker that fails, and each may have used 5/4 of its budget.
    loadedBytesMax: Math.max(2.5 * bytesMax, 256 * MIB),
  };
}

function checkTopicDefaults(values: ConfigValues, findings: Findings): void {
  if (retentionMs(values) === 0) {
    const key =
      values.numberOrNull('log.retention.ms') !== null
        ? 'log.retention.ms'
        : values.numberOrNull('log.retention.minutes') !== null
          ? 'log.retention.minutes'
          : 'log.retention.hours';
    findings.error(values, key, 'must be at least 1, or -1 to keep records for ever');
  }
  if (values.number('message.max.bytes') > values.number('socket.request.max.bytes')) {
    findings.warn(values, 'message.max.bytes', 'is above socket.request.max.bytes, so a batch of this size is refused');
  }
  const noCompaction = 'switches compaction off, so __consumer_offsets and other compacted topics grow for ever';
  if (!values.boolean('log.cleaner.enable')) findings.warn(values, 'log.cleaner.enable', noCompaction);
  if (values.number('log.cleaner.threads') === 0) findings.warn(values, 'log.cleaner.threads', noCompaction);
  if (values.number('log.cleaner.min.compaction.lag.ms') > values.number('log.cleaner.max.compaction.lag.ms')) {
    findings.error(values, 'log.cleaner.min.compaction.lag.ms', 'must not be above log.cleaner.max.compaction.lag.ms');
  }
}

function readTopicDefaults(values: ConfigValues): TopicDefaults {
  return {
    partitions: values.number('num.partitions'),
    replicationFactor: values.number('default.replication.factor'),
    autoCreate: values.boolean('auto.create.topics.enable'),
    onFirstUse: {
      numPartitions: values.numberIfWritten('num.partitions') ?? -1,
      replicationFactor: values.numberIfWritten('default.replication.factor') ?? -1,
    },
    deletable: values.boolean('delete.topic.enable'),
    config: topicConfigOfNode(values),
  };
}
