import type { Clock, Timer } from '../port/clock.ts';
import type { Disk, DiskError } from '../port/disk.ts';
import { LogFailure } from './log_failure.ts';
import type { Segment } from './segment.ts';
import { markSegmentDeleted, unlinkDeletedSegmentLater, unlinkSegment } from './segment_files.ts';

/**
 * Removes the files of segments in two steps: it renames them and deletes them later, so that readers with an open file
 * can finish. If a stop interrupts this, the next opening of the log deletes the files.
 *
 * Segments below the log start can be many and large. So their files are renamed a few at a time, and deleted by the
 * disk's thread pool. A step that fails is repeated, because the files would keep their space until the next start.
 */
export class SegmentRemovals {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #directory: string;
  /** Created with the first removal. */
  #timers: Set<Timer> | null = null;
  /** Base offsets of segments below the log start whose files still have their old names. */
  readonly #toRename: number[] = [];
  /** Base offsets of segments whose renamed files can be deleted, one after the other. */
  readonly #toUnlink: number[] = [];
  /** Why the files of these segments are still there, by base offset. Created with the first error. */
  #errors: Map<number, DiskError> | null = null;
  #isUnlinking = false;
  #isStopped = false;
  #delayMs = 0;

  constructor(disk: Disk, clock: Clock, directory: string) {
    this.#disk = disk;
    this.#clock = clock;
    this.#directory = directory;
  }

  /** Why a removed segment still takes space on the disk, or null. */
  get error(): DiskError | null {
    return this.#errors?.values().next().value ?? null;
  }

  /**
   * Renames the files of these segments, in the given order. After an error, the remaining segments keep their names.
   */
  remove(segments: readonly Segment[], delayMs: number): DiskError | null {
    for (const { baseOffset } of segments) {
      const error = markSegmentDeleted(this.#disk, this.#directory, baseOffset);
      if (error !== null) return error;
      this.unlinkLater([baseOffset], delayMs);
    }
    return null;
  }

  /** Removes segments below the log start, beginning in a later event. */
  renameLater(baseOffsets: readonly number[], delayMs: number): void {
    if (baseOffsets.length === 0) return;
    this.#delayMs = delayMs;
    if (this.#toRename.length === 0) this.#clock.defer(() => this.#renameNext());
    for (const baseOffset of baseOffsets) this.#toRename.push(baseOffset);
  }

  /**
   * Renames at once what `renameLater` has not renamed yet. Called before a truncation, which may create segments with
   * the same names.
   */
  finishRenaming(): DiskError | null {
    return this.#rename(Infinity);
  }

  /** Deletes the files of these segments, which must be renamed already, after `delayMs`. */
  unlinkLater(baseOffsets: readonly number[], delayMs: number): void {
    this.#schedule(delayMs, () => {
      for (const baseOffset of baseOffsets) this.#toUnlink.push(baseOffset);
      if (!this.#isUnlinking) this.#unlinkNext();
    });
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers ?? []) timer.cancel();
    this.#timers = null;
  }

  #renameNext(): void {
    if (this.#isStopped) return;
    if (this.#rename(RENAMED_AT_ONCE) !== null) this.#schedule(RETRY_MS, () => this.#renameNext());
    else if (this.#toRename.length > 0) this.#clock.defer(() => this.#renameNext());
  }

  /** Stops at the first error. That segment comes last then, so that it does not hold up the others. */
  #rename(countMax: number): DiskError | null {
    const renamed: number[] = [];
    let error: DiskError | null = null;
    while (error === null && renamed.length < countMax && this.#toRename.length > 0) {
      const baseOffset = this.#toRename.shift()!;
      error = markSegmentDeleted(this.#disk, this.#directory, baseOffset);
      // A new name can need space, and deleting records is the way to get some.
      if (error !== null && LogFailure.ofDisk(error).isNoSpace) {
        error = unlinkSegment(this.#disk, this.#directory, baseOffset);
      }
      this.#note(baseOffset, error);
      (error === null ? renamed : this.#toRename).push(baseOffset);
    }
    if (renamed.length > 0) this.unlinkLater(renamed, this.#delayMs);
    return error;
  }

  #unlinkNext(): void {
    const baseOffset = this.#isStopped ? undefined : this.#toUnlink.shift();
    this.#isUnlinking = baseOffset !== undefined;
    if (baseOffset === undefined) return;
    unlinkDeletedSegmentLater(this.#disk, this.#directory, baseOffset, (error) => {
      this.#note(baseOffset, error);
      if (error !== null && !this.#isStopped) this.unlinkLater([baseOffset], RETRY_MS);
      this.#unlinkNext();
    });
  }

  #note(baseOffset: number, error: DiskError | null): void {
    if (error === null) this.#errors?.delete(baseOffset);
    else (this.#errors ??= new Map()).set(baseOffset, error);
  }

  #schedule(delayMs: number, then: () => void): void {
    const timers = (this.#timers ??= new Set());
    const timer = this.#clock.schedule(delayMs, () => {
      timers.delete(timer);
      then();
    });
    timers.add(timer);
  }
}

/** Each segment has up to five files. Renaming one takes some microseconds. */
const RENAMED_AT_ONCE = 8;
const RETRY_MS = 5000;
