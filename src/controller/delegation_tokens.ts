import { encodeBase64 } from '../base/base64.ts';
import type { Uuid } from '../base/uuid.ts';
import type { DelegationTokenConfig } from '../config/delegation_token_config.ts';
import { METADATA_VERSION_OF } from '../metadata/features.ts';
import type { MetadataImage } from '../metadata/metadata_image.ts';
import { metadataRecord } from '../metadata/metadata_record.ts';
import { RECORDS_PER_APPEND_MAX, type MetadataRecord } from '../metadata/records.ts';
import { tokenBytes } from '../metadata/security_image.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type { CreateDelegationTokenRequest } from '../protocol/schema/38_create_delegation_token.ts';
import {
  delegationTokenRecord,
  type DelegationTokenRecord,
} from '../protocol/schema/metadata/delegation_token_record.ts';
import { removeDelegationTokenRecord } from '../protocol/schema/metadata/remove_delegation_token_record.ts';
import type { Rights } from '../security/authorizer/rights.ts';
import {
  HMAC_BYTES,
  areTooLongForToken,
  mayCreateTokenFor,
  ownerOf,
  principalOf,
  tokenExpiresWallMs,
} from '../security/delegation_token.ts';
import type { DecisionRejection } from './decider.ts';

/** The decided metadata, and the time of the decision. */
export interface TokenState {
  readonly image: Pick<MetadataImage, 'tokens' | 'features'>;
  readonly wallMs: number;
}

export interface PlannedToken {
  readonly records: readonly MetadataRecord[];
  /** The token after the change. */
  readonly token: DelegationTokenRecord;
}

/**
 * Plans the life of delegation tokens (KIP-48, KIP-373):
 *
 *     create ─► renew … (up to its maximum lifetime) ─► expires, or is made to ─► sweep removes it
 *
 * Times are 64-bit integers, because a lifetime of 2⁶³−1 ms is the usual way to say "for ever".
 */
export class DelegationTokens {
  readonly #config: DelegationTokenConfig;
  readonly #bytesMax: number;
  readonly #hmacOf: ((tokenId: string) => Uint8Array) | null;
  /**
   * Requests name a token by its HMAC, which the metadata does not contain. So it is computed once for each token. The map
   * can still have tokens that were removed.
   */
  readonly #idByHmac = new Map<string, string>();
  /**
   * The tokens of the decided images that `#idByHmac` has caught up with. Only `create` adds to such an image, so a request
   * with a made-up HMAC, which every user can send, need not look at all tokens.
   */
  readonly #followed = new WeakSet<object>();

  /** @param hmacOf null if tokens are switched off */
  constructor(config: DelegationTokenConfig, hmacOf: ((tokenId: string) => Uint8Array) | null, heapBytes: number) {
    this.#config = config;
    this.#bytesMax = heapBytes * HEAP_SHARE_MAX;
    this.#hmacOf = hmacOf;
  }

  create(
    { image, wallMs }: TokenState,
    request: CreateDelegationTokenRequest,
    rights: Rights,
    tokenId: Uuid,
  ): PlannedToken | DecisionRejection {
    const requester = rights.session.principal;
    const owner = ownerOf(request, requester);
    if (!mayCreateTokenFor(owner, rights)) return rejection(ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED);
    const unavailable = this.#whyUnavailable(image);
    if (unavailable !== null) return unavailable;
    if (request.renewers.some(({ principalType }) => principalType !== 'User')) {
      return rejection(ErrorCode.INVALID_PRINCIPAL_TYPE);
    }
    if (request.renewers.length > RENEWERS_MAX) return rejection(ErrorCode.POLICY_VIOLATION);
    const renewers = request.renewers.map(principalOf);
    if (!hasSpace(image, owner, [owner, requester, ...renewers], this.#bytesMax)) {
      return rejection(ErrorCode.POLICY_VIOLATION);
    }
    if (this.#idByHmac.size > 2 * TOKENS_MAX) this.#follow(image.tokens.tokens);
    this.#remember(tokenId);
    const maxTimestamp = after(wallMs, atMost(request.maxLifetimeMs, this.#config.lifetimeMsMax));
    const token = { tokenId, owner, requester, renewers, issueTimestamp: wallMs, maxTimestamp };
    return expiringAt(token, after(wallMs, BigInt(this.#config.renewalMsMax)));
  }

  /** @param periodMs 0 or less for `delegation.token.expiry.time.ms` */
  renew(state: TokenState, hmac: Uint8Array, periodMs: bigint, principal: string): PlannedToken | DecisionRejection {
    const token = this.#find(state, hmac);
    if ('errorCode' in token) return token;
    if (hasExpired(token, state.wallMs)) return rejection(ErrorCode.DELEGATION_TOKEN_EXPIRED);
    if (!mayRenew(token, principal)) return rejection(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH);
    return expiringAt(token, after(state.wallMs, atMost(periodMs, this.#config.renewalMsMax)));
  }

  /**
   * @param periodMs negative to remove the token at once
   * @param isSuperUser lets the principal remove any token, because its owner may be gone or untrusted
   */
  expire(
    state: TokenState,
    hmac: Uint8Array,
    periodMs: bigint,
    principal: string,
    isSuperUser: boolean,
  ): PlannedToken | DecisionRejection {
    const token = this.#find(state, hmac);
    if ('errorCode' in token) return token;
    const isAllowed = mayRenew(token, principal) || (isSuperUser && periodMs < 0);
    if (!isAllowed) return rejection(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH);
    if (periodMs < 0) {
      return { records: [removal(token)], token: { ...token, expirationTimestamp: BigInt(state.wallMs) } };
    }
    if (hasExpired(token, state.wallMs)) return rejection(ErrorCode.DELEGATION_TOKEN_EXPIRED);
    return expiringAt(token, after(state.wallMs, periodMs));
  }

  /** Returns the records that remove expired tokens, as many as fit into one decision. */
  sweep({ image, wallMs }: TokenState): readonly MetadataRecord[] {
    const expired = [...image.tokens.tokens.values()].filter((token) => hasExpired(token, wallMs));
    return expired.slice(0, RECORDS_PER_APPEND_MAX).map(removal);
  }

  #whyUnavailable({ features }: TokenState['image']): DecisionRejection | null {
    if (this.#hmacOf === null) return rejection(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED);
    const isTooOld = features.metadataVersion < METADATA_VERSION_OF.delegationTokens;
    return isTooOld ? rejection(ErrorCode.UNSUPPORTED_VERSION) : null;
  }

  #find({ image }: TokenState, hmac: Uint8Array): DelegationTokenRecord | DecisionRejection {
    const unavailable = this.#whyUnavailable(image);
    if (unavailable !== null) return unavailable;
    const { tokens } = image.tokens;
    if (!this.#followed.has(tokens)) this.#follow(tokens);
    const id = hmac.length === HMAC_BYTES ? this.#idByHmac.get(encodeBase64(hmac)) : undefined;
    return (id === undefined ? null : tokens.get(id)) ?? rejection(ErrorCode.DELEGATION_TOKEN_NOT_FOUND);
  }

  /** Makes `#idByHmac` contain exactly these tokens. */
  #follow(tokens: ReadonlyMap<string, DelegationTokenRecord>): void {
    const added = new Set(tokens.keys());
    for (const [key, id] of this.#idByHmac) if (!added.delete(id)) this.#idByHmac.delete(key);
    for (const id of added) this.#remember(id);
    this.#followed.add(tokens);
  }

  #remember(id: string): void {
    this.#idByHmac.set(encodeBase64(this.#hmacOf!(id)), id);
  }
}

/** Every user may create tokens, and every thread keeps them in memory. One owner cannot use up the space of all. */
function hasSpace(
  { tokens: { tokens, bytes } }: TokenState['image'],
  owner: string,
  principals: readonly string[],
  bytesMax: number,
): boolean {
  if (tokens.size >= TOKENS_MAX || bytes >= bytesMax || areTooLongForToken(principals)) return false;
  const owned = [...tokens.values()].filter((token) => token.owner === owner);
  const ownedBytes = owned.reduce((sum, token) => sum + tokenBytes(token), 0);
  return owned.length < OWNER_SHARE_MAX * TOKENS_MAX && ownedBytes < OWNER_SHARE_MAX * bytesMax;
}

function expiringAt(token: Omit<DelegationTokenRecord, 'expirationTimestamp'>, wallMs: bigint): PlannedToken {
  const changed = { ...token, expirationTimestamp: least(wallMs, token.maxTimestamp) };
  return { records: [metadataRecord(delegationTokenRecord, 0, changed)], token: changed };
}

function removal({ tokenId }: DelegationTokenRecord): MetadataRecord {
  return metadataRecord(removeDelegationTokenRecord, 0, { tokenId });
}

function mayRenew({ owner, renewers }: DelegationTokenRecord, principal: string): boolean {
  return principal === owner || renewers.includes(principal);
}

/** Whether logins refuse the token. A renewal in the very millisecond of its end must not bring it back. */
function hasExpired(token: DelegationTokenRecord, wallMs: number): boolean {
  return tokenExpiresWallMs(token) <= wallMs;
}

/** Returns the period that a client has asked for, within the limit. 0 or less asks for the limit. */
function atMost(askedMs: bigint, limitMs: number): bigint {
  return askedMs > 0 ? least(askedMs, BigInt(limitMs)) : BigInt(limitMs);
}

function after(wallMs: number, periodMs: bigint): bigint {
  return least(BigInt(wallMs) + periodMs, NEVER);
}

function least(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}

/** The responses have no field for a message. */
function rejection(errorCode: ErrorCode): DecisionRejection {
  return { errorCode, errorMessage: '' };
}

/** A Millrace without security takes a record with a later time for malformed, and stops. */
const NEVER = BigInt(Number.MAX_SAFE_INTEGER);
const TOKENS_MAX = 50_000;
const HEAP_SHARE_MAX = 1 / 16;
/** Of the number of tokens, and of their memory. */
const OWNER_SHARE_MAX = 1 / 5;
/** A renewer with a short name takes several times as much memory as its characters. */
const RENEWERS_MAX = 50;
