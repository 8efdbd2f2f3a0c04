/** Disks that are slow, full or do not answer, and what the cluster does and says about them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { ClusterScenario } from './cluster_scenario.ts';
import type { SimNode } from '../sim_node.ts';
import { TransactionScenario } from './transaction_scenario.ts';

const LAG_MS = 10_000;
const LOG = ClusterScenario.directory('/data');

function stall({ disk }: SimNode, operation: 'write' | 'sync', path: string, milliseconds: number): void {
  disk.faults.arm({ operations: [operation], path, times: Infinity, effect: { kind: 'stall', milliseconds } });
}

function said({ log }: SimNode, part: string) {
  return log.lines.filter(({ message }) => message.includes(part));
}

for (const [operation, flushPolicy, warning] of [
  ['write', 'never', 'a shard is blocked'],
  ['sync', 'acknowledged', 'a log directory is full or slow'],
] as const) {
  test(`I17: a leader whose ${operation} does not return hands over, and comes back afterwards`, () => {
    using scenario = new ClusterScenario({ hasOwnController: true, lagMsMax: LAG_MS, settings: { flushPolicy } });
    const { leader } = scenario.partition();
    const node = scenario.broker(leader);
    stall(node, operation, LOG, 20_000);
    scenario.until('another broker leads', () => scenario.partition().leader !== leader, 12_000);
    assert.equal(scenario.partition().isr.length, 2);
    node.disk.faults.disarm();
    scenario.until('the replica is back', () => scenario.partition().isr.includes(leader));
    assert.equal(said(node, warning).length, 1);
    scenario.finish();
  });
}

test('I17: a leader without a free descriptor outlasts its periodic work, and catches up afterwards', () => {
  using scenario = new ClusterScenario({ lines: ['log.roll.ms=300'] });
  const node = scenario.broker(scenario.partition().leader);
  const effect = { kind: 'error', code: 'EMFILE' } as const;
  node.disk.faults.arm({ operations: ['open', 'list', 'syncDirectory'], times: Infinity, effect });
  scenario.world.runFor(62_000);
  assert.equal(node.state, 'up');
  assert.ok(said(node, 'appends were refused').length > 0);
  node.disk.faults.disarm();
  scenario.finish();
});

test('a stop that waits for a sync says so once', () => {
  using scenario = new ClusterScenario({ hasOwnController: true });
  const node = scenario.brokers[0]!;
  scenario.workload.finish();
  stall(node, 'sync', LOG, 20_000);
  node.stop();
  // The log has about seven files and names, which are synced one after the other.
  scenario.until('it has stopped', () => node.state === 'down', 10 * 20_000);
  assert.equal(said(node, 'the stop still waits').length, 1);
});

test('I18: of two followers that are slow but keep up, one leaves the ISR and the other stays', () => {
  using scenario = new ClusterScenario({ hasOwnController: true, lagMsMax: LAG_MS });
  const { leader } = scenario.partition();
  const slow = scenario.brokers.filter((node) => node !== scenario.broker(leader));
  for (const node of slow) {
    // The metadata log is left out, because a broker that cannot write it is fenced.
    for (const path of [LOG, '/data/.millrace']) stall(node, 'write', path, 1200);
  }
  scenario.until('the disks are found slow', () => slow.every((node) => said(node, 'full or slow').length > 0));
  scenario.world.runFor(15_000);
  const { partitionEpoch, isr } = scenario.partition();
  assert.equal(isr.length, 2);
  scenario.world.runFor(15_000);
  assert.equal(scenario.partition().partitionEpoch, partitionEpoch, 'the ISR has come to rest');
  for (const { disk } of slow) disk.faults.disarm();
  scenario.finish();
});

test('a leader says once which brokers it lacks for min.insync.replicas', () => {
  using scenario = new ClusterScenario({ hasOwnController: true, partitions: 3 });
  const [left, ...others] = scenario.brokers as [SimNode, SimNode, SimNode];
  others[0].kill();
  scenario.until('a broker has left', () => [0, 1, 2].every((index) => scenario.partition(index).isr.length === 2));
  scenario.world.runFor(7000);
  assert.deepEqual(said(left, 'min.insync.replicas'), []);
  others[1].kill();
  scenario.world.runFor(20_000);
  const lines = said(left, 'fewer in-sync replicas than min.insync.replicas');
  assert.deepEqual(
    lines.map(({ fields }) => [fields['partitions'], fields['missingBrokers']]),
    [[3, '3, 4']],
  );
});

test('transactions end while the disks of all brokers are full except for their reserves', () => {
  using scenario = new TransactionScenario({ settings: { shards: 1 }, configs: { 'min.insync.replicas': '2' } });
  const [committing, aborting] = [scenario.init('committing', 2), scenario.init('aborting', 2)];
  scenario.write(committing, 'committed');
  scenario.write(aborting, 'aborted');
  for (const { disk } of [2, 3, 4].map((id) => scenario.node(id))) {
    disk.options = { ...disk.options, capacityBytes: 2 ** 40 };
    disk.usedBytes = 2 ** 40 - 60 * 2 ** 20;
  }
  scenario.world.runFor(3000);
  const refused = scenario.ask(scenario.producing(null, 0, ['refused', 'refused']), []);
  assert.equal(refused.errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
  scenario.end(committing, true);
  // After this time, the directories count as unfit.
  scenario.world.runFor(20_000);
  scenario.end(aborting, false);
  scenario.shows(['committed']);
});
