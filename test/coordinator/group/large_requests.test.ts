/** What a client may ask for in any number or size. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { offsetCommitRequest, offsetCommitResponse } from '../../../src/protocol/schema/08_offset_commit.ts';
import { offsetFetchRequest, offsetFetchResponse } from '../../../src/protocol/schema/09_offset_fetch.ts';
import { leaveGroupRequest, leaveGroupResponse } from '../../../src/protocol/schema/13_leave_group.ts';
import { offsetDeleteRequest, offsetDeleteResponse } from '../../../src/protocol/schema/47_offset_delete.ts';
import { GROUP, GroupMachine, TOPIC } from '../machine.ts';
import { ConsumerMachine, JOIN } from './consumer/consumer_machine.ts';

test('a member that no record could hold is refused, and the log says which config to raise', () => {
  const groups = new GroupMachine();
  const metadata = new Uint8Array(groups.log.batchBytesMax);
  const protocols = (count: number) => Array.from({ length: count }, (_, index) => ({ name: `p${index}`, metadata }));
  equal(groups.join({ protocols: protocols(8) }).answer!.errorCode, ErrorCode.INVALID_REQUEST);
  match(groups.lines.at(-1)!.message, /raise max\.message\.bytes/);
  const names = Array.from({ length: 50_000 }, (_, index) => ({ name: `${index}`, metadata: new Uint8Array(0) }));
  equal(groups.join({ protocols: names }).answer!.errorCode, ErrorCode.INVALID_REQUEST);
  deepEqual(groups.list(), []);
  equal(groups.join({ protocols: protocols(3) }, 3).answer!.errorCode, 0);
});

test('a partition that a request names thousands of times is written once, with the last offset', () => {
  const groups = new GroupMachine();
  const partitions = Array.from({ length: 3_000 }, (_, committedOffset) => ({
    partitionIndex: committedOffset % 2,
    committedOffset,
    committedMetadata: '',
  }));
  const { answer } = groups.ask(offsetCommitRequest, offsetCommitResponse, 9, {
    groupId: GROUP,
    memberId: '',
    topics: [{ name: TOPIC, partitions }],
  });
  equal(answer!.topics[0]!.partitions.length, 3_000);
  equal(groups.log.endOffset, 2);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 2_998, [`${TOPIC}-1`]: 2_999 });
  equal(groups.deleteOffsets([1, 1, 1]).answer!.topics[0]!.partitions.length, 3);
  equal(groups.log.endOffset, 3);
});

test('an OffsetFetch that repeats a partition with long metadata is refused when its response gets too long', () => {
  const groups = new GroupMachine();
  groups.commit({ 0: 1 }, { metadata: 'm'.repeat(4000) });
  const topics = [{ name: TOPIC, partitionIndexes: Array.from({ length: 20_000 }, () => 0) }];
  const asked = groups.ask(offsetFetchRequest, offsetFetchResponse, 9, { groups: [{ groupId: GROUP, topics }] });
  equal(asked.rejected, true);
  match(groups.lines.at(-1)!.message, /ask for fewer partitions/);
});

test('a commit whose records would repeat a long group id for many partitions is refused', () => {
  const groups = new GroupMachine();
  groups.addTopic('wide', 2_000);
  const offsets = Object.fromEntries(Array.from({ length: 2_000 }, (_, at) => [at, 1]));
  const { answer } = groups.commit(offsets, { topic: 'wide', groupId: 'g'.repeat(10_000) });
  deepEqual([answer!.topics[0]!.partitions[0]!.errorCode, groups.list()], [ErrorCode.INVALID_COMMIT_OFFSET_SIZE, []]);
});

test('a deletion whose records would repeat a long group id for many partitions is refused', () => {
  const groups = new GroupMachine();
  const groupId = 'g'.repeat(10_000);
  groups.addTopic('wide', 1_700);
  const partitions = Array.from({ length: 1_700 }, (_, partitionIndex) => ({ partitionIndex }));
  for (const at of partitions.keys()) groups.commit({ [at]: 1 }, { topic: 'wide', groupId });
  const body = { groupId, topics: [{ name: 'wide', partitions }] };
  const { answer } = groups.ask(offsetDeleteRequest, offsetDeleteResponse, 0, body);
  equal(answer!.errorCode, ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
});

test('large requests that wait for the log are limited, and small ones still pass', () => {
  const groups = new GroupMachine();
  groups.holdsAppends = true;
  groups.commit({ 0: 1 });
  const topics = Array.from({ length: 200 }, () => ({ name: 't'.repeat(30_000), partitionIndexes: [] }));
  const body = { groups: [{ groupId: GROUP, topics }], requireStable: true };
  const fetch = () => groups.ask(offsetFetchRequest, offsetFetchResponse, 9, body).answer?.groups[0]!.errorCode;
  deepEqual(
    [fetch(), fetch(), fetch(), fetch()],
    [undefined, undefined, undefined, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS],
  );
  deepEqual(groups.fetched(), {});
  groups.log.commitNext();
  equal(fetch(), ErrorCode.NONE);
});

test('large requests to leave a consumer group are limited while they wait for the log', () => {
  const groups = new ConsumerMachine();
  groups.holdsAppends = true;
  groups.send(JOIN);
  const members = Array.from({ length: 200 }, () => ({ memberId: 'm'.repeat(30_000) }));
  const body = { groupId: GROUP, memberId: '', members };
  const leave = () => groups.ask(leaveGroupRequest, leaveGroupResponse, 5, body).answer?.errorCode;
  deepEqual(
    [leave(), leave(), leave(), leave()],
    [undefined, undefined, undefined, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS],
  );
});
