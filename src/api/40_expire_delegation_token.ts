import { Call } from '../calls/table.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { forwardedHandler } from './forwarded_call.ts';
import { refuseRenewal, rejectedRenewal, withShortHmac } from './token_requests.ts';

/**
 * ExpireDelegationToken (40), versions 1 to 2: KIP-48.
 *
 * Decoded on the receiving shard, decided by the active controller. The token's owner and its renewers may send it. A
 * super user may too, but only with a negative period, which removes the token at once.
 *
 *     served by  control, forwarded
 *     bound      one token
 *     errors     DELEGATION_TOKEN_REQUEST_NOT_ALLOWED DELEGATION_TOKEN_AUTH_DISABLED DELEGATION_TOKEN_NOT_FOUND
 *                DELEGATION_TOKEN_OWNER_MISMATCH DELEGATION_TOKEN_EXPIRED UNSUPPORTED_VERSION REQUEST_TIMED_OUT
 *                KAFKA_STORAGE_ERROR
 */
export const expireDelegationTokenHandler = forwardedHandler({
  kind: Call.ExpireDelegationToken,
  refuse: (_body, { session }) => refuseRenewal(session),
  convertRequest: withShortHmac,
  notDone: () => rejectedRenewal(ErrorCode.REQUEST_TIMED_OUT),
  convertResponse: (decided) => decided,
});
