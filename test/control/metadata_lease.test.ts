import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { MetadataLease } from '../../src/control/metadata_lease.ts';

function endsAfter(...currentMs: number[]): number[] {
  const lease = new MetadataLease(2000);
  return currentMs.map((ms) => lease.renew({ currentMs: ms, isSoleVoter: false }));
}

test('the first lease begins as soon as the node is current', () => {
  deepEqual(endsAfter(-Infinity, 20_000, 20_000), [0, 25_000, 25_000]);
});

test('after a freeze or a long sync, the lease is renewed only when the quorum has had time to notice', () => {
  deepEqual(endsAfter(1000, 60_000, 63_999, 64_000), [6000, 6000, 6000, 69_000]);
});

test('the lease of a sole voter has no end, until there are other voters', () => {
  const lease = new MetadataLease(2000);
  equal(lease.renew({ currentMs: 1000, isSoleVoter: true }), Infinity);
  equal(lease.renew({ currentMs: 1000, isSoleVoter: false }), 6000);
});
