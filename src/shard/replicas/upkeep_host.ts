import type { LogFailure } from '../../log/log_failure.ts';
import type { Replica } from './replica.ts';

/** What the upkeep needs from the partitions of its shard. */
export interface UpkeepHost {
  /** Returns all replicas of this shard. */
  all(): IterableIterator<Replica>;
  /** Returns whether the replica is still in its slot. It may have been given up meanwhile. */
  isOurs(replica: Replica): boolean;
  /** Returns false while retention and compaction must wait, because the replica's configs may be outdated. */
  mayRemoveRecords(replica: Replica): boolean;
  /** Returns whether the replica's disk is nearly full, or out of service. */
  needsSpace(replica: Replica): boolean;
  /** Opens the logs of these replicas. */
  openLogs(replicas: readonly Replica[]): void;
  /** Takes a replica offline because its log has failed. */
  fail(replica: Replica, failure: LogFailure): void;
}
