import type { ByteReader } from '../base/bytes.ts';
import { Call } from '../calls/table.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { consumerRejection, type GroupError } from '../protocol/group_rejections.ts';
import { MEMBER_TOPICS_MAX } from '../protocol/member_topics.ts';
import { groupHeartbeatHandler, memberDenial } from './assigned_groups.ts';

/**
 * ConsumerGroupHeartbeat (68), versions 0 to 1: KIP-848, KIP-1082 member ids from the client and regular expressions from 1 on.
 *
 * Joins or leaves a consumer group, or keeps a member in it and tells it its partitions. Waits until what it has changed
 * is replicated.
 *
 * The client needs the permission Describe on each topic that it names. The coordinator checks the topics that an
 * expression matches.
 *
 *     served by  the group's coordinator
 *     bound      the frame, millrace.groups.bytes.max
 *     errors     COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE NOT_COORDINATOR INVALID_REQUEST GROUP_ID_NOT_FOUND
 *                UNKNOWN_MEMBER_ID FENCED_MEMBER_EPOCH FENCED_INSTANCE_ID UNRELEASED_INSTANCE_ID GROUP_MAX_SIZE_REACHED
 *                UNSUPPORTED_ASSIGNOR INVALID_REGULAR_EXPRESSION UNSUPPORTED_VERSION
 *                GROUP_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED
 */
export const consumerGroupHeartbeatHandler = groupHeartbeatHandler(
  'consumer',
  Call.ConsumerGroupHeartbeat,
  (body, request, host) => memberDenial(body.groupId, body.subscribedTopicNames ?? [], request, host),
  consumerRejection,
  excessOfTopics,
);

/** Counts the topics without decoding them. Decoding half a million would take over half a second. */
function excessOfTopics(body: ByteReader, apiVersion: number): GroupError | null {
  if (body.end - body.position <= MEMBER_TOPICS_MAX) return null;
  // The group, the member and its epoch; then the instance, the rack and the rebalance timeout.
  for (let part = 0; part < 2; part++) {
    body.compactNullableString();
    body.compactNullableString();
    body.int32();
  }
  const names = body.unsignedVarint() - 1;
  if (names > MEMBER_TOPICS_MAX) return TOO_MANY_NAMED;
  // The names, the expression if the version has one, and the assignor.
  const strings = Math.max(0, names) + (apiVersion >= EXPRESSION_FROM ? 2 : 1);
  for (let at = 0; at < strings; at++) body.take(Math.max(0, body.compactNullableLength()));
  return body.unsignedVarint() - 1 > MEMBER_TOPICS_MAX ? TOO_MANY_OWNED : null;
}

const EXPRESSION_FROM = 1;
const TOO_MANY_NAMED: GroupError = {
  errorCode: ErrorCode.INVALID_REQUEST,
  errorMessage: `Subscribe to at most ${MEMBER_TOPICS_MAX} topics by name, or use a regular expression.`,
};
const TOO_MANY_OWNED: GroupError = {
  errorCode: ErrorCode.INVALID_REQUEST,
  errorMessage: `A member can own partitions of at most ${MEMBER_TOPICS_MAX} topics. Divide the topics among several groups.`,
};
