import type { Clock } from '../port/clock.ts';
import type { Disk, DiskError } from '../port/disk.ts';
import type { LeaderEpochFile } from './leader_epoch_file.ts';
import type { LeaderEpochs } from './leader_epochs.ts';
import type { LogConfig } from './log_config.ts';
import { LogFailure } from './log_failure.ts';
import type { LogFlusher } from './log_flusher.ts';
import type { LogProducers } from './log_producers.ts';
import type { LogPublication } from './log_publication.ts';
import type { LogSegments } from './log_segments.ts';
import { LogStartMark } from './log_start_mark.ts';
import type { SegmentRemovals } from './segment_removals.ts';

const RETRY_MS = 1000;

type RaiseDone = (failure: LogFailure | null) => void;

/** The parts of a `LogState` that a new log start offset concerns. */
interface LogParts {
  readonly options: { readonly disk: Disk; readonly clock: Clock; readonly publication: LogPublication };
  readonly directory: string;
  readonly config: LogConfig;
  readonly segments: LogSegments;
  readonly removals: SegmentRemovals;
  readonly flusher: LogFlusher;
  readonly producers: LogProducers;
  readonly leaderEpochs: LeaderEpochs;
  readonly epochFile: LeaderEpochFile;
  readonly truncation: { begin(): void; whenEnded(then: () => void): void } | null;
  readonly failure: LogFailure | null;
  readonly logEndOffset: number;
  logStartOffset: number;
  fail(failure: LogFailure): LogFailure;
  syncFailed(error: DiskError): LogFailure;
  refused(): LogFailure;
  setAbortedTransactions(): void;
  updateIndexMarks(): DiskError | null;
}

/** One call of `raise`. */
interface Raise {
  readonly offset: number;
  readonly done: RaiseDone;
}

/**
 * Raises the log start offset and removes the closed segments below it:
 *
 *     mark of the log start ─► directory synced ─► readers see the new start ─► files renamed ─► files deleted
 *
 * Nobody sees the new log start before it is on stable storage. So no crash brings deleted records back, not even a
 * loss of power. Calls that arrive during a sync share the next one.
 */
export class LogStart {
  readonly #log: LogParts;
  readonly #mark: LogStartMark;
  #waiting: Raise[] = [];
  #serving: Raise[] = [];
  /**
   * Base offsets of dropped segments whose files stay until the name of the next segment is synced. If a loss of power took
   * both and left a later segment, the log would begin too late.
   */
  #held: number[] = [];
  #isSyncing = false;
  #isStopped = false;

  constructor(log: LogParts, markedStart: number) {
    this.#log = log;
    this.#mark = new LogStartMark(log.options.disk, log.directory, markedStart);
  }

  /** True while the new log start is not visible yet, or the removal of a segment waits for a sync. */
  get isRising(): boolean {
    return this.#waiting.length + this.#serving.length + this.#held.length > 0;
  }

  /** See `PartitionLog.advanceLogStartOffset`. */
  raise(offset: number, done: RaiseDone): void {
    const log = this.#log;
    if (this.#isStopped) return;
    if (log.truncation !== null) return log.truncation.whenEnded(() => this.raise(offset, done));
    if (log.failure !== null) return done(log.refused());
    if (offset > log.logEndOffset) {
      const detail = `the new log start offset ${offset} is above the log end offset ${log.logEndOffset}`;
      return done(new LogFailure('refused', log.directory, detail));
    }
    if (offset <= log.logStartOffset) return done(null);
    const error = this.#mark.raiseTo(offset);
    if (error !== null) return done(LogFailure.ofDisk(error));
    this.#waiting.push({ offset, done });
    this.#sync();
  }

  /** Completes at once what `raise` has begun. Blocks. Called before a truncation that must not wait. */
  settle(): LogFailure | null {
    const log = this.#log;
    if (!this.isRising) return null;
    const raises = [...this.#serving, ...this.#waiting];
    this.#serving = [];
    this.#waiting = [];
    const error = log.options.disk.syncDirectory(log.directory);
    const failure = error === null ? null : log.syncFailed(error);
    if (failure === null) this.#beginAt(highestOf(raises));
    this.#removeHeld();
    log.options.clock.defer(() => answer(raises, failure));
    return failure;
  }

  /** Marks everything below `offset` as deleted, for a truncation. The caller syncs the directory. */
  mark(offset: number): DiskError | null {
    return this.#mark.raiseTo(offset);
  }

  /** Whether the mark is above the log start, because the log now begins earlier. */
  get isMarkTooHigh(): boolean {
    return this.#mark.offset > this.#log.logStartOffset;
  }

  /** Lowers the mark to the log start after a truncation. The caller syncs the directory. */
  lowerMark(): DiskError | null {
    return this.#mark.lowerTo(this.#log.logStartOffset);
  }

  /** Removes the segment that was just closed if all its records are deleted. */
  segmentClosed(): void {
    this.#beginAt(this.#log.logStartOffset);
    if (this.isRising) this.#sync();
  }

  /** See `PartitionLog.dropOldestSegment`. */
  dropOldestSegment(done: RaiseDone): void {
    const log = this.#log;
    if (this.#isStopped) return;
    if (log.truncation !== null) return log.truncation.whenEnded(() => this.dropOldestSegment(done));
    if (log.failure !== null) return done(log.refused());
    const second = log.segments.all[1];
    if (second === undefined) return done(null);
    this.#beginAt(second.baseOffset);
    this.#removeHeld();
    const error = log.removals.finishRenaming();
    if (error === null) this.#syncNames(done);
    else done(log.fail(LogFailure.ofDisk(error)));
  }

  /** Syncs the directory. As long as no file descriptor is free for that, tries again. */
  #syncNames(done: RaiseDone): void {
    const log = this.#log;
    const { disk, clock } = log.options;
    disk.syncDirectoryLater(log.directory, (error) => {
      if (this.#isStopped) return;
      if (log.failure !== null) done(log.refused());
      else if (error === null) done(null);
      else if (error.isOfDescriptors) clock.schedule(RETRY_MS, () => this.#syncNames(done));
      else done(log.syncFailed(error));
    });
  }

  /** Calls of `raise` that are not finished never call back. */
  stop(): void {
    this.#isStopped = true;
  }

  #sync(): void {
    const log = this.#log;
    if (this.#isSyncing) return;
    const lastBase = log.segments.all.at(-1)!.baseOffset;
    this.#isSyncing = true;
    this.#serving = this.#waiting;
    this.#waiting = [];
    log.options.disk.syncDirectoryLater(log.directory, (error) => {
      if (this.#isStopped) return;
      const raises = this.#serving;
      this.#serving = [];
      if (raises.length + this.#held.length > 0) {
        const failure = this.#synced(highestOf(raises), error);
        const isNextSynced = failure === null && log.segments.all[0]!.baseOffset <= lastBase;
        // The files of a failed log go all the same, so that a truncation does not wait for ever.
        if (isNextSynced || log.failure !== null) this.#removeHeld();
        answer(raises, failure);
      }
      if (error !== null && this.#held.length > 0) log.options.clock.schedule(RETRY_MS, () => this.#goOn());
      else this.#goOn();
    });
  }

  #goOn(): void {
    if (this.#isStopped) return;
    this.#isSyncing = false;
    if (this.isRising) this.#sync();
    else this.#log.truncation?.begin();
  }

  #removeHeld(): void {
    this.#log.removals.renameLater(this.#held, this.#log.config.fileDeleteDelayMs);
    this.#held = [];
  }

  #synced(offset: number, error: DiskError | null): LogFailure | null {
    const log = this.#log;
    if (log.failure !== null) return log.refused();
    if (error === null) {
      this.#beginAt(offset);
      return null;
    }
    // The records stay, so they must also be there after a restart.
    const lowerError = this.#mark.lowerTo(Math.max(log.logStartOffset, highestOf(this.#waiting)));
    if (error.isOfDescriptors && lowerError === null) return LogFailure.ofDisk(error);
    return log.syncFailed(error);
  }

  /** Makes the log begin at `offset`, or later if it already does, and drops the closed segments below that. */
  #beginAt(offset: number): void {
    const log = this.#log;
    const { all } = log.segments;
    const start = Math.max(log.logStartOffset, offset);
    let count = 0;
    while (count + 1 < all.length && all[count + 1]!.baseOffset <= start) count++;
    if (count === 0 && start === log.logStartOffset) return;
    log.logStartOffset = start;
    log.producers.segmentsRemoved(all.slice(0, count));
    log.setAbortedTransactions();
    const baseOffsets = log.segments.dropOldest(count, start).map(({ baseOffset }) => baseOffset);
    log.flusher.removed(baseOffsets);
    // A mark that stays does no harm without its segment.
    if (count > 0) log.updateIndexMarks();
    this.#held = this.#held.concat(baseOffsets);
    if (log.leaderEpochs.truncateFromStart(start)) log.epochFile.write();
  }
}

function highestOf(raises: readonly Raise[]): number {
  return raises.reduce((highest, { offset }) => Math.max(highest, offset), 0);
}

function answer(raises: readonly Raise[], failure: LogFailure | null): void {
  for (const { done } of raises) done(failure);
}
