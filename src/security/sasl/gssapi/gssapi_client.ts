import { KerberosFailure, type SecurityContext } from '../../../port/kerberos.ts';
import type { ClientExchange, ClientStep } from '../mechanism.ts';
import { allowsNoLayer, NO_SECURITY_LAYER } from './security_layer.ts';

/** The client's side of GSSAPI (RFC 4752). `gssapi_server.ts` shows the messages. */
export class GssapiClientExchange implements ClientExchange {
  readonly #context: SecurityContext;
  readonly #service: string;
  #awaits: 'proof' | 'offer' | 'verdict' = 'proof';

  /** @param service its name and host, for messages */
  constructor(context: SecurityContext, service: string) {
    this.#context = context;
    this.#service = service;
  }

  step(reply: Uint8Array | null, done: (outcome: ClientStep) => void): void {
    const token = reply ?? new Uint8Array(0);
    if (this.#awaits === 'verdict') return done({ kind: 'success' });
    if (this.#awaits === 'offer') return done(this.#choose(token));
    this.#context.step(token, (outcome) => {
      if (outcome instanceof KerberosFailure) {
        const alias = /Server .*not found/.test(outcome.why) ? CANONICAL_HOST : '';
        return done({ kind: 'failure', why: `${outcome.why} (for the service ${this.#service}${alias})` });
      }
      if (outcome.isEstablished) this.#awaits = 'offer';
      done(stepOf(outcome.token));
    });
  }

  close(): void {
    this.#context.close();
  }

  #choose(token: Uint8Array): ClientStep {
    const offer = this.#context.unwrap(token);
    if (offer instanceof KerberosFailure) return stepOf(offer);
    if (!allowsNoLayer(offer)) return { kind: 'failure', why: 'the server demands a security layer' };
    this.#awaits = 'verdict';
    return stepOf(this.#context.wrap(NO_SECURITY_LAYER));
  }
}

function stepOf(token: Uint8Array | KerberosFailure): ClientStep {
  return token instanceof KerberosFailure ? { kind: 'failure', why: token.why } : { kind: 'send', token };
}

/** Unlike Java, the library replaces an alias by default, and its error does not say with what. */
const CANONICAL_HOST = '; if that exists, set dns_canonicalize_hostname = false in krb5.conf';
