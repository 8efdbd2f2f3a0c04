import type { Disk, File } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';

const temporarySuffix = '.tmp';

type Done = (error: DiskError | null) => void;

/** Returns the directory part of a path, or '.' for a bare name. */
export function directoryOf(path: string): string {
  const slash = path.lastIndexOf('/');
  return slash < 0 ? '.' : slash === 0 ? '/' : path.slice(0, slash);
}

/** Reads all bytes of a small file. */
export function readWholeFile(disk: Disk, path: string): Uint8Array<ArrayBuffer> | DiskError {
  const file = disk.open(path, 'read');
  if (file instanceof DiskError) return file;
  const bytes = readAll(file);
  file.close();
  return bytes;
}

function readAll(file: File): Uint8Array<ArrayBuffer> | DiskError {
  const size = file.size();
  if (size instanceof DiskError) return size;
  const bytes = new Uint8Array(size);
  const got = file.read(bytes, 0, size, 0);
  if (got instanceof DiskError) return got;
  return got === size ? bytes : bytes.slice(0, got);
}

/** Writes all of `bytes` at `position`, and continues after short writes. */
export function writeFully(file: File, bytes: Uint8Array, position: number): DiskError | null {
  let written = 0;
  while (written < bytes.length) {
    const view = written === 0 ? bytes : bytes.subarray(written);
    const result = file.write([view], position + written);
    if (result instanceof DiskError) return result;
    if (result === 0) return new DiskError('EIO', 'write', file.path);
    written += result;
  }
  return null;
}

/** Does the same from the beginning of the file, in the disk's thread pool. */
export function writeFullyLater(file: File, bytes: Uint8Array, done: Done, written = 0): void {
  if (written === bytes.length) return done(null);
  file.writeLater([bytes.subarray(written)], written, (result) => {
    if (result instanceof DiskError) done(result);
    else if (result === 0) done(new DiskError('EIO', 'write', file.path));
    else writeFullyLater(file, bytes, done, written + result);
  });
}

/**
 * Gives a file exactly these contents, and creates it if it is missing. Skips the write when the file already has them,
 * which is the usual case for files that are rebuilt after a crash. The write is not synced, and a crash may leave it
 * torn.
 */
export function overwriteFile(disk: Disk, path: string, bytes: Uint8Array): DiskError | null {
  const file = disk.open(path, 'write');
  if (file instanceof DiskError) return file;
  const isSame = holds(file, bytes);
  const error =
    isSame instanceof DiskError ? isSame : isSame ? null : (file.truncate(bytes.length) ?? writeFully(file, bytes, 0));
  file.close();
  return error;
}

export function areSame(left: Uint8Array, right: Uint8Array): boolean {
  if (left.length !== right.length) return false;
  for (let at = 0; at < left.length; at++) if (left[at] !== right[at]) return false;
  return true;
}

function holds(file: File, bytes: Uint8Array): boolean | DiskError {
  const size = file.size();
  if (size instanceof DiskError) return size;
  if (size !== bytes.length) return false;
  if (size === 0) return true;
  const found = new Uint8Array(size);
  const got = file.read(found, 0, size, 0);
  return got instanceof DiskError ? got : areSame(found, bytes);
}

/**
 * Replaces the contents of a file atomically: after a crash the file has either its old or its new contents, whole.
 * Writes a temporary file, syncs it, renames it and syncs the directory. Blocks, so it is for start, stop and the
 * control thread.
 */
export function replaceFile(disk: Disk, path: string, bytes: Uint8Array): DiskError | null {
  const temporary = path + temporarySuffix;
  const file = disk.open(temporary, 'write');
  if (file instanceof DiskError) return file;
  const error = file.truncate(0) ?? writeFully(file, bytes, 0) ?? file.sync();
  file.close();
  if (error !== null) return error;
  return disk.rename(temporary, path) ?? disk.syncDirectory(directoryOf(path));
}

/**
 * Does the same without blocking on the syncs. `done` gets null when the new contents are on stable storage. If the
 * file cannot be written, `done` may be called at once.
 *
 * @param write `writeFullyLater` if not even the write may block
 */
export function replaceFileLater(
  disk: Disk,
  path: string,
  bytes: Uint8Array,
  done: Done,
  write = (file: File, all: Uint8Array, written: Done): void => written(writeFully(file, all, 0)),
): void {
  const temporary = path + temporarySuffix;
  const file = disk.open(temporary, 'write');
  if (file instanceof DiskError) return done(file);
  const ended: Done = (error) => {
    file.close();
    const failure = error ?? disk.rename(temporary, path);
    if (failure !== null) return done(failure);
    disk.syncDirectoryLater(directoryOf(path), done);
  };
  const truncateError = file.truncate(0);
  if (truncateError !== null) return ended(truncateError);
  write(file, bytes, (error) => (error === null ? file.syncLater(ended) : ended(error)));
}

/**
 * Replaces a file again and again without blocking on the syncs, for a running shard. One replacement is in flight at a
 * time. If new contents arrive meanwhile, they wait, and only the latest of them are written.
 */
export class AtomicFile {
  readonly path: string;
  readonly #disk: Disk;
  #inFlight = false;
  #waiting: Uint8Array | null = null;
  readonly #ended: (error: DiskError | null) => void;

  /** `ended` gets null when the latest contents are on stable storage, or the error if they could not be written. */
  constructor(disk: Disk, path: string, ended: (error: DiskError | null) => void) {
    this.#disk = disk;
    this.path = path;
    this.#ended = ended;
  }

  get isIdle(): boolean {
    return !this.#inFlight;
  }

  replaceLater(bytes: Uint8Array): void {
    if (this.#inFlight) this.#waiting = bytes;
    else this.#begin(bytes);
  }

  /** Forgets the contents that wait. `ended` then tells only of the replacement in flight. */
  dropWaiting(): void {
    this.#waiting = null;
  }

  #begin(bytes: Uint8Array): void {
    this.#inFlight = true;
    replaceFileLater(this.#disk, this.path, bytes, (error) => {
      const waiting = this.#waiting;
      this.#inFlight = false;
      this.#waiting = null;
      if (waiting !== null) this.#begin(waiting);
      else this.#ended(error);
    });
  }
}

/** Like `Disk.exists`, but returns false after an error. For files whose mere presence permits or claims something. */
export function surelyExists(disk: Disk, path: string): boolean {
  return !(disk.identity(path) instanceof DiskError);
}

export function sizeOfFile(disk: Disk, path: string): number | DiskError {
  const file = disk.open(path, 'read');
  if (file instanceof DiskError) return file;
  const size = file.size();
  file.close();
  return size;
}
