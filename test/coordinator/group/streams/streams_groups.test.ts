import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { StatusCode } from '../../../../src/coordinator/group/streams/status.ts';
import { STREAMS_KINDS, TOPOLOGY } from '../../../../src/coordinator/group/streams/streams_records.ts';
import { ErrorCode } from '../../../../src/protocol/errors.ts';
import { TOPIC } from '../../machine.ts';
import { batchOf, recordsOf } from '../../stored_records.ts';
import { Application, NO_TASKS, type Fields, type Thread } from './application.ts';
import { internal, joinOf, topologyOf } from './topologies.ts';

const ALL = ['0_0', '0_1', '0_2', '0_3'];

function twoThreads(app: Application, first: Fields = {}, second: Fields = {}): [Thread, Thread] {
  const [a, b] = [app.join('a', first), app.join('b', second)];
  app.settle(a, b);
  return [a, b];
}

const warningsOf = ({ machine }: Application) => machine.lines.filter(({ level }) => level === 'warn');

describe('the tasks of a streams group', () => {
  test('tasks are sent again if a heartbeat that the member had given up has taken the response', () => {
    const app = new Application();
    const [a, b] = [app.join('a'), app.join('b')];
    const noReport = { activeTasks: null, standbyTasks: null, warmupTasks: null };
    for (const thread of [a, b]) {
      thread.send();
      assert.equal(thread.beat(noReport).activeTasks, null);
      app.machine.pass(10_000);
      thread.beat(noReport);
      assert.equal(thread.active.length, 2);
      thread.beat();
    }
    app.machine.pass(10_000);
    assert.equal(b.beat(noReport).activeTasks, null);
  });

  test('an active task moves only after its holder has given it up', () => {
    const app = new Application();
    const [a, b] = [app.join('a'), app.join('b')];
    assert.deepEqual([a.epoch, a.active, b.epoch, b.active], [2, ALL, 3, []]);
    a.beat();
    a.beat({ activeTasks: null, standbyTasks: null, warmupTasks: null });
    b.beat();
    assert.deepEqual([a.epoch, a.active.length, b.active, app.describe().groupState], [2, 2, [], 'Reconciling']);
    const { activeTasks } = app.describe().members[0]!.assignment;
    assert.equal(activeTasks.flatMap(({ partitions }) => partitions).length, 4, 'it has them until it gives them up');
    app.settle(a, b);
    assert.deepEqual([...a.active, ...b.active].sort(), ALL);
  });

  test('a member whose unconfirmed tasks must move gets one error, after which a client lists them', () => {
    const app = new Application();
    const a = app.join('a');
    const beatSilently = () => a.send({ activeTasks: null, standbyTasks: null, warmupTasks: null }).errorCode;
    assert.equal(beatSilently(), ErrorCode.NONE);
    const b = app.join('b');
    assert.deepEqual([beatSilently(), beatSilently()], [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, ErrorCode.NONE]);
    a.beat(NO_TASKS);
    b.beat();
    assert.deepEqual([a.active, b.active], [ALL, []]);
    app.settle(a, b);
    assert.equal(b.active.length, 2);
  });

  test('the batch of a new member has its current assignment, even if the join takes several', () => {
    const app = new Application();
    const { log } = app.machine;
    log.batchBytesMax = 340;
    app.join('a');
    const batches = log.batches.map(({ bytes }) => recordsOf(bytes).map(({ key }) => key[1]));
    assert.ok(batches.length > 1);
    assert.ok(
      batches.find((kinds) => kinds.includes(STREAMS_KINDS.member.number))!.includes(STREAMS_KINDS.current.number),
    );
  });

  test('a heartbeat that changes nothing writes nothing and repeats nothing', () => {
    const app = new Application();
    const clientTags = [
      { key: 'zone', value: 'x' },
      { key: 'hall', value: 'y' },
    ];
    const [a] = twoThreads(app, { clientTags, userEndpoint: { host: 'a', port: 1 } });
    const { endOffset } = app.machine.log;
    const { activeTasks, partitionsByUserEndpoint, status } = a.beat({ clientTags: clientTags.toReversed() });
    assert.deepEqual(
      [activeTasks, partitionsByUserEndpoint, status, app.machine.log.endOffset],
      [null, null, [], endOffset],
    );
  });

  test('a member gets its tasks although every other response is lost', () => {
    const app = new Application();
    const [a, b] = [app.join('a'), app.join('b')];
    const beatTwice = (thread: Thread): number => {
      thread.send();
      thread.beat();
      return thread.active.length;
    };
    assert.deepEqual([a, a, b].map(beatTwice), [2, 2, 2]);
    a.beat({ memberEpoch: -1 });
    assert.equal(beatTwice(b), 4);
  });

  test('the standby tasks of a killed process take over after its session, and it is fenced (I8)', () => {
    const app = new Application({ standbyReplicas: 1 });
    const [a, b] = twoThreads(app);
    assert.deepEqual([a.standby, b.standby], [b.active, a.active]);
    app.machine.pass(44_000);
    assert.equal(b.beat().activeTasks, null);
    app.machine.pass(2000);
    app.settle(b);
    assert.deepEqual([b.active, b.standby], [ALL, []]);
    assert.equal(a.send().errorCode, ErrorCode.UNKNOWN_MEMBER_ID);
    const commit = app.machine.commitInTransaction({ 0: 1 }, { memberId: 'a', generationIdOrMemberEpoch: a.epoch });
    assert.deepEqual(commit.read(), [ErrorCode.UNKNOWN_MEMBER_ID]);
  });

  test('a thread waits for a task that another thread of its process has as a standby', () => {
    const app = new Application({ standbyReplicas: 1 });
    const [a, b] = twoThreads(app);
    a.beat({ memberEpoch: -1 });
    const c = app.join('c', { processId: 'b' });
    assert.deepEqual(c.active, []);
    app.settle(c, b);
    assert.equal(c.active.length, 2);
  });

  test('a change of the number of standby replicas takes effect', () => {
    const app = new Application();
    const [a, b] = twoThreads(app);
    app.configure({ standbyReplicas: 1 });
    app.settle(a, b);
    assert.deepEqual([a.epoch, a.standby], [4, b.active]);
  });

  test('an older epoch commits for active tasks, but not for standby tasks', () => {
    const app = new Application({ standbyReplicas: 1 });
    const [a] = twoThreads(app);
    const commit = (partition: number) =>
      app.machine.commitInTransaction({ [partition]: 1 }, { memberId: 'a', generationIdOrMemberEpoch: 2 }).read();
    app.restartBroker();
    assert.deepEqual(commit(a.tasks.activeTasks[0]!.partitions[0]!), [ErrorCode.NONE]);
    assert.deepEqual(commit(a.tasks.standbyTasks[0]!.partitions[0]!), [ErrorCode.ILLEGAL_GENERATION]);
  });

  test('a fenced member that joins again gets all its tasks', () => {
    const app = new Application();
    const [a] = twoThreads(app);
    assert.equal(a.send({ memberEpoch: 9 }).errorCode, ErrorCode.FENCED_MEMBER_EPOCH);
    assert.deepEqual(app.join('a').active, a.active);
  });

  test('members that start together get the tasks whose state they have', () => {
    const app = new Application({ initialDelayMs: 3000 });
    const stateOf = (...partitions: number[]): Fields => ({
      taskOffsets: partitions.map((partition) => ({ subtopologyId: '0', partition, offset: 5n })),
    });
    const [a, b] = [app.join('a', stateOf(1, 2, 99, -1)), app.join('b', stateOf(3, 0))];
    assert.deepEqual([a.statuses(), a.active], [[StatusCode.ASSIGNMENT_DELAYED], []]);
    app.machine.pass(3000);
    app.settle(a, b);
    assert.deepEqual([a.statuses(), a.active, b.active], [[], ['0_1', '0_2'], ['0_0', '0_3']]);
  });

  test('only a member without tasks is told that the next assignment is delayed', () => {
    const app = new Application({ assignmentIntervalMs: 1000 });
    const [a, b] = [app.join('a'), app.join('b')];
    assert.deepEqual([a.statuses(), a.active, b.statuses()], [[], ALL, [StatusCode.ASSIGNMENT_DELAYED]]);
  });

  test('a static member restarts without a rebalance, unless it comes from another process', () => {
    const app = new Application();
    const identity = { instanceId: 'one', processId: 'p' };
    const [a] = twoThreads(app, identity);
    assert.equal(app.errorOf({ memberId: 'c', ...identity }), ErrorCode.UNRELEASED_INSTANCE_ID);
    a.beat({ memberEpoch: -2 });
    const c = app.join('c', identity);
    assert.deepEqual([c.active, c.epoch], [a.active, 3]);
    c.beat({ memberEpoch: -2 });
    assert.equal(app.join('d', { instanceId: 'one' }).epoch, 4);
  });

  test('a static member that restarts without its rack, its endpoint and its tags has none', () => {
    const app = new Application();
    const placement = {
      rackId: 'west',
      userEndpoint: { host: 'a', port: 1 },
      clientTags: [{ key: 'zone', value: 'x' }],
    };
    app.join('a', { instanceId: 'one', ...placement }).beat({ memberEpoch: -2 });
    app.join('b', { instanceId: 'one' });
    const { rackId, userEndpoint, clientTags } = app.describe().members[0]!;
    assert.deepEqual([rackId, userEndpoint, clientTags], [null, null, []]);
  });
});

describe('the topics of a streams group', () => {
  test('it waits for its source topic, then for its internal topics', () => {
    const app = new Application();
    const configs = [{ key: 'cleanup.policy', value: 'compact' }];
    app.topology = topologyOf(
      { sourceTopics: ['words'], repartitionSinkTopics: ['by-word'] },
      {
        repartitionSourceTopics: [internal('by-word')],
        stateChangelogTopics: [{ ...internal('counts'), replicationFactor: 3, topicConfigs: configs }],
      },
    );
    const a = app.join('a');
    assert.deepEqual([a.statuses(), app.describe().groupState], [[StatusCode.MISSING_SOURCE_TOPICS], 'NotReady']);
    app.machine.addTopic('words', 2);
    assert.deepEqual([a.statuses(), a.active], [[StatusCode.MISSING_INTERNAL_TOPICS], []]);
    assert.match(a.beat().status![0]!.statusDetail, /waits for its internal topics/);
    assert.deepEqual(
      [...app.machine.cluster.wanted.values()],
      [
        { name: 'by-word', partitionCount: 2, replicationFactor: -1, configs: [] },
        { name: 'counts', partitionCount: 2, replicationFactor: 3, configs },
      ],
    );
    for (const name of ['by-word', 'counts']) app.machine.addTopic(name, 2);
    assert.deepEqual([a.statuses(), a.active], [[], ['0_0', '0_1', '1_0', '1_1']]);
    assert.deepEqual(app.describe().topology!.subtopologies![1]!.repartitionSourceTopics, [internal('by-word', 2)]);
    assert.equal(warningsOf(app).length, 1);
  });

  test('the log warns when the inputs of a subtopology differ in partitions', () => {
    const app = new Application();
    app.topology = topologyOf({ sourceTopics: ['small', 'large'] });
    for (const name of ['small', 'large']) app.machine.addTopic(name, 2);
    const a = app.join('a');
    assert.equal(warningsOf(app).length, 0);
    app.machine.addTopic('large', 4);
    app.settle(a);
    assert.deepEqual(
      [a.active, warningsOf(app).map(({ fields }) => fields['partitions'])],
      [ALL, ['large has 4, small has 2']],
    );
  });

  test('the log warns when an internal topic is deleted while the application runs, but not after a reset', () => {
    const app = new Application();
    app.join('a').beat({ memberEpoch: -1 });
    app.machine.deleteTopics('changelog');
    const b = app.join('b');
    b.beat();
    app.machine.addTopic('changelog', 4);
    app.settle(b);
    assert.deepEqual([b.active, warningsOf(app)], [ALL, []]);
    app.machine.deleteTopics('changelog');
    b.beat();
    assert.deepEqual(
      warningsOf(app).map(({ fields }) => fields['topics']),
      ['changelog'],
    );
  });

  test('the log also warns if the internal topic exists again at the next heartbeat', () => {
    const app = new Application();
    const a = app.join('a');
    app.settle(a);
    app.machine.deleteTopics('changelog');
    app.describe();
    app.machine.addTopic('changelog', 4);
    a.beat();
    assert.deepEqual(
      warningsOf(app).map(({ fields }) => fields['topics']),
      ['changelog'],
    );
  });

  test('the status and the log say why a topic cannot be created', () => {
    const app = new Application();
    app.machine.deleteTopics('changelog');
    app.machine.cluster.creationProblems.set('changelog', 'not allowed');
    const statusDetail = 'Internal topics cannot be created: changelog (not allowed).';
    assert.deepEqual(app.join('a').beat().status, [{ statusCode: StatusCode.MISSING_INTERNAL_TOPICS, statusDetail }]);
    assert.deepEqual(
      warningsOf(app).map(({ fields }) => fields['why']),
      [statusDetail],
    );
  });

  test('its tasks follow the source topic, and no other', () => {
    const app = new Application();
    app.topology = topologyOf({ sourceTopics: [TOPIC] });
    const a = app.join('a', { userEndpoint: { host: 'a', port: 1 } });
    app.machine.addTopic('other');
    assert.equal(a.beat().memberEpoch, 2);
    for (const count of [6, 2]) {
      app.machine.addTopic(TOPIC, count);
      app.settle(a);
      assert.equal(a.active.length, count);
    }
    app.machine.deleteTopics(TOPIC);
    assert.deepEqual([a.statuses(), a.active], [[StatusCode.MISSING_SOURCE_TOPICS], []]);
  });

  test('its topology cannot change, but may come in another order', () => {
    const app = new Application();
    app.topology = topologyOf({ sourceTopics: [TOPIC] }, { sourceTopics: ['changelog'] });
    app.join('a');
    app.restartBroker();
    const { subtopologies } = app.topology;
    const join = (topology: typeof app.topology): number => app.errorOf({ memberId: 'b', topology });
    assert.equal(join({ epoch: 1, subtopologies }), ErrorCode.INVALID_REQUEST);
    assert.equal(join(topologyOf({ sourceTopics: [TOPIC] })), ErrorCode.INVALID_REQUEST);
    assert.equal(join(topologyOf({ sourceTopics: [TOPIC] }, { sourceTopics: ['x'] })), ErrorCode.INVALID_REQUEST);
    assert.equal(join({ epoch: 0, subtopologies: subtopologies.toReversed() }), ErrorCode.NONE);
  });

  test('its joins and their topics may come in another order, but must be the same', () => {
    const joining = (...joins: number[][]) =>
      topologyOf({
        sourceTopics: ['a', 'b', 'c', 'd'],
        copartitionGroups: joins.flatMap((topics) => joinOf(topics).copartitionGroups!),
      });
    const app = new Application();
    app.topology = joining([1, 0], [2, 3]);
    app.join('a');
    app.restartBroker();
    assert.equal(app.errorOf({ memberId: 'b', topology: joining([0, 2], [1, 3]) }), ErrorCode.INVALID_REQUEST);
    assert.equal(app.errorOf({ memberId: 'b', topology: joining([3, 2], [0, 1]) }), ErrorCode.NONE);
  });

  test('a detour by the classic protocol replaces the topology and keeps the offsets', () => {
    const app = new Application();
    app.join('a').beat({ memberEpoch: -1 });
    app.machine.commit({ 0: 7 });
    app.topology = topologyOf({ sourceTopics: [TOPIC] });
    assert.match(app.send({}).answer!.errorMessage!, /group.protocol=classic/);
    app.machine.leave(app.machine.oneMember());
    assert.deepEqual([app.join('a').active, app.machine.fetched()], [ALL, { [`${TOPIC}-0`]: 7 }]);
  });

  test('a member with an older topology is told so, if it may see the topics of the newer one', () => {
    const app = new Application();
    app.join('a', { topology: { ...app.topology, epoch: 1 } });
    app.topology = topologyOf({ sourceTopics: [TOPIC] });
    assert.deepEqual(app.join('b').statuses(), [StatusCode.STALE_TOPOLOGY]);
    app.machine.cluster.hidden.add('changelog');
    assert.equal(app.errorOf({ memberId: 'c' }), ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  });

  test('the offsets of a source topic can be deleted only while it has no members', () => {
    const app = new Application();
    const a = app.join('a');
    const deletion = (): number => app.machine.deleteOffsets([0]).answer!.topics[0]!.partitions[0]!.errorCode;
    assert.equal(deletion(), ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC);
    a.beat({ memberEpoch: -1 });
    assert.equal(deletion(), ErrorCode.NONE);
  });
});

describe('what the members of a streams group tell each other', () => {
  test('an endpoint has the existing partitions of all its threads, until they leave', () => {
    const app = new Application({ standbyReplicas: 1 });
    app.machine.addTopic('small', 1);
    app.topology = topologyOf({ sourceTopics: ['small', TOPIC], stateChangelogTopics: [internal('changelog')] });
    const process = { processId: 'p', userEndpoint: { host: 'p', port: 80 } };
    const [a, b] = twoThreads(app, process, process);
    const c = app.join('c');
    app.settle(a, b, c);
    const inputsOf = (tasks: string[]): string[] =>
      tasks
        .map((task) => task.replace('0_', TOPIC))
        .concat(tasks.includes('0_0') ? ['small0'] : [])
        .sort();
    const told = c.endpoints!.map(({ activePartitions, standbyPartitions }) =>
      [activePartitions, standbyPartitions].map((list) =>
        list.flatMap(({ topic, partitions }) => partitions.map((one) => topic + one)).sort(),
      ),
    );
    assert.deepEqual(told, [[inputsOf([...a.active, ...b.active]), inputsOf(c.active)]]);
    a.beat({ memberEpoch: -1 });
    assert.equal(c.beat().partitionsByUserEndpoint?.length, 1);
    b.beat({ memberEpoch: -1 });
    assert.deepEqual(c.beat().partitionsByUserEndpoint, []);
  });

  test('the endpoints of a large group are listed anew once a second', () => {
    const app = new Application();
    for (const name of [TOPIC, 'changelog']) app.machine.addTopic(name, 1000);
    const [a, b] = twoThreads(app, { userEndpoint: { host: 'a', port: 1 } }, { userEndpoint: { host: 'b', port: 1 } });
    const shares = (): number[] => b.endpoints!.map(({ activePartitions }) => activePartitions[0]!.partitions.length);
    a.beat({ memberEpoch: -1 });
    app.settle(b);
    assert.deepEqual(shares(), [500, 500]);
    app.machine.pass(1000);
    b.beat();
    assert.deepEqual(shares(), [1000]);
  });

  test('a request to shut down reaches all members, until the group is empty', () => {
    const app = new Application();
    const [a, b] = twoThreads(app);
    a.beat({ memberEpoch: -1, shutdownApplication: true });
    for (const thread of [b, app.join('c')]) {
      assert.deepEqual(thread.statuses(), [StatusCode.SHUTDOWN_APPLICATION]);
      thread.beat({ memberEpoch: -1, shutdownApplication: true });
    }
    assert.deepEqual([app.join('d').statuses(), warningsOf(app).length], [[], 1]);
  });

  test('a request to shut down comes before a problem with the topics', () => {
    const app = new Application();
    const [a, b] = twoThreads(app);
    app.machine.deleteTopics(TOPIC);
    a.beat({ shutdownApplication: true });
    assert.deepEqual(b.statuses(), [StatusCode.SHUTDOWN_APPLICATION, StatusCode.MISSING_SOURCE_TOPICS]);
  });

  test('static members can start again after all have shut down', () => {
    const app = new Application();
    const [a, b] = twoThreads(app, { instanceId: 'one' }, { instanceId: 'two' });
    a.beat({ shutdownApplication: true });
    a.beat({ memberEpoch: -2 });
    assert.deepEqual(b.statuses(), [StatusCode.SHUTDOWN_APPLICATION]);
    b.beat({ memberEpoch: -2 });
    assert.deepEqual(app.join('c', { instanceId: 'one' }).statuses(), []);
  });

  test('reported offsets are described, even the largest', () => {
    const app = new Application();
    const a = app.join('a');
    const at = (offset: bigint) => [{ subtopologyId: '0', partition: 1, offset }];
    a.beat({ taskOffsets: at(1n), taskEndOffsets: at(2n ** 63n - 1n) });
    a.beat({ taskOffsets: at(2n) });
    const { taskOffsets, taskEndOffsets } = app.describe().members[0]!;
    assert.deepEqual([taskOffsets, taskEndOffsets], [at(2n), at(2n ** 63n - 1n)]);
  });

  test('an unlimited recovery lag stays positive', () => {
    assert.equal(
      new Application({ acceptableRecoveryLag: 2 ** 63 }).send({}).answer!.acceptableRecoveryLag,
      Number.MAX_SAFE_INTEGER,
    );
  });

  test('missing tags are reported from version 1 on', () => {
    const app = new Application({ rackAwareTags: ['zone'] });
    assert.deepEqual(app.join('a').statuses(), [StatusCode.MISSING_CLIENT_TAGS]);
    assert.deepEqual(app.send({}, 0).answer!.status, []);
    assert.deepEqual(app.join('a', { clientTags: [{ key: 'zone', value: 'x' }] }).statuses(), []);
  });
});

describe('the records and the memory of a streams group', () => {
  test('another coordinator goes on after each heartbeat of a rebalance', () => {
    const app = new Application({ standbyReplicas: 1 });
    const threads = [...twoThreads(app), app.join('c', { rackId: 'r', userEndpoint: { host: 'c', port: 65_535 } })];
    for (const thread of [...threads, ...threads, ...threads]) {
      thread.beat();
      const before = app.describe();
      app.restartBroker();
      assert.deepEqual(app.describe(), before);
    }
    assert.deepEqual([app.describe().groupState, app.describe().groupEpoch], ['Stable', 4]);
  });

  test('a join that the log rejects leaves no topology behind', () => {
    const app = new Application();
    app.machine.holdsAppends = true;
    const asked = app.send({ topology: topologyOf({ sourceTopics: ['changelog'] }) });
    app.machine.log.refuseNext(ErrorCode.NOT_ENOUGH_REPLICAS);
    app.machine.holdsAppends = false;
    app.machine.turn();
    assert.equal(asked.answer!.errorCode, ErrorCode.COORDINATOR_NOT_AVAILABLE);
    assert.deepEqual(app.join('a').active, ALL);
  });

  test('a group is stored in one batch with its topology, or not at all', () => {
    for (let bytes = 100; bytes < 400; bytes += 20) {
      const app = new Application();
      const { log } = app.machine;
      log.batchBytesMax = bytes;
      app.send({});
      const first = log.batches[0];
      assert.ok(first === undefined || recordsOf(first.bytes).some(({ key }) => key[1] === TOPOLOGY.number));
    }
  });

  test('a member that joins again brings back a topology that the log has lost', () => {
    const app = new Application();
    const a = app.join('a');
    const { log } = app.machine;
    const { key } = recordsOf(log.batches[0]!.bytes).find((record) => record.key[1] === TOPOLOGY.number)!;
    log.store(batchOf([{ key, value: null }]));
    app.restartBroker();
    assert.equal(a.send().errorCode, ErrorCode.UNKNOWN_MEMBER_ID);
    app.settle(app.join('a'));
  });

  test('a deleted group has a tombstone for each of its records', () => {
    const app = new Application();
    for (const thread of twoThreads(app)) thread.beat({ memberEpoch: -1 });
    app.machine.deleteGroup();
    const records = app.machine.log.batches.flatMap(({ bytes }) => recordsOf(bytes));
    const newest = new Map(records.map(({ key, value }) => [key.join(), value]));
    assert.deepEqual(new Set(newest.values()), new Set([null]));
    app.restartBroker();
    assert.equal(app.describe().errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
  });

  test('a topology must fit into the memory of groups', () => {
    const app = new Application({}, { bytesMax: 100_000 });
    const topology = topologyOf({ sourceTopics: Array.from({ length: 1000 }, (_, at) => `t${at}`) });
    assert.equal(app.errorOf({ topology }), ErrorCode.GROUP_MAX_SIZE_REACHED);
    assert.equal(app.describe().errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
    assert.deepEqual(app.join('a').active, ALL);
  });

  test('reported offsets are kept while there is memory, and go with their member', () => {
    const app = new Application({}, { bytesMax: 100_000 });
    const taskOffsets = Array.from({ length: 200 }, (_, partition) => ({ subtopologyId: '0', partition, offset: 1n }));
    const [a, b] = twoThreads(app, { taskOffsets }, { taskOffsets });
    const kept = (): number[] => app.describe().members.map((member) => member.taskOffsets.length);
    assert.deepEqual(kept(), [200, 0]);
    a.beat({ memberEpoch: -1 });
    b.beat();
    assert.deepEqual(kept(), [200]);
    b.beat({ taskOffsets: taskOffsets.slice(1) });
    assert.deepEqual(kept(), [199]);
  });
});

describe('an invalid heartbeat of a streams group writes nothing', () => {
  const long = 'x'.repeat(11_000);
  const tag = { key: 'zone', value: '' };
  const running = (subtopologyId: string, ...partitions: number[]): Fields => ({
    ...NO_TASKS,
    memberEpoch: 2,
    activeTasks: [{ subtopologyId, partitions }],
  });
  const cases: Record<string, Fields> = {
    'no member id': { memberId: '' },
    'a blank rack': { rackId: ' ' },
    'a long member id': { memberId: long, processId: 'p' },
    'a long host': { userEndpoint: { host: 'x'.repeat(256), port: 1 } },
    'tags that are long together': { clientTags: ['a', 'b'].map((key) => ({ key, value: 'x'.repeat(1000) })) },
    'a tag twice': { clientTags: [tag, tag] },
    'too many tags': { clientTags: Array.from({ length: 101 }, (_, at) => ({ ...tag, key: String(at) })) },
    'a long id in an offset': { taskEndOffsets: [{ subtopologyId: 'x'.repeat(250), partition: 0, offset: 0n }] },
    'too many offsets': {
      taskOffsets: Array.from({ length: 50_001 }, () => ({ subtopologyId: '0', partition: 0, offset: 0n })),
    },
    'a join without a timeout': { rebalanceTimeoutMs: -1 },
    'a join without a topology': { topology: null },
    'a join with tasks': { ...running('0', 0), memberEpoch: 0 },
    'a pattern': { groupId: 'other', topology: topologyOf({ sourceTopicRegex: ['.*'] }) },
    'an unknown epoch': { memberEpoch: -3 },
    'a pause of a dynamic member': { memberEpoch: -2 },
    'only one list of tasks': { memberEpoch: 2, activeTasks: [] },
    'a late topology': { memberEpoch: 2, topology: new Application().topology },
    'an unknown subtopology': running('1'),
    'an unknown task': running('0', 4),
    'a negative task': running('0', -1),
  };
  for (const [name, fields] of Object.entries(cases)) {
    test(name, () => {
      const app = new Application();
      app.join('a');
      const { endOffset } = app.machine.log;
      assert.deepEqual([app.errorOf(fields), app.machine.log.endOffset], [ErrorCode.INVALID_REQUEST, endOffset]);
    });
  }
});

test('a description tells an empty group id from an unknown one', () => {
  const app = new Application();
  assert.equal(app.describe('').errorCode, ErrorCode.INVALID_GROUP_ID);
  assert.equal(app.describe('unknown').errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
});
