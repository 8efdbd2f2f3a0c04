import type { Clock } from '../port/clock.ts';

/**
 * Calls `proceed` outside a turn, once the shard knows which clients have closed their connections. After a delay, the end of a
 * connection can still lie unread behind its requests.
 */
export function afterReading(clock: Clock, proceed: () => void): void {
  // A busy shard may not have read a socket again when the timer fires. Deferring lets it read first.
  clock.schedule(WAIT_MS, () => clock.defer(proceed));
}

const WAIT_MS = 50;
