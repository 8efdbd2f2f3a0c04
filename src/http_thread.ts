import { isMainThread, Worker, type ResourceLimits } from 'node:worker_threads';

import { httpUrlOf } from './config/http_config.ts';
import type { NodeConfig } from './config/node_config.ts';
import { EXIT_CONFIGURATION, type ControlEvents } from './control/control_events.ts';
import type { PoolBudgetMemory } from './platform/disk/pool_budget.ts';
import { closeMailbox, newMailbox, successorOf, type MailboxEnd } from './platform/mailboxes.ts';
import { probePort, type PortTaken } from './platform/port_probe.ts';
import { workerUrl } from './platform/program_files.ts';
import { shardLimitsDefault } from './platform/threads.ts';
import { messageOf } from './platform/thrown_values.ts';
import type { Log } from './port/log.ts';

/** What `workers/http.ts` gets at its start. */
export interface HttpProgramBoot {
  readonly config: NodeConfig;
  readonly poolBudget: PoolBudgetMemory;
  /** By thread. */
  readonly ends: readonly MailboxEnd[];
  /** Whether the thread sends its log lines to control. If not, it writes them to standard error. */
  readonly sendsLines: boolean;
  /** False in an embedded broker. */
  readonly ownsProcess: boolean;
}

/** What `workers/http.ts` tells control. */
export type HttpThreadEvent =
  | { readonly kind: 'listening'; readonly port: number }
  | { readonly kind: 'refused'; readonly taken: PortTaken }
  | { readonly kind: 'log'; readonly line: string };

/**
 * The HTTP thread, as control sees it. If a thread that has listened ends, the node runs on and starts another.
 *
 * The thread starts when the node is ready, so that it takes no time from the start. A node that needs longer, perhaps for a
 * recovery, gets it after `START_DELAY_MS`.
 */
export class HttpThread {
  readonly #nodeEnds: readonly MailboxEnd[];
  /** The ends of the mailboxes that the next thread gets. */
  #nextEnds: readonly MailboxEnd[];
  readonly #config: NodeConfig;
  readonly #log: Log;
  readonly #events: ControlEvents;
  readonly #write: ((line: string) => void) | null;
  #state: 'waiting' | 'starting' | 'listening' | 'restarting' | 'ended' = 'waiting';
  #port: number;
  #boot: Omit<HttpProgramBoot, 'ends'> | null = null;
  #worker: Worker | null = null;
  #timer: NodeJS.Timeout | undefined;
  /** Reports that the node is ready, if that waits for the listener. */
  #announce: (() => void) | null = null;
  #isAnnounced = false;
  #startedMs = 0;
  #pauseMs = 0;

  /** @param write receives the log lines of the thread. Without it, the thread writes to standard error. */
  constructor(config: NodeConfig, log: Log, events: ControlEvents, write: ((line: string) => void) | null) {
    const mailboxes = Array.from({ length: config.shards + 1 }, newMailbox);
    this.#nodeEnds = mailboxes.map(([end]) => end);
    this.#nextEnds = mailboxes.map(([, end]) => end);
    this.#config = config;
    this.#log = log;
    this.#events = events;
    this.#write = write;
    this.#port = config.http.listener!.port;
  }

  /** Returns the end of a mailbox that control or a shard must open. */
  endOf(thread: number): MailboxEnd {
    return this.#nodeEnds[thread]!;
  }

  /** Returns the message that stops the start if a port that was set is taken, or null. */
  async probe(): Promise<string | null> {
    const { host, port } = this.#config.http.listener!;
    const taken = await probePort(host, port, 'http');
    if (taken === null) return null;
    if (this.#config.http.isRequired) return taken.message;
    this.#giveUp(taken.message);
    return null;
  }

  /** Lets the thread start soon. Returns the events that control must use. */
  schedule(config: NodeConfig, poolBudget: PoolBudgetMemory): ControlEvents {
    const events = this.#events;
    this.#boot = { config, poolBudget, sendsLines: this.#write !== null, ownsProcess: isMainThread };
    if (this.#state === 'waiting') this.#timer = setTimeout(() => this.#start(), START_DELAY_MS).unref();
    return {
      ...events,
      ready: (info) => {
        const announce = (): void => {
          this.#isAnnounced = true;
          events.ready(this.#state === 'ended' ? info : { ...info, httpUrl: httpUrlOf(config.http, this.#port) });
        };
        // Whoever has asked for a listener uses it as soon as the node says that it is ready. Clients are served meanwhile.
        if (config.http.isRequired && (this.#state === 'waiting' || this.#state === 'starting')) {
          this.#announce = announce;
        } else announce();
        this.#start();
      },
      // The exit that follows these two ends the shards and their mailboxes, so a late start of the thread would fail.
      searching: (endSearch) =>
        events.searching?.(() => {
          this.end();
          endSearch();
        }),
      failed: (message, exitCode) => {
        this.end();
        events.failed(message, exitCode);
      },
      stopped: () => {
        this.end();
        events.stopped();
      },
    };
  }

  /** Ends the thread, which closes its port and its connections. */
  end(): void {
    this.#state = 'ended';
    this.#announce = null;
    clearTimeout(this.#timer);
    for (const end of this.#nextEnds) {
      closeMailbox(end);
      // Frees the messages that waited for a thread that never started.
      end.port.close();
    }
    void this.#worker?.terminate();
  }

  #start(): void {
    if (this.#state !== 'waiting') return;
    this.#state = 'starting';
    this.#spawn();
  }

  #spawn(): void {
    const { config } = this.#boot!;
    // With port 0, a later thread must take the port that the node has announced.
    const http = { ...config.http, listener: { ...config.http.listener!, port: this.#port } };
    const boot: HttpProgramBoot = { ...this.#boot!, config: { ...config, http }, ends: this.#nextEnds };
    this.#nextEnds = boot.ends.map(successorOf);
    this.#startedMs = performance.now();
    const transferList = boot.ends.map(({ port }) => port);
    try {
      this.#worker = new Worker(workerUrl('http'), { name: 'http', workerData: boot, transferList, resourceLimits });
    } catch (error) {
      for (const port of transferList) port.close();
      return this.#lost(`The HTTP thread cannot start: ${messageOf(error)}`);
    }
    let why: string | null = null;
    this.#worker
      .on('message', (event: HttpThreadEvent) => {
        if (event.kind === 'log') return this.#write?.(event.line);
        if (event.kind === 'listening') return this.#listens(event.port);
        why = event.taken.message;
        void this.#worker!.terminate();
      })
      .on('error', (error) => (why ??= `The HTTP thread has ended: ${messageOf(error)}`))
      .on('exit', (code) => this.#lost(why ?? `The HTTP thread has ended with exit code ${code}`))
      .unref();
  }

  #listens(port: number): void {
    if (this.#state === 'ended') return;
    const isAgain = this.#state === 'restarting';
    this.#state = 'listening';
    this.#port = port;
    if (isAgain) return this.#log.info('HTTP is served again', { port });
    if (!this.#isAnnounced) this.#log.info('HTTP is served', { port });
    this.#announce?.();
  }

  #lost(why: string): void {
    if (this.#state !== 'listening' && this.#state !== 'restarting') return this.#giveUp(why);
    this.#state = 'restarting';
    if (performance.now() - this.#startedMs > PAUSE_MS_MAX) this.#pauseMs = 0;
    const pauseMs = (this.#pauseMs = Math.min(Math.max(2 * this.#pauseMs, PAUSE_MS_MIN), PAUSE_MS_MAX));
    this.#log.error('the node serves no HTTP until it has started that thread again', { why, pauseMs });
    this.#timer = setTimeout(() => this.#spawn(), pauseMs).unref();
  }

  #giveUp(why: string): void {
    if (this.#state === 'ended') return;
    this.end();
    if (this.#config.http.isRequired) this.#events.failed(why, EXIT_CONFIGURATION);
    else this.#log.warn('the node runs without metrics and health', { why });
  }
}

const START_DELAY_MS = 200;
/** The pause before a restart doubles, until a thread has lived for longer than the longest pause. */
const PAUSE_MS_MIN = 250;
const PAUSE_MS_MAX = 60_000;

/** The heap holds a metadata image, as that of a shard does. */
const resourceLimits: ResourceLimits = { ...shardLimitsDefault, codeRangeSizeMb: 16 };
