import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterClient } from '../../src/admin/cluster_client.ts';
import { checkHealth } from '../../src/admin/cluster_health.ts';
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
    });
  const methods = {
    ask,
    askAny: async () => ({ ...(await ask()), results: [] }),
    learn: () => {},
    metadata: (names: string[] | null) =>
      Promise.resolve({ topics: names ? [{ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }] : [] }),
    versionsOf: () => Promise.resolve({ highest: () => 0 }),
  };
  const { problems, unchecked } = await checkHealth(
    Object.setPrototypeOf(methods, ClusterClient.prototype) as ClusterClient,
  );
  deepEqual(unchecked, ['all topics']);
  deepEqual(problems, [
    'the quorum of controllers has no leader; more than half of the voting controllers must run and reach each other',
    '/b of broker 1 has failed (KAFKA_STORAGE_ERROR)',
    'broker 1 has a full log directory',
  ]);
});
