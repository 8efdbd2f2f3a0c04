import type { Stalls } from '../../base/stalls.ts';
import { formatDirectoryName } from '../../log/directory_name.ts';
import { hexadecimalOf, hexadecimalOfBytes } from '../../log/log_deletion.ts';
import type { LogFailure } from '../../log/log_failure.ts';
import { dumpCommandOf, setAsidePath } from '../../log/set_aside_directory.ts';
import type { FollowerPartition } from '../../partition/follower_partition.ts';
import type { Replica } from './replica.ts';
import type { ShardPorts } from '../../port/shard_ports.ts';

export interface RecordRemovalsOptions {
  readonly ports: Pick<ShardPorts, 'entropy' | 'log'>;
  readonly nodeId: number;
  readonly stalls: Stalls;
}

interface Removal {
  readonly replica: Replica;
  readonly follower: FollowerPartition;
  readonly offset: number;
  readonly isOutdated: boolean;
  readonly done: (failure: LogFailure | null) => void;
}

/**
 * Decides what happens to the records that the followers of a shard must remove, because their leaders do not have them.
 * If they may have been committed, they may be the last copy, and are first set aside in files.
 */
export class RecordRemovals {
  readonly #options: RecordRemovalsOptions;
  readonly #waiting = new Map<FollowerPartition, Removal>();
  readonly #outdated = new WeakSet<FollowerPartition>();
  #running = 0;
  /** Followers whose last attempt has failed, with the name of their partition and the reason. */
  readonly #blocked = new Map<FollowerPartition, { readonly first: string; readonly why: string }>();

  constructor(options: RecordRemovalsOptions) {
    this.#options = options;
  }

  /** Notes that the follower removes its records because they have missed deletions, and not because its leader lacks them. */
  outdated(follower: FollowerPartition): void {
    this.#outdated.add(follower);
  }

  /** Calls `done` with null, at once or later, when the records from `offset` on may be removed. */
  prepare(replica: Replica, follower: FollowerPartition, offset: number, done: Removal['done']): void {
    const { logStartOffset, logEndOffset } = follower.log;
    const from = Math.max(offset, logStartOffset);
    const isOutdated = this.#outdated.delete(follower);
    if (from >= logEndOffset) return done(null);
    if (!isOutdated && this.#areUncommitted(replica, follower, from)) {
      const { topic, partition } = replica.identity;
      const fields = { topic, partition, from, to: logEndOffset };
      this.#options.ports.log.info('records that the leader does not have are removed', fields);
      return done(null);
    }
    this.#waiting.set(follower, { replica, follower, offset, isOutdated, done });
    this.#beginNext();
  }

  /**
   * The high watermark of a follower is only a lower bound of what is committed: it is one fetch behind the leader's, and
   * after a crash it is as old as its checkpoint. So the records above it are known to be uncommitted in two cases only.
   */
  #areUncommitted({ leadership, ledEpoch }: Replica, follower: FollowerPartition, from: number): boolean {
    if (from < follower.highWatermark) return false;
    // The leader was elected from an ISR with this replica, whose members have all committed records.
    if (leadership.isr.includes(this.#options.nodeId)) return true;
    // This process has written them as the leader, and no other leader has had them since.
    const areOwn = ledEpoch >= 0 && follower.log.leaderEpochs.epochOf(from) === ledEpoch;
    return areOwn && follower.leaderEpoch === ledEpoch + 1;
  }

  /** The follower has ended, so it must not wait for the copies of others. */
  ended(follower: FollowerPartition): void {
    const removal = this.#waiting.get(follower);
    this.#waiting.delete(follower);
    this.unblocked(follower);
    removal?.done(null);
  }

  /** The follower goes on, whether or not it has removed anything. */
  unblocked(follower: FollowerPartition): void {
    if (this.#blocked.size > 0 && this.#blocked.delete(follower)) this.#reportBlocked();
  }

  /** The log of the follower is not truncated, because its records could not be set aside or a checkpoint not written. */
  blocked({ identity }: Replica, follower: FollowerPartition, failure: LogFailure): void {
    const first = formatDirectoryName(identity.topic, identity.partition);
    this.#blocked.set(follower, { first, why: failure.toString() });
    this.#reportBlocked();
  }

  #reportBlocked(): void {
    const { stalls } = this.#options;
    const [oldest] = this.#blocked.values();
    if (oldest === undefined) stalls.clear(STALL_KEY);
    else stalls.report(STALL_KEY, BLOCKED, { partitions: this.#blocked.size, ...oldest });
  }

  /** A copy that fails at once ends inside `#begin`. It counts as running until then, so that the calls do not nest. */
  #beginNext(): void {
    for (const removal of this.#waiting.values()) {
      if (this.#running === COPIES_MAX) return;
      this.#waiting.delete(removal.follower);
      this.#running++;
      let isBeginning = true;
      this.#setAside(removal, () => {
        this.#running--;
        if (!isBeginning) this.#beginNext();
      });
      isBeginning = false;
    }
  }

  #setAside({ replica, follower, offset, isOutdated, done }: Removal, ended: () => void): void {
    const { entropy, log } = this.#options.ports;
    const { topic, topicId, partition } = replica.identity;
    const id = new Uint8Array(16);
    entropy.fill(id);
    const finished = setAsidePath(replica.identity, 'stray', hexadecimalOfBytes(id));
    const unfinished = setAsidePath(replica.identity, 'future', hexadecimalOf(topicId));
    const from = Math.max(offset, follower.log.logStartOffset);
    follower.log.setAside({ offset, unfinished, finished, isGivenUp: () => follower.isCutGivenUp }, (failure) => {
      if (failure === null) {
        const command = dumpCommandOf(finished);
        const fields = { topic, partition, from, to: follower.log.logEndOffset, command };
        const diverged = from < follower.highWatermark ? COMMITTED : MAYBE_COMMITTED;
        log.warn(isOutdated ? OUTDATED : diverged, fields);
      }
      done(failure);
      ended();
    });
  }
}

/** Each copy needs two file descriptors and a buffer, and thousands of followers can need one at the same time. */
const COPIES_MAX = 4;
const STALL_KEY = 'truncations';
const COMMITTED =
  'committed records that the new leader does not have are removed; they were set aside, and the command prints them';
const MAYBE_COMMITTED =
  'records that the leader does not have are removed; they may have been acknowledged, so they were set aside, and the ' +
  'command prints them';
const OUTDATED =
  'a compacted log is copied again, because it may have missed tombstones or transaction markers; its old records were ' +
  'set aside, and can be deleted when the replica is in sync, unless you need what an unclean election has lost';
const BLOCKED =
  'replicas do not follow their leaders: they must first set records aside and remove them, but cannot write the files. ' +
  'They keep the records and try again. Make space on the disk, or remove the cause in `why`';
