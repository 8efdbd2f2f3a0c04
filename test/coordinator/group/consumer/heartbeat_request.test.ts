import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../src/protocol/errors.ts';
import { NO_UTF_8, TOPIC } from '../../machine.ts';
import { byExpression, ConsumerMachine, JOIN, type Fields } from './consumer_machine.ts';

test('an invalid heartbeat is rejected with its reason, and creates no group', () => {
  const groups = new ConsumerMachine().configure({ assignors: ['uniform'] });
  const long = NO_UTF_8.repeat(11_000);
  const cases: [Fields, RegExp, ErrorCode?][] = [
    [{ groupId: ' ' }, /group\.id is blank/],
    [{ memberId: '' }, /member id is blank/],
    [{ instanceId: '' }, /instance\.id is blank/],
    [{ rackId: '' }, /rack is blank/],
    [{ rackId: '\u0001' }, /rack is blank/],
    [{ groupId: long }, /too long/],
    [{ memberId: long }, /too long/],
    [{ instanceId: long }, /too long/],
    [{ rackId: long }, /too long/],
    [{ subscribedTopicNames: [long] }, /too long/],
    [{ memberEpoch: -3 }, /epoch -3/],
    [{ memberEpoch: -2 }, /group\.instance\.id/],
    [{ rebalanceTimeoutMs: -1 }, /To join/],
    [{ subscribedTopicNames: null }, /To join/],
    [{ topicPartitions: null }, /To join/],
    [{ topicPartitions: [{ topicId: groups.topics.get(TOPIC)!.id, partitions: [0] }] }, /To join/],
    [{ serverAssignor: 'range' }, /assignor to uniform\./, ErrorCode.UNSUPPORTED_ASSIGNOR],
    [byExpression('[a'), /RE2/, ErrorCode.INVALID_REGULAR_EXPRESSION],
    [byExpression('(a)\\1'), /RE2/, ErrorCode.INVALID_REGULAR_EXPRESSION],
    [byExpression(long), /characters/, ErrorCode.INVALID_REGULAR_EXPRESSION],
    [byExpression('.{0,1000}a{0,1000}b{0,1000}'), /repeats/, ErrorCode.INVALID_REGULAR_EXPRESSION],
    [byExpression('\\pL{200}'), /repeats/, ErrorCode.INVALID_REGULAR_EXPRESSION],
    [byExpression('ä'.repeat(170)), /too long .* beyond ASCII/, ErrorCode.INVALID_REGULAR_EXPRESSION],
    [{ memberEpoch: 1 }, /group/, ErrorCode.UNKNOWN_MEMBER_ID],
    [{ memberEpoch: -1 }, /group/, ErrorCode.UNKNOWN_MEMBER_ID],
  ];
  for (const [fields, message, expected = ErrorCode.INVALID_REQUEST] of cases) {
    const { errorCode, errorMessage, memberId } = groups.send({ ...JOIN, ...fields }).answer!;
    deepEqual([errorCode, memberId], [expected, null], String(message));
    match(errorMessage!, message);
  }
  equal(groups.send(JOIN, 1, 'c'.repeat(11_000)).answer!.errorCode, ErrorCode.INVALID_REQUEST);
  deepEqual([groups.list(), groups.log.endOffset], [[], 0]);
  ok(groups.lines.some(({ fields }) => fields.why === 'Set group.remote.assignor to uniform.'));
});

test('in version 0 the coordinator chooses the id of a member that joins', () => {
  const groups = new ConsumerMachine();
  const ids = [1, 2].map(() => groups.send({ ...JOIN, memberId: '' }, 0).answer!.memberId);
  deepEqual(groups.memberIds, ids);
  equal(groups.send({ memberId: '', memberEpoch: 2 }, 0).answer!.errorCode, ErrorCode.INVALID_REQUEST);
});

test('only a complete request gets an unchanged assignment, and neither kind writes a record', () => {
  const groups = new ConsumerMachine();
  const a = groups.start('a', { subscribedTopicNames: [TOPIC, 'later'], rackId: 'north', serverAssignor: 'range' });
  const { endOffset } = groups.log;
  equal(a.beat().assignment, null);
  const complete = {
    rebalanceTimeoutMs: 30_000,
    subscribedTopicNames: ['later', TOPIC, TOPIC],
    topicPartitions: a.owned,
  };
  ok(a.beat(complete).assignment !== null);
  equal(groups.log.endOffset, endOffset);
  a.beat({ rackId: 'south' });
  deepEqual([a.epoch, groups.described().members[0]!.rackId], [2, 'south']);
});
