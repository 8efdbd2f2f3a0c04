import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { configResourceType } from '../../src/metadata/configs_image.ts';
import { Permission } from '../../src/security/authorizer/operations.ts';
import type { Struct } from './made_up_requests.ts';
import { errorsOf, NodeWithAcls, valuesOf, type Client } from './node_with_acls.ts';

const DENIED = ['TOPIC_AUTHORIZATION_FAILED'];

const node = new NodeWithAcls({ 'group.streams.initial.rebalance.delay.ms': 0 }, { arenaBytes: 8 * 1024 * 1024 });
const { admin } = node;
node.startCoordinators();

const JOINING = { instanceId: null, rackId: null, rebalanceTimeoutMs: 60_000 };

function joinConsumers(client: Client, groupId: string, given: Struct = {}): Struct {
  const plain = { ...JOINING, subscribedTopicRegex: null, serverAssignor: null, topicPartitions: [] };
  return client.ask('ConsumerGroupHeartbeat', { ...plain, groupId, memberId: client.address, ...given });
}

function joinStreams(client: Client, groupId: string, given: Struct = {}): Struct {
  const subtopology = {
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
    ...given,
  };
  const tasks = { activeTasks: [], standbyTasks: [], warmupTasks: [], taskOffsets: null, taskEndOffsets: null };
  return client.ask('StreamsGroupHeartbeat', {
    ...JOINING,
    ...tasks,
    groupId,
    topology: { subtopologies: [subtopology] },
  });
}

/** Sends heartbeats for 15 seconds, and returns the last response. */
function settled(heartbeat: () => Struct): Struct {
  for (let round = 0; round < 3; round++) {
    heartbeat();
    node.world.runFor(5000);
  }
  return heartbeat();
}

/** The four places where a subtopology names a topic. */
const placesOf = (name: string): Struct[] => [
  { sourceTopics: [name] },
  { repartitionSinkTopics: [name] },
  { repartitionSourceTopics: [{ name, partitions: 1 }] },
  { stateChangelogTopics: [{ name }] },
];

test('a member needs Describe on each topic that it names, whether it exists or not', () => {
  const client = node.client('Read Group *', 'Describe Topic');
  for (const name of ['secret', 'absent']) {
    deepEqual(errorsOf(joinConsumers(client, 'named', { subscribedTopicNames: ['orders', name] })), DENIED);
    for (const place of placesOf(name)) deepEqual(errorsOf(joinStreams(client, 'named', place)), DENIED);
  }
  deepEqual(errorsOf(admin.ask('DescribeGroups', { groups: ['named'] })), ['GROUP_ID_NOT_FOUND']);
});

test('neither heartbeats nor descriptions reveal a matching topic to a member that may not describe it', () => {
  const client = node.client('Read Group *', 'Describe Topic');
  const join = (who: Client) =>
    joinConsumers(who, 'matching', { subscribedTopicNames: [], subscribedTopicRegex: 'orders|s.*' });
  const describe = (who: Client) => who.ask('ConsumerGroupDescribe', { groupIds: ['matching'] });
  equal(
    valuesOf(
      settled(() => join(admin)),
      'topicId',
    ).length,
    2,
  );
  match(JSON.stringify(describe(admin)), /secret/);
  deepEqual(errorsOf(describe(client)), DENIED);
  const seen = [describe(client), join(client)];
  joinConsumers(admin, 'matching', { memberEpoch: -1 });
  const last = settled(() => {
    seen.push(describe(client), join(client));
    return seen.at(-1)!;
  });
  doesNotMatch(JSON.stringify(seen), new RegExp(`secret|${node.topicIds.get('secret')}`));
  deepEqual(valuesOf(last, 'topicId'), [node.topicIds.get('orders')]);
  deepEqual(errorsOf(describe(client)), ['NONE']);

  node.addAcls(client, Permission.Allow, ['Describe Topic secret']);
  equal(
    valuesOf(
      settled(() => join(client)),
      'topicId',
    ).length,
    2,
  );
});

test('internal topics are created only with the rights of the member, whose status says what is wrong', () => {
  const client = node.client('Read Group *', 'Describe Topic *');
  const stateChangelogTopics = [
    { name: 'counts', topicConfigs: [{ key: 'cleanup.policy', value: 'compact' }] },
    { name: 'sums', replicationFactor: 3, topicConfigs: [] },
  ];
  const status = (): string =>
    valuesOf(
      settled(() => joinStreams(client, 'app', { stateChangelogTopics })),
      'statusDetail',
    ).join();
  match(status(), /counts \(.*permission Create.*sums \(.*permission Create/);
  node.addAcls(client, Permission.Allow, ['Create Topic counts', 'Create Topic sums']);
  match(status(), /created: sums \(.*replication factor/i);
  const resources = [
    { resourceType: configResourceType.topic, resourceName: 'counts', configurationKeys: ['cleanup.policy'] },
  ];
  deepEqual(valuesOf(admin.ask('DescribeConfigs', { resources }), 'value'), ['compact']);

  const describe = (who: Client) => errorsOf(who.ask('StreamsGroupDescribe', { groupIds: ['app'] }));
  deepEqual([describe(client), describe(node.client('Describe Group *', 'Describe Topic'))], [['NONE'], DENIED]);
});

test("a topology can have neither the brokers' topics nor invalid names", () => {
  for (const place of ['__consumer_offsets', '__share_group_state', 'a b', ''].flatMap(placesOf)) {
    const response = joinStreams(admin, 'invalid', place);
    deepEqual(errorsOf(response), ['STREAMS_INVALID_TOPOLOGY']);
    match(response['errorMessage'] as string, /belongs to the brokers|no topic can be called/);
  }
});

test('a changed config of a group counts from its next heartbeat, and for no other group', () => {
  const intervals = () => ['tuned', 'plain'].map((group) => joinConsumers(admin, group)['heartbeatIntervalMs']);
  deepEqual(intervals(), [5000, 5000]);
  for (const intervalMs of [7000, 8000]) {
    const configs = [{ name: 'consumer.heartbeat.interval.ms', value: String(intervalMs) }];
    admin.ask('IncrementalAlterConfigs', {
      resources: [{ resourceType: configResourceType.group, resourceName: 'tuned', configs }],
    });
    node.settle();
    deepEqual(intervals(), [intervalMs, 5000]);
  }
  equal(node.timesLogged('no effect'), 0);
});

test('OffsetFetch checks the member of each entry, also if a group is repeated', () => {
  const { memberId, memberEpoch } = joinConsumers(admin, 'fetching');
  const members = [{ memberId: null }, { memberId, memberEpoch }, { memberId, memberEpoch: 99 }, { memberEpoch }];
  const groups = members.map((member) => ({ groupId: 'fetching', topics: null, ...member }));
  for (const version of [9, 10]) {
    const answers = admin.ask('OffsetFetch', { groups }, version)['groups'];
    deepEqual(errorsOf(answers), ['NONE', 'NONE', 'STALE_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID']);
  }
});

test('a protocol that is turned off is rejected with the remedy, which is logged once', () => {
  const limited = new NodeWithAcls({ 'group.coordinator.rebalance.protocols': 'classic,consumer' });
  const client = limited.admin;
  limited.startCoordinators();
  const setLevel = (maxVersionLevel: number, upgradeType: number): void => {
    client.ask('UpdateFeatures', { featureUpdates: [{ feature: 'group.version', maxVersionLevel, upgradeType }] });
    limited.settle();
  };
  setLevel(0, 2);
  match(joinStreams(client, 'off')['errorMessage'] as string, /add streams to group.coordinator.rebalance.protocols/);
  match(joinConsumers(client, 'off')['errorMessage'] as string, /--set group.version=1/);
  for (const api of [
    'ConsumerGroupHeartbeat',
    'ConsumerGroupDescribe',
    'StreamsGroupHeartbeat',
    'StreamsGroupDescribe',
  ] as const) {
    deepEqual(errorsOf(client.ask(api)), ['UNSUPPORTED_VERSION']);
  }
  equal(limited.timesLogged('cannot join its group'), 2);
  setLevel(1, 1);
  deepEqual(errorsOf(joinConsumers(client, 'off')), ['NONE']);
});

test('a member may name 50,000 topics', () => {
  const join = (count: number): Struct =>
    joinConsumers(admin, 'many', { rackId: 'rack', subscribedTopicNames: Array<string>(count).fill('orders') });
  match(String(join(50_001).errorMessage), /at most 50000 topics/);
  equal(settled(() => join(50_000)).errorCode, 0);
});

test('a member may list partitions of 50,000 topics', () => {
  const beat = (count: number): Struct => {
    const topicPartitions = Array<Struct>(count).fill({ topicId: 'A'.repeat(22), partitions: [] });
    return joinConsumers(admin, 'owns-many', { memberEpoch: 1, serverAssignor: 'range', topicPartitions });
  };
  match(String(beat(50_001).errorMessage), /own partitions of at most 50000 topics/);
  deepEqual(errorsOf(settled(() => beat(50_000))), ['UNKNOWN_MEMBER_ID']);
});
