import { Stalls } from '../base/stalls.ts';
import type { NodeLinks } from '../client/node_links.ts';
import type { NodeConfig } from '../config/node_config.ts';
import type { NamedEndpoint, QuorumGroup } from '../consensus/wire/translation.ts';
import { forgetCleanShutdown, markRunning, writeCleanShutdown } from '../log/clean_shutdown.ts';
import { openLinks } from '../security/links.ts';
import { MEMBERSHIP_QUORUM } from '../seeds/members/membership_topic.ts';
import { METADATA_QUORUM } from '../metadata/metadata_topic.ts';
import { PartitionIndex } from '../metadata/partition_index.ts';
import { PublishedOffset } from '../metadata/published_offset.ts';
import { DiskError } from '../port/disk.ts';
import { auditCounts, AuditLog } from '../security/audit_log.ts';
import { buildAuthorizer } from '../security/authorizer/acl_authorizer.ts';
import type { Authorizer } from '../security/authorizer/authorizer.ts';
import { ListenerPorts } from '../shard/shard_boot.ts';
import { PartitionColumnsWriter } from '../shared-memory/partition_columns.ts';
import { RecoveryPoints } from '../shared-memory/recovery_points.ts';
import { findOutdatedConfirmation, noteDirectories } from '../log-dirs/directory_note.ts';
import { FirstStartMark } from '../log-dirs/first_start_mark.ts';
import { openLogDirs, type LogDirs } from '../log-dirs/log_dirs.ts';
import { findUnknownBroker } from '../log-dirs/unknown_broker.ts';
import { ClusterMetadata } from './cluster_metadata.ts';
import type { ControlPorts } from './control_ports.ts';
import { DirectoryCheck } from './logs/directory_check.ts';
import { checkDisplaced } from './logs/displaced_logs.ts';
import { FoundLogs } from './logs/found_logs.ts';
import { findLoneFutureLog, warnOfLoneStrays } from './logs/lone_logs.ts';
import { findLostProtection } from './registration/lost_protection.ts';
import { MembershipGroup } from './seeds/members/membership_group.ts';
import { allocateNodeMemory, type NodeMemory } from './node_memory.ts';
import { ownEndpoints } from './own_endpoints.ts';
import { voterFitness } from './quorum/voter_fitness.ts';
import type { QuorumRequests, Quorums } from './quorum/quorum_requests.ts';
import { ReplacedLogs } from './registration/replaced_logs.ts';
import { ReplicaDirectories } from './logs/replica_directories.ts';
import { LocalReplicas } from './logs/local_replicas.ts';
import { TopicConfigs } from './logs/topic_configs.ts';

/** What control prepares before it starts any other thread. */
export interface Foundation {
  readonly directories: LogDirs;
  readonly memory: NodeMemory;
  readonly stalls: Stalls;
  readonly links: NodeLinks;
  /** The metadata log is open. If other nodes vote too, the committed metadata becomes known later. */
  readonly metadata: ClusterMetadata;
  /** Decides by the committed ACLs. */
  readonly authorizer: Authorizer;
  /** Null if this node does not take part in the group. */
  readonly membershipGroup: MembershipGroup | null;
  readonly quorums: Quorums;
  /** Gives each replica in the metadata its row, shard and log directory. */
  readonly localReplicas: LocalReplicas;
  readonly directoryCheck: DirectoryCheck;
  readonly firstStartMark: FirstStartMark;
  readonly replicaDirectories: ReplicaDirectories;
  readonly replacedLogs: ReplacedLogs;
  readonly topicConfigs: TopicConfigs;
}

/**
 * Returns an error message if the node cannot start. Files that are still open are closed when the process ends.
 */
export function layFoundation(ports: ControlPorts, config: NodeConfig): Foundation | string {
  const directories = openLogDirs(ports, config);
  if (typeof directories === 'string') return directories;
  const memory = allocateNodeMemory(config, ports);
  const stalls = new Stalls(ports.log, ports.clock);
  const links = openLinks(ports, config, stalls);
  for (const [directory, { failure, failureCode = 'unknown', path }] of directories.all.entries()) {
    if (failure === null) continue;
    memory.ofControl.logDirectories.fail(directory, new DiskError(failureCode, 'probe', path));
  }
  const foundLogs = new FoundLogs(ports, directories);
  const listenerPorts = new ListenerPorts(memory.listenerPorts);
  const controllerEndpoints = (): NamedEndpoint[] => ownEndpoints(config.listeners, listenerPorts, true);
  const parts = buildMetadata(ports, config, { directories, memory, stalls, links }, foundLogs, controllerEndpoints);
  const problem = openMetadata(ports, config, parts, foundLogs);
  if (problem !== null) return problem;
  const { metadata } = parts;
  const membershipGroup = MembershipGroup.open({
    ports,
    config,
    directories,
    controllerEndpoints,
    metadata: metadata.member,
    fitness: voterFitness(metadata, memory.ofControl.columns, config, ports.clock),
    stalls,
    links,
  });
  if (typeof membershipGroup === 'string') return membershipGroup;
  const quorums = new Map<QuorumGroup, QuorumRequests>([[METADATA_QUORUM, metadata]]);
  if (membershipGroup !== null) quorums.set(MEMBERSHIP_QUORUM, membershipGroup);
  const audit = new AuditLog(ports.log, ports.clock, auditCounts(config, parts.memory.ofControl));
  const authorizer = buildAuthorizer(config.authorizer, metadata.image.acls, audit, () => metadata.isKnown);
  return { ...parts, authorizer, membershipGroup, quorums };
}

type MetadataParts = Omit<Foundation, 'authorizer' | 'membershipGroup' | 'quorums'>;

/** Builds the metadata, and what follows from it for the replicas of this node. The metadata log is not open yet. */
function buildMetadata(
  ports: ControlPorts,
  config: NodeConfig,
  { directories, memory, stalls, links }: Pick<Foundation, 'directories' | 'memory' | 'stalls' | 'links'>,
  foundLogs: FoundLogs,
  controllerEndpoints: () => NamedEndpoint[],
): MetadataParts {
  const { shared, ofControl } = memory;
  const index = new PartitionIndex(memory.partitionIndex);
  const localReplicas = new LocalReplicas({
    ports,
    config,
    directories,
    foundLogs,
    recoveryPoints: new RecoveryPoints(memory.recoveryPoints),
    memory: ofControl,
    slots: memory.slots,
    index,
    deleteDelayMs: (topic): number => topicConfigs.of(topic).fileDeleteDelayMs,
  });
  const metadata = new ClusterMetadata({
    ports,
    config,
    directories,
    stalls,
    links,
    localReplicas,
    index,
    columns: ofControl.columns,
    columnsWriter: new PartitionColumnsWriter(shared.partitionColumns, shared.idLists, shared.geometry.partitionsMax),
    publishedOffset: new PublishedOffset(memory.publishedOffset),
    counters: ofControl.counters,
    controllerEndpoints,
    advanced: () => ofControl.doorbell.ringOthers(),
  });
  const topicConfigs = new TopicConfigs(config, metadata.image);
  const { image } = metadata;
  const leaderId = (): number => metadata.leadership.leaderId;
  const directoryCheck = new DirectoryCheck(config, image, ofControl, directories, localReplicas.withoutLog, leaderId);
  const replicaDirectories = new ReplicaDirectories(
    config,
    image,
    ofControl,
    directories,
    directoryCheck,
    topicConfigs,
    leaderId,
  );
  const replacedLogs = new ReplacedLogs({
    ports,
    nodeId: config.nodeId,
    image,
    memory: ofControl,
    directories,
    localReplicas,
  });
  return {
    directories,
    memory,
    stalls,
    links,
    metadata,
    localReplicas,
    directoryCheck,
    firstStartMark: new FirstStartMark(ports, directories),
    replicaDirectories,
    replacedLogs,
    topicConfigs,
  };
}

/**
 * Opens the metadata log. Once the committed metadata is known, now or later, it is compared with the log directories.
 * Returns why the node cannot start, or null.
 */
function openMetadata(
  ports: ControlPorts,
  config: NodeConfig,
  parts: MetadataParts,
  foundLogs: FoundLogs,
): string | null {
  const { directories, metadata, localReplicas, directoryCheck, replacedLogs } = parts;
  let missing: string | null = null;
  metadata.applied = () => {
    const { image } = metadata;
    const isKnown = !config.roles.includes('broker') || image.cluster.brokers.has(config.nodeId);
    const knowsTopic = (id: string): boolean => image.topicById(id) !== undefined || localReplicas.wasDeleted(id);
    directoryCheck.noteFormerProcess();
    missing =
      parts.firstStartMark.check(config.nodeId, metadata.log.voters, image.cluster) ??
      findUnknownBroker(ports, directories, isKnown, knowsTopic) ??
      findOutdatedConfirmation(directories, config, image) ??
      findLostProtection(config, image.cluster) ??
      // This comes before `findRefusal`, which would advise giving up the successor, without saying that the logs here are outdated.
      checkDisplaced(ports, directories, directoryCheck.findDisplaced()) ??
      directoryCheck.findRefusal(foundLogs, metadata.member.isLeaderOlder()) ??
      findLoneFutureLog(ports, directories, localReplicas) ??
      describeLackOfSpace(config, metadata, localReplicas);
    if (missing !== null) return missing;
    reportLosses(ports, config, parts, foundLogs);
    noteDirectories(ports, directories, config, image);
    warnOfLoneStrays(ports, directories, localReplicas);
    if (config.authorizer === null && image.acls.entries.size > 0) {
      const message =
        'the cluster has ACLs, but this node ignores them and allows everything; set authorizer.class.name';
      ports.log.warn(message, { acls: image.acls.entries.size });
    }
    replacedLogs.find();
    forgetLastStop(ports, directories);
    markAllRunning(ports, directories);
    const failure = localReplicas.setStraysAside();
    return failure === null ? null : `Cannot write an offset checkpoint: ${failure.toString()}`;
  };
  const problem = metadata.open();
  if (problem !== null && missing !== null && metadata.close() === null) restoreCleanMarks(ports, directories);
  return problem;
}

/** Logs the signs of lost records that do not prevent the start. */
function reportLosses(
  { log }: ControlPorts,
  { storage }: NodeConfig,
  { directories, directoryCheck }: MetadataParts,
  foundLogs: FoundLogs,
): void {
  const vanished = directoryCheck.findVanished(foundLogs);
  if (vanished !== null) log.error(VANISHED, { partitions: vanished });
  const givenUp = directoryCheck.findGivenUp();
  if (givenUp !== null) log.warn(GIVEN_UP, { partitions: givenUp });
  for (const directory of directoryCheck.findOlderCopies()) log.warn(OLDER_COPY, { directory });
  for (const { id, path, failure } of directories.all) {
    if (storage.lostDirectories.includes(id)) log.warn(failure === null ? NOT_LOST : STILL_LISTED, { directory: path });
    else if (failure === null && directories.note.lost.includes(id)) log.warn(RETURNED, { directory: path });
  }
}

// The checkpoints still list a log for a moment after this node has deleted it.
const VANISHED =
  'partitions start again without records, because their directories are gone; that is expected if you have moved them away, or if they were deleted just before a crash';
const GIVEN_UP =
  'partitions start again without records, because millrace.lost.directories has given up their log directory';
const OLDER_COPY =
  'this log directory looks like an older copy, whose partitions lack the newer records unless they have other replicas; that is expected after a restore, or if the last start was stopped before it was ready. Otherwise stop the node at once, and start the newer copy';
const RETURNED =
  'this log directory was given up as lost, and is in use again; if another disk has taken records in its place, stop the node and put that back';
const STILL_LISTED =
  'millrace.lost.directories has no effect on a failed directory that is still in log.dirs; remove it there, or mount an empty disk';
const NOT_LOST =
  'millrace.lost.directories names a log directory that works; remove its id there, or its partitions start empty when its disk is not mounted';

/**
 * Returns why a node that is its whole cluster cannot start, or null. In a larger one, other replicas serve the partitions
 * that are offline.
 */
function describeLackOfSpace(
  { storage }: NodeConfig,
  { image, member }: ClusterMetadata,
  { hosted }: LocalReplicas,
): string | null {
  const { hostedPartitionsMax } = storage;
  if (hosted.size <= hostedPartitionsMax || !member.isSoleVoter || image.cluster.brokers.size > 1) return null;
  return (
    `This node has ${hosted.size} partitions. Raise millrace.partitions.max, which must be at least the number of partitions; ` +
    `it is ${hostedPartitionsMax}.`
  );
}

/**
 * Marks the last stop as clean again. This start has not touched the logs of partitions, so the next one needs no
 * recovery. If a marker cannot be written, that recovery only takes time.
 */
export function restoreCleanMarks({ disk, kernels }: ControlPorts, { all }: LogDirs): void {
  for (const { path, isClean, cleanBrokerEpoch, mayBeOverwritten } of all) {
    // A new marker would remove the only sign of the backup.
    if (mayBeOverwritten === true) continue;
    if (!isClean || writeCleanShutdown(disk, kernels, path, cleanBrokerEpoch) !== null) continue;
    // If the renamed marker stays, the next start overwrites it.
    forgetCleanShutdown(disk, path, () => {});
  }
}

/** The epoch of the last stop has been compared with the metadata. After the next registration it would look old. */
function forgetLastStop({ disk, log }: ControlPorts, { all, metadata }: LogDirs): void {
  const warn = (error: DiskError): void =>
    log.warn('cannot remove a file; after a crash, the log directory may be taken for an older copy', {
      why: error.toString(),
    });
  for (const { path, failure } of new Set([...all, metadata])) {
    if (failure === null) forgetCleanShutdown(disk, path, warn);
  }
}

function markAllRunning({ disk, log }: ControlPorts, { all }: LogDirs): void {
  for (const { path, failure } of all) {
    const why = failure === null ? markRunning(disk, path)?.toString() : undefined;
    if (why !== undefined) log.warn('cannot create a file; restore backups only into an empty log directory', { why });
  }
}
