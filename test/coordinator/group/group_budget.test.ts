import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import {
  consumerGroupHeartbeatRequest,
  consumerGroupHeartbeatResponse,
} from '../../../src/protocol/schema/68_consumer_group_heartbeat.ts';
import { FakeLog } from '../fake_log.ts';
import { GROUP, GroupMachine, subscription, TOPIC } from '../machine.ts';
import { batchOf, markerOf, offsetRecord, otherGroupRecord } from '../stored_records.ts';
import { Modern } from './migration/members.ts';

const config = { bytesMax: 100_000 };
const LONG = 'm'.repeat(4000);
const { NONE, INVALID_COMMIT_OFFSET_SIZE: NO_SPACE, GROUP_MAX_SIZE_REACHED: NO_SPACE_TO_JOIN } = ErrorCode;

function commit(groups: GroupMachine, groupId: string, partition = 0, metadata = '', topic = TOPIC): number {
  return groups.commit({ [partition]: 1 }, { groupId, metadata, topic }).answer!.topics[0]!.partitions[0]!.errorCode;
}

/** Counts how often `attempt` succeeds before it is refused. */
function untilRefused(attempt: (index: number) => boolean): number {
  let count = 0;
  while (attempt(count)) ok(++count < 1000, 'there is a limit');
  return count;
}

function fillWithGroups(groups: GroupMachine): number {
  return untilRefused((index) => commit(groups, `g${index}`) === NONE);
}

function fillWithMembers(groups: GroupMachine): number {
  const protocols = [{ name: 'range', metadata: new Uint8Array(2000) }];
  return untilRefused(() => groups.join({ groupId: 'crowd', protocols }, 3).answer?.errorCode !== NO_SPACE_TO_JOIN);
}

test('beyond the budget new groups are refused, while existing ones commit, grow a little and take members', () => {
  const groups = new GroupMachine(config);
  commit(groups, GROUP);
  ok(fillWithGroups(groups) > 40);
  equal(commit(groups, 'new'), NO_SPACE);
  equal(groups.join({ groupId: 'new' }).answer!.errorCode, NO_SPACE_TO_JOIN);
  match(groups.stalled, /raise millrace\.groups\.bytes\.max/);
  deepEqual([commit(groups, 'g0'), commit(groups, 'g0', 1), groups.list().includes('new')], [NONE, NONE, false]);
  groups.oneMember();
  for (const id of ['g0', 'g1']) groups.deleteGroup(id);
  equal(commit(groups, 'new'), NONE);
  groups.pass(60_000);
  equal(groups.stalled, '');
});

test('an existing group cannot grow without end, but can always replace its offsets', () => {
  const groups = new GroupMachine(config);
  groups.addTopic('wide', 2000);
  const long = untilRefused((partition) => commit(groups, GROUP, partition, LONG, 'wide') === NONE);
  const all = long + untilRefused((index) => commit(groups, GROUP, long + index, '', 'wide') === NONE);
  ok(long > 20 && long < 32 && all > long);
  equal(commit(groups, GROUP, 0, LONG, 'wide'), NONE);
  equal(commit(groups, GROUP, all - 1, 'as long as that of Kafka Streams', 'wide'), NONE);
  equal(commit(groups, GROUP, all - 1, LONG, 'wide'), NO_SPACE);
});

test('members, the ids promised to them, their subscriptions and their assignments are bounded', () => {
  const groups = new GroupMachine(config);
  const memberId = groups.oneMember();
  ok(fillWithMembers(groups) < 25);
  const hesitant = new GroupMachine(config);
  ok(untilRefused(() => hesitant.join().answer!.errorCode === ErrorCode.MEMBER_ID_REQUIRED) < 125);
  const large = new Uint8Array(50_000);
  const rejected = groups.join({ memberId, protocols: [{ name: 'range', metadata: large }] });
  equal(rejected.answer!.errorCode, NO_SPACE_TO_JOIN);
  const joined = groups.join({ memberId, protocols: [{ name: 'range', metadata: subscription(TOPIC, 'other') }] });
  const { generationId } = joined.answer!;
  const assignments = [{ memberId, assignment: new Uint8Array(63_000) }];
  equal(groups.sync({ memberId, generationId, assignments }).answer!.errorCode, NO_SPACE_TO_JOIN);
});

test('whatever is removed gives its memory back', () => {
  const log = new FakeLog();
  log.store(batchOf([otherGroupRecord(3, 'former'), otherGroupRecord(5, 'former')]));
  log.store(batchOf([offsetRecord(1, { group: 'aborted' })], 4));
  log.store(markerOf(4, false));
  const groups = new GroupMachine({ ...config, retentionMs: 60_000 }, log);
  const fresh = new GroupMachine(config);
  const capacity = [fillWithMembers(fresh), fillWithGroups(fresh)];
  for (let round = 0; round < 20; round++) {
    const memberId = groups.oneMember();
    groups.join({ memberId, protocols: [{ name: 'range', metadata: subscription(TOPIC, 'other') }] });
    groups.join();
    groups.holdsAppends = true;
    groups.commit({ 0: 1 }, { groupId: 'plain', metadata: LONG });
    log.refuseNext(ErrorCode.NOT_ENOUGH_REPLICAS);
    groups.holdsAppends = false;
    commit(groups, 'plain', 1, LONG);
    if (round === 0) {
      groups.resign();
      groups.lead();
    }
    groups.pass(1_300_000);
    deepEqual(groups.list(), []);
  }
  deepEqual([fillWithMembers(groups), fillWithGroups(groups)], capacity);
});

test('a log that holds more than the budget is served, and its groups go on', () => {
  const before = new GroupMachine();
  for (let index = 0; index < 200; index++) commit(before, `g${index}`);
  commit(before, GROUP);
  const groups = before.restarted(config);
  deepEqual([groups.list().length, commit(groups, 'g7'), commit(groups, 'new')], [201, NONE, NO_SPACE]);
  groups.oneMember();
});

test('a log that holds more than the heap is left as it is, and its groups are unavailable', () => {
  // The first limit is passed by the offsets, the second only by the groups that are created for them.
  for (const loadedBytesMax of [50_000, 200_000]) {
    const log = new FakeLog();
    log.store(batchOf(Array.from({ length: 200 }, (_, index) => offsetRecord(1, { group: `g${index}` }))));
    const groups = new GroupMachine({ ...config, loadedBytesMax }, log);
    deepEqual([groups.fetched(), log.endOffset], [{ error: ErrorCode.NOT_COORDINATOR }, 200]);
    match(groups.stalled, /^groups are unavailable because their log holds more than fits.*$/);
    // Compaction has removed most of it.
    log.batches.length = 0;
    log.store(batchOf([offsetRecord(5)]));
    groups.pass(30_000);
    deepEqual([groups.fetched(), groups.stalled], [{ [`${TOPIC}-0`]: 5 }, '']);
  }
});

for (const type of ['classic', 'consumer']) {
  test(`the former versions of a member of a ${type} group count while they wait for the log`, () => {
    const groups = new GroupMachine({ bytesMax: 8_000_000 });
    if (type === 'consumer') new Modern(groups).poll();
    // They take 300 KB of memory, and at most 3 KB in a record. The backlog may take 1 MB.
    const unused = Array.from({ length: 1000 }, () => ({ name: '', metadata: new Uint8Array(0) }));
    const protocols = [{ name: 'range', metadata: subscription(TOPIC) }, ...unused];
    const restart = () => groups.join({ groupInstanceId: 'worker', protocols }).answer;
    const { memberId, generationId } = restart()!;
    equal(groups.sync({ memberId, generationId }).answer!.errorCode, NONE);
    groups.holdsAppends = true;
    const waiting = untilRefused(() => restart() === null);
    ok(waiting >= 2 && waiting <= 4, `${waiting} wait`);
    groups.holdsAppends = false;
    groups.turn();
    equal(restart()!.errorCode, NONE);
  });
}

test('a member counts while it waits for an empty group to become a classic one', () => {
  const groups = new GroupMachine({ bytesMax: 8_000_000 });
  const modern = new Modern(groups);
  modern.poll();
  modern.heartbeat(-1);
  groups.holdsAppends = true;
  // They take more than the backlog of 1 MB.
  const protocols = Array.from({ length: 4000 }, () => ({ name: 'range', metadata: new Uint8Array(0) }));
  equal(groups.join({ protocols }).answer, null);
  equal(commit(groups, 'other'), ErrorCode.COORDINATOR_NOT_AVAILABLE);
});

test('a long member id counts in each response that waits for the log', () => {
  const groups = new GroupMachine({ bytesMax: 1_000_000 });
  const heartbeat = (memberEpoch: number) =>
    groups.ask(consumerGroupHeartbeatRequest, consumerGroupHeartbeatResponse, 1, {
      groupId: GROUP,
      memberId: 'm'.repeat(10_000),
      memberEpoch,
      rebalanceTimeoutMs: 60_000,
      subscribedTopicNames: [],
      topicPartitions: [],
    });
  const { memberEpoch } = heartbeat(0).answer!;
  groups.holdsAppends = true;
  groups.commit({ 0: 1 }, { groupId: 'other' });
  const waiting = Array.from({ length: 30 }, () => heartbeat(memberEpoch));
  groups.holdsAppends = false;
  groups.turn();
  equal(waiting.filter(({ answer }) => answer!.errorCode === NONE).length, 25);
});
