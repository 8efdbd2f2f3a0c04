import { once } from 'node:events';
import net, { type AddressInfo } from 'node:net';

import { isError } from './thrown_values.ts';
import { bindAtOnce } from './network/bound_socket.ts';
import { probePort } from './port_probe.ts';

/** A port that this process keeps for a node that another process runs. */
export interface HeldPort {
  readonly port: number;
  /** Must be called before each start of the node, which then listens on the port. */
  lend(): void;
  release(): void;
}

/**
 * Reserves a port, so that all nodes of a cluster can be told about it before one of them listens. Port 0 selects a free
 * one. Returns an error message if the port is in use.
 *
 * The port is bound, but nobody listens on it. Since it is bound with SO_REUSEPORT, the node can bind it too, while the
 * kernel gives it to nobody who asks for a free port. So the node also finds it free after a restart.
 *
 * Node can do this since version 26.4, and only where ports can be shared. Otherwise a server holds the port until `lend`
 * is called, and for a short moment after that another program could take it.
 */
export async function holdPort(host: string, port: number): Promise<HeldPort | string> {
  const taken = await probePort(host, port, 'local');
  if (taken !== null) return taken.message;
  const bound = process.platform === 'linux' ? bindAtOnce(host, port, true) : null;
  if (isError(bound)) return bound.message;
  if (bound !== null) return { port: bound.address().port, lend: () => {}, release: () => bound.close() };
  const server = net.createServer((socket) => socket.destroy()).unref();
  await once(server.listen({ host, port, exclusive: true }), 'listening');
  const release = (): void => void server.close();
  return { port: (server.address() as AddressInfo).port, lend: release, release };
}
