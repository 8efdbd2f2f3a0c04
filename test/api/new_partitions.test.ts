import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { EarlyBatches } from '../../src/api/produce/early_batches.ts';
import { Stalls } from '../../src/base/stalls.ts';
import { uuidOfWords } from '../../src/base/uuid.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { listOffsetsRequest } from '../../src/protocol/schema/02_list_offsets.ts';
import { Connection, PAUSED_FOR_ARENA } from '../../src/shard/network/connection.ts';
import { PartitionState } from '../../src/shared-memory/partition_columns.ts';
import { replicaState } from '../../src/shared-memory/partition_table.ts';
import { setQuota } from '../security/quotas/quota_fixture.ts';
import { answerNext, frameOf, produceFrame, produceOutcomes, SmallShard, TOPIC } from '../shard/small_shard.ts';

/** Returns a shard that is opening the log of partition 0. */
function opening({ mock }: TestContext, leader = 1, leaderEpoch = 0) {
  const shard = new SmallShard();
  const { clock, node, columns, table } = shard.requests;
  const due: (() => void)[] = [];
  mock.method(clock, 'schedule', (_ms: number, run: () => void) => due.push(run));
  mock.method(clock, 'defer', (run: () => void) => due.push(run));
  mock.method(columns, 'read', (_slot: number, into: PartitionState) => Object.assign(into, { leader, leaderEpoch }));
  mock.method(PartitionState.prototype, 'isOf', () => true);
  mock.method(shard.image.cluster.brokers, 'get', (id: number) => ({ ...node, id, endpoints: new Map() }));
  const pass = (ms: number, state: number = replicaState.opening): void => {
    Object.assign(table.row(0), { state }).publish();
    shard.nowMs += ms;
    for (const run of due.splice(0)) run();
    shard.settle();
  };
  const socket = shard.connect();
  const errors = () => produceOutcomes(socket.takeSent()).map(({ partitions }) => partitions[0]![1]);
  return { shard, socket, pass, errors };
}

test('records with acks=0 wait in order for a new log, even if their producer goes', (context) => {
  for (const length of [1, 100]) {
    const { shard, socket, pass } = opening(context);
    const sizes = Array.from({ length }, (_, index) => 100 + index);
    for (const bytes of sizes) {
      socket.deliver(produceFrame(1, [0], 0, { bytes }));
      pass(100);
    }
    socket.close('ECONNRESET');
    pass(5, replicaState.leader);
    assert.deepEqual(
      shard.appendsHere.map(({ records }) => records.length),
      sizes,
    );
    while (shard.appendsHere.length > 0) answerNext(shard.appendsHere, 0, 0);
    shard.settle();
    pass(0);
    assert.equal(shard.closed, 1);
    shard.assertIdle();
  }
});

test('a log that never opens is awaited only once', (context) => {
  const { shard, socket, pass, errors } = opening(context);
  for (const id of [1, 2]) socket.deliver(produceFrame(id, [0], 1));
  pass(0);
  pass(24_999);
  assert.deepEqual(errors(), []);
  pass(1);
  assert.deepEqual(errors(), [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_LEADER_OR_FOLLOWER]);
  shard.assertIdle();
});

test('the timeout of a request starts when its log is open', (context) => {
  const { socket, pass, errors } = opening(context);
  socket.deliver(produceFrame(1, [0], -1, { timeoutMs: 5000 }));
  pass(0);
  pass(6000);
  pass(5, replicaState.leader);
  pass(4999, replicaState.leader);
  assert.deepEqual(errors(), []);
  pass(1, replicaState.leader);
  assert.deepEqual(errors(), [ErrorCode.REQUEST_TIMED_OUT]);
});

test('records with acks do not wait if their client has closed its side, or if the arena is full', (context) => {
  for (const hasClosed of [true, false]) {
    const { shard, socket, pass, errors } = opening(context);
    socket.deliver(produceFrame(1, [0], 1));
    if (hasClosed) socket.events!.ended();
    else {
      context.mock.getter(Connection.prototype, 'mayGather', () => false);
      (socket.events as Connection).pause(PAUSED_FOR_ARENA);
    }
    pass(5);
    assert.deepEqual(errors(), [ErrorCode.NOT_LEADER_OR_FOLLOWER]);
    shard.assertIdle();
  }
});

test('I6: if a client gives up waiting, only its records with acks=0 are still written', (context) => {
  const { shard, socket, pass } = opening(context);
  for (const acks of [1, 1, 0]) {
    socket.deliver(produceFrame(1, [0], acks, { bytes: 100 + acks }));
    pass(100);
  }
  assert.equal(socket.isReading, true);
  socket.events!.ended();
  assert.equal(socket.isDestroyed, true);
  socket.close();
  pass(5);
  pass(5, replicaState.leader);
  assert.deepEqual(
    shard.appendsHere.map(({ records }) => records.length),
    [100],
  );
});

test('a wait ends when so much has gathered that the end of the connection could not be seen', (context) => {
  const { socket, pass, errors } = opening(context);
  socket.deliver(produceFrame(1, [0], 1));
  pass(0);
  context.mock.getter(Connection.prototype, 'waitingBytes', () => 2 ** 24);
  socket.deliver(produceFrame(2, [0], 1));
  pass(5);
  assert.deepEqual(errors(), [ErrorCode.NOT_LEADER_OR_FOLLOWER]);
  assert.equal(socket.isReading, true);
});

test('a long wait for a log is a stall, and is logged once', (context) => {
  const { shard, socket, pass } = opening(context);
  const warn = context.mock.fn();
  const stalls = new Stalls({ warn }, shard.requests.clock);
  context.mock.method(shard.requests.stalls, 'reportRefusal', stalls.reportRefusal.bind(stalls));
  for (const client of [socket, shard.connect()]) client.deliver(produceFrame(1, [0], 1));
  pass(0);
  pass(4999);
  assert.equal(warn.mock.callCount(), 0);
  pass(1);
  for (let second = 0; second < 15; second++) pass(1000);
  assert.equal(stalls.lasting.length, 1);
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[1]),
    [{ topic: TOPIC, partition: 0 }],
  );
});

test('ListOffsets waits until a new log is open, its time is up, or its client has gone', (context) => {
  for (const expected of [ErrorCode.NONE, ErrorCode.NOT_LEADER_OR_FOLLOWER, null]) {
    const { shard, socket, pass } = opening(context);
    context.mock.method(shard.requests.columns, 'leaderOf', () => 1);
    const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -1n }] }];
    socket.deliver(frameOf(listOffsetsRequest, 1, 1, { replicaId: -1, topics }));
    pass(0);
    pass(2000);
    assert.equal(socket.takeSent().length, 0);
    if (expected === null) {
      socket.close('ECONNRESET');
      pass(25);
    } else {
      pass(1000, expected === ErrorCode.NONE ? replicaState.leader : replicaState.opening);
      // The response ends with the error, a timestamp and an offset.
      assert.equal(Buffer.from(socket.takeSent().subarray(-18)).readInt16BE(), expected);
    }
    shard.assertIdle();
  }
});

test('records do not wait for another leader or a later epoch', (context) => {
  for (const { socket, pass, errors } of [opening(context, 2, 0), opening(context, 1, 1)]) {
    socket.deliver(produceFrame(1, [0], 1));
    pass(0);
    assert.deepEqual(errors(), [ErrorCode.NOT_LEADER_OR_FOLLOWER]);
  }
});

test('in a cluster, records with acks=0 wait for an unknown topic, and those behind them are never lost', (context) => {
  for (const appears of [true, false]) {
    const { shard, socket, pass } = opening(context);
    Object.defineProperty(shard.image.cluster.brokers, 'size', { value: 2 });
    // More than begin in one turn.
    for (let id = 0; id < 200; id++) {
      socket.deliver(produceFrame(id, [0], 0, { topic: 'new' }));
      socket.deliver(produceFrame(id, [0], 0));
      pass(1, replicaState.leader);
    }
    if (appears) {
      shard.image.addTopic('new', uuidOfWords(5, 6, 7, 8));
      shard.image.topicByName('new')!.addPartition(0, 0);
    }
    pass(1000, replicaState.leader);
    assert.equal(shard.appendsHere.length, appears ? 400 : 200);
    while (shard.appendsHere.length > 0) answerNext(shard.appendsHere, 0, 0);
    shard.settle();
    assert.equal(socket.isDestroyed, !appears);
    shard.assertIdle();
  }
});

test('a quota does not keep a connection open that discards its input, but pauses the next one', (context) => {
  const { shard, socket, pass } = opening(context);
  Object.defineProperty(shard.image.cluster.brokers, 'size', { value: 2 });
  setQuota(shard.image.quotas, { user: null }, 'producer_byte_rate', 100);
  for (const topic of ['unknown', ...Array<string>(50).fill(TOPIC)]) {
    socket.deliver(produceFrame(1, [0], 0, { topic }));
    pass(1, replicaState.leader);
  }
  pass(1000, replicaState.leader);
  assert.equal(shard.appendsHere.length, 50);
  while (shard.appendsHere.length > 0) answerNext(shard.appendsHere, 0, 0);
  shard.connect().deliver(produceFrame(1, [0], 0));
  shard.settle();
  assert.equal(socket.isDestroyed, true);
  assert.equal(shard.appendsHere.length, 0);
});

test('I6: a batch that an offline log has rejected is remembered, so that the next one cannot overtake it', (context) => {
  const { socket, pass, errors } = opening(context);
  const remembered = context.mock.method(EarlyBatches.prototype, 'rejected');
  socket.deliver(produceFrame(1, [0], -1));
  pass(0, replicaState.offline);
  assert.deepEqual(errors(), [ErrorCode.KAFKA_STORAGE_ERROR]);
  assert.equal(remembered.mock.callCount(), 1);
});

test('a request that exceeds its quota and waits in vain costs no records behind it', (context) => {
  const { shard, socket, pass } = opening(context);
  Object.defineProperty(shard.image.cluster.brokers, 'size', { value: 2 });
  setQuota(shard.image.quotas, { user: null }, 'producer_byte_rate', 10);
  socket.deliver(produceFrame(1, [0], 0, { topic: 'unknown', bytes: 1000 }));
  pass(1, replicaState.leader);
  assert.equal(socket.isReading, true);
  for (const acks of [0, 1, 0]) socket.deliver(produceFrame(1, [0], acks));
  pass(1000, replicaState.leader);
  // The client repeats the request with acks.
  assert.equal(shard.appendsHere.length, 2);
  while (shard.appendsHere.length > 0) answerNext(shard.appendsHere, 0, 0);
  shard.settle();
  assert.equal(socket.isDestroyed, true);
  shard.assertIdle();
});

test('a frame of an invalid size does not free the requests before it of their quota', (context) => {
  const { shard, socket, pass } = opening(context);
  setQuota(shard.image.quotas, { user: null }, 'producer_byte_rate', 10);
  const frame = produceFrame(1, [0], 0, { bytes: 1000 });
  socket.deliver(Buffer.concat([frame, frame, Uint8Array.of(127, 255, 255, 255)]));
  pass(1, replicaState.leader);
  assert.equal(shard.appendsHere.length, 1);
});
