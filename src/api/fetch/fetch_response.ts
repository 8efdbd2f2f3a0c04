import { empty } from '../../base/empty.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { FetchResponseWriter } from '../../protocol/fetch_response.ts';
import { traffic } from '../../shared-memory/topic_traffic.ts';
import { CurrentLeader, endpointsOf } from '../current_leaders.ts';
import { COMPARING_TOOL, TOPIC_IDS_FROM, type FetchPlan } from './fetch_plan.ts';
import type { ApiHost } from '../host.ts';
import { interleaveRecords } from '../record_pieces.ts';
import type { Request } from '../request.ts';

/** Writes the responses of fetches. The response of a session contains only the partitions that have changed. */
export class FetchResponse {
  readonly #writer = new FetchResponseWriter();
  readonly #splices: number[] = [];
  readonly #leader = new CurrentLeader();
  /** Leaders that the response mentions. */
  readonly #leaderIds = new Set<number>();

  /** Answers with an error and no partitions. */
  reject(request: Request, plan: FetchPlan, host: ApiHost, errorCode: ErrorCode): void {
    this.#writer.begin(request.response, plan.version, request.correlationId, 0, errorCode, 0, 0);
    this.#writer.end();
    host.complete(request);
  }

  /** Writes the response. `sessionId` is 0 if there is no session. */
  write(request: Request, plan: FetchPlan, host: ApiHost, sessionId: number): void {
    const splices = this.#splices;
    empty(splices);
    if (this.#leaderIds.size > 0) this.#leaderIds.clear();
    const topics = plan.includedTopics();
    this.#writer.begin(request.response, plan.version, request.correlationId, 0, ErrorCode.NONE, sessionId, topics);
    let at = 0;
    for (let index = 0; index < plan.topicCount; index++) {
      const end = at + plan.topics[index]!.partitions;
      const partitions = plan.includedPartitions(at, end);
      if (partitions > 0) this.#writeTopic(plan, index, partitions);
      for (; at < end; at++) if (plan.isIncluded[at] === 1) this.#writePartition(request, plan, at, host, splices);
    }
    // Followers get addresses from the metadata instead.
    this.#writer.end(plan.replicaId >= 0 ? [] : endpointsOf(this.#leaderIds, request, host));
    interleaveRecords(request, splices, host);
    host.complete(request);
  }

  #writeTopic(plan: FetchPlan, index: number, partitions: number): void {
    const { topic, idWords, nameBytes } = plan.topics[index]!;
    if (plan.version >= TOPIC_IDS_FROM) {
      this.#writer.topicId(idWords[0]!, idWords[1]!, idWords[2]!, idWords[3]!, partitions);
      return;
    }
    const name = topic === null ? nameBytes : topic.nameBytes;
    this.#writer.topicName(name, 0, name.length, partitions);
  }

  #writePartition(request: Request, plan: FetchPlan, at: number, host: ApiHost, splices: number[]): void {
    const response = this.#writer;
    const piece = plan.piece[at]! < 0 ? null : request.pieces[plan.piece[at]!]!;
    count(plan, at, piece === null ? 0 : piece.length, host);
    const diverging = plan.diverging.get(at);
    const isCommittedRead = plan.readCommitted && plan.errorCode[at] === ErrorCode.NONE && diverging === undefined;
    const aborted = isCommittedRead ? plan.aborted.get(at) : undefined;
    response.partition(
      plan.partitionIndex[at]!,
      errorInVersion(plan.errorCode[at]!, plan.version),
      plan.highWatermark[at]!,
      plan.lastStableOffset[at]!,
      plan.logStartOffset[at]!,
      aborted !== undefined ? aborted.length : isCommittedRead || plan.slot[at]! < 0 ? 0 : -1,
    );
    if (aborted !== undefined) {
      for (const { producerId, firstOffset } of aborted) {
        const id = BigInt.asUintN(64, BigInt(producerId));
        response.abortedTransaction(Number(id >> 32n), Number(id & 0xffff_ffffn), firstOffset);
      }
    }
    if (plan.version >= CURRENT_LEADER_FROM && needsCurrentLeader(plan.errorCode[at]!)) {
      this.#nameLeader(plan.slot[at]!, host);
    }
    if (diverging !== undefined) response.divergingEpoch(diverging.epoch, diverging.offset);
    const splice = response.records(-1, piece === null ? 0 : piece.length);
    if (piece !== null) splices.push(splice);
  }

  #nameLeader(slot: number, host: ApiHost): void {
    const leader = this.#leader;
    if (!leader.find(slot, host)) return;
    this.#writer.currentLeader(leader.id, leader.epoch);
    this.#leaderIds.add(leader.id);
  }
}

/** Adds a partition of a response to the traffic of its topic. */
function count(plan: FetchPlan, at: number, bytes: number, { traffic: counts }: ApiHost): void {
  const { topic } = plan.topics[plan.topicOf[at]!]!;
  // Other nodes measure lag and repair logs as tools. They are no consumers.
  if (topic === null || plan.replicaId === COMPARING_TOOL) return;
  const entry = counts.entryOf(topic.id);
  counts.add(entry, traffic.fetches, 1);
  counts.add(entry, plan.replicaId >= 0 ? traffic.replicationBytesOut : traffic.bytesOut, bytes);
  const errorCode = plan.errorCode[at]!;
  if (errorCode !== ErrorCode.NONE && !ROUTINE_ERRORS.has(errorCode)) counts.add(entry, traffic.fetchesFailed, 1);
}

/** Each change of a leader, and retention, cause these. Kafka does not count them as failures, and alerts rely on that. */
const ROUTINE_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.INCONSISTENT_TOPIC_ID,
  ErrorCode.OFFSET_OUT_OF_RANGE,
]);

/**
 * Returns the error code for a request of this version. Older clients treat KAFKA_STORAGE_ERROR as final. Like Kafka,
 * this replaces it by NOT_LEADER_OR_FOLLOWER, after which they refresh their metadata and retry.
 */
function errorInVersion(errorCode: number, version: number): number {
  const isUnknown = errorCode === ErrorCode.KAFKA_STORAGE_ERROR && version < STORAGE_ERROR_FROM;
  return isUnknown ? ErrorCode.NOT_LEADER_OR_FOLLOWER : errorCode;
}

const STORAGE_ERROR_FROM = 6;

/** True if the client should go to another leader or learn the current leader epoch. */
function needsCurrentLeader(errorCode: number): boolean {
  return errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER || errorCode === ErrorCode.FENCED_LEADER_EPOCH;
}

const CURRENT_LEADER_FROM = 16;
