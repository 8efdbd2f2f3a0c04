import { setTimeout as sleep } from 'node:timers/promises';
import type { TLSSocket } from 'node:tls';

import { visibleText } from '../../base/visible_text.ts';
import { addressText, isEveryAddress, isLoopback, parseAddress } from '../../config/address.ts';
import { readServerSafely } from '../../platform/tls/peers.ts';
import type { Output } from '../common/output.ts';

export interface CheckOptions {
  readonly url?: string;
  readonly started?: boolean;
  readonly ready?: boolean;
  readonly roll?: boolean;
  /** In seconds. */
  readonly wait?: number;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Runs `millrace health check`, and returns its exit code. */
export async function checkHealth(options: CheckOptions, environment: Environment, output: Output): Promise<number> {
  const url = probeUrl(options, environment);
  if (typeof url === 'string') {
    output.complain(`error: ${visibleText(url)}\n`);
    return 2;
  }
  const endMs = performance.now() + (options.wait ?? 0) * 1000;
  for (let told = ''; ;) {
    const { isOk, reason } = await ask(url);
    if (isOk || performance.now() >= endMs) {
      output.say(`${visibleText(reason)}\n`);
      return isOk ? 0 : 1;
    }
    if (reason !== told) output.complain(`${reason.startsWith('waiting') ? '' : 'waiting: '}${visibleText(reason)}\n`);
    told = reason;
    await sleep(PAUSE_MS);
  }
}

/** Returns the URL of the question, or what is wrong with the options. */
export function probeUrl({ url, started, ready, roll }: CheckOptions, environment: Environment): URL | string {
  if ([started, ready, roll].filter(Boolean).length > 1) return 'give only one of --started, --ready and --roll';
  const path = roll ? '/readyz?roll=1' : ready ? '/readyz' : started ? '/startupz' : '/livez';
  if (url !== undefined) {
    const base = URL.parse(url);
    // A path would name a question too, and perhaps another one than the options.
    const isPlain = base !== null && /^https?:$/.test(base.protocol) && base.href === `${base.origin}/`;
    return isPlain ? new URL(path, base) : '--url must be http://host:port or https://host:port, without a path';
  }
  const listener = environment['MILLRACE_HTTP_LISTENER']?.trim() ?? '127.0.0.1:9404';
  const address = parseAddress(listener.replace(/^:/, '0.0.0.0:'));
  if (address === null || address.port === 0) return `MILLRACE_HTTP_LISTENER = "${listener}" names no port; give --url`;
  const host = address.host === '::' ? '::1' : isEveryAddress(address.host) ? '127.0.0.1' : address.host;
  const scheme = environment['MILLRACE_HTTP_TLS_ENABLE']?.trim().toLowerCase() === 'true' ? 'https' : 'http';
  const base = `${scheme}://${addressText({ host, port: address.port })}`;
  return URL.parse(path, base) ?? `MILLRACE_HTTP_LISTENER = "${listener}" cannot be part of a URL; give --url`;
}

interface Answer {
  readonly isOk: boolean;
  readonly reason: string;
}

async function ask(url: URL): Promise<Answer> {
  const { get } = url.protocol === 'https:' ? await import('node:https') : await import('node:http');
  // A node's certificate seldom names loopback, and nobody else can be in between there.
  const rejectUnauthorized = !isLoopback(url.hostname.replace(/^\[|\]$/g, ''));
  const signal = AbortSignal.timeout(RESPONSE_MS_MAX);
  const { promise, resolve } = Promise.withResolvers<Answer>();
  const failed = (error: NodeJS.ErrnoException): void => {
    const why = signal.aborted ? `nothing came for ${RESPONSE_MS_MAX / 1000} s` : (error.code ?? error.message);
    const advice = ADVICE[why] ?? ADVICE[`${url.protocol} ${why}`];
    resolve({ isOk: false, reason: `no response from ${url.origin}: ${why}${advice ? `; ${advice}` : ''}` });
  };
  const query = new URL(url);
  query.searchParams.set('format', 'json');
  const sent = get(query, { signal, rejectUnauthorized, agent: false }, (response) => {
    let body = '';
    const finish = (): void => resolve(answerOf(response.statusCode, body, url));
    response.setEncoding('utf8').on('error', failed).on('end', finish);
    response.on('data', (text: string) => {
      if ((body += text).length <= BODY_LENGTH_MAX) return;
      finish();
      response.destroy();
    });
  }).on('error', failed);
  if (url.protocol === 'https:') sent.on('socket', (socket) => readServerSafely(socket as TLSSocket));
  return promise;
}

/** Another server that answers every path with 200 must not pass for a healthy node. */
function answerOf(status: number | undefined, body: string, { origin, protocol }: URL): Answer {
  try {
    const { ok, reason } = JSON.parse(body) as { readonly ok: unknown; readonly reason: unknown };
    if (typeof ok === 'boolean' && typeof reason === 'string') return { isOk: ok && status === 200, reason };
  } catch {
    // The text below says it.
  }
  const advice = protocol === 'http:' && status === 400 ? `; ${USE_HTTPS}` : '';
  return {
    isOk: false,
    reason: `${origin} responds with status ${status}, but not with the health of a node${advice}`,
  };
}

const USE_HTTPS = 'if the node has millrace.http.tls.enable, give --url with https';
const UNKNOWN_AUTHORITY = 'set NODE_EXTRA_CA_CERTS to a file with the authority of its certificate';
/** By the code of the error. This command does not read the start file of the node, so it may ask in the wrong way. */
const ADVICE: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'if the node runs, give its millrace.http.listener with --url',
  'http: ECONNRESET': 'give --url the port of millrace.http.listener, not one for clients or controllers',
  'https: EPROTO': 'unless the node has millrace.http.tls.enable, give --url with http',
  SELF_SIGNED_CERT_IN_CHAIN: UNKNOWN_AUTHORITY,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNKNOWN_AUTHORITY,
};
const PAUSE_MS = 500;
/** A node answers `--roll` within seven seconds. */
const RESPONSE_MS_MAX = 10_000;
const BODY_LENGTH_MAX = 65_536;
