import { NO_LEADER } from '../../controller/election_candidates.ts';
import { readOffsetCheckpoint, writeOffsetCheckpoint, writeOffsetCheckpointLater } from '../../log/checkpoint_file.ts';
import { formatDirectoryName } from '../../log/directory_name.ts';
import { LogFailure } from '../../log/log_failure.ts';
import type { MetadataImage } from '../../metadata/metadata_image.ts';
import { PartitionState } from '../../shared-memory/partition_columns.ts';
import type { ThreadMemory } from '../../shared-memory/thread_memory.ts';
import type { LogDirs } from '../../log-dirs/log_dirs.ts';
import type { ControlPorts } from '../control_ports.ts';
import { findOlderDirectories } from './former_process.ts';
import type { HostedPartition, LocalReplicas } from '../logs/local_replicas.ts';

export interface ReplacedLogsOptions {
  readonly ports: Pick<ControlPorts, 'disk' | 'kernels' | 'log'>;
  readonly nodeId: number;
  readonly image: Pick<MetadataImage, 'cluster'>;
  readonly memory: Pick<ThreadMemory, 'columns' | 'table' | 'logDirectories'>;
  readonly directories: Pick<LogDirs, 'all' | 'incarnationId'>;
  readonly localReplicas: Pick<LocalReplicas, 'hosted' | 'withoutLog'>;
}

interface ReplacedLog {
  readonly replica: HostedPartition;
  /** Index of its log directory. */
  readonly directory: number;
  /** Leader epoch of the partition when a start found the log replaced. */
  readonly leaderEpoch: number;
}

/**
 * The logs that are not those which this broker had: they are new, or come from an older copy. An election must not
 * take them for the logs that were in sync (`controller/longest_log.ts`).
 *
 * Only the first start can tell that. So a checkpoint in each log directory lists them until they are in sync again.
 */
export class ReplacedLogs {
  readonly #options: ReplacedLogsOptions;
  /** By row. */
  readonly #logs = new Map<number, ReplacedLog>();
  readonly #state = new PartitionState();
  /** Checkpoints that are being written. */
  #writes = 0;
  #nextMs = 0;

  constructor(options: ReplacedLogsOptions) {
    this.#options = options;
  }

  /**
   * Reads the checkpoints, and adds what this start has found. Call it once, when the replicas are placed and before
   * any log is created. Blocks. A checkpoint that fails does not prevent the start, because the disk may only be full.
   */
  find(): void {
    const { ports, nodeId, image, memory, directories, localReplicas } = this.#options;
    const { disk, kernels } = ports;
    const older = findOlderDirectories({ nodeId, image, directories });
    for (const [directory, { path, failure }] of directories.all.entries()) {
      if (failure !== null) continue;
      const read = readOffsetCheckpoint(disk, kernels, path, CHECKPOINT);
      if (read instanceof LogFailure) this.#warn(read);
      const listed = read instanceof LogFailure ? new Map<string, number>() : read;
      for (const [slot, replica] of localReplicas.hosted) {
        if (!replica.isReplicated || memory.table.row(slot).logDirectory !== directory) continue;
        const isFound = older.includes(directory) || localReplicas.withoutLog.has(slot);
        const leaderEpoch =
          isFound && memory.columns.read(slot, this.#state) ? this.#state.leaderEpoch : listed.get(nameOf(replica));
        if (leaderEpoch !== undefined) this.#logs.set(slot, { replica, directory, leaderEpoch });
      }
      const epochs = this.#epochsIn(directory);
      const isSame = epochs.size === listed.size && [...epochs].every(([name, epoch]) => listed.get(name) === epoch);
      if (isSame && !(read instanceof LogFailure)) continue;
      this.#warn(writeOffsetCheckpoint(disk, kernels, path, CHECKPOINT, epochs));
    }
  }

  /**
   * Whether the log at `slot` is replaced. A record of a later epoch proves that it has caught up, even if the
   * checkpoint still lists it because Apache Kafka has used the directory since.
   *
   * @param lastEpoch leader epoch of its last record
   */
  has(slot: number, lastEpoch: number): boolean {
    const log = this.#logs.get(slot);
    return log !== undefined && lastEpoch <= log.leaderEpoch;
  }

  /** Forgets the logs that are in sync again or gone. Call it at least once a second. */
  tick(nowMs: number): void {
    if (this.#logs.size === 0 || this.#writes > 0 || nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + CHECK_MS;
    const { nodeId, image, memory, directories, localReplicas } = this.#options;
    // Until this process is registered, an ISR can still have the former one.
    if (image.cluster.brokers.get(nodeId)?.incarnationId !== directories.incarnationId) return;
    const state = this.#state;
    const changed = new Set<number>();
    for (const [slot, { replica, directory }] of this.#logs) {
      const isHosted = localReplicas.hosted.get(slot) === replica && memory.columns.read(slot, state);
      if (isHosted && (state.leader === NO_LEADER || !state.isr.includes(nodeId))) continue;
      this.#logs.delete(slot);
      changed.add(directory);
    }
    for (const directory of changed) if (!memory.logDirectories.isFailed(directory)) this.#writeLater(directory);
  }

  #writeLater(directory: number): void {
    const { ports, directories } = this.#options;
    const { path } = directories.all[directory]!;
    this.#writes++;
    writeOffsetCheckpointLater(ports.disk, ports.kernels, path, CHECKPOINT, this.#epochsIn(directory), (failure) => {
      this.#writes--;
      this.#warn(failure);
    });
  }

  #epochsIn(directory: number): Map<string, number> {
    const logs = [...this.#logs.values()].filter((log) => log.directory === directory);
    return new Map(logs.map(({ replica, leaderEpoch }) => [nameOf(replica), leaderEpoch]));
  }

  #warn(failure: LogFailure | null): void {
    if (failure === null) return;
    this.#options.ports.log.warn(
      'cannot keep the list of logs that are new or from an older copy; let all replicas get in sync before a restart',
      { why: failure.toString() },
    );
  }
}

function nameOf({ topic, partition }: HostedPartition): string {
  return formatDirectoryName(topic.name, partition);
}

const CHECKPOINT = 'millrace-replaced-checkpoint';
const CHECK_MS = 1000;
