import assert from 'node:assert/strict';
import { ByteReader, ByteWriter } from '../../../src/base/bytes.ts';
import { clientCall, type ClientIdentity, type ReceivedCall } from '../../../src/calls/call_header.ts';
import type { EncodedCall } from '../../../src/calls/call_kind.ts';
import { Call } from '../../../src/calls/table.ts';
import type { TransactionConfig } from '../../../src/config/node_config.ts';
import { Coordinators } from '../../../src/coordinator/coordinators.ts';
import type { Producer } from '../../../src/coordinator/transaction/transaction.ts';
import { transactionKind } from '../../../src/coordinator/transaction/transaction_kind.ts';
import type { Marker } from '../../../src/log/transaction_marker.ts';
import { TRANSACTIONS_TOPIC } from '../../../src/metadata/topic_image.ts';
import type { TopicPartitions } from '../../../src/partition/transaction_verifier.ts';
import { patterns } from '../../../src/platform/patterns.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { RECORDS_AT } from '../../../src/protocol/record_batch.ts';
import { RecordBatchWriter } from '../../../src/protocol/record_batch_writer.ts';
import {
  transactionLogValue,
  type TransactionLogValue,
} from '../../../src/protocol/schema/transaction_coordinator/00_transaction_log.ts';
import type { Decoded, Encodable, Fields, Message } from '../../../src/protocol/schema_language.ts';
import { dispatchTo } from '../../calls/partial_dispatch.ts';
import { resolveNode } from '../../config/sources.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { FakeLog } from '../fake_log.ts';
import { Surveyor } from '../surveyor.ts';

export const ID = 'payments';
export const TIMEOUT_MS = 60_000;
export const ORDERS = [{ name: 'orders', partitions: [0] }];

/** The response to a request, once it has come. `error` is the name of its code, or of each partition's. */
export interface Reply extends Producer {
  readonly error: string;
}

interface Sending {
  readonly marker: () => Marker;
  topics: readonly TopicPartitions[];
  readonly done: () => void;
}

const DEFAULTS = resolveNode('').transactions;
const ERROR_NAMES = new Map<number, string>(Object.entries(ErrorCode).map(([name, code]) => [code, name]));

/** The coordinator of one partition of `__transaction_state`, with a clock, a log and markers that the test controls. */
export class TransactionMachine {
  readonly log = new FakeLog();
  readonly topics = new Map([
    ['orders', 4],
    ['wide', 400_000],
  ]);
  /** The markers under way, and those that their partitions have. */
  readonly sending: Sending[] = [];
  readonly marked: Marker[] = [];
  readonly stalls = new Map<string, string>();
  readonly lines: string[] = [];
  /** Who sends the next requests. */
  client: ClientIdentity | null = null;
  holdsAppends = false;
  holdsMarkers = false;
  hasProducerIds = true;
  level = 2;
  nowMs = 1_000_000;
  wallOffsetMs = 1_700_000_000_000;
  #nextProducerId = 100n;
  readonly surveyor = new Surveyor();
  readonly #coordinators: Coordinators;

  constructor(config: Partial<TransactionConfig> = {}) {
    const clock = {
      monotonicMs: () => this.nowMs,
      wallMs: () => this.wallMs,
      schedule: () => assert.fail('coordinators set no timers'),
      defer: () => assert.fail('coordinators defer nothing'),
    };
    const write = (message: string, fields = {}): void => void this.lines.push(`${message} ${JSON.stringify(fields)}`);
    const shared = { clock, kernels: simKernels, log: { info: write, warn: write, error: write } };
    const kind = transactionKind({
      ...shared,
      patterns,
      config: { ...DEFAULTS, ...config },
      markers: {
        send: (marker, topics, done) => {
          const sending = { marker, topics, done };
          this.sending.push(sending);
          return {
            remaining: () => sending.topics,
            cancel: () => void this.sending.splice(this.sending.indexOf(sending), 1),
          };
        },
      },
      producerIds: { next: (done) => done(this.hasProducerIds ? this.#nextProducerId++ : null) },
      level: () => this.level,
      partitionCount: (topic) => this.topics.get(topic) ?? 0,
      topicId: () => undefined,
      offsetsPartitions: 50,
    });
    this.#coordinators = new Coordinators({
      ...shared,
      kinds: [kind],
      stalls: {
        report: (key, message, fields, kind) => this.stalls.set(key, `${kind}: ${message} ${JSON.stringify(fields)}`),
        clear: (key) => this.stalls.delete(key),
      },
      loading: this.log.tools,
      isMetadataCurrent: () => true,
      wake: () => {},
    });
    this.surveyor.listenTo(this.#coordinators);
    this.failOver();
  }

  get wallMs(): number {
    return this.wallOffsetMs + this.nowMs;
  }

  get stalled(): string {
    return [...this.stalls.values()].join('\n');
  }

  /** Lets a successor load what is committed. `isSlow` leaves it loading until time passes. */
  failOver(isSlow = false): void {
    this.#coordinators.resign(SLOT);
    while (this.log.waiting.length > 0) this.log.refuseNext(ErrorCode.NOT_LEADER_OR_FOLLOWER);
    this.log.leaderEpoch++;
    const partition = { topic: TRANSACTIONS_TOPIC, slot: SLOT, rowEpoch: 1, partition: 0 };
    this.#coordinators.lead({ ...partition, leader: this.log, hasRetention: () => false });
    if (!isSlow) this.pass(0);
  }

  stop(): void {
    this.#coordinators.answerWaiting();
  }

  turn(): void {
    for (let isBusy = true; isBusy;) {
      this.#coordinators.tick(this.nowMs);
      isBusy = (!this.holdsAppends && this.log.waiting.length > 0) || (!this.holdsMarkers && this.sending.length > 0);
      if (!this.holdsAppends && this.log.waiting.length > 0) this.log.commitNext();
      else if (isBusy) this.#mark();
      isBusy ||= this.#coordinators.nextTickMs() <= this.nowMs;
    }
  }

  pass(ms: number): void {
    const endMs = this.nowMs + ms;
    do {
      this.log.read();
      this.nowMs = Math.max(this.nowMs, Math.min(endMs, this.#coordinators.nextTickMs()));
      this.turn();
    } while (this.nowMs < endMs);
  }

  /** Lets the partitions commit the oldest markers. */
  finishMarkers(): void {
    this.#mark();
    this.turn();
  }

  /** Rejects all appends that wait, as a leader does. */
  refuse(errorCode: ErrorCode = ErrorCode.NOT_ENOUGH_REPLICAS): void {
    if (this.log.waiting.length > 0) this.log.refuseNext(errorCode);
    this.turn();
  }

  init(claim: Producer | null = null, { id = ID, timeoutMs = TIMEOUT_MS, version = 5 } = {}): Reply {
    const body = { transactionalId: id, transactionTimeoutMs: timeoutMs, ...(claim && producerOf(claim)) };
    return this.#reply(Call.InitProducerId, version, body, (response) => ({
      ...response,
      codes: [response.errorCode],
    }));
  }

  add(
    producer: Producer,
    topics: readonly TopicPartitions[] = ORDERS,
    { id = ID, version = 5, verifyOnly = false } = {},
  ): Reply {
    const isOld = version < 4;
    const body = {
      transactions: isOld ? [] : [{ transactionalId: id, ...producerOf(producer), verifyOnly, topics }],
      v3AndBelowTransactionalId: isOld ? id : '',
      v3AndBelowProducerId: isOld ? producer.producerId : 0n,
      v3AndBelowProducerEpoch: isOld ? producer.producerEpoch : 0,
      v3AndBelowTopics: isOld ? topics : [],
    };
    return this.#reply(Call.AddPartitionsToTxn, version, body, (response) => {
      const results = response.resultsByTransaction[0]?.topicResults ?? response.resultsByTopicV3AndBelow;
      return { codes: results.flatMap((topic) => topic.resultsByPartition.map((one) => one.partitionErrorCode)) };
    });
  }

  addOffsets(producer: Producer, groupId: string, version = 4): Reply {
    const body = { transactionalId: ID, ...producerOf(producer), groupId };
    return this.#reply(Call.AddOffsetsToTxn, version, body, ({ errorCode }) => ({ codes: [errorCode] }));
  }

  end(producer: Producer, outcome: 'commit' | 'abort', { id = ID, version = 5 } = {}): Reply {
    const body = { transactionalId: id, ...producerOf(producer), committed: outcome === 'commit' };
    return this.#reply(Call.EndTxn, version, body, (response) => ({ ...response, codes: [response.errorCode] }));
  }

  /** Returns a producer with an ongoing transaction. */
  begin(id = ID, version = 5): Producer {
    const producer = this.init(null, { id });
    assert.equal(this.add(producer, ORDERS, { id, version }).error, 'NONE');
    return producerOf(producer);
  }

  describe(id = ID) {
    return this.#answer(Call.DescribeTransactions, 0, { transactionalIds: [id] }).transactionStates[0]!;
  }

  /** Returns the committed state as "Ongoing 100/0", or the error. */
  state(id = ID): string {
    const { errorCode, transactionState, producerId, producerEpoch } = this.describe(id);
    return errorCode === 0 ? `${transactionState} ${producerId}/${producerEpoch}` : ERROR_NAMES.get(errorCode)!;
  }

  list(filters: Partial<Encodable<typeof Call.ListTransactions.request>> = {}) {
    return this.#answer(Call.ListTransactions, 2, { stateFilters: [], producerIdFilters: [], ...filters });
  }

  /** Stores a record as another broker would have. It counts after the next `failOver`. */
  store(fields: Partial<TransactionLogValue>, id = ID): void {
    const key = newWriter();
    key.int16(0);
    key.string(id);
    const value = newWriter();
    value.int16(1);
    codecOf(transactionLogValue).encode(value, 1, {
      producerId: 7n,
      producerEpoch: 0,
      transactionTimeoutMs: TIMEOUT_MS,
      transactionStatus: 0,
      transactionPartitions: [{ topic: 'orders', partitionIds: [0] }],
      transactionLastUpdateTimestampMs: this.wallMs,
      transactionStartTimestampMs: this.wallMs,
      ...fields,
    });
    this.storeBytes(key.written(), value.written());
  }

  storeBytes(key: Uint8Array, value: Uint8Array | null): void {
    const batch = newWriter();
    const batches = new RecordBatchWriter();
    batches.begin(batch, { baseOffset: 0, leaderEpoch: 0, baseTimestamp: 0 });
    batches.append(0, key, value);
    batches.end(simKernels);
    this.log.store(batch.copyWritten());
  }

  /** Returns the committed records, from the batch with this index on. */
  records(from = 0): { readonly key: Uint8Array; readonly value: Uint8Array | null }[] {
    return this.log.batches.slice(from).flatMap(({ bytes }) => {
      const reader = readerOf(bytes.subarray(RECORDS_AT));
      const records = [];
      while (reader.remaining > 0) {
        const record = readerOf(reader.copy(reader.varint()));
        record.int8();
        record.varlong();
        record.varint();
        const key = record.copy(record.varint());
        const length = record.varint();
        records.push({ key, value: length < 0 ? null : record.copy(length) });
      }
      return records;
    });
  }

  /** Returns the stored states. It skips the tombstones of the empty id, and throws for any other. */
  values(from = 0): TransactionLogValue[] {
    const changes = this.records(from).filter(({ key, value }) => value !== null || key.some((byte) => byte !== 0));
    return changes.map(({ value }) => {
      const reader = readerOf(value!);
      return codecOf(transactionLogValue).decode(reader, reader.int16())!;
    });
  }

  #mark(): void {
    const { marker, done } = this.sending.shift()!;
    this.marked.push(marker());
    done();
  }

  #reply<Q extends Fields, R extends Fields>(
    kind: EncodedCall<Q, R>,
    version: number,
    body: Encodable<Message<Q>>,
    read: (response: Decoded<Message<R>>) => Partial<Producer> & { codes: readonly number[] },
  ): Reply {
    const reply = { error: 'waits', producerId: -1n, producerEpoch: -1 };
    this.#ask(kind, version, body, (response) => {
      assert.equal(reply.error, 'waits', 'a call is answered once');
      const { codes, producerId = -1n, producerEpoch = -1 } = read(response);
      const error = [...new Set(codes)].map((code) => ERROR_NAMES.get(code)).join(' ');
      Object.assign(reply, { error, producerId, producerEpoch });
    });
    return reply;
  }

  #answer<Q extends Fields, R extends Fields>(kind: EncodedCall<Q, R>, version: number, body: Encodable<Message<Q>>) {
    const responses: Decoded<Message<R>>[] = [];
    this.#ask(kind, version, body, (response) => responses.push(response));
    assert.equal(responses.length, 1);
    return responses[0]!;
  }

  #ask<Q extends Fields, R extends Fields>(
    kind: EncodedCall<Q, R>,
    apiVersion: number,
    body: Encodable<Message<Q>>,
    answered: (response: Decoded<Message<R>>) => void,
  ): void {
    const request = newWriter();
    codecOf(kind.request).encode(request, apiVersion, body);
    const call: ReceivedCall = {
      ...clientCall(kind, this.client, { apiVersion, slot: SLOT, rowEpoch: 1 }),
      body: readerOf(request.written()),
      answer: (write) => {
        const response = newWriter();
        write(response);
        answered(codecOf(kind.response).decode(readerOf(response.written()), apiVersion)!);
      },
      fail: () => assert.fail('the call has failed'),
    };
    dispatchTo(this.#coordinators.executors())(call);
    this.turn();
  }
}

/** Returns a reply as "100/1", or its error. */
export function shown({ error, producerId, producerEpoch }: Reply): string {
  return error === 'NONE' && producerId >= 0n ? `${producerId}/${producerEpoch}` : error;
}

export function producerOf({ producerId, producerEpoch }: Producer): Producer {
  return { producerId, producerEpoch };
}

const SLOT = 3;

/** Writes a text that begins with a lone surrogate as bytes that are not UTF-8. */
function newWriter(): ByteWriter {
  return new ByteWriter(
    (text) => (text.startsWith('\udcff') ? new Uint8Array(text.length).fill(0xff) : simKernels.encodeText(text)),
    256,
  );
}

function readerOf(bytes: Uint8Array): ByteReader {
  return new ByteReader((from, start, end) => simKernels.decodeText(from, start, end)).resetTo(bytes);
}
