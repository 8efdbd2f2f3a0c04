import type { VNode } from 'preact';

import type { BrokerDescription, BrokerSummary, LogDir } from '../../../admin/shapes/brokers.ts';
import { Opens } from '../../parts/dialog.tsx';
import { Badge, Empty, Figures, Load, Tabs, View } from '../../parts/layout.tsx';
import { Loaded } from '../../parts/loaded.tsx';
import { type Column, figure, LocalList } from '../../parts/table.tsx';
import { BrokerLink, bytes, count, Name, UNKNOWN } from '../../parts/text.tsx';
import { pathSegment } from '../../state/api.ts';
import { linkTo, usePlace } from '../../state/place.ts';
import { useQuery } from '../../state/query.ts';
import { useSession } from '../../state/session.ts';
import { Settings } from '../settings.tsx';
import { Drain } from './moves.tsx';

export function Broker(): VNode {
  const { id = '' } = usePlace().parameters;
  const query = useQuery<BrokerDescription>(`/brokers/${pathSegment(id)}`, {}, { pauseMs: 5000 });
  const actions = query.data && (
    <>
      <a class="button" href={linkTo('threads', { node: id })}>
        Threads
      </a>
      <Opens dialog={<Drain nodeId={query.data.nodeId} />}>Drain</Opens>
    </>
  );
  return (
    <View title={`Broker ${id}`} parent="Cluster" actions={actions}>
      <Loaded query={query}>
        {(broker) => (
          <>
            <Figures
              of={{
                State: <BrokerState {...broker} />,
                Address: <Name of={addressOf(broker)} />,
                Rack: <Name of={broker.rack ?? UNKNOWN} />,
                Leaders: count(broker.leaders),
                Replicas: count(broker.replicas),
                'Out of sync': count(broker.outOfSync),
              }}
            />
            <CountsNote />
            <Tabs
              keep={{ id }}
              tabs={{
                Directories: (
                  <LocalList
                    label="directories"
                    rows={broker.logDirs ?? []}
                    columns={DIRECTORY_COLUMNS.slice(1)}
                    empty={NO_DIRECTORIES}
                  />
                ),
                Settings: <Settings noun="broker" owner={id} entries={broker.configs} />,
              }}
            />
          </>
        )}
      </Loaded>
    </View>
  );
}

export function CountsNote(): VNode | null {
  return useSession().isSecured ? <small>These counts cover only the topics that you may describe.</small> : null;
}

export function BrokerState({ isFenced }: BrokerSummary): VNode {
  return <Badge tone={isFenced ? 'bad' : 'good'}>{isFenced ? 'down' : 'up'}</Badge>;
}

export function addressOf({ host, port }: BrokerSummary): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

export const NO_DIRECTORIES = (
  <Empty title="The directories cannot be shown">
    They need a broker that is up, and an ACL that allows you Describe on the cluster.
  </Empty>
);

export const DIRECTORY_COLUMNS: Column<LogDir>[] = [
  { title: 'Broker', sort: 'nodeId', cell: ({ nodeId }) => <BrokerLink id={nodeId} /> },
  { title: 'Path', cell: ({ path }) => <Name of={path} /> },
  {
    title: 'State',
    cell: ({ error }) => (
      <Badge tone={error === null ? 'good' : 'bad'}>
        <Name of={error ?? 'online'} />
      </Badge>
    ),
  },
  figure('Replicas', 'replicas'),
  figure('Size', 'sizeBytes', bytes),
  figure('Free', 'usableBytes', bytes),
  {
    title: 'Volume used',
    cell: ({ totalBytes, usableBytes }) => (
      <Load label="Volume used" share={totalBytes && usableBytes !== null ? 1 - usableBytes / totalBytes : null} />
    ),
  },
];
