import { deepEqual, doesNotMatch, equal, match, partialDeepStrictEqual } from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { basename } from 'node:path';
import { test } from 'node:test';
import { AdminError } from '../../../src/admin/admin_error.ts';
import { configChange } from '../../../src/admin/shapes/configs.ts';
import { recordCopy } from '../../../src/admin/shapes/records.ts';
import { deletedRecords, recordDeletion } from '../../../src/admin/shapes/topics.ts';
import { QUICK_MS } from '../../../src/http/api/api_server.ts';
import { ANSWER_MS_MAX, BODY_BYTES_MAX, RESPONSE_BYTES_MAX, STREAMS_MAX } from '../../../src/http/api/calls.ts';
import { HEARTBEAT_MS } from '../../../src/http/api/event_stream.ts';
import { describeApi } from '../../../src/http/api/openapi.ts';
import { route, type ApiCall } from '../../../src/http/api/route.ts';
import { get } from '../http_client.ts';
import { BARE, smallApi } from './small_api.ts';

test('parameters get the types of their schema, and bad input is named', async (t) => {
  const { ask, calls } = await smallApi(t);
  const { body } = await ask('GET /things/a%2F%C2%9B?password=007&dryRun=false&partitions=1&partitions=2');
  equal(body, '{"name":"a/\\u009b","password":"007","dryRun":false,"partitions":[1,2]}\n');
  const crowded = Object.fromEntries(Array.from({ length: 10_001 }, (_, at) => [at, 0]));
  const cases: [Parameters<typeof ask>, number, RegExp][] = [
    [['GET /things/a?partitions='], 400, /partitions.0 must be a number/],
    [['GET /things/a?partitions=secret'], 400, /^(?!.*secret).*must be a number/],
    [['GET /things/a?partitions=0,1'], 400, /repeat the name for each value, as in partitions=0&partitions=1/],
    [['GET /things/a?partitions=9007199254740993'], 400, /9007199254740993/],
    [['GET /things/a?name=b'], 400, /name is given more than once/],
    [['POST /things/a', {}, { name: 'b' }], 400, /name differs between the path and the body/],
    [['GET /things/%ff'], 400, /percent sign/],
    [['POST /things/a', {}, { dryrun: true }], 400, /no parameter dryrun; .* dryRun/],
    [['POST /things/a?dryRun=true', {}, {}], 400, /in the body/],
    [['POST /things/a', {}, '{"a'], 400, /not valid JSON/],
    [['POST /things/a', {}, 'null'], 400, /JSON object/],
    [['POST /things/a', {}, crowded], 400, /the body has 10001 fields; at most 10000/],
    [['POST /things/a', {}, { password: crowded }], 400, /password has 10001 fields/],
    [['POST /things/a', {}, { password: { constructor: '1' } }], 400, /cannot have a field named constructor/],
    [['POST /things/a', {}, { password: { prototype: '1' } }], 400, /cannot have a field named prototype/],
    [['POST /things/a', {}, '{"password":{"__proto__":"1"}}'], 400, /cannot have a field named __proto__/],
    [['POST /things/a', { 'content-type': 'text/plain' }, {}], 415, /application\/json/],
    [['POST /things/a', { 'content-length': `${BODY_BYTES_MAX + 1}` }], 413, /at most 4194304/],
    [['POST /things/a', { 'transfer-encoding': 'chunked' }, {}], 411, /Content-Length/],
    [['OPTIONS /things/a'], 405, /only GET, POST/],
    [['GET /nothing'], 404, /openapi.json/],
    [['DELETE /denied'], 403, /"kind":"denied","message":"not yours","code":"TOPIC_AUTHORIZATION_FAILED"/],
    [['GET /bug'], 500, /log says why/],
  ];
  for (const [request, status, why] of cases) {
    const answer = await ask(...request);
    equal(answer.status, status, request[0]);
    match(answer.body, why);
  }
  equal(calls.length, 1);
});

test('an array does not pass for configs, unless it is empty', async (t) => {
  const respond = () => Promise.resolve({});
  const routes = [route({ ...BARE, method: 'PATCH', path: '/configs', input: configChange, respond })];
  const { ask } = await smallApi(t, '', { routes });
  match((await ask('PATCH /configs', {}, { set: ['retention.ms=-1'] })).body, /set must be an object, not an array/);
  equal((await ask('PATCH /configs', {}, { set: [], unset: ['retention.ms'] })).status, 200);
});

test('a body that is refused unread gets an error in JSON', async (t) => {
  const { ask } = await smallApi(t);
  for (const [line, headers, status] of [
    ['DELETE /denied', { 'content-length': '2' }, 400],
    ['POST /things/a', { 'transfer-encoding': 'chunked' }, 411],
  ] as const) {
    const answer = await ask(line, headers, {});
    partialDeepStrictEqual(answer, { status, headers: { 'content-type': 'application/json' } });
    partialDeepStrictEqual(JSON.parse(answer.body), { error: { kind: 'invalid' } });
  }
});

test('background work waits for a young request, even after a newer one has ended', async (t) => {
  const [begun, done] = [Promise.withResolvers<void>(), Promise.withResolvers<object>()];
  const respond = (): Promise<object> => {
    begun.resolve();
    return done.promise;
  };
  const routes = [route({ ...BARE, method: 'GET', path: '/slow', respond })];
  const { ask, clock, isAnswering } = await smallApi(t, '', { routes });
  await ask('GET /things/a');
  const whenIdle = isAnswering();
  const slow = ask('GET /slow');
  await begun.promise;
  await ask('GET /things/a');
  const whenYoung = isAnswering();
  clock.pass(QUICK_MS);
  const whenOld = isAnswering();
  done.resolve({});
  await slow;
  deepEqual([whenIdle, whenYoung, whenOld], [false, true, false]);
});

test('changes are logged with their user and outcome but no secret, and calls are counted', async (t) => {
  const { ask, lines, url } = await smallApi(t);
  await ask('POST /things/a', {}, { dryRun: true });
  await ask('POST /things/orders', {}, { password: 'hidden'.repeat(500_000) });
  await ask('DELETE /denied');
  equal(lines.length, 2);
  match(lines[0]!, /audit=change user=User:ANONYMOUS address=127.0.0.1 .*POST .*orders.* status=200/);
  doesNotMatch(lines[0]!, /hidden/);
  match(lines[1]!, /status=403/);
  match((await get(`${url}/metrics`)).body, /^millrace_http_api_calls_total{operation="POST \/things\/:name"} 2$/m);
});

test('the log marks where it has cut the names of a large change', async (t) => {
  const { ask, lines } = await smallApi(t);
  await ask('POST /things/a', {}, { partitions: Array.from({ length: 1000 }, (_, at) => at) });
  match(lines[0]!, /subject=.{900,1100}\.\.\."? status=200/);
});

test('a change that takes too long is reported, and still logged when it is done', async (t) => {
  const [begun, done] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const respond = (): Promise<void> => {
    begun.resolve();
    return done.promise;
  };
  const { ask, clock, lines } = await smallApi(t, '', {
    routes: [route({ ...BARE, method: 'PUT', path: '/slow', respond })],
  });
  const answer = ask('PUT /slow');
  await begun.promise;
  clock.pass(ANSWER_MS_MAX);
  match((await answer).body, /unavailable.*may still take effect/);
  done.resolve();
  await ask('GET /session');
  match(lines.join(), /PUT \/slow.*status=200/);
});

test('the API can be read-only or off, and serves nothing without the metadata', async (t) => {
  const { statusOf } = await smallApi(t, 'millrace.http.api.mode=read-only');
  deepEqual([await statusOf('POST /things/a'), await statusOf('POST /things/a', {}, { dryRun: true })], [403, 200]);
  for (const [file, more, status] of [
    ['millrace.http.api.mode=off', {}, 404],
    ['', { image: null }, 503],
    ['', { hang: 'it hangs' }, 503],
  ] as const) {
    const { url } = await smallApi(t, file, more);
    for (const path of ['/console/', '/api/v1/session', '/api/v1/things/a']) {
      equal((await get(url + path)).status, status);
    }
  }
});

test('other machines need a key of their own, and foreign names and pages never get in', async (t) => {
  const closed = await smallApi(t, 'millrace.http.remote.enable=true');
  const open = await smallApi(t, 'millrace.http.api.remote.enable=true\nmillrace.http.api.hosts=Kafka.example');
  const cases: [Record<string, string>, number, number][] = [
    [{ host: 'localhost:1', origin: 'http://localhost:1', 'sec-fetch-site': 'same-origin' }, 200, 200],
    [{ 'x-forwarded-for': '192.0.2.1' }, 403, 200],
    [{ host: 'kafka.example:1' }, 403, 200],
    [{ host: 'page.example', origin: 'http://page.example' }, 403, 403],
    [{ host: 'localhost:1', origin: 'http://localhost:2' }, 403, 403],
    [{ origin: 'null' }, 403, 403],
    [{ 'sec-fetch-site': 'same-site' }, 403, 403],
  ];
  for (const [headers, ...expected] of cases) {
    deepEqual(
      await Promise.all([closed, open].map(({ statusOf }) => statusOf('POST /things/a', headers))),
      expected,
      JSON.stringify(headers),
    );
  }
});

test('the console has a strict policy, and its paths cannot leave its directory', async (t) => {
  const { url, consoleDirectory } = await smallApi(t);
  equal((await get(url)).headers.location, 'console/');
  const { body, headers } = await get(`${url}/console/`, { headers: { 'sec-fetch-site': 'cross-site' } });
  equal(body, 'the page');
  match(
    String(headers['content-security-policy']),
    /^default-src 'none'; script-src 'self';.* frame-ancestors 'none'$/,
  );
  for (const name of [`../${basename(consoleDirectory)}/index.html`, 'none.js', 'index.html/a.js']) {
    equal((await get(url, { path: `/console/${name}` })).status, 404, name);
  }
});

test('a stream says how it has ended, and a failure at its start has a status', async (t) => {
  const streamOf = (path: string, events: number[], fails: boolean) =>
    route({
      ...BARE,
      method: 'GET',
      path,
      async *stream() {
        yield* events;
        if (fails) await Promise.reject(new AdminError('not-found', 'gone'));
      },
    });
  const routes = [streamOf('/whole', [1, 2], false), streamOf('/late', [1], true), streamOf('/early', [], true)];
  const { ask, statusOf } = await smallApi(t, '', { routes });
  equal((await ask('GET /whole')).body, 'data: 1\n\ndata: 2\n\nevent: end\ndata: {}\n\n');
  match((await ask('GET /late')).body, /^data: 1\n\nevent: failure\ndata: .*"gone"}}\n\n$/);
  equal(await statusOf('GET /early'), 404);
});

test('a silent stream outlasts the deadline of a response, and its place is free when its client goes', async (t) => {
  const { stream, clock, calls, statusOf } = await smallApi(t);
  const reader = (await stream()).body!.pipeThrough(new TextDecoderStream()).getReader();
  await reader.read();
  for (let beats = 0; beats < 5; beats++) {
    clock.pass(HEARTBEAT_MS);
    equal((await reader.read()).value, ':\n\n');
  }
  const others = await Promise.all(Array.from({ length: STREAMS_MAX.ofUser - 1 }, () => stream()));
  equal(await statusOf('HEAD /stream'), 429);
  await Promise.all([once(calls[0]!.signal, 'abort'), reader.cancel()]);
  equal(await statusOf('HEAD /stream'), 200);
  for (const { body } of others) await body!.cancel();
});

test('the description has each parameter in its place', async (t) => {
  const { ask } = await smallApi(t);
  const { paths } = JSON.parse((await ask('GET /openapi.json')).body) as {
    paths: Record<string, Record<string, Record<string, unknown>>>;
  };
  const { get: read, post } = paths['/things/{name}']!;
  partialDeepStrictEqual(read!['parameters'], [
    { name: 'name', in: 'path', required: true },
    { name: 'dryRun', in: 'query', required: false, schema: { type: 'boolean' } },
  ]);
  match(JSON.stringify(post!['requestBody']), /"properties":{"password".*"required":\[\]/);
  deepEqual(Object.keys(paths['/session']!), ['get', 'post', 'delete']);
});

test('the description gives each number 64 bits', () => {
  const described = JSON.stringify(
    describeApi('', [{ ...BARE, method: 'POST', path: '/delete', input: recordDeletion, output: deletedRecords }]),
  );
  match(described, /"offset":{"type":"integer",[^}]*"format":"int64"}/);
  match(described, /"endOffset":{"type":"number","format":"double"}/);
});

test('a response counts against its user until it is read', async (t) => {
  const respond = () => Promise.resolve('x'.repeat(RESPONSE_BYTES_MAX.ofUser));
  const { url, statusOf } = await smallApi(t, '', {
    routes: [route({ ...BARE, method: 'GET', path: '/large', respond })],
  });
  const unread = await fetch(`${url}/api/v1/large`);
  deepEqual([await statusOf('GET /things/a'), await statusOf('POST /things/a', {}, {})], [429, 200]);
  await unread.body!.pipeTo(new WritableStream());
  equal(await statusOf('GET /things/a'), 200);
});

test('an unread response still counts after its client has ended its own side', async (t) => {
  const ended = Promise.withResolvers<unknown>();
  const respond = ({ signal }: { signal: AbortSignal }) => {
    ended.resolve(once(signal, 'abort'));
    return Promise.resolve('x'.repeat(RESPONSE_BYTES_MAX.ofUser));
  };
  const { url, statusOf } = await smallApi(t, '', {
    routes: [route({ ...BARE, method: 'GET', path: '/large', respond })],
  });
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  t.after(() => socket.destroy());
  socket.write('GET /api/v1/large HTTP/1.1\r\nHost: localhost\r\n\r\n');
  await once(socket, 'readable');
  socket.end();
  await ended.promise;
  equal(await statusOf('GET /things/a'), 429);
  await once(socket.resume(), 'close');
  equal(await statusOf('GET /things/a'), 200);
});

test('a change whose response is too large is not reported as rejected', async (t) => {
  const respond = () => Promise.resolve(Array<string>(500).fill('\n'.repeat(30_000)));
  const routes = (['GET', 'POST'] as const).map((method) => route({ ...BARE, method, path: '/large', respond }));
  const { statusOf } = await smallApi(t, '', { routes });
  deepEqual([await statusOf('GET /large'), await statusOf('POST /large', {}, {})], [400, 503]);
});

test('records are not changed if the client has given up while the node prepared the change', async (t) => {
  const hasBegun = Promise.withResolvers<void>();
  const respond = async ({ user, signal }: ApiCall<unknown>): Promise<void> => {
    hasBegun.resolve();
    await once(signal, 'abort');
    await user.checkMayProceed('Delete', 'orders');
  };
  const { url } = await smallApi(t, '', { routes: [route({ ...BARE, method: 'DELETE', path: '/slow', respond })] });
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  socket.write('DELETE /api/v1/slow HTTP/1.1\r\nHost: localhost\r\n\r\n');
  await hasBegun.promise;
  socket.end();
  match((await socket.toArray()).join(''), /400 .*nothing was changed/s);
});

test('a change does not begin if its client has given up before the node reads it', async (t) => {
  const respond = t.mock.fn(() => Promise.resolve({}));
  const routes = (['PUT', 'DELETE'] as const).map((method) => route({ ...BARE, method, path: '/late', respond }));
  const { url, statusOf } = await smallApi(t, '', { routes });
  equal(await statusOf('DELETE /late'), 200);
  for (const [method, body] of Object.entries({ PUT: '{}', DELETE: '' })) {
    const socket = connect(Number(new URL(url).port), '127.0.0.1');
    const headers = `Host: localhost\r\nContent-Type: application/json\r\nContent-Length: ${body.length}`;
    socket.end(`${method} /api/v1/late HTTP/1.1\r\n${headers}\r\n\r\n${body}`);
    match((await socket.toArray()).join(''), /400 .*nothing was changed/s);
  }
  equal(respond.mock.callCount(), 1);
});

test('the log names the source of a copy, and a copy takes no field that would be ignored', async (t) => {
  const copy = route({ ...BARE, method: 'POST', path: '/copy', input: recordCopy, respond: () => Promise.resolve({}) });
  const { ask, lines } = await smallApi(t, '', { routes: [copy] });
  await ask('POST /copy', {}, { topic: 'public', source: { topic: 'wages', partition: 0, offset: 7 } });
  match(lines[0]!, /public.*wages/);
  const source = { topic: 'wages', partition: 0, offset: 7, topicId: 'old' };
  match((await ask('POST /copy', {}, { topic: 'public', source })).body, /no parameter source.topicId/);
  const { topicId, ...place } = source;
  const seen = { timestampMs: 1, sizeBytes: 1, topicId };
  match((await ask('POST /copy', {}, { topic: 'public', source: place, seen })).body, /no parameter seen.topicId/);
});
