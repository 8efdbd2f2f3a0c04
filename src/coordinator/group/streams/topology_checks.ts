import { shortened } from '../../../base/visible_text.ts';
import { isCoordinatorTopic } from '../../../metadata/topic_image.ts';
import { topicNameProblem } from '../../../metadata/topic_names.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import type { StreamsGroupTopologyValue } from '../../../protocol/schema/group_coordinator/23_streams_group_topology.ts';
import { rejection, type Rejection } from '../assigned/rejections.ts';
import { fitsInRecord } from '../../record_text.ts';
import { repartitionCounts } from './repartition_counts.ts';
import { someOf } from './status.ts';
import { inputsOf, internalTopicsOf, partsOf, textsOf, Topology, type Subtopology } from './topology.ts';

/** Rejects a topology that cannot run, whichever topics exist. */
export function checkedTopology(sent: StreamsGroupTopologyValue): Topology | Rejection {
  const { epoch, subtopologies } = sent;
  if (subtopologies.length > SUBTOPOLOGIES_MAX) return invalid(`it has more than ${SUBTOPOLOGIES_MAX} subtopologies`);
  if (subtopologies.some((one) => one.sourceTopicRegex.length > 0)) {
    return rejection(
      ErrorCode.INVALID_REQUEST,
      'A streams group cannot read topics by a pattern. Name the topics, or use group.protocol=classic.',
    );
  }
  if (subtopologies.reduce((sum, one) => sum + partsOf(one), 0) > PARTS_MAX) {
    return invalid(`it has more than ${PARTS_MAX} topics, configs and joins`);
  }
  if (epoch < 0) return invalid('its epoch is negative');
  if (hasDuplicates(subtopologies.map((one) => one.subtopologyId))) {
    return invalid('two subtopologies have the same id');
  }
  const topology = new Topology(sent);
  for (const one of subtopologies) {
    const problem = problemOf(one, topology);
    if (problem !== null) return invalid(`subtopology ${shortened(one.subtopologyId)} ${problem}`);
  }
  const counts = repartitionCounts(topology, () => 1);
  const unfed = subtopologies.flatMap((one) => one.repartitionSourceTopics).filter(({ name }) => !counts.has(name));
  return unfed.length === 0 ? topology : invalid(`no source topic leads to ${someOf(unfed.map(({ name }) => name))}`);
}

function problemOf(one: Subtopology, { readers }: Topology): string | null {
  const inputs = inputsOf(one);
  if (one.subtopologyId.length > ID_CHARACTERS_MAX) return `has an id of more than ${ID_CHARACTERS_MAX} characters`;
  if (!textsOf(one).every(fitsInRecord)) return 'has a name or a config that is too long';
  for (const name of [
    ...inputs,
    ...one.repartitionSinkTopics,
    ...one.stateChangelogTopics.map((topic) => topic.name),
  ]) {
    if (isCoordinatorTopic(name)) return `uses ${name}, which belongs to the brokers`;
    if (topicNameProblem(name) !== null) return `uses "${shortened(name)}", which no topic can be called`;
  }
  if (inputs.length === 0) return 'reads no topic';
  // A partition has one offset. This also keeps a group from having more tasks than the cluster has partitions.
  if (hasDuplicates(inputs) || inputs.some((name) => readers.get(name) !== one)) {
    return 'has a topic that is read twice';
  }
  // A coordinator of Apache Kafka would fail every heartbeat of a group with either of these two.
  if (hasDuplicates(one.stateChangelogTopics.map(({ name }) => name))) return 'names a changelog topic twice';
  if (internalTopicsOf(one).some(({ topicConfigs }) => hasDuplicates(topicConfigs.map(({ key }) => key)))) {
    return 'sets a config of a topic twice';
  }
  if (one.stateChangelogTopics.some(({ partitions }) => partitions !== 0)) {
    return 'sets the number of partitions of a changelog topic';
  }
  if (one.repartitionSourceTopics.some(({ partitions }) => partitions < 0)) {
    return 'has a negative number of partitions';
  }
  const joinsItsOwn = one.copartitionGroups.every(
    ({ sourceTopics, repartitionSourceTopics }) =>
      sourceTopics.every((at) => at in one.sourceTopics) &&
      repartitionSourceTopics.every((at) => at in one.repartitionSourceTopics),
  );
  return joinsItsOwn ? null : 'joins a topic that it does not read';
}

function hasDuplicates(texts: readonly string[]): boolean {
  return new Set(texts).size < texts.length;
}

function invalid(why: string): Rejection {
  return rejection(ErrorCode.STREAMS_INVALID_TOPOLOGY, `The topology cannot run: ${why}.`);
}

/** A topology is checked and laid out within one turn. */
const SUBTOPOLOGIES_MAX = 1000;
const PARTS_MAX = 10_000;
/** Each assignment repeats the ids. Kafka Streams uses numbers. */
export const ID_CHARACTERS_MAX = 249;
