/** Runs three nodes that form a quorum: of this broker or of Apache Kafka, which read the same start files. */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from './free_port.ts';
import { Asker } from './groups/asker.ts';
import type { BrokerAddress } from './load/session.ts';

const MEMBERS = [1, 2, 3];
const START_LIMIT_MS = 90_000;
const POLL_MS = 5;

/** A program that can be a controller. Both functions get the path of a start file. */
export interface ControllerProgram {
  /** Prepares the log directory. */
  format(startFile: string): void;
  /** Returns the command that runs the controller. */
  command(startFile: string): readonly [program: string, ...options: string[]];
}

interface Member {
  /** Where it listens as a controller. */
  readonly address: BrokerAddress;
  /** Where it listens as a broker; null if it is only a controller. */
  readonly clients: BrokerAddress | null;
  readonly start: () => ChildProcess;
  process: ChildProcess;
}

export interface QuorumOptions {
  /** True if each node is a broker too. */
  readonly withBrokers: boolean;
  /** Further lines of the start files. */
  readonly settings: readonly string[];
}

const ONLY_CONTROLLERS: QuorumOptions = { withBrokers: false, settings: [] };

/** A request that only the active controller executes. */
export interface Probe {
  readonly frame: () => Uint8Array;
  /** Returns the error code in a response; 0 if the request was executed. */
  readonly errorOf: (response: Buffer) => number;
}

export class QuorumOfThree {
  readonly #directory: string;
  readonly #members: readonly Member[];

  private constructor(directory: string, members: readonly Member[]) {
    this.#directory = directory;
    this.#members = members;
  }

  static async start(
    program: ControllerProgram,
    parent: string,
    { withBrokers, settings: more }: QuorumOptions = ONLY_CONTROLLERS,
  ): Promise<QuorumOfThree> {
    const directory = mkdtempSync(join(parent, 'quorum-'));
    const ports = await Promise.all(MEMBERS.map(() => freePort()));
    const clientPorts = await Promise.all(MEMBERS.map(() => freePort()));
    const voters = MEMBERS.map((id, index) => `${id}@127.0.0.1:${ports[index]}`).join(',');
    const members = MEMBERS.map((id, index) => {
      const startFile = join(directory, `${id}.properties`);
      const forClients = withBrokers ? `,PLAINTEXT://127.0.0.1:${clientPorts[index]}` : '';
      const settings = [
        `process.roles=controller${withBrokers ? ',broker' : ''}`,
        `node.id=${id}`,
        `controller.quorum.voters=${voters}`,
        'controller.listener.names=CONTROLLER',
        `listeners=CONTROLLER://127.0.0.1:${ports[index]}${forClients}`,
        `log.dirs=${join(directory, String(id))}`,
        ...more,
      ];
      writeFileSync(startFile, `${settings.join('\n')}\n`);
      program.format(startFile);
      const [command, ...options] = program.command(startFile);
      const env = { MILLRACE_HTTP_LISTENER: '', ...process.env };
      const start = (): ChildProcess => spawn(command, options, { stdio: 'ignore', env });
      const at = (port: number): BrokerAddress => ({ host: '127.0.0.1', port });
      return {
        address: at(ports[index]!),
        clients: withBrokers ? at(clientPorts[index]!) : null,
        start,
        process: start(),
      };
    });
    return new QuorumOfThree(directory, members);
  }

  get pids(): readonly number[] {
    return this.#living().map(({ process }) => process.pid!);
  }

  /** Where the brokers listen for clients, in the order of their node ids, which begin at 1. */
  get brokers(): readonly BrokerAddress[] {
    return this.#members.flatMap(({ clients }) => clients ?? []);
  }

  /** Sends a signal to the node with this id. */
  signal(nodeId: number, signal: NodeJS.Signals): void {
    this.#members[nodeId - 1]!.process.kill(signal);
  }

  /** Stops the node cleanly. `startAgain` starts it with its data. */
  async stop(nodeId: number): Promise<void> {
    const { process } = this.#members[nodeId - 1]!;
    const ended = new Promise((resolve) => process.once('exit', resolve));
    process.kill('SIGTERM');
    await ended;
  }

  startAgain(nodeId: number): void {
    const member = this.#members[nodeId - 1]!;
    member.process = member.start();
  }

  /** Waits until a member executes the request, and returns a connection to it. */
  async leader(probe: Probe): Promise<Asker> {
    const untilMs = performance.now() + START_LIMIT_MS;
    let found: Asker | null = null;
    const ask = async ({ address }: Member): Promise<void> => {
      while (found === null && performance.now() < untilMs) {
        const connection = await Asker.open(address).catch(() => null);
        while (connection !== null && found === null && performance.now() < untilMs) {
          const response = await connection.ask(probe.frame()).catch(() => null);
          if (response === null) break;
          if (found === null && probe.errorOf(response) === 0) found = connection;
          else await sleep(POLL_MS);
        }
        if (connection !== found) connection?.close();
        await sleep(POLL_MS);
      }
    };
    await Promise.all(this.#living().map(ask));
    if (found === null) throw new Error(`The quorum has no leader after ${START_LIMIT_MS / 1000} s.`);
    return found;
  }

  /** Returns the node id of the member that listens as a controller at this port. */
  idAt(port: number): number {
    return MEMBERS[this.#members.findIndex(({ address }) => address.port === port)]!;
  }

  /** Kills the member that listens at this port, with SIGKILL. */
  kill(port: number): void {
    this.#members.find(({ address }) => address.port === port)!.process.kill('SIGKILL');
  }

  async end(): Promise<void> {
    const ended = this.#living().map(({ process }) => new Promise((resolve) => process.once('exit', resolve)));
    for (const { process } of this.#living()) process.kill('SIGKILL');
    await Promise.all(ended);
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #living(): Member[] {
    return this.#members.filter(({ process }) => process.exitCode === null && process.signalCode === null);
  }
}
