import { DiskError, type Disk, type DiskSpace } from '../../port/disk.ts';
import type { Log } from '../../port/log.ts';
import type { DiskThrottles } from '../../shared-memory/disk_throttles.ts';
import { logDirectoryState } from '../../shared-memory/log_directory_states.ts';

export interface DiskThrottleOptions {
  readonly disk: Pick<Disk, 'space'>;
  readonly throttles: DiskThrottles;
  /** Paths of the log directories, by index. */
  readonly paths: readonly string[];
  /** `millrace.disk.brake.percent`. 100 turns the throttle and the reserve off. */
  readonly percent: number;
  readonly isFailed: (directory: number) => boolean;
  /** Called after each check of a directory, with the best `logDirectoryState` that its free space allows. */
  readonly checked: (directory: number, state: number) => void;
  readonly log: Log;
}

/**
 * Slows producers down before a volume is full. Once more than the configured percentage is used, the log directories
 * on it accept bytes at a rate at which the free space would last for `FREE_SPACE_LASTS_MS`. The rate falls with the
 * free space. This gives the administrator time to free space, and clients get a throttle time rather than an error.
 *
 * When only a small reserve is left, the directories count as full. Without a free block, the node could not store a
 * vote, a shorter retention or the segment that replaces an expired one, and could not start again. Coordinators and
 * markers may use half of the reserve, because consumers wait for their assignments, offsets and open transactions.
 */
export class DiskThrottle {
  readonly #options: DiskThrottleOptions;
  readonly #isThrottling: boolean[];
  /** The last result of `#checkReserve` for each directory. */
  readonly #states: number[];
  #nextLookMs = 0;

  constructor(options: DiskThrottleOptions) {
    this.#options = options;
    this.#isThrottling = options.paths.map(() => false);
    this.#states = options.paths.map(() => logDirectoryState.online);
  }

  /** Called once a turn. Checks the free space of all volumes every `CHECK_MS`. */
  tick(nowMs: number): void {
    const { paths, percent, isFailed, disk } = this.#options;
    if (percent >= 100 || nowMs < this.#nextLookMs) return;
    this.#nextLookMs = nowMs + CHECK_MS;
    for (const [directory, path] of paths.entries()) {
      if (isFailed(directory)) continue;
      const space = disk.space(path);
      // Ignore an error here: the next read or write of the directory finds and reports it.
      if (space instanceof DiskError) continue;
      this.#look(directory, path, space, nowMs);
      this.#checkReserve(directory, space);
    }
  }

  #checkReserve(directory: number, { totalBytes, usableBytes }: DiskSpace): void {
    const { online, atReserve, full } = logDirectoryState;
    const before = this.#states[directory]!;
    const reserveBytes = reserveBytesOf(totalBytes);
    const stopsProducers = usableBytes < reserveBytes * (before === online ? 1 : RESERVE_RELEASE_FACTOR);
    const stopsCoordinators =
      usableBytes < reserveBytes * (before === full ? COORDINATORS_RELEASE_SHARE : COORDINATORS_STOP_SHARE);
    const state = stopsCoordinators ? full : stopsProducers ? atReserve : online;
    this.#states[directory] = state;
    this.#options.checked(directory, state);
  }

  #look(directory: number, path: string, space: DiskSpace, nowMs: number): void {
    const { throttles, percent, log } = this.#options;
    const before = this.#isThrottling[directory]!;
    const bytesPerMs = throttleRate(space, percent, before);
    this.#isThrottling[directory] = bytesPerMs > 0;
    throttles.noteSpace(directory, space);
    throttles.set(directory, bytesPerMs, nowMs);
    if (before === bytesPerMs > 0) return;
    const fields = { directory: path, freeBytes: space.usableBytes, totalBytes: space.totalBytes };
    if (before) log.info('a log directory has space again: its producers are no longer slowed down', fields);
    else log.warn('a log directory is nearly full: its producers are slowed down until there is more space', fields);
  }
}

/** Bytes per millisecond that a volume with this much free space accepts. 0 means no limit. */
export function throttleRate({ totalBytes, usableBytes }: DiskSpace, percent: number, isThrottling: boolean): number {
  const freeMin = (totalBytes * (100 - percent)) / 100;
  // The throttle is released only when clearly more space is free, so that it does not switch on and off with each
  // segment.
  const isShort = usableBytes < (isThrottling ? freeMin * RELEASE_FACTOR : freeMin);
  return isShort ? Math.max(1, Math.floor(usableBytes / FREE_SPACE_LASTS_MS)) : 0;
}

/** Returns a hundredth of the volume in whole MiB, but at most `RESERVE_MEBIBYTES_MAX`. */
function reserveBytesOf(totalBytes: number): number {
  return Math.min(Math.floor(totalBytes / 100 / MEBIBYTE), RESERVE_MEBIBYTES_MAX) * MEBIBYTE;
}

const MEBIBYTE = 1024 * 1024;
const RESERVE_MEBIBYTES_MAX = 64;
/** Followers are not slowed down, and would use up a smaller margin at once. */
const RESERVE_RELEASE_FACTOR = 2;
/** Coordinators stop when less than the first share of the reserve is free, until the second one is. */
const COORDINATORS_STOP_SHARE = 1 / 2;
const COORDINATORS_RELEASE_SHARE = 3 / 4;
const CHECK_MS = 1000;
const FREE_SPACE_LASTS_MS = 600_000;
const RELEASE_FACTOR = 1.1;
