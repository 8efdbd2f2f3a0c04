import type { BatchMemory, PartitionLog } from '../log/partition_log.ts';
import type { FetchedRecords } from './fetched_records.ts';

/** What the checks read of their follower. */
interface Follower {
  readonly log: PartitionLog;
  readonly leaderEpoch: number;
  readonly lastFetchedEpoch: number;
  readonly highWatermark: number;
  readonly isElectable: boolean;
}

/**
 * Decides whether a follower may append to the end of its log.
 *
 * A leader finds where two logs diverge by their leader epochs (KIP-595). That fails where retention or compaction has removed
 * the leader's batches, so the follower checks these cases itself.
 */
export class EndChecks {
  readonly #follower: Follower;
  readonly #records: FetchedRecords;
  /** Where committed records were last cut off, as after an unclean election. Those before may differ from the leader's too. */
  #divergedEnd = -1;
  /** True from an empty log on, until it has all committed records. */
  #isNewCopy = false;
  /** Epoch of the leader that is being probed, or -1. */
  #probingEpoch = -1;
  /** Epoch of the last leader that has confirmed the end of this log in a probe. */
  #confirmedEpoch = -1;
  /** Epoch of the last leader whose log this one is known to continue. */
  #alignedEpoch = -1;
  #failedProbes = 0;

  constructor(follower: Follower, records: FetchedRecords) {
    this.#follower = follower;
    this.#records = records;
  }

  /** True while the follower fetches its last record again, to compare its epoch with the leader's. */
  get isProbing(): boolean {
    return this.#probingEpoch === this.#follower.leaderEpoch;
  }

  /**
   * True while an empty log must learn where the leader's begins. It has no epoch to compare. After an unclean election, the
   * leader can have new records at offsets that were deleted here, and this replica would delete them everywhere once it leads.
   */
  get hasUncheckedStart(): boolean {
    const { log, isElectable, leaderEpoch } = this.#follower;
    if (isElectable || this.#alignedEpoch === leaderEpoch) return false;
    return log.logEndOffset > 0 && log.logStartOffset === log.logEndOffset;
  }

  /** Notes that this log continues that of the leader in `epoch`. */
  aligned(epoch: number): void {
    this.#alignedEpoch = epoch;
    this.#failedProbes = 0;
  }

  /**
   * Whether the log ends with records that may never have been committed, and that the leader cannot compare with its own
   * because it has deleted those. Nobody would read them. But a transaction whose marker had one of their offsets would
   * stay open here for ever.
   */
  hasUncheckedEnd(leaderLogStart: number): boolean {
    const { log, leaderEpoch } = this.#follower;
    if (leaderLogStart !== log.logEndOffset || log.logStartOffset >= log.logEndOffset) return false;
    // A new leader may come from an unclean election, and then even committed records can differ.
    return this.#mayEndDiffer() || (this.#alignedEpoch !== leaderEpoch && log.producers.state.oldestOpen !== null);
  }

  /**
   * Whether the leader may have removed tombstones or markers that the records of this log need. It keeps them for replicas
   * that it knows to be behind, but not for a log from a backup, or for one that was unassigned meanwhile. If it has removed
   * any behind the end of this log, a batch whose delete horizon has passed follows (`last_expired_batch.ts`).
   */
  hasMissedDeletions(memory: BatchMemory, start: number, leaderHighWatermark: number): boolean {
    const { logStartOffset, logEndOffset, config } = this.#follower.log;
    const isBehind = logEndOffset < leaderHighWatermark;
    this.#isNewCopy = isBehind && (this.#isNewCopy || logStartOffset === logEndOffset);
    if (!isBehind || this.#isNewCopy) return false;
    return this.#records.hasExpiredBatch(memory, start, leaderHighWatermark, config.gapsAllowed);
  }

  /**
   * Begins a probe, and returns true, if the last record may be uncommitted although the leader has not objected. A leader
   * that was copied after a compaction takes the first remaining batch of an epoch for its start. So it believes that the
   * epoch before has ended later than it did. Any topic may have been compacted once. A replica that is in sync is never
   * behind, and so never probes.
   */
  beginProbe(leaderHighWatermark: number): boolean {
    const { log, leaderEpoch } = this.#follower;
    if (log.logEndOffset >= leaderHighWatermark) return false;
    if (this.#confirmedEpoch === leaderEpoch || !this.#mayEndDiffer()) return false;
    this.#probingEpoch = leaderEpoch;
    return true;
  }

  /**
   * Ends the probe, and returns whether the leader has confirmed the end of this log.
   *
   * @param epoch that of the leader's batch with the last offset of this log, or of the next batch that it still has
   */
  endProbe(epoch: number): boolean {
    this.cancelProbe();
    if (epoch !== this.#follower.lastFetchedEpoch) return false;
    this.#confirmedEpoch = this.#follower.leaderEpoch;
    return true;
  }

  /**
   * Notes that the leader could not send sound records. If only the probes keep failing, its batch with the last offset of this
   * log is damaged. So it still has that batch, and its epochs are right there. Its repair may be waiting for this replica.
   */
  readFailed(): void {
    if (!this.isProbing) return;
    this.cancelProbe();
    if (++this.#failedProbes >= FAILED_PROBES_MAX) this.#confirmedEpoch = this.#follower.leaderEpoch;
  }

  cancelProbe(): void {
    this.#probingEpoch = -1;
  }

  /** Notes a truncation, before the follower lowers its high watermark. */
  truncated(): void {
    const { log, highWatermark } = this.#follower;
    if (log.logEndOffset < highWatermark) this.#divergedEnd = log.logEndOffset;
  }

  /** Whether the last record is from an earlier leader, and the present one may never have had it. */
  #mayEndDiffer(): boolean {
    const { log, highWatermark, lastFetchedEpoch, leaderEpoch } = this.#follower;
    if (log.logStartOffset >= log.logEndOffset || lastFetchedEpoch >= leaderEpoch) return false;
    return highWatermark < log.logEndOffset || this.#divergedEnd === log.logEndOffset;
  }
}

/** An ordinary fetch succeeds before each of them, so a passing error of the leader's disk does not explain so many. */
const FAILED_PROBES_MAX = 3;
