/**
 * Apache Kafka and older builds elect the last leader of a partition without asking what it still has. If its log is lost, the
 * other replicas then remove their records. So under such a controller, a broker that has lost such a log does not start.
 */
import { lastInSync } from '../../controller/election_candidates.ts';
import type { BrokerImage } from '../../metadata/cluster_image.ts';
import type { PartitionValues } from '../../shared-memory/partition_columns.ts';

/** A partition whose log this broker has lost. */
export interface LostLog {
  readonly name: string;
  readonly state: Pick<PartitionValues, 'replicas' | 'isr' | 'eligibleLeaderReplicas' | 'lastKnownElr'>;
}

/**
 * Returns why the broker must not register under such a controller, or null.
 *
 * Other replicas do not prevent that election, even if they look alive. If they have crashed, they leave the ISR and ELR on their return.
 */
export function refusalOfEmptyLeader(
  nodeId: number,
  lost: readonly LostLog[],
  brokers: ReadonlyMap<number, Pick<BrokerImage, 'isFenced'>>,
  hasFailedDirectory = false,
): string | null {
  const withCopies = lost.filter(({ state }) => state.replicas.some((id) => id !== nodeId && brokers.has(id)));
  if (brokers.get(nodeId)?.isFenced === false && withCopies.some(({ state }) => state.isr.includes(nodeId))) {
    return (
      `This node has lost logs, but still counts as in sync. ${CONTROLLER}, so it could elect them. ` +
      `Repeat this start after broker.session.timeout.ms, when the former process is fenced. If the quorum cannot ` +
      `fence it without the refused nodes, stop the older controllers until these nodes are ready.`
    );
  }
  // All are named, because an unclean election of any other partition could pass over records that this node still has.
  const led = withCopies.filter(({ state }) => lastInSync(state)[0] === nodeId).map(({ name }) => name);
  if (led.length === 0) return null;
  // A log that was moved by hand looks lost while its new directory cannot be read.
  const repair = hasFailedDirectory ? MOVED_LOGS : '';
  return (
    `This node was the last leader of partitions whose logs it has lost. ${CONTROLLER}, so it would elect the empty logs, and ` +
    `the other replicas would lose their records. ${repair}Start all other brokers, unregister those that are lost for good, and ` +
    `upgrade any older Millrace. Repeat this start when they are ready. If it is still refused, these partitions need an unclean election, which can lose ` +
    `records too. Follow 'Replace a node that has lost its data' in docs/cluster.md. The partitions: ${led.join(', ')}`
  );
}

const CONTROLLER = 'The active controller is Apache Kafka or an older Millrace';
const MOVED_LOGS = 'If you have moved these logs to the offline log directory, repair it and do nothing else. ';
