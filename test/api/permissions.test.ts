import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { apiTable, type ApiEntry } from '../../src/api/table.ts';
import { configResourceType } from '../../src/metadata/configs_image.ts';
import type { ApiName } from '../../src/protocol/api_keys.ts';
import { ATTRIBUTES_AT, computeCrc, CRC_AT, TRANSACTIONAL_BIT } from '../../src/protocol/record_batch.ts';
import { Operation, Permission } from '../../src/security/authorizer/operations.ts';
import { encodeBatch } from '../simulation/clients/record_values.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { clientPort, controllerPort } from '../simulation/product.ts';
import { datasheets } from './datasheets.ts';
import { NAMES, requestsFor } from './made_up_requests.ts';
import { errorsOf, EVERYTHING, NodeWithAcls, valuesOf, type Client, type Grant } from './node_with_acls.ts';

const TOPIC = 'TOPIC_AUTHORIZATION_FAILED';
const GROUP = 'GROUP_AUTHORIZATION_FAILED';
const CLUSTER = 'CLUSTER_AUTHORIZATION_FAILED';
const TRANSACTION = 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED';
const DENIED: Readonly<Record<string, string>> = {
  Topic: TOPIC,
  Group: GROUP,
  Cluster: CLUSTER,
  TransactionalId: TRANSACTION,
};

const node = new NodeWithAcls();
const { admin } = node;

const records = encodeBatch([{ number: 1, patternBytes: 1 }], 0);
const REQUESTS = requestsFor(NAMES);

/** These have no error for a denial. They leave out what the client may not see, which another test shows. */
const FILTERING: ReadonlySet<ApiName> = new Set(['ListGroups', 'ListTransactions']);

/** Returns the errors of a response, without NONE and without repetitions. */
const rejectionsOf = (response: unknown): string[] => [...new Set(errorsOf(response))].filter((one) => one !== 'NONE');

test('a client that may not describe its group does not have the topic of the groups created', () => {
  deepEqual(rejectionsOf(node.client().ask('FindCoordinator', REQUESTS.FindCoordinator)), [GROUP]);
  node.settle();
  deepEqual(valuesOf(admin.ask('Metadata', { topics: null }), 'name'), ['orders', 'secret']);
  node.startCoordinators();
});

/** Each API that can be denied, once for each kind of listener that serves it. */
const guarded = [...apiTable.values()]
  .filter(({ name, permissions }) => permissions[0] !== 'none' && !FILTERING.has(name))
  .flatMap((entry) => {
    const ports = [...(entry.onClients ? [clientPort] : []), ...(entry.onControllers ? [controllerPort] : [])];
    return ports.map((port) => {
      // On a listener for controllers, Fetch reads the metadata log.
      const permission =
        entry.name === 'Fetch' && port === controllerPort ? 'ClusterAction Cluster' : entry.permissions[0];
      const [operation, resource] = (permission === 'super user' ? `${entry.name} Cluster` : permission).split(' ');
      return { entry, port, operation: operation!, resource: resource as keyof typeof NAMES };
    });
  });

test('every API rejects a client without rights', () => {
  const client = node.client();
  for (const { entry, port, resource } of guarded) assertDenied(client, entry, port, resource);
});

test('every API checks the operation that the table names and no other, and logs its denial', () => {
  for (const { entry, port, operation, resource } of guarded) {
    const client = node.client(...EVERYTHING);
    if (operation in Operation) {
      // Some APIs accept an operation on the cluster instead.
      const standIn = entry.name === 'WriteTxnMarkers' ? 'Alter' : 'ClusterAction';
      const denied = new Set([`${operation} ${resource}`, `${operation} Cluster`, `${standIn} Cluster`]);
      node.addAcls(client, Permission.Deny, [...denied] as Grant[]);
    }
    assertDenied(client, entry, port, resource);
    const logged = node.denialsOf(client);
    ok(logged.includes(`${operation} ${resource}:${NAMES[resource]}`), `${entry.name} logs ${logged.join()}`);
  }
});

function assertDenied(
  client: Client,
  { name, minVersion, maxVersion }: ApiEntry,
  port: number,
  resource: string,
): void {
  for (const version of new Set([minVersion, maxVersion])) {
    const what = `${name} version ${version} on port ${port}`;
    const response = client.ask(name, REQUESTS[name], version, port);
    const isOfBroker = name === 'AddPartitionsToTxn' && version >= 4;
    const expected = isOfBroker ? CLUSTER : DENIED[resource]!;
    if (name === 'DescribeLogDirs' && version < 3) deepEqual(response['results'], [], what);
    else deepEqual(rejectionsOf(response), [expected], what);
    const { errors } = datasheets.get(name)!;
    ok(errors.length === 0 || errors.includes(expected as never), `the datasheet of ${name} lists ${expected}`);
  }
}

test('the permissions in the table are enough for the APIs of data, groups and transactions', () => {
  for (const { name, executes, permissions, minVersion, maxVersion } of apiTable.values()) {
    if (executes === 'control' || permissions[0] === 'none') continue;
    // These ACLs are for User:*, which does not count for ActAs. `forwarding_rights.test.ts` names a user.
    if (name === 'ActAs') continue;
    const client = node.client(...permissions);
    for (const version of new Set([minVersion, maxVersion])) {
      const denials: string[] = errorsOf(client.ask(name, REQUESTS[name], version)).filter((one) =>
        one.includes('AUTHORIZ'),
      );
      deepEqual([denials, node.denialsOf(client)], [[], []], `${name} version ${version}`);
    }
  }
});

/** Topics that a client may use, may not use, and may not use although they do not exist. */
const THREE = ['orders', 'secret', 'absent'];
const threeBy = (key: string, more: object = {}): object[] => THREE.map((name) => ({ [key]: name, ...more }));
const endOf = (name: string): unknown =>
  valuesOf(
    admin.ask('ListOffsets', { replicaId: -1, topics: [{ name, partitions: [{ timestamp: -1n }] }] }),
    'offset',
  )[0];

test('a request is served for the topics that are allowed, and a denial does not say whether a topic exists', () => {
  const resources = threeBy('resourceName', { resourceType: configResourceType.topic });
  const cases: [ApiName, Grant, number, Record<string, unknown>][] = [
    ['Produce', 'Write Topic', 12, { acks: 1, topicData: threeBy('name', { partitionData: [{ records }] }) }],
    ['Fetch', 'Read Topic', 4, { topics: threeBy('topic') }],
    ['ListOffsets', 'Describe Topic', 11, { replicaId: -1, topics: threeBy('name') }],
    ['OffsetForLeaderEpoch', 'Describe Topic', 4, { topics: threeBy('topic') }],
    ['DeleteRecords', 'Delete Topic', 2, { topics: threeBy('name') }],
    ['DescribeProducers', 'Read Topic', 0, { topics: threeBy('name') }],
    ['DescribeConfigs', 'DescribeConfigs Topic', 4, { resources }],
  ];
  for (const [api, grant, version, body] of cases) {
    deepEqual(errorsOf(node.client(grant).ask(api, body, version)).slice(-3), ['NONE', TOPIC, TOPIC], api);
  }
  equal(endOf('secret'), 0);
});

test('a topic id gives no access, and reveals no name', () => {
  const client = node.client('All Topic');
  const topicData = threeBy('name', { partitionData: [{ records }] });
  const expected = ['NONE', TOPIC, 'UNKNOWN_TOPIC_ID'];
  deepEqual(errorsOf(client.ask('Produce', { acks: 1, topicData })), expected);
  deepEqual(errorsOf(client.ask('Fetch', { topics: threeBy('topic') })).slice(1), expected);
  const metadata = client.ask('Metadata', { topics: threeBy('name') });
  deepEqual(errorsOf(metadata['topics']).slice(1), expected);
  deepEqual(valuesOf(metadata, 'name'), ['orders', null, null]);
});

test('a transactional batch needs the right to its transactional id, whatever the request says', () => {
  const transactional = encodeBatch([{ number: 1, patternBytes: 1 }], 0, {
    producerId: 5,
    producerEpoch: 0,
    sequence: 0,
  });
  const view = new DataView(transactional.buffer);
  view.setInt16(ATTRIBUTES_AT, TRANSACTIONAL_BIT);
  view.setUint32(CRC_AT, computeCrc(transactional, 0, transactional.length, simKernels));
  const topicData = [{ partitionData: [{ records }] }, { name: 'secret', partitionData: [{ records: transactional }] }];
  const writer = node.client('Write Topic *');
  const before = endOf('orders');
  for (const transactionalId of [null, NAMES.TransactionalId]) {
    deepEqual(errorsOf(writer.ask('Produce', { transactionalId, acks: 1, topicData })), [TRANSACTION, TRANSACTION]);
  }
  equal(endOf('orders'), before);
  const mover = node.client('Write Topic', 'Write TransactionalId');
  deepEqual(errorsOf(mover.ask('Produce', { acks: 1, topicData })), ['NONE', TOPIC]);
});

test('an idempotent producer that may write one topic needs no IdempotentWrite', () => {
  const init = (client: Client): string[] => errorsOf(client.ask('InitProducerId', { transactionalId: null }));
  deepEqual(init(node.client('Write Topic')), ['NONE']);
  deepEqual(init(node.client('IdempotentWrite Cluster')), ['NONE']);
  deepEqual(init(node.client('Read Topic')), [CLUSTER]);
});

test('a replica id needs ClusterAction, and a broker needs nothing else', () => {
  const asFollower = { replicaId: 2, replicaState: { replicaId: 2 } };
  const reader = node.client('All Topic');
  for (const version of [12, 18]) deepEqual(rejectionsOf(reader.ask('Fetch', asFollower, version)), [TOPIC]);
  const broker = node.client('ClusterAction Cluster');
  // Node 2 is no replica, which a client learns only with the permission.
  deepEqual(rejectionsOf(broker.ask('Fetch', asFollower)), ['NOT_LEADER_OR_FOLLOWER']);
  deepEqual(rejectionsOf(broker.ask('Fetch', { replicaState: { replicaId: -2 } })), []);
  deepEqual(rejectionsOf(broker.ask('ListOffsets', { replicaId: 2 })), []);
  deepEqual(rejectionsOf(broker.ask('OffsetForLeaderEpoch')), []);
  deepEqual(rejectionsOf(broker.ask('Fetch')), [TOPIC]);
  deepEqual(rejectionsOf(node.client().ask('Fetch', { replicaState: { replicaId: -2 } })), [TOPIC]);
  deepEqual(rejectionsOf(node.client().ask('ListOffsets', { replicaId: 2 })), [TOPIC]);
});

test('an administrator may write markers, but may not list the controllers without Alter', () => {
  deepEqual(rejectionsOf(node.client('Alter Cluster').ask('WriteTxnMarkers')), []);
  const describe = (grant: Grant) => node.client(grant).ask('DescribeCluster', { endpointType: 2 }, 2, controllerPort);
  deepEqual([errorsOf(describe('Describe Cluster')), errorsOf(describe('Alter Cluster'))], [[CLUSTER], ['NONE']]);
});

test('offsets are committed, fetched and deleted only for the topics that are allowed', () => {
  const groupId = 'mixed';
  const commit = (client: Client, committedOffset: number, version: number): string[] => {
    const topics = threeBy('name', { partitions: [{ committedOffset }] });
    return errorsOf(client.ask('OffsetCommit', { groupId, memberId: '', topics }, version));
  };
  const fetch = (client: Client, topics: object[] | null, version = 9) =>
    client.ask('OffsetFetch', { groups: [{ groupId, topics }] }, version);
  commit(admin, 5, 9);
  const client = node.client('All Group mixed', 'Read Topic');
  deepEqual(commit(client, 6, 2), [TOPIC, TOPIC, 'NONE']);
  deepEqual(commit(client, 7, 10), [TOPIC, 'UNKNOWN_TOPIC_ID', 'NONE']);
  deepEqual(valuesOf(fetch(admin, null), 'committedOffset'), [7, 5]);
  deepEqual(valuesOf(fetch(client, null), 'name', 'committedOffset'), ['orders', 7]);
  for (const [version, ofAbsent] of [
    [9, TOPIC],
    [10, 'UNKNOWN_TOPIC_ID'],
  ] as const) {
    const [group] = fetch(client, threeBy('name'), version)['groups'] as [{ topics: unknown }];
    deepEqual(
      [errorsOf(group.topics), valuesOf(group, 'committedOffset')],
      [
        ['NONE', TOPIC, ofAbsent],
        [7, -1, -1],
      ],
    );
  }
  deepEqual(errorsOf(client.ask('OffsetDelete', { groupId, topics: threeBy('name') })), ['NONE', TOPIC, TOPIC, 'NONE']);
  deepEqual(valuesOf(fetch(admin, null), 'name', 'committedOffset'), ['secret', 5]);
});

test('a transaction takes in only what its producer may use, and shows only what the asker may describe', () => {
  const transactionalId = 'mixed';
  const client = node.client('Write TransactionalId mixed', 'All Topic', 'Read Group', 'Read Group mixed');
  const { producerId, producerEpoch } = client.ask('InitProducerId', { transactionalId, transactionTimeoutMs: 60_000 });
  const producer = { transactionalId, producerId, producerEpoch };
  const add = (by: Client, v3AndBelowTopics: object[]): string[] => {
    const ids = { v3AndBelowTransactionalId: transactionalId, v3AndBelowProducerId: producerId };
    const body = { ...ids, v3AndBelowProducerEpoch: producerEpoch, v3AndBelowTopics };
    return errorsOf(by.ask('AddPartitionsToTxn', body, 3)).slice(1);
  };
  const topicsFor = (asker: Client): unknown[] =>
    valuesOf(asker.ask('DescribeTransactions', { transactionalIds: [transactionalId] }), 'topic');
  const partitions = [0, 1];
  deepEqual(add(client, [{ partitions }, { name: 'secret' }, { name: 'absent' }]), [
    'OPERATION_NOT_ATTEMPTED',
    'UNKNOWN_TOPIC_OR_PARTITION',
    TOPIC,
    TOPIC,
  ]);
  deepEqual(topicsFor(admin), []);
  deepEqual(add(admin, [{ name: 'orders' }, { name: 'secret' }]), ['NONE', 'NONE']);
  deepEqual([topicsFor(admin), topicsFor(client)], [['orders', 'secret'], ['orders']]);
  for (const api of ['AddOffsetsToTxn', 'TxnOffsetCommit'] as const) {
    deepEqual(errorsOf(client.ask(api, { ...producer, groupId: 'other' })), [GROUP]);
  }
  deepEqual(errorsOf(client.ask('TxnOffsetCommit', { ...producer, groupId: 'mixed', topics: threeBy('name') }, 5)), [
    TOPIC,
    TOPIC,
    'NONE',
  ]);
});

test('lists leave out what the client may not describe, and log no denial', () => {
  for (const name of ['mine', 'theirs']) {
    admin.ask('OffsetCommit', { groupId: name, memberId: '' });
    admin.ask('InitProducerId', { transactionalId: name, transactionTimeoutMs: 1000 });
  }
  const client = node.client('Describe Topic', 'Describe Group mine', 'Describe TransactionalId mine');
  const groupsFor = (asker: Client) =>
    valuesOf(asker.ask('ListGroups', { statesFilter: [], typesFilter: [] }), 'groupId');
  deepEqual(groupsFor(client), ['mine']);
  ok(groupsFor(node.client('Describe Cluster')).includes('theirs'));
  const transactions = client.ask('ListTransactions', {
    stateFilters: [],
    producerIdFilters: [],
    transactionalIdPattern: null,
  });
  deepEqual(valuesOf(transactions, 'transactionalId'), ['mine']);
  deepEqual(valuesOf(client.ask('Metadata', { topics: null }), 'name'), ['orders']);
  // The page is full after this topic, and a cursor would name the next one.
  const page = client.ask('DescribeTopicPartitions', { topics: [], cursor: null, responsePartitionLimit: 1 });
  deepEqual(valuesOf(page, 'name', 'nextCursor'), ['orders', null]);
  deepEqual(node.denialsOf(client), []);
});

test('a client that may write markers is not told that a producer with a hidden id has none', () => {
  const begun = admin.ask('InitProducerId', { transactionalId: 'hidden', transactionTimeoutMs: 1000 });
  const body = { stateFilters: [], producerIdFilters: valuesOf(begun, 'producerId'), transactionalIdPattern: null };
  const rejectionsWith = (...grants: Grant[]) => rejectionsOf(node.client(...grants).ask('ListTransactions', body));
  const operator = node.client('Alter Cluster');
  deepEqual(rejectionsOf(operator.ask('ListTransactions', body)), [TRANSACTION]);
  deepEqual(node.denialsOf(operator), ['Describe TransactionalId:hidden']);
  deepEqual(rejectionsWith('Alter Cluster', 'Describe TransactionalId hidden'), []);
  deepEqual(rejectionsWith('Describe Cluster'), []);
});

test('each group of a request is authorized alone', () => {
  const client = node.client('All Group mine');
  deepEqual(errorsOf(client.ask('DescribeGroups', { groups: ['theirs', 'mine'] })), [GROUP, 'NONE']);
  deepEqual(errorsOf(client.ask('FindCoordinator', { coordinatorKeys: ['theirs', 'mine'] })).slice(1), [GROUP, 'NONE']);
  deepEqual(rejectionsOf(client.ask('FindCoordinator', { keyType: 1, coordinatorKeys: ['mine'] })), [TRANSACTION]);
  deepEqual(errorsOf(client.ask('DeleteGroups', { groupsNames: ['theirs', 'mine'] })), [GROUP, 'NONE']);
  deepEqual(errorsOf(admin.ask('DescribeGroups', { groups: ['theirs', 'mine'] })), ['NONE', 'GROUP_ID_NOT_FOUND']);
});

test('the configs of brokers belong to the cluster, and those of groups to their group', () => {
  const resources = [
    { resourceType: configResourceType.broker, resourceName: '' },
    { resourceType: configResourceType.group, resourceName: NAMES.Group },
  ];
  const describe = (grant: Grant): string[] => errorsOf(node.client(grant).ask('DescribeConfigs', { resources }));
  deepEqual(describe('DescribeConfigs Cluster'), ['NONE', GROUP]);
  deepEqual(describe('DescribeConfigs Group'), [CLUSTER, 'NONE']);
});

test('authorized operations are those of the client, with the implied ones', () => {
  const { Read, Write, Describe, Alter } = Operation;
  const bits = (...operations: number[]): number[] => [operations.reduce((all, one) => all | (1 << one), 0)];
  const client = node.client('Write Topic', 'Read Group theirs', 'Alter Cluster');
  const asked = {
    ...REQUESTS.Metadata,
    includeTopicAuthorizedOperations: true,
    includeClusterAuthorizedOperations: true,
  };
  const metadata = client.ask('Metadata', asked, 10);
  deepEqual(valuesOf(metadata, 'topicAuthorizedOperations'), bits(Write, Describe));
  deepEqual(valuesOf(metadata, 'clusterAuthorizedOperations'), bits(Alter, Describe));
  deepEqual(
    valuesOf(client.ask('DescribeTopicPartitions', { cursor: null }), 'topicAuthorizedOperations'),
    bits(Write, Describe),
  );
  const groups = client.ask('DescribeGroups', { groups: ['theirs'], includeAuthorizedOperations: true });
  deepEqual(valuesOf(groups, 'authorizedOperations'), bits(Read, Describe));
  const cluster = node.client('Create Cluster').ask('DescribeCluster', asked);
  deepEqual(valuesOf(cluster, 'errorCode', 'clusterAuthorizedOperations'), [0, 0]);
});

test('a topic is created on first use only for a client that may describe and create it', () => {
  const cases: [string, Grant[], string][] = [
    ['hidden', ['Create Cluster'], TOPIC],
    ['written', ['Write Topic written'], TOPIC],
    ['by-topic', ['Describe Topic by-topic', 'Create Topic by-topic'], 'UNKNOWN_TOPIC_OR_PARTITION'],
    ['by-cluster', ['Describe Topic by-cluster', 'Create Cluster'], 'UNKNOWN_TOPIC_OR_PARTITION'],
  ];
  for (const [name, grants, error] of cases) {
    const response = node.client(...grants).ask('Metadata', { topics: [{ name }], allowAutoTopicCreation: true }, 9);
    deepEqual(rejectionsOf(response), [error], name);
  }
  node.world.runFor(1000);
  const existing = valuesOf(admin.ask('Metadata', { topics: null }), 'name');
  deepEqual(
    cases.map(([name]) => existing.includes(name)),
    [false, false, true, true],
  );
});
