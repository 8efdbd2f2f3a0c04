import type { ByteReader } from '../base/bytes.ts';
import { Call } from '../calls/table.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { consumerRejection, type GroupError } from '../protocol/group_rejections.ts';
import { MEMBER_TOPICS_MAX } from '../protocol/member_topics.ts';
import { groupHeartbeatHandler, memberDenial } from './assigned_groups.ts';
import { withShareStateTopic } from './share/state_topic.ts';

/**
 * ShareGroupHeartbeat (76), versions 1 to 1: KIP-932.
 *
 * Joins or leaves a share group, or keeps a member in it and tells it its partitions. Waits until what it has changed is
 * replicated. The first one creates `__share_group_state`. The client needs the permission Describe on each topic that it names.
 *
 *     served by  the group's coordinator
 *     bound      the frame, millrace.groups.bytes.max
 *     errors     COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE NOT_COORDINATOR INVALID_REQUEST GROUP_ID_NOT_FOUND
 *                UNKNOWN_MEMBER_ID FENCED_MEMBER_EPOCH GROUP_MAX_SIZE_REACHED UNSUPPORTED_VERSION
 *                GROUP_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED
 */
export const shareGroupHeartbeatHandler = withShareStateTopic(
  groupHeartbeatHandler(
    'share',
    Call.ShareGroupHeartbeat,
    (body, request, host) => memberDenial(body.groupId, body.subscribedTopicNames ?? [], request, host),
    consumerRejection,
    excessOfTopics,
  ),
);

/** Counts the topics without decoding them. They follow the group, the member, its epoch and its rack. */
function excessOfTopics(body: ByteReader): GroupError | null {
  if (body.end - body.position <= MEMBER_TOPICS_MAX) return null;
  body.compactString();
  body.compactString();
  body.int32();
  body.compactNullableString();
  if (body.unsignedVarint() - 1 <= MEMBER_TOPICS_MAX) return null;
  return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: `Subscribe to at most ${MEMBER_TOPICS_MAX} topics.` };
}
