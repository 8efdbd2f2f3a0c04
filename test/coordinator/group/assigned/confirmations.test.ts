import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../src/protocol/errors.ts';
import { TOPIC } from '../../machine.ts';
import { ConsumerMachine, JOIN } from '../consumer/consumer_machine.ts';

test('a report from before a gain frees nothing, also at the next coordinator', () => {
  for (const isLoaded of [false, true]) {
    const groups = new ConsumerMachine();
    const [a, first] = [groups.start('a'), groups.start('first')];
    groups.settle();
    // This is also what the member will report after its next revocation.
    const former = a.owned;
    first.leave();
    a.beat();
    const b = groups.start('b');
    equal(a.send().answer!.assignment, null);
    if (isLoaded) groups.reload();
    for (let beats = 0; beats < 2; beats++) a.send({ topicPartitions: former });
    b.beat();
    deepEqual(b.partitions, []);
    groups.settle();
    deepEqual([a.partitions.length, b.partitions.length], [2, 2]);
  }
});

test('a member that has not noticed a load is asked once for its report', () => {
  const groups = new ConsumerMachine();
  const a = groups.start('a');
  groups.start('b');
  groups.reload();
  equal(a.send().answer!.errorCode, ErrorCode.COORDINATOR_NOT_AVAILABLE);
  equal(a.send().answer!.errorCode, ErrorCode.NONE);
});

test('a member gives up what it has confirmed, and keeps its epoch until it has confirmed the rest', () => {
  const groups = new ConsumerMachine();
  groups.addTopic('other', 4);
  const both = { subscribedTopicNames: [TOPIC, 'other'], serverAssignor: 'range' };
  const [a, b] = [groups.start('a', both), groups.start('b', both)];
  const { epoch } = a;
  const { id } = groups.topics.get(TOPIC)!;
  for (let beats = 0; beats < 2; beats++) a.beat({ topicPartitions: a.owned.filter(({ topicId }) => topicId === id) });
  b.beat();
  deepEqual([a.epoch, a.partitions.length, b.topics], [epoch, 6, [TOPIC]]);
  a.beat({ topicPartitions: a.owned });
  groups.settle();
  equal(b.partitions.length, 4);
});

test('a member that never confirms is removed only when it holds up another', () => {
  const groups = new ConsumerMachine();
  const a = groups.start('a');
  a.send();
  groups.pass(40_000);
  groups.start('b');
  for (let beats = 0; beats < 6; beats++) {
    equal(a.send().answer!.errorCode, ErrorCode.NONE);
    groups.pass(5000);
  }
  deepEqual(groups.memberIds, ['b']);
});

test('a member that joins again has nothing, and must confirm again what it gets', () => {
  const groups = new ConsumerMachine();
  const a = groups.start('a');
  a.beat();
  a.beat(JOIN);
  groups.start('b');
  equal(a.send({ topicPartitions: [] }).answer!.assignment, null);
  a.beat(JOIN);
  equal(a.partitions.length, 2);
});

test('a member need not confirm a topic that it no longer wants, because its client may not know the name', () => {
  const groups = new ConsumerMachine();
  const [a, b] = [groups.start('a'), groups.start('b')];
  a.beat({ subscribedTopicNames: [] });
  a.beat({ topicPartitions: [] });
  b.beat();
  equal(b.partitions.length, 4);
});

/** What a client without a subscription or partitions sends after a failure. */
const REPEATED = { rebalanceTimeoutMs: JOIN.rebalanceTimeoutMs, subscribedTopicNames: [], topicPartitions: [] };

test('a repeated report does not free a topic that was dropped before it was confirmed, but a new join does', () => {
  for (const failure of ['with the drop', 'after the drop', 'load']) {
    const groups = new ConsumerMachine();
    const [a, b] = [groups.start('a'), groups.start('b')];
    if (failure !== 'with the drop') a.send({ subscribedTopicNames: [] });
    if (failure === 'load') groups.reload();
    equal(a.send(REPEATED).answer!.errorCode, ErrorCode.FENCED_MEMBER_EPOCH, failure);
    b.beat();
    deepEqual(b.partitions, []);
    a.beat({ ...REPEATED, memberEpoch: 0 });
    b.beat();
    equal(b.partitions.length, 4);
  }
});

test('a repeated report frees a topic that was confirmed before or after it was dropped', () => {
  for (const isBefore of [true, false]) {
    const groups = new ConsumerMachine();
    const [a, b] = [groups.start('a'), groups.start('b')];
    if (isBefore) a.send({ topicPartitions: a.owned });
    a.send({ subscribedTopicNames: [] });
    if (!isBefore) a.send({ topicPartitions: a.owned });
    a.beat(REPEATED);
    b.beat();
    equal(b.partitions.length, 4);
  }
});

test('a member that subscribes again to an unconfirmed topic is fenced only for a repeated report', () => {
  const errors = [{}, REPEATED, { topicPartitions: [] }].map((fields) => {
    const a = new ConsumerMachine().start('a');
    a.send({ subscribedTopicNames: [] });
    return a.send({ ...fields, subscribedTopicNames: [TOPIC] }).answer!.errorCode;
  });
  deepEqual(errors, [ErrorCode.NONE, ErrorCode.FENCED_MEMBER_EPOCH, ErrorCode.NONE]);
});

test('a member that drops an unconfirmed topic and wants it again keeps it until it has listed it, also over a load', () => {
  const groups = new ConsumerMachine();
  const [a, b] = [groups.start('a'), groups.start('b')];
  for (const subscribedTopicNames of [[], ['other'], [TOPIC]]) {
    equal(a.send({ subscribedTopicNames }).answer!.errorCode, ErrorCode.NONE);
  }
  groups.reload();
  equal(a.send({ ...REPEATED, subscribedTopicNames: [TOPIC] }).answer!.errorCode, ErrorCode.NONE);
  b.beat();
  deepEqual(b.partitions, []);
  for (const member of [a, a, b]) member.beat({ topicPartitions: member.owned });
  deepEqual([a.partitions.length, b.partitions.length], [2, 2]);
});

test('a report that comes with the drop of an unconfirmed topic frees nothing, and the member is asked for another', () => {
  for (const answers of [true, false]) {
    const groups = new ConsumerMachine().configure({ heartbeatIntervalMs: 100 });
    const [a, b] = [groups.start('a'), groups.start('b')];
    a.beat({ subscribedTopicNames: [], topicPartitions: [] });
    b.beat();
    deepEqual(b.partitions, []);
    groups.pass(200);
    const { errorCode } = a.send({ topicPartitions: answers ? [] : null }).answer!;
    b.beat();
    deepEqual(
      [errorCode, b.partitions.length],
      answers ? [ErrorCode.NONE, 4] : [ErrorCode.COORDINATOR_NOT_AVAILABLE, 0],
    );
  }
});

test('a member need not confirm a deleted topic', () => {
  const groups = new ConsumerMachine();
  const a = groups.start('a');
  groups.deleteTopics(TOPIC);
  a.beat(REPEATED);
  deepEqual(a.partitions, []);
});

test('a member that lists a recreated topic before it gets it need not list it again', () => {
  const groups = new ConsumerMachine();
  const a = groups.start('a');
  a.beat();
  groups.deleteTopics(TOPIC);
  groups.addTopic(TOPIC, 4);
  a.follow(a.send({ topicPartitions: [{ topicId: groups.topics.get(TOPIC)!.id, partitions: a.partitions }] }).answer!);
  deepEqual(a.topics, [TOPIC]);
  groups.start('b');
  equal(a.send().answer!.assignment?.topicPartitions[0]!.partitions.length, 2);
});
