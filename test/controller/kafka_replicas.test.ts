import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ImageView, type PartitionOfTopic } from '../../src/controller/cluster_view.ts';
import { LEADER_UNCHANGED } from '../../src/controller/partition_change.ts';
import { PartitionChanges } from '../../src/controller/partition_changes.ts';
import { Reassignments } from '../../src/controller/reassignments.ts';
import { Registration } from '../../src/controller/registration.ts';
import type { MetadataRecord } from '../../src/metadata/records.ts';
import type { PartitionChangeRecord } from '../../src/protocol/schema/metadata/partition_change_record.ts';
import { resolveNode } from '../config/sources.ts';
import { KafkaHistory, readBack, type ReadRecord } from './kafka_history.ts';
import { spaceFor } from './small_cluster.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Returns the changes of partitions, in an order that does not depend on a hash table. */
function changesOf(records: readonly ReadRecord[]): string[] {
  return records
    .filter(({ type }) => type === 'PartitionChangeRecord')
    .map((record) => JSON.stringify(record))
    .sort();
}

/** Plans the event that made Apache Kafka write these records. Returns its name too. */
function planAgain({ image, columns, nextOffset }: KafkaHistory, records: readonly ReadRecord[]) {
  const cluster = new ImageView(image, columns, resolveNode(''));
  const registration = new Registration(cluster);
  for (const { type, fields } of records) {
    const brokerId = fields['brokerId'] as number;
    if (type === 'RegisterBrokerRecord') {
      const broker = { ...(fields as object), endpoints: [], directories: [] } as never;
      return ['a broker is killed and returns', registration.registerBroker(broker, nextOffset, false)] as const;
    }
    if (type !== 'BrokerRegistrationChangeRecord') continue;
    if (fields['inControlledShutdown'] === 1) {
      return ['a broker stops', registration.beginControlledShutdown(brokerId)] as const;
    }
    if (fields['fenced'] === 1) return ['a broker is fenced', registration.fence(brokerId)] as const;
    if (fields['fenced'] === -1) return ['a broker is unfenced', registration.unfence(brokerId)] as const;
  }
  const planned = records.map(({ fields }) => planChange(cluster, fields));
  return [planned[0]![0], planned.flatMap(([, record]) => record)] as const;
}

/** Plans a change of a single partition, which a leader or a client has asked for. */
function planChange(cluster: ImageView, fields: Fields): readonly [string, MetadataRecord[]] {
  const change = fields as unknown as PartitionChangeRecord;
  const partition = cluster.partition(cluster.topicById(change.topicId), change.partitionId)!;
  const { isr, replicas, addingReplicas, removingReplicas, leader } = change;
  const isComplete = addingReplicas?.length === 0 || removingReplicas?.length === 0;
  if (replicas !== null && !(isComplete && isReassigning(partition))) {
    const wanted = replicas.filter((id) => removingReplicas?.includes(id) !== true);
    const topics = [{ name: partition.topic, partitions: [{ partitionIndex: partition.partition, replicas: wanted }] }];
    const { records } = new Reassignments(cluster, spaceFor(), () => false).plan({
      timeoutMs: 0,
      allowReplicationFactorChange: true,
      topics,
    });
    return ['a partition is moved', [...records]];
  }
  const changes = new PartitionChanges(cluster);
  if (isr === null || change.leaderRecoveryState === 1) {
    const election = change.leaderRecoveryState === 1 ? 'unclean' : 'preferred';
    ok(leader >= 0, 'only elections keep the ISR');
    return [`an election that is ${election}`, recordOf(changes.plan(partition, { election }))];
  }
  // The replaced replicas were in sync too, when the last new one joined.
  const replaced = partition.state.removingReplicas.filter((id) => partition.state.isr.includes(id));
  const { leaderRecoveryState: recovery } = change;
  const target = {
    isr: [...replaced, ...isr],
    mayEndMove: true,
    ...(recovery < 0 ? {} : { leaderRecoveryState: recovery }),
  };
  return [replicas === null ? 'an ISR changes' : 'a move is complete', recordOf(changes.plan(partition, target))];
}

const isReassigning = ({ state }: PartitionOfTopic): boolean =>
  state.addingReplicas.length + state.removingReplicas.length > 0;

const isUncleanElection = ({ fields }: ReadRecord): boolean => fields['leaderRecoveryState'] === 1;
const nameOf = ({ fields }: ReadRecord): string => `${String(fields['topicId'])} ${String(fields['partitionId'])}`;

function recordOf(change: { readonly record: MetadataRecord } | null): MetadataRecord[] {
  return change === null ? [] : [change.record];
}

test('replicated partitions change like under a controller of Apache Kafka', () => {
  const history = KafkaHistory.ofReplicas();
  const ahead = KafkaHistory.ofReplicas();
  const events = new Set<string>();
  for (const end of history.ends) {
    const records = ahead.goTo(end);
    if (changesOf(records).length > 0) {
      const [event, planned] = planAgain(history, records);
      const ours = planned.map(readBack);
      // Kafka elects the last leader when no safe replica is left. Here it waits for the comparison of the logs.
      const guessed = event === 'a broker is killed and returns' ? records.filter(isUncleanElection).map(nameOf) : [];
      const isCompared = (record: ReadRecord): boolean => !guessed.includes(nameOf(record));
      const where = `${event}, before offset ${end}`;
      deepEqual(changesOf(ours.filter(isCompared)), changesOf(records.filter(isCompared)), where);
      for (const { fields } of ours.filter((record) => !isCompared(record))) {
        deepEqual([fields['leader'], fields['lastKnownElr']], [LEADER_UNCHANGED, [2, 3]], where);
      }
      events.add(event);
    }
    history.goTo(end);
  }
  deepEqual([...events].toSorted(), [
    'a broker is fenced',
    'a broker is killed and returns',
    'a broker is unfenced',
    'a broker stops',
    'a move is complete',
    'a partition is moved',
    'an ISR changes',
    'an election that is preferred',
    'an election that is unclean',
  ]);
});
