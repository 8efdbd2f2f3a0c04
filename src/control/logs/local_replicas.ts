import type { Uuid } from '../../base/uuid.ts';
import { CONTROL } from '../../calls/thread_calls.ts';
import { shardOf } from './shard_of_replica.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { formatDirectoryName, parseDirectoryName, type DirectoryName } from '../../log/directory_name.ts';
import { deletedDirectoryName, hexadecimalOfBytes, strayDirectoryName } from '../../log/log_deletion.ts';
import type { LogFailure } from '../../log/log_failure.ts';
import { readPartitionMetadata } from '../../log/partition_metadata.ts';
import { removePadding } from '../../log/stray_padding.ts';
import { METADATA_TOPIC } from '../../metadata/metadata_topic.ts';
import type { PartitionIndex } from '../../metadata/partition_index.ts';
import type { TopicImage } from '../../metadata/topic_image.ts';
import { logDirectoryState } from '../../shared-memory/log_directory_states.ts';
import type { PartitionValues } from '../../shared-memory/partition_columns.ts';
import { replicaState, type PartitionSlots } from '../../shared-memory/partition_table.ts';
import type { RecoveryPoints } from '../../shared-memory/recovery_points.ts';
import type { RowWriter } from '../../shared-memory/row_writer.ts';
import type { ThreadMemory } from '../../shared-memory/thread_memory.ts';
import type { LogDirs } from '../../log-dirs/log_dirs.ts';
import type { ControlPorts } from '../control_ports.ts';
import type { FoundLog, FoundLogs } from './found_logs.ts';
import type { LeavingReplica, LeavingReplicas } from './leaving_replicas.ts';
import { LastCopyDoubt } from './last_copy_doubt.ts';
import { LogNumbers } from './log_numbers.ts';

export interface LocalReplicasOptions {
  readonly ports: ControlPorts;
  readonly config: NodeConfig;
  readonly directories: LogDirs;
  readonly foundLogs: FoundLogs;
  readonly recoveryPoints: RecoveryPoints;
  readonly memory: ThreadMemory;
  readonly slots: PartitionSlots;
  readonly index: PartitionIndex;
  /** Returns `file.delete.delay.ms` of a topic. */
  readonly deleteDelayMs: (topic: TopicImage) => number;
}

/** A partition with a replica on this node, from its placement until the files are given up. */
export interface HostedPartition {
  readonly topic: TopicImage;
  readonly partition: number;
}

export interface ReplicatedPartition extends HostedPartition {
  /** True if other nodes have replicas of it, too. */
  readonly isReplicated: boolean;
}

interface PlacedReplica extends HostedPartition {
  isReplicated: boolean;
  /** False after the partition has moved to other nodes. */
  isWanted: boolean;
  /** The former replica of this partition, while its name is still in use. */
  leaving: LeavingReplica | null;
  /** Whether the start has found its log after a crash. Even a recovered log is synced only once its shard has opened it. */
  isFromCrash: boolean;
  readonly doubt: LastCopyDoubt;
}

/**
 * Gives each partition of the metadata a row, and a shard and a log directory if this node is one of its replicas:
 *
 *     absent ─ assigned to this node ─► opening … ─ moved to other nodes ─► returned ─ checkpoints written ─► absent
 *
 * A row belongs to control until its state is `opening`, then to the owner shard. Control keeps it longer while the log
 * is being recovered, and while another replica still occupies the directory name. The owner learns from the metadata
 * that the partition has moved, closes the log, and returns the row.
 *
 * At the start, replicas are placed only when all committed metadata is known.
 */
export class LocalReplicas {
  /** Rows of placed partitions whose owner shards have not opened the log yet. */
  readonly opening = new Set<number>();
  /** Rows of logs that still need recovery after a crash. They belong to control until then. */
  readonly recovering = new Set<number>();
  /**
   * Rows of partitions for which the start found no log. The log may be in a directory that has failed or is missing.
   */
  readonly withoutLog = new Set<number>();
  /** The same rows, and those whose log has no recovery point. The start cannot tell whether they have lost records. */
  readonly unchecked = new Set<number>();
  /** Null until the shards start. */
  leaving: LeavingReplicas | null = null;
  readonly numbers: LogNumbers;
  readonly #options: LocalReplicasOptions;
  readonly #key = new Uint8Array(20);
  /** By row. */
  readonly #replicas = new Map<number, PlacedReplica>();
  /** False while the start reads the metadata. No shard knows any of it then. */
  #hasBegun = false;
  /** Ids of topics that were deleted according to the metadata read at the start, but whose directories still exist. */
  readonly #deletedIds = new Set<Uuid>();
  /**
   * Whether the metadata read at the start contains a recovery of the quorum. An earlier recovery from an older log may
   * then have brought a deleted topic back, and its directories may have records that nobody has deleted.
   */
  #hasReadRecovery = false;
  /** Rows of new partitions that wait until a deleted partition has freed the directory name, by that name. */
  readonly #waiting = new Map<string, number>();

  constructor(options: LocalReplicasOptions) {
    this.#options = options;
    const { ports, config, slots } = options;
    this.numbers = new LogNumbers({
      slots,
      log: ports.log,
      max: config.storage.hostedPartitionsMax,
      descriptorsMax: ports.network.descriptorsMax,
      shards: config.shards,
      numbered: (slot) => this.#numbered(slot),
    });
  }

  /** The partitions that have a replica on this node, by row. The cluster can have many more. */
  get hosted(): ReadonlyMap<number, ReplicatedPartition> {
    return this.#replicas;
  }

  /** Whether the metadata that the start has read contains the deletion of this topic. */
  wasDeleted(topicId: Uuid): boolean {
    return this.#deletedIds.has(topicId);
  }

  /** Whether a stop is clean without closing this log: its directory has moved away, or it was neither recovered nor opened. */
  needsNoClosing(slot: number): boolean {
    const { memory, ports, config } = this.#options;
    const { leaving, isFromCrash } = this.#replicas.get(slot)!;
    const { directories } = config.storage;
    if (leaving !== null) return !ports.disk.exists(`${directories[leaving.logDirectory]}/${leaving.name}`);
    return !isFromCrash && (this.numbers.isWaiting(slot) || memory.table.row(slot).state === replicaState.opening);
  }

  /** Allocates a row for a partition that the metadata adds. Returns -1 if no row is free. */
  allocate(topic: TopicImage, partition: number): number {
    return this.#options.slots.allocate(this.#ownerOf(topic, partition), 0, replicaState.absent);
  }

  /** Called when a partition was added or has changed. */
  assigned(topic: TopicImage, partition: number, slot: number, values: PartitionValues): void {
    const { config, memory } = this.#options;
    const { replicas } = values;
    const isWanted = config.roles.includes('broker') && replicas.includes(config.nodeId);
    let replica = this.#replicas.get(slot);
    if (replica === undefined) {
      if (!isWanted) return;
      // A replica that is added at run time begins empty, so earlier elections do not matter to it.
      const doubt = new LastCopyDoubt(this.#hasBegun ? values.partitionEpoch : 0);
      replica = { topic, partition, isWanted, isReplicated: false, leaving: null, isFromCrash: false, doubt };
      this.#replicas.set(slot, replica);
    }
    replica.doubt.update(config.nodeId, values);
    replica.isWanted = isWanted;
    replica.isReplicated = replicas.length > 1;
    if (!this.#hasBegun) return;
    // In any other state, the row still has the former replica. `left` places the next one.
    const row = memory.table.row(slot);
    if (isWanted && row.state === replicaState.absent) this.#place(slot, row, replica, null);
  }

  /** Places all replicas, now that the start has read the metadata. Further calls have no effect. */
  begin(hasReadRecovery: boolean): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    this.#hasReadRecovery = hasReadRecovery;
    const { foundLogs, memory } = this.#options;
    const found = new Map<number, FoundLog>();
    for (const [slot, replica] of this.#replicas) {
      const log = replica.isWanted ? foundLogs.take(nameOf(replica), replica.topic.id) : null;
      if (log !== null) {
        found.set(slot, log);
        // If not all logs can be opened, those that exist come first, even if they need recovery.
        this.numbers.admit(slot, replica.topic.name, true);
      } else if (replica.isWanted) this.withoutLog.add(slot);
      else this.#replicas.delete(slot);
    }
    for (const [slot, replica] of this.#replicas) {
      const log = found.get(slot) ?? null;
      if (log === null || !foundLogs.hasRecoveryPoint(log.directory, nameOf(replica))) this.unchecked.add(slot);
      this.#place(slot, memory.table.row(slot), replica, log);
    }
  }

  /** Gives the row to its owner shard, or to the recovery if the log needs it. `found` is null for a new log. */
  #place(slot: number, row: RowWriter, replica: PlacedReplica, found: FoundLog | null): void {
    const { recoveryPoints, memory, foundLogs } = this.#options;
    const name = nameOf(replica);
    replica.doubt.placed();
    replica.isFromCrash = found?.needsRecovery === true;
    // If a directory failed at the start, a log that was not found may be in it. It is offline then, and not empty.
    const missing = found === null && this.withoutLog.has(slot) ? this.#failedDirectory() : -1;
    row.logDirectory = missing >= 0 ? missing : (found?.directory ?? this.#emptiestDirectory());
    row.logStartOffset = found?.logStartOffset ?? 0;
    row.highWatermark = found?.highWatermark ?? 0;
    recoveryPoints.set(slot, found?.recoveryPoint ?? 0);
    recoveryPoints.setCleanedOffset(slot, found?.cleanedOffset ?? 0);
    recoveryPoints.setLogStartMax(slot, Infinity);
    // After a clean stop the recovery point is the end of the log, because a log is synced before it is closed.
    row.logEndOffset = found?.needsRecovery === false ? found.recoveryPoint : 0;
    if (foundLogs.mayBeListed(row.logDirectory, name)) this.#forgetFormer(slot, replica, row.logDirectory);
    if (missing >= 0) row.state = replicaState.offline;
    else if (replica.isFromCrash) {
      row.state = replicaState.recovering;
      this.recovering.add(slot);
    } else if (this.leaving?.isLeaving(name) === true) {
      row.state = replicaState.recovering;
      this.#waiting.set(name, slot);
      this.opening.add(slot);
    } else {
      row.state = this.numbers.request(slot, replica.topic.name, replica.partition);
      // No shard reports a log that it never opens. But other replicas must take over, and the status must show it.
      if (row.state === replicaState.offline) memory.notices.post(CONTROL, slot);
      else this.opening.add(slot);
    }
    row.publish();
  }

  /** Delays a new log until the checkpoints are written, by treating the former log of its name as a leaving replica. */
  #forgetFormer(slot: number, replica: PlacedReplica, logDirectory: number): void {
    this.leaving!.addReleased({
      slot,
      topicIdWords: replica.topic.idWords,
      partition: replica.partition,
      name: nameOf(replica),
      logDirectory,
      deletedPath: null,
      deleteDelayMs: 0,
      hasMoved: true,
    });
  }

  /** Called when the partition's topic was deleted. */
  removed(topic: TopicImage, partition: number, slot: number): void {
    const { memory, config, index, slots } = this.#options;
    const replica = this.#replicas.get(slot);
    this.#replicas.delete(slot);
    this.withoutLog.delete(slot);
    this.unchecked.delete(slot);
    if (!this.#hasBegun) {
      this.#deletedIds.add(topic.id);
      index.remove(topic.idWords, partition);
      slots.free(slot);
      return;
    }
    this.numbers.deleted(slot);
    const name = formatDirectoryName(topic.name, partition);
    // Without a replica, only the row has to be released.
    const hasFiles = replica !== undefined && replica.leaving === null;
    const logDirectory = hasFiles ? memory.table.row(slot).logDirectory : -1;
    const path = config.storage.directories[logDirectory];
    this.leaving!.add({
      slot,
      topicIdWords: topic.idWords,
      partition,
      name,
      logDirectory,
      deletedPath: path === undefined ? null : `${path}/${deletedDirectoryName(topic.name, partition, topic.id)}`,
      deleteDelayMs: this.#options.deleteDelayMs(topic),
      hasMoved: false,
    });
    // The partition was still waiting for its directory name or a log number. Hand it to its owner, which then releases it
    // like any other.
    if (this.#waiting.get(name) === slot) this.#waiting.delete(name);
    if (hasFiles && memory.table.row(slot).state === replicaState.recovering && !this.recovering.has(slot)) {
      this.handOver(slot, replicaState.opening);
    }
  }

  /**
   * The owner shard has returned the row. Renames the directory. The next checkpoint makes the new name durable before
   * another replica can use the old one.
   */
  returned(slot: number): void {
    const { memory, config, ports } = this.#options;
    const replica = this.#replicas.get(slot);
    // The topic was deleted meanwhile, or this is a second notice.
    if (replica === undefined || replica.leaving !== null) return;
    const { topic, partition, doubt } = replica;
    const { logDirectory } = memory.table.row(slot);
    const name = nameOf(replica);
    const logDirectoryPath = config.storage.directories[logDirectory]!;
    const path = `${logDirectoryPath}/${name}`;
    // The partition may move here and away again, so the topic's id is not enough for a free name.
    const newName = formatDirectoryName(topic.name, partition, doubt.isRaised ? 'stray' : 'delete', this.#uniqueId());
    const newPath = `${logDirectoryPath}/${newName}`;
    replica.leaving = {
      slot,
      topicIdWords: topic.idWords,
      partition,
      name,
      logDirectory,
      deletedPath: doubt.isRaised ? null : newPath,
      deleteDelayMs: this.#options.deleteDelayMs(topic),
      hasMoved: true,
    };
    // If the log was never opened, the directory may be missing or belong to another topic of the same name.
    if (readPartitionMetadata(ports.disk, ports.kernels, path) === topic.id) {
      if (doubt.isRaised) removePadding(ports.disk, ports.kernels, path);
      const error = ports.disk.rename(path, newPath);
      if (error !== null) {
        const why = error.toString();
        ports.log.error('cannot rename the directory of a partition that has moved to other nodes', { path, why });
      } else if (doubt.isRaised) ports.log.warn(KEPT_AFTER_MOVE, { path: newPath });
    }
    this.leaving!.addReleased(replica.leaving);
  }

  /** Nothing refers to the replica any more. Frees its row and its name, and places what has waited for them. */
  left(replica: LeavingReplica): void {
    const { index, slots } = this.#options;
    const { slot, name, hasMoved } = replica;
    if (hasMoved) this.#vacated(replica);
    else {
      this.opening.delete(slot);
      index.remove(replica.topicIdWords, replica.partition);
      this.numbers.left(slot);
      slots.free(slot);
    }
    if (this.leaving?.isLeaving(name) === false) this.#admit(name);
  }

  /** The row can have another replica of the same partition, if it has moved back meanwhile. */
  #vacated(former: LeavingReplica): void {
    const { slot } = former;
    const replica = this.#replicas.get(slot);
    // The topic was deleted meanwhile, or the former log never had this row.
    if (replica?.leaving !== former) return;
    replica.leaving = null;
    const { table, notices } = this.#options.memory;
    const row = table.row(slot);
    const { owner } = row;
    row.clear();
    row.owner = owner;
    row.rowEpoch++;
    row.state = replicaState.absent;
    this.numbers.left(slot);
    if (replica.isWanted) {
      this.#place(slot, row, replica, null);
      notices.post(owner, slot);
    } else {
      this.#replicas.delete(slot);
      row.publish();
    }
  }

  /** Gives the row to its owner shard, in the given state. A log that is to be opened may have to wait for a number. */
  handOver(slot: number, state: number): void {
    const { table, notices } = this.#options.memory;
    const row = table.row(slot);
    const replica = this.#replicas.get(slot);
    const needsNumber = state === replicaState.opening && replica !== undefined;
    row.state = needsNumber ? this.numbers.request(slot, replica.topic.name, replica.partition) : state;
    row.publish();
    this.recovering.delete(slot);
    notices.post(row.owner, slot);
    // Somebody may wait until the log is open.
    if (needsNumber && row.state === replicaState.offline) notices.post(CONTROL, slot);
  }

  /** The log has waited for its number. If it is offline, its row belongs to the owner shard, which opens it. */
  #numbered(slot: number): void {
    const { table, notices } = this.#options.memory;
    const row = table.row(slot);
    if (row.state === replicaState.recovering) {
      row.state = replicaState.opening;
      row.publish();
    }
    notices.post(row.owner, slot);
  }

  /**
   * Renames the directories of partitions that this node does not host. If the metadata contains the deletion of the
   * topic and no recovery of the quorum, the directory is marked for removal. Any other directory gets the ending `-stray`
   * and is kept, because the metadata may be what is wrong. Called after all metadata was read and before any log is
   * opened. Blocks.
   *
   * Returns a failure if the checkpoints cannot forget them.
   */
  setStraysAside(): LogFailure | null {
    const { foundLogs, config, ports } = this.#options;
    // Logs on a node without the role of a broker are more likely a mistake in its configuration.
    if (!config.roles.includes('broker')) return null;
    const renamed: string[] = [];
    for (const [name, { directory, needsRecovery }] of foundLogs.takeUnknown()) {
      const parsed = parseDirectoryName(name);
      if (parsed === null || parsed.topic === METADATA_TOPIC) continue;
      const logDirectoryPath = config.storage.directories[directory]!;
      // If this fails, the log is kept all the same.
      if (needsRecovery) removePadding(ports.disk, ports.kernels, `${logDirectoryPath}/${name}`);
      renamed.push(...this.#setAside(logDirectoryPath, name, parsed));
    }
    if (renamed.length > 0) {
      ports.log.warn(
        'the metadata says that this node does not host some partitions that it has; their directories are renamed and kept',
        { directories: renamed.length, first: renamed[0]! },
      );
    }
    return foundLogs.forgetOthers(new Set([...this.withoutLog].map((slot) => nameOf(this.#replicas.get(slot)!))));
  }

  /** Returns the new path, unless the topic was deleted or the directory stays where it is. */
  #setAside(logDirectoryPath: string, name: string, { topic, partition }: DirectoryName): readonly string[] {
    const { disk, kernels, log } = this.#options.ports;
    const path = `${logDirectoryPath}/${name}`;
    const topicId = readPartitionMetadata(disk, kernels, path);
    if (typeof topicId === 'string' && this.#deletedIds.has(topicId) && !this.#hasReadRecovery) {
      const error = disk.rename(path, `${logDirectoryPath}/${deletedDirectoryName(topic, partition, topicId)}`);
      if (error === null) return [];
    }
    const stray = `${logDirectoryPath}/${strayDirectoryName(topic, partition, this.#uniqueId())}`;
    const error = disk.rename(path, stray);
    if (error === null) return [stray];
    log.warn('cannot rename the directory of a partition that this node does not host according to the metadata', {
      path,
      why: error.toString(),
    });
    return [];
  }

  /** The directory name is free: gives the row that waited for it, if there is one, to its owner shard. */
  #admit(name: string): void {
    const slot = this.#waiting.get(name);
    if (slot === undefined) return;
    this.#waiting.delete(name);
    this.handOver(slot, replicaState.opening);
  }

  /** Returns 32 random hexadecimal digits. */
  #uniqueId(): string {
    const bytes = new Uint8Array(16);
    this.#options.ports.entropy.fill(bytes);
    return hexadecimalOfBytes(bytes);
  }

  /** The owner shard is not stored on disk. After a restart with another number of shards, it is computed again. */
  #ownerOf(topic: TopicImage, partition: number): number {
    const view = new DataView(this.#key.buffer);
    for (let word = 0; word < 4; word++) view.setInt32(word * 4, topic.idWords[word]!);
    view.setInt32(16, partition);
    const hash = this.#options.ports.kernels.xxh32(this.#key, 0, this.#key.length);
    return 1 + shardOf(hash, this.#options.config.shards);
  }

  #failedDirectory(): number {
    return this.#options.directories.all.findIndex(({ failure }) => failure !== null);
  }

  /**
   * Returns the log directory with the fewest partitions. Skips failed ones, and takes a full one only if all are full.
   */
  #emptiestDirectory(): number {
    const { directories, memory } = this.#options;
    const { counts } = directories;
    let best = -1;
    let bestState: number = logDirectoryState.failed;
    for (let directory = 0; directory < counts.length; directory++) {
      const state = memory.logDirectories.state(directory);
      if (state === logDirectoryState.failed) continue;
      const isBetter = state < bestState || (state === bestState && counts[directory]! < counts[best]!);
      if (best >= 0 && !isBetter) continue;
      best = directory;
      bestState = state;
    }
    best = Math.max(best, 0);
    counts[best]!++;
    return best;
  }
}

const KEPT_AFTER_MOVE =
  'a partition has moved to other nodes, perhaps after an unclean election, so its directory is kept; look for lost ' +
  'records with millrace log dump, and then delete it';

function nameOf({ topic, partition }: PlacedReplica): string {
  return formatDirectoryName(topic.name, partition);
}
