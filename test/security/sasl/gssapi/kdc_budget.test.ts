import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allocateHalfOfPool, PoolBudget } from '../../../../src/platform/disk/pool_budget.ts';
import { kerberos, shareKdcBudget } from '../../../../src/platform/kerberos/kerberos.ts';
import { KerberosFailure, type SecurityContext } from '../../../../src/port/kerberos.ts';
import { skipKdc } from './kdc.ts';

/** Without keys, each step fails in the pool and asks no KDC. */
const KEYS = { principal: 'nobody@MILLRACE.TEST', keytab: '/nonexistent.keytab' };
const CLIENT = { ...KEYS, usesTicketCache: true, ticketCache: 'MEMORY:empty', usesKeytab: false };

const step = (context: SecurityContext): Promise<unknown> =>
  new Promise((done) => context.step(new Uint8Array(0), done)).finally(() => context.close());

test('a link waits while other shards take half of the pool, but clients do not', { skip: skipKdc }, async () => {
  const memory = allocateHalfOfPool(8);
  shareKdcBudget(memory);
  const others = new PoolBudget(memory);
  for (let shard = 0; shard < 4; shard++) others.take(others.elsewhere, false, () => {});

  const link = step(kerberos.initiate(CLIENT, 'kafka', 'localhost'));
  for (let client = 0; client < 20; client++) await step(kerberos.accept(KEYS));
  const early = await Promise.race([link, Promise.resolve('waits')]);
  others.giveBack(others.elsewhere, false);

  assert.equal(early, 'waits');
  assert.ok((await link) instanceof KerberosFailure);
  assert.equal(others.inFlight, 3);
});
