import type { StorageConfig } from '../../config/node_config.ts';
import type { LogFailure } from '../../log/log_failure.ts';
import type { PartitionLog } from '../../log/partition_log.ts';
import type { Clock } from '../../port/clock.ts';
import type { Log } from '../../port/log.ts';
import { LogRetention } from './log_retention.ts';
import { limitProducers, PRODUCERS_MAX } from './producer_limit.ts';
import type { Replica } from './replica.ts';
import { Sweep } from './sweep.ts';
import type { UpkeepHost } from './upkeep_host.ts';

/**
 * The regular work on the logs of a shard: flushes those that are due by time or by number of messages, expires idle
 * producers, retries what the disk has refused, trims the files of idle logs, and notices segments that somebody
 * has removed. `LogRetention` removes expired segments.
 */
export class LogUpkeep {
  readonly #storage: StorageConfig;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #host: UpkeepHost;
  readonly #retention: LogRetention;
  /** Replicas whose logs could not be opened for a reason that may pass. */
  #toRetry: Replica[] = [];
  readonly #sweep = new Sweep(() => this.#host.all());
  /** The producers that this sweep has counted so far. */
  #producerCount = 0;
  #nextFlushMs = 0;
  #nextExpiryMs = 0;
  #nextWarningMs = 0;

  constructor(storage: StorageConfig, clock: Clock, log: Log, host: UpkeepHost) {
    this.#storage = storage;
    this.#clock = clock;
    this.#log = log;
    this.#host = host;
    this.#retention = new LogRetention(storage, clock, log, host);
  }

  /** Monotonic time of the next call of `tick` that does something. */
  get nextTickMs(): number {
    return this.#sweep.isUnderWay ? 0 : Math.min(this.#nextFlushMs, this.#retention.nextTickMs);
  }

  /** Tries to open the replica's log again with the next round of flushes. */
  retryLater(replica: Replica): void {
    this.#toRetry.push(replica);
  }

  /** A log was opened. A few more logs with so many producers could fill the heap before the next `tick`. */
  opened({ producers }: PartitionLog): void {
    if (producers.count >= MANY_PRODUCERS) this.#limitProducers();
  }

  /** The compaction of a log has ended, with or without success. */
  compacted(replica: Replica): void {
    this.#retention.compacted(replica);
  }

  /** Does what is due at `nowMs` of the monotonic clock. Called once a turn. */
  tick(nowMs: number): void {
    this.#retention.tick(nowMs);
    if (this.#sweep.isUnderWay || nowMs >= this.#nextFlushMs) this.#step(nowMs);
  }

  #step(nowMs: number): void {
    if (!this.#sweep.isUnderWay) this.#beginSweep(nowMs);
    const hasEnded = this.#sweep.step((replica) => this.#visit(replica, nowMs));
    if (hasEnded && this.#producerCount > PRODUCERS_MAX) this.#limitProducers();
  }

  #beginSweep(nowMs: number): void {
    this.#expireProducers(nowMs);
    const { flushPolicy, flushIntervalMs, flushSchedulerIntervalMs } = this.#storage;
    const everyMs = flushPolicy === 'interval' ? Math.min(flushIntervalMs, FLUSH_TICK_MS) : FLUSH_TICK_MS;
    this.#nextFlushMs = nowMs + Math.max(1, Math.min(everyMs, flushSchedulerIntervalMs));
    this.#retryOpening();
    this.#producerCount = 0;
  }

  #visit(replica: Replica, nowMs: number): void {
    const { log } = replica;
    if (log === null) return;
    // A sync in the background may have failed.
    if (log.failure !== null) this.#host.fail(replica, log.failure);
    this.#checkSegment(replica, log, nowMs);
    this.#producerCount += log.producers.count;
    if (log.producers.hasUnindexedAborts) this.#indexAborts(replica, log, nowMs);
    log.trimWhenIdle();
    const isDue = this.#storage.flushPolicy === 'interval' ? log.isDirty : log.isFlushDue(nowMs);
    if (isDue) this.#flush(replica, log);
    replica.leader?.retrySync();
    replica.follower?.retrySync();
    replica.follower?.retryLogStart();
  }

  #limitProducers(): void {
    const logs = [...this.#host.all()].flatMap(({ log }) => log ?? []);
    limitProducers(logs, this.#log);
  }

  #retryOpening(): void {
    if (this.#toRetry.length === 0) return;
    this.#host.openLogs(this.#toRetry.splice(0).filter((replica) => this.#host.isOurs(replica)));
  }

  /** Takes the replica offline if somebody has removed its active segment. An idle one would count as in sync for ever. */
  #checkSegment(replica: Replica, log: PartitionLog, nowMs: number): void {
    if (log.logEndOffset === replica.checkedEndOffset && nowMs < replica.nextCheckMs) return;
    // The slot spreads the checks of idle logs over many sweeps.
    replica.nextCheckMs = nowMs + IDLE_CHECK_MS + ((replica.identity.slot * FLUSH_TICK_MS) % IDLE_CHECK_MS);
    replica.checkedEndOffset = log.logEndOffset;
    const removal = log.findRemoval();
    if (removal !== null) this.#host.fail(replica, removal);
  }

  #indexAborts(replica: Replica, log: PartitionLog, nowMs: number): void {
    const error = log.indexAborts();
    if (!log.producers.hasUnindexedAborts) return replica.segmentsChanged();
    if (error?.isTransient !== true || nowMs < this.#nextWarningMs) return;
    this.#nextWarningMs = nowMs + WARNING_INTERVAL_MS;
    const { topic, partition } = replica.identity;
    this.#log.warn(ABORT_NOT_INDEXED, { topic, partition, why: error.toString() });
  }

  #flush(replica: Replica, log: PartitionLog): void {
    const flushed = (failure: LogFailure | null): void => {
      // A flush that was only postponed will be repeated.
      if (failure !== null && log.failure !== null && this.#host.isOurs(replica)) this.#host.fail(replica, failure);
    };
    if (replica.leader === null) log.flush(flushed);
    else replica.leader.flush(flushed);
  }

  #expireProducers(nowMs: number): void {
    if (nowMs < this.#nextExpiryMs) return;
    this.#nextExpiryMs = nowMs + this.#storage.producerExpirationCheckIntervalMs;
    const wallMs = this.#clock.wallMs();
    for (const { log, leader, topicConfig } of this.#host.all()) {
      leader?.expireGuards();
      log?.producers.expire(wallMs, topicConfig.producerIdExpirationMs);
    }
  }
}

const FLUSH_TICK_MS = 1000;
const IDLE_CHECK_MS = 30_000;
const MANY_PRODUCERS = 20_000;
const WARNING_INTERVAL_MS = 60_000;
export const ABORT_NOT_INDEXED =
  'read_committed consumers wait because an aborted transaction cannot be added to the index of its partition; they ' +
  'continue when the disk has space and a file can be opened';
