import { LagMeter, type LagMeterOptions, type Measured } from '../../admin/lag/lag_meter.ts';
import { clientCodecs } from '../../admin/records/record_bytes.ts';
import type { SurveyedGroup, SurveyedShare, SurveyTotals } from '../../coordinator/survey.ts';
import type { TopicImage } from '../../metadata/topic_image.ts';
import type { HttpHost } from '../http_part.ts';
import type { ObservedNode } from '../observed_node.ts';
import type { LeaderConnections } from './leader_connections.ts';
import { OwnShards } from './own_shards.ts';

export type MeasuredGroup = Measured<SurveyedGroup, TopicImage>;
export type MeasuredShare = Measured<SurveyedShare, TopicImage>;

/** What one round has found. */
export interface Sample {
  /** Monotonic time at which the round began. */
  readonly takenMs: number;
  readonly groups: readonly MeasuredGroup[];
  readonly shares: readonly MeasuredShare[];
  /** By shard. Null unless all have answered. */
  readonly totals: readonly SurveyTotals[] | null;
}

/** Returns the function that does one round. The code for other leaders is loaded only once the cluster has another broker. */
export function nodeSampler(host: HttpHost, node: ObservedNode): () => Promise<Sample> {
  const { clock } = host;
  const { nodeId } = node.config;
  const own = new OwnShards(node, host.mailboxes, clock);
  let connections: LeaderConnections | null = null;
  const options: LagMeterOptions<TopicImage> = {
    clock,
    codecs: clientCodecs(),
    topicById: (id) => node.image().topicById(id),
    leaderOf: ({ topic, index }) => {
      const slot = topic.slotOf(index);
      const leaderId = slot < 0 ? -1 : node.columns.leaderOf(slot);
      return leaderId === nodeId ? own : leaderId < 0 ? null : (connections?.leader(leaderId) ?? null);
    },
  };
  const groupMeter = new LagMeter<TopicImage, SurveyedGroup>(options);
  const shareMeter = new LagMeter<TopicImage, SurveyedShare>(options);
  return async () => {
    const takenMs = clock.monotonicMs();
    const { groups, shares, totals } = await own.survey();
    if (groups.length + shares.length > 0 && node.image().cluster.brokers.size > 1) {
      connections ??= new (await import('./leader_connections.ts')).LeaderConnections(host, node);
      connections.refresh();
    }
    return { takenMs, totals, groups: await groupMeter.measure(groups), shares: await shareMeter.measure(shares) };
  };
}
