import { ZERO_UUID } from '../../base/uuid.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import type { QuorumFacts, QuorumVoter } from '../../consensus/voter.ts';
import { LogFailure } from '../../log/log_failure.ts';
import { SALVAGED } from '../../log/recovery_salvage.ts';
import { dumpCommandOf } from '../../log/set_aside_directory.ts';
import { hasCommitted } from '../../metadata/committed_mark.ts';
import type { OpeningProblem } from '../../metadata/metadata_files.ts';
import { METADATA_QUORUM, METADATA_TOPIC_DIRECTORY } from '../../metadata/metadata_topic.ts';
import { QuorumLog, type QuorumLogOptions } from '../../metadata/quorum_log.ts';
import { readQuorumState, type QuorumState } from '../../metadata/quorum_state.ts';
import { KRAFT_VERSION_MAX, KRAFT_VERSIONS } from '../../metadata/quorum_voters.ts';
import { REJOINING_ADVICE, type LogDirs } from '../../log-dirs/log_dirs.ts';
import { voterEndpointsOf } from '../../log-dirs/format_facts.ts';
import { markFirstStart } from '../../log-dirs/first_start_mark.ts';
import { DiskError } from '../../port/disk.ts';
import { membershipLogPath } from '../../seeds/members/membership_topic.ts';
import type { ControlPorts } from '../control_ports.ts';
import { controllerListenerName } from '../own_endpoints.ts';
import { hasUsedSeeds } from '../seeds/joiner/stored_membership.ts';
import { hasHadOtherControllers } from './former_controllers.ts';

/** What to do with a node that has begun a second history. A rejoin needs a leader with the same cluster id. */
export const GIVE_UP_HISTORY =
  'To give up that history, run millrace quorum rejoin on this node. If its meta.properties has another cluster.id than ' +
  'the other nodes, move its log directories away and format it anew instead.';

/** Returns this node as a voter, with the addresses of its configuration. */
export function selfOf(config: NodeConfig, { metadata }: LogDirs): QuorumVoter {
  const endpoints = voterEndpointsOf(config);
  return { id: config.nodeId, directoryId: metadata.id, endpoints, kraftVersions: KRAFT_VERSIONS };
}

/** Opens the metadata log. Returns an error message if it cannot be used. Blocks. */
export function openMetadataLog(ports: ControlPorts, config: NodeConfig, directories: LogDirs): QuorumLog | string {
  const { metadata } = directories;
  const self = selfOf(config, directories);
  const directory = `${metadata.path}/${METADATA_TOPIC_DIRECTORY}`;
  const election = readQuorumState(ports.disk, ports.kernels, directory);
  if (typeof election === 'string') return withRemedy(election, config);
  const files = openQuorumLog(ports, {
    config: config.storage.metadata,
    group: METADATA_QUORUM,
    directory,
    isClean: metadata.isClean,
    self,
    election,
    configured: configuredQuorum(config, self, election),
  });
  if (!(files instanceof QuorumLog)) return withRemedy(files, config);
  // The first seed is the only voter of its empty log, and asks nobody before it leads.
  const wouldFound =
    config.joining !== null && files.endOffset === 0 && files.voters.length === 1 && files.voters[0]!.id === self.id;
  // The log of the members counts too, because it is begun after the first commit of metadata.
  const logs = [directory, membershipLogPath(metadata.path)];
  if (wouldFound && logs.some((path) => hasCommitted(ports.disk, path))) {
    return withRemedy(`the log in ${directory} is empty, but it had committed records`, config);
  }
  const isUnused = election === null && files.endOffset === 0 && !hasCommitted(ports.disk, directory);
  const markError = isUnused ? markFirstStart(ports, metadata.path, config, files, self) : null;
  if (markError !== null) return markError.toString();
  const forgotten = findForgottenControllers(ports, config, files);
  if (forgotten !== null) return forgotten;
  if (files.kraftVersion === 0 && !config.quorum.hasStaticVoters && files.voters.length > 1) {
    ports.log.warn('controller.quorum.voters is missing, but the metadata log does not name the controllers yet', {
      controllers: files.voters.map(({ id }) => id).join(','),
      advice: 'move them into the log with millrace cluster features --set kraft.version=1, or set the key again',
    });
  }
  if (files.kraftVersion === 0 && config.joining !== null && files.voters.length === 1) {
    ports.log.warn('the metadata log does not name its voters, so controllers that join get no vote there', {
      advice:
        'run millrace cluster features --set kraft.version=1, or the cluster has no leader while this node is down',
    });
  }
  return findIgnoredVoters(config, files) ?? findLostVote(config, directories, files) ?? files;
}

/** Adds advice to the reason why a quorum's log cannot be opened. Only other controllers can replace damaged files. */
export function withRemedy(problem: OpeningProblem, { quorum }: NodeConfig): string {
  const reason = String(problem).replace(/\.$/, '');
  const failure = problem instanceof DiskError ? LogFailure.ofDisk(problem) : problem;
  if (failure instanceof LogFailure && failure.isNoSpace) {
    return `${reason}. Free some disk space, and start the node again.`;
  }
  return quorum.isOnlyMember ? String(problem) : `${reason}. Damaged files can be replaced. ${REJOINING_ADVICE}`;
}

/** Opens the log of a quorum, and reports what is wrong with its files. Returns a problem like `QuorumLog.open`. */
export function openQuorumLog(
  { disk, kernels, clock, entropy, log }: ControlPorts,
  options: Omit<QuorumLogOptions, keyof ControlPorts | 'foreignBytesRemoved' | 'batchesSetAside'>,
): QuorumLog | OpeningProblem {
  const quorum = options.group.topicName;
  const files = QuorumLog.open({
    ...options,
    disk,
    kernels,
    clock,
    entropy,
    batchesSetAside: (path) =>
      log.warn(SALVAGED, { directory: options.directory, command: dumpCommandOf(path, '--cluster-metadata-decoder') }),
    foreignBytesRemoved: (bytes) =>
      log.error('another program has written to the log of a quorum; its bytes were removed', {
        quorum,
        bytes,
        advice: 'do not start Apache Kafka on the log directory of a running node',
      }),
  });
  if (!(files instanceof QuorumLog)) return files;
  for (const why of files.damagedSnapshots) {
    if (files.needsSnapshot) log.error('a snapshot is damaged; it was set aside as *.damaged', { quorum, why });
    else log.warn('a snapshot is damaged; an older one was used instead', { quorum, why });
  }
  if (files.needsSnapshot) {
    log.error('no snapshot can be used; this controller fetches another one from the leader', { quorum });
  }
  return files;
}

/**
 * Refuses a node that has had other controllers, and has nobody to ask now. It would wait forever, or lead a second history
 * if `quorum-state` is missing too. If its log names the voters, it would join them with the default settings, whose retention
 * can delete records. Returns an error message, or null.
 */
function findForgottenControllers(ports: ControlPorts, config: NodeConfig, files: QuorumLog): string | null {
  const { nodeId, quorum, listeners } = config;
  if (!quorum.isOnlyMember || quorum.hasStaticVoters || quorum.bootstrapServers.length > 0) return null;
  const lacksState = files.kraftVersion === 0 && files.election === null;
  const hasHadOthers =
    files.voters.length === 0 || (lacksState && hasHadOtherControllers(ports.kernels, files, nodeId));
  const lacksListener =
    files.voters.some(({ id }) => id !== nodeId) && !listeners.some(({ isController }) => isController);
  // A member of a cluster with seeds may run without them.
  const lacksStartFile = lacksListener && !hasUsedSeeds(ports, config);
  if (!hasHadOthers && !lacksStartFile) return null;
  return (
    `node ${nodeId} has followed other controllers, but the configuration names none. Start it with its former start file ` +
    "and options. If the controllers are lost for good, follow 'Rebuild the quorum' in docs/cluster.md: that needs a " +
    'controller, but can use the metadata of a broker.'
  );
}

/**
 * Refuses other controllers in the configuration of a node that is the only voter by its log. The log counts, so this
 * node would go on alone while the others elect a leader of their own. Returns an error message, or null.
 */
function findIgnoredVoters({ nodeId, quorum }: NodeConfig, { kraftVersion, voters }: QuorumLog): string | null {
  const isAlone = kraftVersion > 0 && voters.length === 1 && voters[0]!.id === nodeId;
  if (!isAlone || quorum.voters.length < 2) return null;
  // A new node that starts without its start file looks like a single node, and makes itself the only voter.
  return (
    `it names node ${nodeId} as the only controller of this cluster, but controller.quorum.voters names ` +
    `${quorum.voters.length}. If those have formed the cluster already, this node has begun a second history, such as by a ` +
    `start without its start file. Then keep the start files. ${GIVE_UP_HISTORY} If the cluster ` +
    'has had only this controller, replace controller.quorum.voters by controller.quorum.bootstrap.servers on all nodes. ' +
    'Then more controllers can join the running cluster.'
  );
}

/**
 * Refuses a log whose only voter is this node with another directory, because it would wait for itself forever. That
 * happens if the metadata log is moved to a directory with an id of its own. Returns an error message, or null.
 */
export function findLostVote(
  { nodeId, roles }: Pick<NodeConfig, 'nodeId' | 'roles'>,
  { all, metadata }: Pick<LogDirs, 'all' | 'metadata'>,
  { kraftVersion, voters, endOffset }: Pick<QuorumLog, 'kraftVersion' | 'voters' | 'endOffset'>,
): string | null {
  const [voter, ...others] = voters;
  const isAlone = kraftVersion > 0 && voter?.id === nodeId && others.length === 0 && roles.includes('controller');
  if (!isAlone || voter.directoryId === metadata.id || endOffset === 0) return null;
  const place = all.find(({ id }) => id === voter.directoryId)?.path;
  const remedy =
    place === undefined
      ? `If ${metadata.path} has taken its place, set directory.id=${voter.directoryId} in ${metadata.path}/meta.properties.`
      : `Move ${METADATA_TOPIC_DIRECTORY} back to ${place}, and set metadata.log.dir to it.`;
  return `this node is the only controller of the cluster, but with the directory ${voter.directoryId}. ${remedy}`;
}

/**
 * The voters as long as the metadata log names none: those of the configuration. If it names none either, they are those of
 * the last start. A new node is the only voter, unless there are controllers that it can ask. Formatting writes the first
 * voter into the log, so a log without voters then belongs to a broker, or to a controller that is no voter yet.
 *
 * @param last what the last start has left in `quorum-state`
 */
function configuredQuorum(config: NodeConfig, self: QuorumVoter, last: QuorumState | null): QuorumFacts {
  const { quorum } = config;
  const former = last?.voterIds ?? [];
  const voterAt = (id: number, endpoints: QuorumVoter['endpoints']): QuorumVoter =>
    id === self.id ? self : { id, directoryId: ZERO_UUID, endpoints, kraftVersions: KRAFT_VERSIONS };
  if (quorum.hasStaticVoters) {
    const name = controllerListenerName(config.listeners);
    const voters = quorum.voters.map(({ id, address: { host, port } }) => voterAt(id, [{ name, host, port }]));
    return { kraftVersion: 0, voters };
  }
  if (config.roles.includes('controller') && former.length > 1 && former.includes(self.id)) {
    // `MovedVoters` finds them at the bootstrap servers.
    return { kraftVersion: 0, voters: former.map((id) => voterAt(id, [])) };
  }
  return { kraftVersion: KRAFT_VERSION_MAX, voters: isAlone(config, last) ? [self] : [] };
}

/** Whether this node is the only voter if neither the log nor the configuration names any. */
function isAlone({ nodeId, quorum, joining }: NodeConfig, last: QuorumState | null): boolean {
  // Seeds can take the place of `controller.quorum.voters`. They say nothing about who has voted until then.
  if (joining !== null) return last?.voterIds.length === 1 && last.voterIds[0] === nodeId;
  const hasVoted = last !== null && (last.leaderId === nodeId || last.voted.id === nodeId);
  // A broker that starts without its start file has the default roles. As a leader, it would begin a second history.
  const hasFollowed = last !== null && last.epoch > 0 && !last.voterIds.includes(nodeId);
  return quorum.isOnlyMember && (hasVoted || (quorum.bootstrapServers.length === 0 && !hasFollowed));
}
