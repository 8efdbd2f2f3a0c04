import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { AdminError } from '../../../src/admin/admin_error.ts';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { OutgoingRecord } from '../../../src/admin/records/outgoing_batch.ts';
import { Producer } from '../../../src/admin/records/producer.ts';
import { viewOf } from '../../../src/base/bytes.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { baseSequenceOf, producerIdOf, recordCountOf } from '../../../src/protocol/record_batch.ts';
import type { ProduceRequest } from '../../../src/protocol/schema/00_produce.ts';
import { kernels } from '../../tools/kernels.ts';

type Answer = 'lost' | { errorCode?: number; throttleTimeMs?: number };

/** Returns a producer whose broker gives these answers and then accepts everything, in virtual time. */
async function scripted(...answers: Answer[]) {
  const sent: string[] = [];
  let nowMs = 0;
  let producerId = 0n;
  const cluster = Object.assign(Object.create(ClusterClient.prototype) as ClusterClient, {
    options: { kernels, requestTimeoutMs: 100, clock: { monotonicMs: () => nowMs } },
    fork: (): unknown => cluster,
    pause: (durationMs: number) => (nowMs += durationMs),
    versionsOf: () => null,
    metadata: () => ({
      brokers: [],
      topics: [{ name: 't', errorCode: 0, partitions: [{ partitionIndex: 0, leaderId: 1, isrNodes: [1, 2] }] }],
    }),
    askAny: () => ({ errorCode: 0, producerId: ++producerId, producerEpoch: 0 }),
    ask(_node: number, _api: unknown, { topicData }: ProduceRequest) {
      const view = viewOf(topicData[0]!.partitionData[0]!.records!);
      sent.push(`producer ${producerIdOf(view, 0)}: ${recordCountOf(view, 0)} from ${baseSequenceOf(view, 0)}`);
      const answer = answers.shift() ?? {};
      if (answer === 'lost') return Promise.reject(new AdminError('unavailable', 'no response'));
      const { errorCode = 0, throttleTimeMs = 0 } = answer;
      return Promise.resolve({
        throttleTimeMs,
        responses: [{ partitionResponses: [{ index: 0, errorCode, baseOffset: 0, recordErrors: [] }] }],
      });
    },
  });
  const warnings: string[] = [];
  const producer = await Producer.open(cluster, 't', { warn: (sentence) => warnings.push(sentence) });
  const sendOne = (): Promise<void> => {
    producer.append(new OutgoingRecord());
    return producer.flush();
  };
  return { cluster, producer, sendOne, sent, warnings, nowMs: () => nowMs };
}

test('a topic that the brokers do not create is reported with the possible causes', async () => {
  const { cluster } = await scripted();
  const topics = [{ name: 't', errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }];
  Object.assign(cluster, { metadata: () => ({ topics }) });
  await rejects(Producer.open(cluster, 't', { mayCreateTopic: true }), /t does not exist, and was not created; auto/);
  await rejects(Producer.open(cluster, 't'), /t does not exist$/);
});

test('a broker without producer ids is said to wait for the controller', async () => {
  const { cluster } = await scripted();
  Object.assign(cluster, { askAny: () => ({ errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS }) });
  await rejects(Producer.open(cluster, 't'), /waits for new ids from the active controller/);
});

test('a producer takes its id from another broker if the first has none, and waits for no broker that hangs', async () => {
  const { cluster } = await scripted();
  const none = { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS };
  const responses = [none, new Promise(() => {}), { errorCode: 0, producerId: 7n, producerEpoch: 0 }];
  const metadata = { ...(await cluster.metadata(['t'])), brokers: responses.map((_, nodeId) => ({ nodeId })) };
  Object.assign(cluster, { metadata: () => metadata, askAny: () => none, ask: (nodeId: number) => responses[nodeId] });
  await Producer.open(cluster, 't');
  responses.fill(none);
  await rejects(Producer.open(cluster, 't'), /waits for new ids from the active controller/);
});

test('a batch is sent again unchanged, before the records that came meanwhile', async () => {
  const { sendOne, sent } = await scripted('lost', { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
  const first = sendOne();
  while (sent.length === 0) await Promise.resolve();
  await Promise.all([first, sendOne(), sendOne()]);
  deepEqual(sent, [...Array<string>(3).fill('producer 1: 1 from 0'), 'producer 1: 2 from 1']);
});

test('a producer warns once that records wait for a quota', async () => {
  const { sendOne, warnings } = await scripted({}, { throttleTimeMs: 50 }, { throttleTimeMs: 50 });
  const counts = [];
  for (let round = 0; round < 4; round++) counts.push(await sendOne().then(() => warnings.length));
  deepEqual(counts, [0, 0, 1, 1]);
});

test('a producer that is told to give up rejects with that reason, and counts the batch in flight', async () => {
  const { cluster, producer, sendOne } = await scripted();
  const response = Promise.withResolvers();
  const asked = Promise.withResolvers<void>();
  Object.assign(cluster, {
    ask() {
      asked.resolve();
      return response.promise;
    },
    [Symbol.dispose]: () => response.reject(new AdminError('unavailable', 'the request was cancelled')),
  });
  const sending = sendOne();
  await asked.promise;
  producer.giveUp(new AdminError('unavailable', 'interrupted'));
  await rejects(sending, /interrupted/);
  equal(producer.recordsInDoubt, 1);
});

test('a producer that gives up tells acknowledged records from those in doubt', async () => {
  const { producer, sendOne } = await scripted({}, ...Array<Answer>(20).fill('lost'));
  await sendOne();
  await rejects(sendOne(), /no response/);
  await rejects(sendOne(), /no response/);
  deepEqual([producer.acknowledged, producer.recordsInDoubt], [1, 1]);
});

test('a forgotten producer takes a new id, unless that could store a batch twice', async () => {
  const forgotten = { errorCode: ErrorCode.UNKNOWN_PRODUCER_ID };
  const { sendOne, sent } = await scripted({}, forgotten, {}, 'lost', forgotten);
  await sendOne();
  await sendOne();
  deepEqual(sent.slice(1), ['producer 1: 1 from 1', 'producer 2: 1 from 0']);
  await rejects(sendOne(), /UNKNOWN_PRODUCER_ID/);
});

test('a batch that may have been stored is not split, because a broker would not recognize its halves', async () => {
  const { producer, sendOne, sent } = await scripted('lost', { errorCode: ErrorCode.MESSAGE_TOO_LARGE });
  producer.append(new OutgoingRecord());
  await rejects(sendOne(), /MESSAGE_TOO_LARGE/);
  deepEqual([sent.length, producer.recordsInDoubt], [2, 2]);
});

test('a throttle time delays the next request, but not the end', async () => {
  const { sendOne, nowMs } = await scripted({ throttleTimeMs: 9000 });
  await sendOne();
  equal(nowMs(), 0);
  await sendOne();
  equal(nowMs(), 9000);
});

test('no producer begins on a former topic whose leader acknowledges alone', async () => {
  const viewOfTopic = (topicId: string) => ({
    brokers: [{ nodeId: 1 }, { nodeId: 2 }],
    topics: [{ name: 't', errorCode: 0, topicId, partitions: [{ partitionIndex: 0, leaderId: 1, isrNodes: [1] }] }],
  });
  const cluster = {
    options: {},
    retrying: (work: () => unknown) => work(),
    nameOf: String,
    askAny: () => ({ errorCode: 0 }),
    metadata: () => viewOfTopic('former'),
    fork: () => ({ metadataAt: () => viewOfTopic('new'), pause() {}, [Symbol.dispose]() {} }),
  };
  await rejects(Producer.open(cluster as unknown as ClusterClient, 't'), {
    kind: 'unavailable',
    message: /another id/,
  });
});

test('a user who may write nowhere is told which permission it needs', async () => {
  for (const errorCode of [ErrorCode.NONE, ErrorCode.TOPIC_AUTHORIZATION_FAILED]) {
    const cluster = {
      retrying: (work: () => unknown) => work(),
      askAny: () => ({ errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED }),
      metadata: () => ({ topics: [{ name: 't', errorCode, partitions: [] }] }),
    };
    await rejects(Producer.open(cluster as unknown as ClusterClient, 't', { mayCreateTopic: true }), {
      kind: 'denied',
      message: /^topic t: This needs the permission Write on the topic/,
    });
  }
});

test('a batch is sent only after it has had its turn to be encoded', async () => {
  const { cluster, sent } = await scripted();
  const producer = await Producer.open(cluster, 't', {
    inTurn(work) {
      sent.push('turn');
      return Promise.resolve(work());
    },
  });
  producer.append(new OutgoingRecord());
  await producer.flush();
  deepEqual(sent, ['turn', 'producer 2: 1 from 0']);
});
