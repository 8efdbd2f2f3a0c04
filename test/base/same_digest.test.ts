import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { isSameDigest } from '../../src/base/same_digest.ts';

test('a comparison reads all bytes, wherever the first difference is (CVE-2021-38153)', () => {
  for (const differing of [0, 2, 3, -1]) {
    const read: string[] = [];
    const guess = Uint8Array.from([0, 1, 2, 3], (at) => (at === differing ? 1 : 0));
    const secret = new Proxy(new Uint8Array(4), {
      get(bytes, key: string) {
        if (key !== 'length') read.push(key);
        return Reflect.get(bytes, key) as unknown;
      },
    });
    equal(isSameDigest(guess, secret), differing < 0);
    deepEqual(read, ['0', '1', '2', '3']);
  }
});

test('the beginning of a digest is not that digest', () => {
  const [short, long] = [new Uint8Array(3), new Uint8Array(4)];
  deepEqual([isSameDigest(short, long), isSameDigest(long, short)], [false, false]);
});
