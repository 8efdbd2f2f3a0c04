import type { Disk } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import { readWholeFile, replaceFile } from './atomic_file.ts';
import { LogFailure } from './log_failure.ts';

/**
 * Marks a clean stop. Control writes this file last, when all logs of the log directory are closed and synced. The
 * next start renames it before it opens the first log for writing. If the file exists at the start, no log needs a
 * recovery.
 */
export const cleanShutdownName = '.kafka_cleanshutdown';
/**
 * The renamed marker. Its epoch shows whether the directory is an older copy, but only to a node that knows the
 * cluster's metadata. So it stays until a start has come that far.
 */
const retiredName = 'millrace-last-stop';
/**
 * An empty file that exists while the node runs, and so in every backup from that time. Beside the marker, it shows that such a
 * backup may have been copied over the directory.
 */
const runningName = 'millrace-running';

export interface CleanShutdown {
  /** True if the marker file exists. */
  readonly isClean: boolean;
  /**
   * Epoch of the broker that stopped, from the marker or else from the renamed one; -1 if it is unknown. With it a
   * controller can tell that no records were lost (KIP-966).
   */
  readonly brokerEpoch: number;
}

/**
 * Reads the marker. A marker with an unknown version or with unreadable contents still means a clean stop, but the
 * broker epoch is then unknown.
 */
export function readCleanShutdown(disk: Disk, kernels: Kernels, logDirectoryPath: string): CleanShutdown | LogFailure {
  for (const name of [cleanShutdownName, retiredName]) {
    const bytes = readWholeFile(disk, `${logDirectoryPath}/${name}`);
    if (bytes instanceof DiskError) {
      if (bytes.code === 'ENOENT') continue;
      return LogFailure.ofDisk(bytes);
    }
    const text = kernels.decodeText(bytes, 0, bytes.length);
    const match = /^\s*\{\s*"version"\s*:\s*0\s*,\s*"brokerEpoch"\s*:\s*(-?\d{1,15})\s*\}\s*$/.exec(text);
    return { isClean: name === cleanShutdownName, brokerEpoch: match === null ? -1 : Number(match[1]) };
  }
  return { isClean: false, brokerEpoch: -1 };
}

export function writeCleanShutdown(
  disk: Disk,
  kernels: Kernels,
  logDirectoryPath: string,
  brokerEpoch: number,
): LogFailure | null {
  const text = `{"version":0,"brokerEpoch":${brokerEpoch}}`;
  const unremoved = disk.unlink(`${logDirectoryPath}/${runningName}`);
  if (unremoved !== null && unremoved.code !== 'ENOENT') return LogFailure.ofDisk(unremoved);
  const error = replaceFile(disk, `${logDirectoryPath}/${cleanShutdownName}`, kernels.encodeText(text));
  return error === null ? null : LogFailure.ofDisk(error);
}

/** Returns an error if the file cannot be created. It is only a hint, so it is not synced. */
export function markRunning(disk: Disk, logDirectoryPath: string): DiskError | null {
  const file = disk.open(`${logDirectoryPath}/${runningName}`, 'write');
  if (file instanceof DiskError) return file;
  file.close();
  return null;
}

export function isMarkedRunning(disk: Disk, logDirectoryPath: string): boolean {
  return disk.exists(`${logDirectoryPath}/${runningName}`);
}

/** Renames the marker and syncs the directory. After that its logs may be written. */
export function retireCleanShutdown(disk: Disk, logDirectoryPath: string): LogFailure | null {
  const error = disk.rename(`${logDirectoryPath}/${cleanShutdownName}`, `${logDirectoryPath}/${retiredName}`);
  if (error !== null) return error.code === 'ENOENT' ? null : LogFailure.ofDisk(error);
  const syncError = disk.syncDirectory(logDirectoryPath);
  return syncError === null ? null : LogFailure.ofDisk(syncError);
}

/** Removes the renamed marker, and syncs the directory in the background. `failed` is called only after an error. */
export function forgetCleanShutdown(disk: Disk, logDirectoryPath: string, failed: (error: DiskError) => void): void {
  const error = disk.unlink(`${logDirectoryPath}/${retiredName}`);
  if (error !== null) return error.code === 'ENOENT' ? undefined : failed(error);
  disk.syncDirectoryLater(logDirectoryPath, (syncError) => {
    if (syncError !== null) failed(syncError);
  });
}
