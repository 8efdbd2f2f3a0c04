import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { AdminError } from '../../src/admin/admin_error.ts';
import { agreedTopics } from '../../src/admin/agreed_topics.ts';
import { ClusterClient } from '../../src/admin/cluster_client.ts';
import { ZERO_UUID } from '../../src/base/uuid.ts';

const viewOf = (topicId: string, length: number, leaderId = 1, leaderEpoch = 1, offlineReplicas: number[] = []) => ({
  brokers: [{ nodeId: 1 }, { nodeId: 2 }],
  topics: [
    {
      name: 't',
      errorCode: 0,
      topicId,
      partitions: Array.from({ length }, (_, partitionIndex) => ({
        partitionIndex,
        leaderId,
        leaderEpoch,
        offlineReplicas,
      })),
    },
  ],
});
const FIRST = viewOf('first', 2);

/** The asked broker begins with `own`, and has the view of the others after a second. */
function lookUp(ofOthers: () => unknown, patienceMs: number, own = FIRST) {
  let nowMs = 0;
  const cluster = Object.assign(Object.create(ClusterClient.prototype) as ClusterClient, {
    options: { requestTimeoutMs: 5000, clock: { monotonicMs: () => nowMs } },
    pause: (durationMs: number) => (nowMs += durationMs),
    nameOf: (nodeId: number) => `broker ${nodeId}`,
    metadata: () => (nowMs < 1000 ? own : ofOthers()),
    fork: () => ({ metadataAt: ofOthers, pause: () => setImmediate(), [Symbol.dispose]() {} }),
  });
  return agreedTopics(cluster, ['t'], patienceMs);
}

test('waits for added partitions, a new leader, and a topic that was created again', async () => {
  for (const view of [viewOf('first', 3), viewOf('first', 2, 2, 2), viewOf('second', 1)]) {
    deepEqual(await lookUp(() => view, 5000), view.topics);
    await rejects(
      lookUp(() => view, 500),
      /latest change of topic t/,
    );
  }
});

test('does not wait for brokers that lag, fail or hang', async () => {
  for (const ofOthers of [
    () => viewOf('first', 1),
    () => viewOf('first', 2, 2, 0),
    () => viewOf(ZERO_UUID, 0),
    () => Promise.reject(new AdminError('unavailable', 'down')),
    () => new Promise(() => {}),
  ]) {
    deepEqual(await lookUp(ofOthers, 0), FIRST.topics);
  }
});

test('does not wait for the epoch that a leader withholds while its log is offline', async () => {
  const own = viewOf('first', 1, -1, 1, [1]);
  deepEqual(await lookUp(() => viewOf('first', 1, 1, 2), 0, own), own.topics);
  for (const view of [viewOf('first', 1, 2, 2), viewOf('first', 1, 1, 3)]) {
    await rejects(
      lookUp(() => view, 0, own),
      /a newer leader/,
    );
  }
});
