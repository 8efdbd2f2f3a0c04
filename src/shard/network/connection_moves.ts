import { nodeCall } from '../../calls/call_header.ts';
import { executorOf, type Executor } from '../../calls/executor.ts';
import { Call } from '../../calls/table.ts';
import { askWith, type ThreadCalls } from '../../calls/thread_calls.ts';
import type { Network } from '../../port/network.ts';
import type { Decoded } from '../../protocol/schema_language.ts';
import type { LoggedIn } from '../../security/sasl/server_login.ts';
import { ConnectionClaim } from '../../shared-memory/connection_limits.ts';
import { counter, type CounterSums } from '../../shared-memory/counters.ts';
import type { Connection } from './connection.ts';
import type { Connections } from './connections.ts';

type MovedConnection = Decoded<typeof Call.TakeOverConnection.request>;

export interface ConnectionMovesOptions {
  readonly thread: number;
  readonly shards: number;
  readonly network: Network;
  readonly connections: Connections;
  readonly counts: CounterSums;
  readonly ask: ThreadCalls['ask'];
}

/**
 * Moves connections to the shard that owns the partitions to which they write. Their requests then need not cross
 * between threads, which costs more than anything else in a small request.
 *
 *     enough writes ─► nearly all to one other shard ─► no request under way ─► handed over ─► taken over there
 *                                                                                   └─ refused ─► taken back
 *
 * A connection moves between two requests, when all responses have left and nothing of the next request has been read.
 * So the client notices nothing, and neither partitions nor records are involved. Its SASL login moves with it.
 */
export class ConnectionMoves {
  readonly #options: ConnectionMovesOptions;
  /** Connections that another shard was asked to take over. */
  #underWay = 0;
  #isStopping = false;

  constructor(options: ConnectionMovesOptions) {
    this.#options = options;
  }

  get isUnderWay(): boolean {
    return this.#underWay > 0;
  }

  /** After this, no connection leaves the shard. */
  stop(): void {
    this.#isStopping = true;
  }

  /** Hands the connection over if that is worthwhile. Called when its responses have left. */
  consider(connection: Connection): void {
    const { majority } = connection;
    if (majority.writes < connection.writesBeforeMove) return;
    if (majority.shard === this.#options.thread) return majority.restart();
    // Each move makes the next one rarer. Otherwise a client that keeps changing its partitions would keep moving.
    connection.writesBeforeMove = this.#options.network.writesPerHandOver * WRITES_FACTOR ** connection.moves;
    if (majority.writes < connection.writesBeforeMove || !connection.mayMove || this.#isStopping) return;
    const mustStay = this.#options.connections.nowMs() < connection.staysUntilMs;
    if (majority.isClear && !mustStay) this.#handOver(connection, majority.shard);
    else majority.restart();
  }

  executors(): Executor[] {
    return [
      executorOf(Call.TakeOverConnection, (moved, answer, fail) => {
        if (this.#isCrowded()) return fail();
        this.#takeOver(moved);
        answer({});
      }),
    ];
  }

  #handOver(connection: Connection, shard: number): void {
    const { connections } = this.#options;
    const { listener, claim, moves, software } = connection;
    const descriptor = connection.socket.handOver();
    if (descriptor < 0) return connection.majority.restart();
    connections.handedOver(connection);
    const limits = { limitsListener: claim.listener, limitsEntry: claim.entry };
    const moved = {
      descriptor,
      listener,
      ...limits,
      moves: moves + 1,
      software,
      ...(connection.login?.loggedIn ?? NO_LOGIN),
    };
    this.#underWay++;
    askWith(this.#options, shard, nodeCall(Call.TakeOverConnection), moved, (response) => {
      this.#underWay--;
      if (response === null) this.#takeOver(moved);
    });
  }

  #takeOver({
    descriptor,
    listener,
    limitsListener,
    limitsEntry,
    moves,
    software,
    ...loggedIn
  }: MovedConnection): void {
    const { network, connections } = this.#options;
    const claim = new ConnectionClaim(limitsListener, limitsEntry);
    const connection = connections.takeOver(
      listener,
      network.takeOver(descriptor),
      claim,
      moves,
      loggedIn.mechanism === '' ? null : loggedIn,
    );
    connection.software = software;
    // A socket that was reset on its way has no address, but can still have requests. They would pass denials for their host.
    if (connection.remoteAddress === '') connections.close(connection);
  }

  /**
   * Returns whether this shard already has 1.5 times as many connections as the average. If it took more, it could end
   * up with all producers of a busy partition while the other shards have nothing to do.
   */
  #isCrowded(): boolean {
    const { shards, connections, counts } = this.#options;
    let all = 0;
    for (let thread = 1; thread <= shards; thread++) {
      all += counts.of(thread, counter.connectionsAccepted) + counts.of(thread, counter.connectionsTakenOver);
      all -= counts.of(thread, counter.connectionsClosed) + counts.of(thread, counter.connectionsHandedOver);
    }
    return connections.size >= Math.ceil((CROWDED_RATIO * (all + 1)) / shards);
  }
}

const NO_LOGIN: LoggedIn = { mechanism: '', principal: '', isByToken: false, expiresMs: 0, expiresWallMs: 0 };
/** Each move of a connection needs this many times as many writes as the one before. */
const WRITES_FACTOR = 10;
const CROWDED_RATIO = 1.5;
