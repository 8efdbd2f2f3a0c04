import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  describeDelegationTokenRequest,
  describeDelegationTokenResponse,
} from '../protocol/schema/41_describe_delegation_token.ts';
import type { DelegationTokenRecord } from '../protocol/schema/metadata/delegation_token_record.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import { partiesOf, principalOf, splitPrincipal } from '../security/delegation_token.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';
import { listOf, respondInSteps, responseSteps } from './stepped_response.ts';
import { mayUseTokens } from './token_requests.ts';

/**
 * DescribeDelegationToken (41), versions 1 to 3: KIP-48, tokens for other users (KIP-373).
 *
 * Runs on the receiving shard, in steps. A client sees the tokens that it owns, has requested or may renew, and those for
 * which it has a permission. The response contains their secrets, so whoever sees a token can log in with it.
 *
 *     served by  this shard alone
 *     bound      the frame, the number of tokens
 *     errors     DELEGATION_TOKEN_REQUEST_NOT_ALLOWED DELEGATION_TOKEN_AUTH_DISABLED
 */
export const describeDelegationTokenHandler: ApiHandler = {
  handle(request: Request, host: ApiHost): void {
    const body = codecOf(describeDelegationTokenRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed DescribeDelegationToken request');
    const reject = (errorCode: ErrorCode): void =>
      respondInSteps(request, host, describeDelegationTokenResponse, { errorCode, tokens: [] });
    if (!mayUseTokens(request.session)) return reject(ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    if (host.tokenHmacOf === null) return reject(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED);
    const owners = body.owners === null ? null : new Set(body.owners.map(principalOf));
    host.inSteps(request, describe(owners, host.tokenHmacOf, request, host));
  },
};

/** @param owners null for all. As in Kafka, they also select the tokens that they have requested or may renew. */
function* describe(
  owners: ReadonlySet<string> | null,
  hmacOf: (tokenId: string) => Uint8Array,
  request: Request,
  host: ApiHost,
): Generator<void, void> {
  const { session } = request;
  const shown: DelegationTokenRecord[] = [];
  for (const [at, token] of [...host.image.tokens.tokens.values()].entries()) {
    if (at % TOKENS_A_STEP === TOKENS_A_STEP - 1) yield;
    if (request.isAbandoned) return;
    if (owners !== null && !hasParty(token, (party) => owners.has(party))) continue;
    const isShown =
      hasParty(token, (party) => party === session.principal) ||
      host.authorizer.wouldAllow(session, Operation.DescribeTokens, Resource.User, token.owner) ||
      host.authorizer.wouldAllow(session, Operation.Describe, Resource.DelegationToken, token.tokenId);
    if (isShown) shown.push(token);
  }
  const tokens = listOf(shown.length, (at) => {
    const token = shown[at]!;
    const { issueTimestamp, expirationTimestamp: expiryTimestamp, maxTimestamp, tokenId } = token;
    const renewers = listOf(token.renewers.length, (index) => splitPrincipal(token.renewers[index]!));
    return {
      ...partiesOf(token),
      issueTimestamp,
      expiryTimestamp,
      maxTimestamp,
      tokenId,
      hmac: hmacOf(tokenId),
      renewers,
    };
  });
  yield* responseSteps(request, host, describeDelegationTokenResponse, { errorCode: ErrorCode.NONE, tokens });
}

/** Copies no renewers, because a token that Apache Kafka has created can have a million. */
function hasParty({ owner, requester, renewers }: DelegationTokenRecord, matches: (party: string) => boolean): boolean {
  return matches(owner) || matches(requester) || renewers.some(matches);
}

const TOKENS_A_STEP = 1024;
