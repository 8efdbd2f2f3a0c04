import type { Uuid } from '../../base/uuid.ts';
import type { FetchPosition, FollowedPartition } from './followed_partition.ts';
import { FetcherSession, type SessionRequest } from './fetcher_session.ts';

export interface FetchScheduleOptions {
  /** How long the leader may wait for new records. */
  readonly waitMsMax: number;
  /** The longest pause after an error. The first pause is short, and each further error doubles it. */
  readonly backoffMsMax: number;
  /** Number of partitions that may be far behind and fetched at the same time. */
  readonly catchingUpMax: number;
  /** For how many milliseconds the quota for replication is exceeded, or 0. */
  readonly quotaExceededMs: (nowMs: number) => number;
  /** Whether the quota holds for a partition. */
  readonly isThrottled: (followed: FollowedPartition) => boolean;
}

export interface NextFetch extends SessionRequest {
  readonly maxWaitMs: number;
}

/**
 * Decides what one shard fetches from one leader, and when. One request is under way at a time. A partition is in one of
 * these places:
 *
 *     fetched ─response─► busy ─┬─ caught up ──────► fetched
 *                               ├─ far behind ─────► fetched as one of a few, or in the queue
 *                               └─ error ─► delayed ► fetched
 *     one of a few ─ the leader sends nothing ─► fetched, until records come
 *     fetched or in the queue ─ quota exceeded ─► delayed ► fetched
 *
 * Partitions that are far behind would fill every response, and the others would wait for their few records. So only
 * some of them are fetched at once, and the others wait in a queue. One that the leader throttles fills no response, so
 * it needs no turn.
 */
export class FetchSchedule {
  readonly #options: FetchScheduleOptions;
  readonly #session = new FetcherSession();
  /** Partitions whose records are being written, or whose logs are being truncated. The next request waits for them. */
  readonly #busy = new Set<FollowedPartition>();
  /** Busy partitions for which requests do not wait: they take too long, or were busy before they were followed. */
  readonly #stalled = new Set<FollowedPartition>();
  readonly #delayed = new Set<FollowedPartition>();
  readonly #catchingUp = new Set<FollowedPartition>();
  /** Partitions that are far behind and wait for their turn, in order. */
  readonly #queue = new Set<FollowedPartition>();
  /** True while a request is under way. */
  isFetching = false;
  #busySinceMs = 0;
  #stalledSinceMs = 0;
  /** The end of the shortest delay of a partition. */
  #delayEndMs = Infinity;
  /** Failed requests since the last response. */
  failures = 0;
  #notBeforeMs = -Infinity;

  constructor(options: FetchScheduleOptions) {
    this.#options = options;
  }

  /** Returns the partition that a response names, if it was fetched with the last request from where it still ends. */
  find(topicId: Uuid, partition: number): FollowedPartition | null {
    const followed = this.#session.find(topicId, partition);
    if (followed?.hasEndMoved === false) return followed;
    // The leader repeats the offsets of a partition that it was told to forget. Without partitions, no request tells it.
    if (followed !== undefined || this.#session.isEmpty) this.offsetsDropped();
    return null;
  }

  /** A follower has not taken the high watermark and log start of a response. The leader states them only once in a session. */
  offsetsDropped(): void {
    this.#session.lost();
  }

  /** True while no partition is followed, whether it is fetched or waits for something. */
  get isEmpty(): boolean {
    return this.#session.isEmpty && this.#busy.size + this.#stalled.size + this.#delayed.size + this.#queue.size === 0;
  }

  /** Begins to fetch a partition. One that is busy is left out until `moveTo` or `delay` is called. */
  follow(followed: FollowedPartition, isBusy = false): void {
    if (isBusy) this.#stalled.add(followed);
    else this.#session.add(followed);
  }

  leave(followed: FollowedPartition): void {
    this.#session.remove(followed);
    this.#resume(followed);
    this.#queue.delete(followed);
    this.#endTurn(followed);
  }

  /** The partition cannot be fetched until `moveTo` or `delay` is called. */
  pause(followed: FollowedPartition, nowMs: number): void {
    this.#busySinceMs = nowMs;
    this.#busy.add(followed);
  }

  /** The partition can be fetched from `position` on. `isBehind` says that the leader has many more records. */
  moveTo(followed: FollowedPartition, position: FetchPosition, isBehind: boolean): void {
    this.#resume(followed);
    if (position.fetchOffset !== followed.position.fetchOffset) followed.emptyResponses = 0;
    followed.position = position;
    followed.isCaughtUp = !isBehind;
    followed.failures = 0;
    if (!isBehind) {
      this.#queue.delete(followed);
      this.#session.add(followed);
      return this.#endTurn(followed);
    }
    if (followed.emptyResponses >= EMPTY_RESPONSES_MAX) return this.#session.add(followed);
    const isItsTurn = this.#catchingUp.has(followed);
    if (isItsTurn && (followed.caughtUpBytes < TURN_BYTES || this.#queue.size === 0)) {
      return this.#session.add(followed);
    }
    this.#session.remove(followed);
    this.#queue.add(followed);
    this.#endTurn(followed);
    this.#fillTurns();
  }

  /** The log start of a partition has moved. If the partition is waiting for something, it goes on waiting. */
  update(followed: FollowedPartition, position: FetchPosition): void {
    followed.position = position;
    if (this.#session.find(followed.topicId, followed.partition) === followed) this.#session.add(followed);
  }

  /** Fetches the partition again after a pause, because of an error. */
  delay(followed: FollowedPartition, position: FetchPosition, nowMs: number): void {
    this.#resume(followed);
    followed.position = position;
    this.#delayUntil(followed, nowMs + this.#backoffMs(followed.failures++));
  }

  #delayUntil(followed: FollowedPartition, endMs: number): void {
    followed.delayedUntilMs = endMs;
    this.#delayed.add(followed);
    this.#delayEndMs = Math.min(this.#delayEndMs, endMs);
    this.#session.remove(followed);
    this.#endTurn(followed);
  }

  /**
   * Leaves out the partitions for which the quota holds, while it is exceeded. Those that have caught up are always
   * fetched, because they would leave the in-sync replicas.
   */
  #throttle(nowMs: number): void {
    const exceededMs = this.#options.quotaExceededMs(nowMs);
    if (exceededMs === 0) return;
    const isHeldBack = (followed: FollowedPartition): boolean =>
      !followed.isCaughtUp && this.#options.isThrottled(followed);
    const heldBack = [...this.#session.partitions(), ...this.#queue].filter(isHeldBack);
    // Otherwise they would take the turns of each other.
    for (const followed of heldBack) this.#queue.delete(followed);
    for (const followed of heldBack) this.#delayUntil(followed, nowMs + Math.min(exceededMs, THROTTLE_MS_MAX));
  }

  /** Returns the next request if it is time for it. It counts as sent. */
  next(nowMs: number): NextFetch | null {
    if (this.isFetching || nowMs < this.#notBeforeMs) return null;
    if (nowMs >= this.#delayEndMs) this.#endDelays(nowMs);
    if (this.#busy.size > 0) {
      if (nowMs < this.#busySinceMs + BUSY_MS) return null;
      this.#leaveOutBusy(nowMs);
    }
    this.#endEmptyTurns();
    this.#throttle(nowMs);
    if (this.#session.isEmpty) return null;
    this.isFetching = true;
    return { ...this.#session.next(), maxWaitMs: this.#waitMs(nowMs) };
  }

  /** When `next` must be called, unless something happens before. */
  get nextMs(): number {
    if (this.isFetching) return Infinity;
    const busyMs = this.#busy.size > 0 ? this.#busySinceMs + BUSY_MS : Infinity;
    // After a failed request, only the pause keeps the next one back.
    const isPaused = this.failures > 0 && this.#busy.size === 0 && !this.#session.isEmpty;
    return isPaused ? this.#notBeforeMs : Math.max(this.#notBeforeMs, Math.min(busyMs, this.#delayEndMs));
  }

  /** Takes note of a response. Returns false if it has no partitions, because the session is over. */
  answered(errorCode: number, sessionId: number, nowMs: number): boolean {
    this.isFetching = false;
    if (this.#session.answered(errorCode, sessionId)) {
      this.failures = 0;
      return true;
    }
    // The leader may just have evicted the session for another one. Only repeated errors lead to a pause.
    if (this.failures++ > 0) this.#notBeforeMs = nowMs + this.#backoffMs(this.failures);
    return false;
  }

  /** The request has no response. */
  failed(nowMs: number): void {
    this.isFetching = false;
    this.#session.lost();
    this.#notBeforeMs = nowMs + this.#backoffMs(this.failures++);
  }

  #resume(followed: FollowedPartition): void {
    this.#busy.delete(followed);
    this.#stalled.delete(followed);
    this.#delayed.delete(followed);
  }

  #leaveOutBusy(nowMs: number): void {
    for (const followed of this.#busy) {
      this.#session.remove(followed);
      this.#stalled.add(followed);
    }
    this.#busy.clear();
    this.#stalledSinceMs = nowMs;
  }

  /** The partition is no longer one of those that catch up. The next one in the queue takes its place. */
  #endTurn(followed: FollowedPartition): void {
    followed.caughtUpBytes = 0;
    if (this.#catchingUp.delete(followed)) this.#fillTurns();
  }

  /** Ends the turns of partitions of which the leader sends no records, although it has some. They stay in the session. */
  #endEmptyTurns(): void {
    if (this.#queue.size === 0 || this.failures > 0) return;
    const unserved = [...this.#catchingUp].filter((one) => !one.hasEndMoved && !this.#stalled.has(one));
    for (const followed of unserved) if (++followed.emptyResponses >= EMPTY_RESPONSES_MAX) this.#endTurn(followed);
  }

  #fillTurns(): void {
    for (const followed of this.#queue) {
      if (this.#catchingUp.size >= this.#options.catchingUpMax) return;
      this.#queue.delete(followed);
      this.#catchingUp.add(followed);
      this.#session.add(followed);
    }
  }

  #endDelays(nowMs: number): void {
    this.#delayEndMs = Infinity;
    for (const followed of this.#delayed) {
      if (followed.delayedUntilMs > nowMs) this.#delayEndMs = Math.min(this.#delayEndMs, followed.delayedUntilMs);
      else {
        this.#delayed.delete(followed);
        this.#session.add(followed);
      }
    }
  }

  /**
   * Returns how long the leader may wait for records. Until it answers, no partition can be added. So it must not wait
   * for long if one is expected back soon.
   */
  #waitMs(nowMs: number): number {
    // The leader has records of those whose turn it is. If it holds them back, the queue must not wait with them.
    if (this.#queue.size > 0 && this.#catchingUp.values().some((followed) => !this.#stalled.has(followed))) return 0;
    const stalledMs = this.#stalled.size === 0 ? Infinity : Math.max(BUSY_MS, nowMs - this.#stalledSinceMs);
    return Math.min(this.#options.waitMsMax, stalledMs, this.#delayEndMs - nowMs);
  }

  #backoffMs(failures: number): number {
    return Math.min(this.#options.backoffMsMax, BACKOFF_MS * 2 ** failures);
  }
}

const BACKOFF_MS = 20;
/** How long a request waits for partitions that are busy. A sync rarely takes longer. */
const BUSY_MS = 20;
/** One response may just have had no space. The leader then serves the partition first in the next. */
const EMPTY_RESPONSES_MAX = 2;
/** The quota can be raised at any time. */
const THROTTLE_MS_MAX = 1000;
/** Bytes that a partition far behind may fetch while others wait for their turn. */
const TURN_BYTES = 64 * 1024 * 1024;
