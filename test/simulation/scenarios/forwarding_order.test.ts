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

test('a creation that takes long holds up a later deletion, but no change of users', (t) => {
  const machine = new SmallNode();
  const create = t.mock.method(TopicChanges.prototype, 'create', ignore);
  const answered: string[] = [];
  machine.connect().send(CREATE, CREATION, () => answered.push('creation'), ignore);
  machine.runUntil(() => create.mock.callCount() > 0);
  machine.connect().send(DELETE, DELETION, () => answered.push('deletion'), ignore);
  machine.connect().send(ALTER_USERS, { deletions: [], upsertions: [] }, () => answered.push('users'), ignore);
  machine.world.runFor(10_000);
  assert.deepEqual(answered, ['users']);
});

const ignore = (): void => {};
