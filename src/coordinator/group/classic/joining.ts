import type { Deadlines } from '../../../base/deadlines.ts';
import { uuidOfRandomBytes } from '../../../base/uuid.ts';
import type { Clock } from '../../../port/clock.ts';
import type { Entropy } from '../../../port/entropy.ts';
import type { Log } from '../../../port/log.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import type { JoinGroupRequest } from '../../../protocol/schema/11_join_group.ts';
import { storageErrorForClient } from '../../client_errors.ts';
import type { Client } from '../../coordinator_kind.ts';
import type { RecordSink } from '../../coordinator_state.ts';
import { textBytes } from '../../memory_budget.ts';
import type { ClientWarnings } from '../../client_warnings.ts';
import type { AssignedGroup } from '../assigned/assigned_group.ts';
import type { ClassicGroup } from './classic_group.ts';
import {
  joinRejection,
  MEMBER_ID_REQUIRED_FROM,
  memberBytes,
  NO_BYTES,
  NO_COMMON_STRATEGY,
  protocolsBytes,
  SKIP_ASSIGNMENT_FROM,
  syncRejection,
  type ClassicMember,
  type JoinResponse,
  type MemberFacts,
} from './classic_member.ts';
import type { GroupAccount } from '../group_budget.ts';
import type { GroupRecord } from '../group_records.ts';
import type { Group, GroupRegistry } from '../group_registry.ts';
import type { MixedGroups } from '../migration/mixed_groups.ts';
import type { Cause } from '../rebalance_history.ts';
import { joinResponse, type Rebalances } from './rebalances.ts';
import { fitsInRecord } from '../../record_text.ts';
import { CONSUMER_PROTOCOL, holdsDroppedTopic } from './subscriptions.ts';

export interface JoiningOptions {
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly entropy: Entropy;
  readonly log: Log;
  readonly records: RecordSink<GroupRecord>;
  readonly account: GroupAccount;
  readonly groups: GroupRegistry;
  readonly mixed: MixedGroups;
  readonly rebalances: Rebalances;
  readonly warnings: ClientWarnings;
  /** `group.max.size` */
  readonly membersMax: number;
  /** `group.min.session.timeout.ms` and `group.max.session.timeout.ms` */
  readonly sessionTimeoutMsMin: number;
  readonly sessionTimeoutMsMax: number;
}

type Answer = (response: JoinResponse) => void;

/** JoinGroup: a client becomes a member, or joins again because the group rebalances. */
export class Joining {
  readonly #options: JoiningOptions;
  #isStopped = false;

  constructor(options: JoiningOptions) {
    this.#options = options;
  }

  join(request: JoinGroupRequest, client: Client, answer: Answer): void {
    const { groups, mixed, sessionTimeoutMsMin, sessionTimeoutMsMax, warnings } = this.#options;
    const { groupId, memberId, sessionTimeoutMs, groupInstanceId } = request;
    const reject = (errorCode: ErrorCode, id: string): void => answer(joinRejection(errorCode, id));
    if (groupId === '' || !fitsInRecord(groupId)) return reject(ErrorCode.INVALID_GROUP_ID, memberId);
    if (!haveNamesThatFit(request) || !this.#isStorable(request)) return reject(ErrorCode.INVALID_REQUEST, memberId);
    if (sessionTimeoutMs < sessionTimeoutMsMin || sessionTimeoutMs > sessionTimeoutMsMax) {
      const message =
        'a consumer was refused: session.timeout.ms must be between group.min.session.timeout.ms and group.max.session.timeout.ms';
      warnings.warn(groupId, client, message, { sessionTimeoutMs });
      return reject(ErrorCode.INVALID_SESSION_TIMEOUT, memberId);
    }
    const group = groups.get(groupId);
    if (group?.type === 'share') {
      warnings.warn(groupId, client, 'a classic member was refused: its group is a share group; use another id');
      return reject(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, '');
    }
    if (group === undefined || group.type === 'classic' || group.isEmpty) {
      return this.#joinClassic(group, request, client, answer);
    }
    if (group.type === 'consumer') {
      const id = memberId === '' ? this.#newId(groupInstanceId ?? client.clientId) : memberId;
      return mixed.join(group, id, request, client, answer);
    }
    const message =
      'a classic member was refused: stop all members with group.protocol=streams first, or use another id';
    warnings.warn(groupId, client, message);
    reject(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, '');
  }

  /** Called when this thread has lost the partition. */
  stop(): void {
    this.#isStopped = true;
  }

  /** @param present the group that has the id now. If it is of another type, it has no members. */
  #joinClassic(present: Group | undefined, request: JoinGroupRequest, client: Client, answer: Answer): void {
    const { groups, clock, rebalances, warnings } = this.#options;
    const { groupId, memberId, protocolType, protocols } = request;
    const reject = (errorCode: ErrorCode, id: string): void => answer(joinRejection(errorCode, id));
    const known = groups.classic(groupId);
    if (known === undefined && memberId !== '') return reject(ErrorCode.UNKNOWN_MEMBER_ID, memberId);
    if (present?.isBeingDeleted === true) return reject(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, memberId);
    if (known !== undefined && !this.#hasSpaceFor(known, request)) {
      known.forgetPromisedId(memberId);
      const member = known.members.get(memberId);
      if (member !== undefined) rebalances.removeMember(known, member);
      warnings.warn(groupId, client, 'a consumer was refused: its group has group.max.size members');
      reject(ErrorCode.GROUP_MAX_SIZE_REACHED, '');
      // The others may have waited only for this member.
      return rebalances.completeJoinIfReady(known);
    }
    if (!(known?.supports(protocolType, protocols) ?? (protocolType !== '' && protocols.length > 0))) {
      warnings.warn(groupId, client, NO_COMMON_STRATEGY, {
        strategies: protocols.map(({ name }) => name).join(', '),
        ofMembers: known?.commonProtocols().join(', ') ?? '',
      });
      return reject(ErrorCode.INCONSISTENT_GROUP_PROTOCOL, memberId);
    }
    if (!this.#hasMemoryFor(known, request, client)) {
      this.#options.account.rejected(groupId);
      reject(ErrorCode.GROUP_MAX_SIZE_REACHED, memberId);
      // The others must not wait for this client.
      if (known?.forgetPromisedId(memberId) === true) rebalances.completeJoinIfReady(known);
      return;
    }
    if (present !== undefined && present.type !== 'classic') return this.#joinAfter(present, request, client, answer);
    const group = known ?? groups.createClassic(groupId, clock.wallMs());
    if (memberId === '') this.#joinNew(group, request, client, answer);
    else if (request.groupInstanceId === null && group.promisedIds.has(memberId)) {
      this.#add(group, memberId, request, client, answer);
    } else this.#joinAgain(group, request, answer);
  }

  #joinNew(group: ClassicGroup, request: JoinGroupRequest, client: Client, answer: Answer): void {
    const { groupInstanceId: instanceId } = request;
    const id = this.#newId(instanceId ?? client.clientId);
    if (instanceId === null) {
      if (client.apiVersion < MEMBER_ID_REQUIRED_FROM) return this.#add(group, id, request, client, answer);
      this.#promise(group, id, request.sessionTimeoutMs);
      return answer(joinRejection(ErrorCode.MEMBER_ID_REQUIRED, id));
    }
    const oldId = group.idOfInstance(instanceId);
    if (oldId === undefined) return this.#add(group, id, request, client, answer);
    this.#replaceStatic(group, group.members.get(oldId)!, id, request, client, answer);
  }

  /**
   * Remembers the id with which the client must join again (KIP-394), for one session timeout. A client that missed the
   * response asks for another id, so the first one must not stay for ever.
   */
  #promise(group: ClassicGroup, id: string, sessionTimeoutMs: number): void {
    const { deadlines, clock, rebalances } = this.#options;
    if (group.promisedIds.size >= PROMISED_IDS_MAX) {
      group.forgetPromisedId(group.promisedIds.keys().next().value!);
    }
    const end = deadlines.create(() => {
      group.forgetPromisedId(id);
      rebalances.completeJoinIfReady(group);
    });
    end.set(clock.monotonicMs() + sessionTimeoutMs);
    group.promiseId(id, end);
  }

  #add(group: ClassicGroup, id: string, request: JoinGroupRequest, client: Client, answer: Answer): void {
    const { clock, rebalances } = this.#options;
    group.forgetPromisedId(id);
    const member = rebalances.createMember(group, factsOf(id, request, client, NO_BYTES));
    member.isNew = true;
    if (group.awaitsFirstMembers) group.hasNewMember = true;
    group.add(member, request.protocolType);
    group.awaitJoin(member, answer);
    // The member sends no heartbeats before its first join is complete. If the client is gone, this timeout removes it,
    // even if the rebalance takes longer.
    member.session.set(clock.monotonicMs() + NEW_MEMBER_TIMEOUT_MS);
    // Most clients give as their reason that they were told to join with this id.
    const clientReason = request.memberId === '' ? request.reason : null;
    rebalances.begin(group, causeOf({ ...request, reason: clientReason }, member, 'a member joined'));
  }

  /** Replaces an empty group of another type, and lets the client join when its removal is committed. */
  #joinAfter(old: AssignedGroup, request: JoinGroupRequest, client: Client, answer: Answer): void {
    const { clock, groups, records, log } = this.#options;
    const { groupId, memberId } = request;
    // A removed member of the old group keeps its id. If epochs began anew, it could get its former one again. So the
    // first rebalance gets the epoch that the old group would have begun next.
    const generation = old.comingEpoch - 1;
    // Without this record, the next coordinator would count the retention of the offsets from their commits.
    const value = {
      protocolType: CONSUMER_PROTOCOL,
      generation,
      protocol: null,
      leader: null,
      currentStateTimestamp: Math.floor(clock.wallMs()),
      members: [],
    };
    const heldBytes = memberBytes(factsOf(memberId, request, client, NO_BYTES)) + textBytes(request.reason);
    records.writeInParts([...old.removal(), { type: 'group', group: groupId, value, heldBytes }], (errorCode) => {
      const outcome = this.#isStopped ? ErrorCode.NOT_COORDINATOR : storageErrorForClient(errorCode);
      if (outcome !== ErrorCode.NONE) return answer(joinRejection(outcome, memberId));
      log.info('a group changed its type', { group: groupId, type: 'classic', members: 0 });
      this.join(request, client, answer);
    });
    if (groups.get(groupId) !== undefined) return;
    const group = groups.createClassic(groupId, clock.wallMs());
    group.protocolType = CONSUMER_PROTOCOL;
    group.generation = generation;
  }

  #joinAgain(group: ClassicGroup, request: JoinGroupRequest, answer: Answer): void {
    const { rebalances } = this.#options;
    const { memberId, groupInstanceId, protocols } = request;
    const rejection = group.checkMember(memberId, groupInstanceId);
    if (rejection !== ErrorCode.NONE) return answer(joinRejection(rejection, memberId));
    const member = group.members.get(memberId)!;
    const isSame = member.hasSameProtocols(protocols);
    const isLeader = group.leader === memberId;
    // The client may have missed the response to its last JoinGroup, so it gets the same response again. The leader of
    // a stable group asks for a rebalance instead: it has noticed a change that its subscription does not show, such as
    // new partitions.
    if (isSame && (group.phase === 'CompletingRebalance' || (group.phase === 'Stable' && !isLeader))) {
      return answer(joinResponse(group, member));
    }
    group.setProtocols(member, protocols);
    member.setTimeouts(request);
    group.awaitJoin(member, answer);
    rebalances.begin(
      group,
      causeOf(request, member, isSame ? 'the leader asked for it' : 'a member changed its subscription'),
    );
  }

  /**
   * Handles the JoinGroup of a static member that has restarted within its session timeout. It gets its partitions
   * back, without a rebalance if possible.
   */
  #replaceStatic(
    group: ClassicGroup,
    old: ClassicMember,
    id: string,
    request: JoinGroupRequest,
    client: Client,
    answer: Answer,
  ): void {
    const { rebalances, records } = this.#options;
    this.#options.log.info('a consumer took the place of another with the same group.instance.id', {
      group: group.id,
      instance: request.groupInstanceId,
      member: id,
      host: client.clientHost,
      formerMember: old.id,
      formerHost: old.clientHost,
    });
    const formerLeader = group.leader;
    group.respondToJoin(old, joinRejection(ErrorCode.FENCED_INSTANCE_ID, old.id));
    old.respondToSync(syncRejection(ErrorCode.FENCED_INSTANCE_ID));
    const member = rebalances.createMember(group, factsOf(id, request, client, old.assignment));
    group.replace(old, member);
    rebalances.heard(member);
    group.awaitJoin(member, answer);
    const needsRebalance =
      group.phase !== 'Stable' ||
      group.choiceOfMembers() !== group.protocol ||
      group.lacksTopicOf(member) ||
      holdsDroppedTopic(group, member);
    if (needsRebalance) return rebalances.begin(group, causeOf(request, member, 'a static member came back'));
    group.assignmentCheckMs = 0;
    const { generation } = group;
    const value = group.stored(({ assignment }) => assignment);
    records.write([{ type: 'group', group: group.id, value, heldBytes: memberBytes(old) }], (errorCode) => {
      // A rebalance has begun in the meantime. The member takes part in it and gets its response there.
      if (!member.isJoining || group.phase !== 'Stable' || group.generation !== generation) return;
      rebalances.heard(member);
      if (errorCode === ErrorCode.NONE) {
        // An older client cannot be told to skip the assignment. As the leader it would assign all partitions again,
        // so the response names the former leader.
        const knowsSkipping = client.apiVersion >= SKIP_ASSIGNMENT_FROM;
        const response = joinResponse(group, member, knowsSkipping && group.leader === id);
        return group.respondToJoin(
          member,
          knowsSkipping ? response : { ...response, leader: formerLeader ?? '', members: [] },
        );
      }
      group.respondToJoin(member, joinRejection(storageErrorForClient(errorCode), ''));
      const restored = rebalances.createMember(group, old);
      group.replace(member, restored);
      rebalances.heard(restored);
    });
  }

  /**
   * Returns false if no record could hold what the member says for one of its protocols. Its group could never become
   * stable, but the memory would be held until the session ends, even if the client has gone.
   */
  #isStorable({ groupId, protocols }: JoinGroupRequest): boolean {
    const { records, log } = this.#options;
    const bytes = protocolsBytes(protocols);
    if (bytes <= PROTOCOLS_EXPECTED * records.batchBytesMax) return true;
    log.error('a member is too large to be stored: raise max.message.bytes of the topic __consumer_offsets', {
      group: groupId,
      bytes,
    });
    return false;
  }

  /**
   * Whether `group.max.size` leaves space for the member. During a rebalance only members that have joined again count.
   * If the group is too large, the last ones to join again are therefore rejected.
   */
  #hasSpaceFor(group: ClassicGroup, { memberId, groupInstanceId }: JoinGroupRequest): boolean {
    const { membersMax } = this.#options;
    // A static member that has restarted does not know its member id. It keeps its former place.
    const isRestarted = memberId === '' && groupInstanceId !== null;
    const member = group.members.get(isRestarted ? (group.idOfInstance(groupInstanceId) ?? '') : memberId);
    if (group.isEmpty) return true;
    if (group.phase === 'PreparingRebalance') return member?.isJoining === true || group.joining < membersMax;
    return member !== undefined || group.members.size < membersMax;
  }

  /**
   * Whether the budget has space for what this request adds. A member that joins again with no more than it had adds
   * nothing.
   */
  #hasMemoryFor(group: ClassicGroup | undefined, request: JoinGroupRequest, client: Client): boolean {
    const { account, groups } = this.#options;
    const { memberId, groupInstanceId, protocolType, protocols } = request;
    if (groups.get(request.groupId) === undefined && !account.hasSpaceForGroup) return false;
    const typeBytes = protocolType === group?.protocolType ? 0 : textBytes(protocolType);
    if (typeBytes > Math.max(USUAL_TYPE_BYTES, account.spaceForOffsets)) return false;
    const member = group?.members.get(memberId);
    // A subscription lists the partitions that its member owns, so it grows a little in a normal rebalance.
    if (member !== undefined) {
      return protocolsBytes(protocols) - protocolsBytes(member.protocols) <= Math.max(0, account.spaceForAssignments);
    }
    const former = groupInstanceId === null ? undefined : group?.members.get(group.idOfInstance(groupInstanceId) ?? '');
    const id = `${groupInstanceId ?? client.clientId}${ID_END}`;
    const bytes = memberBytes(factsOf(id, request, client, former?.assignment ?? NO_BYTES));
    return bytes - (former === undefined ? 0 : memberBytes(former)) <= Math.max(0, account.spaceForMembers);
  }

  #newId(prefix: string): string {
    const bytes = new Uint8Array(16);
    this.#options.entropy.fill(bytes);
    return `${prefix.slice(0, ID_PREFIX_MAX).toWellFormed()}-${uuidOfRandomBytes(bytes)}`;
  }
}

function haveNamesThatFit({ groupInstanceId, protocolType, protocols }: JoinGroupRequest): boolean {
  return (
    fitsInRecord(groupInstanceId) && fitsInRecord(protocolType) && protocols.every(({ name }) => fitsInRecord(name))
  );
}

function factsOf(id: string, request: JoinGroupRequest, client: Client, assignment: Uint8Array): MemberFacts {
  return { ...request, ...client, id, instanceId: request.groupInstanceId, assignment };
}

function causeOf(request: JoinGroupRequest, member: ClassicMember, what: string): Cause {
  return { reason: what, clientReason: request.reason, member: member.id, clientHost: member.clientHost };
}

/** A member id begins with at most this many characters of the client id, so that it fits into a record. */
const ID_PREFIX_MAX = 10_000;
/** Clients support one to three protocols, with metadata of similar size for each. */
const PROTOCOLS_EXPECTED = 8;
/** No real protocol type takes more memory. Such a type is accepted even if there is no space. */
const USUAL_TYPE_BYTES = 64;
/** The random end of a member id, with its hyphen. */
const ID_END = '-'.padEnd(23, '0');
/** Time for the first join of a member to complete. As in Apache Kafka. */
const NEW_MEMBER_TIMEOUT_MS = 300_000;
/** If a group has promised more ids than this, the oldest is forgotten. Its client then has to ask for another id. */
const PROMISED_IDS_MAX = 10_000;
