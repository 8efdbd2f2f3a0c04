import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { ConfigDescriptions, type DescribedConfig } from '../../src/api/config_descriptions.ts';
import { configSource } from '../../src/config/dynamic_configs.ts';
import { resolveNode } from '../config/sources.ts';

const settings = (entries: Readonly<Record<string, string>> = {}): ReadonlyMap<string, string> =>
  new Map(Object.entries(entries));

interface Layers {
  readonly file?: string;
  readonly cluster?: Readonly<Record<string, string>>;
  readonly node?: Readonly<Record<string, string>>;
}

function descriptions({ file = '', cluster, node }: Layers): ConfigDescriptions {
  return new ConfigDescriptions(resolveNode(file).written, { cluster: settings(cluster), node: settings(node) });
}

const named = (described: readonly DescribedConfig[], name: string): DescribedConfig =>
  described.find((setting) => setting.name === name)!;
const synonymsOf = ({ synonyms }: DescribedConfig): string[] =>
  synonyms.map(({ name, value, source }) => `${name}=${value} (${source})`);

const ALL: Layers = {
  file: 'log.retention.minutes=7\nlog.retention.ms=4000',
  cluster: { 'log.retention.ms': '3000' },
  node: { 'log.retention.ms': '2000' },
};

suite('the source of a value', () => {
  test('a topic’s own value comes first, then the broker’s, that of all brokers, the file’s, and the default', () => {
    const layers: readonly (readonly [Layers, Readonly<Record<string, string>>, string, number])[] = [
      [ALL, { 'retention.ms': '1000' }, '1000', configSource.topic],
      [ALL, {}, '2000', configSource.broker],
      [{ ...ALL, node: {} }, {}, '3000', configSource.clusterDefault],
      [{ file: ALL.file! }, {}, '4000', configSource.file],
      [{ file: 'log.retention.minutes=7' }, {}, '420000', configSource.file],
      [{}, {}, '604800000', configSource.builtIn],
    ];
    for (const [layer, own, value, source] of layers) {
      const { value: told, configSource: from } = named(descriptions(layer).ofTopic(settings(own)), 'retention.ms');
      assert.deepEqual([told, from], [value, source]);
    }
  });

  test('synonyms begin with the config itself, and the value in force comes first', () => {
    assert.deepEqual(
      synonymsOf(named(descriptions(ALL).ofTopic(settings({ 'retention.ms': '1000' })), 'retention.ms')),
      [
        'retention.ms=1000 (1)',
        'log.retention.ms=2000 (2)',
        'log.retention.ms=3000 (3)',
        'log.retention.ms=4000 (4)',
        'log.retention.minutes=7 (4)',
        'log.retention.hours=168 (5)',
      ],
    );
    assert.deepEqual(synonymsOf(named(descriptions({}).ofTopic(settings()), 'retention.ms')), []);
    assert.deepEqual(synonymsOf(named(descriptions(ALL).ofNode(), 'log.retention.hours')), [
      'log.retention.hours=168 (5)',
    ]);
  });

  test('a config of one listener is shown, and falls back to that of the node', () => {
    const name = 'listener.name.plaintext.max.connections';
    const layers: Layers = { file: `${name}=3`, cluster: { [name]: '4' }, node: { [name]: '5' } };
    const setting = named(descriptions(layers).ofNode(), name);
    assert.deepEqual([setting.value, setting.configSource, setting.readOnly], ['5', configSource.broker, true]);
    assert.deepEqual(synonymsOf(setting), [
      `${name}=5 (2)`,
      `${name}=4 (3)`,
      `${name}=3 (4)`,
      'max.connections=2147483647 (5)',
    ]);
    assert.equal(named(descriptions(layers).ofAllBrokers(), name).value, '4');
  });

  test('the value of an unknown config is not shown, because it may be secret', () => {
    const node = { 'of.a.plugin': 'x', 'listener.name.a.ssl.key.password': 'y' };
    for (const name of Object.keys(node)) {
      const { value, isSensitive, configSource: from } = named(descriptions({ node }).ofNode(), name);
      assert.deepEqual([value, isSensitive, from], [null, true, configSource.broker]);
    }
  });

  test('the defaults of all brokers contain only changed configs', () => {
    const described = descriptions(ALL).ofAllBrokers();
    assert.deepEqual(
      described.map(({ name, value, configSource: from }) => [name, value, from]),
      [['log.retention.ms', '3000', configSource.clusterDefault]],
    );
    assert.deepEqual(synonymsOf(described[0]!), ['log.retention.ms=3000 (3)']);
  });

  test('a group’s own value comes first, then that of the node’s setting, under its name', () => {
    const layers: Layers = {
      file: 'group.share.session.timeout.ms=46000',
      cluster: { 'group.consumer.assignment.interval.ms': '1500' },
    };
    const own = { 'consumer.session.timeout.ms': '50000', 'share.isolation.level': 'read_committed' };
    const described = descriptions(layers).ofGroup(settings(own));
    assert.equal(described.length, 21);
    const told = (name: string): unknown[] => {
      const setting = named(described, name);
      return [setting.value, setting.configSource, ...synonymsOf(setting)];
    };
    const { group, file, clusterDefault, builtIn } = configSource;
    assert.deepEqual(told('consumer.session.timeout.ms'), [
      '50000',
      group,
      'consumer.session.timeout.ms=50000 (8)',
      'group.consumer.session.timeout.ms=45000 (5)',
    ]);
    assert.deepEqual(told('share.isolation.level'), [
      'read_committed',
      group,
      'share.isolation.level=read_committed (8)',
      'share.isolation.level=read_uncommitted (5)',
    ]);
    assert.deepEqual(told('share.session.timeout.ms'), [
      '46000',
      file,
      'group.share.session.timeout.ms=46000 (4)',
      'group.share.session.timeout.ms=45000 (5)',
    ]);
    assert.deepEqual(told('consumer.assignment.interval.ms').slice(0, 2), ['1500', clusterDefault]);
    assert.deepEqual(told('share.auto.offset.reset'), ['latest', builtIn, 'share.auto.offset.reset=latest (5)']);
  });

  test('a client metrics subscription has all configs, and synonyms only for changed ones', () => {
    const described = descriptions({}).ofClientMetrics(settings({ 'interval.ms': '1000', metrics: '' }));
    const { clientMetrics, builtIn } = configSource;
    assert.deepEqual(
      described.map((setting) => [setting.name, setting.value, setting.configSource, ...synonymsOf(setting)]),
      [
        ['interval.ms', '1000', clientMetrics, 'interval.ms=1000 (7)'],
        ['match', '', builtIn],
        ['metrics', '', clientMetrics, 'metrics= (7)'],
      ],
    );
  });

  test('node.id and broker.id have the same value', () => {
    const described = descriptions({ file: 'node.id=7' }).ofNode();
    assert.deepEqual(synonymsOf(named(described, 'broker.id')), ['broker.id=7 (4)', 'broker.id=-1 (5)']);
    assert.equal(named(descriptions({}).ofNode(), 'broker.id').value, '-1');
  });
});

suite('the description of a config', () => {
  test('secret values are left out', () => {
    const secret = { 'sasl.jaas.config': 'hush' };
    const told = descriptions({ file: 'ssl.keystore.password=hush', cluster: secret, node: secret });
    assert.ok(!JSON.stringify([...told.ofNode(), ...told.ofAllBrokers()]).includes('hush'));
    const setting = named(told.ofNode(), 'ssl.keystore.password');
    assert.deepEqual([setting.value, setting.isSensitive, setting.configSource], [null, true, configSource.file]);
  });

  test('the super users are left out', () => {
    const described = descriptions({ file: 'super.users=User:hush' }).ofNode();
    assert.ok(named(described, 'super.users').isSensitive);
    assert.ok(!JSON.stringify(described).includes('hush'));
  });

  test('the value of an unknown config is left out, because it may be secret', () => {
    const [unknown] = descriptions({ cluster: { 'plug.in': 'hush' } }).ofAllBrokers();
    assert.deepEqual([unknown!.name, unknown!.value, unknown!.isSensitive], ['plug.in', null, true]);
  });

  test('the throttle of moves between log directories is shown with its value, and can change', () => {
    const name = 'replica.alter.log.dirs.io.max.bytes.per.second';
    const { value, readOnly, isSensitive } = named(descriptions({ node: { [name]: '16800' } }).ofNode(), name);
    assert.deepEqual([value, readOnly, isSensitive], ['16800', false, false]);
  });

  test('configs that cannot change at run time are read-only', () => {
    const described = descriptions({}).ofNode();
    assert.equal(named(described, 'num.partitions').readOnly, true);
    assert.equal(named(described, 'log.retention.ms').readOnly, false);
  });

  test('configs for tests are hidden until they are set', () => {
    assert.equal(descriptions({}).ofTopic(settings()).length, 37);
    assert.equal(descriptions({}).ofTopic(settings({ 'internal.segment.bytes': '9' })).length, 38);
    assert.equal(descriptions({}).ofGroup(settings()).length, 21);
    assert.equal(descriptions({}).ofGroup(settings({ 'streams.num.warmup.replicas': '1' })).length, 22);
  });

  test('values have the same form as in Kafka', () => {
    const described = descriptions({ file: 'log.cleanup.policy = compact , delete\nlog.preallocate = TRUE' }).ofNode();
    assert.equal(named(described, 'log.cleanup.policy').value, 'compact,delete');
    assert.equal(named(described, 'log.preallocate').value, 'true');
  });

  test('every config has a documentation text', () => {
    for (const { name, documentation } of descriptions({}).ofNode()) assert.ok(documentation !== null, name);
  });
});

test('the stored URL of an issuer is hidden if it has a password', () => {
  const name = 'listener.name.a.sasl.oauthbearer.jwks.endpoint.url';
  const stored = { [name]: 'https://a:hunter2@x.example' };
  const all = descriptions({ node: stored, cluster: stored });
  for (const described of [all.ofNode(), all.ofAllBrokers()]) {
    assert.ok(named(described, name).isSensitive);
    assert.ok(!JSON.stringify(described).includes('hunter2'));
  }
});
