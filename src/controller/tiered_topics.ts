import type { TopicConfig, WrittenConfig } from '../config/node_config.ts';
import type { MetadataImage } from '../metadata/metadata_image.ts';
import { kafkaBrokers } from './kafka_brokers.ts';

/** Whether the cluster's brokers of Apache Kafka have tiered storage. */
export type KafkaTiering = 'no Kafka' | 'off' | 'on';

/** @param written the start file of the controller, which stands in for those of Kafka's brokers */
export function kafkaTiering(image: Pick<MetadataImage, 'cluster'>, written: readonly WrittenConfig[]): KafkaTiering {
  if (kafkaBrokers(image).length === 0) return 'no Kafka';
  return written.some(({ name, text }) => name === 'remote.log.storage.system.enable' && isTrue(text)) ? 'on' : 'off';
}

/**
 * Returns why a broker of Kafka would refuse the configs of a topic, or null. It would then ignore all of them, also a
 * raised retention.
 *
 * @param config `after`, with the defaults
 */
export function tieringProblem(
  tiering: KafkaTiering,
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
  config: TopicConfig,
): string | null {
  if (tiering === 'no Kafka') return null;
  const wasTiered = isTrue(before.get('remote.storage.enable'));
  if (!config.remoteStorageEnable) {
    return wasTiered && !isTrue(after.get('remote.log.delete.on.disable')) ? KEEPS_REMOTE_SEGMENTS : null;
  }
  if (!wasTiered && tiering === 'off') return NO_TIERED_STORAGE;
  const hasOneRetention =
    [SAME_AS_TOTAL, config.retentionMs].includes(config.localRetentionMs) &&
    [SAME_AS_TOTAL, config.retentionBytes].includes(config.localRetentionBytes);
  return isTrue(after.get('remote.log.copy.disable')) && !hasOneRetention ? TWO_RETENTIONS : null;
}

const isTrue = (text: string | null | undefined): boolean => text?.trim().toLowerCase() === 'true';

const SAME_AS_TOTAL = -2;
const NO_TIERED_STORAGE =
  'Leave out remote.storage.enable=true: the cluster may have brokers of Apache Kafka without tiered storage. If they ' +
  'all have it, set remote.log.storage.system.enable=true on the controllers too.';
const KEEPS_REMOTE_SEGMENTS =
  'Brokers of Apache Kafka turn off remote.storage.enable only with remote.log.delete.on.disable=true, which deletes the ' +
  'remote segments. To keep those, set remote.log.copy.disable=true instead.';
const TWO_RETENTIONS =
  'With remote.log.copy.disable=true, brokers of Apache Kafka refuse a local retention that differs from the total one. ' +
  'Set local.retention.ms and local.retention.bytes to -2.';
