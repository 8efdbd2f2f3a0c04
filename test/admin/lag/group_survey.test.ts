import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { GroupSurvey } from '../../../src/admin/lag/group_survey.ts';
import { createClock } from '../../../src/platform/clock.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import type { Message } from '../../../src/protocol/schema_language.ts';
import { Fields } from '../../processes/wire.ts';

test('a group gets few rows for assigned partitions that the metadata lacks, and none for an impossible name', async () => {
  const assigned = new Fields().int16(0).int32(3);
  for (const topic of ['a'.repeat(250), 'hidden', 't']) {
    assigned.int16(topic.length).raw(Buffer.from(topic)).int32(2000);
    for (let partition = 0; partition < 2000; partition++) assigned.int32(partition);
  }
  const members = [{ memberId: 'm', clientHost: '', memberAssignment: assigned.int32(-1).build() }];
  const responses: Record<string, object> = {
    DescribeGroupsRequest: { groups: [{ groupId: 'g', errorCode: 0, protocolType: 'consumer', members }] },
    OffsetFetchRequest: { groups: [{ groupId: 'g', errorCode: 0, topics: [] }] },
  };
  const decodeText = (bytes: Uint8Array, start: number, end: number) => Buffer.from(bytes).toString('utf8', start, end);
  const partitions = [{ partitionIndex: 0, leaderId: -1, replicaNodes: [1], offlineReplicas: [] }];
  const parts = {
    options: { clock: createClock(), kernels: { decodeText } },
    versionsOf: () => ({ lists: () => true }),
    metadata: () => ({ topics: [{ name: 't', errorCode: 0, partitions }] }),
    ask: (_: number, { request }: { request: Message }) => Promise.resolve(responses[request.name]),
  };
  const survey = new GroupSurvey(Object.setPrototypeOf(parts, ClusterClient.prototype) as ClusterClient, 'bounded');
  const { items } = await survey.describe([{ id: 'g', state: '', type: '', protocolType: '', coordinator: 1 }]);
  const rows = Map.groupBy(items[0]!.partitions, ({ topic }) => topic);
  deepEqual(
    Array.from(rows, ([topic, { length }]) => `${topic} ${length}`),
    ['hidden 1000', 't 1'],
  );
});

test('a leader that does not tell where its log was cut is named as missing', async () => {
  const topicsWith = (fields: object) => [
    { name: 't', topic: 't', errorCode: 0, partitions: [{ partition: 0, partitionIndex: 0, errorCode: 0, ...fields }] },
  ];
  const responses: Record<string, object> = {
    DescribeGroupsRequest: { groups: [{ groupId: 'g', errorCode: 0, groupState: 'Empty', members: [] }] },
    OffsetFetchRequest: {
      groups: [{ groupId: 'g', errorCode: 0, topics: topicsWith({ committed: 5n, leaderEpoch: 0 }) }],
    },
    ListOffsetsRequest: { topics: topicsWith({ offset: 9 }) },
    OffsetForLeaderEpochRequest: { topics: topicsWith({ errorCode: ErrorCode.UNKNOWN_LEADER_EPOCH }) },
  };
  const parts = {
    options: { clock: createClock(), kernels: {} },
    versionsOf: () => ({ lists: () => true }),
    metadata: () => ({ topics: topicsWith({ leaderId: 2, leaderEpoch: 1 }) }),
    ask: (_: number, { request }: { request: Message }) => Promise.resolve(responses[request.name]),
  };
  const survey = new GroupSurvey(Object.setPrototypeOf(parts, ClusterClient.prototype) as ClusterClient, 'bounded');
  const { missing } = await survey.describe([{ id: 'g', state: '', type: '', protocolType: '', coordinator: 1 }]);
  deepEqual(
    missing.map(({ nodeId }) => nodeId),
    [2],
  );
});

test('a named group with a hidden topic has its other offsets, unless its members are needed', async () => {
  const responses: Record<string, object> = {
    ListGroupsRequest: { errorCode: 0, groups: [{ groupId: 'g', groupState: 'Stable', groupType: 'consumer' }] },
    OffsetFetchRequest: {
      groups: [{ groupId: 'g', errorCode: 0, topics: [{ topic: 't', partitions: [{ partition: 0, committed: 5n }] }] }],
    },
  };
  const withheld = { groups: [{ groupId: 'g', errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, members: [] }] };
  const parts = {
    options: { clock: createClock(), kernels: {} },
    versionsOf: () => ({ lists: () => true }),
    metadata: () => ({ topics: [] }),
    learn() {},
    retrying: (work: () => unknown) => work(),
    askAny: () => ({ coordinators: [{ errorCode: 0, nodeId: 1 }] }),
    ask: (_: number, { request }: { request: Message }) => Promise.resolve(responses[request.name] ?? withheld),
  };
  const survey = new GroupSurvey(Object.setPrototypeOf(parts, ClusterClient.prototype) as ClusterClient, 'bounded');
  await rejects(survey.describeNamed(['g']), { kind: 'denied' });
  const { items } = await survey.describeNamed(['g'], { needsMembers: false });
  deepEqual(
    items[0]!.partitions.map(({ committed }) => committed),
    ['5'],
  );
});
