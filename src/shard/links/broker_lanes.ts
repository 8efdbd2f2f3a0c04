import type { PeerApi, PeerFailure, PeerResponse } from '../../client/peer_request.ts';
import type { Peers } from '../../client/peers.ts';
import type { Encodable, Fields, Message } from '../../protocol/schema_language.ts';
import type { LinkOptions } from './link_options.ts';

/** A request without a response. */
interface Sent {
  readonly sentMs: number;
  /** The process of the broker, as far as the metadata knew it. A new process listens before it registers. */
  readonly incarnationId: string;
  readonly survivesRestart: boolean;
}

/**
 * A few connections to each broker, with one request at a time on each. A connection answers in order, so a second
 * request would wait for the first. The further connections are opened only while responses are slow. Until one is
 * free, the caller gathers what it has to send, and so requests grow with the load.
 */
export class BrokerLanes {
  readonly #options: LinkOptions;
  readonly #createClient: () => Peers;
  /** By lane. Each has one connection to each broker. */
  readonly #clients: Peers[] = [];
  /** By broker, and then by lane. */
  readonly #sent = new Map<number, (Sent | null)[]>();

  constructor(options: LinkOptions, createClient: () => Peers) {
    this.#options = options;
    this.#createClient = createClient;
  }

  /** Monotonic time at which `tick` must be called. */
  get nextMs(): number {
    let nextMs = Infinity;
    for (const client of this.#clients) nextMs = Math.min(nextMs, client.nextMs);
    return nextMs;
  }

  /** Returns the monotonic time from which `send` may be called for a broker. Infinity if a response must come first. */
  freeMs(broker: number): number {
    const lanes = this.#sent.get(broker) ?? [];
    let busy = 0;
    let latestMs = 0;
    for (const sent of lanes) {
      if (sent === null) continue;
      busy++;
      latestMs = Math.max(latestMs, sent.sentMs);
    }
    if (busy < EAGER_LANES) return -Infinity;
    return busy < LANES_MAX ? latestMs + PATIENCE_MS : Infinity;
  }

  /** Whether a further request would take the last lane to a broker. */
  hasOneLeft(broker: number): boolean {
    return this.#sent.get(broker)?.filter((sent) => sent === null).length === 1;
  }

  /**
   * Sends a request to a broker for which `hasAddress` is true. `answered` is called once, in a later event, unless
   * `close` is called before. Returns a function that gives the request up, and so frees its lane.
   *
   * @param survivesRestart whether to wait on if the broker restarts, because the request may have gone to the new process
   */
  send<Request extends Fields, Response extends Fields>(
    broker: number,
    api: PeerApi<Request, Response>,
    body: Encodable<Message<Request>>,
    nowMs: number,
    answered: (outcome: PeerResponse<Response> | PeerFailure) => void,
    survivesRestart = false,
  ): () => void {
    const lanes = this.#sent.get(broker) ?? new Array<Sent | null>(LANES_MAX).fill(null);
    this.#sent.set(broker, lanes);
    const lane = lanes.indexOf(null);
    const client = (this.#clients[lane] ??= this.#createClient());
    const { incarnationId } = this.#options.image.cluster.brokers.get(broker)!;
    const sent = { sentMs: nowMs, incarnationId, survivesRestart };
    lanes[lane] = sent;
    client.setAddress(broker, endpointOf(broker, this.#options)!, incarnationId);
    client.send(broker, api, body, (outcome) => {
      lanes[lane] = null;
      answered(outcome);
    });
    return () => {
      if (lanes[lane] === sent) client.abandon(broker, 'its response is no longer needed');
    };
  }

  /**
   * Closes the idle connections to a broker that has left a request unanswered. They may have died without a sign,
   * and each would then cost a whole timeout.
   */
  closeIdle(broker: number): void {
    for (const [lane, sent] of this.#sent.get(broker)?.entries() ?? []) {
      if (sent === null) this.#clients[lane]?.abandon(broker, 'the connection may be dead');
    }
  }

  /** Gives up the requests to processes that have ended. If their machine has gone too, nothing else would end them soon. */
  metadataChanged(): void {
    for (const [broker, lanes] of this.#sent) {
      const incarnationId = this.#options.image.cluster.brokers.get(broker)?.incarnationId;
      for (const [lane, sent] of lanes.entries()) {
        if (sent !== null && !sent.survivesRestart && sent.incarnationId !== incarnationId) {
          this.#clients[lane]!.abandon(broker, 'it has restarted');
        }
      }
    }
  }

  tick(nowMs: number): void {
    for (const client of this.#clients) client.tick(nowMs);
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }
}

/** Whether a broker is registered with the listener that this node uses for other brokers. */
export function hasAddress(broker: number, options: LinkOptions): boolean {
  return endpointOf(broker, options) !== undefined;
}

function endpointOf(broker: number, { image, config }: LinkOptions) {
  return image.cluster.brokers.get(broker)?.endpoints.find(({ name }) => name === config.interBrokerListener);
}

/** This many requests to a broker are sent without a wait. Each further one waits `PATIENCE_MS` for a free lane. */
const EAGER_LANES = 2;
const PATIENCE_MS = 10;
const LANES_MAX = 4;
