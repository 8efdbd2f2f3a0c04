import assert from 'node:assert/strict';
import { test } from 'node:test';
import { produceRequest, produceResponse } from '../../../src/protocol/schema/00_produce.ts';
import { fetchRequest, fetchResponse } from '../../../src/protocol/schema/01_fetch.ts';
import { createTopicsRequest, createTopicsResponse } from '../../../src/protocol/schema/19_create_topics.ts';
import type { Decoded } from '../../../src/protocol/schema_language.ts';
import { encodeModelBatch } from '../../log/compaction/compaction_machine.ts';
import type { NodeSettings } from '../../simulation/product.ts';
import { SmallNode } from '../small_node.ts';

const creation = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
const produce = { request: produceRequest, response: produceResponse, version: 12 };
const fetch = { request: fetchRequest, response: fetchResponse, version: 12 };

/** Asks over a new connection, because the old ones do not survive the node. */
function highWatermark(node: SmallNode): number {
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }];
  const topics = [{ topic: 't', partitions }];
  const request = { maxWaitMs: 100, minBytes: 1, maxBytes: 1000, topics, forgottenTopicsData: [] };
  let found = -1;
  const answered = (response: Decoded<typeof fetchResponse>): void => {
    found = response.responses[0]!.partitions[0]!.highWatermark;
  };
  node.connect().send(fetch, request, answered, assert.fail);
  node.runUntil(() => found >= 0);
  return found;
}

function oneRecord(timestamp: number): Uint8Array {
  return encodeModelBatch({
    baseOffset: 0,
    lastOffset: 0,
    producerId: -1,
    baseSequence: -1,
    codec: 0,
    magic: 2,
    transaction: null,
    isMarker: false,
    records: [{ offset: 0, key: 'k', value: 'v', timestamp }],
    horizonMs: -1,
  });
}

/** Writes a record whose process dies during the sync. Returns the high watermark after that, and after a power cut. */
function afterDeaths(settings: Partial<NodeSettings>): [number, number] {
  const small = new SmallNode(settings);
  const { node, world } = small;
  const topic = { name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  assert.equal(small.ask(creation, { topics: [topic] }).topics[0]!.errorCode, 0);
  const records = oneRecord(node.wall.nowMs());
  const effect = { kind: 'stall', milliseconds: 10_000 } as const;
  node.disk.faults.arm({ operations: ['sync'], path: '/data/t-0/00000000000000000000.log', times: 2, effect });
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }];
  const client = small.connect();
  client.send(
    produce,
    { acks: -1, timeoutMs: 1000, topicData },
    () => {},
    () => {},
  );
  world.runFor(1000);
  const restart = (): number => {
    node.start();
    small.runUntil(() => node.state === 'up');
    return highWatermark(small);
  };
  node.kill();
  const first = restart();
  node.cutPower({ keepChance: 0, tearChance: 0, ordered: false });
  return [first, restart()];
}

test('I2: records that a dead process has not synced are read only after a sync, if the configs demand one', () => {
  assert.deepEqual(afterDeaths({ flushMessages: 1 }), [1, 1]);
  assert.deepEqual(afterDeaths({ flushPolicy: 'acknowledged' }), [1, 1]);
});

test('a log that takes long to open is named once', () => {
  const small = new SmallNode();
  const { node } = small;
  const topic = { name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  small.ask(creation, { topics: [topic] });
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: oneRecord(node.wall.nowMs()) }] }];
  small.ask(produce, { acks: -1, timeoutMs: 1000, topicData });
  node.stop();
  small.runUntil(() => node.state === 'down');
  const effect = { kind: 'stall', milliseconds: 2000 } as const;
  node.disk.faults.arm({ operations: ['read'], path: '/data/t-0/00000000000000000000.log', times: 2, effect });
  node.start();
  small.runUntil(() => node.state === 'up');
  const named = node.log.lines.filter(({ message }) => message.startsWith('a log takes long to open'));
  assert.deepEqual(
    named.map(({ fields }) => fields['directory']),
    ['/data/t-0'],
  );
});
