import { AGE_KEYS } from '../config/retention_keys.ts';
import { AdminError, orFailure } from './admin_error.ts';
import type { ClusterClient } from './cluster_client.ts';
import { describeConfigs } from './configs.ts';
import type { ConfigEntry } from './shapes/configs.ts';

/**
 * Warns if the brokers' defaults keep records for different times, for example because one was started without its start file.
 * Followers delete what their leader has deleted, so the shortest retention wins sooner or later. Brokers that do not show
 * their configs are left out.
 */
export async function retentionWarnings(cluster: ClusterClient, nodeIds: readonly number[]): Promise<string[]> {
  if (nodeIds.length < 2) return [];
  const described = await Promise.all(nodeIds.map((nodeId) => orFailure(describeConfigs(cluster, { nodeId }, KEYS))));
  const brokers = described.flatMap((entries, at) =>
    entries instanceof AdminError ? [] : { nodeId: nodeIds[at]!, entries },
  );
  const differing = OTHER_KEYS.filter(
    (key) => new Set(brokers.flatMap(({ entries }) => comparableValue(entries, key) ?? [])).size > 1,
  );
  const retentions = brokers.map(({ nodeId, entries }) => ({ nodeId, ...retentionOf(entries, differing) }));
  const kinds = [...Map.groupBy(retentions, ({ identity }) => identity).values()];
  if (kinds.length < 2) return [];
  const texts = kinds.map(
    (alike) => `${alike[0]!.text} on ${alike.map(({ nodeId }) => `broker ${nodeId}`).join(', ')}`,
  );
  return [`the default retention differs: ${texts.join('; ')}. ${ADVICE}`];
}

/**
 * Returns a text for people, and an identity that does not depend on the unit. The age counts under any policy, because a topic
 * can have its own.
 */
function retentionOf(
  entries: readonly ConfigEntry[],
  keys: readonly string[],
): { readonly text: string; readonly identity: string } {
  const [name, unitMs] = Object.entries(AGE_KEYS).find(([key]) => valueOf(entries, key) !== null) ?? ['', 0];
  const ageMs = Math.max(Number(valueOf(entries, name)) * unitMs, -1);
  return {
    text: [name, ...keys].map((key) => `${key}=${valueOf(entries, key)}`).join(' with '),
    identity: [ageMs, ...keys.map((key) => comparableValue(entries, key))].join(' '),
  };
}

function comparableValue(entries: readonly ConfigEntry[], key: string): string | null {
  const value = valueOf(entries, key);
  if (value === null) return null;
  if (key !== POLICY) return String(Math.max(Number(value), -1));
  return ['compact', 'delete'].filter((policy) => value.includes(policy)).join();
}

function valueOf(entries: readonly ConfigEntry[], key: string): string | null {
  return entries.find(({ name }) => name === key)?.value ?? null;
}

const POLICY = 'log.cleanup.policy';
const OTHER_KEYS = [
  'log.retention.bytes',
  POLICY,
  'log.cleaner.min.compaction.lag.ms',
  'log.cleaner.delete.retention.ms',
];
const KEYS = [...Object.keys(AGE_KEYS), ...OTHER_KEYS];
const ADVICE =
  'A broker that keeps less can delete even as a follower, and consumers lose records once it leads. If that is a mistake, ' +
  'stop it and correct its configs. That brings no records back, so if it has deleted some, remove those replicas before it ' +
  'starts, and add them afterwards';
