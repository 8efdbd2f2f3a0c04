import type { StallKind } from '../base/stalls.ts';
import { ApiKey } from '../protocol/api_keys.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { DESCRIBE_STALLS } from '../protocol/schema/millrace/20009_describe_stalls.ts';
import { DESCRIBE_THREADS, FAILED_DIRECTORY_AILMENT } from '../protocol/schema/millrace/20012_describe_threads.ts';
import { AdminError, orFailure, unlessDenied } from './admin_error.ts';
import { distinctNodes, fencedNodes, registeredBrokers } from './brokers.ts';
import type { ClusterClient } from './cluster_client.ts';
import { leaderConfigs, topicConfigs } from './configs.ts';
import { COORDINATOR_LOGS, SHARE_STATE_LOG } from './coordinators.ts';
import { askEach, isForeign } from './live/own_apis.ts';
import { listLogDirs } from './log_dirs.ts';
import { addingReplicas, withoutMoves } from './moves/reassignments.ts';
import { offlineInSync, withoutLeaders } from './newest_leaders.ts';
import {
  existingTopics,
  mayHideTopics,
  partitionName,
  partitionsOf,
  partitionsText,
  type PartitionState,
} from './partitions.ts';
import { describeQuorum } from './quorum.ts';
import { retentionWarnings } from './retention_drift.ts';

/** The permission that each entry of `unchecked` needs. */
export const NEEDED_PERMISSIONS = {
  'the quorum': 'Describe on the cluster',
  'the log directories': 'Describe on the cluster',
  'all topics': 'Describe on the cluster and on every topic',
  'min.insync.replicas': 'DescribeConfigs on the topics',
};
const MIN_IN_SYNC = ['min.insync.replicas'];
type Check = keyof typeof NEEDED_PERMISSIONS;

interface ClusterHealth {
  readonly isHealthy: boolean;
  readonly problems: readonly string[];
  /** What needs attention, but must not hold up a rolling restart, as a problem would. */
  readonly warnings: readonly string[];
  /** What the user may not see. */
  readonly unchecked: readonly Check[];
  readonly offline: readonly PartitionState[];
  readonly underMinIsr: readonly PartitionState[];
  readonly underReplicated: readonly PartitionState[];
}

/** Checks brokers, log directories, partitions and the quorum. Only Millrace also tells of ailments such as a full disk. */
export async function checkHealth(cluster: ClusterClient): Promise<ClusterHealth> {
  const brokers = await registeredBrokers(cluster);
  const listed = (await existingTopics(cluster, null)).flatMap(partitionsOf);
  const directories = await unlessDenied(listLogDirs(cluster));
  const led = listed.filter(({ leader }) => leader !== null);
  const logs = await offlineInSync(cluster, led, directories?.missing ?? []);
  const partitions = withoutLeaders(listed, logs.leaderless);
  const isPartial = await mayHideTopics(cluster);
  const offline = partitions.filter(({ leader }) => leader === null);
  const incomplete = partitions.filter(({ leader, isr, replicas }) => leader !== null && isr.length < replicas.length);
  const minimums = await topicConfigs(
    cluster,
    incomplete.map(({ topic }) => topic),
    MIN_IN_SYNC,
  );
  const visible = incomplete.filter(({ topic }) => minimums.has(topic));
  const ofLeaders = await leaderConfigs(cluster, visible, MIN_IN_SYNC, logs.missing);
  const underMinIsr = visible.filter(
    ({ topic, isr }, at) => isr.length < Number(ofLeaders[at]![0] ?? minimums.get(topic)![0]?.value),
  );
  const awake = brokers.filter(({ nodeId }) => directories?.items.some((one) => one.nodeId === nodeId));
  const conditions = await orFailure(askEach(cluster, awake, DESCRIBE_THREADS, {}));
  const unreadable = partitions.filter((one) => one.leader !== null && logs.offline.has(partitionName(one)));
  // A broker that lacks this client's listener cannot be asked, which is no fault.
  const silent = logs.missing.filter((node) => brokers.some(({ nodeId }) => nodeId === node.nodeId));
  if (!(conditions instanceof AdminError)) silent.push(...conditions.missing.filter((node) => !isForeign(node)));
  const warnings = await coordinatorWarnings(cluster, awake, led, isPartial);
  const answering = awake.filter(({ nodeId }) => !silent.some((node) => node.nodeId === nodeId));
  warnings.push(
    ...(await retentionWarnings(
      cluster,
      answering.map(({ nodeId }) => nodeId),
    )),
  );
  // Last, because it blocks the connection while the quorum has no leader.
  const quorum = await orFailure(unlessDenied(describeQuorum(cluster)));
  const adding = quorum instanceof AdminError ? null : await addingReplicas(cluster, incomplete);
  const underReplicated = await withoutMoves(cluster, incomplete, adding);

  const problems = distinctNodes(fencedNodes(brokers), directories?.missing ?? [], silent).map(({ why }) => why);
  if (quorum instanceof AdminError) problems.push(quorumProblem(quorum));
  for (const { nodeId, isFollowing } of quorum instanceof AdminError ? [] : (quorum?.voters ?? [])) {
    if (!isFollowing) problems.push(`controller ${nodeId} does not follow the leader of the quorum`);
  }
  for (const { nodeId, path, error } of directories?.items ?? []) {
    if (error !== null) problems.push(`${path} of broker ${nodeId} has failed (${error})`);
  }
  if (offline.length > 0) problems.push(`no leader: ${partitionsText(offline)}`);
  if (unreadable.length > 0) problems.push(`offline logs that count as in sync: ${partitionsText(unreadable)}`);
  if (underMinIsr.length > 0) problems.push(`below min.insync.replicas: ${partitionsText(underMinIsr)}`);
  if (underReplicated.length > 0) problems.push(`replicas out of sync: ${partitionsText(underReplicated)}`);
  for (const [nodeId, { ailments }] of conditions instanceof AdminError ? [] : conditions.responses) {
    const isNamed = directories?.items.some((one) => one.nodeId === nodeId && one.error !== null);
    const further = ailments.filter((ailment) => !isNamed || ailment !== FAILED_DIRECTORY_AILMENT);
    problems.push(...further.map((ailment) => `broker ${nodeId} ${ailment}`));
  }
  const unchecked: Check[] = [];
  if (quorum === null) unchecked.push('the quorum');
  if (directories === null) unchecked.push('the log directories');
  if (isPartial) unchecked.push('all topics');
  if (visible.length < incomplete.length) unchecked.push('min.insync.replicas');
  return { isHealthy: problems.length === 0, problems, warnings, unchecked, offline, underMinIsr, underReplicated };
}

/**
 * Names the coordinators that run a version without transactions, cannot store one, or lose their state to retention. These
 * are only warnings, because an upgrade or a single client can cause them.
 */
async function coordinatorWarnings(
  cluster: ClusterClient,
  brokers: readonly { readonly nodeId: number }[],
  partitions: readonly PartitionState[],
  isPartial: boolean,
): Promise<string[]> {
  const log = COORDINATOR_LOGS.transaction;
  const warnings: string[] = [];
  for (const { nodeId } of brokers) {
    const leads = (name: string): boolean =>
      partitions.some(({ topic, leader }) => topic === name && leader === nodeId);
    // A user from whom topics are hidden may not see which brokers coordinate.
    if (!isPartial && ![log, COORDINATOR_LOGS.group, SHARE_STATE_LOG].some(leads)) continue;
    const versions = await orFailure(cluster.versionsOf(nodeId));
    if (versions instanceof AdminError) continue;
    if (!versions.lists(ApiKey.WriteTxnMarkers)) {
      if (leads(log)) {
        warnings.push(
          `broker ${nodeId} leads a part of ${log}, but serves no transactions; upgrade it if you use them`,
        );
      }
      continue;
    }
    const response = await orFailure(cluster.ask(nodeId, DESCRIBE_STALLS, { ofAllNodes: false }));
    if (response instanceof AdminError) continue;
    const causes = new Set(response.stalls.filter(isWarnedOf).map(({ message }) => message));
    for (const cause of causes) warnings.push(`on broker ${nodeId}, ${cause}`);
  }
  return warnings;
}

function isWarnedOf({ kind, message }: { readonly kind: string; readonly message: string }): boolean {
  // An older Millrace sends no kind, so go by its message, which is fixed.
  if (kind === '') return message.includes('max.message.bytes of __transaction_state');
  return WARNED_KINDS.includes(kind);
}

const WARNED_KINDS: readonly string[] = ['transaction-too-large', 'coordinator-retention'] satisfies StallKind[];

function quorumProblem({ kind, errorCode, message }: AdminError): string {
  if (kind !== 'unavailable') return message;
  const finding =
    errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER
      ? message
      : `no leader of the quorum answers${errorCode === null ? ` (${message})` : ''}`;
  return `${finding}; more than half of the voting controllers must run and reach each other`;
}
