/** Both sides of GSSAPI, with the system's library and a real KDC. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { KerberosFailure } from '../../../../src/port/kerberos.ts';
import { checkGssapi, gssapiClient, gssapiServer } from '../../../../src/security/sasl/gssapi/gssapi.ts';
import type { ClientExchange, ServerExchange } from '../../../../src/security/sasl/mechanism.ts';
import { freePort } from '../../../processes/kafka_process.ts';
import { clientStep, logIn, mechanism, serverStep, Thread } from '../exchanges.ts';
import { Kdc, REALM, skipKdc } from './kdc.ts';

describe('GSSAPI', { skip: skipKdc }, () => {
  const { tools } = new Thread();
  const environment = { ...process.env };
  let kdc: Kdc;

  before(async () => {
    kdc = await Kdc.start('kafka/localhost', 'other/localhost', 'alice', 'bob/admin', 'carol', 'dave', 'erin', 'frank');
    Object.assign(process.env, kdc.environment);
  });
  after(async () => {
    for (const name of Object.keys(kdc.environment)) delete process.env[name];
    Object.assign(process.env, environment);
    await kdc[Symbol.asyncDispose]();
  });

  const server = (rules = 'DEFAULT'): ServerExchange =>
    gssapiServer(
      mechanism('GSSAPI', { 'sasl.kerberos.principal.to.local.rules': rules }, kdc.options('kafka/localhost')),
      tools,
    )();
  const client = (options: Record<string, string>, service = 'kafka'): ClientExchange =>
    gssapiClient(mechanism('GSSAPI', { 'sasl.kerberos.service.name': service }, options), tools)('localhost');

  test('clients with keytabs log in at the same time, each under its own name', async () => {
    const names = ['alice', 'bob/admin', 'alice', 'kafka/localhost'];
    const principals = await Promise.all(names.map((name) => logIn(client(kdc.options(name)), server())));
    assert.deepEqual(principals, ['User:alice', 'User:bob', 'User:alice', 'User:kafka']);
  });

  test('a client logs in with a ticket cache, and falls back to its keytab', async () => {
    const cache = { useTicketCache: 'true' };
    assert.match(await logIn(client(cache), server()), /^client: .*credentials/i);
    assert.equal(await logIn(client({ ...cache, ...kdc.options('alice') }), server()), 'User:alice');
    kdc.kinit('carol');
    assert.equal(await logIn(client(cache), server()), 'User:carol');
  });

  test('a client needs its keytab only once its ticket cache has expired', async () => {
    const ticketCache = `${kdc.directory}/short`;
    const both = { useTicketCache: 'true', ticketCache, ...kdc.options('alice') };
    kdc.kinit('alice', '-c', ticketCache);
    assert.equal(await logIn(client({ ...both, keyTab: kdc.keytab('missing') }), server()), 'User:alice');
    const asInJava = { useTicketCache: 'true', ticketCache: `file:${ticketCache}` };
    assert.equal(await logIn(client(asInJava), server()), 'User:alice');
    kdc.kinit('alice', '-c', ticketCache, '-l', '2s');
    while (spawnSync('/usr/bin/klist', ['-s', ticketCache]).status === 0) await setTimeout(100);
    assert.match(
      await logIn(client({ ...both, keyTab: kdc.keytab('missing') }), server()),
      /^client: .*credentials.*keytab .*missing/i,
    );
    assert.equal(await logIn(client(both), server()), 'User:alice');
  });

  test('the rules name the user, and a principal without a rule is refused', async () => {
    const rule = 'RULE:[2:$1-$2](.*-admin)/U';
    assert.equal(await logIn(client(kdc.options('bob/admin')), server(rule)), 'User:BOB-ADMIN');
    assert.match(await logIn(client(kdc.options('alice')), server(rule)), /^server: .*rules/);
  });

  test('tickets for other services, outdated keys and garbage are refused', async () => {
    assert.match(await logIn(client(kdc.options('alice'), 'other'), server()), /^server: /);
    assert.match(
      await logIn(client(kdc.options('alice'), 'none'), server()),
      /^client: .*not found in Kerberos database.* none\/localhost.*dns_canonicalize_hostname/,
    );
    kdc.administer('cpw -randkey dave');
    assert.match(await logIn(client(kdc.options('dave')), server()), /^client: /);
    for (const garbage of ['', 'garbage', '\x60\x7f']) {
      const exchange = server();
      assert.equal((await serverStep(exchange, garbage)).kind, 'failure');
      exchange.close!();
    }
  });

  test('a client with a keytab keeps its tickets until the clock jumps', async (t) => {
    const logInAsErin = (): Promise<string> => logIn(client(kdc.options('erin')), server());
    assert.equal(await logInAsErin(), 'User:erin');
    kdc.administer('modprinc -allow_tix erin');
    assert.equal(await logInAsErin(), 'User:erin');
    const { now } = Date;
    t.mock.method(Date, 'now', () => now() - 3_600_000);
    assert.match(await logInAsErin(), /^client: .*revoked/);
  });

  test('a client goes on with its tickets if the clock jumps while the KDC is down', async (t) => {
    const logInAsFrank = (): Promise<string> => logIn(client(kdc.options('frank')), server());
    assert.equal(await logInAsFrank(), 'User:frank');
    const withoutKdc = `${kdc.environment.KRB5_CONFIG}.down`;
    const text = readFileSync(kdc.environment.KRB5_CONFIG, 'utf8');
    writeFileSync(withoutKdc, text.replace(/127\.0\.0\.1:\d+/g, `127.0.0.1:${await freePort()}`));
    process.env['KRB5_CONFIG'] = withoutKdc;
    t.after(() => Object.assign(process.env, kdc.environment));
    const { now } = Date;
    t.mock.method(Date, 'now', () => now() + 120_000);
    assert.equal(await logInAsFrank(), 'User:frank');
  });

  test('a ticket that is replayed is refused', async () => {
    const exchanges = [client(kdc.options('alice')), server(), server()] as const;
    const first = await clientStep(exchanges[0], null);
    assert.ok(first.kind === 'send');
    assert.equal((await serverStep(exchanges[1], first.token)).kind, 'challenge');
    assert.equal((await serverStep(exchanges[2], first.token)).kind, 'failure');
    for (const exchange of exchanges) exchange.close!();
  });

  test('a client cannot act as another user, or demand a security layer', async () => {
    for (const [choice, expected] of [
      [`\x01\0\0\0alice@${REALM}`, /^User:alice$/],
      [`\x01\0\0\0carol@${REALM}`, /authorization id/],
      // What kafka-python and aiokafka send.
      ['\x01\0\0\0kafka@localhost', /^User:alice$/],
      [`\x01\0\0\0kafka/localhost@${REALM}`, /^User:alice$/],
      ['\x01\0\0\0kafka-admin@localhost', /authorization id/],
      ['\x04\0\0\0', /security layer/],
      ['\x01', /security layer/],
    ] as const) {
      const initiate: typeof tools.kerberos.initiate = (...values) => {
        const context = tools.kerberos.initiate(...values);
        const wrap = context.wrap.bind(context);
        return Object.assign(context, { wrap: () => wrap(Buffer.from(choice)) });
      };
      const config = mechanism('GSSAPI', {}, { ...kdc.options('alice'), serviceName: 'kafka' });
      const changed = gssapiClient(config, { ...tools, kerberos: { ...tools.kerberos, initiate } })('localhost');
      assert.match(await logIn(changed, server()), expected);
    }
  });

  test('an exchange that is closed during a step is not heard of again', async () => {
    const context = tools.kerberos.accept({ principal: null, keytab: kdc.keytab('kafka/localhost') });
    assert.ok(context.unwrap(Buffer.from('early')) instanceof KerberosFailure);
    context.step(Buffer.from('garbage'), () => assert.fail('the step has ended'));
    await Promise.resolve();
    context.close();
    assert.equal(await logIn(client(kdc.options('alice')), server()), 'User:alice');
  });

  test('the start finds a keytab that is missing or lacks the principal', () => {
    for (const side of ['server', 'client'] as const) {
      const check = (changes: object): string | null =>
        checkGssapi(mechanism('GSSAPI', {}, { ...kdc.options('kafka/localhost'), ...changes }), side, tools.kerberos);
      assert.equal(check({}), null);
      assert.match(check({ keyTab: kdc.keytab('nobody') })!, /(?:the keytab|Key table file) \S+nobody\.keytab/);
      assert.match(check({ keyTab: kdc.keytab('alice') })!, /kafka\/localhost/);
    }
  });
});
