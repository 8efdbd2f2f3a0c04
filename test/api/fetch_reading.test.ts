import assert from 'node:assert/strict';
import { test } from 'node:test';
import { produceRequest, produceResponse } from '../../src/protocol/schema/00_produce.ts';
import { fetchRequest, fetchResponse } from '../../src/protocol/schema/01_fetch.ts';
import { createTopicsRequest, createTopicsResponse } from '../../src/protocol/schema/19_create_topics.ts';
import { makeBatch } from '../log/batches.ts';
import { SmallNode } from '../shard/small_node.ts';
import { SimEndpoint } from '../simulation/sim_endpoint.ts';

const CREATE = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
const PRODUCE = { request: produceRequest, response: produceResponse, version: 12 };
const FETCH = { request: fetchRequest, response: fetchResponse, version: 11 };
const RECORDS = 50;

test('a consumer at the end of a log gets each new large batch from its file', (t) => {
  const { mock } = t.mock.method(SimEndpoint.prototype, 'sendFile');
  const node = new SmallNode();
  node.ask(CREATE, {
    topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
  });
  const records = makeBatch({
    baseOffset: 0,
    timestamps: Array.from({ length: RECORDS }, () => node.node.wall.nowMs()),
  });
  for (let batch = 0; batch < 3; batch++) {
    mock.resetCalls();
    node.ask(PRODUCE, {
      acks: -1,
      timeoutMs: 1000,
      topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }],
    });
    const partitions = [{ partition: 0, fetchOffset: batch * RECORDS, partitionMaxBytes: 1 << 20 }];
    const { responses } = node.ask(FETCH, { maxWaitMs: 0, minBytes: 0, topics: [{ topic: 'orders', partitions }] });
    // The broker sets the offset and the leader epoch in the first 16 bytes.
    assert.deepEqual([...responses[0]!.partitions[0]!.records!.subarray(16)], [...records.subarray(16)]);
    if (batch > 0) assert.equal(mock.callCount(), 1);
  }
});
