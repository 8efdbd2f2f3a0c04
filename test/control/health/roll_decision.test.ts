import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decideRoll, type RolledPartition } from '../../../src/control/health/roll_decision.ts';

const ACTIVE = { isFenced: false, isInControlledShutdown: false };
const WHOLE = 'yes: all running nodes are well, and all replicas are in sync';

function decide(partition: Partial<RolledPartition>, { minimum = 2, third = ACTIVE, voters = 3 } = {}): string {
  const { isOk, reason } = decideRoll({
    brokers: new Map([1, 2, 3, 4].map((id) => [id, id === 3 ? third : ACTIVE])),
    voters,
    partitions: [[{ leader: 1, replicas: [1, 2, 3], isr: [1, 2, 3], addingReplicas: [], ...partition }, minimum]],
  });
  return `${isOk ? 'yes' : 'no'}: ${reason}`;
}

test('every replica must be in sync, whatever min.insync.replicas allows', () => {
  const short = 'no: replicas of 1 partition are not in sync, on node 3';
  assert.equal(decide({}), WHOLE);
  assert.equal(decide({ isr: [1, 2] }, { minimum: 1 }), short);
  assert.equal(decide({}, { third: { ...ACTIVE, isFenced: true } }), short);
  assert.equal(decide({ leader: -1 }), 'no: no leader for 1 partition');
  assert.equal(decide({}, { third: { ...ACTIVE, isInControlledShutdown: true } }), 'no: node 3 is stopping');
});

test('a stopped broker without replicas holds nothing up', () => {
  const third = { isFenced: true, isInControlledShutdown: true };
  assert.equal(decide({ replicas: [1, 2, 4], isr: [1, 2, 4] }, { third }), WHOLE);
});

test('a move is waited for only if the partition has no replica to spare', () => {
  assert.equal(decide({ replicas: [1, 2, 3, 4], addingReplicas: [4] }), WHOLE);
  assert.match(decide({ isr: [1, 2], addingReplicas: [3] }), /^no: .* on node 3$/);
});

test('what no waiting can protect is named, and does not prevent a restart', () => {
  assert.equal(
    decide({ replicas: [1], isr: [1] }, { minimum: 1, voters: 2 }),
    `${WHOLE}; a restart still interrupts 1 partition without a replica to spare and a quorum of 2 voters`,
  );
});
