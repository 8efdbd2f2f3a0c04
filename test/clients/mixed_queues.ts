/**
 * The leader of a queue, its share coordinator and its group coordinator move between the two kinds of brokers, while
 * consumers hold records. No accepted record may return, and none may be skipped.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Call } from '../../src/calls/table.ts';
import { eventLimitMs, hangLimitMs } from '../processes/hang_limit.ts';
import { askPatiently, errorsIn } from '../processes/patient_requests.ts';
import { recordBatch } from '../processes/record_batch.ts';
import { WireClient } from '../processes/wire_client.ts';
import { FIND } from '../processes/wire_transactions.ts';
import { wakeKafkaCoordinator } from './kafka_coordinator.ts';
import type { Kind, MixedCluster } from './mixed_cluster.ts';
import { deliveries, type Delivery, jobs, range, type Worker, Workers } from './shares/workers.ts';

const limited = { timeout: hangLimitMs };
const QUEUE = 'queue';
const TOPICS = {
  leader: QUEUE,
  'share coordinator': '__share_group_state',
  'group coordinator': '__consumer_offsets',
};
type Role = keyof typeof TOPICS;

/** The roles begin with Millrace. These moves pass through all eight ways to divide them. */
const MOVES: readonly (readonly [Role, Kind])[] = [
  ['leader', 'kafka'],
  ['share coordinator', 'kafka'],
  ['leader', 'millrace'],
  ['group coordinator', 'kafka'],
  ['leader', 'kafka'],
  ['share coordinator', 'millrace'],
  ['leader', 'millrace'],
  ['group coordinator', 'millrace'],
];

/** Defines the tests. They build on each other, and need the topic of the share coordinator. */
export function testQueues(cluster: () => MixedCluster, ids: Readonly<Record<Kind, number>>): void {
  /** The offsets whose acceptance was confirmed. */
  const accepted = new Set<number>();
  let workers: Workers;
  let holder: Worker;
  let worker: Worker;
  let leader: Kind = 'millrace';
  let end = 0;
  const open = (recordsMax: number): Promise<Worker> =>
    workers.open({ bootstrap: cluster().addressOf(), group: QUEUE, topic: QUEUE, recordsMax, isStrict: true });
  const groups = (...given: readonly string[]): Promise<string> =>
    cluster().tools.run('kafka-share-groups', '--group', QUEUE, ...given);

  async function leadersOf(topic: string, asked: number): Promise<number[]> {
    using client = await WireClient.connect(cluster().portOf(asked));
    return (await client.metadata([topic])).topics[0]!.partitions.map((partition) => partition.leader);
  }

  async function move(role: Role, kind: Kind): Promise<void> {
    using client = await WireClient.connect(cluster().portOf(ids[kind]));
    const ask = askPatiently(client);
    await ask(FIND, 3, { key: QUEUE, keyType: 0 });
    const topic = TOPICS[role];
    const partitions = range(0, (await leadersOf(topic, ids[kind])).length);
    const replicas = [...new Set([ids[kind], ...Object.values(ids)])];
    const topics = [{ name: topic, partitions: partitions.map((partitionIndex) => ({ partitionIndex, replicas })) }];
    deepEqual(errorsIn(await ask(Call.AlterPartitionReassignments, 0, { timeoutMs: eventLimitMs, topics })), []);
    const election = { electionType: 0, topicPartitions: [{ topic, partitions }], timeoutMs: eventLimitMs };
    for (const untilMs = performance.now() + eventLimitMs; ; await sleep(50)) {
      await ask(Call.ElectLeaders, 2, election);
      // A leader that steps down during an acknowledgement may store it without confirming it.
      const named = await Promise.all(Object.values(ids).map((id) => leadersOf(topic, id)));
      if (named.flat().every((id) => id === ids[kind])) break;
      ok(performance.now() < untilMs, `${kind} does not lead ${topic}`);
    }
    if (role === 'leader') leader = kind;
    if (role === 'group coordinator' && kind === 'kafka') await wakeKafkaCoordinator(ask);
  }

  /** A client may still have a copy of an accepted record from a former leader, but it cannot accept that again. */
  function noteAccepted(records: readonly Delivery[]): void {
    for (const { offset, value } of records) {
      ok(!accepted.has(offset), `the accepted record ${offset} has returned`);
      equal(value, `job ${offset}`);
      accepted.add(offset);
    }
  }

  /** Accepts the records that a consumer holds, and returns whether that was confirmed. */
  async function accept(consumer: Worker, records: readonly Delivery[]): Promise<boolean> {
    if ((await consumer.tryToAcknowledge(() => 'accept')).length > 0) return false;
    noteAccepted(records);
    return true;
  }

  async function produce(count: number): Promise<void> {
    using client = await WireClient.connect(cluster().portOf(ids[leader]));
    await client.logEndOffset(QUEUE, 0);
    equal((await client.produce(QUEUE, 0, recordBatch(jobs(end, end + count)))).errorCode, 0);
    end += count;
  }

  async function finishAll(): Promise<void> {
    for (const untilMs = performance.now() + eventLimitMs; accepted.size < end;) {
      for (const consumer of [holder, worker]) await accept(consumer, await consumer.poll());
      ok(
        performance.now() < untilMs,
        `skipped: ${range(0, end)
          .filter((offset) => !accepted.has(offset))
          .join()}`,
      );
    }
  }

  before(async () => {
    const { tools } = cluster();
    cluster().bootstrap();
    await tools.run(
      'kafka-topics',
      '--create',
      '--topic',
      QUEUE,
      '--replica-assignment',
      `${ids.millrace}:${ids.kafka}`,
    );
    await tools.run('kafka-configs', '--alter', '--group', QUEUE, '--add-config', 'share.auto.offset.reset=earliest');
    for (const role of Object.keys(TOPICS) as Role[]) await move(role, 'millrace');
    workers = new Workers('Java');
    holder = await open(3);
    worker = await open(3);
  }, limited);
  after(() => workers[Symbol.asyncDispose]());

  for (const [step, [role, kind]] of MOVES.entries()) {
    test(`move ${step + 1}: the ${role} goes to ${kind}`, limited, async () => {
      await produce(12);
      const held = await holder.take();
      // Held, accepted and released records lie side by side, so the stored state needs several batches.
      const taken = await worker.take();
      const released = taken[1];
      await worker.acknowledge((record) => (record === released ? 'release' : 'accept'));
      noteAccepted(taken.filter((record) => record !== released));
      await move(role, kind);
      const isConfirmed = await accept(holder, held);
      if (role !== 'leader') ok(isConfirmed, 'the locks are lost');
      await finishAll();
    });
  }

  test('the group has both its members, and no lag', limited, async () => {
    match(await groups('--describe'), new RegExp(`^queue +queue +0 +${end} +0\\b`, 'm'));
    match(await groups('--describe', '--state'), /Stable +2\b/);
    for (const consumer of [holder, worker]) await consumer[Symbol.asyncDispose]();
  });

  async function assertAllReturn(): Promise<void> {
    await using consumer = await open(end);
    deepEqual(await consumer.work(end), deliveries(range(0, end), 1));
  }

  for (const [role, kind] of [
    ['share coordinator', 'kafka'],
    ['group coordinator', 'kafka'],
  ] as const) {
    test(`Millrace leads, and notices a reset and a deletion when the ${role} is ${kind}`, limited, async () => {
      await move(role, kind);
      await groups('--reset-offsets', '--topic', QUEUE, '--to-earliest', '--execute');
      await assertAllReturn();
      match(await groups('--delete'), /successful/);
      await assertAllReturn();
    });
  }
}
