import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { findNodeKey, GROUP_CONFIGS } from '../../src/config/keys.ts';
import { topicConfigOfNode } from '../../src/config/topic_config.ts';
import { parseConfigValue, type ConfigValue } from '../../src/config/value.ts';
import { ImageView } from '../../src/controller/cluster_view.ts';
import { configOperation, type ConfigChange } from '../../src/controller/config_changes.ts';
import { ConfigManager, type PlannedConfigs } from '../../src/controller/config_manager.ts';
import { ConfigValidation } from '../../src/controller/config_validation.ts';
import { EligibleReplicas } from '../../src/controller/eligible_replicas.ts';
import { configResourceType, ConfigsImage } from '../../src/metadata/configs_image.ts';
import { ErrorCode, errorName } from '../../src/protocol/errors.ts';
import { clearElrRecord } from '../../src/protocol/schema/metadata/clear_elr_record.ts';
import { ALL_RIGHTS } from '../../src/security/authorizer/rights.ts';
import { resolveFile, resolveNode } from '../config/sources.ts';
import { imageWithColumns } from '../metadata/metadata_fixture.ts';
import { readBack } from './kafka_history.ts';
import { rightsOf, type Grant } from '../security/authorizer/granted_rights.ts';

const { topic, broker, group, clientMetrics } = configResourceType;

class Cluster {
  readonly configs = new ConfigsImage();
  readonly manager: ConfigManager;
  /** Topics whose ELR the last change cleared. '' means all. */
  cleared: unknown[] = [];

  constructor(tracksEligibleReplicas = false, rights = ALL_RIGHTS, written: Readonly<Record<string, string>> = {}) {
    const topicDefaults = topicConfigOfNode(resolveFile('').values);
    const nodeValue = (name: string): ConfigValue => {
      const key = findNodeKey(name);
      assert.ok(key !== null, name);
      return parseConfigValue(key, written[name] ?? key.default!) as ConfigValue;
    };
    const { image, columns } = imageWithColumns();
    this.manager = new ConfigManager({
      rights,
      configs: this.configs,
      validation: new ConfigValidation({
        tlsProblem: () => null,
        nodeId: 1,
        isRegistered: (id) => id === 3,
        topicDefaults: () => topicDefaults,
        nodeValue,
        written: [],
        dynamic: (id) => this.configs.ofBroker(id),
        kafkaTiering: 'off',
      }),
      hasTopic: (name) => name === 'orders' || name === '__consumer_offsets',
      tracksEligibleReplicas: () => tracksEligibleReplicas,
      eligibleReplicas: new EligibleReplicas(new ImageView(image, columns, resolveNode(''))),
    });
  }

  /** Plans the changes and applies the records. */
  change(resourceType: number, resourceName: string, ...configs: ConfigChange[]): [ErrorCode, string] {
    return this.#applied(this.manager.planIncremental([{ resourceType, resourceName, configs }]));
  }

  replace(resourceType: number, resourceName: string, entries: Readonly<Record<string, string>>): [ErrorCode, string] {
    const configs = Object.entries(entries).map(([name, value]) => ({ name, value }));
    return this.#applied(this.manager.planWhole([{ resourceType, resourceName, configs }]));
  }

  #applied({ outcomes, records }: PlannedConfigs): [ErrorCode, string] {
    this.cleared = [];
    for (const record of records) {
      if (record.type === clearElrRecord.apiKey) {
        this.cleared.push(readBack(record).fields['topicName']);
        continue;
      }
      const { resourceType, resourceName, name, value } = readBack(record).fields;
      this.configs.set(resourceType as number, resourceName as string, name as string, value as string | null);
    }
    assert.equal(outcomes.length, 1);
    if (outcomes[0]!.errorCode !== ErrorCode.NONE) assert.equal(records.length, 0, 'what is refused writes nothing');
    return [outcomes[0]!.errorCode, outcomes[0]!.errorMessage ?? ''];
  }
}

const set = (name: string, value: string | null): ConfigChange => ({
  name,
  value,
  configOperation: configOperation.set,
});
const remove = (name: string): ConfigChange => ({ name, value: null, configOperation: configOperation.delete });
const append = (name: string, value: string): ConfigChange => ({
  name,
  value,
  configOperation: configOperation.append,
});
const subtract = (name: string, value: string): ConfigChange => ({
  name,
  value,
  configOperation: configOperation.subtract,
});
const DONE: [ErrorCode, string] = [ErrorCode.NONE, ''];

suite('configs of a topic', () => {
  test('can be set and deleted, and lists can be extended and reduced, starting from their default', () => {
    const cluster = new Cluster();
    const own = (): object => Object.fromEntries(cluster.configs.of(topic, 'orders'));
    assert.deepEqual(
      cluster.change(topic, 'orders', set('retention.ms', '5'), append('cleanup.policy', 'compact')),
      DONE,
    );
    assert.deepEqual(own(), { 'retention.ms': '5', 'cleanup.policy': 'delete,compact' });
    assert.deepEqual(
      cluster.change(topic, 'orders', subtract('cleanup.policy', 'delete'), remove('retention.ms')),
      DONE,
    );
    assert.deepEqual(own(), { 'cleanup.policy': 'compact' });
    assert.deepEqual(cluster.change(topic, 'orders', append('cleanup.policy', 'compact')), DONE);
    assert.deepEqual(own(), { 'cleanup.policy': 'compact' });
  });

  test('can be replaced as a whole, which deletes configs that are not named', () => {
    const cluster = new Cluster();
    cluster.change(topic, 'orders', set('retention.ms', '5'), set('segment.ms', '6'));
    assert.deepEqual(cluster.replace(topic, 'orders', { 'flush.ms': '7', 'segment.ms': '6' }), DONE);
    assert.deepEqual(Object.fromEntries(cluster.configs.of(topic, 'orders')), { 'flush.ms': '7', 'segment.ms': '6' });
  });

  test('are written only if they change', () => {
    const { manager, ...cluster } = new Cluster();
    cluster.configs.set(topic, 'orders', 'retention.ms', '5');
    const configs = [set('retention.ms', '5'), set('segment.ms', '6'), remove('flush.ms')];
    const { records } = manager.planIncremental([{ resourceType: topic, resourceName: 'orders', configs }]);
    assert.deepEqual(
      records.map((record) => readBack(record).fields['name']),
      ['segment.ms'],
    );
  });

  test('are checked in the same order as in Apache Kafka', () => {
    const { INVALID_CONFIG, INVALID_REQUEST, INVALID_TOPIC_EXCEPTION, UNKNOWN_TOPIC_OR_PARTITION } = ErrorCode;
    const cases: readonly [number, RegExp, string, ...ConfigChange[]][] = [
      [INVALID_REQUEST, /duplicate config keys/, 'orders', set('retention.ms', '1'), remove('retention.ms')],
      [INVALID_REQUEST, /Null value not supported for : retention.ms/, 'orders', set('retention.ms', null)],
      [INVALID_REQUEST, /Default topic resources/, '', set('retention.ms', '1')],
      [INVALID_TOPIC_EXCEPTION, /Topic name is invalid/, 'a b', set('retention.ms', '1')],
      [INVALID_CONFIG, /Can't APPEND to key retention.ms/, 'orders', append('retention.ms', '1')],
      [INVALID_CONFIG, /Can't SUBTRACT to key no.such/, 'orders', subtract('no.such', '1')],
      [INVALID_REQUEST, /Unknown operations type 9/, 'orders', { ...set('retention.ms', '1'), configOperation: 9 }],
      [INVALID_CONFIG, /Unknown topic config name: no.such/, 'none', set('no.such', '1')],
      [INVALID_CONFIG, /Invalid value x for configuration retention.ms/, 'none', set('retention.ms', 'x')],
      [
        INVALID_CONFIG,
        /min.compaction.lag.ms/,
        'orders',
        set('min.compaction.lag.ms', '2'),
        set('max.compaction.lag.ms', '1'),
      ],
      [UNKNOWN_TOPIC_OR_PARTITION, /The topic 'none' does not exist/, 'none', set('retention.ms', '1')],
    ];
    for (const [code, words, name, ...changes] of cases) {
      const [errorCode, message] = new Cluster().change(topic, name, ...changes);
      assert.equal(errorCode, code, message);
      assert.match(message, words);
    }
  });

  test('lists of groups and client metrics subscriptions cannot be extended or reduced', () => {
    for (const [type, change, words] of [
      [clientMetrics, append('metrics', 'a.b'), /Can't APPEND to key metrics because its type is not LIST/],
      [clientMetrics, subtract('match', 'a'), /Can't SUBTRACT to key match because its type is not LIST/],
      [group, append('share.isolation.level', 'x'), /Can't APPEND to key share.isolation.level/],
    ] as const) {
      const configs = [change];
      const { outcomes } = new Cluster().manager.planIncremental([{ resourceType: type, resourceName: 'r', configs }]);
      assert.equal(outcomes[0]!.errorCode, ErrorCode.INVALID_CONFIG);
      assert.match(outcomes[0]!.errorMessage!, words);
    }
  });

  test('a resource that occurs twice is refused twice, and the other resources are changed', () => {
    const once = { resourceType: topic, resourceName: 'orders', configs: [set('retention.ms', '1')] };
    const twice = { ...once, resourceType: group, resourceName: 'g', configs: [] };
    const unknown = { ...once, resourceType: 55 };
    const { outcomes, records } = new Cluster().manager.planIncremental([twice, once, twice, unknown]);
    assert.deepEqual(
      outcomes.map(({ errorCode }) => errorCode),
      [ErrorCode.INVALID_REQUEST, ErrorCode.NONE, ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_REQUEST],
    );
    assert.equal(records.length, 1);
  });
});

suite('configs of brokers', () => {
  test('are written even if they do not change, so that the broker reloads files', () => {
    const { manager } = new Cluster();
    const plan = () =>
      manager.planWhole([
        { resourceType: broker, resourceName: '1', configs: [{ name: 'log.retention.ms', value: '1' }] },
      ]);
    assert.equal(plan().records.length, 1);
  });

  test('keep the number of replicas of the cluster, unless a request names it', () => {
    const cluster = new Cluster();
    const name = 'millrace.default.replication.factor';
    assert.deepEqual(cluster.change(broker, '', set(name, '3')), DONE);
    assert.deepEqual(cluster.replace(broker, '', { 'log.retention.ms': '1' }), DONE);
    assert.equal(cluster.configs.of(broker, '').get(name), '3');
    assert.equal(cluster.change(broker, '', set(name, '0'))[0], ErrorCode.INVALID_REQUEST);
  });

  test('are refused for unknown brokers and for invalid ids', () => {
    const cluster = new Cluster();
    assert.deepEqual(cluster.change(broker, '3', set('log.retention.ms', '1')), DONE);
    assert.match(cluster.change(broker, '2', set('log.retention.ms', '1'))[1], /Unexpected broker id 2/);
    assert.match(cluster.change(broker, 'one', set('log.retention.ms', '1'))[1], /must be an integer/);
    for (const name of ['01', '+1']) {
      assert.match(cluster.change(broker, name, set('log.retention.ms', '1'))[1], /Write the node id .1 as 1/);
    }
    assert.equal(cluster.change(broker, '', set('num.partitions', '1'))[0], ErrorCode.INVALID_REQUEST);
    assert.deepEqual(cluster.change(broker, '', set('log.retention.ms', '1')), DONE);
  });

  test('min.insync.replicas must be the same for all brokers while eligible replicas are tracked', () => {
    const cluster = new Cluster(true);
    assert.equal(cluster.change(broker, '1', set('min.insync.replicas', '2'))[0], ErrorCode.INVALID_CONFIG);
    assert.deepEqual(cluster.change(broker, '', set('min.insync.replicas', '2')), DONE);
    assert.equal(cluster.change(broker, '', remove('min.insync.replicas'))[0], ErrorCode.INVALID_CONFIG);
    assert.deepEqual(new Cluster().change(broker, '1', set('min.insync.replicas', '2')), DONE);
  });
});

test('a change of min.insync.replicas clears the eligible replicas, as in Apache Kafka', () => {
  const cluster = new Cluster(true);
  const cleared = (type: number, name: string, change: ConfigChange): unknown[] => {
    assert.deepEqual(cluster.change(type, name, change), DONE);
    return cluster.cleared;
  };
  assert.deepEqual(cleared(topic, 'orders', set('min.insync.replicas', '2')), ['orders']);
  assert.deepEqual(cleared(topic, 'orders', set('min.insync.replicas', '2')), []);
  assert.deepEqual(cleared(topic, 'orders', set('retention.ms', '2')), []);
  assert.deepEqual(cleared(topic, 'orders', remove('min.insync.replicas')), ['orders']);
  assert.deepEqual(cleared(broker, '', set('min.insync.replicas', '2')), ['']);
  const untracked = new Cluster();
  untracked.change(topic, 'orders', set('min.insync.replicas', '2'));
  assert.deepEqual(untracked.cleared, []);
});

suite('configs of groups and client metrics subscriptions', () => {
  test('the reset policy of a share group is stored in the spelling that Apache Kafka reads', () => {
    const cluster = new Cluster();
    const name = 'share.auto.offset.reset';
    cluster.change(group, 'one', set(name, 'EARLIEST'));
    cluster.replace(group, 'other', { [name]: 'BY_DURATION:PT1H' });
    const stored = ['one', 'other'].map((id) => cluster.configs.of(group, id).get(name));
    assert.deepEqual(stored, ['earliest', 'by_duration:PT1H']);
  });

  test('group configs must be within the limits of the broker configs', () => {
    const cluster = new Cluster();
    assert.deepEqual(cluster.change(group, 'g', set('share.auto.offset.reset', 'by_duration:PT1H')), DONE);
    assert.deepEqual(cluster.change(group, 'g', set('consumer.session.timeout.ms', '50000')), DONE);
    const refused: readonly [RegExp, string, ConfigChange][] = [
      [/^Default group/, '', set('share.auto.offset.reset', 'latest')],
      [/^Unknown group config name: x/, 'g', set('x', '1')],
      [/mean consumer.session.timeout.ms or streams.session.timeout.ms\?/, 'g', set('session.timeout.ms', '1')],
      [/mean consumer.session.timeout.ms\?/, 'g', set('group.consumer.session.timeout.ms', '1')],
      [/mean streams.num.standby.replicas\?/, 'g', set('streams.num.standby.replica', '1')],
      [/^Invalid value P for/, 'g', set('share.auto.offset.reset', 'P')],
      [/less than or equal to group.consumer.max.session/, 'g', set('consumer.session.timeout.ms', '60001')],
      [/greater than or equal to group.share.min.heartbeat/, 'g', set('share.heartbeat.interval.ms', '1')],
      [/equal to group\.streams\.max\.warmup\.replicas, which is 20$/, 'g', set('streams.num.warmup.replicas', '21')],
      [
        /equal to group\.streams\.min\.task\.offset\.interval\.ms, which is 15000$/,
        'g',
        set('streams.task.offset.interval.ms', '14999'),
      ],
      [/must not start with __/, 'g', set('errors.deadletterqueue.topic.name', '__dlq')],
      [/must be one of group.streams.assignors: sticky/, 'g', set('streams.assignor.name', 'other')],
      [/must not name a tag twice/, 'g', set('streams.rack.aware.assignment.tags', 'zone, zone')],
    ];
    for (const [words, name, change] of refused) assert.match(cluster.change(group, name, change)[1], words);
    for (const change of [
      set('errors.deadletterqueue.topic.name', 'dlq.orders'),
      set('streams.assignor.name', 'sticky'),
      set('streams.rack.aware.assignment.tags', 'zone, host'),
    ]) {
      assert.deepEqual(cluster.change(group, 'g', change), DONE);
    }
  });

  test('every limit of a group config is a broker config', () => {
    for (const { name, allowed } of GROUP_CONFIGS) {
      // A valid value reaches the check of the limits, where a broker config that does not exist fails an assertion.
      new Cluster().change(group, 'g', set(name, String(allowed.min ?? 'x')));
    }
  });

  test('client metrics configs are checked', () => {
    const cluster = new Cluster();
    assert.deepEqual(
      cluster.change(
        clientMetrics,
        's',
        set('interval.ms', '100'),
        set('match', 'client_id=a.*, client_source_port=1'),
      ),
      DONE,
    );
    const refused: readonly [ErrorCode, string, ConfigChange][] = [
      [ErrorCode.INVALID_REQUEST, '', set('interval.ms', '100')],
      [ErrorCode.INVALID_REQUEST, 's', set('x', '1')],
      [ErrorCode.INVALID_REQUEST, 's', set('interval.ms', '99')],
      [ErrorCode.INVALID_REQUEST, 's', set('interval.ms', '3600001')],
      [ErrorCode.INVALID_CONFIG, 's', set('interval.ms', '1s')],
      [ErrorCode.INVALID_CONFIG, 's', set('match', 'client_id')],
      [ErrorCode.INVALID_CONFIG, 's', set('match', 'colour=red')],
      [ErrorCode.INVALID_CONFIG, 's', set('match', 'client_id=(')],
    ];
    for (const [code, name, change] of refused) assert.equal(cluster.change(clientMetrics, name, change)[0], code);
  });
});

test('a list cannot grow beyond the longest text that a record can hold', () => {
  const cluster = new Cluster();
  const name = 'follower.replication.throttled.replicas';
  const replicas = (from: number): string => Array.from({ length: 4000 }, (_, index) => `${from + index}:1`).join();
  assert.deepEqual(cluster.change(topic, 'orders', append(name, replicas(10_000))), DONE);
  const [errorCode, message] = cluster.change(topic, 'orders', append(name, replicas(20_000)));
  assert.equal(errorCode, ErrorCode.INVALID_CONFIG);
  assert.match(message, /exceeds the maximum value size of 32767 bytes/);
});

test('when all configs together reach their limit, none is added or grows, except for those of brokers', () => {
  const cluster = new Cluster();
  const longName = 'g'.repeat(30_000);
  for (let key = 0; key < 4_500; key++) cluster.configs.set(topic, longName, `${key}`, '');
  cluster.configs.set(topic, 'orders', 'retention.ms', '1000');
  const errorOf = (type: number, name: string, change: ConfigChange): ErrorCode =>
    cluster.change(type, name, change)[0];
  assert.equal(errorOf(group, 'new', set('consumer.session.timeout.ms', '50000')), ErrorCode.POLICY_VIOLATION);
  assert.equal(errorOf(topic, 'orders', set('retention.ms', '10000')), ErrorCode.POLICY_VIOLATION);
  assert.equal(errorOf(topic, 'orders', set('retention.ms', '2000')), ErrorCode.NONE);
  assert.equal(errorOf(topic, 'orders', remove('retention.ms')), ErrorCode.NONE);
  assert.equal(errorOf(broker, '', set('log.retention.ms', '1000')), ErrorCode.NONE);
  const copy = new ConfigsImage();
  copy.takeOver(cluster.configs, () => {});
  assert.equal(copy.bytes, cluster.configs.bytes);
  cluster.configs.removeTopic(longName);
  assert.equal(errorOf(topic, 'orders', set('retention.ms', '10000')), ErrorCode.NONE);
});

test('each type of resource needs its own permission, which is checked before names and values', () => {
  const resources = [
    [topic, 'orders'],
    [topic, 'missing'],
    [group, 'orders'],
    [broker, '3'],
    [broker, '9'],
    [clientMetrics, 'all'],
  ] as const;
  const denialsWith = (...grants: Grant[]): string[] =>
    resources.map(([type, name]) => {
      const [errorCode] = new Cluster(false, rightsOf(...grants)).replace(type, name, {});
      return /^(\w+)_AUTHORIZATION_FAILED$/.exec(errorName(errorCode))?.[1] ?? '-';
    });
  assert.deepEqual(denialsWith(), ['TOPIC', 'TOPIC', 'GROUP', 'CLUSTER', 'CLUSTER', 'CLUSTER']);
  assert.deepEqual(denialsWith('AlterConfigs Topic orders'), ['-', 'TOPIC', 'GROUP', 'CLUSTER', 'CLUSTER', 'CLUSTER']);
  assert.deepEqual(denialsWith('AlterConfigs Group orders', 'AlterConfigs Cluster kafka-cluster'), [
    'TOPIC',
    'TOPIC',
    '-',
    '-',
    '-',
    '-',
  ]);
});

test('a resource with more configs than fit into a decision is rejected', () => {
  const configs = Array.from({ length: 150_000 }, (_, at) => remove(`k${at}`));
  const { outcomes } = new Cluster().manager.planIncremental([{ resourceType: broker, resourceName: '', configs }]);
  assert.equal(outcomes[0]!.errorCode, ErrorCode.POLICY_VIOLATION);
});

test('only the first 100 misspelled configs of a request get a suggestion', () => {
  const resources = Array.from({ length: 60 }, (_, at) => [
    { resourceType: topic, resourceName: `t${at}`, configs: [set('retension.ms', '1'), set('segmend.ms', '1')] },
    { resourceType: group, resourceName: `g${at}`, configs: [set('consumer.sesion.timeout.ms', '1')] },
  ]);
  const { outcomes } = new Cluster().manager.planIncremental(resources.flat());
  assert.equal(outcomes.filter(({ errorMessage }) => errorMessage!.includes('did you mean')).length, 100);
});

test('changing an inherited cleanup policy as a list does not switch on retention unasked', () => {
  for (const [type, name, key] of [
    [topic, 'orders', 'cleanup.policy'],
    [broker, '', 'log.cleanup.policy'],
  ] as const) {
    const cluster = new Cluster(false, ALL_RIGHTS, { 'log.cleanup.policy': 'compact' });
    assert.match(cluster.change(type, name, append(key, 'compact'))[1], /Set the whole list/);
    assert.match(cluster.change(type, name, subtract(key, 'compact'))[1], /Set the whole list/);
    assert.deepEqual(cluster.change(type, name, append(key, 'delete')), DONE);
    assert.deepEqual(cluster.change(type, name, append(key, 'compact')), DONE);
  }
});

test('no config is stored that a broker of Apache Kafka would refuse', () => {
  const cluster = new Cluster();
  cluster.replace(topic, 'orders', {
    'retention.ms': '-1\u00A0',
    'cleanup.policy': 'compact,\uFEFFdelete',
    'leader.replication.throttled.replicas': '*,0:1',
  });
  assert.deepEqual([...cluster.configs.of(topic, 'orders').values()], ['-1', 'compact,delete', '*']);
  const tiered = { 'remote.storage.enable': 'TRUE' };
  assert.equal(cluster.replace(topic, 'orders', tiered)[0], ErrorCode.INVALID_CONFIG);
  cluster.configs.set(topic, 'orders', 'remote.storage.enable', 'true');
  assert.equal(cluster.replace(topic, 'orders', tiered)[0], ErrorCode.NONE);
});

test('beside Apache Kafka, defaults of topics and patterns of clients must be ones that it applies', () => {
  const cluster = new Cluster();
  assert.match(cluster.change(broker, '', set('log.flush.interval.ms', '-1'))[1], /Apache Kafka.*at least 0/);
  assert.equal(cluster.change(broker, '', set('log.retention.ms', '-2'))[0], ErrorCode.NONE);
  assert.match(cluster.change(clientMetrics, 'a', set('match', 'client_id=a=b'))[1], /exactly one =/);
});

test('a stored read-only config does not block other changes', () => {
  for (const name of ['', '1']) {
    const cluster = new Cluster();
    cluster.configs.set(broker, name, 'super.users', 'User:a');
    cluster.configs.set(broker, name, 'allow.everyone.if.no.acl.found', 'true');
    assert.deepEqual(cluster.change(broker, name, set('log.retention.ms', '-1')), DONE);
    assert.match(cluster.change(broker, name, set('super.users', 'User:b'))[1], /dynamically: \[super\.users\]/);
    assert.deepEqual(cluster.change(broker, name, remove('super.users')), DONE);
  }
});

test('neither an unchanged thread pool nor a read-only config of a listener blocks other changes', () => {
  const cluster = new Cluster();
  cluster.configs.set(broker, '', 'num.io.threads', '2');
  cluster.configs.set(broker, '', 'listener.name.a.allow.everyone.if.no.acl.found', 'yes');
  assert.deepEqual(cluster.change(broker, '', set('log.retention.ms', '-1')), DONE);
  assert.match(cluster.change(broker, '', set('num.io.threads', '3'))[1], /at least half/);
});

test('the stored configs of a node that is no registered broker can be removed, but not set', () => {
  const cluster = new Cluster();
  const name = 'listener.name.c.ssl.truststore.location';
  cluster.configs.set(broker, '77', name, '/old');
  assert.match(cluster.change(broker, '77', set(name, '/new'))[1], /can only be removed/);
  assert.deepEqual(cluster.change(broker, '77', remove(name)), DONE);
  assert.match(cluster.change(broker, '77', set(name, '/new'))[1], /no such broker/);
});

test('configs of a standby controller that depend on each other can only be removed together', () => {
  const cluster = new Cluster();
  const groups: Record<string, string>[] = [
    { 'listener.name.c.ssl.truststore.location': '/trust', 'listener.name.C.ssl.truststore.password': 'a' },
    { 'listener.name.d.ssl.truststore.location': '', 'listener.name.d.ssl.truststore.certificates': 'pem' },
    { 'listener.name.c.ssl.keystore.location': '/keys', 'listener.name.c.ssl.key.password': 'b' },
    { 'max.connections.per.ip': '0', 'max.connections.per.ip.overrides': '127.0.0.1:9' },
  ];
  cluster.configs.set(broker, '77', 'listener.name.c.ssl.client.auth', 'required');
  for (const [name, text] of groups.flatMap((group) => Object.entries(group))) {
    cluster.configs.set(broker, '77', name, text);
  }
  for (const names of groups.map((group) => Object.keys(group))) {
    for (const [at, name] of names.entries()) {
      assert.match(cluster.change(broker, '77', remove(name))[1], new RegExp(`Also remove ${names[1 - at]} in`));
    }
    assert.deepEqual(cluster.change(broker, '77', ...names.map((name) => remove(name))), DONE);
  }
});

test('I8: a request that replaces the configs of __consumer_offsets leaves it compacted, unless it names the policy', () => {
  const cluster = new Cluster();
  const policyAfter = (name: string, configs: Record<string, string>): string | undefined => {
    assert.deepEqual(cluster.change(topic, name, set('cleanup.policy', 'compact')), DONE);
    assert.deepEqual(cluster.replace(topic, name, configs), DONE);
    return cluster.configs.of(topic, name).get('cleanup.policy');
  };
  assert.equal(policyAfter('__consumer_offsets', { 'segment.ms': '1000' }), 'compact');
  assert.equal(policyAfter('__consumer_offsets', { 'cleanup.policy': 'delete' }), 'delete');
  assert.equal(policyAfter('orders', { 'segment.ms': '1000' }), undefined);
});
