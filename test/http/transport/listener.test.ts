import { deepEqual } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { listen, type ListenerOptions } from '../../../src/http/transport/listener.ts';
import { fileWith, fixture, fixtureKeys, settings } from '../../platform/tls/fixtures.ts';

test('a changed trust store is loaded although no client connects', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const path = fileWith(t, fixture('root.pem'));
  const tls = settings({ keys: fixtureKeys('ec'), trust: { path, type: 'PEM', password: null } });
  const config = { listener: { host: '127.0.0.1', port: 0 }, tls: { ...tls, isFixed: false } };
  const lines: string[] = [];
  const log = { info: (line: string) => lines.push(line) };
  const listening = await listen({ config, log } as unknown as ListenerOptions);
  t.after(() => listening.close());
  writeFileSync(path, fixture('middle.pem'));
  t.mock.timers.tick(10_000);
  deepEqual(lines, ['loaded changed TLS certificates']);
});
