import type { Uuid } from '../base/uuid.ts';
import type { Follower } from './follower.ts';

/** What leaders need of their node to replicate their records. All leaders of a thread share it. */
export interface ReplicationHost {
  /** `replica.lag.time.max.ms` */
  readonly lagMsMax: number;
  /** The monotonic clock. */
  nowMs(): number;
  /** If this node lacks current metadata, logs that a transactional retry is refused, and returns true. */
  refuseRetryIfStale(slot: number): boolean;
  /**
   * Whether the controller would accept a replica into an ISR: its broker is registered with this epoch, is neither fenced
   * nor shutting down, and its log directory is online. Epoch -1 stands for any registration, null for any directory.
   */
  isEligible(nodeId: number, brokerEpoch: number, directory: Uuid | null): boolean;
  /** A leader begins in this slot. Former ones, also of other partitions, may have left followers there. */
  forgetFollowers(slot: number): void;
  /** Publishes what the leader in this slot knows of its follower number `index`; null if it has no such follower. */
  publishFollower(slot: number, index: number, follower: Follower | null): void;
  /**
   * Asks the controller to change the ISR, and passes its response to `leader.isrAnswered`. Does not call it at once.
   */
  proposeIsr(leader: IsrProposer, proposal: IsrProposal): void;
  /** Calls `leader.timePassed` in a fraction of a second. */
  callLater(leader: IsrProposer): void;
}

/** The leader of a partition, for `ReplicationHost`. */
export interface IsrProposer {
  readonly slot: number;
  /** Does what time alone makes necessary or possible. */
  timePassed(): void;
  /** Takes the controller's response; null if there was none. */
  isrAnswered(proposal: IsrProposal, errorCode: number | null): void;
}

/** The ISR that a leader asks for. */
export interface IsrProposal {
  readonly leaderEpoch: number;
  /** The partition epoch that the leader knows. If the partition has changed since, the controller rejects. */
  readonly partitionEpoch: number;
  readonly isr: readonly IsrMember[];
}

export interface IsrMember {
  readonly nodeId: number;
  /** Epoch of the broker's registration; -1 if the leader does not know it. */
  readonly brokerEpoch: number;
}
