import { METADATA_TOPIC_DIRECTORY } from '../../../src/metadata/metadata_topic.ts';
import { assert } from '../../../src/base/assert.ts';
import { DiskError } from '../../../src/port/disk.ts';
import { DirectoryState } from './directory_tree.ts';
import type { NameOperation } from './directory_tree.ts';
import type { DiskEffect } from './disk_faults.ts';
import { lengthOf } from './file_state.ts';
import type { FileState, SyncSnapshot } from './file_state.ts';
import type { SimDisk } from './sim_disk.ts';
import type { SimThread } from './sim_thread.ts';
import { checksum, ProcessEnded } from './world.ts';

/** Memory of a call in flight, which its caller must not change. */
interface PinnedMemory {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
  readonly sum: number;
}

interface CallOf<Kind extends string, Result> {
  readonly kind: Kind;
  readonly thread: SimThread;
  readonly path: string;
  readonly done: (result: Result | DiskError) => void;
}

export interface WriteCall extends CallOf<'write', number> {
  readonly state: FileState;
  readonly views: readonly Uint8Array[];
  readonly position: number;
}

export interface ReadCall extends CallOf<'read', number> {
  readonly state: FileState;
  readonly into: Uint8Array;
  readonly at: number;
  readonly length: number;
  readonly position: number;
}

export interface SyncCall extends CallOf<'sync', null> {
  readonly state: FileState;
}

export type SyncDirectoryCall = CallOf<'syncDirectory', null>;

export interface UnlinkCall extends CallOf<'unlink', null> {
  /** Removes the name. Called when the call ends without a fault. */
  readonly remove: () => DiskError | null;
}

/** A `…Later` call. */
export type PoolCall = WriteCall | ReadCall | SyncCall | SyncDirectoryCall | UnlinkCall;

/** A call in the pool. `pinned` is set when the call is submitted, the last three fields when it starts. */
interface PoolEntry {
  readonly call: PoolCall;
  readonly pinned: readonly PinnedMemory[];
  effect: DiskEffect | null;
  snapshot: SyncSnapshot | null;
  names: readonly NameOperation[];
}

/** Largest number of syncs in flight for one log directory. */
const syncsPerDirectoryMax = 2;

/**
 * The thread pool that runs the `…Later` calls. A call waits for a free thread. A sync also waits for an earlier sync
 * of the same file, and while two others run in its log directory. A running call takes some time, has its effect at
 * the end, and reports in an event of the caller's thread. Calls can end in any order.
 *
 * Calls for the metadata log do not wait for others, because the product keeps threads of its pool for them.
 */
export class DiskPool {
  /** Returns how much longer a call takes. Unlike an armed fault, this never holds up a thread of the product. */
  stallMsOf: (call: PoolCall) => number = () => 0;
  readonly #disk: SimDisk;
  #waiting: PoolEntry[] = [];
  readonly #running = new Set<PoolEntry>();
  readonly #syncing = new Set<FileState>();
  readonly #syncsOfDirectory = new Map<string, number>();

  constructor(disk: SimDisk) {
    this.#disk = disk;
  }

  get inFlight(): number {
    return this.#waiting.length + this.#running.size;
  }

  submit(call: PoolCall): void {
    call.thread.hold();
    this.#waiting.push({ call, pinned: pin(call), effect: null, snapshot: null, names: [] });
    this.#startNext();
  }

  /**
   * Ends all calls when the process dies. A write in flight is done wholly, in part or not at all. Nothing is reported.
   */
  killProcess(): void {
    const random = this.#disk.world.random;
    for (const { call } of this.#running) {
      if (call.kind !== 'write' || random.chance(0.3)) continue;
      const bytes = random.chance(0.5) ? Infinity : random.between(0, lengthOf(call.views));
      this.#disk.carryOutWrite(call.state, call.path, call.views, call.position, { kind: 'short', bytes });
    }
    this.#running.clear();
    this.#waiting = [];
    this.#syncing.clear();
    this.#syncsOfDirectory.clear();
  }

  #startNext(): void {
    const left: PoolEntry[] = [];
    for (const entry of this.#waiting) {
      if (this.#canStart(entry.call)) this.#start(entry);
      else left.push(entry);
    }
    this.#waiting = left;
  }

  #canStart(call: PoolCall): boolean {
    if (call.kind === 'sync' && this.#syncing.has(call.state)) return false;
    if (isOfMetadataLog(call)) return true;
    const counted = [...this.#running].filter((entry) => !isOfMetadataLog(entry.call));
    if (counted.length >= this.#disk.options.poolThreads) return false;
    return (
      call.kind !== 'sync' || (this.#syncsOfDirectory.get(this.#directoryOf(call.path)) ?? 0) < syncsPerDirectoryMax
    );
  }

  #start(entry: PoolEntry): void {
    const { call } = entry;
    const disk = this.#disk;
    this.#running.add(entry);
    entry.effect = disk.enter(call.kind, call.path);
    if (call.kind === 'sync') {
      this.#syncing.add(call.state);
      if (!isOfMetadataLog(call)) this.#countSync(call.path, 1);
      entry.snapshot = call.state.beginSync();
    } else if (call.kind === 'syncDirectory') {
      const directory = disk.tree.find(call.path);
      if (directory instanceof DirectoryState) entry.names = disk.tree.beginSync(directory);
    }
    const syncs = call.kind === 'sync' || call.kind === 'syncDirectory';
    const range = syncs ? disk.options.syncMs : disk.options.laterMs;
    const milliseconds = disk.durationMs(range, entry.effect) + (isOfMetadataLog(call) ? 0 : this.stallMsOf(call));
    if (milliseconds < Infinity) disk.world.schedule(milliseconds, () => this.#end(entry));
  }

  #end(entry: PoolEntry): void {
    const { call } = entry;
    if (!this.#running.delete(entry)) return;
    this.#checkPinned(entry);
    if (call.kind === 'sync') {
      this.#syncing.delete(call.state);
      if (!isOfMetadataLog(call)) this.#countSync(call.path, -1);
    }
    let report: () => void;
    try {
      report = this.#carryOut(entry);
    } catch (thrown) {
      if (!(thrown instanceof ProcessEnded)) throw thrown;
      call.thread.processEnded(thrown.reason);
      return;
    }
    call.thread.post(0.005 + this.#disk.world.random.fraction() * 0.02, () => {
      call.thread.letGo();
      report();
    });
    this.#startNext();
  }

  /** Applies the effect of the call, and returns the function that reports the result to the caller. */
  #carryOut({ call, effect, snapshot, names }: PoolEntry): () => void {
    const disk = this.#disk;
    if (call.kind === 'write') {
      const result = disk.carryOutWrite(call.state, call.path, call.views, call.position, effect);
      return () => call.done(result);
    }
    if (effect?.kind === 'kill') throw new ProcessEnded(`killed in a ${call.kind} of ${call.path}`);
    const error = effect?.kind === 'error' ? new DiskError(effect.code, call.kind, call.path) : null;
    if (call.kind === 'read') {
      const result = error ?? call.state.read(call.into, call.at, call.length, call.position);
      return () => call.done(result);
    }
    if (call.kind === 'unlink') {
      const result = error ?? call.remove();
      return () => call.done(result);
    }
    if (call.kind === 'sync') {
      assert(snapshot !== null, 'a running sync has no snapshot');
      if (error === null) call.state.completeSync(snapshot);
      else {
        call.state.failSync(snapshot);
        disk.failedSyncs++;
      }
    } else if (error === null) {
      disk.tree.completeSync(names);
    }
    const done: (result: null | DiskError) => void = call.done;
    return () => done(error);
  }

  #checkPinned({ call, pinned }: PoolEntry): void {
    for (const { bytes, start, end, sum } of pinned) {
      if (checksum(bytes, start, end) === sum) continue;
      this.#disk.world.violate('memory freed early', `${call.kind}Later ${call.path}`);
      return;
    }
  }

  #countSync(path: string, by: number): void {
    const directory = this.#directoryOf(path);
    this.#syncsOfDirectory.set(directory, (this.#syncsOfDirectory.get(directory) ?? 0) + by);
  }

  #directoryOf(path: string): string {
    return this.#disk.options.logDirs.find((directory) => path.startsWith(`${directory}/`)) ?? '';
  }
}

function isOfMetadataLog({ path }: PoolCall): boolean {
  return path.includes(`/${METADATA_TOPIC_DIRECTORY}`);
}

function pin(call: PoolCall): PinnedMemory[] {
  if (call.kind === 'write') return call.views.map((bytes) => pinnedRange(bytes, 0, bytes.length));
  if (call.kind === 'read') return [pinnedRange(call.into, call.at, call.at + call.length)];
  return [];
}

function pinnedRange(bytes: Uint8Array, start: number, end: number): PinnedMemory {
  return { bytes, start, end, sum: checksum(bytes, start, end) };
}
