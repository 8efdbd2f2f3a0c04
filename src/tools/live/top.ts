import { registeredBrokers } from '../../admin/brokers.ts';
import type { ClusterClient } from '../../admin/cluster_client.ts';
import { missingCoordinators } from '../../admin/coordinators.ts';
import { ClientLeader } from '../../admin/lag/client_leader.ts';
import { totalLag } from '../../admin/lag/group_survey.ts';
import { brokerLoads, totalRates, type Findings } from '../../admin/live/findings.ts';
import { Surveyor } from '../../admin/live/surveyor.ts';
import type { Rates } from '../../admin/shapes/live.ts';
import { bytesText, countText, durationText, rateText } from '../../base/figures.ts';
import type { Report, Session } from '../common/cluster_command.ts';
import { listing, partial, type Column } from '../common/listing.ts';
import { watch } from '../common/watch.ts';

export interface TopOptions {
  readonly interval?: number;
  readonly limit?: number;
  readonly once?: boolean;
}

type Rankings = ReturnType<typeof rankingsOf>;

export async function showTop(cluster: ClusterClient, session: Session, options: TopOptions): Promise<Report | number> {
  const { interval = 2000, limit, once = false } = options;
  if (once) return reportOf(rankingsOf(await measureOnce(cluster, interval)), limit ?? LIMIT);
  const take = surveyOf(cluster);
  return watch(
    session,
    async (room) => {
      const rankings = rankingsOf(await take());
      return reportOf(rankings, limit ?? (room === null ? LIMIT : limitFor(rankings, room.rows)));
    },
    interval,
  );
}

/** Takes two rounds, so that the rates are known. */
export async function measureOnce(cluster: ClusterClient, intervalMs: number): Promise<Findings> {
  const take = surveyOf(cluster);
  await take();
  await cluster.pause(intervalMs);
  return take();
}

function surveyOf(cluster: ClusterClient): () => Promise<Findings> {
  const surveyor = new Surveyor(cluster, (nodeId) => new ClientLeader(cluster, nodeId, new Map()));
  return async () => {
    const findings = await surveyor.take(await registeredBrokers(cluster));
    return { ...findings, missing: await missingCoordinators(cluster, 'group', findings.missing) };
  };
}

/** Lists the brokers by id, and threads, topics and groups with the busiest or slowest first. */
export function rankingsOf({ timeMs, nodes, topics, groups, missing }: Findings) {
  const traffic = (rates: Rates): number => (rates.bytesInPerSecond ?? 0) + (rates.bytesOutPerSecond ?? 0);
  return {
    timeMs,
    brokers: brokerLoads(nodes, topics.values()),
    threads: nodes
      .flatMap(({ nodeId, threads, rings }) =>
        threads.map((thread) => ({ nodeId, ...thread, rings: rings.filter(({ to }) => to === thread.thread) })),
      )
      .sort((one, other) => (other.busyShare ?? 0) - (one.busyShare ?? 0)),
    topics: [...topics.values()]
      .filter(({ isInternal, parts }) => !isInternal && parts.length > 0)
      .map(({ name, parts, leaders, sizeBytes }) => ({
        name,
        ...totalRates(parts),
        sizeBytes: leaders > 0 ? sizeBytes : null,
      }))
      .sort((one, other) => traffic(other) - traffic(one) || (other.sizeBytes ?? -1) - (one.sizeBytes ?? -1)),
    groups: groups
      .map(({ id, type, state, members, topics }) => ({ id, type, state, members, ...totalLag(topics) }))
      .sort((one, other) => (other.lagRecords ?? -1) - (one.lagRecords ?? -1)),
    missing,
  };
}

/** Returns the greatest limit with which all tables fit. A short table leaves its rows to the others. */
function limitFor({ brokers, threads, topics, groups, missing }: Rankings, rows: number): number {
  const fixed = OTHER_LINES + brokers.length + missing.length;
  let limit = rows;
  const needed = (): number =>
    [threads, topics, groups].reduce((sum, { length }) => sum + Math.min(length, limit), fixed);
  while (limit > 1 && needed() > rows) limit--;
  return limit;
}

function reportOf(all: Rankings, limit: number): Report {
  const facts = {
    ...all,
    threads: all.threads.slice(0, limit),
    topics: all.topics.slice(0, limit),
    groups: all.groups.slice(0, limit),
  };
  const counts = [
    countText(all.brokers.length, 'broker'),
    countText(all.topics.length, 'topic'),
    countText(all.groups.length, 'group'),
  ];
  const tables = [
    listing(facts.brokers, BROKER_COLUMNS, 'No broker answers.'),
    listing(facts.threads, THREAD_COLUMNS, ''),
    listing(facts.topics, [['topic', ({ name }) => name], ...LOAD_COLUMNS], 'No topics that you may describe.'),
    listing(facts.groups, GROUP_COLUMNS, 'No groups that you may describe.'),
  ];
  return { text: [`${counts.join(', ')}\n`, ...tables].join('\n'), facts, ...partial(all.missing) };
}

const shareText = (share: number | null): string | null => (share === null ? null : `${Math.round(share * 100)} %`);

const LOAD_COLUMNS: Column<Rates & { readonly sizeBytes: number | null }>[] = [
  ['records in', (load) => rateText(load.recordsInPerSecond), 'right'],
  ['in', (load) => rateText(load.bytesInPerSecond, 'bytes'), 'right'],
  ['out', (load) => rateText(load.bytesOutPerSecond, 'bytes'), 'right'],
  ['size', (load) => bytesText(load.sizeBytes), 'right'],
];
const BROKER_COLUMNS: Column<Rankings['brokers'][number]>[] = [
  ['broker', ({ nodeId }) => nodeId],
  ...LOAD_COLUMNS,
  ['connections', ({ connections }) => connections],
];
const THREAD_COLUMNS: Column<Rankings['threads'][number]>[] = [
  ['broker', ({ nodeId }) => nodeId],
  ['thread', ({ name }) => name],
  ['busy', ({ busyShare }) => shareText(busyShare), 'right'],
  ['delay', ({ delayMs }) => durationText(delayMs), 'right'],
  ['requests', ({ requestsPerSecond }) => rateText(requestsPerSecond), 'right'],
  [
    'fullest ring',
    ({ rings }) => shareText(Math.max(...rings.map((ring) => ring.usedBytes / ring.sizeBytes))),
    'right',
  ],
  ['heap', ({ heapUsedBytes }) => bytesText(heapUsedBytes), 'right'],
];
const GROUP_COLUMNS: Column<Rankings['groups'][number]>[] = [
  ['group', ({ id }) => id],
  ['state', ({ state }) => state],
  ['members', ({ members }) => members],
  ['lag', ({ lagRecords }) => countText(lagRecords), 'right'],
  ['behind', ({ lagSeconds }) => durationText(lagSeconds === null ? null : lagSeconds * 1000), 'right'],
];

const LIMIT = 10;
/** The first line, and an empty line and a heading for each table. */
const OTHER_LINES = 9;
