import { rejects } from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import type { Session } from '../../../src/tools/common/cluster_command.ts';
import { consume, type ConsumeOptions } from '../../../src/tools/records/consume.ts';
import type { Streams } from '../../../src/tools/records/streams.ts';

test('does not read a topic by the partitions of the former one', async () => {
  let idAtServer = 'former';
  const partitions = [{ partitionIndex: 0, errorCode: 0, leaderId: 1, replicaNodes: [], isrNodes: [], offset: 0 }];
  const viewOf = (topicId: string) => ({ brokers: [], topics: [{ name: 't', errorCode: 0, topicId, partitions }] });
  const cluster = Object.assign(Object.create(ClusterClient.prototype) as ClusterClient, {
    options: { requestTimeoutMs: 100, clock: { monotonicMs: () => 0 } },
    pause: () => (idAtServer = 'new'),
    metadata: () => viewOf(idAtServer),
    ask: () => viewOf('new'),
    fork: () => ({ [Symbol.dispose]() {} }),
  });
  const session = { interruption: () => new AbortController().signal } as Session;
  const streams = { output: () => new PassThrough() } as unknown as Streams;
  const options = { topics: ['t'], exit: true, timeout: 100 } as unknown as ConsumeOptions;
  await rejects(consume(cluster, session, streams, options), /deleted and created again/);
});
