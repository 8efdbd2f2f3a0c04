import { assert } from '../base/assert.ts';
import { DiskError } from '../port/disk.ts';
import { sizeOf } from '../protocol/record_batch.ts';
import type { CopyMark } from './copy_mark.ts';
import type { LeaderEpochs } from './leader_epochs.ts';
import { LogAppends } from './log_appends.ts';
import { LogCommits, type CommitDone } from './log_commits.ts';
import { assertLogConfig, type LogConfig } from './log_config.ts';
import { LogFailure } from './log_failure.ts';
import { LogFlushes } from './log_flushes.ts';
import { LogOpening, type RecoveryReport } from './log_opening.ts';
import type { LogProducers } from './log_producers.ts';
import { rollTo } from './log_rolling.ts';
import { LogState, type PartitionLogOptions } from './log_state.ts';
import { LogTruncation, type TruncationDone } from './log_truncation.ts';
import { warnOfDamage } from './producer_opening.ts';
import { findExpired, type ExpiredSegments, type RetentionRules } from './retention.ts';
import type { Segment } from './segment.ts';
import { segmentPath } from './segment_names.ts';
import { SegmentReplacement } from './segment_replacement.ts';
import { SetAsideCopy, type SetAsidePlan } from './set_aside_copy.ts';
import type { BatchMemory } from './staged_appends.ts';

export type { PartitionLogOptions } from './log_state.ts';
export type { BatchMemory } from './staged_appends.ts';

/**
 * The log of one replica. It is the only writer of its directory, and one thread uses it: the owner shard, or control
 * for the metadata log.
 *
 * Appends are staged and then committed together. Readers see the log up to `logEndOffset`, which is at
 * `activeSegmentBytes` in the active file. Both values change only after a successful write. The caller assigns offsets
 * before staging, beginning at or above `stagedEndOffset`.
 *
 *     open ─► working ─┬─ close ─────────────────────────────────────────────────────► closed
 *                      └─ a sync fails, or a failed change cannot be undone ─► failed ─► closed
 */
export class PartitionLog {
  /** What the opening found and did. */
  readonly report: RecoveryReport;
  readonly #state: LogState;
  readonly #commits: LogCommits;
  readonly #flushes: LogFlushes;
  #isClosed = false;

  /**
   * Opens the log of a directory and recovers it. After a clean stop, only the transaction indexes and the headers at
   * the ends of the segments are read. Otherwise every batch above the recovery point is checked, and the log is
   * cut after the last valid one. Blocks.
   */
  static open(options: PartitionLogOptions): PartitionLog | LogFailure {
    assertLogConfig(options.config);
    const opened = new LogOpening(options).run();
    if (opened instanceof LogFailure) return opened;
    const active = opened.segments.at(-1)!;
    const file = options.disk.open(segmentPath(options.directory, active.baseOffset, '.log'), 'write');
    if (file instanceof DiskError) return LogFailure.ofDisk(file);
    const state = new LogState(options, opened, file);
    state.index.begin(active.baseOffset, opened.activeIndexes);
    state.setAbortedTransactions();
    warnOfDamage(opened.report, options.warn);
    const failure = state.segments.publish();
    if (failure === null) return new PartitionLog(state, opened.report);
    file.close();
    return failure;
  }

  private constructor(state: LogState, report: RecoveryReport) {
    this.report = report;
    this.#state = state;
    this.#commits = new LogCommits(new LogAppends(state));
    this.#flushes = new LogFlushes(state);
  }

  get directory(): string {
    return this.#state.directory;
  }

  /** Only the log changes this object. Others on the owner's thread may read it. */
  get leaderEpochs(): LeaderEpochs {
    return this.#state.leaderEpochs;
  }

  get copyMark(): CopyMark {
    return this.#state.copyMark;
  }

  /** Producers that have written to this log. Replaced by a new object after a truncation. */
  get producers(): LogProducers {
    return this.#state.producers;
  }

  /** Offset of the first record that may be read. */
  get logStartOffset(): number {
    return this.#state.logStartOffset;
  }

  /**
   * Returns the end of what read_committed may read. From now on, transactions with markers below `highWatermark` count as
   * decided, also those that a start or a truncation has replayed.
   */
  lastStableOffset(highWatermark: number): number {
    this.producers.highWatermarkMoved(highWatermark);
    return Math.min(highWatermark, Math.max(this.producers.firstUnstableOffset, this.logStartOffset));
  }

  /** Offset after the last committed batch. */
  get logEndOffset(): number {
    return this.#state.logEndOffset;
  }

  /** Offset after the last staged batch. Equals `logEndOffset` when nothing is staged or in flight. */
  get stagedEndOffset(): number {
    return this.#commits.stagedEndOffset;
  }

  /** Everything below this offset is on stable storage. */
  get recoveryPoint(): number {
    return this.#state.recoveryPoint;
  }

  get activeSegmentBaseOffset(): number {
    return this.#state.active.baseOffset;
  }

  /** Bytes of the active segment's file that hold committed batches. */
  get activeSegmentBytes(): number {
    return this.#state.active.bytes;
  }

  /** Committed bytes of all segments. */
  get sizeBytes(): number {
    return this.#state.segments.sizeBytes;
  }

  /** Oldest first, the active one last. */
  get segments(): readonly Readonly<Segment>[] {
    return this.#state.segments.all;
  }

  /** True if batches are staged for the next commit. */
  get hasStaged(): boolean {
    return this.#commits.hasStaged;
  }

  get stagedBytes(): number {
    return this.#commits.stagedBytes;
  }

  /**
   * True while a commit is in flight. It outlasts the call of `commit` only if its failed write is undone in the
   * background. Batches can still be staged, but the next commit must wait until this one has called `done`.
   */
  get isCommitting(): boolean {
    return this.#commits.isCommitting;
  }

  /** True until a truncation has called `done`. Nothing may be staged, and readers see no segments. */
  get isTruncating(): boolean {
    return this.#state.truncation !== null;
  }

  /** True if committed bytes or a truncation are not synced yet. */
  get isDirty(): boolean {
    return this.#state.isDirty;
  }

  /** Reason why the log failed for good, or null while it works. */
  get failure(): LogFailure | null {
    return this.#state.failure;
  }

  get config(): LogConfig {
    return this.#state.config;
  }

  /** Changes the configs of the log, from the next commit on. */
  configure(config: LogConfig): void {
    assertLogConfig(config);
    this.#state.config = config;
  }

  /**
   * Stages `memory.bytes[start, end)` for the next commit: one or more whole batches with final offsets and leader
   * epochs. Nothing is copied, so the memory must not change until that commit has called `done`.
   */
  stage(memory: BatchMemory, start: number, end: number): void {
    assert(!this.#isClosed && !this.isTruncating, 'a log accepts no appends when it is closed or being truncated');
    this.#commits.stage(memory, start, end);
    for (let at = start; at < end; at += sizeOf(memory.view, at)) this.#state.producers.stage(memory.view, at);
  }

  /**
   * Writes everything that is staged, with vectored writes of at most 64 KiB (or one larger batch), segment by segment.
   * Must not be called while another commit is in flight.
   *
   * Calls `done` once. null means that everything was written. After a failure, batches that end at or below
   * `logEndOffset` were written. Nothing of the others is in the file, and their offsets are free again. Batches that
   * were staged while the failed commit was in flight are dropped too.
   */
  commit(done: CommitDone): void {
    this.#commits.commit(this.#state.failure === null ? null : this.#state.refused(), done);
  }

  /**
   * Syncs everything up to the current log end offset and raises the recovery point. Calls made while a sync is in
   * flight share the next one. A failed sync fails the log for good. If no file descriptor is free, the flush fails but
   * the log does not (`isTransient`), and the next flush syncs everything. If there is nothing to sync, `done` is
   * called at once.
   */
  flush(done: (failure: LogFailure | null) => void): void {
    const { truncation } = this.#state;
    if (truncation !== null) return truncation.whenEnded(() => (this.#isClosed ? undefined : this.flush(done)));
    if (this.#state.failure !== null) return done(this.#state.refused());
    this.#flushes.flush(done);
  }

  /**
   * Does the same as `flush`, but blocks, and completes a truncation first. When this returns null, all committed
   * batches are on stable storage, and the file contains nothing else. For control, which may wait for its log; a shard
   * must never do so.
   */
  flushNow(): LogFailure | null {
    this.#state.truncation?.settle();
    if (this.#state.failure !== null) return this.#state.refused();
    assert(!this.isCommitting, 'no blocking flush while a commit is in flight');
    return this.#flushes.flushNow();
  }

  /**
   * True if as many records were written since the last flush as `flush.messages` allows. The leader must flush before
   * it answers the last of them.
   */
  get isFlushDueByMessages(): boolean {
    return this.#flushes.isDueByMessages;
  }

  /** Returns whether `flush.messages` or `flush.ms` demands a flush at `nowMs` of the monotonic clock. */
  isFlushDue(nowMs: number): boolean {
    return this.#flushes.isDue(nowMs);
  }

  /**
   * Begins a leader epoch at the log end offset. The checkpoint gets it with the next flush only. That saves writing
   * one file per partition at a start, and losing an epoch without records does no harm. The exception is a log that has
   * begun anew behind deleted records: only this epoch tells an election how recent it is.
   */
  beginLeaderEpoch(epoch: number): void {
    const { leaderEpochs, epochFile, logEndOffset, copyMark } = this.#state;
    // A copy can be elected just as it joins the ISR. From now on, it is the original.
    copyMark.remove();
    const hasBegunAnew = leaderEpochs.size === 0 && logEndOffset > 0;
    if (leaderEpochs.assign(epoch, logEndOffset)) epochFile.changed();
    if (hasBegunAnew) epochFile.write();
  }

  /**
   * Returns a failure if somebody has removed or moved the file of the active segment. Records that are appended to it
   * would be lost at the next start.
   */
  findRemoval(): LogFailure | null {
    const { file, failure } = this.#state;
    if (failure !== null || this.isTruncating || !file.isRemoved()) return null;
    return new LogFailure('missing', file.path, 'the segment was removed or moved while the node was writing to it');
  }

  /** Why the files of a removed segment could not be deleted yet, or null. */
  get removalError(): DiskError | null {
    return this.#state.removals.error;
  }

  /** Fails the log because its log directory has failed. Nothing is written or synced any more. */
  failWith(failure: LogFailure): void {
    this.#state.fail(failure);
  }

  /**
   * Removes bytes that another program has appended to the active segment, and returns their number. If the program has
   * shortened or removed the file instead, committed records are gone, and the log fails for good. For control, which
   * may block.
   */
  removeForeignBytes(): number | LogFailure {
    if (this.#state.failure !== null) return this.#state.refused();
    assert(!this.isCommitting, 'no check of the file while a commit is in flight');
    if (this.isTruncating) return 0;
    const removal = this.findRemoval();
    if (removal !== null) return this.#state.fail(removal);
    const { file, active } = this.#state;
    const trimError = this.#state.trimFile();
    if (trimError !== null) return LogFailure.ofDisk(trimError);
    const size = file.size();
    if (size instanceof DiskError) return LogFailure.ofDisk(size);
    if (size === active.bytes) return 0;
    if (size < active.bytes) {
      const detail = `another program has shortened the file from ${active.bytes} to ${size} bytes`;
      return this.#state.fail(new LogFailure('corrupt', file.path, detail));
    }
    const error = file.truncate(active.bytes);
    return error === null ? size - active.bytes : LogFailure.ofDisk(error);
  }

  /**
   * Ends the file with the last batch if nothing was written since the last call, because other programs do not expect
   * the zeros behind it (see `file_growth.ts`). Called about once a second.
   */
  trimWhenIdle(): void {
    if (this.isCommitting || this.isTruncating || this.failure !== null) return;
    const state = this.#state;
    const { bytes } = state.active;
    // If that fails, the next call tries again.
    if (bytes === state.bytesAtLastCheck) state.trimFile();
    state.bytesAtCheckBefore = state.bytesAtLastCheck;
    state.bytesAtLastCheck = bytes;
  }

  /**
   * Writes the entries of the transaction index that the disk has refused so far. They hold back the last stable offset,
   * so the owner must publish the offsets afterwards.
   */
  indexAborts(): DiskError | null {
    return this.isTruncating || this.failure !== null ? null : this.#state.indexAborts();
  }

  /** Sets whether the index files of the active segment stay open between two writes. At first they do. */
  keepIndexFiles(keepsFiles: boolean): void {
    this.#state.index.keepFiles(keepsFiles);
  }

  /** Closes the active segment, unless it is empty, and begins a new one at the log end offset. */
  roll(): LogFailure | null {
    if (this.#state.failure !== null) return this.#state.refused();
    this.#assertQuiet('roll');
    return this.#state.active.bytes === 0 ? null : rollTo(this.#state, this.#state.logEndOffset);
  }

  /**
   * Prepares a truncation: publishes a recovery point that is not above the new end of the log, and keeps it there until
   * the truncation has ended. Then the checkpoint files must be written, and only then may the log be truncated: after a
   * crash, a log that ends below its recovery point counts as damaged.
   *
   * The log start in the checkpoint is lowered in the same way, until `restoreRecoveryPoint` is called. After a crash, a
   * start above the new end would hide the records that were written since.
   */
  lowerRecoveryPoint(offset: number): void {
    // The batch that contains the offset goes too. It is at least in this segment.
    const segment = this.#state.segments.all.findLast(({ baseOffset }) => baseOffset <= offset);
    const pointMax = segment?.baseOffset ?? offset;
    this.#state.limitRecoveryPoint(pointMax);
    // Retention goes on until the truncation begins, so even a log start below the offset needs its limit.
    this.#state.options.publication.limitLogStart(offset < this.logStartOffset ? pointMax : this.logStartOffset);
  }

  /**
   * Lets the checkpoints have the real recovery point and log start again. Called when the new log start is visible, or
   * when the log is not truncated after all.
   */
  restoreRecoveryPoint(): void {
    this.#state.limitRecoveryPoint(Infinity);
    this.#state.options.publication.limitLogStart(Infinity);
  }

  /**
   * Saves the records that a truncation would remove, in another directory. Nothing may be staged until `done` is called,
   * at once or later. The log stays as it is.
   */
  setAside(plan: SetAsidePlan, done: (failure: LogFailure | null) => void): void {
    if (this.#state.failure !== null) return done(this.#state.refused());
    this.#assertQuiet('copy');
    new SetAsideCopy(this.#state, plan, done).begin();
  }

  /**
   * Removes all records at and above `offset`. A batch that contains `offset` is removed as a whole. The recovery point in
   * the checkpoint file must not be above the new end (`lowerRecoveryPoint`). Nothing may be staged or in flight, nor
   * staged before `done` is called, at once or later.
   *
   * `done` gets null when no loss of power can bring back the removed records in front of new ones. After a failure, the
   * log has failed for good.
   */
  truncateTo(offset: number, done: TruncationDone): void {
    const { failure, logEndOffset, leaderEpochs, epochFile } = this.#state;
    if (failure !== null || offset < logEndOffset) return this.#truncate(offset, false, done);
    this.#assertQuiet('truncation');
    // The log may end with an epoch that this node has begun as the leader, without any record.
    if (leaderEpochs.truncateFromEnd(logEndOffset)) epochFile.changed();
    this.restoreRecoveryPoint();
    done(null);
  }

  /**
   * Removes all segments and begins an empty log at `offset`, for a follower whose log ends below the start of the
   * leader's. The conditions of `truncateTo` apply.
   */
  truncateFullyAndStartAt(offset: number, done: TruncationDone): void {
    this.#truncate(offset, true, done);
  }

  #truncate(offset: number, isFull: boolean, done: TruncationDone): void {
    if (this.#state.failure !== null) return done(this.#state.refused());
    this.#assertQuiet('truncation');
    this.#state.truncation = new LogTruncation(this.#state, offset, isFull, done);
    this.#state.truncation.begin();
  }

  #assertQuiet(change: string): void {
    const isQuiet = !this.isCommitting && !this.hasStaged && !this.isTruncating;
    assert(isQuiet, `no ${change} while appends are staged or in flight, or the log is being truncated`);
  }

  /**
   * Raises the log start offset and removes closed segments that are entirely below it. Fails with `refused` if
   * `offset` is above the log end offset. Never lowers the log start.
   *
   * Calls `done` when the new log start is on stable storage and visible.
   */
  advanceLogStartOffset(offset: number, done: (failure: LogFailure | null) => void): void {
    this.#state.start.raise(offset, done);
  }

  /** See `LogStart.isRising`. */
  get isStartRising(): boolean {
    return this.#state.start.isRising;
  }

  /**
   * Removes the `count` oldest segments, like `advanceLogStartOffset`. If the active segment is among them, a new one
   * is begun first, and the conditions of `roll` apply. If that fails, the others are removed all the same, because
   * they may occupy the space that the new segment needs.
   */
  deleteOldestSegments(count: number, done: (failure: LogFailure | null) => void): void {
    const { segments, start } = this.#state;
    assert(count > 0 && count <= segments.all.length, 'the log has as many segments');
    const includesActive = count === segments.all.length;
    const failure = includesActive ? this.roll() : null;
    const offset = includesActive ? this.activeSegmentBaseOffset : segments.all[count]!.baseOffset;
    start.raise(offset, (raiseFailure) => done(raiseFailure ?? failure));
  }

  /**
   * Removes the oldest segment, unless it is the active one. Calls `done` when that is on stable storage. For control,
   * whose log then always begins with its first segment, as Apache Kafka expects it of the metadata log.
   */
  dropOldestSegment(done: (failure: LogFailure | null) => void): void {
    this.#state.start.dropOldestSegment(done);
  }

  /** Returns when the file of a segment was last written. After an error that is Infinity, so its records stay. */
  readonly modifiedMs = ({ baseOffset }: { readonly baseOffset: number }): number => {
    const time = this.#state.options.disk.modifiedMs(segmentPath(this.directory, baseOffset, '.log'));
    return time instanceof DiskError ? Infinity : time;
  };

  /**
   * Returns which segments have expired. Those with records at or above `highWatermark` have not, and neither has the
   * active one while something is written to it.
   */
  findExpired(rules: RetentionRules, highWatermark: number): ExpiredSegments {
    const { segments, options } = this.#state;
    const { modifiedMs } = this;
    const nowMs = options.clock.wallMs();
    return findExpired(
      { segments: segments.all, endOffset: this.stagedEndOffset, highWatermark, modifiedMs },
      rules,
      nowMs,
    );
  }

  /**
   * True if the active segment is older than `segment.ms`. The next append would close it. On a compacted topic the
   * owner closes it even without an append, because compaction leaves the active segment alone.
   */
  get isActiveSegmentOld(): boolean {
    const { active, config, options } = this.#state;
    const sinceMs = active.firstTimestamp >= 0 ? active.firstTimestamp : active.createdMs;
    return active.bytes > 0 && options.clock.wallMs() - sinceMs > config.segmentMs - active.jitterMs;
  }

  /**
   * Replaces neighbouring closed segments by a single one. `old` are their base offsets, ascending. The new segment has
   * the first of these offsets and consists of complete, synced `.cleaned` files. The log can be used meanwhile, but
   * only one replacement runs at a time.
   *
   * Calls `done`, at once or later. The failure has the kind `refused` if the log has changed meanwhile.
   */
  replaceSegments(old: readonly number[], done: (failure: LogFailure | null) => void): void {
    if (this.#state.failure !== null) return done(this.#state.refused());
    assert(old.length > 0, 'there is something to replace');
    assert(this.#state.replacement === null, 'one replacement runs at a time');
    if (this.isTruncating) return done(new LogFailure('refused', this.directory, 'the log is being truncated'));
    this.#state.replacement = new SegmentReplacement(this.#state, old, done);
    this.#state.replacement.begin();
  }

  /**
   * Closes all files. If `clean` is true, writes the indexes and syncs everything first, which blocks. If that returns
   * null, the log is ready for the marker of a clean stop. Nothing may be staged or in flight. A flush, a truncation or a
   * replacement of segments that is under way never calls `done`.
   */
  close(clean: boolean): LogFailure | null {
    assert(!this.#isClosed && !this.isCommitting, 'a log is closed once, and not while a commit is in flight');
    this.#isClosed = true;
    const failure = clean ? this.#settle() : null;
    const { start, removals, flusher, index, file, epochFile, truncation, replacement } = this.#state;
    truncation?.stop();
    replacement?.stop();
    start.stop();
    removals.stop();
    flusher.stop();
    epochFile.stop();
    index.close();
    file.close();
    return failure;
  }

  #settle(): LogFailure | null {
    this.#state.truncation?.settle();
    if (this.#state.failure !== null) return this.#state.refused();
    return this.#state.replacement?.settle() ?? this.#flushes.settle();
  }
}
