import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientCall } from '../../../src/calls/call_header.ts';
import { Call } from '../../../src/calls/table.ts';
import { askWith } from '../../../src/calls/thread_calls.ts';
import { ErrorCode, errorName } from '../../../src/protocol/errors.ts';
import { ANONYMOUS } from '../../../src/security/session.ts';
import { HERE, LinkedShard } from './linked_shard.ts';

/** Returns a list that gets the names of the errors when the call is answered. */
function write(
  shard: LinkedShard,
  clientId: string,
  partitionIndexes: readonly number[],
  arrivalMs = 0,
  producerId = 7n,
): string[] {
  const errors: string[] = [];
  const client = { principal: ANONYMOUS, isByToken: false, clientId, address: '', listener: 0, arrivalMs };
  const topics = [{ name: 't', partitionIndexes }];
  const markers = [{ producerId, producerEpoch: 0, transactionResult: false, coordinatorEpoch: 0, topics }];
  askWith(shard.calls, 1, clientCall(Call.WriteTxnMarkers, client, { apiVersion: 2 }), { markers }, (answer) => {
    for (const { errorCode } of answer!.markers[0]!.topics[0]!.partitions) errors.push(errorName(errorCode));
  });
  return errors;
}

test('a sender is told only the errors that Kafka handles', () => {
  const shard = new LinkedShard();
  const outcomes = [
    0,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.MESSAGE_TOO_LARGE,
    ErrorCode.MESSAGE_TOO_LARGE,
  ];
  shard.topic('t', [HERE, HERE, HERE, HERE]);
  shard.outcomeOf = (partition) => outcomes[partition]!;
  assert.deepEqual(write(shard, 'tool', [0, 1, 2, 3, 4]), [
    'NONE',
    'NOT_LEADER_OR_FOLLOWER',
    'KAFKA_STORAGE_ERROR',
    'KAFKA_STORAGE_ERROR',
    'UNKNOWN_TOPIC_OR_PARTITION',
  ]);
  assert.equal(shard.warnings.length, 1);
});

test('a first attempt is answered after half a second, a tool when the node stops, and each only once', () => {
  const shard = new LinkedShard();
  shard.topic('t', [HERE, HERE]);
  shard.outcomeOf = (partition) => (partition === 0 ? null : 0);
  const [tool, coordinator] = [
    write(shard, 'adminclient-1', [0]),
    write(shard, 'broker-3-txn-marker-sender-first', [0, 1]),
  ];
  shard.pass(510);
  assert.deepEqual([tool, coordinator], [[], ['REQUEST_TIMED_OUT', 'NONE']]);
  shard.links.answerWaiting();
  const late = write(shard, 'adminclient-1', [0]);
  shard.pass(510);
  for (const one of shard.writes) if (one.partition === 0) one.settle(0);
  assert.deepEqual([tool, late, coordinator.length], [['REQUEST_TIMED_OUT'], ['REQUEST_TIMED_OUT'], 2]);
});

test('a partition whose followers are stuck takes only so many markers, and others still take theirs', () => {
  const shard = new LinkedShard();
  shard.topic('t', [HERE, HERE]);
  shard.outcomeOf = (partition) => (partition === 0 ? null : 0);
  for (let call = 0; call < 100; call++) write(shard, 'tool', new Array<number>(1000).fill(0));
  assert.deepEqual(write(shard, 'tool', [0, 1]), ['REQUEST_TIMED_OUT', 'NONE']);
  assert.equal(shard.writes.length, 100_001);
  shard.writes[0]!.settle(0);
  shard.outcomeOf = () => 0;
  assert.deepEqual(write(shard, 'tool', [0]), ['NONE']);
});

test('a marker is refused behind its repeat, however soon that came, but not behind other markers (I7)', () => {
  const shard = new LinkedShard();
  shard.topic('t', [HERE, HERE]);
  shard.outcomeOf = () => 0;
  assert.deepEqual(write(shard, 'broker-1-txn-marker-sender-again', [0], 1001), ['NONE']);
  assert.deepEqual(write(shard, 'broker-1-txn-marker-sender-first', [0, 1], 1000), ['REQUEST_TIMED_OUT', 'NONE']);
  assert.deepEqual(write(shard, 'broker-1-txn-marker-sender-first', [0], 1000, 8n), ['NONE']);
  assert.equal(shard.writes.length, 3);
});
