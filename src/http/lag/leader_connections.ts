import { ANSWER_MS_MAX, BATCH_BYTES_MAX, type Leader } from '../../admin/lag/leader.ts';
import { lagClient } from '../../client/node_clients.ts';
import { PeerTimer } from '../../client/peer_timer.ts';
import type { Peers } from '../../client/peers.ts';
import { createNetwork } from '../../platform/network/network.ts';
import { BrokerLinks } from '../broker_links.ts';
import type { HttpHost } from '../http_part.ts';
import type { ObservedNode } from '../observed_node.ts';
import { OtherLeader, type Send } from './other_leader.ts';

/** The connections over which the HTTP thread asks other leaders. */
export class LeaderConnections {
  readonly #host: HttpHost;
  readonly #node: ObservedNode;
  readonly #links: BrokerLinks;
  readonly #peers: Peers;
  readonly #leaders = new Map<number, Leader>();
  readonly #timer: PeerTimer;

  constructor(host: HttpHost, node: ObservedNode) {
    const { clock, kernels } = host;
    this.#host = host;
    this.#node = node;
    this.#links = new BrokerLinks(host, node);
    this.#peers = lagClient({ network: createNetwork(), clock, kernels }, node.config.nodeId, {
      link: this.#links.links.toBrokers,
      requestTimeoutMs: ANSWER_MS_MAX,
      responseBytesMax: BATCH_BYTES_MAX,
    });
    this.#timer = new PeerTimer(this.#peers, clock);
  }

  /** Takes over the addresses and the TLS configs of the newest metadata. */
  refresh(): void {
    this.#links.refreshTls();
    for (const [id, route] of this.#links.routes()) this.#peers.setAddress(id, route);
  }

  leader(leaderId: number): Leader {
    const known = this.#leaders.get(leaderId);
    if (known !== undefined) return known;
    const send: Send = (api, body) =>
      new Promise((resolve) => {
        this.#peers.send(leaderId, api, body, (outcome) =>
          resolve('failure' in outcome ? outcome.why : outcome.response),
        );
        this.#timer.plan();
      });
    const leader = new OtherLeader({ ownId: this.#node.config.nodeId, leaderId, send, log: this.#host.log });
    this.#leaders.set(leaderId, leader);
    return leader;
  }
}
