import type { StorageConfig } from '../../config/node_config.ts';
import type { LogFailure } from '../../log/log_failure.ts';
import type { PartitionLog } from '../../log/partition_log.ts';
import { findTimestampMistake, hasOldArrivals, type ExpiredSegments } from '../../log/retention.ts';
import type { Clock } from '../../port/clock.ts';
import type { Log } from '../../port/log.ts';
import type { Replica, ReplicaTrouble } from './replica.ts';
import type { UpkeepHost } from './upkeep_host.ts';

export type RetentionTimes = Pick<StorageConfig, 'initialTaskDelayMs' | 'retentionCheckIntervalMs'>;

/**
 * Removes expired segments from the logs of a shard, and closes old segments of compacted topics.
 *
 * A check of all logs begins once per `log.retention.check.interval.ms`. It takes several turns if there are many logs,
 * so that no request waits for it. Renaming and deleting files happens later still (see `SegmentRemovals`).
 */
export class LogRetention {
  readonly #storage: RetentionTimes;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #host: UpkeepHost;
  #nextCheckMs: number;
  /** Replicas that the present check has not reached yet, in reverse order. */
  #unchecked: Replica[] = [];
  /** Wall clock times at which the present check began, and the one before it. */
  #beganMs: number;
  #beganBeforeMs = 0;

  constructor(storage: RetentionTimes, clock: Clock, log: Log, host: UpkeepHost) {
    this.#storage = storage;
    this.#clock = clock;
    this.#log = log;
    this.#host = host;
    this.#beganMs = clock.wallMs();
    this.#nextCheckMs = clock.monotonicMs() + storage.initialTaskDelayMs;
  }

  /** Monotonic time at which `tick` has something to do. 0 while a check is under way. */
  get nextTickMs(): number {
    return this.#unchecked.length > 0 ? 0 : this.#nextCheckMs;
  }

  /** The compaction of a log has ended. Catches up on a check that it has put off. */
  compacted(replica: Replica): void {
    if (replica.isRetentionDue) this.#unchecked.push(replica);
  }

  /** Begins or continues a check if it is due. Called once a turn. */
  tick(nowMs: number): void {
    if (this.#unchecked.length === 0) {
      if (nowMs < this.#nextCheckMs) return;
      this.#nextCheckMs = nowMs + this.#storage.retentionCheckIntervalMs;
      this.#beganBeforeMs = this.#beganMs;
      this.#beganMs = this.#clock.wallMs();
      this.#unchecked = [...this.#host.all()].toReversed();
    }
    let changes = 0;
    for (let checks = 0; checks < CHECKS_A_TURN && changes < CHANGES_A_TURN; checks++) {
      const replica = this.#unchecked.pop();
      if (replica === undefined) return;
      if (this.#host.isOurs(replica) && this.#check(replica)) changes++;
    }
  }

  /** Returns true if a segment of the replica was closed, or if the removal of segments has begun. */
  #check(replica: Replica): boolean {
    const { log, isServing, isSteppingDown } = replica;
    const wasDue = replica.isRetentionDue;
    replica.isRetentionDue = false;
    if (log === null || log.failure !== null || log.isTruncating || !isServing || isSteppingDown) return false;
    const { cleanupPolicy } = replica.topicConfig;
    this.#checkTimestamps(replica, log);
    replica.retentionTrouble = null;
    const isClosed = cleanupPolicy.includes('compact') && this.#closeOldSegment(replica, log);
    const isShrinking = cleanupPolicy.includes('delete') && this.#removeExpired(replica, log);
    if (wasDue && replica.isRetentionDue) replica.retentionTrouble = BEHIND_COMPACTION;
    if (!isClosed && !isShrinking) return false;
    replica.segmentsChanged();
    return true;
  }

  #closeOldSegment(replica: Replica, log: PartitionLog): boolean {
    if (!log.isActiveSegmentOld || log.isCommitting || log.hasStaged) return false;
    const failure = log.roll();
    if (failure !== null) replica.retentionTrouble = troubleOf(CANNOT_CLOSE, failure);
    return failure === null;
  }

  #removeExpired(replica: Replica, log: PartitionLog): boolean {
    if (log.isStartRising) return false;
    const { retentionMs, retentionBytes } = replica.topicConfig;
    const highWatermark = replica.leader?.highWatermark ?? replica.row.highWatermark;
    // A follower lets its leader judge the age of records. If its own clock were ahead, it would remove them unnoticed,
    // and the other replicas would do the same once it leads.
    const agedEndOffset = replica.leader !== null || this.#host.needsSpace(replica) ? Infinity : log.logStartOffset;
    const expired = log.findExpired({ retentionMs, retentionBytes, agedEndOffset }, highWatermark);
    if (expired.count === 0) return false;
    if (!this.#host.mayRemoveRecords(replica)) {
      replica.retentionTrouble = CONFIGS_IN_DOUBT;
      this.#nextCheckMs = Math.min(this.#nextCheckMs, this.#clock.monotonicMs() + RETRY_MS);
      return false;
    }
    // Otherwise the work of a compaction that takes longer than the time between two checks would always be lost.
    replica.isRetentionDue = replica.compaction !== null;
    if (replica.isRetentionDue) return false;
    log.deleteOldestSegments(expired.count, (failure) => {
      if (!this.#host.isOurs(replica) || log.failure !== null) return;
      replica.segmentsChanged();
      this.#report(replica, expired, failure);
    });
    return true;
  }

  #report(replica: Replica, { count, bytes, reason }: ExpiredSegments, failure: LogFailure | null): void {
    const { topic, partition } = replica.identity;
    if (failure !== null) replica.retentionTrouble = troubleOf(CANNOT_REMOVE, failure);
    else this.#log.info('expired segments were removed', { topic, partition, segments: count, bytes, reason });
  }

  #checkTimestamps(replica: Replica, log: PartitionLog): void {
    const { cleanupPolicy, retentionMs } = replica.topicConfig;
    // Only the leader knows when records have arrived. A follower may copy them days later.
    const arrivedFrom = Math.max(replica.retentionCheckedOffset, replica.row.leaderEpochStartOffset);
    replica.retentionCheckedOffset = log.logEndOffset;
    if (replica.hasReportedTimestamps || retentionMs < 0 || !cleanupPolicy.includes('delete')) return;
    const areOld =
      replica.leader !== null && hasOldArrivals(log.segments, arrivedFrom, this.#beganBeforeMs, retentionMs);
    const why = findTimestampMistake(log.segments, this.#clock.wallMs()) ?? (areOld ? OLD_ARRIVALS : null);
    if (why === null) return;
    replica.hasReportedTimestamps = true;
    const { topic, partition } = replica.identity;
    const remedy =
      "check the brokers' clocks; if they are right, correct the producers or set message.timestamp.type=LogAppendTime";
    this.#log.warn('the timestamps of a partition defeat retention.ms', { topic, partition, why, remedy });
  }
}

function troubleOf(message: string, failure: LogFailure): ReplicaTrouble {
  return { key: message, message, fields: { why: failure.toString() } };
}

const OLD_ARRIVALS = 'records were old when they arrived, so they expire early, or at once';
const CANNOT_CLOSE = 'cannot close an old segment; trying again later; check the disk, and the limit of open files';
const CANNOT_REMOVE =
  'cannot remove all expired segments; trying again later; check the disk, and the limit of open files';
const BEHIND_COMPACTION: ReplicaTrouble = {
  key: 'retention behind compaction',
  message:
    'expired segments stay until a long compaction of their log has ended; check the disk, or raise ' +
    'log.cleaner.io.max.bytes.per.second',
  fields: {},
};
const CONFIGS_IN_DOUBT: ReplicaTrouble = {
  key: 'retention without controller',
  message:
    'expired segments stay while their disk has space, because this node may have missed a change of their retention; ' +
    'check the controllers, and the connection to them',
  fields: {},
};
const RETRY_MS = 2000;
const CHECKS_A_TURN = 256;
/** Each change writes a few small files. */
const CHANGES_A_TURN = 8;
