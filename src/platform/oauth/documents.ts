import { accessSync, constants, createReadStream } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { connect, type Socket } from 'node:net';
import { assert } from '../../base/assert.ts';
import type { DocumentRequest, FetchedDocument } from '../../port/oauth.ts';
import type { TlsSettings } from '../../port/tls.ts';
import { withinBudget, type PoolBudget } from '../disk/pool_budget.ts';
import { TlsContext } from '../tls/context.ts';
import { describeFailure } from '../tls/reasons.ts';
import { stampOf } from '../tls/stores.ts';

const DOCUMENT_BYTES_MAX = 1024 * 1024;

/** Throws if the file cannot be read, or the URL or the stores of TLS cannot be used. */
export function checkDocument(request: DocumentRequest): void {
  const path = pathOf(request.url);
  if (path !== null) accessSync(path, constants.R_OK);
  else if (!URL.canParse(request.url)) throw new Error('the URL is malformed');
  else if (request.tls !== null) contextOf(request.tls);
}

export interface FileReads {
  /** The outcomes of the reads that the system has not ended yet, by their paths. */
  readonly open: Map<string, Promise<string>>;
  /** Limits the reads of all shards together, because a node can have more shards than libuv's pool has threads. */
  readonly budget: PoolBudget | undefined;
}

/** Reads a file, or makes one request on a connection of its own. */
export async function fetchDocument(
  request: DocumentRequest,
  closed: AbortSignal,
  reads: FileReads,
): Promise<FetchedDocument> {
  const timeout = AbortSignal.timeout(Math.min(request.timeoutMs, 0x7fff_ffff));
  const signal = AbortSignal.any([closed, timeout]);
  const explained = (error: unknown): unknown =>
    timeout.aborted ? new Error(`it took longer than ${request.timeoutMs} ms`) : error;
  try {
    const path = pathOf(request.url);
    if (path !== null) {
      return { status: 200, text: await (reads.open.get(path) ?? beginRead(path, signal, reads, explained)) };
    }
    const response = await send(request, signal);
    return { status: response.statusCode ?? 0, text: await textOf(response) };
  } catch (error) {
    throw explained(error);
  }
}

/**
 * Reads a file, and shares the outcome until the system has ended the read. No signal ends a read on a mount that hangs,
 * and each further one would block another thread of libuv's pool, which the disks need too.
 */
function beginRead(
  path: string,
  signal: AbortSignal,
  reads: FileReads,
  explained: (error: unknown) => unknown,
): Promise<string> {
  signal.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const reading = withinBudget(reads.budget, () => textOf(createReadStream(path)));
  const giveUp = (): void => reject(explained(signal.reason));
  const forget = (): void => {
    signal.removeEventListener('abort', giveUp);
    reads.open.delete(path);
  };
  signal.addEventListener('abort', giveUp);
  reads.open.set(path, promise);
  void reading.finally(forget).then(resolve, reject);
  return promise;
}

/** Returns one line. The error of a host with several addresses has only a code. */
export function reasonOf(error: unknown): string {
  const { message, code } = error as NodeJS.ErrnoException;
  // With TLS 1.3, a server refuses the certificate of a client only after the handshake.
  if (String(code).startsWith('ERR_SSL_')) return describeFailure(error as Error);
  return (message || code || 'unknown error').split('\n')[0]!;
}

async function send(
  { url: text, tls, form, authorization }: DocumentRequest,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const url = new URL(text);
  const socket = await open(url, tls, signal);
  const headers = {
    host: url.host,
    // Kubernetes serves its keys only with their own media type (RFC 7517, 8.5).
    accept: form === undefined ? 'application/json, application/jwk-set+json' : 'application/json',
    'user-agent': 'millrace',
    'cache-control': 'no-cache',
    ...(form === undefined ? {} : { 'content-type': 'application/x-www-form-urlencoded' }),
    ...(authorization === undefined ? {} : { authorization }),
  };
  const method = form === undefined ? 'GET' : 'POST';
  const options = { method, path: url.pathname + url.search, headers, signal, createConnection: () => socket };
  const request = process.getBuiltinModule('node:http').request(options);
  return new Promise((resolve, reject) => {
    request.on('response', resolve).on('error', reject);
    // After the status 101, Node reports neither a response nor an error, and ignores the signal.
    request.on('close', () => reject(new Error('the server has sent no document')));
    request.end(form && new URLSearchParams(form).toString());
  });
}

/** An issuer's certificate is judged by the same code as that of another node. */
function open(url: URL, tls: TlsSettings | null, signal: AbortSignal): Promise<Socket> {
  const isSecure = url.protocol === 'https:';
  assert(isSecure === (tls !== null), 'a request has settings of TLS if its URL asks for it');
  const context = tls && contextOf(tls);
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const raw = connect({ host, port: Number(url.port) || (isSecure ? 443 : 80), signal });
  return new Promise((resolve, reject) => {
    const failed = (reason: string): void => {
      raw.destroy();
      reject(new Error(reason));
    };
    raw.on('error', reject).on('close', () => reject(new Error('the server has closed the connection')));
    raw.on('connect', () =>
      context === null ? resolve(raw) : context.connect(raw, host, { secured: resolve, failed }),
    );
  });
}

/** Decrypting a store can take tens of milliseconds, so a context serves until its files change. */
const contexts = new WeakMap<TlsSettings, { readonly stamp: string; readonly context: TlsContext }>();

function contextOf(tls: TlsSettings): TlsContext {
  const stamp = `${stampOf(tls.keys)} ${stampOf(tls.trust)}`;
  const known = contexts.get(tls);
  const context = known?.stamp === stamp ? known.context : TlsContext.load(tls);
  if (typeof context === 'string') throw new Error(context);
  contexts.set(tls, { stamp, context });
  return context;
}

async function textOf(stream: AsyncIterable<Buffer>): Promise<string> {
  const pieces: Buffer[] = [];
  let bytes = 0;
  for await (const piece of stream) {
    bytes += piece.length;
    if (bytes > DOCUMENT_BYTES_MAX) throw new Error('the document is larger than 1 MiB');
    pieces.push(piece);
  }
  // The decoder drops a byte order mark, which `JSON.parse` refuses.
  return new TextDecoder().decode(Buffer.concat(pieces));
}

/** Returns null unless the URL names a file. */
function pathOf(url: string): string | null {
  const path = /^file:(?:\/\/(?:localhost)?(?=\/))?(.*)$/is.exec(url)?.[1];
  return path === undefined ? null : decodeURIComponent(path);
}
