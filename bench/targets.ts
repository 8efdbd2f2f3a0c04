/** Targets of a load: a broker (this one or another), or the machine's own limit (`limit_target.ts`). */
import { BrokerProcess, type BrokerOptions } from './broker_process.ts';
import type { GeneratorProcess } from './load/client.ts';
import type { LoadJob } from './load/job.ts';
import { createTopic, deleteTopic, negotiate, type BrokerAddress, type BrokerVersions } from './load/session.ts';
import { layConnections } from './placement.ts';
import type { LoadRow } from './rows.ts';

const PREFILL_SECONDS_MAX = 300;

export interface Target {
  readonly name: string;
  /** Process whose CPU time is measured, or null if unknown. */
  readonly pid: number | null;
  /** The broker whose counters can be read, or null. */
  readonly counted: BrokerProcess | null;
  /** True if half the usual run time is enough, because the target reaches its full speed at once. */
  readonly brief: boolean;
  /** True if it pads small writes to multiples of 64 KiB (`src/log/file_growth.ts`). */
  readonly padsWrites: boolean;
  /** Prepares a run of the row: topic, data and connections. */
  open(row: LoadRow, generator: GeneratorProcess): Promise<void>;
  /** Cleans up after a run. The generator's connections are already closed. */
  close(row: LoadRow): Promise<void>;
  end(): Promise<void>;
}

export class BrokerTarget implements Target {
  readonly name: string;
  readonly pid: number | null;
  readonly counted: BrokerProcess | null;
  readonly brief = false;
  readonly padsWrites: boolean;
  readonly address: BrokerAddress;
  readonly versions: BrokerVersions;
  readonly #own: BrokerProcess | null;
  readonly #shards: number;
  /** Jobs whose topics are only read. Their topics are filled once and kept. */
  readonly #filled = new Map<string, LoadJob>();
  #topics = 0;
  #open = '';

  private constructor(
    name: string,
    address: BrokerAddress,
    versions: BrokerVersions,
    pid: number | null,
    own: BrokerProcess | null,
    shards: number,
    padsWrites: boolean,
  ) {
    this.name = name;
    this.address = address;
    this.versions = versions;
    this.pid = pid;
    this.#own = own;
    this.counted = own !== null && own.probed ? own : null;
    this.#shards = shards;
    this.padsWrites = padsWrites;
  }

  /** Connects to another broker. Pass its process id, if known, to measure its CPU time. */
  static async reach(
    name: string,
    address: BrokerAddress,
    pid: number | null,
    padsWrites = false,
  ): Promise<BrokerTarget> {
    return new BrokerTarget(name, address, await negotiate(address), pid, null, 0, padsWrites);
  }

  /** Starts a broker from this repository. `end` stops it. */
  static async start(name: string, options: OwnOptions): Promise<BrokerTarget> {
    const own = await BrokerProcess.start({ nodeOptions: [], countViews: false, ...options });
    const address = { host: '127.0.0.1', port: own.port };
    return new BrokerTarget(name, address, await negotiate(address), own.pid, own, options.shards, true);
  }

  async open(row: LoadRow, generator: GeneratorProcess): Promise<void> {
    const job = this.#filled.get(row.name) ?? (await this.#make(row, generator));
    if (this.counted === null) await generator.prepare(job);
    else await layConnections(generator, this.counted, job, this.#shards);
  }

  async close(): Promise<void> {
    const name = this.#open;
    this.#open = '';
    if (name !== '' && this.versions.deletesTopics) await deleteTopic(this.address, name);
  }

  async end(): Promise<void> {
    if (this.#own !== null) return this.#own.stop();
    if (!this.versions.deletesTopics) return;
    for (const job of this.#filled.values()) await deleteTopic(this.address, job.topic.name);
  }

  async #make(row: LoadRow, generator: GeneratorProcess): Promise<LoadJob> {
    const name = `bench-${process.pid}-${row.name}-${++this.#topics}`;
    const topic = await createTopic(this.address, name, row.partitions);
    const batchesPerPartition = Math.floor(row.partitionBytes / row.batchBytes);
    const job: LoadJob = {
      ...jobOf(row, this.address, this.versions),
      topic: { name, idHex: Buffer.from(topic.id).toString('hex') },
      batchesPerPartition,
    };
    if (batchesPerPartition > 0) {
      // One connection with a slot for each partition fills all partitions equally.
      await generator.prepare({ ...job, workload: 'produce', connections: 1, inFlight: row.partitions, acks: -1 });
      const requests = row.partitions * batchesPerPartition;
      await generator.run({ seconds: PREFILL_SECONDS_MAX, requests, watch: [] });
    }
    if (row.workload === 'catch-up') this.#filled.set(row.name, job);
    else this.#open = name;
    return job;
  }
}

export type OwnOptions = Pick<BrokerOptions, 'directory' | 'shards' | 'overrides'> &
  Partial<Pick<BrokerOptions, 'tree' | 'entry' | 'probed' | 'dataDirectory'>>;

export function jobOf(
  row: LoadRow,
  address: BrokerAddress,
  versions: BrokerVersions,
): Omit<LoadJob, 'topic' | 'batchesPerPartition'> {
  const {
    workload,
    partitions,
    partitionsEach,
    connections,
    inFlight,
    acks,
    batchBytes,
    recordBytes,
    compression,
    rate,
    fetchBytes,
  } = row;
  return {
    ...address,
    workload,
    partitions,
    partitionsEach,
    produceVersion: versions.produce,
    fetchVersion: versions.fetch,
    connections,
    inFlight,
    acks,
    batchBytes,
    recordBytes,
    compression,
    rate,
    fetchBytes,
  };
}
