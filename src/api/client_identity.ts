import type { ClientIdentity } from '../calls/call_header.ts';
import type { ApiHost } from './host.ts';
import type { Request } from './request.ts';

/**
 * Returns who has sent a request, for the header of a call. Call it before the handler returns, because the client id is
 * in the request's frame.
 *
 * @param idBytesMax cuts the client id. One request can make thousands of calls, and each of them copies it.
 */
export function clientOf(
  { clientIdStart, clientIdEnd, origin, session, payer, arrivalMs }: Request,
  host: ApiHost,
  idBytesMax = 255,
): ClientIdentity {
  const end = Math.min(clientIdEnd, clientIdStart + idBytesMax);
  const clientId = clientIdStart < 0 ? '' : host.kernels.decodeText(host.arenaBytes, clientIdStart, end);
  const { principal, isByToken, address } = session;
  const client = { principal, isByToken, clientId, address, listener: origin.listener, arrivalMs };
  return payer === null ? client : { ...client, payer };
}
