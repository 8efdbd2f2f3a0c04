import { appendFileSync, mkdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { currentLauncher } from '../../project/built_program.ts';
import { ChildProgram, launchWithArguments, temporaryDirectory } from '../broker_process.ts';
import { eventLimitMs } from '../hang_limit.ts';
import { freePort, type LaunchCommand, kafkaCommand } from '../kafka_process.ts';
import { kafkaRelease } from '../kafka_release.ts';
import { mountSmallVolume } from '../small_volume.ts';
import type { MetadataResponse } from '../wire.ts';
import { WireClient } from '../wire_client.ts';
import { Links } from './links.ts';

type Settings = Readonly<Record<string, string | number>>;
export type Partition = MetadataResponse['topics'][number]['partitions'][number];

const clusterId = 'bWlsbHJhY2UtdGVzdC0wMQ';
const ids = [1, 2, 3];

/** Times are short, so that the others notice a lost node soon. */
const settings: Settings = {
  'default.replication.factor': 3,
  'min.insync.replicas': 2,
  'offsets.topic.replication.factor': 3,
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.num.partitions': 3,
  'share.coordinator.state.topic.num.partitions': 3,
  'group.initial.rebalance.delay.ms': 0,
  'broker.session.timeout.ms': 3000,
  'broker.heartbeat.interval.ms': 500,
  'replica.lag.time.max.ms': 3000,
  'replica.socket.timeout.ms': 3000,
  'replica.fetch.backoff.ms': 200,
  'millrace.shards': 1,
};

export type Kind = 'millrace' | 'kafka';

/** Much more than a node needs. */
const VOLUME_BYTES = 256 * 1024 * 1024;

/** A node with a start file of its own. */
export class ChaosNode {
  readonly id: number;
  readonly port: number;
  readonly dataDirectory: string;
  readonly #kind: Kind;
  readonly #directory: string;
  readonly #file: string;
  readonly #settings: Settings;
  /** The disk of the node. Null if the user may not mount one, and for Apache Kafka, which ends when its disk is full. */
  readonly #volume: Disposable | null;
  #process: ChildProgram | null = null;
  state: 'running' | 'paused' | 'starting' | 'ended' = 'ended';
  /** What former processes have printed. */
  readonly #printed: string[] = [];

  constructor(id: number, kind: Kind, port: number, directory: string, settings: Settings) {
    this.id = id;
    this.port = port;
    this.#kind = kind;
    this.#directory = join(directory, `node-${id}`);
    this.dataDirectory = join(this.#directory, 'logs');
    this.#file = join(directory, `node-${id}.properties`);
    this.#settings = { ...settings, 'log.dirs': this.dataDirectory };
    mkdirSync(this.#directory);
    this.#volume = kind === 'millrace' ? mountSmallVolume(this.#directory, VOLUME_BYTES) : null;
    const lines = Object.entries(this.#settings).map(([key, value]) => `${key}=${value}\n`);
    writeFileSync(this.#file, lines.join(''));
  }

  get hasOwnDisk(): boolean {
    return this.#volume !== null;
  }

  get #ballast(): string {
    return join(this.#directory, 'ballast');
  }

  /** Leaves no space on the disk of the node. */
  fillDisk(): void {
    const { bavail, bsize } = statfsSync(this.#directory);
    try {
      appendFileSync(this.#ballast, Buffer.alloc(bavail * bsize));
    } catch (error) {
      // The node has written something meanwhile.
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    }
  }

  emptyDisk(): void {
    rmSync(this.#ballast);
  }

  get output(): string {
    return [...this.#printed, ...(this.#process?.lines ?? [])].join('\n');
  }

  async format(): Promise<void> {
    const options = ['--config', this.#file, '--cluster-id', clusterId, '--release-version', kafkaRelease];
    await using format = launchWithArguments(['format', ...options]);
    assert.equal((await format.end()).code, 0, format.output);
  }

  /** Lets a new disk take the place of the node's only one. As an operator must, confirms that the old one is lost. */
  async replaceDisk(): Promise<void> {
    const [, lost] = /^directory\.id=(.+)$/m.exec(readFileSync(join(this.dataDirectory, 'meta.properties'), 'utf8'))!;
    rmSync(this.dataDirectory, { recursive: true });
    appendFileSync(this.#file, `millrace.lost.directories=${lost}\n`);
    await this.format();
  }

  async start(): Promise<void> {
    assert.equal(this.state, 'ended');
    this.state = 'starting';
    const started = new ChildProgram(await this.#command());
    this.#process = started;
    await started.line(this.#kind === 'kafka' ? /Kafka Server started/ : /, started in /);
    this.state = 'running';
  }

  async #command(): Promise<LaunchCommand> {
    if (this.#kind === 'millrace') {
      return { program: process.execPath, arguments: [currentLauncher(), 'start', '--config', this.#file] };
    }
    const { command } = await kafkaCommand(this.#directory, this.#settings);
    return command;
  }

  async kill(): Promise<void> {
    this.#printed.push('--- kill');
    await this.#process!.kill();
    this.#ended();
  }

  /** Stops the node cleanly. */
  async stop(): Promise<void> {
    const stopping = this.#process!;
    stopping.signal('SIGTERM');
    const exit = await stopping.end();
    // After SIGTERM a Java process exits with 143, even if it stopped cleanly.
    const cleanCode = this.#kind === 'kafka' ? 143 : 0;
    assert.equal(exit.code, cleanCode, `node ${this.id} has ended with ${JSON.stringify(exit)}:\n${this.output}`);
    this.#ended();
  }

  pause(): void {
    this.#process!.pause();
    this.state = 'paused';
  }

  resume(): void {
    this.#process!.resume();
    this.state = 'running';
  }

  #ended(): void {
    this.#printed.push(...this.#process!.lines);
    this.#process = null;
    this.state = 'ended';
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process?.[Symbol.asyncDispose]();
    this.#volume?.[Symbol.dispose]();
  }
}

/** Three nodes, which are brokers and controllers, with links that can be cut. */
export class ChaosCluster implements AsyncDisposable {
  readonly directory = temporaryDirectory();
  readonly links = new Links();
  readonly nodes: readonly ChaosNode[] = [];

  private constructor() {}

  /** @param kinds the kinds of the nodes 1, 2 and 3 */
  static async start(kinds: readonly Kind[] = ['millrace', 'millrace', 'millrace']): Promise<ChaosCluster> {
    const cluster = new ChaosCluster();
    await cluster.#configure(kinds);
    await Promise.all(cluster.nodes.map((node) => node.format()));
    await Promise.all(cluster.nodes.map((node) => node.start()));
    return cluster;
  }

  async #configure(kinds: readonly Kind[]): Promise<void> {
    const places = [];
    for (const id of ids) {
      const ports = { clients: await freePort(), brokers: await freePort(), controllers: await freePort() };
      const advertised = {
        brokers: await this.links.open(id, ports.brokers, 'brokers'),
        controllers: await this.links.open(id, ports.controllers, 'controllers'),
      };
      places.push({ id, ports, advertised });
    }
    const voters = places.map(({ id, advertised }) => `${id}@127.0.0.1:${advertised.controllers}`).join(',');
    for (const { id, ports, advertised } of places) {
      const client = `CLIENTS://127.0.0.1:${ports.clients}`;
      const own = {
        'node.id': id,
        'process.roles': 'broker,controller',
        listeners: `${client},BROKERS://127.0.0.1:${ports.brokers},CONTROLLERS://127.0.0.1:${ports.controllers}`,
        'advertised.listeners': `${client},BROKERS://127.0.0.1:${advertised.brokers},CONTROLLERS://127.0.0.1:${advertised.controllers}`,
        'listener.security.protocol.map': 'CLIENTS:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLERS:PLAINTEXT',
        'inter.broker.listener.name': 'BROKERS',
        'controller.listener.names': 'CONTROLLERS',
        'controller.quorum.voters': voters,
      };
      const node = new ChaosNode(id, kinds[id - 1]!, ports.clients, this.directory, { ...own, ...settings });
      (this.nodes as ChaosNode[]).push(node);
    }
  }

  get bootstrap(): string[] {
    return this.nodes.map(({ port }) => `127.0.0.1:${port}`);
  }

  /** Waits until all nodes agree that the partitions of a topic have leaders, and that all replicas are in sync. */
  async inSync(topic: string): Promise<readonly Partition[]> {
    for (const untilMs = performance.now() + eventLimitMs; ; await sleep(50)) {
      const views = await Promise.all(this.nodes.map((node) => partitionsOf(node, topic)));
      const [first] = views;
      const isAgreed = views.every((view) => JSON.stringify(view) === JSON.stringify(first));
      if (isAgreed && first!.length > 0 && first!.every(({ leader, isr }) => leader > 0 && isr.length === ids.length)) {
        return first!;
      }
      if (performance.now() > untilMs) throw new Error(`${topic} is not in sync: ${JSON.stringify(views)}`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map((node) => node[Symbol.asyncDispose]()));
    await this.links[Symbol.asyncDispose]();
    rmSync(this.directory, { recursive: true });
  }
}

/** Returns what a node says about the partitions of a topic. */
export async function partitionsOf({ port }: ChaosNode, topic: string): Promise<readonly Partition[]> {
  using client = await WireClient.connect(port);
  const { topics } = await client.metadata([topic]);
  return topics.flatMap(({ partitions }) => partitions).toSorted((one, other) => one.index - other.index);
}
