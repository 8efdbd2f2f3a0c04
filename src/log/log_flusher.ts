import type { Disk, File } from '../port/disk.ts';
import { DiskError } from '../port/disk.ts';
import { directoryOf } from './atomic_file.ts';
import { LogFailure } from './log_failure.ts';
import { segmentPath } from './segment_names.ts';

type FlushDone = (failure: LogFailure | null) => void;

/** What the flusher needs from its log. */
export interface FlushSource {
  readonly logEndOffset: number;
  /** File of the active segment. */
  readonly file: File;
  /**
   * Called when everything below `offset` is synced. The log raises its recovery point, unless it has failed for good.
   */
  flushed(offset: number): void;
  syncFailed(error: DiskError): LogFailure;
}

/**
 * A closed segment that was not synced since. Its file stays open until then if descriptors allow, because the kernel
 * can forget the write error of a file that nobody has open. Otherwise the file is opened when its turn comes.
 */
interface ClosedSegment {
  readonly baseOffset: number;
  readonly endOffset: number;
  /** Paths of the files that are synced together with the segment: its indexes and its producer state. */
  readonly companions: readonly string[];
  file: File | null;
  /** True if the segment has left the log. Only the producer state at its end remains to be synced. */
  readonly isRemoved?: true;
}

/**
 * Brings a log to stable storage, oldest bytes first, with one sync at a time:
 *
 *     closed segments (log, indexes, producers) ─► their names ─► active segment's log ─► recovery point ─► done
 *
 * Flushes requested while one is running share the next one. The active segment's indexes are not synced, because they
 * are rebuilt after a crash. If no file descriptor is free, the flush is postponed: its callers get that failure, and
 * the next flush syncs what this one could not.
 */
export class LogFlusher {
  /** True if the log was truncated and no flush has completed since. */
  isTruncated = false;
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #source: FlushSource;
  readonly #closed: ClosedSegment[] = [];
  #waiting: FlushDone[] = [];
  #serving: FlushDone[] = [];
  #isRunning = false;
  #isStopped = false;
  /** True if files were created, renamed or removed and the directory was not synced since. */
  #hasNewNames = false;
  #hasNewDirectory = false;
  /** The running flush syncs everything below this offset. */
  #target = 0;
  /** The file that was active when the flush began. If the log was rolled since, it now belongs to a closed segment. */
  #activeFile: File | null = null;
  /** True while the log is being truncated. No flush begins. */
  #isPaused = false;
  /** True if the log was truncated during the running flush. */
  #isStale = false;

  constructor(disk: Disk, directory: string, source: FlushSource) {
    this.#disk = disk;
    this.#directory = directory;
    this.#source = source;
  }

  /** Notes that file names changed. `ofDirectory` is true if the log's own directory is new as well. */
  namesChanged(ofDirectory = false): void {
    this.#hasNewNames = true;
    if (ofDirectory) this.#hasNewDirectory = true;
  }

  /**
   * Adds a segment that was found while opening the log and may not be synced to its end. Called in ascending order.
   */
  foundUnsynced(baseOffset: number, endOffset: number, companions: readonly string[]): void {
    this.#closed.push({ baseOffset, endOffset, companions: this.#companionsOf(baseOffset, companions), file: null });
  }

  /** Adds a segment that was just closed, and syncs it, together with the name of its successor. */
  segmentClosed(baseOffset: number, endOffset: number, companions: readonly string[], file: File): void {
    const segment = { baseOffset, endOffset, companions: this.#companionsOf(baseOffset, companions), file };
    this.#closed.push(segment);
    if (this.#closed.length > OPEN_SEGMENTS_MAX && file !== this.#activeFile) release(segment);
    this.#hasNewNames = true;
    if (!this.#isRunning) this.#run();
  }

  /** Begins no further sync until `resume`, because the log is being truncated. */
  pause(): void {
    this.#isPaused = true;
    this.#isStale = this.#isRunning;
  }

  /** Goes on after a truncation. A flush that it has interrupted starts over, because the files have changed. */
  resume(): void {
    this.#isPaused = false;
    if (!this.#isRunning && !this.#isStopped) this.#runAgain();
  }

  flush(done: FlushDone): void {
    this.#waiting.push(done);
    if (!this.#isRunning) this.#run();
  }

  /**
   * Adjusts to a truncated log, whose active segment now begins at `baseOffset`. The log has opened its file anew, if it
   * was a closed segment before.
   */
  truncated(baseOffset: number): void {
    this.isTruncated = true;
    this.#hasNewNames = true;
    this.#activeFile = null;
    for (let index = this.#closed.length - 1; index >= 0; index--) {
      if (this.#closed[index]!.baseOffset >= baseOffset) this.#closed.splice(index, 1)[0]!.file?.close();
    }
  }

  /**
   * Drops closed segments that were removed from the log or replaced by synced ones. Their producer snapshots are still
   * synced, because no replay can rebuild them now.
   */
  removed(baseOffsets: readonly number[]): void {
    for (const [index, { baseOffset, endOffset, companions, file }] of this.#closed.entries()) {
      if (!baseOffsets.includes(baseOffset)) continue;
      const snapshots = companions.filter((path) => path.endsWith('.snapshot'));
      this.#closed[index] = { baseOffset, endOffset, companions: snapshots, file: null, isRemoved: true };
      if (file !== null && this.#activeFile === file) this.#activeFile = null;
      file?.close();
    }
  }

  /** Syncs all closed segments and the file names. Blocks. For a clean stop. */
  syncNow(): DiskError | null {
    for (const segment of this.#closed) {
      const wasOpen = segment.file !== null;
      const file = this.#open(segment);
      const error = file instanceof DiskError ? file : (file?.sync() ?? this.#syncPathsNow(this.#remaining(segment)));
      if (!wasOpen) release(segment);
      if (error !== null) return error;
    }
    const error = this.#hasNewDirectory ? this.#disk.syncDirectory(directoryOf(this.#directory)) : null;
    return error ?? this.#disk.syncDirectory(this.#directory);
  }

  /**
   * Syncs everything, including the active segment. Blocks. A running flush continues; it finds its data already
   * synced.
   */
  syncAllNow(): DiskError | null {
    if (this.#isRunning || this.#hasNewNames || this.#closed.length > 0) {
      const error = this.syncNow();
      if (error !== null) return error;
      if (!this.#isRunning) this.#allNamesSynced();
    }
    const error = this.#source.file.sync();
    if (error === null && !this.#isRunning) this.isTruncated = false;
    return error;
  }

  #allNamesSynced(): void {
    for (const segment of this.#closed) segment.file?.close();
    this.#closed.length = 0;
    this.#hasNewNames = false;
    this.#hasNewDirectory = false;
  }

  /** Syncs the indexes of a segment and the files in `companions`. */
  syncCompanionsNow(baseOffset: number, companions: readonly string[]): DiskError | null {
    return this.#syncPathsNow(this.#companionsOf(baseOffset, companions));
  }

  #companionsOf(baseOffset: number, companions: readonly string[]): string[] {
    const indexes = (['.index', '.timeindex'] as const).map((suffix) =>
      segmentPath(this.#directory, baseOffset, suffix),
    );
    return [...indexes, ...companions];
  }

  #syncPathsNow(paths: readonly string[]): DiskError | null {
    for (const path of paths) {
      const file = this.#disk.open(path, 'write');
      if (file instanceof DiskError) return file;
      const error = file.sync();
      file.close();
      if (error !== null) return error;
    }
    return null;
  }

  /** Closes the files. Flushes that are still waiting never call back. */
  stop(): void {
    this.#isStopped = true;
    for (const segment of this.#closed) segment.file?.close();
    this.#closed.length = 0;
  }

  #run(): void {
    this.#isRunning = true;
    this.#isStale = false;
    const served = this.#serving;
    this.#serving = this.#waiting;
    this.#waiting = served;
    const isForSomebody = this.#serving.length > 0;
    // If nobody waits for this flush, only the closed segments are synced.
    this.#target = isForSomebody ? this.#source.logEndOffset : this.#closed.at(-1)!.endOffset;
    this.#activeFile = isForSomebody ? this.#source.file : null;
    this.#syncClosed();
  }

  #syncClosed(): void {
    const segment = this.#closed[0];
    if (segment === undefined || segment.endOffset > this.#target) return this.#syncNames();
    const file = this.#open(segment);
    if (file instanceof DiskError) return this.#fail(file);
    this.#syncLater(file, () =>
      this.#syncCompanions(segment, 0, () => {
        if (this.#closed[0] === segment) this.#closed.shift()!.file?.close();
        // This file was the active one when the flush began. It is synced now.
        if (this.#activeFile === file) this.#activeFile = null;
        this.#syncClosed();
      }),
    );
  }

  #open(segment: ClosedSegment): File | DiskError | null {
    if (segment.file !== null || segment.isRemoved) return segment.file;
    const file = this.#disk.open(segmentPath(this.#directory, segment.baseOffset, '.log'), 'write');
    if (!(file instanceof DiskError)) segment.file = file;
    return file;
  }

  /** Skips a snapshot that was deleted together with the next segment. Opening it would create an empty file. */
  #remaining({ companions, isRemoved }: ClosedSegment): readonly string[] {
    return isRemoved ? companions.filter((path) => this.#disk.exists(path)) : companions;
  }

  #syncCompanions(segment: ClosedSegment, index: number, next: () => void): void {
    const path = this.#remaining(segment)[index];
    // The segment may have been removed while its log was synced.
    if (this.#closed[0] !== segment || path === undefined) return next();
    const file = this.#disk.open(path, 'write');
    if (file instanceof DiskError) return this.#fail(file);
    file.syncLater((error) => {
      file.close();
      this.#goOn(error, () => this.#syncCompanions(segment, index + 1, next));
    });
  }

  #syncNames(): void {
    if (!this.#hasNewNames) return this.#syncActive();
    const ofDirectory = this.#hasNewDirectory;
    const path = ofDirectory ? directoryOf(this.#directory) : this.#directory;
    // First sync the name of the log's directory, then, in another round, the names in it.
    this.#hasNewNames = ofDirectory;
    this.#hasNewDirectory = false;
    this.#disk.syncDirectoryLater(path, (error) => {
      if (error !== null) this.namesChanged(ofDirectory);
      // Names that have changed meanwhile wait for the next flush. Otherwise frequent rolls would keep this one from ending.
      this.#goOn(error, () => (ofDirectory ? this.#syncNames() : this.#syncActive()));
    });
  }

  #syncActive(): void {
    this.#syncLater(this.#activeFile, () => this.#finish());
  }

  #syncLater(file: File | null, next: () => void): void {
    if (file === null) return next();
    file.syncLater((error) => this.#goOn(error, next));
  }

  #goOn(error: DiskError | null, next: () => void): void {
    if (this.#isStopped) return;
    if (error !== null) return this.#fail(error);
    if (!this.#isStale) return next();
    this.#waiting = [...this.#serving, ...this.#waiting];
    this.#serving = [];
    this.#hasNewNames = true;
    this.#runAgain();
  }

  #finish(): void {
    // The active segment may have been closed during the flush and end exactly at the target. Its indexes must be
    // synced too, because a recovery trusts the indexes of segments below the recovery point.
    const closed = this.#closed[0];
    if (closed !== undefined && closed.endOffset <= this.#target) return this.#syncClosed();
    this.#activeFile = null;
    if (this.#serving.length > 0) this.isTruncated = false;
    this.#source.flushed(this.#target);
    this.#isRunning = false;
    this.#answer(null);
    if (!this.#isRunning) this.#runAgain();
  }

  #runAgain(): void {
    this.#isRunning = false;
    if (!this.#isPaused && (this.#waiting.length > 0 || this.#closed.length > 0)) this.#run();
  }

  #fail(error: DiskError): void {
    this.#isRunning = false;
    this.#isStopped = !error.isOfDescriptors;
    // These files may be what has used up the descriptors. No later flush could then succeed and close them.
    if (error.isOfDescriptors) for (const segment of this.#closed) release(segment);
    const failure = error.isOfDescriptors ? LogFailure.ofDisk(error) : this.#source.syncFailed(error);
    this.#answer(failure);
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const done of waiting) done(failure);
  }

  #answer(failure: LogFailure | null): void {
    const serving = this.#serving;
    this.#serving = [];
    for (const done of serving) done(failure);
  }
}

function release(segment: ClosedSegment): void {
  segment.file?.close();
  segment.file = null;
}

/** Closed segments that keep their files open. Tiny segments can be closed much faster than they are synced. */
const OPEN_SEGMENTS_MAX = 8;
