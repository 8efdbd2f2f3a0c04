import { rejects } from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import type { Session } from '../../../src/tools/common/cluster_command.ts';
import { consume, type ConsumeOptions } from '../../../src/tools/records/consume.ts';
import type { Streams } from '../../../src/tools/records/streams.ts';

for (const group of [undefined, 'g']) {
  test(`does not read a topic by the partitions of the former one, ${group ? 'in a group' : 'alone'}`, async () => {
    let nowMs = 0;
    let idAtServer = 'former';
    const partitions = [{ partitionIndex: 0, errorCode: 0, leaderId: 1, replicaNodes: [], isrNodes: [], offset: 0 }];
    const viewOf = (topicId: string) => ({ brokers: [], topics: [{ name: 't', errorCode: 0, topicId, partitions }] });
    const cluster = Object.assign(Object.create(ClusterClient.prototype) as ClusterClient, {
      options: { requestTimeoutMs: 100, clock: { monotonicMs: () => nowMs++ } },
      learn() {},
      askAny: () => ({ coordinators: [{ errorCode: 0, nodeId: 1 }] }),
      pause: () => (idAtServer = 'new'),
      metadata: () => viewOf(idAtServer),
      ask: () => viewOf('new'),
      fork: () => ({ [Symbol.dispose]() {} }),
    });
    const session = {
      interruption: () => new AbortController().signal,
      output: { complain() {} },
    } as unknown as Session;
    const streams = { output: () => new PassThrough() } as unknown as Streams;
    const options = { topics: ['t'], group, exit: true, timeout: 100 } as unknown as ConsumeOptions;
    await rejects(consume(cluster, session, streams, options), /deleted and created again/);
  });
}

test('joins no group whose coordinator lacks a topic or a partition', async () => {
  const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, replicaNodes: [], isrNodes: [] }));
  const topic = { name: 't', errorCode: 0, topicId: 'id', partitions };
  const cases = [
    [{ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, topicId: ZERO_UUID }, /latest change of topic t /],
    [{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, topicId: ZERO_UUID }, /or of its ACLs/],
    [{ partitions: [{}] }, /latest change of topic t /],
    [{ partitions: [{}, {}, {}] }, /has joined/],
  ] as const;
  for (const [atCoordinator, outcome] of cases) {
    const cluster = Object.assign(Object.create(ClusterClient.prototype) as ClusterClient, {
      options: { requestTimeoutMs: 100, clock: { monotonicMs: () => 0 } },
      learn() {},
      metadata: () => ({ brokers: [], topics: [topic] }),
      metadataAt: () => ({ topics: [{ ...topic, ...atCoordinator }] }),
      askAny: () => ({ coordinators: [{ errorCode: 0, nodeId: 1 }] }),
      fork: () => ({ retrying: () => Promise.reject(new Error('has joined')), [Symbol.dispose]() {} }),
    });
    const session = { interruption: () => new AbortController().signal, output: { complain() {} } };
    const streams = { output: () => new PassThrough() } as unknown as Streams;
    const options = { topics: ['t'], group: 'g', exit: true, timeout: 0 } as unknown as ConsumeOptions;
    await rejects(consume(cluster, session as unknown as Session, streams, options), outcome);
  }
});
