/** I7: one connection between brokers stalls, so that a marker arrives seconds late. */
import { test } from 'node:test';
import { Call } from '../../../src/calls/table.ts';
import * as wire from '../../processes/transaction_exchanges.ts';
import { askNode } from '../clients/single_request.ts';
import { TOPIC, TransactionScenario } from './transaction_scenario.ts';

function lead(scenario: TransactionScenario, replicas: readonly number[]): void {
  const broker = scenario.node(2);
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, replicas }] }];
  askNode(scenario, broker, { ...Call.AlterPartitionReassignments, version: 0 }, { topics });
  const topicPartitions = [{ topic: TOPIC, partitions: [0] }];
  askNode(scenario, broker, { ...Call.ElectLeaders, version: 2 }, { topicPartitions });
  scenario.until('the first replica leads', () => scenario.leader(TOPIC) === scenario.node(replicas[0]!));
}

for (const protocol of [1, 2] as const) {
  test(`a late abort marker of version ${protocol} spares the next transaction, although its leader has left and returned`, () => {
    using scenario = new TransactionScenario({ replicas: [[3, 4]], settings: { shards: 1 } });
    let producer = scenario.init('writer', protocol);
    // Opens the connection for markers.
    scenario.write(producer, 'first');
    producer = scenario.end(producer, true);
    scenario.write(producer, 'aborted');

    const leader = scenario.node(3).host;
    const toLeader = [...scenario.node(2).host.endpoints].filter(
      ({ remoteAddress, localPort }) =>
        remoteAddress === leader.address && !scenario.node(2).host.listeners.has(localPort),
    );
    for (const endpoint of toLeader) endpoint.isStalled = true;
    const arrivalMs = scenario.world.nowMs + 8000;
    scenario.world.schedule(8000, () => toLeader.forEach((endpoint) => (endpoint.isStalled = false)));
    producer = scenario.must(wire.ending(producer, false)).next;
    lead(scenario, [4, 3]);
    scenario.world.runFor(1000);
    lead(scenario, [3, 4]);

    scenario.write(producer, 'before');
    scenario.world.runFor(Math.max(0, arrivalMs - scenario.world.nowMs) + 2000);
    scenario.write(producer, 'after');
    scenario.end(producer, true);
    scenario.shows(['first', 'before', 'after']);
  });
}
