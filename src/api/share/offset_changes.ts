/** What AlterShareGroupOffsets and DeleteShareGroupOffsets check on the receiving shard. */
import { ZERO_UUID } from '../../base/uuid.ts';
import type { EncodedCall } from '../../calls/call_kind.ts';
import { codecOf } from '../../protocol/codec.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { GroupError } from '../../protocol/group_rejections.ts';
import type { Decoded, Encodable, Fields, Message } from '../../protocol/schema_language.ts';
import { Operation, Resource } from '../../security/authorizer/operations.ts';
import { turnedOff } from '../assigned_groups.ts';
import { coordinatorHandler } from '../coordinator_request.ts';
import { denial, DENIED_MESSAGE } from '../denials.ts';
import type { ApiHandler } from '../host.ts';

interface NamedTopic {
  readonly topicName: string;
}

type TopicOf<Body> = Body extends { readonly topics: readonly (infer Topic)[] } ? Topic : never;

export const TOPIC_DENIED = { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, errorMessage: DENIED_MESSAGE };

/**
 * Returns a handler that needs `operation` on the group, and passes on the topics that the client may read.
 *
 * @param errorsOf returns the errors of the response for any other topic
 */
export function offsetChangeHandler<Q extends Fields, R extends Fields>(
  kind: EncodedCall<Q, R>,
  operation: Operation,
  errorsOf: (topic: TopicOf<Decoded<Message<Q>>>) => object,
): ApiHandler {
  type Response = Encodable<Message<R>>;
  const rejected = (error: GroupError): Response => ({ ...error, responses: [] }) as unknown as Response;
  const served = coordinatorHandler(kind, (body, request, host) => {
    const { groupId, topics } = body as unknown as { groupId: string; topics: (TopicOf<typeof body> & NamedTopic)[] };
    const errorCode = denial(request, host, operation, Resource.Group, groupId);
    if (errorCode !== ErrorCode.NONE) return { response: rejected({ errorCode, errorMessage: DENIED_MESSAGE }) };
    const { allowed = [], denied = [] } = Object.groupBy(topics, ({ topicName }) =>
      denial(request, host, Operation.Read, Resource.Topic, topicName) === ErrorCode.NONE ? 'allowed' : 'denied',
    );
    if (denied.length === 0) return null;
    return {
      rest: { groupId, topics: allowed } as unknown as Encodable<Message<Q>>,
      complete(answer) {
        const { responses } = answer as unknown as { responses: object[] };
        const others = denied.map((topic) => ({ topicName: topic.topicName, topicId: ZERO_UUID, ...errorsOf(topic) }));
        return { ...answer, responses: [...responses, ...others] } as unknown as Response;
      },
    };
  });
  return {
    handle(request, host) {
      const off = turnedOff('share', host);
      if (off === null) return served.handle(request, host);
      codecOf(kind.response).encode(host.beginResponse(request), request.apiVersion, rejected(off));
      host.complete(request);
    },
  };
}
