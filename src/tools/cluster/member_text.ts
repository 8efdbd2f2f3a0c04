import { visibleText } from '../../base/visible_text.ts';
import { addressText } from '../../config/address.ts';
import { MemberState } from '../../protocol/schema/millrace/20003_topology_update.ts';
import { Liveness, type DescribeMembersResponse } from '../../protocol/schema/millrace/20004_describe_members.ts';
import { nameOf } from '../common/command_result.ts';
import { tableOf, timeText } from '../common/text_table.ts';

type DescribedNode = DescribeMembersResponse['nodes'][number];

/** Whether the cluster has a leader, and no node is dead, out of contact, joining or leaving. It decides the exit code. */
export function isSettled({ clusterId, leaderId, nodes, otherNodes }: DescribeMembersResponse): boolean {
  const works = ({ state, progress, liveness }: DescribedNode): boolean =>
    state === MemberState.ACTIVE && progress === null && liveness !== Liveness.DEAD;
  return clusterId !== null && leaderId >= 0 && [...nodes, ...otherNodes].every(works);
}

/** Formats the response of `millrace cluster status`. */
export function membersText(members: DescribeMembersResponse): string {
  const { ownState, ownDetail, clusterId, topologyVersion, leaderId, otherNodes, groups } = members;
  const nodes = [...members.nodes, ...otherNodes];
  if (clusterId === null) {
    const why = ownDetail === null ? '' : `: ${ownDetail.replace(/\.$/, '')}`;
    return `The node belongs to no cluster yet. Its state is ${ownState}${why}.\n`;
  }
  const quorums = groups.map(({ topicName, partition, leaderId: id, voters }) => [
    `${topicName}-${partition}`,
    id < 0 ? 'none' : String(id),
    voters.join(', '),
  ]);
  const ofQuorums = quorums.length === 0 ? [] : ['', ...tableOf([['quorum', 'leader', 'voters'], ...quorums], [])];
  if (nodes.length === 0) {
    const unknown = `The node belongs to cluster ${clusterId}, but does not know its nodes yet.`;
    const advice =
      'It learns them when more than half of the voters run. If they do, it may be no member: ask another node.';
    return `${[unknown, advice, ...ofQuorums].join('\n')}\n`;
  }
  // A cluster that was not formed by seeds has no topology, and does not know when its nodes joined.
  const hasMembers = topologyVersion >= 0;
  const leader = leaderId < 0 ? 'Nobody decides about them at the moment.' : `Node ${leaderId} decides about them.`;
  // A node of an earlier build checks nobody, not even itself.
  const isChecked = nodes.some(({ liveness }) => liveness !== Liveness.UNKNOWN);
  const isMember = (node: DescribedNode): boolean => hasMembers && !otherNodes.includes(node);
  const rows = nodes.map((node) => [
    String(node.nodeId),
    isChecked ? stateText(node) : `${nameOf(MemberState, node.state)}`,
    [...(node.isBroker ? ['broker'] : []), ...(node.isController ? ['controller'] : [])].join(', '),
    addressText(node.address),
    ...(hasMembers ? [isMember(node) ? timeText(node.joinedMs) : 'no member'] : []),
    leftToDo(node, leaderId >= 0, isMember(node)),
  ]);
  const advisesRemoval = nodes.some((node, at) => node.isBroker && rows[at]!.at(-1)!.includes(REMOVAL));
  const lines = [
    `Cluster ${clusterId} has ${nodes.length} ${nodes.length === 1 ? 'node' : 'nodes'}. ${leader}`,
    ...(hasMembers ? [`The node that was asked is ${ownState}. The topology has version ${topologyVersion}.`] : []),
    '',
    ...tableOf(
      [['node', 'state', 'roles', 'address', ...(hasMembers ? ['joined'] : []), 'left to do'], ...rows],
      ['node'],
    ),
    ...(advisesRemoval ? ['', REMOVAL_CONDITION] : []),
    ...ofQuorums,
  ];
  return `${lines.join('\n')}\n`;
}

function stateText({ state, liveness }: DescribedNode): string {
  const name = `${nameOf(MemberState, state)}`;
  if (state === MemberState.ACTIVE && liveness !== Liveness.ALIVE) return `${nameOf(Liveness, liveness)}`;
  return liveness === Liveness.DEAD && state !== MemberState.LOST ? `${name}, dead` : name;
}

/** Advises to remove a node only if it is dead, because that cannot be undone. Without a leader it would not work. */
function leftToDo({ nodeId, state, progress, liveness }: DescribedNode, isLed: boolean, isMember: boolean): string {
  if (liveness !== Liveness.DEAD) return progress ?? '';
  if (!isMember) return 'start it again';
  // Its process only had to stop.
  if (state === MemberState.LEFT) return '';
  const removal = `${REMOVAL} 'millrace leave --node ${nodeId}'`;
  if (state === MemberState.ACTIVE) return isLed ? `start it again, or ${removal}` : 'start it again';
  return state === MemberState.LOST && isLed ? `${progress}; ${removal}` : (progress ?? '');
}

export function leaveText(nodeId: number, isCancelled: boolean): string {
  if (isCancelled) return `Node ${nodeId} stays in the cluster.\n`;
  return `Node ${nodeId} is leaving the cluster. millrace cluster status shows how far it is.\n`;
}

export function leaveNote(note: string | null, acceptsDataLoss: boolean): string {
  if (note !== null) return `${visibleText(note)}\n`;
  return acceptsDataLoss ? 'Nothing is given up, because a node of an older Millrace has handled the request.\n' : '';
}

const REMOVAL = 'remove it with';
const REMOVAL_CONDITION =
  'If a topic has more replicas than brokers would remain, let a new broker join before you remove one.';
