import type { VNode } from 'preact';

import type { GroupRow } from '../../../admin/shapes/live.ts';
import { Sparkline } from '../../parts/chart.tsx';
import { Command } from '../../parts/command.tsx';
import { Opens } from '../../parts/dialog.tsx';
import { Badge, Empty, View } from '../../parts/layout.tsx';
import { MayBeHidden } from '../../parts/loaded.tsx';
import { Pinned } from '../../parts/pins.tsx';
import { type Column, figure, List } from '../../parts/table.tsx';
import { count, GroupLink, seconds, TopicLink } from '../../parts/text.tsx';
import { ResetOffsets } from './reset.tsx';

export function Groups(): VNode {
  return (
    <View title="Groups" actions={<Opens dialog={<ResetOffsets />}>Set offsets of a group</Opens>}>
      <Pinned kind="group" />
      <GroupList />
    </View>
  );
}

/** All groups, or those of one topic with their lag in it. */
export function GroupList({ topic }: { topic?: string }): VNode {
  return (
    <List
      label="groups"
      path="/groups"
      parameters={{ topic }}
      columns={GROUP_COLUMNS}
      empty={<NoGroups topic={topic} />}
    />
  );
}

export const GROUP_COLUMNS: Column<GroupRow>[] = [
  { title: 'Group', sort: 'id', wraps: true, cell: ({ id }) => <GroupLink id={id} /> },
  { title: 'State', sort: 'state', cell: ({ state }) => <GroupState state={state} /> },
  { title: 'Type', sort: 'type', isMinor: true, cell: ({ type }) => type },
  {
    title: 'Topics',
    wraps: true,
    isMinor: true,
    cell: ({ topics, topicCount }) =>
      topicCount > 0 && (
        <>
          <TopicLink name={topics[0]} /> {topicCount > 1 && <small>and {count(topicCount - 1)} more</small>}
        </>
      ),
  },
  { ...figure('Members', 'members'), isMinor: true },
  figure('Lag', 'lagRecords'),
  figure('Time behind', 'lagSeconds', seconds),
  { title: 'Trend', isMinor: true, cell: ({ trend }) => <Sparkline values={trend} /> },
];

export function GroupState({ state }: { state: string }): VNode {
  if (state === 'Stable') return <Badge tone="good">{state}</Badge>;
  return <Badge tone={state === 'Empty' ? 'plain' : 'warn'}>{state}</Badge>;
}

export function NoGroups({ topic = 'orders' }: { topic?: string }): VNode {
  return (
    <Empty title="No groups to show">
      <MayBeHidden noun="groups" />
      A group appears when a consumer joins it, and under a topic once it commits an offset there:
      <Command line={{ verb: 'consume', operands: [topic], options: { group: 'readers' } }} />
    </Empty>
  );
}
