/** TxnOffsetCommit, and what its offsets mean for other requests. */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { offsetFetchRequest, offsetFetchResponse } from '../../../src/protocol/schema/09_offset_fetch.ts';
import { GROUP, GroupMachine, TOPIC } from '../machine.ts';

const { NONE, COORDINATOR_NOT_AVAILABLE: UNAVAILABLE, COORDINATOR_LOAD_IN_PROGRESS: LOADING } = ErrorCode;
const P0 = `${TOPIC}-0`;
const UNSTABLE = `error ${ErrorCode.UNSTABLE_OFFSET_COMMIT}`;

test('in every version, offsets take effect with the commit of their transaction, and never after its abort', () => {
  for (let version = 0; version <= 6; version++) {
    const groups = new GroupMachine();
    groups.commit({ 0: 1 });
    deepEqual(groups.commitInTransaction({ 0: 2, 9: 2 }, {}, version).read(), [
      NONE,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ]);
    deepEqual(groups.verifications[0]!.verification, {
      transactionalId: 'copy',
      producerId: 5n,
      producerEpoch: 0,
      addsPartitions: version >= 5,
      topics: [{ name: '__consumer_offsets', partitions: [0] }],
    });
    deepEqual([groups.fetched(), groups.fetched(true)], [{ [P0]: 1 }, { [P0]: UNSTABLE }]);
    groups.writeMarker(5, true);
    groups.commitInTransaction({ 0: 3 }, {}, version);
    groups.writeMarker(5, false);
    deepEqual([groups.fetched(true), groups.restarted().fetched(true)], [{ [P0]: 2 }, { [P0]: 2 }]);
  }
});

test('a pending offset comes with the value after which librdkafka asks again', () => {
  const groups = new GroupMachine();
  groups.commit({ 0: 1 });
  groups.commitInTransaction({ 0: 2 });
  const request = { groupId: '', topics: [], groups: [{ groupId: GROUP, topics: null }], requireStable: true };
  const { answer } = groups.ask(offsetFetchRequest, offsetFetchResponse, 9, request);
  const { errorCode, committedOffset } = answer!.groups[0]!.topics[0]!.partitions[0]!;
  deepEqual([errorCode, committedOffset], [ErrorCode.UNSTABLE_OFFSET_COMMIT, -1000]);
});

test('the transaction coordinator is not asked about an open transaction, nor about a request that cannot succeed', () => {
  const groups = new GroupMachine();
  const errors = [
    groups.commitInTransaction({ 0: 1 }, { topic: 'none' }),
    groups.commitInTransaction({ 0: 1 }, { topic: 'none' }, 6),
    groups.commitInTransaction({ 0: 1 }, { groupId: '' }),
    groups.commitInTransaction({ 0: 1 }, { producerId: -1n }),
    groups.commitInTransaction({ 0: 1 }, { producerId: 2n ** 60n }),
    groups.commitInTransaction({ 0: 1 }, { producerEpoch: -1 }),
  ].flatMap(({ read }) => read());
  deepEqual(errors, [3, 100, 24, 49, 49, 47]);
  groups.log.guard = -ErrorCode.INVALID_PRODUCER_EPOCH;
  deepEqual([groups.commitInTransaction({ 0: 1 }).read(), groups.list()], [[47], []]);
  groups.log.guard = 0;
  deepEqual([groups.commitInTransaction({ 0: 1 }).read(), groups.verifications, groups.list()], [[NONE], [], [GROUP]]);
});

test('a failed verification writes nothing, and gives each version an error that its clients know', () => {
  const groups = new GroupMachine();
  for (const [verdict, version, told] of [
    [ErrorCode.NETWORK_EXCEPTION, 3, LOADING],
    [ErrorCode.NETWORK_EXCEPTION, 1, UNAVAILABLE],
    [LOADING, 2, LOADING],
    [LOADING, 1, UNAVAILABLE],
    [ErrorCode.REQUEST_TIMED_OUT, 3, UNAVAILABLE],
    [ErrorCode.CONCURRENT_TRANSACTIONS, 4, LOADING],
    [ErrorCode.CONCURRENT_TRANSACTIONS, 5, ErrorCode.CONCURRENT_TRANSACTIONS],
    [ErrorCode.PRODUCER_FENCED, 5, ErrorCode.INVALID_PRODUCER_EPOCH],
    [ErrorCode.TRANSACTION_ABORTABLE, 3, ErrorCode.INVALID_TXN_STATE],
    [ErrorCode.TRANSACTION_ABORTABLE, 4, ErrorCode.TRANSACTION_ABORTABLE],
  ] as const) {
    groups.verdict = verdict;
    deepEqual(groups.commitInTransaction({ 0: 1 }, {}, version).read(), [told]);
  }
  deepEqual([groups.log.endOffset, groups.list()], [0, []]);
  groups.commit({ 0: 1 });
  groups.log.highWatermark = 0;
  deepEqual(groups.restarted().commitInTransaction({ 0: 1 }, {}, 1).read(), [UNAVAILABLE]);
});

test('offsets whose verification ends late do not overwrite those that their producer has sent since', () => {
  const groups = new GroupMachine();
  groups.verdict = null;
  const givenUp = groups.commitInTransaction({ 0: 20 });
  const later = groups.commitInTransaction({ 0: 5 });
  groups.verifications[1]!.answer(NONE);
  groups.verifications[0]!.answer(NONE);
  groups.writeMarker(5, true);
  deepEqual([givenUp.read(), later.read()], [[ErrorCode.COORDINATOR_LOAD_IN_PROGRESS], [NONE]]);
  deepEqual(groups.fetched(), { [`${TOPIC}-0`]: 5 });
});

test('a fenced producer does not cancel the offsets of its successor', () => {
  const groups = new GroupMachine();
  groups.verdict = null;
  const successor = groups.commitInTransaction({ 0: 5 }, { producerEpoch: 1 });
  groups.commitInTransaction({ 0: 20 });
  groups.verifications[0]!.answer(NONE);
  groups.turn();
  deepEqual(successor.read(), [NONE]);
});

const duringVerification: readonly [string, (groups: GroupMachine, memberId: string) => unknown, ErrorCode][] = [
  ['the transaction is aborted', (groups) => groups.writeMarker(5, false), ErrorCode.INVALID_TXN_STATE],
  ['the member leaves', (groups, memberId) => groups.leave(memberId), ErrorCode.UNKNOWN_MEMBER_ID],
  ['the topic is deleted', (groups) => groups.deleteTopics(TOPIC), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
  ['the coordinator moves', (groups) => groups.resign(), ErrorCode.NOT_COORDINATOR],
];
for (const [what, happen, errorCode] of duringVerification) {
  test(`offsets are refused if ${what} during their verification`, () => {
    const groups = new GroupMachine();
    const memberId = groups.oneMember();
    groups.verdict = null;
    const { read } = groups.commitInTransaction({ 0: 1 }, { memberId, generationIdOrMemberEpoch: 1 });
    happen(groups, memberId);
    equal(read(), null);
    groups.verifications[0]!.answer(NONE);
    deepEqual([read(), groups.log.waiting], [[errorCode], []]);
  });
}

test('a producer commits for a member of the present generation in any phase, or for no member', () => {
  const groups = new GroupMachine();
  const errorOf = (memberId: string, generation: number, groupInstanceId: string | null = null, version = 5) =>
    groups
      .commitInTransaction({ 0: 1 }, { memberId, generationIdOrMemberEpoch: generation, groupInstanceId }, version)
      .read()![0];
  deepEqual([errorOf('m', 1), errorOf('m', 1, null, 6)], [ErrorCode.ILLEGAL_GENERATION, ErrorCode.GROUP_ID_NOT_FOUND]);
  const { memberId } = groups.join({ groupInstanceId: 'worker' }).answer!;
  equal(groups.describe().groupState, 'CompletingRebalance');
  deepEqual(
    [errorOf(memberId, 1), errorOf('', -1), errorOf(memberId, 0), errorOf('m', 1), errorOf('m', 1, 'worker')],
    [NONE, NONE, ErrorCode.ILLEGAL_GENERATION, ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_INSTANCE_ID],
  );
});

test('the offsets of a request that no batch can hold are all refused, while a plain commit takes several batches', () => {
  const groups = new GroupMachine();
  groups.log.batchBytesMax = 200;
  const offsets = { 0: 1, 1: 1, 2: 1 };
  deepEqual(new Set(groups.commitInTransaction(offsets).read()), new Set([ErrorCode.INVALID_COMMIT_OFFSET_SIZE]));
  deepEqual([groups.log.endOffset, groups.list()], [0, []]);
  groups.commit(offsets);
  deepEqual([groups.log.batches.length, Object.keys(groups.fetched()!).length], [3, 3]);
});

test('an offset is not stable while its marker is in flight, and is pending again if the log refuses the marker', () => {
  const groups = new GroupMachine();
  groups.commit({ 0: 1 });
  groups.commitInTransaction({ 0: 2 });
  groups.holdsAppends = true;
  groups.commit({ 0: 1 }, { groupId: 'other' });
  const stable = groups.fetch(true);
  const marker = groups.writeMarker(5, true);
  groups.log.commitNext();
  deepEqual([stable.read(), groups.fetched(), marker.answer], [{ [P0]: UNSTABLE }, { [P0]: 1 }, null]);
  groups.log.refuseNext(ErrorCode.KAFKA_STORAGE_ERROR);
  deepEqual([marker.answer, groups.fetched(true)], [ErrorCode.KAFKA_STORAGE_ERROR, { [P0]: UNSTABLE }]);
  groups.holdsAppends = false;
  groups.writeMarker(5, true);
  deepEqual(groups.fetched(true), { [P0]: 2 });
});

test('a group survives the expiry of its offsets while a transaction has its only new ones', () => {
  for (const reloads of [false, true]) {
    let groups = new GroupMachine({ retentionMs: 60_000 });
    groups.commit({ 0: 1, 1: 1 });
    groups.commitInTransaction({ 0: 2, 2: 2 });
    groups.commitInTransaction({ 0: 3 }, { groupId: 'new' });
    groups.pass(3_600_000);
    if (reloads) groups = groups.restarted({ retentionMs: 60_000 });
    groups.pass(3_600_000);
    deepEqual([groups.list(), groups.fetched()], [[GROUP, 'new'], { [P0]: 1 }]);
    groups.writeMarker(5, true);
    deepEqual([groups.fetched(true), groups.fetched(true, 'new')], [{ [P0]: 2, [`${TOPIC}-2`]: 2 }, { [P0]: 3 }]);
  }
});

test('a plain commit between a transactional one and its marker wins, with a reload at any point', () => {
  for (let reloadAt = 0; reloadAt <= 3; reloadAt++) {
    let groups = new GroupMachine();
    const steps = [
      () => groups.commitInTransaction({ 0: 9, 1: 9 }),
      () => groups.commit({ 0: 2 }),
      () => groups.writeMarker(5, true),
    ];
    for (const [at, step] of steps.entries()) {
      step();
      if (at === reloadAt) groups = groups.restarted();
    }
    deepEqual(groups.fetched(true), { [P0]: 2, [`${TOPIC}-1`]: 9 });
  }
});

test('a serving coordinator agrees with one that loads its log, whatever the log refuses', async () => {
  const kind = fc.constantFrom(
    'plain',
    'pending',
    'pending',
    'commit',
    'abort',
    'remove',
    'delete',
    'store',
    'store',
    'refuse',
  );
  await fc.assert(
    fc.property(fc.array(fc.tuple(kind, fc.nat(1), fc.nat(1)), { minLength: 10, maxLength: 40 }), (steps) => {
      const groups = new GroupMachine();
      const { log } = groups;
      groups.holdsAppends = true;
      for (const [at, [step, producer, partition]] of steps.entries()) {
        if (step === 'plain') groups.commit({ [partition]: at });
        else if (step === 'pending') groups.commitInTransaction({ [partition]: at }, { producerId: BigInt(producer) });
        else if (step === 'commit' || step === 'abort') groups.writeMarker(producer, step === 'commit');
        else if (step === 'remove') groups.deleteOffsets([partition]);
        else if (step === 'delete') groups.deleteGroup();
        else if (log.waiting.length === 0) continue;
        else if (step === 'store') log.commitNext();
        else log.refuseNext(ErrorCode.KAFKA_STORAGE_ERROR);
      }
      groups.holdsAppends = false;
      groups.turn();
      deepEqual(groups.fetched(true), groups.restarted().fetched(true));
      for (const producer of [0, 1]) groups.writeMarker(producer, true);
      deepEqual(groups.fetched(true), groups.restarted().fetched(true));
    }),
    { numRuns: 40 },
  );
});

const removals: Readonly<Record<string, (groups: GroupMachine) => unknown>> = {
  DeleteGroups: (groups) => groups.deleteGroup(),
  OffsetDelete: (groups) => groups.deleteOffsets([0, 1]),
  'the deletion of their topic': (groups) => groups.deleteTopics(TOPIC),
};
for (const [what, remove] of Object.entries(removals)) {
  test(`pending offsets do not come back with their marker after ${what}`, () => {
    const groups = new GroupMachine();
    groups.commit({ 0: 1 });
    groups.commitInTransaction({ 0: 2, 1: 2 });
    remove(groups);
    equal(groups.writeMarker(5, true).answer, NONE);
    deepEqual([groups.fetched(true), groups.restarted().fetched(true)], [{}, {}]);
  });
}

test('the late removal of an offset of a deleted topic spares the pending offset of the new topic', () => {
  const groups = new GroupMachine();
  groups.commit({ 0: 1, 1: 1 });
  groups.log.rejection = ErrorCode.NOT_ENOUGH_REPLICAS;
  groups.deleteTopics(TOPIC);
  groups.log.rejection = NONE;
  groups.addTopic(TOPIC);
  groups.commitInTransaction({ 0: 2 });
  groups.commitInTransaction({ 1: 2 }, { producerId: 6n });
  groups.pass(600_000);
  groups.writeMarker(5, true);
  groups.writeMarker(6, false);
  groups.pass(600_000);
  // Without a topic, no offset is hidden for being that of a former one.
  groups.topics.delete(TOPIC);
  deepEqual(groups.fetched(true), { [P0]: 2 });
});

test('pending offsets count for the budget, and a full one still lets transactions replace offsets', () => {
  const groups = new GroupMachine({ bytesMax: 100_000 });
  groups.addTopic('wide', 1_000);
  const commit = (partition: number) => groups.commitInTransaction({ [partition]: 1 }, { topic: 'wide' }).read()![0];
  const countUntil = (errorCode: ErrorCode, from = 0): number => {
    let partition = from;
    while (commit(partition) === NONE) partition++;
    equal(commit(partition), errorCode);
    return partition;
  };
  const fitting = countUntil(ErrorCode.INVALID_COMMIT_OFFSET_SIZE);
  ok(fitting > 100 && fitting < 250);
  match(groups.stalled, /raise millrace\.groups\.bytes\.max/);
  groups.writeMarker(5, false);
  equal(countUntil(ErrorCode.INVALID_COMMIT_OFFSET_SIZE), fitting);
  groups.writeMarker(5, true);
  for (let partition = fitting; partition < 600; partition++) groups.commit({ [partition]: 1 }, { topic: 'wide' });
  const reserved = countUntil(UNAVAILABLE);
  ok(reserved > 10 && reserved < 25);
  groups.writeMarker(5, true);
  equal(commit(reserved), NONE);
});

test('a request for all offsets lists negative commits too', () => {
  const groups = new GroupMachine();
  for (const offset of [-1, -2]) {
    groups.commit({ 0: offset });
    deepEqual(groups.fetched(), { [P0]: offset });
  }
});
