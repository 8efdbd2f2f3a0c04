import * as v from 'valibot';

import { sizesIfKnown, uncleanPreview } from '../../../admin/election_risks.ts';
import { electLeaders, planElection } from '../../../admin/elections.ts';
import { planMoves, startMoves } from '../../../admin/moves/plans.ts';
import { cancelMoves, listReassignments, ongoingMoves } from '../../../admin/moves/reassignments.ts';
import { tryRemoveThrottles } from '../../../admin/moves/throttles.ts';
import { comparePartitions, partitionName } from '../../../admin/partitions.ts';
import { pageOf } from '../../../admin/shapes/common.ts';
import {
  assignment,
  cancelledMoves,
  election,
  electionOutcomes,
  moveGoal,
  movePlan,
  partitionChoice,
  partitionOutcomes,
  reassignment,
} from '../../../admin/shapes/reassignments.ts';
import { paged, pageQuery } from '../paging.ts';
import { type ApiRoute, isDryRun, route } from '../route.ts';

/**
 * Lists and plans can wait for the controller, so they take a fork.
 * No route sets a throttle, because nobody would stay to remove it.
 */
export const reassignmentRoutes: readonly ApiRoute[] = [
  route({
    method: 'GET',
    path: '/reassignments',
    summary: 'List the partitions that are moving, with their progress',
    input: v.object(pageQuery(['topic', 'partition', 'copiedBytes', 'totalBytes'])),
    output: pageOf(reassignment),
    async respond({ user, input }) {
      using cluster = user.cluster.fork();
      const { items, missing } = await listReassignments(cluster);
      return paged(items, input, partitionName, missing, comparePartitions);
    },
  }),
  route({
    method: 'POST',
    path: '/reassignments/plan',
    summary: 'Plan the moves that drain brokers, rebalance, or change a replication factor',
    input: v.object({ goal: moveGoal }),
    output: movePlan,
    changesNothing: () => true,
    async respond({ user, input }) {
      using cluster = user.cluster.fork();
      return await planMoves(cluster, input.goal);
    },
  }),
  route({
    method: 'POST',
    path: '/reassignments',
    summary: 'Start the moves of a plan, without a throttle',
    input: v.object({ partitions: v.array(assignment) }),
    output: partitionOutcomes,
    respond: ({ user, input }) => startMoves(user.cluster, input.partitions),
  }),
  route({
    method: 'DELETE',
    path: '/reassignments',
    summary: 'Cancel moves, and remove their throttles',
    input: partitionChoice,
    output: cancelledMoves,
    async respond({ user: { cluster }, input }) {
      const moves = await ongoingMoves(cluster, input);
      const outcomes = await cancelMoves(cluster, moves);
      const { warnings } = await tryRemoveThrottles(cluster, moves);
      return { ...outcomes, warnings };
    },
  }),
  route({
    method: 'POST',
    path: '/elections',
    summary: 'Elect preferred leaders, or unclean ones that may lack records',
    input: election,
    output: electionOutcomes,
    changesNothing: isDryRun,
    async respond({ user, input }) {
      using cluster = user.cluster.fork();
      const planned = await planElection(cluster, input);
      const outcomes = await electLeaders(cluster, planned, input);
      if (input.type !== 'unclean' || !input.dryRun) return outcomes;
      return uncleanPreview(planned, outcomes, await sizesIfKnown(cluster, planned));
    },
  }),
];
