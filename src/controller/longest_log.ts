import type { PartitionValues } from '../shared-memory/partition_columns.ts';
import { isAfterQuorumRecovery, lastInSync, NO_LEADER } from './election_candidates.ts';

interface EpochStart {
  readonly epoch: number;
  readonly startOffset: number;
}

/** Where the log of a replica ends. */
export interface LogEnd {
  /**
   * Leader epoch of the last record, or −1. A log whose records are all deleted has the last epoch that it knows, which
   * begins at `endOffset`. Its broker may have led in that epoch without writing.
   */
  readonly lastEpoch: number;
  readonly lastEpochStartOffset: number;
  /** The epochs right before `lastEpoch`, oldest first. The log can have more. */
  readonly earlierEpochs: readonly EpochStart[];
  readonly endOffset: number;
  /** The broker knows that the records below are committed. */
  readonly highWatermark: number;
  /** Whether the broker knows that this is not the log which it had: the log is new, or comes from an older copy. */
  readonly isReplaced: boolean;
}

/**
 * What the active controller knows about the log of a replica.
 *
 * - `absent`: the broker is not alive, or the log is offline. It may have any records.
 * - `asked`: the broker is alive, and will answer.
 * - `unknown`: the broker is alive, but does not answer. It may be one of Apache Kafka.
 */
export type ReplicaLog = LogEnd | 'absent' | 'asked' | 'unknown';

/**
 * When a partition without a safe replica gets a leader.
 *
 * - `now`: no better log can appear, or the topic does not want to wait for one.
 * - `after-answers`: living brokers have not described their logs yet.
 * - `after-wait`: an absent replica may have a longer log. It gets a limited time to return.
 * - `after-return`: nothing shows that a living replica has the committed records.
 */
export type ElectionTime = 'now' | 'after-answers' | 'after-wait' | 'after-return';

export interface Verdict {
  /** The best living replica, as far as is known. `NO_LEADER` if none is known. */
  readonly leader: number;
  readonly time: ElectionTime;
  /** The replicas whose logs could not be compared. */
  readonly missing: readonly number[];
}

/**
 * Chooses the leader of a partition that has no safe replica alive.
 *
 * Every replica counts, not only those that were in sync last. Brokers that die together are often fenced one after the
 * other, so the first to leave the ISR can have as many records as the last.
 *
 * @param logs one for each of `state.replicas`
 * @param allowsUncleanElection `unclean.leader.election.enable` of the topic
 */
export function chooseLeader(
  state: PartitionValues,
  logs: readonly ReplicaLog[],
  allowsUncleanElection: boolean,
): Verdict {
  const inSync = lastInSync(state);
  const replicas = state.replicas
    .map((id, at): Replica => ({ id, log: logs[at]!, wasInSync: inSync.includes(id) }))
    .sort((one, other) => Number(other.wasInSync) - Number(one.wasInSync));
  const described = replicas.filter((replica): replica is Described => typeof replica.log !== 'string');
  const trusted = described.filter(({ wasInSync }) => wasInSync);
  // A log that a replica in sync has refuted is no witness against the others.
  const current = unrefuted(described, trusted);
  const possible = unrefuted(current, current);
  const latest = possible.filter(({ log }) => !possible.some((other) => hasLaterRecords(other.log, log)));
  const longest = latest.reduce<Described | null>((best, next) => (isLonger(next, best) ? next : best), null);
  const missing = state.replicas.filter((_, at) => typeof logs[at] === 'string');
  const leader = longest?.id ?? NO_LEADER;
  if (logs.includes('asked')) return { leader, time: 'after-answers', missing };
  if (logs.includes('unknown')) {
    const guess = withUnknownLogs(state, replicas, longest);
    return { leader: guess.leader, time: allowsUncleanElection ? uncleanTime(state, replicas) : guess.time, missing };
  }
  if (longest === null) return { leader, time: 'after-return', missing };
  if (missing.length === 0) return { leader, time: 'now', missing };
  const isEmpty = longest.log.endOffset === 0;
  if (allowsUncleanElection) {
    return { leader, time: isEmpty && longest.log.isReplaced ? 'after-return' : uncleanTime(state, replicas), missing };
  }
  // Empty logs do not prove that the partition had no records, because a power failure can take them all. After a
  // recovery of the quorum they must do, because the operator has said that the other nodes may be lost.
  const witnesses = trusted.filter(({ log }) => !log.isReplaced);
  const isCredible = isEmpty
    ? witnesses.length > 0 && isAfterQuorumRecovery(state)
    : witnesses.some(({ log }) => hasOwnRecords(log));
  return { leader, time: isCredible ? 'after-wait' : 'after-return', missing };
}

interface Replica {
  readonly id: number;
  readonly log: ReplicaLog;
  readonly wasInSync: boolean;
}

interface Described extends Replica {
  readonly log: LogEnd;
}

/**
 * A topic that allows unclean elections does not wait, unless all living replicas are unfinished copies of a reassignment.
 * Without the move, it would have no leader either, and would lose nothing by a restart of its brokers.
 */
function uncleanTime({ addingReplicas }: PartitionValues, replicas: readonly Replica[]): ElectionTime {
  const living = replicas.filter(({ log }) => log !== 'absent');
  return living.every(({ id, wasInSync }) => !wasInSync && addingReplicas.includes(id)) ? 'after-wait' : 'now';
}

/**
 * Follows Kafka, because not all logs can be compared: waits for every eligible replica, and then for the last leader.
 * Another replica leads only if it is known to be the better choice. A log that is empty or replaced never is, because
 * the broker that does not describe its log would remove what may be the last copy.
 */
function withUnknownLogs(
  state: PartitionValues,
  replicas: readonly Replica[],
  longest: Described | null,
): Omit<Verdict, 'missing'> {
  const [lastId] = lastInSync(state);
  const last = replicas.find(({ id }) => id === lastId);
  const unknown = last?.log === 'unknown' ? last : replicas.find(({ log }) => log === 'unknown')!;
  const inSync = replicas.filter(({ wasInSync }) => wasInSync).map(({ log }) => log);
  const isLongestBetter = inSync.some(hasOwnRecords) || (!unknown.wasInSync && hasOwnRecords(longest?.log ?? 'absent'));
  const leader = unknown !== last && isLongestBetter ? longest!.id : unknown.id;
  if (state.eligibleLeaderReplicas.length > 0 || last === undefined || last.log === 'absent') {
    return { leader, time: 'after-return' };
  }
  if (unknown === last || replicas.every(({ log }) => log !== 'absent')) return { leader, time: 'now' };
  const hasWitness = unknown.wasInSync || inSync.some(hasOwnRecords);
  return { leader, time: hasWitness ? 'after-wait' : 'after-return' };
}

function unrefuted(replicas: readonly Described[], witnesses: readonly Described[]): Described[] {
  return replicas.filter((replica) => !witnesses.some((witness) => isRefutedBy(replica, witness)));
}

/**
 * Whether another replica shows that a log is outdated, however long it is, and however late its last epoch.
 *
 * A later epoch is not always the better one. Its leader may have written alone, and the next leader may then have committed
 * the older records at those offsets (figure 8 of the Raft paper). Unlike in Raft, that needs no record of its own epoch.
 */
function isRefutedBy(replica: Described, witness: Described): boolean {
  const { lastEpoch, lastEpochStartOffset, endOffset, isReplaced } = witness.log;
  // A witness that was not in sync may have missed an unclean election.
  if (isReplaced || lastEpoch < 0 || (replica.wasInSync && !witness.wasInSync)) return false;
  const isNewer = witness.wasInSync && !replica.wasInSync;
  if (replica.log.lastEpoch <= lastEpoch) return isNewer && replica.log.lastEpoch < lastEpoch;
  if (!isNewer && lastEpochStartOffset >= endOffset) return false;
  const offset = divergingOffset(replica.log, witness.log);
  return offset < endOffset && claimTo(offset, witness) > claimTo(offset, replica);
}

/**
 * How credible a replica's record at an offset is. Having been in sync counts, because a crash sets the high watermark back.
 * A known commit counts more, because the replica in sync may have returned from a backup whose end was never committed.
 */
function claimTo(offset: number, { log, wasInSync }: Described): number {
  return (offset < log.highWatermark ? 2 : 0) + (wasInSync ? 1 : 0);
}

/** Returns the offset at which the two logs diverge. If `later` only continues `earlier`, that is at or after the end of `earlier`. */
function divergingOffset(later: LogEnd, earlier: LogEnd): number {
  const ofLater = epochsOf(later);
  const ofEarlier = epochsOf(earlier);
  const common = ofLater.findLast(({ epoch }) => ofEarlier.some((other) => other.epoch === epoch));
  const offset =
    common === undefined
      ? Math.max(ofLater[0]!.startOffset, ofEarlier[0]!.startOffset)
      : Math.min(startAfter(common.epoch, ofLater), startAfter(common.epoch, ofEarlier));
  const certain = startAfter(earlier.lastEpoch, ofLater);
  // Below the high watermark, a missing epoch proves nothing: Apache Kafka's compaction may have removed it.
  return offset < later.highWatermark ? certain : Math.min(offset, certain);
}

function epochsOf({ earlierEpochs, lastEpoch, lastEpochStartOffset }: LogEnd): EpochStart[] {
  return [...earlierEpochs, { epoch: lastEpoch, startOffset: lastEpochStartOffset }];
}

function startAfter(epoch: number, epochs: readonly EpochStart[]): number {
  return epochs.find((next) => next.epoch > epoch)?.startOffset ?? Infinity;
}

function hasOwnRecords(log: ReplicaLog): boolean {
  return typeof log !== 'string' && log.endOffset > 0 && !log.isReplaced;
}

function isLonger({ log }: Described, best: Described | null): boolean {
  if (best === null) return true;
  const { endOffset, isReplaced } = best.log;
  return log.endOffset === endOffset ? isReplaced && !log.isReplaced : log.endOffset > endOffset;
}

/** The leader of a later epoch had all that was committed before, so its records count more than any length. */
function hasLaterRecords(log: LogEnd, other: LogEnd): boolean {
  return other.lastEpoch >= 0 && log.lastEpoch > other.lastEpoch && log.lastEpochStartOffset < log.endOffset;
}
