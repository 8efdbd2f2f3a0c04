import { deepEqual, doesNotMatch, equal, match, rejects } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Kafka, logLevel, type SASLOptions } from 'kafkajs';
import { BrokerProcess, ChildProgram, launchWithArguments, skipOnKafka, temporaryDirectory } from './broker_process.ts';
import { freePort } from './kafka_process.ts';

const tests = join(import.meta.dirname, '..');

/** The steps of the recorded conversation to which Millrace responds differently. */
const DIFFERENCES = {
  18: 'An unknown user gets a challenge too, so that nobody learns which users exist.',
};

test('clients log in as they do with Apache Kafka, and no password is logged', { skip: skipOnKafka }, async (t) => {
  const dataDirectory = temporaryDirectory();
  const users = ['256', '512'].flatMap((bits) => [
    '--add-scram',
    `SCRAM-SHA-${bits}=[name=format-user,password=a-secret]`,
  ]);
  await using format = launchWithArguments(['format', '-d', dataDirectory, ...users]);
  equal((await format.end()).code, 0, format.output);
  const secure = `127.0.0.1:${await freePort()}`;
  const overrides = {
    listeners: `PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://${secure}`,
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512,SCRAM-SHA-256',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice-secret";',
  };
  await using broker = await BrokerProcess.start({ dataDirectory, overrides });
  broker.removeLater(dataDirectory);

  await t.test('the recorded conversation', async () => {
    const addresses = ['--bootstrap', `127.0.0.1:${broker.port}`, '--sasl', secure];
    const all = [join(tests, 'tools/conformance.ts'), ...addresses, join(tests, 'fixtures/behaviour/sasl.jsonl.gz')];
    await using replay = new ChildProgram({ program: process.execPath, arguments: all });
    await replay.end();
    match(replay.lines.at(-1)!, / failed, 0 skipped$/);
    const failed = replay.lines.flatMap((line) => /^FAILED \S+ step (\d+) /.exec(line)?.[1] ?? []);
    deepEqual(failed, Object.keys(DIFFERENCES), replay.output);
  });

  await t.test('KafkaJS', async () => {
    const listTopics = async (sasl: SASLOptions): Promise<string[]> => {
      const admin = new Kafka({ brokers: [secure], sasl, logLevel: logLevel.NOTHING, retry: { retries: 0 } }).admin();
      try {
        await admin.connect();
        return await admin.listTopics();
      } finally {
        await admin.disconnect();
      }
    };
    const logins = [
      { mechanism: 'plain', username: 'alice', password: 'alice-secret' },
      { mechanism: 'scram-sha-256', username: 'format-user', password: 'a-secret' },
      { mechanism: 'scram-sha-512', username: 'format-user', password: 'a-secret' },
    ] as const;
    for (const login of logins) {
      // KafkaJS stores a function with the password in the object, so it gets a copy.
      deepEqual(await listTopics({ ...login }), []);
      await rejects(listTopics({ ...login, password: 'wrong-secret' }), /Authentication failed/);
    }
  });
  await broker.line(/a login has failed.*format-user.*SCRAM-SHA-512.*the password is wrong/);
  doesNotMatch(broker.output, /-secret/);
});
