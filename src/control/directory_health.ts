import type { BackgroundPool } from '../background/tasks.ts';
import { TaskFailure } from '../port/background.ts';
import { logDirectoryState, type LogDirectoryStates } from '../shared-memory/log_directory_states.ts';
import type { StageReader } from '../shared-memory/stages.ts';

export interface DirectoryHealthOptions {
  readonly states: LogDirectoryStates;
  /** Paths of the log directories, by index. */
  readonly paths: readonly string[];
  readonly stages: StageReader;
  readonly shards: number;
  readonly background: BackgroundPool;
  /** For so long, a directory may be full or slow. */
  readonly patienceMs: number;
  /** Whether producers wait until their records are on stable storage. */
  readonly waitsForSyncs: boolean;
  /** Called when a directory has been full or slow for too long, and when it has been well again for a while. */
  readonly changed: (directory: number, isUnfit: boolean) => void;
}

interface Health {
  isProbing: boolean;
  isSlow: boolean;
  isUnfit: boolean;
  /** Monotonic time at which the present trouble began, and at which it was last seen. */
  beganMs: number;
  seenMs: number;
}

/**
 * Finds the log directories whose leaders had better be elsewhere, because their disk is full or takes seconds for a
 * write.
 *
 *     fit ── full or slow for `patienceMs` ──► unfit ── well for `RECOVERY_MS` ──► fit
 *
 * A slow disk blocks the shards that write to it. So this looks once a second at what the shards are doing, and measures
 * the disks only if one of them seems to be stuck. If producers wait for syncs, no shard is blocked. The disks are then
 * measured now and then, unless all shards are idle.
 */
export class DirectoryHealth {
  readonly #options: DirectoryHealthOptions;
  readonly #all: readonly Health[];
  /** Number of turns of each shard at the last look. */
  readonly #turns: number[] = [];
  #nextMs = 0;
  #nextSyncMs = 0;

  constructor(options: DirectoryHealthOptions) {
    this.#options = options;
    this.#all = options.paths.map(() => ({
      isProbing: false,
      isSlow: false,
      isUnfit: false,
      beganMs: 0,
      seenMs: -Infinity,
    }));
  }

  /** Once a turn. */
  tick(nowMs: number): void {
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + LOOK_MS;
    const { states } = this.#options;
    const isSuspicious = this.#mustMeasure(nowMs);
    for (const [directory, health] of this.#all.entries()) {
      if (states.isFailed(directory)) continue;
      const isFull = states.state(directory) === logDirectoryState.full;
      const wasInTrouble = nowMs <= health.seenMs + RECOVERY_MS;
      if (!isFull && (isSuspicious || wasInTrouble)) this.#probe(directory, health);
      if (isFull || health.isSlow) this.#trouble(directory, health, nowMs);
      else if (health.isUnfit && nowMs >= health.seenMs + RECOVERY_MS) this.#change(directory, health, false);
    }
  }

  #mustMeasure(nowMs: number): boolean {
    const { stages, shards, waitsForSyncs } = this.#options;
    let isStuck = false;
    let isBusy = false;
    for (let shard = 1; shard <= shards; shard++) {
      stages.read(shard);
      const turns = stages.turn - (this.#turns[shard] ?? stages.turn - BUSY_TURNS);
      this.#turns[shard] = stages.turn;
      // It is writing logs, and has hardly done anything else since the last look.
      isStuck ||= stages.stage === 'log' && turns <= STUCK_TURNS;
      isBusy ||= turns > BUSY_TURNS;
    }
    if (!waitsForSyncs || !isBusy || nowMs < this.#nextSyncMs) return isStuck;
    this.#nextSyncMs = nowMs + SYNC_MS;
    return true;
  }

  /** The directory is full or slow. A slow disk can seem well for a moment. */
  #trouble(directory: number, health: Health, nowMs: number): void {
    if (nowMs > health.seenMs + CALM_MS) health.beganMs = nowMs;
    health.seenMs = nowMs;
    if (!health.isUnfit && nowMs >= health.beganMs + this.#options.patienceMs) this.#change(directory, health, true);
  }

  #change(directory: number, health: Health, isUnfit: boolean): void {
    health.isUnfit = isUnfit;
    this.#options.changed(directory, isUnfit);
  }

  #probe(directory: number, health: Health): void {
    if (health.isProbing) return;
    health.isProbing = true;
    const { background, paths, waitsForSyncs } = this.#options;
    background.run({ kind: 'probe-room', directory: paths[directory]!, syncs: waitsForSyncs }, (outcome) => {
      health.isProbing = false;
      if (!(outcome instanceof TaskFailure)) health.isSlow = outcome.milliseconds >= SLOW_MS;
    });
  }
}

const LOOK_MS = 1000;
/** Turns between two looks. A busy shard takes some milliseconds for each, so it has hundreds. */
const STUCK_TURNS = 3;
/** An idle shard has fewer turns between two looks. */
const BUSY_TURNS = 10;
/** Time for a write of 256 KiB from which on a disk is slow. */
const SLOW_MS = 1000;
/** Time between two measurements of the disks if producers wait for syncs. */
const SYNC_MS = 10_000;
/** After such a time without trouble, the next one is a new one. */
const CALM_MS = 5000;
/** A directory must have been well for so long. Otherwise leaders would come and go. */
const RECOVERY_MS = 10_000;
