import { realpathSync, statSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';

import { diskErrorOf } from './disk/disk_error.ts';
import { LockedFile, lockLikeKafka } from './kafka_lock.ts';
import { holderOfAbstractSocket } from './kernel_locks.ts';

/** The lock that this process holds on a log directory. */
export interface DirectoryLock {
  release(): void;
}

export interface DirectoryTaken {
  readonly path: string;
  /** Error message for the administrator. Names the process that holds the directory, if it is known. */
  readonly message: string;
}

/** The file that Apache Kafka locks in each log directory. */
const lockFileOfKafka = '.lock';

/**
 * Locks an existing log directory for this process, so that neither another Millrace nor Apache Kafka opens its logs.
 * The kernel releases the locks when the process ends, even after a crash.
 *
 * There are two locks. The first one is seen by every version of Millrace. On Linux it is an abstract Unix socket that
 * is named after the directory's device and inode, so that two paths to one directory give the same lock. On other
 * systems it is a file with the process's id and start time.
 *
 * The second one is Kafka's lock on the file `.lock`. It also works between containers that share a volume.
 * Containers with separate networks cannot see each other's abstract sockets, so the first lock does not work there.
 */
export async function holdLogDir(path: string): Promise<DirectoryLock | DirectoryTaken> {
  try {
    const directory = realpathSync(path);
    const own = await (process.platform === 'linux'
      ? holdByAbstractSocket(path, directory)
      : holdByFile(path, directory));
    if ('message' in own) return own;
    const kafka = lockLikeKafka(join(directory, lockFileOfKafka));
    if (kafka instanceof LockedFile) {
      own.release();
      const who = kafka.holder === null ? 'a program in another container' : `process ${kafka.holder}`;
      return inUse(path, `${who} holds the lock on its file ${lockFileOfKafka}, as a running Apache Kafka does`);
    }
    return {
      release: () => {
        kafka?.release();
        own.release();
      },
    };
  } catch (error) {
    return notLocked(path, diskErrorOf(error, 'lock', path).code);
  }
}

async function holdByFile(path: string, directory: string): Promise<DirectoryLock | DirectoryTaken> {
  const { holdByPidFile } = await import('./pid_file.ts');
  const held = holdByPidFile(directory);
  return typeof held === 'number' ? inUseByMillrace(path, held) : held;
}

/** `holder` is null if /proc does not show the process. */
function inUseByMillrace(path: string, holder: number | null): DirectoryTaken {
  if (holder === process.pid) {
    const message = `Cannot use log directory ${path}: this process uses it already, perhaps under another path.`;
    return { path, message: `${message} Configure each directory only once.` };
  }
  const who = holder === null ? 'a process that is just ending, or one of another user' : `process ${holder}`;
  return inUse(path, `another Millrace (${who}) uses it`);
}

function inUse(path: string, by: string): DirectoryTaken {
  const advice = 'Stop that process, or choose another directory with --data-dir or log.dirs.';
  return { path, message: `Cannot use log directory ${path}: ${by}. ${advice}` };
}

function notLocked(path: string, reason: string): DirectoryTaken {
  const advice = 'Choose another directory with --data-dir or log.dirs.';
  return { path, message: `Cannot lock log directory ${path}: ${reason}. ${advice}` };
}

function holdByAbstractSocket(path: string, directory: string): Promise<DirectoryLock | DirectoryTaken> {
  const { dev, ino } = statSync(directory, { bigint: true });
  const name = `millrace-data-directory-${dev}-${ino}`;
  return new Promise((resolve) => {
    const server = net.createServer((socket) => socket.destroy());
    server.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EADDRINUSE') {
        resolve(notLocked(path, error.message));
        return;
      }
      resolve(inUseByMillrace(path, holderOfAbstractSocket(name)));
    });
    server.once('listening', () => {
      server.unref();
      resolve({ release: () => server.close() });
    });
    server.listen(`\0${name}`);
  });
}
