import type { Marker } from '../../log/transaction_marker.ts';
import type { TopicPartitions } from '../../partition/transaction_verifier.ts';

/** Brings the marker that ends a transaction to its partitions, on whichever shard or broker they are. */
export interface MarkerSender {
  /**
   * Repeats until each partition has committed the marker or is gone, and then calls `done`, never before `send` has
   * returned. Asks `marker` anew for each attempt, because the coordinator's epoch can rise. Does not change `topics`,
   * which must list each partition once.
   */
  send(marker: () => Marker, topics: readonly TopicPartitions[], done: () => void): PendingMarkers;
}

/** The markers of one transaction, while they are under way. */
export interface PendingMarkers {
  /** Ends the attempts. `done` is not called any more. */
  cancel(): void;
  /** Returns the partitions that still lack their marker. */
  remaining(): readonly TopicPartitions[];
}
