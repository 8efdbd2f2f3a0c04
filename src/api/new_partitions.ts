import { STALL_PATIENCE_MS } from '../base/stalls.ts';
import type { TopicImage } from '../metadata/topic_image.ts';
import { PartitionState, type PartitionValues } from '../shared-memory/partition_columns.ts';
import { replicaState } from '../shared-memory/partition_table.ts';
import type { ApiHost } from './host.ts';
import type { Request } from './request.ts';

/**
 * Returns whether this node is the first leader of a partition, and has yet to open its log. Metadata names such a leader, and
 * requests wait for it. Other nodes name it anyway, and to withhold it harms some client:
 *
 *     with epoch 0     librdkafka 2.6 ignores the leader that follows in the same epoch
 *     with epoch -1    when the epoch rises, later versions skip to the end of a recreated topic
 */
export function isAboutToLead({ leader, leaderEpoch }: PartitionValues, rowState: number, host: ApiHost): boolean {
  // The row of a recreated topic is `recovering` until the former directory is gone.
  const isOpening = rowState === replicaState.opening || rowState === replicaState.recovering;
  if (!isOpening || leader !== host.node.nodeId || leaderEpoch !== 0) return false;
  // After a restart, the leaderships of the former process do not count.
  return host.image.cluster.brokers.get(leader)?.incarnationId === host.node.incarnationId;
}

/**
 * Returns whether records for an unknown partition should wait, because another broker may have learned of it first. Only those
 * with acks=0 do. If the partition does not appear, the connection is cut, so that it waits only once.
 */
export function shouldAwaitMetadata({ silent, origin, arrivalMs }: Request, { image, nowMs }: ApiHost): boolean {
  return silent && origin.isCut !== true && image.cluster.brokers.size > 1 && nowMs - arrivalMs < METADATA_WAIT_MS_MAX;
}

/** Tells the requests of one API which logs to wait for. */
export class NewPartitions {
  readonly #waitMsMax: number;
  readonly #waits = new WeakMap<TopicImage, { readonly partitionCount: number; readonly sinceMs: number }>();
  readonly #state = new PartitionState();

  /** The limit holds for each request, and for each topic. So a hanging disk holds up the other topics of a connection only once. */
  constructor(waitMsMax: number) {
    this.#waitMsMax = waitMsMax;
  }

  shouldAwait(topic: TopicImage, partition: number, rowState: number, request: Request, host: ApiHost): boolean {
    const state = this.#state;
    if (!host.columns.read(topic.slotOf(partition), state) || !state.isOf(topic.idWords, partition)) return false;
    if (!isAboutToLead(state, rowState, host)) return false;
    const { partitionCount } = topic;
    let wait = this.#waits.get(topic);
    if (wait?.partitionCount !== partitionCount) {
      wait = { partitionCount, sinceMs: host.nowMs };
      this.#waits.set(topic, wait);
    }
    if (host.nowMs - wait.sinceMs >= STALL_PATIENCE_MS) {
      host.stalls.reportRefusal('new logs', SLOW_LOG, { topic: topic.name, partition }, QUIET_MS);
    }
    return host.nowMs - Math.min(wait.sinceMs, request.arrivalMs) < this.#waitMsMax;
  }
}

const METADATA_WAIT_MS_MAX = 1000;
const QUIET_MS = 10_000;
const SLOW_LOG =
  'clients wait because the log of a new partition is not open yet; check the disk, unless many partitions were just created';
