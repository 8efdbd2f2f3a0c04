import type { ClaimRules } from '../../../config/oauth_server_config.ts';
import type { LoginFailure, ServerExchange, ServerStep } from '../mechanism.ts';
import { parseBearerMessage, type BearerMessage } from './bearer_message.ts';
import type { IssuerKeys } from './issuer_keys.ts';
import { hasScopes, parseJwt, problemOfClaims, subjectOf, timeMsOf, type Jwt } from './jwt.ts';
import type { OAuthPorts } from './oauth_ports.ts';

/** Tokens with hundreds of groups have 20 kB. The limit bounds what a stranger can make a shard parse. */
const MESSAGE_BYTES_MAX = 128 * 1024;
/** As much as the audit log shows. */
const KEPT_NAME_LENGTH_MAX = 256;
const INVALID_TOKEN = '{"status":"invalid_token"}';

/**
 * The server's side of OAUTHBEARER (RFC 7628). A good token succeeds in one step. A bad one gets a challenge with the
 * error as JSON, and the login fails with the client's reply to it.
 */
export class OAuthServerExchange implements ServerExchange {
  readonly #rules: ClaimRules;
  readonly #keys: IssuerKeys | null;
  readonly #ports: OAuthPorts;
  #failure: LoginFailure | null = null;

  /** @param keys null to accept unsigned tokens, and no others */
  constructor(rules: ClaimRules, keys: IssuerKeys | null, ports: OAuthPorts) {
    this.#rules = rules;
    this.#keys = keys;
    this.#ports = ports;
  }

  step(bytes: Uint8Array, done: (outcome: ServerStep) => void): void {
    if (this.#failure !== null) return done(this.#failure);
    const { kernels } = this.#ports;
    if (bytes.length > MESSAGE_BYTES_MAX) return done(failure(null, 'the OAUTHBEARER message is longer than 128 KiB'));
    const message = parseBearerMessage(kernels.decodeText(bytes, 0, bytes.length));
    if (typeof message === 'string') return done(failure(null, `the OAUTHBEARER message is malformed: ${message}`));
    const jwt = parseJwt(message.token, kernels);
    if (jwt === null) return done(this.#refuse(null, 'the token is no JSON Web Token'));
    this.check(message, jwt, done);
  }

  /** Does the rest of `step`. `jwt` must be the parsed token of the message. */
  check(message: BearerMessage, jwt: Jwt, done: (outcome: ServerStep) => void): void {
    this.#checkSignature(message.token, jwt, (problem) => done(this.#decide(message, jwt, problem)));
  }

  #checkSignature(token: string, jwt: Jwt, done: (problem: string | null) => void): void {
    const isUnsigned = jwt.header['alg'] === 'none' && !jwt.hasSignature;
    if (this.#keys === null) done(isUnsigned ? null : 'the token is signed, but the listener has no keys to verify it');
    else if (isUnsigned) done('the token is not signed');
    else this.#keys.verify(token, done);
  }

  #decide({ authorizationId }: BearerMessage, { claims }: Jwt, signatureProblem: string | null): ServerStep {
    const rules = this.#rules;
    const user = subjectOf(claims, rules);
    const problem = signatureProblem ?? problemOfClaims(claims, rules, this.#ports.clock.wallMs());
    if (problem !== null) return this.#refuse(user, problem);
    if (!hasScopes(claims, rules)) {
      const error = JSON.stringify({ status: 'insufficient_scope', scope: rules.requiredScopes.join(' ') });
      return this.#refuse(user, 'the token lacks a required scope', error);
    }
    if (authorizationId !== null && authorizationId !== user) {
      return failure(user, 'the authorization id is not the user of the token');
    }
    const expiresWallMs = timeMsOf(claims, 'exp')!;
    // A token that only the allowed skew admits gets the rest of that time.
    const graceMs = expiresWallMs > this.#ports.clock.wallMs() ? 0 : rules.skewMs;
    const identity = { principal: `User:${user}`, isByToken: false, expiresWallMs: expiresWallMs + graceMs };
    return { kind: 'success', token: new Uint8Array(0), identity };
  }

  #refuse(name: string | null, why: string, error = INVALID_TOKEN): ServerStep {
    // The failure stays until the client replies. A slice of the name would keep all of it in memory, so this is a copy.
    const user = name && name.split('', KEPT_NAME_LENGTH_MAX).join('');
    this.#failure = { kind: 'failure', user, why, message: error };
    return { kind: 'challenge', token: this.#ports.kernels.encodeText(error), failure: this.#failure };
  }
}

function failure(user: string | null, why: string): LoginFailure {
  return { kind: 'failure', user, why, message: `Authentication failed: ${why}` };
}
