import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Asker } from '../groups/asker.ts';
import { findCoordinatorFrame, GroupError } from '../groups/frames.ts';
import { PRODUCE_TAIL, produceErrorAt, produceHead, refuse, type TopicName } from '../load/frames.ts';
import type { BuiltBatch } from '../load/record_batch.ts';
import type { BrokerAddress } from '../load/session.ts';
import type { LogLinearHistogram } from '../measure/histogram.ts';
import { fetchFrame, heartbeatFrame, readAcquired, readHeartbeat, type Member, type Range } from './frames.ts';

const PRODUCE_VERSION = 12;
const JOIN_ATTEMPTS = 600;
const NOT_READY: ReadonlySet<number> = new Set([
  GroupError.loading,
  GroupError.notAvailable,
  GroupError.notCoordinator,
]);

interface Consumer {
  readonly member: Member;
  readonly connection: Asker;
  epoch: number;
}

/** A share group with a session for each consumer, on a new topic of one partition. */
export class Queue {
  readonly #consumers: Consumer[] = [];
  #backlog = 0;

  /** Only the first consumer joins, which creates the state. Neither broker asks the group about a fetch. */
  async open(address: BrokerAddress, topic: TopicName, consumers: number): Promise<void> {
    while (this.#consumers.length < consumers) {
      const member = { group: topic.name, id: randomBytes(16).toString('base64url'), topic };
      this.#consumers.push({ member, connection: await Asker.open(address), epoch: 0 });
    }
    await join(this.#consumers[0]!);
    // The group begins at the end of the log, as of its first fetches.
    for (let round = 0; round < 3; round++) await Promise.all(this.#consumers.map((one) => fetch(one, 1, [])));
  }

  async fill({ bytes, records }: BuiltBatch, backlog: number): Promise<void> {
    const { member, connection } = this.#consumers[0]!;
    const head = produceHead(PRODUCE_VERSION, 0, member.topic, 0, -1, bytes.length);
    const frame = Buffer.concat([head, bytes, PRODUCE_TAIL]);
    for (; this.#backlog < backlog; this.#backlog += records) {
      const response = await connection.ask(frame);
      refuse('Produce', response.readInt16BE(produceErrorAt(PRODUCE_VERSION, member.topic)), null);
    }
  }

  /**
   * Fetches and accepts the whole backlog, and returns its size. Each fetch accepts the records of the last.
   *
   * @param latencies gets the microseconds from a consumer's acknowledgement to its next records
   */
  async drain(records: number, latencies: LogLinearHistogram): Promise<number> {
    const total = this.#backlog;
    const consume = async (consumer: Consumer): Promise<void> => {
      let held: Range[] = [];
      for (let sinceMs = performance.now(); this.#backlog > 0;) {
        held = await fetch(consumer, records, held);
        if (held.length === 0) continue;
        for (const { first, last } of held) this.#backlog -= last - first + 1;
        latencies.record((performance.now() - sinceMs) * 1000);
        sinceMs = performance.now();
      }
      consumer.epoch = -1;
      await fetch(consumer, records, held);
    };
    await Promise.all(this.#consumers.map(consume));
    if (this.#backlog < 0) throw new Error('the consumers got more records than were produced');
    return total;
  }

  close(): void {
    for (const { connection } of this.#consumers) connection.close();
  }
}

async function fetch(consumer: Consumer, records: number, accepted: readonly Range[]): Promise<Range[]> {
  return readAcquired(await consumer.connection.ask(fetchFrame(consumer.member, consumer.epoch++, records, accepted)));
}

async function join({ member, connection }: Consumer): Promise<void> {
  for (let epoch = 0, attempt = 0; attempt < JOIN_ATTEMPTS; attempt++) {
    await connection.ask(findCoordinatorFrame(member.group));
    const answer = readHeartbeat(await connection.ask(heartbeatFrame(member, epoch)));
    if (answer.isAssigned) return;
    if (!NOT_READY.has(answer.error)) {
      refuse('ShareGroupHeartbeat', answer.error, null);
      epoch = answer.epoch;
    }
    await sleep(100);
  }
  throw new Error('the share group got no partition');
}
