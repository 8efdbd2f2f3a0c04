import { ErrorCode } from '../../../src/protocol/errors.ts';
import { fetchRequest, fetchResponse, type FetchResponse } from '../../../src/protocol/schema/01_fetch.ts';
import { listOffsetsRequest, listOffsetsResponse } from '../../../src/protocol/schema/02_list_offsets.ts';
import { decodeBatches, type Batch } from './batches.ts';
import { isVisible, type CommittedLog } from './committed_logs.ts';
import type { ClientProcess, Script } from './script.ts';
import type { Stage } from './stage.ts';
import { RECENT, SCRATCH, TABLE } from './topics.ts';

type Fetched = FetchResponse['responses'][number]['partitions'][number];

export interface Reading {
  /** Of the records that the application gets. */
  readonly offsets: readonly number[];
  readonly nextOffset: number;
}

const READ_COMMITTED = 1;
/** With this replica id, followers respond too. */
const DEBUGGER = -2;

/**
 * Fetches with `read_committed`, drops aborted records, and compares the rest with the committed log. It acts in turn as
 * Java's consumer and as kafkajs.
 */
export class Reader {
  readonly #stage: Stage;
  readonly #process: ClientProcess;
  #reads = 0;

  constructor(stage: Stage, process: ClientProcess) {
    this.#stage = stage;
    this.#process = process;
  }

  /**
   * Fetches once. Returns null after an error.
   *
   * @param replica the host to ask instead of the leader
   */
  *read(log: CommittedLog, fetchOffset: number, maxWaitMs: number, replica?: string): Script<Reading | null> {
    const process = this.#process;
    const { topicId, partition } = log;
    const host = replica ?? process.client.leaderOf(topicId, partition)?.host ?? process.client.anyBroker();
    const replicaId = replica === undefined ? -1 : DEBUGGER;
    const partitionMaxBytes = this.#stage.world.random.pick([300, 1500, 100_000]);
    // kafkajs asks by name, which may mean another topic if that is created again.
    const isKafkajs = this.#reads++ % 2 === 1 && log.topic !== SCRATCH;
    const response = yield* process.ask(
      host,
      { request: fetchRequest, response: fetchResponse, version: isKafkajs ? 11 : 13 },
      {
        replicaId,
        maxWaitMs,
        minBytes: 1,
        isolationLevel: READ_COMMITTED,
        topics: [
          {
            ...(isKafkajs ? { topic: log.topic } : { topicId }),
            partitions: [{ partition, fetchOffset, partitionMaxBytes }],
          },
        ],
        forgottenTopicsData: [],
      },
    );
    const fetched = response?.responses[0]?.partitions[0];
    let reading = fetched?.errorCode === ErrorCode.NONE ? this.take(log, fetchOffset, fetched, host, isKafkajs) : null;
    if (fetched?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && log.topic === RECENT) {
      reading = yield* this.#skipToStart(log, fetchOffset);
    }
    if (reading === null) {
      process.client.refresh();
      yield* process.backOff();
    } else process.succeeded();
    return reading;
  }

  /** Asks the leader. A follower may have deleted more, so the offset rises in any case. */
  *#skipToStart({ topic, topicId, partition }: CommittedLog, offset: number): Script<Reading | null> {
    const { client } = this.#process;
    const host = client.leaderOf(topicId, partition)?.host ?? client.anyBroker();
    const call = { request: listOffsetsRequest, response: listOffsetsResponse, version: 6 };
    const topics = [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: -2n }] }];
    const response = yield* this.#process.ask(host, call, { replicaId: -1, isolationLevel: READ_COMMITTED, topics });
    const listed = response?.topics[0]?.partitions[0];
    if (listed?.errorCode !== ErrorCode.NONE) return null;
    this.#stage.count('read behind retention');
    return { offsets: [], nextOffset: Math.max(listed.offset, offset + 1) };
  }

  /** Checks one partition of a response without an error. */
  take(log: CommittedLog, fetchOffset: number, fetched: Fetched, host: string, isKafkajs: boolean): Reading | null {
    const { world, hasBadDisk } = this.#stage;
    const violate = (rule: string, offset: number): void => world.violate(rule, `${log.name} at ${offset} on ${host}`);
    const batches = decodeBatches(fetched.records ?? new Uint8Array(0));
    if (batches === null) {
      if (!hasBadDisk) violate('I2 a consumer gets a damaged batch', fetchOffset);
      return null;
    }
    const nextOffset = Math.max(fetchOffset, batches.at(-1)?.nextOffset ?? 0);
    if (nextOffset > log.endOffset) violate('I4 a consumer reads beyond the high watermark', nextOffset);
    const delivered = isKafkajs
      ? deliveredByKafkajs(batches, fetched, fetchOffset)
      : withoutAborted(batches, fetched).filter(({ offset }) => offset >= fetchOffset);
    const values = new Map(delivered.map(({ offset, value }) => [offset, value]));
    for (const record of log.records) {
      const { offset, key, value, stretch } = record;
      if (offset < fetchOffset || offset >= nextOffset) continue;
      if (stretch?.outcome === 'open') violate('I7 a consumer passes an open transaction', offset);
      else if (!isVisible(record)) {
        if (values.has(offset)) violate('I7 a consumer gets an aborted record', offset);
        else this.#stage.count('aborted record hidden');
      } else if (values.has(offset)) {
        if (values.get(offset) !== value) violate('I2 a consumer gets another record', offset);
      } else if (log.topic === TABLE && log.records.some((l) => l.offset > offset && l.key === key && isVisible(l))) {
        this.#stage.count('read behind compaction');
      } else violate('I7 a consumer misses a committed record', offset);
    }
    return { offsets: [...values.keys()], nextOffset };
  }
}

function withoutAborted(batches: readonly Batch[], { abortedTransactions }: Fetched): Batch['records'] {
  const ahead = (abortedTransactions ?? []).toSorted((one, other) => one.firstOffset - other.firstOffset);
  const aborting = new Set<number>();
  return batches.flatMap(({ nextOffset, producerId, marker, isTransactional, records }) => {
    while (ahead.length > 0 && ahead[0]!.firstOffset < nextOffset) aborting.add(Number(ahead.shift()!.producerId));
    if (marker === 'abort') aborting.delete(producerId);
    return isTransactional && aborting.has(producerId) ? [] : records;
  });
}

/** kafkajs does not sort the aborted transactions, and takes at most one for each record or marker from `fetchOffset` on. */
function deliveredByKafkajs(batches: readonly Batch[], fetched: Fetched, fetchOffset: number): Batch['records'] {
  const ahead = [...(fetched.abortedTransactions ?? [])];
  const aborting = new Set<number>();
  const reach = (offset: number): void => {
    if (ahead.length > 0 && ahead[0]!.firstOffset <= offset) aborting.add(Number(ahead.shift()!.producerId));
  };
  return batches.flatMap(({ baseOffset, producerId, marker, isTransactional, records }) => {
    if (marker !== null) reach(baseOffset);
    if (marker === 'abort') aborting.delete(producerId);
    return records.filter(({ offset }) => {
      if (offset < fetchOffset) return false;
      reach(offset);
      return !(isTransactional && aborting.has(producerId));
    });
  });
}
