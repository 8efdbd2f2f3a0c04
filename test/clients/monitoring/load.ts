import { setTimeout as sleep } from 'node:timers/promises';
import { type Admin, Kafka, logLevel, Partitioners, type Producer, type ProducerConfig } from 'kafkajs';
import type { Cluster } from '../../../src/index.ts';
import { recordBatch } from '../../processes/record_batch.ts';

export const PARTITIONS = 6;
/** This group has committed `IDLE_OFFSET` in each partition of `orders`, and reads no more. */
export const IDLE_GROUP = 'idle "one"} 1\\n\nup{grüße="\\';
export const IDLE_OFFSET = 3;
/** The timestamp of all orders: an hour ago. */
export const RECORD_TIME_MS = Date.now() - 3_600_000;

const VALUES = Array.from({ length: 10 }, (_, index) => `order ${index}`.repeat(index + 1));

/** Clients that keep count of what they do: a producer of `orders`, the group `packers`, and transactions in `ledger`. */
export class Load implements AsyncDisposable {
  /** All that were answered, also with an error. */
  produceRequests = 0;
  readonly #counts = { records: 0, bytes: 0, batches: 0, commits: 0, aborts: 0 };
  readonly #cluster: Cluster;
  readonly #kafka: Kafka;
  readonly #clients = new AsyncDisposableStack();
  #running: Promise<unknown> = Promise.resolve();
  #isFinishing = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const retry = { retries: 1000, initialRetryTime: 50, maxRetryTime: 200 };
    const patient = { connectionTimeout: 60_000, authenticationTimeout: 60_000, enforceRequestTimeout: false, retry };
    this.#kafka = new Kafka({ ...cluster.clientSettings().kafkajs, logLevel: logLevel.NOTHING, ...patient });
  }

  async start(): Promise<void> {
    const admin = await this.#connect(this.#kafka.admin());
    for (const [topic, numPartitions] of Object.entries({ orders: PARTITIONS, ledger: 1, trimmed: 1 })) {
      await admin.createTopics({ topics: [{ topic, numPartitions }], waitForLeaders: false });
      await this.#cluster.waitForTopic(topic, { inSync: true });
    }
    const producer = await this.#producer({});
    await this.#writeOrders(producer);
    await this.#leaveGroupBehind(admin, producer);
    const consumer = await this.#connect(this.#kafka.consumer({ groupId: 'packers', maxWaitTimeInMs: 100 }));
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    await consumer.run({ eachBatch: () => Promise.resolve() });
    this.#running = this.#run(producer, await this.#producer({ transactionalId: 'teller', idempotent: true }));
  }

  /** Ends the writing, and returns what was written. The group goes on. */
  async finish() {
    this.#isFinishing = true;
    await this.#running;
    return this.#counts;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.finish();
    await this.#clients.disposeAsync();
  }

  async #run(producer: Producer, teller: Producer): Promise<void> {
    while (!this.#isFinishing) {
      await this.#writeOrders(producer);
      const transaction = await teller.transaction();
      await transaction.send({ topic: 'ledger', messages: [{ value: 'paid' }] });
      const isAborted = this.#counts.commits > 2 * this.#counts.aborts;
      await (isAborted ? transaction.abort() : transaction.commit());
      this.#counts[isAborted ? 'aborts' : 'commits']++;
      await sleep(50);
    }
  }

  async #writeOrders(producer: Producer): Promise<void> {
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const messages = VALUES.map((value) => ({ value, partition, timestamp: String(RECORD_TIME_MS) }));
      await producer.send({ topic: 'orders', messages });
      this.#counts.records += VALUES.length;
      this.#counts.bytes += recordBatch(VALUES).length;
      this.#counts.batches++;
    }
  }

  /** Lets the idle group commit, and removes a record of `trimmed` that it has not read. */
  async #leaveGroupBehind(admin: Admin, producer: Producer): Promise<void> {
    await producer.send({ topic: 'trimmed', messages: [{ value: 'removed' }, { value: 'kept' }] });
    const member = await this.#connect(this.#kafka.consumer({ groupId: IDLE_GROUP, maxWaitTimeInMs: 100 }));
    await member.subscribe({ topic: 'trimmed' });
    await member.run({ autoCommit: false, eachBatch: () => Promise.resolve() });
    const offset = String(IDLE_OFFSET);
    await member.commitOffsets([
      ...Array.from({ length: PARTITIONS }, (_, partition) => ({ topic: 'orders', partition, offset })),
      { topic: 'trimmed', partition: 0, offset: '0' },
    ]);
    await member.disconnect();
    // Only this call makes KafkaJS look up the leader.
    await admin.fetchTopicOffsets('trimmed');
    await admin.deleteTopicRecords({ topic: 'trimmed', partitions: [{ partition: 0, offset: '1' }] });
  }

  #producer(config: ProducerConfig): Promise<Producer> {
    const producer = this.#kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, ...config });
    producer.on(producer.events.REQUEST, ({ payload }) => {
      if (payload.apiName === 'Produce') this.produceRequests++;
    });
    return this.#connect(producer);
  }

  async #connect<Client extends Pick<Admin, 'connect' | 'disconnect'>>(client: Client): Promise<Client> {
    await client.connect();
    return this.#clients.adopt(client, () => client.disconnect());
  }
}
