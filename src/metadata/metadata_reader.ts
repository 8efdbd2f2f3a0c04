import { segmentPath } from '../log/segment_names.ts';
import type { Disk } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import { BatchFile, messageOf } from './batch_file.ts';
import { noSink, type MetadataSink } from './batch_records.ts';
import { ZERO_CHECKPOINT, type SnapshotId } from './snapshot_files.ts';
import { readSnapshot } from './snapshot_reader.ts';

/** A snapshot of the metadata, and the position in the log after it. Plain data. */
export interface MetadataPosition {
  /** Null to read the log from its first record. */
  readonly snapshot: SnapshotId | null;
  /** Base offset of the segment that contains the first record after the snapshot. */
  readonly segmentBaseOffset: number;
  /** Byte position of that record in its segment. */
  readonly segmentPosition: number;
}

/** Where a thread or task starts to read the metadata. Plain data. */
export interface MetadataStart extends MetadataPosition {
  /** Directory of the metadata log, `…/__cluster_metadata-0`. */
  readonly directory: string;
}

/**
 * Reads the metadata: first a snapshot, then the segments after it, up to an offset that the caller knows to be
 * committed. All threads use this class, and so does the task that makes snapshots.
 *
 * There are no gaps between segments. So the next offset gives the name of the next segment, and no directory is
 * listed.
 */
export class MetadataReader {
  /** Offset after the last record that was passed on; 0 until the snapshot was read. */
  nextOffset: number;
  /** Leader epoch and timestamp of the last batch that was read; -1 before the first one. */
  leaderEpoch: number;
  timestampMs = -1;
  /** Size of all batches that were read from segments. */
  bytesRead = 0;
  readonly #disk: Disk;
  readonly #kernels: Kernels;
  #start: MetadataStart;
  #hasSnapshot: boolean;
  #segmentBaseOffset: number;
  #file: BatchFile | null = null;

  constructor(disk: Disk, kernels: Kernels, start: MetadataStart) {
    this.#disk = disk;
    this.#kernels = kernels;
    this.#start = start;
    this.#hasSnapshot = start.snapshot === null;
    this.#segmentBaseOffset = start.segmentBaseOffset;
    this.nextOffset = start.snapshot === null ? start.segmentBaseOffset : 0;
    this.leaderEpoch = start.snapshot?.epoch ?? -1;
  }

  /**
   * Passes on all records below `endOffset`, which must be the end of a batch. Returns null, or an error message. After
   * an error the thread must stop, because it does not know the state of the cluster.
   */
  readTo(endOffset: number, sink: MetadataSink): string | null {
    return this.readSnapshot(sink) ?? this.#readSegments(endOffset, sink);
  }

  /** Returns the start for another reader that uses `snapshot`, which must end at `nextOffset`. */
  startAfter(snapshot: SnapshotId): MetadataStart {
    const { directory, segmentPosition } = this.#start;
    return {
      directory,
      snapshot,
      segmentBaseOffset: this.#segmentBaseOffset,
      segmentPosition: this.#file?.position ?? segmentPosition,
    };
  }

  /** Continues at another position in the log. The record there must have `nextOffset`. */
  moveTo(start: MetadataStart): void {
    this.close();
    this.#start = start;
    this.#segmentBaseOffset = start.segmentBaseOffset;
  }

  close(): void {
    this.#file?.close();
    this.#file = null;
  }

  /** Passes on the records of the snapshot, unless that has happened already. Returns like `readTo`. */
  readSnapshot(sink: MetadataSink): string | null {
    if (this.#hasSnapshot) return null;
    const snapshot = this.#start.snapshot!;
    const isZeroCheckpoint = snapshot.endOffset === ZERO_CHECKPOINT.endOffset;
    const state: MetadataSink = isZeroCheckpoint ? { ...noSink, control: (...given) => sink.control(...given) } : sink;
    const facts = readSnapshot(this.#disk, this.#kernels, this.#start.directory, snapshot, state);
    if (typeof facts === 'string') return facts;
    this.#hasSnapshot = true;
    this.nextOffset = snapshot.endOffset;
    this.timestampMs = facts.lastContainedTimestampMs;
    return null;
  }

  #readSegments(endOffset: number, sink: MetadataSink): string | null {
    while (this.nextOffset < endOffset) {
      const problem = this.#readSegment(endOffset, sink);
      if (problem !== null) return problem;
    }
    return this.nextOffset === endOffset ? null : `no batch ends at the committed offset ${endOffset}`;
  }

  /** Reads up to the end of the current segment, or up to `endOffset`. */
  #readSegment(endOffset: number, sink: MetadataSink): string | null {
    const file = this.#file ?? this.#open();
    if (file instanceof DiskError) return file.toString();
    this.#file = file;
    const from = file.position;
    const outcome = file.readTo(endOffset, sink);
    this.bytesRead += file.position - from;
    if (file.position > from) {
      this.nextOffset = file.nextOffset;
      this.leaderEpoch = file.leaderEpoch;
      this.timestampMs = file.timestampMs;
    }
    if (outcome === 'limit') return null;
    if (outcome !== 'end') return messageOf(file, outcome);
    return this.#openNext(file, endOffset);
  }

  #open(): BatchFile | DiskError {
    const { directory, segmentBaseOffset, segmentPosition } = this.#start;
    const path = segmentPath(directory, segmentBaseOffset, '.log');
    for (let attempts = 1; ; attempts++) {
      const file = BatchFile.open(this.#disk, this.#kernels, path, segmentPosition, this.nextOffset);
      if (file instanceof BatchFile || !file.isOfDescriptors || attempts === OPEN_ATTEMPTS_MAX) return file;
    }
  }

  /** Opens the next segment, whose base offset is `nextOffset`. */
  #openNext(file: BatchFile, endOffset: number): string | null {
    const path = segmentPath(this.#start.directory, this.nextOffset, '.log');
    // The current segment is empty if the next one would have the same name. Then it is the last one.
    const next = path === file.path ? null : BatchFile.open(this.#disk, this.#kernels, path, 0, this.nextOffset);
    if (next instanceof DiskError && next.isOfDescriptors) {
      // Closing the finished segment frees a descriptor for the next read.
      this.moveTo({ ...this.#start, segmentBaseOffset: this.nextOffset, segmentPosition: 0 });
      return null;
    }
    if (!(next instanceof BatchFile)) {
      const why = next === null ? '' : ` (${next.toString()})`;
      return `${file.path} ends before the committed offset ${endOffset}${why}`;
    }
    file.close();
    this.#file = next;
    this.#segmentBaseOffset = this.nextOffset;
    return null;
  }
}

/** Other threads take the last descriptor for a moment. The reader cannot wait for a later turn, and a failure ends the node. */
const OPEN_ATTEMPTS_MAX = 1000;
