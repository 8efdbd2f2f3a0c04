import type { ConfigKey, ConfigType } from '../config/config_key.ts';
import { configSource, type DynamicConfigs } from '../config/dynamic_configs.ts';
import {
  CLIENT_METRICS_CONFIGS,
  findNodeKey,
  GROUP_CONFIGS,
  NODE_KEYS,
  TOPIC_CONFIGS,
  type TopicKeyName,
} from '../config/keys.ts';
import { findBrokerKey } from '../config/listener_keys.ts';
import type { WrittenConfig } from '../config/node_config.ts';
import { isSecretUrl } from '../config/oauth_endpoint.ts';
import { DEFAULT_REPLICAS_KEY, STORED_REPLICAS_KEY } from '../config/replica_defaults.ts';
import { inheritedTopicConfigs } from '../config/topic_config.ts';
import { configValueText } from '../config/value.ts';

/** A config as DescribeConfigs reports it. */
export interface DescribedConfig {
  readonly name: string;
  /** Null if the config has no value or its value is secret. */
  readonly value: string | null;
  readonly readOnly: boolean;
  readonly configSource: number;
  readonly isSensitive: boolean;
  /** All values that the config has in different places. The first one is in force. */
  readonly synonyms: readonly Synonym[];
  readonly configType: number;
  readonly documentation: string | null;
}

interface Synonym {
  readonly name: string;
  readonly value: string | null;
  readonly source: number;
}

/** A topic's config, as it is described for topics that do not override it. */
interface InheritedByTopics {
  readonly key: ConfigKey;
  readonly inherited: DescribedConfig;
}

/**
 * Describes the configs of topics, brokers, groups and subscriptions, and where each value comes from, as Apache Kafka
 * does (KIP-226). Made for one request, from the configs in force at that moment.
 */
export class ConfigDescriptions {
  readonly #writtenConfigs: readonly WrittenConfig[];
  readonly #written: ReadonlyMap<string, string | null>;
  readonly #dynamic: DynamicConfigs;
  /** The configs that all topics inherit. Computed once, because a request may name thousands of topics. */
  #inheritedByTopics: readonly InheritedByTopics[] | null = null;
  /** Values that configs of topics and groups fall back to. Also computed once. */
  readonly #inheritedSynonyms = new Map<ConfigKey, readonly Synonym[]>();

  constructor(written: readonly WrittenConfig[], dynamic: DynamicConfigs) {
    this.#writtenConfigs = written;
    const texts = new Map(written.map(({ name, text }) => [name, text]));
    // Both names stand for the same number.
    const nodeId = texts.get(NODE_ID);
    if (nodeId !== undefined && !texts.has(BROKER_ID)) texts.set(BROKER_ID, nodeId);
    this.#written = texts;
    this.#dynamic = dynamic;
  }

  /** Describes all configs of a topic. `own` are those set for the topic itself. */
  ofTopic(own: ReadonlyMap<string, string>): DescribedConfig[] {
    this.#inheritedByTopics ??= this.#describeInherited();
    const described: DescribedConfig[] = [];
    for (const { key, inherited } of this.#inheritedByTopics) {
      const { name } = key;
      const text = own.get(name);
      if (text === undefined) {
        if (!key.internal) described.push(inherited);
        continue;
      }
      const value = configValueText(key, text);
      const source = configSource.topic;
      const synonyms = [{ name, value, source }, ...inherited.synonyms];
      described.push({ ...plain(key, value), configSource: source, synonyms });
    }
    return described;
  }

  #describeInherited(): readonly InheritedByTopics[] {
    const entries = inheritedTopicConfigs(this.#writtenConfigs, this.#dynamic);
    return TOPIC_CONFIGS.map((key) => {
      const { text, source } = entries.get(key.name as TopicKeyName)!;
      const synonyms = this.#synonymsOf(key);
      return { key, inherited: { ...plain(key, text), configSource: source, synonyms } };
    });
  }

  /**
   * Describes all configs of this node, including those of single listeners and those that this build does not know.
   */
  ofNode(): DescribedConfig[] {
    const described: DescribedConfig[] = [];
    for (const key of NODE_KEYS) {
      const entry = this.#ofBrokerKey(key);
      if (!key.internal || entry.configSource !== configSource.builtIn) described.push(entry);
    }
    const { node, cluster } = this.#dynamic;
    for (const name of new Set([...node.keys(), ...cluster.keys(), ...this.#written.keys()])) {
      if (findNodeKey(name) !== null) continue;
      const key = findBrokerKey(name);
      const source = node.has(name) ? configSource.broker : configSource.clusterDefault;
      described.push(key === null ? unknownConfig(name, source) : this.#ofBrokerKey(key));
    }
    return described;
  }

  #ofBrokerKey(key: ConfigKey): DescribedConfig {
    const synonyms = this.#sources(key.name);
    const [strongest] = synonyms;
    return {
      ...plain(key, strongest === undefined ? key.default : strongest.value),
      isSensitive: key.isSensitive || this.#written.get(key.name) === null || strongest?.value === null,
      readOnly: key.updateMode === 'read-only',
      configSource: strongest?.source ?? configSource.builtIn,
      synonyms,
    };
  }

  /** Describes only the configs that were changed for all brokers. */
  ofAllBrokers(): DescribedConfig[] {
    return [...this.#dynamic.cluster].map(([name, text]) => {
      const key = findBrokerKey(name);
      if (key === null) return unknownConfig(name, configSource.clusterDefault);
      const isHidden = key.isSensitive || isSecretUrl(name, text);
      const value = isHidden ? null : configValueText(key, text);
      return {
        ...plain(key, value),
        isSensitive: isHidden,
        readOnly: key.updateMode === 'read-only',
        configSource: configSource.clusterDefault,
        synonyms: [{ name, value, source: configSource.clusterDefault }],
      };
    });
  }

  ofGroup(own: ReadonlyMap<string, string>): DescribedConfig[] {
    return GROUP_CONFIGS.filter(({ internal, name }) => !internal || own.has(name)).map((key) => {
      const { name } = key;
      const ownText = own.get(name);
      // A group's config falls back to the node's config of another name, if there is one.
      const inherited =
        key.synonyms.length > 0 ? this.#synonymsOf(key) : [{ name, value: key.default, source: configSource.builtIn }];
      const value = ownText === undefined ? inherited[0]!.value : configValueText(key, ownText);
      const ownSynonym = { name, value, source: configSource.group };
      return {
        ...plain(key, value),
        configSource: ownText === undefined ? inherited[0]!.source : configSource.group,
        synonyms: ownText === undefined ? inherited : [ownSynonym, ...inherited],
      };
    });
  }

  ofClientMetrics(own: ReadonlyMap<string, string>): DescribedConfig[] {
    return CLIENT_METRICS_CONFIGS.map((key) => {
      const { name } = key;
      const text = own.get(name);
      if (text === undefined) return plain(key, key.default);
      const value = configValueText(key, text);
      const source = configSource.clientMetrics;
      return { ...plain(key, value), configSource: source, synonyms: [{ name, value, source }] };
    });
  }

  /**
   * Returns the node's values that a config falls back to, under the name of the first broker config among its
   * synonyms.
   */
  #synonymsOf(key: ConfigKey): readonly Synonym[] {
    const known = this.#inheritedSynonyms.get(key);
    if (known !== undefined) return known;
    const [first] = key.synonyms;
    const synonyms = first === undefined ? [] : this.#sources(first);
    this.#inheritedSynonyms.set(key, synonyms);
    return synonyms;
  }

  /**
   * Returns the values of a node's config and of its synonyms, highest priority first. Like Kafka, starts with the
   * first value that is set under the config's own name, and leaves out those before it.
   */
  #sources(name: string): Synonym[] {
    const keys = (findBrokerKey(name)?.synonyms ?? []).map((synonym) => findBrokerKey(synonym)!);
    const sources: Synonym[] = [];
    const add = (key: ConfigKey, text: string | null | undefined, source: number): void => {
      if (text === undefined) return;
      const isHidden = text === null || key.isSensitive || isSecretUrl(key.name, text);
      sources.push({ name: key.name, value: isHidden ? null : configValueText(key, text), source });
    };
    for (const key of keys) add(key, this.#dynamic.node.get(key.name), configSource.broker);
    for (const key of keys) add(key, this.#dynamic.cluster.get(key.name), configSource.clusterDefault);
    for (const key of keys) add(key, this.#written.get(key.name), configSource.file);
    if (name === DEFAULT_REPLICAS_KEY) sources.push(...this.#sources(STORED_REPLICAS_KEY));
    for (const key of keys) add(key, key.default ?? undefined, configSource.builtIn);
    const own = name === DEFAULT_REPLICAS_KEY ? 0 : sources.findIndex((source) => source.name === name);
    return own < 0 ? [] : sources.slice(own);
  }
}

function plain(key: ConfigKey, value: string | null): DescribedConfig {
  return {
    name: key.name,
    value: key.isSensitive ? null : value,
    readOnly: false,
    isSensitive: key.isSensitive,
    configSource: configSource.builtIn,
    synonyms: [],
    configType: TYPES[key.type],
    documentation: key.effect ?? WITHOUT_EFFECT,
  };
}

/**
 * Describes a config that this build does not know. The metadata may contain such names, and their values may be
 * secret.
 */
function unknownConfig(name: string, source: number): DescribedConfig {
  return {
    name,
    value: null,
    readOnly: true,
    isSensitive: true,
    configSource: source,
    synonyms: [{ name, value: null, source }],
    configType: 0,
    documentation: null,
  };
}

const NODE_ID = 'node.id';
const BROKER_ID = 'broker.id';

/** `DescribeConfigsResponse.ConfigType` on the wire (KIP-569). */
const TYPES: Readonly<Record<ConfigType, number>> = {
  BOOLEAN: 1,
  STRING: 2,
  INT: 3,
  SHORT: 4,
  LONG: 5,
  DOUBLE: 6,
  LIST: 7,
  CLASS: 8,
  PASSWORD: 9,
};

const WITHOUT_EFFECT = 'Known from Apache Kafka. Without effect in Millrace.';
