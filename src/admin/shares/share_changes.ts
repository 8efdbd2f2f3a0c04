import { ErrorCode } from '../../protocol/errors.ts';
import {
  alterShareGroupOffsetsRequest,
  alterShareGroupOffsetsResponse,
} from '../../protocol/schema/91_alter_share_group_offsets.ts';
import {
  deleteShareGroupOffsetsRequest,
  deleteShareGroupOffsetsResponse,
} from '../../protocol/schema/92_delete_share_group_offsets.ts';
import { accepted, AdminError, rejectionOf } from '../admin_error.ts';
import { agreedTopics } from '../agreed_topics.ts';
import type { ClusterClient } from '../cluster_client.ts';
import { changeAtCoordinator } from '../coordinators.ts';
import type { DescribedGroup } from '../group_members.ts';
import { mayHideOffsets } from '../group_offsets.ts';
import { partitionsOfChoices } from '../group_reset.ts';
import { checkGroupId, findGroup, stillInUse } from '../groups.ts';
import { groupPhrase } from '../member_words.ts';
import { offsetsAt } from '../offsets.ts';
import { byTopic, checkSameTopicsAt, partitionName } from '../partitions.ts';
import type { ResetPlan, ResetRequest } from '../shapes/groups.ts';
import { startOffsets } from './start_offsets.ts';

export interface ShareResetRequest extends Omit<ResetRequest, 'to'> {
  readonly to: Exclude<ResetRequest['to'], { kind: 'group' }>;
}

/** Returns the group unless it is of another type. */
export function checkedShareGroup<Group extends DescribedGroup | null>(group: Group): Group {
  if (group === null || group.type === 'share') return group;
  const problem = `${groupPhrase(group.id)} is a ${group.type} group, not a share group`;
  throw new AdminError('invalid', `${problem}; use 'millrace group'`);
}

/** Works out new start offsets within their logs, and changes nothing. `committed` is the present start offset. */
export async function planShareReset(cluster: ClusterClient, request: ShareResetRequest): Promise<ResetPlan> {
  await checkGroupId(cluster, request.id);
  return cluster.retrying(() => planOnce(cluster, request));
}

async function planOnce(cluster: ClusterClient, { id, to, topics }: ShareResetRequest): Promise<ResetPlan> {
  const group = checkedShareGroup(await findGroup(cluster, id));
  const isPartial = topics === undefined && (await mayHideOffsets(cluster, id));
  const own = group === null ? [] : await startOffsets(cluster, id);
  const choices = topics ?? own.map(({ topic }) => ({ topic }));
  if (choices.length === 0) {
    const where = isPartial ? ' in the topics that you may describe' : '';
    const problem = `${groupPhrase(id)} has no start offsets${where}`;
    throw new AdminError('not-found', `${problem}; name the topics in which to set them`);
  }
  const found = await agreedTopics(cluster, [...new Set(choices.map(({ topic }) => topic))], 0);
  const topicIds = new Map(found.map(({ name, topicId }) => [name, topicId]));
  const partitions = partitionsOfChoices(found, choices);
  const present = new Map(own.map((one) => [partitionName(one), one]));
  const atTime = to.kind === 'time' ? await offsetsAt(cluster, partitions, to.timeMs) : [];
  const starts = await offsetsAt(cluster, partitions, 'earliest');
  const ends = await offsetsAt(cluster, partitions, 'latest');
  const offsets = partitions.map(({ topic, partition }, at) => {
    const name = partitionName({ topic, partition });
    const { offset: before = null, error = null } = present.get(name) ?? {};
    if (error !== null) throw error;
    const [startOffset, endOffset] = [starts[at]!, ends[at]!];
    let wanted: number;
    if (to.kind === 'offset') wanted = to.offset;
    else if (to.kind !== 'shift') wanted = { earliest: starts, latest: ends, time: atTime }[to.kind][at]!;
    else if (before !== null) wanted = before + to.by;
    else throw new AdminError('not-found', `${groupPhrase(id)} has no start offset in ${name}`);
    const offset = Math.max(startOffset, Math.min(wanted, endOffset));
    let note = to.kind === 'time' && offset === endOffset ? 'no record is that new' : null;
    if (wanted !== offset) note = `${wanted} is ${wanted < offset ? 'before the start' : 'beyond the end'}`;
    const committed = before?.toString() ?? null;
    return { topic, topicId: topicIds.get(topic)!, partition, offset, committed, startOffset, endOffset, note };
  });
  const warnings = isPartial ? [`this leaves out any topics of group ${id} that you may not describe`] : [];
  if (offsets.some(({ committed, offset, endOffset }) => committed !== null && offset < endOffset)) {
    warnings.push('the group gets every record from the new start offsets on, also those that it has finished');
  }
  return { id, members: group?.members.length ?? 0, offsets, warnings };
}

/** Sets exactly the planned start offsets of a share group without members. It creates the group if necessary. */
export function setStartOffsets(cluster: ClusterClient, { id, offsets }: ResetPlan): Promise<void> {
  const topics = byTopic(offsets, ({ partition, offset }) => ({ partitionIndex: partition, startOffset: offset })).map(
    ({ name, partitions }) => ({ topicName: name, partitions }),
  );
  return changeAtCoordinator(cluster, 'group', id, async (nodeId) => {
    await checkSameTopicsAt(cluster, nodeId, new Map(offsets.map(({ topic, topicId }) => [topic, topicId])));
    const response = await cluster.ask(nodeId, ALTER, { groupId: id, topics });
    if (response.errorCode === ErrorCode.NON_EMPTY_GROUP) throw stillInUse(id);
    const results = accepted(response, groupPhrase(id), 'Read').responses.flatMap(({ topicName, partitions }) =>
      partitions.map((one) => ({ ...one, name: `${topicName}-${one.partitionIndex}` })),
    );
    const failed = results.filter(({ errorCode }) => errorCode !== ErrorCode.NONE);
    if (failed.length === 0) return;
    const changed = `${results.length - failed.length} of ${results.length} start offsets of group ${id} were set`;
    throw rejectionOf(failed[0]!, `${changed}; ${failed[0]!.name}`, 'Read');
  });
}

/** Makes a share group without members forget its progress in these topics. */
export function deleteStartOffsets(cluster: ClusterClient, id: string, names: readonly string[]): Promise<void> {
  const topics = names.map((topicName) => ({ topicName }));
  return changeAtCoordinator(cluster, 'group', id, async (nodeId) => {
    const response = await cluster.ask(nodeId, DELETE, { groupId: id, topics });
    if (response.errorCode === ErrorCode.NON_EMPTY_GROUP) throw stillInUse(id);
    for (const result of accepted(response, groupPhrase(id), 'Delete').responses) {
      // An earlier attempt may have deleted them.
      if (result.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue;
      accepted(result, `${groupPhrase(id)} in topic ${result.topicName}`, 'Read');
    }
  });
}

const ALTER = { request: alterShareGroupOffsetsRequest, response: alterShareGroupOffsetsResponse };
const DELETE = { request: deleteShareGroupOffsetsRequest, response: deleteShareGroupOffsetsResponse };
