import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusalOfEmptyLeader, type LostLog } from '../../../src/control/logs/empty_leader.ts';

const LAST_LEADER = { replicas: [1, 2, 3], isr: [], eligibleLeaderReplicas: [2], lastKnownElr: [2] };
const FENCED = { isFenced: true };

/** Returns why broker 2 must not start. Unless the arguments say otherwise, it was the last leader, and all brokers are fenced. */
function refusal(
  change: Partial<LostLog['state']> = {},
  brokers: Record<number, typeof FENCED> = { 1: FENCED, 2: FENCED, 3: FENCED },
): string | null {
  const registered = new Map(Object.entries(brokers).map(([id, broker]) => [Number(id), broker]));
  return refusalOfEmptyLeader(2, [{ name: 't-0', state: { ...LAST_LEADER, ...change } }], registered);
}

test('the last leader is refused, also while the others are away or eligible', () => {
  assert.match(refusal()!, /^This node was the last leader.* The partitions: t-0$/);
  assert.equal(refusal({ eligibleLeaderReplicas: [2, 3] }), refusal());
  assert.equal(refusal({ isr: [2], eligibleLeaderReplicas: [], lastKnownElr: [] }), refusal());
});

test('a broker starts if another one leads, or was the last leader', () => {
  assert.equal(refusal({ isr: [1] }), null);
  assert.equal(refusal({ lastKnownElr: [1], eligibleLeaderReplicas: [1, 2] }), null);
});

test('a broker starts if no other registered broker has a replica', () => {
  assert.equal(refusal({ replicas: [2] }), null);
  assert.equal(refusal({}, { 2: FENCED }), null);
});

test('after a crash of all brokers, a member of the ISR waits until it is fenced', () => {
  const alive = { 1: { isFenced: false }, 2: { isFenced: false } };
  assert.match(refusal({ isr: [1, 2] }, alive)!, /Repeat this start after broker\.session\.timeout\.ms/);
  assert.equal(refusal({ isr: [1] }, alive), null);
});

test('every partition that needs an election is named, and no other', () => {
  const lost = [0, 1, 2, 3, 4].map((at) => ({ name: `t-${at}`, state: { ...LAST_LEADER, isr: at === 1 ? [1] : [] } }));
  assert.match(refusalOfEmptyLeader(2, lost, new Map([[1, FENCED]]))!, /: t-0, t-2, t-3, t-4$/);
});
