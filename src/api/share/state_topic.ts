import { SHARE_STATE_TOPIC } from '../../metadata/topic_image.ts';
import { Operation, Resource } from '../../security/authorizer/operations.ts';
import { turnedOff } from '../assigned_groups.ts';
import { AutomaticTopics } from '../automatic_topics.ts';
import { coordinatorTopic } from '../coordinator_topics.ts';
import { may } from '../denials.ts';
import type { ApiHandler } from '../host.ts';

/**
 * Returns a handler that also has `__share_group_state` created, without waiting for it. Its requests begin with the id of a
 * group that the client must be allowed to read.
 */
export function withShareStateTopic(handler: ApiHandler): ApiHandler {
  return {
    handle(request, host) {
      const isMissing = host.image.topicByName(SHARE_STATE_TOPIC) === undefined && turnedOff('share', host) === null;
      if (isMissing && may(request, host, Operation.Read, Resource.Group, host.body(request).compactString())) {
        new AutomaticTopics().createForCoordinator(coordinatorTopic(SHARE_STATE_TOPIC, host), host, () => {});
      }
      handler.handle(request, host);
    },
  };
}
