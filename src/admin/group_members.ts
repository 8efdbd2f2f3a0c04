import { ByteReader } from '../base/bytes.ts';
import { ApiKey } from '../protocol/api_keys.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { describeGroupsRequest, describeGroupsResponse } from '../protocol/schema/15_describe_groups.ts';
import { listGroupsRequest, listGroupsResponse } from '../protocol/schema/16_list_groups.ts';
import {
  consumerGroupDescribeRequest,
  consumerGroupDescribeResponse,
} from '../protocol/schema/69_consumer_group_describe.ts';
import { shareGroupDescribeRequest, shareGroupDescribeResponse } from '../protocol/schema/77_share_group_describe.ts';
import {
  streamsGroupDescribeRequest,
  streamsGroupDescribeResponse,
} from '../protocol/schema/89_streams_group_describe.ts';
import { consumerProtocolAssignment } from '../protocol/schema/consumer_protocol.ts';
import { accepted, rejectionOf, type AdminError, type Rejectable } from './admin_error.ts';
import type { ClusterClient } from './cluster_client.ts';
import { groupPhrase } from './member_words.ts';
import type { GroupDetail, GroupMember, ListedGroup, Subtopology, TopicPartitions } from './shapes/groups.ts';
import { partitionsOfTasks, sourceSizes, streamsPartOf, subtopologiesOf } from './streams_tasks.ts';

export type DescribedGroup = ListedGroup &
  Pick<GroupDetail, 'assignor' | 'epoch' | 'targetEpoch' | 'subtopologies' | 'members'>;

/** Describes groups of any type at their coordinator. Those that do not exist are left out. */
export async function describeGroups(
  cluster: ClusterClient,
  coordinator: number,
  ids: readonly string[],
): Promise<{ groups: DescribedGroup[]; errors: Map<string, AdminError> }> {
  const served = await cluster.versionsOf(coordinator);
  const unknown = new Set(ids);
  const groups: DescribedGroup[] = [];
  const errors = new Map<string, AdminError>();
  const turnedOff = new Set<string>();
  // The second round finds a group that has changed its type during the first.
  for (const [type, apiKey, describe] of [...TYPES, ...TYPES]) {
    if (unknown.size === 0 || !served.lists(apiKey)) continue;
    for (const answer of await describe(cluster, coordinator, [...unknown])) {
      const { errorCode, groupId: id, groupState: state } = answer;
      if (errorCode === ErrorCode.UNSUPPORTED_VERSION) turnedOff.add(type);
      if (OF_ANOTHER_TYPE.has(errorCode) || (errorCode === ErrorCode.NONE && state === 'Dead')) continue;
      unknown.delete(id);
      if (errorCode !== ErrorCode.NONE) errors.set(id, rejectionOf(answer, groupPhrase(id)));
      else groups.push(groupOf(answer, type, coordinator));
    }
  }
  // A broker keeps and lists the groups of a protocol that is turned off, but does not describe them.
  if (unknown.size > 0 && turnedOff.size > 0) {
    const listed = await listGroupsAt(cluster, coordinator);
    groups.push(...listed.filter(({ id, type }) => unknown.has(id) && turnedOff.has(type)).map(withoutMembers));
  }
  return { groups, errors };
}

export async function listGroupsAt(cluster: ClusterClient, coordinator: number): Promise<ListedGroup[]> {
  const { groups } = accepted(await cluster.ask(coordinator, LIST_GROUPS, {}), `the groups of broker ${coordinator}`);
  return groups.map(({ groupId: id, groupState: state, groupType, protocolType }) => ({
    id,
    state,
    type: groupType.toLowerCase() || 'classic',
    protocolType,
    coordinator,
  }));
}

export function withoutMembers(group: ListedGroup): DescribedGroup {
  return { ...group, assignor: '', epoch: null, targetEpoch: null, subtopologies: [], members: [] };
}

interface Answer extends Rejectable {
  readonly groupId: string;
  readonly groupState: string;
  readonly protocolType?: string;
  readonly assignorName?: string | null;
  readonly groupEpoch?: number;
  readonly assignmentEpoch?: number;
  readonly subtopologies?: Subtopology[];
  readonly members: GroupMember[];
}

interface Member {
  readonly memberId: string;
  readonly memberEpoch?: number;
  readonly instanceId?: string | null;
  readonly clientId: string;
  readonly clientHost: string;
}

function groupOf(answer: Answer, type: string, coordinator: number): DescribedGroup {
  return {
    id: answer.groupId,
    state: answer.groupState,
    type,
    protocolType: answer.protocolType ?? type,
    coordinator,
    assignor: answer.assignorName ?? '',
    epoch: answer.groupEpoch ?? null,
    targetEpoch: answer.assignmentEpoch ?? null,
    subtopologies: answer.subtopologies ?? [],
    members: answer.members.sort((one, other) => (one.id < other.id ? -1 : 1)),
  };
}

async function classicGroups(cluster: ClusterClient, nodeId: number, groups: string[]): Promise<Answer[]> {
  const reader = new ByteReader((...text) => cluster.options.kernels.decodeText(...text));
  const assignmentIn = (bytes: Uint8Array): TopicPartitions[] => {
    reader.resetTo(bytes).int16();
    // All versions begin with the fields of version 0. The bytes are empty during a rebalance.
    return inOrder(codecOf(consumerProtocolAssignment).decode(reader, 0)?.assignedPartitions ?? []);
  };
  return (await cluster.ask(nodeId, CLASSIC, { groups })).groups.map((group) => ({
    ...group,
    assignorName: group.protocolData,
    members: group.members.map((member) =>
      memberOf(
        { ...member, instanceId: member.groupInstanceId },
        group.protocolType === 'consumer' ? assignmentIn(member.memberAssignment) : [],
      ),
    ),
  }));
}

async function consumerGroups(cluster: ClusterClient, nodeId: number, groupIds: string[]): Promise<Answer[]> {
  const { groups } = await cluster.ask(nodeId, CONSUMER, { groupIds, includeAuthorizedOperations: false });
  return groups.map((group) => ({
    ...group,
    members: group.members.map((member) => ({
      ...memberOf(member, partitionsOf(member.assignment)),
      protocol: MEMBER_PROTOCOLS[member.memberType] ?? null,
      subscription: { topics: member.subscribedTopicNames.sort(), regex: member.subscribedTopicRegex || null },
      target: partitionsOf(member.targetAssignment),
    })),
  }));
}

async function shareGroups(cluster: ClusterClient, nodeId: number, groupIds: string[]): Promise<Answer[]> {
  const { groups } = await cluster.ask(nodeId, SHARE, { groupIds, includeAuthorizedOperations: false });
  return groups.map((group) => ({
    ...group,
    members: group.members.map((member) => ({
      ...memberOf(member, partitionsOf(member.assignment)),
      protocol: 'share',
      subscription: { topics: member.subscribedTopicNames.sort(), regex: null },
    })),
  }));
}

async function streamsGroups(cluster: ClusterClient, nodeId: number, groupIds: string[]): Promise<Answer[]> {
  const { groups } = await cluster.ask(nodeId, STREAMS, { groupIds, includeAuthorizedOperations: false });
  const topologies = groups.map(subtopologiesOf);
  const sizes = await sourceSizes(cluster, topologies.flat());
  return groups.map((group, at) => {
    const subtopologies = topologies[at]!;
    const members = group.members.map((member) => ({
      ...memberOf(member, partitionsOfTasks(member.assignment, subtopologies, sizes)),
      protocol: member.isClassic ? 'classic' : 'streams',
      target: partitionsOfTasks(member.targetAssignment, subtopologies, sizes),
      streams: streamsPartOf(member),
    }));
    return { ...group, subtopologies, members };
  });
}

function partitionsOf(assignment: {
  topicPartitions: { topicName: string; partitions: number[] }[];
}): TopicPartitions[] {
  return inOrder(assignment.topicPartitions.map(({ topicName, partitions }) => ({ topic: topicName, partitions })));
}

function inOrder(topics: TopicPartitions[]): TopicPartitions[] {
  for (const { partitions } of topics) partitions.sort((one, other) => one - other);
  return topics.sort((one, other) => (one.topic < other.topic ? -1 : 1));
}

/** Returns a classic member. The other types add to it. */
function memberOf(member: Member, assignment: TopicPartitions[]): GroupMember {
  return {
    id: member.memberId,
    instanceId: member.instanceId ?? null,
    clientId: member.clientId,
    host: member.clientHost.replace(/^\//, ''),
    protocol: 'classic',
    epoch: member.memberEpoch ?? null,
    subscription: null,
    assignment,
    target: null,
    streams: null,
  };
}

/** Each type has its own request, which does not find the groups of the others. */
const TYPES = [
  ['classic', ApiKey.DescribeGroups, classicGroups],
  ['consumer', ApiKey.ConsumerGroupDescribe, consumerGroups],
  ['share', ApiKey.ShareGroupDescribe, shareGroups],
  ['streams', ApiKey.StreamsGroupDescribe, streamsGroups],
] as const;
const MEMBER_PROTOCOLS = ['classic', 'consumer'];
const OF_ANOTHER_TYPE = new Set<number>([
  ErrorCode.GROUP_ID_NOT_FOUND,
  ErrorCode.INVALID_GROUP_ID,
  ErrorCode.UNSUPPORTED_VERSION,
]);
const LIST_GROUPS = { request: listGroupsRequest, response: listGroupsResponse };
const CLASSIC = { request: describeGroupsRequest, response: describeGroupsResponse };
const CONSUMER = { request: consumerGroupDescribeRequest, response: consumerGroupDescribeResponse };
const SHARE = { request: shareGroupDescribeRequest, response: shareGroupDescribeResponse };
const STREAMS = { request: streamsGroupDescribeRequest, response: streamsGroupDescribeResponse };
