/** Writes the responses to ShareFetch and ShareAcknowledge. */
import type { ByteWriter } from '../../base/bytes.ts';
import { ApiKey } from '../../protocol/api_keys.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { FRAME_LENGTH_BYTES } from '../../protocol/framing.ts';
import { traffic } from '../../shared-memory/topic_traffic.ts';
import { CurrentLeader, endpointsOf } from '../current_leaders.ts';
import type { ApiHost } from '../host.ts';
import { interleaveRecords } from '../record_pieces.ts';
import type { Request } from '../request.ts';
import type { PartitionOutcome, ShareExchange } from './share_exchange.ts';

/** Responds with an error for the whole request. */
export function rejectShareRequest(request: Request, host: ApiHost, errorCode: ErrorCode): void {
  const writer = beginResponse(request, host, errorCode, 0);
  writer.compactArrayCount(0);
  endResponse(writer, request, host, new Set());
  host.complete(request);
}

export function respondInSession({ request, host, session, outcomes }: ShareExchange): void {
  const writer = beginResponse(request, host, ErrorCode.NONE, host.node.shareSettings(session.groupId).lockMs);
  const byTopic = Map.groupBy(outcomes.values(), ({ topicId }) => topicId);
  const leaderIds = new Set<number>();
  const splices: number[] = [];
  let recordBytes = 0;
  // The pieces must be in the order of the response.
  request.pieces.length = 0;
  writer.compactArrayCount(byTopic.size);
  for (const [topicId, partitions] of byTopic) {
    writer.uuid(topicId);
    writer.compactArrayCount(partitions.length);
    for (const outcome of partitions) {
      const { piece } = outcome;
      writeErrors(writer, request, outcome);
      writeLeader(writer, outcome, host, leaderIds);
      if (request.apiKey === ApiKey.ShareFetch) {
        writer.unsignedVarint((piece?.length ?? 0) + 1);
        if (piece !== null) {
          splices.push(writer.position);
          request.pieces.push(piece);
          recordBytes += piece.length;
          countTraffic(topicId, piece.length, host);
        }
        writeAcquired(writer, outcome);
      }
      writer.noTaggedFields();
    }
    writer.noTaggedFields();
  }
  endResponse(writer, request, host, leaderIds);
  writer.view.setInt32(0, writer.position - FRAME_LENGTH_BYTES + recordBytes);
  interleaveRecords(request, splices, host);
  host.complete(request);
}

function beginResponse(request: Request, host: ApiHost, errorCode: ErrorCode, lockMs: number): ByteWriter {
  const writer = host.beginResponse(request);
  // The throttle time is set later.
  writer.int32(0);
  writer.int16(errorCode);
  writer.compactNullableString(null);
  if (request.apiKey === ApiKey.ShareFetch || request.apiVersion >= LOCK_TIME_FROM) writer.int32(lockMs);
  return writer;
}

function writeErrors(writer: ByteWriter, { apiKey }: Request, outcome: PartitionOutcome): void {
  writer.int32(outcome.partition);
  if (apiKey === ApiKey.ShareFetch) {
    writer.int16(outcome.errorCode);
    writer.compactNullableString(null);
  }
  writer.int16(outcome.acknowledgeErrorCode);
  writer.compactNullableString(outcome.acknowledgeErrorCode === ErrorCode.INVALID_RECORD_STATE ? NOT_HELD : null);
}

/** Names the leader to a client that has asked another node (KIP-951). */
function writeLeader(writer: ByteWriter, outcome: PartitionOutcome, host: ApiHost, leaderIds: Set<number>): void {
  const { topicId, partition, errorCode, acknowledgeErrorCode } = outcome;
  if (errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER || acknowledgeErrorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) {
    const leader = new CurrentLeader();
    if (leader.find(host.image.topicById(topicId)?.slotOf(partition) ?? -1, host)) leaderIds.add(leader.id);
    writer.int32(leader.id);
    writer.int32(leader.epoch);
  } else {
    writer.int32(0);
    writer.int32(0);
  }
  writer.noTaggedFields();
}

function writeAcquired(writer: ByteWriter, { acquired }: PartitionOutcome): void {
  writer.compactArrayCount(acquired.length);
  for (const { firstOffset, lastOffset, deliveryCount } of acquired) {
    writer.int64(firstOffset);
    writer.int64(lastOffset);
    writer.int16(deliveryCount);
    writer.noTaggedFields();
  }
}

function endResponse(writer: ByteWriter, request: Request, host: ApiHost, leaderIds: ReadonlySet<number>): void {
  const endpoints = endpointsOf(leaderIds, request, host);
  writer.compactArrayCount(endpoints.length);
  for (const endpoint of endpoints) {
    writer.int32(endpoint.nodeId);
    writer.compactString(endpoint.host);
    writer.int32(endpoint.port);
    writer.compactNullableString(endpoint.rack ?? null);
    writer.noTaggedFields();
  }
  writer.noTaggedFields();
}

function countTraffic(topicId: string, bytes: number, { traffic: counts }: ApiHost): void {
  const entry = counts.entryOf(topicId);
  counts.add(entry, traffic.fetches, 1);
  counts.add(entry, traffic.bytesOut, bytes);
}

/** The first version of ShareAcknowledge that states how long a lock lasts. */
const LOCK_TIME_FROM = 2;
const NOT_HELD = 'The member does not hold these records, or may not renew them. Their lock may have expired.';
