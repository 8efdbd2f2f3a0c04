import { type BrokerRow, type ConfigKey, type ConfigType, type RareColumns, type TopicRow } from './config_key.ts';
import { EFFECTS, TOPIC_EFFECTS } from './effects.ts';
import { AUTHORIZER_EFFECTS, AUTHORIZER_KEYS } from './keys/authorizer.ts';
import { CLIENT_METRICS_EFFECTS, CLIENT_METRICS_KEYS } from './keys/client_metrics.ts';
import { GROUP_CONFIG_EFFECTS, GROUP_CONFIG_KEYS } from './keys/group_config.ts';
import { MILLRACE_EFFECTS, MILLRACE_KEYS } from './keys/millrace.ts';
import { TELEMETRY_EFFECTS, TELEMETRY_KEYS } from './keys/telemetry.ts';
import { STORED_EFFECTS, STORED_KEYS } from './keys/replication.ts';
import { TOPIC_KEYS } from './keys/topic.ts';
import { KAFKA_KEYS } from './kafka_keys.ts';

type KafkaRow = (typeof KAFKA_KEYS)[number];
type NodeRow =
  | KafkaRow
  | (typeof AUTHORIZER_KEYS)[number]
  | (typeof STORED_KEYS)[number]
  | (typeof MILLRACE_KEYS)[number]
  | (typeof TELEMETRY_KEYS)[number];
type AnyTopicRow = (typeof TOPIC_KEYS)[number];
type NamesOfType<Row, T extends ConfigType> = Row extends readonly [infer Name extends string, T, ...unknown[]]
  ? Name
  : never;

export type NodeKeyName = NodeRow[0];
export type TopicKeyName = AnyTopicRow[0];
type NumberType = 'INT' | 'SHORT' | 'LONG' | 'DOUBLE';
type TextType = 'STRING' | 'CLASS' | 'PASSWORD';

/** Key names by the type of their values. Reading a key with the accessor of another type does not compile. */
export type NumberKey = NamesOfType<NodeRow, NumberType>;
export type BooleanKey = NamesOfType<NodeRow, 'BOOLEAN'>;
export type ListKey = NamesOfType<NodeRow, 'LIST'>;
export type TextKey = NamesOfType<NodeRow, TextType>;
export type TopicNumberKey = NamesOfType<AnyTopicRow, NumberType>;
export type TopicBooleanKey = NamesOfType<AnyTopicRow, 'BOOLEAN'>;
export type TopicListKey = NamesOfType<AnyTopicRow, 'LIST'>;
export type TopicTextKey = NamesOfType<AnyTopicRow, TextType>;

/** Every key of a node, Kafka's and Millrace's own, sorted by name. */
export const NODE_KEYS: readonly ConfigKey[] = [
  ...KAFKA_KEYS.map((row) => nodeKey(row, EFFECTS[row[0]] ?? null)),
  ...AUTHORIZER_KEYS.map((row) => nodeKey(row, AUTHORIZER_EFFECTS[row[0]])),
  ...MILLRACE_KEYS.map((row) => nodeKey(row, MILLRACE_EFFECTS[row[0]])),
  ...TELEMETRY_KEYS.map((row) => nodeKey(row, TELEMETRY_EFFECTS[row[0]])),
].sort(byName);

/** Every topic config, sorted by name. The synonyms are the broker keys that supply its default. */
export const TOPIC_CONFIGS: readonly ConfigKey[] = TOPIC_KEYS.map((row) =>
  topicKey(row, TOPIC_EFFECTS[row[0]] ?? null),
).sort(byName);

/** Every group config, sorted by name. The synonym is the broker key that supplies its default, and has the same effect. */
export const GROUP_CONFIGS: readonly ConfigKey[] = GROUP_CONFIG_KEYS.map((row) =>
  topicKey(row, (row[5].length === 1 ? EFFECTS[row[5][0]] : GROUP_CONFIG_EFFECTS[row[0]]) ?? null),
).sort(byName);

/** Every config of client metrics subscriptions (KIP-714), sorted by name. */
export const CLIENT_METRICS_CONFIGS: readonly ConfigKey[] = CLIENT_METRICS_KEYS.map((row) =>
  topicKey(row, CLIENT_METRICS_EFFECTS[row[0]]),
).sort(byName);

const dynamicKeysByName = new Map(STORED_KEYS.map((row) => [row[0] as string, nodeKey(row, STORED_EFFECTS[row[0]])]));
const nodeKeysByName = new Map(NODE_KEYS.map((key) => [key.name, key]));
const topicConfigsByName = new Map(TOPIC_CONFIGS.map((key) => [key.name, key]));
const groupConfigsByName = new Map(GROUP_CONFIGS.map((key) => [key.name, key]));

export function findNodeKey(name: string): ConfigKey | null {
  return nodeKeysByName.get(name) ?? null;
}

/** Also finds the keys that a broker can only have in the metadata. */
export function findDynamicKey(name: string): ConfigKey | null {
  return findNodeKey(name) ?? dynamicKeysByName.get(name) ?? null;
}

export function findTopicConfig(name: string): ConfigKey | null {
  return topicConfigsByName.get(name) ?? null;
}

export function findGroupConfig(name: string): ConfigKey | null {
  return groupConfigsByName.get(name) ?? null;
}

export function findClientMetricsConfig(name: string): ConfigKey | null {
  return CLIENT_METRICS_CONFIGS.find((key) => key.name === name) ?? null;
}

function nodeKey(row: BrokerRow, effect: string | null): ConfigKey {
  const rare: RareColumns = row[6] ?? {};
  return {
    name: row[0],
    type: row[1],
    default: row[2],
    allowed: row[3],
    importance: row[4],
    updateMode: row[5],
    synonyms: rare.synonyms ?? [row[0]],
    internal: rare.internal ?? false,
    isSensitive: rare.isSensitive ?? row[1] === 'PASSWORD',
    effect,
  };
}

function topicKey(row: TopicRow, effect: string | null): ConfigKey {
  const rare: RareColumns = row[6] ?? {};
  return {
    name: row[0],
    type: row[1],
    default: row[2],
    allowed: row[3],
    importance: row[4],
    updateMode: 'cluster-wide',
    synonyms: row[5],
    internal: rare.internal ?? false,
    isSensitive: rare.isSensitive ?? row[1] === 'PASSWORD',
    effect,
  };
}

function byName(a: ConfigKey, b: ConfigKey): number {
  return a.name < b.name ? -1 : 1;
}
