/** What a ConsumerGroupHeartbeat says. It leaves out the fields that have not changed. */
import { javaTrim } from '../../../base/java_trim.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import type { ConsumerGroupHeartbeatRequest as Heartbeat } from '../../../protocol/schema/68_consumer_group_heartbeat.ts';
import type { Client } from '../../coordinator_kind.ts';
import { MemberEpoch } from '../assigned/assignment.ts';
import { rejection, type Rejection } from '../assigned/rejections.ts';
import type { GroupCluster } from '../group_cluster.ts';
import { fitsInRecord } from '../../record_text.ts';
import type { ConsumerMember } from './consumer_records.ts';
import { expressionOf, isSameSubscription } from './subscription.ts';

/** Returns the member as it is after a heartbeat. */
export function memberAfter(request: Heartbeat, client: Client, old: ConsumerMember | undefined): ConsumerMember {
  // A member that joins without a rack, an assignor or an expression has none, whatever its former self had.
  const kept = request.memberEpoch === MemberEpoch.joining ? undefined : old;
  const { subscribedTopicNames: names, rebalanceTimeoutMs } = request;
  return {
    instanceId: request.instanceId ?? old?.instanceId ?? null,
    rackId: request.rackId ?? kept?.rackId ?? null,
    clientId: client.clientId,
    clientHost: client.clientHost,
    subscribedTopicNames: names === null ? (kept?.subscribedTopicNames ?? []) : [...new Set(names)].sort(),
    subscribedTopicRegex: request.subscribedTopicRegex ?? expressionOf(kept),
    rebalanceTimeoutMs: rebalanceTimeoutMs === UNCHANGED ? old!.rebalanceTimeoutMs : rebalanceTimeoutMs,
    serverAssignor: request.serverAssignor ?? kept?.serverAssignor ?? null,
    classicMemberMetadata: null,
  };
}

export function isSameMember(one: ConsumerMember, other: ConsumerMember): boolean {
  return (
    one.instanceId === other.instanceId &&
    one.rackId === other.rackId &&
    one.clientId === other.clientId &&
    one.clientHost === other.clientHost &&
    one.rebalanceTimeoutMs === other.rebalanceTimeoutMs &&
    one.serverAssignor === other.serverAssignor &&
    one.classicMemberMetadata === other.classicMemberMetadata &&
    isSameSubscription(one, other)
  );
}

/** Whether the request leaves nothing out. A client sends such a request to join, and when it may have missed a response. */
export function isComplete(request: Heartbeat): boolean {
  return (
    request.rebalanceTimeoutMs !== UNCHANGED &&
    request.topicPartitions !== null &&
    (request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null)
  );
}

/** Checks all that does not depend on the state of the group, except for the syntax of the expression. */
export function checkHeartbeat(request: Heartbeat, client: Client, cluster: GroupCluster): Rejection | null {
  const problem = problemOfTexts(request, client) ?? problemOfEpoch(request);
  if (problem !== null) return rejection(ErrorCode.INVALID_REQUEST, problem);
  if (request.serverAssignor === null) return null;
  const { assignors } = cluster.consumerSettings(request.groupId);
  if (assignors.some((name) => name === request.serverAssignor)) return null;
  return rejection(ErrorCode.UNSUPPORTED_ASSIGNOR, `Set group.remote.assignor to ${assignors.join(' or ')}.`);
}

function problemOfTexts(request: Heartbeat, { apiVersion, clientId }: Client): string | null {
  const asksForId = apiVersion < OWN_ID_FROM && request.memberEpoch === MemberEpoch.joining && request.memberId === '';
  return (
    (asksForId ? null : problemOfId('The member id', request.memberId)) ??
    problemOfId('group.id', request.groupId) ??
    problemOfId('group.instance.id', request.instanceId) ??
    problemOfId('client.rack', request.rackId) ??
    (fitsInRecord(clientId) ? null : 'client.id is too long.') ??
    (request.subscribedTopicNames?.every(fitsInRecord) === false ? 'The name of a topic is too long.' : null)
  );
}

function problemOfId(subject: string, id: string | null): string | null {
  if (!fitsInRecord(id)) return `${subject} is too long.`;
  return id !== null && javaTrim(id) === '' ? `${subject} is blank.` : null;
}

function problemOfEpoch(request: Heartbeat): string | null {
  const { memberEpoch, instanceId, topicPartitions } = request;
  if (memberEpoch < MemberEpoch.away) return `No member can have the epoch ${memberEpoch}.`;
  if (memberEpoch === MemberEpoch.away && instanceId === null) {
    return 'Only a member with a group.instance.id can leave for a while.';
  }
  if (memberEpoch !== MemberEpoch.joining || (isComplete(request) && topicPartitions?.length === 0)) return null;
  return 'To join, send a rebalance timeout, a subscription, and an empty list of owned partitions.';
}

const UNCHANGED = -1;
/** From this version on, the client chooses its member id (KIP-1082). */
const OWN_ID_FROM = 1;
