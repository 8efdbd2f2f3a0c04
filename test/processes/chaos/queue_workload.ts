import { setTimeout as sleep } from 'node:timers/promises';
import type { Uuid } from '../../../src/base/uuid.ts';
import { Call } from '../../../src/calls/table.ts';
import { OFFSETS_TOPIC } from '../../../src/metadata/topic_image.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { shareFetchRequest, shareFetchResponse } from '../../../src/protocol/schema/78_share_fetch.ts';
import { AcknowledgeType, type AcquiredRange } from '../../../src/protocol/share_partition.ts';
import type { Finding } from '../../simulation/checkers/checkers.ts';
import { SeededRandom } from '../../simulation/random.ts';
import { exchange } from '../transaction_exchanges.ts';
import type { Scene } from './producers.ts';
import { RoutingClient } from './routing_client.ts';

const SHARE_FETCH = { request: shareFetchRequest, response: shareFetchResponse };
const LIMITS = { maxWaitMs: 200, minBytes: 1, maxBytes: 1 << 20, maxRecords: 200, batchSize: 20 };
const WORKERS_A_PARTITION = 2;
const DELIVERIES_MAX = 5;
const PAUSE_MS = 20;

/** What the workers of one partition have done, by offset. */
interface Progress {
  readonly accepted: Set<number>;
  /** The broker has confirmed these acceptances. */
  readonly confirmed: Set<number>;
}

/**
 * Workers of a share group, which accept records and release some first. No record may be skipped, and no acceptance may be
 * confirmed twice. A mere second delivery proves nothing: a leader that is cut off can deliver, but cannot confirm.
 */
export class QueueWorkload implements Disposable {
  readonly findings: Finding[] = [];
  readonly #topic: string;
  readonly #groupId: string;
  readonly #ports: readonly number[];
  readonly #progress: readonly Progress[];
  readonly #abort = new AbortController();
  readonly #clients: RoutingClient[] = [];

  constructor({ topic, partitions }: Scene, nodes: readonly { readonly port: number }[]) {
    this.#topic = topic;
    this.#groupId = `${topic}-queue`;
    this.#ports = nodes.map(({ port }) => port);
    this.#progress = Array.from({ length: partitions }, () => ({ accepted: new Set(), confirmed: new Set() }));
  }

  get confirmed(): number {
    return this.#progress.reduce((sum, { confirmed }) => sum + confirmed.size, 0);
  }

  /** Lets the group begin at offset 0, and starts the workers. They do not join it, because no leader asks for that. */
  async start(seed: number): Promise<void> {
    const partitions = this.#progress.map((_, partitionIndex) => ({ partitionIndex, startOffset: 0 }));
    const body = { groupId: this.#groupId, topics: [{ topicName: this.#topic, partitions }] };
    const place = [OFFSETS_TOPIC, this.#groupId] as const;
    const { errorCode, topicId } = await this.#client().ask(
      exchange(place, Call.AlterShareGroupOffsets, 0, body, ({ errorCode: ofGroup, responses: [topic] }) => ({
        errorCode: ofGroup || (topic!.partitions.find((one) => one.errorCode !== ErrorCode.NONE)?.errorCode ?? 0),
        topicId: topic?.topicId,
      })),
    );
    if (errorCode !== ErrorCode.NONE) throw new Error(`the share group cannot begin: error ${errorCode}`);
    const random = new SeededRandom(seed);
    for (let worker = 0; worker < WORKERS_A_PARTITION * partitions.length; worker++) {
      this.#work(topicId!, worker, random.fork()).catch((error: unknown) => {
        if (!this.#abort.signal.aborted) this.findings.push({ rule: 'a worker has failed', detail: String(error) });
      });
    }
  }

  /** Waits until every record in front of these offsets was accepted. */
  async caughtUp(ends: readonly number[]): Promise<void> {
    const isBehind = ({ accepted }: Progress, partition: number): boolean => accepted.size < ends[partition]!;
    while (this.#progress.some(isBehind)) await sleep(PAUSE_MS, null, { signal: this.#abort.signal });
  }

  describe(): string {
    const accepted = this.#progress.map((progress) => progress.accepted.size);
    return `${this.#clients.map(({ doing }) => doing).join('; ')}; accepted ${accepted.join()}`;
  }

  [Symbol.dispose](): void {
    this.#abort.abort();
  }

  /** Each session has a new member, so that no late request of the last one can end it. */
  async #work(topicId: Uuid, worker: number, random: SeededRandom): Promise<void> {
    const client = this.#client();
    const partitionIndex = worker % this.#progress.length;
    for (let session = 0; ; session++, await sleep(PAUSE_MS)) {
      const member = { groupId: this.#groupId, memberId: `worker-${worker}-${session}` };
      let held: readonly AcquiredRange[] = [];
      for (let shareSessionEpoch = 0; ; shareSessionEpoch++) {
        const accepted = held.filter(({ deliveryCount }) => deliveryCount > 1 || random.between(1, 10) > 1);
        const acknowledgementBatches = held.map((range) => ({
          ...range,
          acknowledgeTypes: [accepted.includes(range) ? AcknowledgeType.accept : AcknowledgeType.release],
        }));
        const topics = [{ topicId, partitions: [{ partitionIndex, acknowledgementBatches }] }];
        const body = { ...member, ...LIMITS, shareSessionEpoch, topics, forgottenTopicsData: [] };
        const answer = await client.ask(
          exchange([this.#topic, partitionIndex], SHARE_FETCH, 1, body, ({ errorCode, responses }) => {
            const found = responses[0]?.partitions[0];
            return { ...found, errorCode: errorCode || (found?.errorCode ?? 0) };
          }),
        );
        this.#noteAccepted(partitionIndex, accepted, answer.acknowledgeErrorCode === ErrorCode.NONE);
        if (answer.errorCode !== ErrorCode.NONE) break;
        held = answer.acquiredRecords ?? [];
        for (const { firstOffset, deliveryCount } of held.filter((range) => range.deliveryCount > DELIVERIES_MAX)) {
          const detail = `${partitionIndex}@${firstOffset} has the count ${deliveryCount}`;
          this.findings.push({ rule: 'I9 a record is delivered too often', detail });
        }
      }
    }
  }

  #noteAccepted(partition: number, ranges: readonly AcquiredRange[], isConfirmed: boolean): void {
    const { accepted, confirmed } = this.#progress[partition]!;
    for (const { firstOffset, lastOffset } of ranges) {
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        accepted.add(offset);
        if (!isConfirmed) continue;
        if (confirmed.has(offset)) {
          this.findings.push({ rule: 'I9 an accepted record has returned', detail: `${partition}@${offset}` });
        }
        confirmed.add(offset);
      }
    }
  }

  #client(): RoutingClient {
    const client = new RoutingClient(this.#ports, this.#abort.signal);
    this.#clients.push(client);
    return client;
  }
}
