import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { storedTopicConfig } from '../../src/config/topic_config.ts';
import { KafkaConfigChecks } from '../../src/control/requests/kafka_config_checks.ts';
import { configOperation } from '../../src/controller/config_changes.ts';
import { configsInDoubt } from '../../src/controller/kafka_brokers.ts';
import { kafkaTiering, tieringProblem, type KafkaTiering } from '../../src/controller/tiered_topics.ts';
import { configResourceType } from '../../src/metadata/configs_image.ts';
import type { MetadataImage } from '../../src/metadata/metadata_image.ts';
import { ApiKey } from '../../src/protocol/api_keys.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { incrementalAlterConfigsResponse } from '../../src/protocol/schema/44_incremental_alter_configs.ts';
import { ALL_RIGHTS } from '../../src/security/authorizer/rights.ts';
import { FakeNode, type OtherApi } from '../client/fake_node.ts';
import { plainLinks } from '../client/links.ts';
import { resolveNode } from '../config/sources.ts';
import { imageWithColumns } from '../metadata/metadata_fixture.ts';
import { Internet } from '../simulation/ports/internet.ts';
import { SimClock, WallTime } from '../simulation/ports/sim_clock.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { SimNetwork } from '../simulation/ports/sim_network.ts';
import { SimThread } from '../simulation/ports/sim_thread.ts';
import { World } from '../simulation/ports/world.ts';

const node = resolveNode('node.id=1');
const { written, topics } = node;
const features = 'metadata eligible.leader.replicas group kraft share streams transaction'
  .split(' ')
  .map((name) => ({ name: `${name}.version`, minSupportedVersion: 0, maxSupportedVersion: 1 }));
const OLDER = { brokerId: 2, incarnationId: 'AAAAAAAAQAAAAAAAAAAAAA', features, fenced: false };
const PRESENT = { ...OLDER, incarnationId: 'AAAAAAAAgAAAAAAAAAAAAA' };
const KAFKA = { ...OLDER, features: features.toReversed() };

function clusterWith(broker: typeof KAFKA, stored: Record<string, string> = {}, resourceName = ''): MetadataImage {
  const { image } = imageWithColumns();
  register(image, broker, stored, resourceName);
  return image;
}

function register(
  image: MetadataImage,
  broker: typeof KAFKA,
  stored: Record<string, string>,
  resourceName: string,
  port?: number,
): void {
  image.cluster.registerBroker({
    ...broker,
    brokerEpoch: 1,
    endPoints: port === undefined ? [] : [{ name: 'INTERNAL', host: 'kafka', port, securityProtocol: 0 }],
    rack: null,
    inControlledShutdown: false,
    isMigratingZkBroker: false,
    logDirs: [],
    cordonedLogDirs: null,
  });
  for (const [name, text] of Object.entries(stored)) {
    image.configs.set(configResourceType.broker, resourceName, name, text);
  }
}

/** Returns why node 1 rejects `name=value`, or the removal of `name`. Returns '' if it does not. By default it can ask no broker. */
function rejection(
  image: MetadataImage,
  change: string,
  way: 'direct' | 'envelope' = 'direct',
  resourceNames: string | string[] = '',
  kafka?: ReturnType<typeof agreeingKafka>,
): string {
  const [name = '', value = null] = change.split('=');
  const configs = [{ name, value, configOperation: configOperation[value === null ? 'delete' : 'set'] }];
  const resources = [resourceNames]
    .flat()
    .map((resourceName) => ({ resourceType: configResourceType.broker, resourceName, configs }));
  let message = 'not answered';
  new KafkaConfigChecks(kafka?.ports as never, node, plainLinks('INTERNAL'), image).single(
    { validateOnly: false, resources },
    ({ responses }) => void (message = responses[0]?.errorMessage ?? ''),
    (_rest, answer) => answer({ responses: [] }),
    ALL_RIGHTS,
    way === 'envelope',
  );
  kafka?.world.runFor(1000);
  return message;
}

/** Starts a broker at kafka:9092 that accepts every change. */
function agreeingKafka() {
  const world = new World(1);
  const internet = new Internet(world, {});
  const thread = new SimThread(world, 'control');
  const responses = [{ errorCode: 0, errorMessage: null, resourceType: configResourceType.broker, resourceName: '' }];
  const received: OtherApi['received'] = (_body, version, respond) =>
    respond((writer) => codecOf(incrementalAlterConfigsResponse).encode(writer, version, { responses }));
  const others = new Map([[ApiKey.IncrementalAlterConfigs, { minVersion: 0, maxVersion: 1, received }]]);
  new FakeNode(new SimNetwork(internet.host('kafka'), thread), 9092, { versions: null, fetched: () => {}, others });
  const network = new SimNetwork(internet.host('here'), thread);
  return { world, ports: { network, clock: new SimClock(thread, new WallTime(world), 0), kernels: simKernels } };
}

test('what only Kafka can check is rejected while its brokers cannot be asked', () => {
  for (const change of [
    'metric.reporters=x',
    'remote.log.reader.threads=100',
    'background.threads=11',
    'max.connection.creation.rate=0',
    'listener.name.s.max.connections=0',
    'listener.name.s.num.network.threads=99',
    'max.connections.per.ip.overrides=[::2]:0',
    'max.connections.per.ip.overrides=host.invalid:0',
    'of.a.plugin=1',
    'log.cleanup.policy=delete,delete',
  ]) {
    match(rejection(clusterWith(KAFKA), change), /Broker 2 runs Apache Kafka/, change);
    match(rejection(clusterWith(KAFKA), change, 'direct', '2'), /Broker 2 runs Apache Kafka/, change);
    equal(rejection(clusterWith(KAFKA), change, 'envelope'), '');
    for (const broker of [OLDER, PRESENT]) equal(rejection(clusterWith(broker), change), '');
  }
});

test('usual changes pass beside Kafka, and so does the removal of a config that it may refuse', () => {
  const image = clusterWith(KAFKA, { 'metric.reporters': 'x' });
  for (const change of [
    'log.retention.ms=-1',
    'listener.name.s.max.connections=5',
    'leader.replication.throttled.rate=5',
    'millrace.default.replication.factor=3',
    'metric.reporters',
  ]) {
    equal(rejection(image, change), '');
  }
  equal(rejection(image, 'num.io.threads=9', 'direct', '1'), '');
});

test('the size of a pool can be removed unchecked only while Kafka is fenced', () => {
  const stored = { 'num.io.threads': '32' };
  match(rejection(clusterWith(KAFKA, stored), 'num.io.threads'), /cannot ask/);
  equal(rejection(clusterWith({ ...KAFKA, fenced: true }, stored), 'num.io.threads'), '');
});

test('a pool stays within the sizes that Kafka takes at its start, or moves toward them', () => {
  for (const [present, change, why] of [
    ['16', '32', /next start/],
    ['4', '2', /next start/],
    ['16', '12', /cannot ask/],
    ['64', '32', /cannot ask/],
  ] as const) {
    for (const name of ['', '2']) {
      const image = clusterWith(KAFKA, { 'num.io.threads': present }, name);
      match(rejection(image, `num.io.threads=${change}`, 'direct', name), why);
    }
  }
  match(rejection(clusterWith(KAFKA), 'num.io.threads=64'), /cannot ask/);
  match(rejection(clusterWith(KAFKA, { 'num.io.threads': '9' }, '2'), 'num.io.threads=64'), /next start/);
  const image = clusterWith(KAFKA, { 'num.network.threads': '6' });
  match(rejection(image, 'listener.name.s.num.network.threads=12'), /next start/);
});

test('a broker’s own size of a pool stays within half or double the cluster-wide one', () => {
  for (const [storedFor, changedFor] of [
    ['2', ''],
    ['', '2'],
  ]) {
    const image = clusterWith(KAFKA, { 'num.io.threads': '16' }, storedFor);
    match(rejection(image, 'num.io.threads=7', 'direct', changedFor), /closer to 16/);
    match(rejection(image, 'num.io.threads=8', 'direct', changedFor), /cannot ask/);
  }
});

test('a broker validates for a fenced one only if their own configs are alike', () => {
  for (const [ofRunning, ofFenced, why] of [
    [{}, {}, /^$/],
    [{ 'leader.replication.throttled.rate': '1' }, { 'listener.name.s.ssl.keystore.location': '/a' }, /^$/],
    [{ 'metric.reporters': 'a' }, { 'metric.reporters': 'a' }, /^$/],
    [{ 'metric.reporters': 'a' }, {}, /Broker 2 .* cannot ask/],
    [{}, { 'log.local.retention.ms': '9' }, /Broker 2 .* cannot ask/],
  ] as const) {
    const image = clusterWith({ ...KAFKA, fenced: true }, ofFenced, '2');
    register(image, { ...KAFKA, brokerId: 3 }, ofRunning, '3', 9092);
    match(rejection(image, 'metric.reporters=x', 'direct', '', agreeingKafka()), why);
  }
});

test('each broker must validate a further change of a pool', () => {
  const image = clusterWith(PRESENT, { 'num.io.threads': '8' });
  register(image, { ...KAFKA, brokerId: 3 }, {}, '3', 9092);
  const asked = (change: string): string => rejection(image, change, 'direct', '', agreeingKafka());
  equal(asked('num.io.threads=16'), '');
  register(image, { ...KAFKA, brokerId: 4, fenced: true }, {}, '4');
  match(asked('num.io.threads=16'), /Broker 4 .* cannot ask/);
  equal(asked('num.io.threads'), '');
  equal(asked('background.threads=11'), '');
});

test('changes in doubt for the cluster and for a broker of Kafka need separate requests', () => {
  const image = clusterWith(KAFKA);
  match(rejection(image, 'num.io.threads=9', 'direct', ['', '2']), /separate requests/);
  match(rejection(image, 'num.io.threads=9', 'direct', ['', '1']), /cannot ask/);
  equal(rejection(image, 'log.retention.ms=9', 'direct', ['', '2']), '');
});

test('a connection limit gets no new host that Kafka would have to look up at its start', () => {
  const name = 'max.connections.per.ip.overrides';
  const image = clusterWith(KAFKA, { [name]: 'old.invalid:5' });
  for (const host of ['new.invalid', 'fe80::1%x']) match(rejection(image, `${name}=${host}:0`), /next start/);
  match(rejection(image, `${name}=old.invalid:5,127.0.0.2:0`), /cannot ask/);
  equal(rejection(image, name), '');
});

test('a cluster-wide change must fit the configs that a broker of Kafka has of its own', () => {
  const image = clusterWith(KAFKA, { 'log.local.retention.ms': '9', 'log.cleaner.threads': '2' }, '2');
  match(rejection(image, 'log.retention.ms=5'), /Apache Kafka/);
  match(rejection(image, 'log.cleaner.dedupe.buffer.size=2000000'), /Apache Kafka/);
});

test('stored configs are in doubt when a broker becomes one of Kafka', () => {
  const stored = { 'metric.reporters': 'x', 'log.retention.ms': '-1' };
  deepEqual(configsInDoubt(clusterWith(PRESENT, stored), KAFKA), ['metric.reporters']);
  deepEqual(configsInDoubt(clusterWith(KAFKA, stored), KAFKA), []);
  deepEqual(configsInDoubt(clusterWith(PRESENT, stored), OLDER), []);
});

test('only brokers of Kafka restrict tiering', () => {
  deepEqual(
    [PRESENT, OLDER, KAFKA].map((broker) => kafkaTiering(clusterWith(broker), written)),
    ['no Kafka', 'no Kafka', 'off'],
  );
  equal(kafkaTiering(clusterWith(KAFKA), resolveNode('remote.log.storage.system.enable=true').written), 'on');
});

test('a tiered topic changes only in ways that Kafka applies', () => {
  const tiered = { 'remote.storage.enable': 'true' };
  const problem = (tiering: KafkaTiering, configs: Record<string, string>): string => {
    const after = new Map(Object.entries(configs));
    const { config } = storedTopicConfig(topics.config, after);
    return tieringProblem(tiering, new Map(Object.entries(tiered)), after, config) ?? '';
  };
  match(problem('on', {}), /only with remote.log.delete.on.disable/);
  equal(problem('no Kafka', {}), '');
  equal(problem('on', { 'remote.log.delete.on.disable': 'true' }), '');
  const readOnly = { ...tiered, 'remote.log.copy.disable': 'true', 'local.retention.ms': '5' };
  equal(problem('on', { ...readOnly, 'retention.ms': '5' }), '');
  match(problem('on', { ...readOnly, 'retention.ms': '-1' }), /local retention/);
});
