/** The commands and routes of groups and transactions. The commands also run with MILLRACE_TEST_BROKER=kafka. */
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { AssignerProtocol } from 'kafkajs';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { deleteRecords } from '../../../src/admin/record_deletion.ts';
import type { Page } from '../../../src/admin/shapes/common.ts';
import type { ChangedConfigs } from '../../../src/admin/shapes/configs.ts';
import type { GroupConfigs, GroupDetail, ResetPlan } from '../../../src/admin/shapes/groups.ts';
import type { GroupRow } from '../../../src/admin/shapes/live.ts';
import type { DeletedRecords } from '../../../src/admin/shapes/topics.ts';
import type { HangingTransaction, Transaction } from '../../../src/admin/shapes/transactions.ts';
import { Call } from '../../../src/calls/table.ts';
import { PLAIN_LINK } from '../../../src/client/link.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { LONG_NAMES_MAX } from '../../../src/protocol/long_names.ts';
import { offsetCommitResponse } from '../../../src/protocol/schema/08_offset_commit.ts';
import { array, bigInt64, int32, message, string } from '../../../src/protocol/schema_language.ts';
import { clusterOptionsOf } from '../../../src/tools/common/cluster_command.ts';
import { deleteChosenOffsets } from '../../../src/tools/group/changing_verbs.ts';
import { startWithApi, type ApiClient } from '../api/api_client.ts';
import { BrokerProcess, skipOnKafka } from '../broker_process.ts';
import { eventLimitMs, hangLimitMs } from '../hang_limit.ts';
import { askPatiently, errorsIn, type Ask } from '../patient_requests.ts';
import { recordBatch } from '../record_batch.ts';
import { WireClient } from '../wire_client.ts';
import { untilEachHas, wireConsumer, wireMemberSettings, wireStreamsMember } from '../wire_members.ts';
import { FIND, PRODUCE, WireProducer, type Roles } from '../wire_transactions.ts';
import { CommandRunner } from './command_runner.ts';

const HOUR_MS = 3_600_000;
const overrides = {
  ...wireMemberSettings,
  'group.initial.rebalance.delay.ms': 0,
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.min.isr': 1,
  'transaction.partition.verification.enable': false,
};
const wideCommit = message('OffsetCommitRequest', {
  apiKey: 8,
  versions: '5',
  fields: {
    groupId: string(),
    generation: int32(),
    memberId: string(),
    topics: array({ name: string(), partitions: array({ index: int32(), offset: bigInt64(), metadata: string() }) }),
  },
});

let broker: BrokerProcess;
let api: ApiClient;
let client: WireClient;
let ask: Ask;
let roles: Roles;
let user: CommandRunner;

async function produce(name: string, index: number, hoursAgo: number): Promise<void> {
  const partitionData = [{ index, records: recordBatch(['a', 'b'], Date.now() - hoursAgo * HOUR_MS - 1000) }];
  deepEqual(errorsIn(await ask(PRODUCE, 9, { acks: -1, timeoutMs: 30_000, topicData: [{ name, partitionData }] })), []);
}

async function commit(groupId: string, name: string, offset: bigint): Promise<void> {
  const body = {
    groupId,
    generation: -1,
    memberId: '',
    topics: [{ name, partitions: [{ index: 0, offset, metadata: '' }] }],
  };
  deepEqual(errorsIn(await ask({ request: wideCommit, response: offsetCommitResponse }, 5, body)), []);
}

async function producerOf(id: string): Promise<WireProducer> {
  const producer = new WireProducer(id, false);
  await producer.init(roles);
  return producer;
}

const groupOf = (id: string): Promise<GroupDetail> => user.json(`group describe ${id}`);
const offsetsOf = async (id: string): Promise<string> =>
  (await groupOf(id)).partitions.map(({ committed }) => committed).join();

describe('groups and transactions', { timeout: 2 * hangLimitMs }, () => {
  before(async () => {
    if (skipOnKafka) broker = await BrokerProcess.start({ overrides });
    else ({ broker, api } = await startWithApi({ overrides }));
    user = new CommandRunner(`127.0.0.1:${broker.port}`);
    client = await WireClient.connect(broker.port);
    ask = askPatiently(client, [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.NOT_LEADER_OR_FOLLOWER]);
    roles = { coordinator: ask, leader: ask };
    for (const topic of ['orders -p 2', 'marked', 'growing', 'ledger']) await user.expect(`topic create ${topic}`);
    for (const keyType of [0, 1]) await ask(FIND, 4, { keyType, coordinatorKeys: ['any'] });
    for (const hours of [5, 3, 1]) await produce('orders', 0, hours);
    await produce('orders', 1, 7);
  });

  after(async () => {
    client[Symbol.dispose]();
    await broker[Symbol.asyncDispose]();
  });

  test('every kind of reset, which stays within the log', async () => {
    const steps = [
      ['--to-earliest -t orders:1 -t orders', '0,0'],
      ['--to-latest', '6,2'],
      ['--shift-by -3', '3,0'],
      ['--to-offset 1 -t orders:1', '3,1'],
      ['--to-offset 5', '5,2'],
      [`--to-time ${new Date(Date.now() - 4 * HOUR_MS).toISOString()}`, '2,2'],
    ];
    for (const [options, expected] of steps) {
      await user.expect(`group reset moved --yes ${options}`);
      equal(await offsetsOf('moved'), expected, options);
    }
    await user.expect('group reset copy --to-group moved --yes');
    equal(await offsetsOf('copy'), '2,2');
  });

  test('a replay covers the partitions in which the group has not committed', async () => {
    for (const start of ['--to-earliest', '--to-offset 0']) {
      await commit('partial', 'orders', 2n);
      await user.expect(`group reset partial ${start} --yes`);
      equal(await offsetsOf('partial'), '0,0');
      await user.expect('group delete partial --yes');
    }
  });

  test('a commit of -2 stands for the start', async () => {
    await commit('rewound', 'orders', -2n);
    equal((await groupOf('rewound')).lagRecords, 6);
    await user.expect('group reset rewound --shift-by 1 --dry-run', /orders +0 +0 +1 +6 +1 forward/);
    await user.expect('group reset rewound --to-earliest --yes');
    equal(await offsetsOf('rewound'), '0,0');
    await user.expect('group delete rewound --yes');
  });

  test('consume takes a commit of -2 for the first record that is left', async () => {
    await user.expect('topic create trimmed');
    await produce('trimmed', 0, 1);
    await user.expect('topic records-delete trimmed --before-offset 1 --yes');
    await commit('restarted', 'trimmed', -2n);
    await user.expect('consume trimmed -g restarted --from end --until-offset 0');
    equal(await offsetsOf('restarted'), '1');
    await user.expect('group delete restarted --yes');
  });

  test('consume commits an added partition at the first record that is left', async () => {
    await user.expect('topic create widened');
    await user.expect('consume widened -g widening -e');
    await user.expect('topic partitions widened --count 2 --yes');
    await produce('widened', 1, 1);
    await user.expect('topic records-delete widened -p 1 --before-offset 1 --yes');
    await user.expect('consume widened -g widening --from end --until-offset 0', /widened-1: .* have been deleted/);
    equal(await offsetsOf('widening'), '0,1');
    await user.expect('group delete widening --yes');
  });

  test('a commit of -1 is no offset, but a reset covers its topic', async () => {
    await commit('passed', 'orders', -1n);
    equal(await offsetsOf('passed'), '');
    await user.refuses('group reset passed --shift-by 1 --yes', /has no offsets/);
    await user.expect('group reset passed --to-earliest --yes');
    equal(await offsetsOf('passed'), '0,0');
    await user.expect('group delete passed --yes');
  });

  test('a reset that is dry, unconfirmed or wrong changes nothing', async () => {
    await commit('kept', 'orders', 2n);
    await user.expect(
      'group reset kept --to-offset 9 --dry-run',
      /orders +0 +2 +6 +6 +4 forward \(9 is beyond the end\)/,
    );
    await user.refuses('group reset kept --to-earliest', /2 back\n.*had no offset\n.*add --yes/);
    await user.refuses('group reset kept -y --to-earliest --to-latest', /exactly one of/);
    await user.refuses('group reset kept -y --to-latest -t orders:0,2', /has no partition 2/);
    await user.refuses('group reset kept -y --shift-by 1 -t orders', /has no offset in orders-1/);
    await user.refuses('group reset kept -y --to-group absent', /group absent has no offsets/);
    await user.refuses('group configs ', /group "": /);
    await user.refuses('group delete -y -t orders ', /group "" has no offsets/);
    await user.refuses('group delete kept absent -y', /group absent does not exist/);
    await user.refuses('group delete kept', /has 1 offset.*\n.*add --yes/);
    await user.refuses(`group describe ${'x'.repeat(40_000)}`, /may have 32767 at most/);
    await user.refuses('group reset \ud800 -y --to-latest', /half of a surrogate pair/);
    equal(await offsetsOf('kept'), '2');
  });

  test('lag in records and seconds, with a threshold and a watch', async () => {
    await user.expect('group reset slow -t orders --to-offset 2 -y');
    const { lagRecords, lagSeconds } = await groupOf('slow');
    deepEqual([lagRecords, Math.floor(lagSeconds! / 3600)], [4, 3]);
    await user.expect('group lag slow --fail-above 4', /^slow +orders +0 +2 +0 +6 +4 +3 h/m);
    await user.expect('group lag slow --fail-above 3 --watch', /slow is 4, which is above 3/, 1);
    await user.expect('group lag slow --fail-above 3 -t ledger', /has no offsets in topic ledger/, 1);
    await user.expect('group reset other -t ledger --to-earliest -y');
    await user.expect('group lag slow other -t orders', /group other is not known, because it has no offsets in/);
    await user.expect('group delete other -y');
    await user.expect('group lag --fail-above 3 -t ledger', /no group has offsets in topic ledger/, 1);
    await user.refuses('group lag slow --fail-above 3 -t orders -t ledger', /--topic.* must be the only one/);
    const watched = await user.run('group lag -w --interval 10ms', (said) => said.split('slow').length > 2);
    equal(watched.said.match(/^slow +Empty +0 +2 +4 +3 h/gm)?.length, 2);
  });

  test('a marker at the end is no lag', async () => {
    const producer = await producerOf('marker');
    await producer.send(roles, 'marked', 'a');
    await producer.end(roles, true);
    while ((await producer.state(roles)) !== 'CompleteCommit') await sleep(10);
    await commit('done', 'marked', 1n);
    const { partitions, lagRecords, lagSeconds } = await groupOf('done');
    deepEqual([partitions[0]!.endOffset, lagRecords, lagSeconds], [2, 0, 0]);
  });

  test('the commands name the partitions with pending offsets', async () => {
    await user.expect('group reset undecided -t orders --to-earliest -y');
    const producer = await producerOf('undecided');
    await producer.sendOffset(roles, 'undecided', 'orders', 4);
    const warning =
      /warning: group undecided has pending offsets in orders-0,.* 'millrace transaction find-hanging -b \S+'/;
    await user.expect('group describe undecided', warning);
    await user.expect('group reset undecided --to-latest --dry-run', warning);
    await user.expect('group reset successor --to-group undecided --dry-run', warning);
    await user.expect('group reset undecided --to-latest --dry-run -o json', /"warnings":\[.*has pending offsets/);
    for (const options of ['', ' -t orders']) await user.refuses(`group delete undecided${options}`, warning);
    await producer.end(roles, false);
    while ((await producer.state(roles)) !== 'CompleteAbort') await sleep(10);
    doesNotMatch((await user.run('group describe undecided')).complained, /pending/);
    await user.expect('group delete undecided -y');
  });

  test('an offset of 2^63 - 1 is accepted, shown and reset', async () => {
    await commit('far', 'orders', 2n ** 63n - 1n);
    equal(await offsetsOf('far'), skipOnKafka ? '9223372036854775807' : '9007199254740991');
    await user.expect('group lag --fail-above 100', /far in orders-0 is not known/, 1);
    await user.expect('group reset far --shift-by -1 -y');
    equal(await offsetsOf('far'), '6');
  });

  test('members are shown with their partitions, and protect their group', async () => {
    const group = { groupId: 'busy', sessionTimeoutMs: 300_000, rebalanceTimeoutMs: 300_000, protocolType: 'consumer' };
    const protocols = [
      {
        name: 'range',
        metadata: AssignerProtocol.MemberMetadata.encode({ version: 0, topics: ['orders'], userData: Buffer.of() }),
      },
    ];
    const { memberId, generationId } = await ask(Call.JoinGroup, 3, { ...group, memberId: '', protocols });
    await user.expect('group members busy', /127\.0\.0\.1 +-$/m);
    const assignment = AssignerProtocol.MemberAssignment.encode({
      version: 0,
      assignment: { orders: [1, 0] },
      userData: Buffer.of(),
    });
    await ask(Call.SyncGroup, 2, { groupId: 'busy', memberId, generationId, assignments: [{ memberId, assignment }] });
    await user.expect('group members busy', /127\.0\.0\.1 +orders:0,1$/m);
    await user.expect('group describe busy', new RegExp(`^orders +1 +- +0 +2 +- +- +${memberId}$`, 'm'));
    await user.expect('group list --state Stable', /^.*\nbusy +Stable +classic +consumer +\d+\n$/);
    await user.refuses('group reset busy -t orders --to-latest -y', /stop its consumers/);
    await user.refuses('group delete busy -y', /stop its consumers/);
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }];
    await ask(Call.OffsetCommit, 7, { groupId: 'busy', memberId, generationIdOrMemberEpoch: generationId, topics });
    await user.expect(
      'group reset heir --to-group busy --dry-run',
      /group busy has members, so its offsets can still move/,
    );
    if (skipOnKafka) return;
    const offsets = [{ topic: 'orders', partition: 0, offset: 1 }];
    equal((await api.failure('PUT', '/group/offsets', { id: 'busy', offsets })).status, 409);
  });

  test('a consumer group shows who waits for whom, and targets only until they are reached', async () => {
    const first = wireConsumer('modern', 'first', { subscribedTopicRegex: 'ord.*', instanceId: 'fixed' });
    const second = wireConsumer('modern', 'second', { subscribedTopicNames: ['orders'] });
    await untilEachHas(ask, 2, first);
    await second(ask);
    await untilEachHas(ask, 1, first);
    await second(ask);
    const during = await user.expect('group describe modern', /Reconciling.*^epoch +(\d+)\ntarget epoch +\1$/ms);
    match(during, /^first +fixed .* consumer +\/ord\.\*\/ +\d+ +behind +orders:\S+ +orders:\d$/m);
    match(during, /^second .* consumer +orders +\d+ +waiting +- +orders:\d$/m);
    await untilEachHas(ask, 1, first, second);
    await user.expect('group members modern', /assignment\n(.* settled +orders:\d\n){2}$/i);
    await user.expect('group list --type consumer', /^.*\nmodern +Stable +consumer +consumer +\d+\n$/);
    await user.expect('group list --type consumer --state Empty', /of the type consumer and in the state Empty/);
    await first(ask, -2);
    await user.expect('group members modern', /^first .* -2 +away +orders:\d$/m);
    await user.refuses('group delete modern -y', /stop its consumers.*static.*session times out/);
  });

  test('a streams group follows its configs, and shows its tasks and the partitions that they read', async () => {
    await user.refuses('group alter sums --set streams.num.standby.replicas=many', /group sums: .*many/);
    await user.expect(
      'group alter sums --set streams.num.standby.replicas=1',
      /^warning: there is no group sums .*\nChanged .* of group sums/,
    );
    await user.expect(
      'group alter sums --set streams.num.standby.replicas=1 -o json',
      /"warnings":\["there is no group/,
    );
    await user.expect('group configs sums', /^warning: there is no group sums /);
    await user.expect('group alter modern --set consumer.session.timeout.ms=50000 --dry-run', /^Would change/);
    await user.until('group configs sums', /^streams.num.standby.replicas +group +1$/m);
    const members = ['one', 'two'].map((id) => wireStreamsMember('sums', id, ['orders', 'marked']));
    const untilMs = performance.now() + eventLimitMs;
    do {
      ok(performance.now() < untilMs, 'the group becomes stable');
      await untilEachHas(ask, 1, ...members);
    } while ((await groupOf('sums')).state !== 'Stable');
    const said = await user.expect('group describe sums', /^0 +marked,orders +- +sums-store-changelog$/m);
    const [, owner] = /^(\w+) .* \1:7070 +\d+ +settled +active:0_0 standby:0_1$/m.exec(said) ?? [];
    deepEqual(
      (await groupOf('sums')).partitions.map(
        ({ topic, partition, memberId }) => `${topic}-${partition} ${memberId === owner}`,
      ),
      ['marked-0 true', 'orders-0 true', 'orders-1 false'],
    );
  });

  test('the routes know the types and configs of groups', { skip: skipOnKafka }, async () => {
    let rows: GroupRow[] = [];
    for (const untilMs = performance.now() + eventLimitMs; rows.length === 0; await sleep(20)) {
      ok(performance.now() < untilMs, 'the groups are listed');
      rows = (await api.get<Page<GroupRow>>('/groups?sort=type')).items;
    }
    deepEqual(
      rows.slice(-3).map(({ type }) => type),
      ['classic', 'consumer', 'streams'],
    );
    const { configs } = await api.get<GroupConfigs>('/group/configs?id=sums');
    const unset = configs.filter(({ source }) => source === 'group').map(({ name }) => name);
    await api.ask('PATCH', '/group/configs', { id: 'sums', unset });
    const foreign = { id: 'sums', set: { 'consumer.session.timeout.ms': '50000' }, dryRun: true };
    const { warnings } = await api.ask<ChangedConfigs>('PATCH', '/group/configs', foreign);
    match(warnings.join(), /no effect while group sums uses the streams one/);
    await user.until('group configs sums', /^streams.num.standby.replicas +default +0$/m);
  });

  test('consume -e waits for the partitions that a member of a consumer group must give up', async () => {
    const owner = wireConsumer('shared', 'owner', { subscribedTopicNames: ['orders'] });
    await untilEachHas(ask, 2, owner);
    const joined = Promise.withResolvers<void>();
    const consuming = user.run('consume orders --group shared -e', (_, complained) => {
      if (complained.includes('Assigned 0')) joined.resolve();
      return false;
    });
    await joined.promise;
    await untilEachHas(ask, 1, owner);
    await owner(ask);
    match((await consuming).complained, /Assigned 1 partition/);
    await owner(ask, -1);
    await user.expect('group delete shared -y');
  });

  test('a streams group that is not ready says where to find the cause', async () => {
    const member = wireStreamsMember('early', 'one', ['absent']);
    await member(ask);
    for (const verb of ['describe', 'members']) await user.expect(`group ${verb} early`, /^warning: .*gets no tasks/);
    await member(ask, -1);
    await user.expect('group delete early -y');
  });

  test('offsets and groups are deleted, and their ids stay text', async () => {
    const id = '../odd\x1b[2J';
    let said = await user.expect(`group reset -y --to-latest -t orders ${id}`);
    said += await user.expect(`group delete -y -t orders:0 ${id}`);
    equal(await offsetsOf(id), '2');
    said +=
      (await user.expect('group list')) +
      (await user.expect(`group describe ${id}`)) +
      (await user.expect(`group delete -y ${id}`));
    equal(said.includes('\x1b'), false);
    doesNotMatch(await user.expect('group list'), /odd/);
  });

  test('the route warns of an offset beyond the end', { skip: skipOnKafka }, async () => {
    const offsets = [6, 3].map((offset, partition) => ({ topic: 'orders', partition, offset }));
    const { warnings } = await api.ask<{ warnings: string[] }>('PUT', '/group/offsets', { id: 'ahead', offsets });
    match(warnings.join(), /beyond the end in orders-1,/);
    await user.expect('group delete ahead -y');
  });

  test('a plan is applied as it was shown', { skip: skipOnKafka }, async () => {
    await produce('growing', 0, 1);
    const { id, offsets } = await api.ask<ResetPlan>('POST', '/group/reset-plan', {
      id: 'a/b',
      to: { kind: 'latest' },
      topics: Array.from({ length: 20_000 }, () => ({ topic: 'growing' })),
    });
    await produce('growing', 0, 1);
    await api.ask('PUT', '/group/offsets', { id, offsets });
    equal((await api.get<GroupDetail>('/group?id=a%2Fb')).lagRecords, 2);
    await broker.line(/audit.+change.+PUT \/group\/offsets.+a\/b/);
    doesNotMatch(broker.output, /reset-plan/, 'a plan is no change');
    const partly = { id, offsets: [...offsets, { topic: 'growing', partition: 7, offset: 0 }] };
    match((await api.failure('PUT', '/group/offsets', partly)).message, /^1 of 2 offsets .* growing-7/);
    await api.ask('DELETE', '/group?id=a%2Fb');
    equal((await api.failure('GET', '/group?id=a%2Fb')).status, 404);
  });

  test(
    'a plan neither skips nor deletes records of a topic that was created again',
    { skip: skipOnKafka },
    async () => {
      const { id, offsets } = await user.json<ResetPlan>('group reset late -t growing --to-offset 1 --dry-run');
      const deletion = await user.json<DeletedRecords>('topic records-delete growing --before-offset 1 --dry-run');
      await user.expect('topic delete growing -y');
      await user.expect('topic create growing');
      await produce('growing', 0, 1);
      match((await api.failure('PUT', '/group/offsets', { id, offsets })).message, /created again/);
      const confirmed = { before: 'end', topicId: deletion.topicId };
      match((await api.failure('POST', '/topics/growing/records-delete', confirmed)).message, /created again/);
      match((await api.failure('DELETE', `/topics/growing?topicId=${deletion.topicId}`)).message, /created again/);
      const servers = [{ host: '127.0.0.1', port: broker.port }];
      using cluster = new ClusterClient(
        clusterOptionsOf({ servers, link: PLAIN_LINK, clientId: 'test', requestTimeoutMs: eventLimitMs }),
      );
      await rejects(deleteRecords(cluster, deletion), /created again/);
      await user.refuses('group describe late', /does not exist/);
      await user.expect('topic offsets growing', /0 +0 +2 +2\n/);
    },
  );

  test('a topic that is created again during the question keeps its offsets', { skip: skipOnKafka }, async () => {
    async function create(): Promise<void> {
      await user.expect('topic create reborn');
      await user.expect('group reset patient -t reborn --to-earliest -y');
    }
    async function confirm(): Promise<void> {
      await user.expect('topic delete reborn -y');
      await create();
    }
    await create();
    const servers = [{ host: '127.0.0.1', port: broker.port }];
    using cluster = new ClusterClient(
      clusterOptionsOf({ servers, link: PLAIN_LINK, clientId: 'test', requestTimeoutMs: eventLimitMs }),
    );
    await rejects(deleteChosenOffsets(cluster, { confirm }, 'patient', [{ topic: 'reborn' }]), /created again/);
    equal(await offsetsOf('patient'), '0');
    await user.expect('group delete patient -y');
  });

  test('a hanging transaction is told from an open one, and each is aborted in its own way', async () => {
    const [open, lost] = [await producerOf('open'), await producerOf('lost')];
    await open.send(roles, 'ledger', 'known');
    deepEqual(await lost.produce(roles, 'ledger', 'never added'), []);
    await user.expect('transaction list --open', /^.*\nopen +Ongoing .* ledger:0\n$/);
    const found = await user.run('transaction find-hanging -o json');
    const { items } = JSON.parse(found.said) as Page<HangingTransaction>;
    deepEqual(
      [found.exitCode, items.map((one) => [one.startOffset, one.producerId])],
      [1, [[1, String(lost.producerId)]]],
    );
    await user.expect('transaction find-hanging --older-than 1h', /no hanging/);

    await user.refuses('transaction abort -y -t ledger -p 0 --start-offset 0', /does not hang.* open/);
    await user.refuses('transaction abort -y -t ledger -p 0 --start-offset 5', /no open transaction starts/);
    await user.refuses('transaction abort -y lost', /its state is Empty/);
    await user.refuses(
      'transaction abort open',
      /Flink job, restore it instead.*Spring Kafka, stop it first.*add --yes/s,
    );
    await user.refuses('transaction describe absent', /does not exist/);
    await user.expect('transaction abort -y -t ledger -p 0 --start-offset 1');
    await user.expect('transaction find-hanging -t ledger', /no hanging/);
    await user.expect('transaction abort -y open');
    equal((await user.json<Transaction>('transaction describe open')).startedMs, null);
    await commit('auditor', 'ledger', 0n);
    equal((await groupOf('auditor')).lagRecords, 0);
  });

  test('the routes of transactions', { skip: skipOnKafka }, async () => {
    await (await producerOf('web')).send(roles, 'ledger', 'known');
    await (await producerOf('gone')).produce(roles, 'ledger', 'never added');
    deepEqual((await api.get<Page<Transaction>>('/transactions?filter=web')).items, [
      await api.get('/transaction?id=web'),
    ]);
    const { topic, partition, startOffset } = (await api.get<Page<HangingTransaction>>('/transactions/hanging'))
      .items[0]!;
    await api.ask('POST', '/transactions/hanging/abort', { topic, partition, startOffset });
    equal((await api.get<Page<HangingTransaction>>('/transactions/hanging')).total, 0);
    const earlier = { id: 'web', startedMs: (await api.get<Transaction>('/transaction?id=web')).startedMs! - 1 };
    match((await api.failure('POST', '/transaction/abort', earlier)).message, /ended meanwhile/);
    equal((await api.ask<Transaction>('POST', '/transaction/abort', { id: 'web' })).startedMs, null);
  });

  test('the route counts the partitions of a broker as the command does', { skip: skipOnKafka }, async () => {
    deepEqual(await api.get('/brokers'), await user.json('broker list'));
  });

  test('lists are complete with more long ids than one request may have', async () => {
    const ids = Array.from({ length: LONG_NAMES_MAX + 1 }, (_, at) => `${at}${'€'.repeat(1400)}`);
    for (const id of ids) {
      await producerOf(id);
      await commit(id, 'ledger', 0n);
    }
    for (const line of ['transaction list', 'group lag']) {
      const { items } = await user.json<Page<{ id: string }>>(line);
      equal(items.filter(({ id }) => ids.includes(id)).length, ids.length, line);
    }
  });

  test('a group whose protocol is turned off still has a lag, and can be deleted', async () => {
    const member = wireConsumer('former', 'one', { subscribedTopicNames: ['orders'] });
    await member(ask);
    await member(ask, -1);
    await user.expect('group reset former -t orders --to-latest -y');
    await user.expect('cluster features --set group.version=0 -y', /group.protocol=consumer end with a fatal error/);
    await user.until('group lag', /^former +Empty +- +2 +0 /m);
    await user.expect('group delete former -y');
    await user.refuses('group describe former', /does not exist/);
  });

  test('a cluster without an authorizer says how to get ACLs', async () => {
    await user.refuses('acl list', /authorizer\.class\.name/);
  });
});
