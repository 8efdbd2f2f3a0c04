/** I1: a leader is cut off and replaced, but does not know it. Consumers can still reach it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LEASE_MS } from '../../../src/metadata/published_offset.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { listOffsetsRequest, listOffsetsResponse } from '../../../src/protocol/schema/02_list_offsets.ts';
import {
  offsetForLeaderEpochRequest,
  offsetForLeaderEpochResponse,
} from '../../../src/protocol/schema/23_offset_for_leader_epoch.ts';
import {
  alterPartitionReassignmentsRequest,
  alterPartitionReassignmentsResponse,
} from '../../../src/protocol/schema/45_alter_partition_reassignments.ts';
import { DESCRIBE_TRAFFIC } from '../../../src/protocol/schema/millrace/20014_describe_traffic.ts';
import * as wire from '../../processes/transaction_exchanges.ts';
import { askNode } from '../clients/single_request.ts';
import { TOPIC, TransactionScenario } from './transaction_scenario.ts';

const { NONE, NOT_LEADER_OR_FOLLOWER, OFFSET_OUT_OF_RANGE } = ErrorCode;
const [CONTROLLER, FORMER] = [1, 2];
const CHANGELOG = 'shop-totals-changelog';

function cutOff(scenario: TransactionScenario): void {
  scenario.isolate(FORMER);
  scenario.world.runFor(LEASE_MS);
}

function errorAt(scenario: TransactionScenario, offset: number): number {
  return scenario.errorFrom(FORMER, wire.readingCommitted(TOPIC, 0, offset));
}

function errorOfEnd(scenario: TransactionScenario, name: string): number {
  const call = { request: listOffsetsRequest, response: listOffsetsResponse, version: 7 };
  const body = { replicaId: -1, topics: [{ name, partitions: [{ partitionIndex: 0, timestamp: -1n }] }] };
  return askNode(scenario, scenario.node(FORMER), call, body).topics[0]!.partitions[0]!.errorCode;
}

function createChangelog(scenario: TransactionScenario): void {
  scenario.create(CHANGELOG, [[2, 3, 4]], {});
  scenario.poll('the changelog is served', () => errorOfEnd(scenario, CHANGELOG) === NONE);
}

function moveChangelog(scenario: TransactionScenario, replicas: number[]): void {
  const call = {
    request: alterPartitionReassignmentsRequest,
    response: alterPartitionReassignmentsResponse,
    version: 0,
  };
  const topics = [{ name: CHANGELOG, partitions: [{ partitionIndex: 0, replicas }] }];
  askNode(scenario, scenario.node(3), call, { timeoutMs: 3000, topics });
}

test('a former leader does not make a consumer give up an offset or epoch of its successor', () => {
  using scenario = new TransactionScenario({ replicas: [[2, 3, 4]] });
  scenario.must(scenario.producing(null, 0, ['key', 'first']));
  assert.equal(errorAt(scenario, 2), OFFSET_OUT_OF_RANGE);
  cutOff(scenario);
  scenario.must(scenario.producing(null, 0, ['key', 'second']));
  assert.deepEqual([errorAt(scenario, 0), errorAt(scenario, 2)], [NONE, NOT_LEADER_OR_FOLLOWER]);

  const call = { request: offsetForLeaderEpochRequest, response: offsetForLeaderEpochResponse, version: 4 };
  const topics = [{ topic: TOPIC, partitions: [0, 1].map((leaderEpoch) => ({ partition: 0, leaderEpoch })) }];
  const [own, next] = askNode(scenario, scenario.node(FORMER), call, { topics }).topics[0]!.partitions;
  assert.deepEqual([own!.errorCode, next!.errorCode], [NONE, NOT_LEADER_OR_FOLLOWER]);
});

test('a consumer that must wait is logged once for each wait and shard', () => {
  using scenario = new TransactionScenario({ replicas: [[2, 3, 4]], settings: { shards: 1 } });
  const logged = () => scenario.node(FORMER).log.lines.filter(({ message }) => message.includes('beyond the end'));
  cutOff(scenario);
  for (let second = 0; second < 20; second++) {
    errorAt(scenario, 1);
    scenario.world.runFor(1000);
  }
  assert.deepEqual(
    logged().map(({ fields }) => fields),
    [{ topic: TOPIC, partition: 0 }],
  );
  scenario.world.runFor(15_000);
  errorAt(scenario, 1);
  assert.equal(logged().length, 2);
});

test('the only replica has no successor, so it knows what is out of range', () => {
  using scenario = new TransactionScenario({ replicas: [[2]] });
  cutOff(scenario);
  assert.equal(errorAt(scenario, 1), OFFSET_OUT_OF_RANGE);
});

test('a former leader does not tell Kafka Streams where a changelog ends', () => {
  using scenario = new TransactionScenario({ replicas: [[2, 3, 4]] });
  createChangelog(scenario);
  cutOff(scenario);
  assert.deepEqual([errorOfEnd(scenario, CHANGELOG), errorOfEnd(scenario, TOPIC)], [NOT_LEADER_OR_FOLLOWER, NONE]);
});

test('without controllers, a leader states the end of a changelog while all in-sync followers fetch', () => {
  using scenario = new TransactionScenario({ replicas: [[2, 3, 4]] });
  createChangelog(scenario);
  scenario.world.runFor(1000);
  scenario.isolate(CONTROLLER);
  for (let second = 0; second < 20; second++) {
    scenario.world.runFor(1000);
    assert.equal(errorOfEnd(scenario, CHANGELOG), NONE);
  }
  scenario.isolate(4);
  scenario.world.runFor(3000);
  assert.equal(errorOfEnd(scenario, CHANGELOG), NOT_LEADER_OR_FOLLOWER);
});

test('a former leader does not state the end of a changelog that has moved just before the controller failed', () => {
  const lines = ['broker.session.timeout.ms=9000'];
  using scenario = new TransactionScenario({ replicas: [3, 4].map((follower) => [FORMER, follower]), lines });
  createChangelog(scenario);
  scenario.world.runFor(8000);
  scenario.internet.partition([scenario.node(CONTROLLER).host], [scenario.node(FORMER).host]);
  moveChangelog(scenario, [3, 4]);
  scenario.world.runFor(1000);
  scenario.node(CONTROLLER).kill();
  scenario.world.runFor(LEASE_MS);
  assert.equal(errorOfEnd(scenario, CHANGELOG), NOT_LEADER_OR_FOLLOWER);
});

for (const controller of ['runs', 'has failed']) {
  test(`a former leader with a full disk does not state the end of a changelog while its followers fetch others and the controller ${controller}`, () => {
    using scenario = new TransactionScenario({ replicas: [3, 4].map((follower) => [FORMER, follower]) });
    createChangelog(scenario);
    const former = scenario.node(FORMER);
    former.disk.faults.arm({ operations: ['write'], times: Infinity, effect: { kind: 'error', code: 'ENOSPC' } });
    scenario.poll('the changelog is handed over', () => {
      scenario.send(scenario.producing(null, 0, ['key', 'refused']));
      return scenario.leader(CHANGELOG) !== former;
    });
    if (controller === 'has failed') scenario.node(1).kill();
    // Its lease ends, but it is not out of service yet.
    scenario.world.runFor(LEASE_MS + 2000);
    assert.ok(scenario.leader(TOPIC) === former);
    assert.equal(errorOfEnd(scenario, CHANGELOG), NOT_LEADER_OR_FOLLOWER);
  });
}

test('a former leader does not state the end of a changelog if it has missed that its successor joined the ISR', () => {
  using scenario = new TransactionScenario({ replicas: [[2, 3, 4]], lines: ['replica.lag.time.max.ms=3000'] });
  const former = scenario.node(FORMER);
  scenario.create(CHANGELOG, [[FORMER, 3]], { 'min.insync.replicas': '1' });
  scenario.internet.partition([former.host], [scenario.node(3).host]);
  scenario.must(wire.producing(null, CHANGELOG, 0, wire.batchOf(null, 0, ['key', 'first'], former.wall.nowMs())));
  former.disk.faults.arm({ operations: ['write'], times: Infinity, effect: { kind: 'error', code: 'ENOSPC' } });
  scenario.world.runFor(2 * LEASE_MS);
  assert.equal(errorOfEnd(scenario, CHANGELOG), NONE);
  scenario.internet.heal();
  scenario.until('the follower is in sync', () => scenario.isr(CHANGELOG).includes(3));
  moveChangelog(scenario, [3]);
  scenario.until('the follower leads', () => scenario.leader(CHANGELOG) !== former);
  scenario.world.runFor(LEASE_MS);
  assert.equal(errorOfEnd(scenario, CHANGELOG), NOT_LEADER_OR_FOLLOWER);
});

test('a former leader whose sync hangs sends consumers to its successor', () => {
  using scenario = new TransactionScenario({ replicas: [[2, 3, 4]], settings: { flushPolicy: 'acknowledged' } });
  const former = scenario.node(FORMER);
  const waiting = scenario.send(wire.readingCommitted(TOPIC, 0, 0, 60_000));
  former.disk.faults.arm({
    operations: ['sync'],
    path: TOPIC,
    times: Infinity,
    effect: { kind: 'stall', milliseconds: Infinity },
  });
  scenario.send(scenario.producing(null, 0, ['key', 'first']));
  scenario.poll('the partition is handed over', () => scenario.leader(TOPIC) !== former);
  scenario.must(scenario.producing(null, 0, ['key', 'second']));
  scenario.world.runFor(1000);
  assert.equal(errorAt(scenario, 2), NOT_LEADER_OR_FOLLOWER);
  assert.equal(errorOfEnd(scenario, TOPIC), NOT_LEADER_OR_FOLLOWER);
  assert.equal(waiting.result?.errorCode, NOT_LEADER_OR_FOLLOWER);
  const { topics } = askNode(scenario, former, { ...DESCRIBE_TRAFFIC, version: 0 }, {});
  assert.deepEqual(topics.find(({ name }) => name === TOPIC)!.led, []);
});

test('a former leader does not take the batch of a later transaction for a retry (I7)', () => {
  using scenario = new TransactionScenario({ replicas: [[2, 3, 4]] });
  const producer = scenario.init('teller', 1);
  scenario.write(producer, 'aborted');
  cutOff(scenario);
  scenario.end(producer, false);
  scenario.must(wire.addingPartitions(producer, TOPIC, [0]));
  const batch = wire.batchOf(producer, 0, ['key', 'next'], scenario.node(FORMER).wall.nowMs());
  const reusing = wire.producing(producer, TOPIC, 0, batch);
  assert.equal(scenario.errorFrom(FORMER, reusing), NOT_LEADER_OR_FOLLOWER);
  assert.equal(scenario.ask(reusing).errorCode, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
});

for (const [protocol, replicas, expected] of [
  [1, [2, 3, 4], NOT_LEADER_OR_FOLLOWER],
  [1, [2], NONE],
  [2, [2, 3, 4], NONE],
] as const) {
  const outcome = expected === NONE ? 'succeeds' : 'waits';
  test(`without controllers, a retry of protocol ${protocol} ${outcome} with the replicas ${replicas.join()}`, () => {
    using scenario = new TransactionScenario({ replicas: [replicas] });
    const producer = scenario.init('teller', protocol);
    scenario.node(CONTROLLER).kill();
    scenario.world.runFor(LEASE_MS);
    scenario.write(producer, 'first');
    const request = scenario.producing(producer, 0, ['key', 'second']);
    scenario.must(request);
    assert.equal(scenario.errorFrom(FORMER, request), expected);
    const logged = scenario.node(FORMER).log.lines.filter(({ message }) => message.includes('retries a batch'));
    assert.deepEqual(
      logged.map(({ fields }) => fields),
      expected === NONE ? [] : [{ topic: TOPIC, partition: 0 }],
    );
    scenario.recover();
    scenario.must(request);
    scenario.end(producer, true);
    scenario.shows(['first', 'second']);
  });
}
