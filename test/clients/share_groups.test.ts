/** The share consumers of Java, franz-go and librdkafka work on queues, and Apache Kafka's tools manage their groups. */
import { deepEqual, doesNotMatch, match } from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { BrokerProcess, brokerKind, temporaryDirectory } from '../processes/broker_process.ts';
import { hangLimitMs } from '../processes/hang_limit.ts';
import { freePort } from '../processes/kafka_process.ts';
import { WireClient } from '../processes/wire_client.ts';
import { KafkaTools, linesOf } from './kafka_tools.ts';
import { skipKafkaTools } from './runtimes.ts';
import { deliveries, jobs, quickShareGroups, range, shareClients, Workers } from './shares/workers.ts';

const limited = { timeout: hangLimitMs };
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];
const loneKafka = {
  'share.coordinator.state.topic.replication.factor': 1,
  'share.coordinator.state.topic.min.isr': 1,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.min.isr': 1,
};
const overrides = {
  ...quickShareGroups,
  'group.share.min.record.lock.duration.ms': 1000,
  'share.coordinator.state.topic.num.partitions': 2,
  'transaction.state.log.num.partitions': 1,
  ...(brokerKind === 'kafka' ? loneKafka : {}),
};

describe('share groups', { skip: skipKafkaTools }, () => {
  let broker: BrokerProcess;
  let tools: KafkaTools;
  let java: Workers;
  let dataDirectory: string;
  let bootstrap: string;

  /** Creates a topic and configures a group of the same name. */
  async function createQueue(name: string, ...configs: readonly string[]) {
    using client = await WireClient.connect(broker.port);
    await client.createTopic(name);
    const added = ['share.auto.offset.reset=earliest', ...configs].join();
    await tools.run('kafka-configs', '--alter', '--group', name, '--add-config', added);
    return { bootstrap, group: name, topic: name };
  }

  const produce = (topic: string, values: readonly string[], options: object = {}) =>
    java.order({ command: 'produce', bootstrap, topic, values, ...options });
  const groups = (...given: readonly string[]): Promise<string> => tools.run('kafka-share-groups', ...given);

  before(async () => {
    tools = new KafkaTools();
    java = new Workers('Java');
    dataDirectory = temporaryDirectory();
    broker = await BrokerProcess.start({ dataDirectory, overrides, port: await freePort() });
    bootstrap = `127.0.0.1:${broker.port}`;
    tools.bootstrap = ['--bootstrap-server', bootstrap];
  });

  after(async () => {
    await Promise.all([tools, java, broker].map((each) => each[Symbol.asyncDispose]()));
    rmSync(dataDirectory, { recursive: true });
  });

  for (const client of ['Java', 'franz-go', 'librdkafka'] as const) {
    describe(client, { skip: shareClients[client].skip }, () => {
      let workers: Workers;
      before(() => void (workers = client === 'Java' ? java : new Workers(client)));
      after(() => (client === 'Java' ? undefined : workers[Symbol.asyncDispose]()));

      test('only released records return, up to the limit of deliveries, with every codec', limited, async () => {
        const queue = await createQueue(`${client}-released`, 'share.delivery.count.limit=3');
        for (const [at, codec] of CODECS.entries()) await produce(queue.topic, jobs(6 * at, 6 * at + 6), { codec });
        await using worker = await workers.open(queue);
        const types = ['accept', 'release', 'reject'] as const;
        const expected = range(0, 30).flatMap((offset) =>
          range(1, offset % 3 === 1 ? 4 : 2).flatMap((delivery) => deliveries([offset], delivery)),
        );
        deepEqual(await worker.work(expected.length, ({ offset }) => types[offset % 3]!), expected);
        await produce(queue.topic, jobs(30, 31));
        deepEqual(await worker.work(1), deliveries([30], 1));
      });

      test('a consumer that closes releases its records', limited, async () => {
        const queue = await createQueue(`${client}-closed`);
        await produce(queue.topic, jobs(0, 2));
        {
          await using first = await workers.open(queue);
          deepEqual(await first.take(), deliveries([0, 1], 1));
        }
        await using second = await workers.open(queue);
        deepEqual(await second.work(2), deliveries([0, 1], 2));
      });

      test('read_committed passes aborted records, and waits for an open transaction', limited, async () => {
        const queue = await createQueue(`${client}-committed`, 'share.isolation.level=read_committed');
        const [aborted, committed] = [`${client}-aborted`, `${client}-committed`];
        await produce(queue.topic, jobs(0, 2));
        await produce(queue.topic, jobs(2, 4), { transaction: aborted });
        await produce(queue.topic, jobs(4, 6), { transaction: committed, codec: 'lz4' });
        await using worker = await workers.open(queue);
        deepEqual(await worker.work(2), deliveries([0, 1], 1));
        deepEqual(await worker.poll(), []);
        await java.order({ command: 'abort', transaction: aborted });
        await java.order({ command: 'commit', transaction: committed });
        deepEqual(await worker.work(2), deliveries([4, 5], 1));
        await produce(queue.topic, jobs(8, 9));
        deepEqual(await worker.work(1), deliveries([8], 1));
      });
    });
  }

  test('one acquire mode splits a compressed batch, and the other takes all the rest of it', limited, async () => {
    const queue = await createQueue('modes');
    await produce(queue.topic, jobs(0, 10), { codec: 'zstd' });
    await produce(queue.topic, jobs(10, 20), { codec: 'gzip' });
    await using strict = await java.open({ ...queue, recordsMax: 3, isStrict: true });
    deepEqual(await strict.take(), deliveries(range(0, 3), 1));
    await using batched = await java.open({ ...queue, recordsMax: 3 });
    deepEqual(await batched.take(), deliveries(range(3, 10), 1));
    await strict.acknowledge(({ offset }) => (offset === 1 ? 'release' : 'accept'));
    deepEqual(await strict.work(3), [...deliveries([1], 2), ...deliveries([10, 11], 1)]);
    await batched.acknowledge();
    deepEqual(await batched.work(8), deliveries(range(12, 20), 1));
  });

  test('a renewed record stays with its consumer, until that closes', limited, async () => {
    const queue = await createQueue('renewed');
    await produce(queue.topic, jobs(0, 3));
    {
      await using first = await java.open(queue);
      await first.take();
      await first.acknowledge(({ offset }) => (offset === 0 ? 'accept' : 'renew'));
      deepEqual(await first.take(), deliveries([1, 2], 1));
      await first.acknowledge(({ offset }) => (offset === 1 ? 'accept' : 'renew'));
      deepEqual(await first.take(), deliveries([2], 1));
    }
    await using second = await java.open(queue);
    deepEqual(await second.work(1), deliveries([2], 2));
  });

  test('a record whose lock has expired goes to another consumer', limited, async () => {
    const queue = await createQueue('expired', 'share.record.lock.duration.ms=1000');
    await produce(queue.topic, jobs(0, 2));
    await using slow = await java.open(queue);
    await slow.take();
    await using other = await java.open(queue);
    deepEqual(await other.take(), deliveries([0, 1], 2));
    match((await slow.tryToAcknowledge(() => 'accept')).join(), /InvalidRecordStateException/);
  });

  describe('tools', () => {
    const group = ['--group', 'tools'];
    const topic = ['--topic', 'tools'];
    const consume = async (count: number, ...given: readonly string[]): Promise<string[]> =>
      linesOf(await tools.run('kafka-console-share-consumer', ...group, ...topic, `--max-messages=${count}`, ...given));
    /** Returns the start offset and the lag. */
    const progress = async (): Promise<string | undefined> =>
      /^tools +tools +0 +(\S+) +(\S+)/m
        .exec(await groups('--describe', ...group))
        ?.slice(1)
        .join(' ');

    test('kafka-console-share-consumer releases, rejects and accepts', limited, async () => {
      await createQueue('tools');
      await produce('tools', jobs(0, 5));
      deepEqual(await consume(5, '--release'), jobs(0, 5));
      deepEqual(await consume(5, '--reject'), jobs(0, 5));
      await produce('tools', jobs(5, 10));
      deepEqual(await consume(5), jobs(5, 10));
    });

    test('kafka-share-groups shows a group with a member, and cannot change it', limited, async () => {
      await produce('tools', jobs(10, 14));
      await using worker = await java.open({ bootstrap, group: 'tools', topic: 'tools' });
      await worker.take();
      await worker.acknowledge(({ offset }) => (offset === 10 ? 'release' : 'accept'));
      deepEqual(await progress(), '10 1');
      match(await groups('--list'), /^tools$/m);
      match(await groups('--list', '--state', 'stable'), /^tools +Stable/m);
      match(await tools.run('kafka-groups', '--list', '--share'), /^tools +Share +share/m);
      match(
        await groups('--describe', ...group, '--state'),
        new RegExp(`^tools +${bootstrap} +\\(\\d+\\) +Stable +1`, 'm'),
      );
      match(await groups('--describe', ...group, '--members', '--verbose'), /^tools .*127\.0\.0\.1 .* tools:0/m);
      const refused = (...given: readonly string[]): Promise<string> => groups(...given).catch(String);
      match(await refused('--reset-offsets', ...group, ...topic, '--to-earliest', '--execute'), /not empty/i);
      match(await refused('--delete-offsets', ...group, ...topic), /not empty|has members/i);
      match(await refused('--delete', ...group), /not empty/i);
      deepEqual(await progress(), '10 1');
    });

    test('kafka-share-groups resets offsets, deletes them, and deletes the group', limited, async () => {
      const reset = (...given: readonly string[]) => groups('--reset-offsets', ...group, ...given);
      match(await reset(...topic, '--to-latest', '--dry-run'), /^tools +tools +0 +14/m);
      deepEqual(await progress(), '10 1');
      await reset('--all-topics', '--to-latest', '--execute');
      deepEqual(await progress(), '14 0');
      await reset(...topic, '--to-datetime', '2020-01-01T00:00:00.000', '--execute');
      deepEqual(await progress(), '0 14');
      deepEqual(await consume(14), jobs(0, 14));
      match(await groups('--delete-offsets', ...group, ...topic), /^tools +Successful/m);
      deepEqual(await progress(), undefined);
      deepEqual(await consume(14), jobs(0, 14));
      match(await groups('--delete', ...group), /successful/);
      doesNotMatch(await groups('--list'), /^tools$/m);
      deepEqual(await consume(14), jobs(0, 14));
    });

    test('kafka-share-consumer-perf-test reads a topic', limited, async () => {
      const { topic: name } = await createQueue('measured');
      await produce(name, jobs(0, 5000));
      const target = ['--group', name, '--topic', name, '--num-records', '5000', '--timeout', `${hangLimitMs}`];
      match(await tools.run('kafka-share-consumer-perf-test', ...target, '--threads', '2'), /, 5000, /);
    });
  });

  test('after a kill of the node, records in flight return and finished ones do not', limited, async () => {
    const queue = await createQueue('killed');
    await produce(queue.topic, jobs(0, 12));
    await using holder = await java.open({ ...queue, recordsMax: 4, isStrict: true });
    deepEqual(await holder.take(), deliveries(range(0, 4), 1));
    await using worker = await java.open({ ...queue, recordsMax: 4, isStrict: true });
    await worker.work(4, ({ offset }) => (['accept', 'release', 'reject', 'accept'] as const)[offset - 4]!);
    await broker.kill();
    broker = await BrokerProcess.start({ dataDirectory, overrides, port: broker.port });
    // The delivery of a record is stored only with its acknowledgement.
    const expected = [...deliveries(range(0, 4), 1), ...deliveries([5], 2), ...deliveries(range(8, 12), 1)];
    deepEqual(await worker.work(expected.length), expected);
    match((await holder.tryToAcknowledge(() => 'accept')).join(), /Exception/);
    await produce(queue.topic, jobs(12, 13));
    deepEqual(await worker.work(1), deliveries([12], 1));
  });
});
