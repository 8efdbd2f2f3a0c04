import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { ConsumerMachine } from './group/consumer/consumer_machine.ts';
import { GROUP, GroupMachine } from './machine.ts';

const OFFSETS = 5_000;

/** One group with many offsets of the topic `wide`. Appends wait from now on. */
function wideGroup(groupId = GROUP, count = OFFSETS): GroupMachine {
  const groups = new GroupMachine({ retentionMs: 60_000 });
  groups.addTopic('wide', count);
  groups.commit(Object.fromEntries(Array.from({ length: count }, (_, at) => [at, 1])), { topic: 'wide', groupId });
  groups.holdsAppends = true;
  return groups;
}

/** Commits one step after the other. Returns the most records that were in flight together. */
function largestStep(groups: GroupMachine): number {
  let largest = 0;
  while (groups.log.waiting.length > 0) {
    const before = groups.log.endOffset;
    while (groups.log.waiting.length > 0) groups.log.commitNext();
    largest = Math.max(largest, groups.log.endOffset - before);
    groups.turn();
  }
  return largest;
}

const removals: Readonly<Record<string, (groups: GroupMachine) => unknown>> = {
  'a deleted topic': (groups) => groups.deleteTopics('wide'),
  'a deleted group': (groups) => groups.deleteGroup(),
  'an abandoned group': (groups) => groups.pass(600_000),
};
for (const [what, remove] of Object.entries(removals)) {
  test(`the offsets of ${what} are removed in steps, each when the one before is committed`, () => {
    const groups = wideGroup();
    remove(groups);
    equal(largestStep(groups), 2_000);
    deepEqual(groups.fetched(), {});
  });
}

test('a step has fewer records if they are long', () => {
  const groups = wideGroup('g'.repeat(10_000), 200);
  groups.deleteTopics('wide');
  ok(largestStep(groups) < 50);
  equal(groups.log.endOffset, 400);
});

test('nobody joins, commits or deletes while a group is being deleted', () => {
  const groups = wideGroup();
  const deleted = groups.deleteGroup();
  const errors = [
    groups.join().answer!.errorCode,
    groups.commit({ 0: 1 }).answer!.topics[0]!.partitions[0]!.errorCode,
    groups.deleteGroup().answer!.results[0]!.errorCode,
  ];
  deepEqual([new Set(errors), deleted.answer], [new Set([ErrorCode.COORDINATOR_LOAD_IN_PROGRESS]), null]);
  largestStep(groups);
  deepEqual([deleted.answer!.results[0]!.errorCode, groups.list()], [ErrorCode.NONE, []]);
});

test('a deletion ends with the first refused step, or with the leadership', () => {
  const groups = wideGroup();
  const rejected = groups.deleteGroup();
  groups.log.refuseNext(ErrorCode.NOT_ENOUGH_REPLICAS);
  equal(rejected.answer!.results[0]!.errorCode, ErrorCode.COORDINATOR_NOT_AVAILABLE);
  const interrupted = groups.deleteGroup();
  groups.log.commitNext();
  groups.resign();
  groups.turn();
  deepEqual([interrupted.answer!.results[0]!.errorCode, groups.log.waiting], [ErrorCode.NOT_COORDINATOR, []]);
});

test('a group is not deleted if its last member comes back by a revert before the first step', (t) => {
  const groups = new ConsumerMachine();
  groups.commit({ 0: 5 });
  groups.start('job');
  groups.settle();
  groups.holdsAppends = true;
  groups.send({ memberId: 'job', memberEpoch: -1 });
  // Other long work uses up the turn.
  t.mock.method(groups, 'turn', () => {}, { times: 1 });
  const deleted = groups.deleteGroup();
  groups.log.refuseNext(ErrorCode.KAFKA_STORAGE_ERROR);
  groups.holdsAppends = false;
  groups.turn();
  deepEqual([deleted.answer!.results[0]!.errorCode, groups.fetched()], [ErrorCode.NOT_COORDINATOR, { 'orders-0': 5 }]);
});

test('a topic that is deleted again between two steps loses its new offsets too, and a third one keeps them', () => {
  const groups = wideGroup();
  for (const offset of [2, 3]) {
    groups.deleteTopics('wide');
    groups.addTopic('wide', OFFSETS);
    groups.commit({ [offset]: offset, [OFFSETS - offset]: offset }, { topic: 'wide' });
  }
  largestStep(groups);
  groups.topics.delete('wide');
  deepEqual(groups.fetched(), { 'wide-3': 3, [`wide-${OFFSETS - 3}`]: 3 });
});
