import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { GROUP, GroupMachine, NO_UTF_8, TOPIC } from '../machine.ts';

type Committed = ReturnType<GroupMachine['commit']>;

function codesOf({ answer }: Committed): readonly number[] {
  return answer!.topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode));
}

test('committed offsets are returned, also after a restart', () => {
  const groups = new GroupMachine();
  deepEqual(codesOf(groups.commit({ 0: 5, 3: 7 })), [0, 0]);
  deepEqual(codesOf(groups.commit({ 0: 6 })), [0]);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 6, [`${TOPIC}-3`]: 7 });
  deepEqual(groups.restarted().fetched(), { [`${TOPIC}-0`]: 6, [`${TOPIC}-3`]: 7 });
  deepEqual(groups.fetched(false, 'others'), {});
});

test('each unknown partition gets its own error, and the others are committed', () => {
  const groups = new GroupMachine();
  deepEqual(codesOf(groups.commit({ 0: 5, 4: 7 })), [0, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 5 });
  const stranger = { generationIdOrMemberEpoch: 3, memberId: 'nobody' };
  deepEqual(codesOf(groups.commit({ 0: 5, 4: 7 }, stranger)), [
    ErrorCode.UNKNOWN_MEMBER_ID,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ]);
});

test('a commit for unknown topics alone creates no group', () => {
  const groups = new GroupMachine();
  deepEqual(codesOf(groups.commit({ 0: 5 }, { topic: 'missing' })), [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]);
  deepEqual(codesOf(groups.commit({ 0: 5 }, { topic: 'missing' }, 10)), [ErrorCode.UNKNOWN_TOPIC_ID]);
  deepEqual(groups.list(), []);
});

test('version 10 names topics by their ids', () => {
  const groups = new GroupMachine();
  deepEqual(codesOf(groups.commit({ 0: 5 }, {}, 10)), [0]);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 5 });
});

test('metadata longer than offset.metadata.max.bytes is refused', () => {
  const groups = new GroupMachine({ metadataCharactersMax: 10 });
  deepEqual(codesOf(groups.commit({ 0: 6 }, { metadata: 'm'.repeat(11) })), [ErrorCode.OFFSET_METADATA_TOO_LARGE]);
  deepEqual(groups.list(), []);
  equal(groups.lines.filter(({ message }) => message.includes('offset.metadata.max.bytes')).length, 1);
  deepEqual(codesOf(groups.commit({ 0: 5 }, { metadata: 'm'.repeat(10) })), [0]);
  deepEqual(codesOf(groups.commit({ 0: 6 }, { metadata: 'm'.repeat(11) })), [ErrorCode.OFFSET_METADATA_TOO_LARGE]);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 5 });
});

test('a member commits in its generation, and its commits count as heartbeats', () => {
  const groups = new GroupMachine();
  const memberId = groups.oneMember();
  const commit = (generationIdOrMemberEpoch: number, member = memberId, version = 9): readonly number[] =>
    codesOf(groups.commit({ 0: 5 }, { generationIdOrMemberEpoch, memberId: member }, version));
  for (let seconds = 0; seconds < 30; seconds += 9) {
    deepEqual(commit(1), [0]);
    groups.pass(9_000);
  }
  deepEqual(commit(0), [ErrorCode.ILLEGAL_GENERATION]);
  deepEqual(commit(1, 'nobody'), [ErrorCode.UNKNOWN_MEMBER_ID]);
  // While there are members, nobody else may commit.
  deepEqual(commit(-1, ''), [ErrorCode.UNKNOWN_MEMBER_ID]);
  groups.join({ memberId });
  deepEqual(commit(2), [ErrorCode.REBALANCE_IN_PROGRESS]);
  const none = new GroupMachine();
  const lost = { generationIdOrMemberEpoch: 1, memberId };
  deepEqual(codesOf(none.commit({ 0: 5 }, lost, 8)), [ErrorCode.ILLEGAL_GENERATION]);
  deepEqual(codesOf(none.commit({ 0: 5 }, lost, 9)), [ErrorCode.GROUP_ID_NOT_FOUND]);
});

test('a commit is answered when the log has committed it, and other clients do not see it before', () => {
  const groups = new GroupMachine();
  groups.commit({ 0: 1 });
  groups.holdsAppends = true;
  const committed = groups.commit({ 0: 2 });
  equal(committed.answer, null);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 1 });
  const stable = groups.fetch(true);
  equal(stable.read(), null);
  groups.log.commitNext();
  deepEqual(codesOf(committed), [0]);
  deepEqual([groups.fetched(), stable.read()], [{ [`${TOPIC}-0`]: 2 }, { [`${TOPIC}-0`]: 2 }]);
});

test('a refused commit is undone with those behind it, but the next one stays', () => {
  const groups = new GroupMachine();
  groups.commit({ 0: 1, 1: 1 });
  groups.holdsAppends = true;
  const rejected = groups.commit({ 0: 2, 1: 2 });
  const behind = groups.commit({ 0: 4 });
  groups.log.refuseNext(ErrorCode.NOT_ENOUGH_REPLICAS);
  const later = groups.commit({ 0: 3 });
  deepEqual(codesOf(behind), [ErrorCode.COORDINATOR_NOT_AVAILABLE]);
  deepEqual(codesOf(rejected), [ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.COORDINATOR_NOT_AVAILABLE]);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 1, [`${TOPIC}-1`]: 1 });
  groups.log.commitNext();
  deepEqual(codesOf(later), [0]);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 3, [`${TOPIC}-1`]: 1 });
});

test('a commit without an outcome after offsets.commit.timeout.ms gets an error, but may still take effect', () => {
  const groups = new GroupMachine({ commitTimeoutMs: 5_000 });
  groups.holdsAppends = true;
  const committed = groups.commit({ 0: 1 });
  const stable = groups.fetch(true);
  groups.pass(4_999);
  deepEqual([committed.answer, stable.read()], [null, null]);
  groups.pass(1);
  deepEqual(codesOf(committed), [ErrorCode.COORDINATOR_NOT_AVAILABLE]);
  deepEqual(stable.read(), { error: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS });
  // The timeout of the commit has passed, so a new request does not wait for it.
  deepEqual(groups.fetched(true), { error: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS });
  groups.log.commitNext();
  deepEqual(groups.fetched(true), { [`${TOPIC}-0`]: 1 });
});

test('a commit larger than max.message.bytes is refused as too large', () => {
  const groups = new GroupMachine();
  groups.log.batchBytesMax = 200;
  const metadata = 'm'.repeat(300);
  deepEqual(codesOf(groups.commit({ 0: 5 }, { metadata })), [ErrorCode.INVALID_COMMIT_OFFSET_SIZE]);
  deepEqual(groups.fetched(), {});
});

test('a client can ask for any retention time, and the record can be read again', () => {
  const groups = new GroupMachine();
  deepEqual(codesOf(groups.commit({ 0: 5 }, { retentionTimeMs: 2n ** 63n - 1n }, 4)), [0]);
  deepEqual(groups.restarted().fetched(), { [`${TOPIC}-0`]: 5 });
});

test('a group id that would be too long for a record, because it is not valid UTF-8, is refused', () => {
  const groups = new GroupMachine();
  deepEqual(codesOf(groups.commit({ 0: 5 }, { groupId: NO_UTF_8.repeat(10_923) })), [ErrorCode.INVALID_GROUP_ID]);
  deepEqual(codesOf(groups.commit({ 0: 5 }, { groupId: NO_UTF_8.repeat(10_922) })), [0]);
  equal(groups.restarted().list().length, 1);
});

test('offsets are deleted unless members read the topic', () => {
  const groups = new GroupMachine();
  groups.addTopic('payments');
  groups.commit({ 0: 5, 1: 6 });
  groups.commit({ 0: 9 }, { topic: 'payments' });
  const memberId = groups.oneMember();
  const codes = (partitions: readonly number[], topic = TOPIC): readonly number[] =>
    groups.deleteOffsets(partitions, topic).answer!.topics[0]!.partitions.map(({ errorCode }) => errorCode);
  deepEqual(codes([0]), [ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC]);
  deepEqual(codes([0], 'payments'), [0]);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 5, [`${TOPIC}-1`]: 6 });
  groups.leave(memberId);
  deepEqual(codes([0, 2, 4]), [0, 0, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]);
  deepEqual(groups.restarted().fetched(), { [`${TOPIC}-1`]: 6 });
  equal(new GroupMachine().deleteOffsets([0]).answer!.errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
  const connect = new GroupMachine();
  connect.joinTwice({ protocolType: 'connect' });
  equal(connect.deleteOffsets([0]).answer!.errorCode, ErrorCode.NON_EMPTY_GROUP);
});

test('a group without members is deleted with its offsets', () => {
  const groups = new GroupMachine();
  const memberId = groups.oneMember();
  equal(groups.deleteGroup().answer!.results[0]!.errorCode, ErrorCode.NON_EMPTY_GROUP);
  groups.leave(memberId);
  groups.commit({ 0: 5 });
  groups.holdsAppends = true;
  const deleted = groups.deleteGroup();
  equal(deleted.answer, null);
  groups.log.refuseNext(ErrorCode.NOT_ENOUGH_REPLICAS);
  equal(deleted.answer!.results[0]!.errorCode, ErrorCode.COORDINATOR_NOT_AVAILABLE);
  deepEqual([groups.list(), groups.fetched()], [[GROUP], { [`${TOPIC}-0`]: 5 }]);
  groups.holdsAppends = false;
  equal(groups.deleteGroup().answer!.results[0]!.errorCode, 0);
  equal(groups.deleteGroup().answer!.results[0]!.errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
  for (const now of [groups, groups.restarted()]) deepEqual([now.list(), now.fetched()], [[], {}]);
});
