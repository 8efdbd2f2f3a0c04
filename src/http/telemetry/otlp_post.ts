import type { OtlpConfig } from '../../config/telemetry_config.ts';
import type { PostOutcome } from './export_queue.ts';

/** Makes one request of OTLP/HTTP. It never rejects, and follows no redirect. */
export async function postOtlp(
  { endpoint, headers, timeoutMs }: Pick<OtlpConfig, 'endpoint' | 'headers' | 'timeoutMs'>,
  signal: 'metrics' | 'traces',
  body: Uint8Array,
): Promise<PostOutcome> {
  const timeout = AbortSignal.timeout(timeoutMs);
  try {
    const url = new URL(`${endpoint}/v1/${signal}`);
    // `fetch` would load a second HTTP client, which takes several MiB.
    const { request } = process.getBuiltinModule(url.protocol === 'https:' ? 'node:https' : 'node:http');
    const own = { 'content-type': 'application/x-protobuf', 'content-length': body.length };
    const options = { method: 'POST', headers: { 'user-agent': 'millrace', ...headers, ...own }, signal: timeout };
    return await new Promise((resolve, reject) => {
      const sent = request(url, options, (response) => {
        const status = response.statusCode ?? 0;
        const retryAfterMs = 1000 * Number(response.headers['retry-after']) || 0;
        response.on('close', () => resolve({ status, why: `HTTP status ${status}`, retryAfterMs })).resume();
      });
      sent.on('error', reject).on('upgrade', (_, socket) => {
        socket.destroy();
        reject(new Error('the endpoint has switched to another protocol'));
      });
      sent.end(body);
    });
  } catch (error) {
    const { message, code } = error as NodeJS.ErrnoException;
    const why = timeout.aborted ? `no response within ${timeoutMs} ms` : message || (code ?? 'unknown error');
    return { status: 0, why, retryAfterMs: 0 };
  }
}
