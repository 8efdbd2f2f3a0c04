import type { VNode } from 'preact';

import type { BrokerSummary } from '../../../admin/shapes/brokers.ts';
import type { ClusterMember, Quorum, QuorumMember } from '../../../admin/shapes/quorum.ts';
import { Opens } from '../../parts/dialog.tsx';
import { Badge, Figures, Tabs, View } from '../../parts/layout.tsx';
import { Loaded } from '../../parts/loaded.tsx';
import { type Column, figure, List, LocalList } from '../../parts/table.tsx';
import { BrokerLink, digits, duration, moment, Name, UNKNOWN } from '../../parts/text.tsx';
import { useQuery } from '../../state/query.ts';
import { addressOf, BrokerState, CountsNote, DIRECTORY_COLUMNS, NO_DIRECTORIES } from './broker.tsx';
import { ElectLeaders, Reassignments, Rebalance } from './moves.tsx';

export function Cluster(): VNode {
  const actions = (
    <>
      <Opens dialog={<ElectLeaders />}>Elect leaders</Opens>
      <Opens dialog={<Rebalance />}>Rebalance</Opens>
    </>
  );
  return (
    <View title="Cluster" actions={actions}>
      <Tabs
        tabs={{
          Brokers: (
            <>
              <List label="brokers" path="/brokers" columns={BROKER_COLUMNS} />
              <CountsNote />
            </>
          ),
          Directories: (
            <List
              label="directories"
              path="/log-dirs"
              pauseMs={5000}
              columns={DIRECTORY_COLUMNS}
              empty={NO_DIRECTORIES}
            />
          ),
          Quorum: <MetadataQuorum />,
          Members: <List label="members" path="/members" columns={MEMBER_COLUMNS} />,
          Reassignments: <Reassignments />,
        }}
      />
    </View>
  );
}

const BROKER_COLUMNS: Column<BrokerSummary>[] = [
  { title: 'Broker', sort: 'nodeId', cell: ({ nodeId }) => <BrokerLink id={nodeId} /> },
  { title: 'State', cell: (broker) => <BrokerState {...broker} /> },
  { title: 'Address', cell: (broker) => <Name of={addressOf(broker)} /> },
  { title: 'Rack', cell: ({ rack }) => <Name of={rack ?? UNKNOWN} /> },
  figure('Leaders', 'leaders'),
  figure('Replicas', 'replicas'),
  figure('Out of sync', 'outOfSync'),
];

const MEMBER_COLUMNS: Column<ClusterMember>[] = [
  { title: 'Node', cell: ({ nodeId }) => `Node ${nodeId}` },
  { title: 'Join state', cell: ({ state }) => <Badge tone={state === 'active' ? 'good' : 'warn'}>{state}</Badge> },
  { title: 'Liveness', cell: ({ liveness }) => <Badge tone={liveness === 'alive' ? 'good' : 'bad'}>{liveness}</Badge> },
  {
    title: 'Roles',
    cell: ({ isBroker, isController }) =>
      [isBroker && 'broker', isController && 'controller'].filter(Boolean).join(', '),
  },
  { title: 'Address', cell: ({ address }) => <Name of={address} /> },
  { title: 'Joined', cell: ({ joinedMs }) => moment(joinedMs) },
  { title: 'Left to do', cell: ({ progress }) => <Name of={progress ?? UNKNOWN} /> },
];

function MetadataQuorum(): VNode {
  return (
    <Loaded query={useQuery<Quorum>('/quorum')}>
      {({ leaderId, leaderEpoch, highWatermark, voters, observers }) => (
        <>
          <Figures
            of={{
              Leader: `Node ${leaderId}`,
              Epoch: leaderEpoch,
              'High watermark': digits(highWatermark),
              Voters: `${voters.filter(({ isFollowing }) => isFollowing).length} of ${voters.length} in touch`,
              Majority: Math.floor(voters.length / 2) + 1,
            }}
          />
          <LocalList
            label="voters and observers"
            columns={QUORUM_COLUMNS}
            rows={[
              ...voters.map((voter) => ({ ...voter, role: voter.nodeId === leaderId ? 'leader' : 'voter' })),
              ...observers.map((observer) => ({ ...observer, role: 'observer' })),
            ]}
          />
        </>
      )}
    </Loaded>
  );
}

const QUORUM_COLUMNS: Column<QuorumMember & { role: string }>[] = [
  { title: 'Node', cell: ({ nodeId }) => `Node ${nodeId}` },
  { title: 'Role', cell: ({ role }) => role },
  {
    title: 'State',
    cell: ({ isFollowing }) => <Badge tone={isFollowing ? 'good' : 'bad'}>{isFollowing ? 'in touch' : 'silent'}</Badge>,
  },
  { title: 'Address', cell: ({ addresses }) => <Name of={addresses.join(', ') || UNKNOWN} /> },
  figure('End offset', 'logEndOffset', digits),
  figure('Lag', 'lag'),
  figure('Since last fetch', 'silentMs', duration),
];
