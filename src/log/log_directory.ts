import type { Disk, File } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import { HEADER_UP_TO_MAGIC, magicOf, sizeOf } from '../protocol/record_batch.ts';
import { minimumBatchBytes } from './batch_header.ts';
import { readOffsetCheckpoint } from './checkpoint_file.ts';
import type { OffsetCheckpointName, PartitionOffsets } from './checkpoint_file.ts';
import { parseDirectoryName } from './directory_name.ts';
import type { DirectoryState } from './directory_name.ts';
import { LogFailure } from './log_failure.ts';
import { baseOffsetOf, swapSuffix } from './segment_names.ts';

/**
 * Returns the names of the partition directories in a log directory that have this state, sorted. A symbolic link whose
 * disk is not mounted counts too, because its partition must not start again without records. Blocks.
 */
export function partitionDirectories(
  disk: Disk,
  logDirectoryPath: string,
  state: DirectoryState,
): string[] | DiskError {
  const entries = disk.list(logDirectoryPath);
  if (entries instanceof DiskError) return entries;
  return entries
    .filter(({ name }) => parseDirectoryName(name)?.state === state)
    .filter(({ name, isDirectory }) => isDirectory || disk.brokenLinkTarget(`${logDirectoryPath}/${name}`) !== null)
    .map(({ name }) => name);
}

/** Returns the cause and the remedy if `path` is a symbolic link that leads nowhere, else null. Blocks. */
export function describeBrokenLink(disk: Disk, path: string): string | null {
  const target = disk.brokenLinkTarget(path);
  if (target === null) return null;
  return (
    `it is a symbolic link to ${target}, which does not exist. Mount its disk or correct the link, and start the node ` +
    'again. Remove the link only if its files are lost for good'
  );
}

/** Creates the directory of a log, unless it exists. Blocks. */
export function makeLogDirectory(disk: Disk, directory: string): LogFailure | null {
  const error = disk.makeDirectory(directory);
  if (error === null) return null;
  const broken = describeBrokenLink(disk, directory);
  return broken === null ? LogFailure.ofDisk(error) : new LogFailure('refused', directory, broken);
}

/** Returns the names of the regular files in a directory, sorted. Blocks. */
export function fileNames(disk: Disk, directory: string): string[] | DiskError {
  const entries = disk.list(directory);
  if (entries instanceof DiskError) return entries;
  return entries.filter(({ isDirectory }) => !isDirectory).map(({ name }) => name);
}

/** Returns where a log ends if its recovery will keep no batch. Null if it may keep one, or a segment cannot be read. Blocks. */
export function endOfEmptyLog(disk: Disk, directory: string, recoveryPoint: number): number | null {
  const names = fileNames(disk, directory);
  if (names instanceof DiskError) return null;
  let end = 0;
  for (const name of names) {
    // After a crash, a compacted segment can still have the name that it had during the swap.
    const baseOffset = Math.max(baseOffsetOf(name, '.log'), baseOffsetOf(name, `.log${swapSuffix}`));
    if (baseOffset < 0) continue;
    const file = disk.open(`${directory}/${name}`, 'read');
    if (file instanceof DiskError) return null;
    const size = file.size();
    // Below the recovery point, damage takes the log offline, and nothing is cut off.
    const isEmpty =
      size === 0 || (typeof size === 'number' && baseOffset >= recoveryPoint && isFirstBatchTorn(file, size));
    file.close();
    if (!isEmpty) return null;
    end = Math.max(end, baseOffset);
  }
  return end;
}

/** Whether a segment begins with no whole batch. A power failure can keep the length of a file, and leave zeros in it. */
function isFirstBatchTorn(file: File, fileBytes: number): boolean {
  const header = new Uint8Array(HEADER_UP_TO_MAGIC);
  if (file.read(header, 0, header.length, 0) instanceof DiskError) return false;
  const view = new DataView(header.buffer);
  return sizeOf(view, 0) < minimumBatchBytes(magicOf(view, 0)) || sizeOf(view, 0) > fileBytes;
}

/** Contents of a log directory's checkpoints. */
export interface PartitionCheckpoints {
  readonly recoveryPoints: PartitionOffsets;
  readonly logStartOffsets: PartitionOffsets;
  readonly highWatermarks: PartitionOffsets;
  /** Up to where each log was compacted. Empty if the checkpoint is damaged: everything is then compacted again. */
  readonly cleanedOffsets: PartitionOffsets;
  /** Why the cleaner's checkpoint could not be read, or null. */
  readonly cleanerFailure: LogFailure | null;
  /**
   * Other checkpoints that could not be read. They count as empty: recovery then takes longer, and a log begins with its
   * first segment.
   */
  readonly failures: readonly LogFailure[];
}

/** Reads the checkpoints of a log directory. Blocks. */
export function readPartitionCheckpoints(disk: Disk, kernels: Kernels, logDirectoryPath: string): PartitionCheckpoints {
  const failures: LogFailure[] = [];
  const read = (name: OffsetCheckpointName): PartitionOffsets => {
    const offsets = readOffsetCheckpoint(disk, kernels, logDirectoryPath, name);
    if (!(offsets instanceof LogFailure)) return offsets;
    failures.push(offsets);
    return new Map();
  };
  const cleaned = readOffsetCheckpoint(disk, kernels, logDirectoryPath, 'cleaner-offset-checkpoint');
  return {
    recoveryPoints: read('recovery-point-offset-checkpoint'),
    logStartOffsets: read('log-start-offset-checkpoint'),
    highWatermarks: read('replication-offset-checkpoint'),
    cleanedOffsets: cleaned instanceof LogFailure ? new Map() : cleaned,
    cleanerFailure: cleaned instanceof LogFailure ? cleaned : null,
    failures,
  };
}
