import type { WrittenConfig } from '../config/node_config.ts';
import { mayDestroyRecords, type BrokerImage } from '../metadata/cluster_image.ts';

/**
 * Returns whether a broker may be one of Apache Kafka without tiered storage. Such a broker ignores all changed configs of
 * a topic with `remote.storage.enable=true`, also a raised retention.
 */
export function refusesTiering(
  brokers: Iterable<Pick<BrokerImage, 'incarnationId'>>,
  written: readonly WrittenConfig[],
): boolean {
  if (written.some(({ name, text }) => name === 'remote.log.storage.system.enable' && isTrue(text))) return false;
  return [...brokers].some(mayDestroyRecords);
}

export function isTiered(topicConfigs: ReadonlyMap<string, string>): boolean {
  return isTrue(topicConfigs.get('remote.storage.enable') ?? null);
}

const isTrue = (text: string | null): boolean => text?.trim().toLowerCase() === 'true';

export const TIERING_REFUSED =
  'Leave out remote.storage.enable=true: the cluster may have brokers of Apache Kafka without tiered storage. If they ' +
  'all have it, set remote.log.storage.system.enable=true on the controllers too.';
