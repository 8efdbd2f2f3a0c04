import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { AdminError } from '../../src/admin/admin_error.ts';
import { ClusterClient } from '../../src/admin/cluster_client.ts';
import { abortHanging, findHanging } from '../../src/admin/hanging_transactions.ts';
import { checkLoaded } from '../../src/admin/transactions.ts';
import { coordinatorPartition } from '../../src/protocol/coordinator_partition.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import type { Message } from '../../src/protocol/schema_language.ts';
import { Operation } from '../../src/security/authorizer/operations.ts';

/**
 * Broker 1 leads `t-0` and lists the transactions in `known`, and broker 2 is down.
 *
 * @param starts where the open transaction of `t-0` starts, at each look
 * @param errorCode the response to a question about a transactional id
 * @param ownView the coordinator in the metadata of the brokers 1 and 2
 * @param followerView the coordinator in the metadata of its follower, broker 3
 * @param allowAlter the brokers at which the user may alter the cluster
 */
function clusterOf(
  coordinator: number,
  starts = [5, 5],
  errorCode: number = ErrorCode.NOT_COORDINATOR,
  {
    ownView = coordinator,
    known = [] as object[],
    followerView = coordinator,
    writes = [0, 0],
    allowAlter = [1, 3],
  } = {},
): ClusterClient {
  const responses: Record<string, (nodeId: number) => object> = {
    DescribeClusterRequest: (nodeId) => ({
      clusterAuthorizedOperations: allowAlter.includes(nodeId) ? 1 << Operation.Alter : 0,
      brokers: [1, 2].map((brokerId) => ({ brokerId, host: 'host.example', port: 1, isFenced: brokerId === 2 })),
    }),
    MetadataRequest: (nodeId) => ({
      topics: [{ partitions: [{ leaderId: nodeId === 3 ? followerView : ownView, replicaNodes: [], isrNodes: [] }] }],
    }),
    ListTransactionsRequest: () => ({ transactionStates: known }),
    DescribeTransactionsRequest: () => ({
      transactionStates: (known.length > 0 ? known : [{}]).map((one) => ({ errorCode, ...one })),
    }),
    WriteTxnMarkersRequest: () => ({
      markers: [{ topics: [{ partitions: [{ errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED }] }] }],
    }),
    DescribeProducersRequest: () => {
      const activeProducers = [
        { producerId: 7n, producerEpoch: 3, lastTimestamp: writes.shift(), currentTxnStartOffset: starts.shift() },
      ];
      return { topics: [{ name: 't', partitions: [{ partitionIndex: 0, errorCode: 0, activeProducers }] }] };
    },
  };
  const ask = (nodeId: number, { request }: { request: Message }) =>
    Promise.resolve({ errorCode: 0, ...responses[request.name]!(nodeId) });
  const metadata = ([name]: string[]) => {
    const partitions = [
      { partitionIndex: 0, leaderId: name === 't' ? 1 : coordinator, replicaNodes: [], isrNodes: [3] },
    ];
    return Promise.resolve({ topics: [{ name, errorCode: 0, partitions }] });
  };
  const askAny = (api: { request: Message }) => ask(1, api);
  const versionsOf = () => ({ isMillrace: true });
  const parts = {
    options: { clock: { wallMs: () => 0, monotonicMs: () => 0 } },
    learn() {},
    metadata,
    ask,
    askAny,
    versionsOf,
  };
  return Object.setPrototypeOf(parts, ClusterClient.prototype) as ClusterClient;
}

test('nothing is said to hang, or aborted, while a coordinator is missing', async () => {
  equal((await findHanging(clusterOf(1), { topic: 't' })).total, 1);
  for (const [coordinator, why] of [
    [2, /cannot tell.* is down/],
    [-1, /cannot tell.* no leader/],
  ] as const) {
    await rejects(findHanging(clusterOf(coordinator), { topic: 't' }), why);
    await rejects(abortHanging(clusterOf(coordinator), { topic: 't', partition: 0, startOffset: 5 }), why);
  }
});

test('nothing is said to hang, or aborted, for a user from whom the coordinators hide ids', async () => {
  const hiding = () => clusterOf(1, [5, 5], ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
  await rejects(findHanging(hiding(), { topic: 't' }), { kind: 'denied' });
  await rejects(abortHanging(hiding(), { topic: 't', partition: 0, startOffset: 5 }), { kind: 'denied' });
});

test('a denied marker names the permission', async () => {
  await rejects(abortHanging(clusterOf(1), { topic: 't', partition: 0, startOffset: 5 }), /Alter on the cluster/);
});

test('nothing is said to hang, or aborted, while a coordinator has not heard of its election', async () => {
  const behind = () => clusterOf(1, [5, 5], ErrorCode.NOT_COORDINATOR, { ownView: 2 });
  await rejects(findHanging(behind(), { topic: 't' }), /cannot tell/);
  await rejects(abortHanging(behind(), { topic: 't', partition: 0, startOffset: 5 }), /cannot tell/);
});

test('nothing is said to hang, or aborted, while a coordinator has not heard of its successor', async () => {
  const cutOff = () => clusterOf(1, [5, 5], ErrorCode.NOT_COORDINATOR, { followerView: 3 });
  await rejects(findHanging(cutOff(), { topic: 't' }), /cannot tell/);
  await rejects(abortHanging(cutOff(), { topic: 't', partition: 0, startOffset: 5 }), /cannot tell/);
});

test('nothing is said to hang, or aborted, while a new coordinator of Apache Kafka has not begun to load', async () => {
  const kafka = (errorCode: number) =>
    Object.assign(clusterOf(1, [5, 5], errorCode), { versionsOf: () => ({ isMillrace: false }) });
  const elected = () => kafka(ErrorCode.NOT_COORDINATOR);
  await rejects(findHanging(elected(), { topic: 't' }), /cannot tell.* not have loaded/);
  await rejects(
    abortHanging(elected(), { topic: 't', partition: 0, startOffset: 5 }),
    /cannot abort.* not have loaded/,
  );
  equal((await findHanging(kafka(ErrorCode.TRANSACTIONAL_ID_NOT_FOUND), { topic: 't' })).total, 1);
});

test('a coordinator of Apache Kafka is asked about each partition that it leads', async () => {
  for (const length of [1, 31, 50, 961]) {
    const leaders = Array.from({ length }, (_, partition) => partition % 3);
    const asked: number[] = [];
    const ask = (nodeId: number, _: unknown, { transactionalIds }: { transactionalIds: string[] }) => {
      for (const id of transactionalIds) asked[coordinatorPartition(id, length)] = nodeId;
      return { transactionStates: [] };
    };
    await checkLoaded({ ask, versionsOf: () => ({ isMillrace: false }) } as unknown as ClusterClient, leaders);
    deepEqual(asked, leaders);
  }
});

test('nothing is aborted if a coordinator is alone in sync, and the leader of the records knows another', async () => {
  const cutOff = clusterOf(3, [5, 5], ErrorCode.NOT_COORDINATOR, { ownView: 2 });
  await rejects(abortHanging(cutOff, { topic: 't', partition: 0, startOffset: 5 }), /cannot tell/);
});

test('nothing is said to hang, or aborted, for a user who cannot see who the coordinators are', async () => {
  const hidden = { topics: [{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, partitions: [] }] };
  const hiding = (): ClusterClient =>
    Object.assign(clusterOf(1), {
      metadata: (names: string[]) => (names[0] === 't' ? clusterOf(1).metadata(names) : hidden),
      askAny: () => ({ errorCode: 0, brokers: [{ brokerId: 1 }], transactionStates: [{ errorCode: 0 }] }),
    });
  await rejects(findHanging(hiding(), { topic: 't' }), /describe the topic __tr/);
  await rejects(
    abortHanging(hiding(), { topic: 't', partition: 0, startOffset: 5 }),
    /describe the topic __tr.*transactional id '\*'.*Alter on the cluster/,
  );
});

test("nothing is aborted while a coordinator has not heard of the user's rights", async () => {
  const hidden = { topics: [{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }] };
  const hidesTopic = Object.assign(clusterOf(1), {
    metadataAt: (nodeId: number, names: string[]) =>
      names[0] === 't' ? hidden : clusterOf(1).metadataAt(nodeId, names),
  });
  const hidesIds = Object.assign(clusterOf(1, [5, 5], ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED), {
    askAny: () => ({ errorCode: 0, brokers: [{ brokerId: 1 }], transactionStates: [{ errorCode: 0 }] }),
  });
  const hidesOwner = clusterOf(3, [5, 5], ErrorCode.NOT_COORDINATOR, { allowAlter: [1] });
  // No broker states the rights of a user who has only ClusterAction, although the leader would accept its marker.
  const hidesRights = clusterOf(3, [5, 5], ErrorCode.NOT_COORDINATOR, { allowAlter: [] });
  for (const cluster of [hidesTopic, hidesIds, hidesOwner, hidesRights]) {
    await rejects(abortHanging(cluster, { topic: 't', partition: 0, startOffset: 5 }), /may have old ACLs/);
  }
});

test("the search needs no right to read the coordinators' log", async () => {
  const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }];
  const name = '__transaction_state';
  const cluster = Object.assign(clusterOf(1), { ask: () => ({ topics: [{ name, partitions }] }) });
  deepEqual(await findHanging(cluster, { among: [name] }), { items: [], total: 0, missing: [], unreadableTopics: [] });
});

test('a search goes on after a topic that the user may not read, unless it is for that topic', async () => {
  const denied = { name: 'u', partitions: [{ partitionIndex: 0, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }] };
  const withDenial = (): ClusterClient => {
    const cluster = clusterOf(1, [5, 5], ErrorCode.TRANSACTIONAL_ID_NOT_FOUND);
    const ask = cluster.ask.bind(cluster) as (...all: unknown[]) => Promise<{ topics: object[] }>;
    let isFirst = true;
    return Object.assign(cluster, {
      async ask(nodeId: number, api: { request: Message }, request: object) {
        const response = await ask(nodeId, api, request);
        if (api.request.name !== 'DescribeProducersRequest' || !isFirst) return response;
        isFirst = false;
        return { topics: [denied, ...response.topics] };
      },
    });
  };
  const { items, unreadableTopics } = await findHanging(withDenial(), { among: ['t'] });
  deepEqual([items.map(({ topic }) => topic), unreadableTopics], [['t'], ['u']]);
  await rejects(findHanging(withDenial(), { topic: 't' }), /u-0: This needs the permission Read/);
});

test('a transaction hangs if its coordinator is in another one of the same producer', async () => {
  for (const [transactionState, producerEpoch, hanging] of [
    ['Ongoing', 2, 1],
    ['Ongoing', 3, 0],
    ['Ongoing', 4, 1],
    ['PrepareCommit', 2, 1],
    ['PrepareCommit', 3, 0],
    ['PrepareCommit', 4, 0],
  ] as const) {
    const topics = [{ topic: 't', partitions: [0] }];
    const known = [{ transactionalId: 'a', producerId: 7n, producerEpoch, transactionState, topics }];
    const { total } = await findHanging(clusterOf(1, [5, 5], ErrorCode.NONE, { known }), { topic: 't' });
    equal(total, hanging, `${transactionState} in epoch ${producerEpoch}`);
  }
});

test('nothing is aborted if the producer writes again during the check', async () => {
  const writing = clusterOf(1, [5, 5], ErrorCode.NOT_COORDINATOR, { writes: [0, 1] });
  await rejects(abortHanging(writing, { topic: 't', partition: 0, startOffset: 5 }), /written again/);
});

test('an outdated report of an id does not hide its open transaction', async () => {
  const producer = { transactionalId: 'a', producerId: 7n, producerEpoch: 3 };
  const known = [
    { ...producer, transactionState: 'Ongoing', topics: [{ topic: 't', partitions: [0] }] },
    { ...producer, transactionState: 'CompleteCommit', topics: [] },
  ];
  equal((await findHanging(clusterOf(1, [5, 5], ErrorCode.NONE, { known }), { topic: 't' })).total, 0);
});

test('a transaction that ends during the search does not hang', async () => {
  equal((await findHanging(clusterOf(1, [5, 9]), { topic: 't' })).total, 0);
  await rejects(
    abortHanging(clusterOf(1, [5, 9]), { topic: 't', partition: 0, startOffset: 5 }),
    /no open transaction/,
  );
});

test('a transaction does not hang if only a former leader lacks its marker', async () => {
  const [former, present] = [clusterOf(1), clusterOf(1, [-1])];
  const leaders = [1, 3];
  const cluster = Object.assign(clusterOf(1), {
    ask: (...request: Parameters<ClusterClient['ask']>) => (request[0] === 1 ? former : present).ask(...request),
    async metadata(names: string[]) {
      const response = await former.metadata(names);
      if (names[0] === 't') Object.assign(response.topics[0]!.partitions[0]!, { leaderId: leaders.shift() });
      return response;
    },
  });
  equal((await findHanging(cluster, { topic: 't' })).total, 0);
});

test('a search waits a moment for the leader of a new partition', async () => {
  let errorCode: number = ErrorCode.NOT_LEADER_OR_FOLLOWER;
  const cluster = Object.assign(clusterOf(1), {
    pause: () => (errorCode = ErrorCode.NONE),
    ask: () => ({ topics: [{ name: 't', partitions: [{ partitionIndex: 0, errorCode, activeProducers: [] }] }] }),
  });
  deepEqual((await findHanging(cluster, { topic: 't' })).missing, []);
});

test('hanging transactions are sorted by number, so the one that holds up a partition comes first', async () => {
  const cluster = clusterOf(1);
  const ask = cluster.ask.bind(cluster);
  const activeProducers = [10, 9].map((at) => ({
    producerId: BigInt(at),
    lastTimestamp: 0,
    currentTxnStartOffset: at,
  }));
  const partitions = [10, 0, 2].map((partitionIndex) => ({ partitionIndex, errorCode: 0, activeProducers }));
  const asking: typeof ask = (nodeId, api, body) =>
    api.request.name === 'DescribeProducersRequest'
      ? Promise.resolve({ topics: [{ name: 't', partitions }] } as never)
      : ask(nodeId, api, body);
  const { items } = await findHanging(Object.assign(cluster, { ask: asking }), { topic: 't' });
  deepEqual(
    items.map(({ partition, startOffset }) => `${partition}:${startOffset}`),
    ['0:9', '0:10', '2:9', '2:10', '10:9', '10:10'],
  );
});

test("a follower of the coordinators' log that cannot be asked is named, with the reason", async () => {
  const cluster = clusterOf(1);
  const metadataAt = cluster.metadataAt.bind(cluster);
  cluster.metadataAt = (nodeId, names) =>
    nodeId === 3 ? Promise.reject(new AdminError('unavailable', 'broker 3 is Kafka')) : metadataAt(nodeId, names);
  await rejects(findHanging(cluster, { topic: 't' }), /cannot tell which transactions hang: broker 3 is Kafka/);
});
