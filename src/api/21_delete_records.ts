import type { ClientIdentity } from '../calls/call_header.ts';
import { Call } from '../calls/table.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { deleteRecordsRequest, deleteRecordsResponse } from '../protocol/schema/21_delete_records.ts';
import type { Encodable } from '../protocol/schema_language.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import { RowSnapshot } from '../shared-memory/partition_table.ts';
import { clientOf } from './client_identity.ts';
import { denial } from './denials.ts';
import { Gathering } from './gathering.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import { rejectionOfLeader } from './leader_check.ts';
import type { PartitionOutcome } from './partition_outcome.ts';
import { askOwner } from './partition_question.ts';
import type { Request } from './request.ts';

type Response = Encodable<typeof deleteRecordsResponse>;
interface Deletion {
  readonly name: string;
  readonly offset: number;
  readonly timeoutMs: number;
  readonly into: PartitionResponse;
}
type PartitionResponse = { -readonly [Name in keyof Response['topics'][number]['partitions'][number]]: number };

/**
 * DeleteRecords (21), versions 0 to 2: KIP-107.
 *
 * Each partition's owner raises the start offset of its log. Waits for the owners, and until the followers have raised
 * their start offsets too.
 *
 *     served by  the owners of the partitions, gathered
 *     bound      2 minutes of waiting for followers
 *     errors     UNKNOWN_TOPIC_OR_PARTITION NOT_LEADER_OR_FOLLOWER KAFKA_STORAGE_ERROR OFFSET_OUT_OF_RANGE
 *                INVALID_TOPIC_EXCEPTION POLICY_VIOLATION REQUEST_TIMED_OUT TOPIC_AUTHORIZATION_FAILED
 */
export class DeleteRecordsHandler implements ApiHandler {
  readonly #row = new RowSnapshot();

  handle(request: Request, host: ApiHost): void {
    const body = codecOf(deleteRecordsRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed DeleteRecords request');
    const topics = body.topics.filter(({ partitions }) => partitions.length > 0);
    const response: Response = {
      topics: topics.map(({ name, partitions }) => ({ name, partitions: partitions.map(unanswered) })),
    };
    const gathering = new Gathering(request, host, () =>
      codecOf(deleteRecordsResponse).encode(host.beginResponse(request), request.apiVersion, response),
    );
    const deletions = topics.flatMap(({ name, partitions }, topicAt) =>
      partitions.map(({ offset }, at) => ({
        name,
        offset: nearestOffset(offset),
        timeoutMs: Math.min(Math.max(body.timeoutMs, 0), WAIT_MS_MAX),
        into: response.topics[topicAt]!.partitions[at]! as PartitionResponse,
      })),
    );
    const client = clientOf(request, host);
    gathering.beginEach(deletions, (deletion) => {
      deletion.into.errorCode = denial(request, host, Operation.Delete, Resource.Topic, deletion.name);
      if (deletion.into.errorCode === ErrorCode.NONE) this.#begin(deletion, client, host, gathering);
    });
  }

  #begin(
    { name, offset, timeoutMs, into }: Deletion,
    client: ClientIdentity,
    host: ApiHost,
    gathering: Gathering,
  ): void {
    const topic = host.image.topicByName(name);
    const slot = topic?.slotOf(into.partitionIndex) ?? -1;
    const row = this.#row;
    into.errorCode = rejectionOfLeader(host, slot, -1, row);
    if (into.errorCode === ErrorCode.NONE && topic!.isInternal) into.errorCode = ErrorCode.INVALID_TOPIC_EXCEPTION;
    if (into.errorCode !== ErrorCode.NONE) return;
    gathering.begin();
    const answered = (outcome: PartitionOutcome): void => {
      into.errorCode = outcome.errorCode;
      into.lowWatermark = outcome.offset;
      gathering.end();
    };
    askOwner(host, row, Call.DeleteRecords, client, offset, answered, timeoutMs);
  }
}

/** A request keeps its memory while it waits, even after its client has left, and other requests may need that memory. */
const WAIT_MS_MAX = 120_000;

/**
 * Returns the nearest offset that fits a number. An offset that does not fit is outside every log, and so is the
 * nearest one.
 */
function nearestOffset(offset: bigint): number {
  const most = Number.MAX_SAFE_INTEGER;
  return Math.max(-most, Math.min(most, Number(offset)));
}

function unanswered({ partitionIndex }: { readonly partitionIndex: number }): PartitionResponse {
  return { partitionIndex, lowWatermark: -1, errorCode: ErrorCode.NONE };
}
