import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { JAVA_VARIABLES } from '../../base/java_options.ts';
import { clearInterval, clearTimeout, setInterval, setTimeout } from '../common/real_timers.ts';
import { lackOfDescriptors } from './spare_descriptors.ts';

/** `failed` means that the process has ended by itself. The other states follow from the methods of the node. */
export type NodeState = 'starting' | 'running' | 'paused' | 'stopping' | 'stopped' | 'killed' | 'failed';

export interface NodeProcessOptions {
  readonly id: number;
  readonly host: string;
  /** Port for clients. */
  readonly port: number;
  /** Port for other controllers. Null if the node is only a broker. */
  readonly controllerPort: number | null;
  readonly dataDirectory: string;
  /** Path of the program's start script. */
  readonly program: string;
  /** `NODE_OPTIONS` of the process. */
  readonly nodeOptions: string;
  readonly settings: ReadonlyMap<string, string>;
  /** The names of the settings that stay off the command line, which every user of the machine can read. */
  readonly secrets?: readonly string[];
  /** Called before each start. */
  readonly starting: () => void;
  /** The state or the process has changed. */
  readonly changed: () => void;
  /** The process has ended by itself, after it was ready. */
  readonly crashed: () => void;
  /** Called with each line of the log, without its line feed. */
  readonly log: (line: string) => void;
}

/** A node prints its banner when it is ready. This line of it comes after the URL of the metrics, so that is known by then. */
const READY = /^ {2}data in /;
const METRICS = /^ {2}metrics at (\S+)\/metrics/;
/** The line of an error: the node's own, or the one that Node prints for an uncaught exception. */
const ERROR = /^(?:error|\w*Error(?: \[\w+\])?): /;
/** A clean stop takes at most `broker.session.timeout.ms`, and then a few seconds for the clients. */
const STOP_MS_MAX = 60_000;

/**
 * A node of the cluster, in a process of its own. It can be started again after it has ended. The methods reject or throw
 * an error for the person who wrote the call.
 */
export class NodeProcess {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly controllerPort: number | null;
  readonly dataDirectory: string;
  /** Where the node has served metrics and health since its last start. Null if it has not. */
  httpUrl: string | null = null;
  readonly #options: NodeProcessOptions;
  #child: ChildProcess | null = null;
  #state: NodeState = 'stopped';
  #ended: Promise<void> = Promise.resolve();
  /** The last error that the process has printed, or else its last line. */
  #lastWords = '';

  constructor(options: NodeProcessOptions) {
    this.id = options.id;
    this.host = options.host;
    this.port = options.port;
    this.controllerPort = options.controllerPort;
    this.dataDirectory = options.dataDirectory;
    this.#options = options;
  }

  /** The `host:port` that clients use as their bootstrap server. */
  get bootstrap(): string {
    return `${this.host}:${this.port}`;
  }

  get state(): NodeState {
    return this.#state;
  }

  /** Null while there is no process. */
  get processId(): number | null {
    return this.#child?.pid ?? null;
  }

  /** Why the process has ended by itself. Empty if it has not. */
  get failure(): string {
    return this.#state === 'failed' ? this.#lastWords || 'it printed nothing' : '';
  }

  /** Starts the node, and waits until it serves clients. */
  async start(): Promise<void> {
    if (this.#state === 'stopping' || this.#state === 'killed') await keepingAlive(this.#ended);
    if (this.#child !== null) {
      throw new Error(`Node ${this.id} is ${this.#state}. Only a node that has ended can be started.`);
    }
    const lack = lackOfDescriptors();
    if (lack !== null) throw this.#notSpawned(lack);
    this.#options.starting();
    const child = this.#spawn();
    if (child.pid === undefined) {
      const [error] = (await once(child, 'error')) as [Error];
      throw this.#notSpawned(error.message);
    }
    this.#child = child;
    this.#lastWords = '';
    this.#enter('starting');
    const ready = Promise.withResolvers<void>();
    const ended = Promise.withResolvers<void>();
    this.#ended = ended.promise;
    createInterface({ input: child.stdout! }).on('line', (line) => {
      this.httpUrl = METRICS.exec(line)?.[1] ?? this.httpUrl;
      if (READY.test(line)) ready.resolve();
    });
    createInterface({ input: child.stderr! }).on('line', (line) => this.#printed(line));
    child.on('error', (error) => (this.#lastWords = error.message));
    child.on('close', (code) => {
      const before = this.#state;
      this.#child = null;
      this.#enter(before === 'stopping' && code === 0 ? 'stopped' : before === 'killed' ? 'killed' : 'failed');
      if (before === 'running' || before === 'paused') this.#options.crashed();
      ready.reject(new Error(`Node ${this.id} has not started. ${this.failure || `It was ${this.#state}.`}`));
      ended.resolve();
    });
    await keepingAlive(ready.promise);
    if (this.#state === 'starting') this.#enter('running');
  }

  /** Stops the node cleanly. Rejects if the process has ended in another way. Does nothing if it had ended before. */
  async stop(): Promise<void> {
    if (this.#child === null) return;
    if (this.#state === 'killed') return keepingAlive(this.#ended);
    this.#enter('stopping');
    this.#signal('SIGTERM');
    // A paused process would see the signal only later.
    this.#signal('SIGCONT');
    const limit = setTimeout(() => this.#signal('SIGKILL'), STOP_MS_MAX);
    await this.#ended;
    clearTimeout(limit);
    if (this.failure !== '') throw new Error(`Node ${this.id} has not stopped cleanly: ${this.failure}`);
  }

  /** Ends the process at once, as a crash does. Does nothing if it has ended. */
  async kill(): Promise<void> {
    if (this.#child === null) return;
    this.#enter('killed');
    this.#signal('SIGKILL');
    await keepingAlive(this.#ended);
  }

  /** Suspends the process, as if its machine hung. The kernel still accepts connections for it. */
  pause(): void {
    this.#expect('running', 'paused');
    this.#signal('SIGSTOP');
    this.#enter('paused');
  }

  resume(): void {
    this.#expect('paused', 'resumed');
    this.#signal('SIGCONT');
    this.#enter('running');
  }

  #notSpawned(why: string): Error {
    this.#lastWords = why;
    this.#enter('failed');
    return new Error(`Node ${this.id} has not started. ${why}`);
  }

  #spawn(): ChildProcess {
    const { program, nodeOptions, settings, secrets = [] } = this.#options;
    const overrides = [...settings]
      .filter(([name]) => !secrets.includes(name))
      .map(([name, text]) => `--override=${name}=${text}`);
    const variables = secrets.map(
      (name) => [`KAFKA_${name.toUpperCase().replaceAll('.', '_')}`, settings.get(name)] as const,
    );
    const child = spawn(process.execPath, [program, 'start', ...overrides], {
      env: { ...environmentOfNode(), ...Object.fromEntries(variables), NODE_OPTIONS: nodeOptions },
      stdio: ['ignore', 'pipe', 'pipe'],
      // In a session of its own, the node does not get the terminal's Ctrl-C. The program decides what happens then.
      detached: true,
      windowsHide: true,
    });
    // A forgotten cluster must not keep a program alive whose work is done.
    child.unref();
    for (const output of [child.stdout, child.stderr]) (output as Socket | undefined)?.unref();
    return child;
  }

  #expect(state: NodeState, verb: string): void {
    if (this.#state === state) return;
    throw new Error(`Node ${this.id} is ${this.#state}. Only a ${state} node can be ${verb}.`);
  }

  #signal(name: NodeJS.Signals): void {
    this.#child?.kill(name);
  }

  #enter(state: NodeState): void {
    this.#state = state;
    this.#options.changed();
  }

  #printed(line: string): void {
    if (ERROR.test(line) || !ERROR.test(this.#lastWords)) this.#lastWords = line;
    this.#options.log(line);
  }
}

/** Waits for a promise that does not keep the event loop alive by itself. */
async function keepingAlive<T>(promise: Promise<T>): Promise<T> {
  const timer = setInterval(() => {}, 60_000);
  try {
    return await promise;
  } finally {
    clearInterval(timer);
  }
}

/**
 * Returns the environment without the variables that would change the node: configs, Java's options, and options for the
 * Node.js of this program, such as the port of a debugger or the loader of a test runner.
 */
function environmentOfNode(): NodeJS.ProcessEnv {
  const foreign = /^(?:KAFKA_|MILLRACE_|CLUSTER_ID$|NODE_OPTIONS$|NODE_V8_COVERAGE$)/;
  const isKept = (name: string): boolean => !foreign.test(name) && !JAVA_VARIABLES.includes(name);
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => isKept(name)));
}
