import { deepEqual, match, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterClient } from '../../src/admin/cluster_client.ts';
import { planReset } from '../../src/admin/group_reset.ts';
import type { ResetRequest } from '../../src/admin/shapes/groups.ts';
import { ApiKey } from '../../src/protocol/api_keys.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import type { Message } from '../../src/protocol/schema_language.ts';

const CURRENT_EPOCH = 4;

/** Returns a cluster with a log from 0 to 400, in which the epochs before the current one end at 100. */
function clusterOf(committed: bigint, leaderEpoch: number, topic = 't'): ClusterClient {
  const response = (fields: object) => ({
    brokers: [],
    topics: [
      {
        name: topic,
        topic,
        errorCode: 0,
        partitions: [{ partition: 0, partitionIndex: 0, errorCode: 0, ...fields }],
      },
    ],
  });
  const offsets = { errorCode: 0, ...response({ committed, leaderEpoch }) };
  const bounds = [0, 400];
  const responses: Record<string, () => object> = {
    OffsetFetchRequest: () => ({ groups: ['g', 'other'].map((groupId) => ({ groupId, ...offsets })) }),
    MetadataRequest: () => response({ leaderId: 1, replicaNodes: [1], isrNodes: [1] }),
    DescribeAclsRequest: () => ({ errorCode: 0, resources: [] }),
    ListOffsetsRequest: () => response({ offset: bounds.shift(), timestamp: -1 }),
    OffsetForLeaderEpochRequest: () => response({ leaderEpoch, endOffset: leaderEpoch < CURRENT_EPOCH ? 100 : 400 }),
  };
  const parts = {
    options: {},
    learn() {},
    fork: (): unknown => parts,
    [Symbol.dispose]() {},
    pause: () => new Promise(() => {}),
    retrying: (work: () => unknown) => work(),
    versionsOf: () => ({ lists: () => false }),
    metadata: () => response({ leaderId: 1, leaderEpoch: CURRENT_EPOCH, replicaNodes: [1], isrNodes: [1] }),
    askAny: () => ({ errorCode: 0, resources: [], coordinators: [{ errorCode: 0, nodeId: 1 }] }),
    ask: (_: number, { request }: { request: Message }) =>
      Promise.resolve(responses[request.name]?.() ?? { groups: [] }),
  };
  return Object.setPrototypeOf(parts, ClusterClient.prototype) as ClusterClient;
}

async function plannedOffset(to: ResetRequest['to'], committed: bigint, leaderEpoch: number): Promise<number> {
  return (await planReset(clusterOf(committed, leaderEpoch), { id: 'g', to })).offsets[0]!.offset;
}

test('a copy or a shift does not skip the records that have replaced those which the group has read', async () => {
  const copy = { kind: 'group', id: 'other' } as const;
  const planned = await Promise.all([
    plannedOffset(copy, 150n, 3),
    plannedOffset({ kind: 'shift', by: -1 }, 150n, 3),
    plannedOffset(copy, 50n, 3),
    plannedOffset(copy, 150n, -1),
  ]);
  deepEqual(planned, [100, 99, 50, 150]);
});

test('a step back warns if it skips the records that have replaced those which the group has read', async () => {
  const warningsAt = async (offset: number) =>
    (await planReset(clusterOf(150n, 3), { id: 'g', to: { kind: 'offset', offset } })).warnings.length;
  deepEqual([await warningsAt(140), await warningsAt(100)], [1, 0]);
});

test('a shift warns of a commit beyond the end that no cut explains', async () => {
  const warningsIn = async (epoch: number) =>
    (await planReset(clusterOf(500n, epoch), { id: 'g', to: { kind: 'shift', by: 0 } })).warnings;
  for (const epoch of [-1, CURRENT_EPOCH]) match((await warningsIn(epoch)).join(), /commit is beyond the end/);
  deepEqual(await warningsIn(3), []);
});

test('a plan says that it replaces a commit of -2', async () => {
  const noteOf = async (committed: bigint) =>
    (await planReset(clusterOf(committed, -1), { id: 'g', to: { kind: 'shift', by: 0 } })).offsets[0]!.note;
  deepEqual([await noteOf(-2n), await noteOf(0n)], ['replaces -2, which stands for the start', null]);
});

test('a copy warns of the pending offsets of both groups', async () => {
  const cluster = clusterOf(20n, -1);
  const ask = cluster.ask.bind(cluster);
  const topics = [{ topic: 't', partitions: [{ partition: 0, errorCode: ErrorCode.UNSTABLE_OFFSET_COMMIT }] }];
  Object.assign(cluster, {
    ask: (...[nodeId, api, body]: Parameters<typeof ask>) =>
      'requireStable' in body ? { groups: [{ errorCode: 0, topics }] } : ask(nodeId, api, body),
  });
  const { warnings } = await planReset(cluster, { id: 'g', to: { kind: 'group', id: 'other' } });
  match(warnings.join(), /^group g has pending offsets in t-0,.*group other has pending offsets in t-0,/);
});

test('a plan warns if only the coordinator hides topics from the user', async () => {
  const request = { id: 'g', to: { kind: 'earliest' } } as const;
  const metadataAt = () => ({ topics: [{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, partitions: [] }] });
  deepEqual((await planReset(clusterOf(5n, -1), request)).warnings, []);
  deepEqual((await planReset(Object.assign(clusterOf(5n, -1), { metadataAt }), request)).warnings, [
    'this leaves out any offsets of group g in topics that you may not describe',
  ]);
});

test('a plan does not claim that a group has no offsets if they may be hidden', async () => {
  const request = { id: 'g', to: { kind: 'shift', by: 1 } } as const;
  const metadataAt = () => ({ topics: [{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, partitions: [] }] });
  await rejects(planReset(clusterOf(-1n, -1), request), /has no offsets$/);
  await rejects(planReset(Object.assign(clusterOf(-1n, -1), { metadataAt }), request), /that you may describe$/);
});

test('a plan for a streams group warns that the state of the application stays', async () => {
  const cluster = clusterOf(5n, -1);
  const original = cluster.ask.bind(cluster);
  const group = { groupId: 'g', errorCode: 0, groupState: 'Empty', members: [], topology: null };
  const ask: typeof original = (nodeId, api, body) =>
    api.request.name === 'StreamsGroupDescribeRequest'
      ? Promise.resolve({ groups: [group] } as never)
      : original(nodeId, api, body);
  Object.assign(cluster, { ask, versionsOf: () => ({ lists: (key: number) => key === ApiKey.StreamsGroupDescribe }) });
  match((await planReset(cluster, { id: 'g', to: { kind: 'earliest' } })).warnings.join(), /count again/);
});

test('a copy of the offsets of a streams application warns that its state is not copied', async () => {
  const plan = await planReset(clusterOf(5n, -1, 'other-counts-repartition'), {
    id: 'g',
    to: { kind: 'group', id: 'other' },
  });
  match(plan.warnings.join(), /starts with an empty state/);
});

test('a plan for a classic group that reads a repartition topic of its own warns of its state too', async () => {
  const cluster = clusterOf(5n, -1, 'g-counts-repartition');
  match((await planReset(cluster, { id: 'g', to: { kind: 'earliest' } })).warnings.join(), /count again/);
});

test('a plan warns if the user loses a right just before the offsets are fetched', async () => {
  const cluster = clusterOf(5n, -1);
  const original = cluster.ask.bind(cluster);
  const metadataAt = () => ({ topics: [{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, partitions: [] }] });
  cluster.ask = (nodeId, api, body) => {
    if (api.request.name === 'OffsetFetchRequest') Object.assign(cluster, { metadataAt });
    return original(nodeId, api, body);
  };
  match((await planReset(cluster, { id: 'g', to: { kind: 'earliest' } })).warnings.join(), /may not describe/);
});

test('a copy or a shift takes no commits from a coordinator that has not heard of the present topic', async () => {
  for (const view of [{ topicId: 'former' }, { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }]) {
    for (const to of [
      { kind: 'shift', by: 0 },
      { kind: 'group', id: 'other' },
    ] as const) {
      const cluster = clusterOf(20n, -1);
      const present = { ...(await cluster.metadata(['t'])).topics[0], topicId: 'new' };
      Object.assign(cluster, {
        askAny: () => ({ coordinators: [{ errorCode: 0, nodeId: 2 }] }),
        metadata: () => ({ brokers: [], topics: [present] }),
        metadataAt: (nodeId: number) => ({ topics: [nodeId === 2 ? { name: 't', ...view } : present] }),
      });
      await rejects(planReset(cluster, { id: 'g', to }), { kind: 'unavailable', message: /not all brokers know/ });
    }
  }
});

test('a copy or a shift takes no commits whose removal is not replicated yet', async () => {
  const cluster = clusterOf(20n, -1);
  const ask = cluster.ask.bind(cluster);
  const stalled = { groups: [{ errorCode: ErrorCode.NOT_COORDINATOR, topics: [] }] };
  Object.assign(cluster, {
    ask: (...[nodeId, api, body]: Parameters<typeof ask>) =>
      'requireStable' in body ? stalled : ask(nodeId, api, body),
  });
  await rejects(planReset(cluster, { id: 'g', to: { kind: 'group', id: 'other' } }), { kind: 'unavailable' });
  await rejects(planReset(cluster, { id: 'g', to: { kind: 'shift', by: 0 } }), { kind: 'unavailable' });
  await planReset(cluster, { id: 'g', to: { kind: 'earliest' } });
});

/** Plans a reset of t, with one retry. The first look-up gets the first view, and so on; the last view stays. */
async function plannedRows(views: [topicId: string, size: number][], ofCoordinator = views.at(-1)!): Promise<string[]> {
  const metadataOf = ([topicId, length]: [string, number]) => {
    const state = { errorCode: 0, leaderId: 1, replicaNodes: [1], isrNodes: [1], offset: 0 };
    const partitions = Array.from({ length }, (_, partitionIndex) => ({ partitionIndex, ...state }));
    return { brokers: [], topics: [{ name: 't', errorCode: 0, topicId, partitions }] };
  };
  const cluster = clusterOf(0n, -1);
  const ask = cluster.ask.bind(cluster);
  Object.assign(cluster, {
    retrying: (work: () => Promise<unknown>) => work().catch(work),
    metadata: () => metadataOf(views.length > 1 ? views.shift()! : views[0]!),
    metadataAt: () => metadataOf(ofCoordinator),
    ask: (...[nodeId, api, body]: Parameters<typeof ask>) =>
      api.request.name === 'ListOffsetsRequest'
        ? metadataOf(['', (body as ReturnType<typeof metadataOf>).topics[0]!.partitions.length])
        : ask(nodeId, api, body),
  });
  const { offsets } = await planReset(cluster, { id: 'g', to: { kind: 'earliest' }, topics: [{ topic: 't' }] });
  return offsets.map(({ topicId, partition }) => `${topicId}-${partition}`);
}

test('a plan has all partitions of a topic that was just replaced or enlarged', async () => {
  for (const firstId of ['former', 'new']) {
    deepEqual(
      await plannedRows([
        [firstId, 1],
        ['new', 2],
      ]),
      ['new-0', 'new-1'],
    );
  }
});

test('no plan is made while the coordinator knows more or fewer partitions', async () => {
  for (const size of [1, 3]) await rejects(plannedRows([['id', 2]], ['id', size]), /has new partitions/);
});

test('a shift takes no commits while two brokers coordinate the group', async () => {
  const shiftIf = async (namedBySecond: number) => {
    const cluster = clusterOf(20n, -1);
    const view = { ...(await cluster.metadata([])), brokers: [{ nodeId: 1 }, { nodeId: 2 }] };
    const ask = (asked: number) => ({ coordinators: [{ errorCode: 0, nodeId: asked === 2 ? namedBySecond : 1 }] });
    const askAny = () => new Promise(() => {});
    const fork = () => ({ ask, askAny, metadataAt: () => view, pause() {}, [Symbol.dispose]() {} });
    return planReset(Object.assign(cluster, { metadata: () => view, fork }), { id: 'g', to: { kind: 'shift', by: 1 } });
  };
  await rejects(shiftIf(2), { kind: 'unavailable', message: /has moved/ });
  await shiftIf(1);
  // The first broker has not heard that broker 3 is back.
  await rejects(shiftIf(3), /between brokers 1 and 3/);
});

test('no reset takes its topics from a former coordinator', async () => {
  const cluster = clusterOf(20n, -1);
  const view = { ...(await cluster.metadata([])), brokers: [{ nodeId: 1 }, { nodeId: 2 }] };
  const ask = (nodeId: number) => ({ coordinators: [{ errorCode: 0, nodeId }] });
  const fork = () => ({ ask, metadataAt: () => view, pause() {}, [Symbol.dispose]() {} });
  Object.assign(cluster, { metadata: () => view, fork });
  await rejects(planReset(cluster, { id: 'g', to: { kind: 'earliest' } }), /has moved/);
  await rejects(planReset(cluster, { id: 'g', to: { kind: 'shift', by: 1 }, topics: [{ topic: 't' }] }), /has moved/);
});

test('no reset goes by a former coordinator while its successor is silent', async () => {
  const cluster = clusterOf(20n, -1);
  const view = { ...(await cluster.metadata([])), brokers: [1, 2, 3].map((nodeId) => ({ nodeId })) };
  const ask = (asked: number) =>
    asked === 3 ? new Promise(() => {}) : { coordinators: [{ errorCode: 0, nodeId: asked === 2 ? 3 : 1 }] };
  const fork = () => ({ ask, metadataAt: () => view, pause() {}, [Symbol.dispose]() {} });
  Object.assign(cluster, { metadata: () => view, fork });
  await rejects(planReset(cluster, { id: 'g', to: { kind: 'earliest' } }), /between brokers 1 and 3/);
});
