import type { NodeConfig } from '../../config/node_config.ts';
import { ImageView } from '../../controller/cluster_view.ts';
import { isActive, mayDestroyRecords } from '../../metadata/cluster_image.ts';
import type { VoterFitness } from '../../seeds/members/voter_selection.ts';
import type { PartitionColumns } from '../../shared-memory/partition_columns.ts';
import type { ClusterMetadata } from '../cluster_metadata.ts';

export function voterFitness(metadata: ClusterMetadata, columns: PartitionColumns, config: NodeConfig): VoterFitness {
  return {
    isOnlyBroker: (nodeId) => isFormerController(metadata, nodeId),
    hasUncheckedReplicas: (nodeId) =>
      !metadata.image.cluster.brokers.has(nodeId) &&
      new ImageView(metadata.image, columns, config).idsWithReplicas().has(nodeId),
  };
}

/**
 * Whether a controller now runs only as a broker. This build registers both roles with one incarnation id, which Apache
 * Kafka does not. In a static quorum, a broker may not know that it is a voter.
 */
export function isFormerController({ image, kraftVersion }: ClusterMetadata, nodeId: number): boolean {
  const broker = image.cluster.brokers.get(nodeId);
  const controller = image.cluster.controllers.get(nodeId);
  if (kraftVersion === 0 || controller === undefined || !isActive(broker) || mayDestroyRecords(broker)) return false;
  return controller.incarnationId !== broker!.incarnationId;
}
