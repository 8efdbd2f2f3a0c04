import type { Clock } from '../../../port/clock.ts';
import type { CurrentAssignment } from './assignment.ts';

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
  /** Null once no reminder is needed. A loaded assignment has no entry at first. */
  readonly #doubts = new WeakMap<CurrentAssignment, Doubt | null>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a member whose partitions have not changed has left them unconfirmed for this long. The caller then sends them. */
  isDue(before: CurrentAssignment, now: CurrentAssignment, patienceMs: number): boolean {
    const known = this.#doubts.get(before);
    if (known === null) {
      this.#doubts.set(now, null);
      return false;
    }
    const nowMs = this.#clock.monotonicMs();
    const doubt = known ?? { sinceMs: nowMs, isLoaded: true };
    const isDue = nowMs - doubt.sinceMs >= patienceMs;
    if (isDue) doubt.sinceMs = nowMs;
    this.#doubts.set(now, isDue && doubt.isLoaded ? null : doubt);
    return isDue;
  }

  sent(current: CurrentAssignment): void {
    this.#doubts.set(current, { sinceMs: this.#clock.monotonicMs(), isLoaded: false });
  }
}
