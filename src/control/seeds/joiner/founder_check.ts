import { joiningClient } from '../../../client/node_clients.ts';
import { isUnsecured } from '../../../client/peer_request.ts';
import { PeerTimer } from '../../../client/peer_timer.ts';
import { addressText, isSameAddress, type Address } from '../../../config/address.ts';
import type { NodeConfig } from '../../../config/node_config.ts';
import type { DescribeClusterResponse } from '../../../protocol/schema/60_describe_cluster.ts';
import { openLinks } from '../../../security/links.ts';
import { CALL_MS } from '../../../seeds/joiner/joiner_steps.ts';
import { DESCRIBE_CLUSTER, OF_CONTROLLERS } from './foreign_cluster.ts';
import { listenerForNodes, type JoiningPorts } from './joining_phase.ts';

/**
 * Before a formatted founder starts, asks each seed once whether its cluster exists. If so, the node would become a second
 * cluster with the same id. A seed that does not answer is no obstacle, because a founder usually starts first.
 * A connection that cannot be secured stops the start only with `millrace.secure`. In other clusters, a waiting seed may need
 * the founder's metadata to check a login.
 *
 * @param checked gets why the node must not start, or null
 * @returns a function that cancels the check
 */
export function checkFounder(
  ports: JoiningPorts,
  config: NodeConfig,
  clusterId: string,
  checked: (problem: string | null) => void,
): () => void {
  const { seeds, secure } = config.joining!;
  const listener = listenerForNodes(config);
  const peers = joiningClient(ports, { link: openLinks(ports, config, null).toControllers, requestTimeoutMs: CALL_MS });
  const timer = new PeerTimer(peers, ports.clock);
  const close = (): void => {
    timer.cancel();
    peers.close();
  };
  let awaited = seeds.length;
  for (const [at, seed] of seeds.entries()) {
    // At this node's own address, a proxy may accept the connection and close it.
    const mustBeSecured = secure !== null && !isSameAddress(seed, listener.advertised ?? listener);
    peers.setAddress(-1 - at, seed);
    peers.send(-1 - at, DESCRIBE_CLUSTER, OF_CONTROLLERS, (outcome) => {
      let problem: string | null = null;
      if ('failure' in outcome && mustBeSecured && isUnsecured(outcome)) problem = mayExist(clusterId, seed);
      if ('response' in outcome && isFounded(clusterId, outcome.response)) problem = existsAlready(clusterId, seed);
      if (--awaited > 0 && problem === null) return;
      close();
      checked(problem);
    });
  }
  timer.plan();
  return close;
}

/** A controller that waits for its founder has the id too, but knows no leader and only itself. */
function isFounded(wantedId: string, { clusterId, controllerId, brokers }: DescribeClusterResponse): boolean {
  return clusterId === wantedId && (controllerId >= 0 || brokers.length > 1);
}

function mayExist(clusterId: string, seed: Address): string {
  return (
    `This node was formatted to found the cluster ${clusterId}, but that may exist already at ${addressText(seed)}, to which ` +
    'there is no secured connection. Compare the secrets and the clocks of both nodes. If only a proxy runs there, start its node.'
  );
}

function existsAlready(clusterId: string, seed: Address): string {
  return (
    `This node was formatted to found the cluster ${clusterId}, but that exists already at ${addressText(seed)}. ` +
    "If the node has partitions, run 'millrace quorum rejoin' on it. Otherwise start it with empty, unformatted log directories."
  );
}
