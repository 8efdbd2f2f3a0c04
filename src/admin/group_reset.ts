import { AdminError } from './admin_error.ts';
import { agreedTopics } from './agreed_topics.ts';
import type { ClusterClient } from './cluster_client.ts';
import {
  agreedOffsets,
  currentOffsets,
  mayHideOffsets,
  pendingWarnings,
  type CommittedOffset,
} from './group_offsets.ts';
import { checkCommits, checkGroupId, findGroup } from './groups.ts';
import { groupPhrase } from './member_words.ts';
import { findCuts, plannedEpochs } from './offset_epochs.ts';
import { offsetsAt } from './offsets.ts';
import { chosenOf, comparePartitions, partitionName, partitionsText, type TopicMetadata } from './partitions.ts';
import { COMMITTED_START, isPosition, type Cut } from './read_position.ts';
import type { ResetPlan, ResetRequest } from './shapes/groups.ts';
import type { TopicPartition } from './shapes/topics.ts';

/** Works out the offsets of a reset, and changes nothing. `setOffsets` applies them. They are always within their logs. */
export async function planReset(cluster: ClusterClient, request: ResetRequest): Promise<ResetPlan> {
  const { id, to } = request;
  await checkGroupId(cluster, id);
  const source = to.kind === 'group' ? await findGroup(cluster, to.id, { needsMembers: false }) : null;
  checkCommits(source, 'describe');
  const plan = await cluster.retrying(() => planOnce(cluster, request));
  if (source !== null && source.members.length > 0) {
    plan.warnings.push(
      `${groupPhrase(source.id)} has members, so its offsets can still move; to take over from them, stop them and plan this reset again`,
    );
  }
  const copiesRepartition = to.kind === 'group' && plan.offsets.some(({ topic }) => isRepartitionTopic(to.id, topic));
  if (source?.type === 'streams' || copiesRepartition) plan.warnings.push(STATE_NOT_COPIED);
  // A copy that lacks the pending offsets of its source reads the records of that transaction again.
  for (const group of new Set([id, to.kind === 'group' ? to.id : id])) {
    plan.warnings.push(...(await pendingWarnings(cluster, group, plan.offsets)));
  }
  return plan;
}

async function planOnce(cluster: ClusterClient, { id, to, topics }: ResetRequest): Promise<ResetPlan> {
  const group = await findGroup(cluster, id);
  checkCommits(group, 'reset');
  const isRelative = to.kind === 'shift' || to.kind === 'group';
  const sourceId = to.kind === 'group' ? to.id : id;
  const { scope, isPartial } =
    topics === undefined ? await scopeOf(cluster, sourceId) : { scope: [], isPartial: false };
  // A partition that is left without an offset follows `auto.offset.reset`, which would skip the records of a replay.
  const takesWholeTopics = scope.length > 0 && !isRelative;
  const choices = topics ?? (takesWholeTopics ? scope.map(({ topic }) => ({ topic })) : undefined);
  const positioned = scope.filter(({ committed }) => isPosition(committed));
  const names = (choices ?? positioned).map(({ topic }) => topic);
  // The partitions and the ids must come from the same look-up, because a topic can be replaced at any time.
  const found = await agreedTopics(cluster, names, 0);
  const partitions = choices === undefined ? positioned : partitionsOfChoices(found, choices);
  if (partitions.length === 0) {
    const advice = isRelative ? '' : '; check its name, or name the topics in which to set them';
    const where = isPartial ? ' in the topics that you may describe' : '';
    throw new AdminError('not-found', `${groupPhrase(sourceId)} has no offsets${where}${advice}`);
  }

  // Fetch the offsets only now, so that the coordinator must know these topic ids. Those in `scope` may be of former topics.
  const own = await agreedOffsets(cluster, id, found, isRelative);
  const source = sourceId === id ? own : await agreedOffsets(cluster, sourceId, found, isRelative);
  if (source.length < scope.length) {
    throw new AdminError('unavailable', `offsets of group ${sourceId} are being deleted`);
  }
  const topicIds = new Map(found.map(({ name, topicId }) => [name, topicId]));
  const atTime = to.kind === 'time' ? await offsetsAt(cluster, partitions, to.timeMs) : [];
  const starts = await offsetsAt(cluster, partitions, 'earliest');
  const ends = await offsetsAt(cluster, partitions, 'latest');
  const [ownOffsets, sourceOffsets] = [own, source].map((commits) => positionsIn(partitions, starts, commits));
  const ownCuts = await cutsIn(cluster, partitions, own);
  const cuts = source === own ? ownCuts : await cutsIn(cluster, partitions, source);
  for (const [name, cut] of cuts) sourceOffsets!.set(name, BigInt(cut.offset));
  const atStart = new Set(own.filter(({ committed }) => Number(committed) === COMMITTED_START).map(partitionName));
  const wantedIn = (name: string, at: number): number | bigint => {
    if (to.kind === 'offset') return to.offset;
    if (to.kind !== 'shift' && to.kind !== 'group') {
      return { earliest: starts, latest: ends, time: atTime }[to.kind][at]!;
    }
    const committed = sourceOffsets!.get(name);
    if (committed === undefined) throw missingOffset(sourceId, name);
    return to.kind === 'shift' ? committed + BigInt(to.by) : committed;
  };

  const offsets = partitions.map(({ topic, partition }, at) => {
    const name = partitionName({ topic, partition });
    const [wanted, startOffset, endOffset] = [wantedIn(name, at), starts[at]!, ends[at]!];
    const offset = Math.max(startOffset, Math.min(Number(wanted), endOffset));
    let note = cuts.has(name) ? `the log seems cut at ${cuts.get(name)!.offset} since the commit` : null;
    if (wanted < startOffset) note = `${wanted} is before the start`;
    else if (wanted > endOffset) note = `${wanted} is beyond the end`;
    else if (to.kind === 'time' && offset === endOffset) note = 'no record is that new';
    if (atStart.has(name)) note ??= `replaces ${COMMITTED_START}, which stands for the start`;
    return {
      topic,
      topicId: topicIds.get(topic)!,
      partition,
      offset,
      committed: ownOffsets!.get(name)?.toString() ?? null,
      startOffset,
      endOffset,
      note,
    };
  });
  const warnings: string[] = [];
  if (isPartial) warnings.push(`this leaves out any offsets of group ${sourceId} in topics that you may not describe`);
  if (group?.type === 'streams' || names.some((name) => isRepartitionTopic(id, name))) warnings.push(STATE_STAYS);
  if (topics === undefined) warnings.push(...scopeWarnings(to, own, offsets));
  warnings.push(...cutWarnings(offsets, ownCuts, cuts));
  warnings.push(...beyondEndWarnings(offsets, sourceOffsets!));
  const aboveZero = offsets.filter(({ offset }) => offset > 0);
  const epochs = await plannedEpochs(cluster, aboveZero, { topics: found });
  const rows = offsets.map((one) => ({ ...one, leaderEpoch: epochs.get(partitionName(one)) ?? -1 }));
  return { id, members: group?.members.length ?? 0, offsets: rows, warnings };
}

/** Such a topic reveals an application of Kafka Streams also in a classic group. */
export function isRepartitionTopic(groupId: string, topic: string): boolean {
  return topic.startsWith(`${groupId}-`) && topic.endsWith('-repartition');
}

function missingOffset(id: string, partition: string): AdminError {
  return new AdminError(
    'not-found',
    `${groupPhrase(id)} has no offset in ${partition}; check the group's name, or name only partitions with an offset`,
  );
}

/** Returns the offsets of a group, and whether some may be hidden. Rights can change at any time, so it asks before and after. */
async function scopeOf(cluster: ClusterClient, id: string): Promise<{ scope: CommittedOffset[]; isPartial: boolean }> {
  const wasPartial = await mayHideOffsets(cluster, id);
  const scope = await currentOffsets(cluster, id);
  return { scope, isPartial: wasPartial || (await mayHideOffsets(cluster, id)) };
}

/** Returns the next offset that a group reads, by `partitionName`. Leaves out partitions without a usable commit. */
function positionsIn(
  partitions: readonly TopicPartition[],
  starts: readonly number[],
  commits: readonly CommittedOffset[],
): Map<string, bigint> {
  const startOffsets = new Map(partitions.map((one, at) => [partitionName(one), BigInt(starts[at]!)]));
  const positions = new Map<string, bigint>();
  for (const { committed, ...one } of commits) {
    const start = startOffsets.get(partitionName(one));
    if (start !== undefined && isPosition(committed)) {
      positions.set(partitionName(one), committed < 0n ? start : committed);
    }
  }
  return positions;
}

/** Returns where these partitions were cut after their commits, by `partitionName`. */
async function cutsIn(
  cluster: ClusterClient,
  partitions: readonly TopicPartition[],
  commits: readonly CommittedOffset[],
): Promise<Map<string, Cut>> {
  const names = new Set(partitions.map(partitionName));
  const chosen = commits.filter((one) => one.committed >= 0n && names.has(partitionName(one)));
  const cuts = await cluster.retrying(() => findCuts(cluster, chosen));
  return new Map(Array.from(cuts, ([one, cut]) => [partitionName(one), cut]));
}

/** Warns where a reset passes a cut of the group itself, or where the place of a cut is in doubt. */
function cutWarnings(
  planned: ResetPlan['offsets'],
  own: ReadonlyMap<string, Cut>,
  source: ReadonlyMap<string, Cut>,
): string[] {
  const warnings: string[] = [];
  const skipping = planned.filter(({ offset, startOffset }) => offset > startOffset);
  const passed = skipping.filter((one) => one.offset > (own.get(partitionName(one))?.offset ?? Infinity));
  if (passed.length > 0) {
    warnings.push(
      `this can skip unread records of ${partitionsText(passed)}, where the log seems cut since the commit; a shift by 0 goes to the cut`,
    );
  }
  const doubtful = skipping.filter((one) => source.get(partitionName(one))?.mayBeEarlier);
  if (doubtful.length > 0) {
    warnings.push(
      `if a former leader of ${partitionsText(doubtful)} has returned, records before the cut can be unread too; a reset to a time before the first loss skips none`,
    );
  }
  return warnings;
}

function beyondEndWarnings(offsets: ResetPlan['offsets'], commits: ReadonlyMap<string, bigint>): string[] {
  const beyond = offsets.filter(
    (one) => one.offset > one.startOffset && (commits.get(partitionName(one)) ?? 0) > one.endOffset,
  );
  if (beyond.length === 0) return [];
  return [
    `this can skip unread records of ${partitionsText(beyond)}, where the commit is beyond the end; a reset to the start skips none`,
  ];
}

/** Warns where a reset without topics covers other partitions than the group has, so that a replay would lack records. */
function scopeWarnings(
  to: ResetRequest['to'],
  own: readonly TopicPartition[],
  planned: ResetPlan['offsets'],
): string[] {
  const covered = new Set(planned.map(partitionName));
  const kept = own.filter((one) => !covered.has(partitionName(one)));
  if (to.kind === 'group' && kept.length > 0) {
    return [`${groupPhrase(to.id)} has no offset in ${partitionsText(kept)}, so nothing changes there`];
  }
  const skipped = planned.filter(({ committed, offset, startOffset }) => committed === null && offset > startOffset);
  if (to.kind !== 'offset' || skipped.length === 0) return [];
  return [`this also skips records of ${partitionsText(skipped)}, where the group has no offset yet`];
}

/** Returns each chosen partition once, in order. Throws if one does not exist. `found` has exactly the chosen topics. */
export function partitionsOfChoices(
  found: readonly TopicMetadata[],
  topics: NonNullable<ResetRequest['topics']>,
): TopicPartition[] {
  const chosen: TopicPartition[] = [];
  const byName = Map.groupBy(topics, (choice) => choice.topic);
  for (const topic of found) {
    const choices = byName.get(topic.name)!;
    const numbers = choices.flatMap(({ partitions = [] }) => partitions);
    const named = chosenOf(topic, numbers);
    const isWhole = choices.some(({ partitions }) => partitions === undefined);
    for (const one of isWhole ? chosenOf(topic) : named) chosen.push(one);
  }
  if (chosen.length === 0) throw new AdminError('invalid', 'choose at least one partition');
  return chosen.sort(comparePartitions);
}

const STATE_STAYS =
  'this leaves the state of the streams application as it is, so records that it reads again count again';
const STATE_NOT_COPIED =
  'a streams application with another id starts with an empty state, and never processes what waits in the repartition topics of the former one';
