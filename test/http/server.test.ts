import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import type { HttpPart } from '../../src/http/http_part.ts';
import { SCRAPES_MAX } from '../../src/http/scrapes.ts';
import { FIRST_REQUEST_MS_MAX, PIPELINED_MAX, RESPONSE_MS_MAX } from '../../src/http/transport/connections.ts';
import { HEADERS_MAX } from '../../src/http/transport/exchange.ts';
import { HEADER_BYTES_MAX } from '../../src/http/transport/listener.ts';
import { gauge } from '../../src/metrics/metric.ts';
import { createAuthority, issueCertificate } from '../../src/platform/tls/certificates.ts';
import { fileWith } from '../platform/tls/fixtures.ts';
import { connectTo, get, restOf } from './http_client.ts';
import { imageWithBroker, NAMED, smallServer } from './small_server.ts';

const request = (path: string, more = ''): string => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n${more}\r\n`;

test('the server answers GET and HEAD, names its paths, and counts its responses', async (t) => {
  const { url } = await smallServer(t);
  const alive = await get(`${url}/livez`);
  deepEqual([alive.status, alive.body, alive.headers['x-content-type-options']], [200, 'alive', 'nosniff']);
  const head = await get(`${url}/metrics`, { method: 'HEAD' });
  deepEqual([head.status, head.body], [200, '']);
  match(head.headers['content-type']!, /^text\/plain; version=0\.0\.4/);
  const lost = await get(`${url}/%zz/<b>`);
  deepEqual([lost.status, lost.body], [404, 'this node serves /metrics, /livez, /events\n']);
  equal((await get(`${url}/%65vents`)).status, 404);
  const { body } = await get(`${url}/metrics`);
  match(body, /^named\{topic="orders"\} 1$/m);
  match(body, /^millrace_http_responses_total\{path="other",code="404"\} 2$/m);
});

test('a malformed request, or one with a body, gets one response, and nothing behind it is served', async (t) => {
  const { url } = await smallServer(t);
  const padding = Array.from({ length: HEADERS_MAX - 2 }, (_, at) => `h${at}: 1\r\n`).join('');
  const hidden = request('/livez');
  const cases: readonly (readonly [string, RegExp])[] = [
    [request('/events', `Content-Length: ${hidden.length}\r\n`) + hidden, /^HTTP\/1.1 400/],
    [request('/events', `${padding}Content-Length: 1\r\n`) + 'x', /^HTTP\/1.1 400/],
    [request('/events', `${padding}a: 1\r\nContent-Length: 1\r\n`) + 'x', /^HTTP\/1.1 431/],
    [request('/events', `${padding.repeat(10)}Content-Length: 1\r\n`) + 'x', /^HTTP\/1.1 431/],
    [request('/events', 'Host: other\r\n'), /^HTTP\/1.1 400.*only one header Host/s],
    [`${request('/events', 'Transfer-Encoding: chunked\r\n')}0\r\n\r\n`, /^HTTP\/1.1 400/],
    [`${request('/events', 'Content-Length: 4\r\nTransfer-Encoding: chunked\r\n')}0\r\n\r\n`, /^HTTP\/1.1 400/],
    [request('/events', 'Expect: more\r\nContent-Length: 1\r\n') + 'x', /^HTTP\/1.1 400/],
    [request('/events', 'Expect: 100-continue\r\nContent-Length: 1\r\n') + 'x', /^HTTP\/1.1 400/],
    [request('/events', 'Transfer-Encoding : chunked\r\n'), /^HTTP\/1.1 400/],
    [request('/events', `Cookie: ${'x'.repeat(HEADER_BYTES_MAX)}\r\n`), /^HTTP\/1.1 431/],
    [request('/events?who=M\xc3\xbcller'), /^HTTP\/1.1 400.*percent-encoded/s],
    [request('http://localhost/events'), /^HTTP\/1.1 400/],
    [request('/events').replace('GET', 'DELETE'), /^HTTP\/1.1 405.*allow: GET, HEAD/s],
    ['CONNECT localhost:1 HTTP/1.1\r\n\r\n', /^$/],
    ['\x16\x03\x01\x02\x00', /^HTTP\/1.1 400/],
  ];
  for (const [bytes, expected] of cases) {
    const socket = await connectTo(url);
    socket.write(bytes + hidden, 'latin1');
    const received = await restOf(socket);
    match(received, expected);
    doesNotMatch(received, /\nalive|private|.HTTP\/1/s);
  }
  doesNotMatch((await get(`${url}/metrics`)).body, /path="\/(?:livez|events)"/);
});

test('a request for another protocol is answered, and is the last of its connection', async (t) => {
  const { url } = await smallServer(t);
  const { body, headers } = await get(`${url}/livez`, { headers: { connection: 'upgrade', upgrade: 'h2c' } });
  equal(`${body} ${headers.connection}`, 'alive close');
});

test('requests that were sent ahead run in turn, and none runs behind the last response', async (t) => {
  const steps: string[] = [];
  const respond = async (): Promise<Response> => {
    steps.push('begin');
    // Meanwhile, the server reads all that was sent before.
    await get(`${url}/livez`);
    steps.push('end');
    return new Response('done');
  };
  const { url } = await smallServer(t, '', { parts: [{ routes: [{ path: '/slow', access: 'health', respond }] }] });
  const [patient, switching] = [await connectTo(url), await connectTo(url)];
  patient.write(request('/slow') + request('/slow', 'Connection: close\r\n'));
  await restOf(patient);
  deepEqual(steps.splice(0), ['begin', 'end', 'begin', 'end']);
  switching.write(request('/slow', 'Upgrade: h2c\r\n') + request('/slow'));
  await restOf(switching);
  deepEqual(steps, ['begin', 'end']);
});

test('a client may send some requests ahead, but not many', async (t) => {
  const { url } = await smallServer(t);
  const [modest, greedy] = [await connectTo(url), await connectTo(url)];
  modest.write(request('/livez').repeat(PIPELINED_MAX - 1) + request('/livez', 'Connection: close\r\n'));
  equal((await restOf(modest)).match(/\nalive/g)?.length, PIPELINED_MAX);
  greedy.write(request('/livez').repeat(PIPELINED_MAX + 1));
  await restOf(greedy);
  match((await get(`${url}/metrics`)).body, /dropped_connections_total\{reason="pipelined"\} 1/);
});

test('a request without Host is refused, and those behind it count', async (t) => {
  const { url } = await smallServer(t);
  const [single, greedy] = [await connectTo(url), await connectTo(url)];
  const bare = 'GET /livez HTTP/1.1\r\n\r\n';
  single.write(bare);
  match(await restOf(single), /^HTTP\/1\.1 400 .*needs the header Host/s);
  greedy.write(bare.repeat(PIPELINED_MAX + 1));
  await restOf(greedy);
  match((await get(`${url}/metrics`)).body, /dropped_connections_total\{reason="pipelined"\} 1/);
});

test('requests behind a refused one count too', async (t) => {
  const { url } = await smallServer(t);
  const greedy = await connectTo(url);
  greedy.write(request('/livez').replace('GET', 'DELETE') + request('/livez').repeat(PIPELINED_MAX));
  await restOf(greedy);
  match((await get(`${url}/metrics`)).body, /dropped_connections_total\{reason="pipelined"\} 1/);
});

test('a client that ends its side after the request gets the whole response', async (t) => {
  const large: HttpPart = {
    *collect(exposition) {
      exposition.begin(NAMED);
      for (let count = 0; count < 80; count++) yield exposition.sample(count, 'x'.repeat(100_000));
    },
  };
  const { url } = await smallServer(t, '', { parts: [large] });
  const socket = await connectTo(url);
  socket.end(request('/metrics'));
  match((await restOf(socket)).slice(-100), /collect_failures_total 0\n\r\n0\r\n\r\n$/);
});

test('a client that does not finish its request is disconnected', async (t) => {
  const { url, clock } = await smallServer(t);
  const socket = await connectTo(url);
  socket.write('GET /livez HTTP/1.1\r\n');
  // Connections are accepted in their order.
  await get(`${url}/livez`);
  clock.pass(FIRST_REQUEST_MS_MAX);
  equal(await restOf(socket), '');
});

test('clients that do not read hold a bounded number of scrapes, for a bounded time', async (t) => {
  const name = 'x'.repeat(100_000);
  let running = 0;
  let changed = (): void => {};
  const endless: HttpPart = {
    *collect(exposition) {
      running++;
      try {
        for (exposition.begin(NAMED); ; yield) exposition.sample(1, name);
      } finally {
        running--;
        changed();
      }
    },
  };
  const downTo = (count: number): Promise<void> =>
    new Promise((resolve) =>
      (changed = () => {
        if (running === count) resolve();
      })(),
    );
  const { url, clock } = await smallServer(t, '', { parts: [endless] });
  for (let count = 0; count <= SCRAPES_MAX; count++) {
    const socket = await connectTo(url);
    t.after(() => socket.destroy());
    socket.write(request('/metrics'));
    await once(socket, 'readable');
  }
  await downTo(SCRAPES_MAX);
  equal((await get(`${url}/livez`)).status, 200);
  clock.pass(RESPONSE_MS_MAX);
  await downTo(0);
});

test('a part that fails loses only its own metrics, and a route only its request', async (t) => {
  const fail = (): never => {
    throw new Error('broken');
  };
  const parts: HttpPart[] = [{ collect: fail, routes: [{ path: '/fail', access: 'health', respond: fail }] }];
  const { url, lines } = await smallServer(t, '', { parts });
  await get(`${url}/metrics`);
  match((await get(`${url}/metrics`)).body, /^named\{.*^millrace_http_collect_failures_total 2$/ms);
  equal((await get(`${url}/fail`)).status, 500);
  deepEqual(
    lines.map((line) => line.replace(/^.*? http: /, '')),
    ['some metrics are missing from a scrape why=broken\n', 'an HTTP request has failed path=/fail why=broken\n'],
  );
});

test('TLS follows its key store, and takes a client certificate as a login without demanding one', async (t) => {
  const authorityOf = (name: string) => createAuthority({ subject: `CN=${name}`, validDays: 90 });
  const [first, second] = [await authorityOf('first'), await authorityOf('second')];
  const issue = async (authority: typeof first, name: string): Promise<string> =>
    Object.values(
      await issueCertificate(authority, { subject: `CN=${name}`, hosts: ['127.0.0.1'], validDays: 90 }),
    ).join('\n');
  const store = fileWith(t, await issue(first, 'node'));
  const file = [
    'listeners=SSL://127.0.0.1:0\ninter.broker.listener.name=SSL\nssl.client.auth=required',
    `ssl.keystore.type=PEM\nssl.keystore.location=${store}`,
    `ssl.truststore.type=PEM\nssl.truststore.location=${fileWith(t, first.certificate)}`,
    'millrace.http.tls.enable=true',
    'listener.name.http.ssl.client.auth=requested\nlistener.name.http.ssl.principal.mapping.rules=DEFAULT',
    `listener.name.http.ssl.truststore.location=${fileWith(t, first.certificate)}`,
  ];
  const { url, lines } = await smallServer(t, file.join('\n'));
  const ca = first.certificate;
  writeFileSync(store, 'damaged before the first connection');
  equal((await get(`${url}/livez`, { ca })).status, 200);
  equal((await get(`${url}/events`, { ca })).status, 401);
  const [known, strange] = [await issue(first, 'alice'), await issue(second, 'alice')];
  equal((await get(`${url}/events`, { ca, key: known, cert: known })).status, 200);
  const proxied = { ca, key: known, cert: known, headers: { 'x-forwarded-for': '127.0.0.9' } };
  equal((await get(`${url}/events`, proxied)).status, 401);
  equal((await get(`${url}/metrics`, proxied)).body.includes('orders'), false);
  await rejects(get(`${url}/events`, { ca, key: strange, cert: strange }));
  const plain = await get(`${url.replace('https', 'http')}/livez`);
  match(lines.join(''), /audit=login-failed .*listener=HTTP mechanism=TLS/);
  deepEqual([plain.status, plain.body], [400, 'this port needs TLS; use https:// instead of http://\n']);
  for (const bytes of [HEADER_BYTES_MAX, 2 * HEADER_BYTES_MAX]) {
    equal((await get(`${url}/livez`, { ca, headers: { cookie: 'x'.repeat(bytes) } })).status, 431);
  }
  equal((await get(`${url}/livez`, { ca, headers: { 'content-length': 'x' } })).status, 400);
  match((await get(`${url}/metrics`, { ca })).body, /\{reason="malformed"\} 3$/m);
  equal(await restOf((await connectTo(url)).end()), '');
  equal(await restOf((await connectTo(url)).end('\x16\x03')), '');

  writeFileSync(store, 'half written');
  equal((await get(`${url}/livez`, { ca })).status, 200);
  writeFileSync(store, await issue(second, 'node'));
  ok((await get(`${url}/metrics`, { ca: second.certificate })).body.includes('{reason="tls"}'));
});

test('a scrape whose rights cannot be checked gets the metrics without names', async (t) => {
  const image = imageWithBroker();
  const { url } = await smallServer(t, '', { image });
  t.mock.method(image.cluster.brokers, 'values', () => {
    throw new Error('too many open files');
  });
  const { status, body } = await get(`${url}/metrics`);
  equal(status, 200);
  match(
    body,
    /^# Metrics that name .* are left out: the check of the request has failed.*^millrace_http_connections/ms,
  );
  doesNotMatch(body, /orders/);
});

test('an API that cannot be loaded fails in JSON', async (t) => {
  const { url } = await smallServer(t, '', { loadApi: () => Promise.reject(new Error('too many open files')) });
  const { status, headers, body } = await get(`${url}/api/v1/topics`);
  deepEqual([status, headers['content-type']], [500, 'application/json']);
  match(body, /^\{"error":\{"kind":"internal","message":"the request has failed/);
});

test('an API whose file was missing is loaded by a later request', async (t) => {
  const api = { respond: () => Promise.resolve(new Response('')), collect: () => {} };
  const missing = Object.assign(new Error('no such module'), { code: 'ERR_MODULE_NOT_FOUND' });
  let attempts = 0;
  const loadApi = () => (attempts++ === 0 ? Promise.reject(missing) : Promise.resolve(api));
  const { url } = await smallServer(t, '', { loadApi });
  equal((await get(`${url}/api/v1/topics`)).status, 500);
  equal((await get(`${url}/api/v1/topics`)).status, 200);
});

test('while reading the metadata log hangs, probes are answered and other requests learn why not', async (t) => {
  const parts: HttpPart[] = [
    { collect: (exposition) => exposition.single(gauge('stored', 'Needs the disk.'), 1) },
    {
      worksWithoutDisk: true,
      collect(exposition) {
        exposition.single(gauge('stuck', 'Needs no disk.'), 40);
        if (exposition.begin(NAMED)) exposition.sample(1, 'orders');
      },
    },
  ];
  const { url, lines } = await smallServer(t, '', { hang: 'the disk hangs', parts });
  const { status, body } = await get(`${url}/events`);
  deepEqual([status, body], [503, 'the disk hangs\n']);
  const scrape = await get(`${url}/metrics`);
  equal(scrape.status, 200);
  match(scrape.body, /^# Most metrics are left out: the disk hangs\n/);
  deepEqual(scrape.body.match(/^\w.*/gm), ['stuck 40', 'millrace_metadata_disk_hanging 1']);
  equal((await get(`${url}/livez`)).status, 200);
  equal(lines.filter((line) => line.includes('the disk hangs')).length, 1);
});
