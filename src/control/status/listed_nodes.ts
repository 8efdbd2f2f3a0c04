import { routeTo, routeToBroker, type NodeLinks, type Route } from '../../client/node_links.ts';
import type { Address } from '../../config/address.ts';
import type { ClusterMetadata } from '../cluster_metadata.ts';
import { isFormerController } from '../quorum/voter_fitness.ts';

/** A node that the status lists: a broker that is registered, a voter of the metadata quorum, or both. */
export interface ListedNode {
  readonly nodeId: number;
  readonly isBroker: boolean;
  readonly isController: boolean;
  /** Where other nodes reach it: at its controller listener if it has one. */
  readonly address: Address;
  readonly route: Route;
}

/** Lists the nodes by ascending id. */
export function listNodes(
  metadata: ClusterMetadata,
  links: NodeLinks,
  voters = presumedVoters(metadata),
): ListedNode[] {
  const { brokers, controllers } = metadata.image.cluster;
  const ids = [...new Set([...voters, ...brokers.keys()])].toSorted((one, other) => one - other);
  return ids.flatMap((nodeId) => {
    const isController = voters.has(nodeId);
    const registered = controllers.get(nodeId)?.endpoints.find(({ name }) => name === links.toControllers.listener);
    const ofController = isController ? (metadata.addressOf(nodeId) ?? registered ?? null) : null;
    const toBroker = routeToBroker(links, brokers.get(nodeId)?.endpoints ?? []);
    const isAtBroker = ofController === null || (toBroker !== null && isFormerController(metadata, nodeId));
    const route = isAtBroker ? toBroker : routeTo(links, ofController, true);
    if (route === null) return [];
    return {
      nodeId,
      isBroker: brokers.has(nodeId),
      isController,
      address: { host: route.host, port: route.port },
      route,
    };
  });
}

/**
 * Returns the ids of the voters. A broker with only `controller.quorum.bootstrap.servers` never learns those of a static
 * quorum, so it counts the registered controllers and the leader instead.
 */
export function presumedVoters({ log, image, leadership }: ClusterMetadata): Set<number> {
  if (log.voters.length > 0) return new Set(log.voters.map(({ id }) => id));
  return new Set([...image.cluster.controllers.keys(), leadership.leaderId].filter((id) => id >= 0));
}
