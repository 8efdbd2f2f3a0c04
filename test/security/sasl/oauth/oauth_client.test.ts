import assert from 'node:assert/strict';
import { verify } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { checkOAuth, oauthClient, oauthServer } from '../../../../src/security/sasl/oauth/oauthbearer.ts';
import { clientStep, logIn, mechanism, Thread } from '../exchanges.ts';
import { Issuer, SigningKey } from './issuer.ts';

const directory = mkdtempSync(join(tmpdir(), 'millrace oauth '));
after(() => rmSync(directory, { recursive: true }));

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

/** Returns a function that logs in once, on a listener that trusts the issuer. */
async function logins(
  issuer: Issuer,
  configs: Record<string, string>,
  thread = new Thread(),
): Promise<() => Promise<string>> {
  const server = oauthServer(mechanism('OAUTHBEARER', issuer.listenerConfigs), thread.tools);
  const client = oauthClient(mechanism('OAUTHBEARER', configs), thread.tools);
  await thread.pass(0);
  return () => logIn(client(), server());
}

const formsOf = (issuer: Issuer): Record<string, string>[] =>
  issuer.requests.filter(({ path }) => path === '/token').map(({ form }) => form);

test('logins share one token, which is replaced before it expires', async () => {
  await using issuer = await Issuer.start();
  const thread = new Thread();
  const login = await logins(issuer, { ...issuer.clientConfigs('node'), 'sasl.oauthbearer.scope': 'a b' }, thread);
  assert.deepEqual(await Promise.all([login(), login()]), ['User:node', 'User:node']);
  await thread.pass(0.79 * 3_600_000);
  await login();
  assert.deepEqual(formsOf(issuer), [{ grant_type: 'client_credentials', scope: 'a b' }]);
  await thread.pass(0.07 * 3_600_000);
  await login();
  assert.equal(formsOf(issuer).length, 2);
});

test('while the issuer is away a token serves until it expires, and requests keep their distance', async () => {
  await using issuer = await Issuer.start();
  const thread = new Thread();
  const login = await logins(issuer, issuer.clientConfigs('node'), thread);
  await login();
  issuer.respond = (response) => response.writeHead(503).end();
  await thread.pass(3_500_000);
  assert.deepEqual([await login(), await login()], ['User:node', 'User:node']);
  assert.equal(formsOf(issuer).length, 2);
  await thread.pass(100_000);
  assert.match(await login(), /^client: no token from .*status 503/);
  issuer.respond = null;
  await thread.pass(200);
  assert.equal(await login(), 'User:node');
});

for (const { name, statuses, longestMs = 10_000, requests, kind } of [
  { name: 'outlasts a short outage of the issuer', statuses: [503, 429, 200], requests: 3, kind: 'send' },
  { name: 'outlasts the errors of a proxy', statuses: [522, 530, 200], requests: 3, kind: 'send' },
  { name: 'does not repeat an unsupported request', statuses: [501], requests: 1, kind: 'failure' },
  { name: 'does not repeat a refused request', statuses: [401], requests: 1, kind: 'failure' },
  { name: 'gives up at its own limit', statuses: [], requests: 4, kind: 'failure' },
  { name: 'gives up at the configured limit', statuses: [], longestMs: 250, requests: 2, kind: 'failure' },
]) {
  test(`the login of a command ${name}`, async () => {
    await using issuer = await Issuer.start();
    issuer.respond = (response) => response.writeHead(statuses.shift() ?? 503).end('{"access_token":"opaque"}');
    const thread = new Thread();
    const configs = { ...issuer.clientConfigs('node'), 'sasl.login.retry.backoff.max.ms': String(longestMs) };
    const client = oauthClient(mechanism('OAUTHBEARER', configs), { ...thread.tools, tokenRetryMs: 1000 });
    const step = clientStep(client(), null);
    for (const pauseMs of [0, 100, 200, 400, 800]) await thread.pass(pauseMs);
    assert.deepEqual([(await step).kind, formsOf(issuer).length], [kind, requests]);
  });
}

test('a login does not wait for an issuer that hangs while the old token is valid', async () => {
  await using issuer = await Issuer.start();
  const thread = new Thread();
  const client = oauthClient(mechanism('OAUTHBEARER', issuer.clientConfigs('node')), thread.tools);
  const first = await clientStep(client(), null);
  issuer.respond = () => {};
  const steps: unknown[] = [];
  const begin = (): void => client().step(null, (step) => steps.push(step));
  thread.clock.advance(3_500_000);
  begin();
  assert.deepEqual(steps, []);
  thread.clock.advance(500);
  begin();
  assert.deepEqual(steps, [first, first]);
  thread.clock.advance(100_000);
  begin();
  assert.equal(steps.length, 2, 'an expired token is not used');
});

test('a token that a server refuses is replaced early', async () => {
  await using issuer = await Issuer.start();
  const thread = new Thread();
  const login = await logins(issuer, issuer.clientConfigs('node'), thread);
  issuer.respond = (response) => response.end('{"access_token":"opaque","expires_in":3600}');
  assert.match(await login(), /^server: /);
  issuer.respond = null;
  await thread.pass(5_000);
  assert.equal(await login(), 'User:node');
});

test('a lifetime that is neither a number nor a text is ignored', async () => {
  await using issuer = await Issuer.start();
  const login = await logins(issuer, issuer.clientConfigs('node'));
  const body = { access_token: issuer.keys[0]!.token(), expires_in: { toString: 1 } };
  issuer.respond = (response) => response.end(JSON.stringify(body));
  assert.equal(await login(), 'User:alice');
});

test('a wrong secret is reported without any secret', async () => {
  await using issuer = await Issuer.start();
  const login = await logins(issuer, {
    ...issuer.clientConfigs('node'),
    'sasl.oauthbearer.token.endpoint.url': `${issuer.url}/token?key=hidden`,
    'sasl.oauthbearer.client.credentials.client.secret': 'hidden',
  });
  assert.equal(
    await login(),
    `client: no token from ${issuer.url}/token: the response has the status 401 (invalid_client)`,
  );
});

test('a token file is read for each login, and checked at the start', async () => {
  await using issuer = await Issuer.start();
  const configs = { 'sasl.oauthbearer.token.endpoint.url': `file://${join(directory, 'token')}` };
  const check = (): string | null => checkOAuth(mechanism('OAUTHBEARER', configs), 'client', new Thread().tools.oauth);
  const login = await logins(issuer, configs);
  assert.match(check()!, /ENOENT/);
  assert.match(await login(), /cannot be read/);
  for (const sub of ['one', 'two']) {
    file('token', `${issuer.keys[0]!.token({ sub })}\n`);
    assert.equal(await login(), `User:${sub}`);
  }
  assert.equal(check(), null);
});

test('the key for assertions may lack its line breaks, or its first and last line', async () => {
  await using issuer = await Issuer.start();
  for (const encryption of [null, { cipher: 'aes-128-cbc', passphrase: 'phrase' }]) {
    const pem = new SigningKey('own').privateKey.export({ format: 'pem', type: 'pkcs8', ...encryption }).toString();
    for (const text of [
      pem.replaceAll('\n', ''),
      pem.replaceAll('\n', '\n\n'),
      pem.replace('\n-', '-'),
      pem.replace(/^-.*/gm, ''),
    ]) {
      const login = await logins(issuer, {
        ...issuer.clientConfigs('node'),
        'sasl.oauthbearer.assertion.algorithm': 'ES256',
        'sasl.oauthbearer.assertion.private.key.file': file('key', text),
        'sasl.oauthbearer.assertion.private.key.passphrase': encryption?.passphrase ?? '',
      });
      assert.equal(await login(), 'User:asserted');
    }
  }
});

test('a client proves itself with an assertion that it signs, or finds in a file', async () => {
  await using issuer = await Issuer.start();
  const { privateKey, publicKey } = new SigningKey('own');
  const pem = privateKey.export({ format: 'pem', type: 'pkcs8', cipher: 'aes-128-cbc', passphrase: 'phrase' });
  const signing = {
    ...issuer.clientConfigs('node'),
    'sasl.oauthbearer.assertion.algorithm': 'ES256',
    'sasl.oauthbearer.assertion.private.key.file': file('key 100%', pem),
    'sasl.oauthbearer.assertion.private.key.passphrase': 'phrase',
    'sasl.oauthbearer.assertion.template.file': file('template', '{"header":{"kid":"own"},"payload":{"team":"a"}}'),
    'sasl.oauthbearer.assertion.claim.iss': 'node',
  };
  assert.equal(await (await logins(issuer, signing))(), 'User:asserted');
  const [header = '', claims = '', signature = ''] = formsOf(issuer)[0]!['client_assertion']!.split('.');
  const key = { key: publicKey, dsaEncoding: 'ieee-p1363' } as const;
  assert.ok(verify('sha256', Buffer.from(`${header}.${claims}`), key, Buffer.from(signature, 'base64url')));
  assert.match(atob(header), /"kid":"own"/);
  assert.match(
    Buffer.from(claims, 'base64url').toString(),
    /^{"iss":"node","team":"a","iat":\d+,"exp":\d+,"nbf":\d+}$/,
  );
  const locked = { ...signing, 'sasl.oauthbearer.assertion.private.key.passphrase': 'wrong' };
  assert.match(
    await (
      await logins(issuer, locked)
    )(),
    /^client: the private key cannot sign.* must contain a private key for /,
  );

  const bearer = {
    ...issuer.clientConfigs('node'),
    'sasl.oauthbearer.jwt.retriever.class': 'org.apache.kafka.common.security.oauthbearer.JwtBearerJwtRetriever',
    'sasl.oauthbearer.assertion.file': file('assertion', 'a.b.c\n'),
  };
  await (
    await logins(issuer, bearer)
  )();
  assert.deepEqual(formsOf(issuer)[1], {
    grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer',
    assertion: 'a.b.c',
  });
});

test('a client makes an unsigned token from the options of its login module', async () => {
  const { tools } = new Thread();
  const options = {
    unsecuredLoginStringClaim_sub: 'bob',
    unsecuredLoginListClaim_scope: '|a|b',
    unsecuredLoginExtension_trace: '1',
  };
  const client = oauthClient(mechanism('OAUTHBEARER', {}, options), tools);
  const flag = { 'millrace.sasl.oauthbearer.unsigned.enable': 'true' };
  const server = oauthServer(mechanism('OAUTHBEARER', flag, { unsecuredValidatorRequiredScope: 'b a' }), tools);
  assert.equal(await logIn(client(), server()), 'User:bob');
  const first = await clientStep(client(), null);
  assert.ok(first.kind === 'send' && Buffer.from(first.token).toString().endsWith('.\x01trace=1\x01\x01'));
});
