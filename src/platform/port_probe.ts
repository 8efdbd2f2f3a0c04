import net from 'node:net';

import { isError } from './thrown_values.ts';
import { bindAtOnce } from './network/bound_socket.ts';

/** The reason why the node cannot listen on an address. */
export interface PortTaken {
  readonly host: string;
  readonly port: number;
  /** Error code of the operating system: EADDRINUSE, EACCES, EADDRNOTAVAIL, ENOTFOUND, … */
  readonly code: string;
  /** Error message for the administrator. */
  readonly message: string;
}

/** Decides what the message advises. `local` is for nodes that a program or `millrace dev` starts, which can take any port. */
type PortUse = 'kafka' | 'local' | 'http';

/**
 * Checks whether the node can listen on an address. Returns null if it can. Port 0 is always free.
 *
 * Shards listen with SO_REUSEPORT, so they could share the port with another Millrace, and each would get half of the
 * connections. So control first binds the address for a moment without SO_REUSEPORT, which fails if anybody listens
 * there.
 */
export function probePort(host: string, port: number, use: PortUse = 'kafka'): Promise<PortTaken | null> {
  if (port === 0) return Promise.resolve(null);
  const bound = bindAtOnce(host, port, false);
  if (isError(bound)) return Promise.resolve(takenBy(host, port, bound, use));
  if (bound !== null) {
    bound.close();
    return Promise.resolve(null);
  }
  return new Promise((resolve) => {
    const server = net.createServer((socket) => socket.destroy());
    server.once('error', (error) => resolve(takenBy(host, port, error, use)));
    server.once('listening', () => server.close(() => resolve(null)));
    server.listen({ ...(host === '' ? {} : { host }), port, exclusive: true });
  });
}

/** Describes why `listen` has failed. */
export function takenBy(host: string, port: number, error: NodeJS.ErrnoException, use: PortUse): PortTaken {
  const code = error.code ?? error.name;
  return { host, port, code, message: describe(host, port, code, error.message, use) };
}

function describe(host: string, port: number, code: string, message: string, use: PortUse): string {
  const address = `${host.includes(':') ? `[${host}]` : host === '' ? '*' : host}:${port}`;
  const [reason, remedy] = PROBLEMS[code] ?? [message, null];
  if (use === 'http') return `Cannot serve HTTP on ${address}: ${reason}. ${HTTP_REMEDY}`;
  const advice = use === 'local' && code === 'EADDRINUSE' ? LOCAL_REMEDY : remedy;
  return `Cannot listen on ${address}: ${reason}.${advice === null ? '' : ` ${advice}`}`;
}

const LOCAL_REMEDY = 'Stop that process, or choose another port. Port 0 selects a free one.';
const HTTP_REMEDY = 'Set millrace.http.listener to another address, or leave it empty for none.';

/** The remedies are for the listeners of Kafka's protocol. */
const PROBLEMS: Readonly<Record<string, readonly [reason: string, remedy: string]>> = {
  EADDRINUSE: ['another process uses this port', 'Stop that process, or choose another port with --port or listeners.'],
  EACCES: ['this user may not use this port', 'Choose a port from 1024 on, which needs no privilege.'],
  EADDRNOTAVAIL: [
    'it is not an address of this machine',
    'Put an address of this machine into listeners, and the address that clients use into advertised.listeners.',
  ],
  ENOTFOUND: [
    'the host name is unknown',
    'Put an address of this machine into listeners, or omit the host to listen on all addresses.',
  ],
};
