import type { Digests } from '../port/digests.ts';
import type { Kernels } from '../port/kernels.ts';
import type { CreateDelegationTokenRequest } from '../protocol/schema/38_create_delegation_token.ts';
import type { DelegationTokenRecord } from '../protocol/schema/metadata/delegation_token_record.ts';
import { Operation, Resource } from './authorizer/operations.ts';
import type { Rights } from './authorizer/rights.ts';

/**
 * Returns the secret of a delegation token (KIP-48). In base64, it is the password with which the token's id logs in by
 * SCRAM. It is stored nowhere: each node computes it from `delegation.token.secret.key`.
 */
export function tokenHmac(
  digests: Pick<Digests, 'hmac'>,
  kernels: Pick<Kernels, 'encodeText'>,
  secretKey: string,
  tokenId: string,
): Uint8Array {
  return digests.hmac('sha512', kernels.encodeText(secretKey), kernels.encodeText(tokenId));
}

/** Returns `tokenHmac` as a function of the token's id, or null if tokens are switched off. */
export function tokenHmacs(
  { digests, kernels }: { readonly digests: Digests; readonly kernels: Kernels },
  secretKey: string | null,
): ((tokenId: string) => Uint8Array) | null {
  return secretKey === null ? null : (tokenId) => tokenHmac(digests, kernels, secretKey, tokenId);
}

/** Returns the wall time after which a token is worthless. It stays in the metadata until the next sweep. */
export function tokenExpiresWallMs({ expirationTimestamp, maxTimestamp }: DelegationTokenRecord): number {
  return Math.min(Number(expirationTimestamp), Number(maxTimestamp));
}

/** A principal as the requests about tokens have it. Elsewhere it is one text, such as `User:alice`. */
interface SplitPrincipal {
  readonly principalType: string;
  readonly principalName: string;
}

export function principalOf({ principalType, principalName }: SplitPrincipal): string {
  return `${principalType}:${principalName}`;
}

export function splitPrincipal(principal: string): SplitPrincipal {
  const colon = principal.indexOf(':');
  return { principalType: principal.slice(0, Math.max(0, colon)), principalName: principal.slice(colon + 1) };
}

/** Returns for whom a token is requested. */
export function ownerOf(
  { ownerPrincipalType, ownerPrincipalName }: CreateDelegationTokenRequest,
  requester: string,
): string {
  return ownerPrincipalName ? `${ownerPrincipalType ?? 'User'}:${ownerPrincipalName}` : requester;
}

/** Returns whether a client may have a token created for this owner. A denial goes to the audit log. */
export function mayCreateTokenFor(owner: string, rights: Rights): boolean {
  if (owner === rights.session.principal) return true;
  // Brokers of Apache Kafka ignore the owner's type, so there a token of `Group:admin` logs in as `User:admin`.
  const logins = [owner, `User:${splitPrincipal(owner).principalName}`];
  return logins.every((one) => rights.allows(Operation.CreateTokens, Resource.User, one));
}

/** Returns whether the owner, the requester and the renewers of a token have too many characters together. */
export function areTooLongForToken(principals: readonly string[]): boolean {
  return principals.reduce((sum, { length }) => sum + length, 0) > PRINCIPAL_CHARACTERS_MAX;
}

const PRINCIPAL_CHARACTERS_MAX = 2048;
export const HMAC_BYTES = 64;

/** Returns the fields in which responses name the owner and the requester of a token. */
export function partiesOf({ owner, requester }: Pick<DelegationTokenRecord, 'owner' | 'requester'>) {
  const { principalType: tokenRequesterPrincipalType, principalName: tokenRequesterPrincipalName } =
    splitPrincipal(requester);
  return { ...splitPrincipal(owner), tokenRequesterPrincipalType, tokenRequesterPrincipalName };
}
