import type { BrokerImage } from '../../metadata/cluster_image.ts';
import type { PartitionValues } from '../../shared-memory/partition_columns.ts';
import { counted, no, yes, type Verdict } from './health_messages.ts';

/** What decides whether a node may be restarted, besides the nodes' own answers. */
export interface RollFacts {
  readonly brokers: ReadonlyMap<number, Pick<BrokerImage, 'isFenced' | 'isInControlledShutdown'>>;
  readonly voters: number;
  /** Each partition of the cluster with its `min.insync.replicas`. The object may be reused for the next. */
  readonly partitions: Iterable<readonly [RolledPartition, number]>;
}

export type RolledPartition = Pick<PartitionValues, 'leader' | 'replicas' | 'isr' | 'addingReplicas'>;

/**
 * Decides by the metadata. The answer is yes if the cluster is whole: every partition has a leader, and every replica is in
 * sync. A replica that a move adds is not waited for if the partition can spare one without it.
 *
 * Some partitions and quorums cannot spare a node even when they are whole. Waiting would not help them, and would prevent
 * every upgrade. So the answer is yes then, and its reason says what a restart interrupts.
 */
export function decideRoll({ brokers, voters, partitions }: RollFacts): Verdict {
  for (const [id, { isFenced, isInControlledShutdown }] of brokers) {
    if (isInControlledShutdown && !isFenced) return no(`node ${id} is stopping`);
  }
  let [leaderless, short, tight] = [0, 0, 0];
  const missing = new Set<number>();
  for (const [{ leader, replicas, isr, addingReplicas }, minInsyncReplicas] of partitions) {
    const inSync = isr.filter((id) => brokers.get(id)?.isFenced === false);
    const hasSpare = inSync.length > minInsyncReplicas;
    const awaited = replicas.filter((id) => !inSync.includes(id) && !(hasSpare && addingReplicas.includes(id)));
    for (const id of awaited) missing.add(id);
    if (leader < 0) leaderless++;
    else if (awaited.length > 0) short++;
    else if (!hasSpare) tight++;
  }
  if (leaderless > 0) return no(`no leader for ${counted(leaderless, 'partition')}`);
  if (short > 0) {
    const ids = [...missing].toSorted((one, other) => one - other).join(', ');
    return no(
      `replicas of ${counted(short, 'partition')} are not in sync, on node${missing.size > 1 ? 's' : ''} ${ids}`,
    );
  }
  const interrupted = [
    ...(tight > 0 ? [`${counted(tight, 'partition')} without a replica to spare`] : []),
    ...(voters < SPARING_VOTERS ? [`a quorum of ${counted(voters, 'voter')}`] : []),
  ];
  const whole = 'all running nodes are well, and all replicas are in sync';
  return yes(interrupted.length === 0 ? whole : `${whole}; a restart still interrupts ${interrupted.join(' and ')}`);
}

/** The smallest quorum that keeps its majority without one voter. */
export const SPARING_VOTERS = 3;
