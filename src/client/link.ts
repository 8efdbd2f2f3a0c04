import type { TlsSettings } from '../port/tls.ts';
import type { ApiKey } from '../protocol/api_keys.ts';
import type { ClientExchange } from '../protocol/sasl_exchange.ts';
import { SECURITY_PROTOCOLS, securityProtocolWith } from '../protocol/security_protocols.ts';

/**
 * How a client secures its connections to one kind of listener. Only the client's own configuration decides that: nothing
 * that a server says or omits makes a link weaker.
 */
export interface Link {
  /** Null for plain text. Each new connection reads it, so it can change. */
  readonly tls: TlsSettings | null;
  /** Null if the client does not log in. */
  readonly login: Login | null;
  /** The user to whom a node hands each connection after its own login. A server that does not agree gets no request. */
  readonly actsAs?: { readonly principal: string; readonly address: string } | undefined;
  /**
   * Hears of each connection that was opened (`problem` is null), or that could not be secured.
   *
   * @param isDoubtful true if the server may only have closed its listener at that moment
   */
  readonly tried?: (
    server: { readonly host: string; readonly port: number },
    problem: string | null,
    isDoubtful?: boolean,
  ) => void;
  /** Sees each response before its receiver does, and returns whether the server has denied the request. */
  readonly heard?: (
    server: { readonly host: string; readonly port: number },
    apiKey: ApiKey,
    response: object,
  ) => boolean;
}

export interface Login {
  /** Such as `SCRAM-SHA-512`. */
  readonly mechanism: string;
  /** Who logs in with a password. Null or absent for other logins. */
  readonly user?: string | null;
  /** Begins an exchange with a server. Kerberos derives the name of the service from `host`. */
  begin(host: string): ClientExchange;
}

export const PLAIN_LINK: Link = { tls: null, login: null };

/** Returns the index in `SECURITY_PROTOCOLS` of the listeners that a link fits. */
export function protocolOf({ tls, login }: Link): number {
  return SECURITY_PROTOCOLS.indexOf(securityProtocolWith(tls !== null, login !== null));
}
