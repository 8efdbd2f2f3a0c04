import { LAG_METRICS } from '../../metrics/coordinator_metrics.ts';
import { replicaState, RowSnapshot } from '../../shared-memory/partition_table.ts';
import type { HttpHost, HttpPart } from '../http_part.ts';
import type { ObservedNode } from '../observed_node.ts';
import { writeGroups, writeTotals } from './lag_samples.ts';
import type { MeasuredGroup, MeasuredShare, Sample } from './node_sampler.ts';
import { Rounds } from './rounds.ts';
import { writeShares } from './share_samples.ts';

/** The metrics of groups, their lag, and transactions. The first scrape starts the rounds, and has none of them. */
export function lagPart(host: HttpHost): HttpPart {
  const { clock, log } = host;
  const intervalMs = host.config.http.lagIntervalMs;
  let sampler: (() => Promise<Sample>) | undefined;
  const take = async (): Promise<Sample> => {
    sampler ??= (await import('./node_sampler.ts')).nodeSampler(host, host.node!);
    const why = await host.node!.whyUnreadable(clock);
    if (why !== null) throw new Error(why);
    return sampler();
  };
  const rounds = new Rounds({ clock, log, intervalMs, take });
  return {
    *collect(exposition) {
      const { node } = host;
      if (node === null) return;
      const sample = rounds.latest();
      if (sample === null) return;
      const groups = stillHere(sample.groups, node);
      exposition.single(LAG_METRICS.age, Math.round(clock.monotonicMs() - sample.takenMs) / 1000);
      if (sample.totals !== null) writeTotals(exposition, sample.totals, groups);
      yield* writeGroups(exposition, groups);
      yield* writeShares(exposition, stillHere(sample.shares, node), sample.totals ?? []);
    },
  };
}

/** Drops the groups that another node has taken over since the sample, so that no sum counts them twice, and deleted topics. */
export function stillHere<Listed extends MeasuredGroup | MeasuredShare>(
  groups: readonly Listed[],
  node: ObservedNode,
): Listed[] {
  const image = node.image();
  const now = new RowSnapshot();
  return groups
    .filter(
      ({ row }) =>
        node.table.snapshot(row.slot, now) && now.rowEpoch === row.rowEpoch && now.state === replicaState.leader,
    )
    .map((group) => ({
      ...group,
      topics: group.topics.filter(({ topic }) => image.topicById(topic.id) !== undefined),
    }));
}
