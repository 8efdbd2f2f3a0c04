import { countText } from '../base/figures.ts';
import { AdminError, orFailure } from './admin_error.ts';
import { registeredBrokers, type RegisteredBroker } from './brokers.ts';
import type { ClusterClient } from './cluster_client.ts';
import { describeConfigs } from './configs.ts';
import { COORDINATOR_LOGS, SHARE_STATE_LOG } from './coordinators.ts';

/**
 * Returns how many partitions a new topic gets, or undefined for the default. A broker of Apache Kafka that has started without a
 * coordinator's log hashes ids by its own config until it restarts. With another count, it stores offsets where nobody finds them later.
 */
export async function partitionsToCreate(
  cluster: ClusterClient,
  topic: string,
  wanted: number | undefined,
): Promise<number | undefined> {
  const key = COUNT_KEYS.get(topic);
  if (key === undefined) return wanted;
  const { topics } = await cluster.metadata([topic]);
  // The controller will say that the topic exists.
  if (topics.some(({ partitions }) => partitions.length > 0)) return wanted;
  let count = wanted;
  for (const broker of await registeredBrokers(cluster)) {
    const expected = await orFailure(expectedCount(cluster, broker, key));
    if (expected instanceof AdminError) {
      const problem = `cannot check how many partitions ${topic} needs: ${expected.message}`;
      throw new AdminError(expected.kind, `${problem}; the brokers create it at its first use`);
    }
    if (expected === null) continue;
    count ??= expected;
    if (count === expected) continue;
    throw new AdminError(
      'invalid',
      `${topic} cannot have ${countText(count, 'partition')} while broker ${broker.nodeId} runs Apache Kafka with ${key}=${expected}; ` +
        'use the same number for the topic and all brokers',
    );
  }
  return count;
}

/** Returns null if the broker follows the topic's own count, or has no such coordinator. */
async function expectedCount(
  cluster: ClusterClient,
  { nodeId, isFenced }: RegisteredBroker,
  key: string,
): Promise<number | null> {
  // A fenced broker can return without a restart.
  if (isFenced) throw new AdminError('unavailable', `broker ${nodeId} is down or cut off`);
  if ((await cluster.versionsOf(nodeId)).isMillrace) return null;
  const value = (await describeConfigs(cluster, { nodeId })).find(({ name }) => name === key)?.value;
  return value ? Number(value) : null;
}

const COUNT_KEYS = new Map<string, string>([
  [COORDINATOR_LOGS.group, 'offsets.topic.num.partitions'],
  [COORDINATOR_LOGS.transaction, 'transaction.state.log.num.partitions'],
  [SHARE_STATE_LOG, 'share.coordinator.state.topic.num.partitions'],
]);
