/**
 * The threads of a node, as seen by one of them. Thread 0 is control, threads 1 to n are the shards. This port starts
 * threads, reports when they end, and puts the calling thread to sleep. Data is exchanged through shared memory.
 */
export interface Threads {
  /** The number of the calling thread. */
  readonly self: number;
  /**
   * Whether the processor loads words from memory in the order of the program, as x86 does. If several words are
   * loaded, only the first and the last load then need `Atomics`.
   */
  readonly keepsLoadOrder: boolean;
  /** Measures the heap of the calling thread. Garbage counts as used. */
  heap(): { readonly usedBytes: number; readonly limitBytes: number };
  /**
   * Starts a shard. Control only. `boot` must be structured-cloneable; shared memory in it is shared, not copied.
   *
   * `exited` is called once: with null after the shard called `exit`, otherwise with the error that ended it. A shard
   * that has nothing left to do and ends without calling `exit` has failed.
   */
  spawnShard(thread: number, boot: unknown, exited: (error: ThreadFailure | null) => void): void;
  /**
   * Lets the calling thread end in an orderly way, once nothing else keeps its event loop alive. For control, this only
   * means that a pending wait no longer keeps the loop alive. It is not woken any more.
   */
  exit(): void;
  /**
   * Waits for a `notify` on `words[index]` without blocking. Returns false if the word does not have the value
   * `expected`; `woken` is then not called. Otherwise returns true, and `woken` is called in a later event, after a
   * notification or spuriously. A thread may have one pending wait at a time, which keeps its event loop alive.
   */
  wait(words: Int32Array<SharedArrayBuffer>, index: number, expected: number, woken: () => void): boolean;
  /** Wakes the thread that waits on `words[index]`, if there is one. It runs about 25 µs later. */
  notify(words: Int32Array<SharedArrayBuffer>, index: number): void;
}

/** Returns the name of a thread in logs and metrics. */
export function threadName(thread: number): string {
  return thread === 0 ? 'control' : `shard ${thread}`;
}

export interface ThreadFailure {
  readonly thread: number;
  readonly name: string;
  readonly message: string;
  readonly stack: string;
}
