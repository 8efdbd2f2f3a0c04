import { deepEqual, equal, match } from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { clusterAuthority } from '../../../src/platform/tls/cluster_authority.ts';
import { shareAuthority } from '../../../src/platform/tls/node_credentials.ts';
import { readPasswords } from '../../../src/tools/secure/passwords.ts';
import { run, scratchDirectory } from '../../cli/run_command.ts';

const directory = scratchDirectory();

test('the authorities follow from the secrets, without a node', async () => {
  const words = ['ca', 'show', '--from-secret'];
  const { said } = await run(words, { MILLRACE_CLUSTER_SECRET: 'one', MILLRACE_CLUSTER_SECOND_SECRET: 'two' });
  for (const secret of ['one', 'two', 'three']) {
    equal(shareAuthority(said, (await clusterAuthority([secret])).trusted), secret !== 'three');
  }
  const { request, complained } = await run(words);
  match(complained, /needs MILLRACE_CLUSTER_SECRET/);
  deepEqual(request, { kind: 'end', exitCode: 2 });
});

test('passwords are read as a Secret is mounted, and only if all are usable', () => {
  const problem = (path: string): string => JSON.stringify(readPasswords(path));
  match(problem(join(directory, 'missing')), /ENOENT/);
  mkdirSync(join(directory, '..data'));
  match(problem(directory), /has no files/);
  writeFileSync(join(directory, 'alice'), ' pässword \n');
  deepEqual(readPasswords(directory), new Map([['alice', ' pässword ']]));
  for (const text of ['', '\n', 'two\nlines']) {
    writeFileSync(join(directory, 'bob'), text);
    match(problem(directory), /bob must contain a password, on one line/);
  }
});
