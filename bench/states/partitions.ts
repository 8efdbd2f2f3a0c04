/** Creates a topic with many partitions and writes to each of them once. */
import { Connection, type ResponseSink } from '../load/connection.ts';
import {
  checkCreatePartitions,
  checkCreateTopic,
  createPartitionsFrame,
  createTopicFrame,
  metadataFrame,
  PRODUCE_TAIL,
  produceErrorAt,
  produceHead,
  readMetadata,
  type TopicName,
} from '../load/frames.ts';
import { buildBatch } from '../load/record_batch.ts';
import { deleteTopic, exchange, negotiate, type BrokerAddress } from '../load/session.ts';

/** Brokers refuse a request that needs more than 10,000 metadata records. */
const PARTITIONS_PER_REQUEST = 9000;
const IN_FLIGHT = 64;
const POLL_MS = 50;
const LIMIT_MS = 180_000;
/** Error codes of a partition that is still being created (3, 5 and 6). Its write is retried. */
const TRY_AGAIN: readonly number[] = [3, 5, 6];
const RETRY_MS = 10;

export interface MadePartitions {
  readonly name: string;
  readonly createdMs: number;
  readonly writtenMs: number;
  /** Deletes the topic. Pass the broker's address if it has changed. */
  remove(from?: BrokerAddress): Promise<void>;
}

export async function makeAndWritePartitions(address: BrokerAddress, count: number): Promise<MadePartitions> {
  const name = `bench-partitions-${process.pid}-${Date.now()}`;
  const versions = await negotiate(address);
  const startMs = performance.now();
  let made = Math.min(count, PARTITIONS_PER_REQUEST);
  checkCreateTopic(await exchange(address, createTopicFrame(0, name, made, { 'file.delete.delay.ms': '1' })));
  while (made < count) {
    made = Math.min(count, made + PARTITIONS_PER_REQUEST);
    checkCreatePartitions(await exchange(address, createPartitionsFrame(0, name, made)));
  }
  const topic = await leaders(address, name, count, startMs + LIMIT_MS);
  const createdMs = performance.now() - startMs;
  await writeEach(address, versions.produce, topic, count);
  const writtenMs = performance.now() - startMs - createdMs;
  const remove = async (from = address): Promise<void> => {
    if (versions.deletesTopics) await deleteTopic(from, name);
  };
  return { name, createdMs, writtenMs, remove };
}

async function leaders(address: BrokerAddress, name: string, count: number, untilMs: number): Promise<TopicName> {
  for (;;) {
    const metadata = readMetadata(await exchange(address, metadataFrame(0, name)));
    if (metadata.error === 0 && metadata.ready === count) return metadata;
    if (performance.now() > untilMs) {
      throw new Error(`topic ${name} is not ready after ${LIMIT_MS / 1000} s (error code ${metadata.error})`);
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

/** Writes one record of 200 B to each partition over one connection. */
function writeEach(address: BrokerAddress, version: number, topic: TopicName, count: number): Promise<void> {
  const { bytes } = buildBatch({ recordBytes: 200, batchBytes: 200 }, Date.now());
  const errorAt = produceErrorAt(version, topic);
  const left = Array.from({ length: count }, (_, partition) => count - 1 - partition);
  let inFlight = 0;
  let acknowledged = 0;
  return new Promise((resolve, reject) => {
    let connection: Connection | null = null;
    const late = setTimeout(
      () => fail(new Error(`only ${acknowledged} of ${count} partitions took their record in time`)),
      LIMIT_MS,
    );
    const fail = (error: Error): void => {
      clearTimeout(late);
      connection?.close();
      reject(error);
    };
    const send = (): void => {
      const { socket } = connection!;
      socket.cork();
      for (; inFlight < IN_FLIGHT && left.length > 0; inFlight++) {
        const partition = left.pop()!;
        socket.write(produceHead(version, partition, topic, partition, -1, bytes.length));
        socket.write(bytes);
        socket.write(PRODUCE_TAIL);
      }
      socket.uncork();
    };
    const sink: ResponseSink = {
      answered(response, at) {
        inFlight--;
        const error = response.readInt16BE(at + errorAt);
        const partition = response.readInt32BE(at + 4);
        if (error === 0) acknowledged++;
        else if (TRY_AGAIN.includes(error)) setTimeout(() => (left.push(partition), send()), RETRY_MS);
        else fail(new Error(`Produce failed with error code ${error}`));
      },
      turn() {
        if (acknowledged < count) return send();
        clearTimeout(late);
        connection!.close();
        resolve();
      },
      closed: (error) => {
        if (acknowledged < count) fail(error ?? new Error('the broker closed the connection'));
      },
    };
    Connection.open(address.host, address.port, errorAt + 2, sink).then((opened) => {
      connection = opened;
      send();
    }, reject);
  });
}
