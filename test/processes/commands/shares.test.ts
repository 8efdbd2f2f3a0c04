/** The commands of share groups, and what the other commands and routes say about such a group. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { existingTopics } from '../../../src/admin/partitions.ts';
import { OutgoingRecord } from '../../../src/admin/records/outgoing_batch.ts';
import { Producer, type ProducerOptions } from '../../../src/admin/records/producer.ts';
import { offsetsAt } from '../../../src/admin/offsets.ts';
import { RecordReader } from '../../../src/admin/records/record_reader.ts';
import type { Page } from '../../../src/admin/shapes/common.ts';
import type { ChangedConfigs } from '../../../src/admin/shapes/configs.ts';
import type { GroupDetail } from '../../../src/admin/shapes/groups.ts';
import { contentOf } from '../../../src/admin/shares/dead_letter.ts';
import { planRedrive, redrive } from '../../../src/admin/shares/redrive.ts';
import { PLAIN_LINK } from '../../../src/client/link.ts';
import {
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
} from '../../../src/protocol/schema/76_share_group_heartbeat.ts';
import { shareFetchRequest, shareFetchResponse } from '../../../src/protocol/schema/78_share_fetch.ts';
import {
  shareAcknowledgeRequest,
  shareAcknowledgeResponse,
} from '../../../src/protocol/schema/79_share_acknowledge.ts';
import { AcknowledgeType, LETTER_HEADERS } from '../../../src/protocol/share_partition.ts';
import { clusterOptionsOf } from '../../../src/tools/common/cluster_command.ts';
import { startWithApi, type ApiClient } from '../api/api_client.ts';
import { temporaryDirectory, type BrokerProcess } from '../broker_process.ts';
import { eventLimitMs, hangLimitMs } from '../hang_limit.ts';
import { askPatiently, errorsIn } from '../patient_requests.ts';
import { WireClient } from '../wire_client.ts';
import { FIND, WireProducer } from '../wire_transactions.ts';
import { CommandRunner } from './command_runner.ts';

const HEARTBEAT = { request: shareGroupHeartbeatRequest, response: shareGroupHeartbeatResponse };
const FETCH = { request: shareFetchRequest, response: shareFetchResponse };
const ACKNOWLEDGE = { request: shareAcknowledgeRequest, response: shareAcknowledgeResponse };
const { accept, release, reject } = AcknowledgeType;
const HOUR_MS = 3_600_000;
const overrides = {
  'offsets.topic.num.partitions': 1,
  'share.coordinator.state.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
};

const dataDirectory = temporaryDirectory();
let broker: BrokerProcess;
let api: ApiClient;
let cluster: ClusterClient;
let user: CommandRunner;

interface Sent {
  readonly value?: string;
  readonly key?: string;
  readonly headers?: Record<string, string>;
  readonly hoursAgo?: number;
}

async function produce(topic: string, records: readonly Sent[], options?: ProducerOptions): Promise<void> {
  using producer = await Producer.open(cluster, topic, options);
  for (const { key, value, headers = {}, hoursAgo = 0 } of records) {
    const record = new OutgoingRecord();
    record.partition = 0;
    record.timestamp -= hoursAgo * HOUR_MS;
    record.key.set(key === undefined ? null : Buffer.from(key));
    record.value.set(value === undefined ? null : Buffer.from(value));
    record.setHeaders(Object.entries(headers).map(([k, v]) => ({ key: Buffer.from(k), value: Buffer.from(v) })));
    producer.append(record);
  }
  await producer.flush();
}

/** Returns the key, the value and the headers of each record of partition 0, from an offset on. */
async function recordsOf(topic: string, offset: number): Promise<string[]> {
  const [endOffset] = await offsetsAt(cluster, [{ topic, partition: 0 }], 'latest');
  using reader = new RecordReader(cluster, [{ topic, partition: 0, offset, endOffset: endOffset! }]);
  const texts: string[] = [];
  for await (const records of reader) {
    while (records.next()) {
      const { key, value, headers } = contentOf(records);
      const parts = [key, value, ...headers.flatMap((one) => [one.key, one.value])];
      texts.push(parts.map((part) => (part === null ? '-' : Buffer.from(part).toString())).join(' '));
    }
  }
  return texts;
}

function letter(group: string, topic: string, offset: number, value?: string): Sent {
  const names = LETTER_HEADERS;
  const headers = { [names.group]: group, [names.topic]: topic, [names.partition]: '0', [names.offset]: `${offset}` };
  return { headers, ...(value !== undefined && { value }) };
}

/** Joins, acquires partition 0 from offset 0 on, acknowledges each record with its type, and leaves after `meanwhile`. */
async function work(groupId: string, topic: string, types: number[], meanwhile: () => Promise<unknown>): Promise<void> {
  using client = await WireClient.connect(broker.port);
  const ask = askPatiently(client);
  const member = { groupId, memberId: 'AAAAAAAAAAAAAAAAAAAAAg' };
  let beat = await ask(HEARTBEAT, 1, { ...member, memberEpoch: 0, subscribedTopicNames: [topic] });
  for (; !beat.assignment?.topicPartitions.length; await sleep(20)) {
    deepEqual(errorsIn(beat), []);
    beat = await ask(HEARTBEAT, 1, { ...member, memberEpoch: beat.memberEpoch });
  }
  const { topicId } = (await existingTopics(cluster, [topic]))[0]!;
  const limits = { maxWaitMs: 500, minBytes: 1, maxRecords: 100, batchSize: 100 };
  const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [] }] }];
  let shareSessionEpoch = 0;
  for (let isAcquired = false; !isAcquired; shareSessionEpoch++) {
    const fetched = await ask(FETCH, 2, { ...member, ...limits, shareSessionEpoch, topics, forgottenTopicsData: [] });
    deepEqual(errorsIn(fetched), []);
    isAcquired = Boolean(fetched.responses[0]?.partitions[0]?.acquiredRecords.length);
  }
  const acknowledgementBatches = [{ firstOffset: 0, lastOffset: types.length - 1, acknowledgeTypes: types }];
  const acknowledged = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }];
  deepEqual(errorsIn(await ask(ACKNOWLEDGE, 2, { ...member, shareSessionEpoch, topics: acknowledged })), []);
  await meanwhile();
  await ask(HEARTBEAT, 1, { ...member, memberEpoch: -1 });
}

const groupOf = (id: string): Promise<GroupDetail> => user.json(`share describe ${id}`);
const startsOf = async (id: string): Promise<string> =>
  (await groupOf(id)).partitions.map(({ committed }) => committed ?? '-').join();

describe('share groups', { timeout: 2 * hangLimitMs }, () => {
  before(async () => {
    ({ broker, api } = await startWithApi({ overrides, dataDirectory }));
    user = new CommandRunner(`127.0.0.1:${broker.port}`);
    const servers = [{ host: '127.0.0.1', port: broker.port }];
    cluster = new ClusterClient(
      clusterOptionsOf({ servers, link: PLAIN_LINK, clientId: 'test', requestTimeoutMs: eventLimitMs }),
    );
    for (const topic of ['jobs -p 2', 'mails', 'short', 'many', 'dlq.hand', 'dlq.many']) {
      await user.expect(`topic create ${topic}`);
    }
    await produce(
      'jobs',
      [9, 7, 5, 3].map((hoursAgo) => ({ value: 'job', hoursAgo })),
    );
  });

  after(async () => {
    cluster[Symbol.dispose]();
    await broker[Symbol.asyncDispose]();
    rmSync(dataDirectory, { recursive: true });
  });

  test('every kind of reset, which stays within the log', async () => {
    await user.expect('share list', /^No share groups/);
    await user.refuses('share reset moved --to-earliest --yes', /no start offsets; name the topics/);
    await user.expect('share reset moved --to-earliest -t jobs --dry-run', /jobs +0 +- +0 +4/);
    await user.refuses('share describe moved', /does not exist/);
    await user.expect('share reset moved --to-offset 1 -t jobs:0 --yes');
    equal(await startsOf('moved'), '1,-');
    await user.refuses('share reset moved --shift-by 1 --yes', /no start offset in jobs-1/);
    const steps = [
      ['--to-latest', '4,0'],
      ['--shift-by -3', '1,0'],
      ['--to-offset 9', '4,0'],
      [`--to-time ${new Date(Date.now() - 6 * HOUR_MS).toISOString()}`, '2,0'],
      ['--to-earliest', '0,0'],
    ];
    for (const [options, expected] of steps) {
      await user.expect(`share reset moved --yes ${options}`);
      equal(await startsOf('moved'), expected, options);
    }
    await user.refuses('share reset moved --to-earliest --to-latest', /exactly one of/);
    await user.refuses('share reset moved --to-latest -t jobs:2', /no partition 2/);
    await user.refuses('share reset moved --to-latest', /--yes/);
    equal(await startsOf('moved'), '0,0');
  });

  test('the backlog leaves out finished records, and the age is that of the first other one', async () => {
    await user.expect('share reset workers --to-earliest -t jobs --yes');
    await work('workers', 'jobs', [accept, release, accept, release], async () => {
      await user.expect('share describe workers', /jobs +0 +1 +4 +2 +7 h[^]* jobs +\d+ +settled +jobs:0,1/);
      await user.expect('share list', /workers +Stable +1 +2 +2 +7 h/);
      await user.refuses('share reset workers --to-latest --yes', /has members/);
      await user.refuses('share delete workers --yes', /has members/);
    });
    equal((await api.get<GroupDetail>('/group?id=workers')).lagRecords, 2);
    await user.expect('group lag', /workers +Empty +0 +2 +2 +7 h/);
    await user.expect('group lag workers --fail-above 2');
    await user.expect('group lag workers --fail-above 1', /is 2, which is above 1/, 1);
    await user.expect('doctor --group workers', /coordinates group workers/);
  });

  test('a command for the other kind of group names the right one', async () => {
    await user.expect('share reset queue --to-earliest -t jobs --yes');
    await user.expect('group reset readers --to-earliest -t jobs --yes');
    await user.refuses('group reset queue --to-latest -t jobs --yes', /use 'millrace share reset -b \S+'/);
    await user.refuses('group reset readers --to-group queue --yes', /is a share group/);
    await user.refuses('group delete queue -t jobs --yes', /use 'millrace share delete -b \S+ --topic'/);
    for (const verb of ['describe', 'reset --to-latest --yes', 'delete --yes', 'redrive --yes']) {
      await user.refuses(`share ${verb} readers`, /is a classic group, not a share group/);
    }
    doesNotMatch(await user.expect('share list'), /readers/);
  });

  test('deletes the progress in a topic, or the whole group', async () => {
    await user.expect('share reset old --to-earliest -t jobs -t mails --yes');
    await user.refuses('share delete old -t short --yes', /no start offsets in topic short/);
    await user.expect('share delete old -t jobs --yes');
    deepEqual(
      (await groupOf('old')).partitions.map(({ topic }) => topic),
      ['mails'],
    );
    await user.refuses('share delete old absent --yes', /absent does not exist/);
    await user.expect('share delete old --yes', /Deleted group old/);
    equal(
      (await user.json<Page<GroupDetail>>('share list')).items.some(({ id }) => id === 'old'),
      false,
    );
  });

  test('lists back-off and delay before they are set', async () => {
    await user.expect('group alter patient --set millrace.share.backoff.ms=7');
    await user.until(
      'group configs patient',
      /max.ms +default +300000\n\S+backoff.ms +group +7\n\S+delay.enable +default +false\n/,
    );
  });

  test('warns of a dead-letter topic that cannot work, with remedies that do', async () => {
    const key = 'errors.deadletterqueue.topic.name';
    const line = `group alter workers --dry-run --set ${key}=`;
    const warningsOf = async (topic: string): Promise<string[]> => {
      const change = { id: 'workers', set: { [key]: topic }, dryRun: true };
      return (await api.ask<ChangedConfigs>('PATCH', '/group/configs', change)).warnings;
    };
    const remedy = async (topic: string, ...patterns: RegExp[]): Promise<void> => {
      const warnings = await warningsOf(topic);
      equal(warnings.length, patterns.length, warnings.join());
      for (const [at, warning] of warnings.entries()) {
        match(warning, patterns[at]!);
        await user.expect(/run 'millrace (.+)'/.exec(warning)![1]! + (/create/.test(warning) ? '' : ' --yes'));
      }
      await user.until(line + topic, /^(?!warning)/);
    };
    await user.expect(`${line}jobs`, /choose a name that begins with dlq\./);
    await user.expect(`${line}dlq./`, /dead letters cannot be written/);
    deepEqual(await warningsOf(''), []);
    await remedy('dlq.new', /until topic dlq.new exists/);
    await user.expect('topic create dlq.closed --config cleanup.policy=compact');
    await remedy('dlq.closed', /until topic dlq.closed takes them/, /is compacted/);
    await user.expect('cluster features --set share.version=1 --yes', /also those whose letters are waiting/);
    await user.until(`${line}dlq.new`, /share.version is 1/);
    await remedy('dlq.new', /get no dead letters/);
  });

  test('shows the lag of the other groups while share groups are turned off', async () => {
    const warning = /^warning: group \S+ is a share group, and those are turned off/;
    await user.expect('cluster features --set share.version=0 --yes');
    await user.until('share list', /turned off/);
    await user.expect('group lag', warning);
    await user.expect('group lag --fail-above 1000000', warning, 1);
    await user.expect('cluster features --set share.version=2 --yes');
    await user.until('share list', /^group/);
  });

  test('sends rejected records back once, with their keys and headers', async () => {
    await user.refuses('share redrive mailers --yes', /has no errors.deadletterqueue.topic.name/);
    await user.expect('topic create dlq.mails --config errors.deadletterqueue.group.enable=true');
    await user.expect('group alter mailers --set errors.deadletterqueue.topic.name=dlq.mails');
    await user.expect('share reset mailers --to-earliest -t mails --yes');
    await produce('mails', [{ key: 'k', value: 'a', headers: { h: '1' } }, { value: 'b' }, { value: 'c' }]);
    await work('mailers', 'mails', [reject, accept, reject], () =>
      user.until('share redrive mailers --dry-run', /mails +2/),
    );
    await user.refuses('share redrive mailers', /every group that reads mails gets these records again/);
    await user.expect('share redrive mailers --yes', /Sent back 2 records\.\n/);
    await user.expect('share redrive mailers --yes', /no new letters/);
    deepEqual(await recordsOf('mails', 3), ['k a h 1', '- c']);
  });

  test('takes the copy if the original is gone or differs, and reports what it cannot send', async () => {
    await produce(
      'short',
      ['a', 'b', 'c', 'd', 'e'].map((value) => ({ value })),
    );
    await user.expect('topic records-delete short --before-offset 2 --yes');
    await produce('dlq.hand', [
      letter('g', 'short', 0),
      letter('g', 'short', 1, 'b'),
      letter('g', 'short', 2),
      letter('g', 'short', 2),
      letter('other', 'short', 3),
      letter('g', 'short', 4, 'former'),
      letter('g', 'short', 99),
      letter('g', 'absent', 0, 'x'),
      letter('g', 'short', -1),
    ]);
    const { said, complained, exitCode } = await user.run('share redrive g --from dlq.hand --yes -o json');
    deepEqual(JSON.parse(said), { id: 'g', topic: 'dlq.hand', originals: 1, copies: 2, repeats: 1, skipped: 4 });
    equal(exitCode, 1);
    match(complained, /offset 0 of dlq.hand-0: offset 0 of short-0 is gone, and the letter has no copy/);
    match(complained, /offset 7 of dlq.hand-0: partition absent-0 does not exist/);
    match(complained, /offset 8 of dlq.hand-0: its headers name no record/);
    deepEqual(await recordsOf('short', 5), ['- b', '- c', '- former']);
    await user.expect('share redrive other --from dlq.hand --dry-run', /short +1/);
  });

  test('sends each of the different records that have had one offset', async () => {
    await user.expect('topic create again dlq.again');
    await produce('again', [{ value: 'new' }]);
    const letters = ['old', 'new', 'old', 'odd', undefined].map((value) => letter('twice', 'again', 0, value));
    await produce('dlq.again', letters);
    const totals = await user.json<object>('share redrive twice --from dlq.again --yes');
    deepEqual(totals, { id: 'twice', topic: 'dlq.again', originals: 1, copies: 2, repeats: 2, skipped: 0 });
    deepEqual(await recordsOf('again', 1), ['- old', '- new', '- odd']);
  });

  test('sends a record that fits its topic only while it is compressed, and keeps the order', async () => {
    await user.expect('topic create packed dlq.packed --config max.message.bytes=1000');
    const value = 'job'.repeat(1000);
    await produce('packed', [{ value: 'a' }]);
    await produce('packed', [{ value }], { compression: 'gzip' });
    await produce('packed', [{ value: 'c' }]);
    await produce(
      'dlq.packed',
      [0, 1, 2].map((offset) => letter('packers', 'packed', offset)),
    );
    await user.expect('share redrive packers --from dlq.packed --yes', /Sent back 3 records\./);
    deepEqual(await recordsOf('packed', 3), ['- a', `- ${value}`, '- c']);
  });

  test('skips the letter of an aborted record, even if it has a copy', async () => {
    await user.expect('topic create undone dlq.undone');
    using client = await WireClient.connect(broker.port);
    const ask = askPatiently(client);
    const [roles, producer] = [{ coordinator: ask, leader: ask }, new WireProducer('undoer', true)];
    await ask(FIND, 4, { keyType: 1, coordinatorKeys: ['undoer'] });
    await producer.init(roles);
    await producer.send(roles, 'undone', 'aborted');
    await producer.end(roles, false);
    await produce(
      'dlq.undone',
      ['aborted', 'former'].map((value) => letter('undoers', 'undone', 0, value)),
    );
    const warning = /offset 0 of dlq.undone-0: offset 0 of undone-0 belongs to an aborted transaction/;
    await user.expect('share redrive undoers --from dlq.undone --yes', warning, 1);
    deepEqual(await recordsOf('undone', 0), ['- former']);
  });

  test('stops in front of a letter whose record is refused, and says how to pass it', async () => {
    await user.expect('topic create strict --config cleanup.policy=compact --config max.message.bytes=1000');
    await user.expect('topic create dlq.strict');
    await produce('strict', [{ key: 'e', value: 'e' }]);
    const copies = ['a', 'b', 'keyless', 'c', 'large'.repeat(500), 'd'].map((value, at) => ({
      ...letter('picky', 'strict', 100 + at, value),
      ...(value !== 'keyless' && { key: value[0]! }),
    }));
    await produce('dlq.strict', [...copies, letter('picky', 'strict', 0)]);
    const line = 'share redrive picky --from dlq.strict --yes';
    for (const [offset, code] of [
      [2, 'INVALID_RECORD'],
      [4, 'MESSAGE_TOO_LARGE'],
    ] as const) {
      await user.refuses(line, new RegExp(`letter at offset ${offset} of dlq.strict-0 cannot be sent back.+${code}`));
      const { complained } = await user.run(line);
      await user.expect(`${/pass the letter with "millrace (.+)"/.exec(complained)![1]} --yes`);
    }
    await user.expect(line, /Sent back 2 records/);
    deepEqual(await recordsOf('strict', 1), ['a a', 'b b', 'c c', 'd d', 'e e']);
  });

  test('sends records that are too large to be held together', async () => {
    await user.expect('topic create bulky dlq.bulky');
    const values = Array.from({ length: 21 }, (_, offset) => String(offset).padEnd(900_000, '.'));
    await produce(
      'bulky',
      values.map((value) => ({ value })),
      { compression: 'zstd' },
    );
    await produce(
      'dlq.bulky',
      values.map((_, at) => letter('movers', 'bulky', 20 - at)),
    );
    await user.expect('share redrive movers --from dlq.bulky --yes', /Sent back 21 records\.\n/);
    deepEqual(
      (await recordsOf('bulky', 21)).map((text) => parseInt(text.slice(2))),
      [...values.keys()].reverse(),
    );
  });

  test('a redrive that was stopped goes on after its last round', async () => {
    const values = Array.from({ length: 4500 }, (_, offset) => String(offset).padEnd(500, '.'));
    await produce(
      'many',
      values.map((value) => ({ value })),
    );
    const failed = [...values.keys()].filter((offset) => offset % 3 === 0);
    await produce(
      'dlq.many',
      failed.map((offset) => letter('bulk', 'many', offset)),
    );
    const rounds = redrive(cluster, await planRedrive(cluster, 'bulk', 'dlq.many'));
    await rounds.next();
    await rounds.return(null);
    await user.expect('share redrive bulk --from dlq.many --yes', /Sent back 500 records/);
    deepEqual(
      await recordsOf('many', values.length),
      failed.map((offset) => `- ${values[offset]}`),
    );
  });

  test('sends the letters that have got the offsets of lost ones', async () => {
    await user.expect('topic create cut dlq.cut');
    const post = (...values: string[]): Promise<void> =>
      produce(
        'dlq.cut',
        values.map((value) => letter('losers', 'cut', 99, value)),
      );
    const segment = join(dataDirectory, 'dlq.cut-0', `${'0'.repeat(20)}.log`);
    await post('kept');
    const { size } = statSync(segment);
    await post('lost');
    await user.expect('share redrive losers --from dlq.cut --yes', /Sent back 2 records/);
    await broker.kill();
    truncateSync(segment, size);
    ({ broker, api } = await startWithApi({ overrides, dataDirectory, port: broker.port }));
    await post('new', 'newer');
    await user.expect('share redrive losers --from dlq.cut --yes', /dlq.cut-0 has lost records.+at offset 1\n/);
    await user.expect('share redrive losers --from dlq.cut --yes', /no new letters/);
    deepEqual(await recordsOf('cut', 0), ['- kept', '- lost', '- new', '- newer']);
  });
});
