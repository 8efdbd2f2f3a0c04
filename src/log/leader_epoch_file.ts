import type { Disk, DiskError } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import { AtomicFile, replaceFile } from './atomic_file.ts';
import { leaderEpochCheckpointName } from './leader_epochs.ts';
import type { LeaderEpochs } from './leader_epochs.ts';

/** Writes the leader epochs of an open log to its checkpoint. Except for `writeNow`, nothing here blocks on a sync. */
export class LeaderEpochFile {
  readonly #disk: Disk;
  readonly #kernels: Kernels;
  readonly #epochs: LeaderEpochs;
  readonly #directory: string;
  readonly #updated: () => void;
  /** Created with the first write that does not block. */
  #file: AtomicFile | null = null;
  #hasUnwritten = false;
  /** The lowest offset at which an epoch has changed that is being written, or Infinity. */
  #writingFrom = Infinity;
  #isStopped = false;

  /** `updated` is called when the file has all epochs again. */
  constructor(disk: Disk, kernels: Kernels, directory: string, epochs: LeaderEpochs, updated: () => void) {
    this.#disk = disk;
    this.#kernels = kernels;
    this.#epochs = epochs;
    this.#directory = directory;
    this.#updated = updated;
    // The opening of the log has written the file if necessary.
    epochs.changedFrom = Infinity;
  }

  /** The file has the right epochs for all offsets below this one, on stable storage. Infinity if it has all. */
  get validBelow(): number {
    return Math.min(this.#writingFrom, this.#epochs.changedFrom);
  }

  /** Notes a change that may wait for the next `writeChanged`. */
  changed(): void {
    this.#hasUnwritten = true;
  }

  writeChanged(): void {
    if (this.#hasUnwritten) this.write();
  }

  /** Writes the checkpoint. If that fails, the next `writeChanged` tries again. */
  write(): void {
    this.#hasUnwritten = false;
    this.#writingFrom = this.validBelow;
    this.#epochs.changedFrom = Infinity;
    this.#file ??= new AtomicFile(this.#disk, this.#path, (error) => this.#written(error));
    this.#file.replaceLater(this.#epochs.format(this.#kernels));
  }

  #written(error: DiskError | null): void {
    if (error !== null) return this.changed();
    this.#writingFrom = Infinity;
    if (!this.#isStopped) this.#updated();
  }

  /** Writes the checkpoint and blocks until it is synced. For a clean stop. */
  writeNow(): DiskError | null {
    const error = replaceFile(this.#disk, this.#path, this.#epochs.format(this.#kernels));
    if (error !== null) return error;
    this.#writingFrom = Infinity;
    this.#epochs.changedFrom = Infinity;
    return null;
  }

  /** `updated` is not called any more. No further write begins, because another log may get the same directory name. */
  stop(): void {
    this.#file?.dropWaiting();
    this.#isStopped = true;
  }

  get #path(): string {
    return `${this.#directory}/${leaderEpochCheckpointName}`;
  }
}
