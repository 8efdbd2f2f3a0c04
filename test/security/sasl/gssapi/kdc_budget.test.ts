import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PoolBudget } from '../../../../src/platform/disk/pool_budget.ts';
import { allocateKerberosBudgets, kerberos, shareKerberosBudgets } from '../../../../src/platform/kerberos/kerberos.ts';
import { KerberosFailure, type SecurityContext } from '../../../../src/port/kerberos.ts';
import { skipKdc } from './kdc.ts';

/** Without keys, each step fails in the pool and asks no KDC. */
const KEYS = { principal: 'nobody@MILLRACE.TEST', keytab: '/nonexistent.keytab' };
const CLIENT = { ...KEYS, usesTicketCache: true, ticketCache: 'MEMORY:empty', usesKeytab: false };

const step = (context: SecurityContext): Promise<unknown> =>
  new Promise((done) => context.step(new Uint8Array(0), done)).finally(() => context.close());

test('a link waits while other shards take half of the pool, but clients do not', { skip: skipKdc }, async () => {
  const budgets = allocateKerberosBudgets(8);
  shareKerberosBudgets(budgets);
  const others = new PoolBudget(budgets.initiating);
  for (let shard = 0; shard < 4; shard++) others.take(others.elsewhere, false, () => {});

  const link = step(kerberos.initiate(CLIENT, 'kafka', 'localhost'));
  for (let client = 0; client < 20; client++) await step(kerberos.accept(KEYS));
  const early = await Promise.race([link, Promise.resolve('waits')]);
  others.giveBack(others.elsewhere, false);

  assert.equal(early, 'waits');
  assert.ok((await link) instanceof KerberosFailure);
  assert.equal(others.inFlight, 3);
});

test('a client waits while other shards take a quarter of the pool for theirs', { skip: skipKdc }, async () => {
  const budgets = allocateKerberosBudgets(8);
  shareKerberosBudgets(budgets);
  const others = new PoolBudget(budgets.accepting);
  for (let shard = 0; shard < 2; shard++) others.take(others.elsewhere, false, () => {});

  const client = step(kerberos.accept(KEYS));
  for (let link = 0; link < 20; link++) await step(kerberos.initiate(CLIENT, 'kafka', 'localhost'));
  const early = await Promise.race([client, Promise.resolve('waits')]);
  others.giveBack(others.elsewhere, false);

  assert.equal(early, 'waits');
  assert.ok((await client) instanceof KerberosFailure);
});
