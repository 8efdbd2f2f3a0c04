/**
 * Brokers of Millrace and Apache Kafka are members of one cluster and have replicas of the same partitions, whichever
 * kind its controller is.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { brokerKind, type ChildProgram } from '../processes/broker_process.ts';
import { hangLimitMs } from '../processes/hang_limit.ts';
import { wireMemberSettings } from '../processes/wire_members.ts';
import { launchKafkaTool, linesOf } from './kafka_tools.ts';
import { MixedCluster } from './mixed_cluster.ts';
import { testCommands } from './mixed_commands.ts';
import { testGroups } from './mixed_groups.ts';
import { testQueues } from './mixed_queues.ts';
import { shareSettings, testShares } from './mixed_shares.ts';
import { ABSENT, testTransactions, transactionSettings } from './mixed_transactions.ts';
import { skipKafkaTools } from './runtimes.ts';

const limited = { timeout: 2 * hangLimitMs };
const skip = brokerKind === 'kafka' ? 'these tests start both brokers' : skipKafkaTools;
const brokers = [2, 3] as const;
const topic = 'shared';
const ACKNOWLEDGED = /producer_send_success/;

for (const kind of ['millrace', 'kafka'] as const) {
  describe(`a controller of ${kind} with brokers of both kinds`, { skip }, () => {
    let cluster: MixedCluster;

    before(async () => {
      const members = {
        1: { kind, roles: 'controller' },
        2: { kind: 'millrace', roles: 'broker' },
        3: { kind: 'kafka', roles: 'broker' },
        [ABSENT]: { kind: 'millrace', roles: 'broker', joinsLater: true },
      } as const;
      cluster = await MixedCluster.start(members, {
        'broker.session.timeout.ms': 6000,
        // The racks of the replicas are part of the hash that a group stores.
        'broker.rack': 'north',
        ...transactionSettings,
        ...wireMemberSettings,
        ...shareSettings,
      });
      cluster.bootstrap();
    });

    after(() => cluster[Symbol.asyncDispose]());

    /** Defines a test only for the first cluster, because the kind of controller hardly matters to it. */
    const testOnce = (title: string, body: () => Promise<void>): void => {
      if (kind === 'millrace') test(title, limited, body);
    };

    testOnce('clients use partitions of both brokers through either of them', async () => {
      await cluster.useAllBrokers('through');
      cluster.bootstrap();
    });

    test('each broker is killed while producers write, and no acknowledged record is lost', limited, async () => {
      const { tools } = cluster;
      await tools.run('kafka-topics', '--create', '--topic', topic, '--replica-assignment', '2:3,3:2,2:3,3:2');
      const target = ['--bootstrap-server', cluster.addressOf(), '--topic', topic];
      await using producer = launchKafkaTool('kafka-verifiable-producer', [...target, '--throughput', '200']);
      const goOn = (): Promise<string> => producer.line(ACKNOWLEDGED, producer.lines.length);
      await goOn();
      for (const [id, other] of [brokers, brokers.toReversed()] as [number, number][]) {
        await cluster.kill(id);
        await cluster.until(topic, ({ leader, isr }) => leader === other && isr.join() === String(other));
        await goOn();
        await cluster.start(id);
        await cluster.until(topic, ({ isr }) => isr.length === 2);
        await tools.run('kafka-leader-election', '--election-type', 'preferred', '--all-topic-partitions');
        await cluster.until(topic, ({ leader, replicas }) => leader === replicas[0]);
        await goOn();
      }
      producer.signal('SIGTERM');
      await producer.end();
      await assertAllRead(producer);
    });

    /** Every acknowledged record is in its partition, at its offset. */
    async function assertAllRead(producer: ChildProgram): Promise<void> {
      const written = producer.lines
        .filter((line) => ACKNOWLEDGED.test(line))
        .map((line) => JSON.parse(line) as { partition: number; offset: number; value: string })
        .map(({ partition, offset, value }) => `Partition:${partition} Offset:${offset} ${value}`);
      assert.ok(written.length > 0);
      const printed = ['print.partition=true', 'print.offset=true', 'key.separator= ', 'print.key=false'];
      const options = printed.flatMap((property) => ['--formatter-property', property]);
      const { tools } = cluster;
      const ends = linesOf(await tools.run('kafka-get-offsets', '--topic', topic)).map((line) => line.split(':')[2]);
      const count = ends.reduce((sum, end) => sum + Number(end), 0);
      const all = ['--topic', topic, '--from-beginning', '--max-messages', String(count)];
      const read = new Set(linesOf(await tools.run('kafka-console-consumer', ...all, ...options)));
      const lost = written.filter((record) => !read.has(record));
      assert.equal(lost.length, 0, `lost: ${lost.slice(0, 10).join(', ')}`);
    }

    test('both replicas of each partition are equal, byte for byte', limited, async () => {
      for (const partition of [0, 1, 2, 3]) {
        const [own, other] = brokers.map((id) => cluster.recordsOf(id, topic, partition));
        assert.ok(own!.equals(other!), `partition ${partition}: ${own!.length} and ${other!.length} bytes`);
      }
    });

    testOnce('kafka-replica-verification finds no difference', async () => {
      const target = ['--broker-list', cluster.addressOf(), '--topics-include', topic];
      await using verification = launchKafkaTool('kafka-replica-verification', [
        ...target,
        '--time',
        '-2',
        '--report-interval-ms',
        '500',
      ]);
      await verification.line(/max lag is 0 for partition shared-\d at offset \d+ among 4 partitions/);
      assert.doesNotMatch(verification.output, /mismatch|error/i);
    });

    testOnce('kafka-reassign-partitions moves a partition to the other kind of broker, and back', async () => {
      const { tools } = cluster;
      const moved = 'moved';
      await tools.run('kafka-topics', '--create', '--topic', moved, '--replica-assignment', '2');
      const values = Array.from({ length: 100 }, (_, value) => `value ${value}`);
      await tools.feed('kafka-console-producer', values.join('\n'), '--topic', moved);
      const records = cluster.recordsOf(2, moved, 0);
      for (const id of brokers.toReversed()) {
        const plan = { version: 1, partitions: [{ topic: moved, partition: 0, replicas: [id] }] };
        const path = cluster.fileOf('plan.json', plan);
        await tools.run('kafka-reassign-partitions', '--execute', '--reassignment-json-file', path);
        await cluster.until(moved, ({ leader, replicas }) => leader === id && replicas.join() === String(id));
        assert.ok(cluster.recordsOf(id, moved, 0).equals(records));
        await cluster.assertValues(moved, values);
      }
    });

    testOnce('a consumer group reads from both brokers and commits', async () => {
      const { tools } = cluster;
      const all = ['--from-beginning', '--max-messages', '100'];
      await tools.run('kafka-console-consumer', '--topic', topic, '--group', 'readers', ...all);
      const described = await tools.run('kafka-consumer-groups', '--describe', '--group', 'readers');
      const committed = [...described.matchAll(/ shared +\d +(\d+) /g)].map(([, offset]) => Number(offset));
      assert.equal(
        committed.reduce((sum, offset) => sum + offset, 0),
        100,
      );
    });

    if (kind === 'millrace') describe('moving groups', () => testGroups(() => cluster, { millrace: 2, kafka: 3 }));
    if (kind === 'millrace') describe('share groups', () => testShares(() => cluster, { millrace: 2, kafka: 3 }));
    if (kind === 'millrace') describe('moving queues', () => testQueues(() => cluster, { millrace: 2, kafka: 3 }));
    if (kind === 'kafka') describe('transactions', () => testTransactions(() => cluster, { millrace: 2, kafka: 3 }));
    if (kind === 'kafka') describe('the commands of Millrace', () => testCommands(() => cluster));
  });
}
