import { ErrorCode } from '../protocol/errors.ts';
import type {
  CreateDelegationTokenRequest,
  createDelegationTokenResponse,
} from '../protocol/schema/38_create_delegation_token.ts';
import type { renewDelegationTokenResponse } from '../protocol/schema/39_renew_delegation_token.ts';
import type { Encodable } from '../protocol/schema_language.ts';
import { HMAC_BYTES, ownerOf, partiesOf } from '../security/delegation_token.ts';
import { ANONYMOUS, type Session } from '../security/session.ts';

type RenewalResponse = Encodable<typeof renewDelegationTokenResponse>;

/**
 * Returns whether a client may send requests about delegation tokens. It must have proved who it is, and not with a token:
 * otherwise a stolen token could be renewed, or exchanged for new ones for ever.
 *
 * The node that receives the request must check this. Apache Kafka's controller admits an anonymous client if the
 * request was forwarded.
 */
export function mayUseTokens({ principal, isByToken }: Session): boolean {
  return !isByToken && principal !== ANONYMOUS;
}

export function rejectedCreation(
  errorCode: ErrorCode,
  request: CreateDelegationTokenRequest,
  requester: string,
): Encodable<typeof createDelegationTokenResponse> {
  return {
    ...rejectedRenewal(errorCode),
    ...partiesOf({ owner: ownerOf(request, requester), requester }),
    issueTimestampMs: -1,
    maxTimestampMs: -1n,
    tokenId: '',
    hmac: new Uint8Array(0),
  };
}

/** Returns a response to RenewDelegationToken or ExpireDelegationToken. */
export function rejectedRenewal(errorCode: ErrorCode): RenewalResponse {
  return { errorCode, expiryTimestampMs: -1n };
}

/** Returns such a response for a client that may not use tokens, or null. */
export function refuseRenewal(session: Session): RenewalResponse | null {
  return mayUseTokens(session) ? null : rejectedRenewal(ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
}

/** Any user may send an HMAC of any length, so it is cut. One byte more than a real one keeps it from matching a token. */
export function withShortHmac<Body extends { readonly hmac: Uint8Array }>(body: Body): Body {
  return { ...body, hmac: body.hmac.subarray(0, HMAC_BYTES + 1) };
}
