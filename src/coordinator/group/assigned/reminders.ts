import type { Clock } from '../../../port/clock.ts';
import type { CurrentAssignment } from './assignment.ts';
import type { Confirmations } from './confirmations.ts';

interface Doubt {
  sinceMs: number;
  /** Whether a former coordinator sent the assignment. It gets one reminder, because a member need not confirm it twice. */
  readonly isLoaded: boolean;
}

/**
 * Notices members that may have missed the response with their partitions. Their epoch does not show that if it has stayed
 * the same, and without a reminder they would neither give up nor read these partitions.
 */
export class Reminders {
  readonly #clock: Clock;
  readonly #confirmations: Confirmations;
  /** Null once no reminder is needed. A loaded assignment has no entry at first. */
  readonly #doubts = new WeakMap<CurrentAssignment, Doubt | null>();

  constructor(clock: Clock, confirmations: Confirmations) {
    this.#clock = clock;
    this.#confirmations = confirmations;
  }

  /**
   * Whether the response must list the member's partitions. The caller then sends them. A member that does not confirm them gets
   * them again after two heartbeat intervals.
   *
   * @param isNews whether they have changed, or the request shows that the member may have missed them
   */
  mustSend(
    before: CurrentAssignment,
    current: CurrentAssignment,
    isNews: boolean,
    heartbeatIntervalMs: number,
  ): boolean {
    if (this.#confirmations.isConfirmed(current)) return isNews;
    if (isNews) this.#doubts.set(current, { sinceMs: this.#clock.monotonicMs(), isLoaded: false });
    return isNews || this.#isDue(before, current, 2 * heartbeatIntervalMs);
  }

  #isDue(before: CurrentAssignment, current: CurrentAssignment, patienceMs: number): boolean {
    const known = this.#doubts.get(before);
    if (known === null) {
      this.#doubts.set(current, null);
      return false;
    }
    const nowMs = this.#clock.monotonicMs();
    const doubt = known ?? { sinceMs: nowMs, isLoaded: true };
    const isDue = nowMs - doubt.sinceMs >= patienceMs;
    if (isDue) doubt.sinceMs = nowMs;
    this.#doubts.set(current, isDue && doubt.isLoaded ? null : doubt);
    return isDue;
  }
}
