import type { ClientIdentity } from '../calls/call_header.ts';
import { Call } from '../calls/table.ts';
import { topicNameProblem } from '../metadata/topic_names.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  describeProducersRequest,
  describeProducersResponse,
  type DescribeProducersResponse,
} from '../protocol/schema/61_describe_producers.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import { replicaState, RowSnapshot } from '../shared-memory/partition_table.ts';
import { clientOf } from './client_identity.ts';
import { denial } from './denials.ts';
import { Gathering, SharedParts } from './gathering.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import { rejectionOfLeader } from './leader_check.ts';
import type { PartitionOutcome } from './partition_outcome.ts';
import { askOwner } from './partition_question.ts';
import type { Request } from './request.ts';

type Answered = DescribeProducersResponse['topics'][number]['partitions'][number];
type PartitionResponse = { -readonly [Name in keyof Answered]: Answered[Name] };
type OwnersAnswer = Pick<Answered, 'errorCode' | 'activeProducers'>;

/**
 * DescribeProducers (61), versions 0 to 0: KIP-664.
 *
 * Each partition's owner lists the producers that its log knows, whether it leads or follows. Waits for the owners.
 *
 *     served by  the owners of the partitions, gathered
 *     bound      64 MiB for the response
 *     errors     UNKNOWN_TOPIC_OR_PARTITION NOT_LEADER_OR_FOLLOWER KAFKA_STORAGE_ERROR INVALID_TOPIC_EXCEPTION
 *                TOPIC_AUTHORIZATION_FAILED
 */
export class DescribeProducersHandler implements ApiHandler {
  readonly #row = new RowSnapshot();

  handle(request: Request, host: ApiHost): void {
    const body = codecOf(describeProducersRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed DescribeProducers request');
    const topics = body.topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map(unanswered),
    }));
    const gathering = new Gathering(request, host, () =>
      codecOf(describeProducersResponse).encode(host.beginResponse(request), request.apiVersion, {
        topics,
      }),
    );
    const described = topics.flatMap(({ name, partitions }) => partitions.map((into) => ({ name, into })));
    const parts = new SharedParts<OwnersAnswer>(gathering);
    const client = clientOf(request, host);
    gathering.beginEach(described, ({ name, into }) => {
      const problem = topicNameProblem(name);
      if (problem === null) {
        into.errorCode = denial(request, host, Operation.Read, Resource.Topic, name);
        if (into.errorCode === ErrorCode.NONE) this.#begin(name, client, host, into, parts);
        return;
      }
      into.errorCode = ErrorCode.INVALID_TOPIC_EXCEPTION;
      into.errorMessage = `Topic name is invalid: ${problem}`;
      // Each partition repeats the name.
      gathering.hasSpaceFor(into.errorMessage.length);
    });
  }

  #begin(
    name: string,
    client: ClientIdentity,
    host: ApiHost,
    into: PartitionResponse,
    parts: SharedParts<OwnersAnswer>,
  ): void {
    const topic = host.image.topicByName(name);
    const slot = topic?.slotOf(into.partitionIndex) ?? -1;
    const row = this.#row;
    const rejection = rejectionOfLeader(host, slot, -1, row);
    const isFollower = rejection === ErrorCode.NOT_LEADER_OR_FOLLOWER && row.state === replicaState.follower;
    into.errorCode = isFollower ? ErrorCode.NONE : rejection;
    if (topic === undefined) into.errorMessage = 'this node has no topic of that name';
    if (into.errorCode !== ErrorCode.NONE) return;
    parts.begin(
      slot,
      (answered) =>
        askOwner(host, row, Call.DescribeProducers, client, 0, (outcome) =>
          answered(outcome.body?.remaining ?? 0, () => decoded(outcome)),
        ),
      (response) => Object.assign(into, response),
    );
  }
}

function decoded({ errorCode, body }: PartitionOutcome): OwnersAnswer {
  const described = body === null ? null : codecOf(describeProducersResponse).decode(body, VERSION);
  return { errorCode, activeProducers: described?.topics[0]?.partitions[0]?.activeProducers ?? [] };
}

function unanswered(partitionIndex: number): PartitionResponse {
  return { partitionIndex, errorCode: ErrorCode.NONE, errorMessage: null, activeProducers: [] };
}

/** Version in which owners encode their answers. */
const VERSION = 0;
