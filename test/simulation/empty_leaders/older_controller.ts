import { QuorumMember } from '../../../src/control/quorum/quorum_member.ts';
import type { PartitionOfTopic } from '../../../src/controller/cluster_view.ts';
import { NO_LEADER, type Candidates } from '../../../src/controller/election_candidates.ts';
import { ELIGIBLE_LEADER_REPLICAS } from '../../../src/controller/eligible_replicas.ts';
import { LogComparisons } from '../../../src/controller/log_comparisons.ts';
import { LEADER_UNCHANGED, type PartitionTarget } from '../../../src/controller/partition_change.ts';
import { PartitionChanges, type PartitionChange } from '../../../src/controller/partition_changes.ts';
import { Registration } from '../../../src/controller/registration.ts';
import { ClusterImage } from '../../../src/metadata/cluster_image.ts';
import { metadataRecord } from '../../../src/metadata/metadata_record.ts';
import { partitionChangeRecord } from '../../../src/protocol/schema/metadata/partition_change_record.ts';
import type { Site } from '../operations/site.ts';
import { replaceMethod } from '../planted/planted_bug.ts';

/** What the brokers take a controller for. It is unknown below `metadata.version` 3.7-IV0, where controllers do not register. */
export type OlderProgram = 'Apache Kafka' | 'older Millrace' | 'unknown';

/**
 * Lets each machine that is only a controller register and elect as an older program does. It compares no logs, does not
 * notice a replaced directory, and elects the last leader once no replica is safe. The returned function ends that.
 */
export function imitateOlderControllers({ fleet, truth }: Site, program: OlderProgram): () => void {
  /** Replaces a method only for the threads of those machines. */
  function replaceInOlder<Owner extends object, Name extends keyof Owner>(
    owner: Owner,
    name: Name,
    make: (original: Owner[Name]) => Owner[Name],
  ): () => void {
    return replaceMethod(owner, name, (original) => {
      const older = make(original);
      return function (this: Owner, ...values: unknown[]): unknown {
        const method = fleet.running?.isBroker === false ? older : original;
        return (method as (...all: unknown[]) => unknown).apply(this, values);
      } as Owner[Name];
    });
  }
  const ends = [
    replaceMethod(
      QuorumMember.prototype,
      'isLeaderOlder',
      (original) =>
        function (this: QuorumMember) {
          return original.call(this) === null ? null : true;
        },
    ),
    replaceMethod(
      ClusterImage.prototype,
      'registerController',
      (original) =>
        function (this: ClusterImage, record) {
          const machine = fleet.all.find(({ file }) => file.nodeId === record.controllerId)!;
          // A controller registers again and again unless it finds its own incarnation id.
          if (machine.isBroker || machine === fleet.running) return original.call(this, record);
          if (program === 'unknown' && fleet.running?.isBroker === true) return;
          // The ninth character has the version of the id, and Q stands for 4.
          const incarnationId = `${record.incarnationId.slice(0, 8)}Q${record.incarnationId.slice(9)}`;
          // `isKafka` tells the two programs apart by the order of their features.
          const byName = record.features.toSorted((a, b) => (a.name < b.name ? -1 : 1));
          const features = program === 'Apache Kafka' ? byName : record.features;
          original.call(this, { ...record, incarnationId, features });
        },
    ),
    replaceInOlder(
      PartitionChanges.prototype,
      'plan',
      (original) =>
        function (this: PartitionChanges, partition, target, isAlive) {
          const tracksEligible = truth.image.features.level(ELIGIBLE_LEADER_REPLICAS) >= 1;
          const plan: Plan = (wanted) => original.call(this, partition, wanted, isAlive);
          if (target.replaced !== undefined) return null;
          // The last replica stays in the ISR then, and is elected however it has stopped.
          return tracksEligible ? planWithLastLeader(partition, target, plan) : plan({ ...target, lost: [] });
        },
    ),
    replaceInOlder(
      Registration.prototype,
      'fence',
      (original) =>
        function (this: Registration, ...brokerIds) {
          return original.apply(this, brokerIds.slice(0, 1));
        },
    ),
    replaceInOlder(Registration.prototype, 'forgetDoubtfulCandidates', () => () => []),
    replaceInOlder(LogComparisons.prototype, 'lookAgain', () => () => {}),
  ];
  return () => {
    for (const end of ends) end();
  };
}

type Plan = (target: PartitionTarget) => PartitionChange | null;

/** Keeps only the last leader in `lastKnownElr`, and elects it if the ISR and the ELR are empty. Moves no replicas. */
function planWithLastLeader(
  { topicId, partition, state }: PartitionOfTopic,
  target: PartitionTarget,
  plan: Plan,
): PartitionChange | null {
  const lastLeader = state.leader === NO_LEADER ? state.lastKnownElr[0] : state.leader;
  let change = plan(target);
  const { leader, eligibleLeaderReplicas } = change?.after ?? state;
  if (leader === NO_LEADER && eligibleLeaderReplicas.length === 0 && lastLeader !== undefined) {
    const unclean = plan({ ...target, election: 'unclean', best: lastLeader });
    if (unclean?.after.leader === lastLeader) change = unclean;
  }
  if (change === null) return null;
  const lastKnownElr = change.after.leader === NO_LEADER && lastLeader !== undefined ? [lastLeader] : [];
  const after = { ...change.after, lastKnownElr };
  const listOf = (name: keyof Candidates): number[] | null =>
    after[name].join() === state[name].join() ? null : [...after[name]];
  const fields = {
    topicId,
    partitionId: partition,
    leader: after.leaderEpoch === state.leaderEpoch ? LEADER_UNCHANGED : after.leader,
    leaderRecoveryState: after.leaderRecoveryState === state.leaderRecoveryState ? -1 : after.leaderRecoveryState,
    isr: listOf('isr'),
    eligibleLeaderReplicas: listOf('eligibleLeaderReplicas'),
    lastKnownElr: listOf('lastKnownElr'),
  };
  const keepsLeader = fields.leader === LEADER_UNCHANGED && fields.leaderRecoveryState === -1;
  if (keepsLeader && !Object.values(fields).some(Array.isArray)) return null;
  return { record: metadataRecord(partitionChangeRecord, change.record.version, fields), after };
}
