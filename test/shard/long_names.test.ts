import assert from 'node:assert/strict';
import { test } from 'node:test';
import { produceRequest } from '../../src/protocol/schema/00_produce.ts';
import { fetchRequest } from '../../src/protocol/schema/01_fetch.ts';
import { metadataRequest } from '../../src/protocol/schema/03_metadata.ts';
import { offsetCommitRequest } from '../../src/protocol/schema/08_offset_commit.ts';
import { leaveGroupRequest } from '../../src/protocol/schema/13_leave_group.ts';
import { alterConfigsRequest } from '../../src/protocol/schema/33_alter_configs.ts';
import { deleteGroupsRequest } from '../../src/protocol/schema/42_delete_groups.ts';
import { frameOf, SmallShard } from './small_shard.ts';

const names = (count: number, bytes = 16_400): string[] =>
  Array.from({ length: count }, (_, index) => String(index).padStart(bytes, 'x'));
const metadata = (all: string[]): Uint8Array =>
  frameOf(metadataRequest, 1, 1, { topics: all.map((name) => ({ name })) });

function isRefused(frame: Uint8Array): boolean {
  const shard = new SmallShard({ execute: () => {} });
  const socket = shard.connect();
  socket.deliver(frame);
  shard.settle();
  assert.equal(shard.connections.byId(1)?.frames.size ?? 0, 0);
  return /more than 32 names of over 4000 bytes/.test(shard.rejections.join());
}

test('a request with too many long names is refused, also if only its coordinator would read them', () => {
  const members = names(33).map((memberId) => ({ memberId }));
  assert.ok(isRefused(metadata(names(33, 4001))));
  assert.ok(isRefused(frameOf(deleteGroupsRequest, 2, 1, { groupsNames: names(33) })));
  assert.ok(isRefused(frameOf(leaveGroupRequest, 4, 1, { groupId: 'g', members })));
  assert.ok(!isRefused(metadata(names(32))));
  assert.ok(!isRefused(metadata(names(33, 4000))));
});

test('a fetch counts the names of its topics, also of the forgotten ones', () => {
  const topics = (count: number) => names(count).map((topic) => ({ topic, partitions: [] }));
  const fetch = (forgotten: number): Uint8Array =>
    frameOf(fetchRequest, 11, 1, {
      maxWaitMs: 0,
      minBytes: 0,
      topics: topics(30),
      forgottenTopicsData: topics(forgotten),
    });
  assert.deepEqual([isRefused(fetch(2)), isRefused(fetch(3))], [false, true]);
});

test('a Produce request counts the names of its topics', () => {
  const produce = (count: number): Uint8Array =>
    frameOf(produceRequest, 9, 1, {
      acks: 1,
      timeoutMs: 0,
      topicData: names(count).map((name) => ({ name, partitionData: [] })),
    });
  assert.deepEqual([isRefused(produce(32)), isRefused(produce(33))], [false, true]);
});

test('config values and offset metadata do not count as names', () => {
  const configs = names(33).map((value, index) => ({ name: `key${index}`, value }));
  const resources = [{ resourceType: 2, resourceName: 't', configs }];
  assert.ok(!isRefused(frameOf(alterConfigsRequest, 1, 1, { resources, validateOnly: true })));
  const partitions = names(33).map((committedMetadata, partitionIndex) => ({
    partitionIndex,
    committedOffset: 0,
    committedMetadata,
  }));
  assert.ok(
    !isRefused(frameOf(offsetCommitRequest, 8, 1, { groupId: 'g', memberId: '', topics: [{ name: 't', partitions }] })),
  );
});
