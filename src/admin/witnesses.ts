import { addressText } from '../config/address.ts';
import type { MetadataResponse } from '../protocol/schema/03_metadata.ts';
import { AdminError, orFailure } from './admin_error.ts';
import { METADATA, type ClusterClient } from './cluster_client.ts';

type Brokers = MetadataResponse['brokers'];

/**
 * Asks the brokers about each other. One that is cut off from the controllers answers from old metadata without an error, but
 * the others stop listing it when it is fenced. This needs no rights, and works with Apache Kafka too.
 */
export class Witnesses {
  readonly #cluster: ClusterClient;
  #brokers: Brokers;
  /** The brokers that owe a response. Only one round waits for each. */
  readonly #silent = new Set<number>();
  #current: ReadonlySet<string> = new Set();
  #round = Promise.resolve();
  #dueMs = -Infinity;

  /**
   * @param cluster a client on whose connections no other request waits
   * @param brokers those that the first server has listed
   */
  constructor(cluster: ClusterClient, brokers: Brokers) {
    this.#cluster = cluster;
    this.#brokers = brokers;
  }

  /** Returns the addresses of the brokers that answer, and that all others list. It is empty for a single broker. */
  async currentBrokers(): Promise<ReadonlySet<string>> {
    const nowMs = this.#cluster.options.clock.monotonicMs();
    if (nowMs >= this.#dueMs && (this.#brokers.length > 1 || this.#current.size > 0)) {
      this.#dueMs = nowMs + ROUND_MS;
      this.#round = this.#compare();
    }
    await this.#round;
    return this.#current;
  }

  async #compare(): Promise<void> {
    const lists = await this.#gatherLists();
    const listed = this.#brokers.filter(({ nodeId }) =>
      lists.values().every((list) => list.some((one) => one.nodeId === nodeId)),
    );
    const current = listed.filter(({ nodeId }) => lists.has(nodeId));
    if (current.length === 0) return;
    this.#current = new Set(current.map(addressText));
    this.#brokers = lists.get(current[0]!.nodeId)!;
  }

  async #gatherLists(): Promise<Map<number, Brokers>> {
    const lists = new Map<number, Brokers>();
    const awaited = this.#brokers.map(({ nodeId }) => !this.#silent.has(nodeId));
    const questions = this.#brokers.map(async (broker) => {
      this.#cluster.learn(broker.nodeId, broker);
      this.#silent.add(broker.nodeId);
      const response = await orFailure(this.#cluster.ask(broker.nodeId, METADATA, { topics: [] }));
      if (response instanceof AdminError) return;
      this.#silent.delete(broker.nodeId);
      lists.set(broker.nodeId, response.brokers);
    });
    await Promise.race([
      Promise.all(questions.filter((_, at) => awaited[at])),
      orFailure(this.#cluster.pause(WAIT_MS)),
    ]);
    return lists;
  }
}

const ROUND_MS = 3000;
/** Enough for TLS and a login over a long distance. */
const WAIT_MS = 2000;
