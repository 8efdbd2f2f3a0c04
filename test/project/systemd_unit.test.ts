import { deepEqual } from 'node:assert/strict';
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
