import { LogFailure } from './log_failure.ts';
import type { LogState } from './log_state.ts';

/**
 * Decides when a log is flushed, and which other files are written along with the segments: always the leader epochs,
 * and also the index tail and the producers if that saves work at the next start.
 */
export class LogFlushes {
  readonly #log: LogState;
  #lastFlushMs: number;

  constructor(log: LogState) {
    this.#log = log;
    this.#lastFlushMs = log.options.clock.monotonicMs();
  }

  /** See `PartitionLog.flush`. */
  flush(done: (failure: LogFailure | null) => void): void {
    const log = this.#log;
    if (log.isUntouched) return done(null);
    log.epochFile.writeChanged();
    this.#lastFlushMs = log.options.clock.monotonicMs();
    if (!log.isDirty) return done(null);
    // An index entry that cannot be written stays in the tail. Lookups work without it, only slower.
    log.index.writeTail();
    // If another sync of this log has failed meanwhile, the success of this one proves nothing: the kernel may have
    // dropped the unsynced pages after the failure.
    log.flusher.flush((failure) => done(failure ?? (log.failure === null ? null : log.refused())));
  }

  /** See `PartitionLog.flushNow`. */
  flushNow(): LogFailure | null {
    const log = this.#log;
    log.epochFile.writeChanged();
    const error = log.flusher.syncAllNow();
    if (error !== null) {
      const failure = LogFailure.ofDisk(error);
      // Without a free file descriptor nothing was synced and nothing lost, so that a later flush can succeed.
      return error.isOfDescriptors ? failure : log.fail(failure);
    }
    log.recoveryPoint = log.logEndOffset;
    this.#lastFlushMs = log.options.clock.monotonicMs();
    return null;
  }

  /** See `PartitionLog.isFlushDueByMessages`. */
  get isDueByMessages(): boolean {
    const { failure, logEndOffset, recoveryPoint, config } = this.#log;
    return failure === null && logEndOffset - recoveryPoint >= config.flushMessages;
  }

  /** See `PartitionLog.isFlushDue`. */
  isDue(nowMs: number): boolean {
    const { isDirty, failure, config } = this.#log;
    if (!isDirty || failure !== null) return false;
    return this.isDueByMessages || nowMs - this.#lastFlushMs >= config.flushMs;
  }

  /**
   * Writes and syncs everything that the next start reads, for a clean stop. That start checks nothing. Blocks, unless
   * the log is untouched: with thousands of idle partitions, the stop would otherwise take minutes.
   */
  settle(): LogFailure | null {
    const log = this.#log;
    if (log.isUntouched) return null;
    const { active, producers, flusher } = log;
    const error =
      log.indexAborts() ??
      log.updateIndexMarks() ??
      log.trimFile() ??
      log.index.finish(active.largestTimestamp, active.offsetOfLargest - active.baseOffset) ??
      log.file.sync() ??
      producers.takeSnapshot(log.logEndOffset) ??
      flusher.syncCompanionsNow(active.baseOffset, producers.filesToSync(active, log.logEndOffset)) ??
      log.epochFile.writeNow() ??
      flusher.syncNow();
    if (error !== null) return log.fail(LogFailure.ofDisk(error));
    log.recoveryPoint = log.logEndOffset;
    return null;
  }
}
