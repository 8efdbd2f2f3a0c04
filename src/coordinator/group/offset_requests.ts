import { ZERO_UUID } from '../../base/uuid.ts';
import { CALL_ANSWER_BYTES_MAX } from '../../calls/thread_calls.ts';
import type { Log } from '../../port/log.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { OffsetFetchRequest, offsetFetchResponse } from '../../protocol/schema/09_offset_fetch.ts';
import type { OffsetDeleteRequest, offsetDeleteResponse } from '../../protocol/schema/47_offset_delete.ts';
import type { Encodable } from '../../protocol/schema_language.ts';
import { errorAfterOtherWrites, storageErrorForClient } from '../client_errors.ts';
import type { RecordSink } from '../coordinator_state.ts';
import { isWriteStall } from '../record_writer.ts';
import { epochError } from './assigned/member_offsets.ts';
import type { CommittedOffsets, OffsetFacts } from './committed_offsets.ts';
import type { GroupCluster } from './group_cluster.ts';
import {
  NO_CHANGE,
  offsetRecord,
  partitionKey,
  REPEATED_ID_BYTES_MAX,
  type GroupRecord,
  type OffsetRecord,
} from './group_records.ts';
import type { Group, GroupRegistry } from './group_registry.ts';
import type { TopicNames } from './topic_names.ts';
import type { TransactionalOffsets } from './transactional_offsets.ts';

export interface KnownTopics {
  readonly topics: TopicNames;
  /** Names of deleted topics whose offsets are not removed yet. */
  readonly deletedTopics: ReadonlySet<string>;
}

export interface OffsetRequestsOptions extends KnownTopics {
  readonly log: Log;
  readonly cluster: GroupCluster;
  readonly groups: GroupRegistry;
  readonly offsets: CommittedOffsets;
  readonly transactional: TransactionalOffsets;
  readonly records: RecordSink<GroupRecord>;
}

type FetchedGroup = NonNullable<Encodable<typeof offsetFetchResponse>['groups']>[number];
type FetchedTopic = FetchedGroup['topics'][number];
type FetchedPartition = FetchedTopic['partitions'][number];
type GroupToFetch = OffsetFetchRequest['groups'][number];
type DeleteResponse = Encodable<typeof offsetDeleteResponse>;

/** OffsetFetch and OffsetDelete. */
export class OffsetRequests {
  readonly #options: OffsetRequestsOptions;

  constructor(options: OffsetRequestsOptions) {
    this.#options = options;
  }

  /**
   * Handles OffsetFetch for one group, with topic names as in version 9. With `requireStable`, waits for commits in
   * flight, and rejects offsets that an open transaction may still change (KIP-447). Answers null if the response would be
   * too long.
   */
  fetch(group: GroupToFetch, requireStable: boolean, answer: (response: FetchedGroup | null) => void): void {
    const { records, cluster } = this.#options;
    const reject = (errorCode: ErrorCode): void => answer({ groupId: group.groupId, topics: [], errorCode });
    const rejection = this.#rejectionOfFetch(group);
    if (rejection === ErrorCode.UNKNOWN_MEMBER_ID && !cluster.isMetadataFresh()) {
      // A successor may still have the member.
      return records.write([NO_CHANGE], (code) =>
        reject(code === ErrorCode.NONE ? rejection : ErrorCode.NOT_COORDINATOR),
      );
    }
    if (rejection !== ErrorCode.NONE) return reject(rejection);
    // With old metadata, a successor may have newer offsets. A committed record proves that there is none.
    const needsProof = (): boolean => !cluster.isMetadataFresh() && this.#mayMislead(group, requireStable);
    const settled = (errorCode: ErrorCode): void => {
      // Without controllers a stall can last. The commits in it are not acknowledged, so the former offsets still hold.
      const mayPass = isWriteStall(errorCode) && !cluster.isMetadataFresh() && !needsProof();
      if (errorCode === ErrorCode.NONE || mayPass) return answer(this.#fetched(group, requireStable));
      // Old consumers look for a successor only after NOT_COORDINATOR. But librdkafka never asks again after that code, so a
      // mere stall must not give it.
      reject(isWriteStall(errorCode) ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : ErrorCode.NOT_COORDINATOR);
    };
    if (needsProof()) records.write([NO_CHANGE], settled);
    else if (requireStable) records.afterWrites(settled);
    else settled(ErrorCode.NONE);
  }

  delete(request: OffsetDeleteRequest, answer: (response: DeleteResponse) => void): void {
    const { groups, offsets, transactional, records } = this.#options;
    const { groupId } = request;
    const group = groups.get(groupId);
    if (group === undefined && groups.shown(groupId) !== undefined) {
      return records.afterWrites((code) => {
        const errorCode = code === ErrorCode.NONE ? ErrorCode.GROUP_ID_NOT_FOUND : errorAfterOtherWrites(code);
        answer({ errorCode, topics: [] });
      });
    }
    const errorCode = rejectionOfDelete(groupId, group);
    if (group === undefined || errorCode !== ErrorCode.NONE) {
      return answer({ errorCode, topics: [] });
    }
    const toWrite = new Map<string, OffsetRecord>();
    const topics = request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => {
        if (partitionIndex < 0 || partitionIndex >= (this.#options.topics.byName(name)?.partitionCount ?? 0)) {
          return { partitionIndex, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION };
        }
        if (!group.isEmpty && group.isSubscribedTo(name)) {
          return { partitionIndex, errorCode: ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC };
        }
        const isThere = offsets.newest(groupId, name, partitionIndex) !== undefined;
        if (isThere || transactional.has(groupId, name, partitionIndex)) {
          toWrite.set(partitionKey(name, partitionIndex), offsetRecord(groupId, name, partitionIndex, null));
        }
        return { partitionIndex, errorCode: ErrorCode.NONE };
      }),
    }));
    if (toWrite.size * groupId.length > REPEATED_ID_BYTES_MAX) {
      return answer({ errorCode: ErrorCode.INVALID_COMMIT_OFFSET_SIZE, topics: [] });
    }
    // Even without records this waits, because an offset may be missing only through a removal in flight.
    records.writeInParts([...toWrite.values()], (code) => {
      const isDone = code === ErrorCode.NONE;
      answer({
        errorCode: toWrite.size > 0 ? storageErrorForClient(code) : errorAfterOtherWrites(code),
        topics: isDone ? topics : [],
      });
    });
  }

  /** Only members of consumer and streams groups say who they are. */
  #rejectionOfFetch({ groupId, memberId, memberEpoch }: GroupToFetch): ErrorCode {
    const group = this.#options.groups.get(groupId);
    if (group === undefined || group.type === 'classic' || group.type === 'share') return ErrorCode.NONE;
    if (!memberId && memberEpoch < 0) return ErrorCode.NONE;
    // A classic member of @platformatic/kafka names itself without its generation, and ends if it is rejected.
    if (memberEpoch < 0 && group.speaksClassic(memberId!)) return ErrorCode.NONE;
    return epochError(group, memberId ?? '', memberEpoch);
  }

  /**
   * Whether old offsets could make the consumer skip records, or repeat those of a transaction. Such a consumer must wait
   * until a committed record proves that this coordinator has no successor. Any other consumer repeats records or misses a
   * reset, and skips some only if the log no longer has its old offset. It is not made to wait, because librdkafka stops
   * reading if that record cannot be committed.
   */
  #mayMislead({ groupId, memberEpoch, topics }: GroupToFetch, requireStable: boolean): boolean {
    // The first transaction of a member may have committed at the successor, so its offsets here show no sign of it.
    if (requireStable && memberEpoch >= 0) return true;
    return (topics ?? this.#options.offsets.committedPartitions(groupId)).some(({ name, partitionIndexes }) =>
      partitionIndexes.some((index) => {
        const facts = this.#stored(groupId, name, index);
        // A consumer without an offset may jump to the end.
        if (facts === null || facts.offset < 0) return topics !== null;
        // A consumer with transactions goes back to its stable offsets after an abort, and must not repeat records.
        return requireStable && facts.isTransactional === true;
      }),
    );
  }

  #fetched({ groupId, topics: asked }: GroupToFetch, requireStable: boolean): FetchedGroup | null {
    const topics: FetchedTopic[] = [];
    let bytes = 0;
    for (const { name, partitionIndexes } of asked ?? this.#options.offsets.committedPartitions(groupId)) {
      const partitions: FetchedPartition[] = [];
      for (const index of partitionIndexes) {
        const found = this.#fetchedPartition(groupId, name, index, requireStable);
        const isNegative = found.committedOffset < 0 && found.errorCode === ErrorCode.NONE;
        if (asked === null && isNegative && !this.#stored(groupId, name, index)) continue;
        // A request can name one partition with long metadata a million times.
        bytes += FETCHED_PARTITION_BYTES + (found.metadata?.length ?? 0);
        if (bytes > CALL_ANSWER_BYTES_MAX) {
          const message = 'OffsetFetch was refused because the offsets take more than 64 MiB: ask for fewer partitions';
          this.#options.log.warn(message, { group: groupId });
          return null;
        }
        partitions.push(found);
      }
      if (asked !== null || partitions.length > 0) topics.push({ name, partitions });
    }
    return { groupId, topics, errorCode: ErrorCode.NONE };
  }

  #fetchedPartition(group: string, topic: string, partitionIndex: number, requireStable: boolean): FetchedPartition {
    if (requireStable && this.#options.transactional.isUnstable(group, topic, partitionIndex)) {
      return {
        ...nothingCommitted(partitionIndex),
        committedOffset: ASK_AGAIN,
        errorCode: ErrorCode.UNSTABLE_OFFSET_COMMIT,
      };
    }
    const facts = this.#stored(group, topic, partitionIndex);
    if (facts === null) return nothingCommitted(partitionIndex);
    const { offset: committedOffset, leaderEpoch: committedLeaderEpoch, metadata } = facts;
    return { partitionIndex, committedOffset, committedLeaderEpoch, metadata, errorCode: ErrorCode.NONE };
  }

  /** Returns the commit for the present topic of this name. Its offset can be negative. */
  #stored(group: string, topic: string, partition: number): OffsetFacts | null {
    const facts = this.#options.offsets.committed(group, topic, partition);
    return facts === undefined || isOfFormerTopic(this.#options, topic, facts) ? null : facts;
  }
}

/** Whether an offset belongs to a deleted topic of the same name. It has no meaning in the present topic. */
export function isOfFormerTopic(
  { topics, deletedTopics }: KnownTopics,
  name: string,
  { topicId }: OffsetFacts,
): boolean {
  const topic = topics.byName(name);
  return topic !== undefined && (topicId === ZERO_UUID ? deletedTopics.has(name) : topic.id !== topicId);
}

function nothingCommitted(partitionIndex: number): FetchedPartition {
  return { partitionIndex, committedOffset: -1, committedLeaderEpoch: -1, metadata: '', errorCode: ErrorCode.NONE };
}

function rejectionOfDelete(groupId: string, group: Group | undefined): ErrorCode {
  if (groupId === '') return ErrorCode.INVALID_GROUP_ID;
  // A share group keeps its progress, so success would be a false report.
  if (group === undefined || group.type === 'share') return ErrorCode.GROUP_ID_NOT_FOUND;
  // Members of other protocol types may still need the offsets, because their subscriptions cannot be read.
  return group.type !== 'classic' || group.isEmpty || group.usesConsumerProtocol
    ? ErrorCode.NONE
    : ErrorCode.NON_EMPTY_GROUP;
}

/**
 * The offset beside UNSTABLE_OFFSET_COMMIT. librdkafka uses it despite the error if its assignment has changed meanwhile.
 * After -1 it would reset its position. This value is its RD_KAFKA_OFFSET_STORED, which makes it ask again.
 */
const ASK_AGAIN = -1000;
/** Size of a partition in the response to OffsetFetch, without its metadata. */
const FETCHED_PARTITION_BYTES = 20;
