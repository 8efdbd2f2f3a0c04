import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { electLeadersRequest } from '../../../src/protocol/schema/43_elect_leaders.ts';
import { elect } from '../../../src/tools/cluster/elect_verb.ts';

test('an unclean election spares a topic that is created again while the command waits for its answer', async () => {
  let topicId = 'first';
  let elections = 0;
  const partitions = [{ partitionIndex: 0, leaderId: -1, replicaNodes: [1], isrNodes: [] }];
  const cluster = {
    metadata: () => ({ topics: [{ name: 't', errorCode: 0, topicId, partitions }] }),
    askAny({ request }: { request: unknown }) {
      if (request !== electLeadersRequest) return { errorCode: ErrorCode.SECURITY_DISABLED, brokers: [] };
      elections++;
      return { errorCode: 0, replicaElectionResults: [] };
    },
  } as unknown as ClusterClient;
  const electWith = (laterId: string) =>
    elect(cluster, { confirm: () => Promise.resolve(void (topicId = laterId)) }, { type: 'unclean' });

  await rejects(electWith('second'), /topic t was deleted and created again/);
  equal(elections, 0);
  await electWith('second');
  equal(elections, 1);
});

test('an election in all topics warns if ACLs may hide some', async () => {
  const partitions = [{ partitionIndex: 0, leaderId: 2, replicaNodes: [1, 2], isrNodes: [1, 2] }];
  const warningsOf = async (errorCodeOfAll: number, topic?: string) => {
    const cluster = {
      metadata: (names: string[] | null) => ({
        topics: [{ name: 't', errorCode: names?.includes('*') ? errorCodeOfAll : 0, partitions }],
      }),
      askAny: () => ({ errorCode: 0, resources: [], replicaElectionResults: [] }),
    } as unknown as ClusterClient;
    return (await elect(cluster, { confirm: () => Promise.resolve() }, { type: 'preferred', topic })).warnings;
  };

  const denied = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  deepEqual(await warningsOf(denied), ['the election covers only the topics that you may describe']);
  deepEqual(await warningsOf(denied, 't'), []);
  deepEqual(await warningsOf(ErrorCode.NONE), []);
});
