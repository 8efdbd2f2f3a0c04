import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { createAuthority, issueCertificate } from '../../../src/platform/tls/certificates.ts';
import { isForHost, warnOfUnnamedHost } from '../../../src/platform/tls/host_names.ts';
import { fileWith, fixture } from './fixtures.ts';

const { raw } = new X509Certificate(fixture('ec.pem'));
const isFor = (subjectAltName: string, host: string, hasTrustStore = true): boolean =>
  isForHost({ raw, subjectAltName }, host, hasTrustStore);

test('the names of containers are matched as in Java', () => {
  assert.ok(isFor('DNS:other, DNS:*.Kafka', 'kafka-0.kafka'));
  assert.ok(isFor('DNS:123456789012', '123456789012', false));
  assert.ok(isFor('DNS:*.kafka.svc', 'a.kafka.svc', false));
  for (const host of ['kafka', 'a.b.kafka', '.kafka', 'a.kafka2']) assert.ok(!isFor('DNS:*.kafka', host), host);
  assert.ok(!isFor('DNS:*.com', 'example.com', false));
  assert.ok(!isFor('DNS:*', 'kafka'));
  assert.ok(!isFor('DNS:127.0.0.1, DNS:*.0.0.1', '127.0.0.1'));
});

test('the common name counts only without other names', () => {
  assert.ok(isFor('', 'ec'));
  assert.ok(!isFor('', 'Acme'));
  assert.ok(!isFor('DNS:other', 'ec'));
});

test('a listener warns only of a host for which a client would refuse its certificate', async (t) => {
  const authority = await createAuthority({ subject: 'CN=Authority', validDays: 9 });
  const { key, certificate } = await issueCertificate(authority, { subject: 'CN=a', hosts: ['*.kafka'], validDays: 9 });
  const keys = { path: fileWith(t, key + certificate), type: 'PEM', password: null, keyPassword: null } as const;
  const warned: string[] = [];
  for (const host of ['a.kafka', 'a.other']) {
    warnOfUnnamedHost({ keys, checksHostName: true }, 'SSL', host, { warn: () => void warned.push(host) });
  }
  assert.deepEqual(warned, ['a.other']);
});

test('an issued certificate names an IPv6 address in whichever spelling', async () => {
  const authority = await createAuthority({ subject: 'CN=Authority', validDays: 9 });
  const hosts = ['::ffff:127.0.0.1', '64:ff9b::192.0.2.1', '2001:DB8::', 'fe80::1%eth0'];
  const { certificate } = await issueCertificate(authority, { subject: 'CN=a', hosts, validDays: 9 });
  for (const host of hosts) assert.ok(new X509Certificate(certificate).checkIP(host.split('%')[0]!), host);
});
