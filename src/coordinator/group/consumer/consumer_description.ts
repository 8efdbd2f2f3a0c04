import { ErrorCode } from '../../../protocol/errors.ts';
import type { consumerGroupDescribeResponse } from '../../../protocol/schema/69_consumer_group_describe.ts';
import type { Encodable } from '../../../protocol/schema_language.ts';
import { NO_PARTITIONS } from '../assigned/assignment.ts';
import { withTopicNames } from '../assigned/descriptions.ts';
import { ownedIn } from '../assigned/reconciliation.ts';
import type { TopicNames } from '../topic_names.ts';
import { isClassic, type ConsumerGroup } from './consumer_group.ts';
import { expressionOf } from './subscription.ts';

/** The receiving shard adds the operations, and withholds a group with topics that the client may not describe. */
export type DescribedConsumers = Encodable<typeof consumerGroupDescribeResponse>['groups'][number];
type DescribedMember = DescribedConsumers['members'][number];

export function describedConsumers(group: ConsumerGroup, assignorName: string, topics: TopicNames): DescribedConsumers {
  const members = Array.from(group.members.entries(), ([memberId, member]): DescribedMember => {
    const current = group.currentOf(memberId);
    return {
      memberId,
      instanceId: member.instanceId,
      rackId: member.rackId,
      memberEpoch: current.epoch,
      clientId: member.clientId,
      clientHost: member.clientHost,
      subscribedTopicNames: member.subscribedTopicNames,
      subscribedTopicRegex: expressionOf(member),
      assignment: withTopicNames(ownedIn(current), topics),
      targetAssignment: withTopicNames(group.targets.get(memberId) ?? NO_PARTITIONS, topics),
      memberType: isClassic(member) ? MemberType.classic : MemberType.consumer,
    };
  });
  return {
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    groupId: group.id,
    groupState: group.phase,
    groupEpoch: group.metadata.epoch,
    assignmentEpoch: group.targetMetadata.assignmentEpoch,
    assignorName,
    members,
  };
}

const MemberType = { classic: 0, consumer: 1 } as const;
