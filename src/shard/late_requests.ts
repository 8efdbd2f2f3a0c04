import { apiTable } from '../api/table.ts';
import type { Clock } from '../port/clock.ts';
import { ApiKey } from '../protocol/api_keys.ts';
import type { Connection } from './network/connection.ts';
import type { Connections } from './network/connections.ts';

/**
 * Drops the changes that their clients gave up while this shard was blocked, or while their connection was held up by an
 * earlier request or a pause of reading. Such a client has closed its connection, and has gone on through another. Its request
 * could now abort a later transaction, or delete a topic that was created again.
 *
 * The end of a connection is read only after the request. So after such a delay, the first change of each connection waits.
 */
export class LateRequests {
  readonly #connections: Connections;
  readonly #clock: Clock;
  /**
   * The connections that were held up, were open during a block, or may have waited to be accepted. They stay here until their
   * next change, because a busy shard can take any time to read what has gathered.
   */
  readonly #suspects = new WeakMap<Connection, 'unchecked' | 'waiting' | 'awaited' | 'given up'>();
  /** Until then, a new connection may have waited in the kernel's queue during the last block. */
  #backlogEndMs = -Infinity;
  /** When the shard last ran. Infinity while it sleeps without connections. */
  #seenMs = Infinity;
  /** Whether a change was admitted in this turn. */
  hasAdmitted = false;

  constructor(connections: Connections, clock: Clock) {
    this.#connections = connections;
    this.#clock = clock;
  }

  beginTurn(nowMs: number): void {
    this.hasAdmitted = false;
    this.#lookForBlock(nowMs);
  }

  /** A shard without connections may now sleep for any time, so it must notice a block of this turn first. */
  endTurn(): void {
    if (this.#connections.size > 0) return;
    this.#lookForBlock(this.#clock.monotonicMs());
    this.#seenMs = Infinity;
  }

  /** Returns whether the next request of the connection may begin. If not, the connection is closed, or runs again later. */
  admit(connection: Connection, apiKey: number): boolean {
    if (Math.max(this.#seenMs - connection.headSinceMs, connection.longestPauseMs) > BLOCK_MS) {
      connection.longestPauseMs = 0;
      this.#suspect(connection);
    }
    if (!CHANGES.has(apiKey)) return true;
    // The shard may have been blocked earlier in this turn.
    this.#lookForBlock(this.#clock.monotonicMs());
    // Some clients repeat a request on a new connection without waiting for ApiVersions.
    if (!connection.hasSentChange && connection.openedMs < this.#backlogEndMs) {
      this.#suspects.set(connection, 'unchecked');
    }
    connection.hasSentChange = true;
    const state = this.#suspects.get(connection);
    if (state === 'unchecked') this.#awaitEnd(connection);
    if (state === 'unchecked' || state === 'waiting') return false;
    const hasWaited = this.#suspects.delete(connection) || connection.isCatchingUp;
    if (state === 'given up' || (hasWaited && connection.hasEnded)) {
      this.#connections.drop(connection, GIVEN_UP);
      return false;
    }
    this.hasAdmitted = true;
    return true;
  }

  #lookForBlock(nowMs: number): void {
    if (nowMs - this.#seenMs > BLOCK_MS) {
      this.#backlogEndMs = nowMs + BACKLOG_MS;
      for (const connection of this.#connections.all()) this.#suspect(connection);
    }
    this.#seenMs = nowMs;
  }

  #suspect(connection: Connection): void {
    // A request waits only once. Otherwise it would never begin on a disk that blocks each turn.
    if (!this.#suspects.has(connection)) this.#suspects.set(connection, 'unchecked');
  }

  #awaitEnd(connection: Connection): void {
    this.#suspects.set(connection, 'waiting');
    connection.readAhead((isAwaited) => {
      this.#suspects.set(connection, isAwaited ? 'awaited' : 'given up');
      this.#connections.run(connection);
    });
  }
}

/** Produce is not among these: with `acks=0`, a client closes its connection without giving up. */
export const CHANGES: ReadonlySet<number> = new Set([
  ...apiTable
    .values()
    .filter(({ permissions }) => /^(?:Create|Alter|Delete)/.test(permissions[0]))
    .map(({ key }) => key),
  ApiKey.Envelope,
  ApiKey.RenewDelegationToken,
  ApiKey.ExpireDelegationToken,
  ApiKey.OffsetCommit,
  ApiKey.AlterShareGroupOffsets,
  ApiKey.InitProducerId,
  ApiKey.AddPartitionsToTxn,
  ApiKey.AddOffsetsToTxn,
  ApiKey.EndTxn,
  ApiKey.WriteTxnMarkers,
  ApiKey.TxnOffsetCommit,
]);
/** A shard with connections takes a turn each second, to look for idle ones. */
const BLOCK_MS = 2000;
/** Time to empty the accept queue. Node takes only one connection in each round of its event loop. */
const BACKLOG_MS = 10_000;
const GIVEN_UP = 'a change had to wait, and its client has given up or could not be heard';
