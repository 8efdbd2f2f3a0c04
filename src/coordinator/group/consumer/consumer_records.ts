import {
  consumerGroupMetadataValue,
  type ConsumerGroupMetadataValue,
} from '../../../protocol/schema/group_coordinator/03_consumer_group_metadata.ts';
import { consumerGroupPartitionMetadataValue } from '../../../protocol/schema/group_coordinator/04_consumer_group_partition_metadata.ts';
import {
  consumerGroupMemberMetadataValue,
  type ConsumerGroupMemberMetadataValue,
} from '../../../protocol/schema/group_coordinator/05_consumer_group_member_metadata.ts';
import { consumerGroupTargetAssignmentMetadataValue } from '../../../protocol/schema/group_coordinator/06_consumer_group_target_assignment_metadata.ts';
import { consumerGroupTargetAssignmentMemberValue } from '../../../protocol/schema/group_coordinator/07_consumer_group_target_assignment_member.ts';
import { consumerGroupCurrentMemberAssignmentValue } from '../../../protocol/schema/group_coordinator/08_consumer_group_current_member_assignment.ts';
import { consumerGroupRegularExpressionValue } from '../../../protocol/schema/group_coordinator/16_consumer_group_regular_expression.ts';
import type { Uuid } from '../../../base/uuid.ts';
import { FIRST_EPOCH, type GroupKinds } from '../assigned/assigned_group.ts';
import { currentBytes, targetBytes, type CurrentAssignment, type HeldPartitions } from '../assigned/assignment.ts';
import { plainKind, recordKind } from '../assigned/record_kind.ts';
import { byTopicId, heldFrom, listOf, partitionsFrom, topicIdOf } from '../assigned/stored_partitions.ts';
import { protocolsBytes } from '../classic/classic_member.ts';
import { objectBytes, textsBytes } from '../group_budget.ts';

export type ConsumerMember = ConsumerGroupMemberMetadataValue;

const groupType = 'consumer';
const ofGroup = { groupType, subject: 'group', bytesOf: () => 0 } as const;
/** By their numbers in a record. */
const STATES: readonly CurrentAssignment['state'][] = ['stable', 'revoking', 'waiting'];

const metadata = plainKind(consumerGroupMetadataValue, ofGroup);
const targetMetadata = plainKind(consumerGroupTargetAssignmentMetadataValue, ofGroup);

/** Apache Kafka 4.0 listed the topics here, which the hash has replaced. Only its tombstone is written. */
export const TOPIC_LIST = recordKind(consumerGroupPartitionMetadataValue, {
  ...ofGroup,
  fromStored: () => true,
  toStored: () => ({ topics: [] }),
});

export const EXPRESSION = plainKind(consumerGroupRegularExpressionValue, {
  groupType,
  subject: 'expression',
  bytesOf: ({ topics }) => objectBytes.map + topicsBytes(topics),
});

const member = plainKind(consumerGroupMemberMetadataValue, {
  groupType,
  subject: 'member',
  bytesOf: (one) =>
    objectBytes.member +
    textsBytes([
      one.instanceId,
      one.rackId,
      one.clientId,
      one.clientHost,
      one.subscribedTopicRegex,
      one.serverAssignor,
    ]) +
    topicsBytes(one.subscribedTopicNames) +
    protocolsBytes(one.classicMemberMetadata?.supportedProtocols ?? []),
});

const target = recordKind(consumerGroupTargetAssignmentMemberValue, {
  groupType,
  subject: 'member',
  bytesOf: targetBytes,
  fromStored: ({ topicPartitions }) => partitionsFrom(topicPartitions, topicIdOf),
  toStored: (partitions) => ({ topicPartitions: byTopicId(partitions) }),
});

const current = recordKind(consumerGroupCurrentMemberAssignmentValue, {
  groupType,
  subject: 'member',
  bytesOf: currentBytes,
  fromStored: (stored) => ({
    epoch: stored.memberEpoch,
    previousEpoch: stored.previousMemberEpoch,
    // For a state of a later version, this one is safe: nothing is passed on before the member has given it up.
    state: STATES[stored.state] ?? 'revoking',
    assigned: heldFrom(stored.assignedPartitions, topicIdOf, stored.memberEpoch),
    revoked: heldFrom(stored.partitionsPendingRevocation, topicIdOf, stored.memberEpoch),
  }),
  toStored: ({ epoch, previousEpoch, state, assigned, revoked }) => ({
    memberEpoch: epoch,
    previousMemberEpoch: previousEpoch,
    state: STATES.indexOf(state),
    assignedPartitions: withEpochs(assigned),
    partitionsPendingRevocation: withEpochs(revoked),
  }),
});

export const CONSUMER_KINDS: GroupKinds<ConsumerMember, ConsumerGroupMetadataValue> = {
  metadata,
  member,
  targetMetadata,
  target,
  current,
  all: [current, target, targetMetadata, member, EXPRESSION, TOPIC_LIST, metadata],
  firstMetadata: { epoch: FIRST_EPOCH, metadataHash: 0n },
};

function withEpochs(held: HeldPartitions): { topicId: Uuid; partitions: number[]; assignmentEpochs: number[] }[] {
  return listOf(held, (topicId, epochs) => ({
    topicId,
    partitions: [...epochs.keys()],
    assignmentEpochs: [...epochs.values()],
  }));
}

/** Each name is also in the index of its list, and among the topics of the group. */
function topicsBytes(names: readonly string[]): number {
  return textsBytes(names) + objectBytes.entry * names.length;
}
