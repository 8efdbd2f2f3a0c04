import { lagClient } from '../../client/node_clients.ts';
import type { NodeLink } from '../../client/node_links.ts';
import type { Peers } from '../../client/peers.ts';
import { DynamicConfig } from '../../config/dynamic_config.ts';
import { createDigests } from '../../platform/digests.ts';
import { createEntropy } from '../../platform/entropy.ts';
import { kerberos } from '../../platform/kerberos/kerberos.ts';
import { createNetwork } from '../../platform/network/network.ts';
import { createOAuth } from '../../platform/oauth/oauth.ts';
import type { Timer } from '../../port/clock.ts';
import { openLinks } from '../../security/links.ts';
import type { HttpHost } from '../http_part.ts';
import type { ObservedNode } from '../observed_node.ts';
import { ANSWER_MS_MAX, BATCH_BYTES_MAX, type Leader } from './leader.ts';
import { OtherLeader, type Send } from './other_leader.ts';

/** The connections of the HTTP thread to other brokers. They are secured like those of replication. */
export class BrokerClient {
  readonly #host: HttpHost;
  readonly #node: ObservedNode;
  readonly #link: NodeLink;
  readonly #peers: Peers;
  readonly #leaders = new Map<number, Leader>();
  #timer: Timer | null = null;

  constructor(host: HttpHost, node: ObservedNode) {
    const { clock, kernels, log } = host;
    const tools = { digests: createDigests(), entropy: createEntropy(), oauth: createOAuth(), kerberos };
    this.#host = host;
    this.#node = node;
    this.#link = openLinks({ ...tools, clock, kernels, log }, node.config, null).toBrokers;
    this.#peers = lagClient({ network: createNetwork(), clock, kernels }, node.config.nodeId, {
      link: this.#link,
      requestTimeoutMs: ANSWER_MS_MAX,
      responseBytesMax: BATCH_BYTES_MAX,
    });
  }

  /** Takes over the addresses and the TLS configs of the newest metadata. */
  refresh(): void {
    const { config } = this.#node;
    const { cluster, configs } = this.#node.image();
    this.#link.tls = new DynamicConfig(config).effective(configs.ofBroker(config.nodeId)).config.links.toBrokers.tls;
    for (const [id, { endpoints }] of cluster.brokers) {
      const endpoint = endpoints.find(({ name }) => name === config.interBrokerListener);
      if (endpoint !== undefined) this.#peers.setAddress(id, endpoint);
    }
  }

  leader(leaderId: number): Leader {
    const known = this.#leaders.get(leaderId);
    if (known !== undefined) return known;
    const send: Send = (api, body) =>
      new Promise((resolve) => {
        this.#peers.send(leaderId, api, body, (outcome) =>
          resolve('failure' in outcome ? outcome.why : outcome.response),
        );
        this.#planTick();
      });
    const leader = new OtherLeader({ ownId: this.#node.config.nodeId, leaderId, send, log: this.#host.log });
    this.#leaders.set(leaderId, leader);
    return leader;
  }

  #planTick(): void {
    const { clock } = this.#host;
    const { nextMs } = this.#peers;
    this.#timer?.cancel();
    if (nextMs === Infinity) return;
    this.#timer = clock.schedule(Math.max(0, nextMs - clock.monotonicMs()), () => {
      this.#peers.tick(clock.monotonicMs());
      this.#planTick();
    });
  }
}
