import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FollowerContacts, followerContactsBytes } from '../../src/shared-memory/follower_contacts.ts';

function afterFetches(nodeId: number, timesMs: readonly number[]): FollowerContacts {
  const contacts = new FollowerContacts(new SharedArrayBuffer(followerContactsBytes));
  for (const atMs of timesMs) contacts.fetched(nodeId, atMs);
  return contacts;
}

const STEADY = [10_000, 11_000, 12_000];

test('a broker keeps fetching until it has been silent for three seconds', () => {
  for (const nodeId of [0, 7, 2 ** 31 - 1]) {
    assert.equal(afterFetches(nodeId, []).keepsFetching(nodeId, 0), false);
    assert.equal(afterFetches(nodeId, STEADY).keepsFetching(nodeId, 14_999), true);
    assert.equal(afterFetches(nodeId, STEADY).keepsFetching(nodeId, 15_000), false);
  }
});

test('fetches that have waited during a freeze do not count', () => {
  assert.equal(afterFetches(7, [...STEADY, 59_990, 60_010]).keepsFetching(7, 60_020), false);
});

test('after the clock was set back, only new fetches count', () => {
  assert.equal(afterFetches(7, STEADY).keepsFetching(7, 5000), false);
  assert.equal(afterFetches(7, [...STEADY, 5000, 7000]).keepsFetching(7, 7000), true);
});

test('the fetches of one broker never count for another', () => {
  const contacts = afterFetches(7, STEADY);
  for (let nodeId = 0; nodeId < 10_000; nodeId++) assert.equal(contacts.keepsFetching(nodeId, 12_000), nodeId === 7);
});
