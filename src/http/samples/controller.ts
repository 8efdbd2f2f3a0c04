import { addressText } from '../../config/address.ts';
import type { Exposition } from '../../metrics/exposition.ts';
import { PARTITION_METRICS } from '../../metrics/partition_metrics.ts';
import { CONTROLLER_METRICS } from '../../metrics/quorum_metrics.ts';
import { counter } from '../../shared-memory/counters.ts';
import type { ObservedNode } from '../observed_node.ts';

/** Writes this broker, and the cluster as its active controller knows it. */
export function writeController(exposition: Exposition, node: ObservedNode): void {
  const { config, counters, columns } = node;
  const image = node.image();
  const endpoint = image.cluster.brokers.get(config.nodeId)?.endpoints[0];
  exposition.begin(CONTROLLER_METRICS.broker);
  if (endpoint !== undefined) exposition.sample(1, config.nodeId, addressText(endpoint));
  const isActive = counters.sum(counter.isActiveController) === 1;
  const brokers = isActive ? [...image.cluster.brokers.values()] : [];
  const topics = isActive ? [...image.topics()] : [];
  let partitions = 0;
  let offline = 0;
  let notPreferred = 0;
  exposition.begin(PARTITION_METRICS.partitions);
  for (const { name, slots } of topics) {
    exposition.sample(slots.length, name);
    for (const slot of slots) {
      if (slot < 0) continue;
      partitions++;
      if (columns.leaderOf(slot) < 0) offline++;
      else if (!columns.hasPreferredLeader(slot)) notPreferred++;
    }
  }
  const fenced = brokers.filter(({ isFenced }) => isFenced).length;
  // Alerts for kafka_exporter compare each series with a number, so a 0 of another node would fire them.
  if (isActive) exposition.single(CONTROLLER_METRICS.brokers, brokers.length - fenced);
  exposition.single(CONTROLLER_METRICS.isActive, Number(isActive));
  exposition.single(CONTROLLER_METRICS.activeBrokers, brokers.length - fenced);
  exposition.single(CONTROLLER_METRICS.fencedBrokers, fenced);
  exposition.single(CONTROLLER_METRICS.topics, topics.length);
  exposition.single(CONTROLLER_METRICS.partitions, partitions);
  exposition.single(CONTROLLER_METRICS.offline, offline);
  exposition.single(CONTROLLER_METRICS.notPreferred, notPreferred);
  exposition.single(CONTROLLER_METRICS.uncleanElections, counters.sum(counter.uncleanElections));
}
