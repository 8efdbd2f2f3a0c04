import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test, type TestContext } from 'node:test';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { COMMITTED_START, type ReadPosition } from '../../../src/admin/read_position.ts';
import { GroupMember } from '../../../src/admin/records/group_member.ts';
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

test('a user without any right is told to get Read, which includes Describe', async () => {
  const cases = [
    [ErrorCode.TOPIC_AUTHORIZATION_FAILED, /Read on the topic/],
    [ErrorCode.NONE, /Read on the group/],
  ] as const;
  for (const [errorCode, advice] of cases) {
    const cluster = Object.assign(Object.create(ClusterClient.prototype) as ClusterClient, {
      options: { requestTimeoutMs: 100, clock: { monotonicMs: () => 0 } },
      metadata: () => ({ brokers: [], topics: [{ name: 't', errorCode, topicId: 'id', partitions: [] }] }),
      askAny: () => ({ coordinators: [{ errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED }] }),
      fork: () => ({ [Symbol.dispose]() {} }),
    });
    const session = { interruption: () => new AbortController().signal, output: { complain() {} } };
    const streams = { output: () => new PassThrough() } as unknown as Streams;
    const options = { topics: ['t'], group: 'g', timeout: 0 } as unknown as ConsumeOptions;
    await rejects(consume(cluster, session as unknown as Session, streams, options), advice);
  }
});

test('--from end commits the start of the log if that has passed the end during the join', async (context) => {
  const { marked, complained } = await beginInGroup(context, 'end', [null], 22);
  deepEqual(marked, [22]);
  match(complained, /t-0: the offsets from 20 to 21 have been deleted/);
});

test('looks up the starts of the logs once', async (context) => {
  equal((await beginInGroup(context, 'start', [{ offset: COMMITTED_START }, null], 0)).startLookups, 1);
});

test('commits a cut even if no record follows, but not below the start of the log', async (context) => {
  const committed = [15, 10].map((offset) => ({ offset, lastEpoch: 0 }));
  deepEqual((await beginInGroup(context, 'start', committed, 0)).marked, [10]);
  deepEqual((await beginInGroup(context, 'start', committed, 12)).marked, [12]);
});

/**
 * Runs the command up to its first fetch, with one partition for each commit. Epoch 0 of each log ends at offset 10.
 * During the join, the end moves from 20 to 30, and the start from 0 to `startOffset`.
 */
async function beginInGroup(
  { mock }: TestContext,
  from: 'start' | 'end',
  committed: (ReadPosition | null)[],
  startOffset: number,
): Promise<{ marked: number[]; complained: string; startLookups: number }> {
  const seen = { marked: [] as number[], complained: '', startLookups: 0 };
  let log = { start: 0, end: 20 };
  mock.restoreAll();
  mock.method(GroupMember.prototype, 'join', () => {
    log = { start: startOffset, end: 30 };
    const partitions = committed.map((_, partition) => ({ topic: 't', partition }));
    return Promise.resolve({ partitions, revoked: new AbortController().signal });
  });
  mock.method(GroupMember.prototype, 'committed', () => Promise.resolve(committed));
  mock.method(GroupMember.prototype, 'expectsAssignment', () => Promise.resolve(false));
  mock.method(GroupMember.prototype, 'mark', ({ offset }: ReadPosition) => void seen.marked.push(offset));
  const state = { errorCode: 0, leaderId: 1, leaderEpoch: 1, replicaNodes: [], isrNodes: [] };
  const states = committed.map((_, partitionIndex) => ({ ...state, partitionIndex }));
  const metadata = () => ({ brokers: [], topics: [{ name: 't', errorCode: 0, topicId: 'id', partitions: states }] });
  // Responds to ListOffsets and to OffsetForLeaderEpoch.
  const ask = (_node: number, _api: unknown, { topics }: OffsetsRequest) => {
    const isForStart = topics[0].partitions[0]!.timestamp === -2n;
    if (isForStart) seen.startLookups++;
    const partitions = topics[0].partitions.map((one) => ({
      ...one,
      errorCode: 0,
      offset: isForStart ? log.start : log.end,
      endOffset: one.leaderEpoch === 0 ? 10 : log.end,
    }));
    return { topics: [{ name: 't', topic: 't', partitions }] };
  };
  const cluster = Object.assign(Object.create(ClusterClient.prototype) as ClusterClient, {
    options: { requestTimeoutMs: 0, clock: { monotonicMs: () => 0 } },
    metadata,
    metadataAt: metadata,
    ask,
    learn() {},
    askAny: () => ({ coordinators: [{ errorCode: 0, nodeId: 1 }] }),
    fork: () => ({ [Symbol.dispose]() {} }),
  });
  const output = { complain: (text: string) => (seen.complained += text) };
  const session = { interruption: () => new AbortController().signal, output } as unknown as Session;
  const streams = { output: () => new PassThrough() } as unknown as Streams;
  const options = { topics: ['t'], group: 'g', from, untilOffset: 0, timeout: 0 } as unknown as ConsumeOptions;
  await consume(cluster, session, streams, options);
  return seen;
}

interface OffsetsRequest {
  readonly topics: [{ partitions: { timestamp?: bigint; leaderEpoch?: number }[] }];
}
