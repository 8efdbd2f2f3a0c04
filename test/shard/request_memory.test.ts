/** Requests whose work or answer is a multiple of their size. */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { ApiHost } from '../../src/api/host.ts';
import { noteRecordErrors } from '../../src/api/produce/produce_outcomes.ts';
import type { Request } from '../../src/api/request.ts';
import { ByteReader, ByteWriter } from '../../src/base/bytes.ts';
import type { ReceivedCall } from '../../src/calls/call_header.ts';
import { ownerRequest } from '../../src/calls/partition_calls.ts';
import { RecordErrors } from '../../src/partition/record_errors.ts';
import { ApiKey } from '../../src/protocol/api_keys.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { listOffsetsRequest } from '../../src/protocol/schema/02_list_offsets.ts';
import { offsetCommitRequest } from '../../src/protocol/schema/08_offset_commit.ts';
import { syncGroupRequest } from '../../src/protocol/schema/14_sync_group.ts';
import { describeGroupsRequest, describeGroupsResponse } from '../../src/protocol/schema/15_describe_groups.ts';
import { listGroupsRequest } from '../../src/protocol/schema/16_list_groups.ts';
import { deleteRecordsRequest } from '../../src/protocol/schema/21_delete_records.ts';
import { describeConfigsRequest } from '../../src/protocol/schema/32_describe_configs.ts';
import { electLeadersRequest } from '../../src/protocol/schema/43_elect_leaders.ts';
import { alterPartitionReassignmentsRequest } from '../../src/protocol/schema/45_alter_partition_reassignments.ts';
import { listPartitionReassignmentsRequest } from '../../src/protocol/schema/46_list_partition_reassignments.ts';
import { describeProducersRequest } from '../../src/protocol/schema/61_describe_producers.ts';
import { ALLOW_ALL, type Authorizer } from '../../src/security/authorizer/authorizer.ts';
import { SteppedRequests } from '../../src/shard/stepped_requests.ts';
import {
  answerNext,
  CONTROLLER_LISTENER,
  frameOf,
  HERE,
  produceFrame,
  produceOutcomes,
  SmallShard,
  splitResponses,
  TOPIC,
} from './small_shard.ts';

const MIB = 1024 * 1024;
const authorizer: Authorizer = {
  ...ALLOW_ALL,
  isEnabled: true,
  allows: (_session, _operation, _resource, name) => name !== 'denied',
};

function times<Value>(count: number, make: (index: number) => Value): Value[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

/** Returns the number of responses. */
function send(shard: SmallShard, frame: Uint8Array, listener = 0): number {
  const client = shard.connect(listener);
  client.deliver(frame);
  do shard.settle();
  while (shard.requests.hasWork);
  return splitResponses(client.takeSent()).length;
}

function describeConfigs(count: number): Uint8Array {
  const resources = times(count, () => ({ resourceType: 2, resourceName: TOPIC, configurationKeys: null }));
  return frameOf(describeConfigsRequest, 1, 1, { resources });
}

test('a group that a request repeats is asked for once, and too many repetitions end only the connection', () => {
  let calls = 0;
  const group = { errorCode: 0, groupId: 'g', groupState: '', protocolType: '', members: [] };
  const groups = [{ ...group, protocolData: 'p'.repeat(30_000) }];
  const shard = new SmallShard({
    execute: (call) => {
      calls++;
      call.answer((writer) => codecOf(describeGroupsResponse).encode(writer, 0, { throttleTimeMs: 0, groups }));
    },
  });
  const describe = (count: number): number =>
    send(shard, frameOf(describeGroupsRequest, 0, 1, { groups: times(count, () => 'g') }));
  deepEqual([describe(3_000), calls], [0, 1]);
  match(shard.rejections.join(), /does not fit into memory/);
  deepEqual([describe(200), calls], [1, 2]);
  shard.assertIdle();
});

test('DescribeProducers is refused if its error messages would repeat a long name too often', () => {
  const topics = [{ name: 'n'.repeat(30_000), partitionIndexes: times(3_000, (index) => index) }];
  equal(send(new SmallShard(), frameOf(describeProducersRequest, 0, 1, { topics })), 0);
});

test('ListOffsets does not copy a long name for each partition', () => {
  // Copies would take 300 MiB.
  const partitions = times(20_000, (partitionIndex) => ({ partitionIndex, timestamp: -1n }));
  const frame = frameOf(listOffsetsRequest, 1, 1, {
    replicaId: -1,
    topics: [{ name: 'n'.repeat(16_000), partitions }],
  });
  const shard = new SmallShard();
  shard.connect().deliver(frame);
  const before = process.memoryUsage().heapUsed;
  shard.turn();
  ok(process.memoryUsage().heapUsed - before < 100 * MIB);
});

test('long responses share one limit, which short ones do not feel', () => {
  const shard = new SmallShard();
  const other = { decodedBytes: 0, heldResponseBytes: 0 } as Request;
  shard.requests.holdResponse(other, 257 * MIB);
  deepEqual([send(shard, describeConfigs(1_000)), send(shard, describeConfigs(100))], [0, 1]);
  shard.requests.memory.release(other);
  equal(send(shard, describeConfigs(1_000)), 1);
});

test('a short response counts too if its first part may have to wait for another', () => {
  const group = { errorCode: 0, groupId: 'g', groupState: '', protocolType: '', members: [] };
  const groups = [{ ...group, protocolData: 'p'.repeat(30_000) }];
  const shard = new SmallShard({
    execute: (call) => call.answer((writer) => codecOf(describeGroupsResponse).encode(writer, 0, { groups })),
  });
  shard.requests.holdResponse({ heldResponseBytes: 0 } as Request, 257 * MIB - 300_000);
  const describe = (count: number): number =>
    send(shard, frameOf(describeGroupsRequest, 0, 1, { groups: times(count, String) }));
  deepEqual([2, 3, 2, 1].map(describe), [1, 0, 1, 1]);
});

test('while decoded requests fill their share of the heap, large requests wait and small ones pass', () => {
  const shard = new SmallShard();
  shard.heapOfLarge.freeBytes = 70_000;
  const topicPartitions = [{ topic: TOPIC, partitions: times(1_000, (index) => index) }];
  send(shard, frameOf(electLeadersRequest, 2, 1, { topicPartitions }));
  const waiting = shard.connect();
  waiting.deliver(describeConfigs(200));
  deepEqual([send(shard, describeConfigs(1)), waiting.takeSent().length], [1, 0]);
  shard.calls[0]!.fail();
  shard.settle();
  shard.settle();
  equal(splitResponses(waiting.takeSent()).length, 1);
});

test('the texts of a request that waits for the controller count too', () => {
  const shard = new SmallShard();
  shard.heapOfLarge.freeBytes = 22_000;
  send(shard, frameOf(electLeadersRequest, 2, 1, { topicPartitions: [{ topic: 't'.repeat(20_000), partitions: [] }] }));
  ok(shard.heapOfLarge.freeBytes < 0);
  shard.calls[0]!.fail();
  shard.settle();
  equal(shard.heapOfLarge.freeBytes, 22_000);
});

test('so do the texts of a request that waits for a shard', () => {
  const shard = new SmallShard({ execute: () => {} });
  shard.heapOfLarge.freeBytes = 22_000;
  send(shard, frameOf(describeGroupsRequest, 0, 1, { groups: ['g'.repeat(20_000)] }));
  ok(shard.heapOfLarge.freeBytes < 0);
});

test('small requests that wait keep out only those of their own API', () => {
  const shard = new SmallShard();
  const frame = frameOf(alterPartitionReassignmentsRequest, 0, 1, {
    topics: times(300, () => ({ name: '', partitions: [] })),
  });
  times(120, () => send(shard, frame));
  equal(shard.calls.length, 110);
  deepEqual([send(shard, describeConfigs(1)), send(shard, describeConfigs(200))], [1, 1]);
  shard.calls[0]!.fail();
  shard.settle();
  shard.settle();
  equal(shard.calls.length, 111);
});

test('a connection that closes while it waits for memory is forgotten', (t) => {
  const shard = new SmallShard();
  shard.heapOfLarge.freeBytes = -1;
  send(shard, describeConfigs(200));
  const connection = shard.connections.byId(1)!;
  connection.closed('ECONNRESET');
  const looks = t.mock.getter(connection.frames, 'size');
  shard.heapOfLarge.freeBytes = 0;
  shard.turn();
  equal(looks.mock.callCount(), 0);
});

test('with a nearly full heap, a long request ends its connection and a short one is served', () => {
  const shard = new SmallShard();
  for (const share of [0.95, 0.8]) {
    shard.heap.usedBytes = share * shard.heap.limitBytes;
    for (const count of [10, 10_000]) {
      const topics = times(count, () => ({ name: '', partitions: [] }));
      send(shard, frameOf(alterPartitionReassignmentsRequest, 0, 1, { topics }));
    }
  }
  deepEqual([shard.calls.length, shard.rejections.length], [3, 1]);
});

test('a wait for memory is a stall until its request begins or its connection closes', (t) => {
  for (const isClosed of [false, true]) {
    const shard = new SmallShard();
    const calls = [t.mock.method(shard.requests.stalls, 'report'), t.mock.method(shard.requests.stalls, 'clear')];
    const counts = (): number[] => calls.map(({ mock }) => mock.callCount());
    shard.heapOfLarge.freeBytes = -1;
    send(shard, describeConfigs(200));
    deepEqual(counts(), [1, 0]);
    if (isClosed) shard.connections.byId(1)!.closed('ECONNRESET');
    else shard.heapOfLarge.freeBytes = 0;
    shard.turn();
    deepEqual(counts(), [1, 1]);
  }
});

test('a request that has waited for memory begins before a new one', () => {
  const shard = new SmallShard();
  shard.heapOfLarge.freeBytes = -1;
  const body = { topicPartitions: [{ topic: 't'.repeat(2000), partitions: [] }] };
  send(shard, frameOf(electLeadersRequest, 2, 1, body, 'first'));
  shard.heapOfLarge.freeBytes = 0;
  send(shard, frameOf(electLeadersRequest, 2, 1, body, 'second'));
  deepEqual(
    shard.calls.map(({ client }) => client!.clientId),
    ['first'],
  );
});

test('a SyncGroup that is decoded only for the authorizer keeps out nobody while it waits', () => {
  const shard = new SmallShard({ authorizer, execute: () => {} });
  shard.heapOfLarge.freeBytes = 0;
  const assignments = times(500, () => ({ memberId: '', assignment: new Uint8Array() }));
  send(shard, frameOf(syncGroupRequest, 1, 1, { groupId: 'g', generationId: 1, memberId: 'm', assignments }));
  equal(send(shard, describeConfigs(200)), 1);
});

test('a commit that keeps denied topics in memory needs space for them, and others do not', () => {
  let calls = 0;
  const shard = new SmallShard({ authorizer, execute: () => calls++ });
  shard.heapOfLarge.freeBytes = 0;
  const partitions = times(100, (partitionIndex) => ({ partitionIndex, committedOffset: 1, committedMetadata: '' }));
  for (const other of ['denied', 'denied', 'allowed']) {
    const topics = [TOPIC, other].map((name) => ({ name, partitions }));
    send(shard, frameOf(offsetCommitRequest, 5, 1, { groupId: 'g', memberId: '', topics }));
  }
  equal(calls, 2);
  match(shard.rejections.join(), /while memory is short/);
});

test('a long Produce response waits only while there is space, and is freed when nobody will read it', () => {
  const shard = new SmallShard();
  shard.requests.memory.holdProduce({ response: { position: 128 * MIB - 10_000 }, details: null } as Request);
  const produce = (unknownPartitions: number): number | undefined => {
    const client = shard.connect();
    client.deliver(produceFrame(1, [HERE, ...times(unknownPartitions, () => 99)], -1));
    shard.settle();
    return produceOutcomes(client.takeSent())[0]?.partitions[0]![1];
  };
  deepEqual([produce(200), produce(200), produce(0)], [undefined, ErrorCode.REQUEST_TIMED_OUT, undefined]);
  shard.connections.byId(1)!.closed('ECONNRESET');
  ok(shard.pool.at(0).response.bytes.length < 4096);
  equal(produce(200), undefined);
  times(4, () => answerNext(shard.appendsHere, ErrorCode.NONE, 0));
  shard.settle();
  shard.assertIdle();
});

test('a long Produce response needs space behind a waiting one too', () => {
  const shard = new SmallShard();
  shard.requests.memory.holdProduce({ response: { position: 128 * MIB - 10_000 }, details: null } as Request);
  const frames = Buffer.concat([
    produceFrame(1, [HERE], -1),
    produceFrame(
      2,
      times(200, () => 99),
      1,
    ),
  ]);
  deepEqual([send(shard, frames), send(shard, frames)], [0, 2]);
});

test('errors of records that arrive while Produce waits share a limit, and are freed afterwards', () => {
  const shard = new SmallShard();
  times(25, (index) => shard.requests.holdErrorTexts({ errorTexts: 0 } as Request, index === 0 ? 9985 : 10_000));
  const errors = new RecordErrors();
  times(10, (index) => errors.add(index, 'time'));
  const requests = times(3, (index) => {
    send(shard, produceFrame(1, [HERE], -1));
    noteRecordErrors(shard.pool.at(index), shard.requests, 0, ErrorCode.INVALID_TIMESTAMP, errors);
    return shard.pool.at(index);
  });
  deepEqual(
    requests.map(({ details }) => details![0]!.records.length),
    [10, 5, 1],
  );
  times(3, (index) => shard.connections.byId(index + 1)!.closed('ECONNRESET'));
  times(3, () => answerNext(shard.appendsHere, ErrorCode.NONE, 0));
  ok(requests.every(({ details }) => details === null));
  equal(shard.requests.holdErrorTexts({ errorTexts: 0 } as Request, 100), 15);
});

test('Produce leaves the last requests of the pool to other APIs', (t) => {
  const shard = new SmallShard();
  t.mock.getter(shard.pool, 'inUse', () => 60_000);
  const [producer, other] = [shard.connect(), shard.connect()];
  producer.deliver(produceFrame(1, [HERE], -1));
  other.deliver(describeConfigs(1));
  times(3, () => shard.turn());
  deepEqual([shard.appendsHere.length, splitResponses(other.takeSent()).length], [0, 1]);
});

test('a shard rests while its pool is empty, and goes on afterwards', (t) => {
  const shard = new SmallShard();
  const inUse = t.mock.getter(shard.pool, 'inUse', () => 60_000);
  send(shard, produceFrame(1, [HERE], -1));
  equal(shard.connections.hasWork, false);
  inUse.mock.restore();
  shard.settle();
  equal(shard.appendsHere.length, 1);
});

test('appends count until their outcome, even after their client has left', () => {
  const shard = new SmallShard();
  shard.requests.memory.ofAppends.freeBytes = 0;
  send(shard, produceFrame(1, [HERE], -1));
  shard.connections.byId(1)!.closed('ECONNRESET');
  send(shard, produceFrame(1, [HERE], -1));
  equal(shard.appendsHere.length, 1);
  answerNext(shard.appendsHere, ErrorCode.NONE, 0);
  shard.settle();
  answerNext(shard.appendsHere, ErrorCode.NONE, 1);
  equal(shard.requests.memory.ofAppends.freeBytes, 0);
});

test('a request that has waited long ends its connection, but only if the arena is nearly full', (t) => {
  const shard = new SmallShard();
  shard.heapOfLarge.freeBytes = -1;
  send(shard, describeConfigs(200));
  shard.nowMs += 6000;
  send(shard, describeConfigs(200));
  equal(shard.rejections.length, 0);
  t.mock.getter(shard.arena, 'usedBytes', () => shard.arena.budgetBytes * 0.8);
  shard.nowMs += 1000;
  shard.turn();
  equal(shard.rejections.length, 1);
});

test('listeners for controllers have shares of their own', () => {
  const shard = new SmallShard();
  shard.heapOfLarge.freeBytes = -1;
  shard.requests.memory.shareOf(ApiKey.ElectLeaders, Infinity, true).freeBytes = 0;
  const frame = frameOf(electLeadersRequest, 2, 1, { topicPartitions: [{ topic: 't'.repeat(2000), partitions: [] }] });
  times(2, () => send(shard, frame, CONTROLLER_LISTENER));
  deepEqual([shard.calls.length, shard.heapOfLarge.freeBytes], [1, -1]);
  ok(shard.requests.memory.shareOf(ApiKey.AlterPartition, Infinity, true).freeBytes > 0);
});

test('an administrator waits for the memory of responses on a listener for controllers too', () => {
  const shard = new SmallShard({ responseBytes: MIB });
  shard.buffers.take(2 * MIB);
  equal(send(shard, describeConfigs(1), CONTROLLER_LISTENER), 0);
});

test('far beyond the memory for unread responses, Produce waits and a long response is given up', () => {
  const shard = new SmallShard({ responseBytes: MIB });
  shard.connect().deliver(describeConfigs(5000));
  shard.turn();
  shard.buffers.takenBytes += 258 * MIB;
  send(shard, produceFrame(1, [HERE], 1));
  equal(shard.appendsHere.length, 0);
  match(shard.rejections.join(), /does not fit into memory/);
  shard.buffers.takenBytes -= 258 * MIB;
  shard.settle();
  equal(shard.appendsHere.length, 1);
});

test('only a few requests for a list of everything are under way', (t) => {
  const shard = new SmallShard();
  const { mock } = t.mock.method(shard.requests as ApiHost, 'ask', () => {});
  times(11, () => send(shard, frameOf(listGroupsRequest, 0, 1, {})));
  equal(mock.callCount(), 8 * shard.requests.shards);
  shard.connections.byId(1)!.closed('ECONNRESET');
  for (const call of mock.calls.slice(0, 2 * shard.requests.shards)) call.arguments[3]!(null);
  shard.settle();
  equal(mock.callCount(), 10 * shard.requests.shards);
});

test('DescribeConfigs counts its list of configs while its response is unfinished', () => {
  const shard = new SmallShard();
  shard.requests.memory.shareOfLists(ApiKey.DescribeConfigs)!.freeBytes = 0;
  times(2, () => shard.connect().deliver(describeConfigs(200)));
  shard.turn();
  equal(shard.pool.inUse, 1);
});

test('a request cannot leave a waiting call for each of very many elements', () => {
  const calls: ReceivedCall[] = [];
  const shard = new SmallShard({ execute: (call) => calls.push(call) });
  const frame = frameOf(describeGroupsRequest, 0, 1, { groups: times(10_000, String) });
  times(7, () => send(shard, frame));
  equal(calls.length, 69_632);
  calls.pop()!.fail();
  send(shard, frame);
  equal(calls.length, 69_632);
});

test('DeleteRecords waits for two minutes at most', (t) => {
  const shard = new SmallShard();
  const { mock } = t.mock.method(shard.requests as ApiHost, 'ask', () => {});
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: HERE, offset: 1n }] }];
  send(shard, frameOf(deleteRecordsRequest, 1, 1, { topics, timeoutMs: 2 ** 31 - 1 }));
  const writer = new ByteWriter(() => new Uint8Array());
  mock.calls[0]!.arguments[2]!(writer);
  equal(codecOf(ownerRequest).decode(new ByteReader(() => '').resetTo(writer.written()), 0)!.timeoutMs, 120_000);
});

test('members that wait for a rebalance leave requests to producers', (t) => {
  const { pool } = new SmallShard();
  t.mock.getter(pool, 'inUse', () => 50_000);
  const taken = [ApiKey.JoinGroup, ApiKey.SyncGroup, ApiKey.Produce].map((apiKey) => pool.take(apiKey) !== null);
  deepEqual(taken, [false, false, true]);
});

test('of many long requests only a few go far at a time, and a short one does not wait for them', () => {
  const stepped = new SteppedRequests();
  const done = times(21, () => 0);
  function* steps(index: number, count: number): Generator<void, void> {
    for (; done[index]! < count; done[index]!++) yield;
  }
  const run = (): void => {
    stepped.continue();
    ok(done.filter((count) => count > 16 && count < 200).length <= 4);
  };
  for (let index = 0; index < 20; index++) stepped.begin({ parts: 0 } as Request, steps(index, 200));
  for (let turn = 0; turn < 400; turn++) run();
  stepped.begin({ parts: 0 } as Request, steps(20, 10));
  for (let turn = 0; turn < 60; turn++) run();
  equal(done[20], 10);
  while (stepped.hasWork) run();
  deepEqual(new Set(done), new Set([200, 10]));
});

test('most of a crowd stay at their first step, and another API does not wait for them', () => {
  const stepped = new SteppedRequests();
  const done = times(1001, () => 0);
  function* steps(index: number): Generator<void, void> {
    for (; done[index]! < 10; done[index]!++) yield;
  }
  times(1001, (index) => stepped.begin({ parts: 0, apiKey: index < 1000 ? 1 : 2 } as Request, steps(index)));
  while (done[1000]! < 10) stepped.continue();
  equal(done.filter((count) => count > 0).length, 129);
  while (stepped.hasWork) stepped.continue();
  deepEqual(new Set(done), new Set([10]));
});

test('a request that would keep control busy for many seconds is not passed on, on any listener', () => {
  const topicPartitions = times(150_001, () => ({ topic: '', partitions: [] }));
  for (const listener of [0, CONTROLLER_LISTENER]) {
    const shard = new SmallShard();
    send(shard, frameOf(electLeadersRequest, 2, 1, { topicPartitions }), listener);
    deepEqual([shard.calls.length, shard.rejections.length], [0, 1]);
  }
});

test('only a few requests for all elections or reassignments wait for the controller', (t) => {
  const shard = new SmallShard();
  const { mock } = t.mock.method(shard.requests as ApiHost, 'ask', () => {});
  times(11, () => send(shard, frameOf(electLeadersRequest, 2, 1, { topicPartitions: null })));
  times(11, () => send(shard, frameOf(listPartitionReassignmentsRequest, 0, 1, { topics: null })));
  equal(mock.callCount(), 16);
});
