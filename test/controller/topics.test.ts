import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import { PartitionCreator } from '../../src/controller/partition_creator.ts';
import { planProducerIds } from '../../src/controller/producer_ids.ts';
import { TopicDeleter } from '../../src/controller/topic_deleter.ts';
import type { MetadataImage } from '../../src/metadata/metadata_image.ts';
import { ErrorCode, errorName } from '../../src/protocol/errors.ts';
import type { PartitionColumns } from '../../src/shared-memory/partition_columns.ts';
import { ALL_RIGHTS } from '../../src/security/authorizer/rights.ts';
import {
  apply,
  imageWithColumns,
  NotedChanges,
  partition,
  setting,
  topic,
  topicId,
} from '../metadata/metadata_fixture.ts';
import { readBack } from './kafka_history.ts';
import { broker, placerOf } from './small_cluster.ts';
import { rightsOf, type Grant } from '../security/authorizer/granted_rights.ts';

/** Topic `t1` with one partition and a config, `t2` with two. */
function twoTopics(): { readonly image: MetadataImage; readonly columns: PartitionColumns } {
  const { image, columns } = imageWithColumns();
  const [first, second] = [topicId(1), topicId(2)];
  const records = [
    topic('t1', first),
    partition(first, 0),
    setting('t1', 'retention.ms', '5'),
    topic('t2', second),
    partition(second, 0),
    partition(second, 1),
  ];
  assert.equal(apply(image, new NotedChanges(), ...records), null);
  return { image, columns };
}

const byName = (name: string) => ({ name, topicId: ZERO_UUID });
const byId = (id: string) => ({ name: null, topicId: id });

suite('deleting topics', () => {
  const plan = (...topics: { name: string | null; topicId: string }[]) =>
    new TopicDeleter(twoTopics().image, ALL_RIGHTS).plan(topics);

  test('one record removes a topic with its partitions and configs', () => {
    const { image } = twoTopics();
    const { outcomes, records } = new TopicDeleter(image, ALL_RIGHTS).plan([byName('t1'), byId(topicId(2))]);
    assert.deepEqual(
      new Set(outcomes.map(({ name, topicId: id, errorCode }) => [name, id, errorCode].join())),
      new Set([`t1,${topicId(1)},0`, `t2,${topicId(2)},0`]),
    );
    assert.equal(records.length, 2);
    assert.equal(apply(image, new NotedChanges(), ...records), null);
    assert.equal(image.topicCount, 0);
    assert.deepEqual([...image.configs.resources()], []);
  });

  test('invalid requests get the error messages of Apache Kafka', () => {
    const cases: readonly [number, RegExp, ...{ name: string | null; topicId: string }[]][] = [
      [ErrorCode.INVALID_REQUEST, /Neither topic name nor id/, byId(ZERO_UUID)],
      [ErrorCode.INVALID_REQUEST, /not specify both/, { name: 't1', topicId: topicId(1) }],
      [ErrorCode.INVALID_REQUEST, /Duplicate topic name/, byName('t1'), byName('t1')],
      [ErrorCode.INVALID_REQUEST, /Duplicate topic id/, byId(topicId(1)), byId(topicId(1))],
      [ErrorCode.INVALID_REQUEST, /already supplied/, byName('t1'), byId(topicId(1))],
      [ErrorCode.UNKNOWN_TOPIC_ID, /topic ID/, byId(topicId(9))],
      [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, /topic-partition/, byName('t9')],
    ];
    for (const [code, words, ...topics] of cases) {
      const { outcomes, records } = plan(...topics);
      assert.equal(outcomes.length, 1, words.source);
      assert.equal(outcomes[0]!.errorCode, code);
      assert.match(outcomes[0]!.errorMessage!, words);
      assert.equal(records.length, 0);
    }
  });

  /** Returns the name and the error of each outcome, and the number of deleted topics. */
  const planFor = (grants: Grant[], ...topics: { name: string | null; topicId: string }[]) => {
    const { outcomes, records } = new TopicDeleter(twoTopics().image, rightsOf(...grants)).plan(topics);
    return [...outcomes.map(({ name, errorCode }) => `${name} ${errorName(errorCode)}`), records.length];
  };

  test('a client without rights cannot tell which names exist, or which name an id has', () => {
    const { outcomes } = new TopicDeleter(twoTopics().image, rightsOf()).plan([
      byName('t9'),
      byName('t1'),
      byId(topicId(1)),
    ]);
    const denied = { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, errorMessage: outcomes[0]!.errorMessage };
    assert.deepEqual(
      outcomes,
      [byId(topicId(1)), byName('t9'), byName('t1')].map((asked) => ({ ...asked, ...denied })),
    );
  });

  test('a client that may only describe a topic learns of it, but does not delete it', () => {
    assert.deepEqual(
      planFor(['Describe Topic t1', 'Describe Topic t9'], byId(topicId(1)), byName('t1'), byName('t9')),
      ['t1 TOPIC_AUTHORIZATION_FAILED', 't1 TOPIC_AUTHORIZATION_FAILED', 't9 UNKNOWN_TOPIC_OR_PARTITION', 0],
    );
  });

  test('the permission on a topic deletes only that one, and that on the cluster deletes all', () => {
    const both = [byId(topicId(1)), byName('t2')];
    assert.deepEqual(planFor(['Delete Topic t1'], ...both), ['t2 TOPIC_AUTHORIZATION_FAILED', 't1 NONE', 1]);
    assert.deepEqual(planFor(['Delete Cluster kafka-cluster'], ...both), ['t1 NONE', 't2 NONE', 2]);
  });

  test('a refused topic does not affect the others', () => {
    const { outcomes, records } = plan(byName('t9'), byName('t1'), byName('t1'), byName('t2'));
    assert.deepEqual(outcomes.map(({ errorCode }) => errorCode).toSorted(byNumber), [0, 3, 42]);
    assert.deepEqual(
      records.map((record) => readBack(record).fields),
      [{ topicId: topicId(2) }],
    );
  });
});

suite('adding partitions', () => {
  const creator = (partitionsLeft = 100, metadataVersion = 30) =>
    new PartitionCreator({
      rights: ALL_RIGHTS,
      ...twoTopics(),
      placer: placerOf({ partitionsLeft }),
      metadataVersion: () => metadataVersion,
    });
  const grow = (name: string, count: number, assignments: { brokerIds: number[] }[] | null = null) => ({
    name,
    count,
    assignments,
  });

  test('new partitions get the next numbers, and their records can be applied', () => {
    const { image } = twoTopics();
    const planned = creator().plan([grow('t2', 4, [{ brokerIds: [1] }, { brokerIds: [1] }]), grow('t1', 2)]);
    assert.deepEqual(
      planned.records.map((record) => [readBack(record).fields['topicId'], readBack(record).fields['partitionId']]),
      [
        [topicId(2), 2],
        [topicId(2), 3],
        [topicId(1), 1],
      ],
    );
    assert.equal(apply(image, new NotedChanges(), ...planned.records), null);
    assert.equal(image.topicByName('t2')!.partitionCount, 4);
  });

  test('more new partitions than a call can have arguments are planned', () => {
    assert.equal(creator(200_000).plan([grow('t1', 150_001)]).records.length, 150_000);
  });

  test('only topics that the client may alter grow, and the others look alike whether they exist or not', () => {
    const options = { ...twoTopics(), placer: placerOf({}), metadataVersion: () => 30 };
    const topics = [grow('t1', 2), grow('t2', 3), grow('t9', 2)];
    const { outcomes, records } = new PartitionCreator({ ...options, rights: rightsOf('Alter Topic t1') }).plan(topics);
    const denied = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    assert.deepEqual(
      [outcomes.map(({ errorCode }) => errorCode), records.length],
      [[ErrorCode.NONE, denied, denied], 1],
    );
  });

  test('the version of the records depends on metadata.version', () => {
    for (const [level, version] of [
      [30, 2],
      [22, 1],
      [14, 0],
    ] as const) {
      assert.equal(creator(100, level).plan([grow('t1', 2)]).records[0]!.version, version);
    }
  });

  test('invalid requests get the error messages of Apache Kafka', () => {
    const cases: readonly [number, RegExp, ReturnType<typeof grow>][] = [
      [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, /topic-partition/, grow('t9', 2)],
      [ErrorCode.INVALID_PARTITIONS, /already has 2 partition/, grow('t2', 2)],
      [ErrorCode.INVALID_PARTITIONS, /1 would not be an increase/, grow('t2', 1)],
      [ErrorCode.INVALID_REPLICA_ASSIGNMENT, /only 1 assignment/, grow('t2', 4, [{ brokerIds: [1] }])],
      [ErrorCode.INVALID_REPLICA_ASSIGNMENT, /no such broker/, grow('t2', 3, [{ brokerIds: [2] }])],
      [ErrorCode.INVALID_REPLICA_ASSIGNMENT, /empty replica list/, grow('t2', 3, [{ brokerIds: [] }])],
      [ErrorCode.INVALID_REPLICA_ASSIGNMENT, /more than once/, grow('t2', 3, [{ brokerIds: [1, 1] }])],
      [ErrorCode.POLICY_VIOLATION, /hold only 5 more/, grow('t2', 8)],
    ];
    for (const [code, words, topicToGrow] of cases) {
      const { outcomes, records } = creator(5).plan([topicToGrow]);
      assert.equal(outcomes[0]!.errorCode, code);
      assert.match(outcomes[0]!.errorMessage!, words);
      assert.equal(records.length, 0);
    }
    const twice = creator().plan([grow('t1', 2), grow('t1', 3)]);
    assert.deepEqual([twice.outcomes.length, twice.outcomes[0]!.errorCode], [1, ErrorCode.INVALID_REQUEST]);
  });

  test('they get as many replicas as the other partitions of the topic', () => {
    const { image, columns } = imageWithColumns();
    const id = topicId(1);
    assert.equal(apply(image, new NotedChanges(), topic('t1', id), partition(id, 0, 0, [1, 2])), null);
    const plan = (topicToGrow: ReturnType<typeof grow>) => {
      const placer = placerOf({ brokers: [broker(1), broker(2), broker(3)] });
      return new PartitionCreator({ rights: ALL_RIGHTS, image, columns, placer, metadataVersion: () => 30 }).plan([
        topicToGrow,
      ]);
    };
    const { replicas, isr } = readBack(plan(grow('t1', 2)).records[0]!).fields;
    assert.deepEqual([(replicas as number[]).length, isr], [2, replicas]);
    const { errorCode, errorMessage } = plan(grow('t1', 2, [{ brokerIds: [1, 2, 3] }])).outcomes[0]!;
    assert.equal(errorCode, ErrorCode.INVALID_REPLICA_ASSIGNMENT);
    assert.match(errorMessage!, /3 replica\(s\), but the others have 2/);
  });

  test('topics that store groups and transactions keep their partitions, because the number decides where each is', () => {
    const { image, columns } = imageWithColumns();
    const id = topicId(1);
    assert.equal(apply(image, new NotedChanges(), topic('__consumer_offsets', id), partition(id, 0)), null);
    const options = { image, columns, placer: placerOf(), metadataVersion: () => 30 };
    const { outcomes, records } = new PartitionCreator({ ...options, rights: ALL_RIGHTS }).plan([
      grow('__consumer_offsets', 2),
    ]);
    assert.deepEqual([outcomes[0]!.errorCode, records.length], [ErrorCode.INVALID_PARTITIONS, 0]);
  });

  test('the limit of partitions applies to all topics of a request together', () => {
    const { outcomes } = creator(5).plan([grow('t1', 5), grow('t2', 4)]);
    assert.deepEqual(
      outcomes.map(({ errorCode }) => errorCode),
      [ErrorCode.NONE, ErrorCode.POLICY_VIOLATION],
    );
  });
});

test('producer ids are allocated in blocks of 1000, with the epoch of the broker', () => {
  const { start, length, records } = planProducerIds(3000, 2000, 1, 15);
  assert.deepEqual([start, length], [3000, 1000]);
  assert.deepEqual(readBack(records[0]!).fields, { brokerId: 1, brokerEpoch: 15, nextProducerId: 4000n });
});

test('a producer id is not allocated again after the metadata has forgotten its block', () => {
  const forgotten = planProducerIds(0, 1_800_000_000_000, 1, 15);
  const later = planProducerIds(0, 1_800_000_001_000, 1, 15);
  assert.ok(later.start >= forgotten.start + forgotten.length);
});

const byNumber = (one: number, other: number): number => one - other;
