import { Call } from '../calls/table.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { EVENTS_MAX } from '../protocol/schema/millrace/20013_describe_events.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import { denial, visibleTo } from './denials.ts';
import { forwardedHandler, NOT_ANSWERED } from './forwarded_call.ts';

/**
 * DescribeEvents (20013), versions 0 to 0: the changes that this node has seen.
 *
 * Control has the events. The receiving shard drops those of topics that the client may not describe.
 *
 *     served by  control, forwarded
 *     bound      1,000 events in one response
 *     errors     REQUEST_TIMED_OUT CLUSTER_AUTHORIZATION_FAILED TOPIC_AUTHORIZATION_FAILED
 */
export const describeEventsHandler = forwardedHandler({
  kind: Call.DescribeEvents,
  version: 0,
  convertRequest: (body) => ({ ...body, limit: Math.max(0, Math.min(body.limit, EVENTS_MAX)) }),
  notDone: () => ({ ...NOTHING, errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: NOT_ANSWERED }),
  convertResponse(decided, { topic: asked }, request, host) {
    const isVisible = visibleTo(request, host, Resource.Topic);
    // Otherwise `next` would reveal whether the topic has events.
    if (asked !== null && !isVisible(asked)) {
      const errorCode = denial(request, host, Operation.Describe, Resource.Topic, asked);
      return { ...NOTHING, errorCode, errorMessage: NEEDS_DESCRIBE };
    }
    return { ...decided, events: decided.events.filter(({ topic }) => topic === null || isVisible(topic)) };
  },
});

const NOTHING = { incarnation: '', uptimeMs: 0, next: 0, hasGap: false, events: [] };
const NEEDS_DESCRIBE = 'The events of a topic need the permission Describe on it.';
