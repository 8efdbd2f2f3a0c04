import { assert } from '../../src/base/assert.ts';
import type { NodeConfig } from '../../src/config/node_config.ts';
import type { BackgroundPool, BackgroundTask } from '../../src/background/tasks.ts';
import type { Clock } from '../../src/port/clock.ts';
import type { Digests } from '../../src/port/digests.ts';
import type { Disk } from '../../src/port/disk.ts';
import type { Entropy } from '../../src/port/entropy.ts';
import type { Kernels } from '../../src/port/kernels.ts';
import type { Log } from '../../src/port/log.ts';
import { NO_MAILBOX, type Mailbox } from '../../src/port/mailbox.ts';
import type { Network } from '../../src/port/network.ts';
import type { Threads } from '../../src/port/threads.ts';
import type { DiskOptions } from './ports/disk_faults.ts';
import type { LossModel } from './ports/file_state.ts';
import type { Internet, SimHost } from './ports/internet.ts';
import { SimBackground } from './ports/sim_background.ts';
import { SimClock, WallTime } from './ports/sim_clock.ts';
import { simDigests } from './ports/sim_digests.ts';
import { SimDisk } from './ports/sim_disk.ts';
import { SimEntropy } from './ports/sim_entropy.ts';
import type { SimIssuer } from './ports/sim_issuer.ts';
import { simKernels } from './ports/sim_kernels.ts';
import { SimLog } from './ports/sim_log.ts';
import { simLogins } from './ports/sim_logins.ts';
import { SimNetwork } from './ports/sim_network.ts';
import { SimProcess } from './ports/sim_process.ts';
import type { ProcessOptions } from './ports/sim_process.ts';
import type { SimThread } from './ports/sim_thread.ts';
import { SimThreads } from './ports/sim_threads.ts';
import { SmallCodecs } from './ports/small_codecs.ts';
import type { World } from './ports/world.ts';

/** The simulated ports of one thread. */
export interface SimPorts extends ReturnType<typeof simLogins> {
  readonly clock: Clock;
  readonly digests: Digests;
  readonly disk: Disk;
  readonly network: Network;
  readonly threads: Threads;
  readonly entropy: Entropy;
  readonly kernels: Kernels;
  readonly log: Log;
  readonly mailbox: Mailbox;
  /** Only for the control thread. */
  readonly background: BackgroundPool;
}

/** A running node, which can be asked to stop cleanly. */
export interface RunningNode {
  stop(): void;
}

/** Events that the control thread reports to its process. */
export interface NodeEvents {
  /** The node serves clients. */
  ready(): void;
  /** The process ends with this exit code; 0 after a clean stop. */
  exit(code: number, reason: string): void;
}

/** Starts the product's threads, as `main` and `workers/shard` do with the real ports. */
export interface NodeProgram {
  startControl(ports: SimPorts, config: NodeConfig, events: NodeEvents): RunningNode;
  startShard(ports: SimPorts, boot: unknown): void;
}

export interface NodeOptions {
  readonly config: NodeConfig;
  readonly process: ProcessOptions;
  readonly disk: DiskOptions;
  /** Rate of the wall clock. With 1.1 it runs 10 % too fast. */
  readonly wallRate: number;
}

export type NodeState = 'down' | 'starting' | 'up' | 'stopping';

/** Two threads are enough to let tasks run at the same time. */
const backgroundThreads = 2;

/** Error message of a thread that a fault ends. */
export const threadDeathMessage = 'a fault of the simulation';
/** Exit messages of a node whose disk has failed. */
const diskIsGone =
  /^(Cannot use .*has a hardware error.*EIO|The metadata directory failed|The directory of the metadata log failed|No log directory is left|Cannot (open the metadata log|open the log of the cluster's members|register the node): .*(EIO|ENOSPC)($|\. ))/;
const causedBySimulation = new RegExp(`^killed in|${threadDeathMessage}`);

/** How a process of the node ended by itself. */
export interface NodeExit {
  readonly code: number;
  readonly reason: string;
  /** True if the node was asked to stop, or if a fault explains the exit. */
  readonly expected: boolean;
}

/** One machine with its disk, and the node's process while there is one. */
export class SimNode {
  readonly world: World;
  readonly host: SimHost;
  readonly disk: SimDisk;
  readonly wall: WallTime;
  readonly log: SimLog;
  readonly exits: NodeExit[] = [];
  /** Called when the process has ended, by itself or by a fault. */
  ended: () => void = () => {};
  /** Called before each start, while the node is still down. */
  starting: () => void = () => {};
  /** Returns the mailbox of control in a new process. */
  connectControl: (process: SimProcess, control: SimThread) => Mailbox = () => NO_MAILBOX;
  /** The issuer of OAuth tokens that the next process finds. */
  issuer: SimIssuer | null = null;
  starts = 0;
  /** When the last process became ready. */
  upSinceMs = 0;
  /** The configuration of the next start. */
  config: NodeConfig;
  /** Number of background tasks that all processes have completed, by kind. */
  readonly tasks = new Map<BackgroundTask['kind'], number>();
  readonly #program: NodeProgram;
  readonly #options: NodeOptions;
  #process: SimProcess | null = null;
  #running: RunningNode | null = null;
  #state: NodeState = 'down';
  /** True if the process was asked to stop. */
  #stopAsked = false;

  constructor(world: World, internet: Internet, name: string, program: NodeProgram, options: NodeOptions) {
    this.world = world;
    this.host = internet.host(name);
    this.disk = new SimDisk(world, options.disk);
    this.disk.waits = (thread, path) => this.#waits(thread, path);
    this.wall = new WallTime(world, 1_750_000_000_000 + world.random.between(0, 86_400_000), options.wallRate);
    this.log = new SimLog(world, name);
    this.#program = program;
    this.#options = options;
    this.config = options.config;
    for (const path of options.config.storage.directories) this.disk.format(path);
  }

  get metadataDirectory(): string {
    return this.config.storage.metadataDirectory;
  }

  get isBroker(): boolean {
    return this.config.roles.includes('broker');
  }

  /** Number of shards. */
  get shards(): number {
    return this.config.shards;
  }

  get state(): NodeState {
    return this.#state;
  }

  get process(): SimProcess | null {
    return this.#process;
  }

  start(): void {
    assert(this.#state === 'down', 'the node is already running');
    this.starting();
    this.starts++;
    this.#state = 'starting';
    this.#stopAsked = false;
    const process = new SimProcess(this.world, `${this.host.name}#${this.starts}`, this.#options.process);
    this.#process = process;
    process.ended = (reason) => this.#ended(70, reason);
    process.threadDied = (thread) => this.#closeSocketsOf(thread);
    const control = process.createThread(0);
    const originMs = this.world.random.between(0, 1_000_000);
    const events: NodeEvents = {
      ready: () => {
        if (this.#process !== process || this.#state !== 'starting') return;
        this.#state = 'up';
        this.upSinceMs = this.world.nowMs;
      },
      exit: (code, reason) => {
        if (this.#process === process) this.#ended(code, reason);
      },
    };
    const mailbox = this.connectControl(process, control);
    control.post(1, () => {
      const ports = this.#portsOf(process, control, originMs);
      this.#running = this.#program.startControl(
        mailbox.isConnected ? { ...ports, mailbox } : ports,
        this.config,
        events,
      );
    });
  }

  /** Asks the node to stop, like SIGTERM. */
  stop(): void {
    if (this.#state === 'up') this.interrupt();
  }

  /** The same, also during a start. A process that cannot handle the signal yet is killed by it. */
  interrupt(): void {
    if (this.#running === null || this.#state === 'down') return this.kill();
    this.#state = 'stopping';
    this.#stopAsked = true;
    const control = this.#process?.threads[0];
    const running = this.#running;
    control?.post(0.01, () => running?.stop());
  }

  /** Kills the process, like SIGKILL. All written data stays in the page cache. */
  kill(): void {
    if (this.#process === null) return;
    this.world.note(() => `kill ${this.host.name}`);
    this.#process.kill();
    this.host.killProcess();
    this.disk.killProcess();
    this.#down();
  }

  /** Cuts the power of the machine. Unsynced data is kept, lost or torn. */
  cutPower(loss?: LossModel): void {
    this.world.note(() => `power cut of ${this.host.name}`);
    this.#process?.kill();
    this.host.cutPower();
    this.disk.cutPower(loss);
    this.#down();
  }

  /** Stops all threads for this time, like SIGSTOP and SIGCONT. */
  pause(milliseconds: number): void {
    this.#process?.pause(milliseconds);
  }

  #ended(code: number, reason: string): void {
    const { struck, refusedForSpace } = this.disk.faults;
    const isByDisk = struck.error + refusedForSpace > 0 && diskIsGone.test(reason);
    const expected = (code === 0 && this.#stopAsked) || causedBySimulation.test(reason) || isByDisk;
    this.exits.push({ code, reason, expected });
    this.world.note(() => `${this.host.name} exits with ${code}: ${reason}`);
    this.#process?.kill();
    this.host.killProcess();
    this.disk.killProcess();
    this.#down();
  }

  #down(): void {
    this.#process = null;
    this.#running = null;
    this.#state = 'down';
    this.ended();
  }

  /**
   * Control must not wait for a slow disk, because it answers the other nodes of its quorum. It may do so at the start
   * and the stop, and to take back a write that has failed.
   */
  #waits(thread: SimThread, path: string): void {
    const { struck, refusedForSpace } = this.disk.faults;
    if (this.#state !== 'up' || thread !== this.#process?.threads[0] || struck.error + refusedForSpace > 0) return;
    this.world.violate('I18 control waits for the disk', path);
  }

  #portsOf(process: SimProcess, thread: SimThread, originMs: number): SimPorts {
    const program = (shard: SimThread, boot: unknown): void =>
      this.#program.startShard(this.#portsOf(process, shard, originMs), boot);
    const background = new SimBackground(
      process,
      thread,
      backgroundThreads,
      (worker) => ({
        clock: new SimClock(worker, this.wall, originMs),
        disk: this.disk.portFor(worker),
        kernels: simKernels,
        codecs: new SmallCodecs(),
        pause: (ms) => this.world.spend(ms),
      }),
      (kind) => this.tasks.set(kind, (this.tasks.get(kind) ?? 0) + 1),
    );
    const clock = new SimClock(thread, this.wall, originMs);
    return {
      background,
      clock,
      digests: simDigests,
      ...simLogins(clock, this.issuer),
      disk: this.disk.portFor(thread),
      network: new SimNetwork(this.host, thread),
      threads: new SimThreads(process, thread, program),
      entropy: new SimEntropy(this.world.random.fork()),
      kernels: simKernels,
      log: this.log,
      mailbox: NO_MAILBOX,
    };
  }

  /** Closes the sockets of a thread that has ended, as Node does for workers. */
  #closeSocketsOf(thread: SimThread): void {
    this.host.closeThread(thread);
  }
}
