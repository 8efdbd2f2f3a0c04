/** I1: a move deletes the former replicas, so the new one must survive a power failure. */
import { test } from 'node:test';
import { Call } from '../../../src/calls/table.ts';
import { askNode } from '../clients/single_request.ts';
import { TOPIC, TransactionScenario } from './transaction_scenario.ts';

const ALL_UNSYNCED = { keepChance: 0, tearChance: 0, ordered: true };

test('a power failure just after a move takes no record that was copied', () => {
  using scenario = new TransactionScenario({ replicas: [[2]] });
  const values = ['first', 'second'];
  for (const value of values) scenario.must(scenario.producing(null, 0, [value, value]));
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, replicas: [3] }] }];
  askNode(scenario, scenario.node(2), { ...Call.AlterPartitionReassignments, version: 0 }, { topics });
  scenario.until('the move has ended', () => scenario.leader(TOPIC) === scenario.node(3));
  scenario.node(3).cutPower(ALL_UNSYNCED);
  scenario.recover();
  scenario.shows(values);
});
