import { assert } from '../base/assert.ts';
import { LogFailure } from '../log/log_failure.ts';
import type { BatchMemory, PartitionLog } from '../log/partition_log.ts';
import { EndChecks } from './end_checks.ts';
import { EndProbe } from './end_probe.ts';
import type { FetchedRecords } from './fetched_records.ts';
import type { LeaderPublication } from './leader_partition.ts';

/** Callbacks to the shard that runs the follower. */
export interface FollowerHost {
  /** Records are staged. The shard must call `commit` in this turn. */
  staged(follower: FollowerPartition): void;
  /** The follower is no longer busy: the next fetch can begin at `fetchOffset`. */
  settled(follower: FollowerPartition): void;
  /** The follower is no longer busy, but something could not be written. The log is still usable. */
  refused(follower: FollowerPartition, failure: LogFailure): void;
  /** The log start offset has changed. This can happen after the follower has resigned. */
  logStartMoved(follower: FollowerPartition): void;
  /** The log has failed for good. The follower accepts nothing more. */
  failed(follower: FollowerPartition, failure: LogFailure): void;
  /**
   * Writes the published recovery point and high watermark to the checkpoints on disk. Calls `done`, at once or later, with
   * false if that was not possible.
   */
  writeRecoveryPoint(follower: FollowerPartition, done: (isWritten: boolean) => void): void;
  /**
   * Does the same for the high watermark alone, after the log was cut below it. After a failure, the shard tries again, and
   * lets nobody append to the log until it has succeeded.
   */
  writeWatermark(follower: FollowerPartition, done: (isWritten: boolean) => void): void;
  /**
   * Saves the records from `offset` on if they may be the last copy of committed ones. Calls `done`, at once or later.
   * They are removed only if it gets null.
   */
  prepareRemoval(follower: FollowerPartition, offset: number, done: (failure: LogFailure | null) => void): void;
  /** Whether compaction may have removed records from the log, now or under an earlier policy. Can read a file. */
  mayBeCompacted(follower: FollowerPartition): boolean;
  /** The log is about to be replaced by a new copy, because it may have missed tombstones or markers. */
  outdated(follower: FollowerPartition): void;
  /** The log must be truncated, but stays as it is for this reason. `refused` follows. */
  notTruncated(follower: FollowerPartition, failure: LogFailure): void;
}

/**
 * A follower of one partition: it appends the records of the leader as they are, with their offsets and epochs.
 *
 *     idle ── append ──► staged ─commit─► written ─► (synced) ──────────────────┬─► idle, at the new fetchOffset
 *      └───── truncate ► recovery point lowered ─► (set aside) ─► truncated ────┘
 *
 * The leader takes the offset of a fetch as the promise that everything below it is stored here. So the next fetch must
 * wait until the follower is idle again. With `isDurable`, that is after a sync.
 *
 * The memory of the records must not change as long as `usesMemory` is true.
 */
export class FollowerPartition {
  readonly slot: number;
  readonly log: PartitionLog;
  /** Epoch of the leader that is followed. */
  leaderEpoch: number;
  highWatermark: number;
  /** True if the leader is Apache Kafka or an older Millrace, which keep no tombstones and markers for a missing replica. */
  hasOlderLeader = false;
  /** True while the partition is being reassigned. Other replicas can be deleted as soon as this one is in sync. */
  isMoving = false;
  failure: LogFailure | null = null;
  /** Why the log start could not be raised to the leader's, or null. `retryLogStart` tries again. */
  logStartFailure: LogFailure | null = null;
  /** True if the follower is in the shard's list of partitions that must commit in this turn. */
  isTouched = false;
  readonly #host: FollowerHost;
  readonly #publication: LeaderPublication;
  readonly #records: FetchedRecords;
  readonly #endChecks: EndChecks;
  readonly #probe: EndProbe;
  readonly #isDurable: boolean;
  #isElectable = true;
  /** True while records are being written, or the log is being truncated. */
  #isBusy = false;
  #usesMemory = false;
  /** True while the next fetch waits for a sync that could not begin. */
  #isSyncPostponed = false;
  /** The offsets of the leader in its last response. */
  #leaderHighWatermark = 0;
  #leaderLogStart = 0;
  /** Log start offset that the log was last asked to have. */
  #requestedLogStart = 0;
  /** Epoch of the leader whose response has led to the last truncation. */
  #cutEpoch = -1;
  #resigned: (() => void) | null = null;

  /** @param isDurable true if records must be on stable storage before the leader hears that they are stored here */
  constructor(
    slot: number,
    log: PartitionLog,
    leaderEpoch: number,
    highWatermark: number,
    isDurable: boolean,
    publication: LeaderPublication,
    records: FetchedRecords,
    host: FollowerHost,
  ) {
    this.slot = slot;
    this.log = log;
    this.leaderEpoch = leaderEpoch;
    this.highWatermark = Math.min(highWatermark, log.logEndOffset);
    this.#isDurable = isDurable;
    this.#publication = publication;
    this.#records = records;
    this.#endChecks = new EndChecks(this, records);
    this.#probe = new EndProbe(this, records);
    this.#host = host;
    log.producers.highWatermarkMoved(this.highWatermark);
    if (isDurable) this.syncBeforeFirstFetch();
    this.#publish();
  }

  /** Waits for `retrySync` if a sync is due. The log can have unsynced records from a former leader or process. */
  syncBeforeFirstFetch(): void {
    this.#isSyncPostponed = this.#mustSync(this.#mayEndMove);
    this.#isBusy = this.#isSyncPostponed;
  }

  /** True while the metadata counts on this replica to have all committed records: it is in sync, or eligible (KIP-966). */
  get isElectable(): boolean {
    return this.#isElectable;
  }

  /** This can complete a new copy, which then loses its mark on disk. */
  setElectable(isElectable: boolean): void {
    this.#isElectable = isElectable;
    this.#endChecks.advanced();
  }

  /** While this is true, nothing can be appended or truncated, and the next fetch must wait. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** True until the records of the last response are written. Their memory must not change. */
  get usesMemory(): boolean {
    return this.#usesMemory;
  }

  /** True if the truncation that is being prepared must not take place. Another leader may have the records. */
  get isCutGivenUp(): boolean {
    return this.failure !== null || this.#resigned !== null || this.#cutEpoch !== this.leaderEpoch;
  }

  /** Where the next fetch begins. Everything below is stored here. */
  get fetchOffset(): number {
    return this.#probe.isRunning ? this.#probe.offset : this.log.logEndOffset;
  }

  /** True while fetched records are only compared with the last one of this log. None of them are appended. */
  get isConfirmingEnd(): boolean {
    return this.#probe.isAtEnd;
  }

  /** True while nothing may be fetched, because `alignStart` must come first. */
  get hasUncheckedStart(): boolean {
    return this.#endChecks.hasUncheckedStart;
  }

  /** Epoch of the last record, or -1 if there is none. The leader compares it with its own log. */
  get lastFetchedEpoch(): number {
    return this.log.leaderEpochs.epochOf(this.log.logEndOffset - 1);
  }

  /** True if the leader has committed records that this log lacks. */
  get isBehind(): boolean {
    return this.#leaderHighWatermark > this.log.logEndOffset;
  }

  /** True if something is staged and no commit is in flight. */
  get needsCommit(): boolean {
    return this.log.hasStaged && !this.log.isCommitting;
  }

  /**
   * Takes over what the leader has answered to a fetch from `fetchOffset` on: its offsets, and the records in
   * `memory.bytes[start, end)`. Returns why the records cannot be appended, or null.
   */
  take(
    memory: BatchMemory,
    start: number,
    end: number,
    leaderHighWatermark: number,
    leaderLogStart: number,
  ): string | null {
    assert(!this.#isBusy && this.failure === null, 'one response is taken after the other');
    const records = this.#records;
    const problem = records.check(memory, start, end, this.fetchOffset, this.leaderEpoch);
    if (problem !== null) {
      this.readFailed();
      return problem;
    }
    // Without a pause, the same records would be fetched again and again.
    if (records.end === start && end > start) return 'there is no whole batch, or it is from a later leader';
    // A probe that gets no records must not hold up a replica that has joined the ISR meanwhile.
    const isInSync = this.isElectable && leaderHighWatermark <= this.log.logEndOffset;
    if (this.#probe.isRunning && isInSync && records.end === start) this.#probe.cancel();
    if (this.#probe.isRunning) {
      if (records.end === start) this.#followLogStart(Math.min(leaderLogStart, this.highWatermark));
      else this.#continueProbe(memory, start, leaderHighWatermark, leaderLogStart);
      return null;
    }
    const overlaps = records.end > start && records.baseOffset < this.fetchOffset;
    // Equal logs have the same batches, so these two differ. The leader's epochs cannot show that below its log start.
    if (overlaps && this.log.logStartOffset < this.log.logEndOffset) {
      this.truncateTo(records.baseOffset);
      return null;
    }
    if (this.#endChecks.hasUncheckedEnd(leaderLogStart)) {
      this.restartAt(leaderLogStart);
      return null;
    }
    if (this.#endChecks.hasMissedDeletions(memory, start, leaderHighWatermark)) {
      this.#copyAgain(leaderLogStart);
      return null;
    }
    if (this.#endChecks.needsProbe(leaderHighWatermark, records.end > start) && this.#probe.begin()) return null;
    const unmarked = records.end > start ? this.#endChecks.markNewCopy() : null;
    if (unmarked !== null) return unmarked;
    this.#continueLeader(leaderHighWatermark, leaderLogStart);
    if (records.end === start) this.#takeNoRecords();
    else if (overlaps) this.#restartInBatch(memory, start, records.end, records.baseOffset);
    else this.#stage(memory, start, records.end);
    return null;
  }

  /** Notes that the leader could not send sound records. This ends a running probe, so read `fetchOffset` again afterwards. */
  readFailed(): void {
    this.#probe.readFailed();
  }

  /**
   * Removes the records from `offset` on, because the leader has others there, or none. Removes all if compaction may have
   * seen these: the older values that they have replaced count again, and only the leader still has them. That holds
   * for the active segment too, which can be a copy of compacted ones.
   */
  truncateTo(offset: number): void {
    const { log } = this;
    const isCleanable = offset < this.highWatermark && log.logStartOffset < offset;
    if (isCleanable && this.#host.mayBeCompacted(this)) this.#restartAt(log.logStartOffset, () => this.#settle());
    else this.#cut(offset, (done) => log.truncateTo(offset, done));
  }

  /** Removes all records and begins again at `offset`, because the leader's log does not reach back to this one. */
  restartAt(offset: number): void {
    this.#restartAt(offset, () => {
      this.#endChecks.aligned(this.#cutEpoch);
      this.#settle();
    });
  }

  /** Lets an empty log begin where the leader's does. It forgets open transactions, whose markers may be gone. */
  alignStart(leaderLogStart: number): void {
    const { logEndOffset, producers } = this.log;
    if (leaderLogStart !== logEndOffset || producers.state.oldestOpen !== null) return this.restartAt(leaderLogStart);
    this.#endChecks.aligned(this.leaderEpoch);
    this.#settle();
  }

  /** Writes what is staged. Called once per turn of the shard. */
  commit(): void {
    if (this.needsCommit) this.log.commit((failure) => this.#committed(failure));
  }

  /** Starts the sync that the next fetch is waiting for, if an earlier one was postponed. */
  retrySync(): void {
    if (this.#isSyncPostponed) this.#sync();
  }

  /** Tries again to raise the log start to the leader's, because the leader of an idle partition states it only once. */
  retryLogStart(): void {
    if (this.#isBusy || this.failure !== null) return;
    const offset = Math.min(this.#leaderLogStart, this.highWatermark);
    // A new leader may begin earlier. Or retention has removed the records, and the leader still waits to hear of that.
    if (this.logStartFailure !== null && offset <= this.log.logStartOffset) this.#raiseEnded(null);
    this.#followLogStart(offset);
  }

  /** Publishes the offsets after the owner of the log has begun or removed segments. */
  segmentsChanged(): void {
    if (this.log.failure === null) this.#publish();
    else this.#fail(this.log.failure);
  }

  /**
   * Ends the follower, because this node becomes the leader or gives up the replica. Completes what is under way, and
   * calls `done`. From then on, the follower publishes nothing, and the log belongs to the caller.
   */
  resign(done: () => void): void {
    this.#resigned = done;
    if (this.#isSyncPostponed) this.#isBusy = false;
    this.commit();
    this.#endWhenIdle();
  }

  /** Fails the follower because its log directory has failed. */
  failWith(failure: LogFailure): void {
    this.log.failWith(failure);
    this.#fail(failure);
  }

  /** Notes that this log continues the leader's, which has these offsets. */
  #continueLeader(leaderHighWatermark: number, leaderLogStart: number): void {
    this.#endChecks.aligned(this.leaderEpoch);
    this.#leaderHighWatermark = leaderHighWatermark;
    this.#leaderLogStart = leaderLogStart;
  }

  #continueProbe(memory: BatchMemory, start: number, leaderHighWatermark: number, leaderLogStart: number): void {
    const unconfirmed = this.#probe.take(memory, start, leaderLogStart);
    // The leader of an idle partition does not state its offsets again.
    if (!this.#probe.isRunning && leaderHighWatermark <= this.log.logEndOffset) {
      this.#continueLeader(leaderHighWatermark, leaderLogStart);
      this.#followOffsets();
    }
    if (unconfirmed === null) return;
    // The end could hold tombstones and markers that the rest needs, and that such a leader has removed.
    if (this.hasOlderLeader || unconfirmed <= this.log.logStartOffset) this.#copyAgain(leaderLogStart);
    else this.truncateTo(unconfirmed);
  }

  #copyAgain(leaderLogStart: number): void {
    this.#host.outdated(this);
    this.restartAt(leaderLogStart);
  }

  /** A copy of a log whose records are all deleted gets no epoch from a batch. An election needs one, so it takes the leader's. */
  #takeNoRecords(): void {
    const { log } = this;
    const isEmptied = log.logEndOffset > 0 && log.logStartOffset === log.logEndOffset;
    if (isEmptied && log.leaderEpochs.size === 0 && !this.isBehind) log.beginLeaderEpoch(this.leaderEpoch);
    this.#followOffsets();
  }

  #stage(memory: BatchMemory, start: number, end: number): void {
    this.#isBusy = true;
    this.#usesMemory = true;
    this.log.stage(memory, start, end);
    this.#host.staged(this);
  }

  /**
   * The leader's log begins in the middle of its first batch, because the records before were deleted. An empty log that
   * begins at the same offset must begin earlier to hold that batch.
   */
  #restartInBatch(memory: BatchMemory, start: number, end: number, baseOffset: number): void {
    this.#usesMemory = true;
    this.#restartAt(baseOffset, () => this.#stage(memory, start, end));
  }

  #restartAt(offset: number, restarted: () => void): void {
    this.#cut(offset, (done) => this.log.truncateFullyAndStartAt(offset, done), restarted);
  }

  /**
   * Truncates the log. After a crash, a log that ends below its recovery point counts as damaged, and records below the
   * log start are hidden. So both are lowered on disk first, and stay there until the end.
   */
  #cut(
    offset: number,
    truncate: (done: (failure: LogFailure | null) => void) => void,
    truncated = (): void => this.#settle(),
  ): void {
    assert(!this.#isBusy && this.failure === null, 'nothing is written during a truncation');
    this.#isBusy = true;
    this.#cutEpoch = this.leaderEpoch;
    this.#probe.cancel();
    this.log.lowerRecoveryPoint(offset);
    const prepared = (rejection: LogFailure | null): void => {
      if (this.isCutGivenUp || rejection !== null) return this.#keepLog(rejection);
      truncate((failure) => {
        if (failure !== null) return this.#refuse(failure);
        const { logStartOffset, logEndOffset } = this.log;
        const wasCommitted = logEndOffset < this.highWatermark;
        this.#endChecks.truncated();
        this.highWatermark = Math.max(logStartOffset, Math.min(this.highWatermark, logEndOffset));
        this.#publish();
        this.log.restoreRecoveryPoint();
        if (!wasCommitted) return truncated();
        // After a crash, the high watermark in the checkpoint would make the next records count as committed.
        this.#host.writeWatermark(this, (isWritten) =>
          isWritten && !this.isCutGivenUp ? truncated() : this.#settle(),
        );
      });
    };
    this.#host.writeRecoveryPoint(this, (isWritten) => {
      if (isWritten && !this.isCutGivenUp) this.#host.prepareRemoval(this, offset, prepared);
      else this.#keepLog(notLowered(this.log.directory));
    });
  }

  /** The truncation does not take place. */
  #keepLog(rejection: LogFailure | null): void {
    this.log.restoreRecoveryPoint();
    if (this.isCutGivenUp || rejection === null) return this.#settle();
    this.#host.notTruncated(this, rejection);
    this.#refuse(rejection);
  }

  #committed(failure: LogFailure | null): void {
    this.#usesMemory = false;
    // Later writes would fail in the same way.
    if (failure?.error?.isTransient === false) this.log.failWith(failure);
    const isSynced = this.log.failure !== null || !this.#mustSync(this.#mayEndMove && this.#mayHaveUnsyncedCommits);
    if (isSynced && failure === null) return this.#settle();
    this.#publish();
    if (isSynced) this.#refuse(failure!);
    else this.#sync(failure);
  }

  /** As for a leader, `flush.messages` can demand a sync too. */
  #mustSync(isForMove: boolean): boolean {
    const { log } = this;
    return this.#isDurable || isForMove ? log.recoveryPoint < log.logEndOffset : log.isFlushDueByMessages;
  }

  /** Whether the next fetch can end a move. Without a sync, even the oldest records could then be only in the page cache. */
  get #mayEndMove(): boolean {
    return this.isMoving && !this.isElectable && !this.isBehind;
  }

  /**
   * A move syncs only for committed records, because a sync for each fetch could keep it from catching up. Records of an earlier
   * epoch count too: a new leader may not know yet that they are committed.
   */
  get #mayHaveUnsyncedCommits(): boolean {
    const { recoveryPoint, leaderEpochs } = this.log;
    return recoveryPoint < this.#leaderHighWatermark || leaderEpochs.epochOf(recoveryPoint) < this.leaderEpoch;
  }

  /** @param rejection why only a part of the last response could be written, or null */
  #sync(rejection: LogFailure | null = null): void {
    this.#isSyncPostponed = false;
    this.log.flush((failure) => {
      if (failure === null && rejection !== null) this.#refuse(rejection);
      else if (failure === null) this.#settle();
      else if (this.log.failure !== null || this.#resigned !== null) this.#refuse(failure);
      // There was no free file descriptor. `retrySync` tries again.
      else this.#isSyncPostponed = true;
    });
  }

  /** The log is as the last response of the leader demands. */
  #settle(): void {
    this.#isBusy = false;
    this.#usesMemory = false;
    if (this.failure === null) this.#followOffsets();
    this.#host.settled(this);
    this.#endWhenIdle();
  }

  /** The operation that was under way has failed. */
  #refuse(failure: LogFailure): void {
    this.#isBusy = false;
    this.#usesMemory = false;
    if (this.log.failure === null) this.#host.refused(this, failure);
    else this.#fail(this.log.failure);
    this.#endWhenIdle();
  }

  /** Follows the high watermark and the log start offset of the leader, as far as this log reaches. */
  #followOffsets(): void {
    const { log } = this;
    const highWatermark = Math.min(this.#leaderHighWatermark, log.logEndOffset);
    // A new leader can state an earlier one at first. What was committed stays committed.
    if (highWatermark > this.highWatermark) {
      this.highWatermark = highWatermark;
      log.producers.highWatermarkMoved(highWatermark);
    }
    this.#publish();
    this.#endChecks.advanced();
    this.#followLogStart(Math.min(this.#leaderLogStart, this.highWatermark));
  }

  #followLogStart(offset: number): void {
    const { log } = this;
    if (offset <= log.logStartOffset || (log.isStartRising && offset <= this.#requestedLogStart)) return;
    this.#requestedLogStart = offset;
    log.advanceLogStartOffset(offset, (failure) => this.#raiseEnded(failure));
  }

  #raiseEnded(failure: LogFailure | null): void {
    this.logStartFailure = failure;
    this.#host.logStartMoved(this);
  }

  #endWhenIdle(): void {
    const done = this.#resigned;
    if (done === null || this.#isBusy) return;
    this.#resigned = null;
    done();
  }

  #fail(failure: LogFailure): void {
    if (this.failure !== null) return;
    this.failure = failure;
    this.#host.failed(this, failure);
  }

  #publish(): void {
    const { log } = this;
    const { logStartOffset, logEndOffset, activeSegmentBytes } = log;
    const lastStableOffset = log.lastStableOffset(this.highWatermark);
    this.#publication.publish(logStartOffset, logEndOffset, this.highWatermark, lastStableOffset, activeSegmentBytes);
  }
}

function notLowered(directory: string): LogFailure {
  return new LogFailure(
    'refused',
    directory,
    'the log is not truncated while the recovery point on disk is not lowered',
  );
}
