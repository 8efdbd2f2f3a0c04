import { LagMeter, type Measured } from '../../admin/lag/lag_meter.ts';
import { clientCodecs } from '../../admin/records/record_bytes.ts';
import type { SurveyedGroup, SurveyTotals } from '../../coordinator/survey.ts';
import type { TopicImage } from '../../metadata/topic_image.ts';
import type { HttpHost } from '../http_part.ts';
import type { ObservedNode } from '../observed_node.ts';
import type { LeaderConnections } from './leader_connections.ts';
import { OwnShards } from './own_shards.ts';

export type MeasuredGroup = Measured<SurveyedGroup, TopicImage>;

/** What one round has found. */
export interface Sample {
  /** Monotonic time at which the round began. */
  readonly takenMs: number;
  readonly groups: readonly MeasuredGroup[];
  /** By shard. Null unless all have answered. */
  readonly totals: readonly SurveyTotals[] | null;
}

/** Returns the function that does one round. The code for other leaders is loaded only once the cluster has another broker. */
export function nodeSampler(host: HttpHost, node: ObservedNode): () => Promise<Sample> {
  const { clock } = host;
  const { nodeId } = node.config;
  const own = new OwnShards(node, host.mailboxes, clock);
  let connections: LeaderConnections | null = null;
  const meter = new LagMeter<TopicImage, SurveyedGroup>({
    clock,
    codecs: clientCodecs(),
    topicById: (id) => node.image().topicById(id),
    leaderOf: ({ topic, index }) => {
      const slot = topic.slotOf(index);
      const leaderId = slot < 0 ? -1 : node.columns.leaderOf(slot);
      return leaderId === nodeId ? own : leaderId < 0 ? null : (connections?.leader(leaderId) ?? null);
    },
  });
  return async () => {
    const takenMs = clock.monotonicMs();
    const { groups, totals } = await own.survey();
    if (groups.length > 0 && node.image().cluster.brokers.size > 1) {
      connections ??= new (await import('./leader_connections.ts')).LeaderConnections(host, node);
      connections.refresh();
    }
    return { takenMs, totals, groups: await meter.measure(groups) };
  };
}
