import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import type { TlsSession } from '../../../src/port/tls.ts';
import { ApiKey } from '../../../src/protocol/api_keys.ts';
import { ServerLogin } from '../../../src/security/sasl/server_login.ts';
import { bytesOf, LoginBench, mechanism } from './login_bench.ts';

function connect(name: string, peerSubject: string | null) {
  const tls: TlsSession = { peerSubject, channelBinding: () => new Uint8Array() };
  const events: string[] = [];
  const login = new ServerLogin(
    new LoginBench().listener({ mechanisms: [mechanism(name)] }),
    { remoteAddress: '10.0.0.1', tls },
    { loggedIn: ({ principal }) => events.push(principal), failed: () => events.push('failed') },
  );
  return { login, events };
}

test('only a client with a certificate logs in as a node', () => {
  const outcomeOf = (peerSubject: string | null, token: string): string[] => {
    const { login, events } = connect('EXTERNAL', peerSubject);
    login.handshake('EXTERNAL', 1, () => {});
    login.authenticate(bytesOf(token), () => {});
    return events;
  };
  deepEqual(outcomeOf('CN=a', ''), ['Node:member']);
  deepEqual(outcomeOf(null, ''), ['failed']);
  deepEqual(outcomeOf('CN=a', 'admin'), ['failed']);
});

test('before a login, only a secure cluster takes a request for a certificate, and nothing else', () => {
  const takes = (name: string, apiKey: ApiKey): boolean => connect(name, null).login.refusal(apiKey, 0, 0, 0) === null;
  const { IssueCertificate, Join } = ApiKey;
  deepEqual(
    [takes('EXTERNAL', IssueCertificate), takes('EXTERNAL', Join), takes('SCRAM-SHA-256', IssueCertificate)],
    [true, false, false],
  );
});

test('a client with a wrong mechanism is not offered that of the nodes', () => {
  const mechanisms = [mechanism('SCRAM-SHA-512'), mechanism('EXTERNAL')];
  const login = new ServerLogin(
    new LoginBench().listener({ mechanisms, failureDelayMs: 0 }),
    { remoteAddress: '10.0.0.1', tls: null },
    { loggedIn() {}, failed() {} },
  );
  const offered: string[] = [];
  login.handshake('PLAIN', 1, (response) => void offered.push(...response.mechanisms));
  deepEqual(offered, ['SCRAM-SHA-512']);
});

test('a Kerberos token without a handshake is not blamed on security.protocol', () => {
  match(connect('PLAIN', null).login.refusal(0x6082, 0, 0, 0)!, /Kerberos token without SaslHandshake/);
});
