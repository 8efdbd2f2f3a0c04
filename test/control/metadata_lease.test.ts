import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { MetadataLease } from '../../src/control/metadata_lease.ts';

test('after a freeze, the lease is renewed only when the quorum has had time to notice', () => {
  const lease = new MetadataLease(2000);
  const ends = [1000, 60_000, 63_999, 64_000].map((nowMs) => lease.tick(nowMs, 'caught up'));
  deepEqual(ends, [6000, 6000, 6000, 69_000]);
  equal(lease.tick(65_000, 'behind'), 69_000);
});

test('the end of a long sync does not renew the lease at once', () => {
  const lease = new MetadataLease(2000);
  lease.tick(1000, 'caught up');
  for (let nowMs = 2000; nowMs < 30_000; nowMs += 1000) lease.tick(nowMs, 'behind');
  deepEqual([lease.tick(30_000, 'caught up'), lease.tick(34_000, 'caught up')], [6000, 39_000]);
});

test('the lease of a sole voter has an end again once there are others', () => {
  const lease = new MetadataLease(2000);
  deepEqual([lease.tick(1000, 'sole voter'), lease.tick(2000, 'behind')], [Infinity, 6000]);
});
