import type { NodeConfig } from '../../config/node_config.ts';
import {
  readOffsetCheckpoint,
  writeOffsetCheckpointLater,
  type OffsetCheckpointName,
  type PartitionOffsets,
} from '../../log/checkpoint_file.ts';
import { writeCleanShutdown } from '../../log/clean_shutdown.ts';
import { formatDirectoryName } from '../../log/directory_name.ts';
import { LogFailure } from '../../log/log_failure.ts';
import { replicaState, RowSnapshot, type PartitionTable } from '../../shared-memory/partition_table.ts';
import type { RecoveryPoints } from '../../shared-memory/recovery_points.ts';
import type { RowWriter } from '../../shared-memory/row_writer.ts';
import type { ControlPorts } from '../control_ports.ts';
import type { LogDirectories } from './log_directories.ts';
import type { ReplicatedPartition } from './local_replicas.ts';
import type { TopicConfigs } from './topic_configs.ts';

/** What the checkpoints of one log directory say about its partitions, by the names of their directories. */
interface Offsets {
  readonly recoveryPoints: Map<string, number>;
  readonly logStartOffsets: Map<string, number>;
  readonly highWatermarks: Map<string, number>;
  /** The same by row, only for partitions with several replicas. */
  readonly replicatedWatermarks: Map<number, number>;
  /** Up to where each log was compacted; the log start offset if it never was. */
  readonly cleanedOffsets: Map<string, number>;
  /** Partitions whose `cleanup.policy` includes `compact`. */
  readonly compacted: Set<string>;
}

type Done = (failure: LogFailure | null) => void;

/**
 * Writes the offset checkpoints of each log directory: recovery points, log start offsets, high watermarks, and the
 * cleaner's. Only control writes them, because the partitions of one directory belong to many shards.
 *
 * Control does not wait for the disk. The files of a directory are written in rounds, one file after the other. Each
 * round has the offsets of its beginning, and the next one begins when it has ended. So old offsets never replace newer
 * ones. Requests that arrive during a round share the next one.
 *
 * High watermarks are written more often, in rounds of their own, but only if one has changed. Those of partitions with a
 * single replica do not count, because a start takes the end of their log.
 */
export class Checkpoints {
  readonly #ports: ControlPorts;
  readonly #config: NodeConfig;
  readonly #hosted: ReadonlyMap<number, ReplicatedPartition>;
  readonly #table: PartitionTable;
  readonly #recoveryPoints: RecoveryPoints;
  readonly #logDirectories: LogDirectories;
  readonly #topicConfigs: Pick<TopicConfigs, 'of'>;
  readonly #row = new RowSnapshot();
  /** Recovery points that this process has written last, by log directory. */
  readonly #writtenPoints = new Map<number, ReadonlyMap<string, number>>();
  /** Names that the cleaner's checkpoint of each log directory lists. */
  readonly #listed = new Map<number, Pick<ReadonlySet<string>, 'has'>>();
  /** Names of former logs that the cleaner's checkpoint of each log directory may still list. */
  readonly #former: readonly Set<string>[];
  /** The `replicatedWatermarks` that this process has written last, by log directory. */
  readonly #writtenWatermarks = new Map<number, ReadonlyMap<number, number>>();
  /** Log directories with a running round. */
  readonly #running = new Set<number>();
  /** Who waits for the next round of each log directory. */
  readonly #waiting: readonly Done[][];
  /** Log directories whose next round writes all files, and not only the high watermarks. */
  readonly #needAllFiles = new Set<number>();
  #nextMs: number;
  #nextWatermarksMs: number;
  #isClosed = false;

  /** @param hosted the partitions that have a replica on this node, by row */
  constructor(
    ports: ControlPorts,
    config: NodeConfig,
    hosted: ReadonlyMap<number, ReplicatedPartition>,
    table: PartitionTable,
    recoveryPoints: RecoveryPoints,
    logDirectories: LogDirectories,
    topicConfigs: Pick<TopicConfigs, 'of'>,
  ) {
    this.#ports = ports;
    this.#config = config;
    this.#hosted = hosted;
    this.#table = table;
    this.#recoveryPoints = recoveryPoints;
    this.#logDirectories = logDirectories;
    this.#topicConfigs = topicConfigs;
    this.#waiting = config.storage.directories.map(() => []);
    this.#former = config.storage.directories.map(() => new Set());
    this.#nextWatermarksMs = ports.clock.monotonicMs() + config.replication.highWatermarkCheckpointIntervalMs;
    this.#nextMs = ports.clock.monotonicMs() + config.storage.recoveryPointCheckpointIntervalMs;
  }

  tick(nowMs: number): void {
    if (nowMs < this.#nextMs) return this.#tickWatermarks(nowMs);
    this.#nextMs = Infinity;
    this.writeAll((failure) => {
      this.#nextMs = this.#ports.clock.monotonicMs() + this.#config.storage.recoveryPointCheckpointIntervalMs;
      if (failure !== null) this.#ports.log.warn('cannot write an offset checkpoint', { why: failure.toString() });
    });
  }

  #tickWatermarks(nowMs: number): void {
    if (nowMs < this.#nextWatermarksMs || this.#isClosed) return;
    this.#nextWatermarksMs = nowMs + this.#config.replication.highWatermarkCheckpointIntervalMs;
    const changed = new Set<number>();
    for (const slot of this.#hosted.keys()) if (this.#hasNewWatermark(slot)) changed.add(this.#row.logDirectory);
    for (const index of changed) if (!this.#running.has(index)) this.#beginRound(index);
  }

  /** Whether a partition with several replicas has another high watermark than its checkpoint. Fills `#row` if so. */
  #hasNewWatermark(slot: number): boolean {
    const row = this.#row;
    if (this.#hosted.get(slot)?.isReplicated !== true) return false;
    if (!this.#table.snapshot(slot, row) || NOT_LISTED.has(row.state)) return false;
    const written = this.#writtenWatermarks.get(row.logDirectory);
    // Until the first write, the file has the offsets of the former process.
    return written === undefined || row.highWatermark !== (written.get(slot) ?? 0);
  }

  /**
   * Lowers the high watermark of a recovered log to its end, on disk too. After another crash, the old one would make the
   * next records count as committed. Calls `done`, at once or later. If the write fails, the row keeps the old one. That
   * tells the owner shard to try again, and to append nothing until then: see `StaleWatermarks`.
   */
  limitWatermark(row: RowWriter, logEndOffset: number, done: () => void): void {
    const stored = row.highWatermark;
    if (stored <= logEndOffset) return done();
    row.highWatermark = logEndOffset;
    row.publish();
    this.writeWatermarks(row.logDirectory, (failure) => {
      if (failure !== null) {
        row.highWatermark = stored;
        row.publish();
      }
      done();
    });
  }

  /**
   * Lists compacted partitions in the cleaner's checkpoints, if some are missing there. Called when the node starts: from
   * then on, gaps in their offsets count as normal even if `cleanup.policy` changes.
   */
  noteCompacted(): void {
    for (const index of this.#config.storage.directories.keys()) {
      if (this.#logDirectories.isFailed(index)) continue;
      if (this.#changedList(index, this.#collect(index)) !== null) this.write(index, () => {});
    }
  }

  /**
   * Makes sure that the log in `partitionDirectory` may be compacted up to `endOffset`. Before its first gap exists, the
   * checkpoints must say that it is a compacted log, and that this part is on stable storage. They must have its high
   * watermark too, which tells a follower after a crash what compaction may have seen. If they do not, writes
   * them. Calls `done`, at once or later.
   */
  allowCompaction(
    index: number,
    slot: number,
    partitionDirectory: string,
    endOffset: number,
    done: (isAllowed: boolean) => void,
  ): void {
    const name = partitionDirectory.slice(partitionDirectory.lastIndexOf('/') + 1);
    const written = (): number => this.#writtenPoints.get(index)?.get(name) ?? -1;
    const isListed = (): boolean => this.#listed.get(index)?.has(name) === true;
    // A start does not trust the files of a segment that ends exactly at the recovery point. So that must be higher, if
    // the log goes on.
    const isCovered =
      written() > endOffset || (written() === endOffset && this.#recoveryPoints.get(slot) === endOffset);
    if (isCovered && isListed() && !this.#hasNewWatermark(slot)) return done(true);
    // The topic may have been deleted meanwhile, or its policy changed.
    this.write(index, (failure) => done(failure === null && written() >= endOffset && isListed()));
  }

  /**
   * Does the same as `writeAll` for the last time, because the node stops. Later calls do nothing and never call back.
   */
  close(done: Done): void {
    this.writeAll(done);
    this.#isClosed = true;
  }

  /** Writes the checkpoints of every healthy directory. Calls `done` with the first failure, at once or later. */
  writeAll(done: Done): void {
    let first: LogFailure | null = null;
    let left = this.#waiting.length;
    for (const index of this.#waiting.keys()) {
      this.write(index, (failure) => {
        first ??= failure;
        if (--left === 0) done(first);
      });
    }
  }

  /**
   * Writes the checkpoints of one log directory, with offsets that are not older than this call. Skips a failed
   * directory: its old checkpoints stay valid, they only make the next recovery longer. Calls `done`, at once or later.
   */
  write(index: number, done: Done): void {
    this.#needAllFiles.add(index);
    this.writeWatermarks(index, done);
  }

  /** Does the same as `write`, but only for the high watermarks, unless others in the same round need more. */
  writeWatermarks(index: number, done: Done): void {
    if (this.#isClosed) return;
    this.#waiting[index]!.push(done);
    if (!this.#running.has(index)) this.#beginRound(index);
  }

  /**
   * Does the same as `write`, after the logs with these names were given up. A new log with such a name may be waiting
   * already, and must not count as one that was compacted.
   */
  forget(index: number, names: readonly string[], done: Done): void {
    const former = this.#former[index]!;
    for (const name of names) former.add(name);
    this.write(index, (failure) => {
      for (const name of names) former.delete(name);
      done(failure);
    });
  }

  #beginRound(index: number): void {
    const served = this.#waiting[index]!.splice(0);
    this.#running.add(index);
    const end: Done = (failure) => this.#endRound(index, served, failure);
    if (this.#logDirectories.isFailed(index)) end(null);
    else if (this.#needAllFiles.delete(index)) this.#writeFiles(index, end);
    else this.#writeWatermarkFile(index, this.#collect(index), end);
  }

  #endRound(index: number, served: readonly Done[], failure: LogFailure | null): void {
    this.#running.delete(index);
    if (failure !== null) this.#logDirectories.report(index, failure);
    for (const done of served) done(failure);
    if (this.#waiting[index]!.length > 0 && !this.#running.has(index)) this.#beginRound(index);
  }

  #writeWatermarkFile(index: number, { highWatermarks, replicatedWatermarks }: Offsets, done: Done): void {
    const { disk, kernels } = this.#ports;
    const directory = this.#config.storage.directories[index]!;
    writeOffsetCheckpointLater(disk, kernels, directory, 'replication-offset-checkpoint', highWatermarks, (failure) => {
      if (failure === null) this.#writtenWatermarks.set(index, replicatedWatermarks);
      done(failure);
    });
  }

  #writeFiles(index: number, done: Done): void {
    const { disk, kernels } = this.#ports;
    const directory = this.#config.storage.directories[index]!;
    const offsets = this.#collect(index);
    const { recoveryPoints, logStartOffsets } = offsets;
    const write = (name: OffsetCheckpointName, content: PartitionOffsets, next: () => void): void =>
      writeOffsetCheckpointLater(disk, kernels, directory, name, content, (failure) =>
        failure === null ? next() : done(failure),
      );
    // If the write fails, nobody knows which version the file has.
    this.#writtenPoints.delete(index);
    write('recovery-point-offset-checkpoint', recoveryPoints, () => {
      this.#writtenPoints.set(index, recoveryPoints);
      write('log-start-offset-checkpoint', logStartOffsets, () =>
        this.#writeWatermarkFile(index, offsets, (failure) => {
          if (failure !== null) return done(failure);
          const listed = this.#changedList(index, offsets);
          if (listed === null || listed instanceof LogFailure) return done(listed);
          write(CLEANER_CHECKPOINT, listed, () => {
            this.#listed.set(index, listed);
            done(null);
          });
        }),
      );
    });
  }

  /**
   * Returns the new content of the cleaner's checkpoint: adds compacted partitions, updates their offsets, and removes
   * deleted partitions. As in Apache Kafka, a partition stays listed when `cleanup.policy` changes. Returns null if the
   * file can stay as it is.
   */
  #changedList(index: number, { cleanedOffsets, compacted }: Offsets): PartitionOffsets | LogFailure | null {
    const { disk, kernels } = this.#ports;
    this.#listed.delete(index);
    const known = readOffsetCheckpoint(disk, kernels, this.#config.storage.directories[index]!, CLEANER_CHECKPOINT);
    // A damaged checkpoint stays, because a new one would not list the partitions that were compacted earlier.
    if (known instanceof LogFailure) {
      if (known.kind !== 'corrupt') return known;
      this.#listed.set(index, { has: () => true });
      return null;
    }
    const stays = (name: string): boolean => known.has(name) && !this.#former[index]!.has(name);
    const listed = new Map([...cleanedOffsets].filter(([name]) => stays(name) || compacted.has(name)));
    if (listed.size !== known.size || [...listed].some(([name, offset]) => known.get(name) !== offset)) return listed;
    this.#listed.set(index, listed);
    return null;
  }

  /**
   * Writes the clean shutdown marker, which lets the next start skip recovery. It must be the last file written. The
   * marker contains the broker epoch (-1 if there is none), which proves to the controller that no records were lost.
   */
  markClean(brokerEpoch: number, needsNoClosing: (slot: number) => boolean): LogFailure | null {
    const { disk, kernels, log } = this.#ports;
    for (const [index, directory] of this.#config.storage.directories.entries()) {
      if (this.#logDirectories.isFailed(index)) continue;
      if (this.#hasUnclosed(index, needsNoClosing)) {
        log.info('a log has failed or was not closed, so the next start treats this stop as a crash', { directory });
        continue;
      }
      const failure = writeCleanShutdown(disk, kernels, directory, brokerEpoch);
      if (failure !== null) return failure;
    }
    return null;
  }

  #collect(directory: number): Offsets {
    const row = this.#row;
    const recoveryPoints = new Map<string, number>();
    const logStartOffsets = new Map<string, number>();
    const highWatermarks = new Map<string, number>();
    const replicatedWatermarks = new Map<number, number>();
    const cleanedOffsets = new Map<string, number>();
    const compacted = new Set<string>();
    for (const [slot, { topic, partition, isReplicated }] of this.#hosted) {
      const logStartMax = this.#recoveryPoints.logStartMax(slot);
      if (!this.#table.snapshot(slot, row) || row.logDirectory !== directory) continue;
      // The owner is giving up the replica. All others are listed, even if their log is not open: their row then still has
      // the values of the last checkpoint.
      if (NOT_LISTED.has(row.state)) continue;
      const name = formatDirectoryName(topic.name, partition);
      recoveryPoints.set(name, this.#recoveryPoints.get(slot));
      const logStartOffset = Math.min(row.logStartOffset, logStartMax);
      if (logStartOffset > 0) logStartOffsets.set(name, logStartOffset);
      highWatermarks.set(name, row.highWatermark);
      if (isReplicated) replicatedWatermarks.set(slot, row.highWatermark);
      cleanedOffsets.set(name, Math.max(logStartOffset, this.#recoveryPoints.cleanedOffset(slot)));
      if (this.#topicConfigs.of(topic).cleanupPolicy.includes('compact')) compacted.add(name);
    }
    return { recoveryPoints, logStartOffsets, highWatermarks, replicatedWatermarks, cleanedOffsets, compacted };
  }

  /** Whether the directory has a log that was never closed, because it failed or was not recovered yet. */
  #hasUnclosed(directory: number, needsNoClosing: (slot: number) => boolean): boolean {
    const row = this.#row;
    for (const slot of this.#hosted.keys()) {
      if (!this.#table.snapshot(slot, row) || row.logDirectory !== directory) continue;
      if (!CLOSED.has(row.state) && !needsNoClosing(slot)) return true;
    }
    return false;
  }
}

const NOT_LISTED: ReadonlySet<number> = new Set([replicaState.absent, replicaState.returned, replicaState.closing]);
/** After all shards have stopped, the log of a replica in one of these states is closed, or there is none. */
const CLOSED: ReadonlySet<number> = new Set([replicaState.absent, replicaState.leader, replicaState.follower]);
const CLEANER_CHECKPOINT = 'cleaner-offset-checkpoint';
