import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { AskedState } from '../../../../src/control/seeds/members/asked_state.ts';
import { Decommissioning, type AskControl } from '../../../../src/control/seeds/members/decommissioning.ts';
import { OwnDecommissioning } from '../../../../src/control/seeds/members/own_decommissioning.ts';
import type { Uuid } from '../../../../src/base/uuid.ts';
import { METADATA_VERSION, METADATA_VERSION_MAX } from '../../../../src/metadata/features.ts';
import { metadataRecord } from '../../../../src/metadata/metadata_record.ts';
import { featureLevelRecord } from '../../../../src/protocol/schema/metadata/feature_level_record.ts';
import { partitionChangeRecord } from '../../../../src/protocol/schema/metadata/partition_change_record.ts';
import { apiName } from '../../../../src/protocol/api_keys.ts';
import { MemberState } from '../../../../src/protocol/schema/millrace/20003_topology_update.ts';
import type { DescribeMembersResponse } from '../../../../src/protocol/schema/millrace/20004_describe_members.ts';
import { formerMemberRecord } from '../../../../src/protocol/schema/millrace/records/former_member_record.ts';
import { memberRecord } from '../../../../src/protocol/schema/millrace/records/member_record.ts';
import { resolveNode } from '../../../config/sources.ts';
import { apply, directory, member } from '../../../seeds/members/membership_fixture.ts';
import * as metadataFixture from '../../../metadata/metadata_fixture.ts';
import { ModelMembers } from '../../model_members.ts';

const { topicId } = metadataFixture;

/** Node 1 leads. The metadata has topic `t`, whose only replica is on broker 2, and a vote of node 2. */
function leavingNode(leader = 2, replicas = [2]) {
  const { image, columns } = metadataFixture.imageWithColumns();
  const records = [
    metadataRecord(featureLevelRecord, 0, { name: METADATA_VERSION, featureLevel: METADATA_VERSION_MAX }),
    metadataFixture.topic('t', topicId(1)),
    metadataFixture.partition(topicId(1), 0, 0, replicas, topicId(9), { leader }),
  ];
  metadataFixture.apply(image, new metadataFixture.NotedChanges(), ...records);
  const registration = {
    isMigratingZkBroker: false,
    brokerEpoch: 1,
    endPoints: [],
    features: [],
    rack: null,
    inControlledShutdown: false,
    logDirs: [topicId(9)],
  };
  const register = (brokerId: number, fenced = false, cordonedLogDirs: Uuid[] | null = null): void =>
    image.cluster.registerBroker({
      ...registration,
      brokerId,
      incarnationId: topicId(brokerId),
      fenced,
      cordonedLogDirs,
    });
  register(1);
  register(2);
  const group = new ModelMembers();
  const leaving = member(2, { state: MemberState.LEAVING });
  apply(group.image, [metadataRecord(memberRecord, 0, member(1)), metadataRecord(memberRecord, 0, leaving)]);
  const asked: string[] = [];
  const world = { isRunning: true, committedVoters: [{ id: 2 }], nowMs: 0, kraftVersion: 1, leaderId: 5 };
  const ask: AskControl = (api, _, answered) => {
    asked.push(apiName(api.request.apiKey!));
    answered();
  };
  const stalls = new Map<string, object>();
  const decommissioning = new Decommissioning({
    log: { warn: () => {} },
    stalls: { report: (key, _, fields) => void stalls.set(key, fields!), clear: (key) => void stalls.delete(key) },
    config: resolveNode(''),
    metadata: {
      image,
      get kraftVersion() {
        return world.kraftVersion;
      },
      get leadership() {
        return { leaderId: world.leaderId } as never;
      },
      get committedVoters() {
        return world.committedVoters as never;
      },
    },
    columns,
    group,
    ask,
    link: { isRunning: (_, answered) => answered(world.isRunning) },
  });
  /** Returns what the next step has asked, and the state of the node after it. */
  const step = (): [string[], MemberState | undefined] => {
    decommissioning.tick((world.nowMs += 1000));
    return [asked.splice(0), group.image.nodes.get(2)?.state];
  };
  return { image, group, world, decommissioning, step, register, registration, stalls };
}

suite('a node that leaves', () => {
  test('gives away its partitions and votes, stops, and is forgotten', () => {
    const { image, group, world, decommissioning, step, register } = leavingNode();
    assert.match(decommissioning.describe(group.image.nodes.get(2)!)!, /1 partition has to move; 1 quorum has/);
    assert.deepEqual(step(), [['AlterPartitionReassignments'], MemberState.LEAVING]);
    image.removeTopic(image.topicByName('t')!);
    assert.deepEqual(step(), [[], MemberState.LEAVING]);
    world.committedVoters = [];
    assert.deepEqual(step(), [[], MemberState.LEAVING], 'it can still get replicas of new topics');
    register(2, false, [topicId(9)]);
    assert.deepEqual(step(), [[], MemberState.LEFT]);
    assert.deepEqual(step(), [[], MemberState.LEFT]);
    register(2, true);
    assert.deepEqual(step(), [[], MemberState.LEFT]);
    world.isRunning = false;
    world.committedVoters = [{ id: 2 }];
    assert.deepEqual(step(), [[], MemberState.LEFT], 'it has become a voter in the last moment');
    world.committedVoters = [];
    assert.deepEqual(step(), [['UnregisterBroker'], MemberState.LEFT]);
    image.cluster.unregisterBroker(2);
    assert.deepEqual(step(), [[], undefined]);
    assert.deepEqual([...group.image.formerNodes], [[2, directory(2)]]);
  });

  test('waits for the operator if it has the last copy, who gives up only what was named to this leader', () => {
    const { group, decommissioning, step, register, stalls } = leavingNode(-1);
    register(2, true);
    assert.match(decommissioning.begun(2, false)!, /no leader for t-0, .*leave --node 2 --accept-data-loss/);
    assert.deepEqual(step(), [[], MemberState.LEAVING]);
    assert.deepEqual([...stalls], [['leave 2 last copy', { node: 2, partitions: 1, first: 't-0' }]]);
    assert.equal(decommissioning.begun(2, true), 'The records of t-0 that only this node has are given up.');
    assert.deepEqual([step()[0], stalls.size], [['AlterPartitionReassignments'], 0]);
    group.leadership = { leaderId: 3, isLeader: false };
    step();
    group.leadership = { leaderId: 1, isLeader: true };
    assert.deepEqual([step()[0], stalls.size], [[], 1]);
    apply(group.image, [metadataRecord(memberRecord, 0, member(2))]);
    assert.deepEqual([step()[0], stalls.size], [[], 0], 'the node stays after all');
  });

  test('asks the operator again if the partition has had a leader since', () => {
    const { image, decommissioning, step, register, stalls } = leavingNode(-1);
    register(2, true);
    decommissioning.begun(2, true);
    for (const leader of [2, -1]) {
      const change = metadataRecord(partitionChangeRecord, 0, { topicId: topicId(1), partitionId: 0, leader });
      metadataFixture.apply(image, new metadataFixture.NotedChanges(), change);
    }
    assert.deepEqual([step()[0], [...stalls.keys()]], [[], ['leave 2 last copy']]);
  });

  test('waits for an older controller or broker if the election has a choice', () => {
    const { image, world, decommissioning, step, register, registration, stalls } = leavingNode(-1, [2, 1, 3]);
    const older = { ...registration, incarnationId: 'AAAAAAAAQACAAAAAAAAAAA' as Uuid };
    register(2, true);
    image.cluster.registerBroker({ ...older, brokerId: 3, fenced: false, cordonedLogDirs: null });
    assert.match(decommissioning.begun(2, true)!, /upgrade node 3/);
    assert.deepEqual(step()[0], []);
    register(3);
    image.cluster.registerController({ ...older, controllerId: 4, zkMigrationReady: false });
    world.committedVoters = [{ id: 4 }];
    assert.deepEqual([step()[0], [...stalls.keys()]], [[], ['leave 2 older node']]);
    image.cluster.registerController({ ...older, controllerId: 2, zkMigrationReady: false });
    world.committedVoters = [{ id: 1 }, { id: 2 }];
    assert.deepEqual(step()[0], ['ElectLeaders'], 'the leaving voter is down');
    register(2);
    assert.deepEqual(step()[0], [], 'the leaving voter runs');
    world.committedVoters = [{ id: 1 }];
    assert.deepEqual(step()[0], ['ElectLeaders']);
  });

  test('says what the election of a given-up partition waits for', () => {
    const { decommissioning, register } = leavingNode(-1, [2, 1, 3]);
    register(2, true);
    register(3);
    decommissioning.begun(2, true);
    assert.match(decommissioning.describe(member(2))!, /the election for t-0 waits .* offline/);
  });

  test('names a leader of the metadata that is no member, and so removes no vote', () => {
    const { group, world, decommissioning, step } = leavingNode();
    const leftWith = (directoryId: Uuid): string => {
      world.committedVoters = [2, 5].map((id) => ({ id, directoryId }));
      step();
      return decommissioning.describe(group.image.nodes.get(2)!)!;
    };
    assert.match(leftWith(directory(5)), /is no member: run 'millrace cluster voters remove 5'/);
    apply(group.image, [metadataRecord(memberRecord, 0, member(5))]);
    assert.match(leftWith(directory(5)), /most other voters must run/);
    assert.match(leftWith(directory(6)), /is no member/);
  });

  test('is a stall when it comes no further for a minute', () => {
    const { step, stalls } = leavingNode();
    for (let second = 0; second < 60; second++) step();
    assert.equal(stalls.size, 0);
    step();
    assert.deepEqual([...stalls.keys()], ['leave 2 slow']);
  });

  test('loses the registration that it has made after it was forgotten', () => {
    const { image, group, step, register } = leavingNode();
    image.removeTopic(image.topicByName('t')!);
    apply(group.image, [metadataRecord(formerMemberRecord, 0, { nodeId: 2, directoryId: topicId(9) })]);
    assert.deepEqual(step()[0], []);
    register(2, true);
    assert.deepEqual(step()[0], ['UnregisterBroker']);
  });

  test('is left alone by a node that does not lead', () => {
    const { group, step } = leavingNode();
    group.leadership = { leaderId: 2, isLeader: false };
    assert.deepEqual(step(), [[], MemberState.LEAVING]);
  });

  test('stays while it may be the voter of a metadata log that names none', () => {
    const { image, group, world, decommissioning, step, register } = leavingNode();
    image.removeTopic(image.topicByName('t')!);
    register(2, true);
    Object.assign(world, { kraftVersion: 0, committedVoters: [], leaderId: 2 });
    assert.match(decommissioning.refuse(member(2), group.image)!, /kraft\.version=1/);
    assert.deepEqual(step(), [[], MemberState.LEAVING]);
    assert.match(decommissioning.describe(member(2))!, /kraft\.version=1/);
    world.leaderId = -1;
    assert.deepEqual(step(), [[], MemberState.LEAVING]);
    world.leaderId = 1;
    assert.equal(decommissioning.refuse(member(2), group.image), null);
    assert.deepEqual(step(), [[], MemberState.LEFT]);
  });

  test('stays while controller.quorum.voters names it, also if it does not lead', () => {
    const { image, group, world, decommissioning, step, register } = leavingNode();
    image.removeTopic(image.topicByName('t')!);
    register(2, true);
    Object.assign(world, { kraftVersion: 0, committedVoters: [{ id: 1 }, { id: 2 }, { id: 3 }], leaderId: 1 });
    assert.match(decommissioning.refuse(member(2), group.image) ?? '', /kraft\.version=1/);
    assert.deepEqual(step(), [[], MemberState.LEAVING]);
    assert.match(decommissioning.describe(member(2))!, /kraft\.version=1/);
  });

  test('must not be the last controller, or have replicas that nobody else can take', () => {
    const { group, decommissioning, image } = leavingNode();
    assert.match(decommissioning.refuse(member(1), group.image)!, /only controller/);
    image.cluster.unregisterBroker(1);
    assert.match(decommissioning.refuse(member(2), group.image)!, /t-0 has 1 replicas, and 0 other brokers/);
  });
});

test('a node that is only a broker asks the controllers for its state', () => {
  const responses: (DescribeMembersResponse | null)[] = [null];
  const asked = new AskedState(2, { describeMembers: (answered) => answered(responses.at(-1)!) });
  const nodes = [{ ...member(2, { state: MemberState.LEFT }), progress: null }];
  asked.tick(0);
  assert.equal(asked.state, null);
  responses.push({ nodes: [{ ...nodes[0]!, state: MemberState.ACTIVE }] } as unknown as DescribeMembersResponse);
  asked.tick(100);
  assert.equal(asked.state, MemberState.ACTIVE, 'it soon asks again until it knows its state');
  responses.push({ nodes } as unknown as DescribeMembersResponse);
  asked.tick(101);
  assert.equal(asked.state, MemberState.ACTIVE, 'it does not ask all the time');
  asked.tick(3000);
  assert.equal(asked.state, MemberState.LEFT);
});

test('a broker that was removed while it was down learns that, but not from a controller that knows no members yet', () => {
  const response = { nodes: [], formerNodeIds: [] as number[] };
  const asked = new AskedState(2, { describeMembers: (answered) => answered(response as never) });
  asked.tick(0);
  assert.equal(asked.state, null);
  response.formerNodeIds.push(2);
  asked.tick(100);
  assert.equal(asked.state, MemberState.LEFT);
});

suite('this node, when it leaves', () => {
  function ownDecommissioning(state: MemberState) {
    const group = new ModelMembers();
    apply(group.image, [metadataRecord(memberRecord, 0, member(2, { state }))]);
    const events: string[] = [];
    const disk = {
      exists: () => true,
      rename: (_: string, to: string) => (events.push(to.slice(to.lastIndexOf('/') + 1)), null),
      syncDirectory: () => null,
    };
    const log = { info: () => {}, warn: () => {} };
    const decommissioning = new OwnDecommissioning({
      ports: { disk, log } as never,
      config: { ...resolveNode(''), nodeId: 2 },
      state: () => group.image.stateOf(2),
      stay: () => events.push('stay'),
      stop: () => events.push('stop'),
    });
    return { group, events, decommissioning };
  }

  test('it sets its membership aside and stops, once', () => {
    const { group, events, decommissioning } = ownDecommissioning(MemberState.ACTIVE);
    decommissioning.tick(0);
    apply(group.image, [metadataRecord(memberRecord, 0, member(2, { state: MemberState.LEAVING }))]);
    decommissioning.tick(1);
    assert.deepEqual([events, decommissioning.isDecommissioning], [[], true]);
    apply(group.image, [metadataRecord(memberRecord, 0, member(2, { state: MemberState.LEFT }))]);
    decommissioning.tick(2);
    decommissioning.tick(3);
    assert.deepEqual(events, ['millrace-membership.json.left', 'stop']);
  });

  test('it stays if it was started again while it was leaving', () => {
    const { group, events, decommissioning } = ownDecommissioning(MemberState.LEAVING);
    decommissioning.tick(0);
    assert.deepEqual(events, ['stay']);
    apply(group.image, [metadataRecord(memberRecord, 0, member(2))]);
    decommissioning.tick(10_000);
    apply(group.image, [metadataRecord(memberRecord, 0, member(2, { state: MemberState.LEAVING }))]);
    decommissioning.tick(20_000);
    assert.deepEqual(events, ['stay']);
  });

  test('it also stops if the cluster has forgotten it while it was away', () => {
    const { group, events, decommissioning } = ownDecommissioning(MemberState.LEFT);
    apply(group.image, [metadataRecord(formerMemberRecord, 0, { nodeId: 2, directoryId: directory(2) })]);
    decommissioning.tick(0);
    assert.equal(events.at(-1), 'stop');
  });
});
