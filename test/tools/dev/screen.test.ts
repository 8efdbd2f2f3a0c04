import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { QuorumMember } from '../../../src/admin/shapes/quorum.ts';
import type { LedQuorum } from '../../../src/tools/quorum/quorum_question.ts';
import { viewOf, type ClusterView } from '../../../src/tools/dev/cluster_view.ts';
import { changesBetween, tableLines } from '../../../src/tools/dev/screen.ts';
import type { TopicLeaders } from '../../../src/client/leader_lookup.ts';
import type { NodeState } from '../../../src/tools/local-cluster/node_process.ts';

function member(nodeId: number, lag: number): QuorumMember {
  const unknown = { directoryId: null, addresses: [], logEndOffset: null, lagMs: null, silentMs: null };
  return { ...unknown, nodeId, lag, lastFetchTimestamp: null, isFollowing: true };
}

function quorumOf(leaderId: number, leaderEpoch: number): LedQuorum {
  const voters = [member(1, 0), member(2, 0), member(3, 4)];
  return { kind: 'led', clusterId: null, leaderId, leaderEpoch, highWatermark: 9, voters, observers: [] };
}

/** Each partition is the leader, and then the replicas. The replicas after a zero are not in sync. */
function topicOf(...partitions: readonly (readonly number[])[]): TopicLeaders {
  return {
    errorCode: 0,
    name: 'orders',
    topicId: '',
    isInternal: false,
    topicAuthorizedOperations: 0,
    partitions: partitions.map(([leaderId, ...replicas], partitionIndex) => ({
      errorCode: 0,
      partitionIndex,
      leaderId: leaderId!,
      leaderEpoch: 0,
      replicaNodes: replicas.filter((id) => id !== 0),
      isrNodes: replicas.includes(0) ? replicas.slice(0, replicas.indexOf(0)) : replicas,
      offlineReplicas: [],
    })),
  };
}

function view(states: readonly NodeState[], quorum: LedQuorum | null, topic: TopicLeaders): ClusterView {
  const nodes = states.map((state, at) => ({
    id: at + 1,
    bootstrap: `127.0.0.1:${9092 + at}`,
    controllerPort: at < 3 ? 1 : null,
    state,
    failure: state === 'failed' ? 'error: no \x1b[31mroom' : '',
  }));
  return viewOf(nodes, quorum, [topic]);
}

const healthy = view(['running', 'running', 'running'], quorumOf(1, 2), topicOf([1, 1, 2], [2, 2, 3], [2, 2, 1]));
const wounded = view(['killed', 'running', 'running', 'running'], quorumOf(3, 3), topicOf([-1, 1], [2, 2, 3, 0, 1]));

test('the table shows who leads what', () => {
  deepEqual(tableLines(healthy, 2, false), [
    '',
    '  node  state    address         quorum           lag  leads  follows  behind',
    '     1  running  127.0.0.1:9092  leader, epoch 2    0      1        1       0',
    '   > 2  running  127.0.0.1:9093  voter              0      2        1       0',
    '     3  running  127.0.0.1:9094  voter              4      0        1       0',
    '',
    '  node 2: s stop   k kill   p pause   1-3 choose another node   h help   q quit',
  ]);
  deepEqual(tableLines(wounded, 1, false), [
    '',
    '  node  state    address         quorum           lag  leads  follows  behind',
    '   > 1  killed   127.0.0.1:9092  voter                     0        2       1',
    '     2  running  127.0.0.1:9093  voter              0      1        0       0',
    '     3  running  127.0.0.1:9094  leader, epoch 3    4      0        1       0',
    '     4  running  127.0.0.1:9095  observer                  0        0       0',
    '  1 partition has no leader',
    '',
    '  node 1: r start again   1-4 choose another node   h help   q quit',
  ]);
});

test('each change is one line', () => {
  deepEqual(changesBetween(null, healthy), [
    'node 1 leads the metadata quorum since epoch 2',
    'node 1 leads 1 partition, node 2 leads 2 partitions',
  ]);
  deepEqual(changesBetween(healthy, healthy), []);
  const lost = view(['killed', 'failed', 'running'], null, topicOf([-1, 1], [-1, 2]));
  deepEqual(changesBetween(healthy, lost), [
    'node 1 was killed',
    'node 2 has ended by itself: error: no \\u{1b}[31mroom',
    'no node leads the metadata quorum',
    '2 partitions have no leader',
  ]);
  equal(changesBetween(lost, lost).length, 0);
  const emptied = { ...healthy, nodes: healthy.nodes.map((node) => ({ ...node, leads: 0 })) };
  deepEqual(changesBetween(healthy, emptied), ['no partitions are left']);
});
