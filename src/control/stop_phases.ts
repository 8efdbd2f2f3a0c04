import { STOP_ACCEPTING, STOP_CLOSE } from '../calls/thread_messages.ts';
import type { Log } from '../port/log.ts';
import type { ShardOrders } from './shard_orders.ts';

/**
 * Stops the shards in three phases. A phase begins only when all shards have ended the one before, because a request on
 * one shard may still need a log of another.
 *
 *     accepting  accept no new connections
 *     drain      answer all received requests
 *     close      sync and close the logs, then exit
 */
export class StopPhases {
  readonly #orders: ShardOrders;
  readonly #shards: number;
  readonly #done: () => void;
  #phase = STOP_ACCEPTING;
  /** Number of shards that have not ended the current phase. */
  #awaited = 0;
  /** Monotonic time at which a stop that has not ended is logged. Null until the first `tick` of the stop. */
  #warnMs: number | null = null;

  /** @param done called when every shard has exited and all logs are on stable storage */
  constructor(orders: ShardOrders, shards: number, done: () => void) {
    this.#orders = orders;
    this.#shards = shards;
    this.#done = done;
  }

  /** Whether every shard has synced and closed its logs. */
  get hasEnded(): boolean {
    return this.#phase === STOP_CLOSE && this.#awaited === 0;
  }

  begin(): void {
    this.#awaited = this.#shards;
    for (let thread = 1; thread <= this.#shards; thread++) this.#orders.stop(thread, this.#phase);
  }

  /** Says once that the stop takes long. There is no time limit, because giving up a sync could lose records. */
  tick(nowMs: number, log: Log): void {
    if (this.#awaited === 0) return;
    this.#warnMs ??= nowMs + PATIENCE_MS;
    if (nowMs < this.#warnMs) return;
    this.#warnMs = Infinity;
    log.warn(
      'the stop still waits for shards to sync their logs; if a disk hangs, send the signal again, and the next start checks all logs',
      { shards: this.#awaited },
    );
  }

  /** A shard has ended the current phase. */
  answered(): void {
    this.#awaited--;
    if (this.#awaited > 0) return;
    if (this.#phase === STOP_CLOSE) return this.#done();
    this.#phase++;
    this.begin();
  }
}

/** Longer than the wait for requests that are under way. */
const PATIENCE_MS = 15_000;
