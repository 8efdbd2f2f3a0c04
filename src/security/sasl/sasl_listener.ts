import type { ListenerSasl } from '../../config/sasl_config.ts';
import { NODE_MECHANISM } from '../../config/secure_config.ts';
import type { Clock } from '../../port/clock.ts';
import type { TlsSession } from '../../port/tls.ts';
import type { AuditLog } from '../audit_log.ts';
import type { ServerExchange } from './mechanism.ts';
import { serverExchanges } from './mechanisms.ts';
import { TokenBacklog } from './token_backlog.ts';
import type { ServerTools } from './tools.ts';

export interface EnabledMechanism {
  readonly name: string;
  /** `connections.max.reauth.ms`, or Infinity. */
  readonly sessionMsMax: number;
  readonly begin: (tls: TlsSession | null) => ServerExchange;
  readonly backlog: TokenBacklog;
}

/** What all logins on one listener of one thread share. */
export class SaslListener {
  readonly name: string;
  readonly config: ListenerSasl;
  readonly mechanisms: readonly EnabledMechanism[];
  /** Whether a node may ask for its certificate here before it logs in, for which it needs that certificate. */
  readonly issuesCertificates: boolean;
  readonly clock: Clock;
  readonly audit: AuditLog;

  constructor(name: string, config: ListenerSasl, tools: ServerTools, audit: AuditLog) {
    this.name = name;
    this.config = config;
    this.mechanisms = config.mechanisms.map((mechanism) => ({
      name: mechanism.name,
      sessionMsMax: mechanism.sessionMsMax,
      begin: serverExchanges(mechanism, tools),
      backlog: new TokenBacklog(),
    }));
    this.issuesCertificates = this.mechanisms.some((mechanism) => mechanism.name === NODE_MECHANISM);
    this.clock = tools.clock;
    this.audit = audit;
  }
}
