import type { Log } from '../../port/log.ts';
import { threadName } from '../../port/threads.ts';
import { apiName } from '../../protocol/api_keys.ts';
import type { StageReader } from '../../shared-memory/stages.ts';

export interface WatchdogOptions {
  /** The numbers of the watched threads. */
  readonly threads: readonly number[];
  readonly stages: Pick<StageReader, 'read' | 'stage' | 'request'>;
  /** Returns a number that changes when the thread has done its work, or null if it has none. `stages` has just read it. */
  readonly progressOf: (thread: number) => number | null;
  readonly log: Log;
  /** `millrace.watchdog.exit.ms`. Infinity for never. */
  readonly exitMs: number;
  /** Ends the node with this message. It is called at most once. */
  readonly exit: (message: string) => void;
}

interface Watched {
  readonly thread: number;
  progress: number | null;
  /** Time and number of the intervals between two looks in which the thread had work, and made no progress. */
  waitedMs: number;
  intervals: number;
  isStuck: boolean;
  times: number;
}

/**
 * Finds threads that take no turn although they have work. Control watches the shards, and the HTTP thread watches control.
 *
 * Only time in which the watchdog itself has run counts: a look that comes late adds nothing, and one interval alone is never
 * enough. So a pause of the whole process blames no thread.
 */
export class Watchdog {
  /** Sum of the intervals that ended with a late look. */
  absentMs = 0;
  readonly #options: WatchdogOptions;
  readonly #watched: readonly Watched[];
  #lookedMs: number | null = null;
  #hasExited = false;

  constructor(options: WatchdogOptions) {
    this.#options = options;
    this.#watched = options.threads.map((thread) => ({
      thread,
      progress: null,
      waitedMs: 0,
      intervals: 0,
      isStuck: false,
      times: 0,
    }));
  }

  /** For how long each thread is stuck now, or 0, and how often it has been. */
  get findings(): { readonly stuckMs: number; readonly times: number }[] {
    return this.#watched.map(({ isStuck, waitedMs, times }) => ({ stuckMs: isStuck ? waitedMs : 0, times }));
  }

  /**
   * Call it at least once a second. It does nothing if the last look was a moment ago.
   *
   * @param mayExit false while a thread may block for good reasons
   */
  look(nowMs: number, mayExit: boolean): void {
    const elapsedMs = nowMs - (this.#lookedMs ?? nowMs);
    if (this.#lookedMs !== null && elapsedMs < INTERVAL_MS_MIN) return;
    this.#lookedMs = nowMs;
    const isLate = elapsedMs > INTERVAL_MS_MAX;
    if (isLate) this.absentMs += elapsedMs;
    for (const watched of this.#watched) {
      this.#options.stages.read(watched.thread);
      const progress = this.#options.progressOf(watched.thread);
      if (progress === null || progress !== watched.progress) this.#moved(watched, progress);
      else if (!isLate) this.#waited(watched, elapsedMs, mayExit);
    }
  }

  #moved(watched: Watched, progress: number | null): void {
    if (watched.isStuck) {
      const fields = { thread: threadName(watched.thread), stuckMs: Math.round(watched.waitedMs) };
      this.#options.log.info('a thread takes its turns again', fields);
    }
    Object.assign(watched, { progress, waitedMs: 0, intervals: 0, isStuck: false });
  }

  #waited(watched: Watched, elapsedMs: number, mayExit: boolean): void {
    const { stages, log, exitMs, exit } = this.#options;
    watched.waitedMs += elapsedMs;
    if (++watched.intervals < 2 || watched.waitedMs < STUCK_MS) return;
    const thread = threadName(watched.thread);
    // A thread that says that it sleeps is in a callback of a socket, a disk or a timer.
    const stage = stages.stage === 'asleep' ? 'between turns' : stages.stage;
    const request = stages.request === null ? 'none' : `${apiName(stages.request.key)} v${stages.request.version}`;
    const stuckMs = Math.round(watched.waitedMs);
    if (!watched.isStuck) {
      watched.isStuck = true;
      watched.times++;
      log.warn(STUCK, { thread, stage, request, stuckMs });
    }
    if (!mayExit || watched.waitedMs < exitMs || this.#hasExited) return;
    this.#hasExited = true;
    exit(
      `The thread "${thread}" has taken no turn for ${stuckMs} ms (stage: ${stage}, request: ${request}). ` +
        `The node ends, because millrace.watchdog.exit.ms is ${exitMs}`,
    );
  }
}

const STUCK_MS = 1000;
const INTERVAL_MS_MIN = 400;
const INTERVAL_MS_MAX = 1250;
const STUCK = 'a thread has work, but takes no turn; check the disks and the load of the machine';
