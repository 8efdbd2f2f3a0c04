import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { TRACED } from '../../../src/api/telemetry/telemetry_messages.ts';
import { ByteWriter } from '../../../src/base/bytes.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { ATTRIBUTES_AT, LENGTH_AT, MAGIC_AT, RECORD_COUNT_AT, RECORDS_AT } from '../../../src/protocol/record_batch.ts';
import { produceRequest } from '../../../src/protocol/schema/00_produce.ts';
import { fetchRequest } from '../../../src/protocol/schema/01_fetch.ts';
import { apiVersionsRequest } from '../../../src/protocol/schema/18_api_versions.ts';
import { counter, CounterSums } from '../../../src/shared-memory/counters.ts';
import { KeptMailbox } from '../../api/telemetry/kept_mailbox.ts';
import { encodeText } from '../../metadata/metadata_fixture.ts';
import { realCodecs } from '../../platform/real_codecs.ts';
import { answerNext, frameOf, HERE, produceFrame, SmallShard, THERE, TOPIC } from '../small_shard.ts';

/** No test here has an HTTP thread, so nothing connects to the endpoint. */
function start(ratio: number, follows = false) {
  const mailbox = new KeptMailbox();
  const settings = [`endpoint=http://127.0.0.1:1`, `traces.ratio=${ratio}`, `traces.follow.enable=${follows}`];
  const shard = new SmallShard({ mailbox, telemetry: settings.map((one) => `millrace.otlp.${one}\n`).join('') });
  const socket = shard.connect();
  const send = (frame: Uint8Array, count = 1): void => {
    socket.deliver(Buffer.concat(Array<Uint8Array>(count).fill(frame)));
    shard.settle();
  };
  return { shard, socket, send, spans: () => mailbox.all(TRACED) };
}

const API_VERSIONS = frameOf(apiVersionsRequest, 0, 1, { clientSoftwareName: '', clientSoftwareVersion: '' });

const context = (number: number) => ({ traceId: 'ab'.repeat(16), spanId: number.toString(16).padStart(16, '0') });
const parent = (number: number, flags = '01'): string => `00-${Object.values(context(number)).join('-')}-${flags}`;

/** A request with one record for each value of the header `traceparent`. */
function produceOf(parents: readonly string[], codec = 0): Uint8Array {
  const records = new ByteWriter(encodeText);
  for (const [index, value] of parents.entries()) {
    const record = new ByteWriter(encodeText);
    for (const number of [0, 0, index, -1, -1, 2]) record.varint(number);
    for (const text of ['traceparenT', parent(99), 'traceparent', value]) {
      record.varint(text.length);
      record.raw(encodeText(text));
    }
    records.varint(record.position);
    records.raw(record.written());
  }
  const plain = records.written();
  const packed = codec === 0 ? plain : realCodecs().compress(codec, plain, 0, plain.length, 1);
  const batch = Buffer.concat([Buffer.alloc(RECORDS_AT), packed]);
  batch.writeInt32BE(batch.length - 12, LENGTH_AT);
  batch.writeInt8(2, MAGIC_AT);
  batch.writeInt16BE(codec, ATTRIBUTES_AT);
  batch.writeInt32BE(parents.length, RECORD_COUNT_AT);
  const topicData = [{ name: 'unknown', partitionData: [{ index: 0, records: batch }] }];
  return frameOf(produceRequest, 9, 1, { transactionalId: null, acks: 1, timeoutMs: 1000, topicData });
}

test('without an endpoint or a ratio there is no tracer', () => {
  deepEqual([new SmallShard().requests.tracer, start(0).shard.requests.tracer], [null, null]);
});

test('the span of a Produce request lasts until its response, and names the partition that has failed', () => {
  const { shard, socket, send, spans } = start(1);
  const frame = produceFrame(5, [HERE, THERE], 1);
  send(frame);
  answerNext(shard.appendsHere, ErrorCode.NONE, 40);
  shard.nowMs += 7;
  answerNext(shard.appendsThere, ErrorCode.NOT_ENOUGH_REPLICAS, -1);
  shard.settle();
  const [{ name, durationMs, error, attributes }] = spans() as [ReturnType<typeof spans>[0]];
  deepEqual([spans().length, name, durationMs, error], [1, 'Produce', 7, 'NOT_ENOUGH_REPLICAS']);
  deepEqual(attributes, {
    'messaging.system': 'kafka',
    'messaging.client.id': 'test',
    'messaging.destination.name': TOPIC,
    'messaging.destination.partition.id': '1',
    'messaging.kafka.offset': -1,
    'client.address': socket.remoteAddress,
    'kafka.principal': 'User:ANONYMOUS',
    'kafka.listener': 'PLAINTEXT',
    'kafka.api.version': 9,
    'kafka.correlation.id': 5,
    'kafka.partition.count': 2,
    'kafka.request.size': frame.length - 4,
    'kafka.response.size': socket.takeSent().length,
    'kafka.throttle.ms': 0,
  });
});

test('the span of a fetch has its error, and a request without a response has a span too', () => {
  const { shard, send, spans } = start(1);
  const topics = [{ topic: TOPIC, partitions: [{ partition: 9, fetchOffset: 3, partitionMaxBytes: 100 }] }];
  send(frameOf(fetchRequest, 11, 1, { replicaId: -1, maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] }));
  send(produceFrame(2, [HERE], 1).fill(0x7f, 24, 28));
  const outcomes = spans().map(({ name, error, attributes }) => [
    name,
    error,
    attributes['messaging.destination.name'],
  ]);
  deepEqual(outcomes, [
    ['Fetch', 'UNKNOWN_TOPIC_OR_PARTITION', TOPIC],
    ['Produce', 'CONNECTION_CLOSED', undefined],
  ]);
  shard.assertIdle();
});

test('the ratio sets the distance between spans', () => {
  // The shard always draws the median, which is ln 2 / ratio.
  const { send, spans } = start(0.01);
  send(API_VERSIONS, 3 * 69 - 1);
  equal(spans().length, 2);
  send(API_VERSIONS);
  equal(spans().length, 3);
});

test('a shard makes 1,000 spans a second, and counts the others', () => {
  const { shard, send, spans } = start(1);
  send(API_VERSIONS, 1002);
  shard.nowMs += 1000;
  send(API_VERSIONS);
  deepEqual([spans().length, new CounterSums(shard.shared.counters).sum(counter.spansDropped)], [1001, 2]);
});

test('only records of sampled traces are followed, in every codec', () => {
  const { send, spans } = start(0, true);
  send(produceOf([parent(1, '00'), parent(0), parent(10).toUpperCase(), 'short']));
  send(API_VERSIONS);
  equal(spans().length, 0);
  for (const codec of [0, 1, 2, 3, 4]) send(produceOf([parent(1, '00'), parent(2), parent(2), parent(3, '03')], codec));
  deepEqual(
    spans().map(({ contexts }) => contexts),
    Array(5).fill([context(2), context(3)]),
  );
});

test('a span has 16 contexts at most, from the first 1,000 records and 256 KiB', () => {
  const { send, spans } = start(1);
  send(produceOf(Array.from({ length: 20 }, (_, index) => parent(index + 1))));
  send(produceOf([...Array<string>(1000).fill(''), parent(1)]));
  send(produceOf([parent(1), 'x'.repeat(256 * 1024)], 4));
  deepEqual(
    spans().map(({ contexts }) => contexts.length),
    [16, 0, 0],
  );
});

test('records that are not compressed are read for 1 MiB', () => {
  const { send, spans } = start(1);
  send(produceOf([parent(1), 'x'.repeat(1000 * 1024), parent(2), 'x'.repeat(24 * 1024), parent(3)]));
  deepEqual(spans()[0]!.contexts, [context(1), context(2)]);
});
