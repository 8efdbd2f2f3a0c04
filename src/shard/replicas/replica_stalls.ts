import { PartitionTally } from '../../base/partition_tally.ts';
import { STALL_PATIENCE_MS, type Stalls } from '../../base/stalls.ts';
import type { LeaderPartition } from '../../partition/leader_partition.ts';
import { HangingTransactions, type HangingConfig } from './hanging_transactions.ts';
import { ABORT_NOT_INDEXED } from './log_upkeep.ts';
import type { Replica, ReplicaTrouble } from './replica.ts';
import { Sweep } from './sweep.ts';

/** What the stalls need from their shard. */
export interface ReplicaStallsHost {
  /** Returns all replicas of this shard. */
  all(): IterableIterator<Replica>;
  /** Returns why a follower gets no records, or null. */
  fetchTroubleOf(replica: Replica, nowMs: number): ReplicaTrouble | null;
}

/**
 * Reports the replicas of a shard that cannot be fetched, synced, compacted or cut by retention, or that hold up
 * `read_committed` consumers. Those with the same cause are one stall, which has the fields of the first. It looks at all replicas once a
 * second, so a stall also ends when its replicas are deleted or get another role.
 */
export class ReplicaStalls {
  readonly #stalls: Stalls;
  readonly #host: ReplicaStallsHost;
  readonly #hanging: HangingTransactions;
  readonly #sweep = new Sweep(() => this.#host.all());
  /** What the latest look has found, by the key of the stall. */
  readonly #found = new Map<string, { readonly trouble: ReplicaTrouble; readonly tally: PartitionTally }>();
  /** The leaders that had an `offsetOfUnwatchedSync` at the last look. */
  readonly #syncWaits = new WeakMap<LeaderPartition, { readonly offset: number; readonly sinceMs: number }>();
  #keysBefore: readonly string[] = [];
  #nextMs = 0;

  constructor(stalls: Stalls, config: HangingConfig, host: ReplicaStallsHost) {
    this.#hanging = new HangingTransactions(config);
    this.#stalls = stalls;
    this.#host = host;
  }

  /** Monotonic time at which `tick` must be called. The upkeep of the logs brings enough turns to find new trouble. */
  get nextTickMs(): number {
    if (this.#sweep.isUnderWay) return 0;
    return this.#found.size > 0 ? this.#nextMs : Infinity;
  }

  /** Once a turn. */
  tick(nowMs: number): void {
    if (this.#sweep.isUnderWay || nowMs >= this.#nextMs) this.#step(nowMs);
  }

  #step(nowMs: number): void {
    if (!this.#sweep.isUnderWay) {
      this.#nextMs = nowMs + LOOK_MS;
      this.#keysBefore = [...this.#found.keys()];
      this.#found.clear();
      this.#hanging.beginLook();
    }
    if (this.#sweep.step((replica) => this.#lookAt(replica, nowMs))) this.#report();
  }

  #lookAt(replica: Replica, nowMs: number): void {
    // Control reports the replicas that are offline.
    if (!replica.isServing) return;
    if (replica.follower !== null) this.#add(replica, this.#host.fetchTroubleOf(replica, nowMs));
    if (replica.leader !== null) {
      this.#add(replica, this.#hanging.troubleOf(replica, nowMs));
      this.#add(replica, this.#syncTroubleOf(replica.leader, nowMs));
    }
    if (replica.log?.producers.hasUnindexedAborts) this.#add(replica, NOT_INDEXED);
    this.#add(replica, replica.compactionTrouble);
    this.#add(replica, replica.retentionTrouble);
    this.#add(replica, logStartTroubleOf(replica));
    this.#add(replica, removalTroubleOf(replica));
  }

  /** All leaders share one stall, so each must have waited `STALL_PATIENCE_MS` itself. Otherwise a queue of quick syncs would count. */
  #syncTroubleOf(leader: LeaderPartition, nowMs: number): ReplicaTrouble | null {
    const offset = leader.offsetOfUnwatchedSync;
    const wait = this.#syncWaits.get(leader);
    if (wait?.offset === offset) return nowMs - wait.sinceMs >= STALL_PATIENCE_MS ? SYNC_HANGS : null;
    if (offset >= 0) this.#syncWaits.set(leader, { offset, sinceMs: nowMs });
    else this.#syncWaits.delete(leader);
    return null;
  }

  #report(): void {
    for (const key of this.#keysBefore) if (!this.#found.has(key)) this.#stalls.clear(key);
    for (const [key, { trouble, tally }] of this.#found) {
      const fields = { ...tally.fields, ...trouble.fields };
      if (trouble.isLogged === true) this.#stalls.show(key, trouble.message, fields);
      else this.#stalls.report(key, trouble.message, fields);
    }
  }

  #add({ identity }: Replica, trouble: ReplicaTrouble | null): void {
    if (trouble === null) return;
    let found = this.#found.get(trouble.key);
    if (found === undefined) this.#found.set(trouble.key, (found = { trouble, tally: new PartitionTally() }));
    found.tally.add(identity.topic, identity.partition);
  }
}

function logStartTroubleOf({ follower }: Replica): ReplicaTrouble | null {
  const failure = follower?.logStartFailure ?? null;
  return failure === null ? null : { key: CANNOT_RAISE, message: CANNOT_RAISE, fields: { why: failure.toString() } };
}

function removalTroubleOf({ log }: Replica): ReplicaTrouble | null {
  const error = log?.removalError ?? null;
  return error === null ? null : { key: CANNOT_DELETE, message: CANNOT_DELETE, fields: { why: error.toString() } };
}

const CANNOT_RAISE =
  'cannot remove records that the leader has deleted, so DeleteRecords can time out; trying again; check the disk, ' +
  'and the limit of open files';
const CANNOT_DELETE = 'cannot delete the files of removed segments; trying again; check the disk and its permissions';
const SYNC_HANGS: ReplicaTrouble = {
  key: 'sync hangs',
  message:
    'producers wait for a sync that takes long or does not return; check the disk, or stop this broker so that others lead',
  fields: {},
};
const NOT_INDEXED: ReplicaTrouble = {
  key: 'abort not indexed',
  message: ABORT_NOT_INDEXED,
  fields: {},
  isLogged: true,
};
/** A little less than the time between two turns of an idle shard, so that each of them looks. */
const LOOK_MS = 900;
