import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { normalCoordinatorKey } from '../../src/protocol/share_partition.ts';

const ID = 'AAAAAAAAAAAAAAAAAAAAAQ';

test('the key of a share partition may have colons in its group, and any spelling of its number', () => {
  equal(normalCoordinatorKey(`a:b:${ID}:+007`), `a:b:${ID}:7`);
});

test('anything else is no key', () => {
  const texts = ['', 'a', ':', '::', `${ID}:0`, `:${ID}:0`, ` :${ID}:0`, 'a:orders:0', `a:${ID}:`, `a:${ID}:1e3`];
  deepEqual(
    texts.filter((text) => normalCoordinatorKey(text) !== null),
    [],
  );
});
