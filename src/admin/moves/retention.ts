import type { ClusterClient } from '../cluster_client.ts';
import { topicConfigsAt } from '../configs.ts';
import { partitionsText, type PartitionState } from '../partitions.ts';
import type { MissingNode } from '../shapes/common.ts';

/**
 * Warns of planned replicas that keep less than the present leader. A topic inherits its retention from each broker, so a
 * broker with other defaults can delete what it has copied. Leaves out hidden configs and silent brokers.
 */
export async function retentionWarnings(
  cluster: ClusterClient,
  moves: readonly (PartitionState & { readonly to: readonly number[] })[],
  silent: readonly MissingNode[],
): Promise<string[]> {
  const pairs = moves.flatMap((move) =>
    move.to.filter((id) => id !== move.leader).map((nodeId) => ({ ...move, nodeId })),
  );
  const leaders = pairs.map(({ topic, leader }) => ({ topic, nodeId: leader! }));
  const valueOf = await topicConfigsAt(cluster, [...leaders, ...pairs], KEYS, silent);
  const dangers = pairs.flatMap(({ topic, partition, leader, replicas, nodeId }) =>
    KEYS.flatMap((key) => {
      const [present, next] = [valueOf(leader!, topic, key), valueOf(nodeId, topic, key)];
      const policy = OF_COMPACTION.includes(key) ? 'compact' : 'delete';
      const applies = key === POLICY || valueOf(nodeId, topic, POLICY)?.includes(policy);
      if (present === null || next === null || !applies || !keepsLess(key, next, present)) return [];
      const refill = replicas.includes(nodeId) ? ', then remove that replica and add it again' : '';
      // The leader's value is no safe advice, because the brokers of other partitions may keep more.
      const advice = `first set it on the topic, to a value that keeps the records of all partitions${refill}`;
      return { topic, partition, why: `broker ${nodeId} has ${key}=${next} instead of ${present}; ${advice}` };
    }),
  );
  return Array.from(
    Map.groupBy(dangers, ({ why }) => why),
    ([why, partitions]) => `${partitionsText(partitions)} can lose records, because ${why}`,
  );
}

function keepsLess(key: string, next: string, present: string): boolean {
  if (key === POLICY) return next.split(',').some((policy) => !present.includes(policy.trim()));
  const limitOf = (text: string): number => (Number(text) < 0 ? Infinity : Number(text));
  return limitOf(next) < limitOf(present);
}

const POLICY = 'cleanup.policy';
const OF_COMPACTION = ['min.compaction.lag.ms', 'delete.retention.ms'];
const KEYS = [POLICY, ...OF_COMPACTION, 'retention.ms', 'retention.bytes'];
