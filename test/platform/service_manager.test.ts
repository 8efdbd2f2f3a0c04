import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { constants, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { connectServiceManager } from '../../src/platform/service_manager.ts';

const SILENT = { info() {}, warn() {}, error() {} };

function emptyDirectory(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'millrace-notify-'));
  context.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

test('without NOTIFY_SOCKET there is no service manager', () => {
  assert.equal(connectServiceManager({ WATCHDOG_USEC: '1000' }, SILENT), null);
});

test('systemd gets progress, readiness, signs of life and the stop, in order and as text', async (context) => {
  context.mock.timers.enable({ apis: ['setInterval'] });
  const directory = emptyDirectory(context);
  const pipe = join(directory, 'pipe');
  execFileSync('mkfifo', [pipe]);
  writeFileSync(join(directory, 'systemd-notify'), '#!/bin/sh\necho "$1" > "$NOTIFY_SOCKET"\n', { mode: 0o755 });
  const told = new Socket({ fd: openSync(pipe, constants.O_RDWR), writable: false }).setEncoding('utf8');
  const manager = connectServiceManager({ NOTIFY_SOCKET: pipe, PATH: directory, WATCHDOG_USEC: '3000000' }, SILENT)!;
  manager.progressed('$HOME; 1 of 2');
  manager.ready();
  manager.progressed('too late');
  context.mock.timers.tick(1000);
  manager.stopping();
  let text = '';
  while (!text.includes('closing')) text += (await once(told, 'data'))[0];
  told.destroy();
  assert.deepEqual(text.trimEnd().split('\n'), [
    'STATUS=$HOME; 1 of 2',
    'EXTEND_TIMEOUT_USEC=300000000',
    'READY=1',
    'STATUS=serving clients',
    'WATCHDOG=1',
    'STOPPING=1',
    'STATUS=handing over and closing the logs',
  ]);
});

test('a missing systemd-notify is logged', async (context) => {
  const { promise, resolve } = Promise.withResolvers<unknown>();
  const log = { ...SILENT, warn: (_: string, fields?: { readonly why?: unknown }) => resolve(fields?.why) };
  const keeper = setInterval(() => {}, 60_000);
  connectServiceManager({ NOTIFY_SOCKET: 'unused', PATH: emptyDirectory(context) }, log)!.ready();
  assert.match(String(await promise.finally(() => clearInterval(keeper))), /sh: /);
});
