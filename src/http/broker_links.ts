import { routeToBroker, type NodeLinks, type Route } from '../client/node_links.ts';
import { DynamicConfig } from '../config/dynamic_config.ts';
import { createDigests } from '../platform/digests.ts';
import { createEntropy } from '../platform/entropy.ts';
import { kerberos } from '../platform/kerberos/kerberos.ts';
import { createOAuth } from '../platform/oauth/oauth.ts';
import { openLinks } from '../security/links.ts';
import type { ServerHost } from './http_part.ts';
import type { ObservedNode } from './observed_node.ts';

/** How the HTTP thread reaches brokers. Its connections are secured like those of replication. */
export class BrokerLinks {
  readonly links: NodeLinks;
  readonly #node: ObservedNode;

  constructor({ clock, kernels, log }: ServerHost, node: ObservedNode) {
    const tools = { digests: createDigests(), entropy: createEntropy(), oauth: createOAuth(), kerberos };
    this.links = openLinks({ ...tools, clock, kernels, log }, node.config, null);
    this.#node = node;
  }

  /** Takes over the TLS configs of the newest metadata. */
  refreshTls(): void {
    const { config } = this.#node;
    const { links } = new DynamicConfig(config).effective(this.#node.image().configs.ofBroker(config.nodeId)).config;
    this.links.toBrokers.tls = links.toBrokers.tls;
    this.links.toControllers.tls = links.toControllers.tls;
  }

  /** Returns the way to each registered broker, by its id. */
  routes(): Map<number, Route> {
    const routes = new Map<number, Route>();
    for (const [id, { endpoints }] of this.#node.image().cluster.brokers) {
      const route = routeToBroker(this.links, endpoints);
      if (route !== null) routes.set(id, route);
    }
    return routes;
  }
}
