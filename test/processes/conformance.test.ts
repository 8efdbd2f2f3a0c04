import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { BrokerProcess, ChildProgram, launchWithArguments, skipOnKafka, temporaryDirectory } from './broker_process.ts';
import { freePort } from './kafka_process.ts';

const tests = join(import.meta.dirname, '..');
const fixtures = join(tests, 'fixtures/behaviour');
const tool = join(tests, 'tools/conformance.ts');

/** Configs of the recorded broker that differ from the defaults. */
const recordedSettings = {
  'log.retention.ms': -1,
  'log.index.size.max.bytes': 65_536,
  'num.io.threads': 4,
  'group.initial.rebalance.delay.ms': 0,
  'group.streams.initial.rebalance.delay.ms': 0,
  'offsets.topic.num.partitions': 2,
  'transaction.state.log.num.partitions': 2,
  'transaction.state.log.min.isr': 1,
  'share.coordinator.state.topic.num.partitions': 2,
  'share.coordinator.state.topic.min.isr': 1,
  'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
};

test(
  'recorded requests get the same responses as from Apache Kafka, except for the listed differences',
  {
    skip: skipOnKafka,
  },
  async () => {
    const dataDirectory = temporaryDirectory();
    const controller = `127.0.0.1:${await freePort()}`;
    const overrides = {
      ...recordedSettings,
      'log.dirs': `${dataDirectory}/d1,${dataDirectory}/d2`,
      listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://${controller}`,
      'controller.listener.names': 'CONTROLLER',
    };
    await using broker = await BrokerProcess.start({ dataDirectory, overrides });
    broker.removeLater(dataDirectory);
    const programArguments = [
      '--fresh',
      '--bootstrap',
      `127.0.0.1:${broker.port}`,
      '--controller',
      controller,
      join(fixtures, 'transcripts.jsonl.gz'),
    ];
    await using replay = new ChildProgram({ program: process.execPath, arguments: [tool, ...programArguments] });
    const { code } = await replay.end();
    const counts = /^(\d+) passed, (\d+) failed, (\d+) skipped$/.exec(replay.lines.at(-1) ?? '');
    ok(counts !== null, replay.output);
    equal(code, Number(counts[2]) === 0 ? 0 : 1, replay.output);
    ok(Number(counts[1]) > 500, replay.output);
    const failed = replay.lines.flatMap((line) => /^FAILED (\S+ step \d+) /.exec(line)?.[1] ?? []);
    const listed = JSON.parse(readFileSync(join(fixtures, 'differences.json'), 'utf8')) as Record<string, string>;
    deepEqual(failed, Object.keys(listed), replay.output);
  },
);

test(
  'the controller answers a broker that registers, sends heartbeats and leaves like Apache Kafka',
  {
    skip: skipOnKafka,
  },
  async () => {
    const dataDirectory = temporaryDirectory();
    // The recorded broker supports no later feature levels.
    await using format = launchWithArguments(['format', '-d', dataDirectory, '--release-version', '4.3']);
    equal((await format.end()).code, 0, format.output);
    const controller = `127.0.0.1:${await freePort()}`;
    const overrides = {
      listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://${controller}`,
      'controller.listener.names': 'CONTROLLER',
    };
    await using broker = await BrokerProcess.start({ dataDirectory, overrides });
    broker.removeLater(dataDirectory);
    const transcript = join(fixtures, 'broker_registration.jsonl.gz');
    const addresses = ['--bootstrap', `127.0.0.1:${broker.port}`, '--controller', controller];
    await using replay = new ChildProgram({ program: process.execPath, arguments: [tool, ...addresses, transcript] });
    equal((await replay.end()).code, 0, replay.output);
    match(replay.lines.at(-1)!, /^22 passed, 0 failed/);
  },
);
