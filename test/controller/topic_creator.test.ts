import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { SeededRandom } from '../simulation/random.ts';
import { clusterConfigRecord } from '../../src/controller/bootstrap.ts';
import { TopicCreator, TopicRejection, type PlannedTopic } from '../../src/controller/topic_creator.ts';
import type { MetadataImage } from '../../src/metadata/metadata_image.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import type { CreateTopicsRequest } from '../../src/protocol/schema/19_create_topics.ts';
import { ALL_RIGHTS } from '../../src/security/authorizer/rights.ts';
import { resolveNode } from '../config/sources.ts';
import { apply, imageWithColumns, NotedChanges } from '../metadata/metadata_fixture.ts';
import { SimEntropy } from '../simulation/ports/sim_entropy.ts';
import { placerOf } from './small_cluster.ts';
import { rightsOf, type Grant } from '../security/authorizer/granted_rights.ts';

type TopicToCreate = CreateTopicsRequest['topics'][number];

interface Verdict {
  readonly topics: readonly TopicToCreate[];
  readonly validateOnly: boolean;
  readonly answers: readonly {
    readonly name: string;
    readonly errorCode: number;
    readonly numPartitions?: number;
    readonly replicationFactor?: number;
  }[];
}

interface Controller {
  readonly creator: TopicCreator;
  readonly image: MetadataImage;
  readonly changes: NotedChanges;
}

function controller(partitionsLeft = 1000, rights = ALL_RIGHTS, image = imageWithColumns().image): Controller {
  const creator = new TopicCreator({
    rights,
    kafkaTiering: 'off',
    image,
    placer: placerOf({ partitionsLeft }),
    defaults: () => resolveNode('').topics,
    metadataVersion: () => 30,
    entropy: new SimEntropy(new SeededRandom(7)),
  });
  return { creator, image, changes: new NotedChanges() };
}

const asked = (name: string, more: Partial<TopicToCreate> = {}): TopicToCreate => ({
  name,
  numPartitions: 1,
  replicationFactor: 1,
  assignments: [],
  configs: [],
  ...more,
});

function create(
  { creator, image, changes }: Controller,
  ...topics: TopicToCreate[]
): (PlannedTopic | TopicRejection)[] {
  const outcomes = creator.plan(topics);
  for (const outcome of outcomes) {
    if (outcome instanceof TopicRejection) continue;
    assert.equal(apply(image, changes, ...outcome.records), null, 'what is planned can be applied');
  }
  return outcomes;
}

const verdicts = gunzipSync(readFileSync(new URL('../fixtures/controller/topics_create.jsonl.gz', import.meta.url)))
  .toString()
  .trimEnd()
  .split('\n')
  .map((line) => JSON.parse(line) as Verdict);

test('each request gets the same error codes as from Apache Kafka', () => {
  const node = controller();
  for (const { topics, validateOnly, answers } of verdicts) {
    const outcomes = validateOnly ? node.creator.plan(topics) : create(node, ...topics);
    const told = outcomes.map((outcome, index) => {
      const isRefused = outcome instanceof TopicRejection;
      const response = { name: outcome.name, errorCode: isRefused ? outcome.errorCode : 0 };
      if (answers[index]?.numPartitions === undefined) return response;
      return isRefused
        ? { ...response, numPartitions: -1, replicationFactor: -1 }
        : { ...response, numPartitions: outcome.partitions, replicationFactor: outcome.replicationFactor };
    });
    assert.deepEqual(told, answers);
  }
  assert.ok(verdicts.length > 30);
});

test('the records are the topic, then its configs, then its partitions', () => {
  const node = controller();
  const [outcome] = create(node, asked('a', { numPartitions: 3, configs: [{ name: 'retention.ms', value: '5' }] }));
  assert.ok(outcome !== undefined && !(outcome instanceof TopicRejection));
  const topic = node.image.topicByName('a')!;
  assert.equal(topic.id, outcome.id);
  assert.deepEqual([...topic.configs], [['retention.ms', '5']]);
  assert.deepEqual(node.changes.lines.slice(1), ['partition a-0', 'partition a-1', 'partition a-2']);
});

test('the limit of partitions applies to all topics of a request together', () => {
  const node = controller(5);
  const outcomes = create(
    node,
    asked('a', { numPartitions: 3 }),
    asked('b', { numPartitions: 3 }),
    asked('c', { numPartitions: 2 }),
  );
  assert.deepEqual(
    outcomes.map((outcome) => (outcome instanceof TopicRejection ? outcome.errorCode : 0)),
    [0, ErrorCode.POLICY_VIOLATION, 0],
  );
});

test('a huge number of partitions is refused before any memory is allocated for it', () => {
  const [outcome] = controller().creator.plan([asked('a', { numPartitions: 2 ** 31 - 1 })]);
  assert.ok(outcome instanceof TopicRejection && outcome.errorCode === ErrorCode.POLICY_VIOLATION);
});

test('names that differ only in dots and underscores collide, also within one request', () => {
  const outcomes = create(controller(), asked('a.b'), asked('a_b'));
  assert.ok(outcomes[1] instanceof TopicRejection);
  assert.equal(outcomes[1].errorCode, ErrorCode.INVALID_TOPIC_EXCEPTION);
});

test('each plan gets a new topic id, and planning changes nothing', () => {
  const { creator, image } = controller();
  const ids = new Set<string>();
  for (let number = 0; number < 50; number++) {
    const [outcome] = creator.plan([asked('a')]);
    assert.ok(outcome !== undefined && !(outcome instanceof TopicRejection));
    ids.add(outcome.id);
  }
  assert.equal(ids.size, 50);
  assert.equal(image.topicCount, 0);
});

test('planning a topic does not look at all other topics', () => {
  const made = controller();
  create(made, asked('first.one'));
  let looks = 0;
  const all = made.image.topics.bind(made.image);
  made.image.topics = () => {
    looks++;
    return all();
  };
  for (let topic = 0; topic < 10; topic++) create(made, asked(`topic_${topic}`));
  assert.equal(looks, 0);
  assert.ok(create(made, asked('topic.3'))[0] instanceof TopicRejection, 'it collides with topic_3');
});

test('the refusal of the default number of replicas names the config that is the cause', () => {
  const rejection = (lines: string): string => {
    const { image } = imageWithColumns();
    apply(image, new NotedChanges(), clusterConfigRecord('millrace.default.replication.factor', '3'));
    const creator = new TopicCreator({
      rights: ALL_RIGHTS,
      image,
      placer: placerOf(),
      defaults: () => ({ ...resolveNode(lines).topics, replicationFactor: 3 }),
      metadataVersion: () => 30,
      entropy: new SimEntropy(new SeededRandom(7)),
    });
    return (creator.plan([asked('a', { replicationFactor: -1 })])[0] as TopicRejection).message;
  };
  assert.match(
    rejection(''),
    /millrace broker alter --all .* millrace.default.replication.factor=1 --set min.insync.replicas=1$/,
  );
  assert.match(rejection('default.replication.factor=3'), /or lower default.replication.factor.$/);
});

test('when all configs together reach their limit, only the topic of the groups is created with configs', () => {
  const { creator, image } = controller();
  for (let key = 0; key < 4_500; key++) image.configs.set(32, 'g'.repeat(30_000), `${key}`, '');
  const configs = [{ name: 'cleanup.policy', value: 'compact' }];
  const outcomes = creator.plan([asked('a', { configs }), asked('b'), asked('__consumer_offsets', { configs })]);
  assert.deepEqual(
    outcomes.map((outcome) => (outcome instanceof TopicRejection ? outcome.errorCode : ErrorCode.NONE)),
    [ErrorCode.POLICY_VIOLATION, ErrorCode.NONE, ErrorCode.NONE],
  );
});

test('a topic needs Create on itself or on the cluster, which is checked before anything that exists', () => {
  const existing = controller();
  create(existing, asked('old'), asked('a.b'));
  const topics = ['mine', 'new', 'old', 'a_b', 'bad name', 'twice', 'twice'].map((name) => asked(name));
  const errorsWith = (grant: Grant): number[] =>
    controller(1000, rightsOf(grant), existing.image)
      .creator.plan(topics)
      .map((outcome) => ('errorCode' in outcome ? outcome.errorCode : ErrorCode.NONE));
  const { NONE, INVALID_REQUEST, INVALID_TOPIC_EXCEPTION: INVALID, TOPIC_AUTHORIZATION_FAILED: DENIED } = ErrorCode;
  assert.deepEqual(errorsWith('Create Topic mine'), [NONE, DENIED, DENIED, DENIED, DENIED, INVALID_REQUEST]);
  assert.deepEqual(errorsWith('Create Cluster kafka-cluster'), [
    NONE,
    NONE,
    ErrorCode.TOPIC_ALREADY_EXISTS,
    INVALID,
    INVALID,
    INVALID_REQUEST,
  ]);
});

test('a new topic gets no config that a broker of Apache Kafka would refuse', () => {
  const own = controller();
  create(own, asked('kept', { configs: [{ name: 'retention.ms', value: '-1\u00A0' }] }));
  assert.equal(own.image.topicByName('kept')!.configs.get('retention.ms'), '-1');
  const [tiered] = create(own, asked('tiered', { configs: [{ name: 'remote.storage.enable', value: 'true' }] }));
  assert.ok(tiered instanceof TopicRejection);
});
