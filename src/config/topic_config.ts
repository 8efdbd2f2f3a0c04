import { atLeast, type ConfigKey } from './config_key.ts';
import {
  findTopicConfig,
  TOPIC_CONFIGS,
  type TopicBooleanKey,
  type TopicKeyName,
  type TopicListKey,
  type TopicNumberKey,
  type TopicTextKey,
} from './keys.ts';
import { configSuggestion, nearestName, type NameSearch } from './nearest.ts';
import type { CleanupPolicy, CompressionType, TimestampType, TopicConfig, WrittenConfig } from './node_config.ts';
import { configSource, type DynamicConfigs } from './dynamic_configs.ts';
import { parseStoredValue } from './stored_value.ts';
import { configValueText, InvalidValue, parseConfigValue, quoted, type ConfigValue } from './value.ts';
import type { ConfigValues } from './values.ts';
import { assert } from '../base/assert.ts';

/** Why topic configs are rejected, as an error message for the client. */
export class InvalidTopicConfig {
  readonly message: string;

  constructor(message: string) {
    this.message = message;
  }
}

const MS_PER_MINUTE = 60_000;
const MS_PER_HOUR = 3_600_000;

/** Returns the default configs of topics on this node, which come from its `log.*` keys. */
export function topicConfigOfNode(values: ConfigValues): TopicConfig {
  return {
    cleanupPolicy: values.list('log.cleanup.policy') as readonly CleanupPolicy[],
    compressionType: values.text('compression.type') as CompressionType,
    compressionGzipLevel: values.number('compression.gzip.level'),
    compressionLz4Level: values.number('compression.lz4.level'),
    compressionZstdLevel: values.number('compression.zstd.level'),
    deleteRetentionMs: values.number('log.cleaner.delete.retention.ms'),
    fileDeleteDelayMs: values.number('log.segment.delete.delay.ms'),
    flushMessages: values.number('log.flush.interval.messages'),
    flushMs: values.numberOrNull('log.flush.interval.ms') ?? values.number('log.flush.scheduler.interval.ms'),
    indexIntervalBytes: values.number('log.index.interval.bytes'),
    localRetentionBytes: values.number('log.local.retention.bytes'),
    localRetentionMs: values.number('log.local.retention.ms'),
    maxCompactionLagMs: values.number('log.cleaner.max.compaction.lag.ms'),
    maxDecompressedMessageBytes: values.number('max.decompressed.message.bytes'),
    maxMessageBytes: values.number('message.max.bytes'),
    messageTimestampAfterMaxMs: values.number('log.message.timestamp.after.max.ms'),
    messageTimestampBeforeMaxMs: values.number('log.message.timestamp.before.max.ms'),
    messageTimestampType: values.text('log.message.timestamp.type') as TimestampType,
    minCleanableDirtyRatio: values.number('log.cleaner.min.cleanable.ratio'),
    minCompactionLagMs: values.number('log.cleaner.min.compaction.lag.ms'),
    minInsyncReplicas: values.number('min.insync.replicas'),
    preallocate: values.boolean('log.preallocate'),
    producerIdExpirationMs: values.number('producer.id.expiration.ms'),
    remoteStorageEnable: false,
    retentionBytes: values.number('log.retention.bytes'),
    retentionMs: retentionMs(values),
    segmentBytes: values.number('log.segment.bytes'),
    segmentIndexBytes: values.number('log.index.size.max.bytes'),
    segmentJitterMs: values.numberOrNull('log.roll.jitter.ms') ?? values.number('log.roll.jitter.hours') * MS_PER_HOUR,
    segmentMs: values.numberOrNull('log.roll.ms') ?? values.number('log.roll.hours') * MS_PER_HOUR,
    uncleanLeaderElectionEnable: values.boolean('unclean.leader.election.enable'),
    verifiesTransactions: values.boolean('transaction.partition.verification.enable'),
  };
}

/**
 * Returns the default retention time. The key with the smallest unit has priority. Returns -1 (for ever) if negative.
 */
export function retentionMs(values: ConfigValues): number {
  const minutes = values.numberOrNull('log.retention.minutes');
  const ms =
    values.numberOrNull('log.retention.ms') ??
    (minutes === null ? values.number('log.retention.hours') * MS_PER_HOUR : minutes * MS_PER_MINUTE);
  return ms < 0 ? -1 : ms;
}

/**
 * Applies `overrides` (names and texts that a client sent) to the default configs `base`. Rejects unknown names,
 * invalid values, and combinations that Kafka rejects.
 */
export function deriveTopicConfig(
  base: TopicConfig,
  overrides: ReadonlyMap<string, string>,
  search: NameSearch = nearestName,
): TopicConfig | InvalidTopicConfig {
  const { parsed, refused } = parseOverrides(overrides, search, 1, parseConfigValue);
  const [first] = refused;
  if (first !== undefined) return new InvalidTopicConfig(first);
  const config = withTopicValues(base, parsed);
  return checkTopicConfig(config) ?? config;
}

/** The configs of a topic in the metadata, with a message for each stored config that is ignored. */
export interface StoredTopicConfig {
  readonly config: TopicConfig;
  readonly ignored: readonly string[];
}

/**
 * Applies the stored configs of an existing topic to `base`. Unlike `deriveTopicConfig`, it ignores a config that is
 * unknown or invalid, because a newer broker may have written it. The other configs, such as the retention, must still
 * apply.
 */
export function storedTopicConfig(base: TopicConfig, stored: ReadonlyMap<string, string>): StoredTopicConfig {
  const { parsed, refused } = parseOverrides(stored, nearestName, Infinity, parseStoredValue);
  return { config: withTopicValues(base, parsed), ignored: refused };
}

/** Returns `base` with the values in `parsed` replaced. */
export function withTopicValues(base: TopicConfig, parsed: ReadonlyMap<TopicKeyName, ConfigValue>): TopicConfig {
  const number = (name: TopicNumberKey, inherited: number): number => {
    const value = parsed.get(name) ?? inherited;
    assert(typeof value === 'number', 'the config is a number');
    return value;
  };
  const boolean = (name: TopicBooleanKey, inherited: boolean): boolean => {
    const value = parsed.get(name) ?? inherited;
    assert(typeof value === 'boolean', 'the config is a boolean');
    return value;
  };
  const text = <T extends string>(name: TopicTextKey, inherited: T): T => (parsed.get(name) ?? inherited) as T;
  const list = <T extends string>(name: TopicListKey, inherited: readonly T[]): readonly T[] =>
    (parsed.get(name) ?? inherited) as readonly T[];

  return {
    cleanupPolicy: list('cleanup.policy', base.cleanupPolicy),
    compressionType: text('compression.type', base.compressionType),
    compressionGzipLevel: number('compression.gzip.level', base.compressionGzipLevel),
    compressionLz4Level: number('compression.lz4.level', base.compressionLz4Level),
    compressionZstdLevel: number('compression.zstd.level', base.compressionZstdLevel),
    deleteRetentionMs: number('delete.retention.ms', base.deleteRetentionMs),
    fileDeleteDelayMs: number('file.delete.delay.ms', base.fileDeleteDelayMs),
    flushMessages: number('flush.messages', base.flushMessages),
    flushMs: number('flush.ms', base.flushMs),
    indexIntervalBytes: number('index.interval.bytes', base.indexIntervalBytes),
    localRetentionBytes: number('local.retention.bytes', base.localRetentionBytes),
    localRetentionMs: number('local.retention.ms', base.localRetentionMs),
    maxCompactionLagMs: number('max.compaction.lag.ms', base.maxCompactionLagMs),
    maxDecompressedMessageBytes: number('max.decompressed.message.bytes', base.maxDecompressedMessageBytes),
    maxMessageBytes: number('max.message.bytes', base.maxMessageBytes),
    messageTimestampAfterMaxMs: number('message.timestamp.after.max.ms', base.messageTimestampAfterMaxMs),
    messageTimestampBeforeMaxMs: number('message.timestamp.before.max.ms', base.messageTimestampBeforeMaxMs),
    messageTimestampType: text('message.timestamp.type', base.messageTimestampType),
    minCleanableDirtyRatio: number('min.cleanable.dirty.ratio', base.minCleanableDirtyRatio),
    minCompactionLagMs: number('min.compaction.lag.ms', base.minCompactionLagMs),
    minInsyncReplicas: number('min.insync.replicas', base.minInsyncReplicas),
    preallocate: boolean('preallocate', base.preallocate),
    producerIdExpirationMs: base.producerIdExpirationMs,
    remoteStorageEnable: boolean('remote.storage.enable', base.remoteStorageEnable),
    retentionBytes: number('retention.bytes', base.retentionBytes),
    retentionMs: number('retention.ms', base.retentionMs),
    // Kafka's own tests use this internal key for segments below the minimum of `segment.bytes`.
    segmentBytes: number('internal.segment.bytes', number('segment.bytes', base.segmentBytes)),
    segmentIndexBytes: number('segment.index.bytes', base.segmentIndexBytes),
    segmentJitterMs: number('segment.jitter.ms', base.segmentJitterMs),
    segmentMs: number('segment.ms', base.segmentMs),
    uncleanLeaderElectionEnable: boolean('unclean.leader.election.enable', base.uncleanLeaderElectionEnable),
    verifiesTransactions: base.verifiesTransactions,
  };
}

interface ParsedOverrides {
  readonly parsed: ReadonlyMap<TopicKeyName, ConfigValue>;
  readonly refused: readonly string[];
}

function parseOverrides(
  overrides: ReadonlyMap<string, string>,
  search: NameSearch,
  refusedMax: number,
  parse: typeof parseConfigValue,
): ParsedOverrides {
  const parsed = new Map<TopicKeyName, ConfigValue>();
  const refused: string[] = [];
  for (const [name, text] of overrides) {
    if (refused.length === refusedMax) break;
    const key = findTopicConfig(name);
    const value = key === null ? null : parse(withOwnBounds(key), text);
    if (key === null) refused.push(`Unknown topic config name: ${quoted(name)}${suggestion(name, search)}`);
    else if (value instanceof InvalidValue) {
      refused.push(`Invalid value ${quoted(text)} for configuration ${name}: it ${value.requirement}`);
    } else parsed.set(name as TopicKeyName, value);
  }
  return { parsed, refused };
}

/** Kafka's definition allows any `internal.segment.bytes`, but a log needs a positive size. */
function withOwnBounds(key: ConfigKey): ConfigKey {
  return key.name === 'internal.segment.bytes' ? { ...key, allowed: atLeast(1) } : key;
}

/** Returns the end of a sentence about an unknown name. Many people write the name of the broker's config. */
function suggestion(name: string, search: NameSearch): string {
  const names = TOPIC_CONFIGS.map((key) => key.name);
  const nearest = findTopicConfig(name.replace(/^log\./, ''))?.name ?? search(name, names);
  return configSuggestion(name, nearest);
}

function checkTopicConfig(config: TopicConfig): InvalidTopicConfig | null {
  if (config.minCompactionLagMs > config.maxCompactionLagMs) {
    return new InvalidTopicConfig(
      `min.compaction.lag.ms (${config.minCompactionLagMs}) must not be above max.compaction.lag.ms ` +
        `(${config.maxCompactionLagMs})`,
    );
  }
  return null;
}

/** The default of a topic config on this node, and its source. */
export interface InheritedConfig {
  /** The value in the unit of the topic config. Null if it is unset or secret. */
  readonly text: string | null;
  /** One of `configSource`. */
  readonly source: number;
}

/**
 * Returns the default of every topic config as text, for DescribeConfigs. Each comes from the source with the highest
 * priority: configs in the metadata, the static configuration (`NodeConfig.written`), or Kafka's defaults.
 */
export function inheritedTopicConfigs(
  written: readonly WrittenConfig[],
  dynamic: DynamicConfigs,
): ReadonlyMap<TopicKeyName, InheritedConfig> {
  const texts = new Map(written.map(({ name, text }) => [name, text]));
  const layers = [
    { source: configSource.broker, settings: dynamic.node },
    { source: configSource.clusterDefault, settings: dynamic.cluster },
    { source: configSource.file, settings: texts },
  ];
  const inherited = new Map<TopicKeyName, InheritedConfig>();
  for (const setting of TOPIC_CONFIGS) {
    inherited.set(setting.name as TopicKeyName, inheritedConfig(setting, layers));
  }
  return inherited;
}

function inheritedConfig(
  setting: ConfigKey,
  layers: readonly { readonly source: number; readonly settings: ReadonlyMap<string, string | null> }[],
): InheritedConfig {
  for (const { source, settings } of layers) {
    const nodeKey = setting.synonyms.find((name) => settings.has(name));
    if (nodeKey === undefined) continue;
    const text = settings.get(nodeKey) ?? null;
    return { text: text === null ? null : configValueText(setting, inTopicUnit(nodeKey, text)), source };
  }
  return { text: setting.default, source: configSource.builtIn };
}

function inTopicUnit(nodeKey: string, text: string): string {
  const unit = nodeKey.endsWith('.hours') ? MS_PER_HOUR : nodeKey.endsWith('.minutes') ? MS_PER_MINUTE : null;
  if (unit === null) return text.trim();
  const value = Number(text);
  return String(value < 0 ? -1 : value * unit);
}
