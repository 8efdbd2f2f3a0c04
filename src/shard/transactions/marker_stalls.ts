import { PartitionTally } from '../../base/partition_tally.ts';
import type { PeerFailure } from '../../client/peer_request.ts';
import { ErrorCode, errorName } from '../../protocol/errors.ts';
import type { LinkOptions } from '../links/link_options.ts';

/** Why a marker is not committed yet. */
export interface Obstacle {
  readonly cause: keyof typeof CAUSES;
  /** An error's name, or what the connection has reported. */
  readonly detail?: string;
}

/** A marker that has waited for longer than usual. */
export interface WaitingMarker {
  readonly topic: string;
  readonly partition: number;
  /** -1 if there is none. */
  readonly leader: number;
  readonly obstacle: Obstacle;
}

/** Turns waiting markers into stalls: one for each leader, with the cause for which its oldest marker waits. */
export class MarkerStalls {
  readonly #stalls: LinkOptions['stalls'];
  #leaders: readonly number[] = [];

  constructor(stalls: LinkOptions['stalls']) {
    this.#stalls = stalls;
  }

  /** Replaces all stalls. The oldest marker comes first. */
  replace(markers: Iterable<WaitingMarker>): void {
    const byLeader = new Map<number, { obstacle: Obstacle; tally: PartitionTally; seen: Map<string, Set<number>> }>();
    for (const { topic, partition, leader, obstacle } of markers) {
      const stall = byLeader.get(leader) ?? { obstacle, tally: new PartitionTally(), seen: new Map() };
      byLeader.set(leader, stall);
      const seen = stall.seen.get(topic) ?? new Set<number>();
      if (obstacle.cause !== stall.obstacle.cause || seen.has(partition)) continue;
      stall.seen.set(topic, seen.add(partition));
      stall.tally.add(topic, partition);
    }
    for (const leader of this.#leaders) if (!byLeader.has(leader)) this.#stalls.clear(keyOf(leader));
    for (const [leader, { obstacle, tally }] of byLeader) {
      const { cause, detail } = obstacle;
      const fields = { ...tally.fields, ...(leader >= 0 && { leader }), ...(detail !== undefined && { detail }) };
      this.#stalls.report(keyOf(leader), `${WHAT_WAITS}, because ${CAUSES[cause]}`, fields);
    }
    this.#leaders = [...byLeader.keys()];
  }
}

export function obstacleOfError(errorCode: number): Obstacle {
  return { cause: CAUSE_OF_ERROR.get(errorCode) ?? 'rejected', detail: errorName(errorCode) };
}

export function obstacleOfFailure({ failure, why }: PeerFailure): Obstacle {
  return { cause: failure === 'unsupported' ? 'unsupported' : 'unreachable', detail: why };
}

function keyOf(leader: number): string {
  return `markers for ${leader}`;
}

const WHAT_WAITS = 'transactions cannot end, and read_committed consumers wait for them';

const CAUSES = {
  noLeader: 'some of their partitions have no leader; start the brokers that have their replicas',
  noAddress:
    'the leader of their partitions lacks the listener that inter.broker.listener.name names on this node; give all ' +
    'brokers a listener of that name',
  unreachable:
    'the present or former leader of their partitions does not respond; check that it runs, and its advertised address',
  unsupported: 'the leader of their partitions runs a version without transactions; upgrade that broker',
  notReady: 'the leader of their partitions does not serve them yet; see the log of that broker',
  tooFewReplicas:
    'their partitions have fewer in-sync replicas than min.insync.replicas; start the missing brokers, or lower that ' +
    'config of the topic if all its partitions have a leader',
  notCommitted: 'their markers are not replicated in time; check the followers of these partitions, and their disks',
  storage: 'the leader of their partitions cannot write; check the free space and the log of that broker',
  fenced:
    'their partitions have seen a newer transaction coordinator than this node; check that this node reaches the ' +
    'controllers. If it does, restart it, which raises the leader epochs of its partitions of __transaction_state. ' +
    'If the metadata is from a backup, stop all nodes and run millrace quorum recover on one controller only. ' +
    'Repeat it there for each recovery since that backup',
  rejected: 'the leader of their partitions rejects their markers; see the log of that broker',
} as const;

const CAUSE_OF_ERROR: ReadonlyMap<number, Obstacle['cause']> = new Map([
  [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'notReady'],
  [ErrorCode.NOT_LEADER_OR_FOLLOWER, 'notReady'],
  [ErrorCode.NOT_ENOUGH_REPLICAS, 'tooFewReplicas'],
  [ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, 'tooFewReplicas'],
  [ErrorCode.REQUEST_TIMED_OUT, 'notCommitted'],
  [ErrorCode.KAFKA_STORAGE_ERROR, 'storage'],
  [ErrorCode.TRANSACTION_COORDINATOR_FENCED, 'fenced'],
]);
