import type { Disk } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import { directoryOf, readWholeFile, replaceFile, replaceFileLater, writeFullyLater } from './atomic_file.ts';
import { compactedName } from './gap_marks.ts';
import { LogFailure } from './log_failure.ts';

/**
 * Format of the checkpoint files: a version, the number of lines that follow, and the lines.
 *
 *     0
 *     2
 *     segmented 0 120
 *     segmented 1 120
 */
const version = '0';

export function formatLines(lines: readonly string[]): string {
  let text = `${version}\n${lines.length}\n`;
  for (const line of lines) text += `${line}\n`;
  return text;
}

/** Returns the lines of a checkpoint, or null if the text is not a complete one. */
export function parseLines(text: string): string[] | null {
  const lines = text.split('\n');
  if (lines[0] !== version || lines.length < 2) return null;
  const count = parseCount(lines[1]!);
  // A write that was cut short leaves too few lines, or a last line without its newline.
  if (count < 0 || lines.length !== count + 3 || lines[count + 2] !== '') return null;
  return lines.slice(2, count + 2);
}

/** Parses a non-negative integer that consists of digits only. Returns -1 for anything else. */
export function parseCount(text: string): number {
  if (!/^\d{1,16}$/.test(text)) return -1;
  const value = Number(text);
  return Number.isSafeInteger(value) ? value : -1;
}

/** The checkpoint files of a log directory. Each holds one offset per partition, except the last: a leader epoch. */
export type OffsetCheckpointName =
  | 'recovery-point-offset-checkpoint'
  | 'log-start-offset-checkpoint'
  | 'replication-offset-checkpoint'
  | 'cleaner-offset-checkpoint'
  | 'millrace-replaced-checkpoint';

/** Offsets by the name of the partition's directory (`topic-3`). */
export type PartitionOffsets = ReadonlyMap<string, number>;

/**
 * Reads an offset checkpoint. A missing or empty file counts as one without entries. A damaged file is a failure of
 * kind `corrupt`. The caller can treat damaged recovery points as missing, because that only makes the recovery longer.
 */
export function readOffsetCheckpoint(
  disk: Disk,
  kernels: Kernels,
  logDirectoryPath: string,
  name: OffsetCheckpointName,
): PartitionOffsets | LogFailure {
  const path = `${logDirectoryPath}/${name}`;
  const bytes = readWholeFile(disk, path);
  if (bytes instanceof DiskError) return bytes.code === 'ENOENT' ? new Map() : LogFailure.ofDisk(bytes);
  // Apache Kafka creates these files when it starts and fills them later.
  if (bytes.length === 0) return new Map();
  const lines = parseLines(kernels.decodeText(bytes, 0, bytes.length));
  if (lines === null) return new LogFailure('corrupt', path, 'the checkpoint is incomplete or damaged');
  const offsets = new Map<string, number>();
  for (const line of lines) {
    const words = line.split(' ');
    const partition = parseCount(words[1] ?? '');
    const offset = parseCount(words[2] ?? '');
    if (words.length !== 3 || words[0] === '' || partition < 0 || offset < 0) {
      return new LogFailure('corrupt', path, 'a line does not have the form "topic partition offset"');
    }
    const directory = `${words[0]}-${partition}`;
    if (offsets.has(directory)) return new LogFailure('corrupt', path, `partition ${directory} is listed twice`);
    offsets.set(directory, offset);
  }
  return offsets;
}

/**
 * Returns whether a partition is or was compacted, so that gaps between its offsets are normal. The cleaner's
 * checkpoint lists such partitions. As in Apache Kafka, they stay there when `cleanup.policy` changes. A directory that
 * was copied from elsewhere has only its mark.
 */
export function wasCompacted(disk: Disk, kernels: Kernels, partitionDirectory: string): boolean | LogFailure {
  const cleanedOffset = readCleanedOffset(disk, kernels, partitionDirectory);
  if (cleanedOffset instanceof LogFailure) return cleanedOffset;
  return cleanedOffset >= 0 || disk.exists(`${partitionDirectory}/${compactedName}`);
}

/** Returns the offset of a partition in the cleaner's checkpoint, or -1 if it is not listed. */
export function readCleanedOffset(disk: Disk, kernels: Kernels, partitionDirectory: string): number | LogFailure {
  const offsets = readOffsetCheckpoint(disk, kernels, directoryOf(partitionDirectory), 'cleaner-offset-checkpoint');
  if (offsets instanceof LogFailure) return offsets;
  return offsets.get(partitionDirectory.slice(partitionDirectory.lastIndexOf('/') + 1)) ?? -1;
}

/** Replaces an offset checkpoint. Blocks until it is synced, so it is for the start. */
export function writeOffsetCheckpoint(
  disk: Disk,
  kernels: Kernels,
  logDirectoryPath: string,
  name: OffsetCheckpointName,
  offsets: PartitionOffsets,
): LogFailure | null {
  const error = replaceFile(disk, `${logDirectoryPath}/${name}`, kernels.encodeText(textOf(offsets)));
  return error === null ? null : LogFailure.ofDisk(error);
}

/** Does the same without blocking on the write and the syncs. Calls `done` once, at once or later. */
export function writeOffsetCheckpointLater(
  disk: Disk,
  kernels: Kernels,
  logDirectoryPath: string,
  name: OffsetCheckpointName,
  offsets: PartitionOffsets,
  done: (failure: LogFailure | null) => void,
): void {
  replaceFileLater(
    disk,
    `${logDirectoryPath}/${name}`,
    kernels.encodeText(textOf(offsets)),
    (error) => done(error === null ? null : LogFailure.ofDisk(error)),
    writeFullyLater,
  );
}

function textOf(offsets: PartitionOffsets): string {
  const lines: string[] = [];
  for (const [directory, offset] of offsets) {
    const dash = directory.lastIndexOf('-');
    lines.push(`${directory.slice(0, dash)} ${directory.slice(dash + 1)} ${offset}`);
  }
  return formatLines(lines);
}
