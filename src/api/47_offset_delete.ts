import { Call } from '../calls/table.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import { coordinatorHandler } from './coordinator_request.ts';
import { denial } from './denials.ts';
import { splitByReadable } from './offset_topics.ts';

/**
 * OffsetDelete (47), versions 0 to 0: KIP-496.
 *
 * Answered when the removal is committed to the group's log.
 *
 *     served by  the group's coordinator
 *     bound      the frame
 *     errors     COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE NOT_COORDINATOR INVALID_GROUP_ID
 *                GROUP_ID_NOT_FOUND NON_EMPTY_GROUP GROUP_SUBSCRIBED_TO_TOPIC UNKNOWN_TOPIC_OR_PARTITION
 *                GROUP_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED INVALID_COMMIT_OFFSET_SIZE
 */
export const offsetDeleteHandler = coordinatorHandler(Call.OffsetDelete, ({ groupId, topics }, request, host) => {
  const errorCode = denial(request, host, Operation.Delete, Resource.Group, groupId);
  if (errorCode !== ErrorCode.NONE) return { response: { errorCode, topics: [] } };
  const { readable, rejected } = splitByReadable(topics, false, request, host);
  if (rejected.length === 0) return null;
  // The coordinator is asked even without topics, because an error of the group replaces those of its topics.
  return {
    rest: { groupId, topics: readable },
    complete: (answer) =>
      answer.errorCode === ErrorCode.NONE ? { ...answer, topics: [...rejected, ...answer.topics] } : answer,
  };
});
