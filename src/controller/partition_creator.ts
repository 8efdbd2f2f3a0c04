import type { MetadataImage } from '../metadata/metadata_image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import type { TopicImage } from '../metadata/topic_image.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type { CreatePartitionsRequest } from '../protocol/schema/37_create_partitions.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import type { Rights } from '../security/authorizer/rights.ts';
import { MUTATIONS_EXCEEDED, UNLIMITED_MUTATIONS, type MutationQuota } from '../security/quotas/mutation_quota.ts';
import { PartitionState, type PartitionColumns } from '../shared-memory/partition_columns.ts';
import { newPartition } from './new_partition.ts';
import type { ReplicaPlacer } from './replica_placer.ts';

type TopicToGrow = CreatePartitionsRequest['topics'][number];

export interface GrowthOutcome {
  readonly name: string;
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

export interface PlannedGrowth {
  readonly outcomes: readonly GrowthOutcome[];
  readonly records: readonly MetadataRecord[];
}

export interface PartitionCreatorOptions {
  readonly image: MetadataImage;
  /** The state of the partitions in `image`. */
  readonly columns: PartitionColumns;
  /** Has placed nothing yet. */
  readonly placer: ReplicaPlacer;
  readonly metadataVersion: () => number;
  readonly rights: Rights;
  /** Unlimited if left out. */
  readonly mutations?: MutationQuota;
}

/**
 * Plans the new partitions of existing topics (KIP-195). Checks in Kafka's order. Returns records and changes nothing.
 */
export class PartitionCreator {
  readonly #options: PartitionCreatorOptions;

  constructor(options: PartitionCreatorOptions) {
    this.#options = options;
  }

  /** Returns one outcome for each name. */
  plan(topics: readonly TopicToGrow[]): PlannedGrowth {
    /** The requested topics by name. Null if a name occurs more than once. */
    const asked = new Map<string, TopicToGrow | null>();
    for (const topic of topics) asked.set(topic.name, asked.has(topic.name) ? null : topic);
    const outcomes: GrowthOutcome[] = [];
    const records: MetadataRecord[] = [];
    for (const [name, topic] of asked) {
      if (topic === null) {
        outcomes.push({ name, errorCode: ErrorCode.INVALID_REQUEST, errorMessage: 'Duplicate topic name.' });
        continue;
      }
      const decided = this.#decide(topic);
      if (Array.isArray(decided)) for (const record of decided) records.push(record);
      outcomes.push(Array.isArray(decided) ? { name, errorCode: ErrorCode.NONE, errorMessage: null } : decided);
    }
    return { outcomes, records };
  }

  #decide({ name, count, assignments }: TopicToGrow): MetadataRecord[] | GrowthOutcome {
    const reject = (errorCode: ErrorCode, errorMessage: string | null): GrowthOutcome => ({
      name,
      errorCode,
      errorMessage,
    });
    const { image, placer, metadataVersion, rights, mutations = UNLIMITED_MUTATIONS } = this.#options;
    if (!rights.allows(Operation.Alter, Resource.Topic, name)) {
      return reject(ErrorCode.TOPIC_AUTHORIZATION_FAILED, 'Adding partitions needs the permission Alter on the topic.');
    }
    const topic = image.topicByName(name);
    if (topic === undefined) {
      return reject(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'This server does not host this topic-partition.');
    }
    if (topic.isInternal) {
      // The coordinator of a group or transactional id follows from the number of partitions. Its state would be lost.
      return reject(ErrorCode.INVALID_PARTITIONS, `The number of partitions of ${name} cannot change.`);
    }
    const present = topic.partitionCount;
    if (count === present) return reject(ErrorCode.INVALID_PARTITIONS, `Topic already has ${present} partition(s).`);
    if (count < present) {
      const has = `The topic ${name} currently has ${present} partition(s)`;
      return reject(ErrorCode.INVALID_PARTITIONS, `${has}; ${count} would not be an increase.`);
    }
    const additional = count - present;
    if (assignments !== null && assignments.length !== additional) {
      const asked = `Attempted to add ${additional} additional partition(s)`;
      return reject(
        ErrorCode.INVALID_REPLICA_ASSIGNMENT,
        `${asked}, but only ${assignments.length} assignment(s) were specified.`,
      );
    }
    if (!mutations.admits()) return { name, ...MUTATIONS_EXCEEDED };
    const replicationFactor = this.#replicationFactor(topic);
    const places =
      assignments === null
        ? placer.spread(additional, replicationFactor)
        : placer.assign(
            assignments.map(({ brokerIds }) => brokerIds),
            replicationFactor,
          );
    if ('errorCode' in places) return reject(places.errorCode, places.errorMessage);
    mutations.charge(additional);
    const level = metadataVersion();
    return places.map((place, index) => newPartition(topic.id, present + index, place, level));
  }

  /** Returns the number of replicas of the first partition. Those that a reassignment removes do not count. */
  #replicationFactor(topic: TopicImage): number {
    const state = new PartitionState();
    const slot = topic.slotOf(0);
    if (slot < 0 || !this.#options.columns.read(slot, state)) return 1;
    return state.replicas.length - state.removingReplicas.length;
  }
}
