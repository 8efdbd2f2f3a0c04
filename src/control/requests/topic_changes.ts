import { coordinatorTopicSizes } from '../../config/coordinator_topics.ts';
import { DynamicConfig } from '../../config/dynamic_config.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import type { DecidedState, DecisionRejection } from '../../controller/decider.ts';
import { BrokerSpace } from '../../controller/broker_space.ts';
import { PartitionCreator, type PartitionCreatorOptions } from '../../controller/partition_creator.ts';
import { ReplicaPlacer } from '../../controller/replica_placer.ts';
import { TopicCreator, TopicRejection, type PlannedTopic } from '../../controller/topic_creator.ts';
import { namedTopics, TopicDeleter, type NamedTopic } from '../../controller/topic_deleter.ts';
import { kafkaTiering } from '../../controller/tiered_topics.ts';
import type { MetadataRecord } from '../../metadata/records.ts';
import { isCoordinatorTopic } from '../../metadata/topic_image.ts';
import type { Entropy } from '../../port/entropy.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { CreateTopicsRequest, createTopicsResponse } from '../../protocol/schema/19_create_topics.ts';
import type { DeleteTopicsRequest, deleteTopicsResponse } from '../../protocol/schema/20_delete_topics.ts';
import type { CreatePartitionsRequest, createPartitionsResponse } from '../../protocol/schema/37_create_partitions.ts';
import type { Encodable } from '../../protocol/schema_language.ts';
import { Operation, Resource } from '../../security/authorizer/operations.ts';
import type { Rights } from '../../security/authorizer/rights.ts';
import { UNLIMITED_MUTATIONS } from '../../security/quotas/mutation_quota.ts';
import type { PartitionSlots } from '../../shared-memory/partition_table.ts';
import type { ClusterMetadata } from '../cluster_metadata.ts';
import type { Caller } from './controller_link.ts';
import type { QuotaRequests } from './quota_requests.ts';
import type { RequestDecisions } from './request_decisions.ts';

type TopicToCreate = CreateTopicsRequest['topics'][number];
type TopicsResponse = Encodable<typeof createTopicsResponse>;
type TopicResponse = TopicsResponse['topics'][number];
type DeletionsResponse = Encodable<typeof deleteTopicsResponse>;
type GrowthResponse = Encodable<typeof createPartitionsResponse>;

/** An answer that is given as soon as the logs at all its slots are open. */
interface WaitingAnswer {
  slotsLeft: number;
  readonly send: () => void;
}

/**
 * Executes CreateTopics, CreatePartitions and DeleteTopics on the active controller. A creation is answered when the new
 * logs on this node are open, so clients can use these partitions at once. It does not wait for the logs of other nodes.
 */
export class TopicChanges {
  readonly #config: NodeConfig;
  readonly #metadata: ClusterMetadata;
  readonly #decisions: RequestDecisions;
  readonly #quotas: QuotaRequests;
  readonly #entropy: Entropy;
  readonly #slots: PartitionSlots;
  readonly #isGone: (nodeId: number) => boolean;
  readonly #effective: DynamicConfig;
  /** Number of partitions that are decided, but have no slots yet because they are not committed. */
  #partitionsDecided = 0;
  /** By slot. An answer is listed at each of its slots. */
  readonly #waiting = new Map<number, WaitingAnswer[]>();

  constructor(
    config: NodeConfig,
    metadata: ClusterMetadata,
    decisions: RequestDecisions,
    quotas: QuotaRequests,
    entropy: Entropy,
    slots: PartitionSlots,
    isGone: (nodeId: number) => boolean,
  ) {
    this.#config = config;
    this.#metadata = metadata;
    this.#decisions = decisions;
    this.#quotas = quotas;
    this.#entropy = entropy;
    this.#slots = slots;
    this.#isGone = isGone;
    this.#effective = new DynamicConfig(config);
  }

  create({ topics, validateOnly }: CreateTopicsRequest, caller: Caller, answer: (value: TopicsResponse) => void): void {
    const { rights } = caller;
    this.#add(
      validateOnly,
      (state) => {
        const dynamic = state.image.configs.ofBroker(this.#config.nodeId);
        const defaults = this.#effective.effective(dynamic).config.topics;
        const options = this.#options(state, rights);
        const mutations = validateOnly
          ? UNLIMITED_MUTATIONS
          : this.#quotas.mutationsOf(state, caller, STRICT_CREATION_FROM);
        const creator = new TopicCreator({
          ...options,
          mutations,
          defaults: () => defaults,
          entropy: this.#entropy,
          kafkaTiering: kafkaTiering(state.image, this.#config.written),
        });
        const outcomes = creator.plan(topics.map((topic) => this.#withoutGoneReplicas(topic, options)));
        const planned = outcomes.filter((outcome): outcome is PlannedTopic => !(outcome instanceof TopicRejection));
        return {
          // Unlike the outcomes, these keep no records in memory.
          responses: outcomes.map((outcome) => topicResponse(outcome, rights)),
          mutations,
          records: planned.flatMap(({ records }) => records),
          partitions: planned.reduce((sum, { partitions }) => sum + partitions, 0),
          topics: planned.map(({ name }) => name),
        };
      },
      ({ responses, mutations }) => answer({ throttleTimeMs: mutations.throttleMs(), topics: responses }),
      (rejection) => answer({ topics: topics.map(({ name }) => ({ name, ...rejection, configs: [] })) }),
    );
  }

  grow(
    { topics, validateOnly }: CreatePartitionsRequest,
    caller: Caller,
    answer: (value: GrowthResponse) => void,
  ): void {
    this.#add(
      validateOnly,
      (state) => {
        const mutations = validateOnly
          ? UNLIMITED_MUTATIONS
          : this.#quotas.mutationsOf(state, caller, STRICT_GROWTH_FROM);
        const { outcomes, records } = new PartitionCreator({ ...this.#options(state, caller.rights), mutations }).plan(
          topics,
        );
        const grown = outcomes.filter(({ errorCode }) => errorCode === ErrorCode.NONE);
        return { outcomes, mutations, records, partitions: records.length, topics: grown.map(({ name }) => name) };
      },
      ({ outcomes, mutations }) => answer({ throttleTimeMs: mutations.throttleMs(), results: outcomes }),
      (rejection) => answer({ results: topics.map(({ name }) => ({ name, ...rejection })) }),
    );
  }

  delete(request: DeleteTopicsRequest, caller: Caller, answer: (value: DeletionsResponse) => void): void {
    const topics = namedTopics(request);
    if (!this.#config.topics.deletable) return answer({ responses: topics.map(notDeletable) });
    this.#decisions.decide(
      false,
      (state) => {
        const mutations = this.#quotas.mutationsOf(state, caller, STRICT_DELETION_FROM);
        const planned = new TopicDeleter(state.image, caller.rights, mutations).plan(topics);
        return { ...planned, mutations, isRejected: planned.records.length === 0 };
      },
      ({ outcomes, mutations }) => answer({ throttleTimeMs: mutations.throttleMs(), responses: outcomes }),
      (rejection) => answer({ responses: topics.map((topic) => ({ ...topic, ...rejection })) }),
    );
  }

  /** The partition's log was opened, is offline, or was removed. Answers the calls that waited for it. */
  opened(slot: number): void {
    if (!this.#metadata.opening.delete(slot)) return;
    const waiting = this.#waiting.get(slot) ?? [];
    this.#waiting.delete(slot);
    for (const response of waiting) if (--response.slotsLeft === 0) response.send();
  }

  /** Decides to add partitions. Calls `done` when their logs are open. */
  #add<Planned extends Addition>(
    validateOnly: boolean,
    plan: (state: DecidedState) => Planned,
    done: (planned: Planned) => void,
    refused: (rejection: DecisionRejection) => void,
  ): void {
    let partitions = 0;
    this.#decisions.decide(
      validateOnly,
      (state) => {
        const planned = plan(state);
        if (!validateOnly) partitions = planned.partitions;
        this.#partitionsDecided += partitions;
        return { ...planned, isRejected: planned.records.length === 0 };
      },
      (planned) => {
        this.#partitionsDecided -= partitions;
        this.#whenOpen(validateOnly ? [] : planned.topics, () => done(planned));
      },
      (rejection) => {
        this.#partitionsDecided -= partitions;
        refused(rejection);
      },
    );
  }

  /**
   * Lowers the number of replicas of a coordinator's topic by the nodes that are gone. The shard that asks for the topic
   * has counted them, because it does not know the members. No group or transaction would work until they have left.
   */
  #withoutGoneReplicas(topic: TopicToCreate, { image, placer }: PartitionCreatorOptions): TopicToCreate {
    if (!isCoordinatorTopic(topic.name)) return topic;
    if (coordinatorTopicSizes(this.#config)[topic.name].replicationFactor !== null) return topic;
    const gone = [...image.cluster.brokers.keys()].filter(this.#isGone).length;
    const possible = Math.max(1, placer.candidates.length, topic.replicationFactor - gone);
    return { ...topic, replicationFactor: Math.min(topic.replicationFactor, possible) };
  }

  /** What the planners of new partitions need to know. */
  #options({ image, columns, replicaCounts }: DecidedState, rights: Rights): PartitionCreatorOptions {
    const { nodeId, roles, storage } = this.#config;
    const partitionsLeft = this.#slots.freeSlots - this.#partitionsDecided;
    const ownBroker = roles.includes('broker') ? nodeId : null;
    return {
      image,
      columns,
      rights,
      placer: new ReplicaPlacer({
        cluster: image.cluster,
        ownBroker,
        isGone: this.#isGone,
        partitionsLeft,
        space: new BrokerSpace(replicaCounts, storage.hostedPartitionsMax),
        entropy: this.#entropy,
      }),
      metadataVersion: () => image.features.metadataVersion,
    };
  }

  #whenOpen(topics: readonly string[], send: () => void): void {
    const { image, opening } = this.#metadata;
    const rows = topics.flatMap((name) => [...(image.topicByName(name)?.slots ?? [])]);
    const slots = new Set(rows.filter((slot) => opening.has(slot)));
    if (slots.size === 0) return send();
    const response = { slotsLeft: slots.size, send };
    for (const slot of slots) {
      const waiting = this.#waiting.get(slot);
      if (waiting === undefined) this.#waiting.set(slot, [response]);
      else waiting.push(response);
    }
  }
}

/** KIP-599: from these versions on, topics beyond the quota of mutations are rejected. */
const STRICT_CREATION_FROM = 6;
const STRICT_GROWTH_FROM = 3;
const STRICT_DELETION_FROM = 5;

/** New partitions, of new or existing topics. */
interface Addition {
  readonly records: readonly MetadataRecord[];
  readonly partitions: number;
  readonly topics: readonly string[];
}

function topicResponse(outcome: PlannedTopic | TopicRejection, rights: Rights): TopicResponse {
  if (outcome instanceof TopicRejection) {
    const { name, errorCode, message } = outcome;
    return { name, errorCode, errorMessage: message, configs: [] };
  }
  const { name, id, partitions, replicationFactor } = outcome;
  const created = { name, topicId: id, errorCode: ErrorCode.NONE, errorMessage: null, configs: [] };
  // The size of a topic counts among its configs (KIP-525).
  return rights.wouldAllow(Operation.DescribeConfigs, Resource.Topic, name)
    ? { ...created, numPartitions: partitions, replicationFactor }
    : { ...created, topicConfigErrorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED };
}

function notDeletable(topic: NamedTopic): DeletionsResponse['responses'][number] {
  return { ...topic, errorCode: ErrorCode.TOPIC_DELETION_DISABLED, errorMessage: 'Topic deletion is disabled.' };
}
