import type { IndexChecksum } from './transaction_index.ts';

/** What other threads must know about a segment to open and read its file. */
export interface PublishedSegment {
  readonly baseOffset: number;
  /** Changes when another file replaces this one under the same base offset. */
  readonly generation: number;
  /** Bytes of the file that hold committed batches. */
  readonly bytes: number;
  /** -1 if no batch has a timestamp. */
  readonly largestTimestamp: number;
  readonly aborted: IndexChecksum;
}

/**
 * What the owner of a log publishes for other threads in the partition's row. The partition, not the log, publishes the
 * log end offset, the watermarks and, after a commit, the size of the active segment.
 */
export interface LogPublication {
  /**
   * Raises and publishes `readEpoch`. Called before bytes that readers may be reading are cut off, replaced or removed.
   * Readers that began before discard what they have read.
   */
  raiseReadEpoch(): void;
  /**
   * Does the same, and publishes that the log has no segments until the next `publishSegments`. Called before files get
   * other contents under the same names, so that nobody opens them with the old list.
   */
  hideSegments(): void;
  /**
   * Publishes a new recovery point: everything below `offset` is on stable storage, its leader epochs included. Called
   * whenever it changes, whatever caused the sync, because control writes it to the checkpoint that a recovery begins
   * with.
   */
  setRecoveryPoint(offset: number): void;
  /**
   * Limits the log start offset in the checkpoint, because a truncation may let the log begin earlier than now, at
   * `offset` or later. Infinity ends the limit.
   */
  limitLogStart(offset: number): void;
  /**
   * Sets the number of aborted transactions in the log, and the checksum of those in the active segment. Takes effect with
   * the next publication.
   */
  setAbortedTransactions(count: number, active: IndexChecksum): void;
  /**
   * Publishes the list of segments, oldest first, together with the size of the active one, which is the last. Returns
   * false if shared memory has no space for the list; readers then keep the old one.
   */
  publishSegments(segments: readonly PublishedSegment[]): boolean;
  /**
   * Publishes a new log start offset, and that the `removed` oldest segments no longer exist. Both become visible
   * together: otherwise a consumer at a removed offset would silently continue with the first segment that is left. If
   * segments were removed, readers that began before discard what they have read. Needs no more shared memory, so it
   * always succeeds.
   */
  raiseLogStart(offset: number, removed: number): void;
}
