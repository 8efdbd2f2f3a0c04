import type { Entropy } from '../port/entropy.ts';
import type { QuorumEffect } from './events.ts';
import type { QuorumRequest, RequestNumber } from './messages.ts';

/** The pause after a failure doubles this many times, beginning with `controller.quorum.retry.backoff.ms`. */
const DOUBLINGS_MAX = 4;

/** A node that does not answer. */
export interface UnreachableNode {
  /** Negative if only the address of the node is known. */
  readonly id: number;
  /** Time of the first request since the last response, by the clock of the steps. */
  readonly sinceMs: number;
  /** True while nothing listens on the node's port. False if requests time out. */
  readonly isRefusing: boolean;
}

interface Peer {
  /** The request in flight, or null. */
  request: QuorumRequest | null;
  number: RequestNumber;
  sentMs: number;
  /** No request is sent before this time. */
  readyMs: number;
  /** Number of requests in a row that were of no use. */
  misses: number;
}

/**
 * The requests that this replica has sent: at most one to each node. After a request that was of no use, the node gets
 * a pause with jitter, which grows.
 */
export class OutgoingRequests {
  readonly #entropy: Pick<Entropy, 'uint32'>;
  readonly #timeoutMs: number;
  readonly #backoffMs: number;
  readonly #peers = new Map<number, Peer>();
  /** The peers that do not answer. Usually there are none, so each fetch can afford to walk them. */
  readonly #silent = new Map<number, UnreachableNode>();
  #lastNumber = 0;

  /** The times are `controller.quorum.request.timeout.ms` and `controller.quorum.retry.backoff.ms`. */
  constructor(entropy: Pick<Entropy, 'uint32'>, timeoutMs: number, backoffMs: number) {
    this.#entropy = entropy;
    this.#timeoutMs = Math.max(timeoutMs, 1);
    this.#backoffMs = Math.max(backoffMs, 1);
  }

  /** The next time at which a request times out or a pause ends. */
  nextMs(nowMs: number): number {
    let nextMs = Infinity;
    for (const { request, sentMs, readyMs } of this.#peers.values()) {
      if (request !== null) nextMs = Math.min(nextMs, sentMs + this.#timeoutMs);
      else if (readyMs > nowMs) nextMs = Math.min(nextMs, readyMs);
    }
    return nextMs;
  }

  /** Nodes that do not answer, with the time since when. */
  get unreachable(): readonly UnreachableNode[] {
    const nodes: UnreachableNode[] = [];
    for (const id of this.#peers.keys()) {
      const node = this.#silent.get(id);
      if (node !== undefined) nodes.push(node);
    }
    return nodes;
  }

  isReady(to: number, nowMs: number): boolean {
    const peer = this.#peers.get(to);
    return peer === undefined || (peer.request === null && nowMs >= peer.readyMs);
  }

  /** Whether the last request to the node got no response. */
  isSilent(id: number): boolean {
    return this.#silent.has(id);
  }

  /** Whether the last requests to the node were of no use. */
  isUseless(id: number): boolean {
    return (this.#peers.get(id)?.misses ?? 0) > 0;
  }

  /** When the last request to a node was sent. */
  sentMs(id: number): number {
    return this.#peer(id).sentMs;
  }

  /** Whether a fetch waits for its response. */
  get hasFetch(): boolean {
    for (const { request } of this.#peers.values()) if (request?.kind === 'fetch') return true;
    return false;
  }

  /** Returns the effect that sends a request. The node must be ready. */
  send(to: number, request: QuorumRequest, nowMs: number): QuorumEffect {
    const number = ++this.#lastNumber;
    Object.assign(this.#peer(to), { request, number, sentMs: nowMs });
    return { kind: 'send', to, number, request };
  }

  /** Ends a request that has its response. Returns false if nothing waits for the response any more. */
  responded(from: number, number: RequestNumber): boolean {
    const peer = this.#peer(from);
    this.#silent.delete(from);
    if (peer.request === null || peer.number !== number) return false;
    peer.request = null;
    return true;
  }

  /** Ends a request that got no response. Returns false if nothing waits for the response any more. */
  failed(from: number, number: RequestNumber, isRefused: boolean, nowMs: number): boolean {
    const peer = this.#peer(from);
    if (peer.request === null || peer.number !== number) return false;
    this.#miss(from, peer, isRefused, nowMs);
    return true;
  }

  /** Ends the requests whose time is over. Returns the nodes that have not answered. */
  expire(nowMs: number): number[] {
    const late: number[] = [];
    for (const [id, peer] of this.#peers) {
      if (peer.request === null || nowMs < peer.sentMs + this.#timeoutMs) continue;
      this.#miss(id, peer, false, nowMs);
      late.push(id);
    }
    return late;
  }

  /** Lets a node rest whose last response was of no use. The pause is the longest if a retry can hardly help. */
  pause(id: number, nowMs: number, isLongest = false): void {
    const peer = this.#peer(id);
    if (isLongest) peer.misses = DOUBLINGS_MAX;
    this.#rest(peer, nowMs);
  }

  /** Notes that the last response of the node was of use. */
  helped(id: number): void {
    this.#peer(id).misses = 0;
  }

  /** Forgets the silence of nodes that this replica has stopped asking. No response would ever end it. */
  forgetSilence(isUnasked: (id: number) => boolean): void {
    for (const id of this.#silent.keys()) if (isUnasked(id)) this.#silent.delete(id);
  }

  /**
   * Stops waiting for all responses, because the role of this replica has changed. Nodes that answer can be asked again
   * at once, because the questions are new.
   */
  forget(): void {
    for (const [id, peer] of this.#peers) {
      peer.request = null;
      if (!this.#silent.has(id)) peer.readyMs = peer.misses = 0;
    }
  }

  #miss(id: number, peer: Peer, isRefusing: boolean, nowMs: number): void {
    peer.request = null;
    this.#silent.set(id, { id, sinceMs: this.#silent.get(id)?.sinceMs ?? peer.sentMs, isRefusing });
    this.#rest(peer, nowMs);
  }

  #rest(peer: Peer, nowMs: number): void {
    const pauseMs = this.#backoffMs * 2 ** Math.min(peer.misses++, DOUBLINGS_MAX);
    peer.readyMs = nowMs + pauseMs * (0.5 + this.#entropy.uint32() / 0x2_0000_0000);
  }

  #peer(id: number): Peer {
    let peer = this.#peers.get(id);
    if (peer === undefined) {
      peer = { request: null, number: 0, sentMs: 0, readyMs: 0, misses: 0 };
      this.#peers.set(id, peer);
    }
    return peer;
  }
}
