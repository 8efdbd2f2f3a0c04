import { codecOf } from '../protocol/codec.ts';
import { shareFetchRequest } from '../protocol/schema/78_share_fetch.ts';
import type { ApiHandler } from './host.ts';
import type { ShareRequests } from './share/share_requests.ts';

/**
 * ShareFetch (78), versions 1 to 2: KIP-932, KIP-1206 an exact number of records and KIP-1222 renewals from 2 on.
 *
 * Acknowledges records, and acquires others for a member of a share group. Waits until the acknowledgements are stored, and up
 * to `maxWaitMs` for a first record. `minBytes` has no effect, because locks would run while the fetch waits for more.
 *
 *     served by  the owners of the partitions, gathered
 *     bound      fetch.max.bytes, group.share.max.share.sessions
 *     errors     SHARE_SESSION_NOT_FOUND INVALID_SHARE_SESSION_EPOCH SHARE_SESSION_LIMIT_REACHED INVALID_REQUEST
 *                INVALID_RECORD_STATE UNKNOWN_TOPIC_ID UNKNOWN_TOPIC_OR_PARTITION NOT_LEADER_OR_FOLLOWER KAFKA_STORAGE_ERROR
 *                CORRUPT_MESSAGE COORDINATOR_NOT_AVAILABLE REQUEST_TIMED_OUT UNSUPPORTED_VERSION
 *                GROUP_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED
 */
export function shareFetchHandler(shares: ShareRequests): ApiHandler {
  return {
    handle(request, host) {
      const body = codecOf(shareFetchRequest).decode(host.body(request), request.apiVersion);
      if (body === null) host.closeConnection(request, 'a malformed ShareFetch request');
      else shares.fetch(body, request, host);
    },
    expire: (request, host) => shares.expire(request, host),
  };
}
