import { ReplicaDirectories } from '../../../src/control/logs/replica_directories.ts';
import { ImageView } from '../../../src/controller/cluster_view.ts';
import { Registration } from '../../../src/controller/registration.ts';
import type { Follower } from '../../../src/partition/follower.ts';
import { FollowerPartition } from '../../../src/partition/follower_partition.ts';
import { Followers } from '../../../src/partition/followers.ts';
import { LeaderPartition } from '../../../src/partition/leader_partition.ts';
import { LogProducers } from '../../../src/log/log_producers.ts';
import { SegmentRepair } from '../../../src/log/segment_repair.ts';
import { FollowerReplicas } from '../../../src/shard/replicas/follower_replicas.ts';
import { LogRepairs } from '../../../src/shard/replicas/log_repairs.ts';
import { repairOutcome } from '../../../src/calls/repair_calls.ts';
import { Replication } from '../../../src/shard/replicas/replication.ts';
import { bugIn, replaceGetter, replaceMethod, type PlantedBug } from './planted_bug.ts';

const replicationBug = bugIn('replication');

/** Lost, doubled or exchanged records, in any of their forms. */
const DATA = /^(I1|I2|I3|I6) /;

/**
 * Lets the high watermark advance without waiting for the followers that `isIgnored` names. What a leader knows of them is
 * private, so this notes the followers when they are published.
 */
function ignoreFollowers(isIgnored: (follower: Follower, all: readonly Follower[], host: Replication) => boolean) {
  const known = new WeakMap<Followers, Map<Follower, Replication>>();
  let noted = new Map<Follower, Replication>();
  const undo = [
    replaceMethod(
      Followers.prototype,
      'fetched',
      (original) =>
        function (this: Followers, fetch, highWatermark) {
          noted = known.get(this) ?? new Map();
          known.set(this, noted);
          return original.call(this, fetch, highWatermark);
        },
    ),
    replaceMethod(
      Replication.prototype,
      'publishFollower',
      (original) =>
        function (this: Replication, slot, index, follower) {
          if (follower !== null) noted.set(follower, this);
          original.call(this, slot, index, follower);
        },
    ),
    replaceMethod(
      Followers.prototype,
      'watermark',
      (original) =>
        function (this: Followers, highWatermark, settledOffset) {
          const all = known.get(this) ?? new Map<Follower, Replication>();
          const ignored = [...all].filter(([follower, host]) => isIgnored(follower, [...all.keys()], host));
          const ends = ignored.map(([{ endOffset }]) => endOffset);
          for (const [follower] of ignored) follower.endOffset = Infinity;
          const watermark = original.call(this, highWatermark, settledOffset);
          for (const [at, [follower]] of ignored.entries()) follower.endOffset = ends[at]!;
          return watermark;
        },
    ),
  ];
  return () => undo.forEach((restore) => restore());
}

/** Mistakes between the leader of a partition, its followers and the controller. */
export const replicationBugs: readonly PlantedBug[] = [
  replicationBug('watermark-ignores-followers', 3, 'records are committed as soon as the leader has them', DATA, () =>
    replaceMethod(
      Followers.prototype,
      'watermark',
      () => (highWatermark, settledOffset) => Math.max(highWatermark, settledOffset),
    ),
  ),
  replicationBug(
    'sent-records-count-as-stored',
    10,
    'a follower counts as having what its fetch will return',
    DATA,
    () =>
      replaceMethod(
        Followers.prototype,
        'fetched',
        (original) =>
          function (this: Followers, fetch, highWatermark) {
            return original.call(this, { ...fetch, fetchOffset: fetch.leaderEndOffset }, highWatermark);
          },
      ),
  ),
  replicationBug('acks-of-all-ignored', 2, 'acks=all is answered like acks=1', DATA, () =>
    replaceMethod(
      LeaderPartition.prototype,
      'append',
      (original) =>
        function (this: LeaderPartition, memory, start, end, _acks, origin, wallMs, sink, ref, at) {
          return original.call(this, memory, start, end, 1, origin, wallMs, sink, ref, at);
        },
    ),
  ),
  replicationBug('watermark-from-log-end', 7, 'a new leader takes its whole log for committed', DATA, () =>
    replaceMethod(
      LeaderPartition.prototype,
      'assign',
      (original) =>
        function (this: LeaderPartition, assignment) {
          if (assignment.leaderEpoch !== this.leaderEpoch) this.highWatermark = this.log.logEndOffset;
          original.call(this, assignment);
        },
    ),
  ),
  replicationBug(
    'divergence-not-noticed',
    15,
    'a follower claims that its last record is of the current epoch',
    /I/,
    () => {
      const original = Object.getOwnPropertyDescriptor(FollowerPartition.prototype, 'lastFetchedEpoch')!;
      const get = function (this: FollowerPartition): number {
        return this.log.logEndOffset === 0 ? -1 : this.leaderEpoch;
      };
      Object.defineProperty(FollowerPartition.prototype, 'lastFetchedEpoch', { ...original, get });
      return () => Object.defineProperty(FollowerPartition.prototype, 'lastFetchedEpoch', original);
    },
  ),
  replicationBug('truncation-skipped', 4, 'a follower keeps records that its leader does not have', /I3|I17/, () =>
    replaceMethod(FollowerPartition.prototype, 'truncateTo', () => () => {}),
  ),
  replicationBug('truncated-to-the-start', 7, 'a follower removes committed records too when it truncates', DATA, () =>
    replaceMethod(
      FollowerPartition.prototype,
      'truncateTo',
      (original) =>
        function (this: FollowerPartition) {
          original.call(this, this.log.logStartOffset);
        },
    ),
  ),
  replicationBug('answers-about-isr-ignored', 7, 'a refused proposal of an ISR is never repeated', /I17/, () =>
    replaceMethod(Followers.prototype, 'answered', () => () => {}),
  ),
  replicationBug('unclean-elections', 19, 'any replica can be elected, although the topic forbids it', DATA, () =>
    replaceMethod(
      ImageView.prototype,
      'topicConfig',
      (original) =>
        function (this: ImageView, topic) {
          return { ...original.call(this, topic), uncleanLeaderElectionEnable: true };
        },
    ),
  ),
  replicationBug('majority-commits', 0, 'records are committed as soon as a majority has them', DATA, () =>
    ignoreFollowers(({ endOffset }, all) => all.length > 1 && all.every((other) => other.endOffset >= endOffset)),
  ),
  replicationBug(
    'joining-follower-ignored',
    29,
    'a follower counts only when the metadata has it in the ISR',
    DATA,
    () => ignoreFollowers(({ isInSync }) => !isInSync),
  ),
  replicationBug(
    'removed-before-decided',
    6,
    'a slow follower counts no more before the controller has removed it',
    DATA,
    () => ignoreFollowers(({ caughtUpMs }, _all, host) => host.nowMs() - caughtUpMs > host.lagMsMax),
  ),
  replicationBug('first-batch-overtaken', 28, "a new leader lets Java's second batch overtake the first", /^I6 /, () =>
    replaceMethod(LogProducers.prototype, 'holdBack', () => () => false),
  ),
  replicationBug('min-insync-ignored', 5, 'acks=all needs no more than the leader', DATA, () =>
    replaceGetter(Followers.prototype, 'isUnderMin', () => () => false),
  ),
  replicationBug('every-stop-is-clean', 18, 'a power cut is taken for a clean stop', DATA, () =>
    replaceMethod(
      Registration.prototype,
      'registerBroker',
      (original) =>
        function (this: Registration, broker, brokerEpoch) {
          return original.call(this, broker, brokerEpoch, true);
        },
    ),
  ),
  replicationBug('damage-not-repaired', 13, 'damaged records are never fetched from another replica', /I2|I17/, () =>
    replaceMethod(LogRepairs.prototype, 'begin', () => (_replica, _baseOffset, answer) => {
      answer({ outcome: repairOutcome.postponed, why: '' });
    }),
  ),
  replicationBug(
    'repaired-where-found',
    13,
    'a batch of another replica is written to a wrong place',
    /I2|I3|I17/,
    () =>
      replaceMethod(
        SegmentRepair.prototype,
        'put',
        (original) =>
          function (this: SegmentRepair, memory, start, end, committedEnd) {
            this.position++;
            return original.call(this, memory, start, end, committedEnd);
          },
      ),
  ),
  replicationBug('slow-for-ever', 7, 'a replica never leads again after its disk was slow', /I17/, () =>
    replaceMethod(
      ReplicaDirectories.prototype,
      'setUnfit',
      (original) =>
        function (this: ReplicaDirectories, directory, isUnfit, isHanging) {
          if (isUnfit) original.call(this, directory, isUnfit, isHanging);
        },
    ),
  ),
  replicationBug('epoch-zero-proposed', 2, 'a leader proposes each ISR in the leader epoch 0', /I17/, () =>
    replaceMethod(
      Replication.prototype,
      'proposeIsr',
      (original) =>
        function (this: Replication, leader, proposal) {
          original.call(this, leader, { ...proposal, leaderEpoch: 0 });
        },
    ),
  ),
  replicationBug(
    'truncated-to-the-watermark',
    1,
    'a new follower removes what it does not know to be committed',
    DATA,
    () =>
      replaceMethod(
        FollowerReplicas.prototype,
        'follow',
        (original) =>
          function (this: FollowerReplicas, replica, publication) {
            const epoch = replica.follower?.leaderEpoch;
            original.call(this, replica, publication);
            const follower = replica.follower!;
            const { highWatermark, leaderEpoch } = follower;
            if (leaderEpoch !== epoch && !follower.isBusy && highWatermark < follower.log.logEndOffset) {
              follower.truncateTo(highWatermark);
            }
          },
      ),
  ),
];
