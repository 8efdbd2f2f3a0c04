import { youngMap } from '../../base/short_lived.ts';
import { OFFSETS_TOPIC } from '../../metadata/topic_image.ts';
import type { TransactionVerifier } from '../../partition/transaction_verifier.ts';
import type { Clock } from '../../port/clock.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { OffsetCommitRequest } from '../../protocol/schema/08_offset_commit.ts';
import type { TxnOffsetCommitRequest, txnOffsetCommitResponse } from '../../protocol/schema/28_txn_offset_commit.ts';
import type { Encodable } from '../../protocol/schema_language.ts';
import { storageErrorForClient } from '../client_errors.ts';
import type { Client } from '../coordinator_kind.ts';
import type { RecordSink } from '../coordinator_state.ts';
import { textBytes } from '../memory_budget.ts';
import type { ClientWarnings } from '../client_warnings.ts';
import { isTooLarge } from '../record_writer.ts';
import type { GroupTally } from '../survey.ts';
import type { AssignedGroup } from './assigned/assigned_group.ts';
import { epochError, ownershipError } from './assigned/member_offsets.ts';
import { offsetBytes, type CommittedOffsets } from './committed_offsets.ts';
import { objectBytes, type GroupAccount } from './group_budget.ts';
import {
  offsetRecord,
  partitionKey,
  REPEATED_ID_BYTES_MAX,
  type GroupRecord,
  type OffsetRecord,
} from './group_records.ts';
import type { GroupRegistry } from './group_registry.ts';
import type { ClassicGroup } from './classic/classic_group.ts';
import type { Rebalances } from './classic/rebalances.ts';
import { fitsInRecord } from '../record_text.ts';
import type { NamedTopic, TopicNames } from './topic_names.ts';
import { pendingBytes, type TransactionalOffsets } from './transactional_offsets.ts';

export interface OffsetCommitsOptions {
  readonly clock: Clock;
  /** The coordinator's partition of `__consumer_offsets`. */
  readonly partition: number;
  readonly account: GroupAccount;
  readonly groups: GroupRegistry;
  readonly rebalances: Rebalances;
  readonly warnings: ClientWarnings;
  readonly offsets: CommittedOffsets;
  readonly transactional: TransactionalOffsets;
  readonly tally: GroupTally;
  readonly records: RecordSink<GroupRecord>;
  readonly topics: TopicNames;
  readonly verifier: TransactionVerifier;
  /** `offset.metadata.max.bytes`, which Kafka counts in characters. */
  readonly metadataCharactersMax: number;
}

/** What OffsetCommit and TxnOffsetCommit have in common. Their responses have the same fields. */
type CommitRequest = Omit<OffsetCommitRequest, 'retentionTimeMs'>;
type CommitResponse = Encodable<typeof txnOffsetCommitResponse>;
type Answer = (response: CommitResponse) => void;

/** The topics of a request, and the error of each partition. That error wins over one of the whole request. */
interface Partitions {
  readonly topics: readonly (NamedTopic | undefined)[];
  readonly codes: readonly ErrorCode[][];
}

/** OffsetCommit and TxnOffsetCommit. */
export class OffsetCommits {
  readonly #options: OffsetCommitsOptions;
  /**
   * The request of each transactional id and epoch that waits for its verification. Answers come in any order, so a later request
   * takes its place. Otherwise the offsets that a client has given up on could overwrite its newer ones.
   */
  #verifying = new Map<string, TxnOffsetCommitRequest>();
  #isStopped = false;

  constructor(options: OffsetCommitsOptions) {
    this.#options = options;
  }

  /** Makes requests that still wait for their verification look for the next coordinator. */
  stop(): void {
    this.#isStopped = true;
  }

  commit(request: OffsetCommitRequest, client: Client, answer: Answer): void {
    const { clock, groups, records } = this.#options;
    const { groupId } = request;
    const partitions = this.#partitionsOf(request, client.apiVersion >= PLAIN.topicIdsFrom);
    const answerWith = (errorCode: ErrorCode): void =>
      answer(commitResponse(request, partitions.codes, commitError(errorCode)));
    if (!hasKnownPartition(partitions)) return answerWith(ErrorCode.NONE);
    const rejection = fitsInRecord(groupId)
      ? this.#rejectionOfMember(request, partitions, client, false)
      : ErrorCode.INVALID_GROUP_ID;
    if (rejection !== ErrorCode.NONE) return answerWith(rejection);
    const wallMs = clock.wallMs();
    const toWrite = this.#recordsOf(request, client, partitions, wallMs, expiryTimeOf(request, wallMs), false);
    if (typeof toWrite === 'number') return answerWith(toWrite);
    // A commit can create a group that has offsets but no members.
    groups.ensure(groupId, wallMs);
    records.writeInParts(toWrite, this.#counting(toWrite.length, answerWith));
  }

  /** Has the transaction verified first, unless it is open in this partition already (KIP-890). */
  commitInTransaction(request: TxnOffsetCommitRequest, client: Client, answer: Answer): void {
    const { records, verifier, partition } = this.#options;
    const { transactionalId, producerId, producerEpoch } = request;
    const { apiVersion } = client;
    const usesIds = apiVersion >= TRANSACTIONAL.topicIdsFrom;
    let partitions = this.#partitionsOf(request, usesIds);
    const answerWith = (errorCode: ErrorCode): void =>
      answer(commitResponse(request, partitions.codes, transactionalError(errorCode, apiVersion)));
    const rejection = rejectionOfProducer(request);
    if (rejection !== ErrorCode.NONE || !hasKnownPartition(partitions)) return answerWith(rejection);
    const addsPartitions = apiVersion >= TRANSACTIONAL.addsPartitionFrom;
    const guard = records.beginVerification(producerId, producerEpoch, addsPartitions);
    if (guard < 0) return answerWith(-guard as ErrorCode);
    const producer = `${producerEpoch} ${transactionalId}`;
    // This cancels an earlier request that still waits. A guard of 0 means that the transaction is open here.
    this.#verifying.delete(producer);
    if (guard === 0) return this.#writeInTransaction(request, client, partitions, guard, answerWith);
    const topics = [{ name: OFFSETS_TOPIC, partitions: [partition] }];
    this.#verifying = youngMap(this.#verifying).set(producer, request);
    verifier.verify({ transactionalId, producerId, producerEpoch, addsPartitions, topics }, (errorOf) => {
      if (this.#verifying.get(producer) !== request) return answerWith(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
      this.#verifying.delete(producer);
      const errorCode = this.#isStopped ? ErrorCode.NOT_COORDINATOR : errorOf(OFFSETS_TOPIC, partition);
      if (errorCode !== ErrorCode.NONE) return answerWith(errorCode);
      // A topic may have been deleted meanwhile.
      partitions = this.#partitionsOf(request, usesIds);
      this.#writeInTransaction(request, client, partitions, guard, answerWith);
    });
  }

  /** Checks the member and writes in one step. So the member that gets the partitions next sees the pending offsets. */
  #writeInTransaction(
    request: TxnOffsetCommitRequest,
    client: Client,
    partitions: Partitions,
    guard: number,
    answerWith: (errorCode: ErrorCode) => void,
  ): void {
    const { clock, groups, records, transactional } = this.#options;
    const rejection = this.#rejectionOfMember(request, partitions, client, true);
    if (rejection !== ErrorCode.NONE) return answerWith(rejection);
    if (transactional.countOf(Number(request.producerId)) >= PENDING_MAX) {
      const message = 'offsets were refused: their transaction has too many; commit it sooner';
      this.#options.warnings.warn(request.groupId, client, message, { offsetsMax: PENDING_MAX });
      return answerWith(ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
    }
    const wallMs = clock.wallMs();
    const toWrite = this.#recordsOf(request, client, partitions, wallMs, -1, true);
    if (typeof toWrite === 'number') return answerWith(toWrite);
    const producer = { id: request.producerId, epoch: request.producerEpoch, guard };
    records.writeInTransaction(producer, toWrite, this.#counting(toWrite.length, answerWith));
    // A producer that the leader has rejected creates no group.
    if (transactional.hasGroup(request.groupId)) groups.ensure(request.groupId, wallMs);
  }

  #counting(offsets: number, answerWith: (errorCode: ErrorCode) => void): (errorCode: ErrorCode) => void {
    return (errorCode) => {
      if (errorCode === ErrorCode.NONE) this.#options.tally.commits += offsets;
      answerWith(errorCode);
    };
  }

  #partitionsOf(request: CommitRequest, usesIds: boolean): Partitions {
    const known = this.#options.topics;
    const topics = request.topics.map(({ name, topicId }) => (usesIds ? known.byId(topicId) : known.byName(name)));
    const codes = request.topics.map(({ partitions }, index): ErrorCode[] => {
      const unknown = topics[index] === undefined && usesIds ? UNKNOWN_ID : UNKNOWN_TOPIC;
      const count = topics[index]?.partitionCount ?? 0;
      return partitions.map(({ partitionIndex: at }) => (at >= 0 && at < count ? ErrorCode.NONE : unknown));
    });
    return { topics, codes };
  }

  /** Returns the records, and sets the errors of the partitions that get none. If none gets one, returns the error of the request, or NONE. */
  #recordsOf(
    request: CommitRequest,
    client: Client,
    { topics, codes }: Partitions,
    commitTimeMs: number,
    expiryTimeMs: number,
    isTransactional: boolean,
  ): readonly OffsetRecord[] | ErrorCode {
    const { account, metadataCharactersMax, warnings } = this.#options;
    const { groupId } = request;
    const toWrite: OffsetRecord[] = [];
    let space = account.spaceForOffsets;
    let reserve = account.reserveForTransactions;
    let isOverBudget = false;
    let hasLongMetadata = false;
    for (const [index, { partitions }] of request.topics.entries()) {
      const ofTopic = codes[index]!;
      for (const [at, partition] of partitions.entries()) {
        if (ofTopic[at] !== ErrorCode.NONE) continue;
        const metadata = partition.committedMetadata ?? '';
        if (metadata.length > metadataCharactersMax || !fitsInRecord(metadata)) {
          ofTopic[at] = ErrorCode.OFFSET_METADATA_TOO_LARGE;
          hasLongMetadata = true;
          continue;
        }
        const { name, id: topicId } = topics[index]!;
        // Assumes that the offset is new. Whether it is matters only when the space is nearly used up.
        const own = isTransactional ? pendingBytes(groupId, name, metadata) : offsetBytes(metadata);
        const bytes = own + objectBytes.map + textBytes(name);
        if (bytes <= space) space -= bytes;
        else if (!this.#needsNoSpace(groupId, name, partition.partitionIndex, metadata)) {
          ofTopic[at] = ErrorCode.INVALID_COMMIT_OFFSET_SIZE;
        } else if (isTransactional && (reserve -= bytes) < 0) {
          // The reserve is free again when other transactions end, so the producer may try again.
          ofTopic[at] = ErrorCode.COORDINATOR_NOT_AVAILABLE;
        }
        if (ofTopic[at] !== ErrorCode.NONE) {
          isOverBudget = true;
          continue;
        }
        const { committedOffset: offset, committedLeaderEpoch: leaderEpoch } = partition;
        const facts = { offset, leaderEpoch, metadata, commitTimeMs, expiryTimeMs, topicId };
        toWrite.push(offsetRecord(groupId, name, partition.partitionIndex, facts));
      }
    }
    if (isOverBudget) account.rejected(groupId);
    if (hasLongMetadata) {
      warnings.warn(groupId, client, 'offsets were refused: their metadata exceeds offset.metadata.max.bytes');
    }
    if (toWrite.length === 0) return ErrorCode.NONE;
    // Transactions always drop repeated partitions, because each would cost a search of the pending offsets.
    const distinct = toWrite.length > (isTransactional ? 1 : FEW) ? lastOfEach(toWrite) : toWrite;
    return distinct.length * groupId.length > REPEATED_ID_BYTES_MAX ? ErrorCode.INVALID_COMMIT_OFFSET_SIZE : distinct;
  }

  #rejectionOfMember(
    request: CommitRequest,
    partitions: Partitions,
    client: Client,
    isTransactional: boolean,
  ): ErrorCode {
    const { account, groups, warnings } = this.#options;
    const { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch: generation } = request;
    const group = groups.get(groupId);
    if (group?.type === 'share') return ErrorCode.GROUP_ID_NOT_FOUND;
    if (group === undefined) {
      if (generation >= 0) {
        const { groupNotFoundFrom } = isTransactional ? TRANSACTIONAL : PLAIN;
        return client.apiVersion >= groupNotFoundFrom ? ErrorCode.GROUP_ID_NOT_FOUND : ErrorCode.ILLEGAL_GENERATION;
      }
      if (account.hasSpaceForGroup) return ErrorCode.NONE;
      account.rejected(groupId);
      return ErrorCode.INVALID_COMMIT_OFFSET_SIZE;
    }
    if (group.isBeingDeleted) return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
    // The client is an administrator, or a consumer that chooses its partitions itself.
    if (generation < 0 && group.isEmpty) return ErrorCode.NONE;
    if (generation < 0 && memberId === '' && groupInstanceId === null) {
      // A producer need not say for which member it commits. Before version 3 it cannot.
      if (isTransactional) return ErrorCode.NONE;
      const message =
        'offsets were refused: the client is not a member of the group; stop the members first, or use another group.id';
      warnings.warn(groupId, client, message, { members: group.members.size });
      return ErrorCode.UNKNOWN_MEMBER_ID;
    }
    return group.type === 'classic'
      ? this.#rejectionInClassicGroup(group, request, isTransactional)
      : this.#rejectionInAssignedGroup(group, request, partitions, client, isTransactional);
  }

  #rejectionInAssignedGroup(
    group: AssignedGroup,
    request: CommitRequest,
    partitions: Partitions,
    client: Client,
    isTransactional: boolean,
  ): ErrorCode {
    const { memberId, groupInstanceId, generationIdOrMemberEpoch: epoch } = request;
    // librdkafka forgets its member id after a timeout, but keeps its generation.
    const claimsMembership = memberId !== '' && epoch > 0;
    if (group.type === 'consumer' && !isTransactional && groupInstanceId !== null && claimsMembership) {
      // After UNKNOWN_MEMBER_ID, a replaced classic member would join again and oust its successor.
      const isReplaced = (group.idOfInstance(groupInstanceId) ?? memberId) !== memberId;
      if (isReplaced) return ErrorCode.FENCED_INSTANCE_ID;
    }
    const knowsEpochs = isTransactional || client.apiVersion >= PLAIN.memberEpochsFrom || group.speaksClassic(memberId);
    if (!knowsEpochs && group.members.get(memberId) !== undefined) return ErrorCode.UNSUPPORTED_VERSION;
    const known = knownPartitions(request, partitions);
    const errorCode = ownershipError(group, memberId, epoch, known, isTransactional, this.#options.topics);
    // The client only hears that its epoch is wrong, and no new epoch helps it.
    if (errorCode !== ErrorCode.NONE && epochError(group, memberId, epoch) === ErrorCode.NONE) {
      this.#options.warnings.warn(group.id, client, NOT_ASSIGNED);
    }
    return errorCode;
  }

  /** A plain commit that passes also renews the member's session. */
  #rejectionInClassicGroup(group: ClassicGroup, request: CommitRequest, isTransactional: boolean): ErrorCode {
    const { memberId, groupInstanceId, generationIdOrMemberEpoch: generation } = request;
    const rejection = group.checkMember(memberId, groupInstanceId);
    if (rejection !== ErrorCode.NONE) return rejection;
    // An older epoch would need a check of the transaction's partitions, which a classic group does not know.
    const isAccepted = isTransactional ? generation === group.generation : group.acceptsGeneration(generation);
    if (!isAccepted) return ErrorCode.ILLEGAL_GENERATION;
    // A producer takes no part in rebalances, and its request does not show that the consumer is alive.
    if (isTransactional) return ErrorCode.NONE;
    // The member knows the new generation, but not the partitions that it gets there.
    if (group.phase === 'CompletingRebalance') return ErrorCode.REBALANCE_IN_PROGRESS;
    const member = group.members.get(memberId)!;
    // A commit of any other epoch may be late, and its partitions may have had another owner since.
    if (generation !== group.generation && generation !== member.inheritedEpoch) return ErrorCode.REBALANCE_IN_PROGRESS;
    this.#options.rebalances.heard(member);
    return ErrorCode.NONE;
  }

  /** Whether a commit replaces an offset, and has no more metadata than before or only the little that clients use. */
  #needsNoSpace(group: string, topic: string, partition: number, metadata: string): boolean {
    const facts = this.#options.offsets.newest(group, topic, partition);
    return facts !== undefined && textBytes(metadata) <= Math.max(USUAL_METADATA_BYTES, textBytes(facts.metadata));
  }
}

/** Returns the last record of each partition, because a request may contain a partition several times. */
function lastOfEach(records: readonly OffsetRecord[]): readonly OffsetRecord[] {
  return [...new Map(records.map((record) => [partitionKey(record.topic, record.partition), record])).values()];
}

/** Returns the response. The error of a partition is the one in `codes`, or `errorCode` if that is NONE. */
function commitResponse(
  { topics }: CommitRequest,
  codes: readonly (readonly ErrorCode[])[],
  errorCode: ErrorCode,
): CommitResponse {
  return {
    topics: topics.map(({ name, topicId, partitions }, index) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }, at) => {
        const own = codes[index]?.[at] ?? ErrorCode.NONE;
        return { partitionIndex, errorCode: own === ErrorCode.NONE ? errorCode : own };
      }),
    })),
  };
}

/** Returns the response with the same error for every partition. */
export function commitRejection(request: CommitRequest, errorCode: ErrorCode): CommitResponse {
  return commitResponse(request, [], errorCode);
}

/** Like `commitRejection`, for TxnOffsetCommit. */
export function transactionalRejection(
  request: CommitRequest,
  errorCode: ErrorCode,
  { apiVersion }: Client,
): CommitResponse {
  return commitRejection(request, transactionalError(errorCode, apiVersion));
}

/** Returns an error that a producer which sends this version of TxnOffsetCommit knows how to handle. */
function transactionalError(errorCode: ErrorCode, apiVersion: number): ErrorCode {
  const retry =
    apiVersion < TRANSACTIONAL.loadingFrom
      ? ErrorCode.COORDINATOR_NOT_AVAILABLE
      : ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
  switch (errorCode) {
    case ErrorCode.NETWORK_EXCEPTION:
    case ErrorCode.COORDINATOR_LOAD_IN_PROGRESS:
      return retry;
    case ErrorCode.CONCURRENT_TRANSACTIONS:
      return apiVersion < TRANSACTIONAL.addsPartitionFrom ? retry : errorCode;
    case ErrorCode.STALE_MEMBER_EPOCH:
      return apiVersion < TRANSACTIONAL.memberEpochsFrom ? ErrorCode.ILLEGAL_GENERATION : errorCode;
    case ErrorCode.PRODUCER_FENCED:
      return ErrorCode.INVALID_PRODUCER_EPOCH;
    case ErrorCode.TRANSACTION_ABORTABLE:
      return apiVersion < TRANSACTIONAL.abortableFrom ? ErrorCode.INVALID_TXN_STATE : errorCode;
    default:
      return commitError(errorCode);
  }
}

function commitError(errorCode: ErrorCode): ErrorCode {
  return isTooLarge(errorCode) ? ErrorCode.INVALID_COMMIT_OFFSET_SIZE : storageErrorForClient(errorCode);
}

function rejectionOfProducer({ groupId, producerId, producerEpoch }: TxnOffsetCommitRequest): ErrorCode {
  if (groupId === '' || !fitsInRecord(groupId)) return ErrorCode.INVALID_GROUP_ID;
  // No coordinator gives out such an id. This also holds while verification is turned off.
  if (producerId < 0n || producerId > Number.MAX_SAFE_INTEGER) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  return producerEpoch < 0 ? ErrorCode.INVALID_PRODUCER_EPOCH : ErrorCode.NONE;
}

function* knownPartitions(request: CommitRequest, { topics, codes }: Partitions): Iterable<[NamedTopic, number]> {
  for (const [index, { partitions }] of request.topics.entries()) {
    for (const [at, { partitionIndex }] of partitions.entries()) {
      if (codes[index]![at] === ErrorCode.NONE) yield [topics[index]!, partitionIndex];
    }
  }
}

function hasKnownPartition({ codes }: Partitions): boolean {
  return codes.some((ofTopic) => ofTopic.includes(ErrorCode.NONE));
}

/** Returns -1 if the client sent no retention time. The result is limited, because clients can send any 64-bit number. */
function expiryTimeOf({ retentionTimeMs }: OffsetCommitRequest, commitTimeMs: number): number {
  return retentionTimeMs < 0n ? -1 : Math.min(commitTimeMs + Number(retentionTimeMs), Number.MAX_SAFE_INTEGER);
}

const { UNKNOWN_TOPIC_ID: UNKNOWN_ID, UNKNOWN_TOPIC_OR_PARTITION: UNKNOWN_TOPIC } = ErrorCode;
const NOT_ASSIGNED =
  'offsets of a transaction were refused: the consumer does not have one of their partitions; abort the transaction when partitions are revoked, and drop their offsets';
/** The first version of OffsetCommit, and of TxnOffsetCommit, with each feature or whose clients know each error. */
const PLAIN = { groupNotFoundFrom: 9, memberEpochsFrom: 9, topicIdsFrom: 10 } as const;
const TRANSACTIONAL = {
  loadingFrom: 2,
  abortableFrom: 4,
  addsPartitionFrom: 5,
  groupNotFoundFrom: 6,
  memberEpochsFrom: 6,
  topicIdsFrom: 6,
} as const;
/** Up to this number of offsets, looking for repeated partitions costs more than writing them. */
const FEW = 1_000;
/** Memory of 40 ASCII characters. Kafka Streams commits about half as many. */
const USUAL_METADATA_BYTES = 64;
/** A transaction with this many offsets here gets no more, because its marker applies them all in one turn. */
const PENDING_MAX = 100_000;
