import { viewOf } from '../../../src/base/bytes.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { baseOffsetOf, lastOffsetDeltaOf, RECORDS_AT, sizeOf } from '../../../src/protocol/record_batch.ts';
import { produceRequest, produceResponse, type ProduceResponse } from '../../../src/protocol/schema/00_produce.ts';
import { fetchRequest, fetchResponse } from '../../../src/protocol/schema/01_fetch.ts';
import type { Decoded, Encodable, Fields, Message } from '../../../src/protocol/schema_language.ts';
import { ClusterClient } from '../clients/cluster_client.ts';
import { History } from '../checkers/history.ts';
import type { Internet } from '../ports/internet.ts';
import { clientPort, controllerPort } from '../product.ts';
import { SimClientConnection, type Call } from '../clients/sim_client.ts';
import { SimClock, WallTime } from '../ports/sim_clock.ts';
import { SimNetwork } from '../ports/sim_network.ts';
import { SimThread } from '../ports/sim_thread.ts';
import type { World } from '../ports/world.ts';
import type { ClusterTruth, Partition } from './cluster_truth.ts';
import type { Ledger } from './ledger.ts';
import type { Machine } from './machine.ts';
import { batchOf, FILLER, isEmptyBatch, recordsIn, type NumberedRecord } from './stored_records.ts';

/** The time limit in each request. */
export const REQUEST_MS = 3000;
/** How long a client waits for a response. */
const RESPONSE_MS = 2 * REQUEST_MS;

/** A producer, a consumer and the operator's tools. They take the leaders from the truth, which saves many requests. */
export class Clients {
  readonly #world: World;
  readonly #truth: ClusterTruth;
  readonly #ledger: Ledger;
  readonly #network: SimNetwork;
  readonly #producer: ClusterClient;
  /** The host that has last acknowledged records of a partition. The producer stays with it until it fails. */
  readonly #leaders = new Map<string, string>();
  /** Keys of the partitions with a batch in flight. */
  readonly #sending = new Set<string>();
  /** When the last batch of a partition that was acknowledged had been sent. */
  readonly #acknowledgedMs = new Map<string, number>();

  constructor(world: World, internet: Internet, truth: ClusterTruth, ledger: Ledger) {
    this.#world = world;
    this.#truth = truth;
    this.#ledger = ledger;
    const thread = new SimThread(world, 'clients');
    this.#network = new SimNetwork(internet.host('clients'), thread);
    const clock = new SimClock(thread, new WallTime(world));
    this.#producer = new ClusterClient(
      { world, network: this.#network, clock, history: new History() },
      'producer',
      [],
    );
  }

  get isIdle(): boolean {
    return this.#sending.size === 0;
  }

  /** Whether a partition has acknowledged a batch that was sent at this time or later. */
  hasAcknowledged({ key }: Partition, sinceMs: number): boolean {
    return (this.#acknowledgedMs.get(key) ?? -1) >= sinceMs;
  }

  /** Sends a batch with `acks=all`, unless one is in flight or the partition has no leader. Does not wait. */
  produce(partition: Partition): void {
    const { key, topic, topicId, index, state } = partition;
    const host = this.#leaders.get(key) ?? this.#truth.machineOf(state.leader)?.name;
    if (host === undefined || this.#sending.has(key)) return;
    const { random, nowMs } = this.#world;
    // Batches of the same size are easily mistaken for each other after a compaction.
    const isCompacted = this.#truth.isCompacted(partition);
    const numbers = Array.from({ length: isCompacted ? 1 : random.between(1, 4) }, () =>
      isCompacted && random.chance(0.5) ? FILLER : this.#ledger.send(partition),
    );
    const done = (baseOffset: number | null): void => {
      this.#sending.delete(key);
      for (const [at, number] of numbers.entries()) {
        this.#ledger.answered(partition, number, baseOffset === null ? null : baseOffset + at);
      }
      if (baseOffset === null) return void this.#leaders.delete(key);
      this.#leaders.set(key, host);
      this.#acknowledgedMs.set(key, nowMs);
    };
    const answered = ({ responses }: ProduceResponse): void => {
      const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!;
      this.#world.note(
        () => `${host} answers ${numbers.join()} for ${partition.name}: error ${errorCode}, offset ${baseOffset}`,
      );
      done(errorCode === ErrorCode.NONE ? baseOffset : null);
    };
    this.#sending.add(key);
    const topicData = [{ name: topic, topicId, partitionData: [{ index, records: batchOf(numbers) }] }];
    const call = { request: produceRequest, response: produceResponse, version: 13 };
    this.#producer.send(host, call, { acks: -1, timeoutMs: REQUEST_MS, topicData }, RESPONSE_MS, answered, () =>
      done(null),
    );
  }

  /** Reads a partition at its leader, from `offset` or its start to its end. Returns the error if that fails. Waits. */
  consume({ topic, topicId, index, state }: Partition, offset: number): NumberedRecord[] | string {
    const leader = this.#truth.machineOf(state.leader);
    if (leader === undefined) return 'no leader';
    const records: NumberedRecord[] = [];
    for (let fetchOffset = offset; ;) {
      const partitions = [{ partition: index, fetchOffset, partitionMaxBytes: 100_000 }];
      const body = { maxWaitMs: 0, minBytes: 0, topics: [{ topic, topicId, partitions }] };
      const response = this.ask(leader, { request: fetchRequest, response: fetchResponse, version: 13 }, body);
      const found = response?.responses[0]?.partitions[0];
      if (found === undefined) return 'no response';
      if (found.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return records;
      if (found.errorCode !== ErrorCode.NONE) return `error ${found.errorCode} at offset ${fetchOffset}`;
      const batches = found.records ?? new Uint8Array(0);
      const next = nextOffsetAfter(batches);
      const sound = recordsIn(batches);
      records.push(...sound);
      const end = nextOffsetAfter(batches, (at) => !isEmptyBatch(batches, at));
      if (end >= 0 && sound.at(-1)?.offset !== end - 1) return `a damaged batch behind offset ${fetchOffset}`;
      if (next <= fetchOffset || next >= found.highWatermark) return records;
      fetchOffset = next;
    }
  }

  /** Sends a request over a new connection, as the tools do, and waits. Returns null if there is no response. */
  ask<Request extends Fields, Response extends Fields>(
    { name: host, isBroker }: Machine,
    call: Call<Request, Response>,
    body: Encodable<Message<Request>>,
  ): Decoded<Message<Response>> | null {
    const world = this.#world;
    let answer: Decoded<Message<Response>> | null = null;
    let isOver = false;
    const end = (): void => void (isOver = true);
    const target = { host, port: isBroker ? clientPort : controllerPort };
    const connection = new SimClientConnection(world, this.#network, target, 'operator', {
      opened: () => connection.send(call, body, (response) => void (answer = response), end),
      closed: end,
    });
    world.note(() => `operator asks ${host}: ${call.request.name} ${textOf(body)}`);
    world.runUntil(() => isOver || answer !== null, RESPONSE_MS);
    connection.close();
    world.note(() => `${host} answers the operator: ${textOf(answer)}`);
    return answer;
  }
}

/** Returns the offset after the last complete batch whose position `counts`, or −1. */
function nextOffsetAfter(bytes: Uint8Array, counts: (at: number) => boolean = () => true): number {
  const view = viewOf(bytes);
  let next = -1;
  for (let at = 0; at + RECORDS_AT <= bytes.length && at + sizeOf(view, at) <= bytes.length; at += sizeOf(view, at)) {
    if (counts(at)) next = baseOffsetOf(view, at) + lastOffsetDeltaOf(view, at) + 1;
  }
  return next;
}

function textOf(message: unknown): string {
  const plain = (key: string, value: unknown): unknown => {
    if (key === 'configs' && Array.isArray(value) && value.length > 5) return undefined;
    return value instanceof Uint8Array ? `${value.length} bytes` : typeof value === 'bigint' ? Number(value) : value;
  };
  return JSON.stringify(message, plain);
}
