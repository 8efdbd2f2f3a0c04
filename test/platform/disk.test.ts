import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import type { TestContext } from 'node:test';

import { createDisk } from '../../src/platform/disk/disk.ts';
import { allocatePoolBudget } from '../../src/platform/disk/pool_budget.ts';
import { DiskError } from '../../src/port/disk.ts';
import type { Disk, File } from '../../src/port/disk.ts';

function temporaryDisk(t: TestContext, calls: string[] = []): { readonly disk: Disk; readonly directory: string } {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'millrace-disk-'));
  t.after(() => fs.rmSync(directory, { recursive: true, force: true }));
  const disk = createDisk({
    poolBudget: allocatePoolBudget(8, 1),
    logDirs: [directory],
    metadataLogDirectory: path.join(directory, '__cluster_metadata-0'),
    countSystemCall: (call) => calls.push(call),
  });
  return { disk, directory };
}

function opened(file: File | DiskError): File {
  if (file instanceof DiskError) throw new Error(file.toString());
  return file;
}

function codeOf(result: unknown): string {
  assert.ok(result instanceof DiskError, `${String(result)} is an error`);
  return result.code;
}

function shared(text: string): Uint8Array {
  const bytes = Buffer.from(text);
  const view = new Uint8Array(new SharedArrayBuffer(bytes.length));
  view.set(bytes);
  return view;
}

test('writes several views of shared and plain memory, and reads them back into shared memory', (t) => {
  const { disk, directory } = temporaryDisk(t);
  const file = opened(disk.open(path.join(directory, 'a.log'), 'create'));
  assert.equal(file.write([shared('one '), Buffer.from('two '), shared('three')], 0), 13);
  assert.equal(file.write([shared('TWO')], 4), 3);
  assert.equal(file.write([], 4), 0);
  assert.equal(file.size(), 13);
  const into = new Uint8Array(new SharedArrayBuffer(20)).fill(46);
  assert.equal(file.read(into, 2, 9, 4), 9);
  assert.equal(Buffer.from(into.slice()).toString(), '..TWO three.........');
  assert.equal(file.read(into, 0, 20, 10), 3, 'fewer at the end of the file');
  assert.equal(file.read(into, 0, 20, 13), 0);
  assert.equal(file.truncate(3), null);
  assert.equal(file.size(), 3);
  assert.equal(file.sync(), null);
  file.close();
});

test('reserved space changes neither the size nor the content of a file, and truncate gives it back', (t) => {
  const { disk, directory } = temporaryDisk(t);
  const name = path.join(directory, 'a.log');
  const file = opened(disk.open(name, 'create'));
  file.write([Buffer.from('abc')], 0);
  file.reserve(3, 1 << 20);
  assert.equal(file.size(), 3);
  // Not every file system can reserve space.
  const { blocks } = fs.statSync(name);
  assert.equal(file.truncate(3), null);
  assert.ok(fs.statSync(name).blocks < Math.max(blocks, 100));
  assert.equal(fs.readFileSync(name, 'utf8'), 'abc');
  file.close();
});

test('writes more views than the kernel accepts in one call', (t) => {
  const { disk, directory } = temporaryDisk(t);
  const file = opened(disk.open(path.join(directory, 'many'), 'create'));
  const views = Array.from({ length: 3000 }, (_, index) => Uint8Array.of(index & 0xff, index >>> 8));
  let written = 0;
  while (written < 6000) {
    assert.equal(written % 2, 0);
    const more = file.write(views.slice(written / 2), written);
    assert.ok(typeof more === 'number' && more > 0);
    written += more;
  }
  const into = new Uint8Array(6000);
  assert.equal(file.read(into, 0, 6000, 0), 6000);
  assert.ok(views.every((view, index) => into[2 * index] === view[0] && into[2 * index + 1] === view[1]));
  file.close();
});

test('reads and writes at positions above 4 GiB, with blocking and asynchronous calls', async (t) => {
  const { disk, directory } = temporaryDisk(t);
  const file = opened(disk.open(path.join(directory, 'sparse'), 'create'));
  const far = 5 * 2 ** 30 + 3;
  assert.equal(file.write([shared('far'), shared('ther')], far), 7);
  assert.equal(file.size(), far + 7);
  const written = await new Promise((done) => file.writeLater([shared('X'), shared('Y')], far + 1, done));
  assert.equal(written, 2);
  const into = new Uint8Array(new SharedArrayBuffer(7));
  assert.equal(file.read(into, 0, 7, far), 7);
  assert.equal(Buffer.from(into.slice()).toString(), 'fXYther');
  assert.equal(await new Promise((done) => file.readLater(into, 1, 6, far + 4, done)), 3);
  assert.equal(Buffer.from(into.slice()).toString(), 'fherher');
  assert.equal(file.truncate(far), null);
  assert.equal(file.size(), far);
  file.close();
});

test('returns errors of the operating system as values with their code', async (t) => {
  const { disk, directory } = temporaryDisk(t);
  const inside = (name: string): string => path.join(directory, name);
  assert.equal(codeOf(disk.open(inside('none'), 'read')), 'ENOENT');
  opened(disk.open(inside('some'), 'create')).close();
  assert.equal(codeOf(disk.open(inside('some'), 'create')), 'EEXIST');
  assert.equal(codeOf(disk.unlink(inside('none'))), 'ENOENT');
  assert.equal(codeOf(await new Promise((done) => disk.unlinkLater(inside('none'), done))), 'ENOENT');
  assert.equal(codeOf(disk.modifiedMs(inside('none'))), 'ENOENT');
  assert.equal(codeOf(disk.setModifiedMs(inside('none'), 0)), 'ENOENT');
  assert.equal(codeOf(disk.list(inside('none'))), 'ENOENT');
  assert.equal(codeOf(disk.rename(inside('none'), inside('other'))), 'ENOENT');
  assert.equal(codeOf(disk.makeDirectory(inside('some/under'))), 'ENOTDIR');
  // In /proc the parent exists, but the system reports ENOENT. The call must still return, with any error.
  if (fs.existsSync('/proc/self')) assert.ok(disk.makeDirectory('/proc/millrace') instanceof DiskError);
  assert.equal(codeOf(disk.removeDirectory(inside('some'))), 'ENOTDIR');
  assert.equal(codeOf(disk.syncDirectory(inside('none'))), 'ENOENT');
  assert.equal(codeOf(await new Promise((done) => disk.syncDirectoryLater(inside('none'), done))), 'ENOENT');

  const readOnly = opened(disk.open(inside('some'), 'read'));
  assert.equal(codeOf(readOnly.write([shared('x')], 0)), 'EBADF');
  assert.equal(codeOf(await new Promise((done) => readOnly.writeLater([shared('x')], 0, done))), 'EBADF');
  assert.equal(codeOf(readOnly.truncate(1)), 'EINVAL');
  const error = readOnly.write([shared('x')], 0);
  assert.equal(String(error), `write ${inside('some')}: EBADF`);
  readOnly.close();

  const asFile = opened(disk.open(directory, 'read'));
  assert.equal(codeOf(asFile.read(new Uint8Array(1), 0, 1, 0)), 'EISDIR');
  assert.equal(codeOf(await new Promise((done) => asFile.readLater(new Uint8Array(1), 0, 1, 0, done))), 'EISDIR');
  asFile.close();
});

test('tells whether an open file was removed, replaced, or moved away with its directory', (t) => {
  const { disk, directory } = temporaryDisk(t);
  for (const [name, change] of [
    ['removed', (log: string) => fs.rmSync(log)],
    ['replaced', (log: string) => fs.renameSync(opened(disk.open(`${log}.new`, 'create')).path, log)],
    ['moved', (log: string) => fs.renameSync(path.dirname(log), `${path.dirname(log)}-elsewhere`)],
  ] as const) {
    assert.equal(disk.makeDirectory(path.join(directory, name)), null);
    const file = opened(disk.open(path.join(directory, name, '0.log'), 'create'));
    assert.equal(file.isRemoved(), false);
    change(file.path);
    assert.equal(file.isRemoved(), true, name);
    file.close();
  }
});

test('measures the space of a volume in its own blocks', (t) => {
  const { disk, directory } = temporaryDisk(t);
  const volume = { type: 0, bsize: 1 << 20, frsize: 4096, blocks: 1000, bfree: 10, bavail: 10, files: 0, ffree: 0 };
  const { mock } = t.mock.method(fs, 'statfsSync', () => volume);
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  assert.deepEqual(disk.space(directory), { totalBytes: 4_096_000, usableBytes: 40_960 });
});

test('a file counts as missing only if the disk says so, and not after an error', (t) => {
  const { disk, directory } = temporaryDisk(t);
  const inside = (name: string): string => path.join(directory, name);
  fs.writeFileSync(inside('file'), '');
  fs.symlinkSync(inside('loop'), inside('loop'));
  const names = ['file', 'none', 'file/under', 'loop'];
  assert.deepEqual(
    names.map((name) => disk.exists(inside(name))),
    [true, false, false, true],
  );
});

test('a full device is reported as ENOSPC', { skip: !fs.existsSync('/dev/full') && 'needs /dev/full' }, async (t) => {
  const { disk } = temporaryDisk(t);
  const file = opened(disk.open('/dev/full', 'write'));
  assert.equal(codeOf(file.write([shared('x')], 0)), 'ENOSPC');
  assert.equal(codeOf(await new Promise((done) => file.writeLater([shared('x')], 0, done))), 'ENOSPC');
  file.close();
});

test('creates directories with their parents, lists names in order, renames, removes and syncs them', async (t) => {
  const { disk, directory } = temporaryDisk(t);
  const inside = (name: string): string => path.join(directory, name);
  assert.equal(disk.makeDirectory(inside('orders-0/deep')), null);
  assert.equal(disk.makeDirectory(inside('orders-0/deep')), null);
  opened(disk.open(inside('b'), 'write')).close();
  opened(disk.open(inside('B'), 'write')).close();
  fs.symlinkSync(inside('orders-0'), inside('link'));
  fs.symlinkSync(inside('nowhere'), inside('dangling'));
  const names = disk.list(directory);
  assert.deepEqual(names, [
    { name: 'B', isDirectory: false },
    { name: 'b', isDirectory: false },
    { name: 'dangling', isDirectory: false },
    { name: 'link', isDirectory: true },
    { name: 'orders-0', isDirectory: true },
  ]);
  assert.equal(disk.rename(inside('b'), inside('B')), null);
  assert.equal(disk.exists(inside('b')), false);
  assert.equal(disk.exists(inside('B')), true);
  assert.equal(disk.syncDirectory(directory), null);
  assert.equal(await new Promise((done) => disk.syncDirectoryLater(directory, done)), null);
  const modifiedMs = disk.modifiedMs(inside('B'));
  assert.ok(typeof modifiedMs === 'number' && Math.abs(modifiedMs - Date.now()) < 60_000);
  assert.equal(disk.setModifiedMs(inside('B'), 1_600_000_000_000), null);
  assert.equal(disk.modifiedMs(inside('B')), 1_600_000_000_000);
  assert.equal(disk.unlink(inside('B')), null);
  opened(disk.open(inside('large'), 'write')).close();
  assert.equal(await new Promise((done) => disk.unlinkLater(inside('large'), done)), null);
  assert.equal(disk.exists(inside('large')), false);
  assert.equal(disk.removeDirectory(inside('orders-0/deep')), null);
});

test('syncs requested during another one share the next sync, and close waits for all of them', async (t) => {
  const calls: string[] = [];
  const { disk, directory } = temporaryDisk(t, calls);
  const file = opened(disk.open(path.join(directory, 'a'), 'create'));
  file.write([shared('x')], 0);
  let inCall = true;
  const results: string[] = [];
  const synced = (name: string): Promise<void> =>
    new Promise((resolve) =>
      file.syncLater((error) => {
        assert.ok(!inCall, 'never from inside the call');
        assert.equal(error, null);
        results.push(name);
        resolve();
      }),
    );
  const all = [synced('first'), synced('second'), synced('third')];
  file.close();
  inCall = false;
  await Promise.all(all);
  assert.deepEqual(results, ['first', 'second', 'third']);
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(calls, ['open', 'fileWrite', 'fileSync', 'fileSync', 'close']);
  assert.throws(() => file.size(), /close/);
});

test('calls of the metadata log do not wait when log directories have used up their budget', async (t) => {
  const { disk, directory } = temporaryDisk(t);
  disk.makeDirectory(path.join(directory, '__cluster_metadata-0'));
  const data = opened(disk.open(path.join(directory, 'data'), 'create'));
  const metadata = opened(disk.open(path.join(directory, '__cluster_metadata-0', '0.log'), 'create'));
  const order: string[] = [];
  const results: Promise<unknown>[] = [];
  const bytes = new Uint8Array(8 << 20);
  for (let write = 0; write < 8; write++) {
    results.push(
      new Promise((done) => data.writeLater([bytes], write * bytes.length, done)).then(() => order.push('data')),
    );
  }
  results.push(
    new Promise((done) => metadata.writeLater([shared('vote')], 0, done)).then(() => order.push('metadata')),
  );
  await Promise.all(results);
  assert.notEqual(order.at(-1), 'metadata');
  assert.equal(order.length, 9);
  data.close();
  metadata.close();
});

test(
  'partitions leave the last descriptors to the node',
  { skip: process.platform !== 'linux' && 'needs /proc' },
  (t) => {
    const { directory } = temporaryDisk(t);
    for (const name of ['orders-0', 'metadata']) fs.mkdirSync(path.join(directory, name));
    const program = `
    import { createDisk } from '${import.meta.resolve('../../src/platform/disk/disk.ts')}';
    import { allocatePoolBudget } from '${import.meta.resolve('../../src/platform/disk/pool_budget.ts')}';
    const disk = createDisk({ poolBudget: allocatePoolBudget(8, 1), logDirs: ['.'], metadataLogDirectory: 'metadata' });
    const first = disk.open('orders-0/a', 'write');
    while (disk.open('orders-0/a', 'read').code === undefined);
    const create = (name) => disk.open(name, 'create').code ?? 'created';
    const outcomes = ['orders-0/b', 'metadata/b', 'checkpoint'].map(create);
    first.close();
    console.log(...outcomes, create('orders-0/b'));`;
    const command = ['-c', 'ulimit -n 256 && exec "$@"', 'sh', process.execPath, '-e', program];
    assert.equal(execFileSync('sh', command, { cwd: directory, encoding: 'utf8' }), 'EMFILE created created created\n');
  },
);
