import { ZERO_UUID, type Uuid } from '../../base/uuid.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { isKafka } from '../../controller/kafka_brokers.ts';
import { formatDirectoryName } from '../../log/directory_name.ts';
import {
  addressesOf,
  hasOnlineDirectory,
  isActive,
  isLost,
  LOST_DIRECTORY,
  LOST_UNDER_KAFKA,
  mayDestroyRecords,
  MIGRATING_DIRECTORY,
  UNASSIGNED_DIRECTORY,
  type BrokerImage,
} from '../../metadata/cluster_image.ts';
import type { MetadataImage } from '../../metadata/metadata_image.ts';
import { PartitionState, type PartitionValues } from '../../shared-memory/partition_columns.ts';
import { replicaState, RowSnapshot } from '../../shared-memory/partition_table.ts';
import type { ThreadMemory } from '../../shared-memory/thread_memory.ts';
import type { LogDir, LogDirs } from '../../log-dirs/log_dirs.ts';
import { findOlderDirectories } from '../registration/former_process.ts';
import type { DisplacedLogs } from './displaced_logs.ts';
import { refusalOfEmptyLeader, type LostLog } from './empty_leader.ts';
import type { FoundLogs } from './found_logs.ts';
import type { TopicConfigs } from './topic_configs.ts';

type LostLogSigns = Pick<FoundLogs, 'hasVanished' | 'isEmptied'>;

/** States of rows that have no log directory. */
const WITHOUT_LOG: ReadonlySet<number> = new Set([replicaState.absent, replicaState.returned, replicaState.closing]);
/** Partition names in an error message. More are only counted. */
const NAMES_SHOWN = 3;

/**
 * Compares the log directories that the metadata names for the replicas of this node (KIP-858) with those that exist.
 *
 * Without this check, an unmounted disk would go unnoticed: its partitions would start again without records.
 */
export class ReplicaDirectories {
  readonly #config: NodeConfig;
  readonly #image: MetadataImage;
  readonly #memory: ThreadMemory;
  readonly #directories: LogDirs;
  readonly #topicConfigs: Pick<TopicConfigs, 'of'>;
  readonly #activeControllerId: () => number;
  /** Rows of partitions without a log in any directory that could be read. */
  readonly #withoutLog: ReadonlySet<number>;
  /** Directories that the former process has used, and that are not online now. */
  #gone: readonly Uuid[] = [];
  #formerEpoch = -1;
  #hasVanished = false;
  /** Log directories, by index, whose replicas had better leave their ISRs (`directory_health.ts`). */
  readonly #unfit = new Map<number, { readonly isHanging: boolean }>();
  readonly #state = new PartitionState();
  readonly #row = new RowSnapshot();

  constructor(
    config: NodeConfig,
    image: MetadataImage,
    memory: ThreadMemory,
    directories: LogDirs,
    withoutLog: ReadonlySet<number>,
    topicConfigs: Pick<TopicConfigs, 'of'>,
    activeControllerId: () => number,
  ) {
    this.#config = config;
    this.#image = image;
    this.#memory = memory;
    this.#directories = directories;
    this.#withoutLog = withoutLog;
    this.#topicConfigs = topicConfigs;
    this.#activeControllerId = activeControllerId;
  }

  /**
   * Returns an error message if the log of a partition must be in a directory that is missing, or if its empty
   * replacement would overwrite the other replicas. Call this when the metadata is known and before this start registers
   * the node.
   *
   * @param isControllerOlder what the active controller itself has said, or null
   */
  findRefusal(foundLogs: LostLogSigns, isControllerOlder: boolean | null = null): string | null {
    const online = this.#onlineIds();
    this.#formerEpoch = this.#image.cluster.brokers.get(this.#config.nodeId)?.epoch ?? -1;
    this.#gone = this.#lastUsedIds.filter((id) => !online.has(id));
    const missing = new Set<Uuid>();
    const partitions: string[] = [];
    for (const { name, state } of this.#partitions((slot) => this.#withoutLog.has(slot))) {
      const candidates = this.#missingFor(state);
      for (const id of candidates) missing.add(id);
      if (candidates.length > 0) partitions.push(name);
    }
    // If a directory has failed, partitions without a log are offline, because it may contain them.
    if (missing.size > 0 && !this.#hasFailed) return this.#messageOf([...missing], partitions);
    const { brokers, controllers } = this.#image.cluster;
    // A registration can be that of a former process, and below metadata.version 3.7-IV0 there is none.
    const isOlder = isControllerOlder ?? mayDestroyRecords(controllers.get(this.#activeControllerId()));
    if (!isOlder || this.#isActiveController) return null;
    return refusalOfEmptyLeader(this.#config.nodeId, this.#lostLogs(foundLogs, online), brokers, this.#hasFailed);
  }

  /** Yields the partitions in the chosen rows. The state object is reused. */
  *#partitions(isChosen: (slot: number) => boolean): Iterable<{ slot: number; name: string; state: PartitionValues }> {
    for (const topic of this.#image.topics()) {
      for (const [partition, slot] of topic.slots.entries()) {
        if (!isChosen(slot) || !this.#memory.columns.read(slot, this.#state)) continue;
        yield { slot, name: formatDirectoryName(topic.name, partition), state: this.#state };
      }
    }
  }

  /**
   * Leaves out the logs that the broker has not yet created, and those that a failed directory may contain. A loss in a
   * working directory counts even beside a failed one, because this start would erase the signs of that loss.
   */
  #lostLogs(foundLogs: LostLogSigns, online: ReadonlySet<Uuid>): LostLog[] {
    const kept = this.#keptIds();
    const lost: LostLog[] = [];
    const add = (name: string, { replicas, isr, eligibleLeaderReplicas, lastKnownElr }: PartitionValues): void => {
      lost.push({ name, state: { replicas, isr, eligibleLeaderReplicas, lastKnownElr } });
    };
    for (const { name, state } of this.#partitions((slot) => this.#withoutLog.has(slot))) {
      if (this.#hasFailed && !online.has(this.#recordedFor(state))) continue;
      if (foundLogs.hasVanished(name) || !this.#isInKeptDirectory(state, kept)) add(name, state);
    }
    for (const { name, state } of this.#partitions((slot) => !this.#withoutLog.has(slot))) {
      if (foundLogs.isEmptied(name)) add(name, state);
    }
    return lost;
  }

  #isInKeptDirectory(state: PartitionValues, kept: ReadonlySet<Uuid>): boolean {
    const recorded = this.#recordedFor(state);
    return isKnown(recorded) ? kept.has(recorded) : this.#gone.length === 0 && kept.size > 0;
  }

  /**
   * Returns the ids of the directories that the former process has left behind. An id alone proves nothing: a format can
   * repeat it, and an older copy has it too.
   */
  #keptIds(): Set<Uuid> {
    const ids = this.#usedIds();
    const directories = this.#directories;
    const older = findOlderDirectories({ nodeId: this.#config.nodeId, image: this.#image, directories });
    for (const directory of older) ids.delete(directories.all[directory]!.id);
    return ids;
  }

  /** Returns the ids of the directories that contain logs. */
  #usedIds(): Set<Uuid> {
    const { all, placed } = this.#directories;
    return new Set(placed.values().flatMap((logs) => logs.map(({ directory }) => all[directory]!.id)));
  }

  /**
   * Returns the names of partitions that start again without records, because somebody has removed their directories.
   * Call it if `findRefusal` has found nothing.
   */
  findVanished(foundLogs: FoundLogs): string | null {
    const names: string[] = [];
    if (this.#withoutLog.size === 0 || this.#hasFailed) return null;
    for (const topic of this.#image.topics()) {
      for (const [partition, slot] of topic.slots.entries()) {
        const name = formatDirectoryName(topic.name, partition);
        if (this.#withoutLog.has(slot) && foundLogs.hasVanished(name)) names.push(name);
      }
    }
    this.#hasVanished ||= names.length > 0;
    return names.length === 0 ? null : shortened(names);
  }

  /** Returns the partitions whose directory is missing or offline and not given up, but which have a log in another one. */
  findDisplaced(): DisplacedLogs | null {
    const { nodeId, storage } = this.#config;
    const online = this.#onlineIds();
    const lastUsed = this.#lastUsedIds;
    const registered = this.#image.cluster.brokers.get(nodeId);
    const missing = new Set<Uuid>();
    const unregistered = new Set<LogDir>();
    const names: string[] = [];
    for (const { slot, name, state } of this.#partitions((slot) => !this.#withoutLog.has(slot))) {
      if (!state.replicas.includes(nodeId)) continue;
      const holder = this.#directories.all[this.#memory.table.row(slot).logDirectory]!;
      const recorded = this.#recordedFor(state);
      const isGivenUp = this.#directories.note.lost.includes(holder.id);
      // If the metadata names no directory, only the note can tell that the holder was given up.
      const origins = isKnown(recorded) ? [recorded] : isGivenUp ? lastUsed : [];
      const absent = origins.filter((id) => !online.has(id) && !storage.lostDirectories.includes(id));
      if (absent.length === 0) continue;
      for (const id of absent) missing.add(id);
      // The mark of the last stop shows that the whole directory was copied.
      const isLastUsed = lastUsed.includes(holder.id) || holder.cleanBrokerEpoch === registered?.epoch;
      if (isGivenUp || !isLastUsed) unregistered.add(holder);
      names.push(name);
    }
    if (names.length === 0) return null;
    const runsAt = registered === undefined || registered.isFenced ? null : addressesOf(registered);
    return { partitions: shortened(names), missing: [...missing], unregistered: [...unregistered], runsAt };
  }

  /** Returns the names of the partitions that start again without records, because their directory is given up. */
  findGivenUp(): string | null {
    const { lostDirectories } = this.#config.storage;
    if (lostDirectories.length === 0 || this.#hasFailed) return null;
    const online = this.#onlineIds();
    const names: string[] = [];
    for (const { name, state } of this.#partitions((slot) => this.#withoutLog.has(slot))) {
      const recorded = this.#recordedFor(state);
      const origins = isKnown(recorded) ? [recorded] : this.#gone;
      if (origins.some((id) => lostDirectories.includes(id) && !online.has(id))) names.push(name);
    }
    return names.length === 0 ? null : shortened(names);
  }

  /** Returns the paths of the directories that a clean stop has left, and of which the broker has since used another copy. */
  findOlderCopies(): string[] {
    const directories = this.#directories;
    const older = findOlderDirectories({ nodeId: this.#config.nodeId, image: this.#image, directories });
    // A directory that was offline in the last run has an older mark too.
    const lastUsed = this.#lastUsedIds;
    return older.map((at) => directories.all[at]!).flatMap(({ id, path }) => (lastUsed.includes(id) ? path : []));
  }

  /** Whether the metadata has a replica of this broker in a directory that neither this process nor the former one has had. */
  namesForeignDirectory(): boolean {
    // The id of a failed directory may be unknown.
    if (this.#hasFailed) return false;
    const own = new Set([...this.#onlineIds(), ...this.#gone, ...this.#config.storage.lostDirectories]);
    for (const { state } of this.#partitions(() => true)) {
      const recorded = this.#recordedFor(state);
      if (isKnown(recorded) && !own.has(recorded)) return true;
    }
    return false;
  }

  /** Ids of the directories that the broker used in its last run. */
  get #lastUsedIds(): readonly Uuid[] {
    const registered = this.#image.cluster.brokers.get(this.#config.nodeId)?.logDirectories ?? [];
    return registered.length > 0 ? registered : this.#directories.note.used;
  }

  #onlineIds(): Set<Uuid> {
    return new Set(this.#directories.all.filter(({ failure }) => failure === null).map(({ id }) => id));
  }

  /** Epoch of the registration with which `findRefusal` has compared the directories. −1 if there was none. */
  get formerEpoch(): number {
    return this.#formerEpoch;
  }

  /** Whether `findVanished` has found any. This node must then not be elected for having stopped cleanly. */
  get hasVanished(): boolean {
    return this.#hasVanished;
  }

  /** Notes whether the replicas in a directory are to hand over to others that are in sync. */
  setUnfit(directory: number, isUnfit: boolean, isHanging = false): void {
    if (isUnfit) this.#unfit.set(directory, { isHanging });
    else this.#unfit.delete(directory);
  }

  /**
   * Returns the id of the directory in which this node has the replica at `slot`. Returns null if the metadata has it
   * already, if it is unknown, or if this node has no log of the partition.
   *
   * A single log can fail although its directory works. If others can lead the partition, this reports the log as lost.
   * The controller then removes this replica from the ISR, and does not elect it before its log is back. A replica whose
   * disk is full, slow or hanging leaves the ISR in the same way.
   *
   * @param isReview false if a change of the partition is the occasion. All replicas see that at the same moment, and
   *   each would count on the others to stay. So only the leader leaves then.
   */
  assignmentOf(slot: number, state: PartitionState, isReview = false): Uuid | null {
    const recorded = this.#recordedFor(state);
    const lost = recorded === LOST_UNDER_KAFKA || this.hasKafkaController ? LOST_UNDER_KAFKA : LOST_DIRECTORY;
    if (this.#withoutLog.has(slot) && this.#hasFailed) {
      if (isAssigned(recorded)) return null;
      return this.#gone.length === 1 ? this.#gone[0]! : lost;
    }
    if (!this.#memory.table.snapshot(slot, this.#row) || WITHOUT_LOG.has(this.#row.state)) return null;
    const { logDirectory } = this.#row;
    const { id } = this.#directories.all[logDirectory]!;
    const correction = id === recorded || id === ZERO_UUID ? null : id;
    if (this.#row.state === replicaState.offline) {
      if (recorded === lost) return null;
      // The controller hears of a failed directory in another way. It must know which replicas are there, also new ones.
      if (this.#memory.logDirectories.isFailed(logDirectory)) return correction;
      // Under Apache Kafka, the last leader waits for its log. Another offline replica must never become the last leader,
      // because Kafka elects that one even when it returns empty.
      const isLeader = state.leader === this.#config.nodeId;
      if (this.isUnderKafka && isLeader && this.#othersInSync(state) === 0) return null;
      return this.#canOthersLead(state) ? lost : null;
    }
    if (id === recorded && this.#needsElection(state)) return id;
    const unfit = this.#unfit.get(logDirectory);
    if (unfit === undefined) return correction;
    // A slow replica is better than none. One that hangs serves nobody.
    const isDispensable = this.#othersInSync(state) >= (unfit.isHanging ? 1 : this.#othersNeeded(state));
    if (recorded === lost) return isDispensable || unfit.isHanging ? null : correction;
    return isDispensable && (isReview || state.leader === this.#config.nodeId) ? lost : correction;
  }

  /** Apache Kafka elects by the directories from before a report. So a replica that works again must be reported twice. */
  #needsElection({ leader, eligibleLeaderReplicas: eligible }: PartitionValues): boolean {
    const { nodeId } = this.#config;
    const isWaiting = leader < 0 && this.isUnderKafka && isActive(this.#image.cluster.brokers.get(nodeId));
    // Kafka 4.0 and 4.1 clear the ELR at any report, and then elect a last leader that may have lost records.
    return isWaiting && (eligible.length === 0 || eligible.includes(nodeId));
  }

  /**
   * Whether a controller of Apache Kafka is registered. Lost replicas need the id that it understands before it takes over,
   * because a later report would itself elect them.
   */
  get hasKafkaController(): boolean {
    return this.#image.cluster.controllers.values().some(isKafka);
  }

  /** Whether the active controller is one of Apache Kafka. */
  get isUnderKafka(): boolean {
    const controller = this.#image.cluster.controllers.get(this.#activeControllerId());
    return controller !== undefined && isKafka(controller);
  }

  /** Whether this process is the active controller. Its registration cannot tell, because that may be of the former process. */
  get #isActiveController(): boolean {
    return this.#activeControllerId() === this.#config.nodeId;
  }

  /**
   * Whether this node leads or could be elected, and the partition has other replicas. Even if none of them is in sync,
   * an unclean election can choose one, but only after this node has given up the partition.
   */
  #canOthersLead({ replicas, isr, eligibleLeaderReplicas }: PartitionValues): boolean {
    return replicas.length > 1 && [...isr, ...eligibleLeaderReplicas].includes(this.#config.nodeId);
  }

  /** Returns the number of other in-sync replicas that could be elected. */
  #othersInSync({ isr, replicas, directories }: PartitionValues): number {
    return isr.filter((id) => {
      const broker = this.#image.cluster.brokers.get(id);
      const directory = directories[replicas.indexOf(id)] ?? UNASSIGNED_DIRECTORY;
      return id !== this.#config.nodeId && isActive(broker) && hasOnlineDirectory(broker!, directory);
    }).length;
  }

  /**
   * Returns how many others must be in sync before a full or slow replica leaves: as many as `min.insync.replicas`
   * demands, and at least two. If all disks are full, the partition then still has replicas that can be elected.
   */
  #othersNeeded({ topicIdWords }: PartitionState): number {
    const [first, second, third, fourth] = topicIdWords as unknown as [number, number, number, number];
    const topic = this.#image.index.byId(first, second, third, fourth);
    return topic === null ? Infinity : Math.max(2, this.#topicConfigs.of(topic).minInsyncReplicas);
  }

  get #hasFailed(): boolean {
    return this.#directories.all.some(({ failure }) => failure !== null);
  }

  #recordedFor({ replicas, directories }: PartitionValues): Uuid {
    return directories[replicas.indexOf(this.#config.nodeId)] ?? UNASSIGNED_DIRECTORY;
  }

  /** Returns the missing directories that may contain a partition, except those that the administrator has given up. */
  #missingFor(state: PartitionValues): readonly Uuid[] {
    const recorded = this.#recordedFor(state);
    const isThere = this.#directories.all.some(({ id }) => id === recorded);
    const candidates = !isKnown(recorded) ? this.#gone : isThere ? [] : [recorded];
    return candidates.filter((id) => !this.#config.storage.lostDirectories.includes(id));
  }

  #messageOf(ids: readonly Uuid[], partitions: readonly string[]): string {
    const { all } = this.#directories;
    const { nodeId } = this.#config;
    const registered = this.#image.cluster.brokers.get(nodeId);
    const lastUsed = this.#lastUsedIds;
    if (registered !== undefined && !all.some(({ id }) => lastUsed.includes(id))) {
      return this.#messageOfConflict(registered, ids);
    }
    const used = this.#usedIds();
    // A directory that the broker has registered is mounted, even if it has no partitions.
    const empty = all.filter(({ id }) => !used.has(id) && !lastUsed.includes(id)).map(({ path }) => path);
    const advice =
      empty.length === 0
        ? 'Add the missing directory to log.dirs again.'
        : `Mount its disk (${empty.join(', ')} ${empty.length === 1 ? 'is' : 'are'} empty), or add the missing directory to log.dirs again.`;
    return (
      `Cannot find the log directory with directory.id=${ids.join(' or ')}, which contains ${shortened(partitions)}. ${advice} If it is ` +
      `lost for good, set millrace.lost.directories=${ids.join(',')}: its partitions then start again without records.`
    );
  }

  /**
   * The message for a process that has none of the registered directories: its disks are not mounted, or it has the
   * node.id of another node. To give up the directories would then be wrong, so that advice is left out while the broker counts
   * as alive. The active controller gets the advice at once, because nobody else could fence its former process.
   */
  #messageOfConflict(registered: BrokerImage, missing: readonly Uuid[]): string {
    const { id, isFenced } = registered;
    const conflict =
      `node.id=${id} belongs to the broker at ${addressesOf(registered)}, which has other log directories than this process. If this ` +
      `is that broker, mount its disks or correct log.dirs. Otherwise set node.id to a number that no other node has.`;
    if (!isFenced && !this.#isActiveController) return conflict;
    return (
      `${conflict} If this is the same broker, and all its disks are lost for good, set ` +
      `millrace.lost.directories=${missing.join(',')}: its partitions then start again without records.`
    );
  }
}

function shortened(names: readonly string[]): string {
  const more = names.length - NAMES_SHOWN;
  return names.slice(0, NAMES_SHOWN).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

/** Whether the metadata names a real directory. */
function isKnown(directory: Uuid): boolean {
  return isAssigned(directory) && !isLost(directory);
}

function isAssigned(directory: Uuid): boolean {
  return directory !== UNASSIGNED_DIRECTORY && directory !== MIGRATING_DIRECTORY;
}
