import type { Uuid } from '../../base/uuid.ts';
import { writeOffsetCheckpoint } from '../../log/checkpoint_file.ts';
import { endOfEmptyLog, readPartitionCheckpoints, type PartitionCheckpoints } from '../../log/log_directory.ts';
import type { LogFailure } from '../../log/log_failure.ts';
import { readPartitionMetadata } from '../../log/partition_metadata.ts';
import type { LogDirs, PlacedLog } from '../../log-dirs/log_dirs.ts';
import type { ControlPorts } from '../control_ports.ts';

/** A log that the start found in a log directory. */
export interface FoundLog extends PlacedLog {
  /** These four come from the directory's checkpoints. 0 if a checkpoint does not list the log. */
  readonly recoveryPoint: number;
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly cleanedOffset: number;
  /** True if the directory has no clean shutdown marker. */
  readonly needsRecovery: boolean;
}

/**
 * The logs that the start found in the log directories, by the name of the partition directory. Only this class reads
 * the offset checkpoints. Their values go into the partition's row before the owner shard gets it, and from the row
 * into the next checkpoint, even if the log is never opened.
 */
export class FoundLogs {
  /**
   * Logs with the same name belong to different topics (one deleted, one created later) in different log directories.
   */
  readonly #logs = new Map<string, FoundLog[]>();
  /** Directory names of logs that had records when the last checkpoints were written, and do not exist any more. */
  readonly #vanished = new Set<string>();
  /** The logs that `take` has handed out, and that the start checks because the node has crashed. */
  readonly #crashed = new Map<string, FoundLog>();
  /**
   * The checkpoints of each log directory, with the names of the logs that were taken from it. Null if it has failed.
   */
  readonly #checkpoints: ((PartitionCheckpoints & { readonly taken: Set<string> }) | null)[];
  /** Paths of the logs that `forgetOthers` could not remove from the checkpoints. */
  readonly #unforgotten = new Set<string>();
  /** Log directories with a checkpoint that could be neither read nor replaced. */
  readonly #unread = new Set<number>();
  readonly #ports: ControlPorts;
  readonly #paths: readonly string[];

  constructor(ports: ControlPorts, { all, placed }: LogDirs) {
    const { disk, kernels, log } = ports;
    this.#ports = ports;
    this.#paths = all.map(({ path }) => path);
    const checkpointsOf = all.map(({ path, failure }) => {
      if (failure !== null) return null;
      const checkpoints = readPartitionCheckpoints(disk, kernels, path);
      for (const unreadable of checkpoints.failures) {
        log.warn('cannot read an offset checkpoint; a new one will be written', { why: unreadable.toString() });
      }
      return { ...checkpoints, taken: new Set<string>() };
    });
    this.#checkpoints = checkpointsOf;
    for (const checkpoints of checkpointsOf) {
      if (checkpoints === null) continue;
      const { recoveryPoints, logStartOffsets, highWatermarks } = checkpoints;
      const vanished = [...recoveryPoints, ...highWatermarks].filter(
        ([name, offset]) => offset > (logStartOffsets.get(name) ?? 0) && !placed.has(name),
      );
      for (const [name] of vanished) this.#vanished.add(name);
    }
    for (const [name, logs] of placed) {
      const found = logs.map(({ directory, topicId }) => {
        const checkpoints = checkpointsOf[directory]!;
        return {
          directory,
          topicId,
          recoveryPoint: checkpoints?.recoveryPoints.get(name) ?? 0,
          logStartOffset: checkpoints?.logStartOffsets.get(name) ?? 0,
          highWatermark: checkpoints?.highWatermarks.get(name) ?? 0,
          cleanedOffset: checkpoints?.cleanedOffsets.get(name) ?? 0,
          needsRecovery: !all[directory]!.isClean,
        };
      });
      this.#logs.set(name, found);
    }
  }

  /** Whether the checkpoint of a log directory lists this log. Call it before `forgetOthers`. */
  hasRecoveryPoint(directory: number, name: string): boolean {
    return this.#checkpoints[directory]?.recoveryPoints.has(name) === true;
  }

  /** Whether a log with this name had records, and somebody has removed its directory. */
  hasVanished(name: string): boolean {
    return this.#vanished.has(name);
  }

  /**
   * Whether a taken log had committed records, and has no batch left after a crash. Its recovery would not notice that
   * unless they were known to be on stable storage. Blocks.
   */
  isEmptied(name: string): boolean {
    const log = this.#crashed.get(name);
    if (log === undefined || log.highWatermark <= log.logStartOffset) return false;
    const end = endOfEmptyLog(this.#ports.disk, `${this.#paths[log.directory]!}/${name}`, log.recoveryPoint);
    return end !== null && end < log.highWatermark;
  }

  /**
   * Returns the log of this topic with this name and removes it from the list, so that a partition that is created later
   * under the same name starts empty. A log without a topic id counts as that of any topic. Blocks.
   */
  take(name: string, topicId: Uuid): FoundLog | null {
    const logs = this.#logs.get(name) ?? [];
    const found =
      logs.find((log) => log.topicId === topicId) ??
      logs.find((log) => log.topicId === null && !this.#isOfOtherTopic(log, name, topicId));
    if (found === undefined) return null;
    this.#checkpoints[found.directory]?.taken.add(name);
    if (found.needsRecovery) this.#crashed.set(name, found);
    this.#keep(
      name,
      logs.filter((log) => log !== found),
    );
    return found;
  }

  /** If the id cannot be read, the owner of the log finds that too, and reports it. */
  #isOfOtherTopic({ directory }: FoundLog, name: string, topicId: Uuid): boolean {
    const { disk, kernels } = this.#ports;
    const stored = readPartitionMetadata(disk, kernels, `${this.#paths[directory]!}/${name}`);
    return typeof stored === 'string' && stored !== topicId;
  }

  /**
   * Removes all logs from the checkpoints that were not taken: those of deleted topics, stray ones, and those that are
   * gone. Checkpoints know only names, so after a crash their offsets would count for a new log of the same name, and
   * hide its records. Call it once, before any log is created. Blocks.
   *
   * Returns a failure if a checkpoint may still list one of `newNames`, the logs that are about to be created.
   */
  forgetOthers(newNames: ReadonlySet<string>): LogFailure | null {
    const { disk, kernels, log } = this.#ports;
    for (const [directory, checkpoints] of this.#checkpoints.splice(0).entries()) {
      if (checkpoints === null) continue;
      // This file must not be replaced unread, because it tells which logs may have gaps.
      if (checkpoints.cleanerFailure?.isTransient === true) {
        if (newNames.size > 0) return checkpoints.cleanerFailure;
        this.#unread.add(directory);
      }
      for (const [file, field] of FILES) {
        const others = [...checkpoints[field].keys()].filter((name) => !checkpoints.taken.has(name));
        // A file that could not be read may list any log, and may be readable at the next start.
        const isUnread = checkpoints.failures.some(({ error, path }) => error !== null && path.endsWith(file));
        if (others.length === 0 && !isUnread) continue;
        const left = new Map([...checkpoints[field]].filter(([name]) => checkpoints.taken.has(name)));
        const failure = writeOffsetCheckpoint(disk, kernels, this.#paths[directory]!, file, left);
        if (failure === null) continue;
        if (isUnread ? newNames.size > 0 : others.some((name) => newNames.has(name))) return failure;
        if (isUnread) this.#unread.add(directory);
        for (const name of others) this.#unforgotten.add(`${this.#paths[directory]!}/${name}`);
        log.warn('cannot write an offset checkpoint', { why: failure.toString() });
      }
    }
    return null;
  }

  /** Whether the checkpoints of a log directory may still list a former log of this name, because `forgetOthers` has failed. */
  mayBeListed(directory: number, name: string): boolean {
    return this.#unread.has(directory) || this.#unforgotten.has(`${this.#paths[directory]!}/${name}`);
  }

  /**
   * Removes and returns the remaining logs, which belong to no partition of this node. Called after all replicas were
   * placed, so that no partition that is created later takes one of them.
   */
  takeUnknown(): [string, FoundLog][] {
    const unknown = [...this.#logs].flatMap(([name, logs]) => logs.map((log): [string, FoundLog] => [name, log]));
    this.#logs.clear();
    this.#crashed.clear();
    return unknown;
  }

  #keep(name: string, logs: FoundLog[]): void {
    if (logs.length === 0) this.#logs.delete(name);
    else this.#logs.set(name, logs);
  }
}

const FILES = [
  ['recovery-point-offset-checkpoint', 'recoveryPoints'],
  ['log-start-offset-checkpoint', 'logStartOffsets'],
  ['replication-offset-checkpoint', 'highWatermarks'],
  ['cleaner-offset-checkpoint', 'cleanedOffsets'],
] as const;
