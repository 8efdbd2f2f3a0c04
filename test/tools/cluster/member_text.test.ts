import { doesNotMatch, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { isSettled, membersText } from '../../../src/tools/cluster/member_text.ts';
import { timeText } from '../../../src/tools/common/text_table.ts';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { MemberState } from '../../../src/protocol/schema/millrace/20003_topology_update.ts';
import {
  Liveness,
  type DescribeMembersResponse,
} from '../../../src/protocol/schema/millrace/20004_describe_members.ts';

const nowMs = Date.UTC(2026, 1, 1, 12);
const time = timeText(nowMs);

const node = (nodeId: number, state: MemberState, progress: string | null) => ({
  nodeId,
  directoryId: ZERO_UUID,
  state,
  address: { host: `node${nodeId}`, port: 9093 },
  isController: true,
  isBroker: nodeId !== 2,
  joinedMs: nowMs,
  progress,
  liveness: Liveness.ALIVE,
});

const members: DescribeMembersResponse = {
  errorCode: 0,
  errorMessage: null,
  ownState: 'Ready',
  ownDetail: null,
  clusterId: 'abc',
  topologyVersion: 7,
  leaderId: 1,
  nodes: [node(1, MemberState.ACTIVE, null), node(2, MemberState.LEAVING, '3 partitions')],
  formerNodeIds: [],
  otherNodes: [],
  groups: [{ topicName: '__cluster_metadata', partition: 0, leaderId: 2, voters: [1, 2] }],
};

test('the nodes of a cluster are a table, and one that is leaving makes the cluster unsettled', () => {
  equal(
    membersText(members),
    `Cluster abc has 2 nodes. Node 1 decides about them.
The node that was asked is Ready. The topology has version 7.

  node  state    roles               address     joined               left to do
     1  active   broker, controller  node1:9093  ${time}
     2  leaving  controller          node2:9093  ${time}  3 partitions

  quorum                leader  voters
  __cluster_metadata-0  2       1, 2
`,
  );
  equal(isSettled(members), false);
  equal(isSettled({ ...members, nodes: [members.nodes[0]!] }), true);
  equal(isSettled({ ...members, nodes: [node(1, MemberState.ACTIVE, 'it does not answer')] }), false);
});

test('a dead node is shown as dead, and makes the cluster unsettled, as does a missing leader', () => {
  const nodes = members.nodes.map((one) => ({ ...one, liveness: Liveness.DEAD }));
  const text = membersText({ ...members, nodes });
  match(text, /^ +1 +dead .* start it again, or remove it with 'millrace leave --node 1'$/m);
  match(text, /^If a topic has more replicas than brokers would remain, let a new broker join/m);
  match(text, /^ +2 +leaving, dead .* 3 partitions$/m);
  equal(isSettled({ ...members, nodes: [nodes[0]!] }), false);
  equal(isSettled({ ...members, leaderId: -1, nodes: [members.nodes[0]!] }), false);
});

test('only a node that is surely dead is to be removed, and only while there is a leader', () => {
  const textOf = (liveness: number, leaderId: number): string => {
    const missing = [node(2, MemberState.ACTIVE, null), node(3, MemberState.LOST, 'node 4 runs there')];
    return membersText({
      ...members,
      leaderId,
      nodes: [members.nodes[0]!, ...missing.map((one) => ({ ...one, liveness }))],
    });
  };
  match(textOf(Liveness.DEAD, 1), /^ +3 +lost .* node 4 runs there; remove it with 'millrace leave --node 3'$/m);
  doesNotMatch(textOf(Liveness.DEAD, -1), /millrace leave/);
  doesNotMatch(textOf(Liveness.UNKNOWN, 1), /millrace leave|dead/);
  match(textOf(Liveness.UNKNOWN, 1), /^ +2 +unknown /m);
  match(membersText({ ...members, nodes: [{ ...members.nodes[0]!, liveness: Liveness.UNKNOWN }] }), /^ +1 +active /m);
});

test('a node that belongs to no cluster says what it waits for', () => {
  const waiting = { ...members, clusterId: null, ownState: 'Starting', ownDetail: 'Waits for a:9093' };
  equal(membersText(waiting), 'The node belongs to no cluster yet. Its state is Starting: Waits for a:9093.\n');
  equal(isSettled(waiting), false);
});

test('a controller that has not learned the members yet does not say that there are none', () => {
  const text = membersText({ ...members, topologyVersion: 0, leaderId: -1, nodes: [] });
  match(text, /^The node belongs to cluster abc, but does not know its nodes yet\./);
  doesNotMatch(text, /left to do/);
});

test('a dead node that is no member makes the cluster unsettled, and cannot be told to leave', () => {
  const otherNodes = [{ ...node(9, MemberState.ACTIVE, null), joinedMs: -1, liveness: Liveness.DEAD }];
  const described = { ...members, nodes: [members.nodes[0]!], otherNodes };
  match(membersText(described), /^ +9 +dead .* no member +start it again$/m);
  equal(isSettled(described), false);
});

test('a node that has left is told to stop only if it may still run', () => {
  const left = node(2, MemberState.LEFT, 'its process has to stop');
  const textOf = (liveness: number): string =>
    membersText({ ...members, nodes: [members.nodes[0]!, { ...left, liveness }] });
  match(textOf(Liveness.ALIVE), /has to stop/);
  match(textOf(Liveness.UNKNOWN), /has to stop/);
  match(textOf(Liveness.DEAD), /^ +2 +left, dead /m);
  doesNotMatch(textOf(Liveness.DEAD), /has to stop/);
});
