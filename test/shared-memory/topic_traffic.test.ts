import assert from 'node:assert/strict';
import { test } from 'node:test';
import { uuidOfWords, type Uuid } from '../../src/base/uuid.ts';
import { sumTopicTraffic, TopicTraffic, topicTrafficBytes, traffic } from '../../src/shared-memory/topic_traffic.ts';

function shards(count: number, topicsMax: number) {
  const living = new Set<Uuid>();
  const blocks = Array.from({ length: count }, () => new SharedArrayBuffer(topicTrafficBytes(topicsMax)));
  const writers = blocks.map((block) => new TopicTraffic(block, (id) => living.has(id)));
  const idOf = (topic: number): Uuid => uuidOfWords(-1, 2, 3, topic);
  return {
    add(shard: number, topic: number, bytes: number): void {
      living.add(idOf(topic));
      writers[shard]!.add(writers[shard]!.entryOf(idOf(topic)), traffic.bytesIn, bytes);
    },
    remove: (topic: number) => living.delete(idOf(topic)),
    sums: () =>
      [...sumTopicTraffic(blocks, (...words) => (living.has(uuidOfWords(...words)) ? words[3] : null))].map(
        ([topic, counts]) => [topic, counts[traffic.bytesIn]],
      ),
  };
}

test('the counts of a topic are added up over the shards', () => {
  const { add, sums } = shards(2, 8);
  add(0, 1, 2 ** 40);
  add(1, 2, 5);
  add(1, 1, 1);
  assert.deepEqual(sums(), [
    [1, 2 ** 40 + 1],
    [2, 5],
  ]);
});

test('topics that come and go never use up the entries, and each begins at 0', () => {
  const { add, remove, sums } = shards(1, 32);
  for (let topic = 1; topic < 200; topic++) {
    add(0, 0, 1);
    add(0, topic, 7);
    assert.deepEqual(sums(), [
      [0, topic],
      [topic, 7],
    ]);
    remove(topic);
  }
});

test('a topic that finds no entry is not counted, and changes no other', () => {
  const { add, sums } = shards(1, 2);
  for (const topic of [1, 2, 3, 4, 3]) add(0, topic, topic);
  assert.deepEqual(sums(), [
    [1, 1],
    [2, 2],
  ]);
});
