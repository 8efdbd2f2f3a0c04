/** The commands and routes of ACLs, users and quotas. The commands also run with MILLRACE_TEST_BROKER=kafka. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { OPERATIONS, RESOURCE_TYPES } from '../../../src/admin/acl_words.ts';
import type { Acl } from '../../../src/admin/shapes/acls.ts';
import type { Page } from '../../../src/admin/shapes/common.ts';
import { Operation, Resource } from '../../../src/security/authorizer/operations.ts';
import { scratchDirectory } from '../../cli/run_command.ts';
import { startWithApi, type ApiClient } from '../api/api_client.ts';
import { BrokerProcess, skipOnKafka } from '../broker_process.ts';
import { eventLimitMs, hangLimitMs } from '../hang_limit.ts';
import { freePort } from '../kafka_process.ts';
import { askPatiently } from '../patient_requests.ts';
import { Run } from '../records/record_commands.ts';
import { WireClient } from '../wire_client.ts';
import { untilEachHas, wireConsumer, wireStreamsMember } from '../wire_members.ts';
import { FIND, WireProducer } from '../wire_transactions.ts';
import { CommandRunner } from './command_runner.ts';

const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required';
const directory = scratchDirectory();
let files = 0;
let broker: BrokerProcess;
let api: ApiClient;
let admin: CommandRunner;
let loginPort: number;

function fileWith(text: string): string {
  const path = join(directory, String(files++));
  writeFileSync(path, text);
  return path;
}

function loginOf(name: string, password: string, bits = 512): CommandRunner {
  const login = `sasl.mechanism=SCRAM-SHA-${bits}\nsasl.jaas.config=${SCRAM} username="${name}" password="${password}";`;
  return new CommandRunner(
    `127.0.0.1:${loginPort}`,
    '--command-config',
    fileWith(`security.protocol=SASL_PLAINTEXT\n${login}`),
  );
}

/** A broker learns of a change a moment after the controller has confirmed it. */
async function becomes(read: () => Promise<unknown>, expected: unknown): Promise<void> {
  for (const untilMs = performance.now() + eventLimitMs; ; await sleep(10)) {
    const found = await read();
    if (isDeepStrictEqual(found, expected) || performance.now() > untilMs) return deepEqual(found, expected);
  }
}

const itemsOf = async <Item>(line: string): Promise<Item[]> => (await admin.json<Page<Item>>(line)).items;
const onlyBroker = async (): Promise<number> => (await itemsOf<{ nodeId: number }>('broker list'))[0]!.nodeId;
const logsIn = (user: CommandRunner, expected = true): Promise<void> =>
  becomes(async () => (await user.run('topic list')).exitCode === 0, expected);
const hasAcls = (options: string, expected: string[]): Promise<void> =>
  becomes(
    async () =>
      (await itemsOf<Acl>(`acl list ${options}`)).map(
        (acl) => `${acl.permission} ${acl.operation} ${acl.resourceName}`,
      ),
    expected,
  );

describe('ACLs, users and quotas', { timeout: 2 * hangLimitMs }, () => {
  before(async () => {
    const [port, controllerPort] = [await freePort(), await freePort()];
    loginPort = await freePort();
    const listeners = `PLAINTEXT://127.0.0.1:${port},LOGIN://127.0.0.1:${loginPort}`;
    const overrides = {
      listeners: `${listeners},CONTROLLER://127.0.0.1:${controllerPort}`,
      'advertised.listeners': listeners,
      'controller.listener.names': 'CONTROLLER',
      ...(skipOnKafka && { 'controller.quorum.bootstrap.servers': `127.0.0.1:${controllerPort}` }),
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512',
      'listener.name.login.scram-sha-256.sasl.jaas.config': `${SCRAM};`,
      'listener.name.login.scram-sha-512.sasl.jaas.config': `${SCRAM};`,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS;User:root',
      'offsets.topic.num.partitions': 1,
      'group.initial.rebalance.delay.ms': 0,
    };
    if (skipOnKafka) broker = await BrokerProcess.start({ overrides, port });
    else ({ broker, api } = await startWithApi({ overrides }));
    admin = new CommandRunner(`127.0.0.1:${port}`);
  });

  after(() => broker[Symbol.asyncDispose]());

  test('the words of ACLs are in the order of their codes', () => {
    for (const [words, codes] of [
      [OPERATIONS, Operation],
      [RESOURCE_TYPES, Resource],
    ] as const) {
      deepEqual(
        words.map((word, at) => [word.replaceAll('-', ''), at + 2]),
        Object.entries(codes)
          .slice(1)
          .map(([name, code]) => [name.toLowerCase(), code]),
      );
    }
  });

  test('a user logs in with its latest password, until it is deleted', async () => {
    await admin.expect(`user create ann --password-file ${fileWith('\ufeff pä ss\r\n')}`);
    for (const bits of [256, 512]) await logsIn(loginOf('ann', ' pä ss', bits));
    await admin.expect('user list', /^ann +SCRAM-SHA-\d+,SCRAM-SHA-\d+ +4096,4096$/m);
    await admin.refuses('user create ann', /already exists/);
    await admin.refuses('user set-password anne', /does not exist/);
    await admin.refuses('user delete User:ann -y', /does not exist; leave out the User:/);
    for (const text of ['\n', 'a\nb\n']) {
      await admin.refuses(`user set-password ann --password-file ${fileWith(text)}`, /on one line/);
    }
    await admin.expect(`user set-password ann --password-file ${fileWith('second')}`);
    await admin.refuses('user delete ann', /add --yes/);
    await logsIn(loginOf('ann', 'second'));
    await admin.expect('user delete ann -y');
    for (const bits of [256, 512]) await logsIn(loginOf('ann', 'second', bits), false);
  });

  test('counts and empty lists say that ACLs may hide something', async () => {
    await admin.expect(`user create guest --password-file ${fileWith('word')}`);
    const guest = loginOf('guest', 'word');
    await logsIn(guest);
    for (const line of ['broker list', 'broker list -o json', `broker describe ${await onlyBroker()}`]) {
      await guest.expect(line, /only the topics that you may describe/);
      equal((await admin.run(line)).complained, '');
    }
    for (const line of ['txn list --open', 'cluster elect', 'group list', 'group lag']) {
      await guest.expect(line, /that you may describe/);
    }
    await admin.expect('acl create --principal guest --operation describe --cluster');
    await guest.until('cluster rebalance', /the plan covers only the topics that you may describe/);
    equal((await admin.run('cluster rebalance')).complained, '');
    await guest.refuses('user delete guest', /logged in as this user[^]*add --yes/);
    await admin.until('acl delete --principal guest -y', /Deleted 1 ACL/);
    await admin.expect('user delete guest -y');
  });

  test('the owner of tokens is a principal', async () => {
    await admin.expect('acl create --principal issuer --operation create-tokens --tokens-of ann', /User:ann/);
    await admin.until('acl delete --tokens-of User:ann -y', /Deleted 1 ACL/);
  });

  test('a password that looks like a variable causes a warning', async () => {
    for (const verb of ['create', 'set-password']) {
      await admin.expect(`user ${verb} eve --password-file ${fileWith('$SECRET')}`, /^warning: .*like a variable/);
    }
    await admin.expect('user delete eve -y');
  });

  test('a user that is named like a principal causes a warning', async () => {
    await admin.expect(`user create User:dan --password-file ${fileWith('word')}`, /^warning: .*"User:User:dan"/);
    await admin.until('user delete User:dan -y', /^Deleted/);
  });

  test('a user with the name of other clients causes a warning', async () => {
    for (const name of ['*', 'ANONYMOUS']) {
      await admin.expect(`user create ${name} --password-file ${fileWith('word')}`, /^warning: User:\S+ .*means/);
      await admin.until(`user delete ${name} -y`, /^Deleted/);
    }
  });

  test('a password after the name is refused, and not repeated', async () => {
    for (const verb of ['create', 'set-password']) {
      await admin.refuses(`user ${verb} fay hunter2`, /^(?![^]*hunter2).*give only the name/);
    }
  });

  test('a user whose name ends in white space causes a warning', async () => {
    await admin.expect(`user create dan\t --password-file ${fileWith('word')}`, /^warning: the space in "dan/);
    await admin.until('user delete dan\t -y', /^Deleted/);
  });

  test('a consumer may use its own group, and nothing else', async () => {
    await admin.expect('topic create mail');
    await admin.expect('acl create --principal bob --consumer -t mail -g own');
    await admin.expect(`user create bob --password-file ${fileWith('word')}`);
    const bob = loginOf('bob', 'word');
    await logsIn(bob);
    await admin.expect('group reset other -t mail --to-latest -y');
    await bob.expect('group lag --fail-above 0', /no lag is known/, 1);
    await bob.expect('group reset own -t mail --to-latest -y');
    await bob.expect('group lag --fail-above 0');
    await bob.expect('group lag', /^.*\nown .*\n$/);
    await admin.expect('topic create unseen');
    await admin.expect('group reset afar -t unseen --to-latest -y');
    await admin.expect('acl create --principal bob --operation describe --group afar');
    await bob.until(
      'group lag own afar',
      /afar is not known, because it has no offsets in topics that you may describe/,
    );
    await admin.expect('group delete afar -y');
    await admin.expect('topic delete unseen -y');
    await admin.expect('acl delete --principal bob --group afar -y');
    await bob.refuses('group reset own --to-earliest', /leaves out any offsets of group own[^]*add --yes/);
    await bob.refuses('group delete own', /may not describe are deleted too[^]*add --yes/);
    for (const line of ['group describe other', 'group delete own -y', 'acl list', 'user list', 'quota list']) {
      await bob.refuses(line, /AUTHORIZATION_FAILED/);
    }
  });

  test('a change whose lookup is denied names the permission for the change', async () => {
    const bob = loginOf('bob', 'word');
    for (const [line, needed] of [
      ['group reset other --to-earliest', 'Read on the group'],
      ['group delete other', 'Delete on the group'],
      ['group delete other -t mail', 'Delete on the group'],
      ['topic delete secret', 'Delete on the topic'],
      ['topic records-delete secret --all', 'Delete on the topic'],
      ['topic partitions secret --count 2', 'Alter on the topic'],
      ['topic alter secret --replication-factor 1', 'Alter on the cluster'],
      ['cluster rebalance', 'Alter on the cluster'],
      ['cluster elect -t secret', 'Alter on the cluster'],
      ['transaction abort other', 'Write on the transactional id'],
      ['user delete bob', 'Alter on the cluster'],
      ['acl delete --principal bob', 'Alter on the cluster'],
      ['quota delete --user bob', 'AlterConfigs on the cluster'],
    ] as const) {
      await bob.refuses(line, new RegExp(`AUTHORIZATION_FAILED\\); the change itself needs ${needed}`));
    }
    await bob.refuses(
      'transaction abort -t secret -p 0 --start-offset 0',
      /Read on the topic.*__transaction_state.*transactional id '\*'; the change itself needs Alter on the cluster/,
    );
    await admin.refuses('group delete absent', /does not exist\n$/);
  });

  test('the lag of a consumer group counts although the user may not describe one of its topics', async () => {
    await admin.expect('topic create hidden');
    await admin.expect(`produce mail ${fileWith('unread')}`);
    using client = await WireClient.connect(broker.port);
    await untilEachHas(
      askPatiently(client),
      2,
      wireConsumer('own', 'one', { subscribedTopicNames: ['mail', 'hidden'] }),
    );
    await loginOf('bob', 'word').expect('group lag --fail-above 0', /^own +Stable +- +1 +1 /m, 1);
  });

  test('an empty streams group is reset and deleted without a right to all its topics', async () => {
    await admin.expect('acl create --principal erin --operation all -t mail -g counter');
    await admin.expect(`user create erin --password-file ${fileWith('word')}`);
    const erin = loginOf('erin', 'word');
    await logsIn(erin);
    using client = await WireClient.connect(broker.port);
    const member = wireStreamsMember('counter', 'one', ['mail', 'hidden']);
    await member(askPatiently(client));
    await erin.refuses('group delete counter -y', /TOPIC_AUTHORIZATION_FAILED/);
    await member(askPatiently(client), -1);
    await erin.expect('group reset counter -t mail --to-latest -y');
    await erin.expect('group delete counter -y');
    await admin.refuses('group describe counter', /does not exist/);
  });

  test('consume does not lead a group in which it would leave a topic unassigned', async () => {
    const login = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=SCRAM-SHA-512', 'sasl.username=erin'];
    const options = [...login, 'sasl.password=word'].map((property) => `-X ${property}`).join(' ');
    await admin.expect(`produce hidden ${fileWith('wanted')}`);
    const leader = new Run(`127.0.0.1:${loginPort}`, `consume mail -g counter ${options}`);
    await leader.printed(/unread/);
    const other = new Run(`127.0.0.1:${broker.port}`, 'consume hidden -g counter -e');
    equal(await other.text(), 'wanted\n');
    match(await leader.failure(), /cannot assign topic hidden .* Describe/);
  });

  test('a list includes wildcards and prefixes, and a deletion takes only what it names', async () => {
    await admin.expect('acl create --principal shop --producer -t orders --transactional-id till');
    await admin.expect('acl create --principal shop --operation DescribeConfigs -t ord --prefixed');
    await admin.expect('acl create --principal shop --operation delete -t * --deny');
    await admin.refuses('acl delete --principal shop', /write +topic +orders[^]*add --yes/);
    await admin.expect('acl delete --principal shop --dry-run');
    const wider = ['deny delete *', 'allow describe-configs ord'];
    await hasAcls('-t orders', [...wider, 'allow create orders', 'allow describe orders', 'allow write orders']);
    await admin.expect('acl delete -t orders -y');
    await hasAcls('--principal shop', [...wider, 'allow describe till', 'allow write till']);
    await admin.expect('acl delete --principal shop -y');
    await hasAcls('--principal shop', ['deny delete *']);

    await admin.refuses('acl delete -y', /name a --principal or a resource/);
    await admin.refuses('acl delete -y --principal shop', /denials need --deny/);
    await admin.refuses('acl create --principal shop --consumer -t orders', /needs --topic and --group/);
    await admin.refuses('acl create --principal shop --producer -t orders -g g', /--operation for the group/);
    await admin.expect('acl create --principal shop --operation read -t ord*', /is no wildcard/, 0);
    await admin.expect('acl create --principal user:shop --operation read -t orders', /matches no user/, 0);
  });

  test('quotas are set and deleted for exactly one entity', async () => {
    await admin.expect('quota set --user shop producer_byte_rate=1MiB request_percentage=12.5%');
    await admin.expect('quota set --user shop --default-client-id consumer_byte_rate=2kB');
    const own = { entity: { user: 'shop' }, limits: { producer_byte_rate: 2 ** 20, request_percentage: 12.5 } };
    const ofClients = { entity: { user: 'shop', clientId: null }, limits: { consumer_byte_rate: 2000 } };
    await admin.refuses('quota set --user shop rate=1', /one of producer_byte_rate/);
    await admin.refuses('quota set producer_byte_rate=1', /whose quota/);
    await admin.refuses('quota set --user= producer_byte_rate=1', /--default-user/);
    await admin.refuses('quota set --default-ip producer_byte_rate=1', /INVALID_REQUEST/);
    await becomes(() => itemsOf('quota list --user shop'), [own, ofClients]);
    await admin.refuses('quota delete --user shop consumer_byte_rate -y', /has no consumer_byte_rate/);
    await admin.refuses('quota delete --user shop', /1048576[^]*add --yes/);
    await admin.expect('quota delete --user shop -y');
    await becomes(() => itemsOf('quota list'), [ofClients]);
    await admin.expect('quota list --user nobody', /a default can still apply/);
  });

  test('the routes act as the user who has logged in', { skip: skipOnKafka }, async () => {
    await admin.expect(`user create root --password-file ${fileWith('word')}`);
    await logsIn(loginOf('root', 'word'));
    const root = api.as('root', 'word');
    const listed = (path: string) => async () => (await root.get<Page<unknown>>(`${path}?filter=eve`)).items;
    const save = (name: string) => root.ask<{ warnings: string[] }>('PUT', '/users', { name, password: 'hers' });
    match((await save('ANONYMOUS')).warnings.join(), /also means clients without a login/);
    await root.ask('DELETE', '/users?name=ANONYMOUS');
    const { warnings: ofEve, ...eve } = await save('eve');
    deepEqual(ofEve, []);
    await becomes(listed('/users'), [eve]);
    const acl: Acl = {
      principal: 'User:eve',
      permission: 'allow',
      operation: 'describe',
      resourceType: 'cluster',
      resourceName: 'kafka-cluster',
      pattern: 'literal',
      host: '*',
    };
    deepEqual(await root.ask('POST', '/acls', { acls: [acl] }), { acls: [acl], warnings: [] });
    const acls = [{ ...acl, principal: 'user:zoe' }];
    const warnings = ['"user:zoe" matches no user; write the type as User'];
    deepEqual(await root.ask('POST', '/acls', { acls }), { acls, warnings });
    await becomes(listed('/acls'), [acl]);
    equal((await api.as('eve', 'hers').failure('PUT', '/users', { name: 'root', password: 'mine' })).status, 403);
    await admin.expect('topic create unseen -p 1');
    await loginOf('eve', 'hers').until(
      `broker drain ${await onlyBroker()} --dry-run`,
      /would miss \d+ topics? that you may not/,
    );
    const quota = { entity: { user: 'eve' }, limits: { producer_byte_rate: 5 } };
    deepEqual(await root.ask('PATCH', '/quotas', quota), { ...quota, warnings: [] });
    await becomes(listed('/quotas'), [quota]);
    deepEqual(await root.ask('DELETE', `/acls?${new URLSearchParams(acl).toString()}`), { acls: [acl] });
    await root.ask('DELETE', '/users?name=eve');
    await becomes(listed('/users'), []);
  });

  test('the route says that the name of a group is empty', { skip: skipOnKafka }, async () => {
    match((await api.as('root', 'word').failure('GET', '/group?id=')).message, /^the name of the group is empty/);
  });

  test('the search for hanging transactions names the topics that it may not read', { skip: skipOnKafka }, async () => {
    await admin.expect('topic create salaries -p 1');
    await admin.expect('acl create --principal ida --operation describe -t salaries');
    await admin.expect(`user create ida --password-file ${fileWith('word')}`);
    await logsIn(loginOf('ida', 'word'));
    using client = await WireClient.connect(broker.port);
    const ask = askPatiently(client);
    const roles = { coordinator: ask, leader: ask };
    await ask(FIND, 4, { keyType: 1, coordinatorKeys: ['payroll'] });
    const producer = new WireProducer('payroll', false);
    await producer.init(roles);
    await producer.send(roles, 'salaries', 'open');
    const search = (): Promise<unknown> => api.as('ida', 'word').get('/transactions/hanging');
    await becomes(search, { items: [], total: 0, missing: [], unreadableTopics: ['salaries'] });
  });

  test('simultaneous changes neither create a user twice nor undo its deletion', { skip: skipOnKafka }, async () => {
    const root = api.as('root', 'word');
    const put = async (name: string, condition: object): Promise<number> =>
      (await root.send('PUT', '/users', { name, password: 'word', ...condition })).status;
    const names = async (): Promise<string[]> =>
      (await root.get<Page<{ name: string }>>('/users?filter=raced')).items.map(({ name }) => name);
    for (let round = 0; round < 10; round++) {
      const name = `raced-${round}`;
      const statuses = await Promise.all([put(name, { mustBeNew: true }), put(name, { mustBeNew: true })]);
      deepEqual(new Set(statuses), new Set([200, 409]));
      await becomes(names, [name]);
      await Promise.all([put(name, { mustExist: true }), root.ask('DELETE', `/users?name=${name}`)]);
    }
    // A broker that knows this user also knows the outcome of the last round.
    await put('raced-last', {});
    await becomes(names, ['raced-last']);
  });
});
