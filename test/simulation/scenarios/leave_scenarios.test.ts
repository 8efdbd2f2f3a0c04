import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { metadataRequest, metadataResponse } from '../../../src/protocol/schema/03_metadata.ts';
import { createTopicsRequest, createTopicsResponse } from '../../../src/protocol/schema/19_create_topics.ts';
import {
  alterPartitionReassignmentsRequest,
  alterPartitionReassignmentsResponse,
} from '../../../src/protocol/schema/45_alter_partition_reassignments.ts';
import { steadyDisk } from '../ports/disk_faults.ts';
import { SeededCluster } from '../seeded_cluster.ts';
import { World } from '../ports/world.ts';

const CREATE_TOPICS = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
const REASSIGN = {
  request: alterPartitionReassignmentsRequest,
  response: alterPartitionReassignmentsResponse,
  version: 0,
};
const METADATA = { request: metadataRequest, response: metadataResponse, version: 12 };

test('a lost node leaves as far as it can, names what only it had, and is gone when the operator gives that up', () => {
  const world = new World(1);
  const roles = Array.from({ length: 3 }, () => 'broker,controller');
  const cluster = new SeededCluster(world, { roles, seedCount: 3, lines: ['broker.session.timeout.ms=3000'] });
  const until = (what: string, holds: () => boolean): void => {
    if (!cluster.await(holds)) assert.fail(`${what}: ${JSON.stringify(world.violations)} ${cluster.toString()}`);
  };
  for (const node of cluster.nodes) {
    node.disk.options = { ...steadyDisk, logDirs: node.disk.options.logDirs };
    node.start();
  }
  until('the cluster is formed', () => cluster.isWhole());
  const first = cluster.nodes[0]!;
  const lost = cluster.nodes[2]!;
  const lostId = cluster.membershipOf(lost)!.nodeId;
  const topicOf = (name: string, count: number, brokerIds: number[], configs: { name: string; value: string }[]) => {
    const assignments = Array.from({ length: count }, (_, partitionIndex) => ({ partitionIndex, brokerIds }));
    return { name, numPartitions: -1, replicationFactor: -1, assignments, configs };
  };
  // An unclean election must not find an empty replica that the leave has added.
  const unclean = [{ name: 'unclean.leader.election.enable', value: 'true' }];
  const topics = [topicOf('only', 21, [lostId], unclean), topicOf('shared', 2, [1, 2, 3], [])];
  const created = cluster.ask(first, CREATE_TOPICS, { topics, timeoutMs: 4000 });
  assert.deepEqual(
    created?.topics.map(({ errorCode }) => errorCode),
    [ErrorCode.NONE, ErrorCode.NONE],
  );
  const partitionsOf = (name: string) =>
    cluster
      .ask(first, METADATA, { topics: null, includeTopicAuthorizedOperations: false })!
      .topics.find((topic) => topic.name === name)!.partitions;
  const hasMoved = (name: string): boolean =>
    partitionsOf(name).every(({ replicaNodes, leaderId }) => !replicaNodes.includes(lostId) && leaderId >= 0);

  lost.kill();
  lost.disk.replace();
  lost.start();
  until('the new node has the vote', () => cluster.isWhole());
  assert.match(cluster.leave(first, lostId)!.note!, /21 partitions \(only-0, .*--accept-data-loss/);
  until('the others move', () => hasMoved('shared'));
  const replicas = [cluster.membershipOf(first)!.nodeId, lostId];
  const late = cluster.ask(first, CREATE_TOPICS, { topics: [topicOf('late', 1, replicas, [])], timeoutMs: 4000 });
  assert.match(late!.topics[0]!.errorMessage!, /which is leaving/);
  const back = [{ name: 'shared', partitions: [{ partitionIndex: 0, replicas }] }];
  const moved = cluster.ask(first, REASSIGN, { topics: back, timeoutMs: 4000 });
  assert.match(moved!.responses[0]!.partitions[0]!.errorMessage!, /which is leaving/);
  const isStall = (line: unknown): boolean => /cannot leave.*only-0/.test(JSON.stringify(line));
  until('the log says why', () => cluster.nodes.some(({ log }) => log.lines.some(isStall)));
  const { progress } = cluster.describe(first)!.nodes.find(({ nodeId }) => nodeId === lostId)!;
  assert.match(progress!, /^21 partitions have to move; no leader for 21 partitions \(only-0, /);
  assert.deepEqual(
    new Set(partitionsOf('only').map(({ replicaNodes }) => replicaNodes.join())),
    new Set([`${lostId}`]),
  );

  assert.match(cluster.leave(first, lostId, true)!.note!, /^The records of 21 partitions .* are given up\.$/);
  until('the node is forgotten', () => cluster.describe(first)?.formerNodeIds.includes(lostId) === true);
  assert.ok(hasMoved('only'));
  assert.deepEqual(world.violations, []);
});
