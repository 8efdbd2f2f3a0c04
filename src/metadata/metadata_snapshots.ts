import { sizeOfFile } from '../log/atomic_file.ts';
import type { LogFailure } from '../log/log_failure.ts';
import type { Clock } from '../port/clock.ts';
import type { Disk } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import type { MetadataReader, MetadataStart } from './metadata_reader.ts';
import { listSnapshots, snapshotPath, type SnapshotId } from './snapshot_files.ts';
import { readSnapshotHeader } from './snapshot_reader.ts';
import type { SnapshotRange, TakenSnapshot } from './snapshot_task.ts';
import type { PublishedOffset } from './published_offset.ts';

/** Configs for the frequency of snapshots and for the retention of log and snapshots. */
export interface SnapshotConfig {
  /** `metadata.log.max.record.bytes.between.snapshots`: new records that cause a snapshot. */
  readonly bytesBetweenSnapshotsMax: number;
  /** `metadata.log.max.snapshot.interval.ms`: time after which new records cause a snapshot; 0 for no such limit. */
  readonly snapshotIntervalMsMax: number;
  /** `metadata.max.retention.bytes`: largest size of log and snapshots together; negative for no limit. */
  readonly retentionBytesMax: number;
  /** `metadata.max.retention.ms`: largest age of the last record in a snapshot; negative for no limit. */
  readonly retentionMsMax: number;
}

/** What the snapshots need of their log. */
interface SnapshotSource {
  /** The newest snapshot, and the position in the log after it. Replaced when a snapshot comes from the leader. */
  readonly start: MetadataStart;
  /** Size of all segments. */
  readonly sizeBytes: number;
  snapshotTaken(start: MetadataStart): void;
  /** Removes the segments that end at or below `offset`. Calls `done`, at once or later. */
  removeBelow(offset: number, done: (failure: LogFailure | null) => void): void;
}

export interface MetadataSnapshotsOptions {
  readonly disk: Disk;
  readonly kernels: Kernels;
  readonly clock: Clock;
  readonly config: SnapshotConfig;
  readonly log: SnapshotSource;
  /** Returns how far control has read the log. It reads only committed records. */
  readonly committed: () => Pick<MetadataReader, 'nextOffset' | 'bytesRead'>;
  /** Returns the lowest offset that a living follower still has to fetch, or Infinity. */
  readonly fetchedFrom: () => number;
  /** Knows how far all threads have read. */
  readonly publishedOffset: Pick<PublishedOffset, 'appliedByAll'>;
  /** Whether a metadata transaction is open. No snapshot can be made during one. */
  readonly isInTransaction: () => boolean;
  /** Runs the task on a background thread. `outcome` is null if that thread has died. */
  readonly run: (range: SnapshotRange, done: (outcome: TakenSnapshot | null) => void) => void;
  /** Reports a failure after which the next attempt follows later. */
  readonly warn: (message: string, why: string) => void;
  /** Reports that the directory of the metadata log has failed. */
  readonly failed: (why: string) => void;
}

/** Interval between two checks of the retention, and the delay after a failed snapshot. */
const INTERVAL_MS = 60_000;

/** Number of snapshots that always stay. */
const KEPT_MIN = 2;

/**
 * Decides when a background task makes a snapshot of the metadata, and removes old snapshots and segments. Owned by
 * control.
 *
 * A snapshot is due after enough new records, or after enough time if there are any. Retention is checked each minute
 * and after each snapshot. While log and snapshots are too large, or the oldest snapshot is too old, the oldest
 * snapshot is removed, and then the part of the log that the next snapshot contains. Records that a follower still
 * has to fetch stay until the log is too large, whatever their age, because otherwise it would need a whole snapshot.
 *
 * The two newest snapshots and the log after them always stay, so that a start can use the older one if the newest is
 * damaged. So does everything that a thread still has to read.
 */
export class MetadataSnapshots {
  readonly #options: MetadataSnapshotsOptions;
  /** Value of `log.start` at the last check. */
  #newest: MetadataStart;
  #isRunning = false;
  #isCleaning = false;
  /** Value of `committed().bytesRead` at the start of the newest snapshot. */
  #bytesAtSnapshot = 0;
  #lastMs: number;
  #nextAttemptMs = 0;
  #nextCheckMs: number;

  constructor(options: MetadataSnapshotsOptions) {
    this.#options = options;
    this.#newest = options.log.start;
    this.#lastMs = options.clock.monotonicMs();
    this.#nextCheckMs = this.#lastMs + INTERVAL_MS;
  }

  /** True while a task makes a snapshot. */
  get isRunning(): boolean {
    return this.#isRunning;
  }

  tick(nowMs: number): void {
    if (this.#isDue(nowMs)) this.#begin(nowMs);
    if (nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = nowMs + INTERVAL_MS;
    this.clean();
  }

  /**
   * Removes snapshots and segments that exceed the retention, one after the other, without waiting for the disk. Each
   * removal is synced before the next one.
   */
  clean(): void {
    if (this.#isCleaning) return;
    const { failed, fetchedFrom, log } = this.#options;
    const kept = this.#kept();
    if (kept instanceof DiskError) return kept.isTransient ? undefined : failed(kept.toString());
    const [oldest, next] = kept;
    if (next === undefined || kept.length <= KEPT_MIN || next.id.endOffset > this.#unreadFrom()) return;
    const isOldEnough = next.id.endOffset <= fetchedFrom() && this.#isOld(oldest!);
    if (!isOldEnough && !this.#isTooLarge(kept)) return;
    this.#isCleaning = true;
    const cleaned = (problem: DiskError | LogFailure | null): void => {
      this.#isCleaning = false;
      if (problem === null) this.clean();
      // The next check tries again.
      else if (!problem.isTransient) failed(problem.toString());
    };
    this.#remove(oldest!.id, (error) =>
      error === null ? log.removeBelow(next.id.endOffset, cleaned) : cleaned(error),
    );
  }

  #isDue(nowMs: number): boolean {
    const { config, log, committed, isInTransaction } = this.#options;
    if (this.#isRunning || nowMs < this.#nextAttemptMs || isInTransaction()) return false;
    const { bytesRead } = committed();
    // A snapshot from the leader counts like an own one.
    if (log.start !== this.#newest) this.#counted(log.start, bytesRead, nowMs);
    const bytes = bytesRead - this.#bytesAtSnapshot;
    if (bytes >= config.bytesBetweenSnapshotsMax) return true;
    return bytes > 0 && config.snapshotIntervalMsMax > 0 && nowMs - this.#lastMs >= config.snapshotIntervalMsMax;
  }

  #begin(nowMs: number): void {
    const { log, committed, run } = this.#options;
    const { nextOffset: endOffset, bytesRead } = committed();
    const { start } = log;
    this.#isRunning = true;
    this.#lastMs = nowMs;
    run({ start, endOffset }, (outcome) => {
      this.#isRunning = false;
      // If a snapshot from the leader has replaced the log meanwhile, the task may have missed its files.
      if (log.start !== start) return;
      if (outcome === null || outcome.start === null) return this.#notTaken(outcome);
      log.snapshotTaken(outcome.start);
      this.#counted(log.start, bytesRead, nowMs);
      this.#nextCheckMs = 0;
    });
  }

  #counted(newest: MetadataStart, bytesRead: number, nowMs: number): void {
    this.#newest = newest;
    this.#bytesAtSnapshot = bytesRead;
    this.#lastMs = nowMs;
  }

  #notTaken(outcome: TakenSnapshot | null): void {
    const { clock, warn, failed } = this.#options;
    this.#nextAttemptMs = clock.monotonicMs() + INTERVAL_MS;
    const why = outcome?.why ?? 'the background thread has died';
    if (outcome?.code === 'EIO') failed(why);
    else warn('cannot write a snapshot of the metadata; trying again in a minute', why);
  }

  /** Returns the existing snapshots, oldest first. */
  #kept(): KeptSnapshot[] | DiskError {
    const { disk, log } = this.#options;
    const { directory } = log.start;
    const ids = listSnapshots(disk, directory);
    if (ids instanceof DiskError) return ids;
    return ids.map((id) => ({ id, bytes: sizeOf(disk, snapshotPath(directory, id)) }));
  }

  /** Whether the last record in the snapshot is older than the retention. False if the header is damaged. */
  #isOld({ id }: KeptSnapshot): boolean {
    const { config, clock, disk, kernels, log } = this.#options;
    if (config.retentionMsMax < 0) return false;
    const timestampMs = readSnapshotHeader(disk, kernels, snapshotPath(log.start.directory, id));
    return timestampMs !== null && clock.wallMs() - timestampMs > config.retentionMsMax;
  }

  #isTooLarge(kept: readonly KeptSnapshot[]): boolean {
    const { config, log } = this.#options;
    const bytes = kept.reduce((sum, snapshot) => sum + snapshot.bytes, log.sizeBytes);
    return config.retentionBytesMax >= 0 && bytes > config.retentionBytesMax;
  }

  /** Returns the offset below which no thread reads any more, nor a task that starts with the newest snapshot. */
  #unreadFrom(): number {
    const { publishedOffset, log } = this.#options;
    return Math.min(publishedOffset.appliedByAll(), log.start.snapshot?.endOffset ?? 0);
  }

  #remove(id: SnapshotId, done: (error: DiskError | null) => void): void {
    const { disk, log } = this.#options;
    const { directory } = log.start;
    disk.unlinkLater(snapshotPath(directory, id), (error) =>
      error === null ? disk.syncDirectoryLater(directory, done) : done(error),
    );
  }
}

interface KeptSnapshot {
  readonly id: SnapshotId;
  readonly bytes: number;
}

function sizeOf(disk: Disk, path: string): number {
  const size = sizeOfFile(disk, path);
  return size instanceof DiskError ? 0 : size;
}
