import type { IncomingMessage } from 'node:http';
import type { TLSSocket } from 'node:tls';

import type { OtlpConfig } from '../../config/telemetry_config.ts';
import { readServerSafely } from '../../platform/tls/peers.ts';
import type { PostOutcome } from './export_queue.ts';
import { BYTES, fieldsOf, messagesOf, tag, VARINT } from './protobuf.ts';

/** Number of requests that Node has not ended. Each holds a descriptor, even after its timeout. */
let openRequests = 0;

/** Makes one request of OTLP/HTTP. It never rejects, and follows no redirect. */
export async function postOtlp(
  { endpoint, headers, timeoutMs }: Pick<OtlpConfig, 'endpoint' | 'headers' | 'timeoutMs'>,
  signal: 'metrics' | 'traces',
  body: Uint8Array,
): Promise<PostOutcome> {
  if (openRequests >= OPEN_REQUESTS_MAX) return { status: 0, why: STUCK, retryAfterMs: 0 };
  const timeout = AbortSignal.timeout(timeoutMs);
  try {
    const url = new URL(`${endpoint}/v1/${signal}`);
    // `fetch` would load a second HTTP client, which takes several MiB.
    const { request } = process.getBuiltinModule(url.protocol === 'https:' ? 'node:https' : 'node:http');
    const own = { 'content-type': 'application/x-protobuf', 'content-length': body.length };
    const options = { method: 'POST', headers: { 'user-agent': 'millrace', ...headers, ...own }, signal: timeout };
    return await new Promise((resolve, reject) => {
      const sent = request(url, options, (response) => {
        let received = Buffer.alloc(0);
        response.on('data', (chunk: Buffer) => {
          if (received.length < RESPONSE_BYTES_MAX) received = Buffer.concat([received, chunk]);
        });
        response.on('close', () => resolve(outcomeOf(response, received)));
      });
      // Node ignores the signal while TLS begins in a proxy's tunnel, and offers no way to close that connection.
      const giveUp = (): void => {
        if (sent.socket === null) reject(new Error('no connection'));
      };
      timeout.addEventListener('abort', giveUp);
      openRequests++;
      sent.once('close', () => {
        openRequests--;
        timeout.removeEventListener('abort', giveUp);
      });
      sent.on('error', reject).on('upgrade', (_, socket) => {
        socket.destroy();
        reject(new Error('the endpoint has switched to another protocol'));
      });
      if (url.protocol === 'https:') sent.on('socket', (socket) => readServerSafely(socket as TLSSocket));
      sent.end(body);
    });
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    const why = timeout.aborted ? `no response within ${timeoutMs} ms` : message || (code ?? 'unknown error');
    return { status: 0, why: explain(why, code), retryAfterMs: 0 };
  }
}

/** Replaces the errors of a wrong port or scheme, whose texts do not show the mistake. */
function explain(why: string, code: string | undefined): string {
  if (code === 'HPE_INVALID_CONSTANT') return NO_HTTP;
  return why.includes('wrong version number') ? NO_TLS : why;
}

function outcomeOf({ statusCode: status = 0, headers }: IncomingMessage, body: Buffer): PostOutcome {
  const retryAfterMs = 1000 * Number(headers['retry-after']) || 0;
  const isProtobuf = headers['content-type']?.startsWith('application/x-protobuf') === true;
  if (status >= 200 && status < 300) {
    const { number: rejected, message } = remarkOf(isProtobuf ? messagesOf(body, 1) : []);
    return { status, why: rejected > 0 ? `it has rejected ${rejected} spans or values: ${message}` : '', retryAfterMs };
  }
  // Prometheus explains itself in plain text.
  const isText = headers['content-type']?.startsWith('text/plain') === true;
  const message = isText
    ? body.toString('utf8', 0, MESSAGE_LENGTH_MAX).trim()
    : remarkOf(isProtobuf ? [body] : []).message;
  return { status, why: `HTTP status ${status}${message === '' ? '' : `: ${message}`}`, retryAfterMs };
}

/** Reads a `Status` or a `partial_success`, as far as it is well formed. Both have a number and then a message. */
function remarkOf(parts: Iterable<Uint8Array>): { readonly number: number; readonly message: string } {
  const remark = { number: 0, message: '' };
  try {
    for (const part of parts) {
      for (const [found, reader] of fieldsOf(part)) {
        if (found === tag(1, VARINT)) remark.number = Number(reader.int64());
        else if (found === tag(2, BYTES)) remark.message = reader.string().slice(0, MESSAGE_LENGTH_MAX);
      }
    }
  } catch {
    // The HTTP status holds whatever the body is.
  }
  return remark;
}

const NO_HTTP = 'it does not speak HTTP/1.1; a collector usually has gRPC on port 4317, and HTTP on 4318';
const NO_TLS = 'it does not speak TLS; turn that on in the collector, or begin the URL with http://';
const OPEN_REQUESTS_MAX = 32;
const STUCK = `a proxy keeps ${OPEN_REQUESTS_MAX} connections open without passing on a response; restart the proxy`;
const RESPONSE_BYTES_MAX = 64 * 1024;
const MESSAGE_LENGTH_MAX = 300;
