import {
  chmodSync,
  closeSync,
  constants,
  fsync,
  fsyncSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  statfsSync,
  statSync,
  unlink,
  unlinkSync,
  utimesSync,
} from 'node:fs';
import type { Dirent } from 'node:fs';
import { release } from 'node:os';
import { dirname, join, resolve, sep } from 'node:path';

import { descriptorsForPartitions } from '../../base/descriptor_shares.ts';
import { volumeSpaceOf } from '../../base/volume_space.ts';
import { DiskError, type DirectoryEntry, type Disk, type DiskSpace, type OpenMode } from '../../port/disk.ts';
import type { ForeignFunctions } from '../foreign_functions.ts';
import { descriptorLimit, lowestFreeDescriptor } from '../network/descriptors.ts';
import { countNothing } from '../system_calls.ts';
import type { CountSystemCall } from '../system_calls.ts';
import { diskErrorOf } from './disk_error.ts';
import { closeQuietly, OpenFile, unbudgeted } from './file.ts';
import { supportsLargeFolios } from './large_folios.ts';
import { PoolBudget } from './pool_budget.ts';
import type { PoolBudgetMemory } from './pool_budget.ts';

export interface DiskOptions {
  /** Shared by all threads of the process. Allocated for exactly as many directories as `logDirs` has. */
  readonly poolBudget: PoolBudgetMemory;
  /** The log directories (`log.dirs`), in the same order on every thread. */
  readonly logDirs: readonly string[];
  /**
   * The directory of the metadata log (`…/__cluster_metadata-0`) or null. Its calls do not wait for the pool budget.
   */
  readonly metadataLogDirectory: string | null;
  readonly countSystemCall?: CountSystemCall;
  /** Without them, `File.reserve` does nothing. */
  readonly foreignFunctions?: ForeignFunctions | null;
}

/** Creates the disk of the calling thread, with the files of the operating system. */
export function createDisk(options: DiskOptions): Disk {
  return new SystemDisk(options);
}

const flags: Readonly<Record<OpenMode, number>> = {
  read: constants.O_RDONLY,
  write: constants.O_RDWR | constants.O_CREAT,
  create: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
};

class SystemDisk implements Disk {
  readonly #budget: PoolBudget;
  readonly #logDirs: readonly string[];
  readonly #metadataLogDirectory: string | null;
  readonly #count: CountSystemCall;
  readonly #foreign: ForeignFunctions | null;
  /** The system gives out the lowest free descriptor. So this one or a higher one means that only the reserve is left. */
  readonly #firstReserved = descriptorsForPartitions(descriptorLimit());
  /** True once this thread has got a descriptor of the reserve. Until then, it spares the system calls to check for that. */
  #hasMetReserve = false;

  constructor(options: DiskOptions) {
    this.#budget = new PoolBudget(options.poolBudget);
    this.#logDirs = options.logDirs.map((path) => resolve(path));
    this.#metadataLogDirectory = options.metadataLogDirectory === null ? null : resolve(options.metadataLogDirectory);
    this.#count = options.countSystemCall ?? countNothing;
    this.#foreign = options.foreignFunctions ?? null;
  }

  open(path: string, mode: OpenMode): OpenFile | DiskError {
    this.#count('open');
    if (this.#hasMetReserve && this.#isOfPartition(path) && lowestFreeDescriptor() >= this.#firstReserved) {
      return new DiskError('EMFILE', 'open', path);
    }
    try {
      const descriptor = openSync(path, flags[mode]);
      this.#hasMetReserve ||= descriptor >= this.#firstReserved;
      return new OpenFile(path, descriptor, this.#directoryOf, this.#budget, this.#count, this.#foreign);
    } catch (error) {
      return diskErrorOf(error, 'open', path);
    }
  }

  makeDirectory(path: string): DiskError | null {
    return this.#change('make directory', path, () => makeWithParents(resolve(path)));
  }

  makePrivate(path: string): DiskError | null {
    return this.#change('change the mode of', path, () => {
      if (!statSync(path).isDirectory()) return chmodSync(path, 0o600);
      chmodSync(path, 0o700);
      for (const entry of readdirSync(path, { withFileTypes: true })) {
        try {
          if (entry.isFile()) chmodSync(join(path, entry.name), 0o600);
        } catch (error) {
          // Another thread may rename or remove a file meanwhile.
          if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
        }
      }
    });
  }

  list(path: string): DirectoryEntry[] | DiskError {
    this.#count('directory');
    try {
      const entries: DirectoryEntry[] = [];
      for (const entry of readdirSync(path, { withFileTypes: true })) {
        entries.push({ name: entry.name, isDirectory: isDirectory(path, entry) });
      }
      return entries.sort((a, b) => (a.name < b.name ? -1 : 1));
    } catch (error) {
      return diskErrorOf(error, 'list', path);
    }
  }

  identity(path: string): string | DiskError {
    this.#count('directory');
    try {
      const { dev, ino } = statSync(path, { bigint: true });
      return `${dev}:${ino}`;
    } catch (error) {
      return diskErrorOf(error, 'find', path);
    }
  }

  modifiedMs(path: string): number | DiskError {
    this.#count('directory');
    try {
      return statSync(path).mtimeMs;
    } catch (error) {
      return diskErrorOf(error, 'find', path);
    }
  }

  setModifiedMs(path: string, timeMs: number): DiskError | null {
    return this.#change('change the time of', path, () => utimesSync(path, timeMs / 1000, timeMs / 1000));
  }

  space(path: string): DiskSpace | DiskError {
    this.#count('directory');
    try {
      return volumeSpaceOf(statfsSync(path));
    } catch (error) {
      return diskErrorOf(error, 'space', path);
    }
  }

  hasLargeFolios(path: string): boolean {
    this.#count('directory');
    try {
      return process.platform === 'linux' && supportsLargeFolios(statfsSync(path).type, release());
    } catch {
      return false;
    }
  }

  rename(from: string, to: string): DiskError | null {
    return this.#change('rename', from, () => renameSync(from, to));
  }

  link(existing: string, to: string): DiskError | null {
    return this.#change('link', to, () => linkSync(existing, to));
  }

  unlink(path: string): DiskError | null {
    return this.#change('unlink', path, () => unlinkSync(path));
  }

  unlinkLater(path: string, done: (error: DiskError | null) => void): void {
    const directory = this.#directoryOf(path);
    const start = (): void => {
      this.#count('directory');
      unlink(path, (error) => {
        if (directory !== unbudgeted) this.#budget.giveBack(directory, false);
        done(error === null ? null : diskErrorOf(error, 'unlink', path));
      });
    };
    if (directory === unbudgeted) start();
    else this.#budget.take(directory, false, start);
  }

  removeDirectory(path: string): DiskError | null {
    return this.#change('remove directory', path, () => rmdirSync(path));
  }

  syncDirectory(path: string): DiskError | null {
    // Windows cannot sync a directory. Its file system journals changes of names.
    if (process.platform === 'win32') return null;
    this.#count('fileSync');
    try {
      const descriptor = openSync(path, constants.O_RDONLY);
      try {
        fsyncSync(descriptor);
      } finally {
        closeSync(descriptor);
      }
      return null;
    } catch (error) {
      return diskErrorOf(error, 'sync directory', path);
    }
  }

  syncDirectoryLater(path: string, done: (error: DiskError | null) => void): void {
    if (process.platform === 'win32') {
      setImmediate(() => done(null));
      return;
    }
    const directory = this.#directoryOf(path);
    const end = (error: Error | null): void => {
      if (directory !== unbudgeted) this.#budget.giveBack(directory, true);
      done(error === null ? null : diskErrorOf(error, 'sync directory', path));
    };
    const start = (): void => {
      this.#count('fileSync');
      // Only the sync runs in the pool. Two more trips there would cost more than opening and closing do.
      try {
        const descriptor = openSync(path, constants.O_RDONLY);
        fsync(descriptor, (error) => {
          closeQuietly(descriptor);
          end(error);
        });
      } catch (error) {
        setImmediate(end, error as Error);
      }
    };
    if (directory === unbudgeted) start();
    else this.#budget.take(directory, true, start);
  }

  exists(path: string): boolean {
    this.#count('directory');
    try {
      return statSync(path, { throwIfNoEntry: false }) !== undefined;
    } catch (error) {
      return diskErrorOf(error, 'find', path).code !== 'ENOTDIR';
    }
  }

  brokenLinkTarget(path: string): string | null {
    this.#count('directory');
    try {
      const target = readlinkSync(resolve(path));
      return this.exists(path) ? null : target;
    } catch {
      return null;
    }
  }

  #change(operation: string, path: string, change: () => void): DiskError | null {
    this.#count('directory');
    try {
      change();
      return null;
    } catch (error) {
      return diskErrorOf(error, operation, path);
    }
  }

  #isOfPartition(path: string): boolean {
    return this.#logDirs[this.#directoryOf(path)] === resolve(path, '../..');
  }

  readonly #directoryOf = (path: string): number => {
    const absolute = resolve(path);
    if (this.#metadataLogDirectory !== null && isInside(absolute, this.#metadataLogDirectory)) return unbudgeted;
    const directory = this.#logDirs.findIndex((parent) => isInside(absolute, parent));
    return directory < 0 ? this.#budget.elsewhere : directory;
  };
}

/**
 * Creates a directory and its missing parents. The `recursive` option of Node's `mkdir` would loop forever if the
 * system reports ENOENT although the parent exists, as in /proc.
 */
function makeWithParents(path: string): void {
  if (isDirectoryAt(path)) return;
  try {
    mkdirSync(path);
  } catch (error) {
    // Another process may have created it in the meantime.
    if (isDirectoryAt(path)) return;
    const parent = dirname(path);
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || isDirectoryAt(parent)) throw error;
    makeWithParents(parent);
    makeWithParents(path);
  }
}

function isDirectoryAt(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}

function isInside(path: string, directory: string): boolean {
  return path.startsWith(directory) && (path.length === directory.length || path[directory.length] === sep);
}

/** Follows symbolic links, because administrators use them to move partitions to other disks. */
function isDirectory(parent: string, entry: Dirent): boolean {
  if (!entry.isSymbolicLink()) return entry.isDirectory();
  return isDirectoryAt(join(parent, entry.name));
}
