/** Apache Kafka runs a share group, while the coordinator that stores its progress moves between the two kinds of brokers. */
import { deepEqual, match, ok } from 'node:assert/strict';
import { before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Call } from '../../src/calls/table.ts';
import { eventLimitMs, hangLimitMs } from '../processes/hang_limit.ts';
import { askPatiently, errorsIn } from '../processes/patient_requests.ts';
import { WireClient } from '../processes/wire_client.ts';
import { linesOf, type KafkaTool } from './kafka_tools.ts';
import type { Kind, MixedCluster } from './mixed_cluster.ts';

const limited = { timeout: hangLimitMs };
const STATE = '__share_group_state';
const TOPIC = 'jobs';
const GROUP = ['--group', 'workers'];
const PARTITIONS = [0, 1, 2];

/** With several partitions, both kinds must hash the keys alike. */
export const shareSettings = {
  'share.coordinator.state.topic.num.partitions': PARTITIONS.length,
  'share.coordinator.state.topic.prune.interval.ms': 300,
  'group.share.min.heartbeat.interval.ms': 100,
  'group.share.heartbeat.interval.ms': 100,
};

/** Defines the tests. They build on each other, and need Apache Kafka as the coordinator of groups. */
export function testShares(cluster: () => MixedCluster, ids: Readonly<Record<Kind, number>>): void {
  const run = (tool: KafkaTool, ...options: string[]): Promise<string> => cluster().tools.run(tool, ...options);
  const jobs = (from: number, to: number): string[] => Array.from({ length: to - from }, (_, at) => `job ${from + at}`);
  const produce = (values: string[]) =>
    cluster().tools.feed('kafka-console-producer', values.join('\n'), '--topic', TOPIC);

  async function consume(expected: readonly string[]): Promise<void> {
    const printed = await run(
      'kafka-console-share-consumer',
      ...GROUP,
      '--topic',
      TOPIC,
      '--max-messages',
      `${expected.length}`,
    );
    deepEqual(linesOf(printed), expected);
  }

  async function letCoordinate(kind: Kind): Promise<void> {
    using client = await WireClient.connect(cluster().portOf(ids[kind]));
    const ask = askPatiently(client);
    const replicas = [...new Set([ids[kind], ...Object.values(ids)])];
    const topics = [{ name: STATE, partitions: PARTITIONS.map((partitionIndex) => ({ partitionIndex, replicas })) }];
    deepEqual(errorsIn(await ask(Call.AlterPartitionReassignments, 0, { timeoutMs: eventLimitMs, topics })), []);
    await cluster().until(STATE, ({ isr }) => isr.length === 2);
    const topicPartitions = [{ topic: STATE, partitions: PARTITIONS }];
    await ask(Call.ElectLeaders, 2, { electionType: 0, topicPartitions, timeoutMs: eventLimitMs });
    await cluster().until(STATE, ({ leader }) => leader === ids[kind]);
  }

  async function assertLag(lag: number): Promise<void> {
    match(await run('kafka-share-groups', '--describe', ...GROUP), new RegExp(`workers +${TOPIC} +0 +\\d+ +${lag}\\b`));
  }

  before(async () => {
    cluster().bootstrap(ids.kafka);
    const onMillrace = PARTITIONS.map(() => `${ids.millrace}:${ids.kafka}`).join();
    const configs = ['--config', 'retention.ms=-1'];
    await run('kafka-topics', '--create', '--topic', STATE, '--replica-assignment', onMillrace, ...configs);
    await run('kafka-topics', '--create', '--topic', TOPIC, '--replica-assignment', `${ids.kafka}`);
    await run('kafka-configs', '--alter', ...GROUP, '--add-config', 'share.auto.offset.reset=earliest');
  }, limited);

  test('Millrace stores the progress, and prunes its log', limited, async () => {
    await produce(jobs(0, 20));
    await consume(jobs(0, 20));
    await produce(jobs(20, 30));
    await assertLag(10);
    for (const untilMs = performance.now() + eventLimitMs; ; await sleep(100)) {
      const starts = await run('kafka-get-offsets', '--topic', STATE, '--time', 'earliest');
      if (/:[1-9]\d*$/m.test(starts)) break;
      ok(performance.now() < untilMs, starts);
    }
  });

  test('Apache Kafka goes on with that log', limited, async () => {
    await letCoordinate('kafka');
    await assertLag(10);
    await consume(jobs(20, 30));
    await assertLag(0);
  });

  test('Millrace goes on with the log of Apache Kafka, and resets the offsets', limited, async () => {
    await letCoordinate('millrace');
    await assertLag(0);
    await run('kafka-share-groups', '--reset-offsets', ...GROUP, '--topic', TOPIC, '--to-earliest', '--execute');
    await assertLag(30);
    await consume(jobs(0, 30));
    await assertLag(0);
    match(await run('kafka-share-groups', '--delete', ...GROUP), /successful/);
  });
}
