import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogFlusher } from '../../src/log/log_flusher.ts';
import { segmentPath } from '../../src/log/segment_names.ts';
import { DiskError, type Disk, type File } from '../../src/port/disk.ts';

/** A flusher whose syncs end only in `drain`. Each segment has one offset. */
function slowFlusher(descriptorsMax: number) {
  const files = new Set<object>();
  const synced = new Set<string>();
  const syncs: (() => void)[] = [];
  const open = (path: string): File | DiskError => {
    if (files.size === descriptorsMax) return new DiskError('EMFILE', 'open', path);
    const file = {
      close: (): void => assert.ok(files.delete(file)),
      sync: () => null,
      syncLater(done: (error: null) => void): void {
        assert.ok(files.has(file));
        synced.add(path);
        syncs.push(() => done(null));
      },
    };
    files.add(file);
    return file as unknown as File;
  };
  const pathOf = (offset: number): string => segmentPath('/log', offset, '.log');
  const disk = {
    open,
    syncDirectory: () => null,
    syncDirectoryLater: (_: string, done: (error: null) => void) => syncs.push(() => done(null)),
  };
  const log = {
    logEndOffset: 0,
    recoveryPoint: 0,
    file: open(pathOf(0)) as File,
    flushed(offset: number): void {
      for (; log.recoveryPoint < offset; log.recoveryPoint++) assert.ok(synced.has(pathOf(log.recoveryPoint)));
    },
    syncFailed: () => assert.fail(),
  };
  const flusher = new LogFlusher(disk as unknown as Disk, '/log', log);
  const roll = (times: number): void => {
    for (let count = 0; count < times; count++) {
      flusher.segmentClosed(log.logEndOffset, ++log.logEndOffset, [], log.file);
      log.file = open(pathOf(log.logEndOffset)) as File;
    }
  };
  const drain = (): void => {
    while (syncs.length > 0) syncs.shift()!();
  };
  return { flusher, log, files, syncs, roll, drain };
}

test('segments that wait for their syncs keep only a few files open', () => {
  const { flusher, log, files, roll, drain } = slowFlusher(Infinity);
  roll(100);
  assert.equal(flusher.syncNow(), null);
  assert.ok(files.size <= 10, `${files.size} files are open`);
  drain();
  assert.deepEqual([log.recoveryPoint, files.size], [100, 1]);
});

test('segments that have taken the last descriptors give them back, and are synced later', () => {
  const { flusher, log, files, roll, drain } = slowFlusher(4);
  roll(3);
  drain();
  assert.deepEqual([log.recoveryPoint, files.size], [0, 1]);
  flusher.flush((failure) => assert.equal(failure, null));
  drain();
  assert.deepEqual([log.recoveryPoint, files.size], [3, 1]);
});

test('a flush can still sync the file that was active when it began', () => {
  const { flusher, log, roll, drain } = slowFlusher(Infinity);
  while (log.logEndOffset < 20) flusher.foundUnsynced(log.logEndOffset, ++log.logEndOffset, []);
  flusher.flush((failure) => assert.equal(failure, null));
  log.flushed = (offset) => void (log.recoveryPoint = offset);
  roll(1);
  drain();
  assert.equal(log.recoveryPoint, 21);
});

test('a flush ends although a segment is closed during each of its syncs', () => {
  const { log, syncs, roll, drain } = slowFlusher(Infinity);
  for (let count = 0; count < 10; count++) {
    roll(1);
    syncs.shift()!();
  }
  assert.ok(log.recoveryPoint > 0);
  drain();
  assert.equal(log.recoveryPoint, 10);
});
