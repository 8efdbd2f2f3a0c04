import { deepEqual, ok } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Admin, Kafka } from 'kafkajs';
import { within } from '../../processes/broker_process.ts';
import { connectKafkajs, createTopic, fetchOffsets } from '../../processes/chaos/kafkajs.ts';
import { PatientProducer, type Scene } from '../../processes/chaos/producers.ts';
import { ReadingGroup } from '../../processes/chaos/reading_group.ts';
import { check, PATIENT, readReplicas } from '../../processes/chaos/round.ts';
import { eventLimitMs } from '../../processes/hang_limit.ts';
import { History } from '../../simulation/checkers/history.ts';
import type { ClusterNode } from './two_builds.ts';

export const TOPIC = 'upgraded';
const PARTITIONS = 3;

/** Idempotent producers with `acks=all` and a consumer group, which remember what the cluster has acknowledged. */
export class Load implements AsyncDisposable {
  readonly #scene: Scene = { topic: TOPIC, partitions: PARTITIONS, history: new History(), step: 0 };
  readonly #nodes: readonly ClusterNode[];
  readonly #kafka: Kafka;
  readonly #producers: readonly PatientProducer[];
  readonly #group: ReadingGroup;

  private constructor(nodes: readonly ClusterNode[]) {
    this.#nodes = nodes;
    this.#kafka = connectKafkajs(brokersOf(nodes));
    this.#producers = Array.from(
      { length: PARTITIONS },
      (_, partition) => new PatientProducer(this.#scene, PATIENT + partition, partition, this.#kafka),
    );
    this.#group = new ReadingGroup(this.#scene, brokersOf(nodes));
  }

  static async start(nodes: readonly ClusterNode[]): Promise<Load> {
    await administer(connectKafkajs(brokersOf(nodes)), (admin) => createTopic(admin, TOPIC, PARTITIONS));
    return new Load(nodes);
  }

  /** Waits until each partition has taken new records, and the group has committed new offsets. Checks the old ones. */
  async served(): Promise<void> {
    const before = new Map(this.#group.committed);
    await this.#checkOffsets();
    const produced = Promise.all(this.#producers.map((producer) => producer.served()));
    await within(eventLimitMs, produced, () => 'the producers are not served');
    const hasMoved = (partition: number): boolean =>
      (this.#group.committed.get(partition) ?? 0) > (before.get(partition) ?? 0);
    for (
      const endMs = performance.now() + eventLimitMs;
      ![...this.#producers.keys()].every(hasMoved);
      await sleep(50)
    ) {
      ok(performance.now() < endMs, `the group commits nothing: ${this.#group.describe()}`);
    }
  }

  /** Ends the load. Checks that all replicas have each acknowledged record, once, and that the group has read it. */
  async finish(): Promise<void> {
    await Promise.all(this.#producers.map((producer) => producer.stop()));
    const { findings } = this.#group;
    const ends = await readReplicas(this.#nodes, this.#scene, findings);
    await within(eventLimitMs, this.#group.caughtUp(ends), () => `${this.#group.describe()} of ${ends.join()}`);
    await this.#group.stop();
    await this.#checkOffsets();
    const failures = this.#producers.flatMap((producer) => producer.failures);
    deepEqual([...findings, ...check(this.#scene.history), ...failures], []);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#group.stop(), ...this.#producers.map((producer) => producer.stop())]);
  }

  /** Checks that the coordinator has every offset whose commit it has acknowledged. */
  async #checkOffsets(): Promise<void> {
    const acknowledged = new Map(this.#group.committed);
    const groupId = this.#group.id;
    const stored = await administer(this.#kafka, (admin) => fetchOffsets(admin, groupId, TOPIC));
    for (const [partition, offset] of acknowledged) {
      const found = Number(stored.find((one) => one.partition === partition)?.offset);
      ok(found >= offset, `partition ${partition}: offset ${offset} was committed, but the group has ${found}`);
    }
  }
}

const brokersOf = (nodes: readonly ClusterNode[]): string[] => nodes.map(({ port }) => `127.0.0.1:${port}`);

async function administer<Result>(kafka: Kafka, use: (admin: Admin) => Promise<Result>): Promise<Result> {
  const admin = kafka.admin();
  await admin.connect();
  try {
    return await use(admin);
  } finally {
    await admin.disconnect();
  }
}
