import { Call } from '../calls/table.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { Rights } from '../security/authorizer/rights.ts';
import { areTooLongForToken, mayCreateTokenFor, ownerOf, principalOf } from '../security/delegation_token.ts';
import { forwardedHandler } from './forwarded_call.ts';
import { mayUseTokens, rejectedCreation } from './token_requests.ts';

/**
 * CreateDelegationToken (38), versions 1 to 3: KIP-48, tokens for other users (KIP-373).
 *
 * Decoded on the receiving shard, decided by the active controller. Each user that has logged in may create its own tokens.
 * The shard checks the permission for other owners too. A controller of Apache Kafka gives it to everybody if it has
 * `allow.everyone.if.no.acl.found`.
 *
 *     served by  control, forwarded
 *     bound      50,000 tokens, 10,000 of one owner, 2,048 characters of principals in each
 *     errors     DELEGATION_TOKEN_REQUEST_NOT_ALLOWED DELEGATION_TOKEN_AUTHORIZATION_FAILED DELEGATION_TOKEN_AUTH_DISABLED
 *                INVALID_PRINCIPAL_TYPE UNSUPPORTED_VERSION POLICY_VIOLATION REQUEST_TIMED_OUT KAFKA_STORAGE_ERROR
 */
export const createDelegationTokenHandler = forwardedHandler({
  kind: Call.CreateDelegationToken,
  refuse(body, { session }, { authorizer }) {
    const rejected = (errorCode: ErrorCode) => rejectedCreation(errorCode, body, session.principal);
    if (!mayUseTokens(session)) return rejected(ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
    const owner = ownerOf(body, session.principal);
    const isPermitted = mayCreateTokenFor(owner, new Rights(authorizer, session));
    if (!isPermitted) return rejected(ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED);
    // A controller of Apache Kafka resigns if a principal does not fit into the token's record.
    const isTooLong = areTooLongForToken([owner, session.principal, ...body.renewers.map(principalOf)]);
    return isTooLong ? rejected(ErrorCode.POLICY_VIOLATION) : null;
  },
  convertRequest: (body) => body,
  notDone: (body) => rejectedCreation(ErrorCode.REQUEST_TIMED_OUT, body, ''),
  convertResponse: (decided) => decided,
});
