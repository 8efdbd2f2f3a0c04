import type { ListenerConfig } from '../../config/node_config.ts';
import type { AuditLog } from '../../security/audit_log.ts';
import { sessionOfCertificate } from '../../security/certificate_login.ts';
import type { Connection } from './connection.ts';

/** Turns the outcomes of TLS handshakes into sessions, or into lines of the audit log. */
export class CertificateLogins {
  readonly #listeners: readonly ListenerConfig[];
  readonly #audit: AuditLog;

  constructor(listeners: readonly ListenerConfig[], audit: AuditLog) {
    this.#listeners = listeners;
    this.#audit = audit;
  }

  /** Gives a connection the principal of its certificate. Returns false if the connection must be closed. */
  logIn(connection: Connection): boolean {
    const { listener, socket, remoteAddress } = connection;
    const session = sessionOfCertificate(this.#listeners[listener]!, socket.tls!, remoteAddress, this.#audit);
    if (session === null) return false;
    connection.session = session;
    this.#audit.loggedIn(this.#listeners[listener]!.name);
    return true;
  }

  failed({ listener, remoteAddress }: Connection, why: string): void {
    this.#audit.loginFailed(null, remoteAddress, this.#listeners[listener]!.name, 'TLS', why);
  }
}
