import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import kafkajs, { type Admin, type Kafka } from 'kafkajs';
import { until } from './control_plane.ts';

interface RequestQueue {
  readonly pending: readonly unknown[];
  scheduleCheckPendingRequests: (this: RequestQueue) => void;
}

// kafkajs 2.2 looks for waiting requests each millisecond on every connection, also while there are none.
const { prototype: queue } = createRequire(import.meta.url)('kafkajs/src/network/requestQueue') as {
  readonly prototype: RequestQueue;
};
const schedule = queue.scheduleCheckPendingRequests;
queue.scheduleCheckPendingRequests = function () {
  if (this.pending.length > 0) schedule.call(this);
};

/** Returns where a connection to a host and a port arrives, or undefined if nowhere. */
export type Route = (host: string, port: number) => { readonly host: string | undefined; readonly port: number };

/** Returns a client that logs in with SCRAM, and checks that each certificate names the host that it has asked for. */
export function clientOf(brokers: string[], route: Route, ca: string, username: string, password: string): Kafka {
  return new kafkajs.Kafka({
    brokers,
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 30_000,
    retry: { initialRetryTime: 50, maxRetryTime: 500, retries: 100 },
    sasl: { mechanism: 'scram-sha-512', username, password },
    socketFactory({ host, port, onConnect }) {
      const target = route(host, port);
      const options = { host, port: target.port, ca, autoSelectFamily: false };
      return connect(
        {
          ...options,
          lookup: (_host, _options, found) =>
            setImmediate(found, target.host === undefined ? new Error(`${host} is unknown`) : null, target.host!, 4),
        },
        onConnect,
      );
    },
  });
}

export async function administer<Result>(kafka: Kafka, use: (admin: Admin) => Promise<Result>): Promise<Result> {
  const admin = kafka.admin();
  await admin.connect();
  try {
    return await use(admin);
  } finally {
    await admin.disconnect();
  }
}

/** Writes to all partitions of some topics with `acks=all`, and remembers what was acknowledged. */
export class Writer implements AsyncDisposable {
  readonly #kafka: Kafka;
  /** The numbers of partitions, by topic. */
  readonly #topics = new Map<string, number>();
  readonly #acknowledged: string[] = [];
  readonly #running: Promise<void>;
  #rounds = 0;
  #lastFailure: unknown = null;
  #isOver = false;

  constructor(kafka: Kafka) {
    this.#kafka = kafka;
    this.#running = this.#write();
  }

  async add(topic: string, numPartitions: number, replicationFactor: number): Promise<void> {
    const topics = [{ topic, numPartitions, replicationFactor }];
    await administer(this.#kafka, (admin) => admin.createTopics({ topics, waitForLeaders: false }));
    this.#topics.set(topic, numPartitions);
    await this.served();
  }

  /** Waits until each partition has taken another record. */
  served(): Promise<void> {
    const wanted = this.#rounds + 2;
    return until(
      () => this.#rounds >= wanted,
      () => `the producer is not served: ${String(this.#lastFailure)}`,
    );
  }

  /** Ends the load, and checks that a consumer gets each acknowledged record. */
  async finish(): Promise<void> {
    await this[Symbol.asyncDispose]();
    const missing = new Set(this.#acknowledged);
    const consumer = this.#kafka.consumer({ groupId: 'checker', maxWaitTimeInMs: 100 });
    try {
      await consumer.connect();
      await consumer.subscribe({ topics: [...this.#topics.keys()], fromBeginning: true });
      await consumer.run({ eachMessage: async ({ message }) => void missing.delete(String(message.value)) });
      await until(
        () => missing.size === 0,
        () => `acknowledged records are lost: ${[...missing].slice(0, 10).join()}`,
      );
    } finally {
      await consumer.disconnect();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await this.#running;
  }

  async #write(): Promise<void> {
    const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
    const producer = this.#kafka.producer({ createPartitioner, allowAutoTopicCreation: false, retry: { retries: 1 } });
    for (; !this.#isOver; await sleep(200)) {
      const topicMessages = [...this.#topics].map(([topic, length]) => ({
        topic,
        messages: Array.from({ length }, (_, partition) => ({
          partition,
          value: `${topic}-${partition} ${randomUUID()}`,
        })),
      }));
      if (topicMessages.length === 0) continue;
      try {
        await producer.connect();
        // After a retry, kafkajs can leave out partitions whose leader has changed, so only its responses count.
        const responses = await producer.sendBatch({ acks: -1, topicMessages });
        for (const { topicName, partition } of responses) {
          this.#acknowledged.push(topicMessages.find(({ topic }) => topic === topicName)!.messages[partition]!.value);
        }
        if (responses.length === topicMessages.flatMap(({ messages }) => messages).length) this.#rounds++;
      } catch (failure) {
        this.#lastFailure = failure;
        await producer.disconnect();
      }
    }
    await producer.disconnect();
  }
}
