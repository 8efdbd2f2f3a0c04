import type { Deadline } from '../../../base/deadlines.ts';
import type { ErrorCode } from '../../../protocol/errors.ts';
import type { JoinGroupRequest, joinGroupResponse } from '../../../protocol/schema/11_join_group.ts';
import type { LeaveGroupRequest } from '../../../protocol/schema/13_leave_group.ts';
import type { syncGroupResponse } from '../../../protocol/schema/14_sync_group.ts';
import type { Encodable } from '../../../protocol/schema_language.ts';
import { textBytes } from '../../memory_budget.ts';
import { objectBytes } from '../group_budget.ts';

/** An assignment strategy that a member supports, with the metadata that the leader needs for it. */
export type MemberProtocol = JoinGroupRequest['protocols'][number];
export type JoinResponse = Encodable<typeof joinGroupResponse>;
export type SyncResponse = Encodable<typeof syncGroupResponse>;
export type LeavingMember = Pick<LeaveGroupRequest['members'][number], 'memberId' | 'groupInstanceId' | 'reason'>;

/** Facts from which a member is created, for example those of its record. */
export interface MemberFacts {
  readonly id: string;
  /** `group.instance.id` of a static member (KIP-345); null for a dynamic one. */
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly sessionTimeoutMs: number;
  /** Negative if the client sent none, as in version 0 of JoinGroup. The session timeout is then used for both. */
  readonly rebalanceTimeoutMs: number;
  /** In the order of the member's preference. */
  readonly protocols: readonly MemberProtocol[];
  readonly assignment: Uint8Array;
}

/** A member of a classic group. */
export class ClassicMember implements MemberFacts {
  readonly id: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  sessionTimeoutMs = 0;
  rebalanceTimeoutMs = 0;
  /** Only `ClassicGroup` changes the protocols and the assignment, to count their memory. */
  protocols: readonly MemberProtocol[];
  assignment: Uint8Array;
  /** Expires when the member has sent nothing for its session timeout. */
  readonly session: Deadline;
  /** True until the member's first join is complete. Until then its session can expire even while it waits. */
  isNew = false;
  /** The member's epoch when its consumer group became classic. No record has it, so it is -1 after a load. */
  inheritedEpoch = -1;
  /**
   * Answers the member's waiting JoinGroup; null if there is none. Only `ClassicGroup` sets it, to count the members.
   */
  joinResponse: ((response: JoinResponse) => void) | null = null;
  /** Answers the member's waiting SyncGroup; null if there is none. */
  syncCallback: ((response: SyncResponse) => void) | null = null;

  constructor(facts: MemberFacts, session: Deadline) {
    this.id = facts.id;
    this.instanceId = facts.instanceId;
    this.clientId = facts.clientId;
    this.clientHost = facts.clientHost;
    this.protocols = facts.protocols;
    this.assignment = facts.assignment;
    this.session = session;
    this.setTimeouts(facts);
  }

  setTimeouts({
    sessionTimeoutMs,
    rebalanceTimeoutMs,
  }: Pick<MemberFacts, `${'session' | 'rebalance'}TimeoutMs`>): void {
    this.sessionTimeoutMs = sessionTimeoutMs;
    this.rebalanceTimeoutMs = rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs;
  }

  /** True while the member waits for the response to JoinGroup. */
  get isJoining(): boolean {
    return this.joinResponse !== null;
  }

  /**
   * True while the member waits for a response, because clients send no heartbeats then. The end of its session has no
   * effect during that time, so start the session again when the member is answered.
   */
  get isExcusedFromHeartbeats(): boolean {
    return !this.isNew && (this.joinResponse !== null || this.syncCallback !== null);
  }

  respondToSync(response: SyncResponse): void {
    const answer = this.syncCallback;
    this.syncCallback = null;
    answer?.(response);
  }

  /** Returns the member's metadata for this protocol, which only the leader gets. */
  metadataFor(protocol: string | null): Uint8Array {
    return this.protocols.find(({ name }) => name === protocol)?.metadata ?? NO_BYTES;
  }

  hasSameProtocols(protocols: readonly MemberProtocol[]): boolean {
    if (protocols.length !== this.protocols.length) return false;
    return protocols.every(({ name, metadata }, index) => {
      const own = this.protocols[index]!;
      return own.name === name && areEqual(own.metadata, metadata);
    });
  }
}

/** Returns the memory of a member. */
export function memberBytes({ id, instanceId, clientId, clientHost, protocols, assignment }: MemberFacts): number {
  const texts = textBytes(id) + textBytes(instanceId) + textBytes(clientId) + textBytes(clientHost);
  return objectBytes.member + texts + protocolsBytes(protocols) + assignment.length;
}

export function protocolsBytes(protocols: readonly MemberProtocol[]): number {
  let bytes = 0;
  for (const { name, metadata } of protocols) bytes += objectBytes.protocol + textBytes(name) + metadata.length;
  return bytes;
}

/** Returns the memory of a member id that a client has not joined with yet. */
export function promiseBytes(id: string): number {
  return objectBytes.promisedId + textBytes(id);
}

function areEqual(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, index) => byte === other[index]);
}

/** Returns the response to a rejected JoinGroup. `memberId` is empty if the client has lost its id. */
export function joinRejection(errorCode: ErrorCode, memberId: string): JoinResponse {
  return {
    errorCode,
    generationId: -1,
    protocolType: null,
    protocolName: null,
    leader: '',
    memberId,
    members: [],
  };
}

export function syncRejection(errorCode: ErrorCode): SyncResponse {
  return { errorCode, assignment: NO_BYTES };
}

export const NO_BYTES = new Uint8Array(0);
/** The versions of JoinGroup with KIP-394 and with KIP-814. */
export const MEMBER_ID_REQUIRED_FROM = 4;
export const SKIP_ASSIGNMENT_FROM = 9;
export const NO_COMMON_STRATEGY =
  'a consumer was refused: all members of a group must have one partition.assignment.strategy in common';
