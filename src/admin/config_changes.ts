import { isDecidedBySecure } from '../base/secure_keys.ts';
import { isTlsOrLoginKey, readListenerKey, withoutListener } from '../config/listener_keys.ts';
import { configSuggestion, nearestName } from '../config/nearest.ts';
import { DEFAULT_REPLICAS_KEY, STORED_REPLICAS_KEY } from '../config/replica_defaults.ts';
import { AdminError, orFailure } from './admin_error.ts';
import { gatherFromBrokers } from './brokers.ts';
import type { ClusterClient } from './cluster_client.ts';
import { configDangers, retentionDangers } from './config_dangers.ts';
import { brokerFor, configOrigins, describeConfigs, writeConfigs, type ConfigOwner } from './configs.ts';
import { checkedName, checkTopicId } from './partitions.ts';
import type { ChangedConfigs, ConfigChange, ConfigEntry } from './shapes/configs.ts';
import { hasSecureOption, tlsListeners } from './tls_listeners.ts';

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
  const withValue = unset.find((name) => name.includes('='));
  if (withValue !== undefined) throw new AdminError('invalid', `unset a config by its key alone, not ${withValue}`);
  const set = Object.keys(change.set ?? {});
  // The defaults of all brokers list only what is set, so one broker tells the names.
  const isDefault = 'nodeId' in owner && owner.nodeId === null;
  const teller = isDefault ? { nodeId: (await cluster.metadata([])).brokers[0]?.nodeId ?? null } : owner;
  const before = await orFailure(describeConfigs(cluster, teller));
  const ofBrokers = isDefault
    ? await overrideWarnings(cluster, set, unset)
    : [...(await kafkaSecurityWarnings(cluster, owner, set)), ...(await fallbackWarnings(cluster, owner, unset))];
  const topic = 'topic' in owner ? checkedName(owner.topic) : null;
  const dangers = isDefault || topic !== null ? await configDangers(cluster, topic, change) : [];
  dangers.push(...retentionDangers(change));
  if (confirm && dangers.length > 0 && !dryRun) {
    await writeConfigs(cluster, owner, { ...change, dryRun: true });
    await confirm(dangers);
  }
  // The request has only the name, so this check comes last.
  if ('topic' in owner) await checkTopicId(cluster, owner);
  await writeConfigs(cluster, owner, change);
  if (before instanceof AdminError) return { set, unset, kept: [], dryRun, warnings: [...dangers, ...ofBrokers] };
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
  const inherited = before.filter((entry) => !isFromStoredReplicas(entry));
  const kept = new Map(isDefault ? [] : keptValues(owner, unset, inherited));
  if (
    unset.includes(DEFAULT_REPLICAS_KEY) &&
    !unset.includes(STORED_REPLICAS_KEY) &&
    before.some(isFromStoredReplicas)
  ) {
    kept.set(DEFAULT_REPLICAS_KEY, `it comes from ${STORED_REPLICAS_KEY}; change that instead`);
  }
  for (const [name, why] of kept) warnings.push(`${name} stays as it is, because ${why}`);
  if ('nodeId' in owner) {
    warnings.push(...prefixWarnings([...set, ...unset], before), ...clientAuthWarnings(change, before));
  }
  // A config that has its default already needs no warning.
  const neverSet = before.filter(({ name, source }) => source === 'default' && unset.includes(name));
  // A broker lists every config that is set for a topic or a group.
  const absent = 'nodeId' in owner ? [] : unset.filter((name) => !names.has(name));
  const unchanged = [...kept.keys(), ...neverSet.map(({ name }) => name), ...absent];
  return { set, unset, kept: unchanged, dryRun, warnings: [...dangers, ...warnings, ...ofBrokers] };
}

/** Whether an entry shows the default number of replicas, which the cluster stores under another name. */
function isFromStoredReplicas({ name, source }: ConfigEntry): boolean {
  return name === DEFAULT_REPLICAS_KEY && (source === 'cluster' || source === 'broker');
}

/**
 * Returns the inherited values among `unset`, each with the reason why it stays. Brokers accept their removal and keep them, so
 * a short retention would go on deleting records.
 */
function keptValues(
  owner: ConfigOwner,
  unset: readonly string[],
  present: readonly ConfigEntry[],
): [name: string, why: string][] {
  const origins: Partial<Record<ConfigEntry['source'], string>> = {
    static: "the broker's start file",
    cluster: 'the defaults of all brokers',
    ...(!('nodeId' in owner) && { broker: 'a config of the broker' }),
  };
  return present
    .filter(({ name, source }) => source in origins && unset.includes(name))
    .map((entry) => {
      const { name, source } = entry;
      const isOfStart = 'nodeId' in owner && source === 'static';
      if (isOfStart && hasSecureOption(present) && isDecidedBySecure(withoutListener(name))) {
        return [name, 'millrace.secure decides it'];
      }
      const advice =
        isOfStart && needsRestart(entry) ? 'change it there and restart the node' : 'set another value instead';
      return [name, `it comes from ${origins[source]}; ${advice}`];
    });
}

/** Whether a broker may refuse to change a config at run time. It lists those of listeners, TLS and logins as changeable. */
function needsRestart({ name, isReadOnly }: ConfigEntry): boolean {
  return isReadOnly || OF_LISTENERS.includes(name) || isTlsOrLoginKey(withoutListener(name));
}

/** Warns of listeners that have their own value of a changed TLS config. One with its own trust store would keep its clients. */
function prefixWarnings(names: readonly string[], present: readonly ConfigEntry[]): string[] {
  const changed = new Set(names.filter((name) => name.includes('ssl.')));
  return present
    .filter(({ name }) => !changed.has(name) && changed.has(withoutListener(name)))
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
  const ignored = names.filter((name) => isTlsOrLoginKey(withoutListener(name)) && !RELOADED_BY_KAFKA.test(name));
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
  const ofBroker = async (nodeId: number): Promise<string[]> =>
    (await configOrigins(cluster, nodeId)).flatMap(({ name, source, overridden }) => {
      if ((source === 'broker' && set.includes(name)) || (OF_ONE_BROKER.has(source) && unset.includes(name))) {
        return `broker ${nodeId} keeps its own ${name}, which overrides the default`;
      }
      return source === 'cluster' && unset.includes(name) && overridden ? goingBack(nodeId, overridden) : [];
    });
  const gathered = await orFailure(gatherFromBrokers(cluster, ofBroker));
  return gathered instanceof AdminError ? [] : gathered.answers.flat();
}

/** Warns of values that return when one broker gives up its own. A shorter retention would delete records. */
async function fallbackWarnings(
  cluster: ClusterClient,
  owner: ConfigOwner,
  unset: readonly string[],
): Promise<string[]> {
  if (!('nodeId' in owner) || unset.length === 0) return [];
  const nodeId = await brokerFor(cluster, owner);
  const origins = await orFailure(configOrigins(cluster, nodeId));
  if (origins instanceof AdminError) return [];
  return origins.flatMap(({ name, source, overridden }) =>
    source === 'broker' && unset.includes(name) && overridden ? goingBack(nodeId, overridden) : [],
  );
}

function goingBack(nodeId: number, { name, source }: Pick<ConfigEntry, 'name' | 'source'>): string {
  return `broker ${nodeId} goes back to ${name} of ${source === 'static' ? 'its start file' : 'the defaults of all brokers'}`;
}

/** Warns of configs with the prefix of a listener that is not in `listeners`, the value of that config. */
function listenerWarnings(names: readonly string[], listeners: string): string[] {
  const prefixes = listeners.split(',').map((one) => `listener.name.${one.split(':')[0]!.trim().toLowerCase()}.`);
  return names
    .filter((name) => name.startsWith('listener.name.') && !prefixes.some((one) => name.toLowerCase().startsWith(one)))
    .slice(0, WARNINGS_MAX)
    .map((name) => `${name} names none of the broker's listeners (${listeners}), so this may have no effect`);
}

const OF_ONE_BROKER = new Set<ConfigEntry['source']>(['broker', 'static']);
const OF_LISTENERS = ['listeners', 'advertised.listeners', 'listener.security.protocol.map'];
const WARNINGS_MAX = 10;
/** The stores and their passwords, with the listener in lower case. */
const RELOADED_BY_KAFKA = /^[^A-Z]*ssl\.(?:key|keystore|truststore)\./;
/** Configs that a broker may list only while they are set. */
const UNLISTED =
  /^replica\.alter\.log\.dirs\.io\.|\.throttled\.rate$|^internal\.segment\.bytes$|^streams\.(?:acceptable\.recovery\.lag|task\.offset\.interval\.ms)$|^millrace\.share\.(?:backoff\.(?:max\.)?ms|delay\.enable)$/;
