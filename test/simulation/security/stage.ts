import type { MetadataTruth } from '../checkers/metadata_truth.ts';
import type { ClusterNodes } from '../cluster_nodes.ts';
import type { World } from '../ports/world.ts';
import type { SimNode } from '../sim_node.ts';
import type { SecurityTruth } from './security_truth.ts';

/** What the clients of a run share. */
export interface Stage {
  readonly world: World;
  readonly nodes: ClusterNodes;
  readonly truth: MetadataTruth;
  readonly security: SecurityTruth;
  /** `connections.max.reauth.ms`, or Infinity. */
  readonly sessionMs: number;
  /** True once the faults are over. Clients then make no trouble of their own. */
  isCalm: boolean;
  /** A node that clients avoid, so that rights go on changing while it falls behind. */
  paused: SimNode | null;
  count(event: string): void;
}

export function anyNode({ world, nodes, paused }: Stage): SimNode {
  return world.random.pick(nodes.all.filter((node) => node !== paused));
}

/** The users whose rights change. */
export const USERS = ['alice', 'bob', 'carol'];
/** All topics and groups of these users begin with this. */
export const PREFIX = 'shared-';
/** Each is the name of a topic with one partition, and of a group. */
export const NAMES = [`${PREFIX}a`, `${PREFIX}b`];
/** The topics that these users create begin with this. */
export const NEW_PREFIX = `${PREFIX}new-`;
