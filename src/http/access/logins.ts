import { HTTP_LISTENER } from '../../config/http_config.ts';
import { userOfSubject } from '../../config/principal_rules.ts';
import { createDigests } from '../../platform/digests.ts';
import { createEntropy } from '../../platform/entropy.ts';
import { kerberos } from '../../platform/kerberos/kerberos.ts';
import { createOAuth } from '../../platform/oauth/oauth.ts';
import { AuditLog } from '../../security/audit_log.ts';
import { buildAuthorizer } from '../../security/authorizer/acl_authorizer.ts';
import type { Authorizer } from '../../security/authorizer/authorizer.ts';
import { CLUSTER, Operation, Resource } from '../../security/authorizer/operations.ts';
import { KeyFetches } from '../../security/sasl/oauth/key_fetches.ts';
import { Session } from '../../security/session.ts';
import type { ServerHost } from '../http_part.ts';
import { loadedImage } from '../observed_node.ts';
import type { Connection } from '../transport/connections.ts';
import type { Caller } from '../transport/exchange.ts';
import { Credentials, type Outcome } from './credentials.ts';
import { Guesses } from './guesses.ts';
import type { Refusal } from './refusal.ts';

/**
 * Lets in the users of the cluster who may describe it. Each request is checked against the present users and ACLs, so a
 * change holds at once.
 */
export class Logins {
  readonly #host: ServerHost;
  readonly #audit: AuditLog;
  readonly #credentials: Credentials;
  readonly #guesses = new Guesses();
  /** The header with which a connection has last logged in. To repeat it is no guess. */
  readonly #accepted = new WeakMap<Connection, string>();
  #authorizer: Authorizer | null = null;

  constructor(host: ServerHost) {
    const { config, clock, kernels, log } = host;
    const oauth = createOAuth();
    this.#host = host;
    this.#audit = new AuditLog(log, clock);
    this.#credentials = new Credentials(config, {
      clock,
      kernels,
      log,
      oauth,
      kerberos,
      digests: createDigests(),
      entropy: createEntropy(),
      users: () => loadedImage(host.node),
      tokenSecretKey: null,
      keyFetcherOf(endpoint) {
        const fetches = new KeyFetches(endpoint, { clock, oauth });
        return (done) => fetches.fetch(done);
      },
    });
  }

  /** Returns null if the client gets in. The header Authorization counts before a certificate. */
  async admit({ connection, headers: { authorization: header } }: Caller): Promise<Refusal | null> {
    const { address, peerSubject } = connection;
    if (header === undefined) return this.#decide(this.#ofCertificate(peerSubject!), address, 'TLS');
    const { clock } = this.#host;
    const isRepeated = this.#accepted.get(connection) === header;
    this.#accepted.delete(connection);
    const waitMs = isRepeated ? 0 : this.#guesses.waitMs(address, clock.monotonicMs());
    if (waitMs > 0) {
      const headers = { 'retry-after': String(Math.ceil(waitMs / 1000)) };
      return { status: 429, why: 'too many logins have failed; try again later', headers };
    }
    const [, scheme = 'unknown', text = ''] = /^(basic|bearer) +(\S+)$/i.exec(header) ?? [];
    const mechanism = scheme.toLowerCase();
    // A password is checked and charged in one event, so that guesses which arrive together cannot all pass the limit.
    let outcome: Outcome = { user: null, why: 'the header Authorization is neither Basic nor Bearer' };
    if (mechanism === 'basic') outcome = this.#credentials.ofPassword(text);
    if (mechanism === 'bearer') outcome = await this.#credentials.ofToken(text);
    if (typeof outcome === 'string') {
      this.#accepted.set(connection, header);
      this.#guesses.succeeded(address);
    } else this.#guesses.failed(address, clock.monotonicMs());
    return this.#decide(outcome, address, mechanism);
  }

  #ofCertificate(subject: string): Outcome {
    const user = userOfSubject(this.#host.config.http.tls!.principalRules, subject);
    if (user !== null) return `User:${user}`;
    return { user: subject, why: 'none of ssl.principal.mapping.rules applies to its certificate' };
  }

  #decide(outcome: Outcome, address: string, mechanism: string): Refusal | null {
    const { config, node } = this.#host;
    const isLoaded = loadedImage(node) !== null;
    if (typeof outcome !== 'string') {
      if (!isLoaded) return NOT_LOADED;
      this.#audit.loginFailed(outcome.user, address, HTTP_LISTENER, mechanism, outcome.why);
      return { status: 401, why: 'the login has failed' };
    }
    if (config.authorizer === null || config.authorizer.superUsers.includes(outcome)) return null;
    if (!isLoaded) return NOT_LOADED;
    this.#authorizer ??= buildAuthorizer(config.authorizer, node!.image().acls, this.#audit, () => true);
    const session = new Session(outcome, address);
    if (this.#authorizer.allows(session, Operation.Describe, Resource.Cluster, CLUSTER)) return null;
    return { status: 403, why: `${outcome} needs an ACL that allows Describe on the cluster` };
  }
}

const NOT_LOADED: Refusal = { status: 503, why: 'the node has not loaded its users and ACLs yet', isAnonymous: true };
