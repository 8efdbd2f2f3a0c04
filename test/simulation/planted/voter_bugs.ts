import { Leader } from '../../../src/consensus/leader.ts';
import { Replica } from '../../../src/consensus/replica.ts';
import { VoterChanges } from '../../../src/consensus/voter_changes.ts';
import { MemoryLog } from '../../consensus/memory_log.ts';
import { bugIn, replaceGetter, replaceMethod, type PlantedBug } from './planted_bug.ts';

const voterBug = bugIn('consensus');

/** Mistakes in the changes of the voters. */
export const voterBugs: readonly PlantedBug[] = [
  voterBug('voters-changed-twice', 3, 'the voters change although the last change is not committed', /I11/, () =>
    replaceGetter(VoterChanges.prototype, 'isSettled', () => () => true),
  ),
  voterBug('voters-changed-too-early', 18, 'a leader changes the voters before it has committed anything', /I11/, () =>
    replaceGetter(
      Leader.prototype,
      'highWatermark',
      () =>
        function (this: Leader) {
          return this.replica.highWatermark;
        },
    ),
  ),
  voterBug('voter-added-behind', 3, 'a voter is added before it has caught up', /I17/, () =>
    replaceMethod(Leader.prototype, 'hasCaughtUp', () => () => true),
  ),
  voterBug('voter-removed-from-majority', 81, 'a removal leaves no majority that answers', /I17|I18/, () =>
    replaceMethod(Leader.prototype, 'hasMajority', () => () => true),
  ),
  voterBug('removed-leader-stays', 5, 'a removed leader goes on', /I11/, () =>
    replaceGetter(Leader.prototype, 'isRemoved', () => () => false),
  ),
  voterBug('removed-voter-gives-up', 430, 'a leader that has removed itself is never elected again', /I17/, () =>
    replaceGetter(
      Replica.prototype,
      'mayStand',
      () =>
        function (this: Replica) {
          return this.canLead && this.isVoter;
        },
    ),
  ),
  voterBug('snapshot-without-voters', 101, 'a snapshot does not contain the voters', /I11/, () =>
    replaceMethod(MemoryLog.prototype, 'quorumBelow', () => () => 0),
  ),
];
