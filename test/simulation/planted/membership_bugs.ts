import { SingleDecisions } from '../../../src/control/seeds/members/single_decisions.ts';
import { MembershipImage } from '../../../src/seeds/members/membership_image.ts';
import { MEMBERSHIP_QUORUM } from '../../../src/seeds/members/membership_topic.ts';
import { VoterSelection } from '../../../src/seeds/members/voter_selection.ts';
import { QuorumLog } from '../../../src/metadata/quorum_log.ts';
import { joinTokenRecord } from '../../../src/protocol/schema/millrace/records/join_token_record.ts';
import { bugIn, replaceMethod, type PlantedBug } from './planted_bug.ts';

const membershipBug = bugIn('members');

/** Mistakes in the quorum that keeps the members of the cluster. */
export const membershipBugs: readonly PlantedBug[] = [
  membershipBug('every-node-founds', 0, 'each node creates a group of its own', /I5|I10/, () =>
    replaceMethod(QuorumLog, 'open', (original) => (options) => {
      const founds = options.group === MEMBERSHIP_QUORUM;
      return original(founds ? { ...options, configured: { kraftVersion: 1, voters: [options.self] } } : options);
    }),
  ),
  membershipBug('lost-decision-told', 18, 'a deposed leader acknowledges what it has not committed', /I1 /, () =>
    replaceMethod(
      SingleDecisions.prototype,
      'lost',
      (original) =>
        function (this: SingleDecisions<unknown>) {
          this.committed(Infinity);
          original.call(this);
        },
    ),
  ),
  membershipBug('tokens-not-in-snapshot', 5, 'a snapshot does not contain the join tokens', /I10|I1 /, () =>
    replaceMethod(
      MembershipImage.prototype,
      'records',
      (original) =>
        function (this: MembershipImage) {
          return original.call(this).filter(({ type }) => type !== joinTokenRecord.apiKey);
        },
    ),
  ),
  membershipBug('dead-voters-count', 56, 'a leader takes all voters for alive', /living majority|new voter/, () =>
    replaceMethod(
      VoterSelection.prototype,
      'next',
      (original) =>
        function (this: VoterSelection, quorum, members, nowMs) {
          const voters = quorum.voters.map((voter) => ({ ...voter, lastFetchMs: nowMs }));
          return original.call(this, { ...quorum, voters }, members, nowMs);
        },
    ),
  ),
  membershipBug('observers-never-vote', 0, 'controllers that join stay observers for ever', /I17/, () =>
    replaceMethod(VoterSelection.prototype, 'next', () => () => null),
  ),
];
