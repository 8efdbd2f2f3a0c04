import { Call } from '../calls/table.ts';
import { JoinError } from '../protocol/schema/millrace/20001_join.ts';
import { NO_CERTIFICATE } from '../protocol/schema/millrace/20010_issue_certificate.ts';
import { forwardedHandler, NOT_ANSWERED } from './forwarded_call.ts';
import { channelBindingOf } from './request.ts';

/**
 * IssueCertificate (20010), versions 0 to 0: a node without the cluster secret asks for its certificate.
 *
 * Decoded on the receiving shard. Answered by this node, once a majority of the voters has confirmed the grant.
 * It needs no login, because it has a proof of its own.
 *
 *     served by  control, forwarded
 *     bound      the frame
 *     errors     of its own, see JoinError
 */
export const issueCertificateHandler = forwardedHandler({
  kind: Call.IssueCertificate,
  version: 0,
  convertRequest: (body) => body,
  check: (body, request) => ({
    rest: { ...body, channelBinding: channelBindingOf(request) },
    complete: (response) => response,
  }),
  notDone: () => ({ ...NO_CERTIFICATE, errorCode: JoinError.BUSY, errorMessage: NOT_ANSWERED }),
  convertResponse: (decided) => decided,
});
