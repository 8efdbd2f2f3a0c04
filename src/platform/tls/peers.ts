/**
 * Reads the certificates of a peer. Node's own methods are not safe for that:
 *
 * - `getPeerCertificate` crashes Node 24.18 and older if a name holds no string. Asked for the issuers, it never returns if
 *   two authorities of the trust store have signed each other.
 * - `getPeerX509Certificate` leaks 5 KB for each issuer that the peer has sent, in Node 24.21 and older.
 */
import type { X509Certificate } from 'node:crypto';
import type { PeerCertificate, TLSSocket } from 'node:tls';
import { Der, SEQUENCE } from './der.ts';
import { certificateFromDer } from './pem.ts';
import { commonNamesOf, readSubject } from './subject.ts';

/** Returns the peer's own certificate in DER, or null if it has shown none. */
export function peerCertificate(stream: TLSSocket): Buffer | null {
  // On a client, the public `getSession` puts a header before OpenSSL's bytes.
  const session = (stream as { _handle?: Partial<TLSSocket> | null })._handle?.getSession?.();
  const peer = session?.[0] === SEQUENCE ? new Der(session).children.find(({ tag }) => tag === PEER) : undefined;
  // If a later Node has other internals, its public method is safe.
  return peer?.content ?? stream.getPeerX509Certificate()?.raw ?? null;
}

/** Returns the other certificates that the peer has sent. This can leak, so only a join with pins asks for them. */
export function peerIssuers(stream: TLSSocket): X509Certificate[] {
  const issuers = [];
  for (let one = stream.getPeerX509Certificate()?.issuerCertificate; one; one = one.issuerCertificate) {
    issuers.push(one);
  }
  return issuers;
}

/** Keeps Node's client from calling `getPeerCertificate`, which it needs only for its check of the host name. */
export function leaveServerUnread(stream: TLSSocket): void {
  Object.assign(stream, { getPeerCertificate: () => ({}) });
}

/** Lets Node's HTTPS client check the host name without `getPeerCertificate`. A malformed subject fits no host. */
export function readServerSafely(stream: TLSSocket): void {
  const getPeerCertificate = (): Partial<PeerCertificate> => {
    const raw = peerCertificate(stream);
    return raw === null || readSubject(raw) === null ? {} : hostNamesOf(certificateFromDer(raw));
  };
  Object.assign(stream, { getPeerCertificate });
}

/** Returns what `checkServerIdentity` reads. `toLegacyObject` can crash, as `getPeerCertificate` does. */
export function hostNamesOf({ raw, subjectAltName }: Pick<X509Certificate, 'raw' | 'subjectAltName'>): PeerCertificate {
  return { subject: { CN: commonNamesOf(raw) }, subjectaltname: subjectAltName } as PeerCertificate;
}

/** The tag of the field `peer [3]` in OpenSSL's encoding of a session. */
const PEER = 0xa3;
