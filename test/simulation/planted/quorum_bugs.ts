import { Decisions } from '../../../src/controller/decisions.ts';
import { QuorumLog } from '../../../src/metadata/quorum_log.ts';
import { bugIn, replaceMethod, type PlantedBug } from './planted_bug.ts';

const quorumBug = bugIn('quorum');

/** Mistakes between consensus and the rest of a control thread. */
export const quorumBugs: readonly PlantedBug[] = [
  quorumBug('log-sync-skipped', 0, 'the metadata log counts as synced as soon as it is written', /I11/, () =>
    replaceMethod(
      QuorumLog.prototype,
      'sync',
      () =>
        function (this: QuorumLog, done) {
          const { endOffset } = this;
          Object.defineProperty(this, 'syncedOffset', { get: () => endOffset, configurable: true });
          done(null, endOffset);
        },
    ),
  ),
  quorumBug('log-not-truncated', 5, 'a follower keeps records that its leader does not have', /I10|I17/, () =>
    replaceMethod(
      QuorumLog.prototype,
      'truncateTo',
      () =>
        function (this: QuorumLog, _endOffset, done) {
          done(null);
        },
    ),
  ),
  quorumBug(
    'lost-decisions-acknowledged',
    25,
    'a controller that loses its leadership acknowledges what it has not committed',
    /I1 /,
    () =>
      replaceMethod(
        Decisions.prototype,
        'lost',
        (original) =>
          function (this: Decisions) {
            this.committed(Infinity);
            original.call(this);
          },
      ),
  ),
];
