import { match, notDeepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { createEntropy } from '../../src/platform/entropy.ts';
import { newSalt } from '../../src/security/scram_credential.ts';

test('a new salt is random text, so a client may decode it as UTF-8', () => {
  const salt = newSalt(createEntropy());
  match(Buffer.from(salt).toString(), /^[0-9a-z]{24}$/);
  notDeepEqual(salt, newSalt(createEntropy()));
});
