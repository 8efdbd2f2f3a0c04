import { ErrorCode } from '../protocol/errors.ts';
import { findCoordinatorRequest, findCoordinatorResponse } from '../protocol/schema/10_find_coordinator.ts';
import { accepted, AdminError, orFailure, type Permission } from './admin_error.ts';
import { viewsOf } from './agreed_topics.ts';
import { distinctNodes } from './brokers.ts';
import type { ClusterClient } from './cluster_client.ts';
import { withDoubt } from './lost_response.ts';
import { withoutOfflineLeaders } from './newest_leaders.ts';
import { leaderlessNodes, partitionsOf } from './partitions.ts';
import type { MissingNode } from './shapes/common.ts';
import { withinLimit } from './text_limit.ts';

type Coordinated = keyof typeof KEY_TYPES;

/**
 * Asks once which broker coordinates a group or a transactional id.
 *
 * @param needed what a denial asks for. Each of these permissions includes Describe.
 */
export async function findCoordinator(
  cluster: ClusterClient,
  kind: Coordinated,
  key: string,
  needed: Permission = 'Describe',
): Promise<number> {
  withinLimit(key, `the id of the ${kind}`);
  const response = await cluster.askAny(FIND_COORDINATOR, requestFor(kind, key));
  const found = accepted(response.coordinators[0] ?? response, `${kind} ${key || '""'}`, needed);
  cluster.learn(found.nodeId, found);
  return found.nodeId;
}

/**
 * Rejects as unavailable while another broker may take itself for the coordinator. One of the two then has old offsets.
 * A broker that another one names counts unless it denies that. It may be silent, or missing from old metadata.
 */
export async function checkOnlyCoordinator(
  cluster: ClusterClient,
  coordinator: number,
  groupId: string,
): Promise<void> {
  const views = await viewsOf(cluster, (fork, nodeId) =>
    fork.ask(nodeId, FIND_COORDINATOR, requestFor('group', groupId)),
  );
  const answering = new Set(views.map(({ nodeId }) => nodeId));
  for (const { nodeId, view } of views) {
    const found = view.coordinators[0] ?? view;
    if (found.errorCode !== ErrorCode.NONE || found.nodeId === coordinator) continue;
    if (found.nodeId !== nodeId && answering.has(found.nodeId)) continue;
    throw new AdminError(
      'unavailable',
      `group ${groupId} has moved between brokers ${coordinator} and ${found.nodeId}, and not all brokers know that yet`,
    );
  }
}

function requestFor(kind: Coordinated, key: string) {
  const keyType = KEY_TYPES[kind];
  return (version: number) => (version < 4 ? { keyType, key } : { keyType, coordinatorKeys: [key] });
}

/** Does work at a coordinator, and again while that moves or loads. The work must be safe to repeat. */
export function atCoordinator<Result>(
  cluster: ClusterClient,
  kind: Coordinated,
  key: string,
  work: (nodeId: number) => Promise<Result>,
): Promise<Result> {
  return cluster.retrying(async () => work(await findCoordinator(cluster, kind, key)));
}

/** Like `atCoordinator`, for a change. Once an attempt has ended in doubt, so does any later failure. */
export async function changeAtCoordinator(
  cluster: ClusterClient,
  kind: Coordinated,
  key: string,
  change: (nodeId: number) => Promise<void>,
): Promise<void> {
  let isInDoubt = false;
  const attempt = async (nodeId: number): Promise<void> => {
    const failure = await orFailure(change(nodeId));
    if (!(failure instanceof AdminError)) return;
    isInDoubt ||= failure.kind === 'unavailable';
    throw failure;
  };
  const outcome = await orFailure(atCoordinator(cluster, kind, key, attempt));
  if (!(outcome instanceof AdminError)) return;
  if (!isInDoubt) throw outcome;
  if (outcome.kind === 'unavailable') throw withDoubt(outcome);
  throw new AdminError(outcome.kind, `${outcome.message}; an earlier attempt may have taken effect`, outcome.errorCode);
}

/**
 * Adds the brokers of coordinators' logs that have no leader to the `silent` ones. No broker lists what these logs store, and none
 * reports an error.
 */
export async function missingCoordinators(
  cluster: ClusterClient,
  kind: Coordinated,
  silent: readonly MissingNode[],
): Promise<MissingNode[]> {
  const { topics } = await cluster.metadata([COORDINATOR_LOGS[kind]]);
  const others = topics.flatMap(partitionsOf).filter(({ leader }) => !silent.some(({ nodeId }) => nodeId === leader));
  return distinctNodes(silent, leaderlessNodes(await withoutOfflineLeaders(cluster, others)));
}

export const COORDINATOR_LOGS = { group: '__consumer_offsets', transaction: '__transaction_state' } as const;
export const SHARE_STATE_LOG = '__share_group_state';
const KEY_TYPES = { group: 0, transaction: 1 } as const;
const FIND_COORDINATOR = { request: findCoordinatorRequest, response: findCoordinatorResponse, minVersion: 1 };
