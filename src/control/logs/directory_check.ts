import { namesText } from '../../base/figures.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { formatDirectoryName } from '../../log/directory_name.ts';
import { addressesOf, mayDestroyRecords, type BrokerImage } from '../../metadata/cluster_image.ts';
import type { MetadataImage } from '../../metadata/metadata_image.ts';
import { PartitionState, type PartitionValues } from '../../shared-memory/partition_columns.ts';
import type { ThreadMemory } from '../../shared-memory/thread_memory.ts';
import { onlineIds } from '../../log-dirs/directory_note.ts';
import type { LogDir, LogDirs } from '../../log-dirs/log_dirs.ts';
import { findOlderDirectories } from '../registration/former_process.ts';
import type { DisplacedLogs } from './displaced_logs.ts';
import { refusalOfEmptyLeader, type LostLog } from './empty_leader.ts';
import type { FoundLogs } from './found_logs.ts';
import { isKnown, recordedDirectory } from './recorded_directory.ts';

type LostLogSigns = Pick<FoundLogs, 'hasVanished' | 'isEmptied'>;

/**
 * Compares the log directories that the metadata names for the replicas of this node (KIP-858) with those that the start has found.
 *
 * Without this check, an unmounted disk would go unnoticed: its partitions would start again without records.
 */
export class DirectoryCheck {
  readonly #config: NodeConfig;
  readonly #image: MetadataImage;
  readonly #memory: ThreadMemory;
  readonly #directories: LogDirs;
  readonly #activeControllerId: () => number;
  /** Rows of partitions without a log in any directory that could be read. */
  readonly #withoutLog: ReadonlySet<number>;
  #gone: readonly Uuid[] = [];
  #formerEpoch = -1;
  #hasVanished = false;
  readonly #state = new PartitionState();

  constructor(
    config: NodeConfig,
    image: MetadataImage,
    memory: ThreadMemory,
    directories: LogDirs,
    withoutLog: ReadonlySet<number>,
    activeControllerId: () => number,
  ) {
    this.#config = config;
    this.#image = image;
    this.#memory = memory;
    this.#directories = directories;
    this.#withoutLog = withoutLog;
    this.#activeControllerId = activeControllerId;
  }

  /** Notes the registration of the former process. Call this first, when the metadata is known and before the node registers. */
  noteFormerProcess(): void {
    const online = this.#onlineIds();
    this.#formerEpoch = this.#image.cluster.brokers.get(this.#config.nodeId)?.epoch ?? -1;
    this.#gone = this.#lastUsedIds.filter((id) => !online.has(id));
  }

  /**
   * Returns an error message if the log of a partition must be in a directory that is missing, or if its empty
   * replacement would overwrite the other replicas.
   *
   * @param isControllerOlder what the active controller itself has said, or null
   */
  findRefusal(foundLogs: LostLogSigns, isControllerOlder: boolean | null = null): string | null {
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
    return refusalOfEmptyLeader(this.#config.nodeId, this.#lostLogs(foundLogs), brokers, this.#hasFailed);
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
  #lostLogs(foundLogs: LostLogSigns): LostLog[] {
    const online = this.#onlineIds();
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
    for (const { name } of this.#partitions((slot) => this.#withoutLog.has(slot))) {
      if (foundLogs.hasVanished(name)) names.push(name);
    }
    this.#hasVanished ||= names.length > 0;
    return names.length === 0 ? null : namesText(names);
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
    return { partitions: namesText(names), missing: [...missing], unregistered: [...unregistered], runsAt };
  }

  /** Returns the names of the partitions that start again without records, because their directory is given up. */
  findGivenUp(): string | null {
    const { lostDirectories } = this.#config.storage;
    if (lostDirectories.length === 0 || this.#hasFailed) return null;
    const online = this.#onlineIds();
    const names: string[] = [];
    for (const { name, state } of this.#partitions((slot) => this.#withoutLog.has(slot))) {
      if (this.#originsOf(state).some((id) => lostDirectories.includes(id) && !online.has(id))) names.push(name);
    }
    return names.length === 0 ? null : namesText(names);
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
    return new Set(onlineIds(this.#directories.all));
  }

  /** Directories that the former process has used, and that were not online at the start. */
  get gone(): readonly Uuid[] {
    return this.#gone;
  }

  /** Epoch of the former process's registration. −1 if there was none. */
  get formerEpoch(): number {
    return this.#formerEpoch;
  }

  /** Whether `findVanished` has found any. This node must then not be elected for having stopped cleanly. */
  get hasVanished(): boolean {
    return this.#hasVanished;
  }

  /** Whether the start has found a directory that does not work. */
  get #hasFailed(): boolean {
    return this.#directories.all.some(({ failure }) => failure !== null);
  }

  /** Whether the start has found no log for the partition at `slot`, and a failed directory may contain it. */
  mayBeInFailedDirectory(slot: number): boolean {
    return this.#withoutLog.has(slot) && this.#hasFailed;
  }

  /** Whether this process is the active controller. Its registration cannot tell, because that may be of the former process. */
  get #isActiveController(): boolean {
    return this.#activeControllerId() === this.#config.nodeId;
  }

  #recordedFor(state: PartitionValues): Uuid {
    return recordedDirectory(state, this.#config.nodeId);
  }

  /** Returns the directories that may have contained a partition: the one in the metadata, or else any that is gone. */
  #originsOf(state: PartitionValues): readonly Uuid[] {
    const recorded = this.#recordedFor(state);
    return isKnown(recorded) ? [recorded] : this.#gone;
  }

  /** Returns the missing directories that may contain a partition, except those that the administrator has given up. */
  #missingFor(state: PartitionValues): readonly Uuid[] {
    const recorded = this.#recordedFor(state);
    if (isKnown(recorded) && this.#directories.all.some(({ id }) => id === recorded)) return [];
    return this.#originsOf(state).filter((id) => !this.#config.storage.lostDirectories.includes(id));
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
      `Cannot find the log directory with directory.id=${ids.join(' or ')}, which contains ${namesText(partitions)}. ${advice} If it is ` +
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
