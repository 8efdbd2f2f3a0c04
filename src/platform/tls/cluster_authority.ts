import type { KeyObject } from 'node:crypto';
import type { Authority, NodeCertificate } from '../../port/authority.ts';
import { lateCrypto } from '../late_modules.ts';
import { certifyKey, createAuthority, type Credentials } from './certificates.ts';

/**
 * Returns the authority of a cluster. Its key is derived from the cluster secret, so every node that has the secret has the
 * same authority without asking anybody, and no file contains that key. The certificates that two nodes make for the
 * authority differ in their bytes. They have the same name and key, so each verifies what the other node issues.
 *
 * @param secrets at least one. The first issues, and all are trusted.
 */
export async function clusterAuthority(secrets: readonly string[]): Promise<Authority> {
  const all = await Promise.all(secrets.map(authorityOf));
  const keys = all.map(({ key }) => lateCrypto().createPublicKey(key));
  return {
    trusted: all.map(({ certificate }) => certificate).join(''),
    issue: (content, done) => void certify(all[0]!, content).then(done, () => done(null)),
    signerOf: (certificate, bytes, signature) => signerOf(keys, certificate, bytes, signature),
  };
}

function authorityOf(secret: string): Promise<Credentials> {
  const key = keyOf(secret);
  // Two authorities of one trust store need different names.
  const name = lateCrypto()
    .hash('sha256', key.export({ format: 'jwk' }).x!)
    .slice(0, 16);
  const subject = `O=Millrace, CN=Cluster authority ${name}`;
  return createAuthority({ subject, validDays: AUTHORITY_DAYS, validFrom: AUTHORITY_BEGINS }, key);
}

/** Derives a key of P-256: HKDF (RFC 5869) gives 64 bits more than needed, which are reduced as in FIPS 186-5, A.2.1. */
function keyOf(secret: string): KeyObject {
  const { createECDH, createPrivateKey, hkdfSync } = lateCrypto();
  const bits = Buffer.from(hkdfSync('sha256', secret, '', 'millrace certificate authority', 40));
  const scalar = (BigInt(`0x${bits.toString('hex')}`) % (ORDER_OF_P256 - 1n)) + 1n;
  const d = Buffer.from(scalar.toString(16).padStart(64, '0'), 'hex');
  const curve = createECDH('prime256v1');
  curve.setPrivateKey(d);
  // A point is one byte for its form, and then both coordinates.
  const point = curve.getPublicKey();
  const [x, y] = [point.toString('base64url', 1, 33), point.toString('base64url', 33)];
  return createPrivateKey({ format: 'jwk', key: { kty: 'EC', crv: 'P-256', d: d.toString('base64url'), x, y } });
}

async function certify(authority: Credentials, content: NodeCertificate): Promise<string | null> {
  const { directoryId, hosts, publicKey, validMs } = content;
  if (!PUBLIC_KEY_OF_P256.test(publicKey)) return null;
  const request = { subject: `O=Millrace, CN=${directoryId}`, hosts, validDays: validMs / DAY_MS };
  return certifyKey(authority, request, lateCrypto().createPublicKey(publicKey));
}

function signerOf(
  authorities: readonly KeyObject[],
  pem: string,
  bytes: Uint8Array,
  signature: Uint8Array,
): string | null {
  const { verify, X509Certificate } = lateCrypto();
  try {
    const certificate = new X509Certificate(pem);
    if (!authorities.some((key) => certificate.verify(key))) return null;
    if (!verify('sha256', bytes, certificate.publicKey, signature)) return null;
    return /^CN=([\w-]+)$/m.exec(certificate.subject)?.[1] ?? null;
  } catch {
    // Node throws for a malformed certificate.
    return null;
  }
}

/**
 * The only PEM from the network that `createPublicKey` may get. With headers, it would wait for a pass phrase on the terminal.
 * It also takes private keys, and a malformed one can crash Node 24.
 */
const PUBLIC_KEY_OF_P256 =
  /^-----BEGIN PUBLIC KEY-----\nMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE[A-Za-z\d+/\n]{87}==\n-----END PUBLIC KEY-----\n$/;
const ORDER_OF_P256 = 0xffffffff_00000000_ffffffff_ffffffff_bce6faad_a7179e84_f3b9cac2_fc632551n;
/** The authority ends when the secret is changed, and not by itself: that would lock out all clients at once. */
const AUTHORITY_DAYS = 100 * 365;
/** The certificate is written once, so it must not depend on a clock that is ahead at that moment. */
const AUTHORITY_BEGINS = new Date('2000-01-01T00:00:00Z');
const DAY_MS = 86_400_000;
