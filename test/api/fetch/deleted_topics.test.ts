/** A topic is deleted while a fetch is under way, and its rows go to a topic that the client has not asked for. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ApiHost } from '../../../src/api/host.ts';
import { uuidOfWords } from '../../../src/base/uuid.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { FetchMachine, slotOf, told, TOPICS } from './fetch_machine.ts';

const DELETED = { topic: 0, partition: 0, fetchOffset: 0 };
const OTHER = { topic: 1, partition: 0, fetchOffset: 0 };
const UNKNOWN = ['0/0', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, -1, 0];

function replaceTopic({ shard }: FetchMachine): void {
  const slot = slotOf(0, 0);
  const topic = shard.image.topicByName(TOPICS[0]!)!;
  // The partitions of this machine have no columns that could be cleared.
  shard.image.partitions.remove = () => {};
  shard.image.removeTopic(topic);
  shard.requests.forget(slot);
  shard.image.addTopic('secret', uuidOfWords(9, 9, 9, 9)).addPartition(0, slot);
  const row = shard.memory.table.row(slot);
  row.rowEpoch++;
  row.publish();
}

test('a fetch that has waited for the end of an epoch does not read the next topic in the row', (t) => {
  const machine = new FetchMachine(17);
  const { shard } = machine;
  const row = shard.memory.table.row(slotOf(1, 0));
  row.leaderEpoch = 5;
  row.publish();
  const { mock } = t.mock.method(shard.requests as ApiHost, 'ask', () => {});
  assert.equal(machine.fetch({ id: 0, epoch: -1 }, [DELETED, { ...OTHER, lastFetchedEpoch: 2 }]), null);
  replaceTopic(machine);
  shard.moveWatermark(slotOf(0, 0), 1);
  mock.calls[0]!.arguments[3]!(null);
  shard.settle();
  assert.deepEqual(told(machine.takeResponse()!)[0], UNKNOWN);
});

test('a session whose fetch has waited for the disk does not watch the next topic in the row', () => {
  const machine = new FetchMachine(17);
  const { shard, reader } = machine;
  const { sessionId: id } = machine.fetch({ id: 0, epoch: 0 }, [DELETED, OTHER])!;
  shard.moveWatermark(slotOf(1, 0), 1);
  reader.readsLater = true;
  assert.equal(machine.fetch({ id, epoch: 1 }, []), null);
  replaceTopic(machine);
  reader.later.shift()!();
  reader.readsLater = false;
  shard.settle();
  assert.notEqual(machine.takeResponse(), null);
  const early = machine.fetch({ id, epoch: 2 }, [], [OTHER], { maxWaitMs: 500 });
  shard.moveWatermark(slotOf(0, 0), 1);
  shard.settle();
  assert.deepEqual(told(early ?? machine.takeResponse()!), [UNKNOWN]);
});
