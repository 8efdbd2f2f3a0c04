import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { holdLogDir } from '../../../src/platform/log_dir_lock.ts';
import { run, scratchDirectory } from '../../cli/run_command.ts';

const directory = scratchDirectory();

test('format prints each directory and the cluster id', async () => {
  const path = join(directory, 'formatted');
  const first = await run(['format', '--data-dir', path, '-t', 'MkU3OEVBNTcwNTJENDM2Qg', '-r', '3.9', '-s']);
  equal(first.complained, '');
  equal(first.said, `formatted ${path} for cluster MkU3OEVBNTcwNTJENDM2Qg, metadata.version 3.9-IV0\n`);
  deepEqual(readdirSync(path), ['.lock', '__cluster_metadata-0', 'bootstrap.checkpoint', 'meta.properties']);
  const again = await run(['format', '--data-dir', path]);
  deepEqual(again.request, { kind: 'end', exitCode: 1 });
  equal(
    again.complained,
    `millrace: Log directory ${path} is already formatted. Use --ignore-formatted to skip such directories.\n`,
  );
  const more = await run(['format', '-o', `log.dirs=${path},${path}2`, '--ignore-formatted']);
  deepEqual(more.request, { kind: 'end', exitCode: 0 });
  equal(
    more.said,
    `skipped ${path}, which is already formatted for cluster MkU3OEVBNTcwNTJENDM2Qg\n` +
      `formatted ${path}2 for cluster MkU3OEVBNTcwNTJENDM2Qg, metadata.version 4.4-IV2\n`,
  );
  const nothing = await run(['format', '-o', `log.dirs=${path},${path}2`, '-g']);
  equal(nothing.said, 'all log directories are already formatted for cluster MkU3OEVBNTcwNTJENDM2Qg\n');
  match(
    (await run(['format', '-N', '--data-dir', path])).complained,
    /--no-initial-controllers needs controller\.quorum\.bootstrap\.servers/,
  );
  match(
    (await run(['format', '-I', '1@h:1:x', '--data-dir', path])).complained,
    /--initial-controllers must be a list of id@host:port:directory-id/,
  );
  match((await run(['random-uuid'])).said, /^[\w-]{22}\n$/);
});

test('format warns that --initial-controllers must not be used for a lost disk', async () => {
  const id = 'MkU3OEVBNTcwNTJENDM2Qg';
  const settings = ['-o', 'node.id=1', '-o', 'controller.quorum.bootstrap.servers=localhost:1', '-g', '-t', id];
  const format = () => run(['format', '-d', join(directory, 'first'), ...settings, '-I', `1@localhost:1:${id}`]);
  match((await format()).complained, /^warning: --initial-controllers is only for a new cluster/m);
  doesNotMatch((await format()).complained, /only for a new cluster/);
});

test('a locked directory is not formatted', async () => {
  const path = join(directory, 'held');
  mkdirSync(path);
  const lock = await holdLogDir(path);
  ok('release' in lock);
  const { request, complained } = await run(['format', '--data-dir', path]);
  lock.release();
  deepEqual(request, { kind: 'end', exitCode: 1 });
  match(complained, /held: this process uses it already, .*\n$/);
  deepEqual(readdirSync(path), ['.lock']);
});

test('users that are not created, because the directory is formatted already, are warned of', async () => {
  const command = ['format', '-g', '-d', join(directory, 'users'), '--add-scram', 'SCRAM-SHA-256=[name=a,password=b]'];
  equal((await run(command)).complained, '');
  const again = await run(command);
  deepEqual(again.request, { kind: 'end', exitCode: 0 });
  match(again.complained, /^warning: --add-scram has no effect/);
});

test('a password that is not in UTF-8 is warned of', async () => {
  const user = 'SCRAM-SHA-256=[name=a,password=\ufffd]';
  match((await run(['format', '-g', '-d', join(directory, 'garbled'), '--add-scram', user])).complained, /UTF-8/);
});

test('an empty password or a placeholder is refused with SASL, and otherwise warned of', async () => {
  const sasl = [
    'listeners=PLAINTEXT://127.0.0.1:1,SASL_PLAINTEXT://127.0.0.1:2',
    'sasl.enabled.mechanisms=SCRAM-SHA-256',
  ].flatMap((line) => ['--override', line]);
  for (const [at, password] of [
    '',
    '""',
    '${PASSWORD}',
    "'${PASSWORD}'",
    "''",
    '" "',
    '\\"${A}\\"',
    '$\\{A\\}',
  ].entries()) {
    const user = `SCRAM-SHA-256=[name=a,password=${password}]`;
    const command = ['format', '-d', join(directory, `unset-${at}`), '--add-scram', user];
    const refused = await run([...command, ...sasl]);
    deepEqual(refused.request, { kind: 'end', exitCode: 1 });
    match(refused.complained, /millrace: .*anybody could log in/);
    const warned = await run(command);
    deepEqual(warned.request, { kind: 'end', exitCode: 0 });
    match(warned.complained, /warning: .*anybody could log in/);
    const skipped = await run([...command, ...sasl, '--ignore-formatted']);
    deepEqual(skipped.request, { kind: 'end', exitCode: 0 });
  }
});

test('a salted password of a wrong length is warned of', async () => {
  const complaintOf = async (bits: number, bytes: number): Promise<string> => {
    const user = `SCRAM-SHA-${bits}=[name=a,salt=YWJj,saltedpassword=${Buffer.alloc(bytes, 1).toString('base64')}]`;
    const path = join(directory, `salted-${bits}-${bytes}`);
    const { request, complained } = await run(['format', '-d', path, '--add-scram', user]);
    deepEqual(request, { kind: 'end', exitCode: 0 });
    return complained;
  };
  match(
    await complaintOf(512, 32),
    /^warning: .* of a has a length of 32, but SCRAM-SHA-512 needs 64 bytes, so no password fits/,
  );
  deepEqual([await complaintOf(256, 32), await complaintOf(512, 64)], ['', '']);
});

test('a password that looks like a variable is warned of', async () => {
  for (const [at, password] of [
    'pa$s',
    '$PASSWORD',
    '$(PASSWORD)',
    "'$PASSWORD'",
    '$$PASSWORD',
    '\\$PASSWORD',
  ].entries()) {
    const user = `SCRAM-SHA-256=[name=a,password=${password}]`;
    const { complained } = await run(['format', '-d', join(directory, `variable-${at}`), '--add-scram', user]);
    deepEqual(complained.includes('looks like a variable'), at > 0);
  }
});

test('a controller with seeds is warned that it becomes a cluster of its own, unless an option decides that', async () => {
  const seeded = ['format', '-g', '-t', 'MkU3OEVBNTcwNTJENDM2Qg', '-o', 'millrace.seeds=127.0.0.1:1,127.0.0.2:1'];
  const warns = async (name: string, ...options: string[]): Promise<boolean> => {
    const { request, complained } = await run([...seeded, '-d', join(directory, name), ...options]);
    deepEqual(request, { kind: 'end', exitCode: 0 });
    return complained.includes('a cluster of its own');
  };
  deepEqual([await warns('seed'), await warns('seed')], [true, false]);
  deepEqual([await warns('founder', '-s'), await warns('joiner', '-N')], [false, false]);
});

test('a password of the nodes that differs from the start file is warned of', async () => {
  const module = 'org.apache.kafka.common.security.scram.ScramLoginModule required username=node password=right;';
  const configs = [
    'listeners=SASL_PLAINTEXT://127.0.0.1:2',
    'inter.broker.listener.name=SASL_PLAINTEXT',
    'sasl.enabled.mechanisms=SCRAM-SHA-256',
    'sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256',
    `listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config=${module}`,
  ].flatMap((line) => ['--override', line]);
  const complaintOf = async (password: string): Promise<string> => {
    const user = `SCRAM-SHA-256=[name=node,password=${password}]`;
    return (await run(['format', '-d', join(directory, password), ...configs, '--add-scram', user])).complained;
  };
  match(await complaintOf('wrong'), /gives node another password/);
  deepEqual(await complaintOf('right'), '');
});

test('users of whom none can log in, because the listeners offer the other mechanism, are warned of', async () => {
  const complaintOf = async (offered: string, ...stored: string[]): Promise<string> => {
    const configs = [
      'listeners=PLAINTEXT://127.0.0.1:1,SASL_PLAINTEXT://127.0.0.1:2',
      `sasl.enabled.mechanisms=SCRAM-SHA-${offered}`,
    ].flatMap((line) => ['--override', line]);
    const users = stored.flatMap((bits) => ['--add-scram', `SCRAM-SHA-${bits}=[name=a,password=b]`]);
    return (await run(['format', '-d', join(directory, [offered, ...stored].join('-')), ...configs, ...users]))
      .complained;
  };
  match(await complaintOf('512', '256'), /^warning: .* SCRAM-SHA-512, but --add-scram has no user for it/);
  deepEqual(
    [await complaintOf('512', '256', '512'), await complaintOf('256', '256'), await complaintOf('256')],
    ['', '', ''],
  );
});
