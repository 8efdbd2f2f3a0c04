import type { EncodedCall } from '../calls/call_kind.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type { Encodable, Fields, Message } from '../protocol/schema_language.ts';
import { coordinatorKeyOf, failedPartition, type ShareStateRequest } from '../protocol/share_partition.ts';
import { Operation } from '../security/authorizer/operations.ts';
import { askCoordinators } from './coordinator_request.ts';
import { clusterDenial, DENIED_MESSAGE } from './denials.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';

interface PartitionResult {
  readonly errorCode: ErrorCode;
}

interface ShareStateResponse {
  readonly results: readonly { readonly partitions: readonly object[] }[];
}

/**
 * Returns the handler of a request that brokers send to a share coordinator. Each partition that it names can belong to
 * another partition of `__share_group_state`, so its coordinator is asked about it alone.
 */
export function shareStateHandler<Q extends Fields, R extends Fields>(kind: EncodedCall<Q, R>): ApiHandler {
  return {
    handle(request: Request, host: ApiHost): void {
      const { apiVersion } = request;
      const body = codecOf(kind.request).decode(host.body(request), apiVersion) as ShareStateRequest | null;
      if (body === null) return host.closeConnection(request, `a malformed ${kind.name} request`);
      const { groupId } = body;
      const denied = clusterDenial(request, host, Operation.ClusterAction);
      const topics = denied === ErrorCode.NONE && isIgnored(body) ? [] : body.topics;
      const parts = topics.flatMap(({ topicId, partitions }) => partitions.map((asked) => ({ topicId, asked })));
      const isTooLong = parts.length * (PART_BYTES + groupId.length) > PARTS_BYTES_MAX;
      // Once it is hashed, each key has its own copy of the group's id, with up to two bytes for a character.
      const keyBytes = denied === ErrorCode.NONE ? 2 * parts.length * groupId.length : 0;
      if (isTooLong || !host.holdDecoded(request) || !host.holdResponse(request, keyBytes, true)) {
        return host.closeConnection(request, `a ${kind.name} request with more partitions than fit into the memory`);
      }
      const failed = (index: number, errorCode: ErrorCode, errorMessage?: string): object =>
        failedPartition(parts[index]!.asked.partition, errorCode, errorMessage);
      askCoordinators(request, host, {
        keys: parts.map(({ topicId, asked }) => coordinatorKeyOf({ groupId, topicId, partition: asked.partition })),
        kind,
        apiVersion,
        deniedAnswerOf: (index) => (denied === ErrorCode.NONE ? null : failed(index, denied, DENIED_MESSAGE)),
        bodyOf(index) {
          const { topicId, asked } = parts[index]!;
          return { groupId, topics: [{ topicId, partitions: [asked] }] } as unknown as Encodable<Message<Q>>;
        },
        hasDetails: () => true,
        answerOf: (index, response) =>
          (response as ShareStateResponse | null)?.results[0]?.partitions[0] ??
          failed(index, ErrorCode.COORDINATOR_NOT_AVAILABLE),
        write(separate) {
          // These names leave out the group's id, which can be too long for the key of a map.
          const nameOf = (index: number): string => `${parts[index]!.topicId}:${parts[index]!.asked.partition}`;
          const answers = withSharedFailures(separate as readonly PartitionResult[], nameOf);
          let end = 0;
          const results = topics.map(({ topicId, partitions }) => ({
            topicId,
            partitions: answers.slice(end, (end += partitions.length)),
          }));
          codecOf(kind.response).encode(host.beginResponse(request), apiVersion, { results } as unknown as Encodable<
            Message<R>
          >);
        },
      });
    },
  };
}

/**
 * Gives all results of a share partition the same error, if one of them has any. A broker of Apache Kafka puts several
 * writes to a partition into one request, and takes the first result for all of them.
 */
function withSharedFailures(
  results: readonly PartitionResult[],
  nameOf: (index: number) => string,
): readonly PartitionResult[] {
  const failures = new Map<string, PartitionResult>();
  for (const [index, result] of results.entries()) {
    if (result.errorCode !== ErrorCode.NONE) failures.set(nameOf(index), result);
  }
  return failures.size === 0 ? results : results.map((result, index) => failures.get(nameOf(index)) ?? result);
}

/** Apache Kafka answers such a request without any result. */
function isIgnored({ groupId, topics }: ShareStateRequest): boolean {
  return groupId === '' || topics.some(({ partitions }) => partitions.length === 0);
}

/** Each partition becomes a call that repeats the group's id. With short ids, a request may have 100,000 partitions. */
const PART_BYTES = 256;
const PARTS_BYTES_MAX = 32 * 1024 * 1024;
