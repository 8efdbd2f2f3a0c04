import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { electLeadersRequest } from '../../../src/protocol/schema/43_elect_leaders.ts';
import { elect } from '../../../src/tools/cluster/elect_verb.ts';

const output = { say() {}, complain() {} };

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
    elect(cluster, { output, confirm: () => Promise.resolve(void (topicId = laterId)) }, { type: 'unclean' });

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
    return (await elect(cluster, { output, confirm: () => Promise.resolve() }, { type: 'preferred', topic })).warnings;
  };

  const denied = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  deepEqual(await warningsOf(denied), ['the election covers only the topics that you may describe']);
  deepEqual(await warningsOf(denied, 't'), []);
  deepEqual(await warningsOf(ErrorCode.NONE), []);
});

test('an unclean election shows its sizes and risks even if it does not ask', async () => {
  const partitions = [{ partitionIndex: 0, leaderId: -1, replicaNodes: [1], isrNodes: [] }];
  const cluster = {
    metadata: () => ({ brokers: [{ nodeId: 1 }], topics: [{ name: 't', errorCode: 0, partitions }] }),
    askAny: ({ request }: { request: unknown }) =>
      request === electLeadersRequest
        ? { errorCode: 0, replicaElectionResults: [] }
        : { errorCode: ErrorCode.SECURITY_DISABLED, brokers: [] },
  } as unknown as ClusterClient;
  let shown = '';
  const session = {
    output: { ...output, complain: (text: string) => void (shown += text) },
    confirm: () => Promise.resolve(),
  };
  await elect(cluster, session, { type: 'unclean', topic: 't' });
  match(shown, /sizes\nt-0 .* 1: -\nwarning: .* an empty one may win/i);

  const { facts, warnings } = await elect(cluster, session, { type: 'unclean', topic: 't', dryRun: true });
  const sizes = [{ nodeId: 1, sizeBytes: null }];
  deepEqual(facts, { partitions: [{ topic: 't', partition: 0, error: null, sizes }], warnings });
});
