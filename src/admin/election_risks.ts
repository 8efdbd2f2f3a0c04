/** What an unclean election may give up, as far as the sizes of the replicas show it. */
import { bytesText } from '../base/figures.ts';
import { AdminError, orFailure } from './admin_error.ts';
import type { ClusterClient } from './cluster_client.ts';
import { replicaSizes, type ReplicaSizes } from './log_dirs.ts';
import { partitionName, type PartitionState } from './partitions.ts';
import type { ElectionOutcomes, PartitionOutcomes } from './shapes/reassignments.ts';

/** Adds sizes and risks to the outcomes of a dry run, which has one for each planned partition, in the same order. */
export function uncleanPreview(
  planned: readonly PartitionState[],
  outcomes: PartitionOutcomes,
  known: Pick<ReplicaSizes, 'bytesOf'>,
): ElectionOutcomes {
  const partitions = outcomes.partitions.map((one, at) => ({
    ...one,
    sizes: planned[at]!.replicas.map((nodeId) => ({ nodeId, sizeBytes: known.bytesOf(one, nodeId) })),
  }));
  return { partitions, warnings: electionRisks(planned, known) };
}

/** Returns a warning for each partition that may get an empty leader, or one with less than another living replica. */
export function electionRisks(
  partitions: readonly PartitionState[],
  { bytesOf }: Pick<ReplicaSizes, 'bytesOf'>,
): string[] {
  const isBlind = partitions.every((one) => one.replicas.every((nodeId) => bytesOf(one, nodeId) === null));
  if (isBlind) return partitions.length === 0 ? [] : [NO_SIZES];
  return partitions.flatMap((partition) => {
    const name = partitionName(partition);
    const sizes = partition.replicas.map((nodeId) => ({ nodeId, bytes: bytesOf(partition, nodeId) }));
    const known = sizes.flatMap(({ nodeId, bytes }) => (bytes === null ? [] : [{ nodeId, bytes }]));
    const [first] = known;
    if (first === undefined) return [];
    const largest = known.reduce((one, other) => (other.bytes > one.bytes ? other : one));
    if (largest !== first) {
      return (
        `${name}: broker ${first.nodeId} has ${bytesText(first.bytes)}, but broker ${largest.nodeId} has ${bytesText(largest.bytes)}; ` +
        'in a cluster with Apache Kafka or an older Millrace, the smaller log can win unless its broker is stopped'
      );
    }
    const silent = sizes.filter(({ bytes }) => bytes === null).map(({ nodeId }) => nodeId);
    if (largest.bytes > 0 || silent.length === 0) return [];
    return `${name}: the replicas that answered are empty, so the election can give up all records on broker ${silent.join(' and ')}`;
  });
}

/** Returns the sizes that the brokers tell. An election is urgent, so it does not depend on these answers. */
export async function sizesIfKnown(
  cluster: ClusterClient,
  partitions: readonly PartitionState[],
): Promise<Pick<ReplicaSizes, 'bytesOf'>> {
  const sizes = await orFailure(replicaSizes(cluster, partitions));
  return sizes instanceof AdminError ? { bytesOf: () => null } : sizes;
}

const NO_SIZES =
  'no broker has told the size of a replica, so an empty one may win; ' +
  'the replicas are down or silent, or this user lacks Describe on the cluster';
