/** I12: a broker removes no records by configs that were changed in its absence, and no follower by a wrong clock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  incrementalAlterConfigsRequest,
  incrementalAlterConfigsResponse,
} from '../../../src/protocol/schema/44_incremental_alter_configs.ts';
import { DiskThrottles } from '../../../src/shared-memory/disk_throttles.ts';
import { askNode } from '../clients/single_request.ts';
import { TOPIC, TransactionScenario } from './transaction_scenario.ts';

const ALTER = { request: incrementalAlterConfigsRequest, response: incrementalAlterConfigsResponse, version: 1 };
const KEPT_MS = 15_000;
const ABSENCE_MS = 25_000;
const VALUES = ['a', 'b', 'c'];
const POLICIES = { 'retention.ms': 'delete', 'min.compaction.lag.ms': 'compact' };

/** Returns a cluster whose broker 3 leads three values of one key, which the config keeps for `keptMs`. */
function filled(name: keyof typeof POLICIES, keptMs = KEPT_MS): TransactionScenario {
  const scenario = new TransactionScenario({
    replicas: [[3, 4]],
    configs: { 'cleanup.policy': POLICIES[name], 'segment.ms': '100', [name]: `${keptMs}` },
    lines: ['log.initial.task.delay.ms=0', 'log.retention.check.interval.ms=1000'],
  });
  for (const value of VALUES) {
    scenario.must(scenario.producing(null, 0, ['key', value]));
    scenario.world.runFor(200);
  }
  return scenario;
}

function cutOff(scenario: TransactionScenario): void {
  scenario.internet.partition([scenario.node(3).host], [scenario.node(1).host]);
}

function storedValues(scenario: TransactionScenario, nodeId = 3): unknown[] {
  return scenario.stored(scenario.node(nodeId), TOPIC).flatMap(({ records }) => records.map(({ value }) => value));
}

function timesLogged(scenario: TransactionScenario, beginning: string): number {
  return scenario.node(3).log.lines.filter(({ message }) => message.startsWith(beginning)).length;
}

for (const [absence, name] of [
  ['frozen', 'retention.ms'],
  ['cut off', 'retention.ms'],
  ['cut off', 'min.compaction.lag.ms'],
] as const) {
  test(`a broker that is ${absence} while ${name} is raised keeps its records`, () => {
    using scenario = filled(name);
    const set = (ms: number): void => {
      const configs = [{ name, configOperation: 0, value: `${ms}` }];
      askNode(scenario, scenario.node(2), ALTER, {
        resources: [{ resourceType: 2, resourceName: TOPIC, configs }],
        validateOnly: false,
      });
    };
    if (absence === 'frozen') scenario.node(3).pause(ABSENCE_MS);
    else cutOff(scenario);
    scenario.world.runFor(5000);
    set(100 * KEPT_MS);
    scenario.world.runFor(ABSENCE_MS);
    scenario.finish();
    assert.deepEqual(storedValues(scenario), VALUES);
    // A replica that has removed everything would have copied it again by now.
    assert.equal(timesLogged(scenario, 'expired segments were removed'), 0);
    set(KEPT_MS);
    scenario.poll('the broker removes records again', () => !storedValues(scenario).includes('a'));
  });
}

test('a broker says that retention waits, and goes on when its disk is nearly full', (t) => {
  using scenario = filled('retention.ms');
  cutOff(scenario);
  scenario.world.runFor(ABSENCE_MS);
  assert.equal(timesLogged(scenario, 'expired segments stay'), 1);
  t.mock.method(DiskThrottles.prototype, 'bytesPerMs', () => 1000);
  scenario.poll('the records are removed', () => storedValues(scenario).length === 0);
});

test('a follower whose clock is ahead keeps its records, unless its disk is nearly full', (t) => {
  using scenario = filled('retention.ms', 100 * KEPT_MS);
  scenario.node(4).wall.jump(1000 * KEPT_MS);
  scenario.world.runFor(ABSENCE_MS);
  assert.deepEqual(storedValues(scenario, 4), VALUES);
  t.mock.method(DiskThrottles.prototype, 'bytesPerMs', () => 1000);
  scenario.poll('the records are removed', () => storedValues(scenario, 4).length === 0);
});

test('a follower removes all records that have expired on its leader', () => {
  using scenario = filled('retention.ms');
  scenario.poll('the records are removed', () => storedValues(scenario, 4).length === 0);
  assert.deepEqual(storedValues(scenario), []);
});
