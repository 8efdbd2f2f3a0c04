import { equal, deepEqual, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import type { Allowed, ConfigKey } from '../../src/config/config_key.ts';
import { describeAllowed } from '../../src/config/config_key.ts';
import {
  findDynamicKey,
  findGroupConfig,
  findNodeKey,
  findTopicConfig,
  GROUP_CONFIGS,
  NODE_KEYS,
  TOPIC_CONFIGS,
} from '../../src/config/keys.ts';
import { InvalidValue, parseConfigValue } from '../../src/config/value.ts';

interface KafkaKey {
  readonly type: string;
  readonly hasDefault: boolean;
  readonly defaultString?: string | null;
  readonly validator: string | null;
  readonly importance: string;
  readonly internal: boolean;
  readonly updateMode: string;
  readonly synonyms: readonly string[];
  readonly serverSynonyms: readonly string[];
  readonly brokerSynonym: string | null;
}

const fixture = new URL('../fixtures/config/kafka-4.4.0-keys.json.gz', import.meta.url);
const kafka = JSON.parse(gunzipSync(readFileSync(fixture)).toString()) as {
  readonly broker: Readonly<Record<string, KafkaKey>>;
  readonly topic: Readonly<Record<string, KafkaKey>>;
  readonly group: Readonly<Record<string, KafkaKey>>;
};

/** Defaults that differ from Kafka's, so that Millrace can start without a file. */
const ownDefaults = new Map([
  ['controller.listener.names', ''],
  ['listeners', 'PLAINTEXT://127.0.0.1:9092'],
  ['log.dir', './data'],
  ['node.id', '1'],
  ['process.roles', 'broker,controller'],
]);

test('the keys of a node are those of Apache Kafka 4.4.0, of its authorizer, and those of Millrace', () => {
  const names = NODE_KEYS.map((key) => key.name);
  const ofAuthorizer = ['allow.everyone.if.no.acl.found', 'super.users'];
  const own = names.filter((name) => name.startsWith('millrace.') || ofAuthorizer.includes(name));
  deepEqual(names.filter((name) => !own.includes(name)).sort(), Object.keys(kafka.broker).sort());
  equal(names.length - own.length, 379);
  deepEqual(TOPIC_CONFIGS.map((key) => key.name).sort(), Object.keys(kafka.topic).sort());
  for (const name of own) ok(findNodeKey(name)?.effect !== null, `${name} says what it does`);
});

test('the configs that throttle replication say what they do, so no log calls them useless', () => {
  for (const side of ['leader', 'follower']) {
    ok(findDynamicKey(`${side}.replication.throttled.rate`)!.effect !== null);
    ok(findTopicConfig(`${side}.replication.throttled.replicas`)!.effect !== null);
  }
});

test('internal.segment.bytes says what it does, so no log calls it useless', () => {
  ok(findTopicConfig('internal.segment.bytes')!.effect !== null);
});

test('each key has the same type, default, importance, update mode and synonyms as in Kafka', () => {
  for (const [name, theirs] of Object.entries(kafka.broker)) {
    const ours = findNodeKey(name);
    ok(ours !== null);
    const fallback = theirs.hasDefault ? (theirs.defaultString ?? null) : null;
    equal(ours.default, ownDefaults.get(name) ?? fallback, name);
    equal(ours.updateMode, theirs.updateMode, name);
    deepEqual([...ours.synonyms].sort(), [...theirs.synonyms].sort(), name);
    checkFacts(ours, theirs);
  }
  for (const [name, theirs] of Object.entries(kafka.topic)) {
    const ours = findTopicConfig(name);
    ok(ours !== null);
    equal(ours.default, theirs.defaultString ?? null, name);
    deepEqual(ours.synonyms, theirs.serverSynonyms, name);
    checkFacts(ours, theirs);
  }
});

test('the configs of groups have the same facts as in Kafka', () => {
  const names = GROUP_CONFIGS.map((key) => key.name).filter((name) => !name.startsWith('millrace.'));
  deepEqual(names.sort(), Object.keys(kafka.group).sort());
  for (const [name, theirs] of Object.entries(kafka.group)) {
    const ours = findGroupConfig(name);
    ok(ours !== null);
    equal(ours.default, theirs.defaultString ?? null, name);
    deepEqual(ours.synonyms, theirs.brokerSynonym === null ? [] : [theirs.brokerSynonym], name);
    // Kafka names only the class of this validator.
    if (name !== 'share.auto.offset.reset') checkFacts(ours, theirs);
  }
});

test('every default is valid for its key', () => {
  for (const key of [...NODE_KEYS, ...TOPIC_CONFIGS]) {
    if (key.default === null) continue;
    ok(!(parseConfigValue(key, key.default) instanceof InvalidValue), key.name);
  }
});

function checkFacts(ours: ConfigKey, theirs: KafkaKey): void {
  equal(ours.type, theirs.type, ours.name);
  equal(ours.importance, theirs.importance, ours.name);
  equal(ours.internal, theirs.internal, ours.name);
  const { validator } = theirs;
  // These validators of Kafka only refuse empty texts, so Millrace has no limits for such keys.
  if (validator === null || validator === '' || validator === 'non-null string' || validator === 'non-empty list') {
    equal(describeAllowed(ours.allowed), '', ours.name);
    return;
  }
  equal(inKafkasWords(ours.allowed), validator, ours.name);
}

function inKafkasWords(allowed: Allowed): string {
  if (allowed.notEmpty) return 'non-empty string';
  if (allowed.pattern !== null) return '[partitionId]:[brokerId],[partitionId]:[brokerId],...';
  if (allowed.oneOf !== null) return `${allowed.ignoreCase ? '(case insensitive) ' : ''}[${allowed.oneOf.join(', ')}]`;
  const range = `[${allowed.min},...${allowed.max === null ? '' : `,${allowed.max}`}]`;
  return allowed.orElse === null ? range : `${range} or ${allowed.orElse}`;
}
