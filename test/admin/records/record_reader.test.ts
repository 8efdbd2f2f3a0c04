import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { AdminError } from '../../../src/admin/admin_error.ts';
import type { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { RecordReader } from '../../../src/admin/records/record_reader.ts';
import { uuidOfWords } from '../../../src/base/uuid.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import type { FetchRequest } from '../../../src/protocol/schema/01_fetch.ts';

test('follows a partition that was added before its first look at the metadata', async () => {
  const end = new AbortController();
  const partitions = [0, 1, 2].map((partitionIndex) => ({ partitionIndex, leaderId: partitionIndex }));
  const asked: number[] = [];
  const fork = {
    options: { clock: { monotonicMs: () => 0 } },
    retrying: (work: () => unknown) => work(),
    metadata: () => ({ topics: [{ name: 't', errorCode: 0, partitions }] }),
    ask(leaderId: number) {
      asked.push(leaderId);
      end.abort();
      return { errorCode: 0, responses: [] };
    },
    [Symbol.dispose]() {},
  };
  using reader = new RecordReader(
    { fork: () => fork } as unknown as ClusterClient,
    [{ topic: 't', partition: 0, offset: 0, endOffset: Infinity }],
    { signal: end.signal, followsBeyond: new Map([['t', 2]]) },
  );
  await Array.fromAsync(reader);
  deepEqual(asked, [0, 2]);
});

test('does not read a topic that was replaced after its ranges were chosen', async () => {
  const fork = {
    options: { clock: { monotonicMs: () => 0 } },
    retrying: (work: () => unknown) => work(),
    metadata: () => ({ topics: [{ name: 't', errorCode: 0, topicId: uuidOfWords(2, 2, 2, 2), partitions: [] }] }),
    [Symbol.dispose]() {},
  };
  using reader = new RecordReader(
    { fork: () => fork } as unknown as ClusterClient,
    [{ topic: 't', partition: 0, offset: 0, endOffset: 1 }],
    { topics: [{ name: 't', topicId: uuidOfWords(1, 1, 1, 1) }] },
  );
  await rejects(Array.fromAsync(reader), /deleted and created again/);
});

/** Returns the warnings of a reader whose broker answers ten fetches only with a throttle time. */
async function warningsOfThrottled(throttleTimeMs: number): Promise<string[]> {
  const end = new AbortController();
  let fetches = 0;
  const fork = {
    options: { clock: { monotonicMs: () => 0 } },
    retrying: (work: () => unknown) => work(),
    metadata: () => ({ topics: [{ name: 't', errorCode: 0, partitions: [{ partitionIndex: 0, leaderId: 1 }] }] }),
    ask() {
      if (++fetches === 10) end.abort();
      return { errorCode: 0, throttleTimeMs, responses: [] };
    },
    pause() {},
    [Symbol.dispose]() {},
  };
  const warnings: string[] = [];
  using reader = new RecordReader(
    { fork: () => fork } as unknown as ClusterClient,
    [{ topic: 't', partition: 0, offset: 0, endOffset: 1 }],
    { signal: end.signal, warn: (sentence) => void warnings.push(sentence) },
  );
  await Array.fromAsync(reader);
  return warnings;
}

test('warns once if a quota leaves one response after another empty', async () => {
  const warnings = await warningsOfThrottled(9000);
  equal(warnings.length, 1);
  match(warnings[0]!, /raise consumer_byte_rate/);
});

test('warns once of long pauses for a quota', async () => {
  const warnings = (await warningsOfThrottled(300_000)).filter((one) => one.includes('pauses'));
  deepEqual(warnings, ['broker 1 pauses this reader for 300 s, because a quota of its user or client id is exceeded']);
});

test('reports each cut of the log, even before any new record', async () => {
  const end = new AbortController();
  const cuts = [10, 5];
  const fork = {
    options: { clock: { monotonicMs: () => 0 } },
    retrying: (work: () => unknown) => work(),
    metadata: () => ({ topics: [{ name: 't', errorCode: 0, partitions: [{ partitionIndex: 0, leaderId: 1 }] }] }),
    ask(_leaderId: number, _api: unknown, bodyIn: (version: number) => FetchRequest) {
      const epoch = bodyIn(12).topics[0]!.partitions[0]!.lastFetchedEpoch;
      const endOffset = epoch < 0 ? -1 : (cuts.shift() ?? -1);
      if (endOffset < 0) end.abort();
      const partitions = [{ partitionIndex: 0, errorCode: 0, divergingEpoch: { epoch, endOffset } }];
      return { errorCode: 0, responses: [{ topic: 't', partitions }] };
    },
    [Symbol.dispose]() {},
  };
  const range = { topic: 't', partition: 0, offset: 15, lastEpoch: 0, endOffset: Infinity };
  using reader = new RecordReader({ fork: () => fork } as unknown as ClusterClient, [range], { signal: end.signal });
  deepEqual(await Array.fromAsync(reader, (records) => records.range.offset), [10, 5]);
  equal(range.offset, 5);
});

for (const [logStartOffset, expected] of [
  [0, 10],
  [12, 12],
]) {
  test(`reports a cut before the records of another partition, in a log that starts at ${logStartOffset}`, async () => {
    const partitions = [
      { divergingEpoch: { endOffset: -1 }, records: Uint8Array.of(0) },
      { divergingEpoch: { epoch: 0, endOffset: 30 }, logStartOffset },
    ].map((one, partitionIndex) => ({ ...one, partitionIndex, errorCode: 0, leaderId: 1 }));
    const fork = {
      options: { clock: { monotonicMs: () => 0 } },
      retrying: (work: () => unknown) => work(),
      metadata: () => ({ topics: [{ name: 't', topicId: 'id', errorCode: 0, partitions }] }),
      ask: () => ({ errorCode: 0, responses: [{ topicId: 'id', partitions }] }),
      [Symbol.dispose]() {},
    };
    const position = { offset: 15, lastEpoch: 1, trail: [{ epoch: 0, endOffset: 10 }] };
    const ranges = [0, 1].map((partition) => ({ topic: 't', partition, ...position, endOffset: Infinity }));
    const reported: unknown[] = [];
    using reader = new RecordReader({ fork: () => fork } as unknown as ClusterClient, ranges, {
      moved: ({ partition, offset, lastEpoch }) => void reported.push([partition, offset, lastEpoch]),
    });
    await reader[Symbol.asyncIterator]().next();
    deepEqual(reported, [[1, expected, 0]]);
  });
}

test('reports its new position, with an epoch and a trail, after it has skipped deleted records', async () => {
  const state = { partition: 0, partitionIndex: 0, errorCode: 0, leaderId: 1, leaderEpoch: 3 };
  const topics = [{ name: 't', topic: 't', errorCode: 0, partitions: [{ ...state, offset: 30, endOffset: 30 }] }];
  const responses = [{ topic: 't', partitions: [{ ...state, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }] }];
  const fork = {
    options: { clock: { monotonicMs: () => 0 } },
    retrying: (work: () => unknown) => work(),
    gather: async (ids: Iterable<number>, ask: (id: number) => Promise<void>) => ({
      answers: await Promise.all(Array.from(ids, ask)),
      missing: [],
    }),
    metadata: () => ({ topics }),
    ask: () => ({ errorCode: 0, topics, responses }),
    [Symbol.dispose]() {},
  };
  const range = { topic: 't', partition: 0, offset: 2, lastEpoch: 0, endOffset: 30 };
  using reader = new RecordReader({ fork: () => fork } as unknown as ClusterClient, [range]);
  const reported = await Array.fromAsync(reader, (records) => [records.next(), records.range.trail]);
  deepEqual([range.offset, range.lastEpoch], [30, 3]);
  deepEqual(reported, [[false, [{ epoch: 0, endOffset: 2 }]]]);
});

test('drops the late response of a former leader once it has asked the new one', async () => {
  const end = new AbortController();
  const late = Promise.withResolvers<object>();
  let nowMs = 0;
  const states = () => [nowMs === 0 ? 1 : 2, 2].map((leaderId, partitionIndex) => ({ partitionIndex, leaderId }));
  const fetched = { partitionIndex: 0, errorCode: 0, divergingEpoch: { endOffset: -1 }, records: Uint8Array.of(0) };
  const fork = {
    options: { clock: { monotonicMs: () => nowMs } },
    retrying: (work: () => unknown) => work(),
    metadata: () => ({ topics: [{ name: 't', errorCode: 0, partitions: states() }] }),
    metadataAt: () => ({ topics: [{ name: 't', errorCode: 0 }] }),
    async ask(leaderId: number) {
      if (leaderId === 1) return late.promise;
      if (nowMs > 0) {
        late.resolve({ errorCode: 0, responses: [{ topic: 't', partitions: [fetched] }] });
        await new Promise(setImmediate);
        end.abort();
      }
      nowMs = 60_000;
      return { errorCode: 0, responses: [] };
    },
    [Symbol.dispose]() {},
  };
  const ranges = [0, 1].map((partition) => ({ topic: 't', partition, offset: 0, endOffset: Infinity }));
  using reader = new RecordReader({ fork: () => fork } as unknown as ClusterClient, ranges, { signal: end.signal });
  equal((await Array.fromAsync(reader)).length, 0);
});

test('a fetch that hangs at a former leader does not shorten the wait for the next one', async () => {
  const hanging = Promise.withResolvers<never>();
  let nowMs = 0;
  const states = () => [nowMs < 10_000 ? 1 : -1, 2].map((leaderId, partitionIndex) => ({ partitionIndex, leaderId }));
  const fork = {
    options: { clock: { monotonicMs: () => nowMs } },
    retrying: (work: () => unknown) => work(),
    metadata: () => ({ topics: [{ name: 't', errorCode: 0, partitions: states() }] }),
    async ask(leaderId: number) {
      if (leaderId === 1) return hanging.promise;
      await new Promise(setImmediate);
      nowMs += 500;
      if (nowMs === 15_500) hanging.reject(new AdminError('unavailable', 'broker 1 has not answered'));
      return { errorCode: 0, responses: [] };
    },
    pause: () => new Promise(setImmediate),
    [Symbol.dispose]() {},
  };
  const ranges = [0, 1].map((partition) => ({ topic: 't', partition, offset: 0, endOffset: Infinity }));
  using reader = new RecordReader({ fork: () => fork } as unknown as ClusterClient, ranges, { patienceMs: 20_000 });
  await rejects(Array.fromAsync(reader), /t-0 has no leader/);
  ok(nowMs > 30_000 && nowMs < 32_000, `gave up after ${nowMs} ms`);
});

test('a fetch that fails late at a former leader does not count against the new one', async () => {
  const end = new AbortController();
  const hanging = new Map([1, 2].map((leaderId) => [leaderId, Promise.withResolvers<never>()]));
  const timeOut = (leaderId: number) => hanging.get(leaderId)!.reject(new AdminError('unavailable', 'no answer'));
  let nowMs = 0;
  const leaderNow = () => (nowMs < 10_000 ? 1 : nowMs < 25_000 ? 2 : 4);
  const states = () => [leaderNow(), 3].map((leaderId, partitionIndex) => ({ partitionIndex, leaderId }));
  const fork = {
    options: { clock: { monotonicMs: () => nowMs } },
    retrying: (work: () => unknown) => work(),
    metadata: () => ({ topics: [{ name: 't', errorCode: 0, partitions: states() }] }),
    async ask(nodeId: number) {
      if (hanging.has(nodeId)) return hanging.get(nodeId)!.promise;
      if (nodeId === 4) end.abort();
      await new Promise(setImmediate);
      nowMs += 500;
      if (nowMs === 15_500) timeOut(1);
      if (nowMs === 25_000) timeOut(2);
      return { errorCode: 0, responses: [] };
    },
    pause: () => new Promise(setImmediate),
    [Symbol.dispose]() {},
  };
  const ranges = [0, 1].map((partition) => ({ topic: 't', partition, offset: 0, endOffset: Infinity }));
  const options = { patienceMs: 20_000, signal: end.signal };
  using reader = new RecordReader({ fork: () => fork } as unknown as ClusterClient, ranges, options);
  await Array.fromAsync(reader);
  ok(end.signal.aborted, 'the reader has asked the third leader');
});

test('keeps the order of partitions across topics, so that each gets its turn', async () => {
  const end = new AbortController();
  const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, leaderId: 1 }));
  let asked: string[] = [];
  const fork = {
    options: { clock: { monotonicMs: () => 0 } },
    retrying: (work: () => unknown) => work(),
    metadata: () => ({ topics: ['a', 'b'].map((name) => ({ name, errorCode: 0, partitions })) }),
    ask(_leaderId: number, _api: unknown, requestIn: (version: number) => FetchRequest) {
      asked = requestIn(12).topics.map(({ topic }) => topic);
      end.abort();
      return { errorCode: 0, responses: [] };
    },
    [Symbol.dispose]() {},
  };
  const ranges = ['a', 'b', 'a'].map((topic, at) => ({ topic, partition: at >> 1, offset: 0, endOffset: Infinity }));
  using reader = new RecordReader({ fork: () => fork } as unknown as ClusterClient, ranges, { signal: end.signal });
  await Array.fromAsync(reader);
  deepEqual(asked, ['a', 'b', 'a']);
});

test('takes no records by name from a topic that was created again', async () => {
  let topicId = 'former';
  const partitions = [{ partitionIndex: 0, leaderId: 1 }];
  const metadata = () => ({ topics: [{ name: 't', errorCode: 0, topicId, partitions }] });
  const fetched = { partitionIndex: 0, errorCode: 0, divergingEpoch: { endOffset: -1 }, records: Uint8Array.of(0) };
  const fork = {
    options: { clock: { monotonicMs: () => 0 } },
    retrying: (work: () => unknown) => work(),
    metadata,
    metadataAt: metadata,
    ask() {
      topicId = 'new';
      return { errorCode: 0, responses: [{ topic: 't', partitions: [fetched] }] };
    },
    pause() {},
    [Symbol.dispose]() {},
  };
  const range = { topic: 't', partition: 0, offset: 5, endOffset: 10 };
  using reader = new RecordReader({ fork: () => fork } as unknown as ClusterClient, [range]);
  await rejects(reader[Symbol.asyncIterator]().next(), /deleted and created again/);
});
