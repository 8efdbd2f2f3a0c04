/** The entry point of the container image, with our compose file and with the kinds that are written for Kafka's image. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import kafkajs, { type KafkaConfig } from 'kafkajs';
import { parse } from 'yaml';
import { fixture } from '../platform/tls/fixtures.ts';
import { readText } from '../project/source_files.ts';
import { Containers, type Service } from './containers.ts';

const onLinux = { skip: process.platform !== 'linux' && 'needs several loopback addresses' };

type Login = Pick<KafkaConfig, 'ssl' | 'sasl' | 'retry'>;

/** Writes a record to a topic with these replicas. Returns its offset and the id of the cluster. */
async function write(address: string, replicas: number, login: Login = {}): Promise<readonly [number, string]> {
  const kafka = new kafkajs.Kafka({ brokers: [address], logLevel: 0, retry: { retries: 12 }, ...login });
  const admin = kafka.admin();
  const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
  const producer = kafka.producer({ createPartitioner, allowAutoTopicCreation: false });
  try {
    await admin.connect();
    await admin.createTopics({ topics: [{ topic: 'a', replicationFactor: replicas }], waitForLeaders: false });
    await producer.connect();
    const [written] = await producer.send({ topic: 'a', messages: [{ value: 'v' }] });
    return [Number(written!.baseOffset), (await admin.describeCluster()).clusterId];
  } finally {
    await Promise.all([admin.disconnect(), producer.disconnect()]);
  }
}

test('the compose file forms a cluster of three, whose node stops cleanly and returns', onLinux, async () => {
  const text = readText('deploy/container/compose.yaml').replace(/\$\{MILLRACE_CLUSTER_SECRET.*\}/, 'a secret');
  const { services } = parse(text, { merge: true }) as { readonly services: Record<string, Service> };
  await using containers = await Containers.create(services);
  const [first] = await containers.up();
  const [, clusterId] = await write(containers.address('kafka-1', 19092), 3);
  await containers.succeed('kafka-1', ['millrace', 'health', 'check', '--roll', '--wait', '600']);
  first!.signal('SIGTERM');
  equal((await first!.end()).code, 0);
  await containers.start('kafka-1').line(new RegExp(`of cluster ${clusterId}, started`));
  await containers.untilHealthy('kafka-1');
  equal(existsSync(containers.path('kafka-3', '/var/lib/kafka/data/a-0')), true);
});

test('combined nodes with static voters are formatted, and need no cluster id', onLinux, async () => {
  const service = (id: number): Service => ({
    environment: {
      KAFKA_NODE_ID: id,
      KAFKA_PROCESS_ROLES: 'broker,controller',
      KAFKA_CONTROLLER_QUORUM_VOTERS: '1@n1:7001,2@n2:7001',
      KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_LISTENERS: 'PLAINTEXT://:7000,CONTROLLER://:7001',
      KAFKA_ADVERTISED_LISTENERS: `PLAINTEXT://n${id}:7000`,
      KAFKA_LOG_DIRS: '/tmp/logs',
      KAFKA_HEAP_OPTS: '-Xmx1g',
    },
  });
  await using containers = await Containers.create({ n1: service(1), n2: service(2) });
  await containers.up();
  deepEqual(await write(containers.address('n2', 7000), 1), [0, '5L6g3nShT-eMCtK--X86sw']);
});

test('a broker beside its controller derives its listener, and reads mounted key stores', onLinux, async () => {
  const shared = {
    CLUSTER_ID: 'isolated',
    KAFKA_CONTROLLER_QUORUM_VOTERS: '1@controller:7001',
    KAFKA_CONTROLLER_LISTENER_NAMES: 'QUORUM',
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'QUORUM:PLAINTEXT,TLS:SSL',
  };
  const environment = {
    ...shared,
    KAFKA_NODE_ID: 2,
    KAFKA_PROCESS_ROLES: 'broker',
    KAFKA_ADVERTISED_LISTENERS: 'TLS://broker:7000',
    KAFKA_INTER_BROKER_LISTENER_NAME: 'TLS',
    KAFKA_SSL_CLIENT_AUTH: 'required',
    KAFKA_SSL_KEYSTORE_FILENAME: 'keys.jks',
    KAFKA_SSL_KEYSTORE_CREDENTIALS: 'store',
    KAFKA_SSL_KEY_CREDENTIALS: 'key',
    KAFKA_SSL_TRUSTSTORE_FILENAME: 'trust.jks',
    KAFKA_SSL_TRUSTSTORE_CREDENTIALS: 'store',
  };
  const files = {
    '/etc/kafka/secrets/keys.jks': fixture('ec.jks'),
    '/etc/kafka/secrets/trust.jks': fixture('trust.jks'),
    '/etc/kafka/secrets/store': 'store-secret\n',
    '/etc/kafka/secrets/key': 'key-secret\n',
  };
  await using containers = await Containers.create({
    broker: { environment, files },
    controller: { environment: { ...shared, KAFKA_PROCESS_ROLES: 'controller', KAFKA_LISTENERS: 'QUORUM://:7001' } },
  });
  await containers.up();
  const ssl = { ca: fixture('root.pem'), key: fixture('ec.key'), cert: fixture('ec.chain') };
  deepEqual(await write(containers.address('broker', 7000), 1, { ssl }), [0, 'isolated']);
});

test('a command that the image lacks is refused with advice', async () => {
  await using containers = await Containers.create({ single: { environment: {} } });
  for (const command of ['config', '/opt/kafka/bin/missing.sh']) {
    const program = containers.run('single', [command]);
    equal((await program.end()).code, 127);
    match(program.output, /has no program .* Put millrace before its commands/);
  }
});

test('variables add to a mounted file and override it, also for other commands', async () => {
  const file = [
    'listener.security.protocol.map=LOGIN:SASL_PLAINTEXT',
    'advertised.listeners=LOGIN://localhost:7000',
    'inter.broker.listener.name=LOGIN',
    'sasl.enabled.mechanisms=PLAIN',
    'sasl.mechanism.inter.broker.protocol=PLAIN',
    'num.partitions=2',
  ];
  const jaas =
    'org.apache.kafka.common.security.plain.PlainLoginModule required \\\n  username="a" password="b" \\\n  user_a="b";\n';
  const environment = {
    KAFKA_NUM_PARTITIONS: 5,
    'KAFKA_log.retention.hours': -1,
    KAFKA_LISTENER_NAME_LOGIN_PLAIN_SASL_JAAS_CONFIG: jaas,
  };
  const files = { '/mnt/shared/config/server.properties': file.join('\n') };
  await using containers = await Containers.create({ single: { environment, files } });
  await containers.up();
  const writeWith = (password: string) =>
    write(containers.address('single', 7000), 1, { sasl: { mechanism: 'plain', username: 'a', password } });
  equal((await writeWith('b'))[0], 0);
  await rejects(writeWith('wrong'), /authentication failed/i);
  const shown = await containers.succeed('single', ['KAFKA_BROKER_RACK=a b', 'millrace', 'config', 'show', '--origin']);
  match(shown, /^broker\.rack=a b$/m);
  match(shown, /^log\.retention\.hours=-1$/m);
  match(shown, /^# KAFKA_NUM_PARTITIONS\nnum\.partitions=5$/m);
  match(shown, /^# derived from .*server\.properties:2\nlisteners=LOGIN:\/\/:\d+$/m);
});
