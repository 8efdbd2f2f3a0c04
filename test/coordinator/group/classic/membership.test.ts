import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../src/protocol/errors.ts';
import { bytesOf, GroupMachine } from '../../machine.ts';

/** A group that waits for the assignments of its leader. */
function twoJoined(groups: GroupMachine): { readonly leader: string; readonly follower: string } {
  const leader = groups.oneMember();
  const joining = groups.joinTwice();
  groups.join({ memberId: leader });
  return { leader, follower: joining.answer!.memberId };
}

const generationId = 2;

test('members get their assignments once the log has committed them', () => {
  const groups = new GroupMachine();
  const { leader, follower } = twoJoined(groups);
  const assignments = [
    { memberId: leader, assignment: bytesOf('even') },
    { memberId: follower, assignment: bytesOf('odd') },
  ];
  const waiting = groups.sync({ memberId: follower, generationId });
  groups.holdsAppends = true;
  const leading = groups.sync({ memberId: leader, generationId, assignments });
  deepEqual([waiting.answer, leading.answer, groups.describe().groupState], [null, null, 'CompletingRebalance']);
  groups.log.commitNext();
  deepEqual([waiting.answer!.assignment, leading.answer!.assignment], [bytesOf('odd'), bytesOf('even')]);
  equal(groups.describe().groupState, 'Stable');
  // A member that has missed the response sends SyncGroup again.
  deepEqual(groups.sync({ memberId: follower, generationId }).answer!.assignment, bytesOf('odd'));
});

test('if the assignments cannot be stored, all members get an error and join again', () => {
  const groups = new GroupMachine();
  const { leader, follower } = twoJoined(groups);
  const waiting = groups.sync({ memberId: follower, generationId });
  groups.holdsAppends = true;
  const leading = groups.sync({ memberId: leader, generationId });
  groups.log.refuseNext(ErrorCode.NOT_ENOUGH_REPLICAS);
  const { COORDINATOR_NOT_AVAILABLE } = ErrorCode;
  deepEqual(
    [waiting.answer!.errorCode, leading.answer!.errorCode],
    [COORDINATOR_NOT_AVAILABLE, COORDINATOR_NOT_AVAILABLE],
  );
  equal(groups.heartbeat(leader, generationId), ErrorCode.REBALANCE_IN_PROGRESS);
});

test('the time of a rebalance includes that of one which it has interrupted', () => {
  const groups = new GroupMachine();
  const { leader } = twoJoined(groups);
  groups.pass(2000);
  const joining = groups.joinTwice();
  for (const { memberId } of groups.describe().members.slice(0, 2)) groups.join({ memberId });
  groups.sync({ memberId: leader, generationId: joining.answer!.generationId });
  equal(groups.lines.at(-1)!.fields['tookMs'], 2000);
});

test('attempts to rebalance on a full disk cause no log lines of their own, because a stall names the cause', () => {
  const groups = new GroupMachine();
  const { memberId } = groups.joinTwice().answer!;
  const lines = groups.lines.length;
  groups.holdsAppends = true;
  for (let attempt = 1; attempt <= 3; attempt++) {
    const syncing = groups.sync({ memberId, generationId: attempt });
    groups.log.refuseNext(ErrorCode.KAFKA_STORAGE_ERROR);
    equal(syncing.answer!.errorCode, ErrorCode.NOT_COORDINATOR);
    groups.join({ memberId });
  }
  deepEqual(groups.lines.slice(lines), []);
});

test('a group that is too large for one record is refused, and the log says which config to raise', () => {
  const groups = new GroupMachine();
  const { memberId } = groups.joinTwice().answer!;
  groups.log.batchBytesMax = 1_000;
  const assignments = [{ memberId, assignment: new Uint8Array(1_000) }];
  equal(groups.sync({ memberId, assignments }).answer!.errorCode, ErrorCode.UNKNOWN_SERVER_ERROR);
  match(groups.lines.at(-1)!.message, /max\.message\.bytes/);
  groups.log.batchBytesMax = 2_000;
  const again = groups.join({ memberId }).answer!;
  equal(groups.sync({ memberId, generationId: again.generationId, assignments }).answer!.errorCode, 0);
});

test('if a member joins while the assignments are being stored, they are discarded', () => {
  const groups = new GroupMachine();
  const { memberId } = groups.joinTwice().answer!;
  groups.holdsAppends = true;
  const leading = groups.sync({ memberId });
  const newcomer = groups.joinTwice();
  equal(leading.answer!.errorCode, ErrorCode.REBALANCE_IN_PROGRESS);
  groups.log.commitNext();
  equal(groups.describe().groupState, 'PreparingRebalance');
  groups.join({ memberId });
  deepEqual([newcomer.answer!.generationId, groups.describe().groupState], [2, 'CompletingRebalance']);
});

test('members that do not ask for their assignment within the rebalance timeout are removed', () => {
  const groups = new GroupMachine();
  const { leader, follower } = twoJoined(groups);
  groups.sync({ memberId: leader, generationId });
  for (let second = 0; second < 60; second++) {
    equal(groups.heartbeat(leader, generationId), 0);
    equal(groups.heartbeat(follower, generationId), 0);
    groups.pass(1_000);
  }
  equal(groups.heartbeat(follower, generationId), ErrorCode.UNKNOWN_MEMBER_ID);
  equal(groups.heartbeat(leader, generationId), ErrorCode.REBALANCE_IN_PROGRESS);
});

test('SyncGroup is refused for another generation, member, protocol or phase', () => {
  const groups = new GroupMachine();
  const { memberId } = groups.joinTwice().answer!;
  const errorOf = (body: Parameters<typeof groups.sync>[0], version = 5): number =>
    groups.sync({ memberId, ...body }, version).answer!.errorCode;
  equal(errorOf({ groupId: '' }), ErrorCode.INVALID_GROUP_ID);
  equal(errorOf({ groupId: 'none' }), ErrorCode.UNKNOWN_MEMBER_ID);
  equal(errorOf({ memberId: 'nobody' }), ErrorCode.UNKNOWN_MEMBER_ID);
  equal(errorOf({ generationId: 2 }), ErrorCode.ILLEGAL_GENERATION);
  equal(errorOf({ protocolType: 'connect' }), ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
  equal(errorOf({ protocolName: 'sticky' }), ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
  equal(errorOf({ protocolName: null }), ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
  equal(errorOf({ protocolName: null, protocolType: null }, 4), 0);
  groups.join();
  groups.join({ memberId });
  equal(errorOf({}), ErrorCode.REBALANCE_IN_PROGRESS);
});

test('heartbeats are refused for another group, member or generation', () => {
  const groups = new GroupMachine();
  const memberId = groups.oneMember();
  equal(groups.heartbeat(memberId, 1), 0);
  equal(groups.heartbeat(memberId, 0), ErrorCode.ILLEGAL_GENERATION);
  equal(groups.heartbeat('nobody', 1), ErrorCode.UNKNOWN_MEMBER_ID);
  equal(groups.heartbeat(memberId, 1, 'worker'), ErrorCode.UNKNOWN_MEMBER_ID);
  equal(new GroupMachine().heartbeat(memberId, 1), ErrorCode.UNKNOWN_MEMBER_ID);
});

test('a member can leave with every version of LeaveGroup', () => {
  for (let version = 0; version <= 5; version++) {
    const groups = new GroupMachine();
    const memberId = groups.oneMember();
    const left = groups.leave(memberId, version);
    deepEqual([left.errorCode, left.members.length], [0, version < 3 ? 0 : 1]);
    equal(groups.describe().groupState, 'Empty');
    const again = groups.leave(memberId, version);
    equal(version < 3 ? again.errorCode : again.members[0]!.errorCode, ErrorCode.UNKNOWN_MEMBER_ID);
  }
});

test('the others share the partitions of a member that leaves', () => {
  const groups = new GroupMachine();
  const { leader, follower } = twoJoined(groups);
  groups.sync({ memberId: leader, generationId });
  groups.leave(leader, 5, { reason: 'the consumer is being closed' });
  equal(groups.heartbeat(follower, generationId), ErrorCode.REBALANCE_IN_PROGRESS);
  const again = groups.join({ memberId: follower }).answer!;
  deepEqual([again.leader, again.members.length], [follower, 1]);
  groups.sync({ memberId: follower, generationId: 3 });
  equal(groups.lines.at(-1)!.fields['reason'], 'a member left: the consumer is being closed');
});

test('the log says if a group without members could not be stored', () => {
  const groups = new GroupMachine();
  const memberId = groups.oneMember();
  const lines = groups.lines.length;
  groups.holdsAppends = true;
  groups.leave(memberId);
  groups.log.refuseNext(ErrorCode.KAFKA_STORAGE_ERROR);
  deepEqual(
    groups.lines.slice(lines).map(({ message }) => message),
    ['a group has no members any more', 'an empty group was not stored'],
  );
});

test('an administrator removes a static member by its instance id', () => {
  const groups = new GroupMachine();
  const { memberId } = groups.join({ groupInstanceId: 'worker' }).answer!;
  equal(groups.leave('someone', 5, { groupInstanceId: 'worker' }).members[0]!.errorCode, ErrorCode.FENCED_INSTANCE_ID);
  equal(groups.leave('', 5, { groupInstanceId: 'other' }).members[0]!.errorCode, ErrorCode.UNKNOWN_MEMBER_ID);
  equal(groups.leave('', 5, { groupInstanceId: 'worker' }).members[0]!.errorCode, 0);
  equal(groups.heartbeat(memberId, 1, 'worker'), ErrorCode.UNKNOWN_MEMBER_ID);
});

test('a rebalance that waits for a static member with a tiny rebalance timeout does not keep the shard busy', (t) => {
  const groups = new GroupMachine();
  const first = groups.oneMember();
  groups.join({ groupInstanceId: 'worker', rebalanceTimeoutMs: 1 });
  groups.join({ memberId: first });
  groups.leave(first);
  const turn = t.mock.method(groups, 'turn');
  groups.pass(1_000);
  equal(groups.describe().groupState, 'PreparingRebalance');
  ok(turn.mock.callCount() < 20);
});

test('a rebalance does not wait for a client that has got an id but leaves before it joins', () => {
  const groups = new GroupMachine();
  const first = groups.oneMember();
  const promised = groups.join().answer!.memberId;
  const again = groups.join({ memberId: first });
  equal(again.answer, null);
  equal(groups.leave(promised).members[0]!.errorCode, 0);
  equal(again.answer!.errorCode, 0);
});

test('a member that leaves while its JoinGroup waits gets a response to it', () => {
  const groups = new GroupMachine();
  groups.oneMember();
  const newcomer = groups.joinTwice();
  const { memberId } = groups.describe().members[1]!;
  groups.leave(memberId);
  equal(newcomer.answer!.errorCode, ErrorCode.UNKNOWN_MEMBER_ID);
});
