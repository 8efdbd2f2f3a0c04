import type { VNode } from 'preact';

import { areMembersWithheld, stateWarnings, typeOfConfig } from '../../../admin/member_words.ts';
import type {
  GroupConfigs,
  GroupDetail,
  PartitionLag,
  ShareFigures,
  Subtopology,
} from '../../../admin/shapes/groups.ts';
import type { LagTrend } from '../../../admin/shapes/live.ts';
import { quotedIfPadded } from '../../../base/visible_text.ts';
import { Change } from '../../parts/change.tsx';
import { Chart } from '../../parts/chart.tsx';
import { Opens } from '../../parts/dialog.tsx';
import { Empty, Figures, Tabs, View, Warnings } from '../../parts/layout.tsx';
import { Loaded } from '../../parts/loaded.tsx';
import { Pin } from '../../parts/pins.tsx';
import { type Column, figure, LocalList } from '../../parts/table.tsx';
import { BrokerLink, count, digits, Name, seconds, TopicLink, UNKNOWN } from '../../parts/text.tsx';
import { remove } from '../../state/api.ts';
import { linkTo, usePlace } from '../../state/place.ts';
import { useQuery } from '../../state/query.ts';
import { Settings } from '../settings.tsx';
import { GroupState } from './groups.tsx';
import { Members } from './members.tsx';
import { Redrive } from './redrive.tsx';
import { ResetOffsets } from './reset.tsx';

export function Group(): VNode {
  const { id = '' } = usePlace().parameters;
  const query = useQuery<GroupDetail>('/group', { id });
  const isShare = query.data?.type === 'share';
  const actions = (
    <>
      <Pin kind="group" name={id} />
      {query.data && !isShare && <Opens dialog={<ResetOffsets id={id} />}>Reset offsets</Opens>}
      {isShare && <Opens dialog={<Redrive id={id} />}>Send back dead letters</Opens>}
      {query.data && (
        <Opens look="danger" dialog={<DeleteGroup id={id} type={query.data.type} />}>
          Delete group
        </Opens>
      )}
    </>
  );
  return (
    <View title={quotedIfPadded(id)} parent="Groups" actions={actions}>
      <Loaded query={query}>
        {(group) => (
          <>
            <Warnings of={stateWarnings(group)} />
            <Figures
              of={{
                State: <GroupState state={group.state} />,
                Type: group.type,
                Members: areMembersWithheld(group) ? UNKNOWN : count(group.members.length),
                [isShare ? 'Backlog' : 'Lag']: count(group.lagRecords),
                [isShare ? 'Oldest record' : 'Time behind']: seconds(group.lagSeconds),
                ...(isShare && shareFigures(group)),
                Coordinator: <BrokerLink id={group.coordinator} />,
                Assignor: <Name of={group.assignor || UNKNOWN} />,
                ...(group.epoch !== null && { Epoch: <Epoch {...group} /> }),
              }}
            />
            <Trend id={id} isShare={isShare} />
            <Tabs
              keep={{ id }}
              tabs={{
                Offsets: isShare ? <StartOffsets {...group} /> : <Offsets {...group} />,
                Members: <Members {...group} />,
                ...(group.subtopologies.length > 0 && { Topology: <Topology {...group} /> }),
                ...(group.type !== 'classic' && { Settings: <GroupSettings {...group} /> }),
              }}
            />
          </>
        )}
      </Loaded>
    </View>
  );
}

const SHARE_FIGURES: readonly (readonly [string, keyof ShareFigures])[] = [
  ['In flight', 'inFlight'],
  ['Waiting', 'waiting'],
  ['Pending letters', 'pendingLetters'],
  ['Redeliveries', 'redeliveries'],
];

function shareFigures(group: GroupDetail): Record<string, string> {
  return Object.fromEntries(SHARE_FIGURES.map(([title, field]) => [title, count(group[field])]));
}

function Epoch({ epoch, targetEpoch }: GroupDetail): VNode {
  return (
    <>
      {epoch} {targetEpoch !== epoch && <small>target of {targetEpoch}</small>}
    </>
  );
}

function Trend({ id, isShare }: { id: string; isShare: boolean }): VNode {
  return (
    <Loaded query={useQuery<LagTrend>('/group/trend', { id })} isAside>
      {({ timesMs, lagRecords, lagSeconds }) => (
        <div class="columns">
          <Chart title={isShare ? 'Backlog' : 'Lag'} timesMs={timesMs} lines={{ Records: lagRecords }} format={count} />
          <Chart
            title={isShare ? 'Oldest record' : 'Time behind'}
            timesMs={timesMs}
            lines={{ [isShare ? 'Age' : 'Oldest unread']: lagSeconds }}
            format={seconds}
          />
        </div>
      )}
    </Loaded>
  );
}

function Offsets({ id, partitions, members }: GroupDetail): VNode {
  const clients = new Map<string | null, string>(members.map((member) => [member.id, member.clientId]));
  const columns: Column<PartitionLag>[] = [
    { title: 'Topic', wraps: true, sort: 'topic', cell: ({ topic }) => <TopicLink name={topic} /> },
    figure('Partition', 'partition', digits),
    { title: 'Committed', isFigure: true, cell: (row) => <Committed {...row} /> },
    figure('End offset', 'endOffset', digits),
    figure('Lag', 'lagRecords'),
    figure('Time behind', 'lagSeconds', seconds),
    { title: 'Client', wraps: true, cell: ({ memberId }) => <Name of={clients.get(memberId) ?? UNKNOWN} /> },
    {
      title: '',
      cell: ({ topic, partition }) => (
        <Opens dialog={<ResetOffsets id={id} topic={topic} partition={partition} />}>Reset</Opens>
      ),
    },
  ];
  const empty = (
    <Empty title="No offsets to show">
      They appear when a member commits in a topic that you may describe. “Reset offsets” sets them beforehand.
    </Empty>
  );
  return <LocalList label="offsets" rows={partitions} columns={columns} textOf={({ topic }) => topic} empty={empty} />;
}

/** Explains a lag that is smaller than the distance to the end. */
function Committed({ committed, startOffset }: PartitionLag): VNode {
  const missed = committed === null || startOffset === null ? 0 : startOffset - Number(committed);
  return (
    <>
      {committed ?? UNKNOWN}
      {missed > 0 && <p class="muted">{count(missed)} removed unread</p>}
    </>
  );
}

const START_COLUMNS: Column<PartitionLag>[] = [
  { title: 'Topic', wraps: true, sort: 'topic', cell: ({ topic }) => <TopicLink name={topic} /> },
  figure('Partition', 'partition', digits),
  { title: 'Start offset', isFigure: true, cell: ({ committed }) => committed ?? UNKNOWN },
  figure('End offset', 'endOffset', digits),
  figure('Backlog', 'lagRecords'),
  figure('Oldest record', 'lagSeconds', seconds),
  ...SHARE_FIGURES.map(([title, field]) => ({ ...figure(title, field), isMinor: field !== 'inFlight' })),
];

function StartOffsets({ partitions }: GroupDetail): VNode {
  const empty = (
    <Empty title="No start offsets to show">They appear when a member reads a topic that you may describe.</Empty>
  );
  return (
    <LocalList label="offsets" rows={partitions} columns={START_COLUMNS} textOf={({ topic }) => topic} empty={empty} />
  );
}

const topicLinks = (names: readonly string[]): VNode[] | string =>
  names.length === 0
    ? UNKNOWN
    : names.map((name) => (
        <p>
          <TopicLink name={name} />
        </p>
      ));

const SUBTOPOLOGY_COLUMNS: Column<Subtopology>[] = [
  { title: 'Subtopology', cell: ({ id }) => <Name of={id} /> },
  { title: 'Reads', wraps: true, cell: ({ sources }) => topicLinks(sources) },
  { title: 'Repartitions to', wraps: true, cell: ({ repartitionSinks }) => topicLinks(repartitionSinks) },
  { title: 'Changelogs', wraps: true, cell: ({ changelogs }) => topicLinks(changelogs) },
];

function Topology({ subtopologies }: GroupDetail): VNode {
  return (
    <LocalList
      label="subtopologies"
      rows={subtopologies}
      columns={SUBTOPOLOGY_COLUMNS}
      textOf={(row) => Object.values(row).join()}
    />
  );
}

/** Shows the settings that apply to the type of the group. */
function GroupSettings({ id, type }: GroupDetail): VNode {
  return (
    <Loaded query={useQuery<GroupConfigs>('/group/configs', { id })}>
      {({ configs }) => (
        <Settings noun="group" owner={id} entries={configs.filter(({ name }) => typeOfConfig(name) === type)} />
      )}
    </Loaded>
  );
}

function DeleteGroup({ id, type }: Pick<GroupDetail, 'id' | 'type'>): VNode {
  const isShare = type === 'share';
  return (
    <Change
      title={`Delete group ${id}`}
      verb="Delete"
      isDestructive
      command={{ verb: 'group delete', operands: [id] }}
      run={() => remove('/group', { id })}
      done={`Deleted group ${id}`}
      next={linkTo('groups')}
    >
      <p>
        This deletes its {isShare ? 'progress' : 'committed offsets'} for good, also in topics that you may not
        describe. Consumers that join it later start where {isShare ? 'its' : 'their'}{' '}
        <code>{isShare && 'share.'}auto.offset.reset</code> says.
      </p>
      {type === 'streams' && <p>The application's internal topics stay, so records that it reads again count again.</p>}
    </Change>
  );
}
