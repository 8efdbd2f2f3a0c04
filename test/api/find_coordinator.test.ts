import assert, { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { FindCoordinatorHandler } from '../../src/api/10_find_coordinator.ts';
import type { ApiHost } from '../../src/api/host.ts';
import type { Request } from '../../src/api/request.ts';
import { ByteReader, ByteWriter } from '../../src/base/bytes.ts';
import { metadataRecord } from '../../src/metadata/metadata_record.ts';
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../src/metadata/topic_image.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { findCoordinatorRequest, findCoordinatorResponse } from '../../src/protocol/schema/10_find_coordinator.ts';
import { partitionRecord } from '../../src/protocol/schema/metadata/partition_record.ts';
import { registerBrokerRecord } from '../../src/protocol/schema/metadata/register_broker_record.ts';
import { ALLOW_ALL } from '../../src/security/authorizer/authorizer.ts';
import { PartitionTable, replicaState, rowStride } from '../../src/shared-memory/partition_table.ts';
import {
  apply,
  decodeText,
  encodeText,
  imageWithColumns,
  NotedChanges,
  topic,
  topicId,
} from '../metadata/metadata_fixture.ts';
import { resolveNode } from '../config/sources.ts';
import { frameOf, SmallShard, splitResponses } from '../shard/small_shard.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';

const TRANSACTION = 1;
const SHARE = 2;

test('a request that names thousands of keys is answered in several turns', () => {
  const shard = new SmallShard();
  const client = shard.connect();
  const coordinatorKeys = Array.from({ length: 20_000 }, (_, index) => `key-${index}`);
  client.deliver(frameOf(findCoordinatorRequest, 4, 1, { keyType: SHARE, coordinatorKeys }));
  shard.turn();
  equal(client.takeSent().length, 0);
  while (shard.requests.hasWork) shard.turn();
  const [response] = splitResponses(client.takeSent());
  const reader = new ByteReader((bytes, start, end) => simKernels.decodeText(bytes, start, end));
  // Skips the tag section of the header.
  const { coordinators } = codecOf(findCoordinatorResponse).decode(reader.resetTo(response!.body.subarray(1)), 4)!;
  deepEqual(
    coordinators.map(({ key }) => key),
    coordinatorKeys,
  );
  equal(coordinators[0]!.errorCode, ErrorCode.INVALID_REQUEST);
});

for (const [keyType, name] of [
  [0, OFFSETS_TOPIC],
  [TRANSACTION, TRANSACTIONS_TOPIC],
] as const) {
  test(`after ${name} was created, another node is the coordinator only for those who ask again`, () =>
    findTwice(keyType, name));
}

function findTwice(keyType: number, name: string): void {
  const { image, columns } = imageWithColumns(2);
  const table = new PartitionTable(new SharedArrayBuffer(2 * rowStride));
  const broker = (brokerId: number) =>
    metadataRecord(registerBrokerRecord, 4, {
      brokerId,
      incarnationId: topicId(brokerId),
      brokerEpoch: brokerId,
      endPoints: [{ name: 'PLAINTEXT', host: `broker-${brokerId}`, port: 9092, securityProtocol: 0 }],
      features: [],
      rack: null,
      fenced: false,
      logDirs: [],
    });
  const led = (partitionId: number, leader: number) =>
    metadataRecord(partitionRecord, 1, {
      partitionId,
      topicId: topicId(1),
      replicas: [leader],
      isr: [leader],
      removingReplicas: [],
      addingReplicas: [],
      leader,
      leaderEpoch: 0,
      partitionEpoch: 0,
      directories: [topicId(91)],
    });
  equal(apply(image, new NotedChanges(), broker(1), broker(2)), null);
  const { groups } = resolveNode('');
  const handler = new FindCoordinatorHandler();

  const find = (...coordinatorKeys: readonly string[]): unknown[] => {
    const writer = new ByteWriter(encodeText);
    codecOf(findCoordinatorRequest).encode(writer, 4, { keyType, coordinatorKeys });
    const body = new ByteReader(decodeText).resetTo(writer.copyWritten());
    const answered = new ByteWriter(encodeText);
    const host = {
      image,
      columns,
      table,
      clock: { monotonicMs: () => 0 },
      node: {
        nodeId: 1,
        coordinatorTopics: {
          __consumer_offsets: {
            partitions: 2,
            replicationFactor: groups.offsetsTopicReplicationFactor,
            segmentBytes: groups.offsetsTopicSegmentBytes,
          },
          __transaction_state: { partitions: 2, replicationFactor: null, segmentBytes: 1024, minInsyncReplicas: null },
        },
        listenerName: () => 'PLAINTEXT',
        endpoint: () => ({ host: 'broker-1', port: 9092 }),
      },
      ask: (_thread: number, _target: unknown, _write: unknown, done: (response: null) => void) => {
        equal(apply(image, new NotedChanges(), topic(name, topicId(1)), led(0, 1), led(1, 2)), null);
        const row = table.row(0);
        row.state = replicaState.leader;
        row.publish();
        done(null);
      },
      authorizer: ALLOW_ALL,
      body: () => body,
      beginResponse: () => answered,
      inSteps: (_: Request, steps: Iterator<void, void>) => {
        while (steps.next().done !== true);
      },
      complete: () => {},
      refuse: () => assert.fail('it is a request'),
    } as unknown as ApiHost;
    handler.handle({ apiVersion: 4, origin: { listener: 0 }, parts: 0 } as unknown as Request, host);
    const reader = new ByteReader(decodeText).resetTo(answered.copyWritten());
    const { coordinators } = codecOf(findCoordinatorResponse).decode(reader, 4)!;
    return coordinators.map(({ key, nodeId, errorCode }) => [key, nodeId, errorCode]);
  };

  // The key b is stored in partition 0, and a in partition 1.
  deepEqual(find('b', 'a'), [
    ['b', 1, ErrorCode.NONE],
    ['a', -1, ErrorCode.COORDINATOR_NOT_AVAILABLE],
  ]);
  deepEqual(find('a'), [['a', 2, ErrorCode.NONE]]);
}
