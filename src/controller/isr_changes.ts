import { distinctNumbers, SeededSet } from '../base/seeded_map.ts';
import { hasOnlineDirectory, isActive, UNASSIGNED_DIRECTORY, type BrokerImage } from '../metadata/cluster_image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import type { TopicImage } from '../metadata/topic_image.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type { AlterPartitionRequest, AlterPartitionResponse } from '../protocol/schema/56_alter_partition.ts';
import type { PartitionValues } from '../shared-memory/partition_columns.ts';
import type { ImageView } from './cluster_view.ts';
import { RECOVERED, RECOVERING } from './election_candidates.ts';
import { PartitionChanges } from './partition_changes.ts';

type IsrChange = AlterPartitionRequest['topics'][number]['partitions'][number];
type IsrOutcome = AlterPartitionResponse['topics'][number]['partitions'][number];

export interface PlannedIsrs {
  readonly topics: AlterPartitionResponse['topics'];
  readonly records: readonly MetadataRecord[];
}

/**
 * Plans the new in-sync replicas that a leader has proposed for its partitions (KIP-497, KIP-841, KIP-903). A change that
 * brings the last new replica into sync also completes the reassignment of the partition.
 *
 * The request is in version 3, and its broker epoch was checked. A partition that it names twice is rejected the second
 * time.
 */
export function planIsrs({ brokerId, topics }: AlterPartitionRequest, cluster: ImageView): PlannedIsrs {
  const changes = new PartitionChanges(cluster);
  const records: MetadataRecord[] = [];
  const decide = (topic: TopicImage, change: IsrChange): IsrOutcome => {
    const { partitionIndex, newIsrWithEpochs, leaderRecoveryState } = change;
    const partition = cluster.partition(topic, partitionIndex);
    if (partition === null) return rejected(partitionIndex, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    const { state } = partition;
    const errorCode = rejectionOf(brokerId, change, state) ?? rejectionOfMembers(change, state, cluster.brokers);
    if (errorCode !== null) return rejected(partitionIndex, errorCode);
    const isr = newIsrWithEpochs.map((member) => member.brokerId);
    const planned = changes.plan(partition, { isr, leaderRecoveryState, mayEndMove: true });
    if (planned !== null) records.push(planned.record);
    const after = planned?.after ?? state;
    // The change holds, but the end of a reassignment has also replaced the leader, which must look at the metadata.
    if (after.leader !== brokerId) return rejected(partitionIndex, ErrorCode.NEW_LEADER_ELECTED);
    return {
      partitionIndex,
      errorCode: ErrorCode.NONE,
      leaderId: after.leader,
      leaderEpoch: after.leaderEpoch,
      isr: [...after.isr],
      leaderRecoveryState: after.leaderRecoveryState,
      partitionEpoch: after.partitionEpoch,
    };
  };
  const decided = topics.map(({ topicId, partitions }) => {
    const topic = cluster.topicById(topicId);
    const named = new SeededSet<number>();
    return {
      topicId,
      partitions: partitions.map((change) => {
        const { partitionIndex } = change;
        if (topic === undefined) return rejected(partitionIndex, ErrorCode.UNKNOWN_TOPIC_ID);
        if (named.has(partitionIndex)) return rejected(partitionIndex, ErrorCode.INVALID_REQUEST);
        named.add(partitionIndex);
        return decide(topic, change);
      }),
    };
  });
  return { topics: decided, records };
}

/** Compares the proposal with the present state. Checks in Kafka's order, because leaders react to the first error. */
function rejectionOf(
  brokerId: number,
  { leaderEpoch, partitionEpoch, newIsrWithEpochs, leaderRecoveryState }: IsrChange,
  state: PartitionValues,
): ErrorCode | null {
  // The leader knows of decisions that this controller does not, so another one must be active.
  if (leaderEpoch > state.leaderEpoch || partitionEpoch > state.partitionEpoch) return ErrorCode.NOT_CONTROLLER;
  if (leaderEpoch < state.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH;
  if (brokerId !== state.leader) return ErrorCode.INVALID_REQUEST;
  if (partitionEpoch < state.partitionEpoch) return ErrorCode.INVALID_UPDATE_VERSION;
  const isr = distinctNumbers(newIsrWithEpochs.map((member) => member.brokerId));
  const isValid =
    isr.length === newIsrWithEpochs.length && isr.includes(brokerId) && isr.every((id) => state.replicas.includes(id));
  if (!isValid) return ErrorCode.INVALID_REQUEST;
  if (leaderRecoveryState === RECOVERED) return null;
  // After an unclean election the leader is alone until it has recovered, and a recovery never begins by itself.
  const isRecovering = leaderRecoveryState === RECOVERING && state.leaderRecoveryState === RECOVERING;
  return isRecovering && isr.length === 1 ? null : ErrorCode.INVALID_REQUEST;
}

/**
 * Each member must be alive, and still the process that the leader has seen fetch: a later one may have lost records. An
 * epoch of −1 is not compared. A fetch from before the failure of a log directory can reach the leader later than the news
 * of that failure, so the directory must be online.
 */
function rejectionOfMembers(
  { newIsrWithEpochs }: IsrChange,
  { replicas, directories }: PartitionValues,
  brokers: ReadonlyMap<number, BrokerImage>,
): ErrorCode | null {
  const isEligible = newIsrWithEpochs.every(({ brokerId, brokerEpoch }) => {
    const broker = brokers.get(brokerId);
    if (broker === undefined || !isActive(broker)) return false;
    const directory = directories[replicas.indexOf(brokerId)] ?? UNASSIGNED_DIRECTORY;
    return (brokerEpoch === -1 || brokerEpoch === broker.epoch) && hasOnlineDirectory(broker, directory);
  });
  return isEligible ? null : ErrorCode.INELIGIBLE_REPLICA;
}

function rejected(partitionIndex: number, errorCode: ErrorCode): IsrOutcome {
  const none = { leaderId: 0, leaderEpoch: 0, isr: [], leaderRecoveryState: 0, partitionEpoch: 0 };
  return { partitionIndex, errorCode, ...none };
}
