import {
  isMainThread,
  MessageChannel,
  parentPort,
  receiveMessageOnPort,
  Worker,
  workerData,
} from 'node:worker_threads';
import type { MessagePort, ResourceLimits } from 'node:worker_threads';

import { assert } from '../base/assert.ts';
import { NO_MAILBOX, type Mailbox } from '../port/mailbox.ts';
import type { ThreadFailure, Threads } from '../port/threads.ts';
import { addressSpaceLimit } from './address_space.ts';
import type { WasmMemory } from './arena_memory.ts';
import type { FastPathState } from './fast_paths.ts';
import { LoopKeeper } from './loop_keeper.ts';
import { openMailbox, type MailboxEnd } from './mailboxes.ts';

export interface ShardProgram {
  /** The module that a shard runs: `workers/shard.ts` or its built file. */
  readonly url: URL;
  readonly limits: Required<ResourceLimits>;
  /** Memory that each shard can take later (`takeMemory`). */
  readonly memory?: WasmMemory | null;
  /** What `fastPathsOfShard` returns. */
  readonly fastPaths?: FastPathState;
  /** Receives the lines that the shards write to `logLinesOfShard`. */
  readonly write?: ((line: string) => void) | null;
  /** Returns the end of a shard's mailbox, which `mailboxOfShard` opens. */
  readonly mailboxOf?: ((thread: number) => MailboxEnd) | undefined;
}

const SHARD_HEAP_MB = 1000;
/** Transactional ids and share partitions may take so much before the heap grows for them. */
const TRANSACTIONS_MB = 256;
const SHARES_MB = 128;

/**
 * Heap limits of a shard without its consumer groups. The heap holds the connections and the metadata image. Frames,
 * rings and tables are in shared memory, which does not count.
 *
 * The young generation is large enough for objects that live as long as one request, so that they are collected
 * cheaply. V8 splits its 24 MiB into two halves of 8 MiB and space for survivors. A limit of 64 MiB cost 27 MiB more
 * for good, because V8 does not shrink the young generation after a busy start.
 */
export const shardLimitsDefault: Required<ResourceLimits> = {
  maxOldGenerationSizeMb: SHARD_HEAP_MB,
  maxYoungGenerationSizeMb: 24,
  codeRangeSizeMb: 64,
  stackSizeMb: 4,
};

/**
 * Returns the limits of a shard whose groups, transactional ids and share partitions may take so many bytes. The default
 * heap stays below 2 GiB, from where V8 lets garbage grow to four times the live objects instead of twice.
 */
export function shardLimits(
  groupBytes: number,
  transactionBytes: number,
  shareBytes: number,
): Required<ResourceLimits> {
  const excessMb = (bytes: number, includedMb: number): number => Math.max(0, bytes / 2 ** 20 - includedMb);
  const moreMb =
    excessMb(groupBytes, 0) + excessMb(transactionBytes, TRANSACTIONS_MB) + excessMb(shareBytes, SHARES_MB);
  const maxOldGenerationSizeMb = SHARD_HEAP_MB + Math.ceil(moreMb);
  return { ...shardLimitsDefault, maxOldGenerationSizeMb };
}

export const keepsLoadOrder = process.arch === 'x64';

/** Measures the heap of the calling thread. */
export function heap(): ReturnType<Threads['heap']> {
  const statistics = process.getBuiltinModule('node:v8').getHeapStatistics();
  return { usedBytes: statistics.used_heap_size, limitBytes: statistics.heap_size_limit };
}

/** Exit code of a worker whose event loop became empty although nobody called `exit`. */
const unexpectedExitCode = 70;

/** The port of control. It can also start shards early. */
export interface ControlThreads extends Threads {
  /**
   * Starts the threads 1 to `count`, which load their program and then wait for `spawnShard`. So they load while
   * control does its work before `spawnShard`, which is half of the start time.
   */
  prepare(count: number): void;
  /** Ends the threads that still wait for `spawnShard`, because the node cannot start. */
  abandonPrepared(): void;
}

/** Creates the port of control, which is thread 0. An embedded broker runs control in a worker of its program. */
export function createControlThreads(program: ShardProgram): ControlThreads {
  const sleep = new Sleep();
  const prepared = new Map<number, ShardWorker>();
  const all: ShardWorker[] = [];
  const start = (thread: number): ShardWorker => {
    const worker = new ShardWorker(program, thread);
    all.push(worker);
    return worker;
  };
  // Control may end before the shards' last lines have had their events.
  if (program.write) process.once('exit', () => all.forEach((worker) => worker.takeLines()));
  return {
    self: 0,
    keepsLoadOrder,
    heap,
    prepare: (count) => {
      for (let thread = 1; thread <= count; thread++) prepared.set(thread, start(thread));
    },
    abandonPrepared: () => {
      for (const worker of prepared.values()) worker.abandon();
      prepared.clear();
    },
    spawnShard: (thread, boot, exited) => {
      const worker = prepared.get(thread) ?? start(thread);
      prepared.delete(thread);
      worker.boot(boot, exited);
    },
    exit: () => sleep.end(),
    wait: (words, index, expected, woken) => sleep.wait(words, index, expected, woken),
    notify,
  };
}

/**
 * Creates the port of a shard. Call it in the worker. Resolves when control passes the `boot` value to `spawnShard`.
 */
export async function enterShardThread(): Promise<ShardStart> {
  const port = parentPort;
  assert(port !== null && !isMainThread, 'a shard runs in a worker');
  const { thread, control } = workerData as ShardData;
  const takeMemory = (): WasmMemory | null =>
    (receiveMessageOnPort(control)?.message as WasmMemory | null | undefined) ?? null;
  const sleep = new Sleep();
  process.exitCode = unexpectedExitCode;
  const threads: Threads = {
    self: thread,
    keepsLoadOrder,
    heap,
    spawnShard: () => assert(false, 'only control starts shards'),
    exit: () => {
      process.exitCode = 0;
      sleep.end();
    },
    wait: (words, index, expected, woken) => sleep.wait(words, index, expected, woken),
    notify,
  };
  const boot = await new Promise<unknown>((resolve) => port.once('message', resolve));
  return { threads, boot, takeMemory };
}

/** Returns the state of the node's fast paths. A shard has it before its `boot` value, so it proves them while it waits. */
export function fastPathsOfShard(): { readonly thread: number; readonly state: FastPathState } {
  const { thread, fastPaths } = workerData as ShardData;
  assert(fastPaths !== undefined, 'the program of a shard names its fast paths');
  return { thread, state: fastPaths };
}

/** Returns the function that sends a log line to the `write` of the `ShardProgram`, or null if that has none. */
export function logLinesOfShard(): ((line: string) => void) | null {
  const { control, sendsLines } = workerData as ShardData;
  return sendsLines ? (line) => control.postMessage(line) : null;
}

/** Opens the shard's mailbox to the HTTP thread. */
export function mailboxOfShard(): Mailbox {
  const { mailbox } = workerData as ShardData;
  return mailbox === undefined ? NO_MAILBOX : openMailbox(mailbox);
}

interface ShardData {
  readonly mailbox: MailboxEnd | undefined;
  readonly thread: number;
  readonly fastPaths: FastPathState | undefined;
  /** Delivers a single message: the memory of the `ShardProgram`. Log lines go the other way. */
  readonly control: MessagePort;
  readonly sendsLines: boolean;
}

interface ShardStart {
  readonly threads: Threads;
  readonly boot: unknown;
  /** Returns the memory of the `ShardProgram`. Call it once, and only if needed, because V8 then collects garbage. */
  readonly takeMemory: () => WasmMemory | null;
}

/** The worker of one shard. It loads its program at once, and runs it after it has received its `boot` value. */
class ShardWorker {
  readonly #worker: Worker;
  readonly #thread: number;
  readonly #port: MessagePort;
  readonly #write: ((line: string) => void) | null;
  #exited: ((error: ThreadFailure | null) => void) | null = null;
  /** Set when the worker has ended. `boot` reports it if that happened before. */
  #end: { readonly failure: ThreadFailure | null } | null = null;

  constructor(program: ShardProgram, thread: number) {
    this.#thread = thread;
    const { port1, port2 } = new MessageChannel();
    port1.postMessage(program.memory ?? null);
    this.#port = port1;
    this.#write = program.write ?? null;
    if (this.#write !== null) port1.on('message', this.#write);
    const sendsLines = this.#write !== null;
    const mailbox = program.mailboxOf?.(thread);
    this.#worker = new Worker(program.url, {
      name: `shard ${thread}`,
      workerData: { thread, control: port2, sendsLines, mailbox, fastPaths: program.fastPaths } satisfies ShardData,
      transferList: mailbox === undefined ? [port2] : [port2, mailbox.port],
      resourceLimits: program.limits,
    });
    // 'error' comes before 'exit'. It is reported at once, so that no request that the thread left half done is
    // acknowledged.
    this.#worker.on('error', (error: unknown) => this.#ended(failureOf(thread, error)));
    this.#worker.on('exit', (code) => {
      this.takeLines();
      port1.close();
      this.#ended(this.#exitOf(code));
    });
  }

  boot(boot: unknown, exited: (error: ThreadFailure | null) => void): void {
    this.#exited = exited;
    const end = this.#end;
    if (end === null) this.#worker.postMessage(boot);
    else setImmediate(() => exited(end.failure));
  }

  /** Passes on the log lines that have arrived, without waiting for their events. */
  takeLines(): void {
    for (let sent; (sent = receiveMessageOnPort(this.#port)) !== undefined;) this.#write?.(sent.message as string);
  }

  abandon(): void {
    void this.#worker.terminate();
  }

  #ended(failure: ThreadFailure | null): void {
    if (this.#end !== null) return;
    this.#end = { failure };
    this.#exited?.(failure);
  }

  #exitOf(code: number): ThreadFailure | null {
    if (code === 0) return null;
    const message =
      code === unexpectedExitCode
        ? 'the thread ended because its event loop was empty'
        : `the thread ended with exit code ${code}`;
    return { thread: this.#thread, name: 'ThreadExit', message, stack: '' };
  }
}

/** `error` is a copy of the thrown value. It need not be an Error, and it may have lost its class. */
function failureOf(thread: number, error: unknown): ThreadFailure {
  if (!(error instanceof Error)) return { thread, name: 'Error', message: String(error), stack: '' };
  const { code, name, stack = '' } = error as NodeJS.ErrnoException;
  const message = code === 'ERR_WORKER_OUT_OF_MEMORY' ? `${error.message}${addressSpaceHint()}` : error.message;
  return { thread, name, message, stack };
}

/** Names the limit of the address space, if there is one. V8 also reports a full heap if it gets no address space. */
function addressSpaceHint(): string {
  const bytes = addressSpaceLimit();
  return bytes === Infinity ? '' : `; the limit of the address space may be too low: ${bytes} bytes (ulimit -v)`;
}

function notify(words: Int32Array<SharedArrayBuffer>, index: number): void {
  Atomics.notify(words, index, 1);
}

/** The pending wait of a thread. A promise does not keep the event loop alive, so a `LoopKeeper` does. */
class Sleep {
  readonly #keeper = new LoopKeeper();
  #woken: (() => void) | null = null;
  #ended = false;

  wait(words: Int32Array<SharedArrayBuffer>, index: number, expected: number, woken: () => void): boolean {
    if (this.#ended) return true;
    assert(this.#woken === null, 'a thread waits for one word at a time');
    const outcome = Atomics.waitAsync(words, index, expected);
    if (!outcome.async) return false;
    this.#woken = woken;
    this.#keeper.hold();
    void outcome.value.then(this.#wake);
    return true;
  }

  /**
   * Ends a pending wait without calling `woken`. V8 keeps what a wait refers to until somebody notifies its word. For a
   * broker that was stopped, nobody does, and that would be all of its memory.
   */
  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    if (this.#woken === null) return;
    this.#woken = null;
    this.#keeper.release();
  }

  readonly #wake = (): void => {
    if (this.#ended) return;
    const woken = this.#woken;
    assert(woken !== null, 'a wake-up belongs to a wait');
    this.#woken = null;
    this.#keeper.release();
    woken();
  };
}
