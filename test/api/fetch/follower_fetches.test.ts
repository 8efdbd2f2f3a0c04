import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader } from '../../../src/base/bytes.ts';
import { uuidOfWords } from '../../../src/base/uuid.ts';
import { configResourceType } from '../../../src/metadata/configs_image.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { listOffsetsRequest, listOffsetsResponse } from '../../../src/protocol/schema/02_list_offsets.ts';
import type { RegisterBrokerRecord } from '../../../src/protocol/schema/metadata/register_broker_record.ts';
import { PartitionColumnsWriter } from '../../../src/shared-memory/partition_columns.ts';
import { replicaState } from '../../../src/shared-memory/partition_table.ts';
import { valuesOf } from '../../shared-memory/partition_values.ts';
import { frameOf } from '../../shard/small_shard.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { BATCH_BYTES, FetchMachine, slotOf, told, TOPICS } from './fetch_machine.ts';

const FOLLOWER = { replicaId: 2, replicaEpoch: 7 };
const NEW_SESSION = { id: 0, epoch: 0 };

/** Every partition has offsets 0 to 9, of which 0 to 3 are committed, and node 2 is its only follower. */
function machine(version: number): FetchMachine {
  const made = new FetchMachine(version);
  made.follower = FOLLOWER;
  for (const topic of [0, 1]) {
    for (let partition = 0; partition < 3; partition++) {
      const slot = slotOf(topic, partition);
      made.shard.memory.table.setLogNumber(slot, slot);
      made.shard.memory.followers.write(slot, 0, FOLLOWER.replicaId, -1, 0, -1);
      const row = made.shard.memory.table.row(slot);
      row.leaderEpoch = 5;
      row.previousLeaderEpoch = 3;
      row.leaderEpochStartOffset = 6;
      row.logEndOffset = 10;
      row.highWatermark = 4;
      row.publish();
    }
  }
  return made;
}

function reported(made: FetchMachine): unknown[] {
  return made.reports.splice(0).map((reports) => ({
    follower: [reports.nodeId, reports.brokerEpoch],
    partitions: Array.from({ length: reports.count }, (_, index) => [
      reports.slotAt(index),
      reports.rowEpochAt(index),
      reports.leaderEpochAt(index),
      reports.fetchOffsetAt(index),
      reports.leaderEndOffsetAt(index),
    ]),
  }));
}

function registrationOf(brokerId: number, brokerEpoch: number): RegisterBrokerRecord {
  return {
    brokerId,
    brokerEpoch,
    incarnationId: uuidOfWords(0, 0, 0, brokerId),
    isMigratingZkBroker: false,
    endPoints: [],
    features: [],
    rack: null,
    fenced: false,
    inControlledShutdown: false,
    logDirs: [],
    cordonedLogDirs: null,
  };
}

test('a follower gets records that are not committed, a consumer does not', () => {
  for (const version of [9, 12, 14, 15, 18]) {
    const made = machine(version);
    const asked = [{ topic: 0, partition: 1, fetchOffset: 4 }];
    assert.deepEqual(told(made.fetch(NEW_SESSION, asked)!), [['0/1', 0, 4, BATCH_BYTES]]);
    made.follower = null;
    assert.deepEqual(told(made.fetch(NEW_SESSION, asked)!), [['0/1', 0, 4, 0]]);
    assert.equal(made.reports.length, 1, 'consumers are not reported');
  }
});

test('the tool that compares replicas may read from a follower, a consumer may not', () => {
  const made = machine(17);
  const row = made.shard.memory.table.row(slotOf(0, 1));
  row.state = replicaState.follower;
  row.publish();
  const asked = [{ topic: 0, partition: 1, fetchOffset: 4 }];
  made.follower = null;
  assert.deepEqual(told(made.fetch(NEW_SESSION, asked)!), [['0/1', ErrorCode.NOT_LEADER_OR_FOLLOWER, -1, 0]]);
  made.follower = { replicaId: -2, replicaEpoch: -1 };
  assert.deepEqual(told(made.fetch(NEW_SESSION, asked)!), [['0/1', ErrorCode.NONE, 4, 0]]);
});

test('the owner hears once how much of the logs a follower has, with one call for all partitions', () => {
  const made = machine(18);
  const { followers } = made.shard.memory;
  const asked = [0, 1, 2].map((partition) => ({ topic: 0, partition, fetchOffset: 10 }));
  const { sessionId: id } = made.fetch(NEW_SESSION, asked)!;
  const all = [0, 1, 2].map((partition) => [slotOf(0, partition), slotOf(0, partition), 5, 10, 10]);
  assert.deepEqual(reported(made), [{ follower: [2, 7], partitions: all }]);
  // The owner of the first two has taken note.
  for (const partition of [0, 1]) followers.write(slotOf(0, partition), 0, 2, 10, 1, 7);
  made.fetch({ id, epoch: 1 }, []);
  assert.deepEqual(reported(made), [{ follower: [2, 7], partitions: [all[2]] }]);
  followers.write(slotOf(0, 2), 0, 2, 10, 1, 7);
  made.fetch({ id, epoch: 2 }, []);
  assert.deepEqual(reported(made), []);
});

test('the owner of an idle partition hears that the follower has registered again', () => {
  const made = machine(18);
  const slot = slotOf(0, 0);
  const row = made.shard.memory.table.row(slot);
  row.highWatermark = 10;
  row.publish();
  const { sessionId: id } = made.fetch(NEW_SESSION, [{ topic: 0, partition: 0, fetchOffset: 10 }])!;
  made.shard.memory.followers.write(slot, 0, FOLLOWER.replicaId, 10, 0, FOLLOWER.replicaEpoch);
  made.fetch({ id, epoch: 1 }, []);
  reported(made);
  made.follower = { replicaId: 2, replicaEpoch: 8 };
  made.fetch({ id, epoch: 2 }, []);
  assert.deepEqual(reported(made), [{ follower: [2, 8], partitions: [[slot, slot, 5, 10, 10]] }]);
});

test('only a replica of the partition, registered as it says, may fetch as a follower of its leader', () => {
  const made = machine(18);
  const errorOf = (more: object): number => {
    const [partition] = made.fetch(NEW_SESSION, [{ topic: 0, partition: 0, fetchOffset: 1, ...more }])!.responses;
    return partition!.partitions[0]!.errorCode;
  };
  assert.equal(errorOf({ currentLeaderEpoch: 5 }), ErrorCode.NONE);
  assert.equal(errorOf({ currentLeaderEpoch: 4 }), ErrorCode.FENCED_LEADER_EPOCH);
  assert.equal(errorOf({ currentLeaderEpoch: 6 }), ErrorCode.UNKNOWN_LEADER_EPOCH);
  assert.equal(errorOf({ fetchOffset: 11 }), ErrorCode.OFFSET_OUT_OF_RANGE);
  made.reports.length = 0;
  made.follower = { replicaId: 3, replicaEpoch: 7 };
  assert.equal(errorOf({ currentLeaderEpoch: 5 }), ErrorCode.UNKNOWN_LEADER_EPOCH);
  assert.equal(errorOf({}), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  made.follower = { replicaId: 2, replicaEpoch: 6 };
  made.shard.image.cluster.registerBroker(registrationOf(2, 7));
  assert.equal(errorOf({ currentLeaderEpoch: 5 }), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assert.deepEqual(made.reports, []);
});

test('a follower that waits is woken by records that are not committed', () => {
  const made = machine(18);
  const asked = [{ topic: 0, partition: 0, fetchOffset: 10 }];
  assert.equal(made.fetch(NEW_SESSION, asked, [], { maxWaitMs: 500 }), null);
  const slot = slotOf(0, 0);
  const row = made.shard.memory.table.row(slot);
  row.logEndOffset = 11;
  row.publish();
  made.shard.requests.partitionChanged(slot);
  made.shard.settle();
  assert.deepEqual(told(made.takeResponse()!), [['0/0', 0, 4, BATCH_BYTES]]);
});

test('a follower that has everything still hears when the last records are committed', () => {
  const made = machine(18);
  const slot = slotOf(0, 0);
  const { sessionId: id } = made.fetch(NEW_SESSION, [{ topic: 0, partition: 0, fetchOffset: 10 }])!;
  made.shard.memory.followers.write(slot, 0, FOLLOWER.replicaId, 10, 0, FOLLOWER.replicaEpoch);
  assert.deepEqual(told(made.fetch({ id, epoch: 1 }, [])!), []);
  const row = made.shard.memory.table.row(slot);
  row.highWatermark = 10;
  row.publish();
  assert.deepEqual(told(made.fetch({ id, epoch: 2 }, [])!), [['0/0', 0, 10, 0]]);
});

test('after an election, the epoch before needs no question to the owner if the logs agree', () => {
  const made = machine(18);
  const asked = { topic: 0, partition: 0, fetchOffset: 6, lastFetchedEpoch: 3 };
  assert.deepEqual(told(made.fetch(NEW_SESSION, [asked])!), [['0/0', 0, 4, BATCH_BYTES]]);
});

test('ListOffsets: a new leader tells replicas where its log ends, but not yet clients; a follower tells only tools', () => {
  const made = machine(18);
  const latest = (replicaId: number, version: number): unknown[] => {
    const partitions = [{ partitionIndex: 0, timestamp: -1n }];
    const topics = [{ name: TOPICS[0]!, partitions }];
    made.socket.deliver(frameOf(listOffsetsRequest, version, 5, { replicaId, topics }));
    made.shard.settle();
    const sent = made.socket.takeSent();
    const fields = new ByteReader((bytes, start, end) => simKernels.decodeText(bytes, start, end));
    const response = codecOf(listOffsetsResponse).decode(fields.resetTo(sent.subarray(8)), version);
    const { errorCode, offset } = response!.topics[0]!.partitions[0]!;
    return [errorCode, offset];
  };
  // The watermark is 4, and the leader's epoch began at 6.
  assert.deepEqual(latest(2, 5), [ErrorCode.NONE, 10]);
  assert.deepEqual(latest(-1, 5), [ErrorCode.OFFSET_NOT_AVAILABLE, -1]);
  assert.deepEqual(latest(-1, 4), [ErrorCode.LEADER_NOT_AVAILABLE, -1]);
  const row = made.shard.memory.table.row(slotOf(0, 0));
  row.highWatermark = 6;
  row.publish();
  assert.deepEqual(latest(-1, 5), [ErrorCode.NONE, 6]);
  row.state = replicaState.follower;
  row.publish();
  assert.deepEqual(latest(-2, 5), [ErrorCode.NONE, 10]);
  for (const replicaId of [-1, 2]) assert.deepEqual(latest(replicaId, 5), [ErrorCode.NOT_LEADER_OR_FOLLOWER, -1]);
});

test('over the quota, a follower that is not in sync gets no records of throttled partitions', () => {
  const made = machine(17);
  const { image, memory, shared, requests } = made.shard;
  const { clock } = requests;
  const writer = new PartitionColumnsWriter(shared.partitionColumns, shared.idLists, shared.geometry.partitionsMax);
  const assign = (partition: number, isr: readonly number[]): void =>
    writer.write(slotOf(0, partition), image.topicByName(TOPICS[0]!)!.idWords, partition, { ...valuesOf(1), isr });
  assign(0, [1]);
  assign(1, [1, FOLLOWER.replicaId]);
  assign(2, [1]);
  image.configs.set(configResourceType.topic, TOPICS[0]!, 'leader.replication.throttled.replicas', '0:1,1:1');
  const bytesOf = (follower: FetchMachine['follower'], fetchOffset = 2): number[] => {
    made.follower = follower;
    const asked = [0, 1, 2].map((partition) => ({ topic: 0, partition, fetchOffset }));
    return told(made.fetch(NEW_SESSION, asked)!).map((partition) => (partition as number[])[3]!);
  };
  const all = [BATCH_BYTES, BATCH_BYTES, BATCH_BYTES];
  memory.replicationRates.set('leader', 1, clock.monotonicMs());
  assert.deepEqual(bytesOf(FOLLOWER), all, 'nothing was sent before');
  assert.deepEqual(bytesOf(FOLLOWER), [0, BATCH_BYTES, BATCH_BYTES]);
  assert.deepEqual(bytesOf(FOLLOWER, 4), all, 'the high watermark may wait for this follower');
  assert.deepEqual(bytesOf(null), all, 'consumers have other quotas');
  memory.replicationRates.set('leader', 2, clock.monotonicMs());
  for (let count = 0; count < 3; count++) bytesOf(FOLLOWER, 4);
  assert.ok(memory.replicationRates.exceededMs('leader', clock.monotonicMs()) < 11_000, 'exempt bytes do not add up');
  memory.replicationRates.set('leader', Infinity, clock.monotonicMs());
  assert.deepEqual(bytesOf(FOLLOWER), all);
});

test('a fetch that has waited for the disk reads nothing of a partition whose leader has changed meanwhile', () => {
  for (const state of [replicaState.follower, replicaState.leader]) {
    const made = machine(15);
    made.reader.readsLater = true;
    const asked = [0, 1].map((topic) => ({ topic, partition: 0, fetchOffset: 8, currentLeaderEpoch: 5 }));
    assert.equal(made.fetch(NEW_SESSION, asked), null);
    const row = made.shard.memory.table.row(slotOf(1, 0));
    Object.assign(row, { state, leaderEpoch: 7, highWatermark: 10 }).publish();
    for (const read of made.reader.later) read();
    made.shard.settle();
    assert.deepEqual(told(made.takeResponse()!), [
      ['0/0', ErrorCode.NONE, 4, BATCH_BYTES],
      ['1/0', ErrorCode.NONE, 4, 0],
    ]);
  }
});
