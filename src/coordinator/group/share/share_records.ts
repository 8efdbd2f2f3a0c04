import { shareGroupMemberMetadataValue } from '../../../protocol/schema/group_coordinator/10_share_group_member_metadata.ts';
import {
  shareGroupMetadataValue,
  type ShareGroupMetadataValue,
} from '../../../protocol/schema/group_coordinator/11_share_group_metadata.ts';
import { shareGroupTargetAssignmentMetadataValue } from '../../../protocol/schema/group_coordinator/12_share_group_target_assignment_metadata.ts';
import { shareGroupTargetAssignmentMemberValue } from '../../../protocol/schema/group_coordinator/13_share_group_target_assignment_member.ts';
import { shareGroupCurrentMemberAssignmentValue } from '../../../protocol/schema/group_coordinator/14_share_group_current_member_assignment.ts';
import { shareGroupStatePartitionMetadataValue } from '../../../protocol/schema/group_coordinator/15_share_group_state_partition_metadata.ts';
import { FIRST_EPOCH, type AssignedMember, type GroupKinds } from '../assigned/assigned_group.ts';
import {
  currentBytes,
  NO_PARTITIONS,
  partitionsOf,
  targetBytes,
  type CurrentAssignment,
} from '../assigned/assignment.ts';
import { plainKind, recordKind } from '../assigned/record_kind.ts';
import { byTopicId, heldFrom, partitionsFrom, topicIdOf } from '../assigned/stored_partitions.ts';
import { objectBytes, textsBytes } from '../group_budget.ts';

export interface ShareMember extends AssignedMember {
  readonly rackId: string | null;
  readonly subscribedTopicNames: readonly string[];
}

/** A member of a share group is never static, and has nothing to give up. */
export const SHARE_MEMBER_DEFAULTS = { instanceId: null, rebalanceTimeoutMs: 0 } as const;

const groupType = 'share';
const ofGroup = { groupType, subject: 'group', bytesOf: () => 0 } as const;

const metadata = plainKind(shareGroupMetadataValue, ofGroup);
const targetMetadata = plainKind(shareGroupTargetAssignmentMetadataValue, ofGroup);

/** The partitions for which the share coordinators have a state of the group, may have one, or must delete it. */
export const STATE_PARTITIONS = plainKind(shareGroupStatePartitionMetadataValue, {
  ...ofGroup,
  bytesOf: ({ initializingTopics, initializedTopics, deletingTopics }) =>
    [...initializingTopics, ...initializedTopics, ...deletingTopics].reduce(
      (sum, topic) =>
        sum +
        2 * objectBytes.map +
        textsBytes([topic.topicName]) +
        ('partitions' in topic ? 8 * (topic.partitions as number[]).length : 0),
      0,
    ),
});

const member = recordKind(shareGroupMemberMetadataValue, {
  groupType,
  subject: 'member',
  bytesOf: ({ rackId, clientId, clientHost, subscribedTopicNames: names }: ShareMember) =>
    objectBytes.member + textsBytes([rackId, clientId, clientHost]) + 2 * textsBytes(names),
  fromStored: (stored): ShareMember => ({ ...stored, ...SHARE_MEMBER_DEFAULTS }),
  toStored: (one) => one,
});

const target = recordKind(shareGroupTargetAssignmentMemberValue, {
  groupType,
  subject: 'member',
  bytesOf: targetBytes,
  fromStored: ({ topicPartitions }) => partitionsFrom(topicPartitions, topicIdOf),
  toStored: (partitions) => ({ topicPartitions: byTopicId(partitions) }),
});

const current = recordKind(shareGroupCurrentMemberAssignmentValue, {
  groupType,
  subject: 'member',
  bytesOf: currentBytes,
  fromStored: ({ memberEpoch, previousMemberEpoch, assignedPartitions }): CurrentAssignment => ({
    epoch: memberEpoch,
    previousEpoch: previousMemberEpoch,
    state: 'stable',
    assigned: heldFrom(assignedPartitions, topicIdOf, memberEpoch),
    revoked: NO_PARTITIONS,
  }),
  toStored: ({ epoch, previousEpoch, assigned }) => ({
    memberEpoch: epoch,
    previousMemberEpoch: previousEpoch,
    state: 0,
    assignedPartitions: byTopicId(partitionsOf(assigned)),
  }),
});

export const SHARE_KINDS: GroupKinds<ShareMember, ShareGroupMetadataValue> = {
  metadata,
  member,
  targetMetadata,
  target,
  current,
  all: [current, target, targetMetadata, member, STATE_PARTITIONS, metadata],
  firstMetadata: { epoch: FIRST_EPOCH, metadataHash: 0n },
};
