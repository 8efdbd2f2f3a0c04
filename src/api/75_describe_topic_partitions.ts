import { ZERO_UUID } from '../base/uuid.ts';
import { topicNameProblem } from '../metadata/topic_names.ts';
import { isCoordinatorTopic, type TopicImage } from '../metadata/topic_image.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  describeTopicPartitionsRequest,
  describeTopicPartitionsResponse,
  type DescribeTopicPartitionsRequest,
} from '../protocol/schema/75_describe_topic_partitions.ts';
import type { Encodable } from '../protocol/schema_language.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import { authorizedOperations, OPERATIONS_NOT_REQUESTED } from './authorized_operations.ts';
import { denial, may } from './denials.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import { PartitionDescriptions } from './partition_descriptions.ts';
import { ReachableBrokers } from './reachable_brokers.ts';
import type { Request } from './request.ts';

type Response = Encodable<typeof describeTopicPartitionsResponse>;
type TopicResponse = Response['topics'][number];

/**
 * DescribeTopicPartitions (75), versions 0 to 0: KIP-966, topics in pages, ordered by name.
 *
 * Runs on the receiving shard, which reads its metadata image, the partition columns and the rows. Never waits.
 *
 * Topics that the client may not describe belong to no page, so no cursor names one. Those that it has named follow
 * each page, with the error.
 *
 *     served by  this shard alone
 *     bound      max.request.partition.size.limit, the number of partitions in one response
 *     errors     INVALID_REQUEST INVALID_TOPIC_EXCEPTION UNKNOWN_TOPIC_OR_PARTITION LEADER_NOT_AVAILABLE
 *                LISTENER_NOT_FOUND TOPIC_AUTHORIZATION_FAILED
 */
export class DescribeTopicPartitionsHandler implements ApiHandler {
  readonly #partitions = new PartitionDescriptions();

  handle(request: Request, host: ApiHost): void {
    const body = codecOf(describeTopicPartitionsRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed DescribeTopicPartitions request');
    const response = isRejected(body) ? reject(body) : this.#answer(body, request, host);
    codecOf(describeTopicPartitionsResponse).encode(host.beginResponse(request), request.apiVersion, response);
    host.complete(request);
  }

  #answer(body: DescribeTopicPartitionsRequest, request: Request, host: ApiHost): Response {
    const isAll = body.topics.length === 0;
    const all = isAll ? [...host.image.topics()] : body.topics;
    const visible: string[] = [];
    const denied: TopicResponse[] = [];
    for (const name of new Set(all.map((topic) => topic.name))) {
      if (name < (body.cursor?.topicName ?? '')) continue;
      if (may(request, host, Operation.Describe, Resource.Topic, name)) visible.push(name);
      else if (!isAll) denied.push(rejected(name, denial(request, host, Operation.Describe, Resource.Topic, name)));
    }
    const page = this.#page(visible.sort(inOrder), body, host, new ReachableBrokers(host, request.origin.listener));
    const described = page.topics.map((topic) => ({
      ...topic,
      topicAuthorizedOperations: authorizedOperations(request, host, Resource.Topic, topic.name!),
    }));
    return { ...page, topics: [...described, ...denied] };
  }

  #page(
    names: readonly string[],
    { cursor, responsePartitionLimit }: DescribeTopicPartitionsRequest,
    host: ApiHost,
    brokers: ReachableBrokers,
  ): Response {
    const topics: TopicResponse[] = [];
    let left = Math.max(1, Math.min(host.node.describedPartitionsMax, responsePartitionLimit));
    for (const name of names) {
      if (left === 0) return { topics, nextCursor: { topicName: name, partitionIndex: 0 } };
      const topic = host.image.topicByName(name);
      if (topic === undefined) {
        topics.push(unknown(name));
        continue;
      }
      const first = cursor !== null && cursor.topicName === name ? cursor.partitionIndex : 0;
      const end = Math.min(topic.partitionCount, first + left);
      topics.push(this.#describe(topic, first, end, host, brokers));
      if (end < topic.partitionCount) {
        return { topics, nextCursor: { topicName: name, partitionIndex: end } };
      }
      left -= Math.max(0, end - first);
    }
    return { topics, nextCursor: null };
  }

  #describe(topic: TopicImage, first: number, end: number, host: ApiHost, brokers: ReachableBrokers): TopicResponse {
    const partitions: TopicResponse['partitions'][number][] = [];
    for (let partition = first; partition < end; partition++) {
      // Like Kafka, reports no error for a partition without a leader.
      partitions.push({ ...this.#partitions.of(topic, partition, host, brokers), errorCode: ErrorCode.NONE });
    }
    const { name, id: topicId, isInternal } = topic;
    return { errorCode: ErrorCode.NONE, name, topicId, isInternal, partitions };
  }
}

/** A cursor must name a partition index and one of the requested topics. */
function isRejected({ topics, cursor }: DescribeTopicPartitionsRequest): boolean {
  if (cursor === null) return false;
  return cursor.partitionIndex < 0 || (topics.length > 0 && !topics.some(({ name }) => name === cursor.topicName));
}

function reject({ topics }: DescribeTopicPartitionsRequest): Response {
  return { topics: topics.map(({ name }) => rejected(name, ErrorCode.INVALID_REQUEST)) };
}

function rejected(name: string, errorCode: ErrorCode): TopicResponse {
  return { errorCode, name, topicId: ZERO_UUID, partitions: [], topicAuthorizedOperations: OPERATIONS_NOT_REQUESTED };
}

function unknown(name: string): TopicResponse {
  const isValid = topicNameProblem(name) === null;
  return {
    errorCode: isValid ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.INVALID_TOPIC_EXCEPTION,
    name,
    topicId: ZERO_UUID,
    isInternal: isCoordinatorTopic(name),
    partitions: [],
  };
}

/** Compares by code units, as Kafka does. The cursor refers to this order. */
function inOrder(one: string, other: string): number {
  return one < other ? -1 : one > other ? 1 : 0;
}
