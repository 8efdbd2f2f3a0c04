import { once } from 'node:events';
import { createServer as createHttpServer, type Server as HttpServer } from 'node:http';
import { createServer, type AddressInfo, type Socket } from 'node:net';

import { HTTP_LISTENER, type HttpConfig } from '../../config/http_config.ts';
import { addressesOf, listenAddressOf, withoutMapping } from '../../platform/host_addresses.ts';
import { bindAtOnce } from '../../platform/network/bound_socket.ts';
import { descriptorOf } from '../../platform/network/descriptors.ts';
import type { ReloadingContext } from '../../platform/tls/reloading.ts';
import { STORE_CHECK_MS } from '../../port/tls.ts';
import { isError, messageOf } from '../../platform/thrown_values.ts';
import type { Clock } from '../../port/clock.ts';
import type { Log } from '../../port/log.ts';
import { AuditLog } from '../../security/audit_log.ts';
import type { Connection, Connections } from './connections.ts';
import { exchange, HEADERS_MAX, refuse, type Application } from './exchange.ts';
import { Incoming } from './incoming.ts';

/** For the request line and all headers. A bearer token with hundreds of groups has 20 kB. */
export const HEADER_BYTES_MAX = 32 * 1024;

export interface ListenerOptions {
  readonly config: HttpConfig;
  readonly application: Application;
  readonly connections: Connections;
  readonly log: Log;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** For what a client can cause again and again. */
  readonly rareLog: Log;
}

export interface Listening {
  readonly port: number;
  /** Returns when its certificate expires, in milliseconds since 1970. Null without a certificate. */
  expiresMs(): number | null;
  /** Accepts no further connections. */
  close(): void;
}

/** Opens the port. Rejects with the error of the operating system. */
export async function listen(options: ListenerOptions): Promise<Listening> {
  const { config, connections, log, rareLog } = options;
  const { host, port } = config.listener!;
  const tls = config.tls && new (await import('../../platform/tls/reloading.ts')).ReloadingContext(config.tls, log);
  // Without this, a faulty renewal before the first connection would leave no certificate to keep. With `millrace.secure`,
  // the node may have yet to get its own.
  if (config.tls?.isFixed === false) tls!.current();
  const audit = new AuditLog(log, options.clock);
  const known = new WeakMap<object, Connection>();
  const parser = createParser(options, known);
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    socket.on('error', () => {});
    if (socket.remoteAddress === undefined) return void socket.destroy();
    const connection = connections.add(socket, withoutMapping(socket.remoteAddress), descriptorOf(socket));
    const serve = (stream: Socket): void => {
      known.set(stream, connection);
      connection.stream = stream;
      parser.emit('connection', stream.setMaxListeners(0));
      makePausable(stream);
    };
    if (tls === null) serve(socket);
    else refusePlainText(socket, connection, audit, () => secure(tls, socket, connection, serve, audit));
  });
  const address = host === '' ? '' : (listenAddressOf(await addressesOf(host)) ?? host);
  const bound = bindAtOnce(address, port, false);
  if (isError(bound)) throw bound;
  await once(server.listen(bound ?? { ...(address === '' ? {} : { host: address }), port }), 'listening');
  server.on('error', (error) => rareLog.warn('cannot accept an HTTP connection', { why: messageOf(error) }));
  const expiresMs = (): number | null => {
    const context = tls?.current();
    return typeof context === 'object' ? context.expiresMs : null;
  };
  // A store that is damaged later must not bring back an authority that was removed while no client connected.
  const timer = config.tls?.isFixed === false ? setInterval(() => tls!.current(), STORE_CHECK_MS).unref() : undefined;
  const close = (): void => {
    clearInterval(timer);
    server.close();
  };
  return { port: (server.address() as AddressInfo).port, expiresMs, close };
}

/**
 * Lets the parser read a connection as an ordinary stream. Otherwise it reads the handle directly, and can miss a pause for good.
 * Call this after the parser has got the connection.
 */
function makePausable(stream: Socket): void {
  // Node gives up the direct way for a listener of this event.
  stream.on('data', () => {});
  // A paused stream keeps an object for each piece, up to this many bytes. The socket of a TLS server has no option for it.
  (stream as Socket & { _readableState: { highWaterMark: number } })._readableState.highWaterMark = 256;
}

/** This server never listens. It gets the connections after their TLS handshake, and `Connection` has all deadlines. */
function createParser(
  { application, rareLog }: ListenerOptions,
  known: WeakMap<object, Connection>,
): HttpServer<typeof Incoming> {
  // Node would answer a request without Host by itself, past the limits. So `refuse` does that.
  const limits = {
    maxHeaderSize: HEADER_BYTES_MAX,
    insecureHTTPParser: false,
    keepAliveTimeout: 0,
    requireHostHeader: false,
  };
  const parser = createHttpServer({ ...limits, IncomingMessage: Incoming }, (incoming, outgoing) => {
    const connection = known.get(incoming.socket);
    connection?.enqueue(() => {
      // If an earlier response has ended the connection, this may be no request, but the body of another one.
      if (!incoming.socket.writable) return;
      outgoing.once('close', () => connection.answered());
      if (refuse(incoming, outgoing)) return;
      exchange(application, incoming, outgoing, connection).catch((error: unknown) => {
        rareLog.error('an HTTP response has failed', { why: messageOf(error) });
        connection.close(null);
      });
    });
  });
  // Node would answer the header Expect by itself, past the limits, and invite or read a body.
  for (const event of ['checkContinue', 'checkExpectation']) {
    parser.on(event, (...both) => parser.emit('request', ...both));
  }
  // Some versions of Node drop the headers beyond this, and with them perhaps the one that announces a body. So `refuse` must see one too many.
  parser.maxHeadersCount = HEADERS_MAX + 1;
  // Without this undocumented switch, Node cuts off the response to a client that has ended its own side, as netcat does.
  Object.assign(parser, { httpAllowHalfOpen: true });
  const rejected = new WeakSet<object>();
  return parser.on('clientError', ({ code }: NodeJS.ErrnoException, socket) => {
    const connection = known.get(socket);
    // The parser fails again on each further piece of a request whose response is on its way.
    if (rejected.has(socket)) return;
    const isMalformed = code?.startsWith('HPE_') === true;
    const [status, why] = PARSER_FAULTS[code ?? ''] ?? [BAD_REQUEST, 'the request is no valid HTTP'];
    const close = (): void => {
      connection?.close(isMalformed ? 'malformed' : null);
      socket.destroy();
    };
    if (!isMalformed || !socket.writable || connection?.isAnswering !== false) return close();
    rejected.add(socket);
    // TLS sends later than the call, so closing at once would lose the response. The deadline of the connection still runs.
    socket.write(lastResponse(status, why), close);
  });
}

const BAD_REQUEST = '400 Bad Request';
const PARSER_FAULTS: Readonly<Record<string, readonly [status: string, why: string]>> = {
  HPE_HEADER_OVERFLOW: ['431 Request Header Fields Too Large', 'the headers are too large, or too many'],
  HPE_INVALID_URL: [
    BAD_REQUEST,
    'the URL has a character that must be percent-encoded; curl does that with -G --data-urlencode',
  ],
};

/** Returns a whole response for a client whose request the parser has not passed on. `why` is ASCII. */
function lastResponse(status: string, why: string): string {
  const headers = `connection: close\r\ncontent-type: text/plain\r\ncontent-length: ${why.length + 1}`;
  return `HTTP/1.1 ${status}\r\n${headers}\r\n\r\n${why}\n`;
}

/** Tells a client that has used http:// what to do. The first bytes of any other client stay unread for `otherwise`. */
function refusePlainText(socket: Socket, connection: Connection, audit: AuditLog, otherwise: () => void): void {
  socket.once('readable', () => {
    const first = socket.read() as Buffer | null;
    if (first === null) return connection.close('tls');
    // A method begins with a capital letter, and a record of TLS with a control character.
    if (!/[A-Z]/.test(first.toString('latin1', 0, 1))) {
      socket.unshift(first);
      return otherwise();
    }
    const why = 'the client does not use TLS; give it a URL with https';
    audit.loginFailed(null, connection.address, HTTP_LISTENER, 'TLS', why);
    socket.write(lastResponse(BAD_REQUEST, 'this port needs TLS; use https:// instead of http://'));
    connection.close('tls');
  });
}

/** Performs the handshake with the certificate that the files have now. */
function secure(
  tls: ReloadingContext,
  socket: Socket,
  connection: Connection,
  serve: (stream: Socket) => void,
  audit: AuditLog,
): void {
  const failed = (why: string): void => {
    audit.loginFailed(null, connection.address, HTTP_LISTENER, 'TLS', why);
    connection.close('tls');
  };
  // With `millrace.secure`, a new node has no certificate until it has reached its cluster.
  const context = tls.current();
  if (typeof context === 'string') return failed(context);
  context.accept(socket, {
    secured(stream, peerSubject) {
      connection.peerSubject = peerSubject;
      serve(stream);
    },
    failed,
  });
}
