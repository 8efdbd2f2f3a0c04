import type { QuorumMember } from './quorum/quorum_member.ts';

/** How a node learns of new metadata at present. A sole voter needs nobody else for that. */
type MetadataContact = 'sole voter' | 'caught up' | 'behind';

/**
 * Decides until when the metadata of this node counts as fresh. Retention and compaction need that: a node that is cut off
 * or frozen would remove records by configs that an operator has changed meanwhile, and later the other replicas would follow.
 */
export class MetadataLease {
  readonly #doubtMs: number;
  #renewableFromMs = 0;
  #contactMs = Infinity;
  #endMs = 0;

  /** @param fetchTimeoutMs that of the quorum. Within twice this time, a leader or follower notices that it is alone. */
  constructor(fetchTimeoutMs: number) {
    this.#doubtMs = 2 * fetchTimeoutMs;
  }

  /** Returns the monotonic time at which the lease ends. Called at least once a second. */
  tick(nowMs: number, contact: MetadataContact): number {
    if (contact === 'behind') return this.#endMs;
    // After a freeze or a long sync, a node still has its old role, and seems caught up by an old response.
    if (nowMs - this.#contactMs > LEASE_MS) this.#renewableFromMs = nowMs + this.#doubtMs;
    this.#contactMs = nowMs;
    if (nowMs >= this.#renewableFromMs) this.#endMs = nowMs + LEASE_MS;
    return contact === 'sole voter' ? Infinity : this.#endMs;
  }
}

/** Judges by the leader's last response, however old that is. */
export function contactOf({ isSoleVoter, isLed, hasNewStart, consensus }: QuorumMember): MetadataContact {
  if (isSoleVoter) return 'sole voter';
  return isLed && !hasNewStart && consensus.isCaughtUp && consensus.isSynced ? 'caught up' : 'behind';
}

/** Outlasts an election. */
const LEASE_MS = 5000;
