import type { NodeConfig } from '../../../config/node_config.ts';
import { RECOVERY_EPOCHS } from '../../../consensus/other_history.ts';
import type { QuorumFacts, QuorumVoter } from '../../../consensus/voter.ts';
import type { QuorumGroup } from '../../../consensus/wire/translation.ts';
import { decodeMembership, MEMBERSHIP_FILE } from '../../../seeds/joiner/membership_file.ts';
import { readWholeFile, replaceFile, surelyExists, writeFully } from '../../../log/atomic_file.ts';
import { fileNames } from '../../../log/log_directory.ts';
import type { LogFailure } from '../../../log/log_failure.ts';
import { MEMBERSHIP_QUORUM, MEMBERSHIP_TOPIC_DIRECTORY } from '../../../seeds/members/membership_topic.ts';
import { COMMITTED_MARK_NAME } from '../../../metadata/committed_mark.ts';
import { VOTERS_IN_LOG_SINCE } from '../../../metadata/features.ts';
import { METADATA_QUORUM } from '../../../metadata/metadata_topic.ts';
import { QuorumLog } from '../../../metadata/quorum_log.ts';
import { KRAFT_VERSION_MAX, KRAFT_VERSIONS } from '../../../metadata/quorum_voters.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';
import { RECOVERY_POINT_NAME } from '../../../metadata/recovery_point.ts';
import type { Disk, File } from '../../../port/disk.ts';
import { DiskError } from '../../../port/disk.ts';
import { voterEndpointsOf } from '../../../log-dirs/format_facts.ts';
import { markFirstStart } from '../../../log-dirs/first_start_mark.ts';
import { replaceMetadataDirectory } from '../../../log-dirs/metadata_replacement.ts';
import type { StoragePorts } from '../../../log-dirs/storage_ports.ts';
import { REJOINING_MARK_NAME } from '../../../log-dirs/unknown_broker.ts';
import { PARTITION_CHANGES_MAX, recoveryRecords } from './recovery_records.ts';
import { storedLeaderEpochs } from './stored_epochs.ts';
import type { SurvivingLog, Survivor } from './survivor.ts';

type Outcome = { readonly keptPath: string } | string;

/** Leaves epochs for the elections after the last possible recovery. */
const EPOCH_MAX = 2 ** 31 - 2 * RECOVERY_EPOCHS;
const BATCH_RECORDS = 1000;
const COPY_BYTES = 1024 * 1024;

/** Whether the recovered log can name its voter. If not, `controller.quorum.voters` must. */
export function namesVoters({ image, metadata }: Survivor): boolean {
  // A node that was formatted without that key names its voters with any `metadata.version`.
  return metadata.quorum.kraftVersion > 0 || image.features.metadataVersion >= VOTERS_IN_LOG_SINCE;
}

/** Returns why the node of `own` cannot be recovered with the logs of `source`, which may be the same one. Else null. */
export function refuseRecovery(config: NodeConfig, own: Survivor, source: Survivor): string | null {
  if (source.clusterId !== own.clusterId) {
    return `${source.dataDirectory} belongs to cluster ${source.clusterId}, but this node to ${own.clusterId}`;
  }
  if (!isController(config, own)) {
    return `node ${own.nodeId} is no controller; to use its metadata, run this command on a controller with --from`;
  }
  if (own.directoryId === null) return `${own.dataDirectory} has no directory.id yet; start and stop the node once`;
  for (const log of [source.metadata, membershipOf(own, source)]) {
    if (log === null || log.endOffset >= log.syncedOffset) continue;
    return (
      `${log.directory} is damaged at offset ${log.endOffset}, and had records up to offset ${log.syncedOffset}; choose ` +
      `another node, or remove ${log.directory}/${RECOVERY_POINT_NAME} to give these records up`
    );
  }
  if (source.image.features.metadataVersion === 0) {
    return `${source.dataDirectory} has no metadata; choose another node, or name its log directory with --from`;
  }
  return epochAfter(own, source) > EPOCH_MAX ? 'the quorum has used up its epochs' : null;
}

/** Without a start file, the configuration has the default roles. The metadata then tells a broker from a controller. */
function isController({ roles, written }: NodeConfig, { nodeId, image, metadata, membership }: Survivor): boolean {
  if (!roles.includes('controller')) return false;
  if (written.some(({ name }) => name === 'process.roles')) return true;
  const { brokers, controllers } = image.cluster;
  return !brokers.has(nodeId) || controllers.has(nodeId) || metadata.voterIds.includes(nodeId) || membership !== null;
}

/** Returns the log of the members that a recovery continues. A broker has no copy of it. */
export function membershipOf(own: Survivor, source: Survivor): SurvivingLog | null {
  return source.membership ?? own.membership;
}

/** Makes the node of `own` the only voter of both quorums, with the logs of `source`. Blocks. */
export function recoverQuorum(ports: StoragePorts, config: NodeConfig, own: Survivor, source: Survivor): Outcome {
  const epoch = epochAfter(own, source);
  const self = selfOf(config, own);
  const alone = { kraftVersion: KRAFT_VERSION_MAX, voters: [self] };
  const continued = (
    from: SurvivingLog,
    directory: string,
    group: QuorumGroup,
    append: (log: QuorumLog) => LogFailure | null,
  ): string | null => {
    const problem =
      copyLog(ports.disk, from.directory, directory)?.toString() ??
      withLog(ports, config, directory, group, self, (log) => {
        if (log.endOffset !== from.endOffset) return 'it has changed while it was read; stop its node';
        const failure = append(log) ?? log.saveElectionNow({ epoch, leaderId: self.id, voted: self });
        return failure?.toString() ?? null;
      });
    return problem === null ? null : `cannot continue a copy of ${from.directory}: ${problem}`;
  };
  const wallMs = ports.clock.wallMs();
  const records = recoveryRecords(source, own, Math.max(epoch, epochAfterPartitions(ports, config)), wallMs);
  const membership = membershipOf(own, source);
  return replaceMetadataDirectory(ports, own.dataDirectory, (directory) => {
    // The start reports a mode that cannot be changed.
    if (source.image.scram.hasHadCredentials) ports.disk.makePrivate(directory);
    const problem = continued(source.metadata, directory, METADATA_QUORUM, (log) => {
      const named = namesVoters(source) ? log.nameVoters(alone, epoch, wallMs) : null;
      return named ?? appendAll(log, records, epoch, wallMs);
    });
    if (problem !== null || membership === null) return problem;
    const inner = `${directory}/${MEMBERSHIP_TOPIC_DIRECTORY}`;
    // The log has the verifier of the secret. The copy reports a directory that cannot be made, and the start a wrong mode.
    if (ports.disk.makeDirectory(inner) === null) ports.disk.makePrivate(inner);
    return continued(membership, inner, MEMBERSHIP_QUORUM, (log) => log.nameVoters(alone, epoch, wallMs));
  });
}

/** Returns why the node cannot give up its logs, or null. */
export function refuseRejoining({ disk }: StoragePorts, { quorum }: NodeConfig, own: Survivor): string | null {
  if (!quorum.isOnlyMember || surelyExists(disk, `${own.dataDirectory}/${MEMBERSHIP_FILE}`)) return null;
  return 'the configuration names no other controller from which this node could copy the metadata';
}

/** Gives the node empty logs for both quorums, which it then fetches from their leaders. Blocks. */
export function rejoinQuorum(ports: StoragePorts, config: NodeConfig, own: Survivor): Outcome {
  const self = selfOf(config, own);
  const { endOffset, syncedOffset, knownEpoch, quorum } = own.metadata;
  const isUnused = endOffset === 0 && syncedOffset === 0 && knownEpoch === 0;
  const markError = isUnused ? markFirstStart(ports, own.dataDirectory, config, quorum, self) : null;
  if (markError !== null) return markError.toString();
  return replaceMetadataDirectory(ports, own.dataDirectory, (directory) => {
    const problem = withLog(
      ports,
      config,
      directory,
      METADATA_QUORUM,
      self,
      () => replaceFile(ports.disk, `${directory}/${REJOINING_MARK_NAME}`, new Uint8Array(0))?.toString() ?? null,
    );
    if (problem !== null || (own.membership === null && !isFounder(ports, own))) return problem;
    return withLog(ports, config, `${directory}/${MEMBERSHIP_TOPIC_DIRECTORY}`, MEMBERSHIP_QUORUM, self, () => null);
  });
}

/** Whether the node has formed its cluster from seeds. It takes part in the second quorum only if it has a log of it. */
function isFounder({ disk, kernels }: StoragePorts, { dataDirectory }: Survivor): boolean {
  const path = `${dataDirectory}/${MEMBERSHIP_FILE}`;
  const bytes = readWholeFile(disk, path);
  if (bytes instanceof DiskError) return false;
  const membership = decodeMembership(kernels.decodeText(bytes, 0, bytes.length), path);
  return typeof membership !== 'string' && membership.isFounder;
}

function epochAfter(own: Survivor, source: Survivor): number {
  const logs = [own.metadata, own.membership, source.metadata, source.membership];
  return Math.max(...logs.map((log) => log?.knownEpoch ?? 0)) + RECOVERY_EPOCHS;
}

/**
 * Returns an epoch above those of the node's partitions, which can be newer than metadata from a backup. Epochs above
 * `EPOCH_MAX` count as damage.
 */
function epochAfterPartitions(ports: StoragePorts, { storage }: NodeConfig): number {
  const epochs = storedLeaderEpochs(ports, storage.directories).filter((epoch) => epoch <= EPOCH_MAX);
  return epochs.reduce((latest, epoch) => Math.max(latest, epoch), 0) + PARTITION_CHANGES_MAX;
}

/** If the address is outdated, the node corrects it when it leads. */
function selfOf(config: NodeConfig, { nodeId: id, directoryId, metadata }: Survivor): QuorumVoter {
  const endpoints = metadata.quorum.voters.find((voter) => voter.id === id)?.endpoints ?? voterEndpointsOf(config);
  return { id, directoryId: directoryId ?? '', endpoints, kraftVersions: KRAFT_VERSIONS };
}

/** Opens or creates a log, lets `change` work on it, and closes it with everything on stable storage. */
function withLog(
  ports: StoragePorts,
  { storage }: NodeConfig,
  directory: string,
  group: QuorumGroup,
  self: QuorumVoter,
  change: (log: QuorumLog) => string | null,
): string | null {
  const configured: QuorumFacts = { kraftVersion: 0, voters: [self] };
  const options = { config: storage.metadata, group, directory, isClean: false, self, configured, election: null };
  const log = QuorumLog.open({ ...ports, ...options });
  if (!(log instanceof QuorumLog)) return String(log);
  const problem = change(log);
  const closed = log.close(problem === null);
  return problem ?? closed ?? ports.disk.syncDirectory(directory)?.toString() ?? null;
}

function appendAll(
  log: QuorumLog,
  records: Iterable<MetadataRecord>,
  epoch: number,
  wallMs: number,
): LogFailure | null {
  let batch: MetadataRecord[] = [];
  for (const record of records) {
    if (batch.push(record) < BATCH_RECORDS) continue;
    const failure = log.append(batch, epoch, wallMs);
    if (failure !== null) return failure;
    batch = [];
  }
  return batch.length === 0 ? null : log.append(batch, epoch, wallMs);
}

function copyLog(disk: Disk, from: string, to: string): DiskError | null {
  const names = disk.makeDirectory(to) ?? fileNames(disk, from);
  if (names instanceof DiskError) return names;
  for (const name of names.filter((one) => one !== COMMITTED_MARK_NAME && one !== REJOINING_MARK_NAME)) {
    const original = disk.open(`${from}/${name}`, 'read');
    if (original instanceof DiskError) return original;
    const copy = disk.open(`${to}/${name}`, 'create');
    const failure = copy instanceof DiskError ? copy : (copyBytes(original, copy) ?? copy.sync());
    if (!(copy instanceof DiskError)) copy.close();
    original.close();
    if (failure !== null) return failure;
  }
  return null;
}

function copyBytes(from: File, to: File): DiskError | null {
  const size = from.size();
  if (size instanceof DiskError) return size;
  const bytes = new Uint8Array(Math.min(size, COPY_BYTES));
  for (let position = 0; position < size; position += bytes.length) {
    const got = from.read(bytes, 0, bytes.length, position);
    const failure = got instanceof DiskError ? got : writeFully(to, bytes.subarray(0, got), position);
    if (failure !== null) return failure;
  }
  return null;
}
