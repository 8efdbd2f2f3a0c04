import { assert } from '../../base/assert.ts';
import { LoopKeeper } from '../loop_keeper.ts';

/**
 * Shares out libuv's thread pool, of which a process has only one. The calls in flight are counted in memory that all
 * threads share:
 *
 *   word 0   calls in flight for all log directories, from all threads
 *   word 1   changes whenever a call has ended; threads whose calls must wait sleep on this word
 *   word 2   number of these sleeping threads
 *   word 3   limit of calls in flight for all log directories together
 *   word 4   limit of calls in flight for one log directory
 *   word 5   number of log directories
 *   then two words for each log directory, and two for paths outside of them: calls in flight, syncs in flight
 *
 * Invariants: log directories together leave at least `threadsKept` pool threads to the metadata log, whose calls are
 * not counted. A directory has at most `syncsMax` syncs in flight. It leaves two threads to each other directory, if
 * the pool is large enough. Counters are raised by compare-and-exchange, so they never exceed their limits.
 */
const words = { inFlight: 0, returned: 1, waiting: 2, most: 3, mostOfOne: 4, directories: 5, first: 6 } as const;
const wordsOfDirectory = 2;
const threadsKept = 4;
const syncsMax = 2;

/** The memory of the budget. Control allocates it once and passes it to the shards. */
export type PoolBudgetMemory = SharedArrayBuffer;

export function allocatePoolBudget(poolThreads: number, logDirs: number): PoolBudgetMemory {
  assert(poolThreads > threadsKept, 'the pool must be larger than the part that is kept for the metadata log');
  const memory = new SharedArrayBuffer((words.first + wordsOfDirectory * (logDirs + 1)) * 4);
  const budget = new Int32Array(memory);
  const most = poolThreads - threadsKept;
  budget[words.most] = most;
  budget[words.mostOfOne] = Math.min(most, Math.max(2, most - 2 * (logDirs - 1)));
  budget[words.directories] = logDirs;
  return memory;
}

/** Allocates a separate budget of some threads, for calls that use no log directory but can hang. */
export function allocatePartOfPool(threads: number): PoolBudgetMemory {
  return allocatePoolBudget(threadsKept + Math.floor(threads), 0);
}

/** Runs `work` when a budget from `allocatePartOfPool` has a free thread, or at once if there is no budget. */
export async function withinBudget<Result>(
  budget: PoolBudget | undefined,
  work: () => Promise<Result>,
): Promise<Result> {
  if (budget) await new Promise<void>((start) => budget.take(budget.elsewhere, false, start));
  try {
    return await work();
  } finally {
    budget?.giveBack(budget.elsewhere, false);
  }
}

/**
 * The budget as used by one thread. Calls that exceed it wait until another call ends, on this thread or another one.
 */
export class PoolBudget {
  readonly #words: Int32Array<SharedArrayBuffer>;
  readonly #queues: Queue[] = [];
  readonly #keeper = new LoopKeeper();
  #queued = 0;
  #isWaiting = false;

  constructor(memory: PoolBudgetMemory) {
    this.#words = new Int32Array(memory);
    const directories = this.#word(words.directories) + 1;
    for (let directory = 0; directory < directories; directory++) {
      this.#queues.push(new Queue(directory, true), new Queue(directory, false));
    }
  }

  /** Directory number for paths outside of all log directories. */
  get elsewhere(): number {
    return this.#word(words.directories);
  }

  /** Number of calls in flight for log directories, from all threads. */
  get inFlight(): number {
    return Atomics.load(this.#words, words.inFlight);
  }

  /** Calls `start` as soon as a pool thread may be used, possibly at once. Call `giveBack` when the work has ended. */
  take(directory: number, isSync: boolean, start: () => void): void {
    const queue = this.#queues[directory * 2 + (isSync ? 0 : 1)];
    assert(queue !== undefined, 'the directory of a disk call is known');
    if (queue.calls.length === 0 && this.#tryTake(directory, isSync)) return start();
    queue.calls.push(start);
    if (this.#queued++ === 0) this.#keeper.hold();
    this.#grant();
  }

  giveBack(directory: number, isSync: boolean): void {
    const place = words.first + directory * wordsOfDirectory;
    if (isSync) Atomics.sub(this.#words, place + 1, 1);
    Atomics.sub(this.#words, place, 1);
    Atomics.sub(this.#words, words.inFlight, 1);
    this.#tellOthers();
    if (this.#queued > 0) this.#grant();
  }

  #tellOthers(): void {
    Atomics.add(this.#words, words.returned, 1);
    if (Atomics.load(this.#words, words.waiting) > 0) Atomics.notify(this.#words, words.returned);
  }

  /** Starts the queued calls that the budget allows, oldest first. Then waits for other threads if calls are left. */
  #grant(): void {
    for (;;) {
      const returned = Atomics.load(this.#words, words.returned);
      for (const queue of this.#queues) {
        while (queue.calls.length > 0 && this.#tryTake(queue.directory, queue.isSync)) {
          const start = queue.calls.shift() as () => void;
          if (--this.#queued === 0) this.#keeper.release();
          start();
        }
      }
      if (this.#queued === 0 || this.#isWaiting) return;
      // `waitAsync` compares the word again. If another call has ended since the word was read, the loop repeats.
      Atomics.add(this.#words, words.waiting, 1);
      const outcome = Atomics.waitAsync(this.#words, words.returned, returned);
      if (outcome.async) {
        this.#isWaiting = true;
        void outcome.value.then(this.#woken);
        return;
      }
      Atomics.sub(this.#words, words.waiting, 1);
    }
  }

  readonly #woken = (): void => {
    this.#isWaiting = false;
    Atomics.sub(this.#words, words.waiting, 1);
    this.#grant();
  };

  #tryTake(directory: number, isSync: boolean): boolean {
    const place = words.first + directory * wordsOfDirectory;
    const mostOfOne = this.#word(words.mostOfOne);
    const most = this.#word(words.most);
    if (this.#word(words.inFlight) >= most || this.#word(place) >= mostOfOne) return false;
    if (isSync && this.#word(place + 1) >= syncsMax) return false;
    // The budget allowed all three a moment ago. The steps below fail only in a race with another thread.
    if (!this.#raise(words.inFlight, most)) return false;
    if (this.#raise(place, mostOfOne)) {
      if (!isSync || this.#raise(place + 1, syncsMax)) return true;
      Atomics.sub(this.#words, place, 1);
    }
    Atomics.sub(this.#words, words.inFlight, 1);
    // Another thread may have been refused because of the counter that was raised here for a moment. It must try again.
    this.#tellOthers();
    return false;
  }

  /** Adds 1 to a word unless it has reached `most`. Returns whether it did. */
  #raise(place: number, most: number): boolean {
    let seen = Atomics.load(this.#words, place);
    while (seen < most) {
      const before = Atomics.compareExchange(this.#words, place, seen, seen + 1);
      if (before === seen) return true;
      seen = before;
    }
    return false;
  }

  #word(place: number): number {
    return Atomics.load(this.#words, place);
  }
}

class Queue {
  readonly directory: number;
  readonly isSync: boolean;
  readonly calls: (() => void)[] = [];

  constructor(directory: number, isSync: boolean) {
    this.directory = directory;
    this.isSync = isSync;
  }
}
