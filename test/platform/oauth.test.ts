import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempDisposableSync, openSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createServer } from 'node:tls';
import { readTlsSettings, TlsProblem } from '../../src/config/tls_config.ts';
import { allocatePartOfPool, PoolBudget } from '../../src/platform/disk/pool_budget.ts';
import { createOAuth } from '../../src/platform/oauth/oauth.ts';
import { createAuthority, issueCertificate } from '../../src/platform/tls/certificates.ts';
import { OAuthFailure, type OAuth } from '../../src/port/oauth.ts';
import { Issuer } from '../security/sasl/oauth/issuer.ts';

function fetchFile(oauth: OAuth): Promise<unknown> {
  return new Promise((resolve) => oauth.fetch({ url: import.meta.url, tls: null, timeoutMs: 60_000 }, resolve));
}

test('fetches share no signal, in which Node 24.0 would keep memory for each', async (t) => {
  const any = t.mock.method(AbortSignal, 'any');
  const oauth = createOAuth();
  await Promise.all([fetchFile(oauth), fetchFile(oauth)]);
  const sources = any.mock.calls.flatMap((call) => call.arguments[0]);
  assert.equal(new Set(sources).size, sources.length);
});

test('closing fails the current fetches and all later ones', async () => {
  const oauth = createOAuth();
  const current = fetchFile(oauth);
  oauth.close();
  assert.ok((await current) instanceof OAuthFailure);
  assert.ok((await fetchFile(oauth)) instanceof OAuthFailure);
});

test('a request names its software, as some firewalls demand', async () => {
  await using issuer = await Issuer.start();
  issuer.respond = (response) => response.end(response.req.headers['user-agent']);
  const request = { url: issuer.url, tls: null, timeoutMs: 60_000 };
  const fetched = await new Promise((resolve) => createOAuth().fetch(request, resolve));
  assert.deepEqual(fetched, { status: 200, text: 'millrace' });
});

test('a document without keys points to the right URL', () => {
  const outcome = createOAuth().readKeys('{"jwks_uri":"https://issuer.example/keys"}');
  assert.ok(outcome instanceof OAuthFailure);
  assert.match(outcome.why, /jwks_uri/);
});

test('a document loses its byte order mark', async () => {
  await using issuer = await Issuer.start();
  issuer.respond = (response) => response.end('\ufeff{"keys":[]}');
  const request = { url: issuer.url, tls: null, timeoutMs: 60_000 };
  const fetched = await new Promise((resolve) => createOAuth().fetch(request, resolve));
  assert.deepEqual(fetched, { status: 200, text: '{"keys":[]}' });
});

for (const [issuer, options, advice] of [
  ['has only a suite with CBC', { maxVersion: 'TLSv1.2', ciphers: 'ECDHE-ECDSA-AES256-SHA384' }, /ssl\.cipher\.suites/],
  ['requires a certificate', { requestCert: true }, /^the server requires a certificate/],
] as const) {
  test(`the failure at an issuer that ${issuer} says what to set`, async () => {
    const authority = await createAuthority({ subject: 'CN=ca', validDays: 1 });
    const own = await issueCertificate(authority, { subject: 'CN=i', hosts: ['127.0.0.1'], validDays: 1 });
    await using server = createServer({ key: own.key, cert: own.certificate, ...options });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/keys`;
    const tls = readTlsSettings(
      (key) => (key === 'ssl.truststore.certificates' ? authority.certificate : null),
      'client',
    );
    assert.ok(!(tls instanceof TlsProblem));
    const outcome = await new Promise((resolve) => createOAuth().fetch({ url, tls, timeoutMs: 60_000 }, resolve));
    assert.ok(outcome instanceof OAuthFailure);
    assert.match(outcome.why, advice);
  });
}

test('a file that hangs fails in time, and is not opened again meanwhile', { timeout: 5000 }, async (t) => {
  const directory = mkdtempDisposableSync(join(tmpdir(), 'millrace-oauth-'));
  const path = join(directory.path, 'token');
  const hasPipe = spawnSync('mkfifo', [path]).status === 0;
  // A read of the pipe waits for as long as this end is open.
  const writer = hasPipe ? openSync(path, 'r+') : null;
  t.after(() => {
    directory.remove();
    if (writer !== null) closeSync(writer);
  });
  if (!hasPipe) return t.skip('needs mkfifo');
  const oauth = createOAuth();
  for (const timeoutMs of [100, 60_000]) {
    const outcome = await new Promise((resolve) => oauth.fetch({ url: `file:${path}`, tls: null, timeoutMs }, resolve));
    assert.deepEqual(outcome, new OAuthFailure('it took longer than 100 ms'));
  }
});

test('a request for keys accepts their own media type, as Kubernetes demands', async () => {
  await using issuer = await Issuer.start();
  issuer.respond = (response) => response.end(response.req.headers.accept);
  const request = { url: issuer.url, tls: null, timeoutMs: 60_000 };
  const fetched = await new Promise((resolve) => createOAuth().fetch(request, resolve));
  assert.deepEqual(fetched, { status: 200, text: 'application/json, application/jwk-set+json' });
});

test('a file is not read while other shards use up the budget', async () => {
  const memory = allocatePartOfPool(1);
  const others = new PoolBudget(memory);
  const read = (timeoutMs: number) =>
    new Promise((resolve) => createOAuth(memory).fetch({ url: import.meta.url, tls: null, timeoutMs }, resolve));
  others.take(others.elsewhere, false, () => {});
  const blocked = await read(100);
  others.giveBack(others.elsewhere, false);
  assert.deepEqual(blocked, new OAuthFailure('it took longer than 100 ms'));
  assert.partialDeepStrictEqual(await read(60_000), { status: 200 });
});
