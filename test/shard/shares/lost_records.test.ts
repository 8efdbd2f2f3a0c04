/** What a share group does after one of its logs has lost its end and the others have not. */
import { deepEqual, equal } from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { StateClient } from '../../../src/shard/shares/state_client.ts';
import { batch } from '../../coordinator/share/machine.ts';
import { VirtualNode } from './virtual_node.ts';
import { Queue, type Verdict } from './wire_queue.ts';

const FAILURE = { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, errorMessage: null };
const TAKEN_BACK = 'goes back to where';
const LATEST = { 'share.auto.offset.reset': 'latest' };

/** Stores the start offset 5 for a group that `__consumer_offsets` does not have, with an epoch that it would reach late. */
async function forgottenQueue(node: VirtualNode): Promise<Queue> {
  await (await Queue.create(node, 'other')).join();
  const queue = await Queue.create(node, 'jobs', LATEST);
  await queue.produce(10);
  const topics = [{ topicId: queue.topicId, partitions: [{ partition: 0, stateEpoch: 5000, startOffset: 5 }] }];
  await queue.succeed('InitializeShareGroupState', { groupId: queue.name, topics });
  return queue;
}

function reset(queue: Queue, startOffset: number) {
  const topics = [{ topicName: queue.name, partitions: [{ partitionIndex: 0, startOffset }] }];
  return queue.succeed('AlterShareGroupOffsets', { groupId: queue.name, topics });
}

/** Lets the coordinator tell this epoch, without proof. */
function answerAsKafka(t: TestContext, leaderEpoch: number): void {
  const { findProgressEpoch } = StateClient.prototype;
  const asKafka: typeof findProgressEpoch = function (this: StateClient, key, done) {
    findProgressEpoch.call(this, key, (found) => done({ ...found, leaderEpoch, isProven: false }));
  };
  t.mock.method(StateClient.prototype, 'findProgressEpoch', asKafka);
}

/** Delivers 20 records, and then takes the last 10 from the topic. */
async function cutQueue(node: VirtualNode, ...verdicts: readonly Verdict[]): Promise<Queue> {
  const queue = await Queue.create(node, 'jobs');
  await queue.produce(10);
  const lose = node.prepareLoss('jobs');
  await queue.produce(10);
  const consumer = await queue.join();
  deepEqual(await consumer.fetch(), ['0-19 #1']);
  await consumer.acknowledge(...verdicts);
  lose();
  return queue;
}

test('I9: a group gets the new records with the offsets of lost ones, even if they pass the old end first', async () => {
  const node = new VirtualNode();
  const queue = await cutQueue(node, [0, 19, 'accept']);
  await queue.produce(15);
  node.restart();
  const consumer = await queue.join();
  deepEqual(await consumer.fetch(), ['10-24 #1']);
  await consumer.acknowledge([10, 20, 'accept']);
  node.restart();
  deepEqual(await (await queue.join()).fetch(), ['21-24 #1']);
  deepEqual(node.logged(TAKEN_BACK), [
    { group: 'jobs', topic: 'jobs', partition: 0, reachedOffset: 20, cutOffset: 10 },
  ]);
});

test('I9: what was finished in front of the cut stays so, also if an answer of the coordinator is lost', async (t) => {
  const node = new VirtualNode();
  const queue = await cutQueue(node, [0, 1, 'release'], [2, 19, 'accept']);
  await queue.produce(15);
  const { initialize } = StateClient.prototype;
  const mock = t.mock.method(StateClient.prototype, 'initialize');
  mock.mock.mockImplementationOnce(function (this: StateClient, key, stateEpoch, startOffset, done) {
    initialize.call(this, key, stateEpoch, startOffset, () => done(FAILURE));
  });
  // The first two are handed out when their state is stored again, which can be after the others.
  deepEqual((await (await queue.join()).collect(2)).toSorted(), ['0-1 #2', '10-24 #1']);
  equal(node.logged(TAKEN_BACK).length, 1);
  deepEqual(await queue.progress(), { startOffset: 0, lag: 17 });
  node.restart();
  deepEqual(await (await queue.join()).collect(2), ['0-1 #2', '10-24 #1']);
});

test('I9: a leader that fails before it has taken a group back leaves that to the next', async (t) => {
  const node = new VirtualNode();
  const queue = await cutQueue(node, [0, 19, 'accept']);
  await queue.produce(15);
  const initialize = t.mock.method(StateClient.prototype, 'initialize', () => {});
  deepEqual(await (await queue.join()).fetch(1000), []);
  initialize.mock.restore();
  node.restart();
  deepEqual(await (await queue.join()).fetch(), ['10-24 #1']);
});

test('I9: without the epoch, as from Apache Kafka, batches beyond the end of the log are taken back', async (t) => {
  const queue = await cutQueue(new VirtualNode(), [1, 19, 'accept']);
  answerAsKafka(t, 0);
  const consumer = await queue.join();
  deepEqual(await consumer.fetch(), ['0-0 #1']);
  await queue.produce(5);
  deepEqual(await consumer.fetch(), ['10-14 #1']);
});

for (const coordinator of ['Millrace', 'Apache Kafka']) {
  test(`I9: progress that Apache Kafka has written with an outdated epoch stays, if ${coordinator} coordinates`, async (t) => {
    const node = new VirtualNode();
    const queue = await Queue.create(node, 'jobs');
    await queue.produce(10);
    const consumer = await queue.join();
    await consumer.fetch();
    await consumer.acknowledge([0, 9, 'accept']);
    node.restart();
    node.restart();
    await queue.produce(5);
    const partitions = [
      { partition: 0, stateEpoch: -1, leaderEpoch: 1, startOffset: 10, stateBatches: [batch(11, 14)] },
    ];
    const request = { groupId: queue.name, topics: [{ topicId: queue.topicId, partitions }] };
    await queue.succeed('ReadShareGroupState', request);
    await queue.succeed('WriteShareGroupState', request);
    node.restart();
    if (coordinator === 'Apache Kafka') answerAsKafka(t, 1);
    deepEqual(await (await queue.join()).fetch(), ['10-10 #1']);
    deepEqual(node.logged(TAKEN_BACK), []);
  });
}

for (const before of ['a restart', 'another loss']) {
  test(`I9: a group goes back to the cut although it has acknowledged nothing since ${before}`, async () => {
    const node = new VirtualNode();
    const queue = await Queue.create(node, 'jobs');
    await queue.produce(5);
    const loseMore = node.prepareLoss('jobs');
    await queue.produce(3);
    const lose = node.prepareLoss('jobs');
    await queue.produce(2);
    const consumer = await queue.join();
    await consumer.fetch();
    await consumer.acknowledge([0, 9, 'accept']);
    if (before === 'a restart') node.restart();
    else lose();
    deepEqual(await (await queue.join()).fetch(200), []);
    loseMore();
    await queue.produce(10);
    deepEqual(await (await queue.join()).fetch(), ['5-14 #1']);
  });
}

test('a reset behind the end of the last epoch that has read the state is not taken back', async () => {
  const node = new VirtualNode();
  const queue = await Queue.create(node, 'jobs');
  await queue.produce(10);
  const consumer = await queue.join();
  await consumer.fetch();
  await consumer.acknowledge([0, 9, 'accept']);
  await consumer.leave();
  node.restart();
  await queue.produce(10);
  await reset(queue, 20);
  node.restart();
  await queue.produce(1);
  deepEqual(await (await queue.join()).fetch(), ['20-20 #1']);
  deepEqual(node.logged(TAKEN_BACK), []);
});

test('a group that has lost its records goes on with its stored progress', async () => {
  const node = new VirtualNode();
  const queue = await forgottenQueue(node);
  const consumer = await queue.join();
  deepEqual(await consumer.fetch(), ['5-9 #1']);
  deepEqual(node.logged('a share group has found progress').length, 1);
  await consumer.leave();
  await reset(queue, 2);
  deepEqual(await (await queue.join()).fetch(), ['2-9 #1']);
});

test('a group that has lost its records can be reset', async () => {
  const queue = await forgottenQueue(new VirtualNode());
  await reset(queue, 2);
  deepEqual(await (await queue.join()).fetch(), ['2-9 #1']);
});

test('the log says at once that a group is ahead of a partition, because new records soon hide that', async () => {
  const node = new VirtualNode();
  const queue = await Queue.create(node, 'jobs');
  await queue.produce(10);
  await reset(queue, 12);
  const consumer = await queue.join();
  deepEqual(await consumer.fetch(200), []);
  await queue.produce(5);
  deepEqual(await consumer.fetch(), ['12-14 #1']);
  deepEqual(node.logged('ahead of the end'), [
    { group: 'jobs', topic: 'jobs', partition: 0, reachedOffset: 12, logEndOffset: 10 },
  ]);
});
