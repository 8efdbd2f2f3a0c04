import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { admitVisitor } from '../../../src/http/api/visitors.ts';
import type { Caller } from '../../../src/http/transport/exchange.ts';
import { resolveNode } from '../../config/sources.ts';

test('a client has one address, however the proxy spells it', () => {
  const config = resolveNode('millrace.http.api.proxies=127.0.0.2');
  const zoned = '0000:0000:0000:0000:0000:ffff:10.10.10.123%eth0';
  for (const client of [
    zoned,
    '10.10.10.123:5',
    '::FFFF:10.10.10.123',
    '::ffff:a0a:a7b',
    '[0:0:0:0:0:ffff:a0a:a7b]:5',
  ]) {
    const headers = { 'x-forwarded-for': client, 'x-forwarded-proto': 'https' };
    const caller = { connection: { address: '127.0.0.2' }, headers } as unknown as Caller;
    equal(admitVisitor(caller, config, true).address, '10.10.10.123', client);
  }
});
