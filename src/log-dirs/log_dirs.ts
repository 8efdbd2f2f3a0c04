import { isClusterId } from '../base/cluster_id.ts';
import { ZERO_UUID, type Uuid } from '../base/uuid.ts';
import type { NodeConfig } from '../config/node_config.ts';
import { isMarkedRunning, readCleanShutdown, retireCleanShutdown } from '../log/clean_shutdown.ts';
import { describeBrokenLink } from '../log/log_directory.ts';
import { LogFailure } from '../log/log_failure.ts';
import { readPartitionMetadata } from '../log/partition_metadata.ts';
import { METADATA_VERSION_MAX } from '../metadata/features.ts';
import { BACKUP_ADVICE } from '../metadata/metadata_start.ts';
import { METADATA_TOPIC_DIRECTORY } from '../metadata/metadata_topic.ts';
import { DiskError } from '../port/disk.ts';
import { readDirectoryNote, type DirectoryNote } from './directory_note.ts';
import { bootstrapRecords, firstVoterOf, type FormatFacts } from './format_facts.ts';
import { readFirstRecords } from './first_records.ts';
import { formatDirectory, newUuid } from './format_directory.ts';
import {
  directoriesOf,
  findConflict,
  findStrayData,
  inspectDirectories,
  type InspectedDirectory,
} from './inspection.ts';
import { completeReplacement } from './metadata_replacement.ts';
import { clusterIdInImage, findMemberWithoutSeeds, findMisplacedNode } from './misplaced_node.ts';
import { writeMetaProperties } from './meta_properties.ts';
import { findSupersededMark } from './superseded_mark.ts';
import type { StoragePorts } from './storage_ports.ts';

/** The state of a log directory at the start. */
export interface LogDir {
  /** The path as written in `log.dirs` or `metadata.log.dir`. */
  readonly path: string;
  /** `directory.id` of `meta.properties` (KIP-858). The zero id if the directory failed before it could be read. */
  readonly id: Uuid;
  /**
   * Whether the last stop was clean. The file that says so has been renamed, because it is valid for one start only.
   */
  readonly isClean: boolean;
  /** The broker epoch at the last clean stop (KIP-966); -1 if it is unknown, or the logs have been opened since. */
  readonly cleanBrokerEpoch: number;
  /** Whether the logs may be older than the mark of the clean stop, because a backup was copied over them. */
  readonly mayBeOverwritten?: boolean;
  /** Why the directory is offline; null if it works. Always null for the directory of the metadata log. */
  readonly failure: string | null;
  /** The code of the operating system behind `failure`, such as EROFS, if there is one. */
  readonly failureCode?: string;
}

/** The directory of a partition in one of the log directories. */
export interface PlacedLog {
  /** Index of the log directory in `LogDirs.all`. */
  readonly directory: number;
  /**
   * Id of the topic. Read only if several log directories have a partition of this name. Null if it was not read, or
   * if the partition's directory does not contain it.
   */
  readonly topicId: Uuid | null;
}

/** The log directories of this node, formatted and checked. All belong to this node and to the same cluster. */
export interface LogDirs {
  readonly clusterId: string;
  /** True if all directories were empty and this start has created a new cluster. */
  readonly isNew: boolean;
  /** Random id of this start. The broker registers with it, so that the cluster can distinguish its restarts. */
  readonly incarnationId: Uuid;
  /** In the order of `log.dirs`. The whole node refers to a directory by its index here. */
  readonly all: readonly LogDir[];
  /** The directory of the metadata log. One of `all`, unless `metadata.log.dir` names another. */
  readonly metadata: LogDir;
  /**
   * Places of each partition by its directory name, such as `orders-0`. Several if a deleted topic had the same name.
   */
  readonly placed: ReadonlyMap<string, readonly PlacedLog[]>;
  /** Number of partitions in each of `all`. */
  readonly counts: number[];
  /** As the last start has left it. */
  readonly note: DirectoryNote;
}

/**
 * Checks and prepares all log directories. Returns an error message if the node cannot start. Blocks.
 *
 * Empty directories are formatted. If all are empty, they become a new cluster, unless the configuration names other
 * nodes. Otherwise they join the cluster of the other directories, which also completes a format that a crash has
 * interrupted. If the node cannot start, nothing is
 * written, unless a disk fails in the middle.
 */
export function openLogDirs(ports: StoragePorts, config: NodeConfig): LogDirs | string {
  const { metadataDirectory } = config.storage;
  const interrupted = completeReplacement(ports.disk, metadataDirectory);
  if (interrupted !== null) return metadataUnusable(metadataDirectory, reasonOf(ports, interrupted));
  const inspected = inspectDirectories(ports, directoriesOf(config));
  if (typeof inspected === 'string') return inspected;
  const problem = findProblem(ports, inspected, config) ?? findSupersededMark(ports, metadataDirectory);
  if (problem !== null) return problem;
  const metadata = inspected[0]!;
  const note = readDirectoryNote(ports, metadata.path);
  if (note instanceof DiskError) return metadataUnusable(metadata.path, reasonOf(ports, note));
  const placement = placePartitions(ports, inspected, config.storage.directories, note);
  if (typeof placement === 'string') return placement;

  const known = inspected.find(({ meta }) => meta !== null)?.meta ?? null;
  const { newClusterId } = config;
  if (known === null && newClusterId !== null && !isClusterId(newClusterId)) {
    return `Cannot create a cluster with the id '${newClusterId}' from CLUSTER_ID. Use an id without spaces.`;
  }
  const misplaced = findMisplacedNode(ports, config, known?.clusterId ?? null);
  if (misplaced !== null) return misplaced;
  if (known !== null && newClusterId !== null && newClusterId !== known.clusterId) {
    const fields = { variable: newClusterId, clusterId: known.clusterId };
    ports.log.warn('CLUSTER_ID is ignored, because the log directories belong to another cluster', fields);
  }
  // A node that has its metadata log can do without these records, so only a new log is refused if they are damaged.
  if (known !== null && !metadata.hasMetadataLog) {
    const records = readFirstRecords(ports, metadata.path);
    if (typeof records === 'string') return records;
  }
  const facts: FormatFacts = {
    clusterId: known?.clusterId ?? newClusterId ?? clusterIdInImage(config) ?? newUuid(ports.entropy),
    nodeId: config.nodeId,
    isController: config.roles.includes('controller'),
    bootstrap: bootstrapRecords(),
    metadataVersion: METADATA_VERSION_MAX,
    voterEndpoints: firstVoterOf(config),
  };
  if (known === null && facts.isController && !config.quorum.isOnlyMember) {
    const message = 'formatting the empty log directories of a controller; if it has run before, its volume is missing';
    ports.log.warn(message, { directory: metadata.path, clusterId: facts.clusterId });
  }
  const prepared = new Map<string, LogDir>();
  for (const one of inspected) {
    const directory = prepareDirectory(ports, one, one === metadata, facts);
    if (directory.failure !== null && one === metadata) return metadataUnusable(one.path, directory.failure);
    if (directory.failure !== null) ports.log.error('a log directory is offline', { ...directory });
    prepared.set(one.path, directory);
  }
  return {
    clusterId: facts.clusterId,
    isNew: known === null && config.quorum.isOnlyMember,
    // The version tells the controllers what this broker can do (`mayDestroyRecords`).
    incarnationId: newUuid(ports.entropy, 8),
    all: config.storage.directories.map((path) => prepared.get(path)!),
    metadata: prepared.get(metadata.path)!,
    ...placement,
    note,
  };
}

/**
 * Returns an error message if the node cannot start with these directories, else null.
 *
 * @param inspected the directory of the metadata log first
 */
function findProblem(ports: StoragePorts, inspected: readonly InspectedDirectory[], config: NodeConfig): string | null {
  const { nodeId, roles, storage, quorum } = config;
  const metadata = inspected[0]!;
  const conflict =
    findMemberWithoutSeeds(ports, config, metadata) ??
    findConflict(inspected, nodeId, null) ??
    findStrayData(inspected);
  if (conflict !== null) return conflict;
  const formatted = inspected.find(({ meta }) => meta !== null);
  const failed = inspected.find(({ failure }) => failure !== null);
  if (formatted === undefined && failed !== undefined) {
    // The unreadable directory may belong to an existing cluster.
    const why = reasonOf(ports, failed.failure!);
    const advice = 'Solve this problem, or choose another directory with --data-dir or log.dirs.';
    return `Cannot create a cluster, because log directory ${failed.path} cannot be used: ${why}. ${advice}`;
  }
  if (formatted === undefined) return null;
  if (metadata.failure !== null) return metadataUnusable(metadata.path, reasonOf(ports, metadata.failure));
  if (metadata.meta === null) {
    const lost = ` If its disk is lost for good, format the new one with the ids of the cluster and the node, and --ignore-formatted. ${REJOINING_ADVICE}`;
    return (
      `Cannot find the metadata log: its directory ${metadata.path} is empty, but ${formatted.path} belongs to cluster ` +
      `${formatted.meta!.clusterId}. Set metadata.log.dir to the right directory, or make it the first in log.dirs.` +
      (quorum.isOnlyMember ? '' : lost)
    );
  }
  const withPartitions = inspected.find(({ partitions }) => partitions.length > 0);
  // A node that is only a broker gets the metadata from the controllers.
  if (roles.includes('controller') && !metadata.hasMetadataLog && withPartitions !== undefined) {
    const log = `${metadata.path}/${METADATA_TOPIC_DIRECTORY}`;
    const alone = `Otherwise restore it from a backup. ${BACKUP_ADVICE} To start without any topics instead, move the directories of all partitions away.`;
    return (
      `Cannot find the metadata log in ${log}, but ${withPartitions.path} contains ${withPartitions.partitions[0]!}. ` +
      'If its disk is not mounted, mount it. If the log is in another directory, start the node with its start file, or set metadata.log.dir to that. ' +
      (quorum.isOnlyMember ? alone : REJOINING_ADVICE)
    );
  }
  const usable = inspected.filter(({ path, failure }) => failure === null && storage.directories.includes(path));
  if (usable.length > 0) return null;
  const reasons = inspected.flatMap(({ failure }) => (failure === null ? [] : [reasonOf(ports, failure)]));
  return `Cannot use any log directory: ${reasons.join(', ')}.`;
}

/** Explains an error of the operating system for a log directory, and adds the failed call. */
export function reasonOf({ disk }: Pick<StoragePorts, 'disk'>, failure: DiskError): string {
  const broken = describeBrokenLink(disk, failure.path);
  if (broken !== null) return broken;
  const { code } = failure;
  const meaning = MEANINGS.find(([codes]) => codes.includes(code))?.[1];
  return meaning === undefined ? failure.toString() : `${meaning} (${failure.toString()})`;
}

const MEANINGS: readonly (readonly [codes: readonly string[], meaning: string])[] = [
  [['EACCES', 'EPERM'], 'this user has no permission to read and write there'],
  [['EEXIST', 'ENOTDIR'], 'the path or a part of it is a file'],
  [['ENOENT'], 'it does not exist and cannot be created'],
  [['EROFS'], 'its volume is read-only'],
  [['EIO'], 'its volume has a hardware error'],
  [['ENOSPC', 'EDQUOT'], 'its volume is full'],
  [['EFBIG'], 'the file size limit of this process is too small (ulimit -f)'],
];

export const metadataUnusable = (path: string, failure: string): string =>
  `Cannot use ${path}, the directory of the metadata log: ${failure}.`;

/**
 * Finds the log directory of each partition.
 *
 * Two log directories may have a partition of the same name: one was offline while its topic was deleted and created
 * again. The topic ids distinguish them. Returns an error message if they are equal.
 */
function placePartitions(
  ports: StoragePorts,
  inspected: readonly InspectedDirectory[],
  directories: readonly string[],
  note: DirectoryNote,
): { readonly placed: ReadonlyMap<string, readonly PlacedLog[]>; readonly counts: number[] } | string {
  const placed = new Map<string, PlacedLog[]>();
  const counts = directories.map(() => 0);
  const twice = new Set<string>();
  for (const [index, path] of directories.entries()) {
    for (const name of inspected.find((one) => one.path === path)!.partitions) {
      const others = placed.get(name);
      if (others === undefined) placed.set(name, [{ directory: index, topicId: null }]);
      else {
        others.push({ directory: index, topicId: null });
        twice.add(name);
      }
      counts[index]!++;
    }
  }
  for (const name of twice) {
    const named: PlacedLog[] = [];
    for (const { directory } of placed.get(name)!) {
      const topicId = readPartitionMetadata(ports.disk, ports.kernels, `${directories[directory]!}/${name}`);
      if (topicId instanceof LogFailure) return topicId.toString();
      const same = named.find((other) => other.topicId === topicId);
      if (same !== undefined) {
        const paths = [directories[same.directory]!, directories[directory]!];
        return `Partition ${name} exists in two log directories, ${paths.join(' and ')}. ${adviceForCopies(inspected, paths, note)}`;
      }
      named.push({ directory, topicId });
    }
    placed.set(name, named);
  }
  return { placed, counts };
}

/** Says which of two copies of a partition to give up. No later start would notice the wrong choice. */
function adviceForCopies(
  inspected: readonly InspectedDirectory[],
  paths: readonly string[],
  { lost }: DirectoryNote,
): string {
  const former = inspected.filter(
    ({ path, meta }) => paths.includes(path) && lost.some((id) => id === meta?.directoryId),
  );
  if (former.length !== 1) return 'Move one of the copies away.';
  return `${former[0]!.path} was given up as lost, and lacks the newer records. Move its partitions away, or remove it from log.dirs.`;
}

/** Formats the directory if it is empty. Reads and renames the mark of a clean stop. */
function prepareDirectory(
  ports: StoragePorts,
  inspected: InspectedDirectory,
  isMetadataDirectory: boolean,
  facts: FormatFacts,
): LogDir {
  const { path, meta, failure } = inspected;
  const offline = (why: DiskError | LogFailure): LogDir => {
    const error = why instanceof DiskError ? why : why.error;
    const reason = error === null ? why.toString() : reasonOf(ports, error);
    return {
      path,
      id: meta?.directoryId ?? ZERO_UUID,
      isClean: false,
      cleanBrokerEpoch: -1,
      failure: reason,
      ...(error && { failureCode: error.code }),
    };
  };
  if (failure !== null) return offline(failure);
  const id = ensureFormatted(ports, inspected, isMetadataDirectory, facts);
  if (id instanceof DiskError) return offline(id);
  const mark = readCleanShutdown(ports.disk, ports.kernels, path);
  if (mark instanceof LogFailure) return offline(mark);
  const renamed = retireCleanShutdown(ports.disk, path);
  if (renamed !== null) return offline(renamed);
  const mayBeOverwritten = mark.isClean && isMarkedRunning(ports.disk, path);
  if (mayBeOverwritten) ports.log.warn(MAY_BE_OVERWRITTEN, { directory: path });
  const { isClean, brokerEpoch: cleanBrokerEpoch } = mark;
  return { path, id, isClean, cleanBrokerEpoch, mayBeOverwritten, failure: null };
}

const MAY_BE_OVERWRITTEN =
  'a backup was copied over this log directory, or another version has used it after a crash; elections treat the last stop as a crash';

/** Formats an empty directory, and gives an id to one that was formatted without. Returns the id. */
function ensureFormatted(
  ports: StoragePorts,
  { path, meta }: InspectedDirectory,
  isMetadataDirectory: boolean,
  facts: FormatFacts,
): Uuid | DiskError {
  if (meta === null) {
    ports.log.info('formatting an empty log directory', { directory: path, cluster: facts.clusterId });
    return formatDirectory(ports, path, isMetadataDirectory, facts);
  }
  if (meta.directoryId !== null) return meta.directoryId;
  const directoryId = newUuid(ports.entropy);
  return writeMetaProperties(ports, path, { ...meta, directoryId }) ?? directoryId;
}

/** What a node does without a usable metadata log, unless it is alone. From a backup, a voter would forget its promises. */
export const REJOINING_ADVICE =
  'If the other controllers have a leader, run millrace quorum rejoin: this node then copies the log from them, and ' +
  'keeps its partitions. Otherwise see millrace quorum recover --help.';
