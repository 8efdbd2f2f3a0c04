import type { LogFailure } from '../log/log_failure.ts';
import { isActive } from '../metadata/cluster_image.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { FollowerSnapshot } from '../shared-memory/follower_table.ts';
import { PartitionState } from '../shared-memory/partition_columns.ts';
import { replicaState, type RowSnapshot } from '../shared-memory/partition_table.ts';
import type { HostView } from './host.ts';

/**
 * Returns the error for a request that only the partition's leader may serve. If it is NONE, `row` is filled.
 *
 * @param slot -1 if the partition does not exist
 * @param currentLeaderEpoch the leader epoch that the client believes in (KIP-320), -1 if it does not state one
 * @param mayFollow whether a follower may serve this request too
 */
export function rejectionOfLeader(
  host: HostView,
  slot: number,
  currentLeaderEpoch: number,
  row: RowSnapshot,
  mayFollow = false,
): ErrorCode {
  if (slot < 0 || !host.table.snapshot(slot, row)) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  if (row.state === replicaState.offline) return ErrorCode.KAFKA_STORAGE_ERROR;
  const mayServe = isLeader(row, host) || (mayFollow && row.state === replicaState.follower);
  if (!mayServe) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
  if (currentLeaderEpoch >= 0 && currentLeaderEpoch < row.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH;
  return currentLeaderEpoch > row.leaderEpoch ? ErrorCode.UNKNOWN_LEADER_EPOCH : ErrorCode.NONE;
}

/**
 * Whether this node leads the partition. The row alone does not tell: while a write or sync hangs, its owner cannot step down,
 * although the metadata has a successor.
 */
export function isLeader({ state, slot }: RowSnapshot, { columns, node }: HostView): boolean {
  if (state !== replicaState.leader) return false;
  // A deleted partition has no successor, and gets its own error in a moment.
  return columns.leaderOf(slot) === node.nodeId || !columns.read(slot, new PartitionState());
}

/**
 * Whether this leader may have been replaced without hearing of it. It must not tell a consumer then that a later offset or
 * epoch does not exist: the consumer would give up its position, and skip or repeat records.
 */
export function mayHaveSuccessor(row: RowSnapshot, host: HostView): boolean {
  return host.followers.hasAny(row.logNumber) && !host.isMetadataFresh();
}

/**
 * Whether this leader must not say where a changelog of Kafka Streams ends, because a successor may have committed more. Streams
 * would restore its store only up to there, and overwrite the later updates. The end of other topics is always stated, so that
 * they can be read from the last broker that survives.
 */
export function mayUnderstateChangelog(topic: string, row: RowSnapshot, host: HostView): boolean {
  if (!isChangelog(topic) || !mayHaveSuccessor(row, host)) return false;
  const state = new PartitionState();
  if (!host.columns.read(row.slot, state)) return true;
  const joining = state.replicas.filter((nodeId) => mayHaveJoinedIsr(nodeId, row, host));
  // A successor would be one of these, and would no longer fetch this partition.
  const candidates = [...state.isr, ...state.eligibleLeaderReplicas, ...joining].filter(
    (nodeId) => nodeId !== state.leader,
  );
  const { logNumber } = row;
  const wallMs = host.clock.wallMs();
  return candidates.some(
    (nodeId) => !host.followerContacts.keepsFetching(logNumber, host.followers.indexOf(logNumber, nodeId), wallMs),
  );
}

/**
 * Whether the controller may have added this follower to the ISR, in metadata that this leader lacks. The leader asks for that
 * when the follower reaches the high watermark, which waits for the follower from then on.
 */
function mayHaveJoinedIsr(nodeId: number, row: RowSnapshot, { followers, image }: HostView): boolean {
  const index = followers.indexOf(row.logNumber, nodeId);
  if (index < 0 || !isActive(image.cluster.brokers.get(nodeId))) return false;
  const follower = new FollowerSnapshot();
  return !followers.read(row.logNumber, index, follower) || follower.logEndOffset >= row.highWatermark;
}

export function isChangelog(topic: string): boolean {
  return topic.endsWith('-changelog');
}

/** Returns the error that makes a consumer look for the successor, and tells the operator why the consumer waits. */
export function referToSuccessor(topic: string, partition: number, host: HostView): ErrorCode {
  host.stalls.reportRefusal('consumers beyond the end', BEYOND_END, { topic, partition }, QUIET_MS);
  return ErrorCode.NOT_LEADER_OR_FOLLOWER;
}

/**
 * Returns the error for a read that has failed. CORRUPT_MESSAGE tells the client that the records are damaged or
 * missing. After KAFKA_STORAGE_ERROR it tries again.
 */
export function errorOfRead(failure: LogFailure | null): ErrorCode {
  return failure?.isLoss === true ? ErrorCode.CORRUPT_MESSAGE : ErrorCode.KAFKA_STORAGE_ERROR;
}

const BEYOND_END =
  'a client that reads beyond the end of a partition, or asks for the end of a changelog, waits because this broker has no current metadata and may no longer be the leader: check that it reaches an active controller, and that the disk of its metadata log works and has space';
/** A consumer that still waits asks again within this time. */
const QUIET_MS = 15_000;
