import { Peers, type ClientPorts, type PeersOptions } from './peers.ts';

/** What differs between the clients of a node. */
type Limits = Pick<PeersOptions, 'link' | 'requestTimeoutMs'> &
  Partial<Pick<PeersOptions, 'retryBackoffMs' | 'responseBytesMax' | 'newMemory'>>;

/**
 * Creates a client for the control thread. Each job has its own, because a connection answers in order: a forwarded
 * request that waits must not delay a heartbeat.
 */
export function controlClient(ports: ClientPorts, nodeId: number, limits: Limits): Peers {
  return nodeClient(ports, `millrace-${nodeId}`, limits);
}

/** Creates the client of a node that has no id yet. */
export function joiningClient(ports: ClientPorts, limits: Limits): Peers {
  return nodeClient(ports, 'millrace-joining', limits);
}

/** Creates the client with which a shard fetches from leaders. It has the id that Apache Kafka gives its first fetcher. */
export function fetcherClient(ports: ClientPorts, nodeId: number, limits: Limits): Peers {
  return nodeClient(ports, `broker-${nodeId}-fetcher-0`, limits);
}

/** Creates a client with which a shard asks other brokers, for transactions or share groups. Its id ends with `job`. */
export function brokerClient(ports: ClientPorts, nodeId: number, job: string, limits: Limits): Peers {
  return nodeClient(ports, `broker-${nodeId}-${job}`, limits);
}

/** Creates the client with which the HTTP thread asks leaders how far groups lag behind. */
export function lagClient(ports: ClientPorts, nodeId: number, limits: Limits): Peers {
  return nodeClient(ports, `broker-${nodeId}-lag`, limits);
}

function nodeClient({ network, clock, kernels }: ClientPorts, clientId: string, limits: Limits): Peers {
  return new Peers({ network, clock, kernels, clientId, role: 'node', ...DEFAULTS, ...limits });
}

const DEFAULTS = { retryBackoffMs: 0, responseBytesMax: 16 * 1024 * 1024 };
