import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../src/protocol/errors.ts';
import { ConsumerMachine, JOIN } from '../consumer/consumer_machine.ts';

test('a member that is silent or away is removed after the session timeout of its group', () => {
  const groups = new ConsumerMachine().configure({ sessionTimeoutMs: 50_000 });
  groups.start('silent').crash();
  groups.start('away', { instanceId: 'one' }).leave({ memberEpoch: -2, instanceId: 'one' });
  const a = groups.start('a');
  groups.pass(49_999);
  a.beat();
  equal(groups.memberIds.length, 3);
  groups.pass(1);
  a.beat();
  deepEqual([groups.memberIds, a.partitions], [['a'], [0, 1, 2, 3]]);
  equal(groups.logged(/no heartbeat/)[0]!.names, 'silent from /10.0.0.1, away from /10.0.0.1');
  groups.pass(50_100);
  match(String(groups.logged(/no members/)[0]!.reason), /session timeout/);
  for (const line of [/rebalanced/, /no members/]) equal(groups.logged(line)[0]!.client, 'client');
});

test('a member that keeps revoked partitions is named once, and removed after its rebalance timeout', () => {
  const groups = new ConsumerMachine();
  const a = groups.start('a');
  groups.start('b');
  for (let beats = 0; beats < 6; beats++) {
    equal(a.send({ topicPartitions: beats % 2 === 0 ? a.owned : null }).answer!.errorCode, ErrorCode.NONE);
    groups.pass(5000);
  }
  deepEqual(groups.memberIds, ['b']);
  deepEqual(
    groups.logged(/waits for/).map(({ names, removedInSeconds }) => [names, removedInSeconds]),
    [['a from /10.0.0.1', 10]],
  );
  equal(groups.logged(/max\.poll\.interval\.ms/).length, 1);
});

test('the rebalance timeout ends with the confirmation', () => {
  const groups = new ConsumerMachine();
  const a = groups.start('a');
  groups.start('b');
  a.beat();
  a.beat();
  groups.pass(40_000);
  deepEqual([groups.memberIds, groups.logged(/waits for/)], [['a', 'b'], []]);
});

test('a member that a load or a rejected removal brings back gets a whole session', () => {
  for (const isLoaded of [true, false]) {
    const groups = new ConsumerMachine();
    groups.start('a');
    groups.pass(44_000);
    groups.log.rejection = ErrorCode.NOT_ENOUGH_REPLICAS;
    if (isLoaded) groups.reload();
    groups.pass(1000);
    groups.log.rejection = ErrorCode.NONE;
    groups.pass(43_000);
    deepEqual(groups.memberIds, ['a']);
    groups.pass(3000);
    deepEqual(groups.memberIds, []);
  }
});

test('many silent members are removed a part at a time', () => {
  const groups = new ConsumerMachine().configure({ assignmentIntervalMs: 1000 });
  for (let at = 0; at < 500; at++) groups.start(`m${at}`);
  groups.pass(45_000);
  ok(groups.memberIds.length > 0 && groups.memberIds.length < 500);
  groups.pass(1000);
  const { groupState, groupEpoch, assignmentEpoch } = groups.described();
  deepEqual([groupState, assignmentEpoch], ['Empty', groupEpoch]);
});

test('the next coordinator removes a member that keeps revoked partitions without reporting them', () => {
  const groups = new ConsumerMachine();
  const [a] = [groups.start('a'), groups.start('b')];
  a.send({ topicPartitions: a.owned });
  groups.reload();
  // The first heartbeat is asked for a report.
  a.send();
  a.send();
  groups.pass(30_000);
  deepEqual(groups.memberIds, ['b']);
});

test('a join that the log rejects is not logged as the cause of the next rebalance', () => {
  const groups = new ConsumerMachine();
  groups.start('a');
  const b = groups.start('b');
  groups.settle();
  groups.holdsAppends = true;
  groups.send({ ...JOIN, memberId: 'rejected' });
  groups.log.refuseNext(ErrorCode.NOT_ENOUGH_REPLICAS);
  groups.holdsAppends = false;
  groups.turn();
  b.leave();
  groups.settle();
  equal(groups.logged(/rebalanced/).at(-1)!.member, 'b');
});
