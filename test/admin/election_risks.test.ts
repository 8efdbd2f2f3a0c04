import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { electionRisks } from '../../src/admin/election_risks.ts';
import type { PartitionState } from '../../src/admin/partitions.ts';

/** Takes the sizes on the brokers 1, 2 and so on. Null is a broker that does not answer. */
function risksOf(...sizes: (number | null)[]): string[] {
  const partition: PartitionState = {
    topic: 't',
    partition: 0,
    leader: null,
    isr: [],
    replicas: sizes.map((_, at) => at + 1),
  };
  return electionRisks([partition], { bytesOf: (_, nodeId) => sizes[nodeId! - 1] ?? null });
}

test('warns if the first living replica has less than another', () => {
  match(risksOf(null, 0, 100).join(), /^t-0: broker 2 has 0 B, but broker 3 has 100 B; /);
  match(risksOf(50, 70, 100).join(), /^t-0: broker 1 has 50 B, but broker 3 has 100 B; /);
  deepEqual(risksOf(null, 100, 0), []);
  deepEqual(risksOf(100, 100, null), []);
});

test('warns if only empty replicas answer', () => {
  match(risksOf(null, 0, null).join(), /are empty, so the election can give up all records on broker 1 and 3$/);
  deepEqual(risksOf(0, 0), []);
});

test('says if no size is known', () => {
  match(risksOf(null, null).join(), /^no broker has told the size of a replica.* down or silent, or this user/);
  deepEqual(electionRisks([], { bytesOf: () => null }), []);
});
