import type { VNode } from 'preact';

import type { HangingPage, HangingTransaction, Transaction } from '../../admin/shapes/transactions.ts';
import { FENCING_CAUTIONS, unreadableWarnings } from '../../admin/transaction_words.ts';
import { Change } from '../parts/change.tsx';
import { Opens } from '../parts/dialog.tsx';
import { Badge, Empty, Tabs, View } from '../parts/layout.tsx';
import { MayBeHidden } from '../parts/loaded.tsx';
import { type Column, List } from '../parts/table.tsx';
import { BrokerLink, duration, moment, Name, PartitionLinks, TopicLink } from '../parts/text.tsx';
import { send } from '../state/api.ts';

export function Transactions(): VNode {
  const none = (
    <Empty title="No transactions to show">
      <MayBeHidden noun="transactional ids" />
      Give a producer a <code>transactional.id</code>, and it appears here. Transactions that no coordinator knows are
      under Hanging.
    </Empty>
  );
  const noneHangs = (
    <Empty title="No transaction hangs in the topics that you may describe">
      A transaction hangs if it is open in a partition and no coordinator will end it. Look here when consumers with{' '}
      <code>read_committed</code> are stuck.
    </Empty>
  );
  const someMayHang = (
    <Empty title="The search is incomplete">
      It has found no hanging transaction, but could not look at all partitions.
    </Empty>
  );
  return (
    <View title="Transactions">
      <Tabs
        tabs={{
          All: <List label="transactions" path="/transactions" columns={COLUMNS} empty={none} />,
          // The search asks every broker.
          Hanging: (
            <List
              label="transactions"
              path="/transactions/hanging"
              pauseMs={30_000}
              columns={HANGING_COLUMNS}
              empty={noneHangs}
              gapsOf={(page: HangingPage) => unreadableWarnings(page.unreadableTopics)}
              emptyIfIncomplete={someMayHang}
            />
          ),
        }}
      />
    </View>
  );
}

const COLUMNS: Column<Transaction>[] = [
  { title: 'Transactional id', wraps: true, sort: 'id', cell: ({ id }) => <Name of={id} /> },
  {
    title: 'State',
    sort: 'state',
    cell: ({ state }) => <Badge tone={state === 'Ongoing' ? 'good' : 'plain'}>{state}</Badge>,
  },
  {
    title: 'Open since',
    // With a column of its own for the timeout, the table would not fit a small laptop.
    cell: ({ startedMs, timeoutMs }) => (
      <>
        {moment(startedMs)} <br />
        <small>timeout {duration(timeoutMs)}</small>
      </>
    ),
  },
  {
    title: 'Partitions',
    wraps: true,
    cell: ({ topics }) => (
      <div class="with-offsets-topic">
        <PartitionLinks of={topics} />
      </div>
    ),
  },
  {
    title: 'Producer',
    cell: ({ producerId, producerEpoch }) => (
      <>
        {producerId} <br />
        <small>epoch {producerEpoch}</small>
      </>
    ),
  },
  { title: 'Coordinator', cell: ({ coordinator }) => <BrokerLink id={coordinator} /> },
  {
    title: '',
    cell: (transaction) =>
      transaction.state === 'Ongoing' && (
        <Opens look="danger" dialog={<Abort {...transaction} />}>
          Abort
        </Opens>
      ),
  },
];

const HANGING_COLUMNS: Column<HangingTransaction>[] = [
  { title: 'Topic', wraps: true, cell: ({ topic }) => <TopicLink name={topic} /> },
  { title: 'Partition', cell: ({ partition }) => partition },
  { title: 'Start offset', cell: ({ startOffset }) => startOffset },
  { title: 'Producer', cell: ({ producerId }) => producerId },
  { title: 'Last write', cell: ({ lastWriteMs }) => moment(lastWriteMs) },
  {
    title: '',
    cell: (hanging) => (
      <Opens look="danger" dialog={<AbortHanging {...hanging} />}>
        Abort
      </Opens>
    ),
  },
];

function Abort({ id, startedMs }: Transaction): VNode {
  return (
    <Change
      title={`Abort the transaction of ${id}`}
      verb="Abort"
      isDestructive
      command={{ verb: 'transaction abort', operands: [id] }}
      run={() => send('POST', '/transaction/abort', { id, startedMs })}
      done={`Aborted the transaction of ${id}`}
    >
      <p>Its records will never be committed. Its producer is fenced, and has to start again.</p>
      {FENCING_CAUTIONS.map((caution) => (
        <p>{caution}</p>
      ))}
    </Change>
  );
}

function AbortHanging({ topic, partition, startOffset }: HangingTransaction): VNode {
  return (
    <Change
      title={`Abort the transaction in ${topic}-${partition}`}
      verb="Abort"
      isDestructive
      command={{ verb: 'transaction abort', options: { topic, partition, 'start-offset': startOffset } }}
      run={() => send('POST', '/transactions/hanging/abort', { topic, partition, startOffset })}
      done="Aborted the transaction"
    >
      <p>
        Its records in this partition will never be committed. It then no longer holds up consumers at offset{' '}
        {startOffset}.
      </p>
      <p>A transaction also seems to hang if you may not describe its transactional id.</p>
      <p>
        It may be committed in other partitions, if its marker was lost or Apache Kafka has skipped it. After a loss of
        records, its commit may have been acknowledged although no partition has a marker. If it is committed, first
        save its producer's batches from offset {startOffset} on with <code>millrace log dump -o json --data</code>, and
        write them again. In <code>__consumer_offsets</code>, the abort drops its offsets, so set them again.
      </p>
    </Change>
  );
}
