import { equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import {
  deriveTopicConfig,
  inheritedTopicConfigs,
  InvalidTopicConfig,
  storedTopicConfig,
} from '../../src/config/topic_config.ts';
import type { TopicConfig } from '../../src/config/node_config.ts';
import { configSource } from '../../src/config/dynamic_configs.ts';
import { resolveNode } from './sources.ts';
import { assert } from '../../src/base/assert.ts';

const base = resolveNode('log.segment.bytes=2000000').topics.config;

function derive(overrides: Readonly<Record<string, string>>): TopicConfig {
  const config = deriveTopicConfig(base, new Map(Object.entries(overrides)));
  assert(!(config instanceof InvalidTopicConfig), 'the configs are right');
  return config;
}

function rejection(overrides: Readonly<Record<string, string>>): string {
  const config = deriveTopicConfig(base, new Map(Object.entries(overrides)));
  assert(config instanceof InvalidTopicConfig, 'the configs are refused');
  return config.message;
}

test('a topic has the configs of its node unless it overrides them', () => {
  equal(derive({}).segmentBytes, 2_000_000);
  const config = derive({
    'segment.bytes': '1048576',
    'cleanup.policy': 'compact',
    'message.timestamp.type': 'LogAppendTime',
  });
  equal(config.segmentBytes, 1_048_576);
  equal(config.cleanupPolicy.join(), 'compact');
  equal(config.messageTimestampType, 'LogAppendTime');
  equal(config.retentionMs, 604_800_000);
  equal(derive({ 'internal.segment.bytes': '1000' }).segmentBytes, 1000);
});

test('unknown names, invalid values and wrong combinations are refused, as in Kafka', () => {
  match(rejection({ 'segment.byte': '1' }), /Unknown topic config name: segment\.byte; did you mean segment\.bytes\?/);
  for (const name of ['retention', 'retention.days', 'retention.hours', 'retention.minutes']) {
    match(rejection({ [name]: '7' }), /mean retention\.ms, with the value converted to milliseconds\?/);
  }
  match(rejection({ 'retention.gb': '7' }), /name: retention\.gb$/);
  match(rejection({ 'log.retention.ms': '1' }), /; did you mean retention\.ms\?/);
  match(rejection({ nonsense: '1' }), /Unknown topic config name: nonsense$/);
  match(rejection({ 'segment.bytes': '1' }), /Invalid value 1 for configuration segment\.bytes/);
  match(rejection({ 'min.compaction.lag.ms': '2', 'max.compaction.lag.ms': '1' }), /must not be above/);
});

test('an unknown stored setting is ignored, and the others still apply', () => {
  const stored = new Map([
    ['retention.ms', '-1'],
    ['from.the.future', 'x'],
    ['segment.bytes', 'y'],
  ]);
  const { config, ignored } = storedTopicConfig(base, stored);
  equal(config.retentionMs, -1);
  equal(config.segmentBytes, base.segmentBytes);
  equal(ignored.length, 2);
});

test('inherited configs have the unit of the topic config, and their source', () => {
  const { written } = resolveNode('log.retention.hours=1\nlog.roll.ms=5');
  const settings = inheritedTopicConfigs(written, { cluster: new Map(), node: new Map() });
  equal(settings.get('retention.ms')?.text, '3600000');
  equal(settings.get('retention.ms')?.source, configSource.file);
  equal(settings.get('segment.ms')?.text, '5');
  equal(settings.get('flush.ms')?.text, '9223372036854775807');
  equal(settings.get('flush.ms')?.source, configSource.builtIn);
  equal(settings.size, 38);
  ok(settings.has('internal.segment.bytes'));
});

test('a segment size that no log can have is refused, and ignored if it is stored', () => {
  for (const text of ['0', '-1']) {
    match(rejection({ 'internal.segment.bytes': text }), /at least 1/);
    const { config, ignored } = storedTopicConfig(base, new Map([['internal.segment.bytes', text]]));
    equal(config.segmentBytes, base.segmentBytes);
    equal(ignored.length, 1);
  }
});
