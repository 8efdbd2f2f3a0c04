import type { Stalls } from '../../base/stalls.ts';
import type { ThreadCalls } from '../../calls/thread_calls.ts';
import { AbortedTransactions } from '../../log/aborted_transactions.ts';
import type { LogFailure } from '../../log/log_failure.ts';
import { LogReader } from '../../log/log_reader.ts';
import { RecentReads } from '../../log/read_policy.ts';
import type { ThreadMemory } from '../../shared-memory/thread_memory.ts';
import { DamagedReads } from './damaged_reads.ts';
import type { ShardPorts } from '../../port/shard_ports.ts';

/** Reads the logs of all shards for one shard, which has its own open files and caches. */
export class LogReading {
  readonly reader: LogReader;
  readonly abortedTransactions: AbortedTransactions;
  readonly #damaged: DamagedReads;
  #checkedMs = 0;

  /**
   * @param recordBytesMaxOf returns `max.decompressed.message.bytes` of this row's topic
   * @param failed called when a file of this row's log cannot be read
   */
  constructor(
    { disk, clock, kernels, log }: ShardPorts,
    memory: ThreadMemory,
    directoryOf: (slot: number) => string,
    recordBytesMaxOf: (slot: number) => number,
    failed: (slot: number, failure: LogFailure) => void,
    ask: ThreadCalls['ask'],
    stalls: Stalls,
  ) {
    const { table, indexTails, segments } = memory;
    this.#damaged = new DamagedReads({ clock, log, stalls, memory, ask });
    const readFailed = (slot: number, failure: LogFailure): LogFailure => {
      failed(slot, failure);
      return failure.isLoss ? this.#damaged.found(slot, failure) : failure;
    };
    this.reader = new LogReader({
      disk,
      clock,
      kernels,
      table,
      indexTails,
      segmentLists: segments,
      policy: new RecentReads(READ_WITHOUT_WAITING_BYTES),
      directoryOf,
      recordBytesMaxOf,
      failed: readFailed,
      segmentsMax: SEGMENTS_MAX,
    });
    this.abortedTransactions = new AbortedTransactions({
      disk,
      kernels,
      table,
      segmentLists: segments,
      directoryOf,
      failed: readFailed,
      partitionsMax: ABORTED_PARTITIONS_MAX,
    });
  }

  /** Monotonic time at which `tick` must be called. A shard that owns a log has a turn each second anyway. */
  get nextTickMs(): number {
    return this.reader.openSegments > 0 ? this.#checkedMs + CHECK_MS_MAX : Infinity;
  }

  /** Closes the files of removed segments about once a second. Called once a turn. */
  tick(nowMs: number): void {
    if (nowMs < this.#checkedMs + CHECK_MS_MIN) return;
    this.#checkedMs = nowMs;
    this.reader.closeRemoved();
  }

  /** Closes the files of a partition that no longer exists. */
  forget(slot: number): void {
    this.reader.closeSlot(slot);
    this.abortedTransactions.closeSlot(slot);
    this.#damaged.forget(slot);
  }

  close(): void {
    this.reader.close();
    this.#damaged.close();
  }
}

/** Shortest and longest time between two checks for removed segments. */
const CHECK_MS_MIN = 900;
const CHECK_MS_MAX = 2000;
/** Number of partitions whose aborted transactions a shard caches. */
const ABORTED_PARTITIONS_MAX = 1024;
/** Number of segments that a shard keeps open for reading. */
const SEGMENTS_MAX = 1024;
/** The end of a log up to this size was written recently enough to be in the page cache. */
const READ_WITHOUT_WAITING_BYTES = 256 * 1024 * 1024;
