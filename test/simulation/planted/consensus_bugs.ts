import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { FollowerProgress } from '../../../src/consensus/follower_progress.ts';
import { Follower } from '../../../src/consensus/follower.ts';
import { Leader } from '../../../src/consensus/leader.ts';
import { Replica } from '../../../src/consensus/replica.ts';
import { NO_NODE } from '../../../src/consensus/replica_key.ts';
import { Roles } from '../../../src/consensus/roles.ts';
import { MemoryLog } from '../../consensus/memory_log.ts';
import { bugIn, replaceGetter, replaceMethod, type PlantedBug } from './planted_bug.ts';

const NO_VOTE = { id: NO_NODE, directoryId: ZERO_UUID };

const consensusBug = bugIn('consensus');

/** Mistakes that an implementation of Raft could make. */
export const consensusBugs: readonly PlantedBug[] = [
  consensusBug('vote-answered-before-stored', 0, 'a vote is sent before it is on stable storage', /I11|I5/, () =>
    replaceMethod(
      Replica.prototype,
      'takeEffects',
      (original) =>
        function (this: Replica) {
          return original.call(this).toSorted((a, b) => Number(a.kind === 'save') - Number(b.kind === 'save'));
        },
    ),
  ),
  consensusBug('vote-lost-at-restart', 0, 'the stored state lacks the vote', /I11|I5/, () =>
    replaceMethod(
      Replica.prototype,
      'takeEffects',
      (original) =>
        function (this: Replica) {
          return original
            .call(this)
            .map((effect) =>
              effect.kind === 'save' ? { ...effect, state: { ...effect.state, voted: NO_VOTE } } : effect,
            );
        },
    ),
  ),
  consensusBug('vote-given-twice', 0, 'a replica votes for every candidate that asks', /I11|I5/, () =>
    replaceGetter(
      Replica.prototype,
      'election',
      (original) =>
        function (this: Replica) {
          return { ...original.call(this), voted: NO_VOTE };
        },
    ),
  ),
  consensusBug('vote-for-shorter-log', 3, 'a candidate gets votes although it lacks records', /I11|I1 /, () =>
    replaceMethod(Replica.prototype, 'isUpToDate', () => () => true),
  ),
  consensusBug('epoch-used-again', 10, 'a candidate does not begin a new epoch', /I5|I3/, () =>
    replaceMethod(
      Replica.prototype,
      'save',
      (original) =>
        function (this: Replica, epoch, leaderId, voted) {
          original.call(this, voted === this.key && epoch > 1 ? this.epoch : epoch, leaderId, voted);
        },
    ),
  ),
  consensusBug('pre-votes-count-as-votes', 0, 'a replica leads after the pre-vote, without an election', /I5|I11/, () =>
    replaceMethod(
      Roles.prototype,
      'becomeCandidate',
      (original) =>
        function (this: Roles) {
          original.call(this);
          this.becomeLeader([]);
        },
    ),
  ),
  consensusBug(
    'old-epoch-committed-by-count',
    116,
    'copies of records of older epochs are counted',
    /I1 |I11 a leader/,
    () =>
      replaceMethod(
        Leader.prototype,
        'raiseHighWatermark',
        (original) =>
          function (this: Leader) {
            const { epochStartOffset } = this;
            Object.assign(this, { epochStartOffset: -1 });
            original.call(this);
            Object.assign(this, { epochStartOffset });
          },
      ),
  ),
  consensusBug('unsynced-records-counted', 10, 'a leader counts records that it has not synced', /I1 |I11/, () =>
    replaceMethod(
      Leader.prototype,
      'raiseHighWatermark',
      (original) =>
        function (this: Leader) {
          const { syncedEnd, log } = this.replica;
          this.replica.syncedEnd = log.endOffset;
          original.call(this);
          this.replica.syncedEnd = syncedEnd;
        },
    ),
  ),
  consensusBug('sync-reported-early', 3, 'followers acknowledge records before they are synced', /I1 |I11/, () =>
    replaceMethod(MemoryLog.prototype, 'beginSync', () => () => () => {}),
  ),
  consensusBug('divergence-not-cut', 0, 'a leader does not compare the epochs of the logs', /I3|I1 |I11/, () =>
    replaceMethod(
      Leader.prototype,
      'fetch',
      (original) =>
        function (this: Leader, number, request) {
          original.call(this, number, { ...request, lastEpoch: this.replica.log.lastEpoch });
        },
    ),
  ),
  consensusBug(
    'log-committed-at-start',
    1,
    'everything that a replica finds at its start counts as committed',
    /I1 /,
    () =>
      replaceMethod(
        Replica.prototype,
        'synced',
        (original) =>
          function (this: Replica, endOffset) {
            original.call(this, endOffset);
            if (this.highWatermark < 0) this.commit(endOffset);
          },
      ),
  ),
  consensusBug('watermark-above-log', 1, 'a follower takes over the watermark before the records', /I3 |I1 /, () =>
    replaceMethod(
      Follower.prototype,
      'responded',
      (original) =>
        function (this: Follower, from, response) {
          original.call(this, from, response);
          if (response.kind === 'fetch') this.replica.commit(response.highWatermark);
        },
    ),
  ),
  consensusBug('pre-vote-ignored', 9, 'a replica that was cut off begins a new epoch when it is back', /I17/, () =>
    replaceMethod(
      Roles.prototype,
      'becomeProspective',
      () =>
        function (this: Roles) {
          this.becomeCandidate();
        },
    ),
  ),
  consensusBug('check-quorum-missing', 75, 'a leader does not notice that no majority follows it', /I5/, () =>
    replaceMethod(FollowerProgress.prototype, 'majorityHeardMs', () => () => Infinity),
  ),
  consensusBug('lost-pre-vote-forgotten', 94, 'a replica whose pre-vote has failed waits for ever', /I17/, () =>
    replaceMethod(Roles.prototype, 'giveUpElection', () => () => {}),
  ),
];
