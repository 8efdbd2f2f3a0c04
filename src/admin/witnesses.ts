import { addressText } from '../config/address.ts';
import type { MetadataResponse } from '../protocol/schema/03_metadata.ts';
import { AdminError, orFailure } from './admin_error.ts';
import { DESCRIBE_CLUSTER } from './brokers.ts';
import type { ClusterClient } from './cluster_client.ts';
import { untilSilent } from './silence.ts';

type Brokers = MetadataResponse['brokers'];

/**
 * Asks the brokers about each other. One that is cut off from the controllers answers from old metadata without an error, but
 * the others stop listing it when it is fenced. This needs no rights, and works with Apache Kafka too.
 *
 * Behind a tunnel, the advertised addresses may lead to another cluster, even one with the same id: containers have a default.
 * So a command leaves its first server only after a broker was fenced, and only for brokers that share a topic with that server.
 */
export class Witnesses {
  readonly #cluster: ClusterClient;
  readonly #serverId: number;
  #brokers: Brokers;
  /** Whether a broker was seen to be fenced. Null before the first round. */
  #hasDropouts: boolean | null = null;
  /** Some topics of the first server. Null if it has not responded. */
  #sample: Promise<MetadataResponse['topics'] | null> | undefined;
  /** The addresses that have shown a topic of the sample. */
  readonly #proven = new Set<string>();
  /** The brokers that owe a response. Only one round waits for each. */
  readonly #silent = new Set<number>();
  #current: ReadonlySet<string> = new Set();
  #round = Promise.resolve();
  #dueMs = -Infinity;

  /**
   * @param cluster a client on whose connections no other request waits
   * @param serverId the first server, which the user has named
   * @param brokers those that the first server has listed
   */
  constructor(cluster: ClusterClient, serverId: number, brokers: Brokers) {
    this.#cluster = cluster;
    this.#serverId = serverId;
    this.#brokers = brokers;
  }

  /** Returns the addresses of brokers that answer, and that all others list. It is empty until a broker has dropped out. */
  async currentBrokers(): Promise<ReadonlySet<string>> {
    const { clock } = this.#cluster.options;
    if (clock.monotonicMs() >= this.#dueMs) {
      this.#dueMs = Infinity;
      this.#round = this.#compare().finally(() => (this.#dueMs = clock.monotonicMs() + ROUND_MS));
    }
    await this.#round;
    return this.#current;
  }

  async #compare(): Promise<void> {
    const isServer = (broker: Brokers[number]): boolean => addressText(broker) === this.#cluster.nameOf(this.#serverId);
    this.#hasDropouts ??= !this.#brokers.some(isServer) && (await this.#serverMayBeFenced());
    if (this.#brokers.length <= 1 && !this.#hasDropouts) return;
    const lists = await this.#gatherLists();
    const listed = this.#brokers.filter(({ nodeId }) =>
      lists.values().every((list) => list.some((one) => one.nodeId === nodeId)),
    );
    this.#hasDropouts ||= listed.length < this.#brokers.length;
    let current = listed.filter(({ nodeId }) => lists.has(nodeId));
    if (this.#hasDropouts && current.length > 0) {
      current = current.some(isServer) ? current.filter(isServer) : await this.#ofSameCluster(current);
    }
    if (current.length === 0) return;
    if (this.#hasDropouts) this.#current = new Set(current.map(addressText));
    this.#brokers = lists.get(current[0]!.nodeId)!;
  }

  /**
   * Whether the first server names a fenced broker, which Apache Kafka does since 4.0. A server that knows that it is fenced
   * lists the same brokers as the others, so comparing the lists would not reveal it.
   */
  async #serverMayBeFenced(): Promise<boolean> {
    const response = await orFailure(
      this.#cluster.ask(this.#serverId, DESCRIBE_CLUSTER, (version) => ({
        includeClusterAuthorizedOperations: false,
        includeFencedBrokers: version >= 2,
      })),
    );
    return !(response instanceof AdminError) && response.brokers.some(({ isFenced }) => isFenced);
  }

  /** Compares topic ids, which are random. If the first server is gone, only the cluster id is left to go by. */
  async #ofSameCluster(brokers: Brokers): Promise<Brokers> {
    this.#sample ??= this.#topicsAt(this.#serverId, null).then((all) => all?.slice(0, SAMPLE_TOPICS) ?? null);
    const sample = await this.#sample;
    if (sample === null) return brokers;
    const ids = new Set(sample.map(({ topicId }) => topicId));
    const names = sample.map(({ name }) => name!);
    const isProven = (broker: Brokers[number]): boolean => this.#proven.has(addressText(broker));
    const questions = brokers
      .filter((broker) => !isProven(broker))
      .map(async (broker) => {
        const topics = await this.#topicsAt(broker.nodeId, names);
        if (topics?.some(({ topicId }) => ids.has(topicId))) this.#proven.add(addressText(broker));
      });
    await Promise.all(questions);
    return brokers.filter(isProven);
  }

  async #topicsAt(nodeId: number, names: string[] | null): Promise<MetadataResponse['topics'] | null> {
    const response = await orFailure(this.#cluster.metadataAt(nodeId, names));
    return response instanceof AdminError ? null : response.topics;
  }

  async #gatherLists(): Promise<Map<number, Brokers>> {
    const lists = new Map<number, Brokers>();
    const awaited = this.#brokers.map(({ nodeId }) => !this.#silent.has(nodeId));
    const questions = this.#brokers.map(async (broker) => {
      this.#cluster.learn(broker.nodeId, broker);
      this.#silent.add(broker.nodeId);
      const response = await orFailure(this.#cluster.metadataAt(broker.nodeId, []));
      if (response instanceof AdminError) return;
      this.#silent.delete(broker.nodeId);
      lists.set(broker.nodeId, response.brokers);
    });
    await Promise.race([Promise.all(questions.filter((_, at) => awaited[at])), orFailure(untilSilent(this.#cluster))]);
    return lists;
  }
}

const SAMPLE_TOPICS = 20;
const ROUND_MS = 3000;
