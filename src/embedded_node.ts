import { Worker } from 'node:worker_threads';
import type { NodeConfig } from './config/node_config.ts';
import { messageOf } from './platform/thrown_values.ts';
import { workerUrl } from './platform/program_files.ts';
import { yarnOptions } from './platform/yarn_options.ts';

/** What the program learns of a node that serves clients. */
interface ReadyNode {
  readonly clusterId: string;
  /** The port of each listener, in the order of the configuration. */
  readonly ports: readonly number[];
  readonly httpUrl: string | null;
}

/** What `workers/embedded.ts` gets at its start. */
export interface EmbeddedBoot {
  readonly config: NodeConfig;
  /** Whether the program takes the log. If not, the shards write their lines to standard error. */
  readonly hasLog: boolean;
}

/** What `workers/embedded.ts` tells the program. */
export type EmbeddedEvent =
  | ({ readonly kind: 'ready' } & ReadyNode)
  | { readonly kind: 'log'; readonly line: string }
  | { readonly kind: 'failed'; readonly message: string };

export interface EmbeddedNode extends ReadyNode {
  /** Settled when all threads have ended. Rejected if the node has failed. */
  readonly ended: Promise<void>;
  /** Begins a clean stop. */
  stop(): void;
}

/**
 * Starts a node whose control thread is a worker of this program, and waits until it serves clients.
 *
 * In a worker, the node is out of reach of what test runners do to their own thread: other globals, fake timers and
 * mocked modules. Whichever way the worker ends, Node closes its files and sockets. So a failed start leaves nothing.
 *
 * @param write receives each line of the log. If it throws during the start, the start fails with that error.
 */
export function startEmbeddedNode(boot: EmbeddedBoot, write: (line: string) => void): Promise<EmbeddedNode> {
  // The program's options for Node, such as `--input-type` or the loader of a test runner, are not meant for the node.
  const env = { ...process.env, NODE_OPTIONS: yarnOptions() };
  const worker = new Worker(workerUrl('embedded'), {
    name: 'control',
    workerData: boot,
    execArgv: profilerOptions(),
    env,
  });
  const ready = Promise.withResolvers<EmbeddedNode>();
  const ended = Promise.withResolvers<void>();
  // Prevent an unhandled rejection if the caller does not use `ended`. The start and the stop report the error, too.
  ended.promise.catch(() => {});
  let isReady = false;
  let failure: { readonly error: unknown } | null = null;

  const writeDuringStart = (line: string): void => {
    try {
      write(line);
    } catch (error) {
      failure ??= { error };
      worker.postMessage('abandon');
    }
  };
  worker.on('message', (event: EmbeddedEvent) => {
    if (event.kind === 'log') (isReady ? write : writeDuringStart)(event.line);
    else if (event.kind === 'failed') failure ??= { error: new Error(event.message) };
    else if (failure === null) {
      isReady = true;
      const { clusterId, ports, httpUrl } = event;
      ready.resolve({ clusterId, ports, httpUrl, ended: ended.promise, stop: () => worker.postMessage('stop') });
    }
  });
  worker.on('error', (cause: unknown) => {
    failure ??= { error: new Error(`The control thread ended unexpectedly: ${messageOf(cause)}`, { cause }) };
  });
  worker.on('exit', (code) => {
    if (isReady && code === 0 && failure === null) return ended.resolve();
    const { error } = failure ?? { error: new Error(`The control thread ended unexpectedly with exit code ${code}`) };
    ready.reject(error);
    ended.reject(error);
  });
  return ready.promise;
}

/** Returns this program's options for Node's profilers, with their values. A profile should show the node's threads. */
function profilerOptions(): string[] {
  return process.execArgv.filter(
    (word, at, all) => /^--(?:cpu|heap)-prof/.test(word) || /^--(?:cpu|heap)-prof-\w+$/.test(all[at - 1] ?? ''),
  );
}
