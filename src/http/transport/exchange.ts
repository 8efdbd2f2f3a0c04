import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';

import type { Connection } from './connections.ts';

/** Who has sent a request. Hono passes it on as `context.env`. */
export interface Caller {
  readonly connection: Connection;
  readonly headers: IncomingHttpHeaders;
}

/** Answers a GET request. The request has only `url`, `method` and `headers.get`. */
export type Application = (request: Request, caller: Caller) => Response | Promise<Response>;

/** Answers one request. Rejects if the body of the response fails, which the client must then not take for complete. */
export async function exchange(
  application: Application,
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  connection: Connection,
): Promise<void> {
  const { headers, method, url } = incoming;
  const get = (name: string): string | null => headers[name.toLowerCase()]?.toString() ?? null;
  const request = { method: 'GET', url: `http://node${url}`, headers: { get } } as Request;
  const response = await application(request, { connection, headers });
  // Node's class has a stream as its body. The light one has what it was given.
  const body = response.body as AsyncIterable<Uint8Array> | Uint8Array | string | null;
  outgoing.statusCode = response.status;
  for (const [name, value] of [...COMMON_HEADERS, ...response.headers]) outgoing.setHeader(name, value);
  // Node discards the bytes that have arrived behind such a request, and would go on in the middle of another.
  if (headers.upgrade !== undefined) outgoing.setHeader('connection', 'close');
  if (body === null || method === 'HEAD') return void outgoing.end();
  if (typeof body === 'string' || body instanceof Uint8Array) return void outgoing.end(body);
  for await (const piece of body) if (piece.length > 0 && !(await send(piece, incoming, outgoing))) return;
  outgoing.end();
}

/**
 * Answers a request that no route may see, and returns whether it has. Nothing follows on its connection. No request has a
 * body, so a proxy and this node cannot disagree on where the next request begins.
 */
export function refuse({ method, url, headers }: IncomingMessage, outgoing: ServerResponse): boolean {
  const answer = (status: number, why: string, more = {}): boolean => {
    outgoing.writeHead(status, { ...Object.fromEntries(COMMON_HEADERS), connection: 'close', ...more }).end(`${why}\n`);
    return true;
  };
  if (method !== 'GET' && method !== 'HEAD') return answer(405, 'only GET and HEAD are served', { allow: 'GET, HEAD' });
  if (headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0) {
    return answer(400, 'a request must not have a body');
  }
  return url?.startsWith('/') === true ? false : answer(400, 'the path must begin with a slash; this is no proxy');
}

/** Resolves once the memory of a piece is no longer needed, or to false if the connection has closed. */
function send(piece: Uint8Array, { socket }: IncomingMessage, outgoing: ServerResponse): Promise<boolean> | false {
  if (socket.destroyed) return false;
  return new Promise((resolve) => {
    const wake = (): void => {
      socket.off('close', wake);
      resolve(!socket.destroyed);
    };
    // A response that waits behind another one hears nothing of the end.
    socket.on('close', wake);
    outgoing.write(piece, wake);
  });
}

/** Names that users have chosen are in the bodies, so a browser must never take one for a page. */
const COMMON_HEADERS = [
  ['content-type', 'text/plain; charset=utf-8'],
  ['x-content-type-options', 'nosniff'],
  ['cache-control', 'no-store'],
] as const;
