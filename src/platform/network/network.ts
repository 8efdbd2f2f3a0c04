import net from 'node:net';

import type { Log } from '../../port/log.ts';
import type { ListenAddress, Listener, ListenerEvents, Network } from '../../port/network.ts';
import { TLS_FAILED, type TlsSettings } from '../../port/tls.ts';
import { addressesOf, lookupForConnection } from '../host_addresses.ts';
import type { ForeignFunctions } from '../foreign_functions.ts';
import { countNothing } from '../system_calls.ts';
import type { CountSystemCall } from '../system_calls.ts';
import { TlsContext } from '../tls/context.ts';
import { TlsContexts } from '../tls/reloading.ts';
import { replacementProblem } from '../tls/replacement.ts';
import { bindAtOnce } from './bound_socket.ts';
import { Connection, type ConnectionTools } from './connection.ts';
import { descriptorLimit } from './descriptors.ts';
import { HandshakeQueue } from './handshake_queue.ts';
import type { SocketPaths } from './socket_proofs.ts';
import { TlsAcceptor } from './tls_acceptor.ts';
import { TlsConnection } from './tls_connection.ts';

/**
 * Whether several sockets can listen on one port (SO_REUSEPORT) and the kernel distributes the connections over them.
 */
const sharesPorts = ['linux', 'freebsd'].includes(process.platform);

/** Smaller pieces of a file cost less if they are copied. */
const SENT_FILE_BYTES_MIN = 768 * 1024;
/** Handing a connection over takes 30 to 60 µs of CPU time. Each later write then saves a few µs. */
const WRITES_PER_HAND_OVER = 200;

export interface NetworkOptions {
  readonly countSystemCall?: CountSystemCall;
  /** Is told when certificates are reloaded, refused, or about to expire. */
  readonly log?: Log | null;
  /** Whether connections try the addresses of a host name in the resolver's order, instead of a random one. */
  readonly keepsAddressOrder?: boolean;
  /** While this many descriptors are in use, `connect` fails with EMFILE. */
  readonly descriptorsInUseMax?: number;
  /** Without these two, the network uses only Node's public interface. */
  readonly socketPaths?: SocketPaths;
  readonly foreignFunctions?: ForeignFunctions | null;
}

/** Creates the TCP port of the calling thread. */
export function createNetwork(options: NetworkOptions = {}): Network {
  const { readsInPlace = false, hasDescriptors = false } = options.socketPaths ?? {};
  const foreign = hasDescriptors ? (options.foreignFunctions ?? null) : null;
  const count = options.countSystemCall ?? countNothing;
  const lookup = options.keepsAddressOrder === true ? undefined : lookupForConnection;
  const { descriptorsInUseMax } = options;
  const tools: ConnectionTools = { readsInPlace, hasDescriptors, foreign, count, lookup, descriptorsInUseMax };
  const contexts = new TlsContexts(options.log ?? null);
  const handshakes = new HandshakeQueue(foreign);
  return {
    sharesPorts,
    descriptorsMax: descriptorLimit(),
    sentFileBytesMin: foreign === null ? Infinity : SENT_FILE_BYTES_MIN,
    writesPerHandOver: foreign === null || !readsInPlace ? Infinity : WRITES_PER_HAND_OVER,
    checkTls: (tls, replaced) => {
      const context = TlsContext.load(tls);
      if (typeof context === 'string') return context;
      const old = replaced && contexts.of(replaced.settings).current();
      return replaced && old instanceof TlsContext ? replacementProblem(context, old, replaced) : null;
    },
    listen: (address, events) => new TcpListener(address, events, tools, contexts, handshakes),
    takeOver: (descriptor) => Connection.takenOver(descriptor, tools),
    connect: (host, port, events, tls) =>
      tls
        ? TlsConnection.connecting(host, port, events, contexts.of(tls).currentAsClient(), tools)
        : Connection.connecting(host, port, events, tools),
    // Called outside the promise, so that an exception in `found` ends this thread instead of being swallowed.
    addressesOf: (host, found) => void addressesOf(host).then((addresses) => setImmediate(found, addresses)),
  };
}

/** Shortest time between two reports of a failed `accept`. Without free descriptors it fails for every connection. */
const acceptFailureIntervalMs = 1000;

class TcpListener implements Listener {
  readonly #server: net.Server;
  readonly #events: ListenerEvents;
  readonly #contexts: TlsContexts;
  #acceptor: TlsAcceptor | null = null;
  #closed = false;
  #acceptFailureReportedMs = Number.NEGATIVE_INFINITY;

  constructor(
    address: ListenAddress,
    events: ListenerEvents,
    tools: ConnectionTools,
    contexts: TlsContexts,
    handshakes: HandshakeQueue,
  ) {
    this.#contexts = contexts;
    this.#events = events;
    this.#server = net.createServer({
      pauseOnConnect: true,
      allowHalfOpen: true,
      noDelay: true,
      keepAlive: true,
      // A paused stream reads on until it holds this many bytes, which count against no budget.
      ...(tools.readsInPlace ? {} : { highWaterMark: 1 }),
    });
    this.#server.on('listening', () => {
      if (!this.#closed) events.listening(portOf(this.#server));
    });
    this.#server.on('connection', (outer) => {
      tools.count('accept');
      if (this.#closed) outer.destroy();
      else if (this.#acceptor === null) events.accepted(Connection.accepted(outer, tools));
      else events.accepted(TlsConnection.accepted(outer, this.#acceptor, tools));
    });
    this.#server.on('error', (error: NodeJS.ErrnoException) => this.#failed(error));
    const acceptor = address.tls ? TlsAcceptor.open(contexts.of(address.tls), handshakes, events) : null;
    if (typeof acceptor === 'string') {
      setImmediate(() => this.#failed(Object.assign(new Error(acceptor), { code: TLS_FAILED })));
      return;
    }
    this.#acceptor = acceptor;
    const bound = bindAtOnce(address.host, address.port, address.shared && sharesPorts);
    if (bound instanceof Error) {
      setImmediate(() => this.#failed(bound));
      return;
    }
    if (bound !== null) {
      this.#server.listen(bound, address.backlog);
      return;
    }
    this.#server.listen({
      // Without a host Node listens on `::` for IPv4 and IPv6, or on `0.0.0.0` if the machine has no IPv6.
      ...(address.host === '' ? {} : { host: address.host }),
      port: address.port,
      backlog: address.backlog,
      exclusive: true,
      reusePort: address.shared && sharesPorts,
    });
  }

  configure(tls: TlsSettings): string | null {
    return this.#acceptor === null ? 'the listener has no TLS' : this.#acceptor.configure(this.#contexts.of(tls));
  }

  /** Frees the port at once. Node's 'close' event is not used, because it would wait for all connections to end. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#server.close();
    this.#acceptor?.close();
    setImmediate(() => this.#events.closed());
  }

  /**
   * Reports a failure to listen or to accept. If the process has no free descriptor, libuv accepts and closes the
   * waiting connections, so that the event loop does not spin.
   */
  #failed(error: NodeJS.ErrnoException): void {
    if (this.#closed) return;
    if (this.#server.listening) {
      const nowMs = performance.now();
      if (nowMs - this.#acceptFailureReportedMs < acceptFailureIntervalMs) return;
      this.#acceptFailureReportedMs = nowMs;
    }
    this.#events.failed(error.code ?? error.name, error.message);
  }
}

function portOf(server: net.Server): number {
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}
