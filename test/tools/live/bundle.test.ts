import { deepEqual, match, rejects } from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { AdminError } from '../../../src/admin/admin_error.ts';
import type { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { listTransactionsRequest } from '../../../src/protocol/schema/66_list_transactions.ts';
import { writeBundle } from '../../../src/tools/live/bundle.ts';
import { PARTS } from '../../../src/tools/live/bundle_parts.ts';

/** Returns a function that writes a bundle whose parts are empty, except for `groups` and `realPart`, which asks `client`. */
function bundleWriter(t: TestContext, realPart?: string, client = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'millrace-bundle-'));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const part of PARTS) {
    const original = [...part];
    t.after(() => Object.assign(part, original));
  }
  const cluster = { fork: () => Object.assign(new DisposableStack(), client) } as unknown as ClusterClient;
  const file = join(directory, 'bundle.tar.gz');
  return async (groups: object) => {
    for (const part of PARTS.filter(([name]) => name !== realPart)) {
      Object.assign(part, { 1: () => Promise.resolve(part[0] === 'groups' ? groups : {}) });
    }
    rmSync(file, { force: true });
    const { warnings } = await writeBundle(cluster, { say() {}, complain() {} }, file);
    return { warnings, tar: gunzipSync(readFileSync(file)) };
  };
}

test('a cause that several nodes share is named once', async (t) => {
  const missing = [1, 2, 3].map((nodeId) => ({ nodeId, why: 't-0 has no leader' }));
  const { warnings } = await bundleWriter(t)({ missing });
  deepEqual(warnings, ['groups is incomplete: t-0 has no leader']);
});

test('a dash or an empty name is refused before anything is gathered', async () => {
  for (const path of ['-', '']) {
    await rejects(writeBundle({} as ClusterClient, { say() {}, complain() {} }, path), /not to standard output/);
  }
});

test('a file that exists or has no directory is refused before anything is gathered', async () => {
  const write = (path: string) => writeBundle({} as ClusterClient, { say() {}, complain() {} }, path);
  await rejects(write(import.meta.filename), /exists already; name a new file/);
  await rejects(write(join(import.meta.dirname, 'missing', 'bundle.tar.gz')), /cannot write to .*ENOENT/);
});

test('the files belong to no other user if root unpacks them', async (t) => {
  const { tar } = await bundleWriter(t)({});
  const [userId, groupId] = [108, 116].map((at) => tar.toString('latin1', at, at + 7));
  deepEqual([userId, groupId], ['0000000', '0000000']);
});

test('an archive of any size ends with two empty blocks', async (t) => {
  const write = bundleWriter(t);
  for (let blocks = 0; blocks < 20; blocks++) {
    const { tar } = await write({ filler: 'x'.repeat(512 * blocks) });
    deepEqual(tar.subarray(-1024), Buffer.alloc(1024), `with ${blocks} more blocks`);
  }
});

test('the transactions of a broker without ListTransactions are unsupported, and no problem', async (t) => {
  const askAny = ({ request }: { request: unknown }) =>
    request === listTransactionsRequest ? Promise.reject(new AdminError('unsupported', 'too old')) : {};
  const { warnings, tar } = await bundleWriter(t, 'transactions', { askAny })({});
  deepEqual(warnings, []);
  match(tar.toString(), /"unsupported": \[\s*"transactions"\s*\]/);
});
