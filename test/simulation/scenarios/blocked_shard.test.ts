import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Call } from '../../../src/calls/table.ts';
import * as wire from '../../processes/transaction_exchanges.ts';
import { SimClientConnection } from '../clients/sim_client.ts';
import { SimNetwork } from '../ports/sim_network.ts';
import { SimThread } from '../ports/sim_thread.ts';
import { clientPort } from '../product.ts';
import { TOPIC, TransactionScenario } from './transaction_scenario.ts';

const COORDINATOR = 2;
/** A partition whose owner is not the shard of the coordinator. */
const OF_OTHER_SHARD = 1;
const DELETION = wire.exchange(
  [TOPIC, 0],
  Call.DeleteTopics,
  5,
  { topics: [], topicNames: [TOPIC], timeoutMs: 30_000 },
  ({ responses }) => responses[0]!,
);

function ignore(): void {}

/** Opens connections to the coordinator's node. */
function connect(scenario: TransactionScenario, count: number): SimClientConnection[] {
  const { world, internet } = scenario;
  const network = new SimNetwork(internet.host('teller'), new SimThread(world, 'teller'));
  const target = { host: scenario.node(COORDINATOR).host.name, port: clientPort };
  const events = { opened: ignore, closed: ignore };
  const open = (): SimClientConnection => new SimClientConnection(world, network, target, 'teller', events);
  const connections = Array.from({ length: count }, open);
  world.runFor(100);
  return connections;
}

function blockShards(scenario: TransactionScenario, nodeId: number, blockMs: number): void {
  for (const shard of scenario.node(nodeId).process!.threads.slice(1)) shard.stall(blockMs);
}

/** Opens a connection for each request. Then blocks the coordinator's shards, and sends the requests. */
function sendToBlocked(
  scenario: TransactionScenario,
  blockMs: number,
  exchanges: wire.Exchange[],
): SimClientConnection[] {
  const connections = connect(scenario, exchanges.length);
  blockShards(scenario, COORDINATOR, blockMs);
  for (const [at, { call, body }] of exchanges.entries()) connections[at]!.send(call, body, ignore, ignore);
  return connections;
}

/** Sends a request to a blocked shard, and runs until well after the block. */
function sendLate(scenario: TransactionScenario, exchange: wire.Exchange, givesUp: boolean): void {
  const [connection] = sendToBlocked(scenario, 3000, [exchange]);
  scenario.world.runFor(1000);
  if (givesUp) connection!.close();
  scenario.world.runFor(3000);
}

for (const givesUp of [true, false]) {
  test(`a shard that was blocked ${givesUp ? 'drops an abort that its client gave up' : 'executes an awaited abort'} (I7)`, () => {
    using scenario = new TransactionScenario();
    const producer = scenario.init('teller', 1);
    scenario.write(producer, 'first');
    sendLate(scenario, wire.ending(producer, false), givesUp);
    assert.equal(scenario.settledState(producer), givesUp ? 'Ongoing' : 'CompleteAbort');
  });

  test(`a shard that was blocked ${givesUp ? 'drops a deletion that its client gave up' : 'executes an awaited deletion'}`, () => {
    using scenario = new TransactionScenario();
    sendLate(scenario, DELETION, givesUp);
    assert.equal(scenario.leader(TOPIC) !== undefined, givesUp);
  });

  test(`a deletion that waited for a blocked control thread is ${givesUp ? 'dropped if its client gave up' : 'executed if it is awaited'}`, () => {
    using scenario = new TransactionScenario({ replicas: [[3]] });
    const [connection] = connect(scenario, 1);
    scenario.node(COORDINATOR).process!.threads[0]!.stall(2400);
    connection!.send(DELETION.call, DELETION.body, ignore, ignore);
    scenario.world.runFor(1000);
    if (givesUp) connection!.close();
    scenario.world.runFor(3000);
    assert.equal(scenario.leader(TOPIC) !== undefined, givesUp);
  });

  test(`a deletion that waited for control twice is ${givesUp ? 'dropped if its client gave up' : 'executed if it is awaited'}`, () => {
    using scenario = new TransactionScenario({ replicas: [[3]] });
    const [connection] = connect(scenario, 1);
    const control = scenario.node(COORDINATOR).process!.threads[0]!;
    control.stall(2400);
    connection!.send(DELETION.call, DELETION.body, ignore, ignore);
    scenario.world.runFor(2425);
    control.stall(2400);
    scenario.world.runFor(1000);
    if (givesUp) connection!.close();
    scenario.world.runFor(4000);
    assert.equal(scenario.leader(TOPIC) !== undefined, givesUp);
  });

  test(`an abort behind a slow request is ${givesUp ? 'dropped if its client gave up' : 'executed if it is awaited'} (I7)`, () => {
    using scenario = new TransactionScenario();
    const producer = scenario.init('teller', 1);
    scenario.write(producer, 'first');
    const [connection] = connect(scenario, 1);
    // The first request waits for this follower.
    blockShards(scenario, 3, 3000);
    const slow = scenario.producing(null, 0, ['key', 'value']);
    for (const { call, body } of [slow, wire.ending(producer, false)]) {
      connection!.send(call, body, ignore, ignore);
    }
    scenario.world.runFor(1000);
    if (givesUp) connection!.close();
    scenario.world.runFor(3000);
    assert.equal(scenario.settledState(producer), givesUp ? 'Ongoing' : 'CompleteAbort');
  });
}

for (const [thread, what] of ['control', 'the shards'].entries()) {
  test(`a given-up deletion that waited for ${what} is dropped although many requests lie behind it`, () => {
    using scenario = new TransactionScenario({ replicas: [[3]] });
    const [connection] = connect(scenario, 1);
    if (thread === 0) scenario.node(COORDINATOR).process!.threads[0]!.stall(2400);
    else blockShards(scenario, COORDINATOR, 2400);
    for (let count = 0; count < 2000; count++) connection!.send(DELETION.call, DELETION.body, ignore, ignore);
    scenario.world.runFor(1000);
    connection!.close();
    scenario.world.runFor(3000);
    assert.notEqual(scenario.leader(TOPIC), undefined);
  });
}

test('a given-up change is dropped even if the shard reads it long after its block (I7)', () => {
  using scenario = new TransactionScenario();
  const producer = scenario.init('teller', 1);
  scenario.write(producer, 'first');
  const [connection] = connect(scenario, 1);
  blockShards(scenario, COORDINATOR, 3000);
  scenario.world.runFor(16_000);
  const { call, body } = wire.ending(producer, true);
  connection!.send(call, body, ignore, ignore);
  scenario.world.runFor(20);
  connection!.close();
  assert.equal(scenario.settledState(producer), 'Ongoing');
});

test('a deletion that waited for control is dropped if the shard reads the end of its connection just afterwards', () => {
  using scenario = new TransactionScenario({ replicas: [[3]] });
  const [connection] = connect(scenario, 1);
  scenario.node(COORDINATOR).process!.threads[0]!.stall(2400);
  connection!.send(DELETION.call, DELETION.body, ignore, ignore);
  // A real shard reads the end this late if it was blocked too, and another request lies before the end.
  scenario.world.runFor(2425);
  connection!.close();
  scenario.world.runFor(2000);
  assert.notEqual(scenario.leader(TOPIC), undefined);
});

test('a write that hangs does not hold back the aborts that began in its turn (I7)', () => {
  using scenario = new TransactionScenario({ replicas: [[COORDINATOR], [COORDINATOR]] });
  const node = scenario.node(COORDINATOR);
  const producers = Array.from({ length: 8 }, (_, at) => scenario.init(`teller-${at}`, 1));
  const countStates = (): number => scenario.stored(node, wire.TRANSACTIONS).flatMap(({ records }) => records).length;
  for (const producer of producers) scenario.write(producer, 'first', [OF_OTHER_SHARD]);
  const before = countStates();
  const aborts = producers.map((producer) => wire.ending(producer, false));
  const writes = producers.map(() => scenario.producing(null, OF_OTHER_SHARD, ['key', 'value']));
  sendToBlocked(scenario, 100, [...aborts, ...writes]);
  node.disk.faults.arm({ operations: ['write'], path: TOPIC, effect: { kind: 'stall', milliseconds: 3000 } });
  let during = 0;
  scenario.world.schedule(2000, () => (during = countStates()));
  scenario.world.runFor(4000);
  assert.equal(during - before, aborts.length);
});

test('a read that hangs does not hold back the aborts that began in its turn (I7)', () => {
  using scenario = new TransactionScenario({ replicas: [[COORDINATOR], [COORDINATOR]] });
  const node = scenario.node(COORDINATOR);
  const countStates = (): number => scenario.stored(node, wire.TRANSACTIONS).flatMap(({ records }) => records).length;
  scenario.must(scenario.producing(null, OF_OTHER_SHARD, ['key', 'value']));
  // Any shard can get the fetch. If it is that of the coordinator, all aborts wait, and so would later requests.
  scenario.poll('a read blocks another shard', () => {
    const producers = Array.from({ length: 16 }, (_, at) => scenario.init(`teller-${at}`, 1));
    for (const producer of producers) scenario.write(producer, 'first', [OF_OTHER_SHARD]);
    const aborts = producers.map((producer) => wire.ending(producer, false));
    const before = countStates();
    const connections = sendToBlocked(scenario, 100, [...aborts, wire.readingCommitted(TOPIC, OF_OTHER_SHARD, 0)]);
    node.disk.faults.arm({ operations: ['read'], path: TOPIC, effect: { kind: 'stall', milliseconds: 3000 } });
    let during = 0;
    scenario.world.schedule(2000, () => {
      during = countStates();
      for (const connection of connections) connection.close();
    });
    scenario.world.runFor(4000);
    if (during === before) return false;
    assert.equal(during - before, producers.filter((producer) => scenario.state(producer) !== 'Ongoing').length);
    return true;
  });
});

test('a shard that was blocked drops an abort whose connection waited to be accepted (I7)', () => {
  using scenario = new TransactionScenario();
  const producer = scenario.init('teller', 1);
  scenario.write(producer, 'first');
  // Any shard can accept the later connection, and one without connections only sleeps.
  connect(scenario, 16);
  sendToBlocked(scenario, 3000, []);
  // Node accepts most of the waiting connections only after the first turn.
  scenario.world.runFor(3100);
  const [connection] = sendToBlocked(scenario, 100, [wire.ending(producer, false)]);
  scenario.world.runFor(50);
  connection!.close();
  scenario.world.runFor(1000);
  assert.equal(scenario.settledState(producer), 'Ongoing');
});

test('a change that waited for a blocked shard does not undo a later one that came through another shard (I8)', () => {
  using scenario = new TransactionScenario({ settings: { shards: 3 } });
  const groups = Array.from({ length: 24 }, (_, at) => `readers-${at}`);
  const committing = (group: string, offset: number): wire.Exchange =>
    wire.committingOffsets(null, group, TOPIC, { 0: offset });
  const commitAll = (connections: SimClientConnection[], offset: number): void => {
    for (const [at, group] of groups.entries()) {
      const { call, body } = committing(group, offset);
      connections[at]!.send(call, body, ignore, ignore);
    }
  };
  const first = connect(scenario, 2 * groups.length);
  const second = first.splice(groups.length);
  scenario.must(committing('other', 0));
  const effect = { kind: 'stall', milliseconds: 3000 } as const;
  scenario.node(COORDINATOR).disk.faults.arm({ operations: ['write'], path: wire.OFFSETS, effect });
  scenario.send(committing('other', 1));
  scenario.world.schedule(200, () => commitAll(first, 5));
  scenario.world.schedule(2000, () => {
    for (const connection of first) connection.close();
    commitAll(second, 7);
  });
  scenario.world.runFor(4000);
  for (const group of groups) assert.deepEqual(scenario.must(wire.fetchingOffsets(group, true)).offsets, { 0: 7 });
});

test('a block refuses no change of producers that share only their address and client id', () => {
  using scenario = new TransactionScenario({ settings: { shards: 3 } });
  const producers = Array.from({ length: 24 }, (_, at) => scenario.init(`teller-${at}`, 1));
  const connections = connect(scenario, producers.length);
  const effect = { kind: 'stall', milliseconds: 4000 } as const;
  scenario.node(COORDINATOR).disk.faults.arm({ operations: ['write'], path: wire.TRANSACTIONS, effect });
  scenario.send(wire.initializing('other', 60_000));
  let responses = 0;
  for (const [at, producer] of producers.entries()) {
    const { call, body } = wire.addingOffsets(producer, 'readers');
    scenario.world.schedule(200 + 150 * at, () =>
      connections[at]!.send(
        call,
        body,
        () => {
          responses++;
        },
        ignore,
      ),
    );
  }
  scenario.world.runFor(5000);
  assert.equal(responses, producers.length);
});
