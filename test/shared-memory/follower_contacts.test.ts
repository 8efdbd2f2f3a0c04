import assert from 'node:assert/strict';
import { test } from 'node:test';
import { contactBlockBytes, FollowerContacts } from '../../src/shared-memory/follower_contacts.ts';

function afterFetches(index: number, timesMs: readonly number[]): FollowerContacts {
  const contacts = new FollowerContacts(new SharedArrayBuffer(3 * contactBlockBytes));
  for (const atMs of timesMs) contacts.fetched(1, index, atMs);
  return contacts;
}

const STEADY = [10_000, 11_000, 12_000];

test('a follower keeps fetching until it has been silent for three seconds', () => {
  for (const index of [0, 7, 15]) {
    assert.equal(afterFetches(index, []).keepsFetching(1, index, 0), false);
    assert.equal(afterFetches(index, STEADY).keepsFetching(1, index, 14_999), true);
    assert.equal(afterFetches(index, STEADY).keepsFetching(1, index, 15_000), false);
  }
});

test('fetches that have waited during a freeze do not count', () => {
  assert.equal(afterFetches(7, [...STEADY, 59_990, 60_010]).keepsFetching(1, 7, 60_020), false);
});

test('after the clock was set back, only new fetches count', () => {
  assert.equal(afterFetches(7, STEADY).keepsFetching(1, 7, 5000), false);
  assert.equal(afterFetches(7, [...STEADY, 5000, 7000]).keepsFetching(1, 7, 7000), true);
});

test('fetches count only for their log and follower, and not for one without an entry', () => {
  for (const fetching of [-1, 0, 15, 16]) {
    const contacts = afterFetches(fetching, STEADY);
    for (const logNumber of [0, 1, 2]) {
      for (let index = -1; index <= 16; index++) {
        const counts = logNumber === 1 && index === fetching && [0, 15].includes(index);
        assert.equal(contacts.keepsFetching(logNumber, index, 12_000), counts);
      }
    }
  }
});
