import { Call } from '../calls/table.ts';
import { codecOf } from '../protocol/codec.ts';
import { undescribedConsumers } from '../protocol/group_rejections.ts';
import { shareGroupDescribeRequest, shareGroupDescribeResponse } from '../protocol/schema/77_share_group_describe.ts';
import type { Encodable } from '../protocol/schema_language.ts';
import { describeDenial, UNANSWERED, visibleDescription } from './assigned_groups.ts';
import { askCoordinators } from './coordinator_request.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';

type GroupResponse = Encodable<typeof shareGroupDescribeResponse>['groups'][number];

/**
 * ShareGroupDescribe (77), versions 1 to 1: KIP-932.
 *
 * Asks the coordinator of each group, and waits for all of them. A group is described only to a client that may describe
 * all topics of its assignments.
 *
 *     served by  the groups' coordinators, gathered
 *     bound      64 MiB for the response
 *     errors     COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE NOT_COORDINATOR GROUP_ID_NOT_FOUND INVALID_GROUP_ID
 *                UNSUPPORTED_VERSION GROUP_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED
 */
export const shareGroupDescribeHandler: ApiHandler = {
  handle(request: Request, host: ApiHost): void {
    const { apiVersion } = request;
    const body = codecOf(shareGroupDescribeRequest).decode(host.body(request), apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed ShareGroupDescribe request');
    const { groupIds, includeAuthorizedOperations } = body;
    askCoordinators(request, host, {
      keys: groupIds,
      kind: Call.ShareGroupDescribe,
      apiVersion,
      deniedAnswerOf(index): GroupResponse | null {
        const error = describeDenial('share', groupIds[index]!, request, host);
        return error && undescribedConsumers(groupIds[index]!, error);
      },
      bodyOf: (index) => ({ ...body, groupIds: [groupIds[index]!] }),
      answerOf(index, response): GroupResponse {
        const group = response?.groups[0];
        if (group === undefined) return undescribedConsumers(groupIds[index]!, UNANSWERED);
        const topics = group.members.flatMap(({ assignment }) =>
          assignment.topicPartitions.map(({ topicName }) => topicName),
        );
        return { assignorName: '', ...visibleDescription(group, topics, includeAuthorizedOperations, request, host) };
      },
      write: (groups) =>
        codecOf(shareGroupDescribeResponse).encode(host.beginResponse(request), apiVersion, { groups }),
    });
  },
};
