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
import { accepted, AdminError, rejectionOf } from './admin_error.ts';
import { fencedNodes, registeredBroker } from './brokers.ts';
import type { ClusterClient } from './cluster_client.ts';
import { groupPhrase } from './member_words.ts';
import { checkedName, type PartitionState } from './partitions.ts';
import type { MissingNode } from './shapes/common.ts';
import type { ConfigChange, ConfigEntry } from './shapes/configs.ts';
import type { SeenTopic } from './shapes/topics.ts';
import { withinLimit } from './text_limit.ts';

/** A `nodeId` of null stands for the defaults of all brokers. */
export type ConfigOwner = Readonly<SeenTopic> | { readonly group: string } | { readonly nodeId: number | null };

/** Returns the configs in the order of their names: all, or those of `keys`. */
export async function describeConfigs(
  cluster: ClusterClient,
  owner: ConfigOwner,
  keys: readonly string[] | null = null,
): Promise<ConfigEntry[]> {
  const resources = [{ ...resourceOf(owner), configurationKeys: keys }];
  const { results } = await cluster.ask(await brokerFor(cluster, owner), DESCRIBE, { resources });
  return entriesOf(accepted(results[0]!, ownerText(owner), 'DescribeConfigs'));
}

type Origin = Pick<ConfigEntry, 'name' | 'source'>;

/** Returns where each config of a broker comes from, and the first setting of the cluster or the start file that it overrides. */
export async function configOrigins(
  cluster: ClusterClient,
  nodeId: number,
): Promise<(Origin & { readonly overridden: Origin | undefined })[]> {
  const resources = [{ ...resourceOf({ nodeId }), configurationKeys: null }];
  const { results } = await cluster.ask(nodeId, DESCRIBE, { resources, includeSynonyms: true });
  const originOf = (name: string, code: number): Origin => ({ name, source: SOURCES[code] ?? 'unknown' });
  return accepted(results[0]!, ownerText({ nodeId })).configs.map(({ name, configSource, synonyms }) => ({
    ...originOf(name, configSource),
    overridden: synonyms
      .filter(({ source }) => source !== configSource)
      .map((one) => originOf(one.name, one.source))
      .find(({ source }) => source === 'cluster' || source === 'static'),
  }));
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
  if ('group' in owner) return groupPhrase(owner.group);
  return owner.nodeId === null ? 'all brokers' : `broker ${owner.nodeId}`;
}

/** Only a broker itself describes and checks its configs. */
export async function brokerFor(cluster: ClusterClient, owner: ConfigOwner): Promise<number> {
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
const INVISIBLE: readonly number[] = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.TOPIC_AUTHORIZATION_FAILED];
const [TOPIC, BROKER, GROUP] = [2, 4, 32];
const [SET, DELETE] = [0, 1];
const A_NAME = 'the name of a config';
/** A controller limits what one request may write, and a value can have 32 KiB. */
const TOPICS_PER_REQUEST = 100;
