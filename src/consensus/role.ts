import type { QuorumResponse } from './messages.ts';
import type { Replica } from './replica.ts';
import type { ReplicaKey } from './replica_key.ts';

export type RoleName = 'unattached' | 'prospective' | 'candidate' | 'leader' | 'follower' | 'resigned';

/** The changes from one role to another. The new role begins at once. */
export interface RoleChanges {
  /** Knows no leader. `waitMs` is the time until a voter asks for an election. */
  becomeUnattached(epoch: number, waitMs: number): void;
  /** Asks the voters whether they would vote for this replica. */
  becomeProspective(): void;
  /** Begins a new epoch and asks for votes. */
  becomeCandidate(): void;
  becomeLeader(granted: readonly ReplicaKey[]): void;
  becomeFollower(epoch: number, leaderId: number): void;
  /** Returns to the leader of this epoch, if there is one, because the voters do not want an election. */
  giveUpElection(): void;
  /** Stops to lead. The successors are the voters whose logs are the longest, best first. */
  resign(preferredSuccessors: readonly ReplicaKey[]): void;
}

/** What a replica does in one role. An object lives from one change of role to the next. */
export abstract class Role {
  abstract readonly name: RoleName;
  readonly replica: Replica;
  protected readonly changes: RoleChanges;

  constructor(replica: Replica, changes: RoleChanges) {
    this.replica = replica;
    this.changes = changes;
  }

  /** Whether this replica hears from a leader, or leads. If so, it wants no election and refuses pre-votes. */
  get hearsLeader(): boolean {
    return false;
  }

  /** See `Consensus.currentMs`. */
  get currentMs(): number {
    return -Infinity;
  }

  /** When `tick` has something to do, even if nothing happens until then. */
  abstract get nextMs(): number;

  /** Does what is due. Called at the end of each step. */
  abstract tick(): void;

  /** A node has answered a request of this role, without an error and in the present epoch. */
  responded(_from: number, _response: QuorumResponse): void {}

  /** A node has not answered. `isRefused` is true if nothing listens on its port. */
  failed(_from: number, _isRefused: boolean): void {}

  /** A node that should lead the present epoch says that it does not. */
  notLeading(_from: number): void {}

  /** The disk was busy with a vote or an epoch, and this replica could neither send nor hear anything meanwhile. */
  delay(_ms: number): void {}

  /** The role ends. */
  leave(): void {}
}
