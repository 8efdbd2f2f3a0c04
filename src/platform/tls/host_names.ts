import { isIP } from 'node:net';
import type { PeerCertificate } from 'node:tls';
import { lateTls } from '../late_modules.ts';

/**
 * Returns whether a certificate is for a host. Node refuses two kinds of names that Java accepts, and that containers have:
 *
 * - a name that ends in a number, such as the id of a container. Newer versions of Node take it for an address.
 * - a wildcard before a single label, such as `*.kafka`. It counts only with a trust store, because Java refuses it from
 *   public authorities.
 */
export function isForHost(certificate: PeerCertificate, host: string, hasTrustStore: boolean): boolean {
  if (lateTls().checkServerIdentity(host, certificate) === undefined) return true;
  if (isIP(host) !== 0) return false;
  // Node escapes the commas within a name.
  const names = (certificate.subjectaltname ?? '').toLowerCase().split(', ');
  const name = host.toLowerCase();
  return names.includes(`dns:${name}`) || (hasTrustStore && names.includes(`dns:${name.replace(/^[^.]+\./, '*.')}`));
}
