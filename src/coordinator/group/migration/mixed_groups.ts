import { ErrorCode } from '../../../protocol/errors.ts';
import { MEMBER_TOPICS_MAX } from '../../../protocol/member_topics.ts';
import type { JoinGroupRequest } from '../../../protocol/schema/11_join_group.ts';
import type { HeartbeatRequest } from '../../../protocol/schema/12_heartbeat.ts';
import type { SyncGroupRequest } from '../../../protocol/schema/14_sync_group.ts';
import type { Client } from '../../coordinator_kind.ts';
import type { RecordSink } from '../../coordinator_state.ts';
import type { ClientWarnings } from '../../client_warnings.ts';
import { MemberEpoch, NO_PARTITIONS, partitionsOf } from '../assigned/assignment.ts';
import { TOO_LARGE, type GroupWrites } from '../assigned/group_writes.ts';
import { hasMissedEpoch } from '../assigned/member_offsets.ts';
import { checkMember } from '../assigned/members.ts';
import {
  joinRejection,
  MEMBER_ID_REQUIRED_FROM,
  NO_COMMON_STRATEGY,
  protocolsBytes,
  SKIP_ASSIGNMENT_FROM,
  syncRejection,
  type JoinResponse,
  type LeavingMember,
  type MemberProtocol,
  type SyncResponse,
} from '../classic/classic_member.ts';
import { joinResponse } from '../classic/rebalances.ts';
import { CONSUMER_PROTOCOL } from '../classic/subscriptions.ts';
import type { ConsumerGroup } from '../consumer/consumer_group.ts';
import type { ConsumerGroups } from '../consumer/consumer_groups.ts';
import type { GroupCluster } from '../group_cluster.ts';
import type { GroupRecord } from '../group_records.ts';
import type { GroupRegistry } from '../group_registry.ts';
import { fitsInRecord } from '../../record_text.ts';
import type { Conversions } from './conversions.ts';
import type { EmbeddedProtocol, TranslatedMember } from './embedded_protocol.ts';

export interface MixedGroupsOptions {
  readonly cluster: GroupCluster;
  readonly groups: GroupRegistry;
  readonly records: RecordSink<GroupRecord>;
  readonly writes: GroupWrites;
  readonly warnings: ClientWarnings;
  readonly embedded: EmbeddedProtocol;
  readonly consumers: ConsumerGroups;
  readonly conversions: Conversions;
}

/**
 * Serves the classic members of consumer groups (KIP-848). Each sees a group whose leader is somebody else, and whose generation
 * is its own epoch. Heartbeat tells it to join again when it can take a step towards its target. JoinGroup reports what it has
 * and takes that step, and SyncGroup fetches the result. No request waits for another member.
 */
export class MixedGroups {
  readonly #options: MixedGroupsOptions;

  constructor(options: MixedGroupsOptions) {
    this.#options = options;
  }

  /** @param memberId that of the request, or a new one if it has none */
  join(
    group: ConsumerGroup,
    memberId: string,
    request: JoinGroupRequest,
    client: Client,
    answer: (response: JoinResponse) => void,
  ): void {
    const { consumers, writes } = this.#options;
    const { members } = consumers;
    // The closures wait for the log, so they must not keep the whole request.
    const { memberId: sentId } = request;
    const reject = (errorCode: ErrorCode): void => answer(joinRejection(errorCode, sentId));
    const translated = this.#check(group, request, client);
    if (typeof translated === 'number') return reject(translated);
    const { member, owned } = translated;
    // A removed member must learn that it has lost its partitions, or it would commit its old work in a new epoch.
    const wasRemoved = sentId !== '' && owned.size > 0 && group.members.get(sentId) === undefined;
    if (wasRemoved) return reject(ErrorCode.UNKNOWN_MEMBER_ID);
    const claim = { memberId, memberEpoch: MemberEpoch.joining, instanceId: member.instanceId };
    // A classic member cannot say that it is away, so it takes its former place without that.
    const mayOust = true;
    const refusal = members.admit(group, claim, null, client, mayOust);
    if (refusal !== null) return reject(refusal.errorCode);
    // A client that still lists partitions joins at once. Its second request would look like that of a removed member.
    const needsId = sentId === '' && member.instanceId === null && owned.size === 0;
    if (needsId && client.apiVersion >= MEMBER_ID_REQUIRED_FROM) {
      return answer(joinRejection(ErrorCode.MEMBER_ID_REQUIRED, memberId));
    }
    const failure = consumers.step(group, memberId, member, [...owned], true, client);
    if (failure !== null) return reject(failure.errorCode);
    members.sessions.expect(group, memberId);
    const generationId = group.currentOf(memberId).epoch;
    const response = { ...this.#joined(group, memberId, request, client), generationId };
    writes.respond(null, (lost) => (lost === null ? answer(response) : reject(lost.errorCode)));
  }

  sync(group: ConsumerGroup, request: SyncGroupRequest, answer: (response: SyncResponse) => void): void {
    const { consumers, embedded, writes } = this.#options;
    const { sessions } = consumers.members;
    const { memberId, protocolType, protocolName } = request;
    const reject = (errorCode: ErrorCode): void => answer(syncRejection(errorCode));
    const refusal = checkGeneration(group, request);
    if (refusal !== ErrorCode.NONE) return reject(refusal);
    // A member that joined before the upgrade names the protocol of the classic group, which need not be its first.
    const { supportedProtocols } = group.members.get(memberId)!.classicMemberMetadata!;
    const protocol = protocolNamed(supportedProtocols, protocolName);
    if (protocol === undefined || (protocolType ?? CONSUMER_PROTOCOL) !== CONSUMER_PROTOCOL) {
      return reject(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    }
    sessions.heard(group, memberId);
    const { epoch, state, assigned } = group.currentOf(memberId);
    // A member that must revoke stays in its old epoch, and learns here what it may keep.
    if (state !== 'revoking') {
      sessions.excuse(group, memberId);
      if (epoch < group.targetMetadata.assignmentEpoch) return reject(this.#askToJoin(group, memberId));
    }
    // Requests that wait share the member's copy of the name.
    const name = protocolName === null ? null : protocol.name;
    writes.respond(null, (lost) => {
      if (lost !== null) return reject(lost.errorCode);
      // Encoded only now, so that the requests which wait for a slow log hold no copies.
      const assignment = embedded.writeAssignment(partitionsOf(assigned), protocol.metadata);
      answer({ errorCode: ErrorCode.NONE, protocolType, protocolName: name, assignment });
    });
  }

  /** Returns null if the group has become a classic one, which must then answer. */
  heartbeat(group: ConsumerGroup, request: HeartbeatRequest): ErrorCode | null {
    const { consumers, groups } = this.#options;
    const { memberId } = request;
    const refusal = checkGeneration(group, request);
    if (refusal !== ErrorCode.NONE && refusal !== ErrorCode.REBALANCE_IN_PROGRESS) return refusal;
    consumers.members.sessions.heard(group, memberId);
    this.#downgradeIfDue(group, memberId);
    if (!groups.has(group)) return null;
    // The policy may keep a group without any member of the consumer protocol. It still needs new targets.
    consumers.refresh(group);
    // An old generation alone starts no rebalance timeout, because nobody may read the response to a late heartbeat.
    return canAdvance(group, memberId) ? this.#askToJoin(group, memberId) : refusal;
  }

  /** Removes members of either protocol, as administrators do. `answer` gets the error of the log, and one for each member. */
  leave(
    group: ConsumerGroup,
    leaving: readonly LeavingMember[],
    answer: (errorCode: ErrorCode, ofMembers: readonly ErrorCode[]) => void,
  ): void {
    const { consumers, writes } = this.#options;
    const ids = new Set<string>();
    const ofMembers = leaving.map(({ memberId: named, groupInstanceId: instanceId }) => {
      const memberId = named === '' && instanceId !== null ? (group.idOfInstance(instanceId) ?? '') : named;
      const refusal = checkMember(group, { memberId, instanceId });
      if (refusal === null) ids.add(memberId);
      return refusal?.errorCode ?? ErrorCode.NONE;
    });
    const clientReason = leaving.find(({ reason }) => reason)?.reason;
    const failure = ids.size === 0 ? null : consumers.members.remove(group, [...ids], 'a member left', clientReason);
    writes.respond(failure, (outcome) => answer(outcome?.errorCode ?? ErrorCode.NONE, ofMembers));
  }

  /** Returns the member that a JoinGroup describes, or why it cannot join. */
  #check(group: ConsumerGroup, request: JoinGroupRequest, client: Client): TranslatedMember | ErrorCode {
    const { cluster, warnings, embedded, records } = this.#options;
    const { memberId, groupInstanceId, protocolType, protocols } = request;
    const refuse = (message: string, errorCode: ErrorCode = ErrorCode.INCONSISTENT_GROUP_PROTOCOL): ErrorCode => {
      warnings.warn(group.id, client, message);
      return errorCode;
    };
    if (cluster.consumerSettings(group.id).migrationPolicy === 'disabled') return refuse(MIGRATION_DISABLED);
    if (protocolType !== CONSUMER_PROTOCOL) return refuse(NO_CONSUMER);
    // The members need a protocol in common for the way back.
    if (!protocols.some(({ name }) => group.isCommonProtocol(name))) return refuse(NO_COMMON_STRATEGY);
    if (protocolsBytes(protocols) > records.batchBytesMax) return refuse(TOO_LARGE, ErrorCode.INVALID_REQUEST);
    if (memberId !== '' && groupInstanceId !== null) {
      const refusal = checkMember(group, { memberId, instanceId: groupInstanceId });
      if (refusal !== null) return refusal.errorCode;
    }
    const old = group.members.get(memberId);
    if (!fitsInRecord(memberId) || old?.classicMemberMetadata === null) return ErrorCode.UNKNOWN_MEMBER_ID;
    const facts = { ...request, ...client, instanceId: old?.instanceId ?? groupInstanceId };
    return embedded.readMember(facts, protocols[0]!.metadata) ?? refuse(UNUSABLE_SUBSCRIPTION);
  }

  /** Returns the response for a member that has joined. A static one may have replaced the last of the consumer protocol. */
  #joined(group: ConsumerGroup, memberId: string, { protocols }: JoinGroupRequest, client: Client): JoinResponse {
    this.#downgradeIfDue(group, memberId, client.apiVersion >= SKIP_ASSIGNMENT_FROM);
    const classic = this.#options.groups.classic(group.id);
    if (classic?.phase === 'Stable') {
      return joinResponse(classic, classic.members.get(memberId)!, true);
    }
    return {
      errorCode: ErrorCode.NONE,
      protocolType: CONSUMER_PROTOCOL,
      protocolName: classic?.protocol ?? protocols[0]!.name,
      leader: '',
      memberId,
      members: [],
    };
  }

  #downgradeIfDue(group: ConsumerGroup, member: string, canTellLeader = false): void {
    const { clientHost } = group.members.get(member)!;
    const cause = { reason: 'only classic members are left', member, clientHost };
    this.#options.conversions.downgradeIfDue(group, cause, canTellLeader);
  }

  #askToJoin(group: ConsumerGroup, memberId: string): ErrorCode {
    this.#options.consumers.members.sessions.expect(group, memberId);
    return ErrorCode.REBALANCE_IN_PROGRESS;
  }
}

/** Returns the first protocol if `wanted` is null. */
function protocolNamed(protocols: readonly MemberProtocol[], wanted: string | null): MemberProtocol | undefined {
  return protocols.find(({ name }) => name === (wanted ?? name));
}

function checkGeneration(group: ConsumerGroup, request: HeartbeatRequest): ErrorCode {
  const { memberId, groupInstanceId, generationId } = request;
  const refusal = checkMember(group, { memberId, instanceId: groupInstanceId });
  if (refusal !== null) return refusal.errorCode;
  if (!group.speaksClassic(memberId)) return ErrorCode.UNKNOWN_MEMBER_ID;
  if (generationId === group.currentOf(memberId).epoch) return ErrorCode.NONE;
  return hasMissedEpoch(group, memberId, generationId) ? ErrorCode.REBALANCE_IN_PROGRESS : ErrorCode.ILLEGAL_GENERATION;
}

/** A join interrupts an eager member, so one that waits for partitions joins only when all of them are free. */
function canAdvance(group: ConsumerGroup, memberId: string): boolean {
  const { epoch, state } = group.currentOf(memberId);
  if (state === 'revoking' || epoch < group.targetMetadata.assignmentEpoch) return true;
  if (state === 'stable') return false;
  return [...(group.targets.get(memberId) ?? NO_PARTITIONS)].every(([topicId, partitions]) =>
    partitions.every((partition) => group.isFreeFor(memberId, topicId, partition)),
  );
}

const MIGRATION_DISABLED =
  'a consumer was refused: it needs group.protocol=consumer like the others of its group, because group.consumer.migration.policy is disabled';
const NO_CONSUMER = 'a member was refused: it is no Kafka consumer, so it needs another group id';
const UNUSABLE_SUBSCRIPTION = `a consumer was refused: its subscription is malformed, as that of kafka-go is, or has over ${MEMBER_TOPICS_MAX} topics; stop all members of its group first, which keeps the offsets`;
