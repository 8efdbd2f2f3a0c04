import { isSameDigest } from '../../base/same_digest.ts';
import { isLoopback } from '../../config/address.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { readOAuthServer, type ClaimRules } from '../../config/oauth_server_config.ts';
import type { LoginFailure, ServerExchange, ServerStep } from '../../security/sasl/mechanism.ts';
import { parseJwt, subjectOf, whyNotMeantFor } from '../../security/sasl/oauth/jwt.ts';
import type { OAuthServerExchange } from '../../security/sasl/oauth/oauth_server.ts';
import { oauthServerOf } from '../../security/sasl/oauth/oauthbearer.ts';
import { plainServer } from '../../security/sasl/plain.ts';
import { ScramAccounts, type Account } from '../../security/sasl/scram_accounts.ts';
import type { ServerTools } from '../../security/sasl/tools.ts';
import { SCRAM_MECHANISMS, scramKeys, type ScramMechanism } from '../../security/scram_credential.ts';

/** A login that has succeeded. */
export interface Login {
  readonly principal: string;
  /** Infinity if it does not expire. */
  readonly expiresWallMs: number;
  /** The mechanisms of SASL with which the user can log in to a listener. Null if the client has shown a certificate. */
  readonly mechanisms: readonly string[] | null;
  /** Whether it has not expired, and its password is still that of the user. */
  holds(): boolean;
}

/** The login of the client, or why it has failed. */
export type Outcome = Login | Pick<LoginFailure, 'user' | 'why'>;

/** Checks passwords and tokens as the node's listeners with SASL would. */
export class Credentials {
  readonly #tools: ServerTools;
  readonly #plain: readonly (() => ServerExchange)[];
  readonly #scram: readonly { readonly mechanism: ScramMechanism; readonly accounts: ScramAccounts }[];
  readonly #bearer: readonly { readonly begin: () => OAuthServerExchange; readonly rules: ClaimRules }[];
  /** A keyed digest of the password that has fitted a SCRAM credential. It goes when the credential is changed or removed. */
  readonly #fitted = new WeakMap<object, Uint8Array>();
  readonly #key = new Uint8Array(24);

  constructor({ listeners, http }: NodeConfig, tools: ServerTools) {
    const offered = listeners.flatMap(({ sasl }) => sasl?.mechanisms ?? []);
    const named = (wanted: string): typeof offered => offered.filter(({ name }) => name === wanted);
    this.#tools = tools;
    tools.entropy.fill(this.#key);
    this.#plain = named('PLAIN').map((config) => plainServer(config, tools));
    // Where no listener has SASL, SCRAM users are how an administrator gives out passwords for HTTP.
    this.#scram = SCRAM_MECHANISMS.filter(({ name }) => offered.length === 0 || named(name).length > 0).map(
      (mechanism) => ({ mechanism, accounts: new ScramAccounts(mechanism, new Map(), tools) }),
    );
    // Unsigned tokens are for tests, and only on loopback.
    const isOnlyLocal = isLoopback(http.listener!.host) && http.api.proxies.length === 0;
    this.#bearer = named('OAUTHBEARER')
      .map(readOAuthServer)
      .filter(({ keys }) => keys !== null || isOnlyLocal)
      .map((config) => ({ begin: oauthServerOf(config, tools), rules: config.claims }));
  }

  /** The kinds of credentials that can fit. */
  get methods(): ('password' | 'token')[] {
    const counts = { password: this.#plain.length + this.#scram.length, token: this.#bearer.length };
    return (['password', 'token'] as const).filter((method) => counts[method] > 0);
  }

  /** Checks the credentials of the scheme Basic (RFC 7617). Blocks for some milliseconds, unless they have fitted before. */
  ofPassword(base64: string): Outcome {
    const [, user, password] = /^([^:\0]+):([^\0]+)$/.exec(Buffer.from(base64, 'base64').toString()) ?? [];
    if (user === undefined || password === undefined) return { user: null, why: 'the header has no user and password' };
    const { digests, kernels } = this.#tools;
    const reasons = new Set<string>();
    for (const begin of this.#plain) {
      let outcome!: Outcome;
      begin().step(kernels.encodeText(`\0${user}\0${password}`), (step) => (outcome = this.#outcomeOf(step, 'PLAIN')));
      if ('principal' in outcome) return outcome;
      reasons.add(outcome.why);
    }
    const bytes = kernels.encodeText(password);
    const keyed = digests.hmac('sha256', this.#key, bytes);
    const found = this.#scram.map(({ mechanism, accounts }) => ({ ...mechanism, ...accounts.find(user, false) }));
    const hasFitted = found.some(({ credential }) => isSameDigest(this.#fitted.get(credential) ?? NONE, keyed));
    if (hasFitted) return this.#scramLogin(user, found);
    for (const { digest, credential, identity } of found) {
      // A user who does not exist has a decoy, which takes as long.
      const salted = digests.pbkdf2(digest, bytes, credential.salt, credential.iterations);
      const fits = isSameDigest(scramKeys(digests, digest, salted).storedKey, credential.storedKey);
      if (fits && typeof identity !== 'string') {
        this.#fitted.set(credential, keyed);
        return this.#scramLogin(user, found);
      }
      reasons.add(typeof identity === 'string' ? identity : WRONG);
    }
    return { user, why: reasons.has(WRONG) ? WRONG : ([...reasons][0] ?? 'no listener offers PLAIN or SCRAM') };
  }

  /** Checks the token of the scheme Bearer (RFC 6750). Refuses one with two names, because a denial may cover only one. */
  async ofToken(token: string): Promise<Outcome> {
    const jwt = parseJwt(token, this.#tools.kernels);
    if (jwt === null) return { user: null, why: 'the token is no JSON Web Token' };
    const meant = this.#bearer.filter(({ rules }) => whyNotMeantFor(jwt.claims, rules) === null);
    // A name counts even if its listener would refuse the token right now, as when it lacks the keys.
    const names = new Set(meant.flatMap(({ rules }) => subjectOf(jwt.claims, rules) ?? []));
    if (names.size > 1) return { user: null, why: TWO_NAMES };
    const message = { token, authorizationId: null };
    let outcome: Outcome = { user: null, why: 'no listener offers OAUTHBEARER with signed tokens' };
    // The listener of another issuer would fetch its keys for each request. If none is meant, the first one says why.
    for (const { begin } of meant.length > 0 ? meant : this.#bearer.slice(0, 1)) {
      const step = await new Promise<ServerStep>((resolve) => begin().check(message, jwt, resolve));
      outcome = this.#outcomeOf(step, 'OAUTHBEARER');
      if ('principal' in outcome) break;
    }
    return outcome;
  }

  /** PLAIN and OAUTHBEARER decide in their first step. The users of PLAIN change only with a restart. */
  #outcomeOf(step: ServerStep, mechanism: string): Outcome {
    if (step.kind !== 'success') return step.kind === 'failure' ? step : step.failure!;
    const { principal, expiresWallMs } = step.identity;
    return {
      principal,
      expiresWallMs,
      mechanisms: [mechanism],
      holds: () => this.#tools.clock.wallMs() < expiresWallMs,
    };
  }

  /** The login ends when any credential of the user changes. `checked` has the account of each mechanism. */
  #scramLogin(user: string, checked: readonly Account[]): Login {
    const keys = checked.map(({ credential, identity }) =>
      typeof identity === 'string' ? NONE : credential.storedKey,
    );
    const holds = (): boolean =>
      this.#scram.every(({ accounts }, at) => Buffer.compare(accounts.storedKeyOf(user) ?? NONE, keys[at]!) === 0);
    const mechanisms = this.#scram.flatMap(({ mechanism }, at) => (keys[at] === NONE ? [] : mechanism.name));
    return { principal: `User:${user}`, expiresWallMs: Infinity, mechanisms, holds };
  }
}

const NONE = new Uint8Array(0);
const TWO_NAMES = 'the listeners give the token different names; see sasl.oauthbearer.sub.claim.name';
const WRONG = 'the password is wrong';
