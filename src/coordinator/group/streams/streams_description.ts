import { ErrorCode } from '../../../protocol/errors.ts';
import type { streamsGroupDescribeResponse } from '../../../protocol/schema/89_streams_group_describe.ts';
import type { Encodable } from '../../../protocol/schema_language.ts';
import { NO_PARTITIONS } from '../assigned/assignment.ts';
import { ownedIn } from '../assigned/reconciliation.ts';
import type { Layout, Layouts } from './layouts.ts';
import type { StreamsGroup } from './streams_group.ts';
import { taskLists } from './tasks.ts';
import type { Topology } from './topology.ts';

export type StreamsDescription = Encodable<typeof streamsGroupDescribeResponse>['groups'][number];

/** @param wantsNodes whether the request asks for the processors of the topology, which only a plug-in of Apache Kafka stores */
export function describedStreams(group: StreamsGroup, layouts: Layouts, wantsNodes: boolean): StreamsDescription {
  const { topology } = group;
  return {
    errorCode: ErrorCode.NONE,
    groupId: group.id,
    groupState: group.phase,
    groupEpoch: group.metadata.epoch,
    assignmentEpoch: group.targetMetadata.assignmentEpoch,
    // The admin client of Java fails on a group without a topology.
    topology:
      topology === undefined ? { epoch: 0, subtopologies: [] } : describedTopology(topology, layouts.of(topology)),
    members: Array.from(group.members.entries(), ([memberId, member]) => ({
      ...member,
      memberId,
      memberEpoch: group.currentOf(memberId).epoch,
      taskOffsets: group.taskOffsets.of(memberId).taskOffsets,
      taskEndOffsets: group.taskOffsets.of(memberId).taskEndOffsets,
      assignment: taskLists(ownedIn(group.currentOf(memberId))),
      targetAssignment: taskLists(group.targets.get(memberId) ?? NO_PARTITIONS),
      isClassic: false,
    })),
    topologyDescriptionStatus: wantsNodes ? NOT_STORED : NOT_REQUESTED,
    assignorName: 'sticky',
  };
}

/** Once the group is ready, its internal topics are shown with the partitions that they have. */
function describedTopology(
  { epoch, subtopologies }: Topology,
  layout: Layout,
): NonNullable<StreamsDescription['topology']> {
  const described = subtopologies.map((one) => {
    const laidOut = layout.subtopologies.get(one.subtopologyId);
    const counts = new Map(laidOut?.inputs.map(({ name, partitionCount }) => [name, partitionCount]));
    return {
      subtopologyId: one.subtopologyId,
      sourceTopics: one.sourceTopics.toSorted(),
      repartitionSinkTopics: one.repartitionSinkTopics.toSorted(),
      stateChangelogTopics: one.stateChangelogTopics.map((topic) => ({
        ...topic,
        partitions: laidOut?.taskCount ?? 0,
      })),
      repartitionSourceTopics: one.repartitionSourceTopics.map((topic) => ({
        ...topic,
        partitions: counts.get(topic.name) ?? topic.partitions,
      })),
    };
  });
  return { epoch, subtopologies: described.sort((one, other) => (one.subtopologyId < other.subtopologyId ? -1 : 1)) };
}

const NOT_REQUESTED = 0;
const NOT_STORED = 1;
