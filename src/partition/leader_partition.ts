import { assert } from '../base/assert.ts';
import type { BatchMemory, PartitionLog } from '../log/partition_log.ts';
import type { LogFailure } from '../log/log_failure.ts';
import type { ProducerId } from '../log/producer_id.ts';
import type { Marker } from '../log/transaction_marker.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { baseTimestampOf, readFacts } from '../protocol/record_batch.ts';
import { FROM_COORDINATOR, type AppendOrigin } from './append_origin.ts';
import { AppendQueue, rejected, type AppendSink } from './append_queue.ts';
import { AwaitedDeletions, type Deleted } from './awaited_deletions.ts';
import { Followers, type Assignment, type FollowerFetch } from './followers.ts';
import type { LeaderConfig } from './leader_config.ts';
import { LeaderProducers } from './leader_producers.ts';
import type { LeaderTools } from './leader_tools.ts';
import type { TransactionLeader } from './leader_transactions.ts';
import { LongWaits } from './long_waits.ts';
import { MARKER_BYTES } from './marker_batches.ts';
import type { IsrProposal, IsrProposer } from './replication_host.ts';

/** Callbacks to the shard that runs the leader. */
export interface LeaderHost {
  /**
   * A write or sync has ended. Some requests may have been answered, and batches that were staged meanwhile can be
   * written.
   */
  committed(leader: LeaderPartition): void;
  /** Appends were rejected because they could not be written. The log is still usable. */
  refused(leader: LeaderPartition, failure: LogFailure): void;
  /** A sync was postponed because no file descriptor was free. The next one makes up for it. */
  syncPostponed(leader: LeaderPartition, failure: LogFailure): void;
  /** The producer begins a transaction while one of an earlier epoch hangs. The next marker will end both. */
  inherited(leader: LeaderPartition, producerId: ProducerId): void;
  /** The log has failed for good. The leader accepts no more appends. */
  failed(leader: LeaderPartition, failure: LogFailure): void;
}

/** Publishes the offsets of a partition to the rest of the node. */
export interface LeaderPublication {
  /**
   * Called after the bytes are in the file. Must publish the high watermark last, because readers rely on this order.
   */
  publish(
    logStartOffset: number,
    logEndOffset: number,
    highWatermark: number,
    lastStableOffset: number,
    activeSegmentBytes: number,
  ): void;
}

/**
 * The leader of one partition. It validates batches, assigns offsets, commits, moves the high watermark and answers.
 *
 *     append ─► staged ─commit─► written ─┬─ acks 0, 1 ───────────► answered
 *                                         └─ acks all ─ watermark ─► answered
 *
 * `Followers` decides how far the high watermark advances. Without followers it is the end of what is written.
 *
 * With `acknowledgesDurable`, the high watermark follows the synced offset, and acks=1 waits for it too. So a record
 * survives a loss of power once a consumer has seen it or its producer has got a response. The same happens for the
 * append that reaches `flush.messages`.
 *
 * The sender may reuse the memory of an append after it was answered, or before if followers are slow.
 */
export class LeaderPartition implements IsrProposer, TransactionLeader {
  readonly slot: number;
  readonly log: PartitionLog;
  leaderEpoch = -1;
  highWatermark: number;
  /** What the metadata says of the partition. Null until `assign` begins the leadership. */
  #assignment: Assignment | null = null;
  readonly #followers: Followers;
  readonly #publication: LeaderPublication;
  readonly #tools: LeaderTools;
  #config: LeaderConfig;
  /** Offset of the next record that is staged. */
  #nextOffset: number;
  /** Everything below this offset is written, and also synced if the configs demand it. */
  #settledOffset: number;
  /** Appends that wait for `#settledOffset`. */
  readonly #unsettled = new AppendQueue();
  /** Appends that wait for the high watermark. */
  readonly #purgatory = new AppendQueue();
  readonly #longWaits = new LongWaits(this.#purgatory);
  /** True while a call of `timePassed` is due. */
  #isCalledLater = false;
  /** True while a sync is in flight for appends that wait for it. */
  #isSyncing = false;
  /** Number of DeleteRecords requests whose log start is not on stable storage yet. */
  #deletions = 0;
  readonly #awaitedDeletions = new AwaitedDeletions();
  readonly #producers: LeaderProducers;
  readonly #host: LeaderHost;
  failure: LogFailure | null = null;
  /** The error for new and waiting appends once this leader has resigned. */
  #resignation: ErrorCode = ErrorCode.NONE;
  #resigned: (() => void) | null = null;
  /** True if the leader is in the shard's list of leaders that must commit in this turn. */
  isTouched = false;

  /**
   * Call `assign` next, which begins the leadership.
   *
   * @param highWatermark the watermark that this replica knows. All records below it are committed.
   */
  constructor(
    slot: number,
    log: PartitionLog,
    highWatermark: number,
    config: LeaderConfig,
    publication: LeaderPublication,
    tools: LeaderTools,
    host: LeaderHost,
  ) {
    this.#host = host;
    this.slot = slot;
    this.log = log;
    this.#config = config;
    this.#publication = publication;
    this.#tools = tools;
    this.#nextOffset = log.logEndOffset;
    // A follower may have been unable to sync its last records. `retrySync` does it.
    const durableEnd = Math.max(log.recoveryPoint, log.logStartOffset);
    this.#settledOffset = config.acknowledgesDurable ? Math.min(durableEnd, log.logEndOffset) : log.logEndOffset;
    this.highWatermark = Math.min(Math.max(highWatermark, log.logStartOffset), log.logEndOffset);
    this.#followers = new Followers(slot, tools.replication);
    this.#producers = new LeaderProducers(this, tools);
  }

  /**
   * Takes over newer metadata of the partition: its leader epoch, replicas, ISR or minimum have changed. Publishes the
   * offsets. The caller has begun a new leader epoch in the log.
   */
  assign(assignment: Assignment): void {
    const isNewEpoch = assignment.leaderEpoch !== this.leaderEpoch;
    this.#assignment = assignment;
    this.leaderEpoch = assignment.leaderEpoch;
    this.#followers.assign(assignment);
    if (isNewEpoch) this.#followers.beginEpoch(this.log.logEndOffset);
    this.#review(true);
  }

  configure(config: LeaderConfig): void {
    this.#config = config;
  }

  /** A broker was registered, fenced or unfenced. Its replica may join the ISR now. */
  brokersChanged(): void {
    if (this.#followers.count > 0) this.#review();
  }

  /** Takes note of a follower's fetch, which shows how much of the log the follower has. */
  followerFetched(fetch: FollowerFetch): void {
    if (this.#followers.fetched(fetch, this.highWatermark)) this.#review();
  }

  isrAnswered(proposal: IsrProposal, errorCode: number | null): void {
    this.#followers.answered(proposal, errorCode);
    this.#review();
  }

  timePassed(): void {
    this.#isCalledLater = false;
    const nowMs = this.#tools.replication.nowMs();
    this.#longWaits.timePassed(this.#settledOffset, nowMs);
    this.#awaitedDeletions.expire(nowMs);
    this.#review();
  }

  /**
   * Looks again which followers may join the ISR, and how far the high watermark may advance. Publishes the offsets only
   * if there is news, because each publication wakes the fetches that wait.
   */
  #review(isNews = false): void {
    if (this.failure !== null || this.#resignation !== ErrorCode.NONE) return;
    const { replication } = this.#tools;
    const proposal = this.#followers.join(this.#assignment!, this.highWatermark);
    if (proposal !== null) replication.proposeIsr(this, proposal);
    const highWatermark = this.#followers.watermark(this.highWatermark, this.#settledOffset);
    if (isNews || highWatermark > this.highWatermark) this.#advanceWatermark();
    this.#purgatory.completeTo(this.highWatermark, this.log.logStartOffset);
    if (this.#awaitedDeletions.count > 0) this.#awaitedDeletions.completeTo(this.lowWatermark);
    const isWaiting = this.#purgatory.size > 0 || this.#awaitedDeletions.count > 0;
    if (this.#followers.count > 0 && (isWaiting || this.#followers.needsReview)) this.#callLater();
  }

  #callLater(): void {
    if (this.#isCalledLater) return;
    this.#isCalledLater = true;
    this.#tools.replication.callLater(this);
  }

  /** Number of appends that were not answered yet. */
  get waiting(): number {
    return this.#unsettled.size + this.#purgatory.size;
  }

  /** Start of the records that a living replica still has. */
  get lowWatermark(): number {
    return this.#followers.lowWatermark(this.log.logStartOffset);
  }

  /** True if something is staged and no commit is in flight. */
  get needsCommit(): boolean {
    return this.log.hasStaged && !this.log.isCommitting;
  }

  /**
   * Appends one partition's records of a Produce request, `memory.bytes[start, end)`. If they are rejected, `sink` gets
   * the answer at once; otherwise during `commit` or later. The bytes are changed in place and must stay until then.
   * The caller has done `BatchUnpacking` if the batch needs it.
   *
   * Returns the number of staged records, which is 0 for a duplicate, or -1 for a rejection.
   */
  append(
    memory: BatchMemory,
    start: number,
    end: number,
    acks: number,
    origin: AppendOrigin,
    wallMs: number,
    sink: AppendSink,
    ref: number,
    at: number,
  ): number {
    const { logStartOffset, config } = this.log;
    const rejection = this.#rejection(acks);
    if (rejection === ErrorCode.NOT_ENOUGH_REPLICAS) this.log.producers.awaitRetry(memory.view, start, end);
    if (rejection !== ErrorCode.NONE) return rejected(sink, ref, at, rejection, logStartOffset, -1);
    const { validation } = this.#tools;
    // A coordinator reads the clock itself, once for a batch. Against the turn's time, its records could seem to be in the future.
    const nowMs = origin === FROM_COORDINATOR ? baseTimestampOf(memory.view, start) : wallMs;
    const flaw = validation.check(memory, start, end, this.#config, config.segmentBytes, nowMs);
    if (flaw !== ErrorCode.NONE) {
      this.#producers.noteFlaw(flaw, memory.view, start, end, origin);
      return rejected(sink, ref, at, flaw, logStartOffset, validation.leaveRecordErrors(memory.view, start));
    }
    const verdict =
      origin === FROM_COORDINATOR
        ? ErrorCode.NONE
        : this.#producers.check(memory.view, start, origin, this.#config.verifiesTransactions, this.#nextOffset);
    if (verdict === ErrorCode.DUPLICATE_SEQUENCE_NUMBER) {
      this.#answerAsOriginal(acks, sink, ref, at);
      return 0;
    }
    if (verdict !== ErrorCode.NONE) return rejected(sink, ref, at, verdict, logStartOffset, -1);
    this.#stage(memory, start, validation.facts.end, acks, wallMs, sink, ref, at);
    return validation.facts.lastOffsetDelta + 1;
  }

  /**
   * Appends a marker, with acks=all. A rejection reaches `sink` before this returns. A repeat that the log has already is
   * not appended again: it succeeds when the present end of the log is committed, which can be at once. A sink without
   * `released` waits for slow followers without a limit, and so do the appends behind it.
   */
  appendMarker(marker: Marker, wallMs: number, sink: AppendSink, ref: number): void {
    const { logStartOffset } = this.log;
    const verdict = this.#rejection(-1) || this.#producers.transactions.admitMarker(marker);
    if (verdict === ErrorCode.NONE) {
      const { markers, validation } = this.#tools;
      const start = markers.write(marker, Math.floor(wallMs));
      readFacts(markers.memory.view, start, validation.facts);
      validation.facts.records.timestampMax = validation.facts.maxTimestamp;
      return this.#stage(markers.memory, start, start + MARKER_BYTES, -1, wallMs, sink, ref, 0);
    }
    if (verdict !== ErrorCode.DUPLICATE_SEQUENCE_NUMBER) {
      return sink.appended(ref, 0, verdict, -1, -1, logStartOffset, -1);
    }
    this.#purgatory.push(sink, ref, 0, this.#nextOffset - 1, this.#nextOffset, -1);
    this.#review();
  }

  /**
   * Prepares the append of a transactional batch. Returns the guard with which it must come after the transaction
   * coordinator has confirmed it, or 0 if the coordinator need not be asked, or a negated error code.
   *
   * @param addsPartitions whether the coordinator learns of the partition only through this verification
   */
  beginVerification(
    producerId: ProducerId,
    producerEpoch: number,
    baseSequence: number,
    addsPartitions: boolean,
  ): number {
    const rejection = this.#rejection(1);
    if (rejection !== ErrorCode.NONE) return -rejection;
    if (!addsPartitions && !this.#config.verifiesTransactions) return 0;
    const nowMs = this.#tools.replication.nowMs();
    return this.#producers.transactions.beginVerification(
      producerId,
      producerEpoch,
      baseSequence,
      addsPartitions,
      nowMs,
    );
  }

  /** Returns what a transactional batch of the group coordinator with this guard, or with 0, would get now. */
  checkTransactional(producerId: ProducerId, producerEpoch: number, guard: number): ErrorCode {
    const { verifiesTransactions } = this.#config;
    return (
      this.#rejection(-1) ||
      this.#producers.transactions.checkTransactional(producerId, producerEpoch, guard, verifiesTransactions)
    );
  }

  /** Drops the guards of this thread that have not been used for long. */
  expireGuards(): void {
    this.#producers.expireGuards();
  }

  inherited(producerId: ProducerId): void {
    this.#host.inherited(this, producerId);
  }

  refuseRetryIfStale(): boolean {
    return this.#followers.count > 0 && this.#tools.replication.refuseRetryIfStale(this.slot);
  }

  /** Answers a duplicate like its original. If the original is still waiting, the duplicate waits too. */
  #answerAsOriginal(acks: number, sink: AppendSink, ref: number, at: number): void {
    const { baseOffset, lastOffset, timestampMs } = this.log.producers.original;
    const nextOffset = lastOffset + 1;
    const isDone = nextOffset <= (acks === -1 ? this.highWatermark : this.#settledOffset);
    if (isDone) return sink.appended(ref, at, ErrorCode.NONE, baseOffset, timestampMs, this.log.logStartOffset, -1);
    const queue = acks === -1 ? this.#purgatory : this.#unsettled;
    queue.push(sink, ref, at, baseOffset, nextOffset, timestampMs);
  }

  #stage(
    memory: BatchMemory,
    start: number,
    end: number,
    acks: number,
    wallMs: number,
    sink: AppendSink,
    ref: number,
    at: number,
  ): void {
    const { validation } = this.#tools;
    const baseOffset = this.#nextOffset;
    const nextOffset = baseOffset + validation.facts.lastOffsetDelta + 1;
    const logAppendTimeMs = this.#config.isLogAppendTime ? wallMs : -1;
    validation.completeHeader(memory, start, baseOffset, this.leaderEpoch, logAppendTimeMs);
    this.log.stage(memory, start, end);
    this.#nextOffset = nextOffset;
    const queue = acks === -1 ? this.#purgatory : this.#unsettled;
    queue.push(sink, ref, at, baseOffset, nextOffset, logAppendTimeMs);
  }

  /**
   * Handles DeleteRecords: raises the log start offset to `offset`, or to the high watermark for -1. Does nothing if
   * the log already begins there or later. Calls `done` when no crash can bring the records back and the living
   * followers have deleted them too, or after `timeoutMs` with an error.
   */
  deleteRecords(offset: number, done: Deleted, timeoutMs = 0): void {
    if (this.failure !== null) return done(ErrorCode.KAFKA_STORAGE_ERROR);
    if (this.#resignation !== ErrorCode.NONE) return done(this.#resignation);
    if (this.#config.isOnlyCompacted) return done(ErrorCode.POLICY_VIOLATION);
    const start = offset === UP_TO_WATERMARK ? this.highWatermark : offset;
    if (start < 0 || start > this.highWatermark) return done(ErrorCode.OFFSET_OUT_OF_RANGE);
    this.#deletions++;
    this.log.advanceLogStartOffset(start, (failure) => {
      this.#deletions--;
      this.segmentsChanged();
      if (failure !== null) done(ErrorCode.KAFKA_STORAGE_ERROR);
      else if (this.lowWatermark >= start) done(ErrorCode.NONE);
      else if (this.#resignation !== ErrorCode.NONE) done(this.#resignation);
      else {
        this.#awaitedDeletions.add(start, this.#tools.replication.nowMs() + timeoutMs, done);
        this.#callLater();
      }
      this.#endWhenIdle();
      this.#host.committed(this);
    });
  }

  /** Publishes the offsets after the owner of the log has begun or removed segments. */
  segmentsChanged(): void {
    if (this.log.failure === null) this.#publish();
    else this.#fail(this.log.failure);
  }

  /** Writes what is staged. Called once per turn of the shard, for all appends of that turn. */
  commit(): void {
    if (!this.needsCommit) return;
    this.log.commit((failure) => this.#committed(failure));
  }

  /** Syncs what was written, whatever the flush policy is. For `flush.ms` and the stop of the node. */
  flush(done: (failure: LogFailure | null) => void): void {
    this.log.flush((failure) => {
      this.#syncEnded(failure);
      done(failure);
    });
  }

  /**
   * Ends the leadership, or prepares a stop of the node. New appends are rejected with `errorCode`. Writes and syncs in
   * flight are completed first, because they use the memory of the senders and their answers are near. Then appends
   * that still wait get `errorCode` too, and `done` is called. From then on, the leader publishes nothing, and the log
   * belongs to the caller.
   */
  resign(errorCode: ErrorCode, done: () => void): void {
    this.#resignation = errorCode;
    this.#resigned = done;
    this.#producers.close();
    this.#awaitedDeletions.fail(errorCode);
    this.commit();
    this.#endWhenIdle();
  }

  /** Fails the leader because its log directory has failed. */
  failWith(failure: LogFailure): void {
    this.log.failWith(failure);
    this.#fail(failure);
  }

  #endWhenIdle(): void {
    const done = this.#resigned;
    if (done === null || this.log.hasStaged || this.log.isCommitting || this.#isSyncing || this.#deletions > 0) return;
    this.#resigned = null;
    this.#unsettled.failFrom(0, this.#resignation);
    this.#purgatory.failFrom(0, this.#resignation);
    done();
  }

  #rejection(acks: number): ErrorCode {
    if (this.failure !== null) return ErrorCode.KAFKA_STORAGE_ERROR;
    if (this.#resignation !== ErrorCode.NONE) return this.#resignation;
    return acks === -1 && this.#followers.isUnderMin ? ErrorCode.NOT_ENOUGH_REPLICAS : ErrorCode.NONE;
  }

  #committed(failure: LogFailure | null): void {
    // A sync may have failed while the commit was in flight.
    if (this.failure !== null) this.#rejectFrom(0);
    else {
      this.#settleWritten();
      if (failure !== null) {
        this.#nextOffset = this.log.stagedEndOffset;
        this.#rejectFrom(this.log.logEndOffset);
        // Later writes would fail in the same way.
        if (failure.error?.isTransient === false) this.log.failWith(failure);
        if (this.log.failure !== null) this.#fail(this.log.failure);
        else this.#host.refused(this, failure);
      }
    }
    this.#endWhenIdle();
    this.#host.committed(this);
  }

  /** Answers the appends that are written, or syncs them first if the configs demand it. */
  #settleWritten(): void {
    this.#followers.leaderWrote(this.log.logEndOffset);
    if (!this.#isSyncing && !this.#mustSync()) return this.#settle(this.log.logEndOffset);
    this.#publish();
    if (!this.#isSyncing) this.#sync();
  }

  /** Like Apache Kafka, syncs before the response also if `flush.messages` demands a flush. */
  #mustSync(): boolean {
    const { log } = this;
    return this.#config.acknowledgesDurable ? log.recoveryPoint < log.logEndOffset : log.isFlushDueByMessages;
  }

  /**
   * The offset at which appends wait for a sync that control does not watch: one for `flush.messages`, or the one that
   * undoes a refused write. Otherwise -1.
   */
  get offsetOfUnwatchedSync(): number {
    const isWaiting = this.log.isCommitting || (this.#isSyncing && !this.#config.acknowledgesDurable);
    return isWaiting ? this.#settledOffset : -1;
  }

  /** Starts the sync that appends are waiting for, if an earlier one was postponed. */
  retrySync(): void {
    const isWaiting = this.#settledOffset < this.log.logEndOffset && !this.#isSyncing;
    if (isWaiting && this.failure === null && !this.log.isCommitting) this.#settleWritten();
  }

  /** Syncs what was written so far. Appends that are written meanwhile are settled afterwards. */
  #sync(): void {
    this.#isSyncing = true;
    this.log.flush((failure) => {
      this.#isSyncing = false;
      this.#syncEnded(failure);
      if (failure === null && this.failure === null) {
        this.#settle(this.log.recoveryPoint);
        if (this.#settledOffset < this.log.logEndOffset) this.#settleWritten();
      }
      this.#endWhenIdle();
      this.#host.committed(this);
    });
  }

  /** Handles the result of a sync: after a failure, either the log has failed for good or the sync was postponed. */
  #syncEnded(failure: LogFailure | null): void {
    if (this.log.failure !== null) this.#fail(this.log.failure);
    else if (failure !== null) this.#host.syncPostponed(this, failure);
  }

  #settle(offset: number): void {
    assert(offset >= this.#settledOffset, 'the settled offset never goes back');
    this.#settledOffset = offset;
    this.#advanceWatermark();
    const { logStartOffset } = this.log;
    this.#unsettled.completeTo(offset, logStartOffset);
    this.#purgatory.completeTo(this.highWatermark, logStartOffset);
    if (this.#followers.count > 0 && this.#purgatory.size > 0) this.#callLater();
  }

  /** Advances the high watermark as far as the followers allow, and publishes the offsets. */
  #advanceWatermark(): void {
    this.highWatermark = this.#followers.watermark(this.highWatermark, this.#settledOffset);
    this.log.producers.highWatermarkMoved(this.highWatermark);
    this.#publish();
  }

  /** Ends the leader after its log has failed. Unsynced records may be lost, so all waiting appends get an error. */
  #fail(failure: LogFailure): void {
    if (this.failure === null) {
      this.failure = failure;
      this.#awaitedDeletions.fail(ErrorCode.KAFKA_STORAGE_ERROR);
      this.#host.failed(this, failure);
    }
    // A commit in flight still holds the memory of its senders. They get their answers when it has ended.
    if (!this.log.isCommitting) this.#rejectFrom(0);
  }

  #rejectFrom(offset: number): void {
    this.#unsettled.failFrom(offset, ErrorCode.KAFKA_STORAGE_ERROR);
    this.#purgatory.failFrom(offset, ErrorCode.KAFKA_STORAGE_ERROR);
  }

  #publish(): void {
    const log = this.log;
    this.#publication.publish(
      log.logStartOffset,
      log.logEndOffset,
      this.highWatermark,
      log.lastStableOffset(this.highWatermark),
      log.activeSegmentBytes,
    );
  }
}

/** Value of `offset` in DeleteRecords that means the high watermark. */
const UP_TO_WATERMARK = -1;
