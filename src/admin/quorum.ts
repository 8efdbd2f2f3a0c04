import { ZERO_UUID } from '../base/uuid.ts';
import { addressText } from '../config/address.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { ABOUT_METADATA, DESCRIBE_QUORUM, type DescribeQuorumResponse } from '../protocol/schema/55_describe_quorum.ts';
import type { DescribeClusterResponse } from '../protocol/schema/60_describe_cluster.ts';
import { accepted, AdminError } from './admin_error.ts';
import { describeCluster } from './brokers.ts';
import type { ClusterClient } from './cluster_client.ts';
import { known } from './partitions.ts';
import type { Quorum, QuorumMember } from './shapes/quorum.ts';

/** Asks the leader of the metadata quorum, through a broker. */
export async function describeQuorum(cluster: ClusterClient): Promise<Quorum> {
  const described = await describeCluster(cluster);
  const response = await cluster.askAny(DESCRIBE_QUORUM, ABOUT_METADATA);
  const outcome = response.errorCode === ErrorCode.NONE ? response.topics[0]!.partitions[0]! : response;
  // The usual text of this error speaks of a broker and a partition.
  if (outcome.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) {
    throw new AdminError('unavailable', 'the quorum of controllers has no leader', outcome.errorCode);
  }
  accepted(outcome, 'the quorum');
  return quorumOf(response, described);
}

type Partition = DescribeQuorumResponse['topics'][number]['partitions'][number];
type Replica = Partition['currentVoters'][number];

/** Reads a response without an error. */
export function quorumOf({ topics, nodes }: DescribeQuorumResponse, cluster: DescribeClusterResponse | null): Quorum {
  const { leaderId, leaderEpoch, highWatermark, currentVoters, observers } = topics[0]!.partitions[0]!;
  const leader = currentVoters.find(({ replicaId }) => replicaId === leaderId);
  const addressesOf = (nodeId: number): readonly string[] => {
    const node = nodes.find((one) => one.nodeId === nodeId);
    if (node !== undefined && node.listeners.length > 0) {
      return node.listeners.map(({ name, host, port }) => `${name}://${addressText({ host, port })}`);
    }
    const registered = cluster?.brokers.find(({ brokerId }) => brokerId === nodeId);
    return registered === undefined ? [] : [addressText(registered)];
  };
  const members = (replicas: readonly Replica[]): readonly QuorumMember[] =>
    replicas.map((replica) => memberOf(replica, leader, addressesOf(replica.replicaId))).sort(byNode);
  return {
    clusterId: cluster?.clusterId ?? null,
    leaderId,
    leaderEpoch,
    highWatermark: known(highWatermark),
    voters: members(currentVoters),
    observers: members(observers),
  };
}

function memberOf(replica: Replica, leader: Replica | undefined, addresses: readonly string[]): QuorumMember {
  const isLeader = replica === leader;
  const { replicaId, replicaDirectoryId } = replica;
  const logEndOffset = known(replica.logEndOffset);
  const lastFetchTimestamp = known(replica.lastFetchTimestamp);
  const lastCaughtUpTimestamp = known(replica.lastCaughtUpTimestamp);
  // The leader's own timestamps are its present time.
  const nowMs = known(leader?.lastFetchTimestamp ?? -1);
  const since = (timestamp: number | null): number | null =>
    nowMs === null || timestamp === null ? null : Math.max(0, nowMs - timestamp);
  const lag = leader === undefined || logEndOffset === null ? null : Math.max(0, leader.logEndOffset - logEndOffset);
  const silentMs = isLeader ? 0 : since(lastFetchTimestamp);
  return {
    nodeId: replicaId,
    directoryId: replicaDirectoryId === ZERO_UUID ? null : replicaDirectoryId,
    addresses,
    logEndOffset,
    lag,
    lagMs: lag === 0 ? 0 : since(lastCaughtUpTimestamp),
    silentMs,
    lastFetchTimestamp,
    // A leader that sends no timestamps (version 0) tells only whether a node has ever fetched.
    isFollowing: isLeader || (nowMs === null ? logEndOffset !== null : silentMs !== null && silentMs <= SILENT_MS_MAX),
  };
}

function byNode(one: QuorumMember, other: QuorumMember): number {
  return one.nodeId - other.nodeId;
}

/** A leader resigns if a majority has not fetched for this time, one and a half `controller.quorum.fetch.timeout.ms`. */
const SILENT_MS_MAX = 3000;
