import { Election } from './election.ts';
import type { QuorumResponse } from './messages.ts';
import type { Replica } from './replica.ts';
import { Role, type RoleChanges } from './role.ts';

/**
 * Wants to lead, and asks the voters whether they would vote for it (KIP-996). This changes no epoch, so a replica that
 * was cut off does not disturb a leader that the others still hear.
 */
export class Prospective extends Role {
  readonly name = 'prospective';
  readonly #election: Election;
  readonly #endMs: number;
  #hasLeader = false;

  constructor(replica: Replica, changes: RoleChanges) {
    super(replica, changes);
    this.#election = new Election(replica, true);
    this.#endMs = replica.nowMs + replica.randomElectionMs();
  }

  get nextMs(): number {
    return this.#endMs;
  }

  tick(): void {
    if (this.#election.isWon) this.changes.becomeCandidate();
    else if (this.#hasLeader || this.#election.isLost || this.replica.nowMs >= this.#endMs) {
      this.changes.giveUpElection();
    } else this.#election.ask();
  }

  override responded(from: number, response: QuorumResponse): void {
    if (response.kind !== 'vote') return;
    this.#election.count(from, response);
    if (response.isGranted) return;
    const { epoch, key, leaderId } = this.replica;
    // The leader itself answers, so this replica can follow it again.
    if (from === leaderId) this.#hasLeader = true;
    // The voter still follows this replica, which has resigned. Apache Kafka's controller does so until the epoch ends,
    // if it does not know yet that it has become a voter.
    else if (response.leaderId === key.id) this.changes.becomeUnattached(epoch + 1, 0);
  }

  override failed(from: number): void {
    this.#election.missed(from);
  }
}
