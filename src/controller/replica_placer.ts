import { ZERO_UUID, type Uuid } from '../base/uuid.ts';
import { isActive, type BrokerImage, type ClusterImage } from '../metadata/cluster_image.ts';
import type { Entropy } from '../port/entropy.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type { DecisionRejection } from './decider.ts';
import type { PartitionPlace, ReplicaPlace } from './new_partition.ts';
import type { BrokerSpace } from './broker_space.ts';
import { StripedBrokers } from './striped_brokers.ts';

export interface ReplicaPlacerOptions {
  readonly cluster: Pick<ClusterImage, 'brokers'>;
  /** Node id of the active controller, which is also a broker. Null if it is only a controller. */
  readonly ownBroker: number | null;
  /** Whether a node is leaving the cluster, has left it or is lost. Its registration does not tell. */
  readonly isGone: (nodeId: number) => boolean;
  /** Number of partitions that fit into the cluster. */
  readonly partitionsLeft: number;
  readonly space: BrokerSpace;
  readonly entropy: Pick<Entropy, 'uint32'>;
}

/**
 * Chooses or checks the brokers of new partitions, for one decision. Replicas can be on fenced brokers, which follow when
 * they return, but each partition needs one broker that is alive. Brokers that are stopping, or whose log directories
 * are all cordoned, get nothing. Neither do nodes that are gone, because a new replica would keep them from leaving. Brokers
 * that have stopped get replicas only if the others are too few.
 */
export class ReplicaPlacer {
  readonly #options: ReplicaPlacerOptions;
  /** Ids of the brokers that are alive. */
  readonly #alive: ReadonlySet<number>;
  #partitionsLeft: number;

  constructor(options: ReplicaPlacerOptions) {
    this.#options = options;
    this.#partitionsLeft = options.partitionsLeft;
    const { cluster, ownBroker } = options;
    const alive = new Set([...cluster.brokers.values()].filter(isActive).map(({ id }) => id));
    // The broker in this process serves clients already while it waits to be registered or unfenced.
    if (alive.size === 0 && ownBroker !== null && cluster.brokers.get(ownBroker)?.isInControlledShutdown !== true) {
      alive.add(ownBroker);
    }
    this.#alive = alive;
  }

  /** Ids of the brokers that `spread` can choose. */
  get candidates(): readonly number[] {
    const { cluster, isGone } = this.#options;
    const ids = new Set([...this.#alive, ...cluster.brokers.keys()]);
    return [...ids].filter((id) => !isGone(id) && mayReturn(cluster.brokers.get(id)));
  }

  /** Returns places for the new partitions of a topic, or why there are none. */
  spread(partitions: number, replicationFactor: number): readonly PartitionPlace[] | DecisionRejection {
    const { cluster, entropy, space } = this.#options;
    const { candidates } = this;
    const preferred = candidates.filter((id) => isUsable(cluster.brokers.get(id)));
    const usable = preferred.length >= replicationFactor ? preferred : candidates;
    const problem = this.#replicationProblem(replicationFactor, usable);
    if (problem !== null) return { errorCode: ErrorCode.INVALID_REPLICATION_FACTOR, errorMessage: problem };
    const left = Math.min(this.#partitionsLeft, Math.floor(space.leftOf(usable) / replicationFactor));
    if (partitions > left) return noSpace(left);
    // A new broker has space when the others are nearly full.
    const share = Math.ceil((partitions * replicationFactor) / usable.length);
    const withSpace = usable.filter((id) => space.leftOf([id]) >= share);
    const isEnough = withSpace.length >= replicationFactor && withSpace.some((id) => this.#alive.has(id));
    const brokers = (isEnough ? withSpace : usable).map((id) => ({
      id,
      rack: cluster.brokers.get(id)?.rack ?? null,
      isAlive: this.#alive.has(id),
    }));
    const striped = new StripedBrokers(brokers, entropy);
    return this.#take(Array.from({ length: partitions }, () => striped.next(replicationFactor)));
  }

  /**
   * Returns the places that a manual assignment names, one list of brokers for each partition, or why it is rejected.
   *
   * @param replicationFactor number of replicas of the topic's other partitions; null if there are none
   */
  assign(
    assignments: readonly (readonly number[])[],
    replicationFactor: number | null,
  ): readonly PartitionPlace[] | DecisionRejection {
    const factor = replicationFactor ?? assignments[0]?.length ?? 0;
    for (const brokerIds of assignments) {
      const problem = this.#assignmentProblem(brokerIds, factor);
      if (problem === null) continue;
      return {
        errorCode: ErrorCode.INVALID_REPLICA_ASSIGNMENT,
        errorMessage: `The manual partition assignment includes ${problem}`,
      };
    }
    if (assignments.length > this.#partitionsLeft) return noSpace(this.#partitionsLeft);
    return this.#take(assignments);
  }

  #replicationProblem(replicationFactor: number, usable: readonly number[]): string | null {
    const unable = `Unable to replicate the partition ${replicationFactor} time(s):`;
    if (replicationFactor < 1) return `${unable} the replication factor must be positive.`;
    const isAnyAlive = usable.some((id) => this.#alive.has(id));
    if (!isAnyAlive) return `${unable} All brokers are currently fenced or in controlled shutdown.`;
    if (replicationFactor <= usable.length) return null;
    const target = `The target replication factor of ${replicationFactor}`;
    return `${unable} ${target} cannot be reached because only ${usable.length} broker(s) are registered.`;
  }

  #assignmentProblem(brokerIds: readonly number[], replicationFactor: number): string | null {
    const { cluster, isGone } = this.#options;
    const problem = replicasProblem(brokerIds, (id) => this.#alive.has(id) || cluster.brokers.has(id), isGone);
    if (problem !== null) return problem;
    if (brokerIds.length !== replicationFactor) {
      return `a partition with ${brokerIds.length} replica(s), but the others have ${replicationFactor}.`;
    }
    if (brokerIds.some((id) => this.#alive.has(id))) return null;
    return `a partition whose brokers are all fenced or stopping: ${brokerIds.join(', ')}.`;
  }

  #placeOf(brokerIds: readonly number[]): PartitionPlace {
    const { brokers } = this.#options.cluster;
    return {
      replicas: brokerIds.map((id): ReplicaPlace => ({ nodeId: id, directoryId: directoryOf(brokers.get(id)) })),
      isr: brokerIds.filter((id) => this.#alive.has(id)),
    };
  }

  /** Counts new partitions and returns their places, unless a broker has no space for them. */
  #take(assignments: readonly (readonly number[])[]): readonly PartitionPlace[] | DecisionRejection {
    const rejection = this.#options.space.take(assignments.flat());
    if (rejection !== null) return rejection;
    this.#partitionsLeft -= assignments.length;
    return assignments.map((brokerIds) => this.#placeOf(brokerIds));
  }
}

function noSpace(left: number): DecisionRejection {
  return {
    errorCode: ErrorCode.POLICY_VIOLATION,
    errorMessage: `The cluster can hold only ${left} more partitions. Raise millrace.partitions.max to allow more.`,
  };
}

/** Whether a broker gets new replicas: it is not stopping, and has a log directory that is not cordoned (KIP-1066). */
export function isUsable(broker: BrokerImage | undefined): boolean {
  if (broker === undefined) return true;
  const { logDirectories, cordonedLogDirectories: cordoned } = broker;
  const isCordoned = logDirectories.length > 0 && logDirectories.every((id) => cordoned?.includes(id) === true);
  return !broker.isInControlledShutdown && !isCordoned;
}

/** Whether a broker is usable, or will be after its next start. A broker that has stopped is still registered as stopping. */
export function mayReturn(broker: BrokerImage | undefined): boolean {
  return isUsable(broker?.isFenced === true ? { ...broker, isInControlledShutdown: false } : broker);
}

/** Returns the log directory of a new replica on a broker, or the zero id if the broker chooses it itself. */
export function directoryOf(broker: Pick<BrokerImage, 'logDirectories'> | undefined): Uuid {
  const directories = broker?.logDirectories ?? [];
  return directories.length === 1 ? directories[0]! : ZERO_UUID;
}

/**
 * Returns what is wrong with a list of replicas that a client has chosen, or null. A node that has left still serves for a
 * moment, and would take the records of a new replica with it.
 */
export function replicasProblem(
  brokerIds: readonly number[],
  isRegistered: (brokerId: number) => boolean,
  isGone: (brokerId: number) => boolean,
): string | null {
  if (brokerIds.length === 0) return 'an empty replica list.';
  const known = new Set<number>();
  for (const id of brokerIds) {
    if (!isRegistered(id)) return `broker ${id}, but no such broker is registered.`;
    if (isGone(id)) return `broker ${id}, which is leaving the cluster or is lost.`;
    if (known.has(id)) return `the broker ${id} more than once.`;
    known.add(id);
  }
  return null;
}
