import { viewOf } from '../base/bytes.ts';
import { DiskError, type Disk, type File } from '../port/disk.ts';
import { sizeOf } from '../protocol/record_batch.ts';
import { directoryOf, surelyExists, writeFully } from './atomic_file.ts';
import { headerBytesMax, isPlausibleHeader } from './batch_header.ts';
import type { BatchScanner } from './batch_scanner.ts';
import { parseDirectoryName } from './directory_name.ts';
import { removeDirectoryTree } from './log_deletion.ts';
import { LogFailure } from './log_failure.ts';
import type { LogOpeningOptions } from './log_opening_options.ts';
import { partitionMetadataName } from './partition_metadata.ts';
import { segmentFileName, segmentPath } from './segment_names.ts';
import { beginSetAside, setAsidePath } from './set_aside_directory.ts';

/** The warning for a log whose `RecoveryReport` has `setAside`. */
export const SALVAGED =
  'a log was cut at a damaged batch or a missing segment; the valid batches behind it may have been acknowledged, so ' +
  'they were set aside, and the command prints them';

/** The end of a segment that a recovery is about to remove, or all of it. */
export interface RemovedPart {
  readonly baseOffset: number;
  readonly position: number;
  /** The offset that is expected at `position`. The copy is named after it. */
  readonly offset: number;
  /** False for the segment that is cut, because a hard link would be cut with it. */
  readonly isDropped: boolean;
}

/**
 * Sets aside what a recovery removes from a log, if there are valid batches in it. They cannot stay, because a power
 * failure may have torn the batch before them. But the recovery point can be old or lost, so they may as well have been
 * synced and acknowledged long ago. A torn tail without a valid batch is only read.
 */
export class RecoverySalvage {
  /** The directory with the saved files, or null as long as there are none. */
  directory: string | null = null;
  readonly #options: LogOpeningOptions;
  readonly #scanner: BatchScanner;

  constructor(options: LogOpeningOptions, scanner: BatchScanner) {
    this.#options = options;
    this.#scanner = scanner;
  }

  /** Returns null when the parts may be removed. Blocks. */
  save(parts: readonly RemovedPart[]): LogFailure | null {
    const { disk, directory } = this.#options;
    const valuable: RemovedPart[] = [];
    for (const part of parts) {
      const path = segmentPath(directory, part.baseOffset, '.log');
      const found = withFile(disk, path, (file, size) => hasValidBatch(this.#scanner, file, part.position, size));
      if (found instanceof DiskError) return LogFailure.ofDisk(found);
      if (found) valuable.push(part);
    }
    if (valuable.length === 0) return null;
    const error = this.directory === null ? this.#begin(valuable) : this.#add(valuable, this.directory);
    if (error === null) return null;
    const failure = LogFailure.ofDisk(error);
    if (!failure.isNoSpace) return failure;
    // As an error of the disk, this would be tried again and again, and each attempt would fill the disk.
    const detail =
      'the log is damaged, and there is no space to set aside the valid batches behind the damage. ' +
      'They are kept. Make space on the disk, and start the node again';
    return new LogFailure('refused', directory, detail);
  }

  /** Creates the directory, which gets its final name when the first parts are in it. */
  #begin(parts: readonly RemovedPart[]): DiskError | null {
    const { disk, clock, directory, config } = this.#options;
    const { topic, partition } = parseDirectoryName(directory.slice(directory.lastIndexOf('/') + 1))!;
    const pathOf = (state: 'future' | 'stray', id: number): string =>
      setAsidePath({ directory, topic, partition }, state, id.toString(16).padStart(32, '0'));
    let id = Math.floor(clock.wallMs());
    while (surelyExists(disk, pathOf('stray', id))) id++;
    const [unfinished, finished] = [pathOf('future', 0), pathOf('stray', id)];
    const parent = directoryOf(finished);
    const topicId = `${directory}/${partitionMetadataName}`;
    const error =
      beginSetAside(disk, unfinished) ??
      // The log of a quorum can contain verifiers of secrets.
      (config.isOfTopic ? null : disk.makePrivate(unfinished)) ??
      (disk.exists(topicId) ? copy(disk, topicId, 0, `${unfinished}/${partitionMetadataName}`) : null) ??
      this.#add(parts, unfinished) ??
      disk.syncDirectory(directoryOf(parent)) ??
      disk.rename(unfinished, finished);
    if (error === null) this.directory = finished;
    else removeDirectoryTree(disk, unfinished);
    return error ?? disk.syncDirectory(parent);
  }

  #add(parts: readonly RemovedPart[], target: string): DiskError | null {
    const { disk, directory } = this.#options;
    for (const { baseOffset, position, offset, isDropped } of parts) {
      const source = segmentPath(directory, baseOffset, '.log');
      // Two parts have the same offset only if the segments overlap.
      let name = offset;
      while (surelyExists(disk, `${target}/${segmentFileName(name, '.log')}`)) name++;
      const path = `${target}/${segmentFileName(name, '.log')}`;
      const isLinked = isDropped && disk.link(source, path) === null;
      const error = isLinked
        ? withFile(disk, path, (file) => file.sync(), 'write')
        : copy(disk, source, position, path);
      if (error !== null) return error;
    }
    return disk.syncDirectory(target);
  }
}

/** Returns whether a batch with the right checksum begins anywhere in `[from, size)` of the file. */
export function hasValidBatch(scanner: BatchScanner, file: File, from: number, size: number): boolean | DiskError {
  const bytes = new Uint8Array(Math.min(size - from, PIECE_BYTES + headerBytesMax));
  const view = viewOf(bytes);
  let effort = 0;
  for (let start = from; start < size; start += PIECE_BYTES) {
    const got = file.read(bytes, 0, Math.min(bytes.length, size - start), start);
    if (got instanceof DiskError) return got;
    if (isZero(view, got)) continue;
    for (let at = 0; at < Math.min(got, PIECE_BYTES); at++) {
      // Any offset will do: no checksum covers it, so the batch before may be the one whose offset is wrong.
      if (!isPlausibleHeader(view, at, got - at, size - start - at, 0)) continue;
      const batchBytes = sizeOf(view, at);
      scanner.begin(file, start + at, start + at + batchBytes, 0, 0);
      if (scanner.next()) return true;
      if (scanner.error !== null) return scanner.error;
      // Values can be full of bytes that look like headers. A needless copy is then cheaper than the search.
      effort += batchBytes;
      if (effort > SEARCH_BYTES_MAX) return true;
    }
  }
  return false;
}

/** With `log.preallocate`, Apache Kafka leaves up to a whole segment of zeros. */
function isZero(view: DataView, length: number): boolean {
  for (let at = 0; at + 4 <= length; at += 4) if (view.getInt32(at) !== 0) return false;
  return true;
}

/** Copies a file from `position` on, and syncs the copy. Leaves nothing if that fails. */
function copy(disk: Disk, source: string, position: number, path: string): DiskError | null {
  const error = withFile(disk, source, (file, size) => {
    const space = disk.space(directoryOf(path));
    if (!(space instanceof DiskError) && size - position > Math.max(space.usableBytes, TRIED_BYTES_MAX)) {
      return new DiskError('ENOSPC', 'write', path);
    }
    const piece = new Uint8Array(Math.min(PIECE_BYTES, size - position));
    const fill = (target: File): DiskError | null => {
      for (let at = position; at < size; at += piece.length) {
        const got = file.read(piece, 0, Math.min(piece.length, size - at), at);
        const failure = got instanceof DiskError ? got : writeFully(target, piece.subarray(0, got), at - position);
        if (failure !== null) return failure;
      }
      return target.sync();
    };
    return withFile(disk, path, fill, 'write');
  });
  if (error !== null) disk.unlink(path);
  return error;
}

function withFile<Result>(
  disk: Disk,
  path: string,
  use: (file: File, size: number) => Result,
  mode: 'read' | 'write' = 'read',
): Result | DiskError {
  const file = disk.open(path, mode);
  if (file instanceof DiskError) return file;
  const size = file.size();
  const result = size instanceof DiskError ? size : use(file, size);
  file.close();
  return result;
}

const PIECE_BYTES = 256 * 1024;
/** A small copy is tried whatever the volume reports, because that can leave out reserved blocks and compression. */
const TRIED_BYTES_MAX = 1024 * 1024;
const SEARCH_BYTES_MAX = 256 * 1024 * 1024;
