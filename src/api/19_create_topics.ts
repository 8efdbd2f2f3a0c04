import { Call } from '../calls/table.ts';
import { deniedTopic, duplicateTopic, invalidTopicName, type TopicRejection } from '../controller/topic_creator.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type {
  createTopicsResponse,
  CreateTopicsRequest,
  CreateTopicsResponse,
} from '../protocol/schema/19_create_topics.ts';
import type { Encodable } from '../protocol/schema_language.ts';
import { Rights } from '../security/authorizer/rights.ts';
import { forwardedHandler, NOT_DONE, type CheckedHere } from './forwarded_call.ts';
import type { ApiHost } from './host.ts';
import { withProtectiveConfigs } from './coordinator_topics.ts';
import { ConfigDescriptions } from './config_descriptions.ts';
import type { Request } from './request.ts';

type Response = Encodable<typeof createTopicsResponse>;

/**
 * CreateTopics (19), versions 2 to 7: defaults (KIP-464), configs in the response (KIP-525), topic ids (KIP-516).
 *
 * Decoded on the receiving shard, decided by the active controller. Waits until the active controller has opened the
 * logs of its own replicas. Counts against the client's quota of mutations (KIP-599).
 *
 *     served by  control, forwarded
 *     bound      8 MiB of metadata records, millrace.partitions.max
 *     errors     INVALID_PARTITIONS INVALID_REPLICATION_FACTOR INVALID_REPLICA_ASSIGNMENT INVALID_CONFIG INVALID_REQUEST
 *                INVALID_TOPIC_EXCEPTION TOPIC_ALREADY_EXISTS POLICY_VIOLATION REQUEST_TIMED_OUT KAFKA_STORAGE_ERROR
 *                UNSUPPORTED_VERSION BROKER_NOT_AVAILABLE TOPIC_AUTHORIZATION_FAILED
 *                THROTTLING_QUOTA_EXCEEDED
 */
export const createTopicsHandler = forwardedHandler({
  kind: Call.CreateTopics,
  convertRequest: (body) => ({ ...body, topics: body.topics.map(withProtectiveConfigs) }),
  check: checkNames,
  notDone,
  convertResponse: (decided, body, { apiVersion }, host) => {
    if (apiVersion >= CONFIGS_FROM) addConfigs(decided, body, host);
    return decided;
  },
});

/**
 * Rejects invalid names on the shard. Control took over two seconds to reject 140,000 long ones, mostly to encode the
 * messages, and sent no heartbeats meanwhile. Each message repeats its name, so only the first rejections have one.
 */
function checkNames(
  body: CreateTopicsRequest,
  { session }: Request,
  { authorizer }: ApiHost,
): CheckedHere<CreateTopicsRequest, Response> | null {
  const rights = new Rights(authorizer, session);
  const rejected = new Map<string, TopicRejection>();
  const valid = body.topics.filter(({ name }) => {
    const invalid = invalidTopicName(name);
    if (invalid !== null) {
      rejected.set(name, rejected.has(name) ? duplicateTopic(name) : (deniedTopic(name, rights) ?? invalid));
    }
    return invalid === null;
  });
  if (rejected.size === 0) return null;
  const complete = (answer: Response): Response => {
    const topics: Response['topics'][number][] = [];
    let taken = 0;
    // The results keep the order of the request.
    for (const { name } of body.topics) {
      const rejection = rejected.get(name);
      if (rejection !== undefined) {
        rejected.delete(name);
        const errorMessage = topics.length - taken < EXPLAINED_NAMES_MAX ? rejection.message : null;
        topics.push({ name, errorCode: rejection.errorCode, errorMessage, configs: [] });
      } else if (answer.topics[taken]?.name === name) topics.push(answer.topics[taken++]!);
    }
    return { ...answer, topics: topics.concat(answer.topics.slice(taken)) };
  };
  return { rest: { ...body, topics: valid }, complete };
}

/**
 * Adds the topics' configs to the response. The shard knows the node's configs itself, so control need not send them.
 * If another node is the active controller, its configs are there already. They stay, as in Apache Kafka.
 */
function addConfigs(decided: CreateTopicsResponse, body: CreateTopicsRequest, host: ApiHost): void {
  const asked = new Map(body.topics.map(withProtectiveConfigs).map(({ name, configs }) => [name, configs]));
  const { written, nodeId } = host.node;
  const descriptions = new ConfigDescriptions(written, host.image.configs.ofBroker(nodeId));
  for (const topic of decided.topics) {
    if (topic.errorCode !== ErrorCode.NONE || (topic.configs?.length ?? 0) > 0) continue;
    // The controller has found that the client may not see them.
    if (topic.topicConfigErrorCode !== ErrorCode.NONE) continue;
    const own = (asked.get(topic.name) ?? []).flatMap(({ name, value }): [string, string][] =>
      value === null ? [] : [[name, value]],
    );
    topic.configs = descriptions.ofTopic(new Map(own)).map(({ name, value, readOnly, configSource, isSensitive }) => ({
      name,
      value,
      readOnly,
      configSource,
      isSensitive,
    }));
  }
}

/** Returns the response for when the call to control has failed. The topics may have been created nevertheless. */
function notDone(body: CreateTopicsRequest): Response {
  const topics = body.topics.map(({ name }) => ({
    name,
    errorCode: ErrorCode.REQUEST_TIMED_OUT,
    errorMessage: NOT_DONE,
    configs: [],
  }));
  return { topics };
}

/** KIP-525: configs are part of the response from this version on. */
const CONFIGS_FROM = 5;
const EXPLAINED_NAMES_MAX = 1000;
