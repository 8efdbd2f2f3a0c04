import { Kafka, logLevel, Partitioners, type Transaction } from 'kafkajs';
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { jsonLine } from '../../../src/admin/records/content_forms.ts';
import type { FoundRecords, RecordPlace, SearchProgress, TopicRecord } from '../../../src/admin/shapes/records.ts';
import { skipOnKafka, type BrokerProcess } from '../broker_process.ts';
import { hangLimitMs } from '../hang_limit.ts';
import { Run } from '../records/record_commands.ts';
import { startWithApi, type ApiClient } from './api_client.ts';

describe('records in the API', { timeout: 2 * hangLimitMs, skip: skipOnKafka }, () => {
  let broker: BrokerProcess;
  let api: ApiClient;
  const BEGIN_MS = Date.now() - 60_000;
  const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
  const valuesOf = (records: TopicRecord[]): number[] => records.map(({ value }) => parseInt(value!.data));
  const page = (topic: string, query = ''): Promise<SearchProgress> => api.get(`/topics/${topic}/records?${query}`);
  const fill = (topic: string, lines: (object | string)[]): Promise<string> => {
    const input = lines.map((line) => (typeof line === 'string' ? line : JSON.stringify(line))).join('\n');
    return new Run(`127.0.0.1:${broker.port}`, `produce ${topic} --json`, { input }).text();
  };
  async function all(topic: string, search: object): Promise<{ values: number[]; stops: unknown[] }> {
    const events: SearchProgress[] = [];
    do {
      const body = { ...search, cursor: events.at(-1)?.cursor };
      events.push(...(await Array.fromAsync(api.stream<SearchProgress>(`/topics/${topic}/records/search`, body))));
    } while (events.at(-1)!.cursor !== null);
    return { values: valuesOf(events.flatMap(({ records }) => records)), stops: events.map(({ stop }) => stop) };
  }

  before(async () => {
    const overrides = {
      'num.partitions': '3',
      'transaction.state.log.num.partitions': '1',
      'log.cleaner.backoff.ms': '50',
    };
    ({ broker, api } = await startWithApi({ overrides }));
    await fill(
      'mixed',
      numbers(200).map((at) => ({ value: `${at}`, partition: at < 120 ? at % 3 : 1, timestampMs: BEGIN_MS + at })),
    );
  });
  after(() => broker[Symbol.asyncDispose]());

  test('pages merge the partitions by time in both directions, from any place', async () => {
    deepEqual((await all('mixed', { limit: 33 })).values, numbers(200).reverse());
    deepEqual((await all('mixed', { limit: 33, order: 'oldest' })).values, numbers(200));
    const cases = {
      [`fromTimeMs=${BEGIN_MS + 50}`]: [50, 49],
      [`fromTimeMs=${BEGIN_MS + 150}&order=oldest`]: [150, 151],
      'fromOffset=5&partitions=2': [17, 14],
      'fromOffset=5&order=oldest': [15, 16],
      'fromOffset=900&order=oldest': [],
    };
    for (const [query, values] of Object.entries(cases)) {
      deepEqual(valuesOf((await page('mixed', `limit=2&${query}`)).records), values, query);
    }
  });

  test('going back from a time finds the records that lie behind newer ones', async () => {
    const old = [0, 5, 1500];
    await fill(
      'imported',
      numbers(1502).map((at) => ({ value: `${at}`, partition: 0, timestampMs: BEGIN_MS + (old.includes(at) ? 0 : 1) })),
    );
    for (const limit of [1, 50]) {
      deepEqual((await all('imported', { fromTimeMs: BEGIN_MS, limit })).values, [5, 0, 1500]);
    }
  });

  test('a deletion by the plan of a dry run takes only what that has shown', async () => {
    await fill(
      'planned',
      [0, 0, 1].map((partition, at) => ({ value: `${at}`, partition, timestampMs: BEGIN_MS + at })),
    );
    await api.send('POST', '/topics/planned/records-delete', {
      before: { plan: [{ partition: 0, newStartOffset: 1 }] },
    });
    deepEqual((await all('planned', {})).values, [2, 1]);
  });

  test('going on after any budget finds each match once', async () => {
    await fill(
      'wide',
      numbers(12).map((at) => ({ value: `${at} ${at % 2 ? 'odd' : ''}`.padEnd(600_000), partition: at % 3 })),
    );
    for (const order of ['newest', 'oldest']) {
      for (const [stop, budget] of Object.entries({
        bytes: { budgetBytes: 1 },
        time: { budgetMs: 1 },
        limit: { limit: 2 },
      })) {
        const { values, stops } = await all('wide', { query: 'odd', order, ...budget });
        deepEqual(
          values.toSorted((a, b) => a - b),
          [1, 3, 5, 7, 9, 11],
        );
        ok(stops.includes(stop));
      }
    }
    const [cut] = (await page('wide', 'limit=1')).records;
    deepEqual([cut!.isCut, cut!.sizeBytes, cut!.value!.data.length], [true, 600_000, 2048]);
    equal((await api.get<TopicRecord>('/topics/wide/record?partition=0&offset=0')).value!.data.length, 600_000);
  });

  test('a search counts a record once, even if it reads it again in a smaller window', async () => {
    await fill(
      'heavy',
      numbers(20).map((at) => ({ value: `${at}`.padEnd(600_000), partition: 0 })),
    );
    for (const order of ['newest', 'oldest']) {
      equal((await page('heavy', `query=absent&order=${order}`)).scannedRecords, 20);
    }
  });

  test('O9: markers, aborted and open transactions are left out', async (t) => {
    await fill('paid', [{ value: '0', partition: 0 }]);
    const kafka = new Kafka({ brokers: [`127.0.0.1:${broker.port}`], logLevel: logLevel.NOTHING });
    const producer = kafka.producer({ transactionalId: 'a', createPartitioner: Partitioners.DefaultPartitioner });
    await producer.connect();
    t.after(() => producer.disconnect());
    let transaction!: Transaction;
    for (const [count, end] of [
      [1, 'commit'],
      [300, 'abort'],
      [2, null],
    ] as const) {
      transaction = await producer.transaction();
      await transaction.send({
        topic: 'paid',
        messages: numbers(count).map(() => ({ value: `${count}`, partition: 0 })),
      });
      if (end) await transaction[end]();
    }
    deepEqual((await all('paid', { limit: 1 })).values, [1, 0]);
    match((await page('paid')).warnings.join(), /open transaction .* paid-0/);
    for (const offset of [2, 3, 304, 999]) {
      equal((await api.failure('GET', `/topics/paid/record?partition=0&offset=${offset}`)).status, 404);
    }
    const warned: string[] = [];
    for await (const { warnings } of api.stream<FoundRecords>('/topics/paid/records/live', {})) {
      if (warnings.join() === warned.at(-1)) continue;
      warned.push(warnings.join());
      if (warned.length === 3) break;
      if (warned.length === 1) await transaction.abort();
      else await (await producer.transaction()).send({ topic: 'paid', messages: [{ value: '3', partition: 1 }] });
    }
    const holding = 'an open transaction holds back the newest records of';
    deepEqual(warned, [`${holding} paid-0`, '', `${holding} paid-1`]);
  });

  test('pages cross the gaps of compaction', async () => {
    const configs = { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0' };
    await api.ask('POST', '/topics', { name: 'latest', partitions: 1, configs });
    await fill(
      'latest',
      numbers(3000).map((at) => ({ key: at === 0 ? 'a' : 'b', value: `${at}`, timestampMs: BEGIN_MS })),
    );
    await fill('latest', [{ key: 'c', value: '3000' }]);
    while ((await page('latest')).records.length > 3) await setTimeout(50);
    deepEqual((await all('latest', { limit: 1 })).values, [3000, 2999, 0]);
  });

  test('O10: every byte survives producing, following, sending again and exporting', async () => {
    const binary = { encoding: 'base64', data: '/wA=' };
    const text = (data: string) => ({ encoding: 'text', data });
    const headers = [
      { key: text('a'), value: null },
      { key: text('a'), value: text('') },
      { key: text('b'), value: binary },
    ];
    const sent = { key: binary, value: text('\ufeff{"id":9223372036854775807}\r\n'), headers };
    const live = api.stream<FoundRecords>('/topics/mixed/records/live', {
      query: '$.id == 9223372036854775807',
      syntax: 'json',
    });
    deepEqual((await live.next()).value!.records, []);
    await api.ask('POST', '/topics/mixed/records', { key: binary, value: text('{"id":9223372036854775806}') });
    const source = await api.ask<RecordPlace>('POST', '/topics/mixed/records', sent);
    const stale = { source, seen: { timestampMs: 1, sizeBytes: 1 } };
    await rejects(api.ask('POST', '/topics/mixed/records/resend', stale), /has another record now/);
    await api.ask('POST', '/topics/mixed/records/resend', { source });
    await fill('mixed', [
      jsonLine(await api.get(`/topics/mixed/record?partition=${source.partition}&offset=${source.offset}`)),
    ]);
    const seen: TopicRecord[] = [];
    for await (const { records } of live) if (seen.push(...records) >= 3) break;
    deepEqual(
      seen.map((one) => ({ key: one.key, value: one.value, headers: one.headers })),
      [sent, sent, sent],
    );
  });

  test('a live stream tells of a warning that follows a match at once', async () => {
    await api.ask('POST', '/topics', { name: 'odd', partitions: 1 });
    const live = api.stream<FoundRecords>('/topics/odd/records/live', { query: '$.a', syntax: 'json' });
    await live.next();
    await api.ask('POST', '/topics/odd/records', { value: { data: '{"a":1}' } });
    await live.next();
    await api.ask('POST', '/topics/odd/records', { value: { data: '{"a":NaN}' } });
    match((await live.next()).value!.warnings.join(), /not valid JSON/);
    await live.return(undefined);
  });

  test('skipped records leave room for other warnings', async () => {
    await api.ask('POST', '/topics', { name: 'costly', partitions: 1 });
    const input = `${`${'x'.repeat(2_100_000)}\n`.repeat(10)}NaN`;
    await new Run(`127.0.0.1:${broker.port}`, 'produce costly -z zstd', { input }).text();
    const { skippedRecords, warnings } = await page('costly', 'order=oldest&syntax=json&query=$.a');
    equal(skippedRecords, 10);
    match(warnings.join(), /offset 0 .* too large.*not valid JSON/);
  });

  test('a record that fits its topic only when compressed can be sent again', async () => {
    const input = 'x'.repeat(50_000);
    await api.ask('POST', '/topics', { name: 'tight', partitions: 1, configs: { 'max.message.bytes': '5000' } });
    await new Run(`127.0.0.1:${broker.port}`, 'produce tight -z zstd', { input }).text();
    await api.ask('POST', '/topics/tight/records/resend', { source: { topic: 'tight', partition: 0, offset: 0 } });
    equal((await api.get<TopicRecord>('/topics/tight/record?partition=0&offset=1')).value!.data, input);
  });

  test('a copy is also compressed to fit a segment', async () => {
    const configs = { 'max.message.bytes': '9000000', 'segment.bytes': '1048576' };
    await api.ask('POST', '/topics', { name: 'short', partitions: 1, configs });
    await new Run(`127.0.0.1:${broker.port}`, 'produce short -z zstd', { input: 'x'.repeat(1_100_000) }).text();
    await api.ask('POST', '/topics/short/records/resend', { source: { topic: 'short', partition: 0, offset: 0 } });
    equal((await api.get<TopicRecord>('/topics/short/record?partition=0&offset=1')).value!.data.length, 1_100_000);
  });

  test('wrong input is refused with its cause', async () => {
    const cases = {
      'cursor=x': /cursor must be/,
      'partitions=3': /no partition 3/,
      'fromOffset=1&fromTimeMs=1': /either/,
      'syntax=regex&query=(': /RE2 cannot/,
    };
    for (const [query, why] of Object.entries(cases)) {
      match((await api.failure('GET', `/topics/mixed/records?${query}`)).message, why);
    }
    await rejects(all('absent', {}), /does not exist/);
    await rejects(all('mixed', { syntax: 'json', query: 'a' }), /must begin with/);
    for (const [value, why] of [
      [{ encoding: 'base64', data: 'a!' }, /not base64/],
      [{ encodng: 'base64', data: '/wA=' }, /no parameter value.encodng/],
      [{ data: '\ud800' }, /surrogate/],
      [{ data: 'x'.repeat(2e6) }, /large/i],
    ] as const) {
      match((await api.failure('POST', '/topics/mixed/records', { value })).message, why);
    }
  });

  test('a large record of control characters comes as base64', async () => {
    for (const [piece, encoding] of [
      ['\0\x7f', 'base64'],
      ['é\n', 'text'],
    ] as const) {
      const value = { data: piece.repeat(150_000) };
      const { offset } = await api.ask<RecordPlace>('POST', '/topics/mixed/records', { partition: 0, value });
      equal(
        (await api.get<TopicRecord>(`/topics/mixed/record?partition=0&offset=${offset}`)).value!.encoding,
        encoding,
      );
    }
  });

  test('a search advances although a quota does not let it read its first window', async (t) => {
    const setRate = (rate: number | null) =>
      api.ask('PATCH', '/quotas', { entity: { user: null }, limits: { consumer_byte_rate: rate } });
    await fill(
      'bulky',
      numbers(30).map((at) => ({ value: `${at}${'x'.repeat(150_000)}`, partition: 0 })),
    );
    await setRate(100_000);
    t.after(() => setRate(null));
    deepEqual(valuesOf((await page('bulky', 'query=x&limit=1')).records), [29]);
  });

  test('a user beyond a quota of bytes is told when to come back', async (t) => {
    const setRates = (rate: number | null) =>
      api.ask('PATCH', '/quotas', {
        entity: { user: null },
        limits: { producer_byte_rate: rate, consumer_byte_rate: rate },
      });
    const record = { value: { data: 'x'.repeat(1000) } };
    await setRates(1);
    t.after(() => setRates(null));
    for (const [method, body] of [['GET'], ['POST', record]] as const) {
      // The broker may not know the quota yet.
      for (let tries = 0; tries < 10; tries++) if (!(await api.send(method, '/topics/mixed/records', body)).ok) break;
      match((await api.failure(method, '/topics/mixed/records', body)).message, /exceeded a quota; try again in/);
    }
  });

  test('so is a user whose records are rejected', async (t) => {
    const setRate = (rate: number | null) =>
      api.ask('PATCH', '/quotas', { entity: { clientId: null }, limits: { producer_byte_rate: rate } });
    await api.ask('POST', '/topics', { name: 'tiny', partitions: 1, configs: { 'max.message.bytes': '100' } });
    await setRate(1);
    t.after(() => setRate(null));
    const kinds: string[] = [];
    while (kinds.length < 10 && !kinds.join().endsWith('invalid,limited')) {
      kinds.push((await api.failure('POST', '/topics/tiny/records', { value: { data: 'x'.repeat(1000) } })).kind);
    }
    deepEqual(kinds.slice(-2), ['invalid', 'limited']);
  });
});
