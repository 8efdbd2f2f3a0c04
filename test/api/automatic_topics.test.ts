import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { AutomaticTopics, CreationStalls, type NewTopic } from '../../src/api/automatic_topics.ts';
import type { ApiHost } from '../../src/api/host.ts';
import { ByteReader, ByteWriter } from '../../src/base/bytes.ts';
import { Stalls } from '../../src/base/stalls.ts';
import type { LogFields } from '../../src/port/log.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { createTopicsRequest, createTopicsResponse } from '../../src/protocol/schema/19_create_topics.ts';
import { resolveNode } from '../config/sources.ts';
import { decodeText, encodeText } from '../metadata/metadata_fixture.ts';

const VERSION = 7;
const CLIENT = { principal: 'User:alice', isByToken: false, clientId: '', address: '127.0.0.1', listener: 0 };

interface Outcome {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

const refused = { errorCode: ErrorCode.INVALID_REPLICATION_FACTOR, errorMessage: 'too many replicas' };

/** A shard whose control thread answers every CreateTopics at once. */
function hostWith(
  warn: (message: string, fields: LogFields) => void,
  outcomeOf: (topic: NewTopic) => Outcome,
  nowMs: () => number,
  shown: LogFields[] = [],
) {
  return {
    node: { topicDefaults: resolveNode('num.partitions=5').topics },
    clock: { monotonicMs: nowMs },
    log: { warn },
    stalls: {
      report: (_key: string, message: string, fields: LogFields) => warn(`stall: ${message}`, fields),
      show: (_key: string, _message: string, fields: LogFields) => shown.push(fields),
    },
    image: { topicByName: () => undefined },
    ask: (_thread: number, _target: unknown, write: (to: ByteWriter) => void, answered: (from: ByteReader) => void) => {
      const writer = new ByteWriter(encodeText);
      write(writer);
      const request = new ByteReader(decodeText).resetTo(writer.copyWritten());
      const { topics } = codecOf(createTopicsRequest).decode(request, VERSION)!;
      codecOf(createTopicsResponse).encode(writer.clear(), VERSION, {
        throttleTimeMs: 0,
        topics: topics.map((topic) => ({ name: topic.name, configs: [], ...outcomeOf(topic) })),
      });
      answered(new ByteReader(decodeText).resetTo(writer.copyWritten()));
    },
  } as unknown as ApiHost;
}

test('if the topic that stores groups cannot be created, that is a stall which names the configs', () => {
  const logged: unknown[] = [];
  const host = hostWith(
    (message, fields) => logged.push([message, fields['why']]),
    () => refused,
    () => 0,
  );
  const topic = { name: '__consumer_offsets', numPartitions: 50, replicationFactor: 3, assignments: [], configs: [] };
  new AutomaticTopics().createForCoordinator(topic, host, () => logged.push('done'));
  deepEqual(logged, [
    [
      'stall: consumer groups are unavailable: cannot create their topic with the configs offsets.topic.*',
      'too many replicas',
    ],
    'done',
  ]);
});

test('no config is blamed while no controller is active, or for a denial', () => {
  for (const errorCode of [ErrorCode.NOT_CONTROLLER, ErrorCode.TOPIC_AUTHORIZATION_FAILED]) {
    const logged: string[] = [];
    const host = hostWith(
      (message) => logged.push(message),
      () => ({ errorCode, errorMessage: null }),
      () => 0,
    );
    const topic = { name: '__transaction_state', numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] };
    new AutomaticTopics().createForCoordinator(topic, host, () => logged.push('done'));
    new AutomaticTopics().create(['a'], CLIENT, host);
    deepEqual(logged, ['done']);
  }
});

test('while brokers must be upgraded for transactions, the status and the log name them', () => {
  const logged: string[] = [];
  const shown: LogFields[] = [];
  const old = { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage: 'brokers 2, 3' };
  const host = hostWith(
    (message) => logged.push(message),
    () => old,
    () => 0,
    shown,
  );
  const topic = { name: '__transaction_state', numPartitions: 50, replicationFactor: 3, assignments: [], configs: [] };
  new AutomaticTopics().createForCoordinator(topic, host, () => {});
  deepEqual(logged, [
    'transactions are unavailable until all brokers can take part in them: upgrade the brokers that cannot',
  ]);
  deepEqual(shown, [{ topic: '__transaction_state', why: 'brokers 2, 3' }]);
});

function imageWith(existing: string, areFenced: readonly boolean[] = []): ApiHost['image'] {
  const brokers = new Map(areFenced.map((isFenced, id) => [id, { isFenced, isInControlledShutdown: false }]));
  const topicByName = (name: string) => (name === existing ? {} : undefined);
  return { topicByName, cluster: { brokers } } as unknown as ApiHost['image'];
}

test('the status stops blaming the configs when another broker is up, even if no client asks again', () => {
  const cleared: string[] = [];
  const stalls = new CreationStalls({ clear: (key) => void cleared.push(key.split(' are ')[0]!) });
  const clearedWith = (...areFenced: boolean[]): string[] => {
    stalls.metadataChanged(imageWith('other', areFenced));
    return cleared.splice(0);
  };
  clearedWith(false);
  deepEqual(clearedWith(false, true), []);
  deepEqual(clearedWith(false, false), ['consumer groups', 'transactions', 'share groups']);
  deepEqual(clearedWith(false, false), []);
});

test('the status stops saying that transactions wait for brokers as soon as their topic exists', () => {
  for (const errorCode of [ErrorCode.UNSUPPORTED_VERSION, ErrorCode.BROKER_NOT_AVAILABLE]) {
    const stalls = new Stalls({ warn: () => {} }, { monotonicMs: () => 0, schedule: () => ({ cancel: () => {} }) });
    const host = {
      ...hostWith(
        () => {},
        () => ({ errorCode, errorMessage: 'broker 3' }),
        () => 0,
      ),
      stalls,
    };
    const topic = { name: '__transaction_state', numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] };
    new AutomaticTopics().createForCoordinator(topic, host, () => {});
    const stallsWith = (existing: string): number => {
      new CreationStalls(stalls).metadataChanged(imageWith(existing));
      return stalls.lasting.length;
    };
    deepEqual([stallsWith('__consumer_offsets'), stallsWith('__transaction_state')], [1, 0]);
  }
});

test('a topic has the size in this node’s start file, and otherwise that of the active controller', () => {
  const asked: unknown[] = [];
  const created = { errorCode: ErrorCode.NONE, errorMessage: null };
  const host = hostWith(
    () => {},
    ({ numPartitions, replicationFactor }) => {
      asked.push({ numPartitions, replicationFactor });
      return created;
    },
    () => 0,
  );
  new AutomaticTopics().create(['a'], CLIENT, host);
  deepEqual(asked, [{ numPartitions: 5, replicationFactor: -1 }]);
});

test('if a topic cannot be created on first use, the log says why, at most once a minute', () => {
  let nowMs = 0;
  const logged: unknown[] = [];
  let outcome: Outcome = refused;
  const host = hostWith(
    (_, fields) => logged.push([fields['topic'], fields['why']]),
    () => outcome,
    () => nowMs,
  );
  const topics = new AutomaticTopics();
  const create = (...names: readonly string[]): unknown[] => {
    topics.create(names, CLIENT, host);
    return logged.splice(0);
  };

  deepEqual(create('a', 'b'), [
    ['a', 'too many replicas'],
    ['b', 'too many replicas'],
  ]);
  nowMs = 59_000;
  deepEqual(create('a'), []);
  nowMs = 60_000;
  deepEqual(create('a'), [['a', 'too many replicas']]);
  outcome = { errorCode: ErrorCode.TOPIC_ALREADY_EXISTS, errorMessage: 'exists' };
  deepEqual(create('c'), []);
  outcome = { errorCode: ErrorCode.NONE, errorMessage: null };
  deepEqual(create('c'), []);
});

test('each refusal on first use keeps a stall alive, also while the log is quiet', () => {
  const shown: LogFields[] = [];
  const host = hostWith(
    () => {},
    () => refused,
    () => 0,
    shown,
  );
  const topics = new AutomaticTopics();
  for (const _ of [1, 2]) topics.create(['a'], CLIENT, host);
  const fields = { topic: 'a', why: 'too many replicas' };
  deepEqual(shown, [fields, fields]);
});

test('while the controller is silent, clients that ask again and again add only so many topics', () => {
  const calls: ((response: null) => void)[] = [];
  const host = hostWith(
    () => {},
    () => refused,
    () => 0,
  );
  host.ask = (_thread, _header, _write, answered) => void calls.push(answered);
  const topics = new AutomaticTopics();
  const names = Array.from({ length: 5000 }, (_, index) => `t${index}`);
  for (let round = 0; round < 6; round++) topics.create(names, CLIENT, host);
  deepEqual(calls.length, 4);
  calls[0]!(null);
  topics.create(names, CLIENT, host);
  deepEqual(calls.length, 5);
});
