import type { ListenerConfig } from '../config/node_config.ts';
import { userOfSubject } from '../config/principal_rules.ts';
import type { TlsSession } from '../port/tls.ts';
import type { AuditLog } from './audit_log.ts';
import { ANONYMOUS, Session } from './session.ts';

/**
 * Returns who has completed a TLS handshake on a listener without SASL. A client without a certificate is anonymous.
 * Returns null if the client is refused, and writes that to the audit log.
 */
export function sessionOfCertificate(
  { name, tls }: Pick<ListenerConfig, 'name' | 'tls'>,
  { peerSubject }: TlsSession,
  address: string,
  audit: AuditLog,
): Session | null {
  if (peerSubject === null) return new Session(ANONYMOUS, address);
  const user = userOfSubject(tls!.principalRules, peerSubject);
  if (user !== null) return new Session(`User:${user}`, address);
  audit.loginFailed(
    peerSubject,
    address,
    name,
    'TLS',
    'none of ssl.principal.mapping.rules applies to its certificate',
  );
  return null;
}
