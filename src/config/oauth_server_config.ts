import type { DocumentRequest } from '../port/oauth.ts';
import { MechanismReader } from './mechanism_reader.ts';
import { readEndpoint, type Backoff } from './oauth_endpoint.ts';
import type { MechanismConfig } from './sasl_config.ts';

/** OAUTHBEARER on a listener. */
export interface OAuthServerConfig {
  /** Null if the tokens are unsigned. */
  readonly keys: IssuerKeysConfig | null;
  readonly claims: ClaimRules;
  /** If there is any, the config must not be used. */
  readonly problems: readonly string[];
}

export interface IssuerKeysConfig {
  readonly endpoint: DocumentRequest;
  readonly refreshMs: number;
  /** Keys that the issuer has not confirmed for so long verify nothing. */
  readonly ageMsMax: number;
  readonly backoff: Backoff;
}

/** What a token must say. */
export interface ClaimRules {
  /** The claim that has the user's name. */
  readonly subjectClaim: string;
  readonly scopeClaim: string;
  readonly requiredScopes: readonly string[];
  /** Null for any. */
  readonly issuer: string | null;
  /** A token must be meant for one of them. Empty for any. */
  readonly audiences: readonly string[];
  readonly needsIssuedAt: boolean;
  /** By how much the clocks of issuer and node may differ. */
  readonly skewMs: number;
}

export const JWKS_URL = 'sasl.oauthbearer.jwks.endpoint.url';
export const UNSIGNED = 'millrace.sasl.oauthbearer.unsigned.enable';
const AGE_MAX = 'millrace.sasl.oauthbearer.keys.max.age.ms';

/**
 * Apache Kafka accepts unsigned tokens unless a handler class says otherwise (CVE-2026-33557). Here a URL of keys alone
 * turns verification on, and unsigned tokens need a flag of their own. `mechanism_checks.ts` confines them to loopback.
 */
export function readOAuthServer(mechanism: MechanismConfig): OAuthServerConfig {
  const reader = new MechanismReader(mechanism);
  const { problems } = reader;
  if (reader.text(JWKS_URL) !== null) return { keys: readKeys(reader), claims: readSignedClaims(reader), problems };

  if (asksForSignatures(reader)) {
    problems.push(`OAUTHBEARER is set up to verify tokens, but has no keys: set ${JWKS_URL}`);
  } else if (!reader.flag(UNSIGNED)) {
    problems.push(
      `OAUTHBEARER needs the keys of the issuer: set ${JWKS_URL}, or for tests on loopback ${UNSIGNED}=true`,
    );
  }
  return { keys: null, claims: readUnsignedClaims(reader), problems };
}

function asksForSignatures(reader: MechanismReader): boolean {
  return (
    reader.text('sasl.server.callback.handler.class')?.endsWith('.OAuthBearerValidatorCallbackHandler') === true ||
    reader.text('sasl.oauthbearer.jwt.validator.class')?.endsWith('.BrokerJwtValidator') === true
  );
}

function readKeys(reader: MechanismReader): IssuerKeysConfig {
  const refreshMs = reader.number('sasl.oauthbearer.jwks.endpoint.refresh.ms');
  const ageMsMax = reader.number(AGE_MAX);
  if (ageMsMax <= refreshMs) reader.problems.push(`${AGE_MAX} must exceed sasl.oauthbearer.jwks.endpoint.refresh.ms`);
  const backoff = {
    firstMs: reader.number('sasl.oauthbearer.jwks.endpoint.retry.backoff.ms'),
    longestMs: reader.number('sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms'),
  };
  return { endpoint: readEndpoint(reader, JWKS_URL), refreshMs, ageMsMax, backoff };
}

function readSignedClaims(reader: MechanismReader): ClaimRules {
  const claims = readClaims(reader);
  if (reader.text('sasl.oauthbearer.sub.claim.name') === null) {
    reader.problems.push(
      'sasl.oauthbearer.sub.claim.name is empty; name the claim with the user, or remove the key to use sub',
    );
  }
  for (const [what, isSet] of [
    ['issuer', claims.issuer !== null],
    ['audience', claims.audiences.length > 0],
  ] as const) {
    const waiver = `sasl.oauthbearer.allow.unverified.${what}` as const;
    if (isSet || reader.flag(waiver)) continue;
    reader.problems.push(
      `OAUTHBEARER needs sasl.oauthbearer.expected.${what}. To accept any ${what}, set ${waiver}=true`,
    );
  }
  return claims;
}

function readClaims(reader: MechanismReader): ClaimRules {
  return {
    subjectClaim: reader.text('sasl.oauthbearer.sub.claim.name') ?? 'sub',
    scopeClaim: reader.text('sasl.oauthbearer.scope.claim.name') ?? 'scope',
    requiredScopes: reader.option('unsecuredValidatorRequiredScope')?.trim().split(/ +/) ?? [],
    issuer: reader.text('sasl.oauthbearer.expected.issuer'),
    audiences: reader.list('sasl.oauthbearer.expected.audience'),
    needsIssuedAt: true,
    skewMs: 1000 * Math.max(0, reader.number('sasl.oauthbearer.clock.skew.seconds')),
  };
}

function readUnsignedClaims(reader: MechanismReader): ClaimRules {
  const claims = readClaims(reader);
  return {
    ...claims,
    subjectClaim: reader.option('unsecuredValidatorPrincipalClaimName')?.trim() ?? claims.subjectClaim,
    scopeClaim: reader.option('unsecuredValidatorScopeClaimName')?.trim() ?? claims.scopeClaim,
    needsIssuedAt: false,
    skewMs: reader.optionNumber('unsecuredValidatorAllowableClockSkewMs', 0),
  };
}
