/** A stop that counts as a crash makes all replicas of its broker unsafe to elect, so changes of topics must not cause one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Call } from '../../../src/calls/table.ts';
import { cleanShutdownName } from '../../../src/log/clean_shutdown.ts';
import { SmallNode } from '../../shard/small_node.ts';
import type { SimNode } from '../sim_node.ts';
import { TOPIC, TransactionScenario } from './transaction_scenario.ts';

const CREATE = { ...Call.CreateTopics, version: 7 };
const MOVE = { ...Call.AlterPartitionReassignments, version: 0 };
const ignore = (): void => {};
const namesOf = ({ disk }: SimNode): string[] => [...disk.tree.parentOf('/data/any')!.directory.entries.keys()];

test('a stop creates the rest of a large topic first', () => {
  const machine = new SmallNode({ partitionsMax: 256 });
  const { node } = machine;
  const client = machine.connect();
  node.disk.options = { ...node.disk.options, syncMs: [500, 500] };
  const topics = [{ name: 't', numPartitions: 200, replicationFactor: 1, assignments: [], configs: [] }];
  client.send(CREATE, { topics, timeoutMs: 1 }, ignore, ignore);
  machine.runUntil(() => namesOf(node).includes('t-0'));
  client.close();
  node.stop();
  machine.runUntil(() => node.state === 'down');
  assert.ok(namesOf(node).includes(cleanShutdownName));
  assert.equal(namesOf(node).filter((name) => name.startsWith('t-')).length, 200);
});

test('a stop is clean whenever replicas move to its broker or away', () => {
  using scenario = new TransactionScenario({
    replicas: [
      [2, 4],
      [2, 4],
    ],
  });
  const node = scenario.node(4);
  for (let round = 0; round < 30; round++) {
    const client = scenario.connect(2);
    const partitions = [0, 1].map((at) => ({ partitionIndex: at, replicas: at === round % 2 ? [2, 4] : [2] }));
    node.stop();
    scenario.world.runFor(round * 2);
    client.send(MOVE, { topics: [{ name: TOPIC, partitions }] }, ignore, ignore);
    scenario.until('the broker stops', () => node.state === 'down');
    assert.ok(namesOf(node).includes(cleanShutdownName), `round ${round}`);
    scenario.recover();
    client.close();
  }
});
