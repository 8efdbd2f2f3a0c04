/**
 * A cluster of Millrace and Apache Kafka nodes on loopback. A test says which kind of controller should lead, and the
 * cluster brings that about. No election is left to chance.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ChildProgram, launchWithArguments, temporaryDirectory } from '../processes/broker_process.ts';
import { eventLimitMs } from '../processes/hang_limit.ts';
import { freePort, kafkaCommand, keepOldRecords } from '../processes/kafka_process.ts';
import { kafkaRelease } from '../processes/kafka_release.ts';
import { WireClient } from '../processes/wire_client.ts';
import { KafkaTools, linesOf } from './kafka_tools.ts';

export type Kind = 'millrace' | 'kafka';
type Settings = Readonly<Record<string, string | number>>;

export interface Member {
  readonly kind: Kind;
  readonly roles: 'broker' | 'controller' | 'broker,controller';
  /** Whether a test starts the node later. Such a controller is no voter at first, and clients do not begin with such a broker. */
  readonly joinsLater?: boolean;
}

export interface Partition {
  /** NaN if there is none. */
  readonly leader: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
}

interface Leadership {
  readonly epoch: number;
  /** -1 if the epoch has no leader yet. */
  readonly leaderId: number;
}

/** A voter as `kafka-metadata-quorum` describes it. */
interface KnownVoter {
  readonly id: number;
  readonly endpoints: readonly string[];
}

interface Batch {
  readonly offset: number;
  readonly bytes: string;
}

const clusterId = 'bWlsbHJhY2UtdGVzdC0wMQ';
const metadataLog = '__cluster_metadata-0';
/** Any id, in the form of Kafka's ids. */
const directoryIdOf = (id: number): string => `directory-of-node-${id}AAA`;
/** What both kinds of controllers print when the leader or the epoch has changed. */
const leaderLine = /leads the cluster epoch=|the leader is (?:\d|\(none\))|Becoming the active controller/;
/** Configs of a controller that votes for others long before it stands for election itself. */
const patient = { 'controller.quorum.election.timeout.ms': 20_000 };

/** A broker that was killed can register again only when its session is over, which by default takes nine seconds. */
export const shortSessions = { 'broker.session.timeout.ms': 3000, 'broker.heartbeat.interval.ms': 500 };

export class MixedCluster implements AsyncDisposable {
  readonly #members: ReadonlyMap<number, Member>;
  readonly #directory = temporaryDirectory();
  readonly #settings = new Map<number, Settings>();
  readonly #brokerPorts = new Map<number, number>();
  readonly #controllerPorts = new Map<number, number>();
  readonly #running = new Map<number, ChildProgram>();
  #tools: KafkaTools | null = null;
  #changes = 0;
  /** The last epoch whose leader was killed. */
  #lostEpoch = -1;

  /**
   * Formats the log directories and starts all nodes. The first leader is a controller of Millrace, if there is one.
   *
   * @param hasNamedVoters whether the metadata log names the voters (KIP-853), and not the configuration
   * @param users the first SCRAM users, as `--add-scram` takes them
   */
  static async start(
    members: Readonly<Record<number, Member>>,
    settings: Settings = {},
    hasNamedVoters = false,
    users: readonly string[] = [],
  ): Promise<MixedCluster> {
    const cluster = new MixedCluster(new Map(Object.entries(members).map(([id, member]) => [Number(id), member])));
    try {
      await cluster.#configure(settings, hasNamedVoters);
      for (const id of cluster.#members.keys()) await cluster.#format(id, hasNamedVoters, users);
      const first = [...cluster.#members].filter(([, { joinsLater }]) => joinsLater !== true);
      const isMixed = first.some(([, { kind }]) => kind === 'millrace');
      await Promise.all(first.map(([id, { kind }]) => cluster.start(id, isMixed && kind === 'kafka' ? patient : {})));
    } catch (error) {
      // The nodes that have started would keep the test from ending.
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  private constructor(members: ReadonlyMap<number, Member>) {
    this.#members = members;
  }

  async #configure(settings: Settings, hasNamedVoters: boolean): Promise<void> {
    const controllerPorts = this.#controllerPorts;
    for (const [id, { roles }] of this.#members) {
      if (roles.includes('controller')) controllerPorts.set(id, await freePort());
      if (roles.includes('broker')) this.#brokerPorts.set(id, await freePort());
    }
    const servers = [...controllerPorts].map(([, port]) => `127.0.0.1:${port}`).join(',');
    const voters = [...controllerPorts].map(([id, port]) => `${id}@127.0.0.1:${port}`).join(',');
    const quorum = hasNamedVoters
      ? { 'controller.quorum.bootstrap.servers': servers }
      : { 'controller.quorum.bootstrap.servers': '', 'controller.quorum.voters': voters };
    const forBrokers = settings['inter.broker.listener.name'] ?? 'PLAINTEXT';
    for (const [id, { roles }] of this.#members) {
      const listeners = [];
      if (this.#brokerPorts.has(id)) listeners.push(`${forBrokers}://127.0.0.1:${this.#brokerPorts.get(id)}`);
      if (controllerPorts.has(id)) listeners.push(`CONTROLLER://127.0.0.1:${controllerPorts.get(id)}`);
      this.#settings.set(id, {
        'node.id': id,
        'process.roles': roles,
        listeners: listeners.join(','),
        'controller.listener.names': 'CONTROLLER',
        ...quorum,
        'offsets.topic.replication.factor': 1,
        'offsets.topic.num.partitions': 1,
        'group.initial.rebalance.delay.ms': 0,
        ...settings,
      });
    }
  }

  async #format(id: number, hasNamedVoters: boolean, users: readonly string[]): Promise<void> {
    const settings = Object.entries(this.#settings.get(id)!).flatMap(([key, value]) => ['-o', `${key}=${value}`]);
    const target = ['-d', this.#logsOf(id), '-t', clusterId, '--release-version', kafkaRelease];
    target.push(...users.flatMap((user) => ['--add-scram', user]));
    const founders = [...this.#controllerPorts].filter(([each]) => this.#members.get(each)!.joinsLater !== true);
    const voters = founders.map(([each, port]) => `${each}@127.0.0.1:${port}:${directoryIdOf(each)}`).join(',');
    const isFounder = founders.some(([each]) => each === id);
    const quorum = isFounder ? ['--initial-controllers', voters] : ['--no-initial-controllers'];
    await using format = launchWithArguments(['format', ...target, ...settings, ...(hasNamedVoters ? quorum : [])]);
    assert.equal((await format.end()).code, 0, format.output);
  }

  /** Lets a controller have another port from its next start on. */
  async moveController(id: number): Promise<number> {
    const port = await freePort();
    const settings = this.#settings.get(id)!;
    const listeners = String(settings['listeners']).replace(/(?<=CONTROLLER:.*:)\d+$/, String(port));
    this.#settings.set(id, { ...settings, listeners });
    return port;
  }

  /** Waits until the quorum knows a controller at this port. */
  async knownAt(id: number, port: number): Promise<void> {
    await this.#untilVoters((voters) =>
      voters.some((voter) => voter.id === id && voter.endpoints[0]!.endsWith(`:${port}`)),
    );
  }

  /** Waits until exactly these controllers vote. */
  async untilVotersAre(...ids: readonly number[]): Promise<void> {
    const wanted = new Set(ids);
    await this.#untilVoters((voters) => wanted.symmetricDifference(new Set(voters.map(({ id }) => id))).size === 0);
  }

  async #untilVoters(isWanted: (voters: readonly KnownVoter[]) => boolean): Promise<void> {
    this.bootstrap(this.brokers[0]!);
    for (const untilMs = performance.now() + eventLimitMs; ; await sleep(100)) {
      const status = await this.tools.run('kafka-metadata-quorum', 'describe', '--status');
      if (isWanted(JSON.parse(/CurrentVoters:(.*)/.exec(status)![1]!) as KnownVoter[])) return;
      assert.ok(performance.now() < untilMs, status);
    }
  }

  /** Makes a running controller a voter, with Apache Kafka's tool. */
  async addVoter(id: number): Promise<void> {
    await this.#changeVoters('--command-config', this.#writeProperties(id), 'add-controller');
  }

  /** Writes the configs of a node to a file, and returns its path. */
  #writeProperties(id: number, more: Settings = {}): string {
    const path = join(this.#directory, `${id}.properties`);
    const settings = { ...this.#settings.get(id)!, 'log.dirs': this.#logsOf(id), ...more };
    const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`);
    writeFileSync(path, lines.join(''));
    return path;
  }

  /** Lets a controller vote no more, with Apache Kafka's tool. */
  async removeVoter(id: number): Promise<void> {
    const properties = readFileSync(join(this.#logsOf(id), 'meta.properties'), 'utf8');
    const directory = /^directory\.id=(.*)$/m.exec(properties)![1]!;
    const voter = ['--controller-id', `${id}`, '--controller-directory-id', directory];
    await this.#changeVoters('remove-controller', ...voter);
  }

  /** Repeats a change until the last one is committed, and a new voter has caught up. */
  async #changeVoters(...change: readonly string[]): Promise<void> {
    this.bootstrap(this.brokers[0]!);
    for (const untilMs = performance.now() + eventLimitMs; ; await sleep(100)) {
      try {
        await this.tools.run('kafka-metadata-quorum', ...change);
        return;
      } catch (error) {
        if (performance.now() > untilMs || !/TimeoutException/.test(String(error))) throw error;
      }
    }
  }

  #logsOf(id: number): string {
    return join(this.#directory, String(id), 'logs');
  }

  /** The files of a node's metadata log. */
  metadataPathOf(id: number): string {
    return join(this.#logsOf(id), metadataLog);
  }

  /** Apache Kafka's tools. Their Java process starts with the first use. */
  get tools(): KafkaTools {
    return (this.#tools ??= new KafkaTools());
  }

  get brokers(): readonly number[] {
    return [...this.#brokerPorts.keys()].filter((id) => this.#members.get(id)!.joinsLater !== true);
  }

  portOf(id: number): number {
    return this.#brokerPorts.get(id)!;
  }

  node(id: number): ChildProgram {
    return this.#running.get(id)!;
  }

  /** Starts a node, and waits until it serves its clients. */
  async start(id: number, more: Settings = {}): Promise<void> {
    const overrides = { ...this.#settings.get(id)!, ...more };
    const isMillrace = this.#members.get(id)!.kind === 'millrace';
    let node: ChildProgram;
    if (isMillrace) {
      node = launchWithArguments(['-c', this.#writeProperties(id, { ...keepOldRecords, ...more }), '--shards', '1']);
    } else {
      const { command } = await kafkaCommand(join(this.#directory, String(id)), overrides);
      node = new ChildProgram(command);
    }
    this.#running.set(id, node);
    await node.line(isMillrace ? /, started in / : /Kafka Server started/);
  }

  async kill(id: number): Promise<void> {
    const { epoch, leaderId } = this.#leadership();
    if (leaderId === id) this.#lostEpoch = epoch;
    await this.node(id).kill();
    this.#running.delete(id);
  }

  async stop(id: number): Promise<void> {
    this.node(id).signal('SIGTERM');
    await this.node(id).end();
    this.#running.delete(id);
  }

  /** Removes the metadata of a node that does not run. Its next start gets everything from the other controllers. */
  removeMetadata(id: number): void {
    assert.ok(!this.#running.has(id));
    rmSync(this.metadataPathOf(id), { recursive: true });
  }

  /** Runs a step while a controller of this kind leads. Repeats the step if there was another election meanwhile. */
  async whileLedBy(kind: Kind, step: (attempt: number) => Promise<void>): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const { epoch } = await this.letLead(kind);
      await step(attempt);
      if ((await this.#elected()).epoch === epoch) return;
    }
  }

  /** Brings it about that a controller of this kind leads. Returns its id. */
  async letLead(kind: Kind): Promise<Leadership> {
    const controllers = [...this.#members].filter(([, { roles }]) => roles.includes('controller'));
    const rivals = controllers.filter(([, member]) => member.kind !== kind).map(([id]) => id);
    const hasMajority = rivals.length < controllers.length / 2;
    for (;;) {
      const leadership = await this.#elected();
      if (this.#members.get(leadership.leaderId)!.kind === kind) return leadership;
      await Promise.all(rivals.map((id) => this.kill(id)));
      // The missing vote comes from the former leader. A follower would stand for election after its fetch timeout.
      if (!hasMajority) await this.start(leadership.leaderId, patient);
      await this.#elected();
      await Promise.all(rivals.filter((id) => !this.#running.has(id)).map((id) => this.start(id)));
    }
  }

  /** Waits until there is a leader that was not killed. */
  async #elected(): Promise<Leadership> {
    for (;;) {
      const leadership = this.#leadership();
      if (leadership.leaderId >= 0 && leadership.epoch > this.#lostEpoch) return leadership;
      await Promise.any([...this.#running.values()].map((node) => node.line(leaderLine, node.lines.length)));
    }
  }

  /** The newest leader of whom any node has told. */
  #leadership(): Leadership {
    let newest = { epoch: -1, leaderId: -1 };
    for (const [id, { lines }] of this.#running) {
      for (const line of lines) {
        if (!leaderLine.test(line)) continue;
        // A deposed leader first names its own epoch.
        const epoch = Number(/.*epoch[ =](\d+)/.exec(line)![1]);
        const other = /(?:\bnode|the leader is) (\d+|\(none\))/.exec(line)?.[1];
        const leaderId = other === undefined ? id : Number(other);
        if (epoch >= newest.epoch) newest = { epoch, leaderId: Number.isNaN(leaderId) ? -1 : leaderId };
      }
    }
    return newest;
  }

  /** Creates a topic through each broker, and writes and reads records through the next one. */
  async useAllBrokers(name: string): Promise<void> {
    const ids = this.brokers;
    for (const [index, asked] of ids.entries()) {
      const topic = `${name}-${asked}`;
      await this.createTopic(asked, topic);
      this.bootstrap(ids[(index + 1) % ids.length]!);
      const values = Array.from({ length: 20 }, (_, value) => `value ${value}`);
      await this.tools.feed('kafka-console-producer', values.join('\n'), '--topic', topic);
      await this.assertValues(topic, values);
    }
  }

  async createTopic(through: number, name: string): Promise<void> {
    using client = await WireClient.connect(this.#brokerPorts.get(through)!);
    await client.askForTopic(name, 4);
  }

  /** Lets the tools begin with these brokers, or with any of them. */
  bootstrap(...ids: readonly number[]): void {
    this.tools.bootstrap = ['--bootstrap-server', this.addressOf(...ids)];
  }

  /** Writes a file for a tool, and returns its path. */
  fileOf(name: string, content: unknown): string {
    const path = join(this.#directory, name);
    writeFileSync(path, JSON.stringify(content));
    return path;
  }

  /** The addresses of these brokers, or of all. */
  addressOf(...ids: readonly number[]): string {
    return (ids.length === 0 ? this.brokers : ids).map((id) => `127.0.0.1:${this.#brokerPorts.get(id)}`).join(',');
  }

  async assertValues(topic: string, values: readonly string[]): Promise<void> {
    const all = ['--from-beginning', '--max-messages', String(values.length)];
    const read = await this.tools.run('kafka-console-consumer', '--topic', topic, ...all);
    assert.deepEqual(linesOf(read).toSorted(), values.toSorted());
  }

  /** The partitions of a topic, in their order. */
  async partitionsOf(topic: string): Promise<Partition[]> {
    const described = await this.tools.run('kafka-topics', '--describe', '--topic', topic);
    const idsIn = (text: string): number[] => (text === '' ? [] : text.split(',').map(Number));
    return [...described.matchAll(/Leader: (\S+)\s+Replicas: ([\d,]+)\s+Isr: ?([\d,]*)/g)].map(
      ([, leader, replicas, isr]) => ({ leader: Number(leader), replicas: idsIn(replicas!), isr: idsIn(isr!) }),
    );
  }

  /** Waits until all partitions of a topic are as wanted. */
  async until(topic: string, isWanted: (partition: Partition) => boolean): Promise<void> {
    for (const untilMs = performance.now() + eventLimitMs; ;) {
      const partitions = await this.partitionsOf(topic);
      if (partitions.every(isWanted)) return;
      assert.ok(performance.now() < untilMs, JSON.stringify(partitions));
    }
  }

  /** The records of a replica as they are on disk, with the headers of their batches. */
  recordsOf(id: number, topic: string, partition: number): Buffer {
    const path = join(this.#logsOf(id), `${topic}-${partition}`);
    const names = readdirSync(path).filter((name) => name.endsWith('.log'));
    return Buffer.concat(names.toSorted().map((name) => readFileSync(join(path, name))));
  }

  /** Creates topics until the files of a node's metadata log satisfy a condition. */
  async changeMetadataUntil(id: number, isReached: (files: MetadataFiles) => boolean): Promise<void> {
    const through = this.brokers.find((broker) => this.#running.has(broker))!;
    const untilMs = performance.now() + eventLimitMs;
    while (!isReached(this.metadataFilesOf(id))) {
      assert.ok(performance.now() < untilMs, `node ${id} only has ${readdirSync(this.metadataPathOf(id)).join(' ')}`);
      await this.createTopic(through, `change-${this.#changes++}`);
      await sleep(50);
    }
  }

  metadataFilesOf(id: number): MetadataFiles {
    const names = readdirSync(this.metadataPathOf(id)).toSorted();
    const numbersOf = (extension: string): number[][] =>
      names.filter((name) => name.endsWith(extension)).map((name) => name.split(/[-.]/).slice(0, 2).map(Number));
    return {
      startOffset: numbersOf('.log')[0]![0]!,
      snapshots: numbersOf('.checkpoint').map(([endOffset, epoch]) => ({ endOffset: endOffset!, epoch: epoch! })),
    };
  }

  /** The batches in the metadata log of a node, up to the first incomplete one. */
  batchesOf(id: number): Batch[] {
    const path = this.metadataPathOf(id);
    const batches: Batch[] = [];
    for (const name of readdirSync(path)
      .filter((each) => each.endsWith('.log'))
      .toSorted()) {
      const bytes = readFileSync(join(path, name));
      for (let at = 0; at + 12 <= bytes.length;) {
        const end = at + 12 + bytes.readInt32BE(at + 8);
        if (end > bytes.length) break;
        batches.push({ offset: Number(bytes.readBigInt64BE(at)), bytes: bytes.toString('base64', at, end) });
        at = end;
      }
    }
    return batches;
  }

  /** Lets Apache Kafka's tool read the metadata log and the snapshots of a node. */
  async assertReadable(id: number): Promise<void> {
    const path = this.metadataPathOf(id);
    const files = readdirSync(path).filter((name) => /\.(log|checkpoint)$/.test(name));
    const paths = files.map((name) => join(path, name)).join(',');
    const dump = await this.tools.runBare('kafka-dump-log', '--cluster-metadata-decoder', '--files', paths);
    assert.match(dump, /REGISTER_BROKER_RECORD/);
    assert.doesNotMatch(dump, /isvalid: false|exception|could not/i);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.values()].map((node) => node[Symbol.asyncDispose]()));
    await this.#tools?.[Symbol.asyncDispose]();
    rmSync(this.#directory, { recursive: true });
  }
}

export interface MetadataFiles {
  /** Where the log begins. */
  readonly startOffset: number;
  readonly snapshots: readonly { readonly endOffset: number; readonly epoch: number }[];
}
