import type { Stalls } from '../base/stalls.ts';
import type { QuorumMember } from './quorum/quorum_member.ts';

/**
 * Takes a node out of service while a hanging disk keeps new metadata from it. Its heartbeats go on, so it would be elected
 * without ever learning of it, and would serve users who were deleted long ago.
 */
export class Withdrawal {
  readonly #stalls: Pick<Stalls, 'report' | 'clear'>;
  readonly #directory: string;
  /** When the disk was last seen hanging. Null while the node is in service. */
  #hungMs: number | null = null;

  constructor(stalls: Pick<Stalls, 'report' | 'clear'>, directory: string) {
    this.#stalls = stalls;
    this.#directory = directory;
  }

  /** Returns whether the node is out of service. Called at least once a second. */
  tick(nowMs: number, { currentMs, diskBusySinceMs }: Pick<QuorumMember, 'currentMs' | 'diskBusySinceMs'>): boolean {
    // A leader stays current without its disk, as long as enough followers store the records.
    const waitedMs = nowMs - Math.max(currentMs, diskBusySinceMs);
    if (waitedMs >= PATIENCE_MS) this.#hungMs = nowMs;
    else if (this.#hungMs !== null && currentMs > this.#hungMs) this.#hungMs = null;
    const isWithdrawn = this.#hungMs !== null;
    if (isWithdrawn || waitedMs >= SLOW_MS) {
      this.#stalls.report(STALL, isWithdrawn ? WITHDRAWN : SLOW, { directory: this.#directory });
    } else this.#stalls.clear(STALL);
    return isWithdrawn;
  }
}

/**
 * Decides whether a node that stops may close the logs of its quorums. Closing blocks control, so behind a sync that hangs,
 * not even a second signal would end the process. Giving up loses nothing: a quorum counts only synced records.
 */
export function quorumClosing(nowMs: number, diskBusySinceMs: number): 'close' | 'wait' | 'give up' {
  const waitedMs = nowMs - diskBusySinceMs;
  return waitedMs >= PATIENCE_MS ? 'give up' : waitedMs >= SLOW_MS ? 'wait' : 'close';
}

const SLOW_MS = 1000;
/** A sound disk under heavy load can take many seconds for a sync, and that on all brokers at once. */
const PATIENCE_MS = 30_000;
const STALL = 'metadata disk';
const SLOW = 'this node gets no new metadata, because a sync of its metadata log does not return; check the disk';
const WITHDRAWN =
  'this node is out of service until it has caught up, because a sync of its metadata log has hung; check the disk';
