import assert from 'node:assert/strict';
import { test } from 'node:test';
import { COMPARING_TOOL } from '../../../src/api/fetch/fetch_plan.ts';
import { PlanPool } from '../../../src/api/fetch/plan_pool.ts';
import { LogReader } from '../../../src/log/log_reader.ts';
import { segmentPath } from '../../../src/log/segment_names.ts';
import { fetchRequest, fetchResponse } from '../../../src/protocol/schema/01_fetch.ts';
import { listOffsetsRequest, listOffsetsResponse } from '../../../src/protocol/schema/02_list_offsets.ts';
import { createTopicsRequest, createTopicsResponse } from '../../../src/protocol/schema/19_create_topics.ts';
import { deleteRecordsRequest, deleteRecordsResponse } from '../../../src/protocol/schema/21_delete_records.ts';
import { writeTxnMarkersRequest, writeTxnMarkersResponse } from '../../../src/protocol/schema/27_write_txn_markers.ts';
import type { Decoded } from '../../../src/protocol/schema_language.ts';
import { makeBatch, withoutRecords } from '../../log/batches.ts';
import { decodeBatches } from '../../log/compaction/compaction_machine.ts';
import { concatenated, putFile } from '../../log/log_machine.ts';
import { SmallNode } from '../../shard/small_node.ts';
import { SimEndpoint } from '../../simulation/ports/sim_endpoint.ts';
import { SimThread } from '../../simulation/ports/sim_thread.ts';

const creation = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
const fetch = { request: fetchRequest, response: fetchResponse, version: 12 };
const listing = { request: listOffsetsRequest, response: listOffsetsResponse, version: 7 };
const deletion = { request: deleteRecordsRequest, response: deleteRecordsResponse, version: 2 };
const marking = { request: writeTxnMarkersRequest, response: writeTxnMarkersResponse, version: 1 };

/** Each entry has one offset: a record of the producer with this id, or its abort. Producer 4 stays open from 6 on. */
const SEGMENTS = [
  [1, 2, 3],
  [-2, -1, -3, 4, 5, 4, -5],
];

/** Starts a node that finds these segments after a crash. An entry 0 is a batch that compaction has emptied. */
function nodeWithTransactions(
  segments = SEGMENTS,
  policy = 'delete',
  numPartitions = 1,
): { small: SmallNode; firstMs: number } {
  const small = new SmallNode();
  const { node, world } = small;
  const configs = [{ name: 'cleanup.policy', value: policy }];
  const topics = [{ name: 'orders', numPartitions, replicationFactor: 1, assignments: [], configs }];
  small.ask(creation, { topics });
  world.runFor(1000);
  node.kill();
  small.runUntil(() => node.state === 'down');
  const disk = node.disk.portFor(new SimThread(world, 'test'));
  const firstMs = Math.floor(node.wall.nowMs());
  let offset = 0;
  for (const segment of segments) {
    const baseOffset = offset;
    const batches = segment.map((id) => {
      if (id === 0) return withoutRecords(makeBatch({ timestamps: [firstMs], baseOffset: offset++ }));
      const kind = id < 0 ? { marker: { isAbort: true, coordinatorEpoch: 0 } } : { isTransactional: true };
      const producer = { id: Math.abs(id), epoch: 0, baseSequence: id < 0 ? -1 : 0, ...kind };
      return makeBatch({ timestamps: [firstMs + offset], baseOffset: offset++, producer });
    });
    for (let partition = 0; partition < numPartitions; partition++) {
      putFile(disk, segmentPath(`/data/orders-${partition}`, baseOffset, '.log'), concatenated(batches));
    }
  }
  node.start();
  small.runUntil(() => node.state === 'up');
  // The node is up before it has recovered its logs.
  world.runFor(1000);
  return { small, firstMs };
}

function fetchFrom(fetchOffset: number, maxWaitMs = 0) {
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 100_000 }] }];
  return { isolationLevel: 1, maxWaitMs, minBytes: 1, maxBytes: 100_000, topics, forgottenTopicsData: [] };
}

function summaryOf({ responses }: Decoded<typeof fetchResponse>) {
  const { records, lastStableOffset, abortedTransactions } = responses[0]!.partitions[0]!;
  return {
    offsets: decodeBatches(records!.slice()).map(({ baseOffset }) => baseOffset),
    stable: Number(lastStableOffset),
    aborted: abortedTransactions!.map(({ producerId, firstOffset }) => `${producerId} from ${firstOffset}`),
  };
}

function offsetAt(small: SmallNode, timestamp: number, isolationLevel: number): number {
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: BigInt(timestamp) }] }];
  return Number(small.ask(listing, { replicaId: -1, isolationLevel, topics }).topics[0]!.partitions[0]!.offset);
}

test('read_committed hears of all transactions that a later segment aborts, and stops at the last stable offset', () => {
  const { small } = nodeWithTransactions();
  const aborted = ['2 from 1', '1 from 0', '3 from 2'];
  assert.deepEqual(summaryOf(small.ask(fetch, fetchFrom(0))), { offsets: [0, 1, 2], stable: 6, aborted });
  assert.deepEqual(summaryOf(small.ask(fetch, fetchFrom(3))), { offsets: [3, 4, 5], stable: 6, aborted });
  assert.deepEqual(summaryOf(small.ask(fetch, fetchFrom(6))), { offsets: [], stable: 6, aborted: [] });
});

test('an unknown isolation level shows no open transaction', () => {
  const { small } = nodeWithTransactions();
  assert.deepEqual(summaryOf(small.ask(fetch, { ...fetchFrom(6), isolationLevel: 2 })).offsets, []);
  assert.equal(offsetAt(small, -1, 2), 6);
});

test('a session that has waited at the last stable offset gets the records behind it when it reads uncommitted', () => {
  const { small } = nodeWithTransactions();
  const { sessionId } = small.ask(fetch, { ...fetchFrom(6), sessionEpoch: 0 });
  const next = (sessionEpoch: number, isolationLevel: number) =>
    small
      .ask(fetch, { ...fetchFrom(6), topics: [], sessionId, sessionEpoch, isolationLevel })
      .responses.flatMap(({ partitions }) => decodeBatches(partitions[0]!.records!.slice()))
      .map(({ baseOffset }) => baseOffset);
  assert.deepEqual(next(1, 1), []);
  assert.deepEqual(next(2, 0), [6, 7, 8, 9]);
});

test('a client as old as kafkajs hears of aborted transactions in the order in which it meets their batches', () => {
  const { small } = nodeWithTransactions();
  const abortedFrom = (offset: number): string[] =>
    summaryOf(small.ask({ ...fetch, version: 11 }, fetchFrom(offset))).aborted;
  assert.deepEqual(abortedFrom(0), ['1 from 0', '2 from 1', '3 from 2']);
  assert.deepEqual(abortedFrom(1), ['2 from 1', '3 from 2', '1 from 0']);
  assert.deepEqual(abortedFrom(3), ['2 from 1', '1 from 0', '3 from 2']);
});

test('records whose aborted transactions need that order are not sent from their file', (t) => {
  const { mock } = t.mock.method(SimEndpoint.prototype, 'sendFile');
  const { small } = nodeWithTransactions([[3, -3, 1, 2, -2, -1]]);
  const continued = (version: number): string[] => {
    const first = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 170 }] }];
    assert.deepEqual(summaryOf(small.ask(fetch, { ...fetchFrom(0), topics: first })).offsets, [0, 1]);
    return summaryOf(small.ask({ ...fetch, version }, fetchFrom(2))).aborted;
  };
  assert.deepEqual([continued(12), mock.callCount()], [['2 from 3', '1 from 2'], 1]);
  assert.deepEqual([continued(11), mock.callCount()], [['1 from 2', '2 from 3'], 1]);
});

test('a consumer like kafkajs gets the next records instead of only emptied batches, but a session gets these', () => {
  const { small } = nodeWithTransactions([[1, -1, 0], [0, 0], [2, -2], [0]]);
  const ask = (version: number, offset: number, more = {}) =>
    summaryOf(small.ask({ ...fetch, version }, { ...fetchFrom(offset), ...more }));
  assert.deepEqual(ask(11, 2), { offsets: [5, 6], stable: 8, aborted: ['2 from 5'] });
  assert.deepEqual(ask(11, 0).offsets, [0, 1, 2]);
  assert.deepEqual(ask(11, 7).offsets, [7]);
  assert.deepEqual(ask(12, 2).offsets, [2]);
  assert.deepEqual(ask(11, 2, { replicaId: COMPARING_TOOL }).offsets, [2]);
  assert.deepEqual(ask(11, 2, { sessionEpoch: 0 }).offsets, [2]);
});

test('a consumer like kafka-go gets past any number of emptied segments with one fetch', () => {
  const { small } = nodeWithTransactions([[1, -1, 0], ...Array.from({ length: 140 }, () => [0]), [2, -2]]);
  small.world.runFor(10_000);
  const ask = (offset: number) => summaryOf(small.ask({ ...fetch, version: 11 }, fetchFrom(offset)));
  assert.deepEqual(ask(2), { offsets: [143, 144], stable: 145, aborted: ['2 from 143'] });
  assert.deepEqual(ask(0).offsets, [0, 1, 2]);
});

test('a fetch stops skipping emptied batches when its client has closed the connection', (t) => {
  const { small } = nodeWithTransactions([[...Array.from({ length: 2000 }, () => 0), 2, -2]]);
  const { mock } = t.mock.method(LogReader.prototype, 'read');
  const client = small.connect();
  client.sendSilently({ ...fetch, version: 11 }, { ...fetchFrom(0), maxBytes: 61 });
  client.close();
  small.world.runFor(10_000);
  assert.ok(mock.callCount() > 0 && mock.callCount() < 1000, `${mock.callCount()} reads`);
});

test('a partition keeps its progress through emptied segments when another has used up the skips of a fetch', () => {
  const segments = [[1, -1, 0], ...Array.from({ length: 140 }, () => [0]), [2, -2]];
  const { small } = nodeWithTransactions(segments, 'delete', 2);
  small.world.runFor(10_000);
  const offsetsOfFirst = (...order: number[]): number[] => {
    const partitions = order.map((partition) => ({ partition, fetchOffset: 2, partitionMaxBytes: 100_000 }));
    const request = { ...fetchFrom(2), topics: [{ topic: 'orders', partitions }] };
    return summaryOf(small.ask({ ...fetch, version: 11 }, request)).offsets;
  };
  for (const offsets of [[66], [130]]) {
    assert.deepEqual(offsetsOfFirst(0, 1), offsets);
    assert.deepEqual(offsetsOfFirst(1, 0), offsets);
  }
  assert.deepEqual(offsetsOfFirst(0, 1), [143, 144]);
});

test('a consumer like kafka-go gets an emptied batch only at the end of a response', () => {
  const { small } = nodeWithTransactions([[1, -1, 0, 0, 2, 0, 0, -2, 0, 0]], 'compact');
  const offsets = (version: number, fetchOffset: number, partitionMaxBytes = 100_000): number[] => {
    const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes }] }];
    return summaryOf(small.ask({ ...fetch, version }, { ...fetchFrom(0), topics })).offsets;
  };
  assert.deepEqual(offsets(10, 0), [0, 1, 4, 7, 9]);
  assert.deepEqual(offsets(10, 2, 70), [4]);
  assert.deepEqual(offsets(12, 5), [5, 6, 7, 8, 9]);
  // A fetch that continues another one could be sent from the file.
  assert.deepEqual(offsets(10, 0, 170), [0, 1]);
  assert.deepEqual(offsets(10, 2), [4, 7, 9]);
});

test('ListOffsets with read_committed ends at the last stable offset, which DeleteRecords takes along', () => {
  const { small, firstMs } = nodeWithTransactions();
  const offsets = (level: number): number[] => [-1, firstMs + 5, firstMs + 6].map((at) => offsetAt(small, at, level));
  assert.deepEqual(offsets(0), [10, 5, 6]);
  assert.deepEqual(offsets(1), [6, 5, -1]);
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 7n }] }];
  assert.equal(small.ask(deletion, { topics, timeoutMs: 1000 }).topics[0]!.partitions[0]!.errorCode, 0);
  assert.deepEqual(offsets(1), [7, -1, -1]);
  assert.deepEqual(summaryOf(small.ask(fetch, fetchFrom(7))), { offsets: [], stable: 7, aborted: [] });
});

test('a fetch whose session rests at the last stable offset wakes when the transaction ends', () => {
  const { small } = nodeWithTransactions();
  const { sessionId } = small.ask(fetch, { ...fetchFrom(6), sessionEpoch: 0 });
  assert.notEqual(sessionId, 0);
  const next = (sessionEpoch: number, maxWaitMs: number) => ({
    ...fetchFrom(6, maxWaitMs),
    topics: [],
    sessionId,
    sessionEpoch,
  });
  assert.deepEqual(small.ask(fetch, next(1, 0)).responses, []);
  const woken: unknown[] = [];
  small.connect().send(fetch, next(2, 20_000), (response) => woken.push(summaryOf(response)), assert.fail);
  small.world.runFor(1000);
  assert.equal(woken.length, 0);
  const topics = [{ name: 'orders', partitionIndexes: [0] }];
  small.ask(marking, {
    markers: [{ producerId: 4n, producerEpoch: 0, transactionResult: true, topics, coordinatorEpoch: 0 }],
  });
  small.world.runFor(1000);
  assert.deepEqual(woken, [{ offsets: [6, 7, 8, 9, 10], stable: 11, aborted: ['5 from 7'] }]);
});

test('aborted transactions count against the size of a response, but the first partition gets all of its own', () => {
  const ids = Array.from({ length: 200 }, (_, at) => at + 1);
  const { small } = nodeWithTransactions([[...ids, ...ids.map((id) => -id)]], 'delete', 2);
  const partitions = [0, 1].map((partition) => ({ partition, fetchOffset: ids.length, partitionMaxBytes: 160 }));
  const countsWithin = (maxBytes: number) => {
    const { responses } = small.ask(fetch, { ...fetchFrom(0), maxBytes, topics: [{ topic: 'orders', partitions }] });
    return responses[0]!.partitions.map(
      ({ records, abortedTransactions }) => `${records!.length} bytes, ${abortedTransactions!.length} aborted`,
    );
  };
  assert.deepEqual(countsWithin(1000), ['156 bytes, 200 aborted', '0 bytes, 0 aborted']);
  assert.deepEqual(countsWithin(100_000), ['156 bytes, 200 aborted', '156 bytes, 200 aborted']);
});

test('an answered fetch does not keep its aborted transactions in memory', (t) => {
  const { small } = nodeWithTransactions();
  const { mock } = t.mock.method(PlanPool.prototype, 'give');
  assert.equal(summaryOf(small.ask(fetch, fetchFrom(0))).aborted.length, 3);
  assert.equal(mock.calls.at(-1)!.arguments[0].aborted.size, 0);
});
