import { deepEqual, match, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterClient } from '../../../../src/admin/cluster_client.ts';
import type { RecordSearch } from '../../../../src/admin/shapes/records.ts';
import type { Sieve } from '../../../../src/http/api/records/sieve.ts';
import { spansOf } from '../../../../src/http/api/records/spans.ts';
import { ErrorCode } from '../../../../src/protocol/errors.ts';

const { signal } = new AbortController();

test('warns of a cursor that reaches beyond its partition', async () => {
  const partition = { partitionIndex: 0, errorCode: 0, leaderId: 1, replicaNodes: [], isrNodes: [], offset: 5 };
  const respond = () => ({ topics: [{ name: 't', errorCode: 0, partitions: [partition] }] });
  const cluster: unknown = Object.assign(Object.create(ClusterClient.prototype), {
    options: { clock: { monotonicMs: () => 0 } },
    metadata: respond,
    ask: respond,
  });
  const warnings: string[] = [];
  const sieve = {
    cluster,
    signal,
    tally: { missing: [] },
    warn: (text: string) => warnings.push(text),
  } as unknown as Sieve;
  await spansOf(sieve, { topic: 't', cursor: '0.5-5' } as RecordSearch);
  deepEqual([...warnings], []);
  await spansOf(sieve, { topic: 't', cursor: '0.5-6' } as RecordSearch);
  match(warnings.join(), /now ends at offset 5/);
});

test('warns of a partition without a leader, which a cursor keeps for later', async () => {
  const partition = {
    partitionIndex: 0,
    errorCode: 0,
    leaderId: -1,
    replicaNodes: [],
    isrNodes: [],
    offlineReplicas: [1],
  };
  const cluster: unknown = Object.assign(Object.create(ClusterClient.prototype), {
    options: { clock: { monotonicMs: () => 0 } },
    metadata: () => ({ topics: [{ name: 't', errorCode: 0, partitions: [partition] }] }),
  });
  const warnings: string[] = [];
  const sieve = {
    cluster,
    signal,
    tally: { missing: [] },
    warn: (text: string) => warnings.push(text),
  } as unknown as Sieve;
  const { postponed } = await spansOf(sieve, { topic: 't', cursor: '0.0-5' } as RecordSearch);
  deepEqual(postponed, [{ partition: 0, start: 0, end: 5 }]);
  match(warnings.join(), /t-0 cannot be read now, so go on later/);
});

test('waits a moment for a new leader', async () => {
  async function spanCount(early: number, readyMs: number): Promise<number> {
    let nowMs = 0;
    const partition = { partitionIndex: 0, leaderId: 1, replicaNodes: [], isrNodes: [], offset: 0 };
    const respond = (errorCode: number) => ({
      topics: [{ name: 't', errorCode: 0, partitions: [{ ...partition, errorCode }] }],
    });
    const cluster: unknown = Object.assign(Object.create(ClusterClient.prototype), {
      options: { clock: { monotonicMs: () => nowMs } },
      pause: (durationMs: number) => (nowMs += durationMs),
      metadata: () => respond(0),
      ask: () => respond(nowMs < readyMs ? early : 0),
    });
    const sieve = { cluster, signal, tally: { missing: [] }, warn() {} } as unknown as Sieve;
    return (await spansOf(sieve, { topic: 't' } as RecordSearch)).spans.length;
  }
  for (const early of [
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ErrorCode.OFFSET_NOT_AVAILABLE,
  ]) {
    deepEqual([await spanCount(early, 500), await spanCount(early, 10_000)], [1, 0]);
  }
});

/** Returns a sieve for a topic that was created again. One broker hears of that only during the first pause. */
function sieveWithLate(late: 'leader' | 'own broker'): Sieve {
  let nowMs = 0;
  const partitions = [{ partitionIndex: 0, errorCode: 0, leaderId: 1, replicaNodes: [], isrNodes: [], offset: 0 }];
  const viewOf = (broker: typeof late) => () => ({
    topics: [{ name: 't', errorCode: 0, partitions, topicId: broker === late && nowMs === 0 ? 'former' : 'new' }],
  });
  const cluster: unknown = Object.assign(Object.create(ClusterClient.prototype), {
    options: { clock: { monotonicMs: () => nowMs } },
    pause: (durationMs: number) => (nowMs += durationMs),
    metadata: viewOf('own broker'),
    ask: viewOf('leader'),
  });
  return { cluster, signal, tally: { missing: [] }, warn() {} } as unknown as Sieve;
}

test('waits a moment for a leader that still has the former topic', async () => {
  const { spans } = await spansOf(sieveWithLate('leader'), { topic: 't' } as RecordSearch);
  deepEqual(spans, [{ partition: 0, start: 0, end: 0 }]);
});

test('does not read a topic by the partitions of the former one', async () => {
  await rejects(spansOf(sieveWithLate('own broker'), { topic: 't' } as RecordSearch), /deleted and created again/);
});

test('a cancelled search asks for no more offsets', async () => {
  const cancellation = new AbortController();
  let requests = 0;
  const partition = { partitionIndex: 0, errorCode: 0, leaderId: 1, replicaNodes: [], isrNodes: [], offset: 5 };
  const response = { topics: [{ name: 't', errorCode: 0, partitions: [partition] }] };
  const cluster: unknown = Object.assign(Object.create(ClusterClient.prototype), {
    options: { clock: { monotonicMs: () => 0 } },
    metadata: () => response,
    ask() {
      requests++;
      cancellation.abort(new Error('cancelled'));
      return response;
    },
  });
  const sieve = { cluster, signal: cancellation.signal, tally: { missing: [] } } as unknown as Sieve;
  await rejects(spansOf(sieve, { topic: 't' } as RecordSearch), /cancelled/);
  deepEqual(requests, 1);
});
