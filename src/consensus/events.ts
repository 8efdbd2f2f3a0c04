import type { ErrorCode } from '../protocol/errors.ts';
import type { EpochEnd } from './consensus_log.ts';
import type {
  ElectionState,
  FetchResponse,
  FetchSnapshotResponse,
  QuorumRequest,
  QuorumResponse,
  RequestNumber,
} from './messages.ts';
import type { ReplicaKey } from './replica_key.ts';
import type { QuorumFacts, QuorumVoter } from './voter.ts';

/** What can happen to a replica. Each event is one step of `Consensus`. */
export type QuorumEvent =
  /** The process has started, or `Consensus.nextMs` is reached. */
  | { readonly kind: 'tick' }
  /** Another replica, or a tool, has sent a request. It is answered by one effect `answer…` with the same number. */
  | { readonly kind: 'request'; readonly number: RequestNumber; readonly request: QuorumRequest }
  | {
      readonly kind: 'response';
      readonly number: RequestNumber;
      readonly from: number;
      readonly response: QuorumResponse;
    }
  /**
   * A request got no response. `isUnreachable` is true if nothing listens on the node's port or the connection has
   * broken, so the process has probably ended. It is false after a timeout.
   */
  | {
      readonly kind: 'no-response';
      readonly number: RequestNumber;
      readonly from: number;
      readonly isUnreachable: boolean;
    }
  /** Someone wants to change the voters. Answered by the effect `answer-change` with the same number. */
  | { readonly kind: 'change-voters'; readonly number: RequestNumber; readonly change: VoterChange }
  /** The leader of this node has appended records to its own log. */
  | { readonly kind: 'appended' }
  /** The log is on stable storage up to this offset. Answers the effect `sync`. */
  | { readonly kind: 'synced'; readonly endOffset: number }
  /** The log has refused fetched records, because they are damaged or do not continue it. Nothing was appended. */
  | { readonly kind: 'records-refused'; readonly why: string }
  /** The fetched snapshot is now the newest one, and the log continues it. Answers the last `store-snapshot`, at once or later. */
  | { readonly kind: 'snapshot-installed' }
  /** The fetched snapshot is damaged or could not be stored. Its file was removed. */
  | { readonly kind: 'snapshot-refused'; readonly why: string }
  /** The fetched snapshot belongs to another history than the committed records. The log stays. */
  | { readonly kind: 'snapshot-foreign'; readonly snapshot: EpochEnd }
  /**
   * The disk does not take writes for now, or the process is about to stop. A leader resigns, and the replica stands
   * for no election until `recovered`.
   */
  | { readonly kind: 'resign' }
  | { readonly kind: 'recovered' };

/**
 * What the caller must do, in this order. Each effect must be complete before the next one begins, and before the next
 * step; only `sync` runs in the background, and reports its end by the event `synced`.
 */
export type QuorumEffect =
  /** Store the state. Everything after this effect waits until it is on stable storage. */
  | { readonly kind: 'save'; readonly state: ElectionState }
  | { readonly kind: 'send'; readonly to: number; readonly number: RequestNumber; readonly request: QuorumRequest }
  | { readonly kind: 'answer'; readonly number: RequestNumber; readonly response: QuorumResponse }
  /** Answer a fetch with the records of the log from `fetchOffset` on: whole batches, at least one, up to `maxBytes`. */
  | {
      readonly kind: 'answer-with-records';
      readonly number: RequestNumber;
      readonly response: Omit<FetchResponse, 'records'>;
      readonly fetchOffset: number;
      readonly maxBytes: number;
    }
  /** Answer with the bytes of the snapshot from `position` on, up to `maxBytes`. */
  | {
      readonly kind: 'answer-with-snapshot';
      readonly number: RequestNumber;
      readonly response: Omit<FetchSnapshotResponse, 'part'>;
      readonly maxBytes: number;
    }
  /** The voters were changed, or `rejection` says why they were not. */
  | { readonly kind: 'answer-change'; readonly number: RequestNumber; readonly rejection: VoterRejection | null }
  /** Append the first record of the epoch, `LeaderChange`, which names who has elected this leader. */
  | { readonly kind: 'append-leader-change'; readonly epoch: number; readonly granted: readonly ReplicaKey[] }
  /** Append a record that names the voters. They count from now on. */
  | { readonly kind: 'append-voters'; readonly quorum: QuorumFacts }
  /** Append records of the leader. */
  | { readonly kind: 'append-fetched'; readonly records: Uint8Array }
  /** Remove everything from this offset on, with the whole batch that contains it. It was never committed. */
  | { readonly kind: 'truncate'; readonly endOffset: number }
  /** Bring the log to stable storage up to its present end. */
  | { readonly kind: 'sync' }
  /** Store a part of the snapshot. The first one has position 0, and the last one ends at `bytes`. */
  | {
      readonly kind: 'store-snapshot';
      readonly snapshot: EpochEnd;
      readonly position: number;
      readonly part: Uint8Array;
      readonly bytes: number;
    }
  /** Everything below this offset is committed. It only grows while the process runs. */
  | { readonly kind: 'commit'; readonly highWatermark: number }
  /** Another leader, another epoch, or no leader. `Consensus.leadership` has the details. */
  | { readonly kind: 'leader-changed' };

/** What someone wants of the leader. One voter at a time changes, so that old and new majorities always overlap. */
export type VoterChange =
  /** An observer becomes a voter. If `awaitsCommit` is false, the leader answers once the change is in its log. */
  | { readonly kind: 'add'; readonly voter: QuorumVoter; readonly awaitsCommit: boolean }
  | { readonly kind: 'remove'; readonly voter: ReplicaKey }
  /** A voter tells its addresses, and the levels of `kraft.version` that it supports. */
  | { readonly kind: 'update'; readonly voter: QuorumVoter }
  /** The log names the voters from now on, and not the configuration any more. */
  | { readonly kind: 'raise'; readonly kraftVersion: number };

/** Why the leader does not change the voters. */
export interface VoterRejection {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}
