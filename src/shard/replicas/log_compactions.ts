import type { CallHeader } from '../../calls/call_header.ts';
import { executorOf, type Executor } from '../../calls/executor.ts';
import { Call } from '../../calls/table.ts';
import type { TopicConfig } from '../../config/node_config.ts';
import { findCleanable, type CleanableRange } from '../../log/compaction/cleanable_range.ts';
import { lastProducerBatchesIn, planCompaction, type CompactionPlan } from '../../log/compaction/compaction_plan.ts';
import { compactedBytesMax } from '../../log/decompressor.ts';
import type { LogProducers } from '../../log/log_producers.ts';
import type { PartitionLog } from '../../log/partition_log.ts';
import type { Clock } from '../../port/clock.ts';
import type { RecoveryPoints } from '../../shared-memory/recovery_points.ts';
import { CANNOT_COMPACT, type FoundLog, type ReplaceRequest } from '../../calls/compaction_calls.ts';
import type { Replica, ReplicaTrouble } from './replica.ts';
import type { UpkeepHost } from './upkeep_host.ts';

export interface CompactionHost extends Pick<UpkeepHost, 'all' | 'fail' | 'mayRemoveRecords'> {
  /** Returns the replica in this slot, or undefined while logs are being closed. */
  bySlot(slot: number): Replica | undefined;
  /** Has the damaged records of a segment replaced from another replica. */
  repair(replica: Replica, baseOffset: number): void;
  /** The compaction of a log has ended, with or without success. */
  ended(replica: Replica): void;
  /** Schedules a turn. */
  wake(): void;
}

/** Segments that wait to be replaced by compacted ones. */
interface Swap {
  readonly replica: Replica;
  readonly request: ReplaceRequest;
  /** Number of replacements that are done. */
  done: number;
  /** True while the log replaces the next segments. */
  isRunning: boolean;
  /** Monotonic time until which the next replacement waits for fresh configs. 0 if it does not wait. */
  waitsUntilMs: number;
  readonly answer: AnswerReplace;
}

type AnswerReplace = (isReplaced: boolean) => void;

/**
 * The owner's part in the compaction of its logs, whether this node leads the partition or not: finds the dirtiest one,
 * describes what to compact, and replaces the segments when a background thread has written the new ones. Control asks
 * for each of these steps (`compaction_calls.ts`).
 */
export class LogCompactions {
  readonly #clock: Clock;
  readonly #recoveryPoints: RecoveryPoints;
  readonly #host: CompactionHost;
  readonly #swaps: Swap[] = [];
  /** The plan that is made as soon as the log of its replica is flushed. */
  #waitingPlan: { readonly replica: Replica; readonly answer: (plan: CompactionPlan | null) => void } | null = null;

  constructor(clock: Clock, recoveryPoints: RecoveryPoints, host: CompactionHost) {
    this.#clock = clock;
    this.#recoveryPoints = recoveryPoints;
    this.#host = host;
  }

  executors(): Executor[] {
    return [
      executorOf(Call.FindCompaction, (_, answer) => answer(this.#find())),
      executorOf(Call.PlanCompaction, (_, answer, _fail, header) => {
        const replica = this.#replicaOf(header);
        const logDirectory = replica?.identity.logDirectory ?? -1;
        this.#plan(replica, (plan) => answer({ logDirectory, plan: plan === null ? null : encodable(plan) }));
      }),
      executorOf(Call.ReplaceSegments, (request, answer, _fail, header) =>
        this.#replace(this.#replicaOf(header), request, (isReplaced) => answer({ isReplaced })),
      ),
      executorOf(Call.AbandonCompaction, ({ isHopeless, damagedSegment, why }, answer, _fail, header) => {
        const replica = this.#replicaOf(header);
        const isAsPlanned = this.#abandon(replica, isHopeless, why);
        answer({ isAsPlanned });
        if (isAsPlanned && damagedSegment >= 0) this.#host.repair(replica!, damagedSegment);
      }),
    ];
  }

  /** Monotonic time at which `tick` has something to do. */
  get nextTickMs(): number {
    return this.#swaps.length === 0 || this.#swaps[0]!.isRunning ? Infinity : this.#swaps[0]!.waitsUntilMs;
  }

  /** Does what is due. Called once a turn. */
  tick(): void {
    // What was begun in a log that was closed meanwhile never ends.
    if (this.#waitingPlan !== null && !this.#isOurs(this.#waitingPlan.replica)) this.#endPlan(null);
    if (this.#swaps.length > 0 && !this.#isOurs(this.#swaps[0]!.replica)) this.#endSwap(false, '');
    this.#replaceNext();
  }

  /** Begins to replace the next segments, one group a turn. The log does most of the work in the background. */
  #replaceNext(): void {
    const swap = this.#swaps[0];
    if (swap === undefined || swap.isRunning) return;
    const { replica, request } = swap;
    const next = request.replaced[swap.done];
    if (next === undefined) {
      const cleanedBefore = this.#recoveryPoints.cleanedOffset(replica.identity.slot);
      if (request.cleanedTo !== cleanedBefore) replica.yieldsCompactionUntilMs = -Infinity;
      replica.compactionTrouble = null;
      this.#recoveryPoints.setCleanedOffset(replica.identity.slot, request.cleanedTo);
      return this.#endSwap(true, '');
    }
    if (!this.#isAsPlanned(replica, next.old)) return this.#endSwap(false, '');
    const { keepsDeletions, config } = replica.compaction!;
    // A replica has left the ISR or was added since the plan. The next plan keeps what it may need.
    if (!keepsDeletions && lacksReplica(replica)) return this.#endSwap(false, '');
    // A run can take hours, and an operator may have changed the configs to save its records.
    if (keepsMore(replica.topicConfig, config)) return this.#endSwap(false, '');
    if (!this.#host.mayRemoveRecords(replica)) return this.#awaitFreshConfigs(swap);
    const log = replica.log!;
    swap.waitsUntilMs = 0;
    swap.isRunning = true;
    log.replaceSegments(next.old, (failure) => {
      swap.isRunning = false;
      this.#host.wake();
      if (failure === null) swap.done++;
      else if (this.#swaps[0] === swap) this.#endSwap(false, failure.kind === 'refused' ? '' : failure.toString());
      if (log.failure !== null && this.#isOurs(replica)) this.#host.fail(replica, log.failure);
    });
  }

  /** Every change of the metadata puts the configs in doubt for a moment, which must not waste the run. */
  #awaitFreshConfigs(swap: Swap): void {
    const nowMs = this.#clock.monotonicMs();
    swap.waitsUntilMs ||= nowMs + CONFIGS_WAIT_MS;
    if (nowMs >= swap.waitsUntilMs) this.#endSwap(false, '');
  }

  #endSwap(isReplaced: boolean, why: string): void {
    const { replica, answer } = this.#swaps.shift()!;
    this.#end(replica, why);
    answer(isReplaced);
  }

  /** @param why the error that has ended the compaction, or '' */
  #end(replica: Replica, why: string): void {
    replica.compaction = null;
    if (why !== '') replica.compactionTrouble = troubleOf(replica, why);
    this.#host.ended(replica);
  }

  /** Leaves the remaining segments as they are, because the logs are being closed. */
  stop(): void {
    if (this.#waitingPlan !== null) this.#endPlan(null);
    for (const { answer } of this.#swaps.splice(0)) answer(false);
  }

  #replicaOf({ slot, rowEpoch }: CallHeader): Replica | null {
    const replica = this.#host.bySlot(slot);
    return replica?.rowEpoch === rowEpoch && replica.log !== null && replica.failure === null ? replica : null;
  }

  #find(): FoundLog {
    let best: FoundLog = { slot: -1, rowEpoch: -1, dirtyRatio: -1 };
    const nowMs = this.#clock.monotonicMs();
    for (const replica of this.#host.all()) {
      const { log, failure, topicConfig, identity, rowEpoch } = replica;
      if (log === null || failure !== null || !topicConfig.cleanupPolicy.includes('compact')) continue;
      if (replica.compaction !== null || replica.cannotBeCompacted) continue;
      // Retention goes first. A log that is always due would otherwise never lose its expired segments.
      if (replica.isRetentionDue || log.isStartRising) continue;
      const range = log.segments.length > 1 ? this.#rangeOf(replica, log) : null;
      if (range?.isDue !== true) {
        replica.compactionTrouble = null;
        continue;
      }
      if (!this.#host.mayRemoveRecords(replica)) continue;
      // A log that gets nowhere stays the dirtiest, and must not keep the others waiting.
      const dirtyRatio = nowMs < replica.yieldsCompactionUntilMs ? 0 : range.dirtyRatio;
      if (dirtyRatio > best.dirtyRatio) best = { slot: identity.slot, rowEpoch, dirtyRatio };
    }
    return best;
  }

  #rangeOf({ row, identity, topicConfig }: Replica, log: PartitionLog, undecidedFrom = Infinity): CleanableRange {
    const { segments, logStartOffset, modifiedMs } = log;
    const stableEndOffset = Math.min(log.producers.settledEnd(row.highWatermark), undecidedFrom);
    const cleanedTo = this.#recoveryPoints.cleanedOffset(identity.slot);
    return findCleanable(
      { segments, logStartOffset, stableEndOffset, cleanedTo, modifiedMs },
      topicConfig,
      this.#clock.wallMs(),
    );
  }

  /**
   * Plans the compaction of what is on stable storage, with the markers of its transactions. If a loss of power could
   * take a record or a marker away, the older records with the same keys must stay.
   */
  #plan(replica: Replica | null, answer: (plan: CompactionPlan | null) => void): void {
    if (replica === null || replica.compaction !== null || this.#waitingPlan !== null) return answer(null);
    const log = replica.log!;
    replica.yieldsCompactionUntilMs = this.#clock.monotonicMs() + YIELD_MS;
    const { logEndOffset, producers } = log;
    const undecidedFrom = Math.min(producers.firstUnstableOffset, logEndOffset);
    const lastProducerBatches = lastProducerBatchesIn(log);
    const waitingPlan = { replica, answer };
    this.#waitingPlan = waitingPlan;
    const plan = (): void => {
      if (this.#waitingPlan !== waitingPlan) return;
      // After a truncation, a transaction can be open below `undecidedFrom`.
      if (wasTruncated(log, producers)) return this.#endPlan(null);
      // The configs can change, or become outdated, during the flush.
      const isCompacted = replica.topicConfig.cleanupPolicy.includes('compact');
      if (!isCompacted || !this.#host.mayRemoveRecords(replica)) return this.#endPlan(null);
      const range = this.#rangeOf(replica, log, undecidedFrom);
      if (log.recoveryPoint < logEndOffset || !range.isDue) return this.#endPlan(null);
      const { deleteRetentionMs, maxDecompressedMessageBytes, maxMessageBytes } = replica.topicConfig;
      const unpacking = {
        recordBytesMax: maxDecompressedMessageBytes,
        batchBytesMax: compactedBytesMax(maxMessageBytes),
      };
      const keepsDeletions = lacksReplica(replica);
      const made = planCompaction(log, range, { deleteRetentionMs, keepsDeletions }, unpacking, lastProducerBatches);
      const segments = log.segments.slice(0, made.segments.length);
      replica.compaction = { segments, producers, config: replica.topicConfig, keepsDeletions };
      this.#endPlan(made);
    };
    if (replica.leader === null) log.flush(plan);
    else replica.leader.flush(plan);
  }

  #endPlan(plan: CompactionPlan | null): void {
    const { answer } = this.#waitingPlan!;
    this.#waitingPlan = null;
    answer(plan);
  }

  #isOurs({ identity, log, failure }: Replica): boolean {
    return failure === null && this.#host.bySlot(identity.slot)?.log === log;
  }

  #replace(replica: Replica | null, request: ReplaceRequest, answer: AnswerReplace): void {
    if (replica !== null && this.#isAllAsPlanned(replica)) {
      this.#swaps.push({ replica, request, done: 0, isRunning: false, waitsUntilMs: 0, answer });
      return this.#host.wake();
    }
    if (replica !== null) this.#end(replica, '');
    answer(false);
  }

  /** Returns whether the log is still as it was planned. */
  #abandon(replica: Replica | null, isHopeless: boolean, why: string): boolean {
    if (replica === null) return false;
    // A run also reads the transaction indexes of later segments. One that was truncated meanwhile looks damaged.
    const isAsPlanned = this.#isAllAsPlanned(replica) && !wasTruncated(replica.log!, replica.compaction!.producers);
    if (isAsPlanned && isHopeless) replica.cannotBeCompacted = true;
    this.#end(replica, isAsPlanned ? why : '');
    return isAsPlanned;
  }

  #isAllAsPlanned(replica: Replica): boolean {
    const planned = replica.compaction?.segments.map(({ baseOffset }) => baseOffset);
    return planned !== undefined && this.#isAsPlanned(replica, planned);
  }

  /**
   * Returns whether these segments are still those that were compacted. Others can have the same base offsets after a
   * truncation.
   */
  #isAsPlanned(replica: Replica, old: readonly number[]): boolean {
    if (!this.#isOurs(replica)) return false;
    const planned = replica.compaction!.segments;
    const { segments } = replica.log!;
    const first = segments.findIndex(({ baseOffset }) => baseOffset === old[0]);
    const firstPlanned = planned.findIndex(({ baseOffset }) => baseOffset === old[0]);
    return first >= 0 && old.every((_, index) => segments[first + index] === planned[firstPlanned + index]);
  }
}

/**
 * Returns whether an assigned replica is outside the ISR. It may have a value without its tombstone, or a transaction
 * without its marker, and can copy the rest only from a log that still has it. Followers ask too: they may lead by then.
 */
function lacksReplica({ leadership: { replicas, isr } }: Replica): boolean {
  return replicas.some((nodeId) => !isr.includes(nodeId));
}

/** Returns whether the present configs protect records that a compaction by the planned ones can remove. */
function keepsMore(present: TopicConfig, planned: TopicConfig): boolean {
  return (
    !present.cleanupPolicy.includes('compact') ||
    present.minCompactionLagMs > planned.minCompactionLagMs ||
    present.deleteRetentionMs > planned.deleteRetentionMs
  );
}

/** Returns whether a truncation is under way, or has replaced these producers of the log. */
function wasTruncated(log: PartitionLog, producers: LogProducers): boolean {
  return log.isTruncating || log.producers !== producers;
}

function troubleOf({ identity, cannotBeCompacted }: Replica, why: string): ReplicaTrouble {
  const message = cannotBeCompacted ? CANNOT_COMPACT : NOT_COMPACTED;
  // Control logs each log that it gives up.
  return { key: message, message, fields: { directory: identity.directory, why }, isLogged: cannotBeCompacted };
}

function encodable(plan: CompactionPlan) {
  const lastProducerBatches = plan.lastProducerBatches.map((last) => ({
    ...last,
    producerId: BigInt(last.producerId),
  }));
  return { ...plan, lastProducerBatches };
}

const NOT_COMPACTED =
  'a log could not be compacted and will be tried again; check the free space of its disk, and the limit of open files';
const CONFIGS_WAIT_MS = 1000;
/** For so long after an attempt without progress, a log is compacted only if no other is due. */
const YIELD_MS = 10 * 60_000;
