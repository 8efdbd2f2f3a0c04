import { codecOf } from '../protocol/codec.ts';
import { shareAcknowledgeRequest } from '../protocol/schema/79_share_acknowledge.ts';
import type { ApiHandler } from './host.ts';
import type { ShareRequests } from './share/share_requests.ts';

/**
 * ShareAcknowledge (79), versions 1 to 2: KIP-932, KIP-1222 renewals from 2 on.
 *
 * Accepts, releases, rejects or renews acquired records. The acknowledgements of a partition all take effect, or none does. Waits
 * until the share coordinator has committed them. After COORDINATOR_NOT_AVAILABLE or NOT_LEADER_OR_FOLLOWER, they may still count.
 *
 *     served by  the owners of the partitions, gathered
 *     bound      the frame
 *     errors     SHARE_SESSION_NOT_FOUND INVALID_SHARE_SESSION_EPOCH INVALID_REQUEST INVALID_RECORD_STATE UNKNOWN_TOPIC_ID
 *                UNKNOWN_TOPIC_OR_PARTITION NOT_LEADER_OR_FOLLOWER KAFKA_STORAGE_ERROR COORDINATOR_NOT_AVAILABLE
 *                REQUEST_TIMED_OUT UNSUPPORTED_VERSION GROUP_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED
 */
export function shareAcknowledgeHandler(shares: ShareRequests): ApiHandler {
  return {
    handle(request, host) {
      const body = codecOf(shareAcknowledgeRequest).decode(host.body(request), request.apiVersion);
      if (body === null) host.closeConnection(request, 'a malformed ShareAcknowledge request');
      else shares.acknowledge(body, request, host);
    },
  };
}
