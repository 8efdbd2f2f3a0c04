import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { coordinatorTopic } from '../../src/api/coordinator_topics.ts';
import type { ApiHost } from '../../src/api/host.ts';
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../src/metadata/topic_image.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { metadataRequest } from '../../src/protocol/schema/03_metadata.ts';
import { createTopicsRequest } from '../../src/protocol/schema/19_create_topics.ts';
import { frameOf, SmallShard } from '../shard/small_shard.ts';

/** Returns a config of each topic that control is asked to create because of a request. */
function policiesAfter(frame: Uint8Array, key = 'cleanup.policy'): (string | null)[][] {
  const policies: (string | null)[][] = [];
  const shard = new SmallShard({
    executeOnControl: ({ body, apiVersion }) => {
      for (const { configs } of codecOf(createTopicsRequest).decode(body, apiVersion)!.topics) {
        policies.push(configs.filter(({ name }) => name === key).map(({ value }) => value));
      }
    },
  });
  shard.connect().deliver(frame);
  shard.settle();
  return policies;
}

for (const name of [OFFSETS_TOPIC, TRANSACTIONS_TOPIC]) {
  test(`a client that asks for the metadata of ${name} has it created for its coordinators`, () => {
    const ask = (allowAutoTopicCreation: boolean): Uint8Array =>
      frameOf(metadataRequest, 8, 1, { topics: [{ name }], allowAutoTopicCreation });
    deepEqual([policiesAfter(ask(true)), policiesAfter(ask(false))], [[['compact']], []]);
  });

  test(`${name} is compacted unless the client that creates it says otherwise`, () => {
    const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
    const chosen = { ...topic, configs: [{ name: 'cleanup.policy', value: 'compact,delete' }] };
    const frame = frameOf(createTopicsRequest, 7, 1, { topics: [topic, chosen, { ...topic, name: 'other' }] });
    deepEqual(policiesAfter(frame), [['compact'], ['compact,delete'], []]);
  });
}

test('the topic of the transactions gets a minimum of two replicas only if it has one to spare, or if that is configured', () => {
  const created = (brokers: number, replicationFactor: number | null, minInsyncReplicas: number | null): unknown[] => {
    const broker = { isFenced: false, isInControlledShutdown: false };
    const host = {
      node: {
        coordinatorTopics: {
          __transaction_state: { partitions: 5, segmentBytes: 1024, replicationFactor, minInsyncReplicas },
        },
      },
      image: {
        configs: { ofBroker: () => ({ cluster: new Map() }) },
        cluster: { brokers: new Map(Array.from({ length: brokers }, (_, id) => [id, broker])) },
      },
    } as unknown as ApiHost;
    const topic = coordinatorTopic(TRANSACTIONS_TOPIC, host);
    return [topic.replicationFactor, topic.configs.find(({ name }) => name === 'min.insync.replicas')?.value];
  };
  deepEqual(created(1, null, null), [1, undefined]);
  deepEqual(created(2, null, null), [2, undefined]);
  deepEqual(created(5, null, null), [3, '2']);
  deepEqual(created(5, 2, null), [2, undefined]);
  deepEqual(created(5, 3, 1), [3, '1']);
  deepEqual(created(1, null, 2), [1, '2']);
});

test('the topic of the transactions has no unclean elections, unless the client that creates it asks for them', () => {
  const key = 'unclean.leader.election.enable';
  const topic = { name: TRANSACTIONS_TOPIC, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  const topics = [topic, { ...topic, configs: [{ name: key, value: 'true' }] }, { ...topic, name: OFFSETS_TOPIC }];
  deepEqual(policiesAfter(frameOf(createTopicsRequest, 7, 1, { topics }), key), [['false'], ['true'], []]);
});
