import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../src/admin/cluster_client.ts';
import { deleteRecords, planRecordDeletion } from '../../src/admin/record_deletion.ts';
import type { RecordDeletion } from '../../src/admin/shapes/topics.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import type { Message } from '../../src/protocol/schema_language.ts';

const retrying = (work: () => Promise<unknown>) => work().catch(work);

test('records stay if only their leader knows that the topic was created again', async () => {
  const states = [{ partitionIndex: 0, errorCode: 0, leaderId: 1, replicaNodes: [1], isrNodes: [1] }];
  const view = (topicId: string) => () =>
    Promise.resolve({ topics: [{ name: 't', errorCode: 0, topicId, partitions: states }] });
  const cluster = { options: {}, retrying, metadata: view('old'), metadataAt: view('new') } as unknown as ClusterClient;
  const partitions = [{ partition: 0, startOffset: 0, newStartOffset: 5, endOffset: 5, error: null }];
  const done = await deleteRecords(cluster, { topic: 't', topicId: 'old', partitions, dryRun: true });
  match(String(done.partitions[0]!.error), /created again/);
});

test('records stay if the topic is created again while its epochs are checked', async () => {
  const states = [{ partitionIndex: 0, errorCode: 0, leaderId: 1, leaderEpoch: 0, replicaNodes: [1], isrNodes: [1] }];
  let topicId = 'old';
  const metadata = () => Promise.resolve({ topics: [{ name: 't', errorCode: 0, topicId, partitions: states }] });
  const ask = () => {
    topicId = 'new';
    return Promise.resolve({ topics: [{ topic: 't', partitions: [] }] });
  };
  const cluster = { options: {}, retrying, metadata, metadataAt: metadata, ask } as unknown as ClusterClient;
  const partitions = [{ partition: 0, startOffset: 0, newStartOffset: 5, endOffset: 5, leaderEpoch: 0, error: null }];
  const done = await deleteRecords(cluster, { topic: 't', topicId, partitions, dryRun: true });
  match(String(done.partitions[0]!.error), /created again/);
});

test('a deletion does not take the end that it finds after its machine was suspended', async () => {
  const partitions = [{ partitionIndex: 0, errorCode: 0, leaderId: 1, replicaNodes: [1], isrNodes: [1] }];
  const planWith = (lookupMs: number, before: RecordDeletion['before'] = 'end') => {
    let wallMs = 0;
    let calls = 0;
    const cluster = {
      options: { clock: { wallMs: () => wallMs }, requestTimeoutMs: 30_000 },
      metadata: () => Promise.resolve({ topics: [{ name: 't', errorCode: 0, partitions }] }),
      askAny: () => Promise.resolve({ results: [] }),
      retrying(work: () => unknown) {
        // The first call is the whole plan, and the others look up offsets.
        if (calls++ === 0) return work();
        wallMs += lookupMs;
        return Promise.resolve([5]);
      },
    } as unknown as ClusterClient;
    return planRecordDeletion(cluster, { topic: 't', before });
  };
  equal((await planWith(30_000)).partitions[0]!.newStartOffset, 5);
  await rejects(planWith(3_600_000), /nothing was deleted/);
  await rejects(planWith(0, { plan: [{ partition: 9, newStartOffset: 5 }] }), /has no partition 9/);
});

test('a deletion follows a new leader, unless its log was cut', async () => {
  const deleteWith = async (endOffset: number) => {
    const asked: number[] = [];
    const view = (fields: object) => ({
      topics: [
        {
          name: 't',
          topic: 't',
          topicId: 'id',
          errorCode: 0,
          partitions: [{ partition: 0, partitionIndex: 0, ...fields }],
        },
      ],
    });
    const metadata = () =>
      view({ leaderId: asked.length + 1, leaderEpoch: asked.length, replicaNodes: [], isrNodes: [] });
    const ask = (nodeId: number, { request }: { request: Message }) => {
      if (request.name !== 'DeleteRecordsRequest') return view({ errorCode: 0, leaderEpoch: 0, endOffset });
      return view({ errorCode: asked.push(nodeId) === 1 ? ErrorCode.NOT_LEADER_OR_FOLLOWER : 0 });
    };
    const cluster = { options: {}, retrying, metadata, metadataAt: metadata, ask } as unknown as ClusterClient;
    const partitions = [{ partition: 0, startOffset: 0, newStartOffset: 5, endOffset: 5, leaderEpoch: 0, error: null }];
    const done = await deleteRecords(cluster, { topic: 't', topicId: 'id', partitions, dryRun: true });
    return { asked, error: done.partitions[0]!.error };
  };
  deepEqual(await deleteWith(5), { asked: [1, 2], error: null });
  const cut = await deleteWith(3);
  deepEqual(cut.asked, [1]);
  match(String(cut.error), /were lost.*may still take effect/);
});

test('a deletion with old metadata names its partition once, and says what to do', async () => {
  const states = [{ partitionIndex: 0, leaderId: 1, leaderEpoch: 0, replicaNodes: [1], isrNodes: [1] }];
  const metadata = () => ({ topics: [{ name: 't', errorCode: 0, topicId: 'id', partitions: states }] });
  const ask = () => ({
    topics: [{ topic: 't', partitions: [{ partition: 0, errorCode: ErrorCode.FENCED_LEADER_EPOCH }] }],
  });
  const cluster = { options: {}, retrying, metadata, ask } as unknown as ClusterClient;
  const partitions = [{ partition: 0, startOffset: 0, newStartOffset: 5, endOffset: 5, leaderEpoch: 0, error: null }];
  const done = await deleteRecords(cluster, { topic: 't', topicId: 'id', partitions, dryRun: true });
  match(String(done.partitions[0]!.error), /^t-0: Not all brokers .*try again/);
});

test('a plan that names a partition twice is rejected', async () => {
  const cluster = { options: { clock: { wallMs: () => 0 } }, retrying } as unknown as ClusterClient;
  const plan = [1, 20].map((newStartOffset) => ({ partition: 0, newStartOffset }));
  await rejects(planRecordDeletion(cluster, { topic: 't', before: { plan } }), /t-0 is in the plan twice/);
});
