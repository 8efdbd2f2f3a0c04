import type { VNode } from 'preact';

import { areMembersWithheld, hasItsTarget, progressOf, subscribedTo } from '../../../admin/member_words.ts';
import type { GroupDetail, GroupMember, Tasks } from '../../../admin/shapes/groups.ts';
import { Command } from '../../parts/command.tsx';
import { Badge, Empty } from '../../parts/layout.tsx';
import { type Column, figure, LocalList } from '../../parts/table.tsx';
import { digits, Name, PartitionLinks, UNKNOWN } from '../../parts/text.tsx';

export function Members(group: GroupDetail): VNode {
  const { id, type, members, partitions } = group;
  if (areMembersWithheld(group) && group.state !== 'Empty') {
    return <Empty title="The broker does not show the members">The {type} protocol is turned off.</Empty>;
  }
  const empty =
    type === 'streams' || type === 'share' ? (
      <Empty title="No members">
        {type === 'share' ? 'Start a share consumer with this group id.' : 'Start an instance of the application.'}
      </Empty>
    ) : (
      <Empty title="No members">
        Start a consumer with this group id. This one reads on, and moves the group's offsets:
        <Command line={{ verb: 'consume', operands: [partitions[0]?.topic ?? 'TOPIC'], options: { group: id } }} />
      </Empty>
    );
  return (
    <LocalList
      label="members"
      rows={members}
      columns={columnsOf(group)}
      textOf={(member) => `${member.clientId} ${member.host} ${member.id}`}
      empty={empty}
    />
  );
}

function columnsOf(group: GroupDetail): Column<GroupMember>[] {
  const { type, targetEpoch, members } = group;
  const progress: Column<GroupMember> = {
    title: 'Progress',
    cell: (member) => <Progress of={progressOf(member, group)} />,
  };
  return [
    { title: 'Client', sort: 'clientId', wraps: true, cell: (member) => <Identity {...member} /> },
    { title: 'Host', sort: 'host', cell: ({ host }) => <Name of={host} /> },
    ...(targetEpoch === null ? [] : [figure('Epoch', 'epoch', digits), progress]),
    ...(COLUMNS_OF_TYPE[type] ?? [ASSIGNED]),
    ...(members.every(hasItsTarget) ? [] : [TARGET]),
  ];
}

function Identity({ clientId, id, instanceId }: GroupMember): VNode {
  const ids = Object.entries({ member: id, ...(instanceId !== null && { instance: instanceId }) });
  return (
    <>
      <Name of={clientId} />
      {ids.map(([kind, name]) => (
        <p>
          <small>
            {kind} <Name of={name} />
          </small>
        </p>
      ))}
    </>
  );
}

function Progress({ of }: { of: string }): VNode {
  return <Badge tone={of === 'settled' ? 'good' : 'warn'}>{of}</Badge>;
}

function TaskNames({ of }: { of: Tasks }): VNode {
  const roles = Object.entries(of).filter(([, names]) => names.length > 0);
  return (
    <>
      {roles.map(([role, names]) => (
        <p>
          <small>{role}</small> <Name of={names.join(', ')} />
        </p>
      ))}
      {roles.length === 0 && UNKNOWN}
    </>
  );
}

const ASSIGNED: Column<GroupMember> = {
  title: 'Assigned partitions',
  wraps: true,
  cell: ({ assignment }) => <PartitionLinks of={assignment} />,
};
const TARGET: Column<GroupMember> = {
  title: 'Target',
  wraps: true,
  cell: ({ streams, target }) => (streams ? <TaskNames of={streams.targetTasks} /> : <PartitionLinks of={target!} />),
};
const COLUMNS_OF_TYPE: Readonly<Record<string, readonly Column<GroupMember>[]>> = {
  consumer: [
    { title: 'Protocol', sort: 'protocol', cell: ({ protocol }) => protocol ?? UNKNOWN },
    {
      title: 'Subscription',
      wraps: true,
      isMinor: true,
      cell: (member) => <Name of={subscribedTo(member).join(', ') || UNKNOWN} />,
    },
    ASSIGNED,
  ],
  streams: [
    {
      title: 'Endpoint',
      wraps: true,
      isMinor: true,
      cell: ({ streams }) => <Name of={streams!.endpoint ?? UNKNOWN} />,
    },
    { title: 'Tasks', wraps: true, cell: ({ streams }) => <TaskNames of={streams!.tasks} /> },
  ],
};
