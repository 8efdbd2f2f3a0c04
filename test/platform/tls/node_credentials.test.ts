import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { createAuthority, issueCertificate } from '../../../src/platform/tls/certificates.ts';
import { CertificateFiles } from '../../../src/platform/tls/node_credentials.ts';
import { fileWith } from './fixtures.ts';

test('an authority with a damaged key or name is written anew', async (t) => {
  const authority = await createAuthority({ subject: 'CN=Authority', validDays: 9 });
  const node = await issueCertificate(authority, { subject: 'CN=node', validDays: 9 });
  const { raw, publicKey } = new X509Certificate(authority.certificate);
  for (const part of [publicKey.export({ format: 'der', type: 'spki' }).subarray(-8), 'Authority']) {
    const damaged = Buffer.from(raw);
    damaged[raw.lastIndexOf(part)]! ^= 2;
    const authorityPath = fileWith(t, String(new X509Certificate(damaged)));
    const files = new CertificateFiles(fileWith(t, node.key + node.certificate), authorityPath);
    assert.equal(files.read(), null);
    assert.equal(files.write({ ...node, trusted: authority.certificate }), null);
    assert.equal(files.read()?.trusted, authority.certificate);
  }
});

test('damage is noticed in both files, but a new node has none', async (t) => {
  const authority = await createAuthority({ subject: 'CN=Authority', validDays: 9 });
  const { key, certificate } = await issueCertificate(authority, { subject: 'CN=node', validDays: 9 });
  const areDamaged = (own: string, trusted: string): boolean =>
    new CertificateFiles(fileWith(t, key + own), fileWith(t, trusted)).areDamaged;
  const flipped = Buffer.from(new X509Certificate(certificate).raw);
  flipped[flipped.length - 1]! ^= 2;
  assert.equal(areDamaged(certificate, authority.certificate), false);
  assert.equal(areDamaged(String(new X509Certificate(flipped)), authority.certificate), true);
  assert.equal(areDamaged(certificate, ''), true);
  assert.equal(new CertificateFiles('missing', 'missing').areDamaged, false);
});
