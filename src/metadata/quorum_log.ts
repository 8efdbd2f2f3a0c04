import { assert } from '../base/assert.ts';
import { viewOf } from '../base/bytes.ts';
import type { ConsensusLog, EpochEnd } from '../consensus/consensus_log.ts';
import type { ElectionState } from '../consensus/messages.ts';
import type { ReplicaKey } from '../consensus/replica_key.ts';
import type { QuorumGroup } from '../consensus/wire/translation.ts';
import { leaderEpochCheckpointName } from '../log/leader_epochs.ts';
import { LogFailure } from '../log/log_failure.ts';
import type { PartitionLog } from '../log/partition_log.ts';
import type { Clock } from '../port/clock.ts';
import { DiskError } from '../port/disk.ts';
import { baseOffsetOf } from '../protocol/record_batch.ts';
import { BatchAppends } from './batch_appends.ts';
import { CommittedMark } from './committed_mark.ts';
import { checkFetched } from './fetched_batches.ts';
import { changedVoters, leaderChange } from './epoch_start.ts';
import { FetchedSnapshot, SnapshotReceiver, type SnapshotPart } from './fetched_snapshot.ts';
import { LogReads } from './log_reads.ts';
import {
  makeMetadataDirectory,
  openSegments,
  removeForeignBytes,
  removeSegmentsBelow,
  type MetadataFilesOptions,
  type OpeningProblem,
} from './metadata_files.ts';
import { MetadataReader, type MetadataStart } from './metadata_reader.ts';
import { locateStart, StartSearch } from './metadata_start.ts';
import { readQuorumState, writeQuorumState, writeQuorumStateLater } from './quorum_state.ts';
import type { QuorumFacts, QuorumVoter } from '../consensus/voter.ts';
import { QuorumVoters } from './quorum_voters.ts';
import { RECORDS_PER_APPEND_MAX, type ControlRecord, type MetadataRecord } from './records.ts';
import { RecoveryPoint } from './recovery_point.ts';
import { SnapshotReads } from './snapshot_reads.ts';
import { readVoterChanges, type VoterHistory } from './voter_history.ts';

const SYNC_RETRY_MS = 1000;

export interface QuorumLogOptions extends MetadataFilesOptions {
  /** The quorum that agrees on this log. */
  readonly group: QuorumGroup;
  /** Directory of the log. */
  readonly directory: string;
  /** Whether the node has stopped cleanly the last time. */
  readonly isClean: boolean;
  /** This node, with the addresses of its configuration. */
  readonly self: QuorumVoter;
  /**
   * The quorum as long as the log does not name its voters. With `kraftVersion` 0 these are the voters of the
   * configuration, and a new log will not name them. With 1 they are the first voters of a new log.
   */
  readonly configured: QuorumFacts;
  /** The content of `quorum-state`, or null if there is no such file. Left out if it was not read yet. */
  readonly election?: ElectionState | null;
}

/**
 * The log on which a quorum agrees, usually the metadata log, with the files next to it: `quorum-state`, the recovery
 * point, and the snapshots. It carries out what consensus decides, and decides nothing itself. Only control uses it.
 *
 * Records are appended to the page cache. They are on stable storage below `syncedOffset`, which `sync` raises.
 */
export class QuorumLog implements ConsensusLog {
  /** Why snapshots newer than the one in `start` could not be used. */
  readonly damagedSnapshots: readonly string[];
  readonly committed: CommittedMark;
  needsSnapshot: boolean;
  /** This node with its present addresses. A listener on port 0 gets its port after the log was opened. */
  self: QuorumVoter;
  /** The content of `quorum-state` when the log was opened, or null if the file did not exist. */
  readonly election: ElectionState | null;
  readonly #options: QuorumLogOptions;
  readonly #log: PartitionLog;
  readonly #recoveryPoint: RecoveryPoint;
  readonly #reads: LogReads;
  readonly #snapshots: SnapshotReads;
  readonly #received: SnapshotReceiver;
  readonly #appends: BatchAppends;
  #history: VoterHistory;
  #start: MetadataStart;
  #isChanging = false;
  /** True while a snapshot from the leader gets its name. From then on, it replaces the log. */
  #isNaming = false;
  #isClosed = false;

  /**
   * Opens or creates the log. Returns an error message if it cannot be used. Blocks.
   *
   * Incomplete batches at the end of the log were never acknowledged, so they are removed. Damage that a crash cannot
   * cause is an error, and all files stay. Only if all snapshots are damaged, and there are other controllers, they are
   * set aside, and `needsSnapshot` is true.
   */
  static open(options: QuorumLogOptions): QuorumLog | OpeningProblem {
    const { disk, kernels, directory, group, isClean } = options;
    const made = makeMetadataDirectory(disk, kernels, directory, group);
    if (made !== null) return made;
    const { election = readQuorumState(disk, kernels, directory) } = options;
    if (typeof election === 'string') return election;
    const recoveryPoint = RecoveryPoint.read(disk, kernels, directory, group);
    if (recoveryPoint instanceof LogFailure) return recoveryPoint;
    const synced = recoveryPoint.offset;
    const found = StartSearch.begin({ disk, kernels, directory, synced, isClean });
    if (!(found instanceof StartSearch)) return found;
    const cleanShutdown = isClean && found.isWhole;
    // After a crash, the checkpoint of the leader epochs can be older than the recovery point. If it is missing, the
    // epochs are taken from the batches.
    const forgotten = cleanShutdown ? null : disk.unlink(`${directory}/${leaderEpochCheckpointName}`);
    if (forgotten !== null && forgotten.code !== 'ENOENT') return forgotten;
    const log = openSegments(options, directory, {
      recoveryPoint: found.recoveryPoint,
      cleanShutdown,
    });
    if (log instanceof LogFailure) return log;
    if (log.report.setAside !== null) options.batchesSetAside?.(log.report.setAside);
    if (found.replacesLog) {
      // A crash can leave any part of the old log, or nothing. The next start must not take that for damage.
      const lowered = recoveryPoint.write(0);
      if (lowered !== null) return lowered;
      log.truncateFullyAndStartAt(found.snapshot!.endOffset, () => {});
      const replaced = log.flushNow();
      if (replaced !== null) return replaced;
    }
    const start = found.isWithoutBase(log) && !isAlone(options) ? found.startWithout(log) : found.locate(log);
    if (typeof start === 'string' || start instanceof DiskError) return start;
    // After a crash some records may be in the page cache only. Other nodes will count on them, so they are synced.
    const failure = log.flushNow();
    if (failure !== null) return failure;
    const { voters: history, damaged } = found;
    const problem = readVoterChanges(disk, kernels, log, start, history);
    if (problem !== null) return problem;
    // Only now is the end of the log certain: the header of a damaged batch can name any offset.
    recoveryPoint.raiseTo(log.recoveryPoint);
    return new QuorumLog(options, log, recoveryPoint, start, history, damaged, election);
  }

  private constructor(
    options: QuorumLogOptions,
    log: PartitionLog,
    recoveryPoint: RecoveryPoint,
    start: MetadataStart,
    history: VoterHistory,
    damagedSnapshots: readonly string[],
    election: ElectionState | null,
  ) {
    const { disk, kernels } = options;
    this.damagedSnapshots = damagedSnapshots;
    this.needsSnapshot = start.snapshot === null && log.logStartOffset > 0;
    this.election = election;
    this.self = options.self;
    this.#options = options;
    this.#log = log;
    this.#recoveryPoint = recoveryPoint;
    this.#reads = new LogReads(disk, kernels, log);
    this.#appends = new BatchAppends(options, log);
    this.#history = history;
    this.#start = start;
    this.#snapshots = new SnapshotReads(disk, log.directory);
    this.#received = new SnapshotReceiver(disk, kernels, log.directory);
    this.committed = new CommittedMark(disk, kernels, log.directory, this);
    if (this.newestSnapshot !== null) this.#snapshots.add(this.newestSnapshot);
  }

  get group(): QuorumGroup {
    return this.#options.group;
  }

  /** Where threads and tasks start to read the metadata: the newest valid snapshot, and the position after it. */
  get start(): MetadataStart {
    return this.#start;
  }

  get startOffset(): number {
    return this.#log.logStartOffset;
  }

  get endOffset(): number {
    return this.#log.logEndOffset;
  }

  /** Everything below this offset is on stable storage. */
  get syncedOffset(): number {
    return this.#log.recoveryPoint;
  }

  get lastEpoch(): number {
    const { startOffset, endOffset, newestSnapshot } = this;
    if (endOffset > startOffset) return this.epochOf(endOffset - 1);
    return newestSnapshot?.epoch ?? 0;
  }

  get newestSnapshot(): EpochEnd | null {
    const { snapshot } = this.#start;
    // The zero checkpoint contains no records of the log.
    return snapshot === null || snapshot.endOffset === 0 ? null : snapshot;
  }

  endOfEpoch(epoch: number): EpochEnd | null {
    const { leaderEpochs, logEndOffset } = this.#log;
    let endOffset = logEndOffset;
    for (let index = leaderEpochs.size - 1; index >= 0; index--) {
      const found = leaderEpochs.epochAt(index);
      const startOffset = leaderEpochs.startOffsetAt(index);
      if (found <= epoch && startOffset < endOffset) return { epoch: found, endOffset };
      endOffset = startOffset;
    }
    // The records before the log are gone, but a snapshot that ends where the log begins still tells their last epoch.
    const snapshot = this.#snapshots.endingAt(endOffset);
    return snapshot !== null && snapshot.epoch <= epoch ? snapshot : null;
  }

  snapshotBytes(snapshot: EpochEnd): number {
    return this.#snapshots.bytesOf(snapshot);
  }

  /** Level of the feature `kraft.version`. */
  get kraftVersion(): number {
    return this.#quorum.kraftVersion;
  }

  get voters(): readonly QuorumVoter[] {
    return this.#quorum.voters;
  }

  /** Offset of the batch that has last changed the voters. -1 if the log has none, or if a snapshot contains it. */
  get votersOffset(): number {
    return this.#history.newestOffset;
  }

  get formerVoters(): readonly QuorumVoter[] {
    return this.#history.former.voters;
  }

  /** Size of all segments. */
  get sizeBytes(): number {
    return this.#log.sizeBytes;
  }

  /**
   * True while the log is being truncated, or replaced by a snapshot. Until the end, it must not be read or written, and
   * its offsets mean nothing.
   */
  get isChanging(): boolean {
    return this.#isChanging;
  }

  /** The error after which nothing can be written until a restart; null while the log works. */
  get failure(): string | null {
    return this.#log.failure?.toString() ?? null;
  }

  /** Returns the epoch in which the record at `offset` was written. */
  epochOf(offset: number): number {
    return this.#log.leaderEpochs.epochOf(offset);
  }

  /** Notes that a background task has made a snapshot. Readers can start with it, and followers can fetch it. */
  snapshotTaken(start: MetadataStart): void {
    const { snapshot } = start;
    // A snapshot from the leader may have replaced the log meanwhile.
    if (snapshot === null || snapshot.endOffset <= (this.newestSnapshot?.endOffset ?? 0)) return;
    this.#start = start;
    this.#snapshots.add(snapshot);
  }

  /** Returns a new reader, which begins at `start`. */
  reader(): MetadataReader {
    const { disk, kernels } = this.#options;
    return new MetadataReader(disk, kernels, this.#start);
  }

  /** Appends the records of the leader as one batch. After a failure, no part of the batch is in the log. */
  append(records: readonly MetadataRecord[], epoch: number, timestampMs: number): LogFailure | null {
    assert(
      records.length > 0 && records.length <= RECORDS_PER_APPEND_MAX,
      'an append has 1 to RECORDS_PER_APPEND_MAX records',
    );
    return this.#appends.records(records, epoch, timestampMs);
  }

  /**
   * Appends the first record of an epoch, which names the leader and the voters that have elected it. If the log is new
   * or has an old address of the leader, the same batch names the voters.
   */
  appendLeaderChange(
    leaderId: number,
    epoch: number,
    granted: readonly ReplicaKey[],
    timestampMs: number,
  ): LogFailure | null {
    const record = leaderChange(this.#options.kernels, leaderId, this.voters, granted);
    const changed = changedVoters(this.#quorum, this.self, this.endOffset === 0);
    return this.#appendControl([record], changed, epoch, timestampMs);
  }

  /** Writes the voters into the log. They replace those of the configuration for good (KIP-853). */
  nameVoters(quorum: QuorumFacts, epoch: number, timestampMs: number): LogFailure | null {
    return this.#appendControl([], quorum, epoch, timestampMs);
  }

  /**
   * Appends batches from the leader of `leaderEpoch`, byte for byte. Returns a text if they are damaged or do not
   * continue the log; nothing is appended then. If the disk fails, the first batches may have been appended.
   */
  appendFetched(records: Uint8Array, leaderEpoch: number): LogFailure | string | null {
    const { endOffset, lastEpoch } = this;
    const history = this.#history.copy();
    const whole = checkFetched(this.#options.kernels, records, { endOffset, lastEpoch, leaderEpoch }, history.sink);
    if (typeof whole === 'string' || whole === 0) return whole === 0 ? null : whole;
    const failure = this.#appends.append(records, whole);
    history.truncateTo(this.endOffset);
    this.#history = history;
    return failure;
  }

  /**
   * Removes everything from `endOffset` on, with the whole batch that contains it. Calls `done`, at once or later, when that
   * is on stable storage. Fails with `refused` if a snapshot contains the records, because they were committed.
   */
  truncateTo(endOffset: number, done: (failure: LogFailure | null) => void): void {
    const { newestSnapshot } = this;
    if (endOffset < (newestSnapshot?.endOffset ?? 0)) {
      const detail = `the log cannot be cut at offset ${endOffset}: records up to ${newestSnapshot!.endOffset} are committed`;
      return done(new LogFailure('refused', this.#log.directory, detail));
    }
    const changed = this.#beginChange(done);
    const newEnd = this.#startOfBatchAt(endOffset);
    this.#reads.clear();
    this.#recoveryPoint.lowerTo(newEnd, (lowered) => {
      if (this.#isClosed || lowered !== null) return changed(lowered);
      this.#log.truncateTo(endOffset, (failure) => {
        this.#history.truncateTo(this.endOffset);
        changed(failure);
      });
    });
  }

  /** Returns the start of the log if the batch cannot be read. */
  #startOfBatchAt(offset: number): number {
    if (offset <= this.startOffset || offset >= this.endOffset) return offset;
    const batch = this.#reads.read(offset, 1);
    return batch instanceof LogFailure ? this.startOffset : baseOffsetOf(viewOf(batch), 0);
  }

  /**
   * Brings everything that was appended to stable storage, in the disk's thread pool. `done` gets the offset below which
   * everything is there, and is never called from inside this call. After a failed sync, the log accepts no more
   * records. As long as no file descriptor is free for the sync, it is tried again.
   */
  sync(done: (failure: LogFailure | null, endOffset: number) => void): void {
    const { clock } = this.#options;
    const ended = (failure: LogFailure | null): void => {
      if (failure === null) this.#raiseRecoveryPoint();
      if (failure === null || this.failure !== null) done(failure, this.syncedOffset);
      else if (!this.#isClosed) clock.schedule(SYNC_RETRY_MS, () => this.sync(done));
    };
    neverInside(clock, (flushed) => this.#log.flush(flushed), ended);
  }

  /** Does the same as `sync`, but blocks. For start and stop. */
  syncNow(): LogFailure | null {
    const failure = this.#log.flushNow();
    if (failure === null) this.#raiseRecoveryPoint();
    return failure;
  }

  /** While the log is cut or replaced, the recovery point must stay where it was lowered to. */
  #raiseRecoveryPoint(): void {
    if (!this.#isClosed && !this.#isChanging) this.#recoveryPoint.raiseTo(this.syncedOffset);
  }

  /**
   * Returns whole batches from `fetchOffset` on, for a follower: at least one, and not more than `maxBytes` if there are
   * several. Returns no bytes at the end of the log.
   */
  read(fetchOffset: number, maxBytes: number): Uint8Array | LogFailure {
    if (fetchOffset >= this.startOffset && fetchOffset <= this.endOffset) {
      return this.#reads.read(fetchOffset, maxBytes);
    }
    const detail = `offset ${fetchOffset} is not in the log, which has ${this.startOffset} to ${this.endOffset}`;
    return new LogFailure('refused', this.#log.directory, detail);
  }

  /**
   * Returns up to `maxBytes` bytes of a snapshot from `position` on: fewer only at its end. Returns null if there is no
   * such snapshot.
   */
  readSnapshotPart(snapshot: EpochEnd, position: number, maxBytes: number): Uint8Array | LogFailure | null {
    return this.#snapshots.read(snapshot, position, maxBytes);
  }

  /**
   * Stores a part of a snapshot that the leader has sent. The first part has position 0. Returns a text if the snapshot
   * is damaged. After any failure the file is gone, and the next part must be the first one again.
   */
  storeSnapshotPart(part: SnapshotPart): LogFailure | string | null {
    return this.#received.add(part);
  }

  /**
   * Replaces the log by the snapshot whose last part was stored. The log can be used until the snapshot is synced
   * (`isChanging`).
   *
   * Calls `announce` when the snapshot is on stable storage, before the old log is removed. Threads must then learn of
   * the new start, because files that they still read may be missing afterwards.
   *
   * Calls `done` at the end, never from inside this call. If it gets a text, the log has changed meanwhile, and stays.
   */
  installSnapshot(announce: (start: MetadataStart) => void, done: (problem: LogFailure | string | null) => void): void {
    const { endOffset, lastEpoch } = this;
    this.#received.syncLater((fetched) => {
      if (!(fetched instanceof FetchedSnapshot)) return done(fetched);
      const isSame = !this.#isChanging && endOffset === this.endOffset && lastEpoch === this.lastEpoch;
      if (isSame) return this.#install(fetched, announce, this.#beginChange(done));
      fetched.discard();
      done('the log has changed since the snapshot was fetched');
    });
  }

  /**
   * Writes `quorum-state`. `done` gets null when the state is on stable storage, and is never called from inside this
   * call. After an error, it is unknown whether the next start finds the old or the new state. One call at a time.
   */
  saveElection(state: ElectionState, done: (error: DiskError | null) => void): void {
    const { disk, kernels, clock } = this.#options;
    const { directory } = this.#log;
    neverInside(
      clock,
      (written) => writeQuorumStateLater(disk, kernels, directory, state, this.#quorum, written),
      done,
    );
  }

  /** Does the same as `saveElection`, but blocks. For the start. */
  saveElectionNow(state: ElectionState): DiskError | null {
    const { disk, kernels } = this.#options;
    return writeQuorumState(disk, kernels, this.#log.directory, state, this.#quorum);
  }

  /**
   * Deletes all segments that end at or below `offset`. A snapshot must contain their records, and every thread must
   * have read past them. Calls `done`, at once or later.
   */
  removeBelow(offset: number, done: (failure: LogFailure | null) => void): void {
    this.#reads.clear();
    removeSegmentsBelow(this.#log, offset, done);
  }

  /**
   * Removes what another program has appended to the log. Called before each append, and periodically. Blocks.
   */
  removeForeignBytes(): LogFailure | null {
    return removeForeignBytes(this.#log, this.#options);
  }

  /**
   * Brings the file with the recovery point to stable storage, in the disk's thread pool. `done` gets the error if that
   * failed. It does no harm, because the caller repeats the call periodically.
   */
  syncRecoveryPoint(done: (error: DiskError | null) => void): void {
    if (this.#isChanging) return done(null);
    this.#raiseRecoveryPoint();
    this.committed.syncLater();
    this.#recoveryPoint.syncLater(done);
  }

  /**
   * Closes the files. If `clean` is set, syncs them first, and returns the error if that fails. A truncation is completed
   * before. If the name of a snapshot from the leader is being synced, the next start must complete its installation, so
   * the stop is not clean.
   */
  close(clean: boolean): string | null {
    this.#isClosed = true;
    if (this.#isNaming) {
      this.#log.close(false);
      return 'a snapshot from the leader was being installed';
    }
    this.#reads.clear();
    this.#received.discard();
    const foreign = clean ? this.removeForeignBytes() : null;
    const failure = this.#log.close(clean) ?? foreign;
    if (failure !== null || !clean) return failure?.toString() ?? null;
    return this.#recoveryPoint.write(this.#log.recoveryPoint)?.toString() ?? null;
  }

  get #quorum(): QuorumFacts {
    const { configured } = this.#options;
    const { newest } = this.#history;
    if (newest.kraftVersion > 0) return newest;
    return this.endOffset === 0 ? configured : { kraftVersion: 0, voters: configured.voters };
  }

  /** Returns the function to be called at the end of the change, which calls `done`. */
  #beginChange<Outcome>(done: (outcome: Outcome) => void): (outcome: Outcome) => void {
    this.#isChanging = true;
    return (outcome) => {
      if (this.#isClosed) return;
      this.#isChanging = false;
      this.#raiseRecoveryPoint();
      done(outcome);
    };
  }

  /**
   * After a crash before the file has its name, the next start removes it. After a crash later than that, the next start
   * completes the installation.
   */
  #install(
    fetched: FetchedSnapshot,
    announce: (start: MetadataStart) => void,
    done: (failure: LogFailure | null) => void,
  ): void {
    const log = this.#log;
    const failed = (failure: LogFailure): void => {
      fetched.discard();
      done(failure);
    };
    const replace = (error: DiskError | null): void => {
      if (this.#isClosed) return;
      this.#isNaming = false;
      if (error !== null) return done(LogFailure.ofDisk(error));
      const { id, voters } = fetched;
      const kept = this.#continues(id) ? this.#locate(id, voters) : null;
      if (typeof kept === 'string') return done(new LogFailure('corrupt', log.directory, kept));
      const { directory } = log;
      this.#start = kept ?? { directory, snapshot: id, segmentBaseOffset: id.endOffset, segmentPosition: 0 };
      this.#snapshots.add(id);
      this.#history = voters;
      this.needsSnapshot = false;
      announce(this.#start);
      if (kept !== null) return done(null);
      this.#reads.clear();
      log.truncateFullyAndStartAt(id.endOffset, (failure) => (failure === null ? log.flush(done) : done(failure)));
    };
    // The next start must not take a log for damaged that contradicts the snapshot, or of which only a part is left.
    log.flush((failure) => {
      if (failure !== null) return failed(failure);
      this.#recoveryPoint.lowerTo(0, (lowered) => {
        if (lowered !== null) return failed(lowered);
        // The next process may use the files already.
        if (this.#isClosed) return;
        this.#isNaming = true;
        fetched.finish(replace);
      });
    });
  }

  /**
   * Whether the log continues the snapshot that replaces damaged ones. Then it stays: this node may have acknowledged
   * records that are not in the snapshot.
   */
  #continues({ endOffset, epoch }: EpochEnd): boolean {
    if (!this.needsSnapshot || endOffset < this.startOffset || endOffset > this.endOffset) return false;
    return endOffset === this.startOffset || this.epochOf(endOffset - 1) === epoch;
  }

  /** Finds the position after the snapshot, and adds later changes of the voters to `history`. */
  #locate(snapshot: EpochEnd, history: VoterHistory): MetadataStart | string {
    const { disk, kernels } = this.#options;
    const start = locateStart(disk, kernels, this.#log, snapshot);
    if (typeof start === 'string') return start;
    return readVoterChanges(disk, kernels, this.#log, start, history) ?? start;
  }

  #appendControl(
    records: readonly ControlRecord[],
    quorum: QuorumFacts | null,
    epoch: number,
    timestampMs: number,
  ): LogFailure | null {
    const { endOffset } = this;
    const all = quorum === null ? records : [...records, ...new QuorumVoters(quorum).records(this.#options.kernels)];
    const failure = this.#appends.control(all, epoch, timestampMs);
    if (failure === null && quorum !== null) this.#history.add(quorum, endOffset);
    return failure;
  }
}

/** Whether there is no other controller that could have a snapshot. */
function isAlone({ self, configured: { voters } }: QuorumLogOptions): boolean {
  return voters.length === 1 && voters[0]!.id === self.id;
}

/** Calls `begin`. If that already has the outcome, `done` gets it in a later event. */
function neverInside<Outcome>(
  clock: Clock,
  begin: (answer: (outcome: Outcome) => void) => void,
  done: (outcome: Outcome) => void,
): void {
  let isInside = true;
  begin((outcome) => (isInside ? clock.defer(() => done(outcome)) : done(outcome)));
  isInside = false;
}
