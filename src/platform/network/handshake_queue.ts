import type net from 'node:net';

import { beginsWithProxyHeader, PROXY_HEADER } from '../../base/proxy_header.ts';
import type { ForeignFunctions } from '../foreign_functions.ts';
import { awaitFirstRecord } from './first_record.ts';

/**
 * Begins only a few TLS handshakes in each round of the event loop. The answer to a ClientHello takes about a millisecond,
 * so a crowd of new clients would otherwise hold up all others. It also limits the unfinished handshakes, and so their
 * memory: when there are too many, the oldest must go.
 */
export class HandshakeQueue {
  readonly #waiting = new Map<net.Socket, () => void>();
  /** In the order of their arrival, each with the function that ends it. */
  readonly #unfinished = new Map<net.Socket, (reason: string) => void>();
  readonly #slow = new Set<net.Socket>();
  readonly #foreign: ForeignFunctions | null;
  #begunInRound = 0;

  constructor(foreign: ForeignFunctions | null) {
    this.#foreign = foreign;
  }

  /**
   * Waits for the first record of an accepted socket, and then for its turn. So a silent client has no state in OpenSSL,
   * and clients cannot collect turns to use them all at once.
   *
   * @param refuse must destroy the socket
   */
  add(raw: net.Socket, begin: () => void, refuse: (reason: string) => void): void {
    raw.once('close', () => this.remove(raw));
    this.#unfinished.set(raw, refuse);
    if (this.#unfinished.size > UNFINISHED_MAX) {
      const [oldest, refuseOldest] = this.#unfinished.entries().next().value!;
      this.remove(oldest);
      refuseOldest('too many connections have not finished their handshakes');
    }
    awaitFirstRecord(raw, this.#foreign, (isTls, bytes) => {
      if (beginsWithProxyHeader(bytes)) return refuse(PROXY_HEADER);
      if (bytes[0] === ALERT_RECORD) return refuse('the client has given up before the handshake; see its log');
      if (!isTls) return refuse('the client does not use TLS; its security.protocol must be SSL or SASL_SSL');
      this.#waiting.set(raw, begin);
      this.#beginSome();
    });
  }

  /** Gives a handshake one of the few places for slow ones. Returns whether it has one. */
  keepSlow(raw: net.Socket): boolean {
    if (this.#slow.size < SLOW_MAX && this.#unfinished.has(raw)) this.#slow.add(raw);
    return this.#slow.has(raw);
  }

  /** Forgets a socket whose handshake is over. */
  remove(raw: net.Socket): void {
    this.#waiting.delete(raw);
    this.#unfinished.delete(raw);
    this.#slow.delete(raw);
  }

  #beginSome(): void {
    for (const [raw, begin] of this.#waiting) {
      if (this.#begunInRound === HANDSHAKES_A_ROUND) return;
      if (this.#begunInRound++ === 0) setImmediate(this.#nextRound);
      this.#waiting.delete(raw);
      if (!raw.destroyed) begin();
    }
  }

  readonly #nextRound = (): void => {
    this.#begunInRound = 0;
    this.#beginSome();
  };
}

const HANDSHAKES_A_ROUND = 2;
const SLOW_MAX = 64;
/** A thread gets through this many in a few seconds, so a crowd of real clients loses little. */
const UNFINISHED_MAX = 2048;
const ALERT_RECORD = 0x15;
