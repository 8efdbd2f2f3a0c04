import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../src/protocol/errors.ts';
import { Application } from './application.ts';
import { internal, joinOf, topologyOf } from './topologies.ts';

const reader = { sourceTopics: ['in'] };
const names = (length: number): string[] => Array.from({ length }, (_, at) => `t${at}`);
const cases = {
  'more than 1000 subtopologies': topologyOf(...names(1001).map((name) => ({ sourceTopics: [name] }))),
  'more than 10000 topics': topologyOf({ sourceTopics: names(10_001) }),
  'epoch is negative': { ...topologyOf(reader), epoch: -1 },
  'the same id': topologyOf(reader, { subtopologyId: '0', sourceTopics: ['other'] }),
  'more than 249 characters': topologyOf({ ...reader, subtopologyId: 'x'.repeat(250) }),
  'too long': topologyOf({
    ...reader,
    stateChangelogTopics: [{ ...internal('log'), topicConfigs: [{ key: '', value: 'x'.repeat(11_000) }] }],
  }),
  'reads no topic': topologyOf({}),
  'read twice': topologyOf(reader, reader),
  'a changelog topic twice': topologyOf({ ...reader, stateChangelogTopics: [internal('log'), internal('log')] }),
  'a config of a topic twice': topologyOf({
    ...reader,
    stateChangelogTopics: [
      { ...internal('log'), topicConfigs: ['1', '2'].map((value) => ({ key: 'retention.ms', value })) },
    ],
  }),
  'partitions of a changelog': topologyOf({ ...reader, stateChangelogTopics: [internal('log', 1)] }),
  'negative number': topologyOf({ repartitionSourceTopics: [internal('r', -1)] }),
  'does not read': topologyOf({ ...reader, ...joinOf([0, 1]) }),
  'no source topic leads to loop': topologyOf({
    repartitionSourceTopics: [internal('loop')],
    repartitionSinkTopics: ['loop'],
  }),
};

for (const [words, topology] of Object.entries(cases)) {
  test(`a topology is refused with "${words}", and creates no group`, () => {
    const app = new Application();
    const { errorCode, errorMessage } = app.send({ topology }).answer!;
    assert.match(errorMessage!, new RegExp(words));
    assert.deepEqual([errorCode, app.machine.list()], [ErrorCode.STREAMS_INVALID_TOPOLOGY, []]);
  });
}
