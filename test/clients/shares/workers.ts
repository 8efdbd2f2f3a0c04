/**
 * Share consumers of foreign clients, which poll and acknowledge when the test says so. All consumers of one client
 * live in one process.
 */
import { deepEqual, ok } from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { eventLimitMs } from '../../processes/hang_limit.ts';
import { clientsDirectory } from '../../processes/kafka_release.ts';
import { ForeignProcess } from '../foreign_process.ts';
import { javaOptions, python, skipKafkaTools, skipPython } from '../runtimes.ts';

type Acknowledgement = 'accept' | 'release' | 'reject' | 'renew';

export interface Delivery {
  readonly offset: number;
  /** 1 for the first delivery of the record. */
  readonly delivery: number;
  readonly value: string;
}

interface Subscription {
  readonly bootstrap: string;
  readonly group: string;
  readonly topic: string;
  readonly recordsMax?: number;
  /** Whether a poll gets at most `recordsMax` records, even if that splits a batch (KIP-1206). */
  readonly isStrict?: boolean;
}

const goWorkers = join(clientsDirectory, 'go_workers');

export const shareClients = {
  Java: { program: 'java', programArguments: [...javaOptions, 'JavaWorkers'], skip: skipKafkaTools },
  'franz-go': {
    program: goWorkers,
    programArguments: [],
    skip: existsSync(goWorkers) ? false : `${goWorkers} does not exist: run test/clients/prepare.sh`,
  },
  librdkafka: {
    program: python,
    programArguments: [join(import.meta.dirname, 'confluent_workers.py')],
    skip: skipPython,
  },
} as const;

/** A member learns of its partitions with a heartbeat, which by default comes every five seconds. */
export const quickShareGroups = {
  'group.share.min.heartbeat.interval.ms': 100,
  'group.share.heartbeat.interval.ms': 100,
  'group.share.assignment.interval.ms': 0,
};

export const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, at) => from + at);
export const jobs = (from: number, to: number): string[] => range(from, to).map((number) => `job ${number}`);
export const deliveries = (offsets: readonly number[], delivery: number): Delivery[] =>
  offsets.map((offset) => ({ offset, delivery, value: `job ${offset}` }));

export class Workers implements AsyncDisposable {
  readonly #process: ForeignProcess;
  #opened = 0;

  constructor(client: keyof typeof shareClients) {
    this.#process = new ForeignProcess(shareClients[client].program, shareClients[client].programArguments);
  }

  async open(subscription: Subscription): Promise<Worker> {
    const id = this.#opened++;
    await this.order({ command: 'open', id, recordsMax: 500, isStrict: false, ...subscription });
    return new Worker((command) => this.order({ id, ...command }));
  }

  /** Runs a command. Java also knows `produce`, `commit` and `abort`. */
  async order(command: object): Promise<unknown[]> {
    return ((await this.#process.order(command)) as { results: unknown[] }).results;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process[Symbol.asyncDispose]();
  }
}

export class Worker implements AsyncDisposable {
  readonly #order: (command: object) => Promise<unknown[]>;
  #held: readonly Delivery[] = [];

  constructor(order: (command: object) => Promise<unknown[]>) {
    this.#order = order;
  }

  /** Polls once. The records of the last poll must be acknowledged. */
  async poll(waitMs = 100): Promise<readonly Delivery[]> {
    return (this.#held = (await this.#order({ command: 'poll', waitMs })) as Delivery[]);
  }

  /** Polls until records come. The polls are long, because one that begins as records arrive makes Java fetch more. */
  async take(): Promise<readonly Delivery[]> {
    for (const untilMs = performance.now() + eventLimitMs; (await this.poll(eventLimitMs / 4)).length === 0;) {
      ok(performance.now() < untilMs, 'no record came');
    }
    return this.#held;
  }

  /** Acknowledges the records of the last poll, and returns the errors of the commit. */
  async tryToAcknowledge(typeOf: (record: Delivery) => Acknowledgement): Promise<string[]> {
    return (await this.#order({ command: 'acknowledge', types: this.#held.map(typeOf) })) as string[];
  }

  async acknowledge(typeOf: (record: Delivery) => Acknowledgement = () => 'accept'): Promise<void> {
    deepEqual(await this.tryToAcknowledge(typeOf), []);
  }

  /** Takes and acknowledges at least `count` records, and returns them in the order of their offsets. */
  async work(count: number, typeOf?: (record: Delivery) => Acknowledgement): Promise<Delivery[]> {
    const taken: Delivery[] = [];
    while (taken.length < count) {
      taken.push(...(await this.take()));
      await this.acknowledge(typeOf);
    }
    return taken.toSorted((one, other) => one.offset - other.offset);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#order({ command: 'close' });
  }
}
