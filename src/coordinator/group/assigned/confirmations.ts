import { NO_PARTITIONS, type CurrentAssignment, type HeldPartitions, type Reported } from './assignment.ts';
import { split } from './reconciliation.ts';

/**
 * Knows the partitions that members were given, but have not reported yet. A client reports a partition only when its application
 * has taken it, and repeats its former report meanwhile. So a report without such a partition does not show that it is free.
 *
 * No record has this. A new coordinator learns it from the report that a client sends after every failure.
 */
export class Confirmations {
  /** By the assigned partitions of a member, so that a revert brings back the former entry. */
  readonly #unconfirmed = new WeakMap<HeldPartitions, HeldPartitions>();
  readonly #asked = new WeakSet<HeldPartitions>();

  /** Whether the member is known to have exactly its assigned partitions. */
  isConfirmed({ state, assigned }: CurrentAssignment): boolean {
    return state !== 'revoking' && (assigned.size === 0 || this.#unconfirmed.get(assigned)?.size === 0);
  }

  /** Returns true once for partitions that a former coordinator has assigned, unless the member has sent a report since. */
  mustAsk(assigned: HeldPartitions): boolean {
    if (assigned.size === 0 || this.#unconfirmed.has(assigned) || this.#asked.has(assigned)) return false;
    this.#asked.add(assigned);
    return true;
  }

  /** Notes a report, and returns the partitions that are still unconfirmed. */
  heard(assigned: HeldPartitions, reported: Reported): HeldPartitions {
    const known = this.#unconfirmed.get(assigned);
    if (reported === null || known?.size === 0) return known ?? NO_PARTITIONS;
    const open = known ?? assigned;
    // A report can be far longer than the assignment, so only what they share is copied.
    const listed = new Map(Array.from(open.keys(), (key) => [key, new Set<number>()]));
    for (const [key, partitions] of reported) {
      const ofKey = open.get(key);
      for (const partition of partitions) if (ofKey?.has(partition) === true) listed.get(key)!.add(partition);
    }
    const { lost } = split(open, (key) => listed.get(key)!);
    this.#set(assigned, lost);
    return lost;
  }

  /** Notes that a member that had `before` is given `assigned`. */
  given(assigned: HeldPartitions, before: HeldPartitions): void {
    if (assigned === before) return;
    if (before.size === 0) return this.#set(assigned, assigned);
    const unconfirmed = this.#unconfirmed.get(before);
    const { lost } = split(assigned, (key) => ({
      has: (partition) => before.get(key)?.has(partition) === true && unconfirmed?.get(key)?.has(partition) !== true,
    }));
    this.#set(assigned, lost);
  }

  #set(assigned: HeldPartitions, unconfirmed: HeldPartitions): void {
    this.#unconfirmed.set(assigned, unconfirmed.size === 0 ? NO_PARTITIONS : unconfirmed);
  }
}
