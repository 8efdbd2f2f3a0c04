import { EligibleReplicas } from '../../../src/controller/eligible_replicas.ts';
import { Followers } from '../../../src/partition/followers.ts';
import { bugIn, replaceMethod, type PlantedBug } from './planted_bug.ts';

const minimumBug = bugIn('minimums');

/** Mistakes that show only when `min.insync.replicas` changes. */
export const minimumBugs: readonly PlantedBug[] = [
  minimumBug('elr-outlives-minimum', 0, 'replicas stay eligible under a lower minimum', /^I3 /, () =>
    replaceMethod(EligibleReplicas.prototype, 'clear', () => () => []),
  ),
  minimumBug('elr-outlives-feature', 45, 'replicas are eligible again when the feature returns', /^I3 /, () =>
    replaceMethod(EligibleReplicas.prototype, 'clearOutdated', () => () => []),
  ),
  minimumBug('raised-minimum-ignored', 0, 'a leader keeps the lowest minimum that it has had', /^I1 /, () => {
    const lowest = new WeakMap<Followers, number>();
    return replaceMethod(
      Followers.prototype,
      'assign',
      (original) =>
        function (this: Followers, assignment) {
          const minInSyncReplicas = Math.min(assignment.minInSyncReplicas, lowest.get(this) ?? Infinity);
          lowest.set(this, minInSyncReplicas);
          original.call(this, { ...assignment, minInSyncReplicas });
        },
    );
  }),
];
