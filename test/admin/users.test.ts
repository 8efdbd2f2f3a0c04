import { rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { setPassword } from '../../src/admin/users.ts';

test('a password that was typed in another encoding is not stored', async () => {
  await rejects(setPassword(null as never, 'alice', Buffer.from('äöü', 'latin1').toString()), /UTF-8/);
});
