import { deepEqual, match, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { AdminError } from '../../src/admin/admin_error.ts';
import { ClusterClient } from '../../src/admin/cluster_client.ts';
import { checkHealth } from '../../src/admin/cluster_health.ts';
import { describeQuorum } from '../../src/admin/quorum.ts';
import { listTopics } from '../../src/admin/topics.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';

test('a quorum without a leader is called that, a failed directory is named once, and hidden topics are unchecked', async () => {
  // One response has the fields of all APIs that are asked.
  const ask = () =>
    Promise.resolve({
      errorCode: 0,
      brokers: [{ brokerId: 1, isFenced: false }],
      results: [{ logDir: '/b', errorCode: ErrorCode.KAFKA_STORAGE_ERROR, topics: [] }],
      ailments: ['has a full log directory', 'has a failed log directory'],
      topics: [{ partitions: [{ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }] }],
      stalls: [{ kind: 'coordinator-retention', message: 'groups will lose their offsets' }],
    });
  const methods = {
    ask,
    askAny: async () => ({ ...(await ask()), results: [] }),
    learn: () => {},
    metadata: (names: string[] | null) =>
      Promise.resolve({ topics: names ? [{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }] : [] }),
    versionsOf: () => Promise.resolve({ highest: () => 0, lists: () => true }),
  };
  const { problems, unchecked, warnings } = await checkHealth(
    Object.setPrototypeOf(methods, ClusterClient.prototype) as ClusterClient,
  );
  deepEqual(unchecked, ['all topics']);
  deepEqual(warnings, ['on broker 1, groups will lose their offsets']);
  deepEqual(problems, [
    'the quorum of controllers has no leader; more than half of the voting controllers must run and reach each other',
    '/b of broker 1 has failed (KAFKA_STORAGE_ERROR)',
    'broker 1 has a full log directory',
  ]);
});

/** Only broker 1 knows that its log of `t-0` is offline. */
function clusterWithOfflineLog(replicaNodes: number[]): ClusterClient {
  const view = (leaderId: number, offlineReplicas: number[]) => {
    const partitions = [{ partitionIndex: 0, leaderId, replicaNodes, isrNodes: replicaNodes, offlineReplicas }];
    return Promise.resolve({ topics: [{ name: 't', errorCode: 0, partitions }] });
  };
  const topics = [{ partitions: [{ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }] }];
  const methods = {
    askAny: () => Promise.resolve({ errorCode: 0, brokers: [], results: [], resources: [], topics }),
    metadata: () => view(1, []),
    metadataAt: (nodeId: number) => (nodeId === 1 ? view(-1, [1]) : view(1, [])),
    fork: () => methods,
    pause: () => new Promise(() => {}),
    [Symbol.dispose]() {},
  };
  return Object.setPrototypeOf(methods, ClusterClient.prototype) as ClusterClient;
}

test('an offline log that counts as in sync is a problem', async () => {
  const { problems } = await checkHealth(clusterWithOfflineLog([1, 2]));
  deepEqual(problems.at(-1), 'offline logs that count as in sync: t-0');
});

test('the description of a quorum says that it has no leader', async () => {
  await rejects(describeQuorum(clusterWithOfflineLog([1])), /the quorum of controllers has no leader/);
});

test('a list of topics counts a lone offline log', async () => {
  deepEqual((await listTopics(clusterWithOfflineLog([1])))[0]!.offline, 1);
});

test('a broker that does not say whether its logs are offline is a problem', async () => {
  const topics = [{ partitions: [{ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }] }];
  const ask = () => Promise.resolve({ errorCode: 0, brokers: [{ brokerId: 1 }], results: [], resources: [], topics });
  const metadataAt = () => Promise.reject(new AdminError('unavailable', 'broker 1 is silent'));
  const cluster = Object.assign(clusterWithOfflineLog([1]), { ask, askAny: ask, learn() {}, metadataAt });
  deepEqual((await checkHealth(cluster)).problems[0], 'broker 1 is silent');
});

test('a broker is asked once for its offline logs, and a lone one has no leader', async ({ mock }) => {
  const cluster = clusterWithOfflineLog([1]);
  deepEqual((await checkHealth(cluster)).problems.slice(1), ['no leader: t-0']);
  const asked = mock.method(cluster, 'metadataAt', () => cluster.metadata(null));
  await checkHealth(cluster);
  deepEqual(asked.mock.callCount(), 1);
});

test('a broker that denies or drops a question is a problem, and hides no directory of another', async () => {
  const healthWith = (denying: number[], silent?: number) => {
    const topics = [{ partitions: [{ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }] }];
    const brokers = [{ brokerId: 1 }, { brokerId: 2 }];
    const results = [{ logDir: '/b', errorCode: ErrorCode.KAFKA_STORAGE_ERROR, topics: [] }];
    const cluster = Object.assign(clusterWithOfflineLog([1]), {
      learn() {},
      askAny: () => ({ errorCode: 0, brokers, results: [], resources: [], topics }),
      ask: (id: number) => ({
        errorCode: denying.includes(id) ? ErrorCode.CLUSTER_AUTHORIZATION_FAILED : 0,
        results,
        ailments: [],
        topics,
      }),
      versionsOf: (id: number) =>
        id === silent ? Promise.reject(new AdminError('unavailable', 'it is silent')) : { highest: () => 0 },
    });
    return checkHealth(cluster);
  };
  match(String((await healthWith([2])).problems), /^broker 2.*old ACLs.*of broker 1 has failed/);
  deepEqual((await healthWith([1, 2])).unchecked, ['the log directories']);
  deepEqual((await healthWith([], 2)).problems[0], 'it is silent');
});

test('a hidden min.insync.replicas is unchecked while a replica is out of sync', async () => {
  const partitions = [{ partitionIndex: 0, leaderId: 1, replicaNodes: [1, 2], isrNodes: [1], offlineReplicas: [] }];
  const metadata = () => Promise.resolve({ topics: [{ name: 't', errorCode: 0, partitions }] });
  const cluster = Object.assign(clusterWithOfflineLog([1]), { metadata, metadataAt: metadata });
  deepEqual((await checkHealth(cluster)).unchecked, ['min.insync.replicas']);
});

test('the min.insync.replicas of the leader counts', async () => {
  const partitions = [{ partitionIndex: 0, leaderId: 1, replicaNodes: [1, 2], isrNodes: [1], offlineReplicas: [] }];
  const metadata = () => Promise.resolve({ topics: [{ name: 't', errorCode: 0, partitions }] });
  const topics = [{ partitions: [{ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }] }];
  const telling = (value: string) => () => {
    const results = [{ errorCode: 0, resourceName: 't', configs: [{ name: 'min.insync.replicas', value }] }];
    return Promise.resolve({ errorCode: 0, brokers: [], resources: [], results, topics });
  };
  const methods = { metadata, metadataAt: metadata, askAny: telling('1'), ask: telling('2') };
  deepEqual((await checkHealth(Object.assign(clusterWithOfflineLog([1]), methods))).underMinIsr.length, 1);
});

test('a list of topics does not count an offline partition as under-replicated', async () => {
  const partitions = [
    { partitionIndex: 0, leaderId: -1, replicaNodes: [2], isrNodes: [], offlineReplicas: [] },
    { partitionIndex: 1, leaderId: 1, replicaNodes: [1, 2], isrNodes: [1], offlineReplicas: [] },
  ];
  const metadata = () => Promise.resolve({ topics: [{ name: 't', errorCode: 0, partitions }] });
  const askAny = () => Promise.resolve({ errorCode: 0, topics: [] });
  const methods = { metadata, metadataAt: metadata, askAny, options: {} };
  const [row] = await listTopics(Object.assign(clusterWithOfflineLog([1]), methods));
  deepEqual([row!.underReplicated, row!.offline], [1, 1]);
});

test('a leader of __transaction_state that serves no transactions, or cannot store them, gets a warning', async () => {
  const healthWith = (name: string, servesTransactions: boolean, stalls: { kind: string; message: string }[] = []) => {
    const partitions = [{ partitionIndex: 0, leaderId: 1, replicaNodes: [1], isrNodes: [1], offlineReplicas: [] }];
    const metadata = () => Promise.resolve({ topics: [{ name, errorCode: 0, partitions }] });
    const topics = [{ partitions: [{ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }] }];
    const results = [{ logDir: '/a', errorCode: 0, topics: [] }];
    const own = { ailments: [], stalls };
    const ask = () =>
      Promise.resolve({ errorCode: 0, brokers: [{ brokerId: 1 }], results, resources: [], topics, ...own });
    const versionsOf = () => Promise.resolve({ highest: () => 0, lists: () => servesTransactions });
    const askAny = async () => ({ ...(await ask()), results: [] });
    const methods = { ask, askAny, learn() {}, metadata, metadataAt: metadata, versionsOf };
    return checkHealth(Object.assign(clusterWithOfflineLog([1]), methods));
  };
  const [older, newer] = [
    await healthWith('__transaction_state', false),
    await healthWith('__transaction_state', true),
  ];
  match(String(older.warnings), /^broker 1 leads a part of __transaction_state, but serves no transactions/);
  deepEqual(older.problems, newer.problems);
  deepEqual(newer.warnings, []);
  deepEqual((await healthWith('t', false)).warnings, []);
  const cause = 'a transaction cannot end: raise max.message.bytes of __transaction_state again';
  const withoutKinds = [cause, 'a consumer is slow', cause].map((message) => ({ kind: '', message }));
  const limited = await healthWith('__transaction_state', true, withoutKinds);
  deepEqual([limited.warnings, limited.problems], [[`on broker 1, ${cause}`], newer.problems]);
  const reworded = await healthWith('__transaction_state', true, [
    { kind: 'transaction-too-large', message: 'it is too large' },
    { kind: 'other', message: cause },
    { kind: 'of-a-newer-version', message: cause },
  ]);
  deepEqual(reworded.warnings, ['on broker 1, it is too large']);
  const deleting = await healthWith('__consumer_offsets', true, [
    { kind: 'coordinator-retention', message: 'offsets go' },
  ]);
  deepEqual(deleting.warnings, ['on broker 1, offsets go']);
  deepEqual((await healthWith('__consumer_offsets', false)).warnings, []);
});
