/** Bad requests of transactional producers get Kafka's errors from a cluster, and touch nothing else. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import * as wire from '../../processes/transaction_exchanges.ts';
import { GROUP, TOPIC, TransactionScenario } from './transaction_scenario.ts';

const { INVALID_PRODUCER_ID_MAPPING, NONE, UNKNOWN_TOPIC_OR_PARTITION } = ErrorCode;
const EMPTY_ID = '\0\0\0\0';

/** Returns the records of all replicas, except those by which the coordinator confirms that it leads. */
function contents(scenario: TransactionScenario): unknown[] {
  const batches = scenario.nodes.all.flatMap((node) => [
    ...scenario.stored(node, wire.TRANSACTIONS),
    ...scenario.stored(node, wire.OFFSETS),
    ...scenario.partitions.flatMap((at) => scenario.stored(node, TOPIC, at)),
  ]);
  return batches.flatMap(({ records }) => records).filter(({ key, value }) => key !== EMPTY_ID || value !== null);
}

function tally(codes: readonly number[]): Record<number, number> {
  const counts: Record<number, number> = {};
  for (const code of codes) counts[code] = (counts[code] ?? 0) + 1;
  return counts;
}

for (const protocol of [1, 2] as const) {
  test(`unknown and expired producers, bad time-outs and unknown topics change nothing in version ${protocol}`, () => {
    const lines = [
      'transactional.id.expiration.ms=5000',
      'transaction.remove.expired.transaction.cleanup.interval.ms=1000',
    ];
    using scenario = new TransactionScenario({ lines });
    let expired = scenario.init('expired', protocol);
    scenario.write(expired, 'first');
    expired = scenario.end(expired, true);
    const open = scenario.init('open', protocol);
    scenario.write(open, 'second');
    const hasExpired = () =>
      scenario.ask(wire.describing('expired')).errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND;
    scenario.poll('the unused id expires', hasExpired);
    scenario.finish();

    const before = contents(scenario);
    const refuses = (exchange: wire.Exchange, errorCode: ErrorCode): void =>
      assert.equal(scenario.ask(exchange, []).errorCode, errorCode, exchange.call.request.name);
    const strangers = [expired, { ...expired, transactionalId: 'unknown' }, { ...open, producerId: 999_999n }];
    for (const stranger of strangers) {
      refuses(wire.addingPartitions(stranger, TOPIC, [0]), INVALID_PRODUCER_ID_MAPPING);
      refuses(wire.addingOffsets(stranger, GROUP), INVALID_PRODUCER_ID_MAPPING);
      refuses(wire.committingOffsets(stranger, GROUP, TOPIC, { 0: 1 }), INVALID_PRODUCER_ID_MAPPING);
      refuses(wire.ending(stranger, false), INVALID_PRODUCER_ID_MAPPING);
      for (const at of [0, 1]) refuses(scenario.producing(stranger, at, ['bad', 'bad']), INVALID_PRODUCER_ID_MAPPING);
    }
    for (const timeoutMs of [0, 900_001]) {
      refuses(wire.initializing('open', timeoutMs), ErrorCode.INVALID_TRANSACTION_TIMEOUT);
    }
    refuses(wire.addingPartitions(open, 'unknown', [0]), UNKNOWN_TOPIC_OR_PARTITION);
    refuses(wire.committingOffsets(open, GROUP, 'unknown', { 0: 1 }), UNKNOWN_TOPIC_OR_PARTITION);
    const misdirected = wire.producing(open, 'unknown', 0, wire.batchOf(open, 0, ['bad', 'bad'], 0));
    refuses({ ...misdirected, topic: TOPIC }, UNKNOWN_TOPIC_OR_PARTITION);
    scenario.world.runFor(1000);
    assert.deepEqual(contents(scenario), before);

    scenario.end(open, true);
    scenario.finish();
    const ended = contents(scenario);
    refuses(wire.ending(open, true), NONE);
    refuses(wire.ending(open, false), ErrorCode.INVALID_TXN_STATE);
    scenario.shows(['first', 'second']);
    assert.deepEqual(contents(scenario), ended);
  });
}

test('requests with 100,000 partitions get a result for each, and only those that exist join the transaction', () => {
  using scenario = new TransactionScenario({ settings: { arenaBytes: 32 * 1024 * 1024 } });
  const producer = scenario.init('writer', 2);
  const all = Array.from({ length: 100_000 }, (_, at) => at);
  const unknown = { [UNKNOWN_TOPIC_OR_PARTITION]: 99_997 };
  const added = scenario.ask(wire.addingPartitions(producer, TOPIC, all), []);
  assert.deepEqual(tally(added.codes), { ...unknown, [ErrorCode.OPERATION_NOT_ATTEMPTED]: 3 });
  assert.equal(scenario.state(producer), 'Empty');

  const records = wire.batchOf(producer, 0, ['record', 'record'], 0);
  const topicData = [{ name: TOPIC, partitionData: all.map((index) => ({ index, records })) }];
  const body = { transactionalId: 'writer', acks: -1, timeoutMs: 30_000, topicData };
  const producing = wire.exchange([TOPIC, 1], wire.PRODUCE, 12, body, ({ responses }) => ({
    errorCode: NONE,
    codes: responses[0]!.partitionResponses.map(({ errorCode }) => errorCode),
  }));
  const produced = scenario.ask(producing);
  assert.deepEqual(tally(produced.codes), { ...unknown, [NONE]: 1, [ErrorCode.NOT_LEADER_OR_FOLLOWER]: 2 });
  const committed = scenario.ask(wire.committingOffsets(producer, GROUP, TOPIC, all), []);
  assert.deepEqual(tally(committed.codes), { ...unknown, [NONE]: 3 });

  scenario.end(producer, true);
  scenario.shows(['record'], [1]);
  scenario.shows([], [0, 2]);
  assert.deepEqual(scenario.offsets(), { 0: 0, 1: 1, 2: 2 });
});
