import type { ClientIdentity } from '../calls/call_header.ts';
import { Call } from '../calls/table.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  offsetForLeaderEpochRequest,
  offsetForLeaderEpochResponse,
  type OffsetForLeaderEpochRequest,
} from '../protocol/schema/23_offset_for_leader_epoch.ts';
import type { Encodable } from '../protocol/schema_language.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import { RowSnapshot } from '../shared-memory/partition_table.ts';
import { clientOf } from './client_identity.ts';
import { denial, mayOnCluster } from './denials.ts';
import { Gathering } from './gathering.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import { mayHaveSuccessor, referToSuccessor, rejectionOfLeader } from './leader_check.ts';
import { askOwner } from './partition_question.ts';
import type { Request } from './request.ts';

type Response = Encodable<typeof offsetForLeaderEpochResponse>;
type PartitionResponse = { -readonly [Name in keyof Response['topics'][number]['partitions'][number]]: number };
type PartitionRequest = OffsetForLeaderEpochRequest['topics'][number]['partitions'][number];

/**
 * OffsetForLeaderEpoch (23), versions 2 to 4: KIP-101, KIP-279, KIP-320.
 *
 * Each partition's owner looks the epoch up in its log. Waits for the owners.
 *
 * A client with ClusterAction needs no rights on the topics.
 *
 *     served by  the owners of the partitions, gathered
 *     bound      the frame
 *     errors     UNKNOWN_TOPIC_OR_PARTITION NOT_LEADER_OR_FOLLOWER KAFKA_STORAGE_ERROR FENCED_LEADER_EPOCH
 *                UNKNOWN_LEADER_EPOCH TOPIC_AUTHORIZATION_FAILED
 */
export class OffsetForLeaderEpochHandler implements ApiHandler {
  readonly #row = new RowSnapshot();

  handle(request: Request, host: ApiHost): void {
    const body = codecOf(offsetForLeaderEpochRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed OffsetForLeaderEpoch request');
    const response: Response = {
      topics: body.topics.map(({ topic, partitions }) => ({ topic, partitions: partitions.map(unanswered) })),
    };
    const gathering = new Gathering(request, host, () =>
      codecOf(offsetForLeaderEpochResponse).encode(host.beginResponse(request), request.apiVersion, response),
    );
    const lookups = body.topics.flatMap(({ topic, partitions }, topicAt) =>
      partitions.map((asked, at) => ({
        topic,
        asked,
        into: response.topics[topicAt]!.partitions[at]! as PartitionResponse,
      })),
    );
    const client = clientOf(request, host);
    const isBroker = mayOnCluster(request, host, Operation.ClusterAction);
    gathering.beginEach(lookups, ({ topic, asked, into }) => {
      if (!isBroker) into.errorCode = denial(request, host, Operation.Describe, Resource.Topic, topic);
      if (into.errorCode === ErrorCode.NONE) this.#begin(topic, asked, client, host, into, gathering);
    });
  }

  #begin(
    topic: string,
    asked: PartitionRequest,
    client: ClientIdentity,
    host: ApiHost,
    into: PartitionResponse,
    gathering: Gathering,
  ): void {
    const slot = host.image.topicByName(topic)?.slotOf(asked.partition) ?? -1;
    const row = this.#row;
    into.errorCode = rejectionOfLeader(host, slot, asked.currentLeaderEpoch, row);
    if (into.errorCode !== ErrorCode.NONE) return;
    if (asked.leaderEpoch > row.leaderEpoch && mayHaveSuccessor(row, host)) {
      into.errorCode = referToSuccessor(topic, asked.partition, host);
      return;
    }
    gathering.begin();
    askOwner(host, row, Call.FindEndOfEpoch, client, asked.leaderEpoch, (outcome) => {
      into.errorCode = outcome.errorCode;
      into.leaderEpoch = outcome.epoch;
      into.endOffset = outcome.offset;
      gathering.end();
    });
  }
}

function unanswered({ partition }: PartitionRequest): PartitionResponse {
  return { errorCode: ErrorCode.NONE, partition, leaderEpoch: -1, endOffset: -1 };
}
