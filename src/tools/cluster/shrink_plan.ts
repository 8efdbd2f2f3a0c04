import { MemberState } from '../../protocol/schema/millrace/20003_topology_update.ts';
import type { DescribeMembersResponse } from '../../protocol/schema/millrace/20004_describe_members.ts';

export const ORDINAL = '{ordinal}';

/** Which nodes shall stay. */
export interface Size {
  /** The host of each node, with `ORDINAL` in it once. */
  readonly hosts: string;
  /** The ordinals below this stay. */
  readonly count: number;
}

type Member = DescribeMembersResponse['nodes'][number];

export interface ShrinkPlan {
  /** The members that must go. Empty when the cluster has its size. */
  readonly surplus: readonly Member[];
  /** Those of them that have not been told yet. One that is still joining cannot be told. */
  readonly untold: readonly Member[];
  readonly stayingBrokers: number;
}

/** Returns which members must leave, or an error message. */
export function planShrink(
  { nodes, otherNodes }: Pick<DescribeMembersResponse, 'nodes' | 'otherNodes'>,
  { hosts, count }: Size,
): ShrinkPlan | string {
  // A mistyped pattern must not look like a cluster that is small enough, because the caller would stop nodes that have data.
  if (!nodes.some((node) => ordinalOf(node, hosts) >= 0)) {
    return `No member has a host like ${hosts}. Their hosts are ${nodes.map(({ address }) => address.host).join(', ')}.`;
  }
  const stranger = otherNodes.find((node) => ordinalOf(node, hosts) >= count);
  if (stranger !== undefined) {
    return `Node ${stranger.nodeId} at ${stranger.address.host} has not joined by seeds, so it cannot leave. Move its partitions and its vote, stop it, and unregister it first.`;
  }
  const surplus = nodes.filter((node) => ordinalOf(node, hosts) >= count);
  const staying = [...nodes, ...otherNodes].filter((node) => !surplus.includes(node));
  return {
    surplus,
    untold: surplus.filter(({ state }) => state === MemberState.ACTIVE || state === MemberState.LOST),
    stayingBrokers: staying.filter(({ state, isBroker }) => isBroker && state === MemberState.ACTIVE).length,
  };
}

/** Returns -1 if the host does not fit the pattern. */
function ordinalOf({ address }: Member, hosts: string): number {
  const [before = '', after = ''] = hosts.split(ORDINAL).map((part) => part.toLowerCase());
  const host = address.host.toLowerCase();
  const digits = host.slice(before.length, host.length - after.length);
  return host === before + digits + after && /^\d+$/.test(digits) ? Number(digits) : -1;
}
