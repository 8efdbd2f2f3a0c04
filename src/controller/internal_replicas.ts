import { MIN_INSYNC_KEY } from '../config/replica_defaults.ts';
import { isActive, type BrokerImage } from '../metadata/cluster_image.ts';
import { configResourceType } from '../metadata/configs_image.ts';
import { metadataRecord } from '../metadata/metadata_record.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../metadata/topic_image.ts';
import { configRecord } from '../protocol/schema/metadata/config_record.ts';
import { isReassigning } from '../shared-memory/partition_columns.ts';
import type { ImageView, PartitionOfTopic } from './cluster_view.ts';
import { ELIGIBLE_LEADER_REPLICAS, EligibleReplicas } from './eligible_replicas.ts';
import { PartitionChanges } from './partition_changes.ts';
import { isUsable } from './replica_placer.ts';

/** Internal topics, and the config that chooses the number of their replicas. Its default is 3. */
const REPLICATION_KEYS: ReadonlyMap<string, string> = new Map([
  [OFFSETS_TOPIC, 'offsets.topic.replication.factor'],
  [TRANSACTIONS_TOPIC, 'transaction.state.log.replication.factor'],
  [SHARE_STATE_TOPIC, 'share.coordinator.state.topic.replication.factor'],
]);
export const INTERNAL_REPLICAS = 3;
/** The default of `transaction.state.log.min.isr`. */
export const TRANSACTIONS_MIN_INSYNC = 2;
/** Partitions that get replicas at the same time. The others wait, so that the copies do not slow down the clients. */
const MOVING_MAX = 5;

export interface PlannedReplicas {
  readonly topic: string;
  readonly replicas: number;
  readonly records: readonly MetadataRecord[];
}

/**
 * Gives the internal topics up to three replicas as soon as there are enough brokers. The first broker of a cluster has
 * created them with a single replica, because it was alone.
 *
 * Only another broker is a reason for more replicas. If an operator takes some away, for example to remove a broker, it
 * stays like that until the next one joins, or another node becomes the active controller.
 */
export class InternalReplicas {
  /** For how many brokers each topic has its replicas. */
  readonly #brokers = new Map<string, number>();

  /**
   * Returns null if there is nothing to do, or if the replicas that were added before are not in sync yet.
   *
   * @param isChosen whether the start file has the config. The topic then stays as it was created.
   */
  plan(cluster: ImageView, isChosen: (key: string) => boolean): PlannedReplicas | null {
    const alive = [...cluster.brokers.values()].filter((broker) => isActive(broker) && isUsable(broker));
    const wanted = Math.min(INTERNAL_REPLICAS, alive.length);
    for (const [name, key] of REPLICATION_KEYS) {
      const topic = cluster.topicByName(name);
      const done = topic === undefined ? 0 : Math.min(this.#brokers.get(name) ?? 0, cluster.brokers.size);
      this.#brokers.set(name, done);
      if (topic === undefined || isChosen(key) || alive.length <= done) continue;
      const partitions = [...topic.slots.keys()].flatMap((index) => cluster.partition(topic, index) ?? []);
      const records = planned(cluster, partitions, alive, wanted);
      if (records.length > 0) return { topic: name, replicas: wanted, records };
      const isComplete = partitions.every(({ state }) => state.replicas.length >= wanted);
      if (isComplete) this.#brokers.set(name, alive.length);
    }
    return null;
  }
}

/**
 * Lets `min.insync.replicas` of the topic of the transactions follow the size of the cluster. A topic without one gets
 * Kafka's minimum once it has three replicas. It loses that minimum again when one of three brokers leaves, because
 * neither of the others could restart without stopping the transactions. Any other value is an operator's, and stays.
 * So is the same value in a cluster that is already smaller.
 *
 * Returns null if there is nothing to do. `minimum` is null if the default of all topics applies from now on.
 *
 * @param leavingId the broker that is about to be unregistered, if any
 */
export function planTransactionsMinimum(
  cluster: ImageView,
  isChosen: (key: string) => boolean,
  leavingId: number | null,
): { readonly minimum: number | null; readonly records: readonly MetadataRecord[] } | null {
  const topic = cluster.topicByName(TRANSACTIONS_TOPIC);
  if (topic === undefined || isChosen('transaction.state.log.min.isr')) return null;
  if (isChosen(REPLICATION_KEYS.get(TRANSACTIONS_TOPIC)!)) return null;
  const stored = topic.configs.get(MIN_INSYNC_KEY);
  const hasGrown = (index: number): boolean => {
    const state = cluster.partition(topic, index)?.state;
    return state !== undefined && state.isr.length >= INTERNAL_REPLICAS;
  };
  const { brokers } = cluster;
  const isDue =
    leavingId === null
      ? stored === undefined && [...topic.slots.keys()].every(hasGrown)
      : stored === String(TRANSACTIONS_MIN_INSYNC) && brokers.size === INTERNAL_REPLICAS && brokers.has(leavingId);
  if (!isDue) return null;
  const minimum = leavingId === null ? TRANSACTIONS_MIN_INSYNC : null;
  const resource = { resourceType: configResourceType.topic, resourceName: topic.name };
  const value = minimum === null ? null : String(minimum);
  const records = [metadataRecord(configRecord, 0, { ...resource, name: MIN_INSYNC_KEY, value })];
  if (cluster.featureLevel(ELIGIBLE_LEADER_REPLICAS) === 0) return { minimum, records };
  return { minimum, records: [...records, ...new EligibleReplicas(cluster).clear(resource.resourceType, topic.name)] };
}

function planned(
  cluster: ImageView,
  partitions: readonly PartitionOfTopic[],
  alive: readonly BrokerImage[],
  wanted: number,
): MetadataRecord[] {
  const isAlive = (id: number): boolean => alive.some((broker) => broker.id === id);
  const moving = partitions.filter(({ state }) => state.addingReplicas.some(isAlive)).length;
  const missing = partitions.filter(({ state }) => state.replicas.length < wanted && !isReassigning(state));
  const load = new ReplicaLoad(partitions);
  const changes = new PartitionChanges(cluster);
  return missing.slice(0, Math.max(0, MOVING_MAX - moving)).flatMap((partition) => {
    const before = partition.state.replicas;
    const replicas = load.extend(before, alive, wanted);
    const addingReplicas = replicas.filter((id) => !before.includes(id)).sort((one, other) => one - other);
    return changes.plan(partition, { replicas, addingReplicas, election: 'online' })?.record ?? [];
  });
}

/** How many replicas of a topic each broker has, and of how many partitions it is the preferred leader. */
class ReplicaLoad {
  readonly #replicas = new Map<number, number>();
  readonly #leaderships = new Map<number, number>();

  constructor(partitions: readonly PartitionOfTopic[]) {
    for (const { state } of partitions) this.#count(state.replicas, 1);
  }

  /** Adds the brokers with the fewest replicas, if possible in other racks. The least loaded one becomes the leader. */
  extend(before: readonly number[], alive: readonly BrokerImage[], wanted: number): readonly number[] {
    this.#count(before, -1);
    const replicas = [...before];
    while (replicas.length < wanted) {
      const racks = new Set(alive.filter(({ id }) => replicas.includes(id)).map(({ rack }) => rack));
      const cost = ({ id, rack }: BrokerImage): number =>
        (this.#replicas.get(id) ?? 0) + (racks.has(rack) && rack !== null ? IN_SAME_RACK : 0);
      const others = alive.filter(({ id }) => !replicas.includes(id));
      replicas.push(others.reduce((best, one) => (cost(one) < cost(best) ? one : best)).id);
    }
    const leaderships = (id: number): number => this.#leaderships.get(id) ?? 0;
    const leader = replicas.reduce((best, id) => (leaderships(id) < leaderships(best) ? id : best));
    const ordered = [leader, ...replicas.filter((id) => id !== leader)];
    this.#count(ordered, 1);
    return ordered;
  }

  #count(replicas: readonly number[], change: number): void {
    for (const id of replicas) this.#replicas.set(id, (this.#replicas.get(id) ?? 0) + change);
    const leader = replicas[0]!;
    this.#leaderships.set(leader, (this.#leaderships.get(leader) ?? 0) + change);
  }
}

const IN_SAME_RACK = 1_000_000;
