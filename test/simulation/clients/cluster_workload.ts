import type { SeededRandom } from '../random.ts';
import type { Finding } from '../checkers/checkers.ts';
import type { Dial } from './client_host.ts';
import { ClusterClient, type ClusterTopic } from './cluster_client.ts';
import { ClusterConsumer, type ClusterConsumerOptions } from './cluster_consumer.ts';
import { ClusterProducer, type ClusterProducerOptions } from './cluster_producer.ts';
import { History } from '../checkers/history.ts';
import type { Internet, SimHost } from '../ports/internet.ts';
import { LeaderConnection } from './leader_connection.ts';
import { clientPort } from '../product.ts';
import { SimAdmin, type TopicWanted } from './sim_admin.ts';
import { SimClock, WallTime } from '../ports/sim_clock.ts';
import { SimNetwork } from '../ports/sim_network.ts';
import { SimThread } from '../ports/sim_thread.ts';
import { SimTopicCycle } from './sim_topic_cycle.ts';
import type { World } from '../ports/world.ts';

export interface ClusterWorkloadOptions {
  readonly topics: readonly (TopicWanted & { readonly replicas: number })[];
  readonly producers: readonly ClusterProducerOptions[];
  readonly consumers: readonly ClusterConsumerOptions[];
  /** Number of replicas of the topic for `SimTopicCycle`; 0 for no such client. */
  readonly cycleReplicas: number;
  /** How the clients connect, if they must log in. */
  readonly dial?: Dial;
}

/** Time limit for each step after the faults. */
const PATIENCE_MS = 120_000;

/** All clients of a cluster, each on its own machine, and their common history. */
export class ClusterWorkload {
  readonly history = new History();
  readonly hosts: SimHost[] = [];
  readonly producers: ClusterProducer[] = [];
  readonly consumers: ClusterConsumer[] = [];
  topics: readonly ClusterTopic[] = [];
  #cycle: SimTopicCycle | null = null;
  readonly #world: World;
  readonly #internet: Internet;
  readonly #brokers: readonly string[];
  readonly #options: ClusterWorkloadOptions;

  /** `brokers` are the names of the hosts that clients are told of. */
  constructor(world: World, internet: Internet, brokers: readonly string[], options: ClusterWorkloadOptions) {
    this.#world = world;
    this.#internet = internet;
    this.#brokers = brokers;
    this.#options = options;
  }

  /** Creates the topics, then starts all clients. Returns a finding if that fails. */
  begin(): Finding | null {
    const { topics, producers, consumers, cycleReplicas } = this.#options;
    const target = (): { host: string; port: number } => {
      return { host: this.#world.random.pick(this.#brokers), port: clientPort };
    };
    const admin = new SimAdmin({ ...this.#machine('admin'), target }, topics);
    admin.start();
    const isOver = this.#world.runUntil(() => admin.isDone || admin.problem !== null, PATIENCE_MS);
    if (!isOver || admin.problem !== null) {
      return { rule: 'I17 no topics', detail: admin.problem ?? `not all have leaders after ${PATIENCE_MS} ms` };
    }
    this.topics = admin.topics.map((topic) => {
      return { ...topic, replicas: topics.find(({ name }) => name === topic.name)!.replicas };
    });
    const givenIds = new Set<bigint>();
    for (const options of producers) {
      const client = this.client(`producer-${options.number}`);
      this.producers.push(new ClusterProducer(client, this.topics, givenIds, options));
    }
    for (const options of consumers) {
      this.consumers.push(new ClusterConsumer(this.client(`consumer-${options.number}`), this.topics, options));
    }
    for (const client of [...this.producers, ...this.consumers]) client.start();
    if (cycleReplicas > 0) {
      const client = this.client('cycle');
      const connect = (events: ConstructorParameters<typeof LeaderConnection>[1]): LeaderConnection =>
        new LeaderConnection(client, events);
      this.#cycle = new SimTopicCycle({ ...client.machine, target }, 1, cycleReplicas, connect);
      this.#cycle.start();
    }
    return null;
  }

  /**
   * Checks the cluster after the faults. Every partition must acknowledge a batch of every producer. Then the producers
   * stop, all batches must get an outcome, and every consumer must read to the end.
   */
  finish(): Finding[] {
    const world = this.#world;
    for (const producer of this.producers) producer.insist();
    // After a violation, the run has found what it can find.
    const isServed = (): boolean =>
      world.violations.length > 0 || this.producers.every((producer) => producer.isServed);
    if (!world.runUntil(isServed, PATIENCE_MS)) {
      return [{ rule: 'I17 a partition accepts no records', detail: this.describe() }];
    }
    if (world.violations.length > 0) return [];
    for (const producer of this.producers) producer.stop();
    if (!world.runUntil(() => this.producers.every(({ isIdle }) => isIdle), PATIENCE_MS)) {
      return [{ rule: 'I17 batches have no outcome', detail: this.describe() }];
    }
    return this.#finishCycle() ?? this.catchUp();
  }

  /** Waits for two more cycles, because the current one may have begun during the faults. */
  #finishCycle(): Finding[] | null {
    const cycle = this.#cycle;
    if (cycle === null) return null;
    const wanted = cycle.cycles + 2;
    const hasGoneOn = this.#world.runUntil(() => cycle.cycles >= wanted, PATIENCE_MS);
    cycle.stop();
    return hasGoneOn ? null : [{ rule: 'I17 topics cannot be created and deleted', detail: cycle.describe() }];
  }

  /** Lets every consumer read to the end. */
  catchUp(): Finding[] {
    for (const consumer of this.consumers) consumer.hurry();
    const done = (): boolean => this.consumers.every(({ partitions }) => partitions.hasCaughtUp);
    if (this.#world.runUntil(done, PATIENCE_MS)) return [];
    return [{ rule: 'I17 consumers do not reach the end', detail: this.describe() }];
  }

  /** Lets the consumers read everything again from offset 0. */
  readAgain(): void {
    for (const consumer of this.consumers) consumer.readAgain();
  }

  counts(): Record<string, number> {
    const sum = <One>(ones: readonly One[], count: (one: One) => number): number =>
      ones.reduce((all, one) => all + count(one), 0);
    return {
      sent: this.history.sends.length,
      acknowledged: sum(this.producers, ({ acknowledged }) => acknowledged),
      repeated: sum(this.producers, ({ repeated }) => repeated),
      refused: sum(this.producers, ({ refused }) => refused),
      unknown: sum(this.producers, ({ unknown }) => unknown),
      moved: sum([...this.producers, ...this.consumers], ({ moved }) => moved),
      read: this.history.reads.length,
      fetches: sum(this.consumers, ({ fetches }) => fetches),
      cycles: this.#cycle?.cycles ?? 0,
    };
  }

  describe(): string {
    const consumers = this.consumers.map(({ partitions }) => partitions.describe());
    return [...this.producers.map((producer) => producer.describe()), ...consumers].join('; ');
  }

  /** Returns a client with a machine of its own. */
  client(name: string, dial?: Dial): ClusterClient {
    return new ClusterClient(this.#machine(name, dial), name, this.#brokers);
  }

  #machine(name: string, dial = this.#options.dial): ClusterClient['machine'] {
    const world = this.#world;
    const host = this.#internet.host(name);
    this.hosts.push(host);
    const thread = new SimThread(world, name);
    const clock = new SimClock(thread, new WallTime(world));
    return { world, network: new SimNetwork(host, thread), clock, history: this.history, dial };
  }
}

/** Draws clients of many kinds. `replicas` are the possible numbers of replicas of a topic. */
export function drawClusterWorkload(random: SeededRandom, replicas: readonly number[]): ClusterWorkloadOptions {
  const topics = Array.from({ length: random.between(1, 2) }, (_, index) => ({
    name: `topic-${index}`,
    partitions: random.between(1, 5),
    replicas: random.pick(replicas),
    configs: [],
  }));
  return {
    topics,
    producers: Array.from({ length: random.between(1, 2) }, (_, number) => drawProducer(random, number)),
    consumers: Array.from({ length: random.between(1, 2) }, (_, number) => ({
      number,
      version: random.between(4, 18),
      maxWaitMs: random.pick([100, 500]),
      minBytes: random.pick([0, 1, 1, 1000]),
      maxBytes: random.pick([1, 10_000, 1_000_000]),
      partitionMaxBytes: random.pick([1, 1000, 100_000]),
      pauseMsMax: random.pick([50, 300]),
      rewindChance: random.chance(0.3) ? 0.02 : 0,
    })),
    cycleReplicas: random.pick([0, random.pick(replicas)]),
  };
}

function drawProducer(random: SeededRandom, number: number): ClusterProducerOptions {
  const isIdempotent = random.chance(0.7);
  return {
    number,
    version: random.between(3, 13),
    isIdempotent,
    acks: isIdempotent ? -1 : random.pick([1, -1]),
    unresolvedMax: random.between(1, 5),
    recordsPerBatch: random.pick([1, 5]),
    patternBytesMax: random.pick([10, 1000]),
    pauseMsMax: random.pick([20, 200]),
    timeoutMs: random.pick([1000, 10_000]),
    batchesMax: random.between(20, 200),
    restartChance: random.pick([0, 0, 0.02]),
    hangUpChance: random.pick([0, 0.1]),
  };
}
