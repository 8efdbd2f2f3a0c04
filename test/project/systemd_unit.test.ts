import { deepEqual, doesNotMatch, match } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDirectory } from '../platform/tls/fixtures.ts';
import { readText } from './source_files.ts';

const skip = spawnSync('systemd-analyze', ['--version']).status !== 0 && 'systemd-analyze is not installed';

test('systemd accepts the unit without a complaint', { skip }, (t) => {
  const path = join(scratchDirectory(t), 'millrace.service');
  // The program must exist, and Millrace is not installed here.
  writeFileSync(path, readText('deploy/systemd/millrace.service').replace(/^ExecStart=millrace /m, 'ExecStart=true '));
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', path], { encoding: 'utf8' });
  // An unknown key is only a warning. Other lines are about the units of this machine.
  deepEqual([status, stderr.split('\n').filter((line) => line.includes('millrace'))], [0, []]);
});

test('no log directory can be in a /tmp that systemd deletes at each stop', () => {
  const unit = readText('deploy/systemd/millrace.service');
  doesNotMatch(unit, /^(?:PrivateTmp|DynamicUser)=/m);
  match(unit, /^ProtectSystem=strict$/m);
});

test('the unit waits for a volume at the default log directory', () => {
  match(readText('deploy/systemd/millrace.service'), /^RequiresMountsFor=\/var\/lib\/millrace\/data$/m);
});

test('Kerberos has a writable place for its replay cache under the unit and in a read-only container', () => {
  match(readText('deploy/systemd/millrace.service'), /^RuntimeDirectory=(\w+)\nEnvironment=KRB5RCACHEDIR=\/run\/\1$/m);
  match(readText('deploy/container/Dockerfile'), /^ENV .*\bKRB5RCACHEDIR=\/dev\/shm\b/m);
});
