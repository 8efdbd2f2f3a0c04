import type { BackgroundPorts } from '../../../src/background/background_ports.ts';
import { runBackgroundTask } from '../../../src/background/run_task.ts';
import type { BackgroundOutcome, BackgroundPool, BackgroundTask } from '../../../src/background/tasks.ts';
import { TaskFailure } from '../../../src/port/background.ts';
import type { SimProcess } from './sim_process.ts';
import type { SimThread } from './sim_thread.ts';

/** Number of the pool's first thread. Shards have smaller numbers. */
const firstNumber = 1000;

interface PooledTask {
  readonly task: BackgroundTask;
  readonly done: (outcome: BackgroundOutcome | TaskFailure) => void;
}

/**
 * The background pool of a simulated process. Each task runs in an event of a pool thread, on the node's disk. Other
 * threads run during its disk calls, and the process can die in them. If a fault ends a thread, its task fails, and the
 * next task gets a new thread.
 */
export class SimBackground implements BackgroundPool {
  readonly #process: SimProcess;
  readonly #caller: SimThread;
  readonly #threadsMax: number;
  readonly #portsOf: (thread: SimThread) => BackgroundPorts;
  readonly #completed: (kind: BackgroundTask['kind']) => void;
  readonly #idle: SimThread[] = [];
  readonly #waiting: PooledTask[] = [];
  readonly #threads = new Set<SimThread>();
  #started = 0;
  #isClosed = false;

  constructor(
    process: SimProcess,
    caller: SimThread,
    threadsMax: number,
    portsOf: (thread: SimThread) => BackgroundPorts,
    completed: (kind: BackgroundTask['kind']) => void,
  ) {
    this.#process = process;
    this.#caller = caller;
    this.#threadsMax = threadsMax;
    this.#portsOf = portsOf;
    this.#completed = completed;
  }

  run: BackgroundPool['run'] = (task, done) => {
    this.#waiting.push({ task: this.copyOf(task), done: done as PooledTask['done'] });
    this.#startNext();
  };

  /** Copies a task, as on its way to another thread. Planted bugs change it here. */
  copyOf(task: BackgroundTask): BackgroundTask {
    return structuredClone(task);
  }

  /** Returns how long a task waits before its work, and is asked again for the wait after it. Suites replace this. */
  stallMsOf(_task: BackgroundTask, _process: SimProcess): number {
    return 0;
  }

  /** Does nothing: a simulated node always has the same number of threads. */
  resize(): void {}

  close(closed: () => void): void {
    this.#isClosed = true;
    this.#waiting.length = 0;
    for (const thread of this.#threads) thread.end();
    this.#caller.post(0.1, closed);
  }

  #startNext(): void {
    if (this.#waiting.length === 0 || (this.#idle.length === 0 && this.#threads.size === this.#threadsMax)) return;
    const { task, done } = this.#waiting.shift()!;
    const thread = this.#idle.pop() ?? this.#newThread();
    const { random } = this.#process.world;
    thread.failed = ({ name, message }) => {
      this.#threads.delete(thread);
      this.#tell(done, new TaskFailure(`${name}: ${message}`));
    };
    thread.post(0.05 + random.fraction() * 5 + this.stallMsOf(task, this.#process), () => {
      if (this.#isClosed) return;
      const outcome = structuredClone(runBackgroundTask(task, this.#portsOf(thread)));
      thread.failed = () => this.#forget(thread);
      this.#idle.push(thread);
      this.#completed(task.kind);
      this.#tell(done, outcome, this.stallMsOf(task, this.#process));
    });
  }

  #tell(done: PooledTask['done'], outcome: BackgroundOutcome | TaskFailure, stallMs = 0): void {
    this.#caller.post(0.02 + this.#process.world.random.fraction() * 0.1 + stallMs, () => {
      if (this.#isClosed) return;
      this.#startNext();
      done(outcome);
    });
  }

  #newThread(): SimThread {
    const thread = this.#process.createThread(firstNumber + this.#started++);
    this.#threads.add(thread);
    return thread;
  }

  /** Removes an idle thread that a fault has ended. */
  #forget(thread: SimThread): void {
    this.#threads.delete(thread);
    const at = this.#idle.indexOf(thread);
    if (at >= 0) this.#idle.splice(at, 1);
  }
}
