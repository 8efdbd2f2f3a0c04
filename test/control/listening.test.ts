import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTopicsRequest, createTopicsResponse } from '../../src/protocol/schema/19_create_topics.ts';
import { describeClusterRequest, describeClusterResponse } from '../../src/protocol/schema/60_describe_cluster.ts';
import { SmallNode } from '../shard/small_node.ts';
import { clientPort } from '../simulation/product.ts';

const CONTROLLER_PORT = 9093;
/** Many more than a shard opens in one turn. */
const PARTITIONS = 1000;

test('controllers are served while logs are being opened, and clients when all are open', () => {
  const one = new SmallNode({ partitionsMax: 1024 });
  const { node } = one;
  const topic = { name: 't', numPartitions: PARTITIONS, replicationFactor: 1, assignments: [], configs: [] };
  const created = one.ask(
    { request: createTopicsRequest, response: createTopicsResponse, version: 7 },
    { topics: [topic], timeoutMs: 10_000 },
  );
  assert.equal(created.topics[0]!.errorCode, 0);
  node.stop();
  one.runUntil(() => node.state === 'down');

  node.disk.faults.arm({
    operations: ['open'],
    path: '/t-',
    times: Infinity,
    effect: { kind: 'stall', milliseconds: 5 },
  });
  node.start();
  one.runUntil(() => node.host.listeners.has(CONTROLLER_PORT));
  const controller = one.connect(CONTROLLER_PORT);
  let answers = 0;
  while (!node.host.listeners.has(clientPort)) {
    let isAnswered = false;
    controller.send(
      { request: describeClusterRequest, response: describeClusterResponse, version: 1 },
      { endpointType: 2, includeClusterAuthorizedOperations: false },
      ({ errorCode }) => {
        assert.equal(errorCode, 0);
        isAnswered = true;
      },
      assert.fail,
    );
    one.runUntil(() => isAnswered);
    answers++;
  }
  assert.ok(answers > 15, `${answers} answers while ${PARTITIONS} logs were opened`);
  one.runUntil(() => node.state === 'up');
  assert.deepEqual(one.world.violations, []);
});
