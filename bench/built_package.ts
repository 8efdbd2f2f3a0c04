/** Builds the package, as it is published, from the working tree. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from './broker_process.ts';

/** The program of the built package, relative to its root. */
export const BUILT_ENTRY = 'dist/launch.cjs';

/** Builds into a new directory `package` and returns its path. `dist/` is in there. Takes about a second. */
export function buildPackage(directory: string): string {
  const tree = join(directory, 'package');
  mkdirSync(tree);
  cpSync(join(REPOSITORY, 'package.json'), join(tree, 'package.json'));
  symlinkSync(join(REPOSITORY, 'node_modules'), join(tree, 'node_modules'));
  const rolldown = join(REPOSITORY, 'node_modules/rolldown/bin/cli.mjs');
  const command = [rolldown, '-c', '--log-level', 'silent', '-d', join(tree, 'dist')];
  execFileSync(process.execPath, command, { cwd: REPOSITORY, stdio: ['ignore', 'ignore', 'inherit'] });
  return tree;
}
