import { deepEqual, equal, match } from 'node:assert/strict';
import http from 'node:http';
import { test } from 'node:test';
import { postOtlp } from '../../../src/http/telemetry/otlp_post.ts';
import { field, startReceiver } from './otlp.ts';

const post = (endpoint: string, timeoutMs = 60_000) =>
  postOtlp({ endpoint, headers: {}, timeoutMs }, 'metrics', Buffer.from('a'));

test('a redirect is not followed, and Retry-After is read', async () => {
  using receiver = await startReceiver((response) =>
    response.writeHead(307, { location: '/elsewhere', 'retry-after': '3' }).end('text'),
  );
  deepEqual(await post(receiver.url), { status: 307, why: 'HTTP status 307', retryAfterMs: 3000 });
  equal(receiver.received.length, 1);
});

test('an endpoint that hangs up, stays silent or has no TLS gives an outcome', async () => {
  using rude = await startReceiver((response) => response.destroy());
  using silent = await startReceiver(() => {});
  equal((await post(rude.url)).status, 0);
  equal((await post(silent.url, 20)).why, 'no response within 20 ms');
  const withoutTls = await post(rude.url.replace('http', 'https'));
  equal(withoutTls.status, 0);
  match(withoutTls.why, /^it does not speak TLS/);
  equal(rude.received.length, 1);
});

test('a port for gRPC is recognised', async () => {
  const settingsOfHttp2 = Buffer.from('000000040000000000', 'hex');
  using grpc = await startReceiver((response) => response.socket!.end(settingsOfHttp2));
  match((await post(grpc.url)).why, /HTTP on 4318/);
});

test('the outcome has the reason that the endpoint gives, also if it takes a part of the request', async () => {
  const PROTOBUF = 'application/x-protobuf';
  const remark = (number: number): Buffer => Buffer.concat([Buffer.from([8, number]), field(2, 'too old')]);
  for (const [status, type, body, why] of [
    [200, PROTOBUF, field(1, remark(3)), 'it has rejected 3 spans or values: too old'],
    [200, PROTOBUF, field(1, remark(0)), ''],
    [200, PROTOBUF, '{}', ''],
    [400, PROTOBUF, remark(3), 'HTTP status 400: too old'],
    [400, 'text/plain; charset=utf-8', 'too old\n', 'HTTP status 400: too old'],
    [502, 'text/html', '<html>', 'HTTP status 502'],
  ] as const) {
    using receiver = await startReceiver((response) => response.writeHead(status, { 'content-type': type }).end(body));
    deepEqual(await post(receiver.url), { status, why, retryAfterMs: 0 });
  }
});

test('requests that never get a connection time out, and do not pile up', { timeout: 10_000 }, async (t) => {
  using receiver = await startReceiver((response) => response.end());
  const tunnels: ((error: Error) => void)[] = [];
  const connect = (_options: unknown, done: (error: Error) => void): undefined => void tunnels.push(done);
  const { mock } = t.mock.method(http.globalAgent, 'createConnection', connect as never);
  for (let at = 0; at < 32; at++) equal((await post(receiver.url, 1)).why, 'no response within 1 ms');
  match((await post(receiver.url)).why, /restart the proxy/);
  mock.restore();
  for (const fail of tunnels) fail(new Error('closed'));
  await new Promise((resolve) => setImmediate(resolve));
  equal((await post(receiver.url)).status, 200);
});
