/** The order of the changes that one broker passes on to the active controller. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Call } from '../../../src/calls/table.ts';
import { TopicChanges } from '../../../src/control/requests/topic_changes.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { SmallNode } from '../../shard/small_node.ts';
import { SimClientConnection } from '../clients/sim_client.ts';
import { askNode } from '../clients/single_request.ts';
import { SimNetwork } from '../ports/sim_network.ts';
import { SimThread } from '../ports/sim_thread.ts';
import { clientPort } from '../product.ts';
import { ClusterScenario } from './cluster_scenario.ts';
import { TransactionScenario } from './transaction_scenario.ts';

const CREATE = { ...Call.CreateTopics, version: 7 };
const DELETE = { ...Call.DeleteTopics, version: 5 };
const ALTER_USERS = { ...Call.AlterUserScramCredentials, version: 0 };
const CREATION = { topics: [{ name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }] };
const DELETION = { topicNames: ['t'], topics: [], timeoutMs: 1000 };
const FROZEN_MS = 20_000;

test('a deletion that hangs at a frozen controller neither holds up later changes nor hits a new topic of that name', () => {
  using scenario = new ClusterScenario();
  const { world, internet, brokers, truth } = scenario;
  const leads = ({ log }: (typeof brokers)[number]): boolean =>
    log.lines.findLast(({ message }) => message.endsWith(' leads the cluster'))!.message.startsWith('this node');
  const [controller, broker] = [brokers.find(leads)!, brokers.find((node) => !leads(node))!];
  assert.equal(askNode(scenario, broker, CREATE, CREATION).topics[0]!.errorCode, ErrorCode.NONE);

  controller.pause(FROZEN_MS);
  const thawMs = world.nowMs + FROZEN_MS;
  const network = new SimNetwork(internet.host('impatient'), new SimThread(world, 'impatient'));
  const connection = new SimClientConnection(world, network, { host: broker.host.name, port: clientPort }, 'tool', {
    opened: () => connection.send(DELETE, DELETION, ignore, ignore),
    closed: ignore,
  });
  world.runFor(500);
  connection.close();
  world.runFor(10_000);

  askNode(scenario, broker, DELETE, DELETION);
  assert.equal(askNode(scenario, broker, CREATE, CREATION).topics[0]!.errorCode, ErrorCode.NONE);
  assert.ok(world.nowMs < thawMs);
  world.runFor(2 * FROZEN_MS);
  assert.ok(truth.partitions().has('t-0'));
});

test('a change is not repeated after the timeout of an earlier request has closed its connection', (t) => {
  using scenario = new TransactionScenario();
  t.mock.method(TopicChanges.prototype, 'create', ignore);
  const [creator, administrator] = [scenario.connect(2), scenario.connect(2)];
  const user = {
    name: 'a',
    mechanism: 1,
    iterations: 4096,
    salt: new Uint8Array(16),
    saltedPassword: new Uint8Array(32),
  };
  const codes: number[] = [];
  creator.send(CREATE, CREATION, ignore, ignore);
  scenario.world.runFor(20_000);
  administrator.send(
    ALTER_USERS,
    { deletions: [], upsertions: [user] },
    ({ results }) => codes.push(results[0]!.errorCode),
    ignore,
  );
  scenario.until('the change is answered', () => codes.length > 0);
  assert.deepEqual(codes, [ErrorCode.REQUEST_TIMED_OUT]);
});

test("a creation that takes long holds up no later change at the active controller's own node", (t) => {
  const machine = new SmallNode();
  const create = t.mock.method(TopicChanges.prototype, 'create', ignore);
  const deleted = t.mock.fn();
  machine.connect().send(CREATE, CREATION, ignore, ignore);
  machine.runUntil(() => create.mock.callCount() > 0);
  machine.connect().send(DELETE, DELETION, deleted, ignore);
  machine.world.runFor(1000);
  assert.equal(deleted.mock.callCount(), 1);
});

test('a change of users does not wait behind all the creations that a broker forwards', () => {
  using scenario = new TransactionScenario();
  const [last, ...others] = Array.from({ length: 9 }, () => scenario.connect(2));
  const answered: string[] = [];
  for (const [at, connection] of others.entries()) {
    const topics = [{ ...CREATION.topics[0]!, name: `t${at}` }];
    connection.send(CREATE, { topics }, () => answered.push('creation'), ignore);
  }
  scenario.until('a topic is created', () => answered.length > 0);
  last!.send(ALTER_USERS, { deletions: [], upsertions: [] }, () => answered.push('users'), ignore);
  scenario.until('all are answered', () => answered.length === 9);
  assert.equal(answered.at(-1), 'creation');
});

const ignore = (): void => {};
