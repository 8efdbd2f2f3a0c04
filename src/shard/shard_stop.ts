import { STOP_ACCEPTING, STOP_CLOSE, STOP_DRAIN } from '../calls/thread_messages.ts';
import { assert } from '../base/assert.ts';

/** What a stop needs from its shard. */
export interface StoppingShard {
  /** Accepts no more connections, and hands none over to other shards. */
  stopAccepting(): void;
  /** True if another shard was asked to take over a connection. */
  readonly isMovingConnections: boolean;
  /** Reads nothing more. What has arrived is still answered. */
  stopReading(): void;
  /**
   * Answers parked fetches with the data that there is. With `isLate`, also closes the connections of clients that have
   * not read their responses or have not closed their side. Returns true once neither a client nor another shard needs
   * this shard any more.
   */
  drain(isLate: boolean): boolean;
  /** True while the directories of new logs are being synced. A start after a clean stop would not sync them again. */
  readonly isCreatingLogs: boolean;
  closeLogs(closed: () => void): void;
  /** Answers control's request, and ends the thread after the last phase. */
  phaseDone(correlation: number, isLast: boolean): void;
}

/**
 * The stop of a shard. Control requests its phases one after the other:
 *
 *     serving ─► accepting stopped ─► drained ─► logs closed, the thread ends
 */
export class ShardStop {
  readonly #shard: StoppingShard;
  #phase = 0;
  /** Correlation of control's request; -1 while no phase is under way. */
  #correlation = -1;
  #drainUntilMs = Infinity;
  #isClosing = false;

  constructor(shard: StoppingShard) {
    this.#shard = shard;
  }

  get isUnderWay(): boolean {
    return this.#correlation >= 0;
  }

  begin(phase: number, correlation: number, nowMs: number): void {
    assert(!this.isUnderWay, 'one phase of the stop follows the other');
    this.#phase = phase;
    this.#correlation = correlation;
    if (phase === STOP_ACCEPTING) return this.#shard.stopAccepting();
    if (phase !== STOP_DRAIN) return;
    this.#shard.stopReading();
    this.#drainUntilMs = nowMs + DRAIN_MS_MAX;
  }

  /** Called each turn until the phase is complete. */
  continue(nowMs: number): void {
    const shard = this.#shard;
    if (this.#phase === STOP_DRAIN && !shard.drain(nowMs >= this.#drainUntilMs)) return;
    // Before the next phase, each connection must have a shard again that answers its requests.
    if (this.#phase === STOP_ACCEPTING && shard.isMovingConnections) return;
    if (this.#phase !== STOP_CLOSE) return this.#done();
    if (this.#isClosing || shard.isCreatingLogs) return;
    this.#isClosing = true;
    shard.closeLogs(() => this.#done());
  }

  /** If nothing else happens, `continue` must be called at this time. */
  get nextMs(): number {
    return this.#drainUntilMs;
  }

  #done(): void {
    const correlation = this.#correlation;
    this.#correlation = -1;
    this.#drainUntilMs = Infinity;
    this.#shard.phaseDone(correlation, this.#phase === STOP_CLOSE);
  }
}

/** How long a stop waits for clients to take their responses. */
const DRAIN_MS_MAX = 5000;
