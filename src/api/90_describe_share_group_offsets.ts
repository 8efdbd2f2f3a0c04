import { ZERO_UUID } from '../base/uuid.ts';
import { Call } from '../calls/table.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  describeShareGroupOffsetsRequest,
  describeShareGroupOffsetsResponse,
} from '../protocol/schema/90_describe_share_group_offsets.ts';
import type { Encodable } from '../protocol/schema_language.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import { describeDenial, UNANSWERED } from './assigned_groups.ts';
import { askCoordinators } from './coordinator_request.ts';
import { denial, DENIED_MESSAGE, may } from './denials.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';

type GroupResponse = Encodable<typeof describeShareGroupOffsetsResponse>['groups'][number];
type TopicResponse = GroupResponse['topics'][number];

/**
 * DescribeShareGroupOffsets (90), versions 0 to 1: KIP-932, KIP-1226 the lag from 1 on.
 *
 * The coordinator of each group asks the share coordinators for the start offsets, and the leaders for the ends of the logs. A
 * partition without a state has the start offset -1. If a request names no topics, those that the client may not describe are left out.
 *
 *     served by  the groups' coordinators, gathered
 *     bound      100,000 named partitions of a group
 *     errors     COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE NOT_COORDINATOR INVALID_GROUP_ID INVALID_REQUEST
 *                UNSUPPORTED_VERSION GROUP_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED
 */
export const describeShareGroupOffsetsHandler: ApiHandler = {
  handle(request: Request, host: ApiHost): void {
    const { apiVersion } = request;
    const body = codecOf(describeShareGroupOffsetsRequest).decode(host.body(request), apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed DescribeShareGroupOffsets request');
    const { groups: asked } = body;
    const unlessDenied = (topic: TopicResponse): TopicResponse =>
      denial(request, host, Operation.Describe, Resource.Topic, topic.topicName) === ErrorCode.NONE
        ? topic
        : denied(topic);
    askCoordinators(request, host, {
      keys: asked.map(({ groupId }) => groupId),
      kind: Call.DescribeShareGroupOffsets,
      apiVersion,
      deniedAnswerOf(index): GroupResponse | null {
        const { groupId } = asked[index]!;
        const error = describeDenial('share', groupId, request, host);
        return error && { groupId, topics: [], ...error };
      },
      bodyOf: (index) => ({ groups: [asked[index]!] }),
      hasDetails: (index) => asked[index]!.topics !== null,
      answerOf(index, response): GroupResponse {
        const { groupId, topics: named } = asked[index]!;
        const group = response?.groups[0];
        if (group === undefined) return { groupId, topics: [], ...UNANSWERED };
        const topics =
          named === null
            ? group.topics.filter(({ topicName }) => may(request, host, Operation.Describe, Resource.Topic, topicName))
            : group.topics.map(unlessDenied);
        return { ...group, topics };
      },
      write: (groups) =>
        codecOf(describeShareGroupOffsetsResponse).encode(host.beginResponse(request), apiVersion, { groups }),
    });
  },
};

function denied({ topicName, partitions }: TopicResponse): TopicResponse {
  const error = { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, errorMessage: DENIED_MESSAGE };
  return {
    topicName,
    topicId: ZERO_UUID,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, startOffset: -1, leaderEpoch: 0, ...error })),
  };
}
