import type { VNode } from 'preact';

import type { BrokerRow, GroupRows, Overview as Facts, Reason, TopicRows } from '../../admin/shapes/live.ts';
import { countText } from '../../base/figures.ts';
import { Chart } from '../parts/chart.tsx';
import { Badge, Figures, Load, Panel, View } from '../parts/layout.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { type Column, figure, Table } from '../parts/table.tsx';
import { BrokerLink, byteRate, bytes, count, Name, rate } from '../parts/text.tsx';
import { linkTo } from '../state/place.ts';
import { useQuery } from '../state/query.ts';
import { useSession } from '../state/session.ts';
import { GROUP_COLUMNS, NoGroups } from './groups/groups.tsx';
import { NoTopics, TOPIC_COLUMNS } from './topics/topics.tsx';

export function Overview(): VNode {
  const query = useQuery<Facts>('/overview');
  return (
    <View title="Overview" actions={query.data && <small>Cluster {query.data.clusterId}</small>}>
      <Loaded query={query}>
        {({ history, ...facts }) => (
          <>
            {!query.error && <Verdict {...facts} />}
            <Figures
              of={{
                Brokers:
                  facts.controllerId === null
                    ? `${facts.brokers.length} registered`
                    : `${facts.brokers.filter(({ isUp }) => isUp).length} of ${facts.brokers.length} up`,
                Topics: count(facts.topics),
                Partitions: count(facts.partitions),
                Groups: count(facts.groups),
                'Size of one copy': bytes(facts.sizeBytes),
                Controller: facts.controllerId === null ? 'none' : `Node ${facts.controllerId}`,
              }}
            />
            <div class="columns narrow">
              <Chart
                title="Traffic"
                timesMs={history.timesMs}
                lines={{ In: history.bytesInPerSecond, Out: history.bytesOutPerSecond }}
                format={byteRate}
              />
              <Chart
                title="Records"
                timesMs={history.timesMs}
                lines={{ In: history.recordsInPerSecond }}
                format={rate}
              />
              <Chart title="Lag" timesMs={history.timesMs} lines={{ Records: history.lagRecords }} format={count} />
            </div>
            <Leaders />
            <Panel title="Brokers">
              <Table label="brokers" columns={BROKER_COLUMNS} rows={facts.brokers} />
            </Panel>
          </>
        )}
      </Loaded>
    </View>
  );
}

const VERDICTS = { well: ['good', '✓'], degraded: ['warn', '!'], failing: ['bad', '✕'], unknown: ['plain', '?'] };
const MEMBERS = linkTo('cluster', { tab: 'members' });
const PLACES: Readonly<Record<Reason['about'], string>> = {
  brokers: linkTo('cluster'),
  topics: linkTo('topics', { sort: 'state', internal: true }),
  quorum: linkTo('cluster', { tab: 'quorum' }),
  threads: linkTo('threads'),
};

function Verdict({ verdict, reasons, brokers, controllerId }: Omit<Facts, 'history'>): VNode {
  // Only its leader describes the quorum, but any node tells which members are dead.
  const places = controllerId === null ? { ...PLACES, quorum: MEMBERS, brokers: MEMBERS } : PLACES;
  const [tone, sign] = VERDICTS[verdict];
  const { isSecured } = useSession();
  return (
    <div class={`notice verdict ${tone}`} role="status">
      <span aria-hidden>{sign}</span>
      <div>
        <h2>The cluster is {verdict === 'unknown' ? 'being checked' : verdict}</h2>
        {verdict === 'well' && (
          <p>
            {countText(brokers.length, 'broker')} up. Every partition{isSecured && ' that you may see'} has a leader,
            and all its replicas are in sync.
          </p>
        )}
        {reasons.map(({ text, about }) => (
          <p>
            <Name of={text} /> <a href={places[about]}>See the {about}</a>
          </p>
        ))}
      </div>
    </div>
  );
}

/** The first rows of the lists of topics and groups. */
function Leaders(): VNode {
  const [busiest, latest] = ['bytesInPerSecond', 'lagRecords'].map((sort) => ({ sort, order: 'desc' }));
  const topics = useQuery<TopicRows>('/topics', { ...busiest, limit: 5 });
  const groups = useQuery<GroupRows>('/groups', { ...latest, limit: 5 });
  const isBrief = ({ title }: Column<never>): boolean =>
    ['Topic', 'In', 'Size', 'Group', 'Lag', 'Trend'].includes(title);
  return (
    <div class="columns">
      <Panel title="Busiest topics" aside={<a href={linkTo('topics', busiest)}>All topics</a>}>
        <Loaded query={topics} isAside>
          {({ items }) =>
            items.length === 0 ? (
              <NoTopics />
            ) : (
              <Table label="topics" columns={TOPIC_COLUMNS.filter(isBrief)} rows={items} />
            )
          }
        </Loaded>
      </Panel>
      <Panel title="Groups furthest behind" aside={<a href={linkTo('groups', latest)}>All groups</a>}>
        <Loaded query={groups} isAside>
          {({ items }) =>
            items.length === 0 ? (
              <NoGroups topic={topics.data?.items[0]?.name} />
            ) : (
              <Table label="groups" columns={GROUP_COLUMNS.filter(isBrief)} rows={items} />
            )
          }
        </Loaded>
      </Panel>
    </div>
  );
}

const BROKER_COLUMNS: Column<BrokerRow>[] = [
  { title: 'Broker', cell: ({ nodeId }) => <BrokerLink id={nodeId} /> },
  { title: 'State', cell: ({ isUp }) => <Badge tone={isUp ? 'good' : 'bad'}>{isUp ? 'up' : 'down'}</Badge> },
  { title: 'Busiest shard', cell: ({ busyShare }) => <Load share={busyShare} label="Busy" /> },
  figure('In', 'bytesInPerSecond', byteRate),
  figure('Out', 'bytesOutPerSecond', byteRate),
  figure('Connections', 'connections'),
  figure('Leaders', 'leaders'),
  figure('Size', 'sizeBytes', bytes),
];
