import type { Clock } from '../port/clock.ts';
import type { Disk } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import { BatchScanner } from './batch_scanner.ts';
import type { LogConfig } from './log_config.ts';
import { LogFailure } from './log_failure.ts';
import type { LogFailureFacts } from './log_failure.ts';
import { LogOpening } from './log_opening.ts';
import type { OpenedLog, RecoveryReport } from './log_opening.ts';
import { LogProducers } from './log_producers.ts';

/** A log that was not closed cleanly, as described by its log directory. Plain data. */
export interface LogRecovery {
  readonly directory: string;
  readonly config: LogConfig;
  /** From the checkpoints of the log directory; 0 without an entry. */
  readonly logStartOffset: number;
  readonly recoveryPoint: number;
}

/** Result of a recovery. Plain data. */
export interface RecoveredLog {
  /** The reason why the log cannot be used, or null if it can. */
  readonly failure: LogFailureFacts | null;
  readonly logEndOffset: number;
  /** Size of all remaining segments. */
  readonly bytes: number;
  readonly report: RecoveryReport;
}

/** Plain data. */
export interface RecoveredLogs {
  /** Results for the first logs of the request, in the same order; at least one. */
  readonly logs: readonly RecoveredLog[];
}

export interface RecoveryPorts {
  readonly disk: Disk;
  readonly kernels: Kernels;
  readonly clock: Clock;
}

/**
 * Recovers the first logs of `recoveries`, at least one, until 20 ms have passed. Handing a log to another thread costs
 * as much as recovering one that needs nothing, so several go in one task. The limit is short, so that no recovered log
 * waits for long before it is opened. Blocks.
 */
export function recoverLogs(recoveries: readonly LogRecovery[], ports: RecoveryPorts): RecoveredLogs {
  const { clock, kernels } = ports;
  const untilMs = clock.monotonicMs() + TASK_MS;
  const scanner = new BatchScanner(kernels);
  const logs: RecoveredLog[] = [];
  for (const recovery of recoveries) {
    logs.push(recoverLog(recovery, ports, scanner));
    if (clock.monotonicMs() >= untilMs) break;
  }
  return { logs };
}

/**
 * Repairs a log after a crash, so that it can then be opened as after a clean stop. Cuts off a torn tail, and rebuilds
 * indexes, leader epochs and producer state unless they are trustworthy. Batches above the recovery
 * point are checked but not synced; the owner of the log syncs them later. File names in the directory are synced here.
 * The name of the directory itself was synced when the start probed the log directory.
 *
 * Blocks. Nobody else may have the log open. An interrupted recovery can be run again, because the recovery point stays
 * the same.
 */
export function recoverLog(
  recovery: LogRecovery,
  { disk, kernels, clock }: RecoveryPorts,
  scanner = new BatchScanner(kernels),
): RecoveredLog {
  const opening = new LogOpening({
    ...recovery,
    disk,
    kernels,
    clock,
    cleanShutdown: false,
    scanner,
  });
  const { report } = opening;
  const opened = opening.run();
  if (opened instanceof LogFailure) return { failure: opened.facts, logEndOffset: -1, bytes: 0, report };
  const logEndOffset = opened.segments.at(-1)!.nextOffset;
  const producers = new LogProducers(disk, kernels, recovery.directory, opened.producers);
  const error =
    producers.takeSnapshot(logEndOffset) ??
    (areNamesSynced(recovery, opened) ? null : disk.syncDirectory(recovery.directory));
  let bytes = 0;
  for (const segment of opened.segments) bytes += segment.bytes;
  return {
    failure: error === null ? null : LogFailure.ofDisk(error).facts,
    logEndOffset,
    bytes,
    report,
  };
}

/**
 * Returns whether the file names of the log are known to be synced. This is true for most logs of a large node. Nothing
 * was written since the last flush, which synced the names before it raised the recovery point to the log end. No
 * segment was begun at the recovery point. Removals, by an earlier process or by this opening, were synced before their
 * leftover files were deleted. For a log that was never flushed it is false: even the name of `partition.metadata` may
 * not be synced.
 */
function areNamesSynced({ recoveryPoint }: LogRecovery, { segments }: OpenedLog): boolean {
  const { baseOffset, nextOffset } = segments.at(-1)!;
  return nextOffset === recoveryPoint && baseOffset < recoveryPoint;
}

const TASK_MS = 20;
