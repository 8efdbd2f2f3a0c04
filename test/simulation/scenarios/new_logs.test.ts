/** What becomes of records that reach the leader of a new partition before its log is open, and of those behind them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Call } from '../../../src/calls/table.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import * as wire from '../../processes/transaction_exchanges.ts';
import type { SimClientConnection } from '../clients/sim_client.ts';
import { askNode } from '../clients/single_request.ts';
import { TransactionScenario } from './transaction_scenario.ts';

const LEADER = 3;
const ROUNDS = 15;
/** What happens while the log opens. */
const EVENTS = ['nothing', 'reconnection', 'deletion'] as const;

/** Sends rising numbers, and never repeats one. */
class NumberProducer {
  /** By topic: what was acknowledged, or sent with acks=0. */
  readonly owed = { old: [] as number[], new: [] as number[] };
  unanswered = 0;
  rejections = 0;
  connection: SimClientConnection;
  readonly #scenario: TransactionScenario;
  readonly #acks: number;
  #next = 0;

  constructor(scenario: TransactionScenario, acks: number) {
    this.#scenario = scenario;
    this.#acks = acks;
    this.connection = scenario.connect(LEADER);
  }

  send(topic: 'old' | 'new'): void {
    const number = this.#next++;
    const batch = wire.batchOf(null, 0, ['key', `${number}`], this.#scenario.node(1).wall.nowMs());
    const { call, body, read } = wire.producing(null, topic, 0, batch);
    const request = { ...(body as object), acks: this.#acks, timeoutMs: 30_000 };
    if (this.#acks === 0) {
      this.owed[topic].push(number);
      return this.connection.sendSilently(call, request);
    }
    this.unanswered++;
    const answered = (response: unknown): void => {
      this.unanswered--;
      if (read(response).errorCode === ErrorCode.NONE) this.owed[topic].push(number);
      else this.rejections++;
    };
    this.connection.send(call, request, answered, () => this.unanswered--);
  }
}

function deleteTopics(scenario: TransactionScenario, ...topicNames: string[]): void {
  askNode(scenario, scenario.node(2), { ...Call.DeleteTopics, version: 5 }, { topicNames, timeoutMs: 5000 });
}

function round(scenario: TransactionScenario, acks: number, event: (typeof EVENTS)[number]): void {
  const { world } = scenario;
  const { random } = world;
  scenario.create('old', [[LEADER, 4]], {});
  scenario.must(wire.readingCommitted('old', 0, 0));
  const producer = new NumberProducer(scenario, acks);
  const milliseconds = random.between(1000, 5000);
  const effect = { kind: 'stall', milliseconds } as const;
  // The first sync blocks the shard. Records that wait in its sockets can then follow those of a later connection.
  const after = event === 'reconnection' ? 1 : random.between(0, 1);
  scenario.node(LEADER).disk.faults.arm({ operations: ['syncDirectory'], path: 'new-0', after, effect });
  scenario.create('new', [[LEADER, 4]], {});
  // Only records with acks=0 wait for the metadata too.
  if (acks !== 0) world.runFor(200);
  for (let left = random.pick([2, 20, 100]); left > 0; left--) producer.send(random.pick(['old', 'new']));
  world.runFor(random.between(50, milliseconds));
  if (event === 'deletion') deleteTopics(scenario, 'new');
  if (event === 'reconnection') {
    producer.connection.close();
    // Clients back off before they reconnect.
    world.runFor(50);
    producer.connection = scenario.connect(LEADER);
    // Without acks, nothing orders the records of two connections.
    if (acks !== 0) for (const topic of ['old', 'new'] as const) producer.send(topic);
  }
  world.runFor(milliseconds + 1000);
  scenario.until('all requests are answered', () => producer.unanswered === 0);
  if (event !== 'deletion') assert.equal(producer.rejections, 0);
  for (const topic of event === 'deletion' ? (['old'] as const) : (['old', 'new'] as const)) {
    const stored = scenario.must(wire.readingCommitted(topic, 0, 0)).entries.map(([, value]) => Number(value));
    const expected = [...new Set([...stored, ...producer.owed[topic]])].sort((one, other) => one - other);
    assert.equal(stored.join(), expected.join(), `topic ${topic} after ${event}`);
  }
  producer.connection.close();
  deleteTopics(scenario, 'old', 'new');
  world.runFor(500);
}

for (const acks of [0, 1, -1]) {
  test(`with acks=${acks}, records are stored once and in order although a new log opens slowly`, () => {
    using scenario = new TransactionScenario({ replicas: [[LEADER]] });
    for (let at = 0; at < ROUNDS; at++) round(scenario, acks, EVENTS[at % EVENTS.length]!);
    assert.equal(scenario.node(LEADER).disk.faults.struck.stall, ROUNDS);
    scenario.finish();
  });
}
