import { DynamicConfig } from '../config/dynamic_config.ts';
import type { NodeConfig, TopicConfig } from '../config/node_config.ts';
import { storedTopicConfig } from '../config/topic_config.ts';
import type { BrokerImage } from '../metadata/cluster_image.ts';
import type { MetadataImage } from '../metadata/metadata_image.ts';
import type { TopicImage } from '../metadata/topic_image.ts';
import { PartitionState, type PartitionColumns, type PartitionValues } from '../shared-memory/partition_columns.ts';
import type { Uuid } from '../base/uuid.ts';

/** A partition and its state, the input of the controller's decisions. */
export interface PartitionOfTopic {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly state: PartitionValues;
}

/** The part of a broker's registration on which leaders and epochs depend. */
export type BrokerState = Pick<
  BrokerImage,
  'incarnationId' | 'epoch' | 'isFenced' | 'isInControlledShutdown' | 'logDirectories' | 'cordonedLogDirectories'
>;

/** A read-only view of the cluster, from which the controller makes its decisions. */
export interface ClusterView {
  /** Level of `metadata.version`. */
  readonly metadataVersion: number;
  /** The finalized level of a feature. 0 if it is switched off. */
  featureLevel(feature: string): number;
  broker(brokerId: number): BrokerState | undefined;
  /** All partitions of the cluster, topic by topic, in the order of their indexes. */
  partitions(): Iterable<PartitionOfTopic>;
  /** The partitions whose leader fulfils the condition. −1 stands for no leader. */
  partitionsLedBy(isWanted: (leader: number) => boolean): Iterable<PartitionOfTopic>;
  /** The configs of a topic, with all defaults applied. */
  topicConfig(topic: string): TopicConfig;
}

/** A view of the metadata image. Create a new one for each decision, because it caches the configs of topics. */
export class ImageView implements ClusterView {
  readonly #image: MetadataImage;
  readonly #columns: PartitionColumns;
  readonly #config: NodeConfig;
  #defaults: TopicConfig | null = null;
  readonly #topicConfigs = new Map<string, TopicConfig>();

  /** @param config the static configuration of this node, on which the defaults of topics are based */
  constructor(image: MetadataImage, columns: PartitionColumns, config: NodeConfig) {
    this.#image = image;
    this.#columns = columns;
    this.#config = config;
  }

  get metadataVersion(): number {
    return this.#image.features.metadataVersion;
  }

  featureLevel(feature: string): number {
    return this.#image.features.level(feature);
  }

  broker(brokerId: number): BrokerState | undefined {
    return this.#image.cluster.brokers.get(brokerId);
  }

  partitions(): Iterable<PartitionOfTopic> {
    return this.partitionsLedBy(() => true);
  }

  partitionsLedBy(isWanted: (leader: number) => boolean): Iterable<PartitionOfTopic> {
    return this.#partitionsAt((slot) => isWanted(this.#columns.leaderOf(slot)));
  }

  /** Names the partitions that have several replicas and no leader. Much cheaper than reading their states. */
  replicatedWithoutLeader(): Pick<PartitionOfTopic, 'topicId' | 'partition'>[] {
    const found = [];
    const replicas: number[] = [];
    for (const { id: topicId, slots } of this.#image.topics()) {
      for (let partition = 0; partition < slots.length; partition++) {
        const slot = slots[partition]!;
        if (slot < 0 || this.#columns.leaderOf(slot) >= 0) continue;
        this.#columns.readReplicas(slot, replicas);
        if (replicas.length > 1) found.push({ topicId, partition });
      }
    }
    return found;
  }

  /** The partitions whose first replica is not the leader. */
  partitionsWithoutPreferredLeader(): Iterable<PartitionOfTopic> {
    return this.#partitionsAt((slot) => !this.#columns.hasPreferredLeader(slot));
  }

  /** The partitions to which replicas are being added, or from which they are being removed. */
  reassigningPartitions(): Iterable<PartitionOfTopic> {
    return this.#partitionsAt((slot) => this.#columns.isReassigning(slot));
  }

  /** Calls `visit` with the replicas of each partition, in an array that is used again. Much cheaper than `partitions`. */
  visitReplicas(
    visit: (topic: TopicImage, partition: number, replicas: readonly number[], leader: number) => void,
  ): void {
    const replicas: number[] = [];
    for (const topic of this.#image.topics()) {
      const { slots } = topic;
      for (let partition = 0; partition < slots.length; partition++) {
        const slot = slots[partition]!;
        if (slot < 0) continue;
        this.#columns.readReplicas(slot, replicas);
        visit(topic, partition, replicas, this.#columns.leaderOf(slot));
      }
    }
  }

  /** Returns the ids of all brokers with replicas, registered or not. Visits every partition. */
  idsWithReplicas(): Set<number> {
    const ids = new Set<number>();
    this.visitReplicas((_topic, _partition, replicas) => {
      for (const id of replicas) ids.add(id);
    });
    return ids;
  }

  /** How many replicas each broker can have, if all have the same `millrace.partitions.max` as this node. */
  get replicasMax(): number {
    return this.#config.storage.hostedPartitionsMax;
  }

  get brokers(): ReadonlyMap<number, BrokerImage> {
    return this.#image.cluster.brokers;
  }

  topics(): Iterable<TopicImage> {
    return this.#image.topics();
  }

  topicById(id: Uuid): TopicImage | undefined {
    return this.#image.topicById(id);
  }

  topicByName(name: string): TopicImage | undefined {
    return this.#image.topicByName(name);
  }

  /** Returns a partition of a topic, or null if it does not exist. */
  partition(topic: TopicImage | undefined, partition: number): PartitionOfTopic | null {
    const slot = topic?.slotOf(partition) ?? -1;
    const state = new PartitionState();
    if (slot < 0 || !this.#columns.read(slot, state)) return null;
    return { topic: topic!.name, topicId: topic!.id, partition, state };
  }

  *#partitionsAt(isWanted: (slot: number) => boolean): Iterable<PartitionOfTopic> {
    for (const topic of this.#image.topics()) {
      const { slots } = topic;
      for (let partition = 0; partition < slots.length; partition++) {
        const slot = slots[partition]!;
        if (slot < 0 || !isWanted(slot)) continue;
        const found = this.partition(topic, partition);
        if (found !== null) yield found;
      }
    }
  }

  topicConfig(topic: string): TopicConfig {
    let topicConfig = this.#topicConfigs.get(topic);
    if (topicConfig === undefined) {
      const stored = this.#image.topicByName(topic)?.configs ?? new Map<string, string>();
      this.#defaults ??= this.#defaultsOfTopics();
      topicConfig = stored.size === 0 ? this.#defaults : storedTopicConfig(this.#defaults, stored).config;
      this.#topicConfigs.set(topic, topicConfig);
    }
    return topicConfig;
  }

  #defaultsOfTopics(): TopicConfig {
    const dynamic = this.#image.configs.ofBroker(this.#config.nodeId);
    return new DynamicConfig(this.#config).effective(dynamic).config.topics.config;
  }
}
