import { isTlsOrLoginKey, readListenerKey } from '../config/listener_keys.ts';
import { configSuggestion, nearestName } from '../config/nearest.ts';
import { STORED_REPLICAS_KEY } from '../config/replica_defaults.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  describeConfigsRequest,
  describeConfigsResponse,
  type DescribeConfigsResponse,
} from '../protocol/schema/32_describe_configs.ts';
import {
  incrementalAlterConfigsRequest,
  incrementalAlterConfigsResponse,
  type IncrementalAlterConfigsRequest,
} from '../protocol/schema/44_incremental_alter_configs.ts';
import { accepted, AdminError, orFailure, rejectionOf } from './admin_error.ts';
import { fencedNodes, gatherFromBrokers, registeredBroker } from './brokers.ts';
import type { ClusterClient } from './cluster_client.ts';
import { configDangers } from './config_dangers.ts';
import { checkedName, type PartitionState } from './partitions.ts';
import type { MissingNode } from './shapes/common.ts';
import type { ChangedConfigs, ConfigChange, ConfigEntry } from './shapes/configs.ts';
import { withinLimit } from './text_limit.ts';
import { tlsListeners } from './tls_listeners.ts';

/** A `nodeId` of null stands for the defaults of all brokers. */
export type ConfigOwner = { readonly topic: string } | { readonly group: string } | { readonly nodeId: number | null };

/** Returns the configs in the order of their names. */
export async function describeConfigs(cluster: ClusterClient, owner: ConfigOwner): Promise<ConfigEntry[]> {
  const resources = [{ ...resourceOf(owner), configurationKeys: null }];
  const { results } = await cluster.ask(await brokerFor(cluster, owner), DESCRIBE, { resources });
  return entriesOf(accepted(results[0]!, ownerText(owner)));
}

/** Returns a few configs of many topics. It leaves out the topics that are gone, or whose configs the user may not see. */
export async function topicConfigs(
  cluster: ClusterClient,
  topics: Iterable<string>,
  keys: readonly string[] | null,
  nodeId?: number,
): Promise<Map<string, ConfigEntry[]>> {
  const resources = Array.from(new Set(topics), (topic) => ({ ...resourceOf({ topic }), configurationKeys: keys }));
  const { results } = await (nodeId === undefined
    ? cluster.askAny(DESCRIBE, { resources })
    : cluster.ask(nodeId, DESCRIBE, { resources }));
  const visible = results.filter(({ errorCode }) => !INVISIBLE.includes(errorCode));
  return new Map(visible.map((one) => [one.resourceName, entriesOf(accepted(one, `topic ${one.resourceName}`))]));
}

/**
 * Asks brokers for their own values of some topic configs, because their defaults can differ. Returns a look-up, which gives
 * null if the broker has not answered, or the user may not see the value.
 *
 * @param silent the brokers that are not asked
 */
export async function topicConfigsAt(
  cluster: ClusterClient,
  places: readonly { readonly nodeId: number; readonly topic: string }[],
  keys: readonly string[],
  silent: readonly MissingNode[],
): Promise<(nodeId: number, topic: string, key: string) => string | null> {
  const byBroker = Map.groupBy(places, ({ nodeId }) => nodeId);
  for (const { nodeId } of silent) byBroker.delete(nodeId);
  const { answers } = await cluster.gather(new Set(byBroker.keys()), async (nodeId) => {
    const topics = byBroker.get(nodeId)!.map(({ topic }) => topic);
    return [nodeId, await topicConfigs(cluster, topics, keys, nodeId)] as const;
  });
  const views = new Map(answers);
  return (nodeId, topic, key) => {
    const entries = views.get(nodeId)?.get(topic);
    return entries?.find(({ name }) => name === key)?.value ?? null;
  };
}

/** Returns the values of `keys` for each partition, as `topicConfigsAt` finds them at its leader. */
export async function leaderConfigs(
  cluster: ClusterClient,
  partitions: readonly PartitionState[],
  keys: readonly string[],
  silent: readonly MissingNode[] = [],
): Promise<(string | null)[][]> {
  const places = partitions.flatMap(({ topic, leader }) => (leader === null ? [] : { nodeId: leader, topic }));
  const valueOf = await topicConfigsAt(cluster, places, keys, silent);
  return partitions.map(({ topic, leader }) => keys.map((key) => valueOf(leader ?? -1, topic, key)));
}

/**
 * Changes configs that a user has typed. Brokers accept unknown names, because of plug-ins, so it warns of those.
 *
 * @param confirm is called before a valid change that can do lasting harm, and rejects to prevent it
 */
export async function alterConfigs(
  cluster: ClusterClient,
  owner: ConfigOwner,
  change: ConfigChange,
  confirm?: (dangers: readonly string[]) => Promise<void>,
): Promise<ChangedConfigs> {
  const { unset = [], dryRun = false } = change;
  const set = Object.keys(change.set ?? {});
  // The defaults of all brokers list only what is set, so one broker tells the names.
  const isDefault = 'nodeId' in owner && owner.nodeId === null;
  const teller = isDefault ? { nodeId: (await cluster.metadata([])).brokers[0]?.nodeId ?? null } : owner;
  const before = await orFailure(describeConfigs(cluster, teller));
  const ineffective = isDefault
    ? await overrideWarnings(cluster, set, unset)
    : await kafkaSecurityWarnings(cluster, owner, set);
  const topic = 'topic' in owner ? checkedName(owner.topic) : null;
  const dangers = isDefault || topic !== null ? await configDangers(cluster, topic, change) : [];
  if (confirm && dangers.length > 0 && !dryRun) {
    await writeConfigs(cluster, owner, { ...change, dryRun: true });
    await confirm(dangers);
  }
  await writeConfigs(cluster, owner, change);
  if (before instanceof AdminError) return { set, unset, dryRun, warnings: [...dangers, ...ineffective] };
  const names = new Set(before.map(({ name }) => name));
  // Brokers list this default only while it is set.
  if ('nodeId' in owner) names.add(STORED_REPLICAS_KEY);
  // A listener's config is listed once it is set, and can be unset only in that spelling.
  const unknown = [...set.filter((name) => readListenerKey(name) === null), ...unset].filter(
    (name) => !names.has(name) && !UNLISTED.test(name),
  );
  const warnings = unknown.slice(0, WARNINGS_MAX).map((name) => {
    const nearest = nearestName(name, names);
    return `the broker lists no config ${name}, so this may have no effect${configSuggestion(name, nearest)}`;
  });
  // Other brokers than the one that was asked can have other listeners.
  const listeners = isDefault ? null : before.find(({ name }) => name === 'listeners')?.value;
  if (listeners) warnings.push(...listenerWarnings(set, listeners));
  if (!isDefault) warnings.push(...unsetWarnings(owner, unset, before));
  if ('nodeId' in owner) {
    warnings.push(...prefixWarnings([...set, ...unset], before), ...clientAuthWarnings(change, before));
  }
  return { set, unset, dryRun, warnings: [...dangers, ...warnings, ...ineffective] };
}

/** Warns of inherited values. Brokers accept their removal and keep them, so a short retention would go on deleting records. */
function unsetWarnings(owner: ConfigOwner, unset: readonly string[], present: readonly ConfigEntry[]): string[] {
  const origins: Partial<Record<ConfigEntry['source'], string>> = {
    static: "the broker's start file",
    cluster: 'the defaults of all brokers',
    ...(!('nodeId' in owner) && { broker: 'a config of the broker' }),
  };
  return present
    .filter(({ name, source }) => source in origins && unset.includes(name))
    .map(
      ({ name, source }) =>
        `${name} stays as it is, because it comes from ${origins[source]}; set another value instead`,
    );
}

/** Warns of listeners that have their own value of a changed TLS config. One with its own trust store would keep its clients. */
function prefixWarnings(names: readonly string[], present: readonly ConfigEntry[]): string[] {
  const changed = new Set(names.filter((name) => name.includes('ssl.')));
  return present
    .filter(({ name }) => !changed.has(name) && changed.has(readListenerKey(name)?.base.name ?? name))
    .map(({ name }) => `${name} stays as it is, and overrides the config without that prefix`);
}

/** Warns of listeners with SASL, which ask for certificates only by a config with their own prefix (KIP-684). */
function clientAuthWarnings({ set = {}, unset = [] }: ConfigChange, present: readonly ConfigEntry[]): string[] {
  if (!/req/i.test(set['ssl.client.auth'] ?? '')) return [];
  const kept = present.map(({ name }) => name).filter((name) => !unset.includes(name));
  const names = new Set([...kept, ...Object.keys(set)].map((name) => name.toLowerCase()));
  return tlsListeners(present, ['sasl_ssl'])
    .map((listener) => `listener.name.${listener}.ssl.client.auth`)
    .filter((own) => !names.has(own))
    .map(
      (own) =>
        `a listener with SASL ignores ssl.client.auth; set ${own} with 'millrace broker alter'. ` +
        'On a listener between nodes, that locks out nodes without a trusted certificate for clientAuth',
    );
}

/** Warns of configs for TLS and logins that Apache Kafka stores but does not apply. A listener would go on admitting the same clients. */
async function kafkaSecurityWarnings(
  cluster: ClusterClient,
  owner: ConfigOwner,
  names: readonly string[],
): Promise<string[]> {
  if (!('nodeId' in owner)) return [];
  const ignored = names.filter(
    (name) => isTlsOrLoginKey(readListenerKey(name)?.base.name ?? name) && !RELOADED_BY_KAFKA.test(name),
  );
  if (ignored.length === 0 || (await cluster.versionsOf(await brokerFor(cluster, owner))).isMillrace) return [];
  return ignored
    .slice(0, WARNINGS_MAX)
    .map(
      (name) =>
        `a running listener of Apache Kafka ignores ${name}; set it in the start file, in lower case, and restart the broker`,
    );
}

/** Warns of running brokers that ignore a new default. One with a shorter retention would go on deleting records. */
async function overrideWarnings(
  cluster: ClusterClient,
  set: readonly string[],
  unset: readonly string[],
): Promise<string[]> {
  const ofBroker = async (nodeId: number): Promise<string[]> => {
    const resources = [{ ...resourceOf({ nodeId }), configurationKeys: null }];
    const { results } = await cluster.ask(nodeId, DESCRIBE, { resources, includeSynonyms: true });
    return accepted(results[0]!, ownerText({ nodeId })).configs.flatMap(({ name, configSource, synonyms }) => {
      const source = SOURCES[configSource] ?? 'unknown';
      if ((source === 'broker' && set.includes(name)) || (OF_ONE_BROKER.has(source) && unset.includes(name))) {
        return `broker ${nodeId} keeps its own ${name}, which overrides the default`;
      }
      if (source !== 'cluster' || !unset.includes(name)) return [];
      const hidden = synonyms.find((synonym) => SOURCES[synonym.source] === 'static');
      return hidden === undefined ? [] : `broker ${nodeId} goes back to ${hidden.name} of its start file`;
    });
  };
  const gathered = await orFailure(gatherFromBrokers(cluster, ofBroker));
  return gathered instanceof AdminError ? [] : gathered.answers.flat();
}

/** Warns of configs with the prefix of a listener that is not in `listeners`, the value of that config. */
function listenerWarnings(names: readonly string[], listeners: string): string[] {
  const prefixes = listeners.split(',').map((one) => `listener.name.${one.split(':')[0]!.trim().toLowerCase()}.`);
  return names
    .filter((name) => name.startsWith('listener.name.') && !prefixes.some((one) => name.toLowerCase().startsWith(one)))
    .slice(0, WARNINGS_MAX)
    .map((name) => `${name} names none of the broker's listeners (${listeners}), so this may have no effect`);
}

/** Sets and removes configs in one step, and leaves the others alone. */
export async function writeConfigs(cluster: ClusterClient, owner: ConfigOwner, change: ConfigChange): Promise<void> {
  const body = { resources: [alterationOf(owner, change)], validateOnly: change.dryRun ?? false };
  const { responses } = await cluster.ask(await brokerFor(cluster, owner), ALTER, body);
  accepted(responses[0]!, ownerText(owner));
}

/** Like `writeConfigs`, for many topics in a few requests. Returns the errors of the topics that were rejected. */
export async function writeTopicConfigs(
  cluster: ClusterClient,
  topics: Iterable<string>,
  changeOf: (topic: string) => Omit<ConfigChange, 'dryRun'>,
  { dryRun = false } = {},
): Promise<Map<string, AdminError>> {
  const all = Array.from(new Set(topics), (topic) => alterationOf({ topic }, changeOf(topic)));
  const errors = new Map<string, AdminError>();
  for (let at = 0; at < all.length; at += TOPICS_PER_REQUEST) {
    const resources = all.slice(at, at + TOPICS_PER_REQUEST);
    const { responses } = await cluster.askAny(ALTER, { resources, validateOnly: dryRun });
    for (const one of responses.filter(({ errorCode }) => errorCode !== ErrorCode.NONE)) {
      errors.set(one.resourceName, rejectionOf(one, `topic ${one.resourceName}`));
    }
  }
  return errors;
}

function alterationOf(
  owner: ConfigOwner,
  { set = {}, unset = [] }: ConfigChange,
): IncrementalAlterConfigsRequest['resources'][number] {
  const configs = [
    ...configList(set).map((config) => ({ ...config, configOperation: SET })),
    ...Array.from(new Set(unset), (name) => ({ name, value: null, configOperation: DELETE })),
  ];
  if (configs.length === 0) throw new AdminError('invalid', 'name at least one config to set or unset');
  const both = unset.find((name) => Object.hasOwn(set, name));
  if (both !== undefined) throw new AdminError('invalid', `${both} cannot be both set and unset`);
  for (const name of unset) withinLimit(name, A_NAME);
  return { ...resourceOf(owner), configs };
}

/** Returns configs as requests need them. */
export function configList(configs: Readonly<Record<string, string>>): { name: string; value: string }[] {
  return Object.entries(configs).map(([name, value]) => ({
    name: withinLimit(name, A_NAME),
    value: withinLimit(value, `the value of ${name}`),
  }));
}

export function ownerText(owner: ConfigOwner): string {
  if ('topic' in owner) return `topic ${owner.topic}`;
  if ('group' in owner) return `group ${owner.group}`;
  return owner.nodeId === null ? 'all brokers' : `broker ${owner.nodeId}`;
}

/** Only a broker itself describes and checks its configs. */
async function brokerFor(cluster: ClusterClient, owner: ConfigOwner): Promise<number> {
  if (!('nodeId' in owner) || owner.nodeId === null) return cluster.anyBroker();
  const [down] = fencedNodes([await registeredBroker(cluster, owner.nodeId)]);
  if (down !== undefined) throw new AdminError('unavailable', down.why);
  return owner.nodeId;
}

function resourceOf(owner: ConfigOwner): { resourceType: number; resourceName: string } {
  if ('topic' in owner) return { resourceType: TOPIC, resourceName: checkedName(owner.topic) };
  if ('group' in owner) return { resourceType: GROUP, resourceName: withinLimit(owner.group, 'the id of the group') };
  return { resourceType: BROKER, resourceName: String(owner.nodeId ?? '') };
}

function entriesOf({ configs }: DescribeConfigsResponse['results'][number]): ConfigEntry[] {
  return configs
    .map(({ name, value, configSource, readOnly, isSensitive }) => ({
      name,
      value: isSensitive ? null : value,
      source: SOURCES[configSource] ?? 'unknown',
      isReadOnly: readOnly,
      isSensitive,
    }))
    .sort((one, other) => (one.name < other.name ? -1 : 1));
}

const DESCRIBE = { request: describeConfigsRequest, response: describeConfigsResponse };
const ALTER = { request: incrementalAlterConfigsRequest, response: incrementalAlterConfigsResponse };
const SOURCES = ['unknown', 'topic', 'broker', 'cluster', 'static', 'default', 'unknown', 'unknown', 'group'] as const;
const OF_ONE_BROKER = new Set<ConfigEntry['source']>(['broker', 'static']);
const INVISIBLE: readonly number[] = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.TOPIC_AUTHORIZATION_FAILED];
const [TOPIC, BROKER, GROUP] = [2, 4, 32];
const [SET, DELETE] = [0, 1];
const A_NAME = 'the name of a config';
const WARNINGS_MAX = 10;
/** A controller limits what one request may write, and a value can have 32 KiB. */
const TOPICS_PER_REQUEST = 100;
/** The stores and their passwords, with the listener in lower case. */
const RELOADED_BY_KAFKA = /^[^A-Z]*ssl\.(?:key|keystore|truststore)\./;
/** Configs that a broker may list only while they are set. */
const UNLISTED = /^replica\.alter\.log\.dirs\.io\.|\.throttled\.rate$/;
