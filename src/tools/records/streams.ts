import { constants, createReadStream, createWriteStream, fstatSync, fsync, openSync, statSync, write } from 'node:fs';
import { Socket } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { isatty } from 'node:tty';

export type OutputStream = Writable & { readonly isTTY?: boolean; readonly sync?: () => Promise<void> };

/** Opens standard input and output. Unlike `Output`, they carry bytes, and a full pipe does not stop the heartbeats. */
export interface Streams {
  readonly input: () => Readable & { readonly isTTY?: boolean };
  readonly output: () => OutputStream;
}

export const standardStreams: Streams = {
  input: () =>
    isatty(0) || isPipe(0) ? process.stdin : createReadStream('', { ...LARGE_READS, fd: 0, autoClose: false }),
  output() {
    if (isatty(1)) return process.stdout;
    // `process.stdout` cannot cancel a write to a full pipe, and overlooks a short write to a full disk.
    if (isPipe(1)) return new Socket({ fd: 1, readable: false });
    // The descriptor outlives a failed or cancelled write, because the last commit syncs it.
    const fs = { write, close: (_: number, closed: () => void) => closed() };
    // A caller can pass a temporary file that has no name, and read it through its own descriptor.
    const hadName = isNamedFile(1);
    const sync = async (): Promise<void> => {
      await syncOutput();
      if (hadName && !isNamedFile(1)) throw new Error('its file was deleted');
    };
    return Object.assign(createWriteStream('', { fd: 1, fs }), { sync });
  },
};

export function openFile(path: string): Readable {
  if (process.platform !== 'linux' || !statSync(path, { throwIfNoEntry: false })?.isFIFO()) {
    return createReadStream(path, LARGE_READS);
  }
  // Ctrl-C could not cancel a read from a silent pipe in the thread pool.
  return new Socket({ fd: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK), writable: false });
}

function syncOutput(): Promise<void> {
  return new Promise((resolve, reject) => {
    fsync(1, (error) => (error === null || CANNOT_SYNC.has(error.code!) ? resolve() : reject(error)));
  });
}

function isNamedFile(descriptor: number): boolean {
  const stats = fstatSync(descriptor);
  return stats.isFile() && stats.nlink > 0;
}

function isPipe(descriptor: number): boolean {
  const stats = fstatSync(descriptor);
  return stats.isFIFO() || stats.isSocket();
}

/** What devices such as `/dev/null` and some file systems say. */
const CANNOT_SYNC: ReadonlySet<string> = new Set(['EINVAL', 'ENOTSUP', 'ENODEV', 'ENOSYS']);
const LARGE_READS = { highWaterMark: 1024 * 1024 };
